//! ALIAS records (TYPE65401, also named ANAME): a name has the addresses of another one, where a CNAME may not stand. Only servers
//! that know them answer with these addresses, so a zone from elsewhere lacks them.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::{Name, NameEntry, Rdata, RecordKey, RecordType, Zone};

/// The types that give a name addresses.
pub const ADDRESS_TYPES: [RecordType; 3] = [RecordType::A, RecordType::AAAA, RecordType::ALIAS];

/// A name that has the addresses of another one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Alias {
    /// The name.
    pub owner: Name,
    /// The name whose addresses it has.
    pub target: Name,
    /// The TTL of the record.
    pub ttl: u32,
}

impl NameEntry<'_> {
    /// The alias at this name. If there are several records, the first one counts.
    pub fn alias(self) -> Option<Alias> {
        let rrset = self.get(RecordType::ALIAS)?;
        let target = rrset.rdatas().find_map(|rdata| Name::from_wire(rdata).ok())?;
        Some(Alias { owner: self.name(), target, ttl: rrset.ttl })
    }

    /// The addresses in its A and AAAA records.
    pub fn addresses(self) -> BTreeSet<IpAddr> {
        let rrsets = [RecordType::A, RecordType::AAAA].into_iter().filter_map(|rtype| self.get(rtype));
        rrsets.flat_map(|rrset| rrset.rdatas().filter_map(move |rdata| address_in(rrset.rtype, rdata))).collect()
    }
}

/// The address in a record. `None` for other types than A and AAAA.
pub fn address_in(rtype: RecordType, rdata: &[u8]) -> Option<IpAddr> {
    match rtype {
        RecordType::A => Some(IpAddr::from(<[u8; 4]>::try_from(rdata).ok()?)),
        RecordType::AAAA => Some(IpAddr::from(<[u8; 16]>::try_from(rdata).ok()?)),
        _ => None,
    }
}

/// The A or AAAA record with an address.
pub fn address_record(owner: &Name, address: IpAddr) -> RecordKey {
    let (rtype, rdata) = match address {
        IpAddr::V4(address) => (RecordType::A, Rdata::new(address.octets().as_slice())),
        IpAddr::V6(address) => (RecordType::AAAA, Rdata::new(address.octets().as_slice())),
    };
    RecordKey { owner: owner.clone(), rtype, rdata }
}

impl Zone {
    /// Whether some name has an ALIAS record.
    pub fn has_aliases(&self) -> bool {
        !self.aliases.is_empty()
    }

    /// All aliases in the zone, in canonical order.
    pub fn aliases(&self) -> impl Iterator<Item = Alias> {
        self.aliases.iter().filter_map(|owner| self.get(owner.as_wire())?.alias())
    }

    /// The aliases without any address.
    pub fn aliases_without_address(&self) -> impl Iterator<Item = Alias> {
        let has_address = |entry: NameEntry<'_>| entry.get(RecordType::A).or(entry.get(RecordType::AAAA)).is_some();
        self.aliases().filter(move |alias| !self.get(alias.owner.as_wire()).is_some_and(has_address))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::zone::{Record, Soa};

    #[test]
    fn aliases_and_those_without_an_address_are_found() {
        let origin: Name = "corp.example.".parse().expect("a name");
        let name = Rdata::new(origin.as_wire());
        let soa = Soa {
            ttl: 60,
            mname: name.clone(),
            rname: name.clone(),
            serial: 7,
            refresh: 1,
            retry: 1,
            expire: 1,
            minimum: 1,
        };
        let zone = Zone::new(origin.clone(), soa, 7);
        let add = |zone: &Zone, rtype, rdata: &Rdata| {
            let mut content = zone.to_content();
            content.add(Record { owner: origin.clone(), rtype, ttl: 60, rdata: rdata.clone() });
            Zone::from_content(&content)
        };
        let found = |zone: &Zone| (zone.aliases().count(), zone.aliases_without_address().count());
        assert_eq!(found(&zone), (0, 0));
        let with_alias = add(&zone, RecordType::ALIAS, &name);
        let alias = Alias { owner: origin.clone(), target: origin.clone(), ttl: 60 };
        assert_eq!(with_alias.aliases_without_address().collect::<Vec<_>>(), [alias]);
        assert_eq!(found(&add(&with_alias, RecordType::A, &Rdata::new([192, 0, 2, 1].as_slice()))), (1, 0));
        // Data of another kind, from a release that did not know the type.
        assert_eq!(found(&add(&zone, RecordType::ALIAS, &Rdata::new([63].as_slice()))), (0, 0));
    }
}
