//! A wait for all members also covers the saved files of the edited zones.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use tokio::time::{Instant, timeout_at};

use super::records::Edited;
use super::state::ZonesFeature;
use crate::admin::ApiError;
use crate::node::{Wait, WaitFor};
use crate::ports::Stopped;
use crate::working_copy::HeldOn;
use crate::zone::Name;

/// The most zones whose files are settled at once.
const AT_ONCE: usize = 16;
/// The least time for the second attempt, after the edit.
const MIN_RETRY: Duration = Duration::from_millis(250);

/// The saves of the zones of an edit.
#[derive(Default)]
pub(crate) struct Saves {
    /// `None` if a save may still be waiting.
    zones: BTreeMap<Name, Option<ZoneSaves>>,
    /// When the client's timeout ends.
    deadline: Option<Instant>,
}

#[derive(Default)]
struct ZoneSaves {
    held: Option<HeldOn>,
    /// The members on which a save may still be waiting.
    unsettled: Vec<String>,
}

impl Saves {
    /// Applies the saves of these zones' files before an edit, if its client waits for all members. That gets half of the time.
    pub(crate) async fn apply(
        shared: &ZonesFeature,
        zones: impl IntoIterator<Item = Name>,
        wait: Option<Wait>,
    ) -> Result<Saves, ApiError> {
        let Some(Wait { level: WaitFor::All, timeout }) = wait else { return Ok(Saves::default()) };
        let now = Instant::now();
        let zones = settle(shared, zones.into_iter().collect(), now + timeout / 2).await?;
        let zones =
            zones.into_iter().map(|(zone, saves)| (zone, saves.unsettled.is_empty().then_some(saves))).collect();
        Ok(Saves { zones, deadline: Some(now + timeout) })
    }

    /// Like [`Saves::apply`] for an edit that must not wait, because it holds a lock. Its saves are applied after it.
    pub(crate) fn postponed(zones: impl IntoIterator<Item = Name>, wait: Option<Wait>) -> Saves {
        let Some(Wait { level: WaitFor::All, timeout }) = wait else { return Saves::default() };
        Saves { zones: zones.into_iter().map(|zone| (zone, None)).collect(), deadline: Some(Instant::now() + timeout) }
    }

    /// Adds the state of the saves to the results of the edit. Those that were not applied in time get the rest of it.
    pub(crate) async fn report(mut self, shared: &ZonesFeature, results: &mut [Edited]) -> Result<(), ApiError> {
        let Some(deadline) = self.deadline else { return Ok(()) };
        let late = self.zones.iter().filter(|(_, saves)| saves.is_none()).map(|(zone, _)| zone.clone());
        let again = settle(shared, late.collect(), deadline.max(Instant::now() + MIN_RETRY)).await?;
        self.zones.extend(again.into_iter().map(|(zone, saves)| (zone, Some(saves))));
        for edited in results {
            let ZoneSaves { held, unsettled } = self.zones.remove(&edited.origin).flatten().unwrap_or_default();
            (edited.held, edited.unsettled) = (held, unsettled);
        }
        Ok(())
    }
}

async fn settle(
    shared: &ZonesFeature,
    zones: BTreeSet<Name>,
    deadline: Instant,
) -> Result<BTreeMap<Name, ZoneSaves>, ApiError> {
    let settled = stream::iter(zones).map(|zone| settle_one(shared, zone, deadline)).buffer_unordered(AT_ONCE);
    settled.try_collect().await.map_err(|Stopped| ApiError::stopping())
}

async fn settle_one(shared: &ZonesFeature, zone: Name, deadline: Instant) -> Result<(Name, ZoneSaves), Stopped> {
    let mut silent = Vec::new();
    let saves = match timeout_at(deadline, shared.settle_everywhere(&zone, &mut silent)).await {
        Ok(held) => ZoneSaves { held: held?, unsettled: Vec::new() },
        Err(_) if silent.is_empty() => {
            ZoneSaves { held: None, unsettled: vec![shared.cluster.status_handle.last_members().name.clone()] }
        }
        Err(_) => ZoneSaves { held: None, unsettled: silent },
    };
    Ok((zone, saves))
}
