//! The keys of a zone, for the algorithms with deterministic signatures.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use data_encoding::BASE64;
use grapevine_dns::zone::{Name, key_tag};
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{Signature, SigningKey};
use ring::rand::SystemRandom;
use ring::signature::{
    Ed25519KeyPair, KeyPair, RSA_PKCS1_SHA256, RSA_PKCS1_SHA512, RsaKeyPair, RsaPublicKeyComponents,
};
use sha2::{Digest, Sha256};

/// The DNSKEY flags of a KSK and of a ZSK (RFC 4034 §2.1.1).
const NAMED: u16 = 257;
const UNNAMED: u16 = 256;
/// The only protocol (RFC 4034 §2.1.2).
const PROTOCOL: u8 = 3;
/// SHA-256 as the digest of a DS record (RFC 4509).
const DIGEST: u8 = 2;

/// An algorithm, with its number for DNSSEC.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Algorithm {
    /// RSA with SHA-256 (RFC 5702). Only for keys that were imported.
    Rsa = 8,
    /// RSA with SHA-512.
    RsaSha512 = 10,
    /// ECDSA with P-256 (RFC 6605), with deterministic nonces (RFC 6979).
    #[default]
    Ecdsa = 13,
    /// Ed25519 (RFC 8080).
    Ed25519 = 15,
}

impl Algorithm {
    /// All, with their names.
    pub(super) const ALL: [(Algorithm, &str); 4] = [
        (Algorithm::Rsa, "RSASHA256"),
        (Algorithm::RsaSha512, "RSASHA512"),
        (Algorithm::Ecdsa, "ECDSAP256SHA256"),
        (Algorithm::Ed25519, "ED25519"),
    ];

    /// Its number.
    pub fn number(self) -> u8 {
        self as u8
    }

    /// The algorithm with this number, if zones can be signed with it here.
    pub fn with_number(number: u8) -> Option<Algorithm> {
        Algorithm::ALL.into_iter().map(|(algorithm, _)| algorithm).find(|algorithm| algorithm.number() == number)
    }
}

impl fmt::Display for Algorithm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(Algorithm::ALL.iter().find(|(algorithm, _)| algorithm == self).map_or("", |(_, name)| name))
    }
}

/// An algorithm for new keys.
impl FromStr for Algorithm {
    type Err = UnknownAlgorithm;

    fn from_str(text: &str) -> Result<Algorithm, UnknownAlgorithm> {
        match &text.to_ascii_lowercase()[..] {
            "ecdsa" | "ecdsap256sha256" | "13" => Ok(Algorithm::Ecdsa),
            "ed25519" | "15" => Ok(Algorithm::Ed25519),
            _ => Err(UnknownAlgorithm),
        }
    }
}

/// A key.
#[derive(Clone)]
pub struct ZoneKey {
    secret: Secret,
    /// The private key material: a scalar, or for RSA a private key in DER (RFC 8017 appendix A.1.2).
    bytes: Vec<u8>,
    algorithm: Algorithm,
    dnskey: Vec<u8>,
    tag: u16,
}

#[derive(Clone)]
enum Secret {
    Ecdsa(SigningKey),
    Ed25519(Arc<Ed25519KeyPair>),
    Rsa(Arc<RsaKeyPair>),
}

impl ZoneKey {
    /// The key with this secret, such as 32 random bytes. `None` if it is invalid for the algorithm. `is_named` selects
    /// a KSK or CSK rather than a ZSK.
    pub fn new(algorithm: Algorithm, bytes: &[u8], is_named: bool) -> Option<ZoneKey> {
        let (secret, public) = match algorithm {
            Algorithm::Ecdsa => {
                let secret = SigningKey::from_slice(bytes).ok()?;
                // The first byte says that the point is not compressed.
                let public = secret.verifying_key().to_sec1_point(false).as_bytes()[1..].to_vec();
                (Secret::Ecdsa(secret), public)
            }
            Algorithm::Ed25519 => {
                let secret = Ed25519KeyPair::from_seed_unchecked(bytes).ok()?;
                let public = secret.public_key().as_ref().to_vec();
                (Secret::Ed25519(Arc::new(secret)), public)
            }
            Algorithm::Rsa | Algorithm::RsaSha512 => {
                let secret = RsaKeyPair::from_der(bytes).ok()?;
                let public = rsa_public(&secret);
                (Secret::Rsa(Arc::new(secret)), public)
            }
        };
        let mut dnskey = if is_named { NAMED } else { UNNAMED }.to_be_bytes().to_vec();
        dnskey.extend([PROTOCOL, algorithm.number()]);
        dnskey.extend(public);
        let tag = key_tag(&dnskey);
        Some(ZoneKey { secret, bytes: bytes.to_vec(), algorithm, dnskey, tag })
    }

