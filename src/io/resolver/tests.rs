//! The resolver with upstreams that the test controls.

mod fail_over;
mod members;
mod old_servers;
mod routes;
mod scripted_server;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use domain::base::iana::{Class, Rcode, Rtype};
use domain::base::name::ToName;
use domain::base::opt::ExtendedError;
use domain::base::{Message, MessageBuilder, Name, Serial, Ttl};
use domain::rdata::{A, Cname, Soa};
use grapevine_answering::answer::Deferred;
use grapevine_answering::resolution::OutsideQuestion;
use grapevine_dns::zone::RecordType;
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::{OwnerRequest, Resolver, ResolverSettings, RootZone, Route, UpstreamOrder, ValidationMode};
use crate::metrics::Metrics;

/// How long to wait for any fact.
const DEADLINE: Duration = Duration::from_secs(30);
const LIMIT: usize = 1232;

/// An upstream that gives every name one address, and adds one for `other.net` that nobody asked for. `inside.net` is an
/// alias whose target it cannot resolve, and so is `sometimes.net` except for the first query.
struct ScriptedUpstream {
    address: SocketAddr,
    asked: Arc<AtomicUsize>,
    is_silent: Arc<AtomicBool>,
}

impl ScriptedUpstream {
    async fn start(ttl: u32, delay: Duration) -> ScriptedUpstream {
        let socket = Arc::new(UdpSocket::bind("127.0.0.1:0").await.unwrap());
        let (asked, is_silent) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(false)));
        let upstream = ScriptedUpstream {
            address: socket.local_addr().unwrap(),
            asked: Arc::clone(&asked),
            is_silent: Arc::clone(&is_silent),
        };
        tokio::spawn(async move {
            let mut buffer = [0; 2000];
            while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
                let is_first = asked.fetch_add(1, Ordering::Relaxed) == 0;
                if is_silent.load(Ordering::Relaxed) {
                    continue;
                }
                let response = response(&buffer[..length], ttl, is_first);
                let socket = Arc::clone(&socket);
                tokio::spawn(async move {
                    sleep(delay).await;
                    socket.send_to(&response, from).await.unwrap();
                });
            }
        });
        upstream
    }

    fn asked(&self) -> usize {
        self.asked.load(Ordering::Relaxed)
    }

    fn resolver(&self) -> Arc<Resolver> {
        self.resolver_with(Vec::new(), mpsc::channel(1).0)
    }

    fn resolver_with(&self, routes: Vec<Route>, owners: mpsc::Sender<OwnerRequest>) -> Arc<Resolver> {
        let settings = ResolverSettings { routes, ..settings(&[self.address]) };
        Resolver::start(settings, owners, Arc::new(Metrics::default()))
    }
}

fn settings(upstreams: &[SocketAddr]) -> ResolverSettings {
    ResolverSettings {
        root: RootZone::default(),
        upstreams: upstreams.iter().map(|address| address.to_string().parse().unwrap()).collect(),
        is_without_system: false,
        order: UpstreamOrder::Fastest,
        routes: Vec::new(),
        allow: Vec::new(),
        cache_bytes: 1 << 20,
        no_ipv6: true,
        dns64: None,
        fallback: Vec::new(),
        bootstrap: Vec::new(),
        own: Vec::new(),
        single_label: Vec::new(),
        private_networks: Vec::new(),
        min_ttl: 0,
        max_ttl: u32::MAX,
        no_rebinding: true,
        private_domains: vec!["permitted.net.".parse().unwrap()],
        domain_needed: true,
        anchors: None,
        validation: ValidationMode::Always,
        site: String::new(),
        node: String::new(),
        encrypted: None,
        upstream_sockets: 10,
    }
}

fn response(query: &[u8], ttl: u32, is_first: bool) -> Vec<u8> {
    let query = Message::from_slice(query).unwrap();
    let name: Name<Vec<u8>> = query.sole_question().unwrap().qname().to_name();
    let [inside, sometimes] = ["inside.net.", "sometimes.net."].map(|name| name.parse::<Name<Vec<u8>>>().unwrap());
    if name == inside || name == sometimes && !is_first {
        let is_asked = query.sole_question().unwrap().qtype() == Rtype::CNAME;
        let rcode = if is_asked { Rcode::NOERROR } else { Rcode::SERVFAIL };
        let mut response = MessageBuilder::new_vec().start_answer(query, rcode).unwrap();
        if is_asked {
            let target: Name<Vec<u8>> = "app.internal.".parse().unwrap();
            response.push((name, Class::IN, Ttl::from_secs(ttl), Cname::new(target))).unwrap();
        }
        return response.finish();
    }
    let mut response = MessageBuilder::new_vec().start_answer(query, Rcode::NOERROR).unwrap();
    let other: Name<Vec<u8>> = "other.net.".parse().unwrap();
    let is_other = name == other;
    let is_private = name.to_string().to_ascii_lowercase().starts_with("nas.");
    let address = if is_private { A::from_octets(192, 168, 1, 1) } else { A::from_octets(192, 0, 2, 1) };
    response.push((name, Class::IN, Ttl::from_secs(ttl), address)).unwrap();
    if !is_other {
        response.push((other, Class::IN, Ttl::from_secs(ttl), A::from_octets(192, 0, 2, 66))).unwrap();
    }
    response.finish()
}

