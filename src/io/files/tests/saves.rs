//! Saves become edits.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};
use std::{assert_matches, fs};

use grapevine_dns::master::Marker;
use grapevine_dns::zone::Change;
use grapevine_membership::report::Decision;

use super::super::delays::UNDERWAY;
use super::bench::{Bench, EXAMPLE, name, parse};

/// The serial in the marker of a text.
fn marked(text: &str) -> Option<u32> {
    text.lines().find_map(|line| Marker::parse(line.as_bytes())).map(|marker| marker.serial)
}

#[tokio::test]
async fn a_new_file_makes_a_zone_and_gets_its_marker() {
    let bench = Bench::new().await;
    bench.write("example.zone", EXAMPLE);
    bench.settled("example.zone", "example.").await;
    assert_eq!(bench.world().content("example."), Some(parse("example.", EXAMPLE)));
    let text = bench.read("example.zone");
    assert!(marked(&text) == Some(100), "{text}");
    assert!(text.contains("www A 192.0.2.10   ; front\n") && text.contains("\n\n; people\n"), "{text}");
}

#[tokio::test]
async fn a_save_becomes_the_difference_and_the_file_gets_the_new_serial() {
    let bench = Bench::example().await;
    bench.sed("example.zone", "192.0.2.10", "192.0.2.11");
    bench.until("the edit arrives", |bench| bench.world().serial("example.") == 101).await;
    bench.settled("example.zone", "example.").await;
    let [changes] = &bench.edits("example.")[..] else { panic!("one edit") };
    assert_matches!(&changes[..], [Change::Remove(_), Change::Add(_)], "{changes:?}");
    let text = bench.read("example.zone");
    assert!(text.contains("www A 192.0.2.11   ; front\n") && text.contains(" 101 3600"), "{text}");
}

#[tokio::test]
async fn a_large_file_follows_the_zone_on_all_edits() {
    // Comments make a file large whose records are parsed quickly.
    let comment = "-".repeat(160);
    let host = |host: u32| format!("h{host} A 10.0.{}.{}\n; {comment}\n", host >> 8, host & 255);
    let hosts: String = (0..3200).map(host).collect();
    let bench = Bench::new().await;
    bench.write("example.zone", &format!("{EXAMPLE}{hosts}"));
    bench.settled("example.zone", "example.").await;
    let agrees =
        |bench: &Bench| bench.world().content("example.") == Some(parse("example.", &bench.read("example.zone")));
    for (from, to) in [
        ("h2000 A 10.0.7.208\n", "h2000 A 10.0.7.209\n"),
        ("h7 A 10.0.0.7\n", "h7 A 10.0.0.7\n AAAA ::7\nnew A 192.0.2.1\n"),
        ("h3199 A 10.0.12.127\n", "h3199 CNAME h0\n; the last\n"),
        ("h1500 A 10.0.5.220\n", ""),
    ] {
        let serial = bench.world().serial("example.");
        bench.sed("example.zone", from, to);
        bench.until("the save arrives", |bench| bench.world().serial("example.") > serial).await;
        bench.settled("example.zone", "example.").await;
        assert!(agrees(&bench), "after {to:?}");
    }
    let edits: Vec<usize> = bench.edits("example.").iter().map(Vec::len).collect();
    assert_eq!(edits, [2, 2, 2, 1], "no more is changed than was edited");
    // A large file is not written for a while after each write. A save ends that time and is merged with the edits of
    // others.
    bench.world().edit("example.", |zone| {
        zone.rrsets.remove(&(name("h5.example."), grapevine_dns::zone::RecordType::A));
    });
    bench.sed("example.zone", "h8 A 10.0.0.8\n", "h8 A 10.0.0.88\n");
    bench.until("the save arrives", |bench| bench.edits("example.").len() == 5).await;
    bench.settled("example.zone", "example.").await;
    assert!(agrees(&bench) && !bench.read("example.zone").contains("\nh5 "));
    let bench = bench.restart(|_| {}).await;
    bench.settled("example.zone", "example.").await;
    bench.sed("example.zone", "h6 A 10.0.0.6\n", "h6 A 10.0.0.66\n");
    bench.until("the save arrives", |bench| bench.edits("example.").len() == 6).await;
    bench.settled("example.zone", "example.").await;
    assert!(agrees(&bench) && bench.held().is_empty());
}

