//! Zone files at the start of a node.

use std::fs;

use grapevine_dns::master::ZoneFile;
use grapevine_dns::zone::{Change, ZoneSet};
use grapevine_membership::report::Decision;

use super::bench::{Bench, EXAMPLE, after_marker, name, open, parse};
use crate::files::work_budget::LARGE;
use crate::files::write_journal::Rewrite;

#[tokio::test]
async fn all_files_are_offered_and_those_with_errors_are_held() {
    let home = tempfile::tempdir().expect("a directory");
    let zones = home.path().join("zones");
    fs::create_dir(&zones).expect("a directory");
    fs::write(zones.join("b.example.zone"), EXAMPLE).expect("a file");
    fs::write(zones.join("a.example.zone"), EXAMPLE).expect("a file");
    fs::write(zones.join("bad.example.zone"), "@ SOA\n").expect("a file");
    fs::write(zones.join("README"), "no zone").expect("a file");
    let (_, offer) = open(&zones, &home.path().join("data"), true, &[], &ZoneSet::default()).await.expect("it opens");
    let mut origins: Vec<String> = offer.iter().map(|content| content.origin().to_string()).collect();
    origins.sort();
    assert_eq!(origins, ["a.example.", "b.example."]);
    let missing = home.path().join("new/zones");
    open(&missing, &home.path().join("data2"), true, &[], &ZoneSet::default()).await.expect("it is made");
    assert!(missing.is_dir());
    let error = open(&zones.join("README"), &home.path().join("data3"), true, &[], &ZoneSet::default()).await;
    assert!(error.err().is_some_and(|error| error.to_string().contains("--zones")));
}

#[tokio::test]
async fn a_file_that_was_imported_is_marked() {
    let bench = Bench::with_files(&[("example.zone", EXAMPLE)]).await;
    bench.world().join(vec![parse("example.", EXAMPLE)]);
    bench.settled("example.zone", "example.").await;
    assert!(!bench.path("example.zone.orig").exists());
    assert_eq!(bench.world().serial("example."), 100);
}

#[tokio::test]
async fn a_save_counts_if_the_node_has_stopped_between_the_import_and_the_marker() {
    let bench = Bench::with_files(&[("example.zone", EXAMPLE), ("other.zone", EXAMPLE)]).await;
    let import = |bench: &Bench| {
        let other = parse("other.", &format!("{EXAMPLE}theirs A 192.0.2.50\n"));
        bench.world().join(vec![parse("example.", EXAMPLE), other]);
        bench.sed("example.zone", "192.0.2.10", "192.0.2.20");
    };
    let bench = bench.restart(import).await;
    bench.until("the save arrives", |bench| bench.world().serial("example.") == 101).await;
    bench.settled("example.zone", "example.").await;
    bench.settled("other.zone", "other.").await;
    assert!(!bench.path("example.zone.orig").exists());
    assert_eq!(bench.read("other.zone.orig"), EXAMPLE, "the cluster has another zone of this name");
}

#[tokio::test]
async fn such_a_save_is_held_if_the_zone_has_other_changes() {
    let bench = Bench::with_files(&[("example.zone", EXAMPLE)]).await;
    let import = |bench: &Bench| {
        bench.world().join(vec![parse("example.", EXAMPLE)]);
        bench.world().edit("example.", |zone| *zone = parse("example.", &format!("{EXAMPLE}remote A 192.0.2.50\n")));
        bench.sed("example.zone", "; people\n", "; people\nsaved A 192.0.2.51\n");
    };
    let bench = bench.restart(import).await;
    bench.until("the file is held", |bench| bench.holds("example.", "before it had a marker")).await;
    bench.decide("example.", Decision::Approve).await.expect("it is deployed");
    assert!(bench.world().has("example.", "saved.example.") && bench.world().has("example.", "remote.example."));
}

#[tokio::test]
async fn such_a_save_is_held_if_the_file_has_includes() {
    let main = format!("{EXAMPLE}$INCLUDE hosts.inc\n");
    let bench = Bench::with_files(&[("example.zone", &main), ("hosts.inc", "old A 192.0.2.50\n")]).await;
    let import = |bench: &Bench| {
        bench.world().join(vec![parse("example.", &format!("{EXAMPLE}old A 192.0.2.50\n"))]);
        bench.sed("hosts.inc", "old", "saved");
    };
    let bench = bench.restart(import).await;
    bench.until("the file is held", |bench| bench.holds("example.", "before it had a marker")).await;
    bench.decide("example.", Decision::Approve).await.expect("it is deployed");
    assert!(bench.world().has("example.", "saved.example."));
}