fn question(name: &str, rtype: RecordType) -> Deferred {
    Deferred::local(name.parse::<Name<Vec<u8>>>().unwrap().as_slice(), rtype, LIMIT)
}

/// The response to a client for an IPv4 address, and the TTL of its only record.
async fn ask(resolver: &Arc<Resolver>, name: &str) -> (Message<Vec<u8>>, Option<u32>) {
    ask_for(resolver, name, RecordType::A).await
}

async fn ask_for(resolver: &Arc<Resolver>, name: &str, rtype: RecordType) -> (Message<Vec<u8>>, Option<u32>) {
    let question = question(name, rtype);
    let mut partial = MessageBuilder::new_vec().question();
    partial.push((Name::from_octets(&*question.name).unwrap(), Rtype::from_int(rtype.0))).unwrap();
    let mut partial = partial.additional();
    partial.opt(|_| Ok(())).unwrap();
    let mut response = partial.finish();
    resolver.resolve(&question).await.complete(&mut response, &question);
    let response = Message::from_octets(response).unwrap();
    let answers: Vec<_> = response.answer().unwrap().map(Result::unwrap).collect();
    assert!(answers.len() <= 1, "records of other names are not passed on");
    let ttl = answers.first().map(|record| record.ttl().as_secs());
    (response, ttl)
}

