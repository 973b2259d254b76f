//! The cluster's TSIG keys and access rules, and the authorisation of clients.

use std::cmp::Reverse;
use std::net::IpAddr;
use std::sync::Arc;

use domain::base::ToName;
use domain::tsig::{Algorithm, Key, KeyStore};
use grapevine_dns::zone::{Change, Name, Prerequisite, PrivateZones, RecordType, ViewName, Zone};
use rpds::{HashTrieMapSync, RedBlackTreeMapSync as Map};

use super::limits::{NotCovered, RecordLimits, within};
use super::rule::{AccessRule, ClientAction, Requester};
use super::signature::sign_request;
use super::tsig_key::TsigKey;

/// The keys and the rules at one moment. The maps are persistent, so a changed copy is cheap.
#[derive(Clone, Debug, Default)]
pub struct Access {
    keys: Map<Name, Arc<Key>>,
    /// By the key that the client needs, by zone, and by text.
    rules: Map<(Option<Name>, Option<Name>, String), AccessRule>,
    /// The query rules for single zones. Each query for a private zone reads them, so they have a faster index.
    query_rules: HashTrieMapSync<Name, Vec<AccessRule>>,
    /// Those for `all`.
    common_query_rules: Vec<AccessRule>,
    /// The zones that those rules apply to.
    pub private: PrivateZones,
}

impl KeyStore for Access {
    type Key = Arc<Key>;

    fn get_key<N: ToName>(&self, name: &N, algorithm: Algorithm) -> Option<Arc<Key>> {
        let name = Name::from_wire(name.try_to_canonical_name::<Vec<u8>>().ok()?.as_slice()).ok()?;
        self.keys.get(&name).filter(|key| key.algorithm() == algorithm).cloned()
    }
}

impl Access {
    /// Adds, replaces or removes a key.
    pub fn set_key(&mut self, name: Name, key: Option<&TsigKey>) {
        match key.and_then(TsigKey::to_key) {
            Some(key) => self.keys.insert_mut(name, Arc::new(key)),
            None => drop(self.keys.remove_mut(&name)),
        }
    }

    /// Adds or removes a rule. One that cannot be parsed permits nothing.
    pub fn set_rule(&mut self, text: &str, exists: bool) {
        let Ok(rule) = text.parse::<AccessRule>() else { return };
        if rule.action() == ClientAction::Query {
            return self.set_query_rule(rule, exists);
        }
        let place = (rule.key().cloned(), rule.zone().cloned(), text.to_owned());
        if exists {
            self.rules.insert_mut(place, rule);
        } else {
            self.rules.remove_mut(&place);
        }
    }

    fn set_query_rule(&mut self, rule: AccessRule, exists: bool) {
        if let Some(zone) = rule.zone().filter(|zone| !self.query_rules.contains_key(*zone)) {
            self.query_rules.insert_mut(zone.clone(), Vec::new());
        }
        let rules = rule.zone().and_then(|zone| self.query_rules.get_mut(zone)).unwrap_or(&mut self.common_query_rules);
        rules.retain(|known| *known != rule);
        rules.extend(exists.then_some(rule));
    }

    /// The rules that say who may query a zone while it is private.
    pub fn query_rules(&self, zone: &Name) -> impl Iterator<Item = &AccessRule> {
        self.query_rules.get(zone).into_iter().flatten().chain(&self.common_query_rules)
    }

    /// Whether a client may query a zone: it is public, or a rule is for the client.
    #[inline]
    pub fn may_query(&self, zone: &Name, key: Option<&Name>, address: IpAddr, may_resolve: &dyn Fn() -> bool) -> bool {
        !self.private.contains(zone) || self.query_rules(zone).any(|rule| rule.is_for(key, address, may_resolve))
    }

    /// The rules for one key or for networks, and for one zone or for `all`.
    fn rules_of(&self, key: Option<&Name>, zone: Option<&Name>) -> impl Iterator<Item = &AccessRule> {
        let from = self.rules.range((key.cloned(), zone.cloned(), String::new())..);
        from.map(|(_, rule)| rule).take_while(move |rule| rule.key() == key && rule.zone() == zone)
    }

    /// The rules that allow a client an action in a zone, for at least some names.
    fn covering(&self, requester: &Requester, action: ClientAction, zone: &Name) -> impl Iterator<Item = &AccessRule> {
        let keys = requester.key.iter().map(Some).chain([None]);
        let rules = keys.flat_map(move |key| self.rules_of(key, Some(zone)).chain(self.rules_of(key, None)));
        // A private zone is published only by its name.
        let is_withheld = move |rule: &AccessRule| {
            rule.zone().is_none()
                && self.private.contains(zone)
                && rule.key().is_some_and(|key| self.catalog_reader(key).is_some())
        };
        rules.filter(move |rule| rule.covers(requester, action, zone) && !is_withheld(rule))
    }

