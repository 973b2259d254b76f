//! The control interface over a real socket, by its own client.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{assert_matches, fs};

use grapevine_control::admin::{ControlSocket, serve};
use grapevine_control::client::{ClientError, ControlClient};
use grapevine_control::cluster::{BLAME, DELETE_ZONE, Deleted, STATUS};
use grapevine_features::history::{CONFLICTS, ZONE_LOG};
use grapevine_features::zones::{Condition, ZONE, decision_request};
use grapevine_membership::report::{Decision, HeldFile, HeldOn};
use grapevine_node::node::{Applied, Command, CommandError, NodeStatus, ZoneStatus};
use grapevine_replication::{Cause, HistoryEntry, HistoryPage};
use tempfile::TempDir;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::bench::{Ends, admin, answer_all, empty_node, held, name, node_status, release_barriers, zone};

const DEADLINE: Duration = Duration::from_secs(20);

/// A control server, its client and the ends of everything that it is connected to.
struct Control {
    client: ControlClient,
    path: PathBuf,
    ends: Ends,
    /// The task that answers for the other member.
    member: JoinHandle<()>,
    stop: CancellationToken,
    server: JoinHandle<()>,
    _directory: TempDir,
}

async fn control() -> Control {
    control_beside(Vec::new()).await
}

/// The same, with these files held on the other member.
async fn control_beside(held: Vec<HeldFile>) -> Control {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path().join("control.sock");
    let stop = CancellationToken::new();
    let (admin, mut ends) = admin(vec![zone("example.org", 7, 1)], stop.clone());
    tokio::spawn(release_barriers(std::mem::replace(&mut ends.barriers, mpsc::channel(1).1)));
    let member = tokio::spawn(answer_all(std::mem::replace(&mut ends.inquiries, mpsc::channel(1).1), held));
    let socket = ControlSocket::bind(&path).await.expect("a control socket");
    let server = tokio::spawn(serve(socket, 64, admin, None, stop.clone()));
    Control { client: ControlClient::new(&path), path, ends, member, stop, server, _directory: directory }
}

fn refusal<T>(result: Result<T, ClientError>) -> (u16, String) {
    match result {
        Err(ClientError::Refused { status, message }) => (status, message),
        Err(other) => panic!("not a refusal: {other}"),
        Ok(_) => panic!("not refused"),
    }
}

#[tokio::test]
async fn status_carries_the_view_the_process_and_the_files_held_on_any_node() {
    let control = control_beside(vec![held("elsewhere.org")]).await;
    control.ends.held.send_replace(Arc::new(vec![held("example.org")]));
    let status = control.client.send(STATUS).await.expect("a status");
    assert_eq!(status.node_status, NodeStatus::clone(&control.ends.node_status.borrow()));
    assert_eq!((status.process.pid, status.process.version.as_str()), (42, "1.2.3"));
    assert_eq!(status.held, vec![HeldOn { node: "n1".to_owned(), held: held("example.org") }]);
    assert_eq!(status.held_elsewhere, vec![HeldOn { node: "n2".to_owned(), held: held("elsewhere.org") }]);
    assert_eq!(status.silent, [""; 0]);
    assert!(status.uptime_ms > 1_000_000, "it started in 1970: {}", status.uptime_ms);
}

#[tokio::test]
async fn a_zone_is_shown_in_detail_and_an_unknown_one_is_not_found() {
    let control = control().await;
    let zone = control.client.send(ZONE.of(name("example.org"))).await.expect("a zone");
    assert_eq!((zone.zone.serial, zone.names, zone.soa.expire), (7, 3, 3));
    assert_eq!(zone.types, BTreeMap::from([("A".to_owned(), 1), ("SOA".to_owned(), 1)]));
    let (status, message) = refusal(control.client.send(ZONE.of(name("other.org"))).await);
    assert_eq!(status, 404);
    assert!(message.contains("other.org."), "{message}");
}

#[tokio::test]
async fn a_wait_ends_when_the_view_changes_to_what_is_waited_for() {
    let control = control().await;
    let origin = name("example.org");
    let condition = Condition { converged: true, serial: Some(9), live: Some(2) };
    let change = async {
        // In each step one part of the condition is missing. The last step has all.
        for (serial, same_on) in [(8, 2), (9, 1), (9, 2)] {
            control.ends.node_status.send_replace(node_status(vec![zone("example.org", serial, same_on)]));
            tokio::task::yield_now().await;
        }
    };
    let (report, ()) = tokio::join!(control.client.send(condition.request(&origin, DEADLINE)), change);
    let report = report.expect("an answer");
    assert!(report.reached);
    assert_eq!(report.zone.expect("the zone").serial, 9);
}

