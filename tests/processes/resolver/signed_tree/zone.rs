//! Signs a zone with stock tools, and damages it.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use crate::support::harness::{installed, said};

pub(super) const HOUR: i64 = 3600;
pub(super) const DAY: i64 = 24 * HOUR;

/// The address of `www` in each zone, and the one that replaces it after signing.
pub(super) const ADDRESS: &str = "198.51.100.1";
const FORGED: &str = "203.0.113.66";

/// How a zone denies names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Denial {
    Nsec,
    Nsec3 { iterations: u16 },
    OptOut,
}

/// What is odd about a zone or its delegation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Flaw {
    None,
    Unsigned,
    WithoutDs,
    UnknownAlgorithm,
    UnknownDigest,
    WrongDs,
    RemovedDs,
    RemovedKeys,
    ChangedAddress,
    AddedAddress,
    RemovedAddress,
    RemovedName,
    RemovedDenials,
    StrippedAddress,
    StrippedDenials,
    StrippedZone,
    ForeignSigner,
}

/// A zone of a tree.
#[derive(Clone, Debug)]
pub(super) struct Zone {
    pub(super) origin: String,
    /// The zone that its aliases lead to.
    pub(super) neighbour: String,
    pub(super) algorithm: &'static str,
    /// The digest type of its DS record.
    pub(super) digest: u8,
    pub(super) denial: Denial,
    pub(super) flaw: Flaw,
    /// The inception and the expiration of its signatures, in seconds from now.
    pub(super) period: [i64; 2],
}

impl Zone {
    /// A good zone that was signed an hour ago.
    pub(super) fn new(origin: &str) -> Zone {
        Zone {
            origin: origin.to_owned(),
            neighbour: origin.to_owned(),
            algorithm: "ECDSAP256SHA256",
            digest: 2,
            denial: Denial::Nsec,
            flaw: Flaw::None,
            period: [-HOUR, 20 * DAY],
        }
    }

    pub(super) fn valid(self, from: i64, until: i64) -> Zone {
        Zone { period: [from, until], ..self }
    }

    pub(super) fn with(self, flaw: Flaw) -> Zone {
        Zone { flaw, ..self }
    }

    /// The name of its file.
    pub(super) fn file(&self) -> String {
        format!("zone.{}", self.origin)
    }

    /// Writes its file, with the records of its delegations. Returns its DS record, if the parent gets one.
    pub(super) fn write(&self, directory: &Path, delegations: &str, children: &[&Zone]) -> String {
        let tool = |line: &str| {
            let (program, arguments) = line.split_once(' ').expect("it has arguments");
            let mut command = Command::new(installed(program));
            let output = command.args(arguments.split_whitespace()).current_dir(directory).output().expect("it runs");
            assert!(output.status.success(), "{line}: {}", said(&output));
            String::from_utf8(output.stdout).expect("text").trim().to_owned()
        };
        let (Zone { origin, algorithm, digest, .. }, file) = (self, self.file());
        let mut content = format!("{}{delegations}", self.records());
        let write = |content: &str| fs::write(directory.join(&file), content).expect("the directory is ours");
        if self.flaw == Flaw::Unsigned {
            write(&content);
            return String::new();
        }
        let [ksk, zsk] =
            ["-k -b 1280", "-b 1024"].map(|kind| tool(&format!("ldns-keygen -a {algorithm} {kind} {origin}")));
        content
            .extend([&ksk, &zsk].map(|key| fs::read_to_string(directory.join(format!("{key}.key"))).expect("a key")));
        write(&content);
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("it is after 1970").as_secs() as i64;
        let [from, until] = self.period.map(|offset| tool(&format!("date -u -d @{} +%Y%m%d%H%M%S", now + offset)));
        let ldns = format!("ldns-signzone -i {from} -e {until} -f -");
        let signer = match self.denial {
            Denial::Nsec => ldns,
            Denial::Nsec3 { iterations } => format!("{ldns} -n -s c0ffee -t {iterations}"),
            // Unlike ldns, it leaves unsigned delegations out of the chain.
            Denial::OptOut => {
                format!("dnssec-signzone -q -n 1 -P -O full -s {from} -e {until} -f - -3 - -H 0 -A -o {origin}")
            }
        };
        write(&self.damaged(&tool(&format!("{signer} {file} {ksk} {zsk}")), children));
        let ds = tool(&format!("ldns-key2ds -n -{digest} {ksk}.key"));
        let [.., tag, algorithm, digest, hash] = Vec::from_iter(ds.split_whitespace())[..] else { panic!("{ds}") };
        match self.flaw {
            Flaw::WithoutDs => String::new(),
            Flaw::UnknownAlgorithm => format!("{origin} DS {tag} 200 {digest} {hash}\n"),
            Flaw::UnknownDigest => format!("{origin} DS {tag} {algorithm} 200 {hash}\n"),
            Flaw::WrongDs => format!("{origin} DS {tag} {algorithm} {digest} {}\n", "0".repeat(hash.len())),
            _ => format!("{origin} DS {tag} {algorithm} {digest} {hash}\n"),
        }
    }

