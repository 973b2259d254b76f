//! The texts of keys and invitations, and the secrets that all nodes derive from a key.

use grapevine_dns::codec::golden::Golden;

use super::{keyring, secrets};
use crate::gossip::invitation::read_token;
use crate::gossip::key::Keyring;

#[test]
fn the_golden_secrets_of_a_cluster() {
    let mut golden = Golden::sent("secrets");
    let secrets = secrets("home", &[1]);
    golden.bytes("the id of a key", &secrets.sealing().id.0);
    golden.bytes("the key of streams", &secrets.sealing().psk);
    golden.bytes("the root of cookies", &secrets.cookie_roots()[0]);
    golden.check();
    let mut golden = Golden::lasting("secrets");
    golden.bytes("the root of sealed settings", &secrets.setting_roots()[0]);
    golden.check();
}

#[test]
fn the_golden_key_file_and_invitation() {
    let mut golden = Golden::lasting("keys");
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("cluster.key");
    Keyring::save_new(&path, &keyring(&[1]).keys()[0]).unwrap();
    let new = std::fs::read_to_string(&path).unwrap();
    for (what, text, keys) in [("a new key", new, &[1][..]), ("two keys", keyring(&[1, 2]).to_text(), &[1, 2])] {
        std::fs::write(&path, &text).unwrap();
        assert_eq!(Keyring::load(&path).unwrap().keyring, keyring(keys), "{what}");
        golden.text(what, &text.escape_default().to_string());
    }
    let invitation = secrets("home.example", &[1])
        .invite(&keyring(&[1]), std::time::Duration::ZERO, &[], &[], Default::default(), Default::default())
        .unwrap();
    golden.readable("an invitation", invitation.as_bytes(), |token| {
        let (cluster, _) = read_token(std::str::from_utf8(token).unwrap()).unwrap();
        cluster.as_bytes().to_vec()
    });
    golden.check();
}

#[test]
fn the_golden_request_with_datagrams() {
    let mut golden = Golden::sent("tunnel");
    golden.bytes("a request with datagrams", &crate::gossip::tunnel::request(&[b"one", b"two"]));
    golden.check();
}
