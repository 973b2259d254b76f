//! The values of settings that select domains, addresses or clients.

use grapevine_configuration::blocking::Subject;
use grapevine_configuration::policy::GroupMember;
use grapevine_dns::net::{network, unmapped};
use grapevine_dns::zone::Name;
use ipnet::IpNet;

use super::value::SettingValue;

/// A domain with its subdomains. Other programs write that as `*.example.net` or `.example.net`.
#[derive(Clone, Debug)]
pub(super) struct Domain(pub(super) Name);

impl SettingValue for Domain {
    const WANTED: &str = Name::WANTED;

    fn parse(text: &str) -> Option<Domain> {
        without_wildcard(text).parse().ok().map(Domain)
    }

    fn show(&self) -> String {
        self.0.show()
    }
}

/// Addresses in records. Unlike for clients, an IPv4-mapped network differs from its IPv4 network.
#[derive(Clone, Debug)]
pub(super) struct RecordNetwork(pub(super) IpNet);

impl SettingValue for RecordNetwork {
    const WANTED: &str = IpNet::WANTED;

    fn parse(text: &str) -> Option<RecordNetwork> {
        network(text).filter(|it| *it == it.trunc()).map(RecordNetwork)
    }

    fn advice(text: &str) -> Option<String> {
        IpNet::advice(text)
    }

    fn show(&self) -> String {
        self.0.show()
    }
}

/// An exception from DNS64.
#[derive(Clone, Debug)]
pub(super) enum Dns64Exception {
    Network(IpNet),
    Domain(Name),
}

impl SettingValue for Dns64Exception {
    const WANTED: &str = "a domain or a network, such as corp.example or 192.0.2.0/24";

    fn parse(text: &str) -> Option<Dns64Exception> {
        match <Subject as SettingValue>::parse(text) {
            Some(Subject::Domain(name)) if text.contains(char::is_alphabetic) => Some(Dns64Exception::Domain(name)),
            // `::ffff:0:0/96` is BIND's default exception for AAAA records. It does not mean all of IPv4.
            _ => RecordNetwork::parse(text)
                .map(|RecordNetwork(it)| if it.prefix_len() > 96 { unmapped(it) } else { it })
                .map(Dns64Exception::Network),
        }
    }

    fn show(&self) -> String {
        match self {
            Dns64Exception::Network(network) => network.show(),
            Dns64Exception::Domain(name) => name.show(),
        }
    }
}

impl SettingValue for GroupMember {
    const WANTED: &str = "the name of a device, a MAC address, an address or a network";

    fn parse(text: &str) -> Option<GroupMember> {
        GroupMember::read(text).filter(|member| *member != GroupMember::New)
    }

    fn show(&self) -> String {
        self.short_text()
    }
}

impl SettingValue for Subject {
    const WANTED: &str = "a domain, a wildcard such as time*.example.net, or a /regular expression/";

    fn parse(text: &str) -> Option<Subject> {
        let text = without_wildcard(text);
        Subject::read(text).ok().or_else(|| Subject::read(&format!("{text}.")).ok().filter(|_| !text.contains('.')))
    }

    fn advice(text: &str) -> Option<String> {
        Subject::read(text).err().map(|error| error.to_string())
    }

    fn show(&self) -> String {
        self.to_text()
    }
}

fn without_wildcard(text: &str) -> &str {
    text.strip_prefix("*.").or(text.strip_prefix('.')).filter(|rest| !rest.is_empty()).unwrap_or(text)
}
