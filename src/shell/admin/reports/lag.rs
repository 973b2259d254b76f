//! Finds the edits that a member lacks, and since when.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::Instant;

use crate::admin::api::files::served;
use crate::admin::api::span::span;
use crate::admin::report::{HealthReport, LagReport};
use crate::admin::state::Admin;
use crate::node::{MemberView, View};
use crate::vocabulary::{Inquiry, Reply};
use crate::wall_clock::wall_ms;
use crate::zone::{Name, serial_gt, served_serial};

/// The most zones in which a member is compared. If more differ, the cause is the same.
const MAX_COMPARED: usize = 8;
/// A member that lacks an edit for less time is not behind: the edit is on its way.
const ON_ITS_WAY: Duration = Duration::from_secs(2);
/// The most entries of the history that are read to find how long a member has been behind.
const MAX_ENTRIES: usize = 200;

/// A member that does not serve the newest version of a zone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(in crate::admin) struct Lag {
    pub(in crate::admin) node: String,
    pub(in crate::admin) zone: Name,
    /// The number of edits that it lacks. 0 if that is unknown.
    pub(in crate::admin) edits: u32,
    /// The age of the first of them at the time `measured`.
    pub(in crate::admin) age: Option<Duration>,
    pub(in crate::admin) measured: Instant,
    pub(in crate::admin) cause: Option<&'static str>,
}

impl Admin {
    /// Compares the zones that not all members serve with a member's. Either side can be behind.
    pub(super) async fn lags_of(&self, view: &View, member: &MemberView) -> Vec<Lag> {
        let differing = view.zones.iter().filter(|zone| zone.same_on < zone.live && !zone.provisional);
        let compared = differing.take(MAX_COMPARED).map(|zone| self.lag(view, member, &zone.origin));
        join_all(compared).await.into_iter().flatten().collect()
    }

    async fn lag(&self, view: &View, member: &MemberView, zone: &Name) -> Option<Lag> {
        let Ok(Reply::Served(there)) = self.ask_member(member, Inquiry::Served(zone.clone())).await else {
            return None;
        };
        let here = served(&self.zones, zone).filter(|here| Some(*here) != there)?;
        let is_newer_there = there.is_some_and(|there| serial_gt(there.serial, here.serial));
        let (node, edits) = match there {
            Some(there) if is_newer_there => (&view.name, there.serial.wrapping_sub(here.serial)),
            Some(there) => (&member.name, here.serial.wrapping_sub(there.serial)),
            None => (&member.name, 0),
        };
        let mut age = None;
        if let (Some(there), false) = (there, is_newer_there)
            && let Ok(page) = self.read_history(Some(zone), None, MAX_ENTRIES).await
        {
            let is_missing = |serial: u64| serial_gt(served_serial(serial), there.serial);
            let missing = page.entries.iter().take_while(|(_, entry)| entry.after.is_some_and(is_missing));
            age = missing.last().map(|(_, entry)| Duration::from_millis(wall_ms().saturating_sub(entry.at_ms)));
        }
        Some(Lag { node: node.clone(), zone: zone.clone(), edits, age, measured: Instant::now(), cause: None })
    }
}

impl Lag {
    /// The lags with their causes and present ages, the longest first. Edits on their way do not count.
    pub(super) fn worth_reporting(mut lags: Vec<Lag>, health: &BTreeMap<String, HealthReport>) -> Vec<Lag> {
        lags.retain_mut(|lag| {
            let problem = health.get(&lag.node).and_then(|report| report.health.problems.first());
            lag.cause = problem.map(|problem| cause(problem));
            let is_behind = lag.cause.is_some() || lag.age.is_none_or(|age| age >= ON_ITS_WAY);
            lag.age = lag.age.map(|age| age + lag.measured.elapsed());
            is_behind
        });
        lags.sort_by(|a, b| (b.age, &a.node, &a.zone).cmp(&(a.age, &b.node, &b.zone)));
        lags.dedup_by(|a, b| (&a.node, &a.zone) == (&b.node, &b.zone));
        lags
    }

    pub(in crate::admin) fn report(&self) -> LagReport {
        let seconds = self.age.unwrap_or_default().as_secs();
        LagReport { node: self.node.clone(), zone: self.zone.clone(), edits: self.edits, seconds }
    }

    pub(in crate::admin) fn describe(&self) -> String {
        let Lag { node, zone, edits, age, cause, .. } = self;
        let what = match edits {
            0 => format!("does not serve the same version of {zone}"),
            1 => format!("lacks 1 edit of {zone}"),
            edits => format!("lacks {edits} edits of {zone}"),
        };
        let age = age.map(|age| format!(", for {}", span(age))).unwrap_or_default();
        let cause = cause.map(|cause| format!(": {cause}")).unwrap_or_default();
        format!("{node} {what}{age}{cause}")
    }
}

/// A problem of a member in a few words.
fn cause(problem: &str) -> &'static str {
    if problem.contains("No space left") {
        "its disk is full"
    } else if problem.contains("Read-only") {
        "its disk is read-only"
    } else {
        "it reports a problem"
    }
}
