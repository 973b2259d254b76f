//! The bytes of batches, states and histories, and the values by which nodes compare their zones.

use grapevine_dns::codec::golden::Golden;
use grapevine_dns::zone::{Change, Name, Rdata, Record, RecordType, Soa, Zone, ZoneContent, ZoneDelta};
use grapevine_dns::{codec, variants};

use crate::annotations::change_annotations;
use crate::metazone::change_shared_facts;
use crate::owner_state::{LiveRecord, OwnerState, RrsetState};
use crate::source_format::StoredOrigin;
use crate::transfer::unpack;
use crate::*;

const ACTOR: ActorId = ActorId([0xa1; 16]);
const DOT: Dot = Dot { actor: ACTOR, seq: 300 };
const STAMP: Stamp = Stamp { hlc: Hlc(1_700_000_000_000 << 16), dot: DOT };
const INCARNATION: IncarnationId = IncarnationId([0x1c; 16]);

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

fn version() -> VersionVector {
    let mut version = VersionVector::new();
    version.advance(DOT);
    version.advance(Dot { actor: ActorId([0xb2; 16]), seq: 1 });
    version
}

fn soa() -> Soa {
    let host = Rdata::new(name("ns1.corp.example.").as_wire());
    let (mname, rname) = (host.clone(), host);
    Soa { ttl: 3600, mname, rname, serial: 2_026_010_100, refresh: 7200, retry: 900, expire: 1_209_600, minimum: 300 }
}

fn address(owner: &str) -> Record {
    Record { owner: name(owner), rtype: RecordType::A, ttl: 300, rdata: Rdata::new([192, 0, 2, 80].as_slice()) }
}

fn source() -> EditSource {
    EditSource {
        who: "ada".to_owned(),
        node: "ns1".to_owned(),
        note: "ticket 17".to_owned(),
        request: Some(ClientRequest { id: "r-1".to_owned(), hash: [9; 8] }),
        ..EditSource::new(EditOrigin::Api)
    }
}

fn batch() -> Batch {
    let key = address("www.corp.example.").key();
    Batch {
        zone: name("corp.example."),
        incarnation: INCARNATION,
        dot: DOT,
        deps: version(),
        hlc: STAMP.hlc,
        adds: vec![key.clone()],
        removes: vec![(key.clone(), vec![DOT])],
        ttls: vec![TtlWrite { owner: key.owner, rtype: key.rtype, ttl: Some(60), replaces: vec![DOT] }],
        soa: SoaChange {
            ttl: Some(60),
            mname: Some(soa().mname),
            rname: None,
            refresh: Some(1),
            retry: Some(2),
            expire: Some(3),
            minimum: Some(4),
        },
        floor: Some(2_026_010_100),
        serial: 2_026_010_101,
        source: source(),
    }
}

fn authorship() -> Authorship {
    Authorship { dot: DOT, hlc: STAMP.hlc, serial: 2_026_010_101, source: source() }
}

/// The zone that nodes make of a file with two names.
fn content() -> Zone {
    let mut content = ZoneContent::new(name("corp.example."), soa());
    let rdata = Rdata::new(name("ns1.corp.example.").as_wire());
    content.add(Record { owner: name("corp.example."), rtype: RecordType::NS, ttl: 3600, rdata });
    content.add(address("ns1.corp.example."));
    content.add(address("www.corp.example."));
    Zone::from_content(&content)
}

/// A replica that has created the zone and changed it in each way that leaves a trace in its state.
fn replica() -> Replica {
    let mut replica = Replica::load(StoredState::default(), &()).0;
    let origin = name("corp.example.");
    let deployed = [origin.clone()].into();
    let staged = replica.stage_create(&[content()], &deployed, &source(), ACTOR, 1_700_000_000_000);
    replica.commit(staged.expect("it is new"));
    let alias = Record { rtype: RecordType::CNAME, rdata: soa().mname, ..address("www.corp.example.") };
    let changes = [
        // One stamp for all records of a name, a mark for a declared record, and a record that is not served.
        Change::Add(address("new.corp.example.")),
        Change::Remove(address("ns1.corp.example.").key()),
        Change::Add(alias),
    ];
    for change in changes {
        let request = EditRequest { changes: &[change], mode: EditMode::Unordered, serial: None, source: &source() };
        let group = replica.stage_edits(&origin, &[request], ACTOR, 1_700_000_000_000).expect("there is a zone");
        replica.commit(group.staged.expect("it changes something"));
    }
    replica
}

#[test]
fn the_golden_batch_and_its_parts() {
    let mut golden = Golden::sent("batches");
    golden.value("ActorId", &ACTOR);
    golden.value("IncarnationId", &INCARNATION);
    golden.value("Dot", &DOT);
    golden.value("Hlc", &STAMP.hlc);
    golden.value("VersionVector", &version());
    golden.value("Digest", &Digest([0xd1; 16]));
    golden.value("VersionName", &VersionName { serial: 2_026_010_100, hash: [7; 8] });
    golden.value("Summary", &Summary { incarnation: INCARNATION, version: version(), digest: Digest([0xd1; 16]) });
    golden.value("ClientRequest", &source().request.expect("a request"));
    golden.value("EditSource", &source());
    golden.value("EditSource with a kind", &EditSource { kind: ChangeKind::Undo, is_legacy: false, ..source() });
    golden.value("TtlWrite", &batch().ttls[0]);
    golden.value("SoaChange", &batch().soa);
    golden.value("Batch", &batch());
    variants!(golden, EditOrigin { File, Update, Api, System, Transfer });
    variants!(golden, StoredOrigin { File, Update, Api, System, Transfer, WithKind(EditOrigin::Api, ChangeKind::Undo) });
    variants!(
        golden,
        ChangeKind {
            User,
            Undo,
            Rollback,
            Dnssec,
            DnssecTakeover,
            Observation,
            LegacyAlias,
            AdoptedAliases,
            Automatic
        }
    );
    golden.check();
}

