//! The bytes of names, records and differences between versions, and of the blocks that states consist of.

use super::*;
use crate::codec::golden::Golden;
use crate::variants;

#[test]
fn the_golden_records() {
    let mut golden = Golden::sent("records");
    let owner: Name = "www.corp.example.".parse().expect("a name");
    let rdata = Rdata::new([192, 0, 2, 80].as_slice());
    let record = Record { owner: owner.clone(), rtype: RecordType::A, ttl: 3600, rdata: rdata.clone() };
    let host = Rdata::new(b"\x03ns1\x04corp\x07example\0".as_slice());
    let soa = Soa {
        ttl: 3600,
        mname: host.clone(),
        rname: host,
        serial: 2_026_010_100,
        refresh: 7200,
        retry: 900,
        expire: 1_209_600,
        minimum: 300,
    };
    let delta = ZoneDelta {
        before: soa.clone(),
        after: Soa { serial: 2_026_010_101, ..soa.clone() },
        removed: vec![record.clone()],
        added: vec![Record { ttl: 60, ..record.clone() }],
    };
    golden.value("Name", &owner);
    golden.value("RecordType", &RecordType::CAA);
    golden.value("Rdata", &rdata);
    golden.value("RecordKey", &record.key());
    golden.value("Record", &record);
    golden.value("Soa", &soa);
    golden.value("ZoneDelta", &delta);
    let observation = super::ObservationChange {
        owner: Name::root(),
        remove: Vec::new(),
        add: vec![Rdata::new([0, 0, 2, 0].as_slice())],
    };
    variants!(golden, Change {
        Add(record.clone()),
        Remove(record.key()),
        Ttl { owner: owner.clone(), rtype: RecordType::A, ttl: 60 },
        Soa(soa),
        AddDefault(record.key()),
        RemoveRrset { owner: owner.clone(), rtype: RecordType::A },
        RemoveOwner { owner },
        SignBy(b"a plan".to_vec()),
        Observe(Box::new(observation.clone())),
        Contest(record.key()),
        Disinherit(record.key()),
    });
    golden.value("ObservationChange", &observation);
    golden.check();
}

#[test]
fn the_golden_block_of_a_name() {
    let mut golden = Golden::stored("blocks");
    let mut address = RrsetBuf::new(RecordType::A, 300, []);
    address.push(&[192, 0, 2, 80]);
    address.push(&[192, 0, 2, 81]);
    let mut text = RrsetBuf::new(RecordType::TXT, 60, []);
    text.push(b"\x05first");
    let block =
        Block::new(b"\x03www\x04corp\x07example\0", &[address.as_rrset(), text.as_rrset()], b"data of the replica");
    let mut row = Vec::new();
    block.append_to(&mut row);
    golden.bytes("Block", &row);
    golden.check();
}
