//! `grapevine settings`: the settings that all nodes share.

use std::fmt::Write;

use grapevine_configuration::encryption::without_secrets;
use grapevine_configuration::settings::ClusterSetting;
use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, OutputArgs, ShowArgs, ago, ask, warn};
use grapevine_control::client::ControlClient;
use grapevine_control::config::{is_setting, unknown_setting};
use grapevine_io::host::wall_ms;

use super::change::{CHANGE_SETTING, ChangeSetting, ChangedSetting, UNDO_SETTING, UndoSetting};
use super::report::{SETTINGS, SETTINGS_LOG, SettingOnNode, SettingReport, SettingsReport};

/// Lists and changes the cluster-wide settings; the default verb is `list`
#[derive(clap::Args, Debug)]
#[command(args_conflicts_with_subcommands = true, after_help = EXAMPLES)]
pub(crate) struct SettingsArgs {
    #[command(subcommand)]
    change: Option<SettingsCommand>,
    #[command(flatten)]
    list: OutputArgs,
}

const EXAMPLES: &str = "\
The keys and values are those of the configuration file (docs/reference/configuration.md). A node's own file and flags
override them on that node.

Examples:
  grapevine settings set resolver.upstreams 192.0.2.53 198.51.100.53
  grapevine settings add resolver.upstreams 203.0.113.53
  grapevine settings set dns.minimal-responses true
  grapevine settings undo";

#[derive(clap::Subcommand, Debug)]
pub(super) enum SettingsCommand {
    /// Lists the settings with their authors and local overrides
    List(OutputArgs),
    /// Shows a setting with its author and local overrides
    Show(ShowArgs),
    /// Sets a value on all nodes, and reports which nodes use it
    Set(SetArgs),
    /// Adds elements to a list
    Add(ElementArgs),
    /// Removes elements from a list
    Remove(ElementArgs),
    /// Resets a setting to its default
    Reset(ResetArgs),
    /// Lists the changes of settings, newest first
    Log(OutputArgs),
    /// Undoes the last change, or the last change of one setting
    Undo(UndoArgs),
}

#[derive(clap::Args, Debug)]
pub(super) struct SetArgs {
    /// The setting, such as resolver.upstreams
    key: String,
    /// Its value; several for a list
    #[arg(required = true, value_name = "VALUE")]
    value: Vec<String>,
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(clap::Args, Debug)]
pub(super) struct ElementArgs {
    /// The setting, such as resolver.upstreams
    key: String,
    /// The elements
    #[arg(required = true, value_name = "VALUE")]
    elements: Vec<String>,
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(clap::Args, Debug)]
pub(super) struct ResetArgs {
    /// The setting
    key: String,
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(clap::Args, Debug)]
pub(super) struct UndoArgs {
    /// The setting
    key: Option<String>,
    #[command(flatten)]
    change: ChangeArgs,
}

/// The options of every change.
#[derive(clap::Args, Debug)]
struct ChangeArgs {
    /// Exit with 5 unless every live member confirms the change
    #[arg(long, value_name = "LEVEL", value_parser = ["all"])]
    wait: Option<String>,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &SettingsArgs) -> Result<Exit, CommandFailure> {
    match &args.change {
        None => print_list(&args.list),
        Some(SettingsCommand::List(args)) => print_list(args),
        Some(SettingsCommand::Show(args)) => {
            let SettingsReport { settings, silent } = args.control.ask(SETTINGS)?;
            let setting = args.select(settings, |setting| Some(&setting.key));
            if setting.is_none() && !is_setting(&args.name) {
                return Err(CommandFailure::say(Exit::No, unknown_setting(&args.name)));
            }
            args.print("settings", setting, |setting| {
                list(&SettingsReport { settings: vec![setting], silent }, wall_ms())
            })
        }
        Some(SettingsCommand::Set(set)) => {
            set.change.request(&ChangeSetting { value: Some(set.value.clone()), ..ChangeSetting::of(&set.key) })
        }
        Some(SettingsCommand::Add(list)) => {
            list.change.request(&ChangeSetting { add: list.elements.clone(), ..ChangeSetting::of(&list.key) })
        }
        Some(SettingsCommand::Remove(list)) => {
            list.change.request(&ChangeSetting { remove: list.elements.clone(), ..ChangeSetting::of(&list.key) })
        }
        Some(SettingsCommand::Reset(reset)) => reset.change.request(&ChangeSetting::of(&reset.key)),
        Some(SettingsCommand::Undo(UndoArgs { key, change })) => {
            let request = UndoSetting { key: key.clone(), accept_loss: change.control.confirm.is_given() };
            let made = change.control.ask(UNDO_SETTING.with(&request))?;
            made.warnings.iter().for_each(warn);
            change.report(&made)
        }
        Some(SettingsCommand::Log(log)) => {
            let changes = log.control.ask(SETTINGS_LOG)?;
            log.json.print(&changes, || match &changes[..] {
                [] => "no cluster setting has been changed\n".to_owned(),
                changes => changes.iter().map(|it| format!("{}  {}\n", told(it), by(it, wall_ms()))).collect(),
            })?;
            Ok(Exit::Ok)
        }
    }
}

