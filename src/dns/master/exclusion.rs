//! The comments by which a main file excludes records of its included files: `; grapevine excludes: OWNER TYPE RDATA`.
//!
//! A shared file is never written. If a zone loses one of its records, the zone's main file gets such a comment, so the zone still
//! follows the rest of the shared file. Without RDATA, the comment excludes the whole RRset, whatever its records become.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{parse_rdata, rdata_to_text};
use crate::zone::{Name, RecordKey, RecordType};

/// The beginning of the comment.
pub(super) const EXCLUDES: &str = "; grapevine excludes: ";

/// The excluded records of a main file, each with the position of its line.
pub(super) type Exclusions = BTreeMap<String, Range<usize>>;

/// An RRset as the comment names it.
pub(super) fn rrset_text(owner: &Name, rtype: RecordType) -> String {
    format!("{owner} {rtype}")
}

/// A record as the comment names it.
pub(super) fn record_text(owner: &Name, rtype: RecordType, rdata: &[u8]) -> String {
    format!("{owner} {rtype} {}", if rdata.is_empty() { r"\# 0".to_owned() } else { rdata_to_text(rtype, rdata) })
}

/// Whether an RRset, or one of its records, is excluded.
pub(super) fn concerns(exclusions: &Exclusions, owner: &Name, rtype: RecordType) -> bool {
    let rrset = rrset_text(owner, rtype);
    let next = exclusions.range(rrset.clone()..).next().and_then(|(text, _)| text.strip_prefix(&rrset));
    next.is_some_and(|rdata| rdata.is_empty() || rdata.starts_with(' '))
}

/// The record that a comment in a file of this zone names.
pub(super) fn excluded_record(text: &str, origin: &Name) -> Option<RecordKey> {
    let mut words = text.splitn(3, ' ');
    let (owner, rtype) = (words.next()?.parse::<Name>().ok()?, words.next()?.parse().ok()?);
    let rdata = parse_rdata(rtype, words.next()?, &Name::root()).ok()?;
    let owner = owner.in_view(origin.view().as_ref()).ok()?;
    (owner.is_at_or_below(origin) && rtype != RecordType::SOA).then_some(RecordKey { owner, rtype, rdata })
}

/// Finds the comments in a text.
pub(super) fn exclusions(text: &[u8]) -> Exclusions {
    let (mut found, mut start) = (Exclusions::new(), 0);
    for line in text.split_inclusive(|&byte| byte == b'\n') {
        if let Some(record) = line.strip_prefix(EXCLUDES.as_bytes()) {
            found.insert(String::from_utf8_lossy(record.trim_ascii()).into_owned(), start..start + line.len());
        }
        start += line.len();
    }
    found
}
