//! Reads the key files of other servers.

use p256::pkcs8::der::asn1::{AnyRef, ObjectIdentifier, OctetStringRef, UintRef};
use p256::pkcs8::der::{Decode, Encode, Tag};
use p256::pkcs8::{PrivateKeyInfoRef, SecretDocument};
use sec1::EcPrivateKey;

use super::key::{Algorithm, ZoneKey};

/// The kinds of keys in PEM files (RFC 5480 §2.1.1.1, RFC 8410 §3, RFC 8017 appendix A.1).
const P256: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.3.1.7");
const ED25519: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.101.112");
const RSA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.1");
/// The fields of an RSA key, in the order of its DER form (RFC 8017 appendix A.1.2).
const RSA_FIELDS: [&str; 8] =
    ["Modulus", "PublicExponent", "PrivateExponent", "Prime1", "Prime2", "Exponent1", "Exponent2", "Coefficient"];

/// Why a file has no private key that can sign.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum KeyFileError {
    /// It is neither PEM nor in BIND's format.
    #[error("it is no private key")]
    NoPrivateKey,
    /// It has a DNSKEY record instead.
    #[error("it is no private key: it is the public one; the file of the private one ends in .private")]
    PublicKey,
    /// Its PEM is malformed, or is for another algorithm.
    #[error("it is no private key for {}", usable())]
    UnusablePem,
    /// It is for this unsupported algorithm.
    #[error(
        "it is for algorithm {}, and Grapevine signs with {}; change the algorithm where the zone is signed now, \
         and then move it", .0, usable()
    )]
    Algorithm(String),
    /// The key is in an HSM.
    #[error(
        "its secret is in a security module (PKCS #11), and not in the file; change to a key in a file where the \
         zone is signed now, and then move it"
    )]
    SecurityModule,
    /// This field is missing or is not base64.
    #[error("its field {0} is damaged")]
    DamagedField(String),
    /// The RSA key is too long.
    #[error("it is too long")]
    RsaTooLong,
    /// The ECDSA key is too long.
    #[error("its field PrivateKey is too long")]
    EcdsaTooLong,
    /// The key is invalid or too short.
    #[error("its secret is no key that can sign here; RSA keys need 2048 bits or more")]
    CannotSign,
}

/// Reads a private key as BIND, ldns and PowerDNS write it, or a PEM file of Knot or PowerDNS. Its DNSKEY record may
/// follow, and gives the key's role. Without it, the result lists every possible key, the KSK first.
pub fn read_key(text: &str) -> Result<Vec<ZoneKey>, KeyFileError> {
    let (algorithms, secret) = if text.contains("-----BEGIN") { from_pem(text)? } else { from_fields(text)? };
    let uses = algorithms.iter().flat_map(|algorithm| [(*algorithm, true), (*algorithm, false)]);
    let mut keys: Vec<ZoneKey> =
        uses.filter_map(|(algorithm, is_named)| ZoneKey::new(algorithm, &secret, is_named)).collect();
    if let Some(public) = public_key(text) {
        keys.retain(|key| key.dnskey().starts_with(&public[..2]));
    }
    keys.sort_by_key(|key| !key.is_named());
    if keys.is_empty() {
        return Err(KeyFileError::CannotSign);
    }
    Ok(keys)
}

/// The DNSKEY rdata that follows a private key.
pub fn public_key(text: &str) -> Option<Vec<u8>> {
    let record = text.lines().map(|line| line.split(';').next().unwrap_or_default());
    let mut words = record.flat_map(str::split_ascii_whitespace).skip_while(|word| *word != "DNSKEY").skip(1);
    let flags: u16 = words.next()?.parse().ok()?;
    let numbers = [words.next()?.parse().ok()?, words.next()?.parse().ok()?];
    // Other texts can follow.
    let is_of_key = |word: &&str| !word.contains([':', '.']);
    let key = data_encoding::BASE64.decode(words.take_while(is_of_key).collect::<String>().as_bytes()).ok()?;
    Some([&flags.to_be_bytes()[..], &numbers, &key].concat())
}

/// The first field with this name, in a text of lines such as `Algorithm: 13`.
pub(super) fn field<'t>(text: &'t str, name: &str) -> Option<&'t str> {
    let mut fields = text.lines().filter_map(|line| line.split_once(':'));
    fields.find(|(field, _)| field.trim().eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
}

/// The algorithms that a secret can be for, and the secret.
type ReadSecret = (Vec<Algorithm>, Vec<u8>);

fn from_pem(text: &str) -> Result<ReadSecret, KeyFileError> {
    let rsa = |secret: &[u8]| (vec![Algorithm::Rsa, Algorithm::RsaSha512], secret.to_vec());
    let read = || {
        let (label, document) = SecretDocument::from_pem(text.trim()).ok()?;
        match label {
            "RSA PRIVATE KEY" => return Some(rsa(document.as_bytes())),
            "EC PRIVATE KEY" => {
                let key = EcPrivateKey::from_der(document.as_bytes()).ok()?;
                key.parameters?.named_curve().filter(|curve| *curve == P256)?;
                return Some((vec![Algorithm::Ecdsa], number(key.private_key)?));
            }
            _ => {}
        }
        let info = PrivateKeyInfoRef::from_der(document.as_bytes()).ok()?;
        let secret = info.private_key.as_bytes();
        Some(match info.algorithm.oid {
            RSA => rsa(secret),
            ED25519 => (vec![Algorithm::Ed25519], <&OctetStringRef>::from_der(secret).ok()?.as_bytes().to_vec()),
            _ => {
                info.algorithm.parameters_oid().ok().filter(|curve| *curve == P256)?;
                (vec![Algorithm::Ecdsa], number(EcPrivateKey::from_der(secret).ok()?.private_key)?)
            }
        })
    };
    read().ok_or(KeyFileError::UnusablePem)
}

