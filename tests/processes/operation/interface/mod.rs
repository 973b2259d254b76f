//! What scripts can use of this program, compared with what released versions offered: commands, flags, defaults, exit
//! codes, settings, routes, fields of JSON, metrics and fields of the log.
//!
//! `tests/releases` has a list for each release. With `GRAPEVINE_WRITE_RELEASE=COMMIT`, the test writes that of a new one.

pub(super) mod help;
mod inventory;
mod work;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use inventory::Inventory;

/// The list in the directory of a release.
const LIST: &str = "interface.txt";
/// The file of lines that a later program does not have any more, below a comment with the reason.
const DIFFERENCES: &str = "differences.txt";

fn releases() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases")
}

/// The lines of each release.
fn promised() -> BTreeMap<String, Vec<String>> {
    let read = |release: fs::DirEntry| {
        let text = fs::read_to_string(release.path().join(LIST)).ok()?;
        Some((release.file_name().into_string().ok()?, text.lines().map(ToOwned::to_owned).collect()))
    };
    let releases = fs::read_dir(releases()).expect("the releases").map(|release| release.expect("a directory"));
    releases.filter_map(read).collect()
}

/// The lines with a reason why they are gone.
fn explained() -> BTreeSet<String> {
    let text = fs::read_to_string(releases().join(DIFFERENCES)).expect("the differences");
    let mut has_reason = false;
    let mut lines = BTreeSet::new();
    for line in text.lines() {
        match line.strip_prefix('#') {
            Some(_) => has_reason = true,
            None if line.is_empty() => has_reason = false,
            None => {
                assert!(has_reason, "{DIFFERENCES}: there is no reason above {line}");
                lines.insert(line.to_owned());
            }
        }
    }
    lines
}

#[test]
fn scripts_written_for_a_released_version_find_everything_that_they_use() {
    let promised = promised();
    let now = inventory::take(promised.values().flatten());
    if let Some(version) = std::env::var_os("GRAPEVINE_WRITE_RELEASE") {
        let directory = releases().join(version);
        fs::create_dir_all(&directory).expect("the source tree is writable");
        fs::write(directory.join(LIST), now.lines().join("\n") + "\n").expect("the source tree is writable");
    }
    let explained = explained();
    let mut missing = Vec::new();
    for (release, lines) in &promised {
        let gone = lines.iter().filter(|line| !now.keeps(line) && !explained.contains(*line));
        missing.extend(gone.map(|line| format!("{release}: {line}")));
    }
    assert!(
        missing.is_empty(),
        "this program lacks what released ones offered. Give it back, or explain in tests/releases/{DIFFERENCES} why \
         it is gone:\n{}",
        missing.join("\n")
    );
    let is_gone = |line: &String| promised.values().flatten().any(|known| known == line) && !now.keeps(line);
    let stale: Vec<_> = explained.iter().filter(|line| !is_gone(line)).collect();
    assert!(stale.is_empty(), "{DIFFERENCES} explains what is not gone: {stale:#?}");
}

#[test]
fn a_value_keeps_its_kind_and_does_not_begin_to_be_null() {
    let now = |kinds: &str| Inventory::of([format!("json zones .serial {kinds}")]);
    for (before, after, is_kept) in [
        ("number", "number", true),
        ("null|number", "number", true),
        ("null", "number", true),
        ("number", "null|number", false),
        ("number", "string", false),
        ("number", "number|string", false),
    ] {
        let kept = now(after).keeps(&format!("json zones .serial {before}"));
        assert_eq!(kept, is_kept, "{before} became {after}");
    }
    assert!(!now("number").keeps("json zones .origin string"));
}
