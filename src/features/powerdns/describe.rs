//! Zones in PowerDNS's JSON format.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::io::Write;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use grapevine_configuration::cluster_state::{ClusterSnapshot, TRANSFER_KEYS, ZoneOperation};
use grapevine_configuration::member_zones::all_secondary_zones;
use grapevine_configuration::secondary::SecondaryZone;
use grapevine_control::admin::unescaped;
use grapevine_control::api::{ApiError, Caller, JSON, streamed};
use grapevine_dns::zone::{Block, Name, NameEntry, Rdata, Zone, ZoneSet};
use grapevine_replication::migration::without_alias_addresses;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Value, json};

use super::apex::is_shown;
use super::comments::Comments;
use super::content::content_text;
use super::forms::{PowerRecord, PowerRrset, refusal};
use super::rules::clients;
use super::settings::{KeptSettings, primaries};
use super::state::{Ctx, PowerDnsFeature};

#[derive(Debug, Deserialize)]
pub(crate) struct ListQuery {
    zone: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
pub(crate) struct ZoneQuery {
    rrsets: Option<bool>,
    rrset_name: Option<String>,
    rrset_type: Option<String>,
}

pub(crate) async fn list(
    State(shared): Ctx,
    caller: Caller,
    Query(query): Query<ListQuery>,
) -> Result<Json<Vec<Value>>, ApiError> {
    let zones = shared.cluster.zones.load();
    let invalid = |name| refusal(format!("DNS Name '{name}' is not valid"));
    let wanted = query.zone.map(|name| name.parse::<Name>().map_err(|_| invalid(name))).transpose()?;
    let is_wanted = |zone: &Zone| {
        // external-dns reads every listed zone, and stops at the first error.
        caller.may_read(&zones, zone.origin()) && wanted.as_ref().is_none_or(|wanted| wanted == zone.origin())
    };
    let mirrors = mirrors(&zones);
    let listed = zones.allowing(ZoneOperation::PowerDns).filter(|zone| is_wanted(zone));
    Ok(Json(listed.map(|zone| describe(&shared, zone, &zones, &mirrors)).collect()))
}

pub(crate) async fn zone(
    State(shared): Ctx,
    caller: Caller,
    Path(id): Path<String>,
    Query(query): Query<ZoneQuery>,
) -> Result<Response, ApiError> {
    shared.zone_response(&id, &caller, query).await
}

/// The records as text.
pub(crate) async fn export(
    State(shared): Ctx,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let text = ZoneText(shared.power_zone(&id)?);
    if headers.get("accept").and_then(|it| it.to_str().ok()).is_some_and(|it| it.contains(JSON)) {
        streamed(JSON, move |out| Ok(serde_json::to_writer(out, &BTreeMap::from([("zone", format_args!("{text}"))]))?))
            .await
    } else {
        streamed("text/plain; charset=utf-8", move |out| write!(out, "{text}")).await
    }
}

/// Displays one line for each record.
struct ZoneText(Arc<Zone>);

impl fmt::Display for ZoneText {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for block in self.0.sorted_unpacked_blocks() {
            let node = block.entry();
            for rrset in node.rrsets() {
                for rdata in rrset.rdatas().filter(|rdata| is_shown(&self.0, node.owner(), rrset.rtype, rdata)) {
                    let data = content_text(rrset.rtype, rdata);
                    writeln!(out, "{}\t{}\tIN\t{}\t{data}", node.name(), rrset.ttl, rrset.rtype)?;
                }
            }
        }
        Ok(())
    }
}

/// The secondary zones.
pub(super) fn mirrors(zones: &ClusterSnapshot) -> BTreeMap<Name, SecondaryZone> {
    all_secondary_zones(zones).into_iter().map(|mirror| (mirror.origin.clone(), mirror)).collect()
}

/// The description of a zone without its records.
fn describe(shared: &PowerDnsFeature, zone: &Zone, zones: &ZoneSet, mirrors: &BTreeMap<Name, SecondaryZone>) -> Value {
    let name = zone.origin().to_string();
    let (id, kept, mirror) = (id_of(&name), KeptSettings::read(zones, zone.origin()), mirrors.get(zone.origin()));
    let kind = match mirror {
        Some(_) => "Slave".to_owned(),
        None => kept.kind.unwrap_or_else(|| "Native".to_owned()),
    };
    json!({
        "id": id, "name": name, "url": format!("/api/v1/servers/localhost/zones/{id}"), "kind": kind,
        "masters": mirror.map_or_default(primaries), "serial": zone.soa().serial,
        "notified_serial": zone.soa().serial, "edited_serial": zone.soa().serial,
        "dnssec": shared.dnssec.has_signatures(zone.origin()), "account": kept.account.unwrap_or_default(),
        "catalog": "", "last_check": 0,
    })
}

/// The id of a zone: its name, with special characters escaped as `=` and digits.
pub(super) fn id_of(name: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
    name.bytes()
        .map(|byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("={byte:02X}") })
        .collect()
}