/// A private scalar. Some programs omit its leading zeros, and Knot adds one.
fn number(bytes: &[u8]) -> Option<Vec<u8>> {
    let number = &bytes[bytes.iter().take_while(|byte| **byte == 0).count()..];
    Some([&vec![0; 32_usize.checked_sub(number.len())?], number].concat())
}

fn usable() -> String {
    let [.., last] = Algorithm::ALL;
    let others: Vec<&str> = Algorithm::ALL.iter().map(|(_, name)| *name).filter(|name| *name != last.1).collect();
    format!("{} or {}", others.join(", "), last.1)
}

fn from_fields(text: &str) -> Result<ReadSecret, KeyFileError> {
    let field = |name: &str| field(text, name);
    let bytes = |name: &str| {
        let value = field(name).and_then(|value| data_encoding::BASE64.decode(value.as_bytes()).ok());
        value.ok_or_else(|| KeyFileError::DamagedField(name.to_owned()))
    };
    let Some(algorithm) = field("Algorithm") else {
        return Err(if text.contains("DNSKEY") { KeyFileError::PublicKey } else { KeyFileError::NoPrivateKey });
    };
    if field("Engine").is_some() || field("Label").is_some() {
        return Err(KeyFileError::SecurityModule);
    }
    let known = algorithm.split(' ').next().and_then(|number| Algorithm::with_number(number.parse().ok()?));
    let secret = match known {
        None => return Err(KeyFileError::Algorithm(algorithm.to_owned())),
        Some(Algorithm::Rsa | Algorithm::RsaSha512) => {
            let numbers: Vec<Vec<u8>> = RSA_FIELDS.iter().map(|name| bytes(name)).collect::<Result<_, _>>()?;
            rsa_der(&numbers).ok_or(KeyFileError::RsaTooLong)?
        }
        Some(Algorithm::Ecdsa) => number(&bytes("PrivateKey")?).ok_or(KeyFileError::EcdsaTooLong)?,
        Some(Algorithm::Ed25519) => bytes("PrivateKey")?,
    };
    Ok((known.into_iter().collect(), secret))
}

/// An RSA key in DER.
fn rsa_der(numbers: &[Vec<u8>]) -> Option<Vec<u8>> {
    let (version, mut content) = (vec![0], Vec::new());
    for number in [&version].into_iter().chain(numbers) {
        UintRef::new(number).ok()?.encode_to_vec(&mut content).ok()?;
    }
    AnyRef::new(Tag::Sequence, &content).ok()?.to_der().ok()
}

#[cfg(test)]
mod tests {
    use data_encoding::BASE64;

    use super::*;

    /// As dnssec-keygen wrote it, with the public key that it wrote beside it.
    const PRIVATE: &str = "Private-key-format: v1.3\nAlgorithm: 13 (ECDSAP256SHA256)\n\
                           PrivateKey: 2R601j8SMab9aipdrRwf8RE1fef1R2YBGzH2SL0zhU4=\nCreated: 20261220185022\n";
    const PUBLIC: &str = "U6YyGdloe3mhGh655hTKPgN1/OpVY7u9dOzrl6VyGTITwoRMACg6EEuDJ4x89/o56I2EKXqa7lqRt8QQV07Djw==";

    /// As Knot wrote it, with the public key that it published.
    const OF_KNOT: &str = "-----BEGIN PRIVATE KEY-----
MIGUAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBHoweAIBAQQhAJB52tz1IhfLQjOd
Vgtn8BOR8NJVENWoEvDqUQZ+zUszoAoGCCqGSM49AwEHoUQDQgAEzoPdM19kjOFc
QTjfJHXzWIUzZZn6G3+Pk36vNWPf/Uxc/9IANBJLV3hzxRxXNILYGYaRB2NshnzQ
K0Zv7MnU8A==
-----END PRIVATE KEY-----
";
    const PUBLIC_OF_KNOT: &str =
        "zoPdM19kjOFcQTjfJHXzWIUzZZn6G3+Pk36vNWPf/Uxc/9IANBJLV3hzxRxXNILYGYaRB2NshnzQK0Zv7MnU8A==";

    #[test]
    fn keys_of_other_servers_are_read() {
        let first = |text: &str| read_key(text).map(|keys| keys[0].clone());
        let of_knot = first(OF_KNOT).expect("it is one");
        assert_eq!(BASE64.encode(&of_knot.dnskey()[4..]), PUBLIC_OF_KNOT);
        let key = first(PRIVATE).expect("it is one");
        assert_eq!((BASE64.encode(&key.dnskey()[4..]).as_str(), key.tag()), (PUBLIC, 33372));
        assert_eq!(key.dnskey()[..4], [1, 1, 3, 13]);
        assert_eq!(read_key(PRIVATE).map(|keys| keys[1].dnskey()[..2].to_vec()), Ok(vec![1, 0]));

        let refused = |text: &str| read_key(text).expect_err("it is none").to_string();
        assert!(refused("Algorithm: 5 (RSASHA1)\nModulus: AQ==\n").contains("algorithm 5 (RSASHA1)"));
        assert!(refused("Algorithm: 8 (RSASHA256)\nModulus: AQ==\n").contains("PublicExponent"));
        assert!(refused("example.test. IN DNSKEY 257 3 13 U6Yy\n").contains(".private"));
        assert!(refused("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n").contains("ECDSAP256SHA256"));
        assert!(refused("Algorithm: 13\nPrivateKey: ?\n").contains("damaged"));
    }
}
