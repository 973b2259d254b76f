//! Generates sequences from the templates in `themes.txt`.
//!
//! Each sequence uses few themes, a part of their templates and few kinds of faults (swarm testing, Groce et al. 2012). So its
//! steps collide, and rare combinations get a chance.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

/// The number of steps after the setup.
const STEPS: usize = 30;

/// The environment variable that selects [`Generator::focused`].
const FOCUSED: &str = "GRAPEVINE_SIM_FOCUSED";

pub(super) const TSIG_SECRET: &str = "c2ltdWxhdGVkLXRzaWctc2VjcmV0LW9mLTMyLWJ5dGU=";

/// The variables in templates. `%I` is the number of the step.
const VARIABLES: [(&str, &[&str]); 11] = [
    ("%Z", &["z0.example", "z1.example"]),
    ("%N", &["www", "app"]),
    ("%A", &["192.0.2.1", "192.0.2.2"]),
    ("%T", &["one", "two"]),
    ("%V", &["vw0", "vw1"]),
    ("%G", &["grp0", "grp1"]),
    ("%D", &["dev0", "dev1"]),
    ("%L", &["lst0", "lst1"]),
    ("%B", &["b0.public.net", "b1.public.net"]),
    ("%P", &["/api/v1/servers/localhost"]),
    ("%S", &[TSIG_SECRET]),
];
const TOKENS: [&str; 7] = ["admin", "editor", "owner", "records", "blocker", "reader", "anonymous"];

/// The commands that have `--dry-run`.
const WITH_DRY_RUN: [&str; 6] = ["record ", "apply ", "undo ", "zone rollback ", "zone undo ", "resolver import "];

/// Faults that last for some steps, and those that are over at once.
const SPLITS: [&str; 5] = ["! isolate n2", "! isolate n1", "! isolate n(0|1|2)", "! kill n(0|1|2)", "! stop n(2|1|0)"];
const INCIDENTS: [&str; 8] = [
    "! rebuild NODE",
    "! rebuild NODE",
    "! backup NODE",
    "! restore (NODE|all)",
    "! jump (1|3) days",
    "! kill NODE\n! recover",
    "! wait 3 s",
    "! (lossy network|slow disks)",
];

pub(super) struct Theme {
    pub(super) name: &'static str,
    setup: Vec<&'static str>,
    templates: Vec<&'static str>,
}

pub(super) fn themes() -> Vec<Theme> {
    let theme = |text: &'static str| {
        let mut lines = text.lines().filter(|line| !line.is_empty());
        let name = lines.next().expect("a name");
        let mut setup = Vec::from_iter(lines);
        let templates =
            setup.split_off(setup.iter().rposition(|line| line.ends_with("# setup")).map_or(0, |last| last + 1));
        Theme { name, setup, templates }
    };
    include_str!("themes.txt").split("\n## ").skip(1).map(theme).collect()
}

/// A step at a node. `choose` selects one of so many alternatives.
fn expand(template: &str, (node, number): (usize, usize), choose: &mut impl FnMut(usize) -> usize) -> String {
    let mut line = template.replace("%I", &number.to_string());
    while let Some((start, rest)) = line.split_once('(') {
        let (alternatives, end) = rest.split_once(')').expect("a closing parenthesis");
        let alternatives = Vec::from_iter(alternatives.split('|'));
        line = format!("{start}{}{end}", alternatives[choose(alternatives.len())]);
    }
    for (variable, values) in VARIABLES.iter().filter(|(variable, _)| template.contains(variable)) {
        line = line.replace(variable, values[choose(values.len())]);
    }
    match line.split(' ').next() {
        Some("!" | "n2$") => line,
        Some("curl" | "nsupdate" | "edit" | "save" | "crawl") => format!("n{node}$ {line}"),
        _ => format!("n{node}$ grapevine {line}"),
    }
}

impl Theme {
    /// Each template once, in their order and with their first alternatives.
    pub(super) fn tour(&self) -> Vec<String> {
        self.setup
            .iter()
            .chain(&self.templates)
            .enumerate()
            .map(|(number, it)| expand(it, (0, number), &mut |_| 0))
            .collect()
    }
}

struct Generator {
    rng: StdRng,
    lines: Vec<String>,
    templates: Vec<&'static str>,
    /// The probabilities of an undo, of a caller with a token, and of a fault during an action.
    undo: f64,
    token: f64,
    fault: f64,
    /// The additional probability of the first alternative in a template.
    first: f64,
}

/// The sequence of a seed.
pub(super) fn generate(seed: u64) -> Vec<String> {
    let (mut rng, all) = (StdRng::seed_from_u64(seed), themes());
    let (undo, all) = all.split_last().expect("the last theme has the kinds of undo");
    // Successive seeds go through the themes, so that a short run has all of them.
    let mut chosen = vec![&all[seed as usize % all.len()]];
    let more = *[0, 0, 1, 1, 2].choose(&mut rng).expect("a number");
    chosen.extend(all.sample(&mut rng, more));
    chosen.extend(all.iter().filter(|theme| theme.name == "tokens" && rng.random_bool(0.15)));
    let mut lines = Vec::new();
    for line in chosen.iter().flat_map(|theme| &theme.setup).map(|line| expand(line, (0, 0), &mut |_| 0)) {
        if !lines.contains(&line) {
            lines.push(line);
        }
    }
    let templates = chosen.iter().flat_map(|theme| theme.templates.iter().enumerate());
    let share = *[0.3, 0.5, 0.8].choose(&mut rng).expect("a share");
    let templates = Vec::from_iter(templates.filter(|(at, _)| *at == 0 || rng.random_bool(share)).map(|(_, it)| *it));
    let token = if chosen.iter().any(|theme| theme.name == "tokens") { 0.4 } else { 0.0 };
    let [undos, fault, split, incident] = [0.3, 0.15, 0.5, 0.15].map(|it| if rng.random_bool(0.5) { it } else { 0.0 });
    let (end, mut generator) =
        (lines.len() + STEPS, Generator { rng, lines, templates, undo: undos, token, fault, first: 0.45 });
    // The first template of a theme creates what the others need.
    chosen.iter().for_each(|theme| generator.push(theme.templates[0], 0));
    if std::env::var_os(FOCUSED).is_some() {
        return generator.focused(&chosen, undo);
    }
    while generator.lines.len() < end {
        if generator.rng.random_bool(split) {
            generator.split(undo);
        } else if generator.rng.random_bool(incident) {
            generator.incident(undo);
        } else {
            let node = generator.rng.random_range(0..3);
            generator.act(node, undo);
        }
    }
    generator.lines.truncate(end);
    generator.lines
}

