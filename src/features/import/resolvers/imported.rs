//! The settings and rules that correspond to the configuration of another product.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;
use std::path::PathBuf;

use icu_normalizer::DecomposingNormalizerBorrowed;

use crate::blocking::{Subject, new_policy_zone};
use crate::features::blocking::{GroupRequest, ListRequest};
use crate::features::devices::NameDevice;
use crate::features::history::{DeclareOne, NamesFor, OneChange};
use crate::features::settings::ChangeSetting;
use crate::master::render;
use crate::net::reverse_zones;
use crate::text::text_of;
use crate::zone::{Name, Zone};

/// The policy zone for exact-match rules. It also gets the local names while a member runs an earlier release.
pub(super) const ZONE: &str = "imported.";
/// The action for an exact-match block, without subdomains.
pub(super) const BLOCKED: &str = "CNAME .";
/// The PASSTHRU action, which overrides other policies.
pub(super) const REAL_ANSWER: &str = "CNAME rpz-passthru.";
/// The maximum name length of a list, a group or a device.
const MAX_NAME: usize = 40;
/// The maximum length of a CNAME chain that is followed.
const MAX_ALIASES: usize = 16;
/// The private address ranges.
pub(super) const PRIVATE_NETWORKS: [&str; 7] =
    ["127.0.0.0/8", "::1/128", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7", "fe80::/10"];

/// Resolves an upstream's host name.
pub(super) type LookUp<'l> = &'l dyn Fn(&str) -> Option<IpAddr>;

/// Reads a file that another one includes. The error says why it cannot be read.
pub(super) type Include<'i> = &'i mut dyn FnMut(&str) -> Result<Vec<String>, IncludeError>;

/// Why an included file cannot be read. The line that includes it is skipped.
#[derive(Debug, thiserror::Error)]
pub(super) enum IncludeError {
    /// It is neither at its path nor beside the including file.
    #[error("{named} is not here: copy it beside {}", .from.display())]
    Missing { named: String, from: PathBuf },
    /// It is a directory that cannot be listed.
    #[error("it cannot be read: {0}")]
    Directory(io::Error),
    /// Its wildcards are malformed.
    #[error(transparent)]
    Pattern(#[from] glob::PatternError),
    /// It cannot be read.
    #[error("{}: {error}", .path.display())]
    Unreadable { path: PathBuf, error: io::Error },
    /// A backup lacks this file.
    #[error("the backup does not have {0}")]
    NotInBackup(String),
}

/// The settings and rules for the cluster, and the parts that cannot be imported.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Imported {
    pub(super) settings: Vec<ChangeSetting>,
    /// The elements that were added to each list of the settings.
    pub(super) added: BTreeMap<String, BTreeSet<String>>,
    pub(super) lists: Vec<ListRequest>,
    pub(super) block: Vec<String>,
    pub(super) allow: Vec<String>,
    pub(super) groups: Vec<GroupRequest>,
    pub(super) devices: Vec<NameDevice>,
    /// The names that are blocked for a group, and those that are allowed.
    pub(super) block_for: BTreeMap<String, Vec<String>>,
    pub(super) allow_for: BTreeMap<String, Vec<String>>,
    /// Single names with their answers: a type and its data, as in a policy zone.
    pub(super) names: BTreeMap<Name, Vec<String>>,
    /// Domains of which only the names above exist.
    pub(super) closed: BTreeSet<String>,
    /// Those of them that are declared as local, not as blocked.
    pub(super) local_only: BTreeSet<String>,
    /// Domains that are resolved as usual, despite a rule for a domain above.
    pub(super) forwarded: BTreeSet<String>,
    /// The same for single names.
    pub(super) excepted: BTreeSet<Name>,
    pub(super) zones: Vec<DeclareOne>,
    /// Each part of the configuration without an equivalent, and what to do instead.
    pub(super) left_out: Vec<(String, String)>,
}

impl Imported {
    pub(super) fn leave_out(&mut self, what: impl Into<String>, why: impl Into<String>) {
        self.left_out.push((what.into(), why.into()));
    }

    /// Skips options that nodes do not need, or have in their own configuration.
    pub(super) fn leave_to_nodes(&mut self, mut options: Vec<&str>) {
        options.sort_unstable();
        options.dedup();
        if !options.is_empty() {
            let why =
                "nodes have settings of their own for this, or need none; `grapevine local-config show` shows them";
            self.leave_out(options.join(", "), why);
        }
    }

    /// Adds elements to a list of the settings.
    pub(super) fn add_to(&mut self, key: &str, mut elements: Vec<String>) {
        let added = self.added.entry(key.to_owned()).or_default();
        elements.retain(|element| added.insert(element.clone()));
        let known = self.settings.iter_mut().find(|setting| setting.key == key && setting.value.is_none());
        match known {
            _ if elements.is_empty() => {}
            Some(known) => known.add.extend(elements),
            None => self.settings.push(ChangeSetting { add: elements, ..ChangeSetting::of(key) }),
        }
    }

    pub(super) fn set(&mut self, key: &str, value: &str) {
        self.settings.retain(|setting| setting.key != key);
        self.added.remove(key);
        self.settings.push(ChangeSetting { value: Some(vec![value.to_owned()]), ..ChangeSetting::of(key) });
    }

    /// Gives a name an answer: a type and its data.
    pub(super) fn answer(&mut self, name: &str, data: &str) {
        let Some(owner) = name.parse::<Name>().ok().filter(|name| !name.is_root()) else {
            return self.leave_out(format!("the answer {data} for {name:?}"), "that is not a name");
        };
        // An alias stands alone, and the first one counts.
        let is_alias = |data: &str| data.starts_with("CNAME");
        let known = self.names.entry(owner).or_default();
        match known.iter().find(|known| is_alias(known) || is_alias(data)) {
            _ if known.iter().any(|known| known == data) => {}
            None => known.push(data.to_owned()),
            Some(other) => {
                let why = format!("it has the answer {other} already");
                self.leave_out(format!("the answer {data} for {name}"), why);
            }
        }
    }

    /// Gives a name an address.
    pub(super) fn address(&mut self, name: &str, address: IpAddr) {
        let rtype = if address.is_ipv4() { "A" } else { "AAAA" };
        self.answer(name, &format!("{rtype} {address}"));
    }

    /// Gives a whole domain an answer.
    pub(super) fn domain(&mut self, domain: &str, data: &str) {
        self.answer(domain, data);
        self.answer(&format!("*.{domain}"), data);
    }

    /// Adds a host: address records for its names, and a PTR record to the first name.
    pub(super) fn machine(&mut self, address: IpAddr, names: &[&str]) {
        names.iter().for_each(|name| self.address(name, address));
        if let Some(first) = names.first().and_then(|name| name.parse::<Name>().ok())
            && let Some(reverse) = reverse_zones(address.into()).first()
        {
            // Several machines can have an address. The first one counts, as in a hosts file.
            self.names.entry(reverse.clone()).or_insert_with(|| vec![format!("PTR {first}")]);
        }
    }

    /// Imports a hosts file. Single-label names are also in `domain`, if there is one.
    pub(super) fn hosts(&mut self, text: &str, domain: Option<&str>) {
        for line in text.lines() {
            let mut words = line.split('#').next().unwrap_or_default().split_whitespace();
            let Some(address) = words.next().and_then(|word| word.parse::<IpAddr>().ok()) else { continue };
            // The machine itself, and the names of multicast groups.
            if address.is_loopback() || address.is_multicast() || address.to_string() == "fe00::" {
                continue;
            }
            let within = |name: &str| domain.filter(|_| !name.contains('.')).map(|domain| format!("{name}.{domain}"));
            let mut names = Vec::new();
            for name in words {
                names.extend(within(name));
                names.push(name.to_owned());
            }
            self.machine(address, &names.iter().map(String::as_str).collect::<Vec<_>>());
        }
    }

    /// Blocks or allows names as users write them.
    pub(super) fn decide(&mut self, line: &str, subject: &str, is_allowed: bool) {
        match Subject::read(subject) {
            Ok(_) => (if is_allowed { &mut self.allow } else { &mut self.block }).push(subject.to_owned()),
            Err(error) => self.leave_out(line, error.to_string()),
        }
    }

    /// Subscribes to a list for these groups, or for all.
    pub(super) fn subscribe(&mut self, title: &str, source: &str, allow: bool, groups: Vec<String>) {
        let known = self.lists.iter().map(|list| list.name.clone()).collect();
        let (name, source) = (short_name(title, "list", &known), source.to_owned());
        self.lists.push(ListRequest { name, source, allow, groups, hours: None });
    }

    /// Names a device by its MAC address.
    pub(super) fn device(&mut self, hardware: &str, title: &str) {
        if !self.devices.iter().any(|device| device.device == hardware) {
            let known = self.devices.iter().map(|device| device.name.clone()).collect();
            let (device, name) = (hardware.to_owned(), short_name(title, "device", &known));
            self.devices.push(NameDevice { device, name });
        }
    }

    /// Denies the other names of closed domains.
    fn close_domains(&mut self) {
        for domain in std::mem::take(&mut self.closed) {
            self.answer(&format!("*.{domain}"), BLOCKED);
            if domain.parse().is_ok_and(|domain: Name| !self.names.contains_key(&domain)) {
                self.answer(&domain, BLOCKED);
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
            while let Some(next) = target(&data).and_then(|next| self.names.get(&next))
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

    /// The deployment of the policy zone. The names of an existing one stay, unless the import has them.
    fn policy_change(&self, existing: Option<Zone>) -> OneChange {
        let (zone, expect): (Name, _) = (ZONE.parse().expect("a name"), existing.as_ref().map(|it| it.soa().serial));
        let (mut kept, mut lines) = (existing.unwrap_or_else(|| new_policy_zone(&zone)), String::new());
        for (name, answers) in &self.names {
            if let Ok(owner) = format!("{name}{ZONE}").parse() {
                kept.set(&owner, Vec::new());
            }
            lines.extend(answers.iter().map(|answer| format!("{name}{ZONE} {answer}\n")));
        }
        let content = text_of(&render(&kept, None)) + &lines;
        OneChange::Declare(DeclareOne {
            zone,
            content,
            source: None,
            prune: expect.is_some(),
            may_shrink: true,
            expect,
        })
    }

    /// Converts the import to changes, dependencies first. `existing` is the policy zone [`ZONE`].
    pub(super) fn changes(mut self, existing: Option<Zone>) -> Vec<OneChange> {
        self.settle();
        let mut changes: Vec<OneChange> = self.zones.drain(..).map(OneChange::Declare).collect();
        let has_rules = self.names.values().any(|answers| !answers.is_empty());
        changes
            .extend((has_rules || existing.is_some() && !self.names.is_empty()).then(|| self.policy_change(existing)));
        if has_rules {
            self.add_to("resolver.policies", vec![ZONE.to_owned()]);
        }
        changes.extend(self.settings.into_iter().map(OneChange::Setting));
        changes.extend(self.devices.into_iter().map(OneChange::Device));
        changes.extend(self.groups.into_iter().map(OneChange::Group));
        changes.extend(self.lists.into_iter().map(OneChange::List));
        let names = |group: Option<String>, names: Vec<String>| {
            Some(NamesFor { group, names, hours: None }).filter(|of| !of.names.is_empty())
        };
        changes.extend(names(None, self.block).map(OneChange::Block));
        changes.extend(names(None, self.allow).map(OneChange::Allow));
        changes
            .extend(self.block_for.into_iter().filter_map(|(group, of)| names(Some(group), of)).map(OneChange::Block));
        changes
            .extend(self.allow_for.into_iter().filter_map(|(group, of)| names(Some(group), of)).map(OneChange::Allow));
        changes
    }
}

/// A name of letters, digits and hyphens that is still unused. `usual` is the fallback for a title without any.
pub(super) fn short_name(title: &str, usual: &str, known: &BTreeSet<String>) -> String {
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
    std::iter::once(name.clone()).chain(numbered).find(|name| !known.contains(name)).expect("there are many numbers")
}

/// Converts an address with an optional port to Grapevine's upstream syntax. dnsmasq and Pi-hole have `#` before the
/// port, and Unbound `@`.
pub(super) fn server(text: &str, mark: char) -> Option<String> {
    let (address, port) = text.split_once(mark).map_or((text, None), |(address, port)| (address, Some(port)));
    let address: IpAddr = address.parse().ok()?;
    Some(match (address, port.map(str::parse::<u16>)) {
        (_, Some(Err(_))) => return None,
        (address, None) => address.to_string(),
        (IpAddr::V4(address), Some(Ok(port))) => format!("{address}:{port}"),
        (IpAddr::V6(address), Some(Ok(port))) => format!("[{address}]:{port}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_titles_that_people_give_lead_to_names() {
        let known = BTreeSet::from(["kids".to_owned()]);
        for (title, name) in [
            ("Kinder & G\u{e4}ste", "kinder-gaste"),
            ("Kids", "kids-2"),
            ("2024", "list-2024"),
            ("\u{5b69}\u{5b50}", "list"),
            ("", "list"),
        ] {
            assert_eq!(short_name(title, "list", &known), name, "{title}");
        }
    }
}
