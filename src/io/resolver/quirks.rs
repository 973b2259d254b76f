//! The quirks of an old upstream, or of one behind a broken path. Pure: the caller passes the time.
//!
//! Quirks expire after some minutes, so that packet loss does no lasting harm.

use std::time::Duration;

use tokio::time::Instant;

/// How long a quirk is remembered.
const LIFETIME: Duration = Duration::from_mins(5);
/// The timeout before other modes are tried, if the upstream has recently answered in the current one. A slow
/// answer is more likely then.
const PROVEN_TIMEOUT: Duration = Duration::from_millis(1200);
/// The timeout if it has not.
const FIRST_TIMEOUT: Duration = Duration::from_millis(400);

/// The transport and EDNS options of a query, the preferred mode first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum QueryMode {
    /// Over UDP.
    Udp,
    /// Over UDP, for short responses only. Some paths lose long packets, such as those of a VPN.
    SmallUdp,
    /// Over TCP. Some firewalls let nothing else pass.
    Tcp,
    /// Over UDP without EDNS, which old servers and some firewalls do not know.
    NoEdns,
}

impl QueryMode {
    pub(super) const ALL: [QueryMode; 4] = [QueryMode::Udp, QueryMode::SmallUdp, QueryMode::Tcp, QueryMode::NoEdns];
}

/// The known quirks of an upstream.
#[derive(Debug, Default)]
pub(super) struct UpstreamQuirks {
    mode: Option<(QueryMode, Instant)>,
    /// The time of the last answer in the current mode.
    proven: Option<Instant>,
    /// When the upstream last changed the case of a qname and did not answer over TCP.
    changes_case: Option<Instant>,
}

fn is_recent(at: Option<Instant>, now: Instant) -> bool {
    at.is_some_and(|at| now < at + LIFETIME)
}

impl UpstreamQuirks {
    /// The best mode that is known to work.
    pub(super) fn mode(&self, now: Instant) -> QueryMode {
        self.mode.filter(|(_, since)| is_recent(Some(*since), now)).map_or(QueryMode::Udp, |(mode, _)| mode)
    }

    /// The timeout in that mode, after which the others are tried.
    pub(super) fn time_limit(&self, now: Instant) -> Duration {
        if is_recent(self.proven, now) { PROVEN_TIMEOUT } else { FIRST_TIMEOUT }
    }

    /// Records that the upstream answered in this mode, and not in better ones.
    pub(super) fn answered(&mut self, mode: QueryMode, now: Instant) {
        if mode != self.mode(now) {
            self.mode = Some((mode, now));
        }
        self.proven = Some(now);
    }

    /// Whether the upstream changes the case of qnames, so that 0x20 randomisation is useless.
    pub(super) fn changes_case(&self, now: Instant) -> bool {
        is_recent(self.changes_case, now)
    }

    /// Records that the upstream changed the case of a qname.
    pub(super) fn note_changed_case(&mut self, now: Instant) {
        self.changes_case = Some(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fallback_mode_expires_after_some_minutes() {
        let (mut quirks, now) = (UpstreamQuirks::default(), Instant::now());
        assert_eq!((quirks.mode(now), quirks.time_limit(now)), (QueryMode::Udp, FIRST_TIMEOUT));
        quirks.answered(QueryMode::Tcp, now);
        quirks.note_changed_case(now);
        let later = now + LIFETIME / 2;
        quirks.answered(QueryMode::Tcp, later);
        assert_eq!((quirks.mode(later), quirks.time_limit(later)), (QueryMode::Tcp, PROVEN_TIMEOUT));
        assert!(quirks.changes_case(later));
        let end = now + LIFETIME;
        assert_eq!(quirks.mode(end), QueryMode::Udp, "an answer in the learned mode does not prolong it");
        assert!(!quirks.changes_case(end));
    }
}
