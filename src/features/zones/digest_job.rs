//! The job that turns on the computation of a ZONEMD digest which is wrong without an edit, as after an upgrade. An edit does that
//! itself.
//!
//! The switch is an observation, so the new digest comes with a new serial.

use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::system_tables::{ClusterLevel, DIGEST_LEVEL};
use grapevine_control::cluster::jobs::{Job, Owner};
use grapevine_control::cluster::{Cluster, CommandFailed};
use grapevine_dns::observation::{Observation, has_wrong_digest, replace_observations};
use grapevine_dns::zone::{Name, RecordType, Zone};
use grapevine_io::host::spawn_blocking;
use grapevine_membership::swim::MemberState;

pub(super) struct DigestJob(pub(super) Cluster);

/// The work that a zone needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DigestStep {
    Start,
    /// Start if the digest of this version is wrong.
    Verify([u8; 8]),
    /// A node that never had a peer has joined members of the previous release.
    Stop,
}

impl Job for DigestJob {
    type Key = Name;
    /// The step of the last run.
    type State = Option<DigestStep>;
    type Error = CommandFailed;
    const NAME: &'static str = "ZONEMD update";
    const HAS_PUBLIC_ERRORS: bool = true;

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<Name> {
        let with_digest = zones.observable(|zone| zone.has_digest() || zone.has_computed_digest());
        with_digest.map(|zone| zone.origin().clone()).collect()
    }

    /// Members of the previous release do not have this job.
    fn owner(&self, origin: &Name) -> Owner {
        let level = ClusterLevel::of(self.0.zones.load().state().tables());
        if level < Some(DIGEST_LEVEL) { Owner::Ready } else { Owner::hashed(origin) }
    }

    fn label(origin: &Name) -> Option<String> {
        Some(origin.to_string())
    }

    fn has_changed(&self, origin: &Name, last: &Option<DigestStep>, zones: &ClusterSnapshot) -> bool {
        zones.get(origin).and_then(|zone| self.step(zones, zone)) != *last
    }

    async fn run(&self, origin: &Name, last: &mut Option<DigestStep>) -> Result<Duration, CommandFailed> {
        let zones = Arc::clone(&self.0.zones.load());
        let Some(zone) = zones.get(origin).cloned() else { return Ok(Duration::MAX) };
        *last = self.step(&zones, &zone);
        let (remove, add) = match *last {
            Some(DigestStep::Start) => (false, true),
            Some(DigestStep::Verify(_)) => {
                (false, spawn_blocking(move || has_wrong_digest(&zone)).await.unwrap_or(true))
            }
            Some(DigestStep::Stop) => (true, false),
            None => (false, false),
        };
        if remove || add {
            let mark = |is_listed: bool| is_listed.then_some(Observation::ComputedDigest);
            self.0.observe(origin, vec![replace_observations(origin, mark(remove), mark(add))]).await?;
        }
        Ok(Duration::MAX)
    }
}

impl DigestJob {
    fn step(&self, zones: &ClusterSnapshot, zone: &Zone) -> Option<DigestStep> {
        let status = self.0.status_handle.last_members();
        if status.level < DIGEST_LEVEL {
            let has_previous = status.upgrade_waits_for().any(|member| member.state == MemberState::Alive);
            return (has_previous && zone.has_computed_digest()).then_some(DigestStep::Stop);
        }
        let digests = zone.apex().get(RecordType::ZONEMD).filter(|_| !zone.has_computed_digest())?;
        // A view has other records and another serial.
        let is_for_views = !zones.views().names().is_empty() && digests.rdatas().any(|it| zone.can_compute_digest(it));
        Some(if is_for_views { DigestStep::Start } else { DigestStep::Verify(zone.version()) })
    }
}
