//! Names of files that merge tools, package managers and programs that synchronise folders put beside zone files.

/// Endings of other versions of a file, which programs keep until a user has chosen one.
const ENDINGS: [&str; 18] = [
    "mine",
    "dpkg-dist",
    "dpkg-old",
    "dpkg-new",
    "dpkg-tmp",
    "dpkg-bak",
    "ucf-dist",
    "ucf-old",
    "ucf-new",
    "rpmsave",
    "rpmnew",
    "rpmorig",
    "pacnew",
    "pacsave",
    "pacorig",
    "filepart",
    "partial",
    "crdownload",
];

/// The sides of a merge, as `git mergetool` names them before the number of its process.
const SIDES: [&str; 4] = ["BACKUP", "BASE", "LOCAL", "REMOTE"];

/// Whether a file is another version of a zone file, which a program has left there: `a.example_LOCAL_4711.zone`,
/// `a.example.zone.r17`, `a.example.zone.dpkg-dist`.
pub(super) fn is_other_version(name: &str) -> bool {
    let last = name.rsplit('.').next().unwrap_or_default();
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_revision = last.strip_prefix('r').is_some_and(is_number);
    let is_side = SIDES.iter().filter(|side| name.contains(*side)).any(|side| {
        ['_', '.'].iter().any(|separator| {
            let after = name.split_once(&format!("{separator}{side}{separator}")).map(|(_, after)| after);
            after.is_some_and(|after| is_number(after.split('.').next().unwrap_or_default()))
        })
    });
    ENDINGS.contains(&last) || is_revision || is_side || name.starts_with("~$")
}

/// Whether a program that synchronises folders has made this copy because a file was changed in two places. It can have edits
/// that are nowhere else: `a.example.sync-conflict-20260102-120000-ABCDEFG.zone`, `a.example (conflicted copy 2026-01-02).zone`.
pub(super) fn is_conflict(name: &str) -> bool {
    let lower = name.to_lowercase();
    let words = ["conflict", "konflikt", "conflit"];
    let in_brackets = |open, close| {
        let inside = lower.split_once(open).and_then(|(_, rest)| rest.split_once(close)).map(|(inside, _)| inside);
        inside.is_some_and(|inside| words.iter().any(|word| inside.contains(word)))
    };
    let is_dated = ["sync-conflict-", "_conflict-"].iter().any(|mark| {
        let after = lower.split_once(mark).map(|(_, after)| after);
        after.is_some_and(|after| after.starts_with(|first: char| first.is_ascii_digit()))
    });
    in_brackets('(', ')') || in_brackets('[', ']') || is_dated
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_versions_are_told_from_zone_files() {
        for name in [
            "a.example_LOCAL_4711.zone",
            "a.example_BASE_4711.zone",
            "a.example.zone.REMOTE.4711.zone",
            "a.example.zone.BACKUP.4711",
            "db.a.example.mine",
            "db.a.example.r17",
            "db.a.example.merge-left.r17",
            "db.a.example.dpkg-dist",
            "a.example.db.rpmsave",
            "~$a.example.zone",
        ] {
            assert!(is_other_version(name), "{name}");
        }
        for name in ["corp.local", "db.corp.LOCAL", "a_LOCAL_.zone", "a.example.zone", "db.192.0.2", "remote.example"] {
            assert!(!is_other_version(name), "{name}");
        }
    }

    #[test]
    fn copies_with_conflicting_edits_are_recognised() {
        for name in [
            "a.example.sync-conflict-20260102-120000-ABCDEFG.zone",
            "a.example (conflicted copy 2026-01-02 120000).zone",
            "a.example (ns1's conflicted copy 2026-01-02).zone",
            "a.example (In Konflikt stehende Kopie von ns1).zone",
            "a.example_conflict-20260102-120000.zone",
            "a.example (SFConflict ann@example.com 2026-01-02-12-00-00).zone",
            "a.example [conflicted].zone",
        ] {
            assert!(is_conflict(name), "{name}");
        }
        for name in ["conflict.example.zone", "sync-conflict-resolution.example.zone", "a (1).zone"] {
            assert!(!is_conflict(name), "{name}");
        }
    }
}
