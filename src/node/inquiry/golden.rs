//! The bytes of requests between members, and of their answers.

use grapevine_answering::querylog::{
    AnswerSource, AskingClient, FoundQueries, GapCause, KeptQuery, KeptSpan, QueryGap, QuerySearch, WantedAnswers,
    WantedClients, WantedNames,
};
use grapevine_answering::resolution::{OutsideQuestion, SharedAnswer};
use grapevine_configuration::access::{
    Credential, CredentialKind, CredentialUse, EndedSessions, RefusalReason, RefusedAttempts, Removal, Revocations,
};
use grapevine_configuration::blocking::ListState;
use grapevine_configuration::devices::Sighting;
use grapevine_configuration::encryption::{KeyChange, KeyStep, KeyText};
use grapevine_configuration::secondary::{MirrorState, SecondaryZone};
use grapevine_configuration::service_address::{
    Impairment, OtherMachine, RouterSession, RouterState, ServiceReport, ServiceState,
};
use grapevine_configuration::settings::{ClusterSetting, NodeSetting, ValueSource};
use grapevine_configuration::tables::CredentialId;
use grapevine_dns::codec::golden::Golden;
use grapevine_dns::net::HardwareAddress;
use grapevine_dns::variants;
use grapevine_dns::zone::{Name, RecordType, ViewName};
use grapevine_membership::report::{
    DiskFault, HeldDiagnostic, HeldFile, MemberHealth, NodeDetails, NodeReport, NodeVitals, OwnAnswer, UpstreamFacts,
};
use grapevine_membership::swim::MemberState;

use super::*;

fn zone() -> Name {
    "corp.example.".parse().expect("a name")
}

fn sighting() -> Sighting {
    Sighting {
        address: "192.0.2.17".parse().expect("an address"),
        hardware: Some(HardwareAddress([0, 0, 0x5e, 0, 0x53, 1])),
        host: Some("tablet".to_owned()),
        seen_s: 1_700_000_000,
    }
}

fn query_search() -> QuerySearch {
    let hardware = vec![HardwareAddress([0, 0, 0x5e, 0, 0x53, 1])];
    let networks = vec!["192.0.2.0/24".parse().expect("a network")];
    QuerySearch {
        names: Some(WantedNames::Below(zone())),
        clients: Some(WantedClients { hardware, networks }),
        answers: WantedAnswers::Blocked,
        from_ms: 1_700_000_000_000,
        until_ms: 1_700_000_060_000,
        limit: 300,
        is_settled: true,
    }
}

fn found_queries() -> FoundQueries {
    let client = AskingClient { address: Some(sighting().address), hardware: sighting().hardware };
    let query = KeptQuery {
        addresses: Vec::new(),
        at_ms: 1_700_000_000_000,
        count: 2,
        client,
        name: zone(),
        rtype: RecordType::AAAA,
        rcode: 3,
        source: AnswerSource::Cache,
        took_us: 300,
    };
    let gap =
        QueryGap { from_ms: 1_700_000_000_000, until_ms: 1_700_000_060_000, queries: 300, cause: GapCause::TooFast };
    let kept = KeptSpan {
        since_ms: Some(1_700_000_000_000),
        now_ms: 1_700_000_060_000,
        problem: Some("it is full".to_owned()),
        gaps: vec![gap],
    };
    FoundQueries { queries: vec![query], until_ms: 1_700_000_060_000, kept }
}

fn held_file() -> HeldFile {
    HeldFile {
        origin: zone(),
        path: "zones/corp.example.zone".into(),
        reason: "it has an error".to_owned(),
        approvable: true,
        missing: false,
        diagnostics: vec![HeldDiagnostic {
            path: "corp.example.zone".to_owned(),
            line: 7,
            column: 300,
            level: "error".to_owned(),
            message: "no address".to_owned(),
        }],
        since_ms: 1_700_000_000_000,
    }
}