    /// A message of this node, signed with a key. `None` if there is no such key.
    pub fn sign(&self, key: &Name, message: &[u8], now_s: u64) -> Option<Vec<u8>> {
        sign_request(self.keys.get(key)?, message, now_s)
    }

    /// The only client of a catalog zone that is meant for one key: the key has its name, and a rule covers it.
    pub fn catalog_reader(&self, catalog: &Name) -> Option<Requester> {
        let network = self.rules_of(Some(catalog), Some(catalog)).next()?.network().unwrap_or_default();
        Some(Requester { key: Some(catalog.clone()), address: network.addr() })
    }

    /// The key of a catalog zone that publishes this zone by name, if any.
    pub fn publishing_key(&self, zone: &Name) -> Option<&Name> {
        let is_transfer = |rule: &AccessRule| rule.action() == ClientAction::Transfer;
        let mut catalogs = self.keys.keys().filter(|key| *key != zone && self.catalog_reader(key).is_some());
        catalogs.find(|key| self.rules_of(Some(key), Some(zone)).any(is_transfer))
    }

    /// Whether a client may learn the result of a prerequisite: it may query the zone or update the name, or it tests the SOA record.
    pub fn may_test(&self, requester: &Requester, zone: &Name, prerequisite: &Prerequisite) -> bool {
        use Prerequisite::{NameInUse, NameNotInUse, RrsetExists, RrsetIs, RrsetMissing};
        let (key, name) = (requester.key.as_ref(), prerequisite.name());
        let is_about_soa = match prerequisite {
            NameInUse(_) | NameNotInUse(_) => true,
            RrsetExists(_, rtype) | RrsetMissing(_, rtype) | RrsetIs(_, rtype, _) => *rtype == RecordType::SOA,
        };
        name == zone && is_about_soa
            || self.may_query(zone, key, requester.address, &|| false)
            || self.covering(requester, ClientAction::Update, zone).any(|rule| rule.records().covers_name(key, name))
    }

    /// Whether a client may do something in a zone, for at least some names.
    pub fn allows(&self, requester: &Requester, action: ClientAction, zone: &Name) -> bool {
        self.rule_for(requester, action, zone).is_some()
    }

    /// The rule that allows it, and selects the view.
    pub fn rule_for(&self, requester: &Requester, action: ClientAction, zone: &Name) -> Option<&AccessRule> {
        self.covering(requester, action, zone).min_by_key(|rule| Reverse(rule.precedence()))
    }

    /// The view that an update changes: that of the highest rule for one of its records, or else for its zone.
    pub fn view_for_update(&self, requester: &Requester, zone: &Name, changes: &[Change]) -> Option<&ViewName> {
        let is_concerned = |rule: &AccessRule| rule.records().covers_any(requester.key.as_ref(), zone, changes);
        let rules = self.covering(requester, ClientAction::Update, zone);
        rules.min_by_key(|rule| Reverse((is_concerned(rule), rule.precedence())))?.view()
    }

    /// Checks the changes of an update, see [`within`]. Returns the changes to apply, or the rule that is missing.
    pub fn check_update(
        &self,
        requester: &Requester,
        served: &Zone,
        changes: Vec<Change>,
    ) -> Result<PermittedUpdate, MissingRule> {
        let (zone, view, own) = (&served.origin().without_view(), served.origin().view(), requester.key.as_ref());
        let rules = self.covering(requester, ClientAction::Update, zone);
        let rules = Vec::from_iter(rules.filter(|rule| rule.view() == view.as_ref()));
        let view = view.map_or_default(|view| format!(" view={view}"));
        let missing = |detail: String| MissingRule(format!("{requester} update {zone}{detail}{view}"));
        if rules.is_empty() {
            return Err(missing(String::new()));
        }
        let limits: Vec<&RecordLimits> = rules.iter().map(|rule| rule.records()).collect();
        let changes = within(&limits, own, served, changes, Some(RecordType::CHECK))
            .map_err(|NotCovered { owner, rtype }| missing(RecordLimits::of_rrset(owner, rtype).to_string()))?;
        let is_used =
            |rule: &&&AccessRule| changes.is_empty() || rule.records().covers_any(own, served.origin(), &changes);
        let rules = rules.iter().filter(is_used).map(ToString::to_string).collect();
        Ok(PermittedUpdate { changes, rules })
    }
}

/// An update that the rules allow.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PermittedUpdate {
    /// The changes to apply.
    pub changes: Vec<Change>,
    /// The rules that allow them.
    pub rules: Vec<String>,
}

