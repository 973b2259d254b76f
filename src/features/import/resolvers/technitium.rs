//! Reads the settings of Technitium DNS Server, as its API returns them, and the domain lists that its console exports.

use std::net::IpAddr;

use serde_json::Value;

use super::error::ImportError;
use super::imported::{Imported, LookUp, PRIVATE_NETWORKS};
use crate::net::network;

/// The names and protocols of forwarders in the settings.
const PROTOCOLS: [(&str, &str); 5] =
    [("Udp", ""), ("Tcp", ""), ("Tls", "tls://"), ("Https", "https://"), ("HttpsJson", "https://")];

/// Reads the response of `/api/settings/get`.
pub(super) fn read(text: &str, look_up: LookUp<'_>) -> Result<Imported, ImportError> {
    let root: Value = serde_json::from_str(text).map_err(ImportError::NotJson)?;
    if root["status"] == "error" || root["status"] == "invalid-token" {
        let why = root["errorMessage"].as_str().unwrap_or("the token is not valid");
        return Err(ImportError::TechnitiumRefused(why.to_owned()));
    }
    let settings = if root["response"].is_object() { &root["response"] } else { &root };
    if settings["dnsServerDomain"].is_null() {
        return Err(ImportError::NotTechnitium);
    }
    let mut imported = Imported::default();
    forwarders(settings, look_up, &mut imported);
    who_may_ask(settings, &mut imported);
    blocking(settings, &mut imported);
    if settings["dnssecValidation"] == true {
        imported.set("resolver.validate", "true");
    }
    for key in texts(&settings["tsigKeys"]).map(|key| key["keyName"].as_str().unwrap_or("?").to_owned()) {
        let why = "secrets are not copied; `grapevine tsig add NAME --secret SECRET` adds it";
        imported.leave_out(format!("the TSIG key {key}"), why);
    }
    let transfers: Vec<String> = networks(&settings["zoneTransferAllowedNetworks"]);
    imported.add_to("dns.allow-transfer", transfers);
    for (is_on, what, why) in [
        (!settings["proxy"].is_null(), "the proxy", "nodes query upstreams directly"),
        (settings["eDnsClientSubnet"] == true, "EDNS client subnet", "nodes send no client data to upstreams"),
        (settings["clusterInitialized"] == true, "the cluster", "`grapevine invite` brings further machines in"),
        (
            ["enableDnsOverTls", "enableDnsOverHttps", "enableDnsOverQuic"].iter().any(|key| settings[*key] == true),
            "encryption for clients",
            "each node has a certificate of its own: dns.tls in its file",
        ),
    ] {
        if is_on {
            imported.leave_out(what, why);
        }
    }
    let why = "export the zones, and the allowed and blocked names, on their pages; `grapevine resolver import` takes these files too";
    imported.leave_out("zones, allowed and blocked names", why);
    imported.leave_to_nodes(vec!["other settings"]);
    Ok(imported)
}