#[test]
fn the_golden_questions_between_members() {
    let mut golden = Golden::sent("questions");
    let ended = EndedSessions { user: "ann".to_owned(), first_ms: 1, last_ms: 2, expires_s: 3 };
    let revocations = Revocations { credentials: [CredentialId([7; 16])].into(), sessions: [ended.clone()].into() };
    let question = OutsideQuestion {
        name: b"\x03www\x07example\0".as_slice().into(),
        rtype: 28,
        checking_disabled: true,
        is_validated: false,
    };
    let edit = EditId { actor: [1; 16], count: 300 };
    let key = KeyChange { by: "ns1".to_owned(), key: KeyText("c2VjcmV0".to_owned()), step: KeyStep::SealWith };
    golden.value("Sighting", &sighting());
    golden.value("HardwareAddress", &HardwareAddress([0, 0, 0x5e, 0, 0x53, 1]));
    golden.value("OutsideQuestion", &question);
    golden.value("EditId", &edit);
    golden.value("KeyText", &key.key);
    golden.value("KeyChange", &key);
    variants!(golden, KeyStep { Accept, SealWith, AcceptOnly, Withdraw });
    variants!(golden, MemberState { Alive, Suspect, Down, Left });
    let drain = grapevine_configuration::service_address::Drain { persist: true, force: false };
    variants!(golden, Inquiry {
        Held,
        Settle(zone()),
        Served(zone()),
        Approve { zone: zone(), may_delete: true },
        Reject(zone()),
        Resolve(question.clone()),
        Flush(zone()),
        Mirrors,
        Health,
        Ask(zone(), RecordType::AAAA),
        ChangeKeys(key),
        Edits { zone: zone(), wanted: vec![edit] },
        EditWithSerial { zone: zone(), serial: 2_026_010_100 },
        Clock,
        Settings,
        Lists,
        Service,
        AskAs { name: zone(), rtype: RecordType::AAAA, client: "192.0.2.17".parse().expect("an address") },
        OtherMachines,
        Abilities,
        CredentialUses,
        RefusedAttempts,
        Devices,
        SeenDevices(vec![sighting()]),
        Queries(query_search()),
        Figures(query_search()),
        FailedLogins { client: [192, 0, 2, 7].into(), name: "ops".to_owned() },
        Drain(true),
        Routers,
        Stay(vec![[192, 0, 2, 53].into()]),
        ConsoleHosts,
        Revoke(revocations.clone()),
        Remove { removal: Removal::Token("ci".to_owned()), who: "ann".to_owned() },
        Report,
        Vitals,
        DrainWith(drain),
        ResolveWith { question, upstreams: 70_000, is_relay: true },
        TestUpstreams,
        StayFor(vec![[192, 0, 2, 53].into()], Impairment::Total),
        TryAddresses(vec![[192, 0, 2, 53].into()]),
        Change(Some("6eb6e736d1634640".to_owned())),
        WholeChange(ChangeName::Id("6eb6e736d1634640".to_owned())),
        Named("jobs.list".to_owned(), "{}".to_owned()),
    });
    variants!(golden, ChangeName { Id("6e".to_owned()), Set("import".to_owned()) });
    variants!(golden, Impairment { None, Partial, Total });
    golden.value("Drain", &drain);
    golden.value("Revocations", &revocations);
    golden.value("CredentialId", &CredentialId([7; 16]));
    golden.value("EndedSessions", &ended);
    variants!(golden, Removal {
        Token("ci".to_owned()),
        User("ann".to_owned()),
        Key(zone()),
        Rule("acme. update all".to_owned()),
        Sessions(ended.clone()),
        UserEntry { name: "ann".to_owned(), rights: Some("read".to_owned()), hash: None },
    });
    golden.value("QuerySearch", &query_search());
    golden.value("WantedClients", &query_search().clients);
    variants!(golden, WantedAnswers { All, Blocked, Errors, Slow, Answered });
    variants!(golden, WantedNames { Below(zone()), With(b"corp".to_vec()) });
    golden.check();
}

