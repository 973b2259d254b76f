//! Several zones with one file, as for parked domains.

use std::fs;
use std::os::unix::fs::symlink;
use std::time::Duration;

use grapevine_dns::zone::ZoneSet;
use grapevine_membership::report::Decision;
use rustix::fs::{CWD, RenameFlags, renameat_with};

use super::bench::{Bench, EXAMPLE, name, open, parse};
use crate::files::access::{Access, Includable, Opened};
use crate::files::read::{FileStamp, SourceFile};
use crate::files::rescan::{FoundIn, Rescan, ZonesWanted};

/// Whether the zone is served with the records of the example, and this address of `www`.
fn serves(bench: &Bench, zone: &str, address: &str) -> bool {
    let wanted = parse(zone, &EXAMPLE.replace("192.0.2.10", address));
    bench.world().content(zone).is_some_and(|content| content.rrsets == wanted.rrsets)
}

/// A node with the zone main.example, and two zones whose files are links to its file.
async fn parked() -> Bench {
    let bench = Bench::new().await;
    bench.write("main.example.zone", EXAMPLE);
    bench.settled("main.example.zone", "main.example.").await;
    for link in ["a.example.zone", "b.example.zone"] {
        symlink("main.example.zone", bench.path(link)).expect("a link");
    }
    for zone in ["a.example.", "b.example."] {
        bench.until("the zone is served", |bench| serves(bench, zone, "192.0.2.10")).await;
    }
    bench
}

#[tokio::test]
async fn an_edit_of_a_common_file_reaches_each_of_its_zones() {
    let bench = parked().await;
    for (file, address) in [("main.example.zone", "192.0.2.33"), ("b.example.zone", "192.0.2.34")] {
        let old = if address == "192.0.2.33" { "192.0.2.10" } else { "192.0.2.33" };
        let text = bench.read(file).replace(old, address);
        bench.write(file, &text);
        for zone in ["main.example.", "a.example.", "b.example."] {
            bench.until("the edit arrives", |bench| serves(bench, zone, address)).await;
        }
        bench.barrier().await;
        assert_eq!(bench.read("main.example.zone"), text, "nobody else writes it");
        assert!(bench.held().is_empty(), "{:?}", bench.held());
    }
    let bench = bench
        .restart(|bench| {
            bench.write("main.example.zone", &bench.read("main.example.zone").replace("192.0.2.34", "192.0.2.35"))
        })
        .await;
    for zone in ["main.example.", "a.example.", "b.example."] {
        bench.until("the edit during the downtime arrives", |bench| serves(bench, zone, "192.0.2.35")).await;
    }
}

#[tokio::test]
async fn an_edit_made_elsewhere_stays_in_its_zone_and_is_told() {
    let bench = parked().await;
    let before = bench.read("main.example.zone");
    for zone in ["a.example.", "main.example."] {
        bench.world().edit(zone, |content| *content = parse(zone, &EXAMPLE.replace("192.0.2.10", "192.0.2.66")));
        bench.until("the difference is told", |bench| bench.holds(zone, "is not written")).await;
    }
    assert_eq!(bench.read("main.example.zone"), before);
    assert!(serves(&bench, "b.example.", "192.0.2.10"));
    assert!(bench.decide("a.example.", Decision::Reject).await.is_err_and(|why| why.contains("share the file")));
    bench.decide("a.example.", Decision::Approve).await.expect("the zone can equal its file");
    bench.until("the zone equals the file", |bench| serves(bench, "a.example.", "192.0.2.10")).await;
    bench.until("nothing is held for it", |bench| !bench.holds("a.example.", "")).await;
}

#[tokio::test]
async fn a_link_that_becomes_a_file_is_the_zones_own() {
    let bench = parked().await;
    // Like most programs, this replaces the link.
    bench.sed("a.example.zone", "192.0.2.10", "192.0.2.33");
    bench.settled("a.example.zone", "a.example.").await;
    assert!(serves(&bench, "a.example.", "192.0.2.33") && serves(&bench, "main.example.", "192.0.2.10"));
    fs::remove_file(bench.path("b.example.zone")).expect("a link");
    bench
        .world()
        .edit("main.example.", |zone| *zone = parse("main.example.", &EXAMPLE.replace("192.0.2.10", "192.0.2.44")));
    bench.settled("main.example.zone", "main.example.").await;
}

