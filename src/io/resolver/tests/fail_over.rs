//! Several upstreams of which some fail, and come back.

use std::sync::Arc;

use domain::base::MessageBuilder;
use domain::base::iana::Rcode;
use grapevine_answering::resolution::UpstreamReport;
use tokio::net::TcpSocket;

use super::scripted_server::{Asked, ScriptedServer};
use super::*;
use crate::resolver::route::Upstreams;

fn normal(asked: &Asked<'_>) -> Option<Vec<u8>> {
    Some(response(asked.message.as_slice(), 300, true))
}

fn start(servers: &[&ScriptedServer], order: UpstreamOrder) -> Arc<Resolver> {
    let addresses: Vec<SocketAddr> = servers.iter().map(|server| server.address).collect();
    Resolver::start(ResolverSettings { order, ..settings(&addresses) }, mpsc::channel(1).0, Arc::default())
}

/// Queries for other names until the fact is true.
async fn ask_until(resolver: &Arc<Resolver>, what: &str, mut is_so: impl FnMut(&[UpstreamReport]) -> bool) {
    let end = Instant::now() + DEADLINE;
    for number in 0.. {
        assert_eq!(ask(resolver, &format!("{what}{number}.example.net.")).await.1, Some(300));
        let upstreams = resolver.report().upstreams;
        if is_so(&upstreams) {
            return;
        }
        assert!(Instant::now() < end, "{what}: {upstreams:?}");
        sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
#[ignore = "runs alone: measures the time of an answer"]
async fn in_the_given_order_others_are_only_asked_while_the_first_one_fails() {
    let (first, second) = (ScriptedServer::start(normal).await, ScriptedServer::start(normal).await);
    let resolver = start(&[&first, &second], UpstreamOrder::Given);
    for number in 0..20 {
        ask(&resolver, &format!("before{number}.example.net.")).await;
    }
    assert_eq!((first.asked(), second.asked()), (20, 0));
    first.set_dead(true);
    ask_until(&resolver, "dead", |upstreams| {
        upstreams[0].problem.as_ref().is_some_and(|problem| problem.reason == "does not answer")
    })
    .await;
    let began = Instant::now();
    ask(&resolver, "soon.example.net.").await;
    assert!(began.elapsed() < Duration::from_millis(700), "nobody waits for the dead one: {:?}", began.elapsed());
    first.set_dead(false);
    ask_until(&resolver, "back", |upstreams| upstreams[0].problem.is_none()).await;
    let asked = second.asked();
    for number in 0..20 {
        ask(&resolver, &format!("after{number}.example.net.")).await;
    }
    assert_eq!(second.asked(), asked);
}

#[tokio::test]
async fn trials_begin_with_each_silence_and_outlast_the_thread_that_noticed_it() {
    let server = ScriptedServer::start(normal).await;
    let settings = settings(&[server.address]);
    let upstreams = Upstreams::unvalidated(&settings.upstreams, &settings);
    let until = async |what: &str, is_so: &dyn Fn() -> bool| {
        let end = Instant::now() + DEADLINE;
        while !is_so() {
            assert!(Instant::now() < end, "{what}");
            sleep(Duration::from_millis(20)).await;
        }
    };
    upstreams[0].note_silence();
    until("a successful trial", &|| !upstreams[0].is_suspect(UpstreamOrder::Given)).await;
    server.set_dead(true);
    // The thread of a UDP socket has its own runtime, which ends when its service address is removed.
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let entered = runtime.enter();
    upstreams[0].note_silence();
    drop(entered);
    runtime.shutdown_background();
    until("a failed trial", &|| upstreams[0].is_failing()).await;
}

#[tokio::test]
async fn an_upstream_that_fails_for_everything_is_named_and_one_that_fails_for_a_name_is_not() {
    let failing = |asked: &Asked<'_>| {
        let name = asked.message.sole_question().unwrap().qname().to_string().to_ascii_lowercase();
        let is_good = name.is_empty() || name.starts_with("good");
        let failure = || MessageBuilder::new_vec().start_answer(asked.message, Rcode::SERVFAIL).unwrap().finish();
        if is_good { normal(asked) } else { Some(failure()) }
    };
    let (some, second) = (ScriptedServer::start(failing).await, ScriptedServer::start(normal).await);
    let resolver = start(&[&some, &second], UpstreamOrder::Given);
    for number in 0..6 {
        assert_eq!(ask(&resolver, &format!("bad{}.example.net.", number % 2)).await.1, Some(300));
        assert_eq!(ask(&resolver, &format!("good{number}.example.net.")).await.1, Some(300));
    }
    assert!(resolver.report().upstreams[0].problem.is_none());
    ask_until(&resolver, "bad", |upstreams| {
        upstreams[0].problem.as_ref().is_some_and(|problem| problem.reason == "answers SERVFAIL to everything")
    })
    .await;
}

#[tokio::test]
async fn an_upstream_that_refuses_only_the_probe_for_the_root_is_not_failing() {
    let server = ScriptedServer::start(|asked| {
        Some(MessageBuilder::new_vec().start_answer(asked.message, Rcode::REFUSED).unwrap().finish())
    })
    .await;
    let settings = settings(&[server.address]);
    let upstreams = Upstreams::unvalidated(&settings.upstreams, &settings);
    upstreams[0].note_silence();
    while upstreams[0].is_suspect(UpstreamOrder::Fastest) {
        assert!(!upstreams[0].is_failing());
        sleep(Duration::from_millis(20)).await;
    }
    // Refusals of clients' queries count.
    let second = ScriptedServer::start(normal).await;
    ask_until(&start(&[&server, &second], UpstreamOrder::Given), "refused", |it| it[0].problem.is_some()).await;
}

#[tokio::test]
async fn a_refused_connection_and_an_unfinished_handshake_are_told_apart() {
    let silent = ScriptedServer::start(|_| None).await;
    // A socket that is bound and does not listen refuses connections, and nobody else can get its port.
    let refusing = TcpSocket::new_v4().unwrap();
    refusing.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let mut settings = settings(&[]);
    settings.upstreams = vec![format!("tls://{}", silent.address).parse().unwrap()];
    settings.routes = vec![Route {
        domains: vec!["internal.example.".parse().unwrap()],
        upstreams: vec![format!("tls://{}", refusing.local_addr().unwrap()).parse().unwrap()],
    }];
    let resolver = Resolver::start(settings, mpsc::channel(1).0, Arc::default());
    let end = Instant::now() + DEADLINE;
    let reasons = loop {
        ask(&resolver, "www.internal.example.").await;
        ask(&resolver, "www.example.net.").await;
        let upstreams = resolver.report().upstreams;
        let reasons: Vec<String> =
            upstreams.iter().filter_map(|upstream| Some(upstream.problem.as_ref()?.reason.clone())).collect();
        if reasons.len() == 2 {
            break reasons;
        }
        assert!(Instant::now() < end, "{upstreams:?}");
        sleep(Duration::from_millis(20)).await;
    };
    assert_eq!(reasons, ["refuses the connection", "its TLS handshake does not end"]);
}
