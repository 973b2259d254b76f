//! URLs of private lists in the policy zone: the redacted URL, then the full one, encrypted with the cluster key.
//!
//! ```text
//! paid.rpz-list TXT "https://ann:...@lists.example.net/ads.txt sealed:q83vEjRWeJA"
//! ```

use super::sealer::KeySealer;
use super::secret_url::{HIDDEN, HIDDEN_IN_RECORDS, SEAL_MARK, is_sealed_url, without_credentials};
use crate::blocking::is_list_record;
use crate::zone::{Change, Rdata, Record, RecordKey, RecordType, Zone, rdata};

/// The prefix of the URL in the plaintext. Without it, an editor of the policy zone could pass off an encrypted TSIG
/// key as a URL and have it sent somewhere.
const PURPOSE: &str = "list ";

/// The URL of a list cannot be decrypted.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("its URL is sealed with a key that this cluster does not have")]
pub struct LockedUrl {
    /// The name of the list.
    pub list: String,
}

impl KeySealer {
    /// The URL in a string of the policy zone. `None` if no root key decrypts it.
    pub fn open_url(&self, text: &str) -> Option<String> {
        match text.split_once(SEAL_MARK) {
            None => Some(text.to_owned()),
            Some((_, sealed)) => Some(self.open_text(sealed)?.strip_prefix(PURPOSE)?.to_owned()),
        }
    }

    /// The encrypted form of a URL with a secret. `None` if it has none.
    pub fn seal_url(&self, url: &str) -> Option<String> {
        let shown = without_credentials(url);
        let in_record = shown.replace(HIDDEN, HIDDEN_IN_RECORDS);
        let seal = || Some(format!("{in_record}{SEAL_MARK}{}", self.seal_text(&format!("{PURPOSE}{url}"))?));
        (shown != url && !is_sealed_url(url)).then(seal).flatten()
    }

    /// The record of a private list with its URL encrypted with the newest root key. `None` if it is another kind of
    /// record, or already encrypted with it.
    pub fn sealed_list(&self, record: &RecordKey) -> Option<RecordKey> {
        if record.rtype != RecordType::TXT || !is_list_record(&record.owner) {
            return None;
        }
        let text = rdata::joined_strings(record.rdata.as_wire())?;
        let sealed = self.seal_url(&self.open_url(&text)?).filter(|sealed| *sealed != text)?;
        Some(RecordKey { rdata: rdata::txt(&[sealed]), ..record.clone() })
    }

    /// The changes that encrypt all URLs in the policy zone, and re-encrypt those under a former root key. With
    /// `again_only`, plaintext URLs stay unchanged.
    pub fn seal_lists(&self, policy_zone: &Zone, again_only: bool) -> Vec<Change> {
        let mut changes = Vec::new();
        for node in policy_zone.iter() {
            let Some(texts) = node.get(RecordType::TXT) else { continue };
            for wire in texts.rdatas() {
                let old = RecordKey { owner: node.name(), rtype: RecordType::TXT, rdata: Rdata::new(wire) };
                let Some(new) = self.sealed_list(&old) else { continue };
                if !again_only || rdata::joined_strings(wire).is_some_and(|text| is_sealed_url(&text)) {
                    let RecordKey { owner, rtype, rdata } = new;
                    changes.extend([Change::Remove(old), Change::Add(Record { owner, rtype, ttl: texts.ttl, rdata })]);
                }
            }
        }
        changes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encryption::{shown_url, without_secrets};
    use crate::zone::Name;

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
        let sealed = old.sealed_list(&plain).expect("it has a password");
        assert!(text(&sealed).starts_with("https://ann:...@lists.example.net/") && !text(&sealed).contains("secret"));
        assert_eq!((old.open_url(&text(&sealed)), old.sealed_list(&sealed)), (Some(url.clone()), None));
        let again = both.sealed_list(&sealed).expect("the key has changed");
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
            assert_eq!(sealer.sealed_list(&record(owner, text)), None, "{owner} {text}");
        }
    }

    #[test]
    fn no_other_sealed_text_is_opened_as_a_url() {
        let sealer = KeySealer::new(vec![[1; 32]]);
        let key = sealer.seal_text("acme. hmac-sha256 c2VjcmV0IHNlY3JldA==").expect("a root");
        assert_eq!(sealer.open_url(&format!("https://lists.example.net/{SEAL_MARK}{key}")), None);
    }
}
