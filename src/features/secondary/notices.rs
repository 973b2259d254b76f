//! Notices about secondary zones that lag behind their primary, and about NOTIFY.

use std::collections::BTreeSet;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::member_zones::{
    abandoned_zones, all_secondary_zones, clashing_zones, contested_zones, is_reserved,
};
use grapevine_configuration::secondary::{MirrorState, SecondarySettings};
use grapevine_control::cluster::{Notice, Problem};
use grapevine_dns::text::span;
use grapevine_dns::zone::{Name, Zone};

use super::refresh::RefreshError;

/// The maximum number of reasons with their own notice. If a primary is down, all its zones have the same reason.
const MAX_REASONS: usize = 2;
/// The maximum number of zones listed in one notice.
const MAX_NAMED: usize = 20;

/// A zone that was not refreshed.
struct Late<'s> {
    zone: &'s Name,
    reason: &'s str,
    /// The time until it expires. Zero if it has. `None` if it is not served yet.
    left: Option<Duration>,
}

/// The notices about secondaries in `dns.also-notify` whose TSIG key does not exist.
pub(super) fn missing_keys(settings: &SecondarySettings, zones: &ClusterSnapshot) -> Vec<Notice> {
    let notices = settings.also_notify.iter().filter_map(|secondary| {
        let key = secondary.key.as_ref().filter(|key| zones.state().configuration().key(key).is_none())?;
        Some(Problem::MissingKey { key: key.clone(), secondary: secondary.address.to_string() }.says(format!(
            "NOTIFY messages to {} are unsigned, because the TSIG key {key} does not exist; run `grapevine tsig add {key}`, \
             or correct dns.also-notify",
            secondary.address
        )))
    });
    notices.take(MAX_NAMED).collect()
}

/// The notices about zones that were not refreshed, and about those that nothing refreshes, at a time since 1970.
pub(crate) fn mirror_notices(not_refreshed: &[MirrorState], zones: &ClusterSnapshot, now: Duration) -> Vec<String> {
    let configuration = zones.state().configuration();
    let (silent, expired) = (configuration.silent(), configuration.expired());
    let left = |zone: &Zone| {
        let since = silent.get(zone.origin()).and_then(|since| since.last());
        let since = since.map_or(now, |since| Duration::from_secs(*since));
        let left = (since + Duration::from_secs(zone.soa().expire.into())).saturating_sub(now);
        if expired.contains(zone.origin()) { Duration::ZERO } else { left.max(Duration::from_secs(1)) }
    };
    let mut late = Vec::from_iter(not_refreshed.iter().map(|state| Late {
        zone: &state.origin,
        reason: state.problem.as_deref().unwrap_or("unknown reason"),
        left: zones.get(&state.origin).map(|zone| left(zone)),
    }));
    late.sort_by_key(|late| (late.left, late.reason));
    let mut reasons: Vec<Vec<Late<'_>>> = Vec::new();
    for late in late {
        let is_same =
            |of: &&mut Vec<Late<'_>>| of[0].reason == late.reason && of[0].has_expired() == late.has_expired();
        match reasons.iter_mut().find(is_same) {
            Some(same) => same.push(late),
            None => reasons.push(vec![late]),
        }
    }
    let others = reasons.split_off(reasons.len().min(MAX_REASONS));
    let mut notices: Vec<String> = reasons.iter().map(|of| describe(of)).collect();
    let others: Vec<&Name> = others.iter().flatten().map(|late| late.zone).collect();
    if !others.is_empty() {
        notices.push(format!("{} as well: `grapevine zone mirror` shows why", unrefreshed(&others)));
    }
    let abandoned = abandoned_zones(zones);
    if !abandoned.is_empty() {
        notices.push(format!(
            "nothing refreshes {} any more, because no followed catalog lists it: keep it with `grapevine zone adopt ZONE`, or \
             delete it with `grapevine zone remove ZONE`",
            named(&abandoned.iter().collect::<Vec<_>>())
        ));
    }
    let catalogs = configuration.mirrors().filter(|it| it.is_catalog).filter_map(|it| zones.get(&it.origin));
    for catalog in catalogs {
        let (origin, clashing) = (catalog.origin(), clashing_zones(zones, catalog));
        let own = Vec::from_iter(clashing.iter().filter(|zone| !is_reserved(zone)));
        notices.extend((!own.is_empty()).then(|| {
            format!(
                "the catalog {origin} lists {}, but this cluster serves its own zone of that name: to follow the catalog, \
                 run `grapevine zone remove ZONE`",
                named(&own)
            )
        }));
        // Anonymous clients must not see the names of views.
        let reserved =
            || format!("the catalog {origin} lists a reserved name, such as rpz or a zone in a view; it is ignored");
        notices.extend((own.len() < clashing.len()).then(reserved));
    }
    notices.extend(contested_zones(zones).into_iter().take(MAX_REASONS).map(|(zone, catalog)| {
        format!(
            "several followed catalogs list {zone}, and it follows {catalog}, which had it first: remove it there, or \
             set its coo property to the new catalog"
        )
    }));
    notices
}

/// The secondary zones whose primaries have not answered for longer than two refresh attempts take, at a time since
/// 1970.
pub(crate) fn long_silent(zones: &ClusterSnapshot, now: Duration) -> Vec<MirrorState> {
    let silent = zones.state().configuration().silent();
    if silent.is_empty() {
        return Vec::new();
    }
    let mirrored: BTreeSet<Name> = all_secondary_zones(zones).into_iter().map(|mirror| mirror.origin).collect();
    let state = |(origin, since): (&Name, &BTreeSet<u64>)| {
        let soa = zones.get(origin).map(|zone| zone.soa());
        let limit = soa.map_or(0, |soa| u64::from(soa.refresh) + u64::from(soa.retry));
        let silence = now.saturating_sub(Duration::from_secs(*since.last()?));
        let problem = Some(format!("no primary has answered for {}", span(silence.as_secs())));
        let is_late = mirrored.contains(origin) && silence > Duration::from_secs(limit);
        is_late.then(|| MirrorState { serial: soa.map(|soa| soa.serial), problem, origin: origin.clone() })
    };
    silent.iter().filter_map(state).collect()
}

