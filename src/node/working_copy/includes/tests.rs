//! The limits and the stored form of the bases, and the lines that a write changes. The simulator tests the merges.

use grapevine_dns::codec::golden::Golden;

use super::*;
use crate::working_copy::Text;

const HEAD: &str = "$TTL 60\n@ SOA ns.test. hm 1 2 3 4 5\n@ NS ns.test.\n";

fn read(main: &str, included: &str) -> ZoneFile {
    let origin = "example.".parse().expect("a name");
    ZoneFile::parse("zones/main", main.as_bytes(), &origin, &mut |_| Ok(included.into())).expect("it is valid")
}

fn marker(serial: u32) -> Marker {
    Marker::new(serial, u64::from(serial).to_be_bytes())
}

#[test]
fn a_copy_that_is_older_than_the_kept_texts_is_not_merged_but_a_generated_one_always_is() {
    let main = |serial| format!("{}\n{HEAD}$INCLUDE hosts\n", marker(serial));
    let hosts = |serial| format!("{}\nhost TXT {serial}\n", marker(serial));
    let mut bases = IncludeBases::default();
    bases.record(None, &read(&main(1), "host TXT generated\n"), |_| true);
    (2..=300).for_each(|serial| bases.record(None, &read(&main(serial), &hosts(serial)), |_| true));
    let changes = |included: &str| bases.offset(&read(&main(300), included)).map(|offset| offset.changes.len()).ok();
    assert_eq!(
        [&hosts(300), &hosts(100), "host TXT new\n", &hosts(10)].map(changes),
        [Some(0), Some(2), Some(2), None]
    );
}

#[test]
fn a_common_file_that_catches_up_with_the_zone_takes_its_records_back() {
    let (main, old) = ("$INCLUDE common\nwww 60 A 192.0.2.1\n", format!("{HEAD}mail A 192.0.2.2\n"));
    for new in [old.replace(".2.2", ".2.3"), old.replace("60", "70"), old.replace(" 5", " 6")] {
        let (target, mut bases) = (read(main, &new), IncludeBases::default());
        let mut write = |main: &str, common: &str| {
            let (file, shared) = (read(main, common), ["zones/common".to_owned()].into());
            let mut texts = bases.patch(&file, target.zone(), marker(1), &shared, |_| true);
            let main = String::from_utf8(texts.remove("zones/main").expect("it changes")).expect("a text");
            assert!(texts.is_empty(), "the common file stays");
            bases.record(Some(&file), &read(&main, common), |_| false);
            main
        };
        let differing = write(main, &old);
        assert_eq!(write(&differing, &new), format!("{}\n{main}", marker(1)));
    }
}

#[test]
fn a_record_with_a_ttl_of_its_own_ends_with_the_shared_one() {
    let main = "$INCLUDE common\n; grapevine excludes: mail.example. A 192.0.2.2\nmail 30 A 192.0.2.2\n";
    let (mut bases, common) = (IncludeBases::default(), format!("{HEAD}mail A 192.0.2.2\n"));
    bases.record(None, &read(main, &common), |_| false);
    let records = |main: &str, common: &str| Text::of(&read(main, common), [0; 32], &bases).zone.record_count();
    assert_eq!(records(main, &common), records(main, HEAD) + 1);
    assert_eq!(records(main, &common), records(&main.replace("common", "other"), HEAD), "but not with its $INCLUDE");
}

#[test]
fn a_record_of_the_main_file_stays_there_when_an_included_file_gets_it_too() {
    let (main, mut bases) = (format!("{}\n$INCLUDE common\nwww 60 A 192.0.2.1\n", marker(1)), IncludeBases::default());
    bases.record(None, &read(&main, HEAD), |_| false);
    let file = read(&main, &format!("{HEAD}www A 192.0.2.1\n"));
    assert_eq!(bases.patch(&file, file.zone(), marker(1), &["zones/common".to_owned()].into(), |_| true), [].into());
}

#[test]
fn the_golden_bases() {
    let file = IncludedFile {
        hash: [1; 32],
        texts: vec![(Some(marker(7).written_by("ns1")), vec![2, 3], [4; 32])],
        is_pruned: true,
    };
    let mut golden = Golden::stored("include-bases");
    golden.value("IncludedFile", &file);
    golden.value("IncludeBases", &IncludeBases([("hosts.inc".to_owned(), file)].into()));
    golden.check();
}