#[tokio::test]
async fn the_nodes_own_writes_make_no_edits() {
    let bench = Bench::example().await;
    for last in 20..30 {
        bench.world().edit("example.", |zone| {
            *zone = parse("example.", &EXAMPLE.replace("192.0.2.10", &format!("192.0.2.{last}")));
        });
        bench.settled("example.zone", "example.").await;
    }
    bench.barrier().await;
    assert_eq!(bench.edits("example."), Vec::<Vec<Change>>::new());
}

#[tokio::test]
async fn a_save_that_changes_only_comments_makes_no_edit_and_stays() {
    let bench = Bench::example().await;
    bench.sed("example.zone", "; people", "; persons");
    bench.barrier().await;
    assert_eq!(bench.edits("example."), Vec::<Vec<Change>>::new());
    assert!(bench.read("example.zone").contains("; persons\n"));
}

#[tokio::test]
async fn a_save_in_every_editors_way_is_seen() {
    let bench = Bench::example().await;
    let path = bench.path("example.zone");
    let with = |text: &str, line: &str| format!("{text}{line}\n");
    // In place, as nano and shells do.
    fs::write(&path, with(&bench.read("example.zone"), "inplace A 192.0.2.40")).expect("a write");
    bench.until("a write in place is seen", |bench| bench.world().has("example.", "inplace.example.")).await;
    bench.settled("example.zone", "example.").await;
    // vim: the old file becomes a backup, a new one gets its name, and the backup is removed.
    let text = bench.read("example.zone");
    fs::write(bench.path("4913"), "").expect("a probe");
    fs::remove_file(bench.path("4913")).expect("no probe");
    fs::rename(&path, bench.path("example.zone~")).expect("a backup");
    fs::write(&path, with(&text, "vim A 192.0.2.41")).expect("a write");
    fs::remove_file(bench.path("example.zone~")).expect("no backup");
    bench.until("a save of vim is seen", |bench| bench.world().has("example.", "vim.example.")).await;
    bench.settled("example.zone", "example.").await;
    // rsync: a hidden temporary file.
    let text = bench.read("example.zone");
    fs::write(bench.path(".example.zone.Ab12Cd"), with(&text, "rsync A 192.0.2.42")).expect("a write");
    fs::rename(bench.path(".example.zone.Ab12Cd"), &path).expect("a rename");
    bench.until("a save of rsync is seen", |bench| bench.world().has("example.", "rsync.example.")).await;
    bench.settled("example.zone", "example.").await;
    assert_eq!(bench.held(), []);
    assert_eq!(bench.edits("example.").len(), 3);
}

#[tokio::test]
async fn a_file_is_not_read_while_it_is_being_written() {
    // If the machine stalls for too long between the writes, the half text is taken for the whole.
    while write_in_two_parts(|_| {}).await >= UNDERWAY {}
}

#[tokio::test]
async fn a_file_is_not_read_while_it_is_being_written_even_if_a_read_is_due() {
    // As `touch -d` does. The notification of this close comes after those of the writes.
    let backdate = |path: &Path| {
        let file = fs::File::options().append(true).open(path).expect("the file");
        file.set_modified(SystemTime::UNIX_EPOCH).expect("its time");
    };
    while write_in_two_parts(backdate).await >= UNDERWAY {}
}

/// Returns the time between the two parts. The text was read once, unless that was too long.
async fn write_in_two_parts(meanwhile: impl Fn(&Path)) -> Duration {
    use std::io::Write;
    let bench = Bench::example().await;
    let text = bench.read("example.zone");
    let half = text.find("\n; people").expect("the comment");
    let mut file = fs::File::create(bench.path("example.zone")).expect("a truncated file");
    let began = Instant::now();
    file.write_all(&text.as_bytes()[..half]).expect("a write");
    meanwhile(&bench.path("example.zone"));
    bench.barrier().await;
    file.write_all(&text.as_bytes()[half..]).expect("a write");
    writeln!(file, "whole A 192.0.2.43").expect("a write");
    drop(file);
    let paused = began.elapsed();
    bench.until("the whole is seen", |bench| bench.world().has("example.", "whole.example.")).await;
    let edits = bench.edits("example.");
    assert!(paused >= UNDERWAY || (edits.len() == 1 && edits[0].len() == 1), "{edits:?}");
    paused
}

