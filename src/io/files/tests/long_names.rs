//! Zones whose names are longer than a file name can be.

use std::fs;

use grapevine_dns::zone::RecordType;
use grapevine_membership::report::Decision;

use super::bench::{Bench, name, parse};
use crate::files::file_name;

const APEX: &str = "@ 60 SOA ns. root. 1 1 1 1 1\n@ 60 NS ns.\n";

/// Labels of 63 bytes, and a last one that makes the name as long as it can be.
fn longest(byte: &str) -> String {
    [63, 63, 63, 61].map(|length| byte.repeat(length) + ".").concat()
}

fn txt(bench: &Bench, origin: &str) -> usize {
    let content = bench.world().content(origin).unwrap_or_else(|| parse(origin, APEX));
    content.rrsets.get(&(name(origin), RecordType::TXT)).map_or(0, |rrset| rrset.rdatas.len())
}

#[tokio::test]
async fn the_file_of_a_zone_with_the_longest_name_is_written_edited_restored_and_deleted() {
    let mut bench = Bench::new().await;
    for origin in [longest("x"), longest(r"\001"), longest(r"\."), format!("{}example.org.", "long-label.".repeat(21))]
    {
        let file = file_name(&name(&origin));
        assert!(file.len() < 210, "{file}");
        bench.world().insert(parse(&origin, APEX));
        bench.settled(&file, &origin).await;
        bench.write(&file, &(bench.read(&file) + "@ TXT edited\n"));
        bench.until("the save arrives", |bench| txt(bench, &origin) == 1).await;
        bench.settled(&file, &origin).await;
        // The zone is known, so the file need not name it. This also holds after a restart.
        let without_origin = |bench: &Bench| {
            let text = bench.read(&file);
            text.lines().filter(|line| !line.starts_with("$ORIGIN")).map(|line| format!("{line}\n")).collect::<String>()
        };
        bench.write(&file, &(without_origin(&bench) + "@ TXT more\n"));
        bench.until("the save arrives", |bench| txt(bench, &origin) == 2).await;
        bench.settled(&file, &origin).await;
        bench = bench.restart(|bench| bench.write(&file, &(without_origin(bench) + "@ TXT offline\n"))).await;
        bench.until("the save arrives", |bench| txt(bench, &origin) == 3).await;
        bench.settled(&file, &origin).await;

        let text = bench.read(&file);
        bench.write(&file, "what is this\n");
        bench.until("the file is held", |bench| bench.holds(&origin, "error")).await;
        let outcome = bench.decide(&origin, Decision::Reject).await.expect("it is restored");
        assert!(outcome.contains(".rejected") && bench.read(&file) == text, "{outcome}");
        fs::remove_file(bench.path(&file)).expect("it was there");
        bench.until("the file is missed", |bench| bench.holds(&origin, "missing")).await;
        bench.decide(&origin, Decision::Reject).await.expect("it is restored");
        assert_eq!(bench.read(&file), text);
        bench.world().delete(&origin);
        bench.until("the file is moved aside", |bench| !bench.path(&file).exists()).await;
        // Saved again, it creates the zone again.
        let text = format!("$ORIGIN {}\n{APEX}", name(&origin));
        bench.write(&file, &text);
        if origin.starts_with('\\') {
            bench.until("the file is held", |bench| bench.holds(&origin, "not a usual part")).await;
            bench.decide(&origin, Decision::Approve).await.expect("it is approved");
        }
        bench.settled(&file, &origin).await;
    }
}

#[tokio::test]
async fn a_file_whose_name_just_fits_is_used_as_it_is() {
    let bench = Bench::new().await;
    // The longest name that a user can give a zone file: 255 bytes.
    let origin = format!("{}.", [62, 62, 62, 61].map(|length| "x".repeat(length)).join("."));
    let file = format!("{origin}zone");
    assert_eq!(file.len(), 255);
    bench.write(&file, APEX);
    bench.settled(&file, &origin).await;
    bench.write(&file, "what is this\n");
    bench.until("the file is held", |bench| bench.holds(&origin, "error")).await;
    bench.decide(&origin, Decision::Reject).await.expect("it is restored");
    bench.world().delete(&origin);
    bench.until("the file is moved aside", |bench| !bench.path(&file).exists()).await;
    let names: Vec<String> = fs::read_dir(bench.zones())
        .expect("the directory")
        .map(|entry| entry.expect("an entry").file_name().into_string().expect("UTF-8"))
        .collect();
    assert!(names.iter().any(|name| name.ends_with("zone.rejected")), "{names:?}");
    assert!(names.iter().any(|name| name.ends_with("zone.deleted")), "{names:?}");
}

#[tokio::test]
async fn a_short_name_without_a_known_zone_says_what_is_missing() {
    let bench = Bench::new().await;
    let origin = longest("y");
    let file = file_name(&name(&origin));
    bench.write(&file, APEX);
    bench.until("it is shown", |bench| bench.holds(".", "begin the file with $ORIGIN")).await;
    bench.write(&file, &format!("$ORIGIN {origin}\n{APEX}"));
    bench.settled(&file, &origin).await;
    bench.until("all is well", |bench| bench.held().is_empty()).await;
}
