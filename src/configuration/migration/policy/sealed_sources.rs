//! The URLs of private lists in records of `rpz`. They are encrypted until the records are converted.

use grapevine_dns::zone::{Change, NameEntry, Record, RecordKey, RecordType, Zone, is_wire_at_or_below, rdata};

use crate::encryption::{HIDDEN, HIDDEN_IN_RECORDS, KeySealer, is_sealed_url, without_credentials, without_secrets};
use crate::policy::policy_zone;
use crate::tables::Tables;

fn is_source(owner: &[u8]) -> bool {
    const SOURCES: &[u8] = b"\x08rpz-list\x03rpz\0";
    owner != SOURCES && is_wire_at_or_below(owner, SOURCES)
}

/// The records with the sources of lists.
fn sources(policy_zone: &Zone) -> impl Iterator<Item = Record> {
    let of_name = |it: NameEntry<'_>| Some(Vec::from_iter(it.get(RecordType::TXT)?.records(&it.name())));
    policy_zone.iter().filter(|it| is_source(it.owner())).filter_map(of_name).flatten()
}

/// The record of a private list with its URL encrypted with the newest root key. `None` if it is another kind of
/// record, or already encrypted with it.
fn sealed_list(sealer: &KeySealer, record: &RecordKey) -> Option<RecordKey> {
    if record.rtype != RecordType::TXT || !is_source(record.owner.as_wire()) {
        return None;
    }
    let text = rdata::joined_strings(record.rdata.as_wire())?;
    let sealed = sealer.seal_url(&sealer.open_url(&text)?).filter(|sealed| *sealed != text)?;
    Some(RecordKey { rdata: rdata::txt(&[sealed]), ..record.clone() })
}

/// The changes that encrypt all URLs in the policy zone, and re-encrypt those under a former root key. With
/// `again_only`, plaintext URLs stay unchanged.
pub fn seal_lists(sealer: &KeySealer, policy_zone: &Zone, again_only: bool) -> Vec<Change> {
    let is_sealed = |it: &Record| rdata::joined_strings(it.rdata.as_wire()).is_some_and(|text| is_sealed_url(&text));
    let replace = |old: Record| {
        Some([Change::Remove(old.key()), Change::Add(sealed_list(sealer, &old.key())?.with_ttl(old.ttl))])
    };
    sources(policy_zone).filter(|it| !again_only || is_sealed(it)).filter_map(replace).flatten().collect()
}

/// Encrypts the URLs that an undo or a rollback restores from the history, which can have them in plaintext.
pub fn seal_restored(changes: &mut [Change], tables: &Tables) {
    for change in changes {
        if let Change::Add(record) = change
            && let Some(sealed) = sealed_list(tables.context().sealer, &record.key())
        {
            record.rdata = sealed.rdata;
        }
    }
}

/// The record of a list without the secrets in its URL, as the history shows it. `None` if it has no password or token, or
/// if they are encrypted.
pub fn without_list_secret(record: &Record) -> Option<Record> {
    let is_list = record.rtype == RecordType::TXT && is_source(record.owner.as_wire());
    let text = is_list.then(|| rdata::joined_strings(record.rdata.as_wire()))?.filter(|text| !is_sealed_url(text))?;
    let shown =
        (without_credentials(&text) != text).then(|| without_secrets(&text).replace(HIDDEN, HIDDEN_IN_RECORDS))?;
    Some(Record { rdata: rdata::txt(&[shown]), ..record.clone() })
}

/// The same for a change.
pub fn without_secret_in(change: &Change) -> Change {
    let shown = match change {
        Change::Add(record) => without_list_secret(record).map(Change::Add),
        Change::Remove(key) => without_list_secret(&key.clone().with_ttl(0)).map(|it| Change::Remove(it.key())),
        _ => None,
    };
    shown.unwrap_or_else(|| change.clone())
}

/// The same for a version of a zone.
pub fn without_list_secrets(zone: Zone) -> Zone {
    if *zone.origin() != policy_zone() {
        return zone;
    }
    let replace = |record: Record| Some([Change::Remove(record.key()), Change::Add(without_list_secret(&record)?)]);
    let changes = Vec::from_iter(sources(&zone).filter_map(replace).flatten());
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
    use grapevine_dns::zone::{Name, Rdata};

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