fn print_list(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let report = args.control.ask(SETTINGS)?;
    args.json.print(&report, || list(&report, wall_ms()))?;
    Ok(Exit::Ok)
}

impl ChangeArgs {
    fn request(&self, request: &ChangeSetting) -> Result<Exit, CommandFailure> {
        self.report(&change_as(&self.control.client()?, request)?)
    }

    /// Prints which nodes use a change.
    fn report(&self, made: &ChangedSetting) -> Result<Exit, CommandFailure> {
        self.json.print(made, || spread(made))?;
        Ok(if self.wait.is_some() && !made.late.is_empty() { Exit::Pending } else { Exit::Ok })
    }
}

/// Changes a setting, and prints the warnings.
pub fn change_as(client: &ControlClient, request: &ChangeSetting) -> Result<ChangedSetting, CommandFailure> {
    let request = ChangeSetting { accept_loss: client.has_consent(), ..request.clone() };
    let made = ask(client.send(CHANGE_SETTING.with(&request)))?;
    made.warnings.iter().for_each(warn);
    Ok(made)
}

fn told(change: &ClusterSetting) -> String {
    let ClusterSetting { key, value, .. } = change;
    value.as_ref().map_or_else(|| format!("{key} is not set"), |value| format!("{key} = {}", without_secrets(value)))
}

fn by(change: &ClusterSetting, now_ms: u64) -> String {
    let who = if change.who.is_empty() { "unknown user" } else { &change.who };
    format!("({who} on {}, {})", change.node, ago(change.changed_ms, now_ms))
}

/// A node that uses another value.
fn exception(other: &SettingOnNode) -> String {
    let SettingOnNode { node, value, place, problem } = other;
    let value = without_secrets(value.as_deref().unwrap_or("no value"));
    match problem {
        Some(problem) => format!("  {node} uses {value}: {problem}\n"),
        None => format!("  {node} uses {value}, from {place}\n"),
    }
}

fn spread(made: &ChangedSetting) -> String {
    let nodes = made.used_by.len() + made.others.len() + made.late.len() + made.down.len();
    let mut text = format!("{}: used by {} of {nodes} nodes\n", told(&made.change), made.used_by.len());
    made.others.iter().for_each(|other| text.push_str(&exception(other)));
    if !made.late.is_empty() {
        let _ = writeln!(text, "  {} will follow", made.late.join(", "));
    }
    text.extend(made.down.iter().map(|node| format!("  {node} is down, and gets it when it returns\n")));
    text
}

/// All settings, the explicitly set ones first.
fn list(report: &SettingsReport, now_ms: u64) -> String {
    let mut text = String::new();
    let is_set = |setting: &&SettingReport| setting.change.is_some() || !setting.others.is_empty();
    let (set, others): (Vec<_>, Vec<_>) = report.settings.iter().partition(is_set);
    for setting in set.into_iter().chain(others) {
        let value = without_secrets(setting.value.as_deref().unwrap_or("not set"));
        let source = match &setting.change {
            Some(change) => by(change, now_ms),
            None if setting.others.is_empty() => "(default)".to_owned(),
            None => "(here; the cluster has no value)".to_owned(),
        };
        let _ = writeln!(text, "{} = {value}  {source}", setting.key);
        setting.others.iter().for_each(|other| text.push_str(&exception(other)));
    }
    if !report.silent.is_empty() {
        let _ = writeln!(text, "{} did not say what they use", report.silent.join(", "));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_setting_has_its_author_and_the_nodes_that_differ() {
        let change = ClusterSetting {
            key: "resolver.upstreams".to_owned(),
            value: Some("[\"192.0.2.53\"]".to_owned()),
            before: None,
            changed_ms: 1_000,
            who: "ada".to_owned(),
            node: "ns1".to_owned(),
            unites: true,
        };
        let other = SettingOnNode {
            node: "ns2".to_owned(),
            value: Some("[\"192.0.2.9\"]".to_owned()),
            place: "/etc/grapevine/grapevine.toml:7".to_owned(),
            problem: None,
        };
        let setting = |change: Option<ClusterSetting>, others: Vec<SettingOnNode>| SettingReport {
            key: change.as_ref().map_or("dns.rotate", |change| &change.key).to_owned(),
            help: String::new(),
            json: serde_json::Value::Null,
            value: change.as_ref().map_or(Some("false".to_owned()), |change| change.value.clone()),
            change,
            others,
        };
        let settings = vec![setting(None, Vec::new()), setting(Some(change.clone()), vec![other.clone()])];
        let report = SettingsReport { settings, silent: vec!["ns3".to_owned()] };
        let expected = "\
resolver.upstreams = [\"192.0.2.53\"]  (ada on ns1, 1m ago)
  ns2 uses [\"192.0.2.9\"], from /etc/grapevine/grapevine.toml:7
dns.rotate = false  (default)
ns3 did not say what they use
";
        assert_eq!(list(&report, 61_000), expected);
        let made = ChangedSetting {
            change,
            used_by: vec!["ns1".to_owned()],
            others: vec![other],
            late: Vec::new(),
            down: Vec::new(),
            warnings: Vec::new(),
        };
        assert!(spread(&made).starts_with("resolver.upstreams = [\"192.0.2.53\"]: used by 1 of 2 nodes\n  ns2 uses"));
    }
}
