//! Imports the keys of a zone that another server signs.

use grapevine_configuration::dnssec::{
    KeyFileError, KeyStage, KeyUse, LeavingReason, PlannedKey, ZoneKey, is_revoked, public_key, read_key,
};
use grapevine_control::api::ApiError;
use grapevine_dns::zone::{Name, RecordType, Zone, key_tag};

use super::handlers::{SignZone, unusable};
use super::state::{DnssecFeature, now_s};

/// The keys imported from files.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct GivenKeys {
    /// The keys that the zone uses.
    pub(super) keys: Vec<PlannedKey>,
    /// The skipped keys, each with the reason.
    pub(super) left_out: Vec<String>,
}

/// The DNSKEY records of a zone, before the cluster signs it.
#[derive(Clone, Copy)]
struct PublishedKeys<'z> {
    dnskeys: &'z [&'z [u8]],
    /// Whether the zone is signed with them. Then it has no other keys.
    is_signed: bool,
}

/// Why a zone does not have the key in a file. The file is skipped.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
enum Absence {
    /// The key has left the zone, for this reason.
    #[error("{0}")]
    Gone(LeavingReason),
    /// Its publication time is in the future.
    #[error("the zone was to get it later")]
    Coming,
    /// This zone has no DNSKEY record for it.
    #[error("{0} has no DNSKEY record for it")]
    Unpublished(Name),
}

/// Why the given keys cannot sign a zone.
#[derive(Debug, thiserror::Error)]
enum ImportError {
    /// One file is unusable.
    #[error("{label}: {problem}")]
    File { label: String, problem: Box<ImportError> },
    /// A file has no key that can sign.
    #[error(transparent)]
    Key(#[from] KeyFileError),
    /// Neither this zone nor a file shows whether a key is a KSK or a ZSK.
    #[error(
        "{0} has no DNSKEY record for it here, and the file does not say what the key is for: keep the file that \
         ends in .key beside it, or save the signed zone first"
    )]
    UnknownRole(Name),
    /// All files are skipped.
    #[error("none of these keys signs {origin}: {reasons}")]
    NoKey { origin: Name, reasons: String },
    /// The zone has other keys too.
    #[error("{origin} is also signed with the keys {tags}; give their files, too")]
    MissingKeys { origin: Name, tags: String },
    /// None of the keys is a KSK or a CSK.
    #[error("none of these keys is a KSK or CSK")]
    NoKsk,
}

impl DnssecFeature {
    /// The keys in the files of a request. If the zone is signed, these must be all of its keys. If it has no DNSKEY
    /// records, the files have to state each key's role, unless there is only one.
    pub(super) fn given_keys(&self, origin: &Name, request: &SignZone) -> Result<GivenKeys, ApiError> {
        for_zone(origin, self.cluster.zones.load().get(origin).map(|zone| &**zone), request).map_err(unusable)
    }
}

/// The keys of a request that sign a zone which is not in the cluster yet. If the zone is signed, it has exactly those.
pub fn keys_in_use(zone: &Zone, request: SignZone) -> Result<SignZone, String> {
    let given = for_zone(zone.origin(), Some(zone), &request)?;
    let is_used = |text: &String| public_key(text).is_none_or(|key| given.keys.iter().any(|it| it.key.dnskey() == key));
    let (keys, key_names) = request.keys.into_iter().zip(request.key_names).filter(|(text, _)| is_used(text)).unzip();
    Ok(SignZone { keys, key_names, ..request })
}

fn for_zone(origin: &Name, zone: Option<&Zone>, request: &SignZone) -> Result<GivenKeys, String> {
    let dnskeys = zone.and_then(|zone| zone.apex().get(RecordType::DNSKEY));
    let dnskeys: Vec<&[u8]> = dnskeys.iter().flat_map(|keys| keys.rdatas()).collect();
    let is_signed = zone.is_some_and(Zone::is_signed);
    choose(origin, PublishedKeys { dnskeys: &dnskeys, is_signed }, request, now_s()).map_err(|error| error.to_string())
}

