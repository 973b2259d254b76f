//! Fails address queries for an ALIAS record whose target is not resolved. Caches would keep an empty answer.

use domain::base::iana::OptRcode;

use super::edns::ExtendedError;
use super::resolve::Resolution;
use crate::zone::{Alias, NameEntry, RecordType, Zone};

impl<'a, 'z: 'q, 'q> Resolution<'a, 'z, 'q> {
    /// Sets SERVFAIL, and returns `true`, if a name with an ALIAS record lacks the queried addresses because they are unknown.
    #[cold]
    pub(super) fn fail_if_unresolved(&mut self, zone: &Zone, node: NameEntry<'_>) -> bool {
        // A primary or a signer supplies the addresses of both families, or none.
        let is_whole = || zone.is_signed() || self.state.secondaries().contains(zone.origin());
        let has_addresses = node.get(RecordType::A).is_some() || node.get(RecordType::AAAA).is_some() && is_whole();
        if has_addresses || node.alias().is_none_or(|alias| self.is_resolved(zone, &alias)) {
            return false;
        }
        self.message.authoritative = false;
        self.message.set_error(OptRcode::SERVFAIL, ExtendedError::NotReady);
        true
    }

    /// The observations are in the part that has the record: the view's overlay, or the base.
    fn is_resolved(&self, zone: &Zone, alias: &Alias) -> bool {
        let Some(overlay) = zone.overlay() else { return zone.is_resolved(alias) };
        let own = alias.owner.in_view(self.zones.view()).ok().and_then(|owner| overlay.get(owner.as_wire())?.alias());
        match own {
            Some(own) => overlay.is_resolved(&own),
            None => self.zones.base().get(zone.origin()).is_some_and(|base| base.is_resolved(alias)),
        }
    }
}
