//! Imports BIND's views: their networks, and the differences between their zone files and those of the base.

use std::path::Path;

use anyhow::{anyhow, ensure};

use crate::cli::{CommandFailure, ask};
use crate::client::ControlClient;
use crate::features::history::commands::apply::read_file;
use crate::features::history::{COMMIT_SET, ChangeSet, OneChange};
use crate::features::views::{ViewRequest, ViewVerb};
use crate::master::render;
use crate::view::{View, differences};
use crate::zone::Name;

fn networks(view: &View) -> Vec<String> {
    view.networks.iter().map(ToString::to_string).collect()
}

/// A line for the plan of the import.
pub(super) fn describe(view: &View) -> String {
    format!("view: {}\n", [vec![view.name.to_string()], networks(view)].concat().join(" "))
}

/// Creates all views, or none.
pub(super) fn create(client: &ControlClient, views: &[View]) -> Result<(), CommandFailure> {
    if views.is_empty() {
        return Ok(());
    }
    let add = |view: &View| {
        OneChange::View(ViewRequest { verb: ViewVerb::Add, name: view.name.clone(), networks: networks(view) })
    };
    ask(client.send(COMMIT_SET.with(&ChangeSet { changes: views.iter().map(add).collect(), ..ChangeSet::default() })))
        .map(drop)
}

/// The text of the overlay that turns the zone in `base` into that in `full`.
pub(super) fn overlay_text(origin: &Name, base: &Path, full: &Path) -> anyhow::Result<String> {
    let [base, full] = [base, full].map(|path| read_file(path, Ok(origin.without_view())).map(|(_, file, _)| file));
    let (base, full, view) = (base?, full?, origin.view().expect("only overlays have a base"));
    ensure!(
        !base.zone().is_signed() && !full.zone().is_signed(),
        "a view cannot change a pre-signed zone; import the unsigned files"
    );
    let overlay = differences(base.zone(), full.zone())
        .in_view(&view)
        .map_err(|name| anyhow!("{name} is too long for the view"))?;
    Ok(String::from_utf8(render(&overlay, None))?)
}
