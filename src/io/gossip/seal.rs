//! Sealed datagrams: XChaCha20-Poly1305 with the cluster's key, for the cluster's name. Only the process that a
//! datagram is for accepts it, and only once.
//!
//! ```text
//! magic 1 | version 1 | key id 8 | nonce 24 | sealed: sender 8, receiver 8, counter 8, introduces 8, payload | tag 16
//! ```

use std::net::SocketAddr;
use std::sync::Arc;

use chacha20poly1305::XNonce;
use chacha20poly1305::aead::{Aead, Payload};
use grapevine_membership::freshness::{DatagramHead, Freshness, MAX_PAYLOAD, Verdict};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::key::KeyId;
use super::secrets::Secrets;
use crate::host::random;

/// First byte of each datagram. It distinguishes gossip from other traffic; DNS messages are unlikely to begin with it.
const MAGIC: u8 = 0xd7;

/// The format of datagrams and of their content.
const VERSION: u8 = 2;

const HEADER: usize = 1 + 1 + 8 + 24;
const INNER: usize = 4 * 8;
const TAG: usize = 16;

/// The most bytes of a sealed datagram: below what nearly every path carries unfragmented.
pub(super) const MAX_DATAGRAM: usize = HEADER + INNER + MAX_PAYLOAD + TAG;
const _: () = assert!(MAX_DATAGRAM == 1400);

/// The head of an announcement to the LAN. No other datagram has it, and a gossip socket drops it.
const ANNOUNCEMENT: DatagramHead = DatagramHead { sender: 0, receiver: 0, counter: 0, introduces: u64::MAX };

/// The reason why a datagram is dropped.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum OpenError {
    /// It is not gossip, or it was cut off.
    #[error("not a gossip datagram")]
    NotGossip,
    /// It comes from a release with another format.
    #[error("datagram format {0}; this node uses {VERSION}: run the same release on all nodes")]
    Version(u8),
    /// Its key is not in the keyring.
    #[error("sealed with key {0}, which is not in this node's key file")]
    UnknownKey(KeyId),
    /// It was changed on the way, or belongs to another cluster.
    #[error("not authentic, or of a cluster of another name")]
    Forged,
    /// It was seen before, is too old to tell, or is for another process.
    #[error("replayed")]
    Replayed,
}

/// The content of a valid datagram.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Opened {
    /// Its payload.
    Payload(Vec<u8>),
    /// It was for another process: send this datagram back. It tells the sender the number of this process.
    Introduction(Vec<u8>),
    /// It contained the number of the process at an address: send this datagram there.
    Again(SocketAddr, Vec<u8>),
}

/// Seals and opens the datagrams of one process.
pub struct Sealer {
    secrets: Arc<Secrets>,
    freshness: Freshness,
    /// A cryptographic generator for nonces, seeded by the system.
    rng: StdRng,
}

impl Sealer {
    /// The sealer of one process, with a random number of its own.
    pub fn new(secrets: Arc<Secrets>) -> Sealer {
        let mut rng = StdRng::from_seed(random());
        let freshness = Freshness::new(rng.random_range(1..=u64::MAX));
        Sealer { secrets, freshness, rng }
    }

    /// Seals a payload as a datagram to `to`.
    pub fn seal(&mut self, to: SocketAddr, payload: &[u8]) -> Vec<u8> {
        let head = self.freshness.head(to, payload);
        self.seal_with(head, payload)
    }

    /// Seals a payload for any node of the cluster. It is not protected against replay.
    pub(super) fn seal_announcement(&mut self, payload: &[u8]) -> Vec<u8> {
        self.seal_with(ANNOUNCEMENT, payload)
    }

    /// The payload of an authentic announcement.
    pub(super) fn open_announcement(&self, datagram: &[u8]) -> Option<Vec<u8>> {
        self.decrypt(datagram).ok().filter(|(head, _)| *head == ANNOUNCEMENT).map(|(_, payload)| payload)
    }

    fn seal_with(&mut self, head: DatagramHead, payload: &[u8]) -> Vec<u8> {
        let key = self.secrets.sealing();
        let nonce: [u8; 24] = self.rng.random();
        let mut datagram = Vec::with_capacity(HEADER + INNER + payload.len() + TAG);
        datagram.extend_from_slice(&[MAGIC, VERSION]);
        datagram.extend_from_slice(&key.id.0);
        datagram.extend_from_slice(&nonce);
        let mut inner = Vec::with_capacity(INNER + payload.len());
        for number in [head.sender, head.receiver, head.counter, head.introduces] {
            inner.extend_from_slice(&number.to_be_bytes());
        }
        inner.extend_from_slice(payload);
        let aad = associated(self.secrets.cluster(), &datagram);
        let sealed = key
            .cipher
            .encrypt(&XNonce::from(nonce), Payload { msg: &inner, aad: &aad })
            .expect("a datagram is far below the cipher's limit");
        datagram.extend_from_slice(&sealed);
        datagram
    }

