//! Responses that only an attacker composes, from real signatures. The process tests compare ordinary ones with Unbound.

use std::collections::BTreeMap;

use data_encoding::BASE32HEX_NOPAD;
use proptest::prelude::*;
use ring::signature::{Ed25519KeyPair, KeyPair};

use super::*;
use crate::master::parse_rdata;
use crate::zone::{Name, Rdata, Record, RecordType, RrsetBuf, key_tag, nsec3_hash, signed_bytes};

const NOW: i64 = 1_800_000_000;
const NOERROR: u8 = 0;
const NXDOMAIN: u8 = 3;
/// The zone with the trust anchor.
const ZONE: &str = "ex.";

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

/// All zones have this key.
fn key() -> (Ed25519KeyPair, Record) {
    let secret = Ed25519KeyPair::from_seed_unchecked(&[1; 32]).expect("a seed");
    let rdata = Rdata::new([&[1, 1, 3, 15], secret.public_key().as_ref()].concat());
    (secret, Record { owner: name(ZONE), rtype: RecordType::DNSKEY, ttl: 300, rdata })
}

/// `OWNER TYPE RDATA`.
fn record(line: &str) -> Record {
    let [owner, rtype, rdata] = Vec::from_iter(line.splitn(3, ' '))[..] else { panic!("{line}") };
    let rtype = rtype.parse().expect("a type");
    Record { owner: name(owner), rtype, ttl: 300, rdata: parse_rdata(rtype, rdata, &Name::root()).expect("rdata") }
}

fn signed_by(signer: &str, record: Record) -> Vec<Record> {
    let rrsig = signature(signer, std::slice::from_ref(&record));
    vec![record, rrsig]
}

fn signature(signer: &str, records: &[Record]) -> Record {
    let record = &records[0];
    let ((secret, dnskey), labels) = (key(), record.owner.label_count() - usize::from(record.owner.is_wildcard()));
    let mut rrsig = [&record.rtype.0.to_be_bytes()[..], &[15, labels as u8]].concat();
    rrsig.extend([300, NOW as u32 + 1000, NOW as u32 - 1000].map(u32::to_be_bytes).as_flattened());
    rrsig.extend(key_tag(dnskey.rdata.as_wire()).to_be_bytes());
    rrsig.extend(name(signer).as_wire());
    let rrset = RrsetBuf::new(record.rtype, 300, records.iter().map(|it| &it.rdata));
    rrsig.extend(secret.sign(&signed_bytes(&rrsig, record.owner.as_wire(), rrset.as_rrset())).as_ref());
    Record { rtype: RecordType::RRSIG, rdata: Rdata::new(rrsig), ..record.clone() }
}

fn signed(line: &str) -> Vec<Record> {
    signed_by(ZONE, record(line))
}

/// The same records at another owner.
fn expanded(records: Vec<Record>, owner: &str) -> Vec<Record> {
    records.into_iter().map(|record| Record { owner: name(owner), ..record }).collect()
}

/// The question is `NAME TYPE`.
fn message(question: &str, rcode: u8, answers: &[Record], authority: &[Record]) -> Vec<u8> {
    let (qname, qtype) = question.split_once(' ').expect("two words");
    let mut message = vec![0, 0, 0x81, rcode];
    message.extend([1, answers.len() as u16, authority.len() as u16, 0].map(u16::to_be_bytes).as_flattened());
    message.extend(name(qname).as_wire());
    message.extend([qtype.parse::<RecordType>().expect("a type").0, 1].map(u16::to_be_bytes).as_flattened());
    for Record { owner, rtype, ttl, rdata } in answers.iter().chain(authority) {
        message.extend([owner.as_wire(), &rtype.0.to_be_bytes(), &[0, 1], &ttl.to_be_bytes()].concat());
        message.extend([&(rdata.as_wire().len() as u16).to_be_bytes(), rdata.as_wire()].concat());
    }
    message
}

fn response(message: &[u8]) -> Response {
    Response::read(message).expect("it is well-formed")
}

fn anchors() -> TrustAnchors {
    let mut anchors = TrustAnchors::default();
    anchors.add(&name(ZONE), RecordType::DNSKEY, key().1.rdata.as_wire());
    anchors
}

fn chain_of_anchor() -> Chain {
    let Delegation::Signed(ds) = Delegation::of_anchor(&anchors(), &name(ZONE)) else { panic!("it is supported") };
    let (keys, mut chain) = (message("ex. DNSKEY", NOERROR, &signed_by(ZONE, key().1), &[]), Chain::default());
    chain.extend(&ds.link(&response(&keys), NOW).expect("the anchor's key"));
    chain
}