#[tokio::test]
async fn a_wait_reports_that_it_timed_out() {
    let control = control().await;
    let converged = Condition { converged: true, ..Condition::default() };
    let report = control.client.send(converged.request(&name("example.org"), Duration::ZERO)).await.expect("an answer");
    assert!(!report.reached);
    let report = control.client.send(converged.request(&name("gone.org"), Duration::ZERO)).await.expect("an answer");
    assert_eq!((report.reached, report.zone), (false, None));
    let (status, message) =
        refusal(control.client.send(Condition::default().request(&name("example.org"), Duration::ZERO)).await);
    assert_eq!(status, 400);
    assert!(message.contains("converged"), "{message}");
}

#[tokio::test]
async fn a_provisional_zone_has_not_converged() {
    let control = control().await;
    let zone = ZoneStatus { provisional: true, ..zone("example.org", 7, 2) };
    control.ends.node_status.send_replace(node_status(vec![zone]));
    let converged = Condition { converged: true, ..Condition::default() };
    let report = control.client.send(converged.request(&name("example.org"), Duration::ZERO)).await.expect("an answer");
    assert!(!report.reached);
}

#[tokio::test]
async fn a_delete_reaches_the_node_and_its_refusal_comes_back() {
    let mut control = control().await;
    let origin = name("example.org");
    let node = async {
        let (command, reply) = control.ends.commands.recv().await.expect("a command");
        assert_matches!(command, Command::Delete { zone, .. } if zone == origin);
        reply
            .send(Ok(Applied { serial: (1 << 32) + 8, version: [0; 8], changed: true, is_served: true, detail: None }))
            .expect("someone waits");
        let (_, reply) = control.ends.commands.recv().await.expect("a command");
        reply.send(Err(CommandError::NotInitialised)).expect("someone waits");
    };
    let asking = async {
        let deleted = control.client.send(DELETE_ZONE.of(&origin)).await.expect("deleted");
        let restore = "grapevine zone show example.org. --at 8 | grapevine apply example.org. -".to_owned();
        let (restore, warning) = (Some(restore), None);
        let expected = Deleted { origin: origin.clone(), serial: 8, still_served: false, restore, warning };
        assert_eq!(deleted, expected);
        assert_eq!(refusal(control.client.send(DELETE_ZONE.of(&origin)).await).0, 503);
    };
    tokio::join!(node, asking);
}

#[tokio::test]
async fn a_decision_reaches_the_files_only_for_a_file_that_is_held() {
    let mut control = control().await;
    let origin = name("example.org");
    assert_eq!(refusal(control.client.send(decision_request(&origin, Decision::Approve, None, false)).await).0, 404);
    control.ends.held.send_replace(Arc::new(vec![held("example.org")]));
    let files = async {
        let request = control.ends.decisions.recv().await.expect("a request");
        assert_eq!((request.decision, &request.origin), (Decision::Reject, &origin));
        request.reply.send(Ok("the file is as it was".to_owned())).expect("someone waits");
        let request = control.ends.decisions.recv().await.expect("a request");
        assert_eq!(request.decision, Decision::Approve);
        request.reply.send(Err("it has errors".to_owned())).expect("someone waits");
    };
    let asking = async {
        let decided =
            control.client.send(decision_request(&origin, Decision::Reject, None, false)).await.expect("done");
        assert_eq!(decided.outcome, "the file is as it was");
        let refused = refusal(control.client.send(decision_request(&origin, Decision::Approve, None, false)).await);
        assert_eq!(refused, (409, "it has errors".to_owned()));
    };
    tokio::join!(files, asking);
}

#[tokio::test]
async fn a_decision_reaches_the_member_that_holds_the_file() {
    let control = control_beside(vec![held("elsewhere.org")]).await;
    let origin = name("elsewhere.org");
    let decided = control.client.send(decision_request(&origin, Decision::Reject, None, false)).await.expect("done");
    assert_eq!((decided.node.as_str(), decided.outcome.as_str()), ("n2", "restored"));
    let (status, message) =
        refusal(control.client.send(decision_request(&origin, Decision::Reject, Some("n3"), false)).await);
    assert_eq!(status, 404);
    assert!(message.contains("no live member is named \"n3\""), "{message}");
}

#[tokio::test]
async fn a_missing_file_is_approved_only_by_those_who_know_that_it_deletes_the_zone() {
    let mut control = control().await;
    let origin = name("example.org");
    control.ends.held.send_replace(Arc::new(vec![HeldFile { missing: true, ..held("example.org") }]));
    let (status, message) =
        refusal(control.client.send(decision_request(&origin, Decision::Approve, None, false)).await);
    assert_eq!(status, 428);
    assert!(message.contains("deletes the zone and its 2 records on every node"), "{message}");
    let files = async {
        let request = control.ends.decisions.recv().await.expect("a request");
        request.reply.send(Ok("deleted".to_owned())).expect("someone waits");
    };
    let (decided, ()) =
        tokio::join!(control.client.send(decision_request(&origin, Decision::Approve, None, true)), files);
    assert_eq!(decided.expect("done").outcome, "deleted");
}

