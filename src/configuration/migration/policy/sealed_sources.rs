//! The URLs of private lists in records of `rpz`. They are encrypted until the records are converted.

use std::sync::LazyLock;

use grapevine_dns::zone::{Change, Name, Rdata, Record, RecordKey, RecordType, Zone, rdata};

use crate::encryption::{KeySealer, is_sealed_url, without_credentials, without_secrets};
use crate::policy::policy_zone;

fn is_source(owner: &Name) -> bool {
    static SOURCES: LazyLock<Name> = LazyLock::new(|| "rpz-list.rpz.".parse().expect("a name"));
    owner.is_at_or_below(&SOURCES) && *owner != *SOURCES
}

/// The record of a private list with its URL encrypted with the newest root key. `None` if it is another kind of
/// record, or already encrypted with it.
fn sealed_list(sealer: &KeySealer, record: &RecordKey) -> Option<RecordKey> {
    if record.rtype != RecordType::TXT || !is_source(&record.owner) {
        return None;
    }
    let text = rdata::joined_strings(record.rdata.as_wire())?;
    let sealed = sealer.seal_url(&sealer.open_url(&text)?).filter(|sealed| *sealed != text)?;
    Some(RecordKey { rdata: rdata::txt(&[sealed]), ..record.clone() })
}

/// The changes that encrypt all URLs in the policy zone, and re-encrypt those under a former root key. With
/// `again_only`, plaintext URLs stay unchanged.
pub fn seal_lists(sealer: &KeySealer, policy_zone: &Zone, again_only: bool) -> Vec<Change> {
    let mut changes = Vec::new();
    for node in policy_zone.iter() {
        let Some(texts) = node.get(RecordType::TXT) else { continue };
        for wire in texts.rdatas() {
            let old = RecordKey { owner: node.name(), rtype: RecordType::TXT, rdata: Rdata::new(wire) };
            let Some(new) = sealed_list(sealer, &old) else { continue };
            if !again_only || rdata::joined_strings(wire).is_some_and(|text| is_sealed_url(&text)) {
                let RecordKey { owner, rtype, rdata } = new;
                changes.extend([Change::Remove(old), Change::Add(Record { owner, rtype, ttl: texts.ttl, rdata })]);
            }
        }
    }
    changes
}

/// The record of a list without the secrets in its URL, as the history shows it. `None` if it has no password or token, or
/// if they are encrypted.
pub fn without_list_secret(record: &Record) -> Option<Record> {
    let is_list = record.rtype == RecordType::TXT && is_source(&record.owner);
    let text = is_list.then(|| rdata::joined_strings(record.rdata.as_wire()))?.filter(|text| !is_sealed_url(text))?;
    let shown = (without_credentials(&text) != text).then(|| without_secrets(&text).replace('…', "..."))?;
    Some(Record { rdata: rdata::txt(&[shown]), ..record.clone() })
}

/// The same for a version of a zone.
pub fn without_list_secrets(zone: Zone) -> Zone {
    if *zone.origin() != policy_zone() {
        return zone;
    }
    let replace = |record: Record| Some([Change::Remove(record.key()), Change::Add(without_list_secret(&record)?)]);
    let changes = Vec::from_iter(zone.to_content().records().filter_map(replace).flatten());
    if changes.is_empty() { zone } else { zone.preview(&changes) }
}

/// Whether a change adds a record with a URL that no cluster key decrypts.
pub fn has_locked_url(change: &Change, sealer: &KeySealer) -> bool {
    let Change::Add(record) = change else { return false };
    let text = rdata::joined_strings(record.rdata.as_wire()).filter(|_| record.rtype == RecordType::TXT);
    text.is_some_and(|text| sealer.open_url(&text).is_none())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encryption::{shown_url, without_secrets};

    fn record(owner: &str, text: &str) -> RecordKey {
        let wire = [&[text.len() as u8], text.as_bytes()].concat();
        RecordKey { owner: owner.parse::<Name>().expect("a name"), rtype: RecordType::TXT, rdata: Rdata::new(wire) }
    }

    fn text(record: &RecordKey) -> String {
        rdata::joined_strings(record.rdata.as_wire()).expect("a text")
    }

    #[test]
    fn the_url_of_a_private_list_is_read_only_with_the_key() {
        let url = format!("https://ann:secret@lists.example.net/?{}", "x".repeat(200));
        let plain = record("paid.rpz-list.rpz.", &url);
        let [old, both, new] = [vec![[1; 32]], vec![[2; 32], [1; 32]], vec![[2; 32]]].map(KeySealer::new);
        let sealed = sealed_list(&old, &plain).expect("it has a password");
        assert!(text(&sealed).starts_with("https://ann:...@lists.example.net/") && !text(&sealed).contains("secret"));
        assert_eq!((old.open_url(&text(&sealed)), sealed_list(&old, &sealed)), (Some(url.clone()), None));
        let again = sealed_list(&both, &sealed).expect("the key has changed");
        assert_eq!((new.open_url(&text(&again)), new.open_url(&text(&sealed))), (Some(url.clone()), None));
        assert_eq!(shown_url(&text(&again)), without_secrets(&url));
    }

    #[test]
    fn other_records_stay_as_they_are() {
        let sealer = KeySealer::new(vec![[1; 32]]);
        let url = "https://ann:secret@lists.example.net/";
        for (owner, text) in [
            ("ads.rpz-list.rpz.", "https://lists.example.net/"),
            ("ads.rpz-list.rpz.", "file://ns1/srv/ads"),
            ("ads.rpz-list.example.", url),
            ("www.rpz.", url),
        ] {
            assert_eq!(sealed_list(&sealer, &record(owner, text)), None, "{owner} {text}");
        }
    }
}