#[tokio::test]
async fn a_deleted_zone_takes_its_link_along_and_not_the_text_of_others() {
    let bench = parked().await;
    bench.world().delete("a.example.");
    bench.until("the link is gone", |bench| !bench.path("a.example.zone").is_symlink()).await;
    bench.world().delete("main.example.");
    bench.until("the file is told to be left over", |bench| bench.holds("main.example.", "deleted")).await;
    let text = bench.read("main.example.zone").replace("192.0.2.10", "192.0.2.33");
    bench.write("main.example.zone", &text);
    bench.until("the edit arrives", |bench| serves(bench, "b.example.", "192.0.2.33")).await;
    bench.barrier().await;
    assert_eq!(bench.world().content("main.example."), None, "it does not come back by that");
}

#[tokio::test]
async fn hard_links_are_one_file_too() {
    let bench = Bench::new().await;
    bench.write("main.example.zone", EXAMPLE);
    bench.settled("main.example.zone", "main.example.").await;
    fs::hard_link(bench.path("main.example.zone"), bench.path("a.example.zone")).expect("a link");
    bench.until("the zone is served", |bench| serves(bench, "a.example.", "192.0.2.10")).await;
    let text = bench.read("a.example.zone").replace("192.0.2.10", "192.0.2.33");
    bench.write("a.example.zone", &text);
    for zone in ["main.example.", "a.example."] {
        bench.until("the edit arrives", |bench| serves(bench, zone, "192.0.2.33")).await;
    }
    bench.barrier().await;
    assert_eq!(bench.read("main.example.zone"), text);
}

#[tokio::test]
async fn a_hard_linked_file_that_is_changed_back_during_a_stop_is_applied() {
    let bench = Bench::example().await;
    let written = bench.read("example.zone");
    bench.await_saves("example.").await;
    fs::hard_link(bench.path("example.zone"), bench.zones().with_file_name("backup")).expect("a link");
    bench.write("example.zone", &written.replace("192.0.2.10", "192.0.2.33"));
    bench.until("the edit arrives", |bench| serves(bench, "example.", "192.0.2.33")).await;
    bench.await_saves("example.").await;
    let bench = bench.restart(|bench| bench.write("example.zone", &written)).await;
    bench.until("the edit is reverted", |bench| serves(bench, "example.", "192.0.2.10")).await;
}

#[tokio::test]
async fn a_link_that_leads_nowhere_is_told() {
    let bench = Bench::new().await;
    symlink("nowhere", bench.path("example.zone")).expect("a link");
    bench.world().insert(parse("example.", EXAMPLE));
    bench.until("the reason is told", |bench| bench.holds("example.", "leads to no file")).await;
    fs::remove_file(bench.path("example.zone")).expect("a link");
    bench.settled("example.zone", "example.").await;
}

#[tokio::test]
async fn a_file_is_written_again_when_the_zones_that_shared_it_are_deleted() {
    let bench = parked().await;
    bench
        .world()
        .edit("main.example.", |zone| *zone = parse("main.example.", &EXAMPLE.replace("192.0.2.10", "192.0.2.44")));
    bench.until("the difference is told", |bench| bench.holds("main.example.", "is not written")).await;
    for zone in ["a.example.", "b.example."] {
        bench.world().delete(zone);
    }
    bench.settled("main.example.zone", "main.example.").await;
    bench.until("nothing is held", |bench| bench.held().is_empty()).await;
}

#[tokio::test]
async fn a_link_that_was_replaced_during_a_scan_is_looked_at_again() {
    let home = tempfile::tempdir().expect("a directory");
    let (zones, cache) = (home.path().canonicalize().expect("it is there").join("zones"), home.path().join("texts"));
    let (main, own, zone) = (zones.join("main.example.zone"), zones.join("a.example.zone"), name("a.example."));
    fs::create_dir(&zones).expect("a directory");
    fs::write(&main, EXAMPLE).expect("a file");
    symlink(&main, &own).expect("a link");
    let wanted = ZonesWanted { views: Default::default(), named: zones.clone(), known: Default::default() };
    let late = Rescan::new(zones.clone(), Duration::ZERO, Vec::new(), Some(wanted), None);
    fs::remove_file(&own).expect("a link");
    fs::write(&own, EXAMPLE).expect("a file");
    let (mut files, offer) = open(&zones, &cache, true, &[], &ZoneSet::default()).await.expect("usable directories");
    assert_eq!(offer.len(), 2);
    // The file was read since.
    let mut entry = files.entries.lend(&zone).expect("it has a file");
    entry.sources = [SourceFile::new(own.as_path().into(), FileStamp::now(&own))].into();
    files.entries.reclaim(&zone, Some(entry));
    files.due.remove(&zone);
    files.found(FoundIn::Directory(late));
    assert!(files.due.get(&zone).is_some(), "else it would count as a link for ever");
}