#[tokio::test]
async fn a_file_that_is_removed_before_its_import_is_not_written_anew() {
    let mut bench = Bench::with_files(&[("example.zone", EXAMPLE)]).await;
    fs::remove_file(bench.path("example.zone")).expect("it was there");
    bench.await_saves("example.").await;
    bench.world().join(vec![parse("example.", EXAMPLE)]);
    for _ in 0..2 {
        bench.until("the file is missed", |bench| bench.holds("example.", "the file is missing")).await;
        assert!(!bench.path("example.zone").exists());
        bench = bench.restart(|_| {}).await;
    }
    bench.write("example.zone", EXAMPLE);
    bench.settled("example.zone", "example.").await;
    assert!(bench.read("example.zone").contains("; people\n"));
}

#[tokio::test]
async fn a_large_file_that_is_removed_between_its_import_and_its_marker_is_not_written_anew() {
    let bench = Bench::with_files(&[("example.zone", &format!("{EXAMPLE}{}", "; comment\n".repeat(LARGE / 8)))]).await;
    let import = |bench: &Bench| {
        bench.world().join(vec![parse("example.", EXAMPLE)]);
        fs::remove_file(bench.path("example.zone")).expect("it was there");
    };
    let bench = bench.restart(import).await;
    bench.until("the file is missed", |bench| bench.holds("example.", "the file is missing")).await;
    assert!(!bench.path("example.zone").exists());
}

#[tokio::test]
async fn a_save_before_the_import_is_seen_counts() {
    let bench = Bench::with_files(&[("example.zone", EXAMPLE)]).await;
    bench.decide("other.", Decision::Approve).await.expect_err("the files are at work, and none is held");
    bench.sed("example.zone", "192.0.2.10", "192.0.2.20");
    bench.world().join(vec![parse("example.", EXAMPLE)]);
    bench.until("the save arrives", |bench| bench.world().serial("example.") == 101).await;
    bench.settled("example.zone", "example.").await;
    assert!(!bench.path("example.zone.orig").exists());
}

#[tokio::test]
async fn the_clusters_zone_wins_over_a_file_that_was_never_imported() {
    let stale = EXAMPLE.replace("192.0.2.10", "192.0.2.66");
    let bench = Bench::with_files(&[("example.zone", &stale)]).await;
    bench.world().join(vec![parse("example.", &EXAMPLE.replace(" 100 ", " 200 "))]);
    bench.settled("example.zone", "example.").await;
    assert_eq!(bench.read("example.zone.orig"), stale);
    assert_eq!(bench.edits("example."), Vec::<Vec<Change>>::new());
    assert_eq!(bench.world().serial("example."), 200);
    // From here on it is like any other file.
    bench.sed("example.zone", "192.0.2.10", "192.0.2.21");
    bench.until("a save arrives", |bench| bench.world().serial("example.") == 201).await;
}

#[tokio::test]
async fn what_happened_on_both_sides_while_the_node_was_down_is_merged() {
    let bench = Bench::example().await;
    let bench = bench
        .restart(|bench| {
            bench.sed("example.zone", "192.0.2.10", "192.0.2.22");
            bench.world().edit("example.", |zone| {
                *zone = parse("example.", &format!("{EXAMPLE}remote A 192.0.2.50\n"));
            });
        })
        .await;
    bench.until("the save arrives", |bench| bench.world().serial("example.") == 102).await;
    bench.settled("example.zone", "example.").await;
    assert!(bench.world().has("example.", "remote.example."));
    assert!(bench.read("example.zone").contains("192.0.2.22"));
}

