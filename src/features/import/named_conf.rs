//! `grapevine zone import`: imports the zones, keys and ACLs of a BIND server.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{anyhow, bail};

use super::bind_advice::{is_solved_by_transfer, why_skipped, with_advice};
use super::bind_privacy::{PrivateImports, make_private};
use super::bind_views;
use crate::cli::{CommandFailure, ConfirmArgs, ControlArgs, Exit, TextTable, ask, print};
use crate::client::ControlClient;
use crate::features::access::{ADD_RULE, ADD_TSIG_KEYS, AddKeys, SharedKey};
use crate::features::history::commands::apply;
use crate::features::secondary::{MIRROR, MirrorRequest};
use crate::features::zones::{DECLARE_ZONE, DeclareRequest, read};
use crate::master::ZoneFile;
use crate::named_conf::{BindServer, BindZone, LeftOut, ZoneSource, expand, parse, read_all_views, read_one_view};
use crate::text::{plural, text_of};
use crate::view::View;
use crate::zone::{Name, RecordType, Zone};

/// Imports the zones, TSIG keys and ACLs of a BIND configuration
///
/// Zones are read from their files. With --from they become secondary zones of the running server, until
/// `grapevine zone adopt` makes them editable. Secondary zones keep their own primaries. The output ends with each
/// unsupported statement and what to do about it. A zone that BIND restricts, as by allow-query, becomes private.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneImportArgs {
    /// named.conf, or the output of `named-checkconf -p`
    file: PathBuf,
    /// Import only this view of BIND, for all clients [default: all views]
    #[arg(long, value_name = "NAME")]
    view: Option<String>,
    /// The address of the running server, to transfer its zones from
    #[arg(long, value_name = "ADDRESS")]
    from: Option<String>,
    /// The TSIG key for these transfers
    #[arg(long, value_name = "NAME", requires = "from")]
    key: Option<Name>,
    /// Show what would be done, and do nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    confirm: ConfirmArgs,
    #[command(flatten)]
    control: ControlArgs,
}

/// The import action for a zone.
enum ImportStep {
    /// Reads a file. For a view, the second one is that of the base zone.
    Create(PathBuf, Option<PathBuf>),
    Mirror(MirrorRequest),
    Skip(String),
}

