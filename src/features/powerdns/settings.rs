//! PowerDNS's zone settings. Most have no effect here. They are returned as they were set, because Terraform would
//! otherwise set them again, or replace the zone.

use std::collections::BTreeMap;

use grapevine_configuration::cluster_state::RULE_KINDS;
use grapevine_configuration::secondary::SecondaryZone;
use grapevine_control::api::ApiError;
use grapevine_dns::zone::{Name, ZoneSet};
use grapevine_replication::{Annotation, zone_annotations};
use serde::{Deserialize, Serialize};

use super::comments::MAX_ACCOUNT;
use super::forms::{or_default, refusal};

/// The maximum size of the other settings, in bytes.
const MAX_WORD: usize = 63;
/// The maximum size of the metadata of a zone, in bytes.
const MAX_METADATA: usize = 8000;
/// The error for a request that would create a secondary zone.
const NO_MIRROR: &str = "a zone follows other servers after `grapevine zone mirror`, not with this request";

/// The settings that are kept. They are stored in this form.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct KeptSettings {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) kind: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) account: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) soa_edit_api: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) soa_edit: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) api_rectify: Option<bool>,
    /// Custom metadata, and the values that this API has turned into access rules, as they were spelled.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) metadata: BTreeMap<String, Vec<String>>,
    /// For each kind of those rules: the generation of the last deleted zone with this name when they were set, or 0.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) deleted_generations: BTreeMap<String, u64>,
}

/// The settings in a request.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct PowerSettings {
    kind: Option<String>,
    account: Option<String>,
    soa_edit_api: Option<String>,
    soa_edit: Option<String>,
    api_rectify: Option<bool>,
    #[serde(deserialize_with = "or_default")]
    masters: Vec<String>,
    pub(super) dnssec: Option<bool>,
    #[serde(deserialize_with = "or_default")]
    nsec3param: String,
    #[serde(deserialize_with = "or_default")]
    catalog: String,
    pub(super) master_tsig_key_ids: Option<Vec<String>>,
    #[serde(deserialize_with = "or_default")]
    slave_tsig_key_ids: Vec<String>,
}

impl KeptSettings {
    /// Concurrent changes leave several versions, of which the last applies. The rules of the others exist too, so their
    /// values stay: without them, they would count as manual rules.
    pub(super) fn read(zones: &ZoneSet, origin: &Name) -> KeptSettings {
        let versions = zone_annotations(zones, origin);
        let mut versions =
            versions.iter().rev().filter_map(|annotation| serde_json::from_str::<KeptSettings>(&annotation.text).ok());
        let mut kept = versions.next().unwrap_or_default();
        for other in versions {
            for (kind, values) in
                other.metadata.into_iter().filter(|(kind, _)| RULE_KINDS.iter().any(|it| it.name == kind))
            {
                if let Some(&generation) = other.deleted_generations.get(&kind) {
                    let known = kept.deleted_generations.entry(kind.clone()).or_insert(generation);
                    *known = generation.min(*known);
                }
                let own = kept.metadata.entry(kind).or_default();
                own.extend(Vec::from_iter(values.into_iter().filter(|value| !own.contains(value))));
            }
        }
        kept
    }

    /// Replaces the values of a kind of metadata.
    pub(super) fn set_metadata(&mut self, kind: &str, values: &[String]) -> Result<(), ApiError> {
        self.metadata.insert(kind.to_owned(), values.to_vec());
        self.metadata.retain(|_, values| !values.is_empty());
        self.deleted_generations.retain(|kind, _| self.metadata.contains_key(kind));
        if self.annotation().text.len() > MAX_METADATA {
            return Err(refusal(format!("the metadata of the zone would have more than {MAX_METADATA} bytes")));
        }
        Ok(())
    }

    pub(super) fn annotation(&self) -> Annotation {
        Annotation { rrset: None, text: serde_json::to_string(self).expect("strings are JSON") }
    }
}

