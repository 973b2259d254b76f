//! The settings and rules that correspond to the configuration of another product.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::net::IpAddr;

use grapevine_configuration::blocking::new_policy_zone;
use grapevine_configuration::local::{LocalRecord, check_local_record};
use grapevine_configuration::policy::IMPORTED_ZONE;
use grapevine_dns::master::{rdata_to_text, render};
use grapevine_dns::net::reverse_zones;
use grapevine_dns::text::text_of;
use grapevine_dns::zone::{MAX_NAME as MAX_WIRE_NAME, Name, Zone};
use grapevine_features::blocking::{FilterRequest, GroupRequest, ListRequest};
use grapevine_features::devices::NameDevice;
use grapevine_features::history::{DeclareOne, EditOne, OneChange};
use grapevine_features::zones::RecordVerb;
use icu_normalizer::DecomposingNormalizerBorrowed;

use super::report::{LOCAL_FILE, OptionId, Report};
use super::rules::{Rule, Scope};
use super::settings::WantedSettings;

/// The policy zone for exact-match rules.
pub(super) const ZONE: &str = IMPORTED_ZONE;
/// The action for an exact-match block, without subdomains.
pub(super) const BLOCKED: &str = "CNAME .";
/// The PASSTHRU action, which overrides other policies.
pub(super) const REAL_ANSWER: &str = "CNAME rpz-passthru.";
/// The maximum name length of a list, a group or a device.
const MAX_NAME: usize = 40;
/// The maximum length of a CNAME chain that is followed.
const MAX_ALIASES: usize = 16;

/// The action for a name that exists without data.
pub(super) const NO_DATA: &str = "CNAME *.";

/// The settings and rules for the cluster, and the account of all options.
#[derive(Debug, Default)]
pub(super) struct Imported {
    pub(super) report: Report,
    pub(super) settings: WantedSettings,
    /// Their names are titles, until they are compared with the cluster's.
    pub(super) lists: Vec<(ListRequest, OptionId)>,
    pub(super) filters: Vec<(FilterRequest, OptionId)>,
    pub(super) devices: Vec<(NameDevice, OptionId)>,
    pub(super) groups: Vec<(GroupRequest, OptionId)>,
    pub(super) rules: BTreeMap<Scope, Vec<Rule>>,
    /// Single names with their answers: a type and its data, as in a policy zone.
    pub(super) names: BTreeMap<Name, Vec<String>>,
    /// The first option for each of them.
    pub(super) origins: BTreeMap<Name, OptionId>,
    /// The explicit TTLs, by name and type.
    pub(super) ttls: BTreeMap<(Name, String), u32>,
    /// Domains of which only the names in `names` exist.
    pub(super) closed: BTreeSet<Name>,
    /// Those of them that are declared as local, not as blocked.
    pub(super) local_only: BTreeSet<Name>,
    /// Domains that are resolved as usual, despite a rule for a domain above.
    pub(super) forwarded: BTreeSet<Name>,
    /// The names whose allow rules only lift a block rule of the import, and not those of lists.
    pub(super) lifted: BTreeSet<Name>,
    /// The same as `forwarded` for single names.
    pub(super) excepted: BTreeSet<Name>,
    pub(super) zones: Vec<DeclareOne>,
}

impl Imported {
    /// Gives a name an answer: a type and its data. All names are absolute.
    pub(super) fn answer(&mut self, name: &str, data: &str) {
        self.record(name, data, None);
    }

    /// The same with a TTL.
    pub(super) fn record(&mut self, name: &str, data: &str, ttl: Option<u32>) {
        let parent = name.strip_prefix("*.");
        let Some(domain) = self.domain_name(parent.unwrap_or(name)) else { return };
        let owner = if parent.is_some() { domain.child(b"*").ok() } else { Some(domain).filter(|it| !it.is_root()) };
        let Some(owner) = owner.filter(|it| it.as_wire().len() + ZONE.len() <= MAX_WIRE_NAME) else {
            return self.report.lose_part(format!("{name} {data}"), "the name is empty or too long");
        };
        let Some(data) = self.canonical(&owner, data) else { return };
        let rtype = data.split(' ').next().unwrap_or_default();
        self.ttls.extend(ttl.map(|ttl| ((owner.clone(), rtype.to_owned()), ttl)));
        self.origins.entry(owner.clone()).or_insert(self.report.current);
        // An alias stands alone, and the first one counts.
        let known = self.names.entry(owner).or_default();
        match known.first().filter(|known| known.starts_with("CNAME") || rtype == "CNAME") {
            _ if known.contains(&data) => {}
            None => known.push(data),
            Some(other) => self
                .report
                .lose(format!("{name} has {other} already, and a CNAME must stand alone; remove one of them")),
        }
    }

