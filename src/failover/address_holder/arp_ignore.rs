//! Keeps the machine from answering ARP for the addresses on its loopback interface. Only routers may lead to them.

use std::{fs, io};

use grapevine_io::netlink::{LOOPBACK, Netlink};
use netlink_packet_route::RouteNetlinkMessage;
use netlink_packet_route::link::{AfSpecInet, AfSpecUnspec, InetDevConfRequest, LinkAttribute, LinkMessage};

const FOR_ALL: &str = "/proc/sys/net/ipv4/conf/all/arp_ignore";

/// Sets `arp_ignore` to 1 where it is 0. It stays so, because other programs can rely on it too.
///
/// Under `ProtectKernelTunables` and in containers, `/proc/sys` is read-only. Netlink can then still set it for each interface, so
/// call this again for new ones.
pub(super) fn ensure(netlink: &mut Netlink) -> io::Result<()> {
    if fs::read_to_string(FOR_ALL).is_ok_and(|value| value.trim() != "0") || fs::write(FOR_ALL, "1").is_ok() {
        return Ok(());
    }
    for entry in netlink.list(RouteNetlinkMessage::GetLink(LinkMessage::default()))? {
        let RouteNetlinkMessage::NewLink(link) = entry else { continue };
        if link.header.index == LOOPBACK || setting_of(&link) != Some(0) {
            continue;
        }
        let mut request = LinkMessage::default();
        request.header.index = link.header.index;
        let change = AfSpecUnspec::Inet(vec![AfSpecInet::DevConfRequest(vec![InetDevConfRequest::ArpIgnore(1)])]);
        request.attributes.push(LinkAttribute::AfSpecUnspec(vec![change]));
        match netlink.change(RouteNetlinkMessage::SetLink(request), 0) {
            // The interface has just been removed.
            Err(error) if error.raw_os_error() == Some(libc::ENODEV) => {}
            changed => changed?,
        }
    }
    Ok(())
}

/// `None` for an interface without IPv4.
fn setting_of(link: &LinkMessage) -> Option<i32> {
    let families = link.attributes.iter().find_map(|attribute| match attribute {
        LinkAttribute::AfSpecUnspec(families) => Some(families),
        _ => None,
    });
    let v4 = families?.iter().find_map(|family| if let AfSpecUnspec::Inet(v4) = family { Some(v4) } else { None });
    v4?.iter().find_map(|part| if let AfSpecInet::DevConf(settings) = part { Some(settings.arp_ignore) } else { None })
}
