//! Fails address queries for an ALIAS record whose target is not resolved. Caches would keep an empty answer.

use domain::base::iana::OptRcode;
use grapevine_dns::zone::{Alias, NameEntry, RecordType, Zone};

use super::edns::ExtendedError;
use super::resolve::Resolution;

impl<'a, 'z: 'q, 'q> Resolution<'a, 'z, 'q> {
    /// Sets SERVFAIL, and returns `true`, if a name with an ALIAS record lacks the queried addresses because they are unknown.
    #[cold]
    pub(super) fn fail_if_unresolved(&mut self, zone: &Zone, node: NameEntry<'_>) -> bool {
        let Some((part, alias)) = node.alias().and_then(|alias| self.with_observations(zone, alias)) else {
            return false;
        };
        let is_unknown = node.get(RecordType::A).is_none() && !part.is_resolved(&alias)
            || self.rtype == RecordType::AAAA && part.has_unknown_ipv6(&alias);
        if !is_unknown {
            return false;
        }
        // A primary or a signer supplies the addresses of both families, or none.
        let is_whole = zone.is_signed() || self.state.secondaries().contains(zone.origin());
        if is_whole && node.get(RecordType::AAAA).is_some() {
            return false;
        }
        self.message.authoritative = false;
        let reason = if is_whole { ExtendedError::NotSupported } else { ExtendedError::NotReady };
        self.message.set_error(OptRcode::SERVFAIL, reason);
        true
    }

    /// The observations are in the part that has the record: the view's overlay, or the base.
    fn with_observations<'s>(&'s self, zone: &'s Zone, alias: Alias) -> Option<(&'s Zone, Alias)> {
        let Some(overlay) = zone.overlay() else { return Some((zone, alias)) };
        match alias.owner.in_view(self.zones.view()).ok().and_then(|owner| overlay.get(owner.as_wire())?.alias()) {
            Some(own) => Some((overlay, own)),
            None => Some((self.zones.base().get(zone.origin())?, alias)),
        }
    }
}
