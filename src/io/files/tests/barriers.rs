//! The save barrier: the answer comes when every save that was complete before is applied or held.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::os::unix::fs::symlink;

use grapevine_dns::zone::ZoneSet;
use tokio::sync::oneshot;

use super::bench::{Bench, EXAMPLE, name, open};
use crate::files::read::SourceFile;
use crate::files::save_barrier::Barriers;
use crate::ports::BarrierRequest;

#[tokio::test]
async fn a_settled_file_is_in_the_zone() {
    let bench = Bench::example().await;
    for round in 0..30 {
        bench.sed("example.zone", "; people\n", &format!("; people\nnew{round} A 192.0.2.50\n"));
        assert_eq!(bench.await_saves("example.").await, None);
        assert!(bench.world().has("example.", &format!("new{round}.example.")), "round {round}");
        bench.settled("example.zone", "example.").await;
    }
}

#[tokio::test]
async fn a_zone_that_did_not_exist_is_created_by_settling() {
    let bench = Bench::new().await;
    assert_eq!(bench.await_saves("example.").await, None, "there is nothing to wait for");
    bench.write("example.zone", EXAMPLE);
    assert_eq!(bench.await_saves("example.").await, None);
    assert!(bench.world().has("example.", "www.example."));
}

#[tokio::test]
async fn a_file_that_cannot_be_taken_over_settles_as_held() {
    let bench = Bench::example().await;
    bench.sed("example.zone", "192.0.2.10", "192.0.2.1000");
    let held = bench.await_saves("example.").await.expect("the file has an error");
    assert_eq!((held.diagnostics[0].line, held.missing), (10, false));
    fs::remove_file(bench.path("example.zone")).expect("it is there");
    assert!(bench.await_saves("example.").await.expect("the file is gone").missing);
}

#[tokio::test]
async fn half_a_file_is_not_taken_over_because_a_client_waits() {
    let bench = Bench::example().await;
    let text = bench.read("example.zone");
    let (first, rest) = text.split_at(text.find("www").expect("the record"));
    let mut file = OpenOptions::new().write(true).truncate(true).open(bench.path("example.zone")).expect("a file");
    file.write_all(first.as_bytes()).expect("room");
    let waiting = bench.await_saves("example.");
    let writing = async {
        // Another file is processed completely in the meantime.
        bench.barrier().await;
        assert!(bench.world().has("example.", "www.example."), "half a zone is not accepted");
        file.write_all(rest.as_bytes()).expect("room");
        file.write_all(b"last A 192.0.2.60\n").expect("room");
        drop(file);
    };
    let (held, ()) = tokio::join!(waiting, writing);
    assert_eq!(held, None);
    assert!(bench.world().has("example.", "last.example."));
}

#[tokio::test]
async fn a_wait_for_an_unchanged_file_scans_nothing_unless_the_directory_is_switched() {
    let home = tempfile::tempdir().expect("a directory");
    let path = |name: &str| home.path().join(name);
    for release in ["one", "two"] {
        fs::create_dir(path(release)).expect("a directory");
        fs::write(path(release).join("example.zone"), EXAMPLE).expect("a file");
    }
    symlink("one", path("zones")).expect("a link");
    let (mut files, _) = open(&path("zones"), &path("texts"), true, &[], &ZoneSet::default()).await.expect("usable");
    let (zone, mut barriers) = (name("example."), Barriers::default());
    let mut entry = files.entries.lend(&zone).expect("it has a file");
    entry.sources = [SourceFile::unread(&entry.path)].into();
    files.entries.reclaim(&zone, Some(entry));
    files.copy.remember(&zone, blake3::hash(EXAMPLE.as_bytes()).into(), None);
    for needs_scan in [false, true] {
        let (reply, mut answer) = oneshot::channel();
        files.add_barrier(BarrierRequest { zone: zone.clone(), reply }, &mut barriers);
        let comparison = barriers.next().await;
        files.compared(comparison, &mut barriers);
        files.release_barriers(&mut barriers);
        assert_eq!((files.rescans.take().len(), answer.try_recv().is_ok()), (usize::from(needs_scan), !needs_scan));
        fs::remove_file(path("zones")).and_then(|()| symlink("two", path("zones"))).expect("a link");
    }
}
