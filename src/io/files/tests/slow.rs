//! Files that take long. They must not delay others.

use super::bench::{Bench, EXAMPLE, parse};

/// The beginning of a file that takes minutes to read in a test build.
const ENDLESS: &str = "@ 60 SOA ns. root. 1 1 1 1 1\n@ 60 NS ns.\n$GENERATE 0-16777215 h$ 60 A 192.0.2.1\n";

#[tokio::test]
async fn saves_and_edits_of_other_zones_do_not_wait_for_a_file_that_takes_long() {
    let bench = Bench::example().await;
    // More of them than there are workers of any kind.
    let slow: Vec<String> = (0..6).map(|number| format!("slow{number}.zone")).collect();
    slow.iter().for_each(|file| bench.write(file, ENDLESS));
    for round in 0..10 {
        bench.sed("example.zone", "; people\n", &format!("; people\nnew{round} A 192.0.2.50\n"));
        assert_eq!(bench.await_saves("example.").await, None);
        assert!(bench.world().has("example.", &format!("new{round}.example.")), "round {round}");
        let edit = EXAMPLE.replace("192.0.2.10", &format!("192.0.2.{}", 100 + round));
        bench.world().edit("example.", |zone| zone.rrsets.extend(parse("example.", &edit).rrsets));
        bench.settled("example.zone", "example.").await;
    }
    assert_eq!(bench.world().content("slow0."), None, "it is still being read");
    // They are corrected, and nobody waits until the earlier texts are read.
    let corrected = ENDLESS.replace("16777215", "15");
    slow.iter().for_each(|file| bench.write(file, &corrected));
    for number in 0..6 {
        bench.settled(&format!("slow{number}.zone"), &format!("slow{number}.")).await;
        assert!(bench.world().has(&format!("slow{number}."), &format!("h15.slow{number}.")));
    }
}

#[tokio::test]
async fn a_range_that_is_a_mistake_is_refused_at_once_with_its_line() {
    let bench = Bench::new().await;
    bench.write("example.zone", &ENDLESS.replace("16777215", "99999999"));
    bench
        .until("the file is held", |bench| bench.holds("example.", "example.zone:3:11: error: $GENERATE makes more"))
        .await;
}
