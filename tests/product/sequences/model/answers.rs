//! The answer that the manual promises a client: from zones and views, local and device names, blocking, and the upstream.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;

use crate::sequences::facts::Facts;
use crate::world::{Answer, Outside};

/// The types of which a view's records replace each other.
const ADDRESS_TYPES: [&str; 3] = ["A", "AAAA", "ALIAS"];

/// The data of a name's records, by type.
type Rrsets<'f> = BTreeMap<&'f str, Vec<&'f str>>;

/// The state of the only DHCP lease: the host `tv` has the address 10.77.3.1.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Lease {
    None,
    Valid,
    Expired,
}

impl Lease {
    pub(crate) const MAC: &str = "00:00:5e:00:53:01";
    pub(crate) const ADDRESS: &str = "10.77.3.1";
}

/// The inputs of answers besides the facts.
pub(crate) struct Surroundings<'o> {
    pub(crate) outside: &'o Outside,
    pub(crate) lease: Lease,
}

pub(crate) struct Expected {
    /// `None` if the manual leaves it open.
    pub(crate) answer: Option<Answer>,
    /// The rules that led to it.
    pub(crate) causes: Vec<&'static str>,
    /// Whether it depends on something that the nodes must find out first.
    pub(crate) is_observed: bool,
}

/// The resolution of one query.
struct Lookup<'f> {
    facts: &'f Facts,
    around: &'f Surroundings<'f>,
    client: &'f str,
    view: Option<&'f str>,
    rtype: &'f str,
    records: Vec<String>,
    causes: Vec<&'static str>,
    is_observed: bool,
}

fn contains(network: &str, client: &str) -> bool {
    let client: IpAddr = client.parse().expect("an address");
    network.parse::<IpNet>().is_ok_and(|it| it.contains(&client)) || network.parse() == Ok(client)
}

fn is_below(name: &str, domain: &str) -> bool {
    name.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

/// The view with the narrowest network that contains a client.
pub(crate) fn view_of<'f>(facts: &'f Facts, client: &str) -> Option<&'f str> {
    let networks = facts.table("view").filter(|it| contains(&it.value, client));
    networks.max_by_key(|it| it.value.parse::<IpNet>().map_or(32, |it| it.prefix_len())).map(|it| &*it.scope)
}

fn rrsets<'f>(facts: &'f Facts, table: &'static str, scope: &str, name: &str) -> Rrsets<'f> {
    let mut rrsets = Rrsets::new();
    for fact in facts.within(table, scope) {
        if let Some(rtype) = fact.key.strip_prefix(name).and_then(|rest| rest.strip_prefix(' ')) {
            rrsets.entry(rtype).or_default().push(&fact.value);
        }
    }
    rrsets
}

/// The table in "Which records are replaced" of the guide to views.
fn compose<'f>(mut base: Rrsets<'f>, mut own: Rrsets<'f>) -> Rrsets<'f> {
    let hidden = own.remove("HIDE").unwrap_or_default();
    let has_address = ADDRESS_TYPES.iter().any(|rtype| own.contains_key(rtype));
    base.retain(|rtype, _| {
        let is_hidden = hidden.iter().any(|types| types.is_empty() || types.split(' ').any(|it| it == *rtype));
        let is_replaced = own.contains_key("CNAME")
            || *rtype == "CNAME" && !own.is_empty()
            || has_address && (ADDRESS_TYPES.contains(rtype) || *rtype == "CHECK");
        !is_hidden && !is_replaced
    });
    base.extend(own);
    base
}

/// Adds the TXT records that the clients of each view get in the zones of the base.
pub(crate) fn add_composed_records(facts: &mut Facts) {
    let (known, views) = (facts.clone(), BTreeSet::from_iter(facts.table("view").map(|it| it.scope.clone())));
    for (view, base) in views.iter().flat_map(|view| known.table("record").map(move |it| (view, it))) {
        let Some(name) = base.key.strip_suffix(" TXT") else { continue };
        let origin = base.scope.split('@').next().unwrap_or_default();
        let overlay = format!("{origin}@{view}.");
        let composed = compose(rrsets(&known, "record", origin, name), rrsets(&known, "record", &overlay, name));
        composed.get("TXT").into_iter().flatten().for_each(|text| facts.put("composed", &overlay, &base.key, text));
    }
}