#[tokio::test]
async fn equal_questions_are_asked_once_and_their_ttl_falls() {
    let upstream = ScriptedUpstream::start(1000, Duration::from_millis(50)).await;
    let resolver = upstream.resolver();
    let mut together = JoinSet::new();
    for _ in 0..50 {
        let resolver = Arc::clone(&resolver);
        together.spawn(async move { ask(&resolver, "www.example.net.").await.1 });
    }
    assert!(together.join_all().await.iter().all(Option::is_some));
    assert_eq!(ask(&resolver, "WWW.example.net.").await.1.map(|ttl| ttl > 900), Some(true));
    let end = Instant::now() + DEADLINE;
    while ask(&resolver, "www.example.net.").await.1 == Some(1000) {
        assert!(Instant::now() < end, "the TTL does not fall");
        sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(upstream.asked(), 1);
    ask(&resolver, "other.net.").await;
    assert_eq!(upstream.asked(), 2, "a record that nobody asked for is not kept");
}

#[tokio::test]
async fn while_no_upstream_answers_an_old_answer_is_used() {
    let upstream = ScriptedUpstream::start(1, Duration::ZERO).await;
    let resolver = upstream.resolver();
    assert_eq!(ask(&resolver, "www.example.net.").await.1, Some(1));
    upstream.is_silent.store(true, Ordering::Relaxed);
    let end = Instant::now() + DEADLINE;
    let stale = loop {
        let (response, ttl) = ask(&resolver, "www.example.net.").await;
        if ttl == Some(30) {
            break response;
        }
        assert!(Instant::now() < end && ttl.is_some(), "{ttl:?}");
        sleep(Duration::from_millis(20)).await;
    };
    let options = stale.opt().unwrap();
    let error = options.opt().iter::<ExtendedError<_>>().flatten().next().expect("the reason");
    assert_eq!(error.code(), domain::base::iana::ExtendedErrorCode::STALE_ANSWER);
}

#[tokio::test]
async fn a_slow_upstream_replaces_the_stale_answer() {
    let upstream = ScriptedUpstream::start(1, Duration::from_millis(2200)).await;
    let resolver = upstream.resolver();
    // The stale answer alone would last for 30 seconds.
    let end = Instant::now() + Duration::from_secs(25);
    for is_stale in [false, true, false] {
        while ask(&resolver, "www.example.net.").await.1.is_none_or(|ttl| (ttl == 30) != is_stale) {
            assert!(Instant::now() < end, "stale: {is_stale}");
            sleep(Duration::from_millis(20)).await;
        }
    }
}

#[tokio::test]
async fn the_query_that_a_stale_answer_has_overtaken_is_not_repeated() {
    let upstream = ScriptedUpstream::start(0, Duration::from_millis(2200)).await;
    let (resolver, name) = (upstream.resolver(), "www.example.net.");
    assert_eq!([ask(&resolver, name).await.1, ask(&resolver, name).await.1], [Some(0), Some(30)]);
    let end = Instant::now() + DEADLINE;
    while resolver.find_cached(&Deferred::local(b"\x03www\x07example\x03net\0", RecordType::A, LIMIT)).is_some() {
        assert!(Instant::now() < end, "the stale answer stays");
        sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(resolver.report().upstreams[0].asked, 2);
}

#[tokio::test]
async fn a_lookup_that_began_before_a_flush_is_neither_cached_nor_joined() {
    let upstream = ScriptedUpstream::start(1000, Duration::from_millis(200)).await;
    let resolver = upstream.resolver();
    let flush_during_query = async |number: usize| {
        while upstream.asked() < number {
            tokio::task::yield_now().await;
        }
        resolver.flush(&"example.net.".parse().unwrap());
    };
    tokio::join!(ask(&resolver, "a.example.net."), flush_during_query(1));
    assert!(resolver.cached(&"a.example.net.".parse().unwrap()).is_empty());
    tokio::join!(ask(&resolver, "b.example.net."), async {
        flush_during_query(2).await;
        ask(&resolver, "b.example.net.").await
    });
    assert_eq!(resolver.report().upstreams[0].asked, 3);
    assert_eq!(resolver.cached(&"b.example.net.".parse().unwrap()).len(), 1);
}

#[tokio::test]
async fn a_denial_behind_an_alias_is_cached_for_at_most_an_hour() {
    let server = scripted_server::ScriptedServer::start(|asked| {
        let ([name, target], day) = (["a.net.", "b.net."].map(|it| it.parse::<Name<Vec<u8>>>().unwrap()), Ttl::DAY);
        let mut response = MessageBuilder::new_vec().start_answer(asked.message, Rcode::NXDOMAIN).unwrap();
        response.push((&name, day, Cname::new(&target))).unwrap();
        let mut response = response.authority();
        response.push((&target, day, Soa::new(&name, &name, Serial(1), day, day, day, day))).unwrap();
        Some(response.finish())
    })
    .await;
    let resolver = Resolver::start(settings(&[server.address]), mpsc::channel(1).0, Arc::default());
    let (response, _) = ask(&resolver, "a.net.").await;
    assert!(response.authority().unwrap().next().unwrap().unwrap().ttl() <= Ttl::HOUR);
    assert!((3500..=3600).contains(&resolver.cached(&"a.net.".parse().unwrap())[0].remaining_s));
}

#[tokio::test]
async fn an_answer_in_demand_is_renewed_when_it_has_expired_and_by_its_own_route() {
    let upstream = ScriptedUpstream::start(10, Duration::ZERO).await;
    let route = Route {
        domains: vec!["example.net.".parse().unwrap()],
        upstreams: vec![upstream.address.to_string().parse().unwrap()],
    };
    let (owners, mut asked_members) = mpsc::channel(1);
    let resolver = upstream.resolver_with(vec![route], owners);
    let end = Instant::now() + DEADLINE;
    let mut least = 10;
    while upstream.asked() < 2 {
        let (_, ttl) = ask(&resolver, "www.example.net.").await;
        least = least.min(ttl.expect("an answer"));
        assert!(Instant::now() < end, "it was never asked again");
        sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(least, 0, "an upstream that has the answer in its cache would have repeated it before");
    assert!(asked_members.try_recv().is_err(), "other members can have other routes");
}

#[tokio::test]
async fn only_the_public_tree_says_that_a_local_domain_is_not_signed() {
    let upstream = ScriptedUpstream::start(10, Duration::ZERO).await;
    let resolver = upstream.resolver();
    for (name, rtype, asked) in [
        ("nas.home.arpa.", RecordType::A, 0),
        ("home.arpa.", RecordType::SOA, 0),
        ("home.arpa.", RecordType::DS, 1),
        ("nas.home.arpa.", RecordType::DS, 1),
        ("10.in-addr.arpa.", RecordType::DS, 2),
    ] {
        ask_for(&resolver, name, rtype).await;
        assert_eq!(upstream.asked(), asked, "{name} {rtype}");
    }
}

#[tokio::test]
async fn without_ipv6_names_have_no_ipv6_addresses_and_clients_remember_that() {
    let upstream = ScriptedUpstream::start(10, Duration::ZERO).await;
    let (response, _) = ask_for(&upstream.resolver(), "www.example.net.", RecordType::AAAA).await;
    assert_eq!((response.header().rcode(), response.header_counts().ancount()), (Rcode::NOERROR, 0));
    let soa = response.authority().unwrap().next().unwrap().unwrap();
    assert_eq!((soa.rtype(), soa.owner().to_string().as_str()), (Rtype::SOA, "www.example.net"));
    assert_eq!(upstream.asked(), 0);
}

#[tokio::test]
async fn a_private_address_comes_only_from_names_that_may_have_one() {
    let upstream = ScriptedUpstream::start(10, Duration::ZERO).await;
    let resolver = upstream.resolver();
    let (refused, ttl) = ask(&resolver, "nas.example.net.").await;
    assert_eq!((refused.header().rcode(), ttl), (Rcode::NOERROR, None));
    let answer = resolver.resolve(&question("nas.example.net.", RecordType::A)).await;
    assert!(answer.is_withheld());
    let asked = OutsideQuestion {
        name: b"\x03nas\x07example\x03net\0".as_slice().into(),
        rtype: RecordType::A.0,
        checking_disabled: false,
        is_validated: false,
    };
    assert!(resolver.answer_own(asked).await.is_none(), "another member decides for itself");
    assert_eq!(ask(&resolver, "nas.permitted.net.").await.1, Some(10));
    let route = Route {
        domains: vec!["example.net.".parse().unwrap()],
        upstreams: vec![upstream.address.to_string().parse().unwrap()],
    };
    let routed = upstream.resolver_with(vec![route], mpsc::channel(1).0);
    assert_eq!(ask(&routed, "nas.example.net.").await.1, Some(10), "its own resolver knows this network");
}

#[tokio::test]
async fn addresses_of_names_without_a_dot_are_not_asked_outside() {
    let upstream = ScriptedUpstream::start(10, Duration::ZERO).await;
    let resolver = upstream.resolver();
    for rtype in [RecordType::A, RecordType::AAAA] {
        let (response, _) = ask_for(&resolver, "printer.", rtype).await;
        assert_eq!((response.header().rcode(), response.header_counts().ancount()), (Rcode::NOERROR, 0));
    }
    assert_eq!(upstream.asked(), 0);
    let why = resolver.reason_for_own_answer(&"printer.".parse().unwrap(), RecordType::A);
    assert!(why.is_some_and(|why| why.contains("resolver.domain-needed")));
    ask_for(&resolver, "org.", RecordType::SOA).await;
    assert_eq!(upstream.asked(), 1);
}

#[tokio::test]
async fn an_alias_counts_even_if_the_upstream_cannot_resolve_its_target() {
    let upstream = ScriptedUpstream::start(10, Duration::ZERO).await;
    let answer = upstream.resolver().resolve(&question("inside.net.", RecordType::A)).await;
    assert_eq!(answer.targets().collect::<Vec<_>>(), [b"\x03app\x08internal\0"]);
    assert_eq!(answer.next(), Some(0), "the target is another query");
}

#[tokio::test]
async fn an_old_address_is_better_than_an_alias_alone() {
    let upstream = ScriptedUpstream::start(1, Duration::ZERO).await;
    let resolver = upstream.resolver();
    let end = Instant::now() + DEADLINE;
    while ask(&resolver, "sometimes.net.").await.1 != Some(30) {
        assert!(Instant::now() < end, "the old answer is not used");
        sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn a_flush_removes_the_aliases_of_a_name() {
    let upstream = ScriptedUpstream::start(10, Duration::ZERO).await;
    let resolver = upstream.resolver();
    for name in ["inside.net.", "www.example.net."] {
        resolver.resolve(&question(name, RecordType::A)).await;
    }
    assert_eq!(resolver.flush(&"internal.".parse().unwrap()), 1);
    assert_eq!(resolver.cached(&"www.example.net.".parse().unwrap()).len(), 1);
    assert!(resolver.cached(&"inside.net.".parse().unwrap()).is_empty());
}

#[tokio::test]
async fn names_of_this_network_are_asked_only_of_resolvers_in_it() {
    let upstream = ScriptedUpstream::start(10, Duration::ZERO).await;
    let (owners, mut asked_members) = mpsc::channel(1);
    let resolver = upstream.resolver_with(Vec::new(), owners.clone());
    assert_eq!(ask(&resolver, "printer.local.").await.1, Some(10));
    assert!(asked_members.try_recv().is_err(), "other members can be in other networks");
    let public = ResolverSettings { upstreams: vec!["root".parse().unwrap()], ..settings(&[]) };
    let resolver = Resolver::start(public, owners, Arc::new(Metrics::default()));
    assert_eq!(ask(&resolver, "printer.local.").await.0.header().rcode(), Rcode::NXDOMAIN);
    assert!(resolver.reason_for_own_answer(&"printer.local.".parse().unwrap(), RecordType::A).is_some());
}