fn choose(
    origin: &Name,
    published: PublishedKeys<'_>,
    request: &SignZone,
    now_s: u32,
) -> Result<GivenKeys, ImportError> {
    let mut given = GivenKeys { keys: Vec::new(), left_out: Vec::new() };
    for (index, text) in request.keys.iter().enumerate() {
        let label = label(request, index);
        let stage = KeyStage::of(text, now_s);
        match find_key(origin, published, text, &stage, request.keys.len() > 1) {
            // Two equal keys would be one record, and no signature would fit.
            Ok(Ok(key)) if given.keys.iter().any(|planned| planned.key == key) => {}
            Ok(Ok(key)) => given.keys.push(PlannedKey { is_for: use_at(&stage), key }),
            Ok(Err(why)) => given.left_out.push(format!("{label} is left out: {why}")),
            Err(problem) => return Err(ImportError::File { label, problem: Box::new(problem) }),
        }
    }
    for is_named in [true, false] {
        keep_one_current(&mut given.keys, is_named);
    }
    let is_missing = |dnskey: &&&[u8]| given.keys.iter().all(|planned| planned.key.dnskey() != **dnskey);
    let missing = published.dnskeys.iter().filter(is_missing);
    let (revoked, missing): (Vec<&&[u8]>, Vec<&&[u8]>) = missing.partition(|dnskey| is_revoked(dnskey));
    let tags = |dnskeys: &[&&[u8]]| -> String {
        dnskeys.iter().map(|dnskey| key_tag(dnskey).to_string()).collect::<Vec<_>>().join(", ")
    };
    if given.keys.is_empty() {
        return Err(ImportError::NoKey { origin: origin.clone(), reasons: given.left_out.join("; ") });
    }
    if published.is_signed && !missing.is_empty() {
        return Err(ImportError::MissingKeys { origin: origin.clone(), tags: tags(&missing) });
    }
    if given.keys.iter().all(|planned| !planned.key.is_named()) {
        return Err(ImportError::NoKsk);
    }
    if published.is_signed && !revoked.is_empty() {
        given.left_out.push(format!("the key {} leaves the zone: it was revoked", tags(&revoked)));
    }
    Ok(given)
}

/// The key in a file, or why the zone does not have it. Fails if the zone may need a key that cannot be used.
fn find_key(
    origin: &Name,
    published: PublishedKeys<'_>,
    text: &str,
    stage: &KeyStage,
    has_others: bool,
) -> Result<Result<ZoneKey, Absence>, ImportError> {
    let is_published = |dnskey: &[u8]| published.dnskeys.contains(&dnskey);
    let absence = match stage {
        KeyStage::Gone(reason) => Some(Absence::Gone(reason.clone())),
        KeyStage::Coming => Some(Absence::Coming),
        _ => None,
    };
    // The records of a signed zone count more than the dates in files.
    let is_absent = match public_key(text) {
        Some(dnskey) if published.is_signed => !is_published(&dnskey),
        _ => absence.is_some() && !published.is_signed,
    };
    let no_record = || Absence::Unpublished(origin.clone());
    if is_absent {
        return Ok(Err(absence.unwrap_or_else(no_record)));
    }
    let found = match (read_key(text), absence) {
        (Err(_), Some(absence)) => return Ok(Err(absence)),
        (found, _) => found?,
    };
    match (found.iter().find(|key| is_published(key.dnskey())), &found[..]) {
        (Some(key), _) => Ok(Ok(key.clone())),
        (None, _) if published.is_signed => Ok(Err(no_record())),
        (None, [first, second, ..]) if has_others && first.algorithm() == second.algorithm() => {
            Err(ImportError::UnknownRole(origin.clone()))
        }
        (None, found) => Ok(found.first().cloned().ok_or_else(no_record)),
    }
}

/// The use of an imported key. The cluster continues from the stage that the key had on its last server.
fn use_at(stage: &KeyStage) -> KeyUse {
    match stage {
        KeyStage::Coming | KeyStage::Ahead => KeyUse::Next,
        KeyStage::Active => KeyUse::Current,
        KeyStage::Retired | KeyStage::Gone(_) => KeyUse::Past,
    }
}

/// If the files' dates leave a role without a current key, they are wrong: all its keys become current.
fn keep_one_current(keys: &mut [PlannedKey], is_named: bool) {
    let mut same: Vec<&mut PlannedKey> = keys.iter_mut().filter(|planned| planned.key.is_named() == is_named).collect();
    if same.iter().all(|planned| planned.is_for != KeyUse::Current) {
        same.iter_mut().for_each(|planned| planned.is_for = KeyUse::Current);
    }
}

/// The name of a key in messages: its file, or else its tag.
fn label(request: &SignZone, index: usize) -> String {
    let text = &request.keys[index];
    let tag = || {
        let key = public_key(text).or_else(|| Some(read_key(text).ok()?.first()?.dnskey().to_vec()))?;
        Some(format!("the key {}", key_tag(&key)))
    };
    request.key_names.get(index).cloned().or_else(tag).unwrap_or_else(|| format!("the key file number {}", index + 1))
}