    /// Opens a datagram from `from` if it is authentic and new.
    pub fn open(&mut self, from: SocketAddr, datagram: &[u8]) -> Result<Opened, OpenError> {
        let (head, payload) = self.decrypt(datagram)?;
        match self.freshness.check(from, head) {
            Verdict::Accept => Ok(Opened::Payload(payload)),
            Verdict::Introduce(introduction) => Ok(Opened::Introduction(self.seal_with(introduction, &[]))),
            Verdict::Resend(to, payload) => {
                let head = self.freshness.head_again(to);
                Ok(Opened::Again(to, self.seal_with(head, &payload)))
            }
            Verdict::Drop => Err(OpenError::Replayed),
        }
    }

    fn decrypt(&self, datagram: &[u8]) -> Result<(DatagramHead, Vec<u8>), OpenError> {
        let (&[MAGIC, version], _) = datagram.split_first_chunk::<2>().ok_or(OpenError::NotGossip)? else {
            return Err(OpenError::NotGossip);
        };
        if version != VERSION {
            return Err(OpenError::Version(version));
        }
        if datagram.len() < HEADER + INNER + TAG {
            return Err(OpenError::NotGossip);
        }
        let (header, sealed) = datagram.split_at(HEADER);
        let id = KeyId(header[2..10].try_into().expect("8 bytes"));
        let nonce: [u8; 24] = header[10..].try_into().expect("24 bytes");
        let key = self.secrets.find(id).ok_or(OpenError::UnknownKey(id))?;
        let aad = associated(self.secrets.cluster(), header);
        let mut inner = key
            .cipher
            .decrypt(&XNonce::from(nonce), Payload { msg: sealed, aad: &aad })
            .map_err(|_| OpenError::Forged)?;
        let payload = inner.split_off(INNER);
        let number = |index: usize| u64::from_be_bytes(*inner[8 * index..].first_chunk().expect("four numbers"));
        let [sender, receiver, counter, introduces] = [0, 1, 2, 3].map(number);
        Ok((DatagramHead { sender, receiver, counter, introduces }, payload))
    }
}

