//! Golden tests for the stored form of keys and rules in the metazone.

use grapevine_dns::codec::golden::Golden;

use super::rule::AccessRule;
use super::tsig_key::TsigKey;
use crate::encryption::KeySealer;

#[test]
fn the_golden_texts_of_keys_and_rules() {
    let mut golden = Golden::lasting("access");
    let key = TsigKey::new("acme.", "hmac-sha256", "c2VjcmV0IHNlY3JldA==").expect("a key");
    let sealer = KeySealer::new(vec![[1; 32]]);
    let sealed = sealer.seal_text(&key.to_string()).expect("a root");
    assert_eq!(sealer.open_text(&sealed), Some(key.to_string()));
    golden.text("TsigKey", &key.to_string());
    golden.text("TsigKey, sealed", &sealed);
    let list = "https://ann:secret@lists.example.net/";
    golden.text("the URL of a list, sealed", &sealer.seal_url(list).expect("it has a password"));
    for text in [
        "acme. update corp.example. _acme-challenge.* TXT,A",
        "acme. update all *.dyn.example.",
        "acme. update all self",
        "192.0.2.0/24 transfer all",
        "192.0.2.1/32 notify corp.example.",
    ] {
        let rule: AccessRule = text.parse().expect("a rule");
        golden.text(&format!("AccessRule {text}"), &rule.to_string());
    }
    golden.check();
}