fn texts(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// The networks of an access list, without those that it excludes.
fn networks(value: &Value) -> Vec<String> {
    let found = texts(value).filter_map(Value::as_str).filter(|text| !text.starts_with('!')).filter_map(network);
    found.map(|network| network.trunc().to_string()).collect()
}

/// `192.0.2.53`, `192.0.2.53:853`, `dns.example.net (192.0.2.53:853)` or `https://dns.example.net/dns-query (192.0.2.53)`.
fn forwarders(settings: &Value, look_up: LookUp<'_>, imported: &mut Imported) {
    let protocol = settings["forwarderProtocol"].as_str().unwrap_or("Udp");
    let Some((_, scheme)) = PROTOCOLS.iter().find(|(known, _)| *known == protocol) else {
        return imported
            .leave_out(format!("forwarders over {protocol}"), "nodes query upstreams over UDP, TCP, DoT and DoH");
    };
    let mut upstreams = Vec::new();
    for text in texts(&settings["forwarders"]).filter_map(Value::as_str) {
        let (named, address) =
            text.split_once(" (").map_or((text, None), |(named, address)| (named, Some(address.trim_end_matches(')'))));
        let bare = named.split_once("://").map_or(named, |(_, rest)| rest);
        let (host, path) = bare.split_once('/').unwrap_or((bare, "dns-query"));
        let is_address = host.parse::<IpAddr>().is_ok() || host.parse::<std::net::SocketAddr>().is_ok();
        let name = host.split(':').next().unwrap_or_default();
        let found = address
            .map(str::to_owned)
            .or_else(|| if is_address { Some(host.to_owned()) } else { look_up(name).map(|ip| ip.to_string()) });
        let Some(address) = found else {
            imported.leave_out(text, "its address was not found");
            continue;
        };
        let certified = if is_address || scheme.is_empty() { String::new() } else { format!("#{name}") };
        let path = if *scheme == "https://" { format!("/{path}") } else { String::new() };
        upstreams.push(format!("{scheme}{address}{path}{certified}"));
    }
    let upstreams = if upstreams.is_empty() { vec!["root".to_owned()] } else { upstreams };
    imported.add_to("resolver.upstreams", upstreams);
}

fn who_may_ask(settings: &Value, imported: &mut Imported) {
    match settings["recursion"].as_str().unwrap_or_default() {
        "Allow" => imported.add_to("resolver.allow", ["0.0.0.0/0", "::/0"].map(str::to_owned).to_vec()),
        "UseSpecifiedNetworkACL" | "UseSpecifiedNetworks" => {
            let list = if settings["recursionNetworkACL"].is_array() {
                &settings["recursionNetworkACL"]
            } else {
                &settings["recursionAllowedNetworks"]
            };
            for denied in texts(list).filter_map(Value::as_str).filter(|text| text.starts_with('!')) {
                imported.leave_out(denied, "only clients in resolver.allow are answered");
            }
            imported.add_to("resolver.allow", networks(list));
        }
        "Deny" => imported.leave_out("recursion: Deny", "without clients in resolver.allow, recursion is refused"),
        _ => imported.add_to("resolver.allow", PRIVATE_NETWORKS.map(str::to_owned).to_vec()),
    }
}

fn blocking(settings: &Value, imported: &mut Imported) {
    if settings["enableBlocking"] == false {
        imported.leave_out("blocking", "it is switched off there, so its lists are left out");
        return;
    }
    for url in texts(&settings["blockListUrls"]).filter_map(Value::as_str) {
        let (source, allow) = url.strip_prefix('!').map_or((url, false), |source| (source, true));
        let title = source.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
        imported.subscribe(title.trim_end_matches(".txt"), source, allow, Vec::new());
    }
    let addresses: Vec<String> =
        texts(&settings["customBlockingAddresses"]).filter_map(Value::as_str).map(str::to_owned).collect();
    match settings["blockingType"].as_str().unwrap_or_default() {
        "AnyAddress" => imported.set("resolver.blocked", "0.0.0.0,::"),
        "CustomAddress" if !addresses.is_empty() => imported.set("resolver.blocked", &addresses.join(",")),
        _ => {}
    }
    let bypass = networks(&settings["blockingBypassList"]);
    if !bypass.is_empty() {
        let (name, exempt) = ("unfiltered".to_owned(), Some(true));
        imported.groups.push(crate::features::blocking::GroupRequest {
            name,
            clients: None,
            add: bypass,
            remove: Vec::new(),
            exempt,
        });
    }
}

/// Reads an exported list of names, one per line.
pub(super) fn names(text: &str, is_allowed: bool) -> Imported {
    let mut imported = Imported::default();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let name = if line.contains('.') { line.trim_end_matches('.').to_owned() } else { format!("{line}.") };
        imported.decide(line, &name, is_allowed);
    }
    imported
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_of_technitium_are_taken_over_or_named() {
        let settings = |protocol: &str, forwarders: &str| {
            format!(
                r#"{{"response": {{"dnsServerDomain": "server1", "forwarders": {forwarders}, "forwarderProtocol": "{protocol}",
                "recursion": "UseSpecifiedNetworkACL", "recursionNetworkACL": ["192.0.2.0/24", "!192.0.2.7"], "dnssecValidation": true,
                "enableBlocking": true, "blockingType": "AnyAddress", "blockListUrls": ["https://lists.example/pro.txt", "!https://lists.example/allow/"],
                "blockingBypassList": ["192.0.2.8"], "tsigKeys": [{{"keyName": "home"}}], "proxy": null}}, "status": "ok"}}"#
            )
        };
        let upstreams = |text: &str| -> String {
            let imported = read(text, &|_| Some([192, 0, 2, 99].into())).expect("it is one");
            imported.settings[0].add.join(" ")
        };
        for (protocol, forwarders, expected) in [
            ("Udp", r#"["192.0.2.53", "192.0.2.54:5353"]"#, "192.0.2.53 192.0.2.54:5353"),
            (
                "Tls",
                r#"["dns.example (192.0.2.53:853)", "dns.example"]"#,
                "tls://192.0.2.53:853#dns.example tls://192.0.2.99#dns.example",
            ),
            ("Https", r#"["https://dns.example/q (192.0.2.53)"]"#, "https://192.0.2.53/q#dns.example"),
            ("Udp", "[]", "root"),
        ] {
            assert_eq!(upstreams(&settings(protocol, forwarders)), expected);
        }
        let imported = read(&settings("Udp", "[]"), &|_| None).expect("it is one");
        let lists: Vec<(&str, bool)> = imported.lists.iter().map(|list| (&list.name[..], list.allow)).collect();
        assert_eq!((lists, imported.groups.len()), (vec![("pro", false), ("allow", true)], 1));
        assert!(imported.left_out.iter().any(|(what, _)| what == "!192.0.2.7"));
        for wrong in ["", "{}", "[]", r#"{"status": "invalid-token"}"#, r#"{"response": {}, "status": "ok"}"#] {
            assert!(read(wrong, &|_| None).is_err(), "{wrong}");
        }
        let blocked = names("ads.example\n\nzip\nnot a name\n", false);
        assert_eq!((blocked.block, blocked.left_out.len()), (vec!["ads.example".to_owned(), "zip.".to_owned()], 1));
    }
}
