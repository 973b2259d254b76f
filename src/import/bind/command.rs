//! The options of `grapevine zone import`, and the files of the configuration.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::{anyhow, bail};
use grapevine_configuration::view::View;
use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, print};
use grapevine_control::client::Consent;
use grapevine_dns::text::text_of;
use grapevine_dns::zone::Name;
use grapevine_features::bind_syntax::{expand, parse};
use grapevine_features::zones::read;

use super::existing::{ExistingCluster, hidden_names};
use super::plan::{Plan, Transfer};
use crate::named_conf::{BindOptions, BindServer, read_all_views, read_one_view};

/// Imports the zones, TSIG keys and ACLs of a BIND configuration
///
/// Zones are read from their files and journals, and signed with the DNSSEC keys beside them. With --from they become
/// secondary zones of the running server, until `grapevine zone adopt` makes them editable. Secondary zones keep their own
/// primaries. A zone that BIND restricts, as by allow-query, becomes private. If records, signatures, restrictions or
/// rights would be lost, the command lists them and asks first.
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
    /// List every zone and every rule
    #[arg(long)]
    verbose: bool,
    #[command(flatten)]
    control: ControlArgs,
}

pub(crate) fn run(args: &ZoneImportArgs) -> Result<Exit, CommandFailure> {
    let home = args.file.parent().map_or_default(PathBuf::from);
    let ((server, views), options) = args.read(&home)?;
    if server.zones.is_empty() && server.keys.keys.is_empty() && server.keys.unusable.is_empty() {
        return Err(args.unusable("there is no zone and no key in it"));
    }
    let directory = server.directory.as_ref().map_or_else(|| home.clone(), |path| home.join(path));
    let transfer = args.from.clone().map(|address| Transfer { address, key: args.key.clone() });
    let mut plan = Plan::new(server, views, &directory, transfer.as_ref());
    let existing = match ExistingCluster::fetch(&args.control) {
        // A preview needs no node.
        Err(_) if args.dry_run => ExistingCluster::default(),
        existing => existing?,
    };
    existing.compare(&options, &mut plan);
    let hidden = hidden_names(&args.control, &plan);
    // Without that answer, the node asks about each zone.
    let has_asked = hidden.is_ok();
    plan.losses.extend(hidden.unwrap_or_default());
    print(&plan.preview(args.verbose))?;
    if args.dry_run {
        return Ok(Exit::Ok);
    }
    if !plan.losses.is_empty() {
        let consequence = "nothing was imported yet, because of the differences above";
        args.control.confirm.require(consequence, "Import the zones anyway?", "nothing was imported")?;
    }
    let client = args.control.client()?.in_one_change();
    plan.execute(&if has_asked { client.clone().with_consent(Consent::Given) } else { client.clone() }, &client)
}

impl ZoneImportArgs {
    fn unusable(&self, error: impl std::fmt::Display) -> CommandFailure {
        CommandFailure::say(Exit::Usage, format!("{}: {error}", self.file.display()))
    }

    fn read(&self, home: &Path) -> Result<((BindServer, Vec<View>), BindOptions), CommandFailure> {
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
        Ok((server.map_err(|error| self.unusable(error))?, BindOptions::read(&statements)))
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