#[tokio::test]
async fn an_edit_of_an_older_text_is_merged() {
    let bench = Bench::example().await;
    let opened = bench.read("example.zone");
    bench.world().edit("example.", |zone| {
        *zone = parse("example.", &format!("{EXAMPLE}remote A 192.0.2.50\n").replace("192.0.2.10", "192.0.2.99"));
    });
    bench.settled("example.zone", "example.").await;
    bench.write("example.zone", &format!("{opened}local A 192.0.2.51\n"));
    bench.until("the local record is served", |bench| bench.world().has("example.", "local.example.")).await;
    bench.settled("example.zone", "example.").await;
    assert!(bench.world().has("example.", "remote.example."), "the other node's record stays");
    let text = bench.read("example.zone");
    assert!(text.contains("192.0.2.99") && text.contains("local") && text.contains("remote"), "{text}");
}

#[tokio::test]
async fn an_unmarked_text_is_compared_with_the_last_unmarked_one() {
    let bench = Bench::example().await;
    bench.world().edit("example.", |zone| *zone = parse("example.", &format!("{EXAMPLE}remote A 192.0.2.50\n")));
    bench.settled("example.zone", "example.").await;
    // A deployment tool that knows neither markers nor the other node's record.
    bench.write("example.zone", &format!("{EXAMPLE}deployed A 192.0.2.60\n"));
    bench.until("the deployed record is served", |bench| bench.world().has("example.", "deployed.example.")).await;
    bench.write("example.zone", EXAMPLE);
    bench.until("it is reverted", |bench| !bench.world().has("example.", "deployed.example.")).await;
    bench.settled("example.zone", "example.").await;
    assert!(bench.world().has("example.", "remote.example."));
}

#[tokio::test]
async fn a_serial_that_a_user_raised_is_obeyed_and_a_lowered_one_is_not() {
    let bench = Bench::example().await;
    bench.sed("example.zone", " 100 3600", " 2026010100 3600");
    bench.until("the serial is raised", |bench| bench.world().serial("example.") == 2_026_010_100).await;
    bench.settled("example.zone", "example.").await;
    bench.sed("example.zone", " 2026010100 3600", " 7 3600");
    bench.until("the serial is corrected", |bench| bench.read("example.zone").contains(" 2026010100 3600")).await;
    bench.barrier().await;
    assert_eq!(bench.world().serial("example."), 2_026_010_100);
    bench.sed("example.zone", "192.0.2.10", "192.0.2.12");
    bench.until("a further edit counts on", |bench| bench.world().serial("example.") == 2_026_010_101).await;
}

#[tokio::test]
async fn an_included_file_is_watched_and_patched() {
    let bench = Bench::new().await;
    fs::create_dir(bench.path("parts")).expect("a directory");
    bench.write("parts/hosts", "; the hosts\nhost1 A 192.0.2.71 ; one\n");
    bench.write("example.zone", &format!("{EXAMPLE}$INCLUDE parts/hosts\n"));
    bench.settled("example.zone", "example.").await;
    bench.sed("parts/hosts", "192.0.2.71", "192.0.2.72");
    bench.until("the included change is served", |bench| bench.world().serial("example.") == 101).await;
    bench.settled("example.zone", "example.").await;
    bench.world().edit("example.", |zone| {
        *zone = parse("example.", &format!("{EXAMPLE}host1 A 192.0.2.73\n"));
    });
    bench.settled("example.zone", "example.").await;
    assert_eq!(bench.read_marked("parts/hosts"), "; the hosts\nhost1 A 192.0.2.73 ; one\n");
    bench.barrier().await;
    assert_eq!(bench.edits("example.").len(), 1);
}

