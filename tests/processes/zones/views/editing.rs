//! The records of views in files, the history and dynamic updates.

use std::collections::BTreeSet;
use std::{fs, thread};

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::clients::dig_from;
use super::clients::*;
use crate::support::cluster::Cluster;
use crate::support::harness::*;

const WWW: &str = "www.example.test";

#[test]
fn files_and_commands_edit_a_view_and_its_serial_never_falls() {
    let cluster = Cluster::start(2);
    let [one, two] = &cluster.nodes[..] else { unreachable!() };
    let read = |node: &Node| fs::read_to_string(node.file("inside/example.test")).unwrap_or_default();
    fs::create_dir(one.file("x").with_file_name("inside")).expect("the directory is ours");
    fs::write(one.file("inside/example.test"), "$TTL 60\nwww A 10.0.0.1 ; by hand\n").expect("the directory is ours");
    command(one, ADD_INSIDE);
    until("the other node's file", || read(two).contains("10.0.0.1"));
    two.sed("inside/example.test", "s/10.0.0.1/10.0.0.2/");
    until("the patched line", || read(one).contains("www A 10.0.0.2 ; by hand"));
    let mut last = serial(two.dns, INSIDE);
    for (edit, address) in [
        ("record set example.test www A 10.0.0.3 --view inside", "10.0.0.3"),
        ("undo --yes", "10.0.0.2"),
        ("record add example.test new TXT x", "10.0.0.2"),
        ("zone remove example.test --view inside", "192.0.2.80"),
        ("undo --yes", "10.0.0.2"),
        ("zone remove example.test\nundo --yes", "10.0.0.2"),
        ("view remove inside\nundo --yes", "10.0.0.2"),
        ("view remove inside\nview add inside 127.1.0.1", "192.0.2.80"),
        ("record add example.test www HIDE --view inside", ""),
    ] {
        command(one, edit);
        until(edit, || serial(two.dns, INSIDE) > last && serial(two.dns, INSIDE) == serial(one.dns, INSIDE));
        expect(two.dns, INSIDE, WWW, address);
        expect(two.dns, OUTSIDE, WWW, "192.0.2.80");
        last = serial(two.dns, INSIDE);
    }
    let explained = command(one, "explain www.example.test --client 127.1.0.1");
    assert!(explained.contains("view inside") && explained.contains("HIDE"), "{explained}");
}

#[test]
fn the_file_of_a_view_that_is_removed_during_a_stop_is_held_like_any_other() {
    let scene = Scene::new();
    let mut node = scene.serving_node("one");
    command(&node, &format!("{ADD_INSIDE}\nrecord add example.test www A 10.0.0.1 --view inside"));
    let file = node.file("inside/example.test");
    let is_written = || fs::read_to_string(&file).is_ok_and(|text| text.contains("10.0.0.1"));
    until("the file", is_written);
    node.terminate();
    fs::remove_file(&file).expect("it is ours");
    node.start();
    until("the hold", || node.status()["held"].to_string().contains("the file is missing"));
    assert!(!file.exists());
    expect(node.dns, INSIDE, WWW, "10.0.0.1");
    command(&node, "zone reject example.test --view inside");
    until("the restored file", is_written);
}

#[test]
fn records_that_could_not_be_served_are_refused_or_reported() {
    let scene = Scene::new();
    let (primary, node) = (scene.serving_node("primary"), scene.serving_node("one"));
    command(&primary, "zone add far.test");
    command(&node, &format!("{ADD_INSIDE}\nblock ads.example\nzone mirror far.test {}", primary.dns));
    expect(node.dns, INSIDE, "far.test NS", "ns1.far.test.");
    for (line, reason) in [
        ("view add other 127.1.0.0/16", "belongs to the view inside"),
        ("view add ../x 10.0.0.0/8", "not a view name"),
        ("view remove inside 127.1.2.0/24", "does not list"),
        ("record add example.test a TXT x --view none", "no view none"),
        ("local add a.lan TXT x --view none", "no view none"),
        ("record add none.test a TXT x --view inside", "no zone none.test"),
        ("record add far.test a TXT x --view inside", "secondary"),
        ("record add rpz a TXT x --view inside", "internal"),
        ("record add example.test a HIDE", "outside a view"),
        ("dnssec sign example.test.@inside", "belongs to a view"),
    ] {
        assert_refused(&node, line, reason);
    }
    assert!(command(&node, "record add example.test a TXT x --view inside --dry-run").contains("+ a."));
    assert!(!command(&node, "zone list").contains('@'));
    command(&node, "record add example.test www A 10.0.0.1 --view inside\nzone remove example.test");
    expect(node.dns, INSIDE, WWW, "");
    assert!(node.status()["overview"]["problems"].to_string().contains("example.test.@inside. are not served"));
}

