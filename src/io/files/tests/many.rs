//! Many files at once, which workers take in batches.

use std::fs;

use super::bench::{Bench, EXAMPLE, name, parse};
use crate::files::atomic_write::tests::{BLOCKED, IN_BETWEEN};
use crate::files::batch::{MAX_BATCH, MIN_BATCH};

const ZONES: usize = MAX_BATCH + 2 * MIN_BATCH;

fn files_below(directory: &std::path::Path) -> usize {
    let entries = fs::read_dir(directory).expect("a directory").map(|entry| entry.expect("an entry").path());
    entries.map(|path| if path.is_dir() { 1 + files_below(&path) } else { 1 }).sum()
}

async fn all_settled(bench: &Bench) {
    for number in 0..ZONES {
        bench.settled(&format!("z{number}.zone"), &format!("z{number}.")).await;
    }
}

#[tokio::test]
async fn all_files_get_their_markers_and_no_save_in_between_is_lost() {
    let mut bench = Bench::new().await;
    let saved = |number: &usize| number.is_multiple_of(40);
    bench = bench
        .restart(|bench| {
            for number in 0..ZONES {
                bench.write(&format!("z{number}.zone"), EXAMPLE);
            }
            let line = |number| (bench.path(&format!("z{number}.zone")), "late A 192.0.2.77\n".to_owned());
            IN_BETWEEN.lock().expect("no panic").extend((0..ZONES).filter(saved).map(line));
        })
        .await;
    for number in (0..ZONES).filter(saved) {
        bench.until("the save", |bench| bench.world().has(&format!("z{number}."), &format!("late.z{number}."))).await;
    }
    all_settled(&bench).await;
    assert!((0..ZONES).all(|number| bench.read(&format!("z{number}.zone")).contains("; people\n")));
    bench.until("nothing is left beside the files", |bench| files_below(&bench.zones()) == ZONES).await;
    assert_eq!(files_below(&bench.zones().with_file_name("data/texts")), 1, "the cache has one file");
    assert!(bench.held().is_empty());
}

#[tokio::test]
async fn zones_of_other_nodes_get_their_files_and_are_known_after_a_restart() {
    let bench = Bench::new().await;
    (0..ZONES).for_each(|number| bench.world().insert(parse(&format!("z{number}."), EXAMPLE)));
    all_settled(&bench).await;
    let is_noted = |bench: &Bench| (0..ZONES).all(|number| bench.cache.agreed(&name(&format!("z{number}."))).is_some());
    bench.until("it is noted that they agree", is_noted).await;
    let bench = bench.restart(|bench| fs::remove_file(bench.path("z7.zone")).expect("it was there")).await;
    bench.until("the file is missed", |bench| bench.holds("z7.", "the file is missing")).await;
    assert_eq!((bench.held().len(), bench.world().commands.len()), (1, 0));
}

#[tokio::test]
async fn files_that_block_their_workers_hold_up_no_other_in_their_batch() {
    let bench = Bench::new().await;
    let blocked = Vec::from_iter((0..ZONES).step_by(50).map(|number| bench.path(&format!("z{number}.zone"))));
    let guard = BLOCKED.0.write().await;
    BLOCKED.1.lock().expect("no panic").extend(blocked);
    let bench =
        bench.restart(|bench| (0..ZONES).for_each(|number| bench.write(&format!("z{number}.zone"), EXAMPLE))).await;
    for number in (0..ZONES).filter(|number| !number.is_multiple_of(50)) {
        bench.settled(&format!("z{number}.zone"), &format!("z{number}.")).await;
    }
    assert!(!bench.read("z0.zone").contains("; grapevine:"));
    drop(guard);
    all_settled(&bench).await;
}

#[tokio::test]
async fn main_files_that_other_zones_include_get_no_marker_after_a_restart() {
    let main = |number| format!("z{number}.zone");
    let includer = |number| (format!("a{number}.zone"), format!("$INCLUDE {}\n", main(number)));
    let files = Vec::from_iter((0..MIN_BATCH).flat_map(|it| [(main(it), EXAMPLE.to_owned()), includer(it)]));
    let bench = Bench::with_files(&Vec::from_iter(files.iter().map(|(file, text)| (&file[..], &text[..])))).await;
    let origin = |file: &str| file.strip_suffix("zone").expect("a zone file").to_owned();
    bench.world().join(files.iter().map(|(file, _)| parse(&origin(file), EXAMPLE)).collect());
    let is_noted = |bench: &Bench| (0..MIN_BATCH).all(|it| bench.cache.agreed(&name(&format!("a{it}."))).is_some());
    bench.until("the including files have their markers", is_noted).await;
    let bench = bench.restart(|_| {}).await;
    for number in 0..MIN_BATCH {
        bench.await_saves(&format!("z{number}.")).await;
        assert_eq!(bench.read(&main(number)), EXAMPLE);
    }
}
