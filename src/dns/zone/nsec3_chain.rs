//! Chooses the NSEC3 chain of a zone that is in use (RFC 5155 §7.2). While a zone changes its salt it has two chains,
//! and only the one named by an NSEC3PARAM record at the apex is complete.

use ring::digest;

use super::Rrset;

/// The only hash algorithm there is (RFC 5155 §11).
const SHA1: u8 = 1;
/// The position of the iterations in the rdata of both NSEC3PARAM and NSEC3, after the algorithm and the flags.
const ITERATIONS: usize = 2;

/// The NSEC3PARAM record that names the chain in use. Records with flags are ignored (RFC 5155 §4.1.2).
pub(super) fn in_use(params: Rrset<'_>) -> Option<&[u8]> {
    params.rdatas().find(|rdata| rdata.starts_with(&[SHA1, 0]))
}

/// Whether an NSEC3 record belongs to the chain of an NSEC3PARAM record: algorithm, iterations and salt are equal.
pub(super) fn has_record(param: &[u8], nsec3: &[u8]) -> bool {
    nsec3.first() == param.first() && nsec3.get(ITERATIONS..).is_some_and(|rest| rest.starts_with(&param[ITERATIONS..]))
}

/// The hash of a name in lower-cased wire form (RFC 5155 §5).
pub fn nsec3_hash(name: &[u8], iterations: u16, salt: &[u8]) -> [u8; digest::SHA1_OUTPUT_LEN] {
    let round = |input: &[u8]| {
        let mut context = digest::Context::new(&digest::SHA1_FOR_LEGACY_USE_ONLY);
        context.update(input);
        context.update(salt);
        let mut output = [0; digest::SHA1_OUTPUT_LEN];
        output.copy_from_slice(context.finish().as_ref());
        output
    };
    (0..iterations).fold(round(name), |hash, _| round(&hash))
}

#[cfg(test)]
mod tests {
    use super::super::{Name, Rdata, Record, RecordType, RrsetBuf, Soa, Zone, ZoneContent};
    use super::nsec3_hash;

    const OLD: &[u8] = &[1, 0, 0, 0, 1, 0xaa];
    const NEW: &[u8] = &[1, 0, 0, 0, 1, 0xbb];

    fn name(text: &str) -> Name {
        text.parse().expect("a name")
    }

    fn nsec3(param: &[u8]) -> Rdata {
        // With opt-out set, the next hash and no types.
        Rdata::new([&[1, 1], &param[2..], &[20], &[0; 20]].concat())
    }

    fn owner_of(zone: &Zone, hash: &str) -> Option<Name> {
        zone.nsec3_at_or_before(name(hash).as_wire()).map(|(owner, _)| owner.clone())
    }

    #[test]
    fn only_the_chain_that_the_apex_names_is_used() {
        let root = Rdata::new([0u8].as_slice());
        let (mname, rname) = (root.clone(), root);
        let soa = Soa { ttl: 60, mname, rname, serial: 7, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        let mut content = ZoneContent::new(name("example."), soa);
        let mut add = |owner: &str, rtype, rdata| {
            content.add(Record { owner: name(owner), rtype, ttl: 60, rdata });
        };
        add("example.", RecordType::NSEC3PARAM, Rdata::new(OLD));
        add("1a.example.", RecordType::NSEC3, nsec3(OLD));
        add("1b.example.", RecordType::NSEC3, nsec3(NEW));
        let mut zone = Zone::from_content(&content);
        assert_eq!(owner_of(&zone, "2.example."), Some(name("1a.example.")));
        let param = |rdata: &[u8]| vec![RrsetBuf::new(RecordType::NSEC3PARAM, 0, [&Rdata::new(rdata)])];
        zone.set(&name("example."), param(NEW));
        assert_eq!(owner_of(&zone, "2.example."), Some(name("1b.example.")));
        zone.set(&name("1c.example."), vec![RrsetBuf::new(RecordType::NSEC3, 60, [&nsec3(NEW)])]);
        zone.set(&name("1d.example."), vec![RrsetBuf::new(RecordType::NSEC3, 60, [&nsec3(OLD)])]);
        assert_eq!(owner_of(&zone, "2.example."), Some(name("1c.example.")));
        zone.set(&name("example."), param(&[1, 1, 0, 0, 1, 0xbb]));
        assert!(!zone.has_nsec3(), "a parameter with flags names no chain");
    }

    #[test]
    fn hashes_are_those_of_rfc_5155_appendix_a() {
        let hashed = |text: &str| {
            let hash = nsec3_hash(name(text).as_wire(), 12, &[0xaa, 0xbb, 0xcc, 0xdd]);
            data_encoding::BASE32HEX_NOPAD.encode(&hash).to_lowercase()
        };
        assert_eq!(hashed("example"), "0p9mhaveqvm6t7vbl5lop2u3t2rp3tom");
        assert_eq!(hashed("ns1.example"), "2t7b4g4vsa5smi47k61mv5bv1a22bojr");
        assert_eq!(hashed("x.y.w.example"), "2vptu5timamqttgl4luu9kg21e0aor3s");
    }
}
