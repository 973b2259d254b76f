//! The URL of a private list as it is stored: redacted, and then in full, encrypted with the cluster key.
//!
//! ```text
//! https://ann:...@lists.example.net/ads.txt sealed:q83vEjRWeJA
//! ```

use super::sealer::KeySealer;
use super::secret_url::{HIDDEN, HIDDEN_IN_RECORDS, SEAL_MARK, is_sealed_url, without_credentials};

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
    /// The URL in a stored text. `None` if no root key decrypts it.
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
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_other_sealed_text_is_opened_as_a_url() {
        let sealer = KeySealer::new(vec![[1; 32]]);
        let key = sealer.seal_text("acme. hmac-sha256 c2VjcmV0IHNlY3JldA==").expect("a root");
        assert_eq!(sealer.open_url(&format!("https://lists.example.net/{SEAL_MARK}{key}")), None);
    }
}
