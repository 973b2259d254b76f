//! The names that NSEC3 records show to exist or not to exist (RFC 5155 §8).

use data_encoding::BASE32HEX_NOPAD;

use super::nsec::Types;
use crate::zone::{Name, nsec3_hash};

/// A denial with more iterations is insecure (RFC 9276 §3.2). Unbound and BIND have the same limit.
pub const MAX_ITERATIONS: u16 = 150;
/// The most SHA-1 operations for the proofs of one response (CVE-2023-50868). A name below `ip6.arpa` needs half as many with
/// the most iterations.
const MAX_ROUNDS: usize = 10_000;
/// The only hash algorithm, and the only flag (RFC 5155 §11).
const SHA1: u8 = 1;
const OPT_OUT: u8 = 1;

type Hash = [u8; 20];

/// Verified NSEC3 records of one chain.
#[derive(Debug, Default)]
pub(super) struct Nsec3Records {
    iterations: u16,
    salt: Vec<u8>,
    records: Vec<Nsec3>,
    hashes: Vec<(Name, Hash)>,
}

#[derive(Debug)]
struct Nsec3 {
    owner: Hash,
    next: Hash,
    is_opt_out: bool,
    types: Types,
}

impl Nsec3Records {
    /// Ignores a record that is malformed, has an unknown algorithm or flag (§8.1, §8.2), or is from another chain than the first.
    pub(super) fn add(&mut self, zone: &Name, owner: &Name, rdata: &[u8]) {
        let read = || {
            let [SHA1, flags @ (0 | OPT_OUT), high, low, length, ref rest @ ..] = *rdata else { return None };
            let (salt, rest) = rest.split_at_checked(length.into())?;
            let (next, types) = rest.strip_prefix(&[size_of::<Hash>() as u8])?.split_first_chunk()?;
            let label = owner.labels().next().filter(|_| owner.parent().as_ref() == Some(zone))?;
            let owner = BASE32HEX_NOPAD.decode(&label.to_ascii_uppercase()).ok()?.try_into().ok()?;
            let record = Nsec3 { owner, next: *next, is_opt_out: flags == OPT_OUT, types: Types(types.to_vec()) };
            Some((u16::from_be_bytes([high, low]), salt, record))
        };
        let Some((iterations, salt, record)) = read() else { return };
        if self.is_empty() {
            (self.iterations, self.salt) = (iterations, salt.to_vec());
        }
        if (self.iterations, &self.salt[..]) == (iterations, salt) {
            self.records.push(record);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    pub(super) fn have_too_many_iterations(&self) -> bool {
        self.iterations > MAX_ITERATIONS
    }

    /// Whether no further name is hashed. The records then show nothing about it.
    pub(super) fn are_exhausted(&self) -> bool {
        self.hashes.len() * (1 + usize::from(self.iterations)) >= MAX_ROUNDS
    }

    /// The types at a name.
    pub(super) fn types_at(&mut self, name: &Name) -> Option<Types> {
        let hash = self.hash(name)?;
        self.records.iter().find(|record| record.owner == hash).map(|record| record.types.clone())
    }

    /// If a record covers the name: whether it has the opt-out flag.
    pub(super) fn cover(&mut self, name: &Name) -> Option<bool> {
        let hash = self.hash(name)?;
        let covers = |record: &&Nsec3| match record.owner < record.next {
            true => record.owner < hash && hash < record.next,
            false => record.owner < hash || hash < record.next,
        };
        self.records.iter().find(covers).map(|record| record.is_opt_out)
    }

    fn hash(&mut self, name: &Name) -> Option<Hash> {
        if let Some((_, hash)) = self.hashes.iter().find(|(known, _)| known == name) {
            return Some(*hash);
        }
        let hash = (!self.are_exhausted()).then(|| nsec3_hash(name.as_wire(), self.iterations, &self.salt))?;
        self.hashes.push((name.clone(), hash));
        Some(hash)
    }
}