#[test]
fn the_golden_answers_between_members() {
    let mut golden = Golden::sent("answers");
    let version = ServedVersion { serial: 2_026_010_100, version: [7; 8] };
    let answer = SharedAnswer { message: vec![0x12, 0x34], age_ms: 70_000, is_authentic: true };
    let mirror = MirrorState { origin: zone(), serial: Some(7), problem: Some("no answer".to_owned()) };
    let health = MemberHealth {
        version: "0.1.0".to_owned(),
        started_ms: 1_700_000_000_000,
        queries: 70_000,
        dns: vec!["192.0.2.1:53".parse().expect("an address"), "[2001:db8::1]:53".parse().expect("an address")],
        problems: vec!["the disk is full".to_owned()],
        warnings: vec!["the certificate expires".to_owned()],
    };
    let own = OwnAnswer { message: Ok(vec![1, 2]), took_us: 300 };
    let by = By {
        made_ms: 1_700_000_000_000,
        via: "api".to_owned(),
        who: "ada".to_owned(),
        node: "ns1".to_owned(),
        note: "ticket 17".to_owned(),
        request: Some("r-1".to_owned()),
        actor: "01".repeat(16),
        count: 300,
    };
    let edit = KnownEdit { id: EditId { actor: [1; 16], count: 300 }, by: by.clone(), serial: 2_026_010_100 };
    let list =
        ListState { name: "ads".to_owned(), read_ms: Some(1_700_000_000_000), rules: None, read: None, problem: None };
    let service = ServiceReport {
        heartbeats: vec!["192.0.2.1:7947".parse().expect("an address")],
        addresses: vec![ServiceState {
            address: "192.0.2.53".parse().expect("an address"),
            held_since_ms: Some(1_700_000_000_000),
            next: Some("ns2".to_owned()),
            is_near: true,
            problem: Some("it was drained".to_owned()),
        }],
    };
    let other = OtherMachine {
        address: "192.0.2.53".parse().expect("an address"),
        hardware: "00:00:5e:00:53:01".to_owned(),
        since_ms: 1_700_000_000_000,
        node: Some("ns1".to_owned()),
        cluster: Some("lab".to_owned()),
        is_copy: true,
    };
    let setting = NodeSetting {
        key: "dns.rotate".to_owned(),
        value: Some("true".to_owned()),
        source: ValueSource::Node,
        place: "grapevine.toml:7".to_owned(),
        problem: Some("no upstream answers".to_owned()),
    };
    let credential = Credential { kind: CredentialKind::Key, name: "acme.".to_owned() };
    let client = "192.0.2.17".parse().expect("an address");
    let used = CredentialUse { credential, at_ms: 1_700_000_000_000, client };
    let refused = RefusedAttempts {
        reason: RefusalReason::Update,
        client: Some(client),
        credential: Some("acme.".to_owned()),
        count: 300,
        first_ms: 1_700_000_000_000,
        last_ms: 1_700_000_060_000,
        wanted: "acme. update corp.example.".to_owned(),
        advice: Some("grapevine access add acme. update corp.example.".to_owned()),
    };
    golden.value("Credential", &used.credential);
    variants!(golden, CredentialKind { Token, Key, Rule, Person });
    golden.value("CredentialUse", &used);
    variants!(
        golden,
        RefusalReason {
            NoToken,
            UnknownToken,
            TokenScope,
            OtherSite,
            UnknownKey,
            WrongSignature,
            Update,
            Transfer,
            Notify,
            WrongPassword,
        }
    );
    golden.value("RefusedAttempts", &refused);
    golden.value("NodeSetting", &setting);
    variants!(golden, ValueSource { Default, Cluster, Node });
    golden.value("HeldDiagnostic", &held_file().diagnostics[0]);
    golden.value("HeldFile", &held_file());
    golden.value("ServedVersion", &version);
    golden.value("SharedAnswer", &answer);
    golden.value("MirrorState", &mirror);
    golden.value("ListState", &list);
    golden.value("ServiceReport", &service);
    golden.value("ServiceState", &service.addresses[0]);
    golden.value("OtherMachine", &other);
    golden.value("MemberHealth", &health);
    golden.value("OwnAnswer", &own);
    golden.value("OwnAnswer, none", &OwnAnswer { message: Err("too busy".to_owned()), took_us: 0 });
    golden.value("By", &by);
    golden.value("KnownEdit", &edit);
    let outline = ChangeOutline { id: "6eb6e736d1634640".to_owned(), made_ms: 7, digest: [8; 16] };
    golden.value("ChangeOutline", &outline);
    variants!(golden, DecisionOutcome { Done("restored".to_owned()), Refused("not held".to_owned()), WouldDelete });
    let session = RouterSession {
        router: [198, 51, 100, 1].into(),
        asn: 65000,
        since_ms: Some(1_700_000_000_000),
        announced: vec![[192, 0, 2, 53].into()],
        has_bfd: true,
        problem: Some("a reason".to_owned()),
    };
    let prefixes = vec!["192.0.2.0/24".parse().expect("a prefix")];
    let router = RouterState { session: session.clone(), interface: Some("eth0".to_owned()), prefixes };
    let upstreams = UpstreamFacts { fingerprint: 70_000, is_local: true, validates: false, is_failing: true };
    golden.value("RouterState", &router);
    golden.value("UpstreamFacts", &upstreams);
    variants!(golden, DiskFault { Full, ReadOnly });
    let details = NodeDetails {
        dns: health.dns.clone(),
        problems: health.problems.clone(),
        warnings: health.warnings.clone(),
        files: vec![held_file()],
        mirrors: vec![mirror.clone()],
        settings: vec![setting.clone()],
        lists: vec![list.clone()],
        service: service.clone(),
        other_machines: vec![other.clone()],
        routers: vec![router.clone()],
    };
    let report = NodeReport {
        readiness: Default::default(),
        site: "berlin".to_owned(),
        release: "0.1.0".to_owned(),
        capabilities: vec!["signing".to_owned()],
        started_ms: 1_700_000_000_000,
        clock_jumps: 2,
        is_healthy: true,
        uses_tcp: false,
        held: vec![[192, 0, 2, 53].into()],
        announced: vec![[192, 0, 2, 54].into()],
        in_lan: vec![[192, 0, 2, 53].into()],
        is_drained: false,
        upstreams: Some(upstreams),
        details_version: 300,
        details: Some(details),
    };
    golden.value("NodeDetails", &report.details);
    golden.value("NodeReport", &report);
    golden.value("NodeVitals", &NodeVitals { wall_ms: 1_700_000_000_000, queries: 300 });
    variants!(golden, Reply {
        Held(vec![held_file()]),
        Settled(Some(held_file())),
        Served(Some(version)),
        Decided(DecisionOutcome::WouldDelete),
        Resolved(Some(answer)),
        Flushed(300),
        Mirrors(vec![mirror]),
        Health(health),
        Asked(own),
        KeysChanged(Err("no such file".to_owned())),
        Edits(vec![edit]),
        Clock(1_700_000_000_000),
        Settings(vec![setting]),
        Lists(vec![list]),
        Service(service),
        OtherMachines(vec![other]),
        Abilities(vec!["sealed-urls".to_owned()]),
        CredentialUses(vec![used]),
        RefusedAttempts(vec![refused]),
        Devices { seen: vec![sighting()], problems: vec!["no permission".to_owned()] },
        SeenDevices,
        Queries(found_queries()),
        Figures(vec![1, 2]),
        FailedLogins(grapevine_configuration::users::FailedLogins { of_client: 1, client_ago_ms: 2, for_name: 3, name_ago_ms: 4 }),
        Drained(Err("a reason".to_owned())),
        Routers(vec![session.clone()]),
        Stays(true),
        ConsoleHosts(vec!["ns1".to_owned()]),
        Revoked,
        Removed(Ok(Revocations::default())),
        Report(Box::new(report)),
        Vitals(NodeVitals { wall_ms: 1_700_000_000_000, queries: 300 }),
        UpstreamsTested(true),
        AddressesTried(Err("a reason".to_owned())),
        Change(Some(outline)),
        WholeChange(Some(vec![7])),
        Named(Some("[]".to_owned())),
    });
    golden.value("RouterSession", &session);
    let found = found_queries();
    golden.value("FoundQueries", &found);
    golden.value("KeptQuery", &found.queries[0]);
    golden.value("AskingClient", &found.queries[0].client);
    golden.value("KeptSpan", &found.kept);
    golden.value("QueryGap", &found.kept.gaps[0]);
    let view: ViewName = "inside".parse().expect("a name");
    golden.value("ViewName", &view);
    variants!(golden, AnswerSource {
        View(view),
        Own,
        Cache,
        Upstream("192.0.2.53".into()),
        Blocked("ads.list.".into()),
        Explained("timed out".into()),
    });
    variants!(golden, GapCause { TooFast, Disk("it is full".to_owned()), Flood(found.queries[0].client) });
    golden.check();
}

