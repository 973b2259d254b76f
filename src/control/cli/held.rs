//! Held files for users: one line for each with its node, and the reason below it.

use grapevine_dns::zone::Name;
use grapevine_membership::report::{HeldFile, HeldOn};

use crate::cli::{TextTable, ago, wrap};

/// The indentation of a reason.
const INDENT: &str = "  ";

/// The held files with the reasons. Empty if there are none.
pub fn render(files: &[HeldOn], now_ms: u64) -> String {
    if files.is_empty() {
        return String::new();
    }
    let mut table = TextTable::new(&["NODE", "HELD ZONE", "SINCE", "FILE"]);
    for HeldOn { node, held } in files {
        // The directory itself, or a file whose name contains no zone's name.
        let names_none = held.origin.is_root() && held.path.file_stem().is_none_or(|stem| stem != "root");
        let origin = if names_none { "-".to_owned() } else { held.origin.to_string() };
        let path = held.path.display().to_string();
        table.row([node.clone(), origin, ago(held.since_ms, now_ms), path]);
    }
    let table = table.render();
    let mut rows = table.lines();
    let mut text = format!("\n{}\n", rows.next().unwrap_or_default());
    for (row, HeldOn { held, .. }) in rows.zip(files) {
        text.push_str(row);
        text.push('\n');
        text.push_str(&reasons(held));
    }
    text
}

/// Tells a user who waits for a save that the file is held, and why.
pub fn save_is_held(origin: &Name, HeldOn { node, held }: &HeldOn) -> String {
    format!("a save of {origin} is held on {node}: {}\n{}", held.path.display(), reasons(held).trim_end())
}

/// The reason why a file is held, and the errors in it.
pub(crate) fn reasons(held: &HeldFile) -> String {
    let mut text = wrap(&held.reason, INDENT);
    for found in &held.diagnostics {
        let line = format!("{}:{}:{}: {}: {}", found.path, found.line, found.column, found.level, found.message);
        // The reason may contain the first of them.
        if !held.reason.contains(&line) {
            text.push_str(&wrap(&line, INDENT));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_fit_a_terminal_and_commands_stay_whole() {
        let reason = "the file is missing, and the zone does not change; to delete the zone on every node: \
                      `grapevine zone approve example.org.`, to restore the file: `grapevine zone reject example.org.`";
        let held = HeldFile {
            origin: "example.org".parse().expect("a name"),
            path: "/srv/zones/example.org.zone".into(),
            reason: reason.to_owned(),
            approvable: true,
            missing: true,
            diagnostics: Vec::new(),
            since_ms: 1_000,
        };
        let expected = "
NODE  HELD ZONE     SINCE   FILE
ns3   example.org.  2m ago  /srv/zones/example.org.zone
  the file is missing, and the zone does not change; to delete the zone on every
  node: `grapevine zone approve example.org.`, to restore the file:
  `grapevine zone reject example.org.`
";
        assert_eq!(render(&[HeldOn { node: "ns3".to_owned(), held }], 121_000), expected);
        assert_eq!(render(&[], 0), "");
    }
}
