//! The values of the settings for service addresses and BGP.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::path::Path;

use grapevine_configuration::service_address::{BgpSettings, Neighbour, SiteLimit};

use super::layers::Layers;
use super::settings::{BGP_AS, BGP_NEIGHBOURS, BGP_ROUTER_ID};
use super::value::{Label, Number, SettingValue};

/// A BGP identifier. It is not zero (RFC 6286 §2.1).
#[derive(Clone)]
struct RouterId(Ipv4Addr);

pub(super) fn read_bgp(layers: &mut Layers<'_>) -> BgpSettings {
    let asn = layers.maybe::<Number<1, { u32::MAX - 1 }>>(BGP_AS);
    let router_id = layers.maybe(BGP_ROUTER_ID).map(|RouterId(id)| id);
    let neighbours: Vec<Neighbour> = layers.list(BGP_NEIGHBOURS, Vec::new());
    let mut known = BTreeSet::new();
    if let Some(twice) = neighbours.iter().find(|neighbour| !known.insert(&neighbour.router)) {
        layers.blame(BGP_NEIGHBOURS, format!("{} is given twice", twice.router));
    }
    if asn.is_none() && !neighbours.is_empty() {
        let message = "bgp.as is missing: the number that the routers expect of this node, such as 65010";
        layers.blame(BGP_NEIGHBOURS, message.to_owned());
    }
    BgpSettings { asn: asn.map_or(0, |Number(asn)| asn), router_id, neighbours }
}

impl SettingValue for Neighbour {
    const WANTED: &str = "a router with its AS, such as \"198.51.100.1 as 65000\"";

    fn parse(text: &str) -> Option<Neighbour> {
        text.parse().ok()
    }

    fn advice(text: &str) -> Option<String> {
        text.parse::<Neighbour>().err().map(|error| error.to_string())
    }

    fn show(&self) -> String {
        self.to_string()
    }

    fn within(self, directory: &Path) -> Neighbour {
        Neighbour { password: self.password.map(|file| directory.join(file)), ..self }
    }
}

impl SettingValue for RouterId {
    const WANTED: &str = "an IPv4 address other than 0.0.0.0";

    fn parse(text: &str) -> Option<RouterId> {
        text.parse().ok().filter(|id: &Ipv4Addr| !id.is_unspecified()).map(RouterId)
    }

    fn show(&self) -> String {
        self.0.to_string()
    }
}

impl SettingValue for SiteLimit {
    const WANTED: &str = "a service address with the names of its sites, such as 192.0.2.53=berlin,paris";

    fn parse(text: &str) -> Option<SiteLimit> {
        SiteLimit::parse(text).filter(|limit| limit.sites.iter().all(|site| Label::parse(site).is_some()))
    }

    fn show(&self) -> String {
        self.to_string()
    }
}