pub(crate) fn expect_answer(facts: &Facts, around: &Surroundings<'_>, [client, name, rtype]: [&str; 3]) -> Expected {
    let (view, (records, causes, is_observed)) = (view_of(facts, client), Default::default());
    let mut lookup = Lookup { facts, around, client, view, rtype, records, causes, is_observed };
    let rcode = lookup.resolve(name, true);
    let Lookup { mut records, causes, is_observed, .. } = lookup;
    records.sort();
    Expected { answer: rcode.map(|rcode| Answer { rcode: rcode.to_owned(), records }), causes, is_observed }
}

impl<'f> Lookup<'f> {
    fn setting(&self, key: &str) -> Option<&'f str> {
        self.facts.values("setting", key, "").first().copied()
    }

    fn may_resolve(&self) -> bool {
        self.client.starts_with("10.77.")
    }

    fn answer<T: ToString>(&mut self, cause: &'static str, data: impl IntoIterator<Item = T>) -> Option<&'static str> {
        self.causes.push(cause);
        self.records.extend(data.into_iter().map(|data| format!("{} {}", self.rtype, data.to_string())));
        Some("NOERROR")
    }

    fn fail(&mut self, cause: &'static str, rcode: &'static str) -> Option<&'static str> {
        self.causes.push(cause);
        Some(rcode)
    }

    fn follow(&mut self, cause: &'static str, target: &str, may_block: bool) -> Option<&'static str> {
        self.causes.push(cause);
        self.records.push(format!("CNAME {target}"));
        if self.records.len() > 8 { None } else { self.resolve(target, may_block) }
    }

    /// The one order for every name: zones, local names, device names, blocking, the upstream.
    fn resolve(&mut self, name: &str, may_block: bool) -> Option<&'static str> {
        if let Some(origin) = self.zone_of(name) {
            let clients =
                self.facts.table("access").filter_map(|it| it.value.strip_suffix(&format!(" query {origin}")));
            if self.facts.has("private", &origin) && !Vec::from_iter(clients).iter().any(|it| contains(it, self.client))
            {
                return self.fail("a private zone", "REFUSED");
            }
            return self.in_zone(&origin, name);
        }
        if !self.may_resolve() {
            return self.fail("no recursion", if self.records.is_empty() { "REFUSED" } else { "NOERROR" });
        }
        let local = self.local(name);
        if let Some(targets) = local.get("CNAME") {
            return if targets.len() + local.len() == 2 { self.follow("local CNAME", targets[0], false) } else { None };
        }
        if local.contains_key(self.rtype) || self.rtype == "AAAA" && local.contains_key("A") {
            return self.answer("local name", local.get(self.rtype).into_iter().flatten());
        }
        if let Some(address) = name.strip_suffix(".in-addr.arpa.") {
            return self.pointer(&Vec::from_iter(address.rsplit('.')).join("."));
        }
        if self.is_device_name(name) {
            return self.answer("device name", (self.rtype == "A").then_some(Lease::ADDRESS));
        }
        let rcode = self.forward(name, may_block)?;
        // A name with a local name at or below it exists (RFC 8020).
        let names = self.facts.table("local").filter_map(|it| it.key.split(' ').next());
        let exists = names.into_iter().any(|it| is_below(it, name) && !self.local(it).is_empty())
            || self.setting("devices.domain") == Some(name) && !self.device_names().is_empty();
        Some(if rcode == "NXDOMAIN" && exists { "NOERROR" } else { rcode })
    }

    fn zone_of(&self, name: &str) -> Option<String> {
        let origin = format!("{}.example.", name.strip_suffix(".example.")?.rsplit('.').next()?);
        let is_in_view = self.view.is_some_and(|view| self.facts.has("zone", &format!("{origin}@{view}.")));
        (is_in_view || ["zone", "secondary", "fetched"].into_iter().any(|table| self.facts.has(table, &origin)))
            .then_some(origin)
    }

    fn own_records(&self, origin: &str, name: &str) -> Rrsets<'f> {
        self.view.map_or_else(Rrsets::new, |view| rrsets(self.facts, "record", &format!("{origin}@{view}."), name))
    }

    fn in_zone(&mut self, origin: &str, name: &str) -> Option<&'static str> {
        let is_secondary = self.facts.has("secondary", origin) || self.facts.has("fetched", origin);
        self.is_observed |= is_secondary;
        let records = match is_secondary {
            true if !self.facts.has("fetched", origin) || self.facts.has("zone", origin) => return None,
            true => rrsets(self.facts, "fetched", origin, name),
            false => compose(rrsets(self.facts, "record", origin, name), self.own_records(origin, name)),
        };
        let cause = if self.own_records(origin, name).is_empty() { "zone" } else { "view" };
        let is_device = records.is_empty() && self.is_device_name(name);
        match self.rtype {
            "SOA" => self.answer(cause, [""]),
            _ if records.contains_key("CNAME") => self.follow("CNAME", records["CNAME"][0], true),
            _ if is_device => self.answer("device name", (self.rtype == "A").then_some(Lease::ADDRESS)),
            _ if records.is_empty() => self.fail(cause, "NXDOMAIN"),
            _ if records.keys().all(|rtype| *rtype == "CHECK") => None,
            "A" if is_secondary && !records.contains_key("A") && records.contains_key("ALIAS") => None,
            "A" if !is_secondary => {
                let (_, addresses) = self.addresses(origin, name, self.view.is_some())?;
                self.answer(cause, addresses)
            }
            "MX" => {
                let all = records.get("MX").cloned().unwrap_or_default();
                let ranks = all.iter().map(|mx| self.addresses(origin, mx.split(' ').nth(1)?, self.view.is_some()));
                let ranks = ranks.collect::<Option<Vec<_>>>()?;
                if ranks.iter().any(|(is_dead, _)| *is_dead) && ranks.iter().any(|(_, found)| found.is_empty()) {
                    return None;
                }
                let alive =
                    Vec::from_iter(all.iter().zip(&ranks).filter(|(_, (is_dead, _))| !is_dead).map(|(mx, _)| *mx));
                self.answer(
                    if self.view.is_some() { "MX in a view" } else { "MX" },
                    if alive.is_empty() { all } else { alive },
                )
            }
            rtype => self.answer(cause, records.get(rtype).into_iter().flatten()),
        }
    }

    /// Whether a name has no working address, and the addresses that it is answered with.
    fn addresses(&mut self, origin: &str, name: &str, is_in_view: bool) -> Option<(bool, Vec<&'f str>)> {
        let own = if is_in_view { self.own_records(origin, name) } else { Rrsets::new() };
        let records = compose(rrsets(self.facts, "record", origin, name), own);
        let of = |rtype| records.get(rtype).cloned().unwrap_or_default();
        let (mut is_dead, mut primary, checks) = (false, of("A"), of("CHECK"));
        if let Some(target) = of("ALIAS").iter().chain(&of("CNAME")).next().filter(|_| primary.is_empty()) {
            self.causes.push("alias");
            self.is_observed = true;
            (is_dead, primary) = match *target {
                _ if of("ALIAS").len() > 1 => return None,
                "cdn.public.net." => (false, self.upstream(target, "A")),
                _ if is_below(target, origin) && *target != name => {
                    self.addresses(origin, target, is_in_view && of("ALIAS").is_empty())?
                }
                _ => return None,
            };
        }
        if checks.is_empty() || of("A").is_empty() && of("ALIAS").is_empty() {
            return Some((is_dead, primary));
        }
        self.causes.push("health check");
        self.is_observed = true;
        let probes = Vec::from_iter(checks.iter().filter(|check| check.starts_with("tcp")));
        let backup = probes.iter().find_map(|probe| probe.split(' ').find_map(|word| word.strip_prefix("backup=")));
        let rank = |(address, is_backup): (&'f str, bool)| {
            let is_down =
                !probes.is_empty() && self.around.outside.dead.contains(&address.parse().expect("an address"));
            match (checks.contains(&format!("maintenance={address}").as_str()), is_down) {
                (false, false) => (u8::from(is_backup), address),
                (false, true) => (3 - u8::from(is_backup), address),
                (true, _) => (4 + u8::from(is_backup), address),
            }
        };
        let ranked = Vec::from_iter(primary.iter().map(|it| (*it, false)).chain(backup.map(|it| (it, true))).map(rank));
        let best = ranked.iter().map(|(rank, _)| *rank).min();
        let answered = ranked.into_iter().filter(|(rank, _)| Some(*rank) == best).map(|(_, address)| address);
        (probes.len() < 2).then(|| (best.is_none_or(|best| best >= 2), answered.collect()))
    }

    fn local(&self, name: &str) -> Rrsets<'f> {
        let own = self.view.map_or_else(Rrsets::new, |view| rrsets(self.facts, "local", view, name));
        compose(rrsets(self.facts, "local", "", name), own)
    }

    /// The names of the leased device, the given one first.
    fn device_names(&mut self) -> Vec<String> {
        self.is_observed |= self.around.lease != Lease::None;
        let Some(domain) = self.setting("devices.domain") else { return Vec::new() };
        if self.around.lease == Lease::Expired {
            self.causes.push("expired lease");
        }
        let is_answered = self.around.lease == Lease::Valid && !self.facts.has("signed", domain) && self.may_resolve();
        let is_routed = self.zone_of(domain).is_none()
            && self.facts.within("setting", "resolver.routes").any(|it| it.value.starts_with(domain));
        let announced = (!is_routed).then_some("tv");
        let hosts = self.device().into_iter().chain(announced).filter(|_| is_answered);
        hosts.map(|host| format!("{host}.{domain}")).collect()
    }

    fn is_device_name(&mut self, name: &str) -> bool {
        ["tv.", "dev"].iter().any(|host| name.starts_with(host)) && self.device_names().iter().any(|it| it == name)
    }

    /// The given name of the leased device.
    fn device(&self) -> Option<&'f str> {
        self.facts.table("device").find(|it| it.value == Lease::MAC).map(|it| &*it.scope)
    }

    /// An address points to the first name that has it.
    fn pointer(&mut self, address: &str) -> Option<&'static str> {
        let written = self.facts.table("local").filter_map(|it| it.key.strip_suffix(" A"));
        let mut names =
            Vec::from_iter(written.filter(|name| self.local(name).get("A").is_some_and(|it| it.contains(&address))));
        names.sort_by_key(|name| Vec::from_iter(name.rsplit('.')));
        let mut names = Vec::from_iter(names.into_iter().map(str::to_owned));
        if address == Lease::ADDRESS {
            let given = self.device_names();
            names.extend(given.into_iter().filter(|name| !self.local(name).contains_key("A")));
        }
        let cause = if self.view.is_some() { "PTR in a view" } else { "PTR" };
        match names.first() {
            Some(name) if self.zone_of(name).is_some() && address != Lease::ADDRESS => None,
            Some(name) => self.answer(cause, [name]),
            None => self.fail(cause, "NXDOMAIN"),
        }
    }

    fn upstream(&self, name: &str, rtype: &str) -> Vec<&'f str> {
        let fields = self.around.outside.records.iter().map(|record| Vec::from_iter(record.splitn(4, ' ')));
        fields.filter(|it| it[0] == name && (rtype.is_empty() || it[2] == rtype)).map(|it| it[3]).collect()
    }

    fn forward(&mut self, name: &str, may_block: bool) -> Option<&'static str> {
        let domains = self.facts.table("domain").filter(|it| it.scope.is_empty() || Some(&*it.scope) == self.view);
        let closest = domains.filter(|it| is_below(name, &it.key)).max_by_key(|it| (it.key.len(), it.scope.len()));
        if closest.is_some_and(|it| it.value == "local-only") {
            return self.fail("local-only domain", "NXDOMAIN");
        }
        let effect = if may_block { self.policy(name.trim_end_matches('.'))? } else { "allow" };
        if effect == "block" {
            if self.causes.last() == Some(&"upstream's CNAME") {
                self.records.pop();
            }
            return self
                .fail("blocked", if self.setting("resolver.blocked").is_some() { "NOERROR" } else { "NXDOMAIN" });
        }
        if let [target] = self.upstream(name, "CNAME")[..] {
            return self.follow("upstream's CNAME", target, effect != "allow");
        }
        let translate = |address: &str| {
            Ipv6Addr::from(0x64_ff9b << 96 | u128::from(address.parse::<Ipv4Addr>().expect("an address").to_bits()))
        };
        match self.rtype {
            "PTR" => self.fail("reverse name of DNS64", "NXDOMAIN"),
            "AAAA" if self.setting("resolver.no-ipv6").is_some() => self.answer("no IPv6", [""; 0]),
            _ if self.upstream(name, "").is_empty() => self.fail("upstream", "NXDOMAIN"),
            "AAAA" if self.setting("resolver.dns64").is_some() => {
                self.answer("DNS64", self.upstream(name, "A").into_iter().map(translate))
            }
            rtype => self.answer("upstream", self.upstream(name, rtype)),
        }
    }

    /// `block`, `allow`, or nothing: the rules of the device, of its group and for all, and then the lists in the same order.
    fn policy(&mut self, name: &str) -> Option<&'f str> {
        let (facts, is_leased) = (self.facts, self.client == Lease::ADDRESS && self.around.lease != Lease::None);
        if is_leased && self.around.lease == Lease::Expired {
            return None;
        }
        // Groups and rules keep a device that has lost its name.
        let device = is_leased.then(|| self.device().unwrap_or(Lease::MAC));
        self.is_observed |= device.is_some() || name.starts_with("ads");
        let is_device = |client: &str| Some(client) == device || is_leased && client == Lease::MAC;
        let members = facts.table("member").filter(|it| is_device(&it.value) || contains(&it.value, self.client));
        let group = members.min_by_key(|it| (!is_device(&it.value), it.value.contains('/'))).map(|it| &*it.scope);
        if facts.has("pause", "") || group.is_some_and(|group| facts.has("pause", group)) {
            return Some("");
        }
        let rule = |table, scope| {
            let matching = facts.within(table, scope).filter(|it| is_below(name, &it.key));
            matching.max_by_key(|it| (it.key.len(), it.value == "block")).map(|it| &*it.value)
        };
        let list = |group: Option<&str>| {
            let applies = |list: &&str| {
                let groups = facts.values("list", list, "group");
                facts.values("list", list, "disabled").is_empty()
                    && group.map_or(groups.is_empty(), |it| groups.contains(&it))
            };
            let has_name = |list: &str| {
                !facts.values("fetched", &format!("{list}.list."), &format!("{name}.{list}.list. CNAME")).is_empty()
            };
            facts.table("list").map(|it| &*it.scope).filter(applies).any(has_name).then_some("block")
        };
        let is_exempt = group.is_some_and(|group| !facts.values("group", group, "exempt").is_empty());
        let effects = [
            rule("device-rule", device.unwrap_or(self.client)),
            rule("device-rule", Lease::MAC).filter(|_| is_leased),
            group.and_then(|group| rule("rule", group)),
            rule("rule", "").filter(|_| !is_exempt),
            group.and_then(|group| list(Some(group))),
            list(None).filter(|_| !is_exempt),
        ];
        Some(effects.into_iter().flatten().next().unwrap_or(""))
    }
}