/// The description of a zone with its settings.
fn with_settings(shared: &PowerDnsFeature, zone: &Zone, zones: &ClusterSnapshot, caller: &Caller) -> Value {
    let mut described = describe(shared, zone, zones, &mirrors(zones));
    let kept = KeptSettings::read(zones, zone.origin());
    described["soa_edit"] = json!(kept.soa_edit.unwrap_or_default());
    described["soa_edit_api"] = json!(kept.soa_edit_api.unwrap_or_else(|| "DEFAULT".to_owned()));
    described["master_tsig_key_ids"] = json!(clients(TRANSFER_KEYS, zones, zone.origin(), caller));
    described["slave_tsig_key_ids"] = json!([]);
    described["nsec3param"] = json!("");
    described["nsec3narrow"] = json!(false);
    described["api_rectify"] = json!(kept.api_rectify.unwrap_or_default());
    described
}

/// The response for one zone.
#[derive(Serialize)]
struct WholeZone {
    #[serde(flatten)]
    described: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    rrsets: Option<Rrsets>,
}

/// The RRsets that a client wants. They are serialised one name at a time.
struct Rrsets {
    zone: Arc<Zone>,
    comments: Comments,
    wanted: ZoneQuery,
}

impl Serialize for Rrsets {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let of_block = |block: Cow<'_, Block>| self.at(block.entry());
        let Some(name) = &self.wanted.rrset_name else {
            return serializer.collect_seq(self.zone.sorted_unpacked_blocks().flat_map(of_block));
        };
        let owner = format!("{}.", name.trim_end_matches('.')).parse::<Name>().ok();
        let block = owner.and_then(|owner| self.zone.unpacked_block(owner.as_wire()));
        serializer.collect_seq(block.into_iter().flat_map(of_block))
    }
}

impl Rrsets {
    fn at(&self, node: NameEntry<'_>) -> Vec<PowerRrset> {
        let is_type = |rtype: &str| self.wanted.rrset_type.as_ref().is_none_or(|it| it.eq_ignore_ascii_case(rtype));
        let (mut found, owner) = (Vec::new(), node.name());
        for rrset in node.rrsets().filter(|rrset| is_type(&rrset.rtype.to_string())) {
            let shown = rrset.rdatas().filter(|rdata| is_shown(&self.zone, node.owner(), rrset.rtype, rdata));
            let mut spellings = self.comments.spellings(&owner, rrset.rtype);
            let contents = shown
                .map(|rdata| spellings.remove(&Rdata::new(rdata)).unwrap_or_else(|| content_text(rrset.rtype, rdata)));
            let records: Vec<PowerRecord> = contents.map(|content| PowerRecord { content, disabled: false }).collect();
            if !records.is_empty() {
                found.push(PowerRrset {
                    name: owner.to_string(),
                    rtype: rrset.rtype.to_string(),
                    ttl: Some(rrset.ttl),
                    records: Some(records),
                    changetype: None,
                    comments: Some(self.comments.of(&owner, rrset.rtype)),
                });
            }
        }
        found
    }
}

impl PowerDnsFeature {
    /// The description of a zone with its records, unless the client does not want them.
    pub(super) async fn zone_response(
        &self,
        id: &str,
        caller: &Caller,
        wanted: ZoneQuery,
    ) -> Result<Response, ApiError> {
        let (zone, zones) = (self.power_zone(id)?, Arc::clone(&self.cluster.zones.load()));
        let described = with_settings(self, &zone, &zones, caller);
        let rrsets = (wanted.rrsets != Some(false)).then(|| Rrsets {
            comments: Comments::read(&zones, zone.origin()),
            zone,
            wanted,
        });
        streamed(JSON, move |out| Ok(serde_json::to_writer(out, &WholeZone { described, rrsets })?)).await
    }

    /// A zone by the id that PowerDNS gives it.
    pub(super) fn power_zone(&self, id: &str) -> Result<Arc<Zone>, ApiError> {
        let name = name_of(id);
        let zones = self.cluster.zones.load();
        let zone = name.parse().ok().and_then(|origin| zones.get(&origin));
        let found = zone.filter(|zone| zones.state().allows(zone, ZoneOperation::PowerDns));
        let missing = || ApiError::new(StatusCode::NOT_FOUND, format!("Could not find domain '{name}'"));
        // Its clients deploy aliases, and not the addresses that these have.
        found.map(|zone| without_alias_addresses(&zones, zone)).ok_or_else(missing)
    }
}

/// The name in an id. It has an equals sign instead of the percent sign.
pub(super) fn name_of(id: &str) -> String {
    unescaped(&id.replace('=', "%")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_zone_has_an_id() {
        assert_eq!(id_of("0/25.2.0.192.in-addr.arpa."), "0=2F25.2.0.192.in-addr.arpa.");
        assert_eq!(id_of("a=b.example."), "a=3Db.example.");
    }
}
