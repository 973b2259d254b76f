//! Imports the zones that BIND restricts as private zones.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_configuration::access::AccessRule;
use grapevine_control::cli::{CommandFailure, ask};
use grapevine_control::client::{ClientError, Consent, ControlClient};
use grapevine_dns::zone::Name;
use grapevine_features::zones::{PrivacyRequest, SET_PRIVACY, ZONE};

use super::preview::some;
use crate::named_conf::QueryClients;

/// The clients of each zone that becomes private.
#[derive(Default)]
pub(super) struct PrivateImports(pub(super) BTreeMap<Name, QueryClients>);

impl PrivateImports {
    /// The rules for their clients.
    pub(super) fn rules(&self) -> impl Iterator<Item = AccessRule> {
        self.0.iter().flat_map(|(origin, clients)| clients.rules(origin))
    }

    /// Whether a zone becomes private.
    pub(super) fn contains(&self, origin: &Name) -> bool {
        self.0.contains_key(&origin.without_view())
    }

    /// The clients that BIND answers, and that the zones refuse.
    pub(super) fn losses(&self) -> Vec<String> {
        let mut zones = BTreeMap::<&str, BTreeSet<String>>::new();
        for (origin, clients) in &self.0 {
            clients.left_out.iter().for_each(|part| zones.entry(part).or_default().extend([origin.to_string()]));
        }
        let loss = |(part, zones): (&str, BTreeSet<String>)| {
            format!(
                "no query rule can describe {part} (in {}), so the queries and updates of these clients are refused until you \
                 allow them with `grapevine access add`",
                some(&zones, "zone")
            )
        };
        zones.into_iter().map(loss).collect()
    }

    /// Makes a zone private before its import, so that it is never public. A zone that exists is left as it is, because its import
    /// may be refused.
    pub(super) fn prepare(&self, client: &ControlClient, origin: &Name) -> Result<(), CommandFailure> {
        if !self.contains(origin) {
            return Ok(());
        }
        match ask(async { Ok::<_, ClientError>(client.send(ZONE.of(origin.without_view())).await) })? {
            Err(ClientError::Refused { status: 404, .. }) => {
                make_private(&client.clone().with_consent(Consent::Given), origin)
            }
            found => Ok(found.map(drop)?),
        }
    }
}

pub(super) fn make_private(client: &ControlClient, origin: &Name) -> Result<(), CommandFailure> {
    let request = PrivacyRequest { private: true };
    ask(client.send(SET_PRIVACY.with(&request).of(origin))).map(drop)
}
