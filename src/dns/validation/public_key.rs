//! DNSKEY and DS records, with the algorithms and digests that can be verified (RFC 8624 §3).

use ring::digest;
use ring::signature::{self, EcdsaVerificationAlgorithm, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey};

use crate::zone::{Name, key_tag};

/// The flags of a zone key (RFC 4034 §2.1.1) and of a revoked one (RFC 5011 §3).
const ZONE_KEY: u16 = 0x0100;
const REVOKED: u16 = 0x0080;
/// The only protocol (RFC 4034 §2.1.2).
const PROTOCOL: u8 = 3;
/// The position of the key itself in the rdata.
const KEY: usize = 4;
/// The length of the shortest RSA modulus that `ring` accepts: 1024 bits. Shorter ones can be factored.
const MIN_MODULUS: usize = 128;
/// The first byte of an uncompressed point, which DNSKEY records omit (RFC 6605 §4).
const UNCOMPRESSED: u8 = 4;

/// The digest types of DS records.
pub(super) const SHA1: u8 = 1;
pub(super) const SHA256: u8 = 2;
const SHA384: u8 = 4;

/// A DNSKEY record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PublicKey {
    rdata: Box<[u8]>,
    tag: u16,
}

/// How the signatures of an algorithm are verified.
enum Scheme {
    Rsa(&'static RsaParameters),
    Ecdsa(&'static EcdsaVerificationAlgorithm),
    Ed25519,
}

impl PublicKey {
    /// `None` if the rdata is too short.
    pub fn read(rdata: &[u8]) -> Option<PublicKey> {
        (rdata.len() >= KEY).then(|| PublicKey { rdata: rdata.into(), tag: key_tag(rdata) })
    }

    /// Its algorithm and its tag. Several keys can have the same.
    pub fn id(&self) -> (u8, u16) {
        (self.rdata[3], self.tag)
    }

    /// Whether the signatures of the key can be verified.
    pub fn is_supported(&self) -> bool {
        scheme(self.id().0).is_some() && !self.is_too_short()
    }

    /// Whether the key may sign the data of a zone.
    pub(super) fn is_zone_key(&self) -> bool {
        let flags = u16::from_be_bytes([self.rdata[0], self.rdata[1]]);
        flags & (ZONE_KEY | REVOKED) == ZONE_KEY && self.rdata[2] == PROTOCOL
    }

    /// Whether this is an RSA key that protects nothing.
    pub(super) fn is_too_short(&self) -> bool {
        matches!(scheme(self.id().0), Some(Scheme::Rsa(_))) && self.rsa().is_some_and(|key| key.n.len() < MIN_MODULUS)
    }

    /// Whether the key has made this signature of a message.
    pub fn verifies(&self, message: &[u8], value: &[u8]) -> bool {
        let key = &self.rdata[KEY..];
        match scheme(self.id().0) {
            Some(Scheme::Rsa(padding)) => self.rsa().is_some_and(|key| {
                // Some signers omit leading zeros.
                let padded = [&vec![0; key.n.len().saturating_sub(value.len())], value].concat();
                key.verify(padding, message, &padded).is_ok()
            }),
            Some(Scheme::Ecdsa(curve)) => {
                UnparsedPublicKey::new(curve, [&[UNCOMPRESSED], key].concat()).verify(message, value).is_ok()
            }
            Some(Scheme::Ed25519) => UnparsedPublicKey::new(&signature::ED25519, key).verify(message, value).is_ok(),
            None => false,
        }
    }

    /// The rdata of its DS record (RFC 4034 §5.1.4). `None` for an unknown digest type.
    pub(super) fn ds(&self, zone: &Name, digest_type: u8) -> Option<Vec<u8>> {
        let digest = digest::digest(digest_algorithm(digest_type)?, &[zone.as_wire(), &self.rdata].concat());
        Some([&self.tag.to_be_bytes(), &[self.id().0, digest_type], digest.as_ref()].concat())
    }

    /// Its approximate size in memory.
    pub(super) fn size(&self) -> usize {
        size_of::<PublicKey>() + self.rdata.len()
    }

    /// The exponent and the modulus (RFC 3110 §2).
    fn rsa(&self) -> Option<RsaPublicKeyComponents<&[u8]>> {
        let (exponent, modulus) = match &self.rdata[KEY..] {
            [0, high, low, rest @ ..] => rest.split_at_checked(u16::from_be_bytes([*high, *low]).into())?,
            [length, rest @ ..] => rest.split_at_checked((*length).into())?,
            [] => return None,
        };
        let [e, n] = [exponent, modulus].map(|number| &number[number.iter().take_while(|byte| **byte == 0).count()..]);
        Some(RsaPublicKeyComponents { n, e })
    }
}

/// The digest type of a DS record, if both it and the algorithm are supported (RFC 6840 §5.2).
pub(super) fn supported_digest_type(ds: &[u8]) -> Option<u8> {
    let [_, _, algorithm, digest_type] = *ds.first_chunk()?;
    (scheme(algorithm).is_some() && digest_algorithm(digest_type).is_some()).then_some(digest_type)
}

fn scheme(algorithm: u8) -> Option<Scheme> {
    Some(match algorithm {
        5 | 7 => Scheme::Rsa(&signature::RSA_PKCS1_1024_8192_SHA1_FOR_LEGACY_USE_ONLY),
        8 => Scheme::Rsa(&signature::RSA_PKCS1_1024_8192_SHA256_FOR_LEGACY_USE_ONLY),
        10 => Scheme::Rsa(&signature::RSA_PKCS1_1024_8192_SHA512_FOR_LEGACY_USE_ONLY),
        13 => Scheme::Ecdsa(&signature::ECDSA_P256_SHA256_FIXED),
        14 => Scheme::Ecdsa(&signature::ECDSA_P384_SHA384_FIXED),
        15 => Scheme::Ed25519,
        _ => return None,
    })
}

fn digest_algorithm(digest_type: u8) -> Option<&'static digest::Algorithm> {
    match digest_type {
        SHA1 => Some(&digest::SHA1_FOR_LEGACY_USE_ONLY),
        SHA256 => Some(&digest::SHA256),
        SHA384 => Some(&digest::SHA384),
        _ => None,
    }
}
