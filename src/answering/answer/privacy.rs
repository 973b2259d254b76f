//! Keeps private zones from the clients that no rule allows. See [`grapevine_configuration::access::ZonePrivacy`].

use domain::base::iana::OptRcode;
use grapevine_configuration::access::{ClientAction, Requester};
use grapevine_dns::zone::{RecordType, Zone};

use super::edns::ExtendedError;
use super::message::Full;
use super::name_buf::NameBuf;
use super::resolve::{Resolution, Stage};
use super::trace::StepSource;

impl<'a, 'z: 'q, 'q> Resolution<'a, 'z, 'q> {
    /// Whether a zone is private, and no rule allows the client to query it.
    #[inline(always)]
    pub(super) fn is_withheld(&self, zone: &Zone) -> bool {
        let context = self.context;
        let may_resolve = || context.may_resolve || context.server.local.allows(context.client);
        !self.state.configuration().access().may_query(zone.origin(), context.key, context.client, &may_resolve)
            && !context.may_query_all
    }

    /// Answers a query for such a zone. Secondaries and update clients need its SOA record, and get nothing else.
    #[cold]
    pub(super) fn withhold(&mut self, zone: &'z Zone, name: &mut NameBuf<'q>) -> Result<bool, Full> {
        let is_for_soa = self.rtype == RecordType::SOA && self.stage == Stage::Question && self.needs_soa(zone);
        if !is_for_soa {
            self.note(name, || StepSource::PrivateZone(zone.origin().clone()));
            // A client that may not resolve cannot tell the zone from one that does not exist.
            self.message
                .set_error(OptRcode::REFUSED, if self.may_leave { ExtendedError::Prohibited } else { self.refusal });
            return Ok(true);
        }
        if self.state.is_unavailable(zone) {
            return self.fail(zone, name, OptRcode::SERVFAIL, ExtendedError::of_unavailable(self.state, zone.origin()));
        }
        self.message.set_zone(zone);
        (self.message.minimal, self.message.authoritative) = (true, true);
        // Update clients find the zone of a name by the SOA in the denial, which is the same whether or not the name exists.
        if name.lower() == zone.origin().as_wire() { self.fill(zone, name) } else { self.deny(zone).map(|()| true) }
    }

    /// Whether the client may transfer or update the zone.
    fn needs_soa(&self, zone: &Zone) -> bool {
        let (context, access) = (self.context, self.state.configuration().access());
        let requester = Requester { key: context.key.cloned(), address: context.client };
        context.transfer_acl.is_some_and(|acl| acl.may_transfer(context.client, zone.origin()))
            || [ClientAction::Transfer, ClientAction::Update]
                .iter()
                .any(|it| access.allows(&requester, *it, zone.origin()))
    }
}
