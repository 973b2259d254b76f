//! Tests of the checks.

use std::assert_matches;

use crate::master::{Level, ZoneFile};

/// The findings in a zone with these lines after its SOA and NS records: level, line and message.
fn findings(lines: &str) -> Vec<(Level, u32, String)> {
    let text = format!("$TTL 60\n@ SOA ns hm 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\n{lines}");
    let origin = "example.".parse().expect("a name");
    let found = match ZoneFile::parse("z", text.as_bytes(), &origin, &mut |_| Err(String::new())) {
        Ok(file) => file.warnings().to_vec(),
        Err(found) => found,
    };
    found.into_iter().map(|found| (found.level, found.line, found.message)).collect()
}

fn levels(lines: &str) -> Vec<(Level, u32)> {
    findings(lines).into_iter().map(|found| (found.0, found.1)).collect()
}

#[test]
fn what_two_of_three_servers_refuse_is_an_error() {
    for lines in [
        "a A 192.0.2.1\na CNAME b\n",
        "a TXT x\na CNAME b\na CNAME c\n",
        "a TXT x\n@ CNAME b\n",
        "a TXT x\nd DNAME x.\nd DNAME y.\n",
        "a TXT x\nd DNAME x.\nd NS ns\n",
        "a TXT x\na.d A 192.0.2.1\nd DNAME x.\n",
        "a TXT x\na SOA ns hm 1 2 3 4 5\n",
        "a TXT x\n@ SOA ns hm 2 2 3 4 5\n",
        "a TXT x\n@ NS nowhere\n",
        "a TXT x\n@ NS x.d\nd DNAME x.\n",
        "a CNAME x.\n@ NS a\n",
        "* CNAME x.\n@ NS a\n",
        "a TXT x\nsub DS 1 8 2 00\nsub NS ns\n",
        "a TXT x\nsub CDS 1 8 2 00\nsub NS ns\n",
        "a TXT x\nh SSHFP \\# 3 040200\n",
        "a TXT x\nh HTTPS 1 . no-default-alpn\n",
        "a TXT x\nh SVCB 1 . alpn=h2 dohpath=/dns-query\n",
        "a TXT x\nh IPSECKEY 10 0 0 .\n",
    ] {
        let refused = [Level::Error, Level::Fault].map(|level| levels(lines).contains(&(level, 6)));
        assert!(refused.contains(&true), "{lines} {:?}", findings(lines));
    }
    assert!(levels("a CNAME ns\na RRSIG A 5 3 1 2 1 1 example. AAAA\na NSEC b A\n").is_empty());
}

#[test]
fn what_is_probably_not_meant_is_a_warning() {
    for lines in [
        "sub NS ns.sub\n",
        "sub NS ns.other\nother NS ns\n",
        "@ MX 10 nowhere\n",
        "_s._tcp SRV 0 0 1 nowhere\n",
        "* NS ns\n",
        "a.test. A 192.0.2.1\n",
        "ns A 192.0.2.1\n",
        "ns 70 A 192.0.2.2\n",
        "a 2147483648 A 192.0.2.1\n",
        "@ DS 1 8 2 0D6FCE13243AA7A3C0D4E1D2BA3B0B6E0D6FCE13243AA7A3C0D4E1D2BA3B0B6E\n",
    ] {
        assert_eq!(levels(lines), [(Level::Warning, 5)], "{lines} {:?}", findings(lines));
    }
    assert_eq!(levels("@ MX 10 a\na CNAME ns\n"), [(Level::Warning, 5)]);
}

#[test]
fn the_warning_about_a_wildcard_delegation_names_its_effect_on_secondaries() {
    assert!(findings("* NS ns\n")[0].2.ends_with("BIND secondaries refuse the whole zone"));
}

#[test]
fn a_missing_dot_and_missing_quotes_are_named() {
    for (line, advice) in [
        ("@ MX 10 mail.provider.test", "write mail.provider.test."),
        ("w CNAME www.provider.test", "write www.provider.test."),
        ("w CNAME nowhere", "does not exist"),
        ("w CNAME https://www.provider.test/", "write only www.provider.test."),
        ("w CNAME 192.0.2.7", "is an address, where a name belongs"),
        ("@ TXT v=spf1 include:x.test -all", "quotes"),
        ("s._domainkey TXT v=DKIM1; k=rsa; p=x", "semicolon"),
        ("@ MX 10 192.0.2.25", "is the address 192.0.2.25"),
        ("www.example A 192.0.2.2", "write www.example."),
        ("#www A 192.0.2.2", "comments begin with `;`"),
        ("t TXT x # office", "comments begin with `;`"),
        ("_mta-sts TXT v=STSv1; id=1", "semicolon"),
        ("@ CAA 0 issue ca.test; validationmethods=dns-01", "semicolon"),
        ("x PTR host.provider.test", "write host.provider.test."),
        ("x HTTPS 1 svc.provider.test alpn=h2", "write svc.provider.test."),
        ("x DNAME other.provider.test", "write other.provider.test."),
        ("x NAPTR 1 1 s SIP+D2U \"\" _sip._udp.provider.test", "write _sip._udp.provider.test."),
        ("x CNAME b\u{f6}nn.test.", "xn--bnn-sna.test."),
        ("x MX 10 b\u{f6}nn.test.", "xn--bnn-sna.test."),
        ("* A 192.0.2.2\n@ MX 10 mx.provider.test", "write mx.provider.test."),
        ("sub NS 192.0.2.53.", "is the address 192.0.2.53"),
        ("m\u{fc}nchen A 192.0.2.1", "xn--mnchen-3ya.example."),
        (r"m\252nchen A 192.0.2.1", "save the file as UTF-8"),
        ("@ TXT \u{201c}v=spf1 -all\u{201d}", "straight quotes"),
        ("@ TXT \"v=spf1\u{a0}-all\"", "no-break space"),
        ("web\u{a0} A 192.0.2.2", "no-break space"),
        ("\u{1b}[32mwww A 192.0.2.2", "colour code"),
    ] {
        let found = findings(&format!("{line}\n"));
        assert!(found.len() == 1 && found[0].0 == Level::Warning && found[0].2.contains(advice), "{line}: {found:?}");
    }
    let key = format!("s._domainkey TXT \"v=DKIM1; k=rsa; p={}\" \"{}\"\n", "a".repeat(230), "b".repeat(150));
    assert_eq!(findings(&format!("{key}@ TXT \"v=spf1 -all\"\nw CNAME ns\nt CNAME _x\n_x TXT y\n")), []);
}