impl PowerSettings {
    /// The settings to keep after this request. Refuses unsupported features, so that nobody relies on them.
    pub(super) fn applied_to(
        &self,
        old: KeptSettings,
        mirror: Option<&SecondaryZone>,
    ) -> Result<KeptSettings, ApiError> {
        let kind = self.kind.as_deref().map(|kind| kind_of(kind, mirror.is_some())).transpose()?;
        let follows = |master: &String| mirror.is_some_and(|mirror| primaries(mirror).contains(master));
        if !self.masters.iter().all(follows) || !self.slave_tsig_key_ids.is_empty() {
            return Err(refusal(NO_MIRROR.to_owned()));
        }
        if self.dnssec == Some(true) || !self.nsec3param.is_empty() {
            let message = "this interface does not sign zones; `grapevine dnssec sign` does";
            return Err(refusal(message.to_owned()));
        }
        if !self.catalog.is_empty() {
            let message = "`grapevine zone catalog` keeps a catalog of all zones; a single one cannot be put into it";
            return Err(refusal(message.to_owned()));
        }
        let words = [("soa_edit_api", &self.soa_edit_api), ("soa_edit", &self.soa_edit)];
        let limits = words.map(|(name, text)| (name, text, MAX_WORD));
        for (name, text, limit) in limits.into_iter().chain([("account", &self.account, MAX_ACCOUNT)]) {
            if text.as_ref().is_some_and(|text| text.len() > limit) {
                return Err(refusal(format!("'{name}' has more than {limit} bytes")));
            }
        }
        Ok(KeptSettings {
            kind: kind.or(old.kind),
            account: self.account.clone().or(old.account),
            soa_edit_api: self.soa_edit_api.clone().or(old.soa_edit_api),
            soa_edit: self.soa_edit.clone().or(old.soa_edit),
            api_rectify: self.api_rectify.or(old.api_rectify),
            ..old
        })
    }
}

/// A zone kind in its canonical spelling. Unknown kinds mean `Native`, as in PowerDNS.
fn kind_of(text: &str, is_mirrored: bool) -> Result<String, ApiError> {
    let kind = match text.to_ascii_lowercase().as_str() {
        "slave" | "secondary" if is_mirrored => return Ok("Slave".to_owned()),
        "slave" | "secondary" | "consumer" => return Err(refusal(NO_MIRROR.to_owned())),
        "producer" => return Err(refusal("`grapevine zone catalog` makes a catalog of all zones".to_owned())),
        _ if is_mirrored => {
            return Err(refusal("the zone follows a primary until `grapevine zone adopt` ends that".to_owned()));
        }
        "master" => "Master",
        "primary" => "Primary",
        _ => "Native",
    };
    Ok(kind.to_owned())
}

/// The primaries of a secondary zone, with ports if they are not 53.
pub(super) fn primaries(mirror: &SecondaryZone) -> Vec<String> {
    let text = |address: &std::net::SocketAddr| match address.port() {
        53 => address.ip().to_string(),
        _ => address.to_string(),
    };
    mirror.primaries.iter().map(text).collect()
}

/// Settings as they are stored.
#[cfg(test)]
pub(super) fn example() -> String {
    let word = |text: &str| Some(text.to_owned());
    let settings = KeptSettings {
        kind: word("Master"),
        account: word("admin"),
        soa_edit_api: word(""),
        soa_edit: word("INCEPTION-INCREMENT"),
        api_rectify: Some(false),
        ..KeptSettings::default()
    };
    settings.annotation().text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn apply(request: &str, old: &KeptSettings) -> Result<KeptSettings, ApiError> {
        let settings: PowerSettings = serde_json::from_str(request).expect("it is JSON");
        settings.applied_to(old.clone(), None)
    }

    #[test]
    fn a_request_changes_the_settings_that_it_names() {
        let first = apply(r#"{"kind": "master", "account": "a", "soa_edit_api": ""}"#, &KeptSettings::default());
        let first = first.expect("it is kept");
        assert_eq!((first.kind.as_deref(), first.soa_edit_api.as_deref()), (Some("Master"), Some("")));
        let second = apply(r#"{"kind": "Native", "masters": null}"#, &first).expect("it is kept");
        assert_eq!((second.kind.as_deref(), second.account.as_deref()), (Some("Native"), Some("a")));
        for request in [
            r#"{"kind": "Slave"}"#,
            r#"{"kind": "Producer"}"#,
            r#"{"masters": ["192.0.2.1"]}"#,
            r#"{"dnssec": true}"#,
            r#"{"catalog": "c.example."}"#,
        ] {
            assert!(apply(request, &first).is_err(), "{request}");
        }
        let mirror: SecondaryZone = "t.example 192.0.2.1".parse().expect("a mirror");
        let settings: PowerSettings =
            serde_json::from_str(r#"{"kind": "Slave", "masters": ["192.0.2.1"], "account": "b"}"#).expect("it is JSON");
        assert!(settings.applied_to(first, Some(&mirror)).is_ok(), "a tool may say what is so");
    }
}