    fn canonical(&mut self, owner: &Name, data: &str) -> Option<String> {
        if [BLOCKED, REAL_ANSWER, NO_DATA].contains(&data) {
            return Some(data.to_owned());
        }
        let Some(record) = (LocalRecord { name: owner.clone(), data: data.to_owned(), ttl: 0 }).record() else {
            self.report.lose("the record is invalid; correct it, and add it with `grapevine local add`");
            return None;
        };
        check_local_record(&record.key()).map_err(|refusal| self.report.lose(refusal.to_string())).ok()?;
        Some(format!("{} {}", record.rtype, rdata_to_text(record.rtype, record.rdata.as_wire())))
    }

    /// Gives a whole domain an answer.
    pub(super) fn domain(&mut self, domain: &Name, data: &str, ttl: Option<u32>) {
        self.record(&domain.to_string(), data, ttl);
        self.record(&format!("*.{domain}"), data, ttl);
    }

    /// The answers of a name, or those of the closest wildcard above it.
    pub(super) fn answers_of(&self, name: &Name) -> Option<&Vec<String>> {
        let domains = at_or_above(name).take_while(|it| !self.forwarded.contains(it));
        let mut wildcards =
            domains.skip(1).flat_map(|domain| domain.child(b"*")).filter(|_| !self.excepted.contains(name));
        self.names.get(name).or_else(|| wildcards.find_map(|it| self.names.get(&it)))
    }

    /// Whether a name has a CNAME, or data that begins with this type and a space.
    pub(super) fn has_answer(&self, name: &Name, rtype: &str) -> bool {
        self.names.get(name).into_iter().flatten().any(|data| data.starts_with(rtype) || data.starts_with("CNAME"))
    }

    /// Adds a host: address records for its names, and a PTR record to the first name.
    pub(super) fn machine(&mut self, address: IpAddr, names: &[String], ttl: Option<u32>) {
        names.iter().for_each(|name| self.record(name, &address_data(address), ttl));
        // Several machines can have an address. The first one counts, as in a hosts file.
        if let Some(first) = names.first().filter(|_| !address.is_loopback() && !address.is_unspecified())
            && let Some(reverse) = reverse_zones(address.into()).pop().filter(|it| !self.names.contains_key(it))
        {
            self.record(&reverse.to_string(), &format!("PTR {first}"), ttl);
        }
    }

    /// Subscribes to a list for these groups, or for all.
    pub(super) fn subscribe(&mut self, title: &str, source: &str, allow: bool, groups: Vec<String>) {
        if !source.starts_with("http://") && !source.starts_with("https://") {
            return self.report.lose_part(source, LOCAL_FILE);
        }
        let list = ListRequest { name: title.to_owned(), source: source.to_owned(), allow, groups, hours: None };
        self.lists.push((list, self.report.current));
    }

    /// Names a device by its MAC or IP address.
    pub(super) fn device(&mut self, address: &impl ToString, title: &str) {
        self.devices.push((NameDevice { device: address.to_string(), name: title.to_owned() }, self.report.current));
    }

    /// Adds a group, and returns its name.
    pub(super) fn group(&mut self, title: &str, add: Vec<String>, is_exempt: bool) -> String {
        let is_foreign = title.chars().any(char::is_alphabetic) && !title.chars().any(|it| it.is_ascii_alphabetic());
        let usual = if is_foreign { "group" } else { "unfiltered" };
        let name = short_name(title, usual, |name| self.groups.iter().any(|(group, _)| group.name == name));
        if is_foreign {
            let reason = format!("its name is {name} here, because names are in ASCII");
            self.report.note_part(format!("the group {title}"), reason);
        }
        let group =
            GroupRequest { name: name.clone(), clients: None, add, remove: Vec::new(), exempt: Some(is_exempt) };
        self.groups.push((group, self.report.current));
        name
    }

    /// Denies the other names of closed domains.
    fn close_domains(&mut self) {
        for owner in std::mem::take(&mut self.closed).into_iter().flat_map(with_wildcard) {
            if !self.names.contains_key(&owner) {
                self.answer(&owner.to_string(), BLOCKED);
            }
        }
    }