#[tokio::test]
async fn a_file_that_agreed_with_its_zone_is_known_again_after_a_restart() {
    let bench = Bench::example().await;
    bench.settled("example.zone", "example.").await;
    let text = bench.read("example.zone");
    let marker =
        ZoneFile::parse("z", text.as_bytes(), &name("example."), &mut |_| Err(String::new())).expect("a zone").marker();
    let origin = name("example.");
    let cache = &bench.cache;
    bench
        .until("it is noted that they agree", |_| cache.agreed(&origin).is_some_and(|agreed| agreed.marker() == marker))
        .await;
    // Later edits of other nodes are added to the file, and this does not count as a save.
    let commands = bench.world().commands.len();
    let remote = format!("{EXAMPLE}remote A 192.0.2.50\n");
    let bench = bench.restart(|bench| bench.world().edit("example.", |zone| *zone = parse("example.", &remote))).await;
    bench.settled("example.zone", "example.").await;
    assert!(bench.read("example.zone").contains("192.0.2.50"));
    assert_eq!(bench.world().commands.len(), commands);
}

#[tokio::test]
async fn a_save_that_was_stored_just_before_a_crash_can_be_reverted_during_the_stop() {
    let bench = Bench::example().await;
    bench.await_saves("example.").await;
    let written = bench.read("example.zone");
    bench.world().crashes = true;
    bench.sed("example.zone", "; people\n", "; people\nsaved A 192.0.2.51\n");
    bench.until("the save is stored", |bench| bench.world().has("example.", "saved.example.")).await;
    let bench = bench.restart(|bench| bench.write("example.zone", &written)).await;
    bench.settled("example.zone", "example.").await;
    assert!(!bench.world().has("example.", "saved.example."));
}

#[tokio::test]
async fn a_save_that_a_crash_caught_in_the_middle_of_a_write_back_is_found_again() {
    let bench = Bench::example().await;
    let save = bench.read("example.zone").replace("192.0.2.10", "192.0.2.24");
    bench.world().edit("example.", |zone| *zone = parse("example.", &format!("{EXAMPLE}remote A 192.0.2.50\n")));
    bench.settled("example.zone", "example.").await;
    let now = bench.read("example.zone");
    let bench = bench.restart(|bench| interrupted(bench, [&now, &now], &save)).await;
    bench.until("the save arrives", |bench| bench.world().serial("example.") == 102).await;
    bench.settled("example.zone", "example.").await;
    assert!(bench.world().has("example.", "remote.example."), "nothing else is undone");
    assert!(bench.read("example.zone").contains("192.0.2.24"));
}

#[tokio::test]
async fn a_save_that_a_crash_caught_is_merged_with_one_made_from_the_text_in_its_place() {
    let bench = Bench::example().await;
    let old = bench.read("example.zone");
    let first = old.replace("192.0.2.10", "192.0.2.24");
    bench.world().edit("example.", |zone| *zone = parse("example.", &format!("{EXAMPLE}remote A 192.0.2.50\n")));
    bench.settled("example.zone", "example.").await;
    let new = bench.read("example.zone");
    let second = format!("{new}second A 192.0.2.60\n");
    let crash = |bench: &Bench| {
        interrupted(bench, [&old, &new], &first);
        bench.write("example.zone", &second);
    };
    let bench = bench.restart(crash).await;
    bench.until("the second save arrives", |bench| bench.world().has("example.", "second.example.")).await;
    bench.settled("example.zone", "example.").await;
    let text = bench.read("example.zone");
    assert!(["192.0.2.24", "192.0.2.50", "192.0.2.60"].iter().all(|address| text.contains(address)), "{text}");
    let is_alone = |bench: &Bench| fs::read_dir(bench.zones()).expect("the directory").count() == 1;
    bench.until("nothing is left beside the file", is_alone).await;
}

#[tokio::test]
async fn neither_side_of_an_interrupted_write_back_is_a_save() {
    let mut bench = Bench::example().await;
    let before = bench.read("example.zone");
    bench.world().edit("example.", |zone| *zone = parse("example.", &format!("{EXAMPLE}remote A 192.0.2.50\n")));
    bench.settled("example.zone", "example.").await;
    let after = bench.read("example.zone");
    for text in [&before, &after] {
        bench = bench.restart(|bench| interrupted(bench, [&before, &after], text)).await;
        bench.barrier().await;
        assert!(!bench.path(".example.zone.grapevine-swap").exists());
        assert_eq!(bench.world().serial("example."), 101);
        assert!(bench.read("example.zone").contains("192.0.2.50"));
    }
}

