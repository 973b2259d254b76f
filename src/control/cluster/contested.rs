//! Describes RRsets that several clients set to different values concurrently.

use grapevine_dns::master::{rdata_to_text, record_to_text};
use grapevine_dns::text::shell_word;
use grapevine_dns::zone::{Name, Record, RecordType};
use grapevine_node::inquiry::By;
use grapevine_replication::{LiveStatement, Rival, Standing, StatedRrset};
use serde::{Deserialize, Serialize};

use super::authorship::by;
use super::edit_index::EditIndex;
use crate::cluster::{BlamedRecord, ContestedReport, StatedValue};

/// A different value that another client set concurrently with an edit.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ContestedEdit {
    /// The name and the type, such as `www.corp.example. A`.
    pub rrset: String,
    /// The records of this edit.
    pub own: Vec<String>,
    /// The records that the other client set. Empty if it removed them all.
    pub other: Vec<String>,
    /// The other edit.
    pub by: By,
}

impl From<&Rival> for ContestedEdit {
    fn from(rival: &Rival) -> ContestedEdit {
        let Rival { own, other, made } = rival;
        ContestedEdit { rrset: rrset(own), own: lines(own), other: lines(other), by: by(made) }
    }
}

/// The name and the type of a statement.
fn rrset(statement: &StatedRrset) -> String {
    format!("{} {}", statement.owner, statement.rtype)
}

fn records(statement: &StatedRrset) -> impl Iterator<Item = Record> {
    let StatedRrset { owner, rtype, ttl, rdatas } = statement;
    rdatas.iter().map(|rdata| Record { owner: owner.clone(), rtype: *rtype, ttl: *ttl, rdata: rdata.clone() })
}

fn lines(statement: &StatedRrset) -> Vec<String> {
    records(statement).map(|record| record_to_text(&record)).collect()
}

/// The statement as if it were a record, to look up its edit.
pub fn standing(live: &LiveStatement) -> Standing {
    let StatedRrset { owner, rtype, ttl, rdatas } = &live.statement;
    let rdata = rdatas.first().cloned().unwrap_or_else(|| grapevine_dns::zone::Rdata::new([].as_slice()));
    let record = Record { owner: owner.clone(), rtype: *rtype, ttl: *ttl, rdata };
    Standing { record, served: true, stamps: live.stamps.clone(), made: live.made.clone() }
}

/// An RRset about which clients disagree. `served` has its current records.
pub fn contested_report(
    origin: &Name,
    statements: &[LiveStatement],
    served: &[Record],
    edits: &EditIndex,
) -> Option<ContestedReport> {
    let first = &statements.first()?.statement;
    let value = |live: &LiveStatement| {
        let BlamedRecord { edit, written_ms, .. } = edits.blame(&standing(live));
        let keep =
            settle(origin, &live.statement.owner, live.statement.rtype, &records(&live.statement).collect::<Vec<_>>());
        StatedValue { records: lines(&live.statement), written_ms, edit, keep }
    };
    Some(ContestedReport {
        rrset: rrset(first),
        served: served.iter().map(record_to_text).collect(),
        values: statements.iter().map(value).collect(),
        keep: settle(origin, &first.owner, first.rtype, served),
    })
}

/// The zone in a `record` command. After `--`, a name that begins with a hyphen is not read as an option.
pub fn zone_argument(origin: &Name, owner: &Name) -> String {
    let has_hyphen = [origin, owner].iter().any(|name| name.to_string().starts_with('-'));
    format!("{}{}", if has_hyphen { "-- " } else { "" }, shell_word(&origin.to_string()))
}

/// The command that sets an RRset to these records.
fn settle(origin: &Name, owner: &Name, rtype: RecordType, records: &[Record]) -> String {
    let data: Vec<String> = records.iter().map(|record| rdata_to_text(rtype, record.rdata.as_wire())).collect();
    let (zone, owner) = (zone_argument(origin, owner), owner.to_string());
    let Some(ttl) = records.first().map(|record| record.ttl) else {
        return format!("grapevine record remove {zone} {}", shell_word(&format!("{owner} {rtype}")));
    };
    let head = format!("grapevine record set {zone}");
    if data.len() > 1 && data.iter().all(|datum| !datum.contains(|c: char| c == '"' || c.is_whitespace())) {
        let data: Vec<String> = data.iter().map(|datum| shell_word(datum)).collect();
        return format!("{head} {} {ttl} {rtype} {}", shell_word(&owner), data.join(" "));
    }
    let lines: Vec<String> = data.iter().map(|datum| format!("{owner} {ttl} {rtype} {datum}")).collect();
    format!("{head} {}", shell_word(&lines.join("\n")))
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::Rdata;

    use super::*;

    #[test]
    fn each_value_comes_with_the_command_that_makes_it_the_only_one() {
        let name = |text: &str| text.parse::<Name>().expect("a name");
        let command = |owner: &str, rtype, rdatas: &[&[u8]]| {
            let record = |rdata: &&[u8]| Record { owner: name(owner), rtype, ttl: 60, rdata: Rdata::new(*rdata) };
            settle(&name("corp.example."), &name(owner), rtype, &rdatas.iter().map(record).collect::<Vec<_>>())
        };
        let (a, txt) = (RecordType::A, RecordType::TXT);
        for (made, expected) in [
            (command("-x.corp.example.", a, &[]), "remove -- corp.example. '-x.corp.example. A'"),
            (command("www.corp.example.", a, &[]), "remove corp.example. 'www.corp.example. A'"),
            (
                command("www.corp.example.", a, &[&[192, 0, 2, 1]]),
                "set corp.example. 'www.corp.example. 60 A 192.0.2.1'",
            ),
            (
                command("*.corp.example.", a, &[&[192, 0, 2, 1], &[192, 0, 2, 2]]),
                "set corp.example. '*.corp.example.' 60 A 192.0.2.1 192.0.2.2",
            ),
            (
                command("corp.example.", txt, &[b"\x03a b", b"\x01'"]),
                "set corp.example. 'corp.example. 60 TXT \"a b\"\ncorp.example. 60 TXT \"'\\''\"'",
            ),
        ] {
            assert_eq!(made, format!("grapevine record {expected}"));
        }
    }
}