    /// Policies do not apply again to the target of a policy's CNAME. If the target is among the names, they get its
    /// answer.
    fn follow_aliases(&mut self) {
        let target = |data: &[String]| -> Option<Name> {
            let [alias] = data else { return None };
            alias.strip_prefix("CNAME ").filter(|_| alias != BLOCKED && alias != REAL_ANSWER)?.parse().ok()
        };
        let aliases: Vec<Name> =
            self.names.iter().filter(|(_, data)| target(data).is_some()).map(|(name, _)| name.clone()).collect();
        for name in aliases {
            let (mut data, mut hops) = (self.names[&name].clone(), 0);
            while let Some(next) = target(&data).and_then(|next| self.answers_of(&next)).filter(|it| !it.is_empty())
                && hops < MAX_ALIASES
            {
                (data, hops) = (next.clone(), hops + 1);
            }
            self.names.insert(name, data);
        }
    }

    /// Adjusts the rules so that clients get the same answers as before.
    pub(super) fn settle(&mut self) {
        self.close_domains();
        self.open_forwarded_domains();
        self.follow_aliases();
    }

    /// The creation or the edit of the policy zone. The names of an existing one stay, unless the import has them.
    pub(super) fn policy_change(&self, existing: Option<Zone>) -> Option<OneChange> {
        let (zone, mut owners, mut records): (Name, _, _) = (ZONE.parse().expect("a name"), Vec::new(), Vec::new());
        for (name, answers) in &self.names {
            let marker = format!("{name}rpz-lifted.{ZONE}").parse::<Name>().ok();
            records
                .extend(marker.iter().filter(|_| self.lifted.contains(name)).map(|it| format!("{it} {REAL_ANSWER}\n")));
            records.extend(answers.iter().map(|answer| format!("{name}{ZONE} {answer}\n")));
            owners.extend(marker.into_iter().chain(format!("{name}{ZONE}").parse()));
        }
        let Some(existing) = existing else {
            let content = text_of(&render(&new_policy_zone(&zone), None)) + &records.concat();
            return Some(OneChange::Declare(DeclareOne::generated(zone, content)));
        };
        // A deployment would write the other records again, and so override their concurrent removal.
        owners.retain(|owner| existing.get(owner.as_wire()).is_some_and(|entry| entry.rrsets().len() > 0));
        let removals = owners.iter().map(|owner| format!("remove {owner}\n"));
        let lines: String = removals.chain(records.iter().map(|record| format!("add {record}"))).collect();
        let ttl = Some(existing.soa().ttl);
        let edit = EditOne { zone, verb: RecordVerb::Batch, lines, ttl, expect: None, declare: true };
        (!edit.lines.is_empty()).then_some(OneChange::Records(edit))
    }
}

/// A name and the domains above it, the closest first.
pub(super) fn at_or_above(name: &Name) -> impl Iterator<Item = Name> + use<> {
    successors(Some(name.clone()), Name::parent)
}

/// The domains above a name, the closest first.
pub(super) fn above(name: &Name) -> impl Iterator<Item = Name> + use<> {
    successors(name.parent(), Name::parent)
}

/// The wildcard of a domain, and the domain.
pub(super) fn with_wildcard(domain: Name) -> impl Iterator<Item = Name> {
    domain.child(b"*").into_iter().chain([domain])
}

/// The wildcards of the domains above a name.
pub(super) fn wildcards_above(name: &Name) -> impl Iterator<Item = Name> + use<> {
    above(name).flat_map(|domain| domain.child(b"*"))
}

/// The type and data of an address record.
pub(super) fn address_data(address: IpAddr) -> String {
    format!("{} {address}", if address.is_ipv4() { "A" } else { "AAAA" })
}

/// A name of letters, digits and hyphens that is still unused. `usual` is the fallback for a title without any.
pub(super) fn short_name(title: &str, usual: &str, is_taken: impl Fn(&str) -> bool) -> String {
    // Letters with accents stay, without the accents.
    let title = DecomposingNormalizerBorrowed::new_nfd().normalize(title);
    let title = title.replace(|letter| ('\u{300}'..='\u{36f}').contains(&letter), "");
    let words = title.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name: String = words.collect::<Vec<_>>().join("-").to_lowercase().chars().take(MAX_NAME).collect();
    let name = name.trim_end_matches('-');
    // A word of digits can be read as an address.
    let has_letter = name.bytes().any(|byte| byte.is_ascii_alphabetic());
    let name = if has_letter { name.to_owned() } else { format!("{usual}-{name}").trim_end_matches('-').to_owned() };
    let numbered = (2..).map(|number| format!("{name}-{number}"));
    std::iter::once(name.clone()).chain(numbered).find(|name| !is_taken(name)).expect("there are many numbers")
}
