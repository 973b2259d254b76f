//! Signs a zone with the tools of NLnet Labs or ISC, or as a cluster does it.

use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use grapevine_configuration::dnssec::{Algorithm, KeyUse, PlannedKey, Signer, SigningPlan, ZoneKey};
use grapevine_dns::master::record_to_text;
use grapevine_dns::zone::{Rdata, Record, RecordType, Zone, ZoneSet};

/// A way to sign a zone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Signing {
    /// Whether to use `dnssec-signzone` instead of `ldns-signzone`.
    isc: bool,
    /// The method of denial.
    pub(crate) denial: Denial,
}

/// How a signed zone proves that something does not exist.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Denial {
    /// Names (RFC 4034 §4).
    Nsec,
    /// Hashes of names (RFC 5155).
    Nsec3,
    /// NSEC3 that omits insecure delegations (RFC 5155 §6).
    OptOut,
}

/// The end of the signatures' validity. This test will not be used later than that.
const EXPIRY: &str = "20371231000000";
/// The salt of NSEC3. It is useless (RFC 9276 §3.1) but must be supported.
const SALT: &str = "ab01";

impl Signing {
    /// Every way.
    pub(crate) const ALL: [Signing; 6] = [
        Signing { isc: false, denial: Denial::Nsec },
        Signing { isc: false, denial: Denial::Nsec3 },
        Signing { isc: false, denial: Denial::OptOut },
        Signing { isc: true, denial: Denial::Nsec },
        Signing { isc: true, denial: Denial::Nsec3 },
        Signing { isc: true, denial: Denial::OptOut },
    ];

    /// How the zones of this seed are signed, if it is with a tool. Every second set is.
    pub(crate) fn of_seed(seed: u64) -> Option<Signing> {
        let denial = [Denial::Nsec, Denial::Nsec3, Denial::OptOut][(seed / 4 % 3) as usize];
        seed.is_multiple_of(2).then_some(Signing { isc: seed.is_multiple_of(4), denial })
    }

    /// The signed master file.
    pub(crate) fn sign(self, origin: &str, text: &str) -> String {
        let directory = tempfile::Builder::new().prefix("grapevine-sign-").tempdir().expect("a directory");
        self.sign_in(directory.path(), origin, text)
    }

    /// Like [`Signing::sign`]. The key stays in the directory.
    pub(crate) fn sign_in(self, directory: &Path, origin: &str, text: &str) -> String {
        fs::write(directory.join("zone"), text).expect("the directory is writable");
        if self.isc {
            let key = run(directory, "dnssec-keygen", &["-q", "-a", "ECDSAP256SHA256", "-f", "KSK", &dotted(origin)]);
            let mut arguments = vec!["-q", "-z", "-P", "-O", "full", "-e", EXPIRY, "-S", "-o", origin, "-f", "signed"];
            match self.denial {
                Denial::Nsec => {}
                Denial::Nsec3 => arguments.extend(["-3", SALT, "-H", "1"]),
                Denial::OptOut => arguments.extend(["-3", SALT, "-H", "1", "-A"]),
            }
            arguments.extend(["zone", key.trim()]);
            run(directory, "dnssec-signzone", &arguments);
        } else {
            let key = run(directory, "ldns-keygen", &["-a", "ECDSAP256SHA256", "-k", origin]);
            let mut arguments = vec!["-e", EXPIRY, "-o", origin, "-f", "signed"];
            match self.denial {
                Denial::Nsec => {}
                Denial::Nsec3 => arguments.extend(["-n", "-s", SALT, "-t", "1"]),
                Denial::OptOut => arguments.extend(["-n", "-s", SALT, "-t", "1", "-p"]),
            }
            arguments.extend(["zone", key.trim()]);
            run(directory, "ldns-signzone", &arguments);
        }
        fs::read_to_string(directory.join("signed")).expect("the zone was signed")
    }
}

/// How the cluster denies names in the zones of this seed, if it signs them. Every fourth set is signed so.
pub(crate) fn by_cluster(seed: u64) -> Option<grapevine_configuration::dnssec::Denial> {
    use grapevine_configuration::dnssec::Denial;
    (seed % 4 == 1).then_some([Denial::Nsec, Denial::Nsec3][(seed / 4 % 2) as usize])
}

/// Signs a zone as a cluster does. Returns it as it is served, and as a master file with the signatures, which another program
/// has verified.
pub(crate) fn sign_here(zone: Arc<Zone>, denial: grapevine_configuration::dnssec::Denial) -> (Arc<Zone>, String) {
    let origin = zone.origin().clone();
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock").as_secs() as u32;
    let key = ZoneKey::new(Algorithm::Ecdsa, &[1; 32], true).expect("a key");
    let desk = Signer::default();
    let keys = vec![PlannedKey { is_for: KeyUse::Current, key }];
    desk.set_plans(vec![SigningPlan::new(origin.clone(), now_s, keys, denial)]);
    let signed_zones = desk.signed_zones(&Arc::new(ZoneSet::new([zone])));
    let signed_zone = Arc::clone(signed_zones.get(&origin).expect("it is served"));
    let mut text = String::new();
    for entry in signed_zone.iter() {
        for rrset in entry.rrsets() {
            let signatures = signed_zone.made_signatures(entry, rrset);
            let own = rrset.rdatas().map(|rdata| (rrset.rtype, rdata));
            for (rtype, rdata) in own.chain(signatures.iter().map(|rdata| (RecordType::RRSIG, &rdata[..]))) {
                let record = Record { owner: entry.name(), rtype, ttl: rrset.ttl, rdata: Rdata::new(rdata) };
                writeln!(text, "{}", record_to_text(&record)).expect("a String takes all");
            }
        }
    }
    let directory = tempfile::Builder::new().prefix("grapevine-sign-").tempdir().expect("a directory");
    fs::write(directory.path().join("signed"), &text).expect("the directory is writable");
    run(directory.path(), "dnssec-verify", &["-q", "-z", "-o", &origin.to_string(), "signed"]);
    (signed_zone, text)
}

/// An origin with its final dot.
fn dotted(origin: &str) -> String {
    format!("{origin}.")
}

/// Runs a program and returns what it prints.
pub(crate) fn run(directory: &Path, program: &str, arguments: &[&str]) -> String {
    let output = Command::new(crate::stock::program(program)).args(arguments).current_dir(directory).output();
    let output = output.unwrap_or_else(|error| panic!("{program}: {error}"));
    let complaint = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{program} {arguments:?}: {complaint}");
    String::from_utf8(output.stdout).expect("names of keys are text")
}