#[test]
fn an_update_changes_the_view_of_its_rule_and_sees_inherited_records() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    command(
        &node,
        &format!(
            "{ADD_INSIDE}\naccess add {INSIDE} update all all TXT\naccess add {INSIDE} update all all A --view inside"
        ),
    );
    let update = |lines: &str| nsupdate(&scene, &node, INSIDE, &format!("zone {ORIGIN}\n{lines}"));
    assert!(update("prereq nxdomain www.example.test\nadd www.example.test 60 A 10.0.0.1").contains("YXDOMAIN"));
    let replace = "prereq yxrrset www.example.test A 192.0.2.80\nadd www.example.test 60 A 10.0.0.2";
    assert_eq!(update(replace) + &update("add www.example.test 60 TXT acme"), "");
    assert!(update(replace).contains("NXRRSET"));
    expect(node.dns, INSIDE, WWW, "10.0.0.2 192.0.2.80");
    expect(node.dns, OUTSIDE, WWW, "192.0.2.80");
    expect(node.dns, OUTSIDE, "www.example.test TXT", "\"acme\"");
}

fn nsupdate(scene: &Scene, node: &Node, client: &str, lines: &str) -> String {
    let script = format!("server 127.0.0.1 {}\nlocal {client}\n{lines}\nsend\n", node.dns.port());
    let file = scene.path(&format!("update{:?}", thread::current().id()));
    fs::write(&file, script).expect("the directory is ours");
    said(&run("nsupdate", &[text(&file)]))
}

#[test]
fn an_update_from_outside_finds_its_zone_and_does_not_displace_other_types() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    command(&node, &format!("{ADD_INSIDE}\naccess add {OUTSIDE} update all --view inside"));
    command(&node, "zone add lab.example.test --view inside\nrecord add example.test c CNAME www");
    let update = |lines: &str| nsupdate(&scene, &node, OUTSIDE, lines);
    for (lines, name, address) in [
        ("add d.lab.example.test 60 A 10.0.0.1", "d.lab.example.test", "10.0.0.1"),
        ("add c.example.test 60 TXT x", "c.example.test", "192.0.2.80 www.example.test."),
        ("add www.example.test 60 CNAME other.", WWW, "192.0.2.80"),
        ("delete c.example.test\nadd c.example.test 60 A 10.0.0.2", "c.example.test", "10.0.0.2"),
    ] {
        assert_eq!(update(lines), "");
        expect(node.dns, INSIDE, name, address);
    }
    assert!(update("add example.test 60 NS other.").contains("REFUSED"));
    let soa = dig_from(node.dns, OUTSIDE, "+rec +short example.test SOA");
    let guarded = format!("prereq yxrrset example.test SOA {soa}add g.example.test 60 TXT x");
    assert_eq!(update(&guarded), "");
    assert!(update(&guarded).contains("NXRRSET"));
}

#[test]
fn edits_that_break_a_view_are_reported() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    command(&node, &format!("{ADD_INSIDE}\ndnssec sign example.test\nlocal add p.lan A 10.0.0.1"));
    for (edit, warning) in [
        ("zone add lab.example.test", "does not delegate"),
        ("zone add lan", "such as p.lan., are not answered"),
        ("record add example.test ns2 HIDE", "has no A or AAAA"),
    ] {
        let output = said(&node.ctl(&Vec::from_iter(edit.split(' ').chain(["--view", "inside", "--yes"]))));
        assert!(output.contains(warning), "{output}");
        until(warning, || node.status()["overview"]["problems"].to_string().contains(warning));
    }
}

