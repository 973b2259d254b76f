//! The text of a plan. It begins with the losses, and its length hardly depends on the number of zones.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_configuration::access::AccessRule;
use grapevine_control::cli::TextTable;
use grapevine_dns::text::plural;
use grapevine_dns::zone::Name;

use super::plan::{Plan, Step};
use super::views;

/// The most zones, rules and notes that are listed without `--verbose`.
const MAX_LINES: usize = 12;
/// The most clients or zones that one line names.
const MAX_NAMED: usize = 3;

impl Plan {
    /// `is_verbose` to list every zone and every rule.
    pub(super) fn preview(&self, is_verbose: bool) -> String {
        let limit = if is_verbose { usize::MAX } else { MAX_LINES };
        let (mut losses, mut notes) = (self.losses.clone(), Vec::new());
        if losses.is_empty() { &mut notes } else { &mut losses }.extend_from_slice(&self.minor);
        notes.extend_from_slice(&self.notes);
        let mut text = section("differences from BIND that need a confirmation:", &losses, usize::MAX);
        let mut table = TextTable::new(&["ZONE", "ACTION"]);
        for (origin, step) in self.steps.iter().take(limit) {
            table.row([origin.to_string(), self.action(origin, step)]);
        }
        text += &table.render();
        text += &omitted(self.steps.len(), limit, "");
        text += &format!("{} in the configuration\n", plural(self.keys.len(), "key"));
        text.extend(self.views.iter().map(views::describe));
        let rules = if self.rules.len() <= limit {
            self.rules.iter().map(ToString::to_string).collect()
        } else {
            grouped(&self.rules)
        };
        text.extend(rules.iter().take(limit).map(|rule| format!("rule: {rule}\n")));
        text += &omitted(rules.len(), limit, "");
        text + "\n" + &section("not imported:", &notes, limit)
    }

    fn action(&self, origin: &Name, step: &Step) -> String {
        let action = match step {
            Step::Create { file, .. } if origin.has_view() => format!("read the differences in {}", file.display()),
            Step::Create { file, .. } => format!("read {}", file.display()),
            Step::Mirror(request) => format!("follow {}", request.primaries.join(", ")),
            Step::Skip(Some(why)) => return format!("skip, because {why}"),
            Step::Skip(None) => return "skip, for the reason above".to_owned(),
            Step::Unreadable => return "skip, because its file cannot be used".to_owned(),
        };
        let signed = if self.signings.contains_key(&origin.without_view()) { ", sign with its keys" } else { "" };
        action + signed + if self.private.contains(origin) { ", as a private zone" } else { "" }
    }
}

fn section(title: &str, lines: &[String], limit: usize) -> String {
    if lines.is_empty() {
        return String::new();
    }
    let shown: String = lines.iter().take(limit).map(|line| format!("  {line}\n")).collect();
    format!("{title}\n{shown}{}\n", omitted(lines.len(), limit, "  "))
}

fn omitted(count: usize, limit: usize, indent: &str) -> String {
    if count > limit { format!("{indent}and {} more, which --verbose lists\n", count - limit) } else { String::new() }
}

/// One line for the zones that give the same clients the same right, as an option of the whole server does.
fn grouped(rules: &[AccessRule]) -> Vec<String> {
    let mut clients = BTreeMap::<_, BTreeSet<String>>::new();
    for rule in rules.iter().map(ToString::to_string) {
        let mut words = rule.splitn(4, ' ').map(str::to_owned);
        let [client, action, zone, limits] = [(); 4].map(|()| words.next().unwrap_or_default());
        clients.entry((action, limits, zone)).or_default().insert(client);
    }
    let mut zones = BTreeMap::<_, BTreeSet<String>>::new();
    for ((action, limits, zone), clients) in clients {
        zones.entry((action, limits, clients)).or_default().insert(zone);
    }
    let line = |((action, limits, clients), zones)| {
        format!("{} {action} {} {limits}", some(&clients, "client"), some(&zones, "zone")).trim_end().to_owned()
    };
    zones.into_iter().map(line).collect()
}

/// A few of these, and their number if there are more.
pub(super) fn some(all: &BTreeSet<String>, noun: &str) -> String {
    let named = Vec::from_iter(all.iter().take(MAX_NAMED).map(String::as_str)).join(", ");
    if all.len() > MAX_NAMED { format!("{} ({named}, …)", plural(all.len(), noun)) } else { named }
}