#[tokio::test]
async fn a_member_that_does_not_answer_is_named() {
    let control = control().await;
    control.ends.node_status.send_replace(node_status(vec![zone("example.org", 7, 2)]));
    control.member.abort();
    let status = control.client.send(STATUS).await.expect("a status");
    assert_eq!((status.silent.as_slice(), status.held_elsewhere.len()), (&["n2".to_owned()][..], 0));
    let converged = Condition { converged: true, ..Condition::default() };
    let report = control.client.send(converged.request(&name("example.org"), Duration::from_millis(50))).await;
    let report = report.expect("an answer");
    assert_eq!((report.reached, report.silent.as_slice()), (false, &["n2".to_owned()][..]));
}

#[tokio::test]
async fn a_wait_fails_at_once_when_a_member_holds_the_file() {
    let control = control_beside(vec![held("example.org")]).await;
    control.ends.node_status.send_replace(node_status(vec![zone("example.org", 7, 2)]));
    let origin = name("example.org");
    let wait = |condition: Condition| control.client.send(condition.request(&origin, DEADLINE));
    let converged = wait(Condition { converged: true, ..Condition::default() }).await.expect("an answer");
    assert!(!converged.reached);
    assert_eq!(converged.held, [HeldOn { node: "n2".to_owned(), held: held("example.org") }]);
    let serial = wait(Condition { serial: Some(8), ..Condition::default() }).await.expect("an answer");
    assert_eq!((serial.reached, serial.held.len()), (false, 1));
    let reached = wait(Condition { serial: Some(7), ..Condition::default() }).await.expect("an answer");
    assert_eq!((reached.reached, reached.held.len()), (true, 0), "the serial is there without the save");
}

#[tokio::test]
async fn a_log_comes_from_the_history_and_conflicts_from_the_node() {
    let mut control = control().await;
    let origin = name("example.org");
    let entry = HistoryEntry {
        zone: origin.clone(),
        incarnation: None,
        before: Some((1 << 32) + 6),
        after: Some((1 << 32) + 7),
        version: [0xab; 8],
        at_ms: 5,
        cause: Cause::State,
        removed: 0,
        added: 2,
        delta: None,
    };
    let behind = async {
        let (query, reply) = control.ends.history.recv().await.expect("a query");
        assert_eq!((query.zone.as_ref(), query.older_than, query.limit), (Some(&origin), Some(9), 3));
        reply.send(Ok(HistoryPage { entries: vec![(4, entry)], more: true })).expect("someone waits");
        // The conflicts, and the records of a zone that this node lacks.
        let node = empty_node();
        for _ in 0..2 {
            let read = control.ends.questions.recv().await.expect("a question");
            read(&node);
        }
    };
    let asking = async {
        let log = control
            .client
            .send(ZONE_LOG.of(&origin).query("limit", 3).maybe("older_than", Some(9)))
            .await
            .expect("a log");
        let [entry] = &log.entries[..] else { panic!("one entry, not {log:?}") };
        assert_eq!((entry.number, entry.serial_before, entry.serial), (4, Some(6), Some(7)));
        assert_eq!((entry.what.as_str(), entry.more_changes, entry.kept), ("state", 2, false));
        assert!(log.more && entry.by.is_none());
        assert_eq!(control.client.send(CONFLICTS).await.expect("a list").zones, []);
        let blame = control.client.send(BLAME.of(&origin).maybe("name", Some(&name("www.example.org")))).await;
        assert_eq!(refusal(blame).0, 404);
    };
    tokio::join!(behind, asking);
}

#[tokio::test]
async fn metrics_show_counters_and_the_zones() {
    let control = control().await;
    let page = control.client.metrics().await.expect("a page");
    for line in [
        "# TYPE grapevine_queries_total counter",
        "grapevine_build_info{version=\"1.2.3\"} 1",
        "grapevine_members{state=\"alive\"} 2",
        "grapevine_member_up{member=\"n1\"} 1",
        "# TYPE grapevine_zone_serial gauge",
        "grapevine_zone_serial{zone=\"example.org.\"} 7",
    ] {
        assert!(page.lines().any(|found| found == line), "{line} is not in\n{page}");
    }
}

#[tokio::test]
async fn stopping_ends_the_waits_and_removes_the_socket() {
    let control = control().await;
    let converged = Condition { converged: true, ..Condition::default() };
    let origin = name("example.org");
    let stopping = async {
        // A second request shows that the server has accepted the first connection.
        control.client.send(STATUS).await.expect("a status");
        control.stop.cancel();
    };
    let (waited, ()) = tokio::join!(control.client.send(converged.request(&origin, DEADLINE)), stopping);
    assert!(waited.is_err());
    control.server.await.expect("no panic");
    assert!(!fs::exists(&control.path).expect("readable"));
    let error = control.client.send(STATUS).await.expect_err("nobody there");
    assert_matches!(&error, ClientError::Absent { .. }, "{error}");
    assert!(error.to_string().contains("grapevine serve"), "{error}");
}