#[test]
fn a_sound_zone_has_no_findings() {
    let lines = "sub NS ns.sub\nns.sub AAAA ::1\n@ MX 10 w.x\n* A 192.0.2.1\n@ MX 0 .\n@ NS ns.else.\nx.sub NS ns.y.\n";
    assert_eq!(findings(lines), []);
}

#[test]
fn files_are_read_as_editors_save_them_or_their_form_is_named() {
    let text = "; by hand\n$TTL 60\n@ SOA ns.test. hm 1 2 3 4 5\n@ NS ns.test.\n";
    let parse = |text: &[u8]| {
        let origin = "example.".parse().expect("a name");
        ZoneFile::parse("z", text, &origin, &mut |_| Err(String::new())).map_err(|found| found[0].message.clone())
    };
    assert!(parse(text.replace('\n', "\r\n").as_bytes()).is_ok());
    let hidden = parse(format!("{text}; old\rwww A 192.0.2.1\n").as_bytes()).expect("a zone");
    assert!(hidden.warnings().iter().any(|warning| warning.message.contains("belongs to the comment")));
    assert!(parse(format!("{text}; old\r\r\n").as_bytes()).expect("a zone").warnings().is_empty());
    let marked = parse(format!("\u{feff}{text}").as_bytes()).expect("a mark does no harm");
    assert_eq!(marked.warnings().len(), 1);
    let wide = Vec::from_iter(format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes));
    assert!(parse(&wide).is_err_and(|why| why.contains("UTF-16")));
    let copied = parse(text.replace("NS ns", "\u{a0}NS ns").as_bytes());
    assert!(copied.is_err_and(|why| why.contains("no-break space")));
    let aged = parse(format!("{text}pc [AGE:3712345]\t1200\tA\t192.0.2.7\n").as_bytes()).expect("Windows wrote it");
    assert!(aged.warnings().is_empty() && aged.zone().to_content().records().any(|record| record.ttl == 1200));
    assert!(parse(b"\0\0\0").is_err_and(|why| why.contains("NUL")));
}

#[test]
fn a_file_without_soa_or_without_ns_is_refused() {
    let origin = "example.".parse().expect("a name");
    let parse = |text: &str| ZoneFile::parse("z", text.as_bytes(), &origin, &mut |_| Err(String::new()));
    assert!(parse("").is_err_and(|found| found[0].message.contains("no SOA")));
    let other = parse("$ORIGIN other.\n$TTL 60\n@ SOA ns hm 1 2 3 4 5\n@ NS ns\n").expect_err("no zone example.");
    assert!(other.iter().any(|found| found.message == "the file is of the zone other., not of example."));
    assert!(parse("@ 60 NS ns.else.\n").is_err());
    assert!(parse("@ 60 SOA a b 1 2 3 4 5\n").is_err_and(|found| found[0].message.contains("no NS")));
}

#[test]
fn an_rrset_that_exceeds_a_message_is_a_fault() {
    let pool = |count| String::from_iter((0..count).map(|host| format!("pool A 10.9.{}.{}\n", host / 256, host % 256)));
    assert_eq!(levels(&pool(4000)), []);
    assert_matches!(levels(&pool(5000))[..], [(Level::Fault, _)]);
}

#[test]
fn an_outdated_zone_digest_is_a_warning_unless_the_nodes_compute_it() {
    let digest = "ab".repeat(48);
    assert_eq!(levels(&format!("@ ZONEMD 1 1 1 {digest}\n")), []);
    assert_eq!(levels(&format!("@ ZONEMD 0 1 1 {digest}\n")), []);
    assert_eq!(levels(&format!("@ ZONEMD 0 1 241 {digest}\n")), [(Level::Warning, 5)]);
}

#[test]
fn an_alias_in_a_pre_signed_zone_is_a_warning_unless_it_has_addresses() {
    let signed = "@ RRSIG SOA 13 1 60 20900101000000 20200101000000 1 example. AAAA\n";
    let warns = |lines: &str| findings(lines).iter().any(|(.., message)| message.contains("an alias is not resolved"));
    assert!(warns(&format!("{signed}www ALIAS ns\n")));
    assert!(!warns(&format!("{signed}www ALIAS ns\nwww A 192.0.2.1\n")) && !warns("www ALIAS ns\n"));
}
