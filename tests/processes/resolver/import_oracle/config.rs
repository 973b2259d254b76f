//! A generated configuration. It uses few names, so that its rules overlap.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

pub(super) const NAMES: [&str; 10] =
    ["lan", "a.lan", "b.lan", "a.a.lan", "b.a.lan", "example", "a.example", "b.example", "a.a.example", "a.b.example"];
pub(super) const ADDRESSES: [&str; 5] = ["10.0.0.1", "10.0.0.2", "10.0.1.1", "198.19.0.1", "fd00::1"];
/// The number of upstreams with different answers. The first is the default one, and each has a twin.
pub(super) const UPSTREAMS: usize = 4;

pub(super) struct Config {
    rng: StdRng,
    pub(super) directory: PathBuf,
    ports: Vec<u16>,
    /// The lines of each file.
    pub(super) files: BTreeMap<&'static str, Vec<String>>,
}

impl Config {
    pub(super) fn new(seed: u64, directory: &Path, ports: Vec<u16>) -> Config {
        Config { rng: StdRng::seed_from_u64(seed), directory: directory.to_owned(), ports, files: BTreeMap::new() }
    }

    pub(super) fn below(&mut self, end: usize) -> usize {
        self.rng.random_range(0..end)
    }

    pub(super) fn pick(&mut self, choices: &[&'static str]) -> &'static str {
        choices.choose(&mut self.rng).expect("a choice")
    }

    /// Takes each choice with a probability of one in `odds`.
    pub(super) fn some(&mut self, choices: &[&'static str], odds: usize) -> Vec<&'static str> {
        choices.iter().copied().filter(|_| self.below(odds) == 0).collect()
    }

    /// The port of an upstream for a domain. All of its upstreams answer alike, because programs choose among them at random.
    pub(super) fn port(&mut self, domain: &str) -> u16 {
        let index =
            if domain == "." { 0 } else { 1 + domain.bytes().map(usize::from).sum::<usize>() % (UPSTREAMS - 1) };
        let twin = self.below(2);
        self.ports[index + twin * UPSTREAMS]
    }

    pub(super) fn add(&mut self, file: &'static str, lines: &str) {
        self.files.entry(file).or_default().extend(lines.lines().map(str::to_owned));
    }

    pub(super) fn has(&self, text: &str) -> bool {
        self.files.values().flatten().any(|line| line.contains(text))
    }

    /// The line at `FILE:LINE`. One that names the hosts file stands for its content.
    pub(super) fn line(&self, place: &str) -> String {
        let (file, number) = place.split_once(':').expect("a place");
        let line = &self.files[file][number.parse::<usize>().expect("a line") - 1];
        if line.starts_with("addn-hosts") { self.files["more-hosts"].join(" ") } else { line.clone() }
    }

    pub(super) fn write(&self) {
        std::fs::create_dir_all(self.directory.join("parts")).expect("the directory is ours");
        for (file, lines) in &self.files {
            std::fs::write(self.directory.join(file), lines.join("\n") + "\n").expect("the directory is ours");
        }
    }
}
