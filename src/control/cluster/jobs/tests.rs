//! The runner with a job that fails on demand.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_io::ports::StatusHandle;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{Job, JobResults, Owner, run_job};
use crate::cluster::{Cluster, MemberClient};
use crate::job_schedule::Backoff;

const FAILS: u8 = 0;
const PANICS: u8 = 1;
const WORKS: u8 = 2;

struct Probe(Arc<AtomicU8>);

impl Job for Probe {
    type Key = &'static str;
    type State = ();
    type Error = std::io::Error;
    const NAME: &'static str = "probe";
    const BACKOFF: Backoff = Backoff { first: Duration::ZERO, longest: Duration::ZERO };

    fn keys(&self, _: &ClusterSnapshot) -> Vec<&'static str> {
        vec!["a", "b"]
    }

    fn owner(&self, _: &&'static str) -> Owner {
        Owner::Every
    }

    fn label(key: &&'static str) -> Option<String> {
        Some((*key).to_owned())
    }

    async fn run(&self, _: &&'static str, (): &mut ()) -> Result<Duration, std::io::Error> {
        sleep(Duration::from_millis(5)).await;
        match self.0.load(Ordering::Relaxed) {
            FAILS => Err(std::io::Error::other("no route")),
            PANICS => panic!("on purpose"),
            _ => Ok(Duration::from_mins(1)),
        }
    }
}

fn cluster() -> Cluster {
    let status = r#"{"name": "a", "cluster": "home", "gossip": "127.0.0.1:1", "generation": 0, "initialised": true, "synced": true,
        "at_ms": 0, "members": [], "zones": []}"#;
    let status = watch::Sender::new(Arc::new(serde_json::from_str(status).expect("a status")));
    Cluster {
        status_handle: StatusHandle::new(status, mpsc::channel(1).0),
        zones: Arc::default(),
        commands: mpsc::channel(1).0,
        questions: mpsc::channel(1).0,
        history: mpsc::channel(1).0,
        members: MemberClient::new(mpsc::channel(1).0, mpsc::channel(1).0),
    }
}

#[tokio::test]
async fn a_job_that_fails_or_panics_is_reported_until_it_works_again() {
    let (mode, results) = (Arc::new(AtomicU8::new(FAILS)), JobResults::default());
    tokio::spawn(run_job(Probe(Arc::clone(&mode)), cluster(), results.clone(), CancellationToken::new()));
    let failing = "the job \"probe\" keeps failing for a and 1 more, and is retried";
    for (next, expected) in [
        (FAILS, vec![format!("{failing}: the node's log has the cause")]),
        (PANICS, vec![format!("{failing}: an internal error; please report it with the node's log")]),
        (WORKS, Vec::new()),
    ] {
        mode.store(next, Ordering::Relaxed);
        let reached = async {
            while results.warnings() != expected {
                sleep(Duration::from_millis(5)).await;
            }
        };
        assert!(timeout(Duration::from_secs(30), reached).await.is_ok(), "{:?}", results.warnings());
    }
}
