//! Whether an upstream works, decided from its answers. Pure: the caller passes the time.
//!
//! A query that is overdue or fails makes an upstream *suspect*: others are preferred, and a trial query is sent in
//! the background at once. Its result decides. If it fails too, the upstream is *failing*, and further trials find out
//! when it is back, so that no client waits for it.

use std::time::Duration;

use tokio::time::Instant;

use super::fault::Fault;

/// After this many unusable answers without a usable one between them, an upstream is suspect. A single one only says that
/// something is wrong with the name.
const UNUSABLE_ANSWERS: u32 = 3;
/// The pause after the first failed trial. It doubles with each.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// The longest pause between trials, so that an upstream is used again within ten seconds after its return.
const LONGEST_PAUSE: Duration = Duration::from_secs(4);

/// An event that affects an upstream's health.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum HealthEvent {
    /// A usable answer.
    Answer,
    /// A client's query has no answer yet, although it is time.
    Overdue,
    /// The end of a client's query without a usable answer.
    Fault(Fault),
    /// The same for a trial query.
    TrialFault(Fault),
}

/// The change of health that an event causes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum HealthChange {
    None,
    /// It fails.
    Failing,
    /// It was failing for this time, and is back.
    Recovered(Duration),
}

/// The health of one upstream.
#[derive(Clone, Debug, Default)]
pub(super) struct UpstreamHealth {
    trouble: Option<Trouble>,
    /// Whether a task sends trial queries.
    has_trials: bool,
    /// The unusable answers since the last usable one.
    unusable: u32,
}

/// The current problem of an upstream.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Trouble {
    pub(super) fault: Fault,
    pub(super) since: Instant,
    /// Whether the upstream is known to fail, and not only suspect.
    pub(super) is_failing: bool,
    next_trial: Instant,
    failed_trials: u32,
}

impl UpstreamHealth {
    /// The upstream's current problem, if any.
    pub(super) fn trouble(&self) -> Option<&Trouble> {
        self.trouble.as_ref()
    }

    /// Whether a task has to begin with trial queries now. It has to go on as long as there is a next trial.
    pub(super) fn begin_trials(&mut self) -> bool {
        self.trouble.is_some() && !std::mem::replace(&mut self.has_trials, true)
    }

    /// The time of the next trial, for the task that sends them. `None` if it can end, because the upstream works.
    pub(super) fn next_trial(&mut self) -> Option<Instant> {
        self.has_trials = self.trouble.is_some();
        self.trouble.as_ref().map(|trouble| trouble.next_trial)
    }

    /// Takes note of an answer or its absence.
    pub(super) fn hear(&mut self, heard: HealthEvent, now: Instant) -> HealthChange {
        let (fault, is_trial) = match heard {
            HealthEvent::Answer => {
                self.unusable = 0;
                return match self.trouble.take() {
                    Some(trouble) if trouble.is_failing => HealthChange::Recovered(now - trouble.since),
                    _ => HealthChange::None,
                };
            }
            HealthEvent::Overdue if self.trouble.is_some() => return HealthChange::None,
            HealthEvent::Overdue => return self.begin(Fault::Silent, now),
            HealthEvent::Fault(fault) => (fault, false),
            HealthEvent::TrialFault(fault) => (fault, true),
        };
        let Some(trouble) = &mut self.trouble else {
            let is_about_name = !fault.is_certain() && fault != Fault::Silent;
            self.unusable += u32::from(is_about_name);
            return if is_about_name && self.unusable < UNUSABLE_ANSWERS {
                HealthChange::None
            } else {
                self.begin(fault, now)
            };
        };
        if is_trial {
            let pause = FIRST_PAUSE * 2_u32.saturating_pow(trouble.failed_trials.min(8));
            trouble.next_trial = now + pause.min(LONGEST_PAUSE);
            trouble.failed_trials += 1;
        } else if !fault.is_certain() {
            return HealthChange::None;
        }
        trouble.fault = fault;
        if std::mem::replace(&mut trouble.is_failing, true) { HealthChange::None } else { HealthChange::Failing }
    }

    fn begin(&mut self, fault: Fault, now: Instant) -> HealthChange {
        let is_failing = fault.is_certain();
        let next_trial = if is_failing { now + FIRST_PAUSE } else { now };
        self.trouble = Some(Trouble { fault, since: now, is_failing, next_trial, failed_trials: 0 });
        if is_failing { HealthChange::Failing } else { HealthChange::None }
    }
}

#[cfg(test)]
mod tests {
    use domain::base::iana::Rcode;

    use super::*;

    #[test]
    fn a_slow_name_makes_an_upstream_suspect_only_until_it_answers_something() {
        let (mut health, now) = (UpstreamHealth::default(), Instant::now());
        assert!(!health.begin_trials());
        assert_eq!(health.hear(HealthEvent::Overdue, now), HealthChange::None);
        assert_eq!((health.begin_trials(), health.begin_trials()), (true, false), "one task is enough");
        assert_eq!(health.next_trial(), Some(now));
        assert_eq!(health.hear(HealthEvent::Answer, now), HealthChange::None, "nobody has to know");
        assert_eq!(health.trouble(), None);
        assert_eq!(health.next_trial(), None);
        health.hear(HealthEvent::Overdue, now);
        assert!(health.begin_trials(), "the last task has ended");
    }

    #[test]
    fn a_silent_upstream_fails_after_a_trial_and_is_tried_at_least_every_four_seconds() {
        let (mut health, mut now) = (UpstreamHealth::default(), Instant::now());
        let began = now;
        health.hear(HealthEvent::Overdue, now);
        let trial = HealthEvent::TrialFault(Fault::Silent);
        assert_eq!(health.hear(trial.clone(), now), HealthChange::Failing);
        for pause in [1, 2, 4, 4, 4].map(Duration::from_secs) {
            let next = health.next_trial().expect("it fails");
            assert_eq!(next, now + pause);
            now = next;
            assert_eq!(health.hear(trial.clone(), now), HealthChange::None);
        }
        assert_eq!(health.hear(HealthEvent::Answer, now), HealthChange::Recovered(now - began));
    }

    #[test]
    fn an_unusable_answer_can_be_about_the_name_but_a_refused_connection_cannot() {
        let (mut health, now) = (UpstreamHealth::default(), Instant::now());
        let failure = || HealthEvent::Fault(Fault::Unusable(Rcode::SERVFAIL));
        for _ in 0..3 {
            health.hear(failure(), now);
            health.hear(failure(), now);
            assert_eq!(health.trouble(), None);
            health.hear(HealthEvent::Answer, now);
        }
        for _ in 0..3 {
            assert_eq!(health.hear(failure(), now), HealthChange::None);
        }
        assert!(health.trouble().is_some_and(|trouble| !trouble.is_failing), "a trial decides");
        assert_eq!(health.hear(HealthEvent::Fault(Fault::Refused), now), HealthChange::Failing);
        assert_eq!(UpstreamHealth::default().hear(HealthEvent::Fault(Fault::Refused), now), HealthChange::Failing);
    }
}
