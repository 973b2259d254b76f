//! Finds the closest rule for a name among local records, domain rules and routes. All names are in wire form and lower case.

use std::collections::HashSet;
use std::iter::successors;
use std::net::IpAddr;
use std::sync::Arc;

use grapevine_dns::zone::{ADDRESS_FAMILY, MAX_NAME, NameEntry, RecordType, ViewName, WILDCARD, wire_parent};
use ipnet::IpNet;
use smallvec::SmallVec;

use super::device_names::DeviceRecords;
use super::index::LocalNames;
use super::table::DomainMode;

/// The node's own input for local names.
#[derive(Clone, Debug, Default)]
pub struct LocalSettings {
    /// The setting `resolver.allow`, which also applies to a node without upstreams.
    pub allow: Arc<[IpNet]>,
    /// The domains in `resolver.routes`.
    pub routes: Arc<HashSet<Box<[u8]>>>,
    /// The records of devices.
    pub devices: Option<Arc<DeviceRecords>>,
}

/// The origin of local records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LocalSource {
    /// A user or an import has written them.
    Written,
    /// It is the PTR record for the address of a written name.
    Reverse,
    /// They belong to a device.
    Device,
    /// They are in the policy zone that earlier releases imported local names into.
    Imported,
}

/// The local rules that apply to a name.
#[derive(Clone, Copy, Debug, Default)]
pub struct LocalMatch<'a> {
    /// Its records, or those of its wildcard.
    pub records: Option<(LocalSource, NameEntry<'a>)>,
    /// The offset in the name of its local-only domain, unless a closer rule forwards it.
    pub only_from: Option<usize>,
    /// Whether the name exists, at least as an empty non-terminal (RFC 8020).
    pub exists: bool,
}

impl<'a> LocalMatch<'a> {
    /// Takes the next closest records. Closer ones without addresses must not uncover the public addresses.
    fn consider(&mut self, source: LocalSource, entry: Option<NameEntry<'a>>, rtype: RecordType) {
        let is_open = self.records.is_none_or(|(_, closer)| ADDRESS_FAMILY.contains(&rtype) && !has_addresses(closer));
        if let Some(entry) = entry.filter(|entry| is_open && entry.rrsets().next().is_some()) {
            self.records = Some((source, entry));
        }
    }

    /// Whether queries for this type are answered without an upstream, with records or negatively.
    pub fn decides(&self, rtype: RecordType) -> bool {
        let has = |rtype| self.records.is_some_and(|(_, entry)| entry.get(rtype).is_some());
        match (self.records, rtype) {
            // Validating clients need the parent's proof that the domain is unsigned (RFC 8375 §4).
            (_, RecordType::DS) if self.only_from == Some(0) => false,
            _ if self.only_from.is_some() || has(rtype) || has(RecordType::CNAME) => true,
            (Some((LocalSource::Imported, _)), _) | (Some(_), RecordType::ANY) => true,
            (Some((_, entry)), RecordType::CNAME) => has_addresses(entry),
            _ => ADDRESS_FAMILY.contains(&rtype) && ADDRESS_FAMILY.into_iter().any(has),
        }
    }
}

impl LocalSettings {
    /// Whether a name is in a routed domain.
    pub fn is_routed(&self, name: &[u8]) -> bool {
        domains_of(name).any(|domain| self.routes.contains(domain))
    }

    fn device_entry(&self, name: &[u8]) -> Option<NameEntry<'_>> {
        self.devices.as_deref()?.zone.get(name)
    }

    fn is_leased(&self, name: &[u8]) -> bool {
        self.devices.as_ref().is_some_and(|devices| devices.leased.contains(name))
    }

    /// Whether a client gets local names.
    pub fn allows(&self, client: IpAddr) -> bool {
        self.allow.iter().any(|network| network.contains(&client))
    }
}