/// The security and the message for clients. `plain.ex.` is an unsigned zone, and `exempt.ex.` is exempt.
fn judge(message: &[u8]) -> Result<(Security, Response), Problem> {
    let response = response(message);
    let claims = Claims::of(&response, &anchors(), &|it| it.is_at_or_below(&name("exempt.ex.")));
    let is_signed = |it: &Name| it.is_at_or_below(&name(ZONE)) && !it.is_at_or_below(&name("plain.ex."));
    let chain = |it: &Name| (it.clone(), if is_signed(it) { chain_of_anchor() } else { Chain::default() });
    let verdict = claims.judge(&BTreeMap::from_iter(claims.chains().map(chain)), NOW).map_err(|it| it.problem)?;
    Ok((verdict.security, self::response(&verdict.message(NOW, u32::MAX))))
}

fn answer(question: &str, answers: &[Record]) -> Result<Security, Problem> {
    judge(&message(question, NOERROR, answers, &[])).map(|(security, _)| security)
}

fn denial(question: &str, rcode: u8, proof: &[Record]) -> Result<Security, Problem> {
    let authority = [&signed("ex. SOA ns. h. 1 1 1 1 300"), proof].concat();
    judge(&message(question, rcode, &[], &authority)).map(|(security, _)| security)
}

/// The NSEC3 chain of a zone with these names and types.
fn nsec3_chain(names: &[(&str, &str)], flags: u8, iterations: u16) -> Vec<Record> {
    let hash = |text: &str| BASE32HEX_NOPAD.encode(&nsec3_hash(name(text).as_wire(), iterations, &[]));
    let hashed = BTreeMap::from_iter(names.iter().map(|(owner, types)| (hash(owner), types)));
    let pairs = hashed.iter().zip(hashed.keys().cycle().skip(1));
    pairs
        .flat_map(|((own, types), next)| signed(&format!("{own}.ex. NSEC3 1 {flags} {iterations} - {next} {types}")))
        .collect()
}

#[test]
fn names_in_rdata_count_in_lower_case_only_for_the_types_of_rfc_4034() {
    let with_capitals = |rtype: &str, rdata: &str| {
        let mut records = signed(&format!("www.ex. {rtype} {}", rdata.replace("NAME", "host.example.")));
        records[0] = record(&format!("www.ex. {rtype} {}", rdata.replace("NAME", "Host.EXAMPLE.")));
        answer(&format!("www.ex. {rtype}"), &records)
    };
    for (types, rdata) in [
        ("NS CNAME MB MG MR PTR DNAME", "NAME"),
        ("MX AFSDB RT KX", "1 NAME"),
        ("MINFO RP", "NAME NAME"),
        ("SOA", "NAME NAME 1 1 1 1 1"),
        ("PX", "1 NAME NAME"),
        ("SRV", "1 1 1 NAME"),
        ("NAPTR", "1 1 S SIP \"\" NAME"),
        ("A6", "64 ::1 NAME"),
    ] {
        types.split(' ').for_each(|rtype| assert_eq!(with_capitals(rtype, rdata), Ok(Security::Secure), "{rtype}"));
    }
    for (rtype, rdata) in [("NSEC", "NAME A"), ("HTTPS", "1 NAME"), ("LP", "1 NAME")] {
        assert_eq!(with_capitals(rtype, rdata), Err(Problem::SignatureInvalid), "{rtype}");
    }
}

#[test]
fn a_compressed_name_is_expanded_also_in_a_type_that_should_have_none() {
    let mut records = signed("www.ex. AFSDB 1 www.ex.");
    records[0].rdata = Rdata::new([0, 1, 0xc0, 12]);
    assert_eq!(answer("www.ex. AFSDB", &records), Ok(Security::Secure));
}

#[test]
fn a_signer_beside_the_name_or_above_its_anchor_does_not_make_it_insecure() {
    for signer in ["plain.ex.", "other.", "."] {
        let forged = signed_by(signer, record("www.ex. A 192.0.2.66"));
        assert_eq!(answer("www.ex. A", &forged), Err(Problem::SignatureMissing), "{signer}");
    }
    let own_ds = signed_by("plain.ex.", record("plain.ex. DS 1 15 200 00"));
    assert_eq!(answer("plain.ex. DS", &own_ds), Err(Problem::SignatureMissing));
    assert_eq!(
        answer("www.ex. A", &[record(". DNAME other."), record("www.ex.other. A 192.0.2.66")]),
        Err(Problem::Stripped)
    );
}

