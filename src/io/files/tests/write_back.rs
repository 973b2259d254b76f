//! Edits of other nodes are written into the files.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use grapevine_dns::zone::Change;

use super::super::atomic_write::tests::IN_BETWEEN;
use super::bench::{Bench, EXAMPLE, parse};

#[tokio::test]
async fn a_remote_edit_changes_only_its_lines() {
    let bench = Bench::example().await;
    let before = bench.read("example.zone");
    bench.world().edit("example.", |zone| *zone = parse("example.", &EXAMPLE.replace("192.0.2.10", "192.0.2.33")));
    bench.settled("example.zone", "example.").await;
    let after = bench.read("example.zone");
    let differing: Vec<(&str, &str)> = before.lines().zip(after.lines()).filter(|(a, b)| a != b).collect();
    assert_eq!(before.lines().count(), after.lines().count());
    assert_eq!(differing.len(), 3, "the marker, the serial and the record, not {differing:?}");
}

#[tokio::test]
async fn a_zone_from_another_node_gets_a_file_and_one_deleted_there_loses_it() {
    let bench = Bench::new().await;
    bench.world().insert(parse("other.example.", EXAMPLE));
    bench.settled("other.example.zone", "other.example.").await;
    bench.world().delete("other.example.");
    bench.until("the file is moved aside", |bench| !bench.path("other.example.zone").exists()).await;
    assert!(bench.path("other.example.zone.deleted").exists());
    bench.barrier().await;
    assert_eq!(bench.world().content("other.example."), None, "nothing of it came back");
    bench.world().insert(parse("other.example.", EXAMPLE));
    bench.settled("other.example.zone", "other.example.").await;
}

#[tokio::test]
async fn a_file_keeps_its_mode() {
    let bench = Bench::example().await;
    fs::set_permissions(bench.path("example.zone"), fs::Permissions::from_mode(0o600)).expect("a mode");
    bench.world().edit("example.", |zone| *zone = parse("example.", &EXAMPLE.replace("192.0.2.10", "192.0.2.33")));
    bench.settled("example.zone", "example.").await;
    assert_eq!(fs::metadata(bench.path("example.zone")).expect("the file").permissions().mode() & 0o777, 0o600);
}

#[tokio::test]
async fn saves_and_remote_edits_at_once_lose_nothing() {
    let bench = Bench::example().await;
    for number in 0..40 {
        bench.world().edit("example.", |zone| {
            let other = parse("example.", &format!("{EXAMPLE}remote{number} A 192.0.2.50\n"));
            zone.rrsets
                .extend(other.rrsets.into_iter().filter(|((owner, _), _)| owner.to_string().starts_with("remote")));
        });
        // The present content of the file, as an editor would read it.
        let text = bench.read("example.zone");
        fs::write(bench.path("temporary"), format!("{text}local{number} A 192.0.2.51\n")).expect("a file");
        fs::rename(bench.path("temporary"), bench.path("example.zone")).expect("a rename");
        bench
            .until("the save arrives", |bench| bench.world().has("example.", &format!("local{number}.example.")))
            .await;
    }
    bench.settled("example.zone", "example.").await;
    for number in 0..40 {
        assert!(bench.world().has("example.", &format!("remote{number}.example.")), "remote{number} is lost");
        assert!(bench.world().has("example.", &format!("local{number}.example.")), "local{number} is lost");
    }
}

#[tokio::test]
async fn a_file_that_cannot_be_written_is_shown_and_written_later() {
    let bench = Bench::example().await;
    // A directory at the path of the temporary file. Writing fails even for root.
    let temporary = bench.path(".example.zone.grapevine");
    bench.until("the last one is gone", |_| fs::create_dir(&temporary).is_ok()).await;
    bench.world().edit("example.", |zone| *zone = parse("example.", &EXAMPLE.replace("192.0.2.10", "192.0.2.33")));
    bench.until("the trouble is shown", |bench| bench.holds("example.", "cannot be written")).await;
    assert_eq!(bench.await_saves("example.").await, None, "no save is kept out of the zone by it");
    fs::remove_dir(&temporary).expect("no directory");
    bench.settled("example.zone", "example.").await;
    bench.until("the trouble is over", |bench| bench.held().is_empty()).await;
    bench.barrier().await;
    assert_eq!(bench.edits("example."), Vec::<Vec<Change>>::new());
}

#[tokio::test]
async fn the_file_of_a_zone_that_is_made_from_a_text_keeps_what_the_text_says_besides_records() {
    let bench = Bench::new().await;
    let text = format!("; the office\n{EXAMPLE}$GENERATE 1-20 host$ A 198.51.100.$\n");
    bench.make_from("example.", &text).await;
    bench.settled("example.zone", "example.").await;
    let written = bench.read("example.zone");
    assert!(written.contains("; the office\n") && written.contains("\n$GENERATE 1-20 "), "{written}");
    assert!(!bench.path("example.zone.orig").exists() && bench.edits("example.").is_empty());
}

#[tokio::test]
async fn no_save_in_the_middle_of_a_write_back_is_lost() {
    for saves in 1..=4 {
        let bench = Bench::example().await;
        let file = bench.path("example.zone").canonicalize().expect("the file");
        let line = |save: usize| format!("save{save} A 192.0.2.{save}\n");
        IN_BETWEEN.lock().expect("no panic").extend((0..saves).map(|save| (file.clone(), line(save))));
        bench.world().edit("example.", |zone| *zone = parse("example.", &format!("{EXAMPLE}remote A 192.0.2.50\n")));
        let arrived =
            |bench: &Bench| (0..saves).all(|save| bench.world().has("example.", &format!("save{save}.example.")));
        bench.until("all saves arrive", arrived).await;
        bench.settled("example.zone", "example.").await;
        assert!(bench.world().has("example.", "remote.example."));
        let is_alone = |bench: &Bench| fs::read_dir(bench.zones()).expect("the directory").count() == 1;
        bench.until("nothing is left beside the file", is_alone).await;
    }
}

#[tokio::test]
async fn the_file_of_a_zone_that_returns_after_its_deletion_has_its_mode_again() {
    let bench = Bench::example().await;
    fs::set_permissions(bench.path("example.zone"), fs::Permissions::from_mode(0o700)).expect("a mode");
    bench.world().delete("example.");
    bench.until("the file is moved aside", |bench| !bench.path("example.zone").exists()).await;
    bench.world().insert(parse("example.", EXAMPLE));
    bench.settled("example.zone", "example.").await;
    assert_eq!(fs::metadata(bench.path("example.zone")).expect("the file").permissions().mode() & 0o777, 0o700);
}

#[tokio::test]
async fn other_content_gets_the_mode_of_the_deleted_file_only_if_that_was_private() {
    for (mode, is_kept) in [(0o700, true), (0o750, true), (0o770, false), (0o755, false)] {
        let bench = Bench::example().await;
        fs::set_permissions(bench.path("example.zone"), fs::Permissions::from_mode(mode)).expect("a mode");
        bench.world().delete("example.");
        bench.until("the file is moved aside", |bench| !bench.path("example.zone").exists()).await;
        bench.world().insert(parse("example.", &format!("{EXAMPLE}other A 192.0.2.77\n")));
        bench.settled("example.zone", "example.").await;
        let new = fs::metadata(bench.path("example.zone")).expect("the file").permissions().mode() & 0o777;
        assert_eq!(new == mode, is_kept, "{mode:o} became {new:o}");
    }
}
