//! The messages for the facts that the core reports about blocking, with the commands that users need next.

use crate::admin::Remedy;
use crate::blocking::BlockingRefusal;
use crate::blocking::{Blocklist, ChangeOutcome, Subscription, pause_text};
use crate::encryption::LockedUrl;
use crate::node::Applied;
use crate::tables::IgnoredRecord;
use crate::text::plural;

/// The results of a change, as complete lines.
pub(crate) fn result_message(applied: &Applied) -> String {
    applied.detail.iter().flat_map(|detail| &detail.said).map(outcome_message).collect()
}

fn outcome_message(outcome: &ChangeOutcome) -> String {
    match outcome {
        ChangeOutcome::Done(lines) => lines.clone(),
        ChangeOutcome::ListAdded(Subscription { name, groups, hours, is_allowlist, .. }) => {
            let whom = if groups.is_empty() { String::new() } else { format!(" for {}", groups.join(", ")) };
            let when = hours.map_or(String::new(), |hours| format!(" {hours}"));
            let what = if *is_allowlist { "allowed" } else { "blocked" };
            format!("list {name} added{whom}{when}; `grapevine blocklist list` shows when its names are {what}\n")
        }
        ChangeOutcome::Refreshing(lists) if lists.is_empty() => {
            "no enabled lists; add one with `grapevine blocklist add NAME URL`\n".to_owned()
        }
        ChangeOutcome::Refreshing(lists) => {
            let are = if lists.len() == 1 { "is" } else { "are" };
            format!("{} {are} read now; `grapevine blocklist list` shows the result\n", lists.join(", "))
        }
        ChangeOutcome::KeptRules(group, rules) => format!(
            "it keeps {} of an earlier group; `grapevine block --group {group}` and `allow --group {group}` list them\n",
            plural(*rules, "rule")
        ),
        ChangeOutcome::NotPaused(others) => {
            pauses_message(others.iter().map(|(group, end_s)| (group.as_deref(), *end_s)))
        }
    }
}

/// The active pauses, one per line, each with how to end it.
pub(super) fn pauses_message<'a>(pauses: impl Iterator<Item = (Option<&'a str>, u64)>) -> String {
    let line = |(group, end_s): (Option<&str>, u64)| {
        let option = group.map_or(String::new(), |group| format!(" --group {group}"));
        format!("{}; `grapevine pause --end{option}` ends that\n", pause_text(group, end_s))
    };
    let lines: String = pauses.map(line).collect();
    if lines.is_empty() { "there is no pause\n".to_owned() } else { lines }
}

/// Adds the remedy to the reason why a record has no effect.
pub(super) fn with_remedy(mut ignored: IgnoredRecord) -> IgnoredRecord {
    if ignored.lacks_device {
        ignored.why += "; `grapevine device list` lists them";
    }
    ignored
}

/// The warning for a reference that an undo breaks.
pub(crate) fn broken_warning(ignored: &IgnoredRecord) -> String {
    let IgnoredRecord { record, why, .. } = with_remedy(ignored.clone());
    format!("{record}: {why}")
}

/// The warning for a list whose rules an undo does not restore.
pub(crate) fn stale_warning(Blocklist { name, .. }: &Blocklist) -> String {
    format!("the list {name} keeps its present rules until its next download; `grapevine blocklist list` shows that")
}

impl Remedy for BlockingRefusal {
    fn remedy(&self) -> Option<String> {
        use BlockingRefusal as Refusal;
        Some(match self {
            Refusal::OtherDevice { before, .. } => format!("; first run `grapevine device remove {before}`"),
            Refusal::NoDevice(_) | Refusal::NoDeviceToForget(_) => "; `grapevine device list` lists all".to_owned(),
            Refusal::EmptyGroup(group) => format!("; `grapevine group remove {group}` removes it"),
            Refusal::InOtherGroup { group, client } => format!("; first run `grapevine group remove {group} {client}`"),
            Refusal::NoGroupToRemove(_) => "; `grapevine group list` shows all".to_owned(),
            Refusal::NoGroup(group) => format!("; make it with `grapevine group set {group} ADDRESS...`"),
            Refusal::GroupInUse { list, .. } => format!("; first run `grapevine blocklist remove {list}`"),
            Refusal::PauseTooShort => "; `grapevine pause --end` ends one".to_owned(),
            Refusal::NoList(_) => "; `grapevine blocklist list` shows all".to_owned(),
            Refusal::ListIsOff(list) => format!("; `grapevine blocklist enable {list}` enables it"),
            Refusal::LockedList(url) => url.remedy()?,
            _ => return None,
        })
    }
}

impl Remedy for LockedUrl {
    fn remedy(&self) -> Option<String> {
        Some(format!(": `grapevine blocklist add {} URL` stores it again", self.list))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_pause_is_shown_with_the_command_that_ends_it() {
        let message = |pauses| outcome_message(&ChangeOutcome::NotPaused(pauses));
        assert_eq!(message(Vec::new()), "there is no pause\n");
        let line = "nothing is blocked until 1970-01-01T00:01:00Z; `grapevine pause --end` ends that\n";
        assert_eq!(message(vec![(None, 60)]), line);
    }
}
