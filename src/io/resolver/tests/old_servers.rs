//! Upstreams that are old, or behind a firewall or a bad path.

use std::sync::Arc;

use domain::base::MessageBuilder;
use domain::base::iana::Rcode;

use super::scripted_server::{Asked, ScriptedServer};
use super::*;

/// How soon there must be an answer. On an idle machine it takes less than a second.
const SOON: Duration = Duration::from_secs(3);
const ADDRESS: Option<u32> = Some(300);

fn normal(asked: &Asked<'_>) -> Option<Vec<u8>> {
    Some(response(asked.message.as_slice(), 300, true))
}

fn error(asked: &Asked<'_>, rcode: Rcode, has_opt: bool) -> Option<Vec<u8>> {
    let mut response = MessageBuilder::new_vec().start_answer(asked.message, rcode).unwrap().additional();
    if has_opt {
        response.opt(|_| Ok(())).unwrap();
    }
    Some(response.finish())
}

/// The same response without records, and with the flag TC.
fn truncated(asked: &Asked<'_>) -> Option<Vec<u8>> {
    let mut response = MessageBuilder::new_vec().start_answer(asked.message, Rcode::NOERROR).unwrap();
    response.header_mut().set_tc(true);
    Some(response.finish())
}

/// An empty response closes the connection.
fn without_tcp(asked: &Asked<'_>, response: Option<Vec<u8>>) -> Option<Vec<u8>> {
    if asked.is_tcp { Some(Vec::new()) } else { response }
}

#[tokio::test]
async fn every_old_server_answers_soon() {
    type Script = fn(&Asked<'_>) -> Option<Vec<u8>>;
    let scripts: [(&str, Script); 9] = [
        ("drops EDNS", |asked| if asked.payload().is_some() { None } else { normal(asked) }),
        ("FORMERR to EDNS", |asked| match asked.payload() {
            Some(_) => error(asked, Rcode::FORMERR, false),
            None => normal(asked),
        }),
        ("FORMERR with OPT to EDNS", |asked| match asked.payload() {
            Some(_) => error(asked, Rcode::FORMERR, true),
            None => normal(asked),
        }),
        ("a bare FORMERR to EDNS", |asked| match asked.payload() {
            Some(_) => Some(error(asked, Rcode::FORMERR, false)?[..12].to_vec()).map(|mut header| {
                header[4..12].fill(0);
                header
            }),
            None => normal(asked),
        }),
        ("NOTIMP to EDNS", |asked| match asked.payload() {
            Some(_) => error(asked, Rcode::NOTIMP, false),
            None => normal(asked),
        }),
        ("only TCP", |asked| if asked.is_tcp { normal(asked) } else { None }),
        ("a path that loses long packets", |asked| match asked.payload() {
            _ if asked.is_tcp => normal(asked),
            Some(513..) => None,
            _ => truncated(asked),
        }),
        ("lower case, only over UDP", |asked| {
            let mut response = response(asked.message.as_slice(), 300, true);
            // The id before it can look like letters.
            response[12..].make_ascii_lowercase();
            without_tcp(asked, Some(response))
        }),
        ("long answers only in fragments", |asked| match asked.payload() {
            Some(4096) => without_tcp(asked, normal(asked)),
            _ => without_tcp(asked, truncated(asked)),
        }),
    ];
    let mut running = JoinSet::new();
    for (kind, script) in scripts {
        running.spawn(async move {
            let server = ScriptedServer::start(script).await;
            let resolver = Resolver::start(settings(&[server.address]), mpsc::channel(1).0, Arc::default());
            for name in ["www.example.net.", "again.example.net."] {
                let began = Instant::now();
                let (response, ttl) = ask(&resolver, name).await;
                assert_eq!(ttl, ADDRESS, "{kind}: {:?}", response.header().rcode());
                assert!(began.elapsed() < SOON, "{kind}: {name} after {:?}", began.elapsed());
            }
        });
    }
    running.join_all().await;
}

#[tokio::test]
async fn what_an_upstream_does_not_know_is_remembered() {
    let has_edns = Arc::new(AtomicBool::new(false));
    let seen = Arc::clone(&has_edns);
    let server = ScriptedServer::start(move |asked| {
        let name = asked.message.sole_question().unwrap().qname().to_string();
        let is_second = name.to_ascii_lowercase().starts_with("second");
        seen.fetch_or(is_second && asked.payload().is_some(), Ordering::Relaxed);
        if asked.payload().is_some() { None } else { normal(asked) }
    })
    .await;
    let resolver = Resolver::start(settings(&[server.address]), mpsc::channel(1).0, Arc::default());
    assert_eq!(ask(&resolver, "first.example.net.").await.1, ADDRESS);
    assert_eq!(ask(&resolver, "second.example.net.").await.1, ADDRESS);
    assert!(!has_edns.load(Ordering::Relaxed), "it is asked without EDNS at once");
}
