//! When something is due for the files of zones. With thousands of them, finding the next one must not require a look at
//! all.

use std::collections::BTreeSet;
use std::time::Duration;

use grapevine_dns::zone::{Name, NameMap};
use tokio::time::Instant;

use super::batch::MAX_BATCH;

/// Times by zone, at most one for each.
#[derive(Debug, Default)]
pub(super) struct Schedule {
    times: NameMap<Instant>,
    order: BTreeSet<(Instant, Name)>,
}

impl Schedule {
    /// Replaces the time of a zone.
    pub(super) fn set(&mut self, origin: &Name, at: Instant) {
        self.remove(origin);
        self.times.insert(origin.clone(), at);
        self.order.insert((at, origin.clone()));
    }

    /// Sets the time of a zone that has none.
    pub(super) fn set_if_none(&mut self, origin: &Name, at: Instant) {
        if !self.times.contains_key(origin) {
            self.set(origin, at);
        }
    }

    pub(super) fn remove(&mut self, origin: &Name) -> Option<Instant> {
        let at = self.times.remove(origin)?;
        self.order.remove(&(at, origin.clone()));
        // The first start has an entry for each zone.
        if self.times.is_empty() {
            self.times.shrink_to(MAX_BATCH);
        }
        Some(at)
    }

    pub(super) fn get(&self, origin: &Name) -> Option<Instant> {
        self.times.get(origin).copied()
    }

    /// The first time after `now` at which something is due.
    pub(super) fn after(&self, now: Instant) -> Option<Instant> {
        self.order.range(end_of(now)..).next().map(|(at, _)| *at)
    }

    /// The zones that are due by now, in the order of their times.
    pub(super) fn due(&self, now: Instant) -> impl DoubleEndedIterator<Item = &Name> {
        self.order.range(..end_of(now)).map(|(_, origin)| origin)
    }
}

/// The end of everything that is due by now. The root is the first name.
fn end_of(now: Instant) -> (Instant, Name) {
    (now + Duration::from_nanos(1), Name::root())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_due_in_the_order_of_their_times() {
        let now = Instant::now();
        let [start, saved, later] = ["a.", "b.", "c."].map(|name| name.parse::<Name>().expect("a name"));
        let mut schedule = Schedule::default();
        schedule.set(&saved, now);
        schedule.set(&start, now - Duration::from_secs(1));
        schedule.set(&later, now + Duration::from_secs(1));
        assert_eq!(schedule.due(now).collect::<Vec<_>>(), [&start, &saved]);
        schedule.set_if_none(&start, now + Duration::from_secs(2));
        assert_eq!(schedule.get(&start), Some(now - Duration::from_secs(1)));
        assert_eq!(schedule.after(now), schedule.get(&later));
        schedule.set(&start, now + Duration::from_secs(2));
        assert_eq!((schedule.remove(&saved), schedule.remove(&saved)), (Some(now), None));
        assert_eq!((schedule.due(now).count(), schedule.after(now)), (0, schedule.get(&later)));
    }
}