    /// Parses what [`ZoneKey::text`] wrote.
    pub(super) fn parse(text: &str) -> Option<ZoneKey> {
        let mut parts = text.split(':');
        let (flags, algorithm, secret) = (parts.next()?, parts.next()?, parts.next()?);
        let algorithm = Algorithm::with_number(algorithm.parse().ok()?)?;
        ZoneKey::new(algorithm, &BASE64.decode(secret.as_bytes()).ok()?, flags == NAMED.to_string())
    }

    /// `FLAGS:ALGORITHM:SECRET`, with the secret in base64.
    pub(super) fn text(&self) -> String {
        let flags = if self.is_named() { NAMED } else { UNNAMED };
        format!("{flags}:{}:{}", self.algorithm.number(), BASE64.encode(&self.bytes))
    }

    /// Whether the key is a KSK or CSK, which a DS record can refer to.
    pub fn is_named(&self) -> bool {
        self.dnskey.starts_with(&NAMED.to_be_bytes())
    }

    /// Its algorithm.
    pub fn algorithm(&self) -> Algorithm {
        self.algorithm
    }

    /// Its length in bits.
    pub fn bits(&self) -> usize {
        match &self.secret {
            Secret::Ecdsa(_) | Secret::Ed25519(_) => 256,
            Secret::Rsa(secret) => 8 * secret.public().modulus_len(),
        }
    }

    /// Its DNSKEY rdata.
    pub fn dnskey(&self) -> &[u8] {
        &self.dnskey
    }

    /// Its key tag (RFC 4034 appendix B).
    pub fn tag(&self) -> u16 {
        self.tag
    }

    /// The DS rdata for the parent zone.
    pub fn ds(&self, origin: &Name) -> Vec<u8> {
        ds(origin, &self.dnskey)
    }

    /// Signs these bytes, deterministically.
    pub(super) fn sign(&self, bytes: &[u8]) -> Vec<u8> {
        match &self.secret {
            Secret::Ecdsa(secret) => {
                let signature: Signature = secret.sign(bytes);
                signature.to_bytes().to_vec()
            }
            Secret::Ed25519(secret) => secret.sign(bytes).as_ref().to_vec(),
            Secret::Rsa(secret) => {
                let padding = if self.algorithm == Algorithm::Rsa { &RSA_PKCS1_SHA256 } else { &RSA_PKCS1_SHA512 };
                let mut signature = vec![0; secret.public().modulus_len()];
                // The randomness hides how long the work takes, and is not in the result.
                let signed = secret.sign(padding, &SystemRandom::new(), bytes, &mut signature);
                signed.expect("the buffer is as long as the modulus");
                signature
            }
        }
    }
}

/// The DS rdata for this DNSKEY rdata.
pub(super) fn ds(origin: &Name, dnskey: &[u8]) -> Vec<u8> {
    let mut digest = Sha256::new();
    digest.update(origin.without_view().as_wire().to_ascii_lowercase());
    digest.update(dnskey);
    let algorithm = dnskey.get(3).copied().unwrap_or_default();
    [&key_tag(dnskey).to_be_bytes()[..], &[algorithm, DIGEST], &digest.finalize()].concat()
}

/// The public key in a DNSKEY record (RFC 3110 §2).
fn rsa_public(key: &RsaKeyPair) -> Vec<u8> {
    let RsaPublicKeyComponents { n: modulus, e: exponent } = RsaPublicKeyComponents::<Vec<u8>>::from(key.public());
    // ring accepts exponents of at most 33 bits, so the length has the one-byte form.
    [vec![exponent.len() as u8], exponent, modulus].concat()
}

impl PartialEq for ZoneKey {
    fn eq(&self, other: &ZoneKey) -> bool {
        self.dnskey == other.dnskey
    }
}

impl Eq for ZoneKey {}

/// Omits the private key.
impl fmt::Debug for ZoneKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ZoneKey({})", self.tag)
    }
}

/// An algorithm for which no keys are generated.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("new keys are for ecdsa or ed25519")]
pub struct UnknownAlgorithm;