    fn records(&self) -> String {
        let Zone { origin, neighbour, .. } = self;
        let head = format!("$ORIGIN {origin}\n$TTL 3600\n@ SOA ns.nic. h.nic. 1 600 600 6000 3600\n@ NS ns.nic.\n");
        if origin == "." {
            return format!("{head}ns.nic A 127.0.0.55\n");
        }
        format!(
            "{head}www A {ADDRESS}\nwww TXT text\nwww MX 1 Mail.Example.\nwww AFSDB 1 Afs.Example.\nwww KX 1 Kx.Example.\n\
             www SRV 1 1 1 Srv.Example.\nmail A {ADDRESS}\na.b.empty A {ADDRESS}\n*.wild A {ADDRESS}\nhost.wild TXT text\n\
             a.empty.wild TXT text\nalias CNAME www.{neighbour}\ndangling CNAME nope.{neighbour}\n\
             *.aliases CNAME x.wild.{neighbour}\nmoved DNAME {neighbour}\n"
        )
    }

    /// The signed zone, which has one record in each line, with its flaw and those of its delegations.
    fn damaged(&self, signed: &str, children: &[&Zone]) -> String {
        let origin = &self.origin;
        let damage = |line: &str| {
            let mut fields = Vec::from_iter(line.split_whitespace().take_while(|field| !field.starts_with(';')));
            let [owner, _, _, rtype, first, ..] = fields[..] else { return None };
            let is_signature = rtype == "RRSIG";
            let (rtype, name) = (if is_signature { first } else { rtype }, owner.trim_suffix(origin));
            if rtype == "DS" && children.iter().any(|child| child.origin == owner && child.flaw == Flaw::RemovedDs) {
                return None;
            }
            match (self.flaw, name, rtype, is_signature) {
                (Flaw::RemovedKeys, _, "DNSKEY", _)
                | (Flaw::RemovedAddress, "www.", "A", _)
                | (Flaw::RemovedName, "mail." | "host.wild." | "a.empty.wild.", ..)
                | (Flaw::RemovedDenials, _, "NSEC" | "NSEC3", _)
                | (Flaw::StrippedAddress, _, "A", true)
                | (Flaw::StrippedDenials, _, "NSEC" | "NSEC3", true)
                | (Flaw::StrippedZone, _, _, true) => return None,
                (Flaw::ChangedAddress, _, "A", false) => fields[4] = FORGED,
                (Flaw::ForeignSigner, _, "A", true) => fields[11] = "unsigned.",
                _ => {}
            }
            Some(fields.join(" ") + "\n")
        };
        let added = format!("nope.{origin} 3600 IN A {FORGED}\nwww.{origin} 3600 IN A {FORGED}\n");
        signed.lines().filter_map(damage).chain((self.flaw == Flaw::AddedAddress).then_some(added)).collect()
    }
}
