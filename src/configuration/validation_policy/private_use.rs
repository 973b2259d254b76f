//! Domains that networks use internally. The public tree denies them, so their names can never pass validation.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use grapevine_dns::net::reverse_zones;
use grapevine_dns::zone::{Name, wire_parent};

/// Reserved names (RFC 6761, RFC 6762 appendix G, RFC 8375, RFC 9476), and the defaults of common routers.
const DOMAINS: &str = "alt corp domain home home.arpa internal intranet invalid lan local localdomain localhost localnet onion \
    private test workgroup attlocal.net belkin dhcp dlink easy.box fritz.box fritz.nas fritz.repeater gateway kabel.box myfritz.box \
    o2.box router speedport.ip station";
/// The networks whose reverse zones are served locally (RFC 6303 §4, RFC 7793).
const NETWORKS: &str =
    "10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.168.0.0/16 ::1/128 fc00::/7 fe80::/10";

static WIRE_NAMES: LazyLock<BTreeSet<Box<[u8]>>> = LazyLock::new(|| {
    let domains = DOMAINS.split_whitespace().map(|text| text.parse::<Name>().expect("a name"));
    let networks = NETWORKS.split_whitespace().map(|text| text.parse().expect("a network"));
    domains.chain(networks.flat_map(reverse_zones)).map(|name| name.as_wire().into()).collect()
});

/// Whether a name, in wire form and lower case, is in a private-use domain.
pub fn is_private_use(name: &[u8]) -> bool {
    std::iter::successors(Some(name), |name| wire_parent(name)).any(|domain| WIRE_NAMES.contains(domain))
}