#[cfg(test)]
mod tests {
    use data_encoding::BASE64;
    use grapevine_configuration::dnssec::Algorithm;

    use super::*;

    /// 2026-12-21.
    const NOW_S: u32 = 1_797_811_200;

    /// A BIND key file, with these further lines, and its DNSKEY rdata.
    fn file(number: u8, is_named: bool, lines: &str) -> (String, Vec<u8>) {
        let key = ZoneKey::new(Algorithm::Ecdsa, &[number; 32], is_named).expect("a key");
        let (secret, public) = (BASE64.encode(&[number; 32]), BASE64.encode(&key.dnskey()[4..]));
        let flags = if is_named { 257 } else { 256 };
        let text = format!(
            "Private-key-format: v1.3\nAlgorithm: 13 (ECDSAP256SHA256)\nPrivateKey: {secret}\n{lines}\n\
             example. IN DNSKEY {flags} 3 13 {public}\n"
        );
        (text, key.dnskey().to_vec())
    }

    fn chosen(published: &[&[u8]], is_signed: bool, files: &[&str]) -> Result<(Vec<KeyUse>, Vec<String>), String> {
        let keys = files.iter().map(|text| (*text).to_owned()).collect();
        let names = (1..=files.len()).map(|number| format!("K{number}")).collect();
        let request = SignZone { keys, key_names: names, ..SignZone::default() };
        let origin = "example.".parse().expect("a name");
        let given = choose(&origin, PublishedKeys { dnskeys: published, is_signed }, &request, NOW_S)
            .map_err(|error| error.to_string())?;
        Ok((given.keys.iter().map(|planned| planned.is_for).collect(), given.left_out))
    }

    #[test]
    fn keys_that_have_left_do_not_sign_and_are_named() {
        let (named, dnskey) = file(1, true, "Activate: 20260101000000");
        let (deleted, _) = file(2, false, "Inactive: 20261101000000\nDelete: 20261201000000");
        let old_algorithm = "Algorithm: 5 (RSASHA1)\nModulus: AQ==\nDelete: 20261201000000\n";
        for (published, is_signed) in [(&[&dnskey[..]][..], true), (&[], false)] {
            let (uses, left_out) = chosen(published, is_signed, &[&named, &deleted, old_algorithm]).expect("keys");
            let left = "is left out: it left the zone on 2026-12-01";
            assert_eq!((uses, left_out), (vec![KeyUse::Current], vec![format!("K2 {left}"), format!("K3 {left}")]));
        }
        let (other, _) = file(3, false, "");
        let (_, left_out) = chosen(&[&dnskey], true, &[&named, &other]).expect("a key");
        assert_eq!(left_out, ["K2 is left out: example. has no DNSKEY record for it"]);
        let none = chosen(&[], false, &[&deleted]).expect_err("it has left");
        assert!(none.starts_with("none of these keys signs example.: K1 is left out"), "{none}");
        let missing = chosen(&[&dnskey], true, &[&file(2, true, "").0]).expect_err("another key");
        assert!(missing.contains("K1"), "{missing}");
    }

    #[test]
    fn a_change_of_keys_goes_on_where_the_last_server_was() {
        let (old, old_dnskey) =
            file(1, true, "Activate: 20260101000000\nInactive: 20261201000000\nDelete: 20270101000000");
        let (new, new_dnskey) = file(2, true, "Activate: 20261201000000");
        let (ahead, ahead_dnskey) = file(3, true, "Publish: 20261201000000\nActivate: 20270101000000");
        let published = [&old_dnskey[..], &new_dnskey, &ahead_dnskey];
        let (uses, left_out) = chosen(&published, true, &[&old, &new, &ahead]).expect("keys");
        assert_eq!((uses, left_out), (vec![KeyUse::Past, KeyUse::Current, KeyUse::Next], vec![]));
        // The zone was signed with it anyway.
        assert_eq!(chosen(&published[..1], true, &[&old]), Ok((vec![KeyUse::Current], vec![])));
        let missing = chosen(&published, true, &[&new]).expect_err("the zone has more keys");
        assert!(missing.contains("give their files, too"), "{missing}");
    }

    #[test]
    fn a_revoked_key_is_not_needed() {
        let (key, dnskey) = file(1, true, "");
        let revoked = [&[1, 0x81, 3, 13][..], &[7; 64]].concat();
        let (_, left_out) = chosen(&[&dnskey, &revoked], true, &[&key]).expect("a key");
        assert!(left_out[0].contains("it was revoked"), "{left_out:?}");
    }
}