/// An update that no rule allows. It has the text of the rule that would.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("no rule allows this update")]
pub struct MissingRule(pub String);

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::{Rdata, RecordKey, RecordType, Soa, ZoneContent};

    use super::*;

    fn name(text: &str) -> Name {
        text.parse().expect("a name")
    }

    fn remove(owner: &str, rtype: RecordType) -> Change {
        Change::Remove(RecordKey { owner: name(owner), rtype, rdata: Rdata::new([0].as_slice()) })
    }

    #[test]
    fn only_what_a_rule_covers_is_allowed() {
        let soa =
            Soa::from_rdata(60, &[0, 0, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 1]).expect("an SOA");
        let zone = Zone::from_content(&ZoneContent::new(name("corp.example."), soa));
        let check = |rule: &str, key: Option<&str>, owner: &str, rtype| {
            let mut access = Access::default();
            access.set_rule(rule, true);
            let requester = Requester { key: key.map(name), address: [192, 0, 2, 7].into() };
            access.check_update(&requester, &zone, vec![remove(owner, rtype)]).map_err(|missing| missing.0).map(
                |permitted| {
                    assert_eq!(permitted.rules, [rule.parse::<AccessRule>().expect("a rule").to_string()]);
                },
            )
        };
        let (txt, a) = (RecordType::TXT, RecordType::A);
        let acme = "acme update corp.example _acme-challenge.* TXT";
        assert_eq!(check(acme, Some("acme."), "_acme-challenge.www.corp.example.", txt), Ok(()));
        let missing = "acme. update corp.example. www.corp.example. TXT".to_owned();
        assert_eq!(check(acme, Some("acme."), "www.corp.example.", txt), Err(missing));
        assert!(check(acme, Some("acme."), "_acme-challenge.www.corp.example.", a).is_err());
        assert_eq!(check(acme, Some("other."), "x.corp.example.", a), Err("other. update corp.example.".to_owned()));
        assert!(check(acme, None, "_acme-challenge.www.corp.example.", txt).is_err());
        for rule in [
            "192.0.2.0/24 update all",
            "acme update corp.example. *.corp.example",
            "acme update all www.corp.example A,TXT",
        ] {
            assert_eq!(check(rule, Some("acme."), "www.corp.example.", a), Ok(()), "{rule}");
        }
        let wildcard = r"acme. update corp.example. \042.corp.example. A";
        assert_eq!(check(acme, Some("acme."), "*.corp.example.", a), Err(wildcard.to_owned()));
        assert_eq!(check(wildcard, Some("acme."), "*.corp.example.", a), Ok(()));
        assert!(check(wildcard, Some("acme."), "www.corp.example.", a).is_err());
        assert!(check("acme transfer corp.example", Some("acme."), "www.corp.example.", a).is_err());
        assert_eq!(
            check("www.corp.example update all self", Some("www.corp.example."), "www.corp.example.", a),
            Ok(())
        );
    }

    #[test]
    fn rules_are_found_by_key_and_zone_in_the_order_of_their_precedence() {
        let ranked = [
            "192.0.2.0/24#k. transfer all",
            "k. transfer b.test. view=one",
            "k. transfer b.test. view=two",
            "k. transfer all",
            "192.0.2.7/32 transfer all",
            "192.0.2.0/24 transfer b.test.",
            "192.0.2.0/24 transfer all view=one",
            "192.0.2.0/24 transfer all view=two",
        ];
        let mut access = Access::default();
        ranked.iter().rev().for_each(|rule| access.set_rule(rule, true));
        for client in ["j.", "k.", "l.", "192.0.2.7/32"] {
            for zone in ["test.", "a.test.", "sub.b.test.", "c.test."] {
                access.set_rule(&format!("{client} transfer {zone}"), true);
            }
        }
        let (zone, requester) = (name("b.test."), Requester { key: Some(name("k.")), address: [192, 0, 2, 7].into() });
        assert_eq!([Some(&zone), None].map(|zone| access.rules_of(None, zone).count()), [1, 3]);
        for rule in ranked {
            let found = access.rule_for(&requester, ClientAction::Transfer, &zone);
            assert_eq!(found.map(ToString::to_string).as_deref(), Some(rule));
            access.set_rule(rule, false);
        }
        assert!(!access.allows(&requester, ClientAction::Transfer, &zone));
    }

    #[test]
    fn rules_are_written_as_they_are_read() {
        for rule in [
            "acme. update corp.example. _acme-challenge.* TXT",
            "192.0.2.0/24 transfer all",
            "acme. update all all A,AAAA",
            "k. update all *.dyn.example.",
            r"k. update all \042.dyn.example.",
            "k. update all self",
            "resolver query corp.example.",
            "resolver. query all",
            "2001:db8::/32#k. transfer all view=inside",
        ] {
            assert_eq!(rule.parse::<AccessRule>().map(|rule| rule.to_string()), Ok(rule.to_owned()));
        }
        for wrong in [
            "",
            "acme",
            "acme write all",
            "acme update",
            "acme update all a.b.*",
            "k transfer all self",
            "resolver query all view=inside",
            "k update all all X",
            "k update all all A B",
        ] {
            assert!(wrong.parse::<AccessRule>().is_err(), "{wrong}");
        }
    }
}
