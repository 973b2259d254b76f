//! The messages for the facts that the core reports about blocking, with the commands that users need next.

use grapevine_configuration::blocking::{ChangeOutcome, pause_text};
use grapevine_configuration::policy::{Pause, Subscription};
use grapevine_dns::text::plural;

use super::confirmation::Confirmation;

/// The results of a change, as complete lines. They name nodes only if the client has waited for them.
pub(super) fn result_message(outcomes: &[ChangeOutcome], members: Option<&Confirmation>) -> String {
    let nodes = members.map_or_default(|members| format!(" on {}", members.nodes()));
    outcomes.iter().map(|outcome| outcome_message(outcome, &nodes)).collect()
}

fn outcome_message(outcome: &ChangeOutcome, nodes: &str) -> String {
    match outcome {
        ChangeOutcome::Applied(sentence) => format!("{sentence}{nodes}\n"),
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
pub fn pauses_message<'a>(pauses: impl Iterator<Item = (Option<&'a str>, u64)>) -> String {
    let line = |(group, end_s): (Option<&str>, u64)| {
        let option = match group {
            None => String::new(),
            Some(Pause::UNGROUPED) => " --ungrouped".to_owned(),
            Some(group) => format!(" --group {group}"),
        };
        format!("{}; `grapevine pause --end{option}` ends that\n", pause_text(group, end_s))
    };
    let lines: String = pauses.map(line).collect();
    if lines.is_empty() { "there is no pause\n".to_owned() } else { lines }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_pause_is_shown_with_the_command_that_ends_it() {
        let message = |pauses| outcome_message(&ChangeOutcome::NotPaused(pauses), "");
        assert_eq!(message(Vec::new()), "there is no pause\n");
        let line = "nothing is blocked until 1970-01-01T00:01:00Z; `grapevine pause --end` ends that\n";
        assert_eq!(message(vec![(None, 60)]), line);
    }
}