impl Generator {
    /// A short sequence from four templates, with either many undos or two partitions. Most of its steps concern the same names.
    fn focused(mut self, themes: &[&Theme], undo: &Theme) -> Vec<String> {
        let templates = Vec::from_iter(themes.iter().flat_map(|theme| &theme.templates).copied());
        self.templates = templates.sample(&mut self.rng, 4).copied().collect();
        (self.first, self.token) = (0.65, 0.0);
        let has_partitions = self.rng.random_bool(0.65);
        for turn in 0..if has_partitions { 8 } else { 16 } {
            self.undo = match turn {
                _ if has_partitions => 0.25,
                ..3 => 0.0,
                _ => 0.45,
            };
            let node = self.rng.random_range(0..3);
            match turn {
                1 | 4 if has_partitions => self.split(undo),
                _ => drop(self.act(node, undo)),
            }
        }
        self.lines
    }

    fn push(&mut self, template: &str, node: usize) {
        let rng = &mut self.rng;
        let mut choose = |count| if rng.random_bool(self.first) { 0 } else { rng.random_range(0..count) };
        self.lines.push(expand(template, (node, self.lines.len()), &mut choose));
    }

    /// The node that an incident has struck is the next one to act.
    fn incident(&mut self, undo: &Theme) {
        let (incident, node) = (INCIDENTS.choose(&mut self.rng).expect("an incident"), self.rng.random_range(0..3));
        incident.lines().for_each(|line| self.push(&line.replace("NODE", &format!("n{node}")), 0));
        self.act(node, undo);
    }

    /// Both sides of a partition work, or a node is down meanwhile.
    fn split(&mut self, undo: &Theme) {
        let fault = SPLITS.choose(&mut self.rng).expect("a fault");
        self.push(fault, 0);
        let victim =
            super::step::node_index(self.lines.last().and_then(|line| line.rsplit(' ').next()).expect("a node"));
        // Only then do the others declare it down and take over its jobs.
        if self.rng.random_bool(0.15) {
            self.push("! wait 40 s", 0);
            if !fault.contains("isolate") && self.rng.random_bool(0.5) {
                self.push(&format!("member remove n{victim}"), (victim + 1) % 3);
            }
        }
        let mut previous: Option<&str> = None;
        for turn in 0..*[2, 2, 3, 5].choose(&mut self.rng).expect("a number") {
            let is_victim = turn % 2 == 1 && fault.contains("isolate");
            let other = (victim + self.rng.random_range(1..3)) % 3;
            // The two sides often do the same kind of thing.
            match previous.filter(|_| is_victim && self.rng.random_bool(0.4)) {
                Some(template) => self.push(template, victim),
                None => previous = self.act(if is_victim { victim } else { other }, undo),
            }
        }
        self.push("! recover", 0);
    }

    /// Adds an action, and returns its template, unless it is a retry.
    fn act(&mut self, node: usize, undo: &Theme) -> Option<&'static str> {
        let retries = Vec::from_iter(self.lines.iter().filter(|line| line.contains("request")));
        if let Some(line) = retries.choose(&mut self.rng).filter(|_| self.rng.random_bool(0.25)) {
            self.lines.push(format!("n{node}{}", &line[2..]));
            return None;
        }
        let undos = Vec::from_iter(undo.templates.iter().filter(|template| template.contains("undo")).copied());
        let templates = match self.rng.random_bool(self.undo) {
            true if self.rng.random_bool(0.7) => &undos[1..3],
            true => &undos,
            false => &self.templates,
        };
        let template = *templates.choose(&mut self.rng).expect("a template");
        self.push(template, node);
        let (rng, line) = (&mut self.rng, self.lines.last_mut().expect("it was added"));
        let is_api = line.contains("$ grapevine") || line.contains("$ curl");
        if is_api && !line.contains("--token") && rng.random_bool(self.token) {
            let at = line.find(" # ").unwrap_or(line.len());
            line.insert_str(at, &format!(" --token ${}", TOKENS.choose(rng).expect("a token")));
        }
        if WITH_DRY_RUN.iter().any(|verb| template.starts_with(verb)) && rng.random_bool(0.15) {
            line.push_str(" # after a dry run");
        } else if (is_api || template.starts_with("nsupdate")) && rng.random_bool(self.fault) {
            line.push_str(&match rng.random_bool(0.5) {
                true => format!(" # with a full disk on n{}", rng.random_range(0..3)),
                false => format!(" # with a crash after {} ms", rng.random_range(1..12)),
            });
        }
        Some(template)
    }
}