pub(crate) fn run(args: &ZoneImportArgs) -> Result<Exit, CommandFailure> {
    let home = args.file.parent().map(PathBuf::from).unwrap_or_default();
    let (server, views) = args.read(&home)?;
    if server.zones.is_empty() && server.keys.keys.is_empty() && server.keys.unusable.is_empty() {
        return Err(args.unusable("there is no zone and no key in it"));
    }
    let directory = server.directory.as_ref().map_or_else(|| home.clone(), |path| home.join(path));
    // With `--from`, the advice to transfer the zones is redundant.
    let is_news = |left_out: &&LeftOut| args.from.is_none() || !is_solved_by_transfer(left_out);
    let mut left_out: Vec<String> = server.left_out.iter().filter(is_news).map(with_advice).collect();
    left_out.extend(server.zones.iter().filter_map(|zone| args.unfinished(zone)));
    let restricted = server.zones.iter().filter(|zone| zone.is_restricted);
    let mut restricted = BTreeMap::from_iter(restricted.map(|zone| (zone.origin.without_view(), zone.clients.clone())));
    let steps = with_bases(server.zones.into_iter().map(|zone| args.step(zone, &directory)).collect());
    let imported = steps.iter().filter(|(_, step)| !matches!(step, ImportStep::Skip(_))).map(|(origin, _)| origin);
    // The rules of any other zone would apply to the cluster's zone with that name.
    let with_rules: HashSet<Name> = imported.map(Name::without_view).collect();
    restricted.retain(|origin, _| with_rules.contains(origin));
    let (keys, mut rules, private) = (&server.keys.keys, server.rules, PrivateImports(restricted));
    rules.retain(|rule| rule.zone().is_some_and(|zone| with_rules.contains(zone)));
    rules.extend(private.rules());
    let mut table = TextTable::new(&["ZONE", "ACTION"]);
    for (origin, step) in &steps {
        table.row([
            origin.to_string(),
            step.describe() + if private.contains(origin) { ", as a private zone" } else { "" },
        ]);
    }
    print(&format!("{}{} in the configuration\n", table.render(), plural(keys.len(), "key")))?;
    print(&views.iter().map(bind_views::describe).collect::<String>())?;
    rules.iter().try_for_each(|rule| print(&format!("rule: {rule}\n")))?;
    left_out.extend(server.keys.unusable.iter().map(|(name, why)| format!("key {name}: {why}")));
    private.confirm(&args.confirm, args.dry_run)?;
    left_out.extend(steps.iter().filter_map(|(_, step)| step.journal_note()));
    let mut exit = Exit::Ok;
    if args.dry_run {
        left_out.extend(steps.iter().filter_map(|(origin, step)| step.problem(origin)));
    } else {
        let client = args.control.client()?.in_one_change();
        bind_views::create(&client, &views)?;
        let (mut done, mut failed) = (0, HashSet::new());
        for key in keys {
            let request = AddKeys { keys: vec![SharedKey::from(key)], ..AddKeys::default() };
            note_refusal(ask(client.send(ADD_TSIG_KEYS.with(&request))), &format!("key {}", key.name), &mut exit)?;
        }
        for (origin, step) in steps {
            let result = private.prepare(&client, &origin).and_then(|()| step.take(&client, &origin, &mut left_out));
            if let Err(why) = &result {
                left_out.push(format!("zone {origin}: {why}"));
                failed.insert(origin.clone());
            }
            let taken = note_refusal(result, &origin.to_string(), &mut exit)?;
            done += usize::from(taken == Some(true));
        }
        for rule in rules {
            let in_view = rule.zone().and_then(|zone| zone.in_view(rule.view()).ok());
            if rule.zone().into_iter().chain(&in_view).any(|zone| failed.contains(zone)) {
                left_out.push(format!("rule {rule}: its zone was not imported"));
                continue;
            }
            note_refusal(ask(client.send(ADD_RULE.with(&rule.to_string()))), &format!("rule {rule}"), &mut exit)?;
        }
        // A zone that was here already gets its rules first, so that its clients are never refused.
        for origin in private.0.keys().filter(|origin| !failed.contains(origin)) {
            note_refusal(make_private(&client, origin), &origin.to_string(), &mut exit)?;
        }
        print(&format!("{} imported\n", plural(done, "zone")))?;
    }
    if !left_out.is_empty() {
        print(&format!("\nnot imported:\n  {}\n", left_out.join("\n  ")))?;
    }
    Ok(exit)
}

/// Gives each zone of a view the file of its base zone, which precedes it.
fn with_bases(mut steps: Vec<(Name, ImportStep)>) -> Vec<(Name, ImportStep)> {
    let mut files = HashMap::new();
    for (origin, step) in &mut steps {
        match step {
            ImportStep::Create(_, base) if origin.has_view() => *base = files.get(&origin.without_view()).cloned(),
            ImportStep::Create(file, _) => drop(files.insert(origin.clone(), file.clone())),
            _ => {}
        }
    }
    steps
}

/// The text to import, and why it lacks the comments of the file, if it does.
fn zone_text(origin: &Name, file: &Path, base: Option<&Path>) -> anyhow::Result<(String, Option<&'static str>)> {
    let Some(base) = base else { return apply::text_of(file, origin) };
    Ok((bind_views::overlay_text(origin, base, file)?, Some("a view keeps only its differences")))
}

/// Reports a refusal and continues, because the other parts are independent. Other failures end the import.
fn note_refusal<T>(
    result: Result<T, CommandFailure>,
    what: &str,
    exit: &mut Exit,
) -> Result<Option<T>, CommandFailure> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(failure) if matches!(failure.exit(), Exit::Refused | Exit::No) => {
            *exit = Exit::Refused;
            CommandFailure::say(*exit, format!("{what}: {failure}")).report();
            Ok(None)
        }
        Err(failure) => Err(failure),
    }
}