fn associated(cluster: &str, header: &[u8]) -> Vec<u8> {
    [header, cluster.as_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use proptest::prelude::*;

    use super::*;
    use crate::gossip::key::{ClusterKey, Keyring};

    fn key(byte: u8) -> ClusterKey {
        ClusterKey::parse(&data_encoding::BASE64.encode(&[byte; 32])).unwrap()
    }

    fn sealer(cluster: &str, keys: &[u8]) -> Sealer {
        let keyring = Keyring::new(keys.iter().map(|&byte| key(byte)).collect()).unwrap();
        Sealer::new(Arc::new(Secrets::new(cluster, &keyring)))
    }

    const HERE: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 1);

    /// Sends a payload, again after an introduction, and returns it as it arrives.
    fn send(from: &mut Sealer, to: &mut Sealer, payload: &[u8]) -> Result<Vec<u8>, OpenError> {
        let datagram = from.seal(HERE, payload);
        let introduction = match to.open(HERE, &datagram)? {
            Opened::Payload(payload) => return Ok(payload),
            Opened::Introduction(introduction) => introduction,
            Opened::Again(..) => panic!("nothing was sent from here"),
        };
        let Opened::Again(HERE, again) = from.open(HERE, &introduction)? else { panic!("the datagram is sent again") };
        match to.open(HERE, &again)? {
            Opened::Payload(payload) => Ok(payload),
            opened => panic!("{opened:?}"),
        }
    }

    /// Two sealers that know each other's numbers.
    fn pair() -> (Sealer, Sealer) {
        let (mut a, mut b) = (sealer("home", &[1]), sealer("home", &[1]));
        assert_eq!(send(&mut a, &mut b, b""), Ok(Vec::new()));
        (a, b)
    }

    #[test]
    fn the_largest_payload_fits_a_datagram_and_membership_fits_the_payload() {
        let (mut a, mut b) = pair();
        let payload = vec![7; MAX_PAYLOAD];
        let datagram = a.seal(HERE, &payload);
        assert_eq!(datagram.len(), MAX_DATAGRAM);
        assert_eq!(b.open(HERE, &datagram), Ok(Opened::Payload(payload)));
        const { assert!(grapevine_membership::swim::MAX_PAYLOAD + 16 <= MAX_PAYLOAD) };
    }

    #[test]
    fn a_replayed_datagram_is_dropped_and_a_restarted_sender_is_not() {
        let (mut a, mut b) = pair();
        let datagrams: Vec<_> = (0..3).map(|_| a.seal(HERE, b"x")).collect();
        for datagram in datagrams.iter().rev() {
            assert_matches!(b.open(HERE, datagram), Ok(Opened::Payload(_)));
        }
        for datagram in &datagrams {
            assert_eq!(b.open(HERE, datagram), Err(OpenError::Replayed));
        }
        assert!(send(&mut sealer("home", &[1]), &mut b, b"x").is_ok());
    }

    #[test]
    fn a_restarted_receiver_takes_nothing_that_was_recorded_before() {
        let (mut a, mut b) = pair();
        let recorded: Vec<_> = (0..9).map(|_| a.seal(HERE, b"x")).collect();
        assert!(b.open(HERE, &recorded[0]).is_ok());
        let mut restarted = sealer("home", &[1]);
        for datagram in &recorded {
            assert_matches!(restarted.open(HERE, datagram), Ok(Opened::Introduction(_)));
        }
        assert_eq!(send(&mut a, &mut restarted, b"y"), Ok(b"y".to_vec()));
    }

    #[test]
    fn another_key_or_cluster_is_dropped_also_without_a_key() {
        let mut a = sealer("home", &[1]);
        assert_eq!(send(&mut a, &mut sealer("home", &[2]), b"x"), Err(OpenError::UnknownKey(key(1).id())));
        assert_eq!(send(&mut a, &mut sealer("away", &[1]), b"x"), Err(OpenError::Forged));
        let open = |cluster| Sealer::new(Arc::new(Secrets::new(cluster, &Keyring::insecure())));
        assert_eq!(send(&mut open("home"), &mut open("home"), b"x"), Ok(b"x".to_vec()));
        assert_eq!(send(&mut open("home"), &mut open("away"), b"x"), Err(OpenError::Forged));
        assert_matches!(send(&mut open("home"), &mut a, b"x"), Err(OpenError::UnknownKey(_)));
    }

    #[test]
    fn keys_rotate_without_a_gap() {
        let old = Secrets::new("home", &Keyring::new(vec![key(1)]).unwrap());
        let (mut a, mut b) = (sealer("home", &[1]), Sealer::new(Arc::new(old)));
        let ring = |keys: &[u8]| Keyring::new(keys.iter().map(|&byte| key(byte)).collect()).unwrap();
        let steps: [&[u8]; 3] = [&[1, 2], &[2, 1], &[2]];
        for step in steps {
            a.secrets.rotate(&ring(step));
            assert!(send(&mut a, &mut b, b"x").is_ok() && send(&mut b, &mut a, b"x").is_ok());
            b.secrets.rotate(&ring(step));
            assert!(send(&mut a, &mut b, b"x").is_ok() && send(&mut b, &mut a, b"x").is_ok());
        }
        assert!(send(&mut sealer("home", &[1]), &mut b, b"x").is_err(), "the old key is out");
    }

    #[test]
    fn another_version_is_named() {
        let mut a = sealer("home", &[1]);
        let mut datagram = a.seal(HERE, b"x");
        datagram[1] = 9;
        assert_eq!(a.open(HERE, &datagram), Err(OpenError::Version(9)));
    }

    proptest! {
        #[test]
        fn no_garbage_opens(bytes in proptest::collection::vec(any::<u8>(), 0..200), header in any::<bool>()) {
            let mut a = sealer("home", &[1]);
            let mut bytes = bytes;
            if header {
                let good = a.seal(HERE, b"");
                let len = bytes.len().min(HEADER);
                bytes[..len].copy_from_slice(&good[..len]);
            }
            prop_assert!(sealer("home", &[1]).open(HERE, &bytes).is_err());
        }

        #[test]
        fn nothing_cut_off_or_changed_opens(
            payload in proptest::collection::vec(any::<u8>(), 0..100), at in any::<prop::sample::Index>(), bit in 0u8..8,
        ) {
            let (mut a, mut b) = pair();
            let datagram = a.seal(HERE, &payload);
            prop_assert!(b.open(HERE, &datagram[..at.index(datagram.len())]).is_err());
            let mut changed = datagram.clone();
            changed[at.index(datagram.len())] ^= 1 << bit;
            prop_assert!(b.open(HERE, &changed).is_err());
            prop_assert_eq!(b.open(HERE, &datagram), Ok(Opened::Payload(payload)));
        }
    }

    #[test]
    fn the_golden_datagram() {
        let mut golden = grapevine_dns::codec::golden::Golden::sent("sealed");
        let mut sealer = sealer("home", &[1]);
        let head = DatagramHead { sender: 1, receiver: 2, counter: 300, introduces: 4 };
        let datagram = sealer.seal_with(head, b"payload");
        golden.readable("a sealed datagram", &datagram, |datagram| {
            format!("{:?}", sealer.decrypt(datagram).expect("it is authentic")).into_bytes()
        });
        golden.check();
    }
}
