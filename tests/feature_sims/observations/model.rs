//! The oracle for ALIAS and CHECK: the answers that follow from written records and the outside world, whatever their history.
//!
//! It shares no code with the program. The simulator and the model test with real nodes both use it.

use std::collections::BTreeSet;

use rand::RngExt;
use rand::rngs::StdRng;

pub(crate) const ORIGIN: &str = "shop.test.";
/// The names that are edited. Aliases only lead to later ones, so there are no loops.
pub(crate) const NAMES: [&str; 3] = ["a.shop.test.", "b.shop.test.", "c.shop.test."];
/// The only target outside the cluster.
pub(crate) const OUTSIDE: &str = "www.corp.example.";
pub(crate) const SERVERS: [&str; 4] = ["127.0.68.1", "127.0.68.2", "127.0.68.3", "127.0.68.4"];

/// The input of the answers.
#[derive(Debug)]
pub(crate) struct Model {
    /// The written records as `OWNER TTL IN TYPE DATA`, each RRset in its order.
    pub(crate) records: Vec<String>,
    /// The servers that are down.
    pub(crate) dead: BTreeSet<&'static str>,
    /// The address of [`OUTSIDE`].
    pub(crate) outside: &'static str,
}

/// The lines of a random `record batch`. Probes go to this port.
pub(crate) fn random_edit(rng: &mut StdRng, port: u16) -> String {
    let index = rng.random_range(0..NAMES.len());
    let (name, target) = (NAMES[index], *NAMES.get(index + rng.random_range(1..3)).unwrap_or(&OUTSIDE));
    let [one, other] = [(); 2].map(|()| SERVERS[rng.random_range(0..SERVERS.len())]);
    match rng.random_range(0..14) {
        0 | 1 => format!("add {name} A {one}\nadd {name} A {other}"),
        2 => format!("remove {name} A"),
        3 => format!("set {name} ALIAS {target}"),
        4 | 5 => format!("remove {name} A\nremove {name} CNAME\nset {name} ALIAS {target}"),
        6 => format!("remove {name} ALIAS\nremove {name} CNAME\nadd {name} A {one}"),
        7 => format!("remove {name}\nadd {name} CNAME {target}"),
        8 | 9 => format!("set {name} CHECK tcp:{port} interval=1s"),
        10 => format!("set {name} CHECK tcp:{port} interval=1s backup={one}"),
        11 => format!("add {name} CHECK maintenance={one}"),
        12 => format!("remove {name} CHECK"),
        _ => format!("remove {name}"),
    }
}

/// The first edit: each name is a mail exchanger, and has a check or an alias.
pub(crate) fn first_edit(port: u16) -> String {
    let ([a, b, c], [one, two, three, _], check) = (NAMES, SERVERS, format!("CHECK tcp:{port} interval=1s"));
    format!(
        "add @ MX 1 {a}\nadd @ MX 1 {b}\nadd @ MX 1 {c}\nadd {a} ALIAS {b}\nadd {b} A {one}\nadd {b} A {two}\n\
         add {b} {check}\nadd {c} ALIAS {OUTSIDE}\nadd {c} {check} backup={three}"
    )
}

impl Model {
    /// The records that clients get at the apex and at [`NAMES`], of the types A and MX, as `OWNER DATA`.
    pub(crate) fn answers(&self) -> BTreeSet<String> {
        let all = self.data(ORIGIN, "MX");
        let has_dead = all.iter().any(|mx| self.is_dead(&mx[2..]));
        let is_lost = |name| self.is_dead(name) || self.addresses(name).is_empty();
        let alive: Vec<&str> = all.iter().copied().filter(|mx| !has_dead || !is_lost(&mx[2..])).collect();
        let exchangers = if alive.is_empty() { all } else { alive }.into_iter().map(|mx| format!("{ORIGIN} {mx}"));
        let names = NAMES.into_iter().filter(|name| self.data(name, "CNAME").is_empty());
        let addresses = names.flat_map(|name| self.addresses(name).into_iter().map(move |it| format!("{name} {it}")));
        addresses.chain(exchangers).collect()
    }

    fn data(&self, name: &str, rtype: &str) -> Vec<&str> {
        let fields = self.records.iter().map(|record| record.splitn(5, ' ').collect::<Vec<_>>());
        fields.filter(|fields| fields[0] == name && fields[3] == rtype).map(|fields| fields[4]).collect()
    }

    /// The name whose addresses this one has.
    fn target(&self, name: &str) -> Option<&str> {
        let targets = [self.data(name, "CNAME"), self.data(name, "ALIAS")].concat();
        targets.first().copied().filter(|_| self.data(name, "A").is_empty())
    }

    /// A check applies only beside addresses or an alias.
    fn checks(&self, name: &str) -> Vec<&str> {
        let applies = ["A", "ALIAS"].iter().any(|rtype| !self.data(name, rtype).is_empty());
        if applies { self.data(name, "CHECK") } else { Vec::new() }
    }

    fn probe(&self, name: &str) -> Option<&str> {
        self.checks(name).into_iter().find(|check| check.starts_with("tcp"))
    }

    /// Each address of a name with its rank. The lowest rank is answered, and those below 2 work.
    fn ranked(&self, name: &str) -> Vec<(u8, &str)> {
        let primary = self.target(name).map_or_else(|| self.data(name, "A"), |target| self.addresses(target));
        let backup = self.probe(name).and_then(|probe| Some((probe.split_once("backup=")?.1, true)));
        let rank = |address: &str, is_backup: bool| {
            let is_out = self.checks(name).contains(&format!("maintenance={address}").as_str());
            match (is_out, self.probe(name).is_some() && self.dead.contains(address)) {
                (false, false) => u8::from(is_backup),
                (false, true) => 3 - u8::from(is_backup),
                (true, _) => 4 + u8::from(is_backup),
            }
        };
        primary
            .into_iter()
            .map(|it| (it, false))
            .chain(backup)
            .map(|(it, is_backup)| (rank(it, is_backup), it))
            .collect()
    }

    fn addresses(&self, name: &str) -> Vec<&str> {
        let ranked = if name == OUTSIDE { vec![(0, self.outside)] } else { self.ranked(name) };
        let best = ranked.iter().map(|(rank, _)| *rank).min();
        ranked.into_iter().filter(|(rank, _)| Some(*rank) == best).map(|(_, address)| address).collect()
    }

    fn is_dead(&self, name: &str) -> bool {
        match self.checks(name).is_empty() {
            true => self.target(name).is_some_and(|target| self.is_dead(target)),
            false => self.ranked(name).iter().map(|(rank, _)| *rank).min().is_none_or(|best| best >= 2),
        }
    }
}