impl LocalNames {
    /// The rules for a query. A wildcard covers all names below its parent, also those below other local names.
    pub fn find<'a>(
        &'a self,
        settings: &'a LocalSettings,
        view: Option<&ViewName>,
        name: &[u8],
        rtype: RecordType,
    ) -> LocalMatch<'a> {
        let mut found = LocalMatch::default();
        let own = view.and_then(|view| self.views.get(view));
        let has_records = self.records.name_count() > 1 || own.is_some();
        if name.len() == 1 || !has_records && self.domains.is_empty() && settings.devices.is_none() {
            return found;
        }
        let written = |name: &[u8]| [own.and_then(|own| own.records.get(name)), self.records.get(name)];
        let reverse = [own.and_then(|own| own.reverse.get(name)), self.inherited_reverse(own, name)];
        let device = [None, settings.device_entry(name)];
        for (source, entries) in
            [(LocalSource::Written, written(name)), (LocalSource::Reverse, reverse), (LocalSource::Device, device)]
        {
            found.exists |= entries.into_iter().flatten().any(NameEntry::has_children);
            found.consider(source, deciding(entries, rtype), rtype);
        }
        for domain in domains_of(name) {
            let offset = name.len() - domain.len();
            if offset > 0 && own.into_iter().chain([self]).any(|names| names.records.has_wildcards()) {
                let wildcard: SmallVec<u8, MAX_NAME> = WILDCARD.iter().chain(domain).copied().collect();
                if own.and_then(|own| own.records.get(&wildcard)).is_some_and(has_addresses) {
                    found.records.take_if(|(source, _)| *source == LocalSource::Device && settings.is_leased(name));
                }
                found.consider(LocalSource::Written, deciding(written(&wildcard), rtype), rtype);
            }
            let route = settings.routes.contains(domain).then_some(&DomainMode::Forward);
            if let Some(mode) = route.or_else(|| own?.domains.get(domain)).or(self.domains.get(domain)) {
                found.only_from = (*mode == DomainMode::LocalOnly).then_some(offset);
                break;
            }
        }
        found.records.take_if(|(_, entry)| is_exception(*entry, name));
        found.exists |= found.records.is_some() || found.only_from == Some(0);
        found
    }

    /// The records that a name in one of the node's zones gets if the zone lacks it: a generated PTR record, or a device's.
    pub fn generated<'a>(
        &'a self,
        settings: &'a LocalSettings,
        view: Option<&ViewName>,
        name: &[u8],
    ) -> Option<(LocalSource, NameEntry<'a>)> {
        let own = view.and_then(|view| self.views.get(view));
        let reverse = own.and_then(|own| own.reverse.get(name)).or_else(|| self.inherited_reverse(own, name));
        let of_device = || Some((LocalSource::Device, settings.device_entry(name)?));
        reverse.map(|entry| (LocalSource::Reverse, entry)).or_else(of_device)
    }

    /// The generated PTR record for all clients. In a view, it has the first name whose addresses the view does not replace.
    fn inherited_reverse(&self, own: Option<&LocalNames>, name: &[u8]) -> Option<NameEntry<'_>> {
        let entry = self.reverse.get(name)?;
        let Some(target) = replaced_target(own, entry) else { return Some(entry) };
        let mut others = self.records.get(target)?.addresses().into_iter().flat_map(|address| self.names_of(address));
        others.find(|(_, ptr)| ptr.owner() == name && replaced_target(own, *ptr).is_none()).map(|(_, ptr)| ptr)
    }
}

/// The target of a PTR record, if the local names of a view replace its addresses.
fn replaced_target<'a>(own: Option<&LocalNames>, entry: NameEntry<'a>) -> Option<&'a [u8]> {
    let (own, target) = (own?, entry.get(RecordType::PTR)?.rdatas().next()?);
    own.records.get(target).is_some_and(has_addresses).then_some(target)
}

/// Of a name's records in a view and for all clients, those that decide about a type. They replace each other as in zones.
fn deciding([own, common]: [Option<NameEntry<'_>>; 2], rtype: RecordType) -> Option<NameEntry<'_>> {
    let Some(own) = own.filter(|own| own.rrsets().len() > 0) else { return common };
    let remains = |common: &NameEntry<'_>| common.rrsets().any(|rrset| !own.displaces(rrset.rtype));
    common.filter(|common| rtype != RecordType::ANY && !own.displaces(rtype) && remains(common)).or(Some(own))
}

/// Whether the records for a name are a CNAME to that name. It is resolved as usual then, as in AdGuard Home.
pub fn is_exception(entry: NameEntry<'_>, name: &[u8]) -> bool {
    entry.get(RecordType::CNAME).is_some_and(|cname| cname.rdatas().any(|target| target.eq_ignore_ascii_case(name)))
}

/// Whether records decide the addresses of their name.
pub fn has_addresses(entry: NameEntry<'_>) -> bool {
    entry.rrsets().any(|rrset| rrset.rtype == RecordType::CNAME || ADDRESS_FAMILY.contains(&rrset.rtype))
}

/// A name and its ancestors, without the root.
fn domains_of(name: &[u8]) -> impl Iterator<Item = &[u8]> {
    successors(Some(name), |name| wire_parent(name)).take_while(|domain| domain.len() > 1)
}