impl ZoneImportArgs {
    fn unusable(&self, error: impl std::fmt::Display) -> CommandFailure {
        CommandFailure::say(Exit::Usage, format!("{}: {error}", self.file.display()))
    }

    fn read(&self, home: &Path) -> Result<(BindServer, Vec<View>), CommandFailure> {
        let wrong = |error: String| CommandFailure::say(Exit::Usage, error);
        let text = read_words(&self.file).map_err(|error| self.unusable(error))?;
        let statements = parse(&self.file.display().to_string(), &text).map_err(|error| wrong(error.to_string()))?;
        let mut load =
            |name: &str, directory: Option<&str>| included(home, directory, name).map_err(|error| error.to_string());
        let statements = expand(statements, &mut load).map_err(|error| wrong(error.to_string()))?;
        let server = match (&self.view, &self.from) {
            (None, None) => read_all_views(&statements),
            (view, _) => read_one_view(&statements, view.as_deref()).map(|server| (server, Vec::new())),
        };
        server.map_err(|error| self.unusable(error))
    }

    /// The manual steps that an imported secondary zone still needs.
    fn unfinished(&self, zone: &BindZone) -> Option<String> {
        let (origin, address) = (&zone.origin, self.from.as_ref()?);
        match &zone.source {
            ZoneSource::UnknownPrimaries(why) => Some(format!(
                "the primary of {origin}, because {why}: it follows {address}, and expires once that server is off. Name its \
                 primary before: `grapevine zone mirror {origin} ADDRESS`"
            )),
            ZoneSource::Primaries(primaries, key) if *key != self.key => Some(format!(
                "{address} as a further primary of {origin}, because that needs another key: let {} transfer the zone to every node",
                primaries.join(" and ")
            )),
            _ => None,
        }
    }

    fn step(&self, zone: BindZone, directory: &Path) -> (Name, ImportStep) {
        let mirror = |primaries, key| ImportStep::Mirror(MirrorRequest { primaries, key, ..MirrorRequest::default() });
        let step = match (zone.source, &self.from) {
            (ZoneSource::Nothing(why), None) => ImportStep::Skip(why_skipped(&zone.origin, &why)),
            // A running server can transfer all zones that have content, whatever form its files have.
            (ZoneSource::Nothing(why), Some(_)) if !why.is_transferable() => {
                ImportStep::Skip(why_skipped(&zone.origin, &why))
            }
            (ZoneSource::UnknownPrimaries(why), None) => ImportStep::Skip(why.to_owned()),
            (ZoneSource::Primaries(mut primaries, key), Some(address)) => {
                // The running server goes away. Until then it helps if the primaries do not know the nodes yet.
                let is_known = |known: &String| known == address || *known == format!("{address}:53");
                if key == self.key && !primaries.iter().any(is_known) {
                    primaries.push(address.clone());
                }
                mirror(primaries, key)
            }
            (_, Some(address)) => mirror(vec![address.clone()], self.key.clone()),
            (ZoneSource::File(file), None) => ImportStep::Create(directory.join(file), None),
            (ZoneSource::Primaries(primaries, key), None) => mirror(primaries, key),
        };
        (zone.origin, step)
    }
}

/// The text of a configuration file.
fn read_words(path: &Path) -> io::Result<String> {
    read(path).map(|bytes| text_of(&bytes))
}

/// The files that an `include` names, which can have wildcards.
fn included(home: &Path, directory: Option<&str>, name: &str) -> anyhow::Result<Vec<(String, String)>> {
    // named resolves names in its directory. A copied configuration often lies beside the files that it includes.
    let bases = [directory.map_or_else(|| home.to_owned(), |directory| home.join(directory)), home.to_owned()];
    let mut files = Vec::new();
    for base in bases {
        let pattern = base.join(name);
        let found = glob::glob(&pattern.to_string_lossy())?;
        files = found.filter_map(Result::ok).collect();
        if !files.is_empty() {
            break;
        }
    }
    if files.is_empty() && !name.contains(['*', '?', '[']) {
        bail!("there is no such file");
    }
    let read = |path: PathBuf| {
        let text = read_words(&path).map_err(|error| anyhow!("{}: {error}", path.display()))?;
        Ok((path.display().to_string(), text))
    };
    files.into_iter().map(read).collect()
}