#[test]
fn an_exempt_or_unsigned_alias_does_not_cover_its_target() {
    let alias = |owner: &str| vec![record(&format!("{owner} CNAME www.ex."))];
    for owner in ["a.exempt.ex.", "a.plain.ex."] {
        let question = format!("{owner} A");
        assert_eq!(answer(&question, &[alias(owner), signed("www.ex. A 192.0.2.1")].concat()), Ok(Security::Insecure));
        let forged = [alias(owner), vec![record("www.ex. A 192.0.2.66")]].concat();
        assert_eq!(answer(&question, &forged), Err(Problem::Stripped));
        assert_eq!(judge(&message(&question, NXDOMAIN, &alias(owner), &[])).err(), Some(Problem::Stripped));
        let (_, kept) = judge(&message(&format!("{owner} CNAME"), NOERROR, &forged, &[])).expect("the alias alone");
        assert_eq!(kept.answers.len(), 1);
    }
    let into_exempt = [signed("www.ex. CNAME a.exempt.ex."), vec![record("a.exempt.ex. A 192.0.2.1")]].concat();
    assert_eq!(answer("www.ex. A", &into_exempt), Ok(Security::Insecure));
}

#[test]
fn clients_get_only_proven_records_with_the_signed_ttl() {
    let mut answers = [signed("old.ex. DNAME new.ex."), signed("www.new.ex. A 192.0.2.1")].concat();
    answers.extend(["www.old.ex. CNAME a.plain.ex.", "www.new.ex. TXT forged", "a.plain.ex. A 192.0.2.66"].map(record));
    answers.iter_mut().for_each(|record| record.ttl = 900);
    let (security, kept) =
        judge(&message("www.old.ex. A", NXDOMAIN, &answers, &[record("ex. NS evil.")])).expect("valid");
    assert_eq!((security, kept.rcode().to_int(), kept.authority.len()), (Security::Secure, NOERROR, 0));
    let kept = Vec::from_iter(kept.answers.iter().map(|it| (format!("{} {}", it.owner, it.rtype), it.ttl)));
    assert_eq!(kept, ["old.ex. DNAME", "www.old.ex. CNAME", "www.new.ex. A"].map(|it| (it.to_owned(), 300)));
}

#[test]
fn a_real_nsec_record_denies_only_what_it_knows() {
    for (question, rcode, proof) in [
        ("www.child.ex. A", NXDOMAIN, "child.ex. NSEC z.ex. NS DS"),
        ("child.ex. A", NOERROR, "child.ex. NSEC z.ex. NS DS"),
        ("www.moved.ex. A", NXDOMAIN, "moved.ex. NSEC z.ex. DNAME"),
        ("alias.ex. A", NOERROR, "alias.ex. NSEC z.ex. CNAME"),
        ("www.ex. A", NXDOMAIN, "www.ex. NSEC z.ex. A"),
        ("www.ex. A", NOERROR, "v.ex. NSEC z.ex. A"),
        ("x.wild.ex. A", NXDOMAIN, "*.wild.ex. NSEC z.ex. A"),
        ("x.wild.ex. A", NOERROR, "*.wild.ex. NSEC z.ex. A"),
        ("x.wild.ex. A", NOERROR, "v.ex. NSEC *.wild.ex. A;host.wild.ex. NSEC z.ex. A"),
    ] {
        let proof = Vec::from_iter(proof.split(';').chain(["ex. NSEC a.ex. NS SOA"]).flat_map(signed));
        assert_eq!(denial(question, rcode, &proof), Err(Problem::DenialMissing), "{question}");
    }
    let of_wildcard = expanded(signed("*.ex. NSEC a.ex. TXT"), "www.ex.");
    assert_eq!(denial("www.ex. A", NOERROR, &of_wildcard), Err(Problem::SignatureInvalid));
    let empty = judge(&message("empty.ex. A", NXDOMAIN, &[], &signed("ex. NSEC a.empty.ex. NS SOA")));
    assert_eq!(empty.map(|(security, kept)| (security, kept.rcode().to_int())), Ok((Security::Secure, NOERROR)));
}

#[test]
fn a_wildcard_does_not_stand_for_a_name_that_exists_or_is_below_one() {
    let names = [("ex.", "NS SOA"), ("*.ex.", "A"), ("www.ex.", "TXT")];
    for proof in [[signed("*.ex. NSEC www.ex. A"), signed("www.ex. NSEC ex. TXT")].concat(), nsec3_chain(&names, 0, 0)]
    {
        let verdicts = ["other.ex.", "www.ex.", "a.www.ex."].map(|owner| {
            let answers = expanded(signed("*.ex. A 192.0.2.1"), owner);
            judge(&message(&format!("{owner} A"), NOERROR, &answers, &proof)).map(|(security, _)| security)
        });
        assert_eq!(verdicts, [Ok(Security::Secure), Err(Problem::DenialMissing), Err(Problem::DenialMissing)]);
    }
}