impl Late<'_> {
    /// `None` if the zone is not served yet.
    fn has_expired(&self) -> Option<bool> {
        self.left.map(|left| left.is_zero())
    }
}

/// Zones with the same reason, the most urgent first.
fn describe(late: &[Late<'_>]) -> String {
    let zones: Vec<&Name> = late.iter().map(|late| late.zone).collect();
    let first = &late[0];
    let then = match first.left {
        _ if first.reason == RefreshError::Displaced.to_string() => {
            "keep it with `grapevine zone adopt ZONE`, or remove it and run `grapevine zone mirror` again".to_owned()
        }
        None => "not served yet".to_owned(),
        Some(Duration::ZERO) => format!(
            "expired, so queries get SERVFAIL until a primary answers, or until `grapevine zone adopt {}`",
            if late.len() == 1 { first.zone.to_string() } else { "ZONE".to_owned() }
        ),
        Some(left) => format!("the last version is served for another {}", span(left.as_secs())),
    };
    format!("{}: {}; {then}", unrefreshed(&zones), first.reason)
}

fn unrefreshed(zones: &[&Name]) -> String {
    let what = if zones.len() == 1 { "does not follow its primary" } else { "do not follow their primaries" };
    format!("{} {what}", named(zones))
}

/// `a.example., b.example. and 3 more`.
fn named(zones: &[&Name]) -> String {
    let names: Vec<String> = zones.iter().take(MAX_NAMED).map(ToString::to_string).collect();
    match (&names[..], zones.len().saturating_sub(MAX_NAMED)) {
        ([first @ .., last], 0) if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        (names, 0) => names.join(", "),
        (names, more) => format!("{} and {more} more", names.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use grapevine_dns::zone::{Rdata, Record, RecordType, Soa, ZoneContent, ZoneSet, metazone_name};

    use super::*;

    const NOW: Duration = Duration::from_secs(1_000_000);

    fn name(text: &str) -> Name {
        text.parse().expect("a name")
    }

    /// The zones `a.` to `d.`, which expire after an hour, and these settings of the cluster: the kind and the text.
    fn published(settings: &[(&str, &str)]) -> ClusterSnapshot {
        let invalid = Rdata::new(name("invalid.").as_wire());
        let soa = Soa {
            ttl: 0,
            mname: invalid.clone(),
            rname: invalid,
            serial: 7,
            refresh: 60,
            retry: 40,
            expire: 3600,
            minimum: 0,
        };
        let mut metazone = ZoneContent::new(metazone_name(), soa.clone());
        for (kind, text) in settings {
            let rdata = Rdata::new([&[text.len() as u8], text.as_bytes()].concat());
            let owner = name(&format!("{kind}.ext.{}", metazone_name()));
            metazone.add(Record { owner, rtype: RecordType::TXT, ttl: 0, rdata });
        }
        let zones = ["a.", "b.", "c.", "d."].map(|zone| ZoneContent::new(name(zone), soa.clone()));
        ZoneSet::new(zones.into_iter().chain([metazone]).map(|content| Arc::new(Zone::from_content(&content)))).into()
    }

    fn late(zone: &str, problem: &str) -> MirrorState {
        MirrorState { origin: name(zone), serial: None, problem: Some(problem.to_owned()) }
    }

    #[test]
    fn each_zone_that_does_not_keep_up_is_named_the_most_urgent_first() {
        let silent = ["a. 999000", "b. 998000", "c. 996000"].map(|text| ("silent", text));
        let zones = published(&[&silent[..], &[("expired", "c.")]].concat());
        let of = |states: &[MirrorState]| mirror_notices(states, &zones, NOW);
        assert_eq!(
            of(&[late("a.", "refused"), late("b.", "refused"), late("c.", "refused"), late("new.", "away")]),
            [
                "new. does not follow its primary: away; not served yet",
                "c. does not follow its primary: refused; expired, so queries get SERVFAIL until a primary answers, or until \
                 `grapevine zone adopt c.`",
                "b. and a. do not follow their primaries as well: `grapevine zone mirror` shows why",
            ]
        );
        let both = of(&[late("a.", "refused"), late("b.", "refused")]);
        assert_eq!(
            both,
            ["b. and a. do not follow their primaries: refused; the last version is served for another 26m 40s"]
        );
        let apart = of(&[late("a.", "away"), late("new.", "away")]);
        assert_eq!(apart[0], "new. does not follow its primary: away; not served yet");
        let many: Vec<MirrorState> = (0..30).map(|number| late(&format!("z{number}."), "away")).collect();
        assert!(of(&many)[0].contains(" and 10 more do not follow"), "{:?}", of(&many));
    }

    #[test]
    fn a_zone_is_late_after_two_looks_although_the_node_that_follows_it_says_nothing() {
        let silent = [("silent", "a. 999899"), ("silent", "b. 999901"), ("silent", "d. 1")];
        let mirrors = [("mirror", "a. 192.0.2.1:53"), ("mirror", "b. 192.0.2.1:53")];
        let late = long_silent(&published(&[&silent[..], &mirrors].concat()), NOW);
        let [only] = &late[..] else { panic!("{late:?}") };
        assert_eq!(only.origin, name("a."));
        assert_eq!(only.problem.as_deref(), Some("no primary has answered for 1m 41s"));
    }
}
