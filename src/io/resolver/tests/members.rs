//! Two resolvers that pass queries to each other, as members do.

use super::*;

/// A resolver whose only member is `member`.
fn beside(member: Arc<Resolver>, settings: ResolverSettings) -> Arc<Resolver> {
    let (owners, mut requests) = mpsc::channel::<OwnerRequest>(8);
    tokio::spawn(async move {
        while let Some(OwnerRequest { question, upstreams, relay_attempt, reply, .. }) = requests.recv().await {
            if let Some(answer) = member.answer_member_with(question, upstreams, relay_attempt.is_some()).await {
                let _ = reply.send(answer);
            }
        }
    });
    Resolver::start(settings, owners, Arc::new(Metrics::default()))
}

#[tokio::test]
async fn no_answer_comes_from_the_upstream_or_the_route_of_another_member() {
    let (ours, theirs) =
        (ScriptedUpstream::start(10, Duration::ZERO).await, ScriptedUpstream::start(20, Duration::ZERO).await);
    let route = Route {
        domains: vec!["routed.net.".parse().unwrap()],
        upstreams: vec![theirs.address.to_string().parse().unwrap()],
    };
    for member in [theirs.resolver(), ours.resolver_with(vec![route], mpsc::channel(1).0)] {
        let resolver = beside(member, settings(&[ours.address]));
        assert!(ask(&resolver, "www.routed.net.").await.1.is_some_and(|ttl| ttl <= 10));
    }
    assert_eq!(theirs.asked(), 0);
}

#[tokio::test]
async fn a_relay_gets_the_answers_that_the_member_withholds_from_its_own_clients() {
    let upstream = ScriptedUpstream::start(10, Duration::ZERO).await;
    let strict = ResolverSettings { no_rebinding: true, ..settings(&[upstream.address]) };
    let member = Resolver::start(strict, mpsc::channel(1).0, Arc::new(Metrics::default()));
    let question = OutsideQuestion {
        name: b"\x03nas\x07example\x03net\0".as_slice().into(),
        rtype: RecordType::A.0,
        checking_disabled: false,
        is_validated: false,
    };
    let fingerprint = member.upstream_facts().fingerprint;
    assert!(member.answer_member_with(question.clone(), fingerprint, false).await.is_none());
    assert!(member.answer_member_with(question.clone(), fingerprint, true).await.is_some());
    assert!(member.answer_member_with(question, fingerprint ^ 1, true).await.is_none());
}

#[tokio::test]
async fn a_member_resolves_for_a_node_with_silent_upstreams_even_if_the_answer_cannot_be_cached() {
    let (silent, upstream) =
        (ScriptedUpstream::start(0, Duration::ZERO).await, ScriptedUpstream::start(0, Duration::ZERO).await);
    silent.is_silent.store(true, Ordering::Relaxed);
    let (member, (owners, mut requests)) = (upstream.resolver(), mpsc::channel::<OwnerRequest>(8));
    tokio::spawn(async move {
        while let Some(request) = requests.recv().await {
            if request.relay_attempt.is_some() {
                let _ = request.reply.send(member.answer_own(request.question).await.unwrap());
            }
        }
    });
    let began = Instant::now();
    assert_eq!(ask(&silent.resolver_with(Vec::new(), owners), "www.example.net.").await.1, Some(0));
    assert!(began.elapsed() < Duration::from_secs(3), "it has waited for its own upstream");
}
