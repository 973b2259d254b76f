//! Tests with backups of both versions, built as Pi-hole builds them: archives, JSON and SQLite.

use std::collections::BTreeSet;
use std::io::{Cursor, Write};

use flate2::Compression;
use flate2::write::GzEncoder;
use grapevine_dns::zone::Name;
use rusqlite::{Connection, MAIN_DB};

use super::gravity::number;
use super::*;
use crate::resolvers::imported::{BLOCKED, REAL_ANSWER};

const SCHEMA: &str = r#"
CREATE TABLE "group" (id, enabled, name, description);
CREATE TABLE adlist (id, address, enabled, comment, type);
CREATE TABLE adlist_by_group (adlist_id, group_id);
CREATE TABLE domainlist (id, type, domain, enabled, comment);
CREATE TABLE domainlist_by_group (domainlist_id, group_id);
CREATE TABLE client (id, ip, comment);
CREATE TABLE client_by_group (client_id, group_id);
INSERT INTO "group" VALUES (0, 1, 'Default', ''), (1, 1, 'Kids', ''), (2, 0, 'Off', '');
INSERT INTO adlist VALUES (1, 'https://raw.githubusercontent.com/x/blocklist/master/hosts', 1, 'Migrated from /etc/pihole/adlists.list', 0),
    (2, 'https://lists.example/social.txt', 1, 'Social', 0), (3, 'https://lists.example/good', 1, NULL, 1),
    (4, 'https://lists.example/old', 0, NULL, 0), (5, 'file:///etc/own', 1, NULL, 0);
INSERT INTO adlist_by_group VALUES (1, 0), (1, 1), (2, 1), (3, 0);
INSERT INTO domainlist VALUES (1, 0, 'good.example', 1, ''), (2, 1, 'ads.example', 1, ''), (3, 3, '(\.|^)track\.example$', 1, ''),
    (4, 1, 'games.example', 1, ''), (5, 3, '^x;querytype=A', 1, ''), (6, 1, 'off.example', 0, ''), (7, 1, 'nobody.example', 1, '');
INSERT INTO domainlist_by_group VALUES (1, 0), (2, 0), (3, 0), (4, 1), (5, 0), (6, 0), (7, 2);
INSERT INTO client VALUES (1, '00:00:5E:00:53:01', 'Kitchen tablet'), (2, '192.0.2.17', ''), (3, '192.0.2.18', ''), (4, 'laptop.lan', '');
INSERT INTO client_by_group VALUES (1, 1), (2, 0), (2, 1), (3, 0), (4, 1);
"#;
const TOML: &str = r#"
[dns]
upstreams = ["192.0.2.53", "127.0.0.1#5335"]
domainNeeded = true
dnssec = false
hosts = ["192.0.2.9 nas.lan nas"]
cnameRecords = ["files.lan,nas.lan"]
revServers = ["true,192.0.2.0/24,192.0.2.1#53,lan", "false,10.0.0.0/8,10.0.0.1"]
[dns.domain]
name = "lan"
[dns.blocking]
mode = "NODATA"
[dhcp]
active = true
hosts = ["00:00:5e:00:53:07,192.0.2.40,tv"]
[misc]
dnsmasq_lines = ["address=/dev.lan/192.0.2.10"]
"#;

fn database() -> Vec<u8> {
    let mut connection = Connection::open_in_memory().expect("it opens");
    connection.execute_batch(SCHEMA).expect("it is right");
    let mut database = connection.serialize(MAIN_DB).expect("it is small").to_vec();
    // As after `PRAGMA journal_mode = WAL`.
    database[18..20].fill(2);
    database
}

fn archive_of_6() -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options = zip::write::SimpleFileOptions::default();
    let files: [(&str, &[u8]); 3] = [
        ("etc/pihole/pihole.toml", TOML.as_bytes()),
        ("etc/pihole/gravity.db", &database()),
        ("etc/hosts", b"127.0.0.1 localhost\n127.0.1.1 pi\n"),
    ];
    for (name, content) in files {
        archive.start_file(name, options).expect("a file");
        archive.write_all(content).expect("memory");
    }
    archive.finish().expect("an archive").into_inner()
}

