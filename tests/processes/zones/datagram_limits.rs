//! Signed queries, updates and transfers over UDP, where size and rate are limited.

use crate::support::client::dig;
use crate::support::harness::*;
use crate::zones::views::clients::command;

const SECRET: &str = "c2VjcmV0LXRzaWctMTIzNDU=";

#[test]
fn a_signed_response_fits_the_clients_limit_with_its_signature() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    let text = "x".repeat(215);
    command(&node, &format!("tsig add key --secret {SECRET}\nrecord add {ORIGIN} long TXT {text} {text}"));
    let ask = |more: &[&str]| dig(node.dns, &[&["+noedns", "+ignore", "long.example.test", "TXT"], more].concat());
    assert!(ask(&[]).contains(&text), "the unsigned response fits");
    let signed = ask(&["-y", &format!("hmac-sha256:key:{SECRET}")]);
    assert!(signed.contains(" tc") && signed.contains("TSIG PSEUDOSECTION") && !signed.contains(&text), "{signed}");
}

#[test]
fn a_transfer_rule_also_permits_ixfr_over_udp() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    command(&node, &format!("settings set dns.allow-transfer 192.0.2.1 --yes\naccess add 127.0.0.9 transfer {ORIGIN}"));
    let ask = |client: &str| dig(node.dns, &["-b", client, "+notcp", "+comments", ORIGIN, "IXFR=2026010100"]);
    assert!(ask("127.0.0.9").contains("hostmaster"), "{}", ask("127.0.0.9"));
    assert!(!ask("127.0.0.8").contains("hostmaster"), "{}", ask("127.0.0.8"));
}
