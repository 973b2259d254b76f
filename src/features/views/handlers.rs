//! The list of views, and their part of a change set.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::view::{View, ViewEdit};
use grapevine_control::api::ApiError;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::cluster::blocking;
use grapevine_control::transaction::{Diagnostic, WarningCode};
use grapevine_dns::net::network;
use grapevine_dns::zone::{Name, ViewName};
use grapevine_node::node::Part;
use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use super::state::ViewsFeature;
use crate::local::local_names;

/// A change of a view.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ViewRequest {
    /// The action.
    #[serde(default)]
    pub verb: ViewVerb,
    /// The view.
    pub name: ViewName,
    /// Networks such as `10.0.0.0/8`, or single addresses.
    #[serde(default)]
    pub networks: Vec<String>,
}

/// The action for a view.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ViewVerb {
    /// Add the networks, and create the view if necessary.
    #[default]
    Add,
    /// Replace its networks.
    Set,
    /// Remove the networks.
    Remove,
    /// Delete the view with its records and local names.
    Delete,
}

/// The views.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ViewsReport {
    /// The views, sorted by name.
    pub(super) views: Vec<ViewReport>,
    /// Their problems, each with the remedy.
    pub(super) warnings: Vec<String>,
}

/// One view.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ViewReport {
    /// Its name.
    pub(super) name: ViewName,
    /// The networks of its clients.
    pub(super) networks: Vec<String>,
    /// The zones that it changes.
    pub(super) zones: Vec<OverlayReport>,
    /// The number of its local records and domain rules.
    pub(super) local_names: usize,
}

/// The records of one view in one zone.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct OverlayReport {
    /// Their name in the routes for zones, such as `corp.example.@inside.`.
    pub(super) origin: Name,
    /// Their number.
    pub(super) records: usize,
    /// The serial that the view's clients and secondaries get. `null` if the records are not served.
    pub(super) serial: Option<u32>,
}

pub(super) const LIST_VIEWS: ApiRequest<(), ViewsReport> = get("/v1/views", "The views, with their networks and zones");

pub(super) async fn list(State(shared): State<Arc<ViewsFeature>>) -> Result<Json<ViewsReport>, ApiError> {
    blocking(move || {
        Json(ViewsReport {
            views: shared.reports(),
            warnings: shared.problems().into_iter().map(|it| it.text).collect(),
        })
    })
    .await
}

impl ViewsFeature {
    fn reports(&self) -> Vec<ViewReport> {
        let (zones, mut views) = (self.cluster.zones.load(), BTreeMap::new());
        let tables = zones.state().tables();
        for View { name, networks } in tables.all::<View>().map(|row| row.value) {
            let networks = networks.iter().map(IpNet::to_string).collect();
            views.insert(name.clone(), ViewReport { name: name.clone(), networks, zones: Vec::new(), local_names: 0 });
        }
        for (origin, overlay) in BTreeMap::from_iter(zones.overlays().map(|it| (it.origin().clone(), it))) {
            let Some(view) = origin.view().and_then(|view| views.get_mut(&view)) else { continue };
            let serial =
                self.served_zone(&origin).filter(|zone| zone.overlay().is_some()).map(|zone| zone.soa().serial);
            view.zones.push(OverlayReport { origin, records: overlay.written_count(), serial });
        }
        for view in local_names(tables).filter_map(Name::view) {
            views.entry(view).and_modify(|view| view.local_names += 1);
        }
        views.into_values().collect()
    }

    /// Converts a change to the node's form, and adds the warnings about it. `added` has the views that its set has added to.
    pub(crate) fn parts(
        &self,
        ViewRequest { verb, name, networks }: ViewRequest,
        added: &mut BTreeSet<ViewName>,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Vec<Part>, ApiError> {
        let networks = networks.iter().map(|text| parse_network(text, warnings)).collect::<Result<_, _>>()?;
        let view = View { name: name.clone(), networks };
        let configuration = self.cluster.configuration();
        let before = configuration.tables().get::<View>(name.as_str()).map_or(0, |row| row.networks.len());
        if verb == ViewVerb::Add && added.insert(name.clone()) && self.leftovers().contains(&name) {
            let text =
                format!("the view gets records of an earlier view {name}; `grapevine view show {name}` lists them");
            warnings.extend(WarningCode::ConcurrentChange.all([text]));
        }
        let (is_empty, edit) = match verb {
            ViewVerb::Add => (before + view.networks.len() == 0, ViewEdit::Add(view)),
            ViewVerb::Set => (view.networks.is_empty(), ViewEdit::Set(view)),
            ViewVerb::Remove => (before == view.networks.len(), ViewEdit::Remove(view)),
            ViewVerb::Delete if !view.networks.is_empty() => {
                return Err(ApiError::new(
                    StatusCode::UNPROCESSABLE_ENTITY,
                    "`delete` takes no networks; `remove` does",
                ));
            }
            ViewVerb::Delete => {
                let rules = configuration.rules().into_iter().filter(|rule| rule.ends_with(&format!(" view={name}")));
                warnings.extend(
                    WarningCode::AffectsClients.all(
                        rules.map(|rule| format!("the client of the access rule `{rule}` is refused from now on")),
                    ),
                );
                let zones = self.cluster.zones.load();
                let overlays =
                    zones.overlays().map(|zone| zone.origin().clone()).filter(|it| it.view().as_ref() == Some(&name));
                return Ok(overlays
                    .map(Part::Delete)
                    .chain([Part::from(EntryChange::RemoveView(name.clone()))])
                    .collect());
            }
        };
        warnings.extend(
            WarningCode::Pending
                .all(is_empty.then(|| format!("the view {name} has no network, so only access rules can select it"))),
        );
        Ok(vec![Part::from(EntryChange::View(edit))])
    }
}

fn parse_network(text: &str, warnings: &mut Vec<Diagnostic>) -> Result<IpNet, ApiError> {
    let Some(given) = network(text).filter(|it| it.addr() == it.addr().to_canonical()) else {
        let message = format!("{text:?} is not a network; write it like 10.0.0.0/8, fd00::/8 or 192.0.2.7");
        return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
    };
    warnings.extend(
        WarningCode::IgnoredInput
            .all((given != given.trunc()).then(|| format!("{given} stands for the whole network {}", given.trunc()))),
    );
    Ok(given.trunc())
}