#[test]
fn only_the_parent_proves_that_a_delegation_is_unsigned() {
    let is_secure = |proof: &[Record]| {
        let (mut chain, response) = (chain_of_anchor(), response(&message("child.ex. DS", NOERROR, &[], proof)));
        let delegation = chain.delegation(&name("child.ex."), &response, NOW).map_err(|it| it.problem)?;
        let Delegation::Complete(link) = delegation else { panic!("there is no DS record") };
        chain.extend(&link);
        Ok(chain.is_secure())
    };
    assert_eq!(is_secure(&signed("child.ex. NSEC z.ex. NS")), Ok(false));
    assert_eq!(is_secure(&nsec3_chain(&[("ex.", "NS SOA")], 1, 0)), Ok(false));
    assert_eq!(is_secure(&signed("child.ex. NSEC z.ex. A")), Ok(true));
    assert_eq!(is_secure(&nsec3_chain(&[("ex.", "NS SOA")], 0, 0)), Ok(true));
    assert_eq!(is_secure(&[]), Err(Problem::Stripped));
    for proof in [
        signed("child.ex. NSEC z.ex. NS DS"),
        signed("child.ex. NSEC z.ex. NS SOA"),
        signed_by("child.ex.", record("child.ex. NSEC z.ex. NS")),
        nsec3_chain(&[("ex.", "NS SOA"), ("child.ex.", "NS DS")], 1, 0),
    ] {
        assert_eq!(is_secure(&proof), Err(Problem::DenialMissing));
    }
}

#[test]
fn a_short_rsa_key_beside_a_key_of_another_algorithm_leaves_the_zone_secure() {
    let short = Record { rdata: Rdata::new([&[1, 0, 3, 8, 1, 3][..], &[0xff; 64]].concat()), ..key().1 };
    let keys = [key().1, short];
    let rrsig = signature(ZONE, &keys);
    let Delegation::Signed(ds) = Delegation::of_anchor(&anchors(), &name(ZONE)) else { panic!("it is supported") };
    let (keys, mut chain) = (message("ex. DNSKEY", NOERROR, &[&keys[..], &[rrsig]].concat(), &[]), Chain::default());
    chain.extend(&ds.link(&response(&keys), NOW).expect("the anchor's key"));
    assert!(chain.is_secure());
}

#[test]
fn many_signatures_and_long_names_cause_limited_work() {
    let good = signed("www.ex. A 192.0.2.1");
    let wrong = |count: usize| vec![signed("www.ex. A 192.0.2.2").remove(1); count];
    assert_eq!(answer("www.ex. A", &[wrong(3), good.clone()].concat()), Ok(Security::Secure));
    assert_eq!(answer("www.ex. A", &[wrong(300), good].concat()), Err(Problem::TooMuchWork));
    let deep = |labels: usize, iterations| {
        denial(&format!("{}ex. A", "a.".repeat(labels)), NXDOMAIN, &nsec3_chain(&[("ex.", "NS SOA")], 0, iterations))
    };
    assert_eq!([deep(120, 0), deep(34, 150)], [Ok(Security::Secure); 2]);
    assert_eq!([deep(120, 150), deep(120, 151)], [Err(Problem::TooMuchWork), Ok(Security::Insecure)]);
}

proptest! {
    #[test]
    fn a_changed_byte_causes_no_panic_and_no_other_secure_address(changes in prop::collection::vec(any::<(usize, u8)>(), 1..3)) {
        let answers = [signed("old.ex. DNAME new.ex."), expanded(signed("*.new.ex. A 192.0.2.1"), "www.new.ex.")].concat();
        let proof = nsec3_chain(&[("ex.", "NS SOA"), ("new.ex.", "TXT"), ("*.new.ex.", "A")], 0, 0);
        let mut message = message("www.old.ex. A", NOERROR, &answers, &proof);
        for (at, byte) in changes {
            let length = message.len();
            message[at % length] = byte;
        }
        if Response::read(&message).is_some() && let Ok((Security::Secure, kept)) = judge(&message) {
            let addresses = kept.answers.iter().filter(|rrset| rrset.rtype == RecordType::A);
            prop_assert!(addresses.flat_map(|it| it.records.as_rrset().rdatas()).all(|it| it == [192, 0, 2, 1]));
        }
    }
}
