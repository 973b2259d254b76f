//! A whole zone: one signed version after another is sent to any nodes.
//!
//! The signatures are not valid, but they cover the SOA record, which makes it a whole zone. A node must serve exactly
//! a version that was sent, and in the end all must serve the best acknowledged version.

use std::collections::BTreeMap;
use std::time::Duration;

use grapevine_dns::zone::{Rdata, Record, RecordType, Zone};
use grapevine_node::node::{Command, Ticket};
use grapevine_replication::{Replica, WholeSource};
use rand::RngExt;

use crate::oracle::origin;
use crate::script::Run;
use crate::workload::{a_record, content};

/// The zone.
const SIGNED: &str = "signed.example.";
/// The serial of the first version.
const FIRST_SERIAL: u32 = 100;
/// How often the last version is sent, in case disks or nodes fail at that moment.
const ATTEMPTS: usize = 5;

/// One version that was sent.
struct Pushed {
    zone: Zone,
    acknowledged: bool,
}

/// Every version that was sent.
#[derive(Default)]
pub struct Versions {
    pushed: Vec<Pushed>,
    by_ticket: BTreeMap<Ticket, usize>,
}

impl Versions {
    fn latest_serial(&self) -> Option<u32> {
        self.pushed.iter().map(|version| version.zone.soa().serial).max()
    }

    /// A client gets the result, if it had sent a version.
    pub fn done(&mut self, ticket: Ticket, accepted: bool) {
        if let Some(index) = self.by_ticket.remove(&ticket) {
            self.pushed[index].acknowledged |= accepted;
        }
    }

    /// The error in a zone that a node serves.
    pub fn wrong(&self, zone: &Zone) -> Option<String> {
        let is_pushed = || self.pushed.iter().any(|version| version.zone.soa() == zone.soa() && version.zone == *zone);
        let serial = zone.soa().serial;
        (*zone.origin() == origin(SIGNED) && !is_pushed())
            .then(|| format!("{SIGNED} is served at serial {serial} with a content that nobody pushed"))
    }

    /// The error in the version that all nodes serve in the end.
    pub fn wrong_at_rest(&self, served: Option<&Zone>) -> Option<String> {
        let rank = |zone: &Zone| (zone.soa().serial, zone.signed_since());
        let best =
            self.pushed.iter().filter(|version| version.acknowledged).map(|version| rank(&version.zone)).max()?;
        let served = served.map(rank);
        (served < Some(best)).then(|| format!("{SIGNED}: {best:?} was acknowledged, and {served:?} is served"))
    }

    /// Whether replaced versions are still listed.
    pub fn is_contested(replica: &Replica) -> bool {
        let origin = origin(SIGNED);
        let members = replica.metazone().of(&origin);
        members.filter(|member| replica.get(member.incarnation).is_some()).count() > 1
    }
}

impl Run {
    /// Sends a version, mostly a newer one, to one node or to all at once.
    pub fn push_version(&mut self) {
        let rng = &mut self.world.rng;
        let latest = self.world.oracle.versions.latest_serial().unwrap_or(FIRST_SERIAL);
        let serial = latest + rng.random_range(0..4) - 1;
        let all = rng.random_bool(0.3);
        let zone = self.version(serial);
        let targets = if all { self.world.members() } else { vec![self.any()] };
        self.push_to(&targets, &zone);
    }

    /// Sends one more version to all nodes. After disks were lost or restored, nodes may have served versions that the
    /// others do not know, and continue with them until there is a newer one.
    pub fn push_last_version(&mut self) {
        let Some(latest) = self.world.oracle.versions.latest_serial() else { return };
        let zone = self.version(latest + 1);
        for _ in 0..ATTEMPTS {
            self.pass(Duration::from_secs(3));
            self.push_to(&self.world.members(), &zone);
            self.pass(Duration::from_secs(1));
            let is_accepted = |version: &Pushed| version.acknowledged && version.zone == zone;
            if self.world.oracle.versions.pushed.iter().any(is_accepted) {
                return;
            }
        }
    }

    fn version(&mut self, serial: u32) -> Zone {
        let (inception, number) = (self.world.rng.random_range(1..9_u32), self.world.rng.random_range(0..1000));
        let mut content = content(SIGNED, serial);
        let mut rdata = RecordType::SOA.0.to_be_bytes().to_vec();
        rdata.extend([13, 2, 0, 0, 14, 16, 255, 255, 255, 255]);
        rdata.extend(inception.to_be_bytes());
        rdata.extend([0, 1]);
        rdata.extend(origin(SIGNED).as_wire());
        let rdata = Rdata::new([rdata, vec![0; 64]].concat());
        content.add(Record { owner: origin(SIGNED), rtype: RecordType::RRSIG, ttl: 3600, rdata });
        content.add(a_record(&origin(SIGNED), &format!("v{number}"), number));
        content.into()
    }

    fn push_to(&mut self, targets: &[usize], zone: &Zone) {
        let versions = &mut self.world.oracle.versions;
        let pushed = versions.pushed.len();
        versions.pushed.push(Pushed { zone: zone.clone(), acknowledged: false });
        for &index in targets.iter() {
            if self.world.machines[index].is_up() {
                let (ticket, source) = self.ticket();
                // A secondary of a signed zone is a whole zone in two ways.
                let from = if self.world.rng.random() { WholeSource::Signer } else { WholeSource::Primary };
                self.world.oracle.versions.by_ticket.insert(ticket, pushed);
                self.world.command(
                    index,
                    ticket,
                    Command::Replace { content: Box::new(zone.clone()), from, dry_run: false, wait: None, source },
                );
            }
        }
    }
}
