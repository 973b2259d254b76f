//! The list of commands that `grapevine` prints, in groups.

use clap::Command;
use clap::builder::StyledStr;
use clap::builder::styling::Styles;
use grapevine_control::cli::spec::HelpGroup;
use grapevine_control::cli::wrap;

/// The width of the names, with the space around them.
const NAMES: usize = 16;

/// Replaces the list of commands in the help by one in groups.
///
/// Programs read the list: only the name of a command comes after two spaces.
pub(super) fn grouped(root: Command, listed: &[(HelpGroup, &str)]) -> Command {
    let styles = Styles::styled();
    let header = styles.get_header();
    let mut list = format!("{header}Commands:{header:#}\n");
    for group in listed.chunk_by(|one, next| one.0 == next.0) {
        let about = |name| root.find_subcommand(name).and_then(Command::get_about).map(StyledStr::to_string);
        let entries: Vec<_> = group.iter().map(|(_, name)| (*name, about(*name).unwrap_or_default())).collect();
        list.push_str(&section(title(group[0].0), &entries));
    }
    let options = format!("{header}Options:{header:#}");
    root.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{list}{options}\n{{options}}{{after-help}}"
    ))
}

fn section(title: &str, entries: &[(&str, String)]) -> String {
    let styles = Styles::styled();
    let (header, literal, indent) = (styles.get_header(), styles.get_literal(), " ".repeat(NAMES));
    let mut text = format!("{indent}{header}{title}{header:#}\n");
    for (name, about) in entries {
        let gap = " ".repeat((NAMES - 2).saturating_sub(name.len()).max(1));
        text.push_str(&format!("  {literal}{name}{literal:#}{gap}{}", wrap(about, &indent).trim_start()));
    }
    text + "\n"
}

fn title(group: HelpGroup) -> &'static str {
    match group {
        HelpGroup::Cluster => "Nodes and cluster",
        HelpGroup::Monitoring => "Monitoring and diagnosis",
        HelpGroup::Zones => "Zones and records",
        HelpGroup::History => "History and backup",
        HelpGroup::Resolver => "Recursive resolution and blocking",
        HelpGroup::Access => "Users and access control",
        HelpGroup::Other | HelpGroup::Internal => "Other commands",
    }
}