/// Creates the state of a directory after a crash in the middle of replacing one text by another.
fn interrupted(bench: &Bench, [old, new]: [&str; 2], aside: &str) {
    let hash = |text: &str| *blake3::hash(text.as_bytes()).as_bytes();
    let rewrite = Rewrite { path: bench.path("example.zone"), old: hash(old), old_text: None, new: hash(new) };
    let cache = &bench.cache;
    cache.put_rewrites(&name("example."), &[rewrite]).expect("room");
    bench.write(".example.zone.grapevine-swap", aside);
}

/// The texts of a zone of two files before and after a write-back.
struct Halves {
    hosts: [String; 2],
    main: [String; 2],
}

/// A node that has written another node's edit into an included file, and the texts before and after it.
async fn halved() -> (Bench, Halves) {
    let bench = Bench::new().await;
    fs::create_dir(bench.path("parts")).expect("a directory");
    bench.write("parts/hosts", "; the hosts\nhost1 A 192.0.2.71 ; one\nhost2 A 192.0.2.81\n");
    bench.write("example.zone", &format!("{EXAMPLE}$INCLUDE parts/hosts\n"));
    bench.settled("example.zone", "example.").await;
    let before = [bench.read("parts/hosts"), bench.read("example.zone")];
    hosts(&bench, 73);
    bench.settled("example.zone", "example.").await;
    let ([hosts, main], after) = (before, [bench.read("parts/hosts"), bench.read("example.zone")]);
    let [hosts_after, main_after] = after;
    (bench, Halves { hosts: [hosts, hosts_after], main: [main, main_after] })
}

/// Another node's edit of the included record.
fn hosts(bench: &Bench, last: u8) {
    bench.world().edit("example.", |zone| {
        *zone = parse("example.", &format!("{EXAMPLE}host1 A 192.0.2.{last}\nhost2 A 192.0.2.81\n"));
    });
}

/// Creates the state of the files after a crash at some step of the write-back.
fn crashed(bench: &Bench, halves: &Halves, now: [&str; 2], aside: [Option<&str>; 2]) {
    let paths = [bench.path("parts/hosts"), bench.path("example.zone")];
    let [old, new] = [0, 1].map(|at| [&halves.hosts[at], &halves.main[at]]);
    let rewrite = |at: usize| Rewrite {
        path: paths[at].clone(),
        old: *blake3::hash(old[at].as_bytes()).as_bytes(),
        old_text: Some(old[at].clone().into_bytes()),
        new: *blake3::hash(new[at].as_bytes()).as_bytes(),
    };
    let cache = &bench.cache;
    cache.put_rewrites(&name("example."), &[rewrite(0), rewrite(1)]).expect("room");
    for (at, swap) in ["parts/.hosts.grapevine-swap", ".example.zone.grapevine-swap"].into_iter().enumerate() {
        fs::write(&paths[at], now[at]).expect("a file");
        if let Some(text) = aside[at] {
            bench.write(swap, text);
        }
    }
}

#[tokio::test]
async fn a_write_back_of_several_texts_can_be_cut_at_any_step_and_reads_as_no_edit() {
    let (mut bench, halves) = halved().await;
    let (Halves { hosts: [h0, h1], main: [m0, m1] }, halves) = (&halves, &halves);
    let steps: [([&str; 2], [Option<&str>; 2]); 7] = [
        ([h0, m0], [None, None]),
        ([h0, m0], [Some(h1), None]),
        ([h1, m0], [Some(h0), None]),
        ([h1, m0], [None, None]),
        ([h1, m0], [None, Some(m1)]),
        ([h1, m1], [None, Some(m0)]),
        ([h1, m1], [None, None]),
    ];
    for (step, (now, aside)) in steps.into_iter().enumerate() {
        // While this node is down, the same record changes once more.
        bench = bench
            .restart(|bench| {
                crashed(bench, halves, now, aside);
                hosts(bench, 74);
            })
            .await;
        bench.settled("example.zone", "example.").await;
        bench.barrier().await;
        assert_eq!(bench.edits("example."), Vec::<Vec<Change>>::new(), "step {step}");
        assert_eq!(bench.read_marked("parts/hosts"), halves.hosts[0].replace(".71", ".74"), "step {step}");
        assert!(
            !bench.path("parts/.hosts.grapevine-swap").exists() && !bench.path(".example.zone.grapevine-swap").exists()
        );
    }
}