/// The oracle is an ordinary zone with the same records. Each name gets one random update.
#[test]
fn an_update_of_inherited_records_has_its_usual_effect_and_leaves_no_needless_copy() {
    const DATA: [&str; 7] = ["TXT a", "TXT b", "TXT c", "MX 1 a.", "MX 2 b.", "CNAME a.", "CNAME b."];
    const NAMES: usize = 300;
    let (scene, mut rng) = (Scene::new(), StdRng::seed_from_u64(69));
    let node = scene.serving_node("one");
    command(&node, &format!("{ADD_INSIDE}\nzone add a.test\nzone add b.test\naccess add {OUTSIDE} update all"));
    command(
        &node,
        &format!("access add {INSIDE} update all --view inside\naccess add {INSIDE} transfer all --view inside"),
    );
    let mut line = |host: usize, kinds: u8| {
        let data = DATA.choose(&mut rng).expect("some");
        match rng.random_range(0..kinds) {
            0..4 => format!("add h{host}.ZONE 60 {data}\n"),
            4..7 => format!("delete h{host}.ZONE {data}\n"),
            7 => format!("delete h{host}.ZONE {}\n", data.split(' ').next().expect("a type")),
            _ => format!("delete h{host}.ZONE\n"),
        }
    };
    let [first, second] = [1, 9].map(|kinds| {
        String::from_iter(
            (0..4 * NAMES).map(|step| line(step / 4, kinds) + if step % 80 == 79 { "send\n" } else { "" }),
        )
    });
    let update = |client, zone, lines: &str| {
        assert_eq!(
            nsupdate(
                &scene,
                &node,
                client,
                &format!("zone ZONE\n{}", lines.trim_end_matches("\nsend\n")).replace("ZONE", zone)
            ),
            ""
        )
    };
    for (client, zone, lines) in [
        (OUTSIDE, "a.test", &first),
        (OUTSIDE, "b.test", &first),
        (INSIDE, "a.test", &second),
        (OUTSIDE, "b.test", &second),
    ] {
        update(client, zone, lines);
    }
    let [own, expected] = ["a.test", "b.test"].map(|zone| {
        let all = dig_from(node.dns, INSIDE, &format!("{zone} AXFR")).replace(zone, "");
        BTreeSet::from_iter(all.lines().filter(|line| line.starts_with('h')).map(str::to_owned))
    });
    assert!(own == expected && own.len() > NAMES, "{:?}", &own ^ &expected);

    update(OUTSIDE, "b.test", "add x.ZONE 60 A 192.0.2.1\nadd x.ZONE 60 A 192.0.2.2\nadd x.ZONE 60 TXT spf");
    update(INSIDE, "b.test", "add x.ZONE 60 A 192.0.2.1\nadd x.ZONE 60 TXT acme");
    update(INSIDE, "b.test", "delete x.ZONE TXT acme");
    assert!(!command(&node, "zone show b.test --view inside").contains("\nx"));
    update(INSIDE, "b.test", "delete x.ZONE A 192.0.2.1\nadd x.ZONE 60 A 10.0.0.1");
    expect(node.dns, INSIDE, "x.b.test", "10.0.0.1 192.0.2.2");

    update(OUTSIDE, "b.test", &Vec::from_iter((0..9).map(|text| format!("add y.ZONE 60 TXT {text}"))).join("\n"));
    thread::scope(|scope| {
        for text in 1..9 {
            scope.spawn(move || update(INSIDE, "b.test", &format!("delete y.ZONE TXT {text}")));
        }
    });
    expect(node.dns, INSIDE, "y.b.test TXT", "\"0\"");
}

#[test]
fn an_exported_zone_of_a_view_is_applied_to_that_view() {
    let scene = Scene::new();
    let (node, file) = (scene.serving_node("one"), scene.path("lab.test.zone"));
    command(&node, &format!("{ADD_INSIDE}\nzone add lab.test --view inside"));
    fs::write(&file, command(&node, "zone show lab.test --view inside") + "db A 10.0.0.1\n")
        .expect("the directory is ours");
    command(&node, &format!("apply {}", text(&file)));
    expect(node.dns, INSIDE, "db.lab.test", "10.0.0.1");
    expect(node.dns, OUTSIDE, "db.lab.test", "");
}