#[tokio::test]
async fn an_included_file_that_looks_like_a_zone_file_is_not_reported() {
    let bench = Bench::new().await;
    bench.write("common", EXAMPLE);
    bench.write("hosts.zone", "host 60 A 192.0.2.77\n");
    bench.until("both are reported", |bench| bench.held().len() == 2).await;
    bench.write("example.zone", "$INCLUDE common\n$INCLUDE hosts.zone\n");
    bench.settled("example.zone", "example.").await;
    bench.until("neither is reported", |bench| bench.held().is_empty()).await;
}

#[tokio::test]
async fn a_zone_keeps_its_own_change_when_the_common_file_is_saved() {
    let mut bench = parked().await;
    let own = EXAMPLE.replace("192.0.2.10", "192.0.2.66");
    bench.world().edit("a.example.", |content| *content = parse("a.example.", &own));
    for (host, restarts) in [("running", false), ("stopped", true)] {
        bench.until("the difference is reported", |bench| bench.holds("a.example.", "is not written")).await;
        let line = format!("{host} A 192.0.2.77\n");
        let save = |bench: &Bench| bench.write("main.example.zone", &format!("{EXAMPLE}{line}"));
        if restarts {
            bench = bench.restart(save).await;
        } else {
            save(&bench);
        }
        bench.until("the save arrives", |bench| bench.world().has("a.example.", &format!("{host}.a.example."))).await;
        let served = bench.world().content("a.example.").expect("it is served");
        assert_eq!(served.rrsets, parse("a.example.", &format!("{own}{line}")).rrsets);
    }
}

#[tokio::test]
async fn a_zone_keeps_its_own_change_when_an_include_of_the_common_file_is_saved_during_a_stop() {
    let bench = Bench::with_files(&[("hosts.inc", "first A 192.0.2.77\n")]).await;
    let first = format!("{EXAMPLE}first A 192.0.2.77\n");
    let bench = bench
        .restart(|bench| {
            bench.write("main.example.zone", &format!("{EXAMPLE}$INCLUDE hosts.inc\n"));
            symlink("main.example.zone", bench.path("a.example.zone")).expect("a link");
        })
        .await;
    bench.world().join(["main.example.", "a.example."].map(|zone| parse(zone, &first)).into());
    bench.until("the include is served", |bench| bench.world().has("a.example.", "first.a.example.")).await;
    let own =
        |host| parse("a.example.", &format!("{}{host} A 192.0.2.77\n", EXAMPLE.replace("192.0.2.10", "192.0.2.66")));
    bench.world().edit("a.example.", |content| *content = own("first"));
    bench.until("the difference is reported", |bench| bench.holds("a.example.", "is not written")).await;
    let bench = bench.restart(|bench| bench.write("hosts.inc", "second A 192.0.2.77\n")).await;
    bench.until("the save arrives", |bench| bench.world().has("a.example.", "second.a.example.")).await;
    assert_eq!(bench.world().content("a.example.").expect("it is served").rrsets, own("second").rrsets);
}

#[test]
fn a_directory_that_is_swapped_for_a_link_never_leads_to_a_forbidden_file() {
    let home = tempfile::tempdir().expect("a directory");
    let path = |name: &str| home.path().canonicalize().expect("it exists").join(name);
    for (directory, text) in [("zones/parts", "allowed"), ("private", "secret")] {
        fs::create_dir_all(path(directory))
            .and_then(|()| fs::write(path(directory).join("hosts"), text))
            .expect("a file");
    }
    let (parts, link, main) = (path("zones/parts"), path("zones/link"), path("zones/example.zone"));
    symlink(path("private"), &link).expect("a link");
    let access = Access { includable: &Includable::default(), origin: &name("example."), main: &main };
    std::thread::scope(|scope| {
        let reader = scope.spawn(|| {
            let opened = std::iter::repeat_with(|| access.open(&parts.join("hosts"))).flatten();
            for Opened { file, location, .. } in opened.take(2_000) {
                assert_eq!(std::io::read_to_string(file).expect("a text"), "allowed");
                assert_eq!(fs::read_to_string(&location.pinned).expect("a text"), "allowed", "a write would go there");
            }
        });
        while !reader.is_finished() {
            renameat_with(CWD, &parts, CWD, &link, RenameFlags::EXCHANGE).expect("both exist");
        }
    });
}
