//! Many routes, as public lists of domains have them.

use super::*;

fn route(domain: &str, upstream: &ScriptedUpstream) -> Route {
    Route { domains: vec![domain.parse().unwrap()], upstreams: vec![upstream.address.to_string().parse().unwrap()] }
}

#[tokio::test]
async fn the_closest_of_many_routes_is_asked_and_counted() {
    let start = || ScriptedUpstream::start(10, Duration::ZERO);
    let (general, listed, inner) = (start().await, start().await, start().await);
    let many = (0..20_000).map(|number| route(&format!("d{number}.net."), &listed));
    let resolver = general.resolver_with(many.chain([route("in.d7.net.", &inner)]).collect(), mpsc::channel(1).0);
    for (name, rtype, expected) in [
        ("d7.net.", RecordType::A, &listed),
        ("WWW.D19999.net.", RecordType::A, &listed),
        ("a.b.in.d7.net.", RecordType::A, &inner),
        ("bin.d7.net.", RecordType::A, &listed),
        ("in.d7.net.", RecordType::DS, &listed),
        ("d7.net.", RecordType::DS, &general),
        ("d20000.net.", RecordType::A, &general),
        (".", RecordType::NS, &general),
    ] {
        let before = expected.asked();
        ask_for(&resolver, name, rtype).await;
        assert!(expected.asked() > before, "{name} {rtype}");
    }
    let report = resolver.report().upstreams;
    assert_eq!(report.len(), 20_002);
    let asked = report.iter().filter(|upstream| upstream.asked > 0).map(|upstream| (&*upstream.domain, upstream.asked));
    assert_eq!(asked.collect::<Vec<_>>(), [("d7.net.", 3), ("d19999.net.", 1), ("in.d7.net.", 1), (".", 3)]);
    assert_eq!(resolver.failing(), []);
}

#[tokio::test]
async fn routes_to_one_upstream_share_its_sockets() {
    let (delay, rounds) = (Duration::from_millis(20), 5);
    let upstream = ScriptedUpstream::start(10, delay).await;
    let names: Vec<String> =
        (0..rounds * settings(&[]).upstream_sockets).map(|number| format!("d{number}.net.")).collect();
    let resolver =
        upstream.resolver_with(names.iter().map(|name| route(name, &upstream)).collect(), mpsc::channel(1).0);
    let (began, mut asking) = (Instant::now(), JoinSet::new());
    for name in names {
        let resolver = Arc::clone(&resolver);
        asking.spawn(async move { ask(&resolver, &name).await.1 });
    }
    assert!(asking.join_all().await.iter().all(Option::is_some));
    assert!(began.elapsed() >= delay * rounds as u32, "more queries than sockets were on their way");
}