#[tokio::test]
async fn a_half_written_file_is_held_if_the_record_of_the_write_is_damaged() {
    let (bench, halves) = halved().await;
    let Halves { hosts: [_, h1], main: [m0, m1] } = &halves;
    let record = bench.zones().with_file_name("data/texts/example/rewrites");
    let damage = |bench: &Bench| {
        crashed(bench, &halves, [h1, m0], [None, Some(m1)]);
        fs::write(&record, "damaged").expect("a file");
        // While this node is down, another one changes the record that the write was about.
        hosts(bench, 74);
    };
    let mut bench = bench.restart(damage).await;
    for _ in 0..2 {
        bench.until("the file is held", |bench| bench.holds("example.", "stopped while it wrote")).await;
        assert_eq!(bench.edits("example."), Vec::<Vec<Change>>::new());
        assert_eq!(bench.read("example.zone.orig"), *m1, "the text that was beside the file");
        // The file is held until a user decides.
        bench = bench.restart(|_| {}).await;
    }
    bench.until("the file is held", |bench| bench.holds("example.", "stopped while it wrote")).await;
    bench.decide("example.", Decision::Reject).await.expect("it is restored");
    bench.settled("example.zone", "example.").await;
    assert!(!record.exists() && bench.held().is_empty());
}

#[tokio::test]
async fn a_save_of_an_included_file_that_a_crash_caught_in_a_write_back_is_found_again() {
    let (bench, halves) = halved().await;
    let Halves { hosts: [h0, h1], main: [m0, _] } = &halves;
    let save = format!("{h0}host3 A 192.0.2.93\n");
    let bench = bench.restart(|bench| crashed(bench, &halves, [h1, m0], [Some(&save), None])).await;
    bench.until("the save arrives", |bench| bench.world().has("example.", "host3.example.")).await;
    bench.settled("example.zone", "example.").await;
    assert_eq!(
        bench.read_marked("parts/hosts"),
        format!("{}host3 A 192.0.2.93\n", after_marker(h1)),
        "and nothing else is undone"
    );
    // Saved once more before the node was back: that save is applied, and the other one is kept.
    let again = format!("{h0}host4 A 192.0.2.94\n");
    let bench = bench.restart(|bench| crashed(bench, &halves, [&again, m0], [Some(&save), None])).await;
    bench.until("the later save arrives", |bench| bench.world().has("example.", "host4.example.")).await;
    assert_eq!(bench.read("parts/hosts.orig"), save);
}

#[tokio::test]
async fn the_file_of_a_zone_that_was_deleted_while_the_node_was_down_goes_aside() {
    let bench = Bench::example().await;
    let bench = bench.restart(|bench| bench.world().delete("example.")).await;
    bench.until("the file goes aside", |bench| bench.path("example.zone.deleted").exists()).await;
    bench.barrier().await;
    assert_eq!(bench.world().content("example."), None);
    assert!(!bench.path("example.zone").exists());
}

#[tokio::test]
async fn without_what_it_kept_a_node_takes_a_marked_file_of_the_served_version_as_it_is() {
    let bench = Bench::example().await;
    let bench = bench
        .restart(|bench| {
            fs::remove_dir_all(bench.zones().with_file_name("data/texts")).expect("the texts");
            bench.sed("example.zone", "192.0.2.10", "192.0.2.23");
        })
        .await;
    bench.until("the save arrives", |bench| bench.world().serial("example.") == 101).await;
    assert!(!bench.path("example.zone.orig").exists());
}

#[tokio::test]
async fn zones_that_are_not_replicated_yet_are_left_alone() {
    let bench = Bench::with_files(&[("example.zone", EXAMPLE)]).await;
    bench.decide("other.", Decision::Approve).await.expect_err("the files are at work, and none is held");
    assert_eq!(bench.read("example.zone"), EXAMPLE);
    assert_eq!(bench.world().content("example."), None);
    assert_eq!(crate::files::file_name(&name("example.")), "example.zone");
}