#[test]
fn the_golden_values_by_which_nodes_compare_zones() {
    let mut golden = Golden::sent("comparison");
    let replica = replica();
    let zone = replica.serving(&name("corp.example.")).expect("it is served").state();
    golden.text("the incarnation of a new zone", &ZoneState::genesis(&content(), 1, 7).incarnation().to_string());
    golden.text("the author of its first content", &INCARNATION.genesis_actor().to_string());
    golden.text("the incarnation of the catalog", &metazone_genesis().incarnation().to_string());
    golden.text("the digest of an empty catalog", &metazone_genesis().digest().to_string());
    golden.text("the digest of a zone", &zone.digest().to_string());
    golden.text("the serial of a zone", &zone.serial().to_string());
    golden.text("the digest of all zones", &replica.root().to_string());
    golden.bytes("the hash of a version", &version().hash());
    golden.check();
}

#[test]
fn the_golden_history_and_facts() {
    let mut golden = Golden::stored("history");
    let after = Soa { serial: 2_026_010_101, ..soa() };
    let delta = ZoneDelta { before: soa(), after, removed: Vec::new(), added: vec![address("www.corp.example.")] };
    let entry = HistoryEntry {
        zone: name("corp.example."),
        incarnation: Some(INCARNATION),
        before: Some(2_026_010_100),
        after: Some(2_026_010_101),
        version: [7; 8],
        at_ms: 1_700_000_000_000,
        cause: Cause::Edit(authorship()),
        removed: 0,
        added: 1,
        delta: Some(delta),
    };
    let head = HistoryHead { incarnation: Some(INCARNATION), version: version(), serial: 2_026_010_101, count: 300 };
    let facts = Facts {
        actor: Some(ACTOR),
        generation: 1_700_000_000_000,
        initialised: true,
        peers: vec!["192.0.2.1:7946".parse().expect("an address")],
    };
    golden.value("Authorship", &authorship());
    golden.value("HistoryEntry", &entry);
    golden.value("HistoryHead", &head);
    golden.value("Facts", &facts);
    variants!(golden, Cause {
        Begun,
        Created(None),
        Edit(authorship()),
        State,
        Switched(Some(authorship())),
        Deleted(Some(authorship())),
    });
    golden.check();
}

#[test]
fn the_golden_state_of_a_zone() {
    let mut golden = Golden::stored("states");
    let record = LiveRecord { rdata: address("a.").rdata, stamps: [STAMP].into_iter().collect() };
    let rrset =
        RrsetState { records: [record.clone()].into_iter().collect(), ttls: [(STAMP, 300)].into_iter().collect() };
    let mut owner = OwnerState::default();
    owner.insert(RecordType::A, rrset.clone());
    golden.value("Stamp", &STAMP);
    golden.value("LiveRecord", &record);
    golden.value("RrsetState", &rrset);
    golden.value("OwnerState", &owner);
    let replica = replica();
    let zone = replica.serving(&name("corp.example.")).expect("it is served").state();
    let [chunk] = &zone.encode()[..] else { panic!("a small zone has one chunk") };
    let plain = |bytes: &[u8]| lz4_flex::block::decompress_size_prepended(bytes).expect("it is compressed");
    golden.readable("Chunk: TransferHeader, SoaRegisters, Register", chunk, plain);
    golden.check();
}

#[test]
fn the_golden_patch_of_an_older_version() {
    let mut golden = Golden::sent("patches");
    let replica = replica();
    let served = replica.serving(&name("corp.example.")).expect("it is served").snapshot();
    let patch = VersionPatch::find(Some(served), VersionName::of(served), &[], |_| Ok(HistoryPage::default()));
    let plain = |bytes: &[u8]| codec::encode(&unpack::<VersionPatch>(bytes).expect("a patch"));
    golden.readable("VersionPatch", &patch.expect("it is served").pack(), plain);
    golden.check();
}

#[test]
fn the_golden_records_of_the_metazone() {
    let mut golden = Golden::lasting("catalog");
    let member = ListedZone { origin: name("corp.example."), generation: 3, incarnation: INCARNATION };
    let mut add = |what: &str, changes: &[Change]| {
        let [Change::Add(Record { owner, rtype, ttl, rdata })] = changes else { panic!("{what}: {changes:?}") };
        golden.text(what, &format!("{owner} {ttl} {rtype} {rdata:?}"));
    };
    add("a zone", &Metazone::list(&member));
    add("a zone of a deployment", &[Metazone::list_as_deployed(&member)]);
    add("a zone that follows a primary", &[Metazone::list_as_mirrored(&member)]);
    let last = Stub { generation: 3, serial: 2_026_010_100 };
    add("a deleted zone", &Metazone::default().delist(&member.origin, last));
    for kind in [
        SharedFactKind::Silent,
        SharedFactKind::Expired,
        SharedFactKind::Member,
        SharedFactKind::Parent,
        SharedFactKind::Alias,
    ] {
        add(&format!("a setting, {kind:?}"), &change_shared_facts(kind, &[], &["a text".to_owned()]));
    }
    let note = |rrset| [Annotation { rrset, text: "a text".to_owned() }];
    add("a note about a zone", &change_annotations(&member.origin, &[], &note(None)));
    let rrset = Some((name("www.corp.example."), RecordType::A));
    add("a note about an RRset", &change_annotations(&member.origin, &[], &note(rrset)));
    golden.check();
}
