//! Imports BIND's views: their networks, and the differences between their zone files and those of the base.

use anyhow::{anyhow, ensure};
use grapevine_configuration::view::{View, differences};
use grapevine_control::cli::{CommandFailure, ask};
use grapevine_control::client::ControlClient;
use grapevine_dns::master::render;
use grapevine_dns::zone::{Name, Zone};
use grapevine_features::history::{COMMIT_SET, ChangeSet, OneChange};
use grapevine_features::views::{ViewRequest, ViewVerb};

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

/// The text of the overlay that turns the zone `base` into `full`.
pub(super) fn overlay_text(origin: &Name, base: &Zone, full: &Zone) -> anyhow::Result<String> {
    let view = origin.view().expect("only overlays have a base");
    ensure!(
        !base.is_signed() && !full.is_signed(),
        "a view cannot change a pre-signed zone; import the unsigned files"
    );
    let overlay = differences(base, full).in_view(&view).map_err(|name| anyhow!("{name} is too long for the view"))?;
    Ok(String::from_utf8(render(&overlay, None))?)
}
