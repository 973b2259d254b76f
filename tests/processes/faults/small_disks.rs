//! Zones that do not fit on a node's disk.

use std::io::Write;

use hickory_server::proto::rr::RecordType;

use crate::operation::refusals::SmallDisk;
use crate::support::client::lookup;
use crate::support::harness::*;
use crate::support::loads::{LARGE_ZONE, large_zone};

#[test]
fn a_zone_that_does_not_fit_on_the_disk_delays_no_other_and_comes_when_there_is_room() {
    let scene = Scene::new();
    let writer = scene.serving_node("writer");
    let mut small = scene.node("small").joining(&writer);
    let data = text(&small.data).to_owned();
    let Some(_disk) = SmallDisk::of_size(&data, 1) else {
        return eprintln!("not shown: only the superuser may mount a small disk");
    };
    small.start();
    let has = |node: &Node, name: &str| !lookup(node.dns, name, RecordType::A).is_empty();
    until("the first zone to be there", || has(&small, "www.example.test."));
    writer.save(LARGE_ZONE, &large_zone(1));
    let version = format!("version1.{LARGE_ZONE}.");
    until("the large zone to be served where it was made", || has(&writer, &version));
    until("the other node to say what does not fit", || {
        let problems = small.status()["problems"].to_string();
        problems.contains(&format!("newest version of {LARGE_ZONE}.")) && problems.contains("No space left")
    });
    for (number, node) in [&writer, &small].into_iter().cycle().take(6).enumerate() {
        let label = format!("edit{number}");
        node.told(&["record", "add", ORIGIN, &label, "A", "192.0.2.9"]);
        until("an edit of the other zone to be everywhere", || {
            [&writer, &small].into_iter().all(|node| has(node, &format!("{label}.{ORIGIN}.")))
        });
    }
    assert!(!has(&small, &version));
    assert!(run("mount", &["-o", "remount,size=64m", &data]).status.success());
    until("the large zone to come", || has(&small, &version));
    until("the problem to be over", || small.status()["problems"].as_array().is_some_and(Vec::is_empty));
    drop(small);
}

#[test]
fn a_full_zone_directory_is_reported_with_its_remedy_and_its_file_is_written_later() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    let zones = text(&node.zones).to_owned();
    let Some(_disk) = SmallDisk::of_size(&zones, 1) else {
        return eprintln!("not shown: only the superuser may mount a small disk");
    };
    node.save(ORIGIN, ZONE);
    node.start();
    let file = || std::fs::read_to_string(format!("{zones}/{ORIGIN}.zone")).unwrap_or_default();
    until("the file to be marked", || file().contains("; grapevine:"));
    let filler = format!("{zones}/.filler");
    let mut open = std::fs::File::create(&filler).expect("the disk is empty");
    let mut hosts = 0..;
    // The node frees the space of a file's old text after it has replaced it, which can be after the disk was filled.
    until("the remedy to be shown", || {
        assert!(open.write_all(&vec![0; 2 << 20]).is_err());
        let host = format!("late{}", hosts.next().expect("it is endless"));
        node.told(&["record", "add", ORIGIN, &host, "A", "192.0.2.9"]);
        node.status().to_string().contains("free space on its disk")
    });
    drop(open);
    let last = format!("late{}", hosts.start - 1);
    std::fs::remove_file(filler).expect("it was created");
    until("the file to have the edit", || file().contains(&last));
    drop(node);
}