#[tokio::test]
async fn an_edit_of_one_zone_leaves_others_alone_that_include_the_same_file() {
    let bench = Bench::new().await;
    bench.write("common", "host1 A 192.0.2.71\nhost2 A 192.0.2.72\n");
    for zone in ["example", "other"] {
        bench.write(&format!("{zone}.zone"), &format!("{EXAMPLE}$INCLUDE common\n"));
        bench.settled(&format!("{zone}.zone"), &format!("{zone}.")).await;
    }
    bench.world().edit("example.", |zone| {
        *zone = parse("example.", &format!("{EXAMPLE}host1 A 192.0.2.73\nhost2 A 192.0.2.72\n"));
    });
    bench.settled("example.zone", "example.").await;
    assert!(bench.read("example.zone").contains("host1 A 192.0.2.73"), "{}", bench.read("example.zone"));
    assert_eq!(bench.read("common"), "host1 A 192.0.2.71\nhost2 A 192.0.2.72\n");
    bench.barrier().await;
    assert!(bench.edits("other.").is_empty());
    bench.sed("common", "192.0.2.72", "192.0.2.74");
    bench
        .until("both zones follow", |bench| [bench.edits("other.").len(), bench.edits("example.").len()] == [1, 1])
        .await;
}

#[tokio::test]
async fn a_linked_file_is_watched_and_written_where_it_is() {
    let bench = Bench::new().await;
    let elsewhere = tempfile::tempdir().expect("a directory");
    let target = elsewhere.path().join("the-zone.txt");
    fs::write(&target, EXAMPLE).expect("a file");
    symlink(&target, bench.path("example.zone")).expect("a link");
    bench.settled("example.zone", "example.").await;
    fs::write(&target, fs::read_to_string(&target).expect("the file").replace("192.0.2.10", "192.0.2.13"))
        .expect("a write");
    bench.until("the change is served", |bench| bench.world().serial("example.") == 101).await;
    bench.settled("example.zone", "example.").await;
    assert!(fs::symlink_metadata(bench.path("example.zone")).expect("the link").is_symlink());
    assert_eq!(marked(&fs::read_to_string(&target).expect("the file")), Some(101));
}

#[tokio::test]
async fn files_saved_at_once_are_all_taken_over() {
    let bench = Bench::new().await;
    for number in 0..100 {
        bench.write(&format!("z{number}.example.zone"), EXAMPLE);
    }
    for number in 0..100 {
        bench.settled(&format!("z{number}.example.zone"), &format!("z{number}.example.")).await;
    }
    for number in 0..100 {
        bench.sed(&format!("z{number}.example.zone"), "192.0.2.10", "192.0.2.14");
    }
    for number in 0..100 {
        let origin = format!("z{number}.example.");
        bench.until("each edit arrives", |bench| bench.world().serial(&origin) == 101).await;
    }
}

#[tokio::test]
async fn a_classless_reverse_zone_has_its_slash_as_an_underscore() {
    let bench = Bench::new().await;
    bench.write("0_25.2.0.192.in-addr.arpa.zone", EXAMPLE);
    bench.settled("0_25.2.0.192.in-addr.arpa.zone", "0/25.2.0.192.in-addr.arpa.").await;
}

#[tokio::test]
async fn a_save_waits_while_the_node_takes_no_edits() {
    let bench = Bench::with_files(&[]).await;
    bench.write("example.zone", EXAMPLE);
    let message = bench.decide("other.", Decision::Approve).await.expect_err("nothing is held");
    assert!(message.contains("no file"), "{message}");
    bench.world().join(Vec::new());
    bench.settled("example.zone", "example.").await;
}

#[tokio::test]
async fn a_zone_that_is_deleted_right_after_its_file_was_saved_takes_the_file_along() {
    let bench = Bench::new().await;
    bench.world().short_lived = Some(name("example."));
    bench.write("example.zone", EXAMPLE);
    bench.until("a zone was made and deleted", |bench| bench.world().short_lived.is_none()).await;
    bench.until("the file is gone", |bench| !bench.path("example.zone").exists()).await;
    assert!(bench.path("example.zone.deleted").exists() && bench.world().content("example.").is_none());
}