#[test]
fn the_golden_texts_of_mirrored_zones() {
    let mut golden = Golden::lasting("mirrored-zones");
    for text in ["corp.example. 192.0.2.1:53", "corp.example. 192.0.2.1:53,[2001:db8::1]:5353 key=acme. catalog"] {
        let mirror: SecondaryZone = text.parse().expect("a mirrored zone");
        golden.text(if mirror.is_catalog { "MirroredZone, catalog" } else { "MirroredZone" }, &mirror.to_string());
    }
    golden.check();
}

#[test]
fn the_golden_text_of_a_setting() {
    let mut golden = Golden::lasting("settings");
    let change = ClusterSetting {
        key: "resolver.upstreams".to_owned(),
        value: Some("[\"192.0.2.53:53\"]".to_owned()),
        before: None,
        changed_ms: 1_700_000_000_000,
        who: "ada".to_owned(),
        node: "ns1".to_owned(),
        unites: false,
    };
    let united = ClusterSetting { unites: true, ..change.clone() };
    for (name, change) in [("ClusterSetting", change), ("ClusterSetting, united", united)] {
        let text = serde_json::to_string(&change).expect("JSON");
        golden.text(name, &text);
        assert_eq!(serde_json::from_str(&text).ok(), Some(change));
    }
    golden.check();
}
