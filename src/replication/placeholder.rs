//! The name server of a zone that has none yet.
//!
//! Every served zone has an NS record at its apex, but some tools make a zone first and its name servers later. Such a zone has
//! an invented server until an edit, made in any way, brings a real one.

use grapevine_dns::zone::{Change, Name, Rdata, RecordKey, RecordType, Soa};

use crate::SoaChange;
use crate::state::ZoneState;

/// The invented name. PowerDNS has it in the SOA of new zones.
pub const NO_SERVER: &str = "a.misconfigured.dns.server.invalid.";

/// The data of the invented NS record.
pub fn no_server() -> Rdata {
    Rdata::new(NO_SERVER.parse::<Name>().expect("a constant name").as_wire())
}

impl ZoneState {
    /// The removal of the invented server, if the changes add another. That one takes its place in the SOA record too.
    pub(super) fn retire_placeholder(&self, changes: &[Change], soa: &mut SoaChange) -> Option<Change> {
        let added =
            changes.iter().filter_map(|change| if let Change::Add(record) = change { Some(record) } else { None });
        let mut servers = added.filter(|record| record.rtype == RecordType::NS && record.owner == self.zone);
        let server = servers.find(|record| record.rdata != no_server() && self.stamps(&record.key()).is_empty())?;
        if *soa == SoaChange::default() && self.soa().mname == no_server() {
            *soa = self.soa.difference(&Soa { mname: server.rdata.clone(), ..self.soa() });
        }
        let invented = RecordKey { rdata: no_server(), ..server.key() };
        (!self.stamps(&invented).is_empty()).then_some(Change::Remove(invented))
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::{Record, ZoneContent};

    use super::*;
    use crate::{ActorId, Dot, EditMode, EditOrigin, EditRequest, EditSource, Hlc};

    fn name(text: &str) -> Rdata {
        Rdata::new(text.parse::<Name>().expect("a name").as_wire())
    }

    fn server(origin: &Name, rdata: &Rdata) -> Record {
        Record { owner: origin.clone(), rtype: RecordType::NS, ttl: 60, rdata: rdata.clone() }
    }

    #[test]
    fn the_invented_server_goes_when_any_edit_brings_a_real_one() {
        let origin: Name = "z.example.".parse().expect("a name");
        let (invented, real, other) = (no_server(), name("ns1.z.example."), name("ns2.z.example."));
        let prepared = |mname: &Rdata, change: Change| {
            let (mname, rname) = (mname.clone(), real.clone());
            let soa = Soa { ttl: 60, mname, rname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
            let mut content = ZoneContent::new(origin.clone(), soa);
            content.add(server(&origin, &content.soa.mname.clone()));
            let state = ZoneState::genesis(&content.into(), 1, 1);
            let source = EditSource::new(EditOrigin::File);
            let request = EditRequest { changes: &[change], mode: EditMode::InOrder, serial: None, source: &source };
            let batch = state.prepare(&request, Dot { actor: ActorId([1; 16]), seq: 1 }, Hlc::default());
            let batch = batch.expect("a legal edit").expect("a change");
            let removed: Vec<Rdata> = batch.removes.iter().map(|(key, _)| key.rdata.clone()).collect();
            (removed, batch.soa.mname)
        };
        let added = || Change::Add(server(&origin, &other));
        assert_eq!(prepared(&invented, added()), (vec![invented.clone()], Some(other.clone())));
        assert_eq!(prepared(&real, added()), (vec![], None));
        let below = "sub.z.example.".parse().expect("a name");
        assert_eq!(prepared(&invented, Change::Add(server(&below, &other))), (vec![], None));
    }
}