/// The same backup in version 5, which writes some numbers as strings.
fn archive_of_5() -> Vec<u8> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    let mut add = |name: &str, content: &[u8]| {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, name, content).expect("memory");
    };
    for (table, rows) in RowReader::default().tables(database()).expect("it is right") {
        let texts = |rows: Vec<Row>| {
            serde_json::to_vec(&rows.into_iter().map(|row| BTreeMap::from_iter(row.0)).collect::<Vec<_>>())
                .expect("JSON")
        };
        if table == "domainlist" {
            for (name, kind) in NAMES {
                add(name, &texts(rows.iter().filter(|row| number(row, "type") == Some(kind)).cloned().collect()));
            }
        } else {
            add(&format!("{table}.json"), &texts(rows));
        }
    }
    let settings = "PIHOLE_DNS_1=192.0.2.53\nPIHOLE_DNS_2=127.0.0.1#5335\nDNS_FQDN_REQUIRED=true\nDNSSEC=false\nREV_SERVER=true\n\
        REV_SERVER_CIDR=192.0.2.0/24\nREV_SERVER_TARGET=192.0.2.1#53\nREV_SERVER_DOMAIN=lan\nDHCP_ACTIVE=true\nPIHOLE_DOMAIN=lan\n";
    add("setupVars.conf", settings.as_bytes());
    add("pihole-FTL.conf", b"BLOCKINGMODE=NODATA\n");
    add("custom.list", b"192.0.2.9 nas.lan\n192.0.2.9 nas\n");
    add("dnsmasq.d/01-pihole.conf", b"addn-hosts=/etc/pihole/local.list\n");
    add("dnsmasq.d/04-pihole-static-dhcp.conf", b"dhcp-host=00:00:5e:00:53:07,192.0.2.40,tv\n");
    add("dnsmasq.d/05-pihole-custom-cname.conf", b"cname=files.lan,nas.lan\n");
    add("dnsmasq.d/99-own.conf", b"address=/dev.lan/192.0.2.10\n");
    archive.into_inner().and_then(GzEncoder::finish).expect("an archive")
}