impl ImportStep {
    fn describe(&self) -> String {
        match self {
            ImportStep::Create(file, None) => format!("read {}", file.display()),
            ImportStep::Create(file, Some(_)) => format!("read the differences in {}", file.display()),
            ImportStep::Mirror(request) => format!("follow {}", request.primaries.join(", ")),
            ImportStep::Skip(why) => format!("skip, because {why}"),
        }
    }

    /// A note if the zone has a journal, whose updates the import does not read.
    fn journal_note(&self) -> Option<String> {
        let ImportStep::Create(file, _) = self else { return None };
        let journal = Some(file.with_added_extension("jnl")).filter(|journal| journal.exists())?;
        Some(format!(
            "{}: updates that named has not written into the zone file yet: run `rndc sync` before the import, or \
             import the zone with `--from ADDRESS`",
            journal.display()
        ))
    }

    /// The reason why this step would fail, if there is one.
    fn problem(&self, origin: &Name) -> Option<String> {
        let ImportStep::Create(file, base) = self else { return None };
        zone_text(origin, file, base.as_deref()).err().map(|why| format!("zone {origin}: {why}"))
    }

    /// Runs the step. Returns whether the zone was imported.
    fn take(self, client: &ControlClient, origin: &Name, left_out: &mut Vec<String>) -> Result<bool, CommandFailure> {
        match self {
            ImportStep::Create(file, base) => {
                let text = zone_text(origin, &file, base.as_deref())
                    .map_err(|problem| CommandFailure::say(Exit::No, problem))?;
                let (mut content, without_comments) = text;
                if let Some(rest) = without_signing_state(&content, origin) {
                    content = rest;
                    let what = "its records of the type TYPE65534, in which named notes how far it has signed the zone";
                    left_out.push(format!("{}: {what}", file.display()));
                }
                if let Some(why) = without_comments {
                    left_out.push(format!(
                        "{}: its comments and layout, because {why}; the records are complete",
                        file.display()
                    ));
                }
                let note = Some(format!("imported from {}", file.display()));
                let request = DeclareRequest { content, only_create: true, note, ..DeclareRequest::default() };
                match ask(client.send(DECLARE_ZONE.with(&request).of(origin))) {
                    Err(failure) if failure.exit() == Exit::Refused => is_here(client, origin, &request, failure),
                    result => result.map(|_| true),
                }
            }
            ImportStep::Mirror(request) => ask(client.send(MIRROR.with(&request).of(origin))).map(|()| true),
            ImportStep::Skip(_) => Ok(false),
        }
    }
}

/// The text of an unsigned zone without BIND's signing state records. `None` if it has none.
fn without_signing_state(text: &str, origin: &Name) -> Option<String> {
    let mut include = |_: &str| Err(String::new());
    let file = ZoneFile::parse("zone", text.as_bytes(), origin, &mut include).ok()?;
    let zone = file.zone();
    if zone.is_signed() || zone.apex().get(RecordType::SIGNING_STATE).is_none() {
        return None;
    }
    let mut content = zone.to_content();
    content.rrsets.retain(|(_, rtype), _| *rtype != RecordType::SIGNING_STATE);
    let (_, text) = file.patch(&Zone::from_content(&content), None).into_iter().next()?;
    String::from_utf8(text).ok()
}

/// Whether the zone exists already with this content, as after an import that is repeated. If not, returns the failure.
fn is_here(
    client: &ControlClient,
    origin: &Name,
    request: &DeclareRequest,
    failure: CommandFailure,
) -> Result<bool, CommandFailure> {
    let compared = DeclareRequest { only_create: false, dry_run: true, may_shrink: true, ..request.clone() };
    match ask(client.send(DECLARE_ZONE.with(&compared).of(origin))) {
        Ok(edited) if edited.changes.is_empty() => Ok(true),
        _ => Err(failure),
    }
}
