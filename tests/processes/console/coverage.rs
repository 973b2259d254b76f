//! Finds the controls of the console that no browser test operates. `scripts/test` runs it after those tests.
//!
//! A control is a call in the console's source that creates a button, field or link, so those in dialogs that no test
//! opens are found too. The browser records the call stack that created each operated element.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use regex::Regex;

use crate::support::browser::operated_calls_file;

/// The calls that create a control: `html` with its tag, and the functions of `controls.js` and `dialog.js`.
const CONTROL: &str = r#"(?x) (?:function\ |\.)? (?-u:\b) (?:
    html\(\s*"(?:a|button|input|select|summary|textarea)"
    | (?:[a-z][A-Za-z]*(?:Button|Dialog)|button|checkbox|confirmAction|copyable|dialog|disclosure|dropdown|input|link|longValue
        |moreRows|saveBar|searchBox|segments|select|textarea|toggle)\()"#;
/// Methods and definitions with the same names.
const OTHERS: [&str; 2] = [".", "function "];

fn scripts_in(directory: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry").path());
    let found = paths.flat_map(|path| if path.is_dir() { scripts_in(&path) } else { vec![path] });
    found.filter(|path| path.extension().is_some_and(|it| it == "js")).collect()
}

/// The position of each control as a stack trace has it, and the start of its source.
fn controls() -> Vec<(String, String)> {
    let (control, mut found) = (Regex::new(CONTROL).expect("a regular expression"), Vec::new());
    for path in scripts_in(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src")) {
        let source = std::fs::read_to_string(&path).expect("text");
        let file = path.file_name().expect("a file").display();
        for call in control.find_iter(&source) {
            let (before, rest) = source.split_at(call.start());
            if !OTHERS.iter().any(|other| rest.starts_with(other)) {
                let (line, start) = (before.matches('\n').count() + 1, before.rsplit('\n').next().unwrap_or_default());
                let position = format!("{file}:{line}:{}", start.encode_utf16().count() + 1);
                found.push((position, Vec::from_iter(rest.split_whitespace().take(8)).join(" ")));
            }
        }
    }
    found
}

#[test]
#[ignore = "manual: scripts/test runs it after the other browser tests"]
fn every_control_is_operated_by_a_test() {
    let record = std::fs::read_to_string(operated_calls_file().expect("the script names the record")).expect("text");
    let (operated, all) = (HashSet::<&str>::from_iter(record.lines()), controls());
    let missing = all.iter().filter(|(position, _)| !operated.contains(position.as_str()));
    let missing = Vec::from_iter(missing.map(|(position, source)| format!("{position} {source}")));
    assert!(
        missing.is_empty(),
        "no test operates {} of {} controls:\n{}",
        missing.len(),
        all.len(),
        missing.join("\n")
    );
}
