//! The lease files of common DHCP servers.

/// The default lease files of dnsmasq, Kea, Pi-hole and OpenWrt.
pub const USUAL_LEASE_FILES: [&str; 6] = [
    "/var/lib/misc/dnsmasq.leases",
    "/var/lib/dnsmasq/dnsmasq.leases",
    "/var/lib/kea/kea-leases4.csv",
    "/var/lib/kea/kea-leases6.csv",
    "/etc/pihole/dhcp.leases",
    "/tmp/dhcp.leases",
];