#[test]
fn backups_of_both_versions_lead_to_the_same() {
    let [five, six] = [Backup::of_tar(&archive_of_5()), Backup::of_zip(&archive_of_6())]
        .map(|backup| backup.and_then(|backup| backup.imported()).unwrap_or_else(|problem| panic!("{problem}")));
    for mut imported in [five, six] {
        let rules = serde_json::to_string(&Vec::from_iter(imported.take_rules(&[].into()).into_iter().map(|it| it.0)))
            .expect("JSON");
        imported.settle();
        let setting = |key: &str| imported.settings.values.get(key).map(|it| it.0.clone());
        assert!(
            imported.settings.lists["resolver.upstreams"]
                .iter()
                .map(|it| &it.0)
                .eq(["192.0.2.53:53", "127.0.0.1:5335"])
        );
        let routes = imported.settings.routes.values().map(|it| format!("{}={}", it.part, it.upstreams[0]));
        assert!(routes.eq(["192.0.2.0/24=192.0.2.1:53", "lan.=192.0.2.1:53"]));
        assert_eq!(setting("resolver.domain-needed").as_deref(), Some("true"));
        assert_eq!((setting("resolver.blocked").as_deref(), setting("resolver.validate")), (Some("nodata"), None));
        let lists: Vec<String> = imported
            .lists
            .iter()
            .map(|(list, _)| format!("{} {} {}", list.name, list.allow, list.groups.join(" ")))
            .collect();
        // The group of the tablet has only its own lists.
        assert_eq!(lists, ["blocklist false ", "blocklist false kids", "Social false kids kids-2", "good true "]);
        let groups: Vec<String> = imported
            .groups
            .iter()
            .map(|(group, _)| format!("{} {:?} {}", group.name, group.exempt, group.add.join(" ")))
            .collect();
        assert_eq!(
            groups.iter().cloned().collect::<BTreeSet<_>>(),
            ["kids Some(true) 00:00:5e:00:53:01", "kids-2 Some(false) 192.0.2.17/32"].map(str::to_owned).into()
        );
        let devices: Vec<&str> = imported.devices.iter().map(|(device, _)| &device.name[..]).collect();
        assert_eq!(devices.into_iter().collect::<BTreeSet<_>>(), ["Kitchen tablet", "tv"].into());
        let answers =
            |name: &str| imported.names.get(&name.parse::<Name>().expect("a name")).map(|data| data.join("; "));
        for (name, expected) in [
            ("good.example", REAL_ANSWER),
            ("ads.example", BLOCKED),
            ("nas.lan", "A 192.0.2.9"),
            ("files.lan", "A 192.0.2.9"),
            ("tv.lan", "A 192.0.2.40"),
            ("*.dev.lan", "A 192.0.2.10"),
        ] {
            assert_eq!(answers(name).as_deref(), Some(expected), "{name}");
        }
        assert!(rules.contains(r#""group":null,"names":["/(\\.|^)track\\.example$/"]"#), "{rules}");
        assert!(rules.contains(r#""group":"kids","names":["/^games\\.example$/"]"#), "{rules}");
        let reported = imported.report.into_lists().reported;
        let left_out = Vec::from_iter(reported.iter().map(|it| it.option.as_str()));
        for expected in ["^x;querytype=A", "the client laptop.lan", "file:///etc/own", "off.example", "nobody.example"]
        {
            assert!(left_out.contains(&expected), "{expected}: {left_out:?}");
        }
    }
}

#[test]
fn half_a_backup_and_other_archives_are_refused() {
    let (five, six) = (archive_of_5(), archive_of_6());
    for length in [0, 2, 40, five.len() / 2] {
        assert!(Backup::of_tar(&five[..length]).is_err(), "{length}");
        assert!(Backup::of_zip(&six[..length.min(six.len() - 1)]).is_err(), "{length}");
    }
    let mut damaged = zip::ZipWriter::new(Cursor::new(Vec::new()));
    damaged.start_file("etc/pihole/gravity.db", zip::write::SimpleFileOptions::default()).expect("a file");
    damaged.write_all(&database()[..5000]).expect("memory");
    let problem = Backup::of_zip(&damaged.finish().expect("an archive").into_inner()).err().expect("it is damaged");
    assert!(problem.to_string().contains("gravity.db cannot be read"), "{problem}");
    let mut other = zip::ZipWriter::new(Cursor::new(Vec::new()));
    other.start_file("dns.config", zip::write::SimpleFileOptions::default()).expect("a file");
    let problem = Backup::of_zip(&other.finish().expect("an archive").into_inner()).err().expect("it is another's");
    assert!(problem.to_string().contains("/api/settings/get"), "{problem}");
}

#[test]
fn lists_and_names_without_a_table_of_groups_are_for_all_clients() {
    let rows = |text: &str| RowReader::default().rows(text.as_bytes(), "it").expect("rows");
    let list = r#"[{"id": 1, "address": "https://lists.example/ads.txt", "enabled": 1}]"#;
    let name = r#"[{"id": 1, "type": 1, "domain": "bad.example", "enabled": 1}]"#;
    let tables = [("adlist", list), ("domainlist", name)].map(|(table, text)| (table.to_owned(), rows(text)));
    let backup = Backup { files: BTreeMap::new(), tables: tables.into() };
    let imported = backup.imported().expect("it is right");
    assert_eq!((imported.lists.len(), imported.rules.len()), (1, 1));
    let reported = Vec::from_iter(imported.report.into_lists().reported.into_iter().map(|it| it.option));
    assert_eq!(reported, ["upstreams", "pi.hole and internal"]);
    assert!(imported.lists[0].0.groups.is_empty());
}

#[test]
fn a_database_that_generates_its_rows_is_refused() {
    let mut connection = Connection::open_in_memory().expect("memory");
    connection.execute_batch(SCHEMA).expect("it is right");
    connection.execute_batch("DROP TABLE adlist; CREATE VIEW adlist AS SELECT 1 AS id").expect("it is right");
    assert!(RowReader::default().tables(connection.serialize(MAIN_DB).expect("it is small").to_vec()).is_err());
}

#[test]
fn files_that_take_far_more_memory_than_bytes_are_refused() {
    for (name, content, refusal) in [
        ("adlist.json", format!("[{}{{}}]", "{},".repeat(600_000)), "more than 600000 rows"),
        ("adlist.json", r#"[{"id": [[], []]}]"#.to_owned(), "an array or an object"),
        ("pihole.toml", "#".repeat(3 << 20), "more than 2 MiB"),
        ("custom.list", "a ".repeat(1_000_001), "more than 1000000 words"),
    ] {
        let (mut archive, mut header) =
            (tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast())), tar::Header::new_gnu());
        header.set_size(content.len() as u64);
        archive.append_data(&mut header, name, content.as_bytes()).expect("memory");
        let bytes = archive.into_inner().and_then(GzEncoder::finish).expect("memory");
        let error = Backup::of_tar(&bytes).err().expect(name);
        assert!(error.to_string().contains(refusal), "{error}");
    }
}
