//! Law 1: success means the whole effect, a refusal none, and a dry run predicts both.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use super::entrances::{Outcome, Verdict};
use super::facts::{Fact, Facts};
use super::listings::{items, text};
use super::model::{Prediction, absolute, orphans, zone_file_records};
use super::run::Run;
use super::step::{Action, node_index};

/// How long a job may take to complete a change, for example in a catalog zone.
const UPKEEP_TIME: Duration = Duration::from_secs(3);
/// The same for a DNSSEC step.
pub(super) const DNSSEC_JOB_TIME: Duration = Duration::from_secs(75);
/// How long the jobs of aliases and health checks may take to react to an edit.
const OBSERVER_DELAY: Duration = Duration::from_millis(300);

/// An action that was not refused.
#[derive(Clone)]
pub(super) struct Change {
    pub(super) node: usize,
    pub(super) command: String,
    pub(super) verb: String,
    /// The time of the action, in milliseconds since 1970.
    pub(super) time_ms: RangeInclusive<u64>,
    /// The earlier changes that its node had.
    pub(super) seen: BTreeSet<usize>,
    pub(super) added: Facts,
    pub(super) removed: Facts,
    /// The composed records that the clients of a view have gained.
    pub(super) shown: Facts,
    /// The composed records that they have lost.
    pub(super) hidden: Facts,
    pub(super) intent: Prediction,
    /// The output of the command.
    pub(super) said: String,
    /// True if it has ended a conflict of the configuration.
    pub(super) resolves_conflict: bool,
    /// True if its node crashed during the action.
    pub(super) has_crashed: bool,
    /// True once days have passed. Pauses end, and so does the signing of a zone that is to be unsigned.
    pub(super) has_aged: bool,
    /// The zone that it deployed, with the records of the deployment before.
    pub(super) deployed: Option<(String, Option<Facts>)>,
}

impl Change {
    pub(super) fn has_effect(&self) -> bool {
        !self.added.0.is_empty() || !self.removed.0.is_empty()
    }
}

/// The outcomes of which the laws allow one, and the name of the law.
pub(super) struct Expectation {
    pub(super) law: String,
    pub(super) predictions: Vec<Prediction>,
    /// The change that an undo reverts.
    pub(super) undoes: Option<usize>,
}

impl Run {
    /// Performs an action and checks its effect. That is observed at the `next` node that acts, if the two are connected.
    pub(super) fn act(&mut self, action: &Action<'_>, next: Option<usize>) {
        let node = action.node;
        // A rotation locks out a removed member, as it should, and the sequence would let that member return.
        let locks_out = action.verb() == "key rotate"
            && !self.is_whole()
            && self.changes.iter().any(|it| it.verb == "member remove");
        if !self.nodes[node].is_running() || locks_out {
            return;
        }
        if action.remark("setup").is_some() {
            self.perform(action, action.command);
            self.is_stale = true;
            return;
        }
        // The members of a catalog zone arrive between the steps.
        if self.is_stale || action.verb() == "zone adopt" {
            self.observe_sides();
        }
        // The property of a missing zone lasts until the next run of a job, which the model cannot predict.
        if action.remark("like property").is_some() && !self.states[node].has("zone", "z0.example.") {
            return;
        }
        if let Some(caller) = action.command.strip_prefix("crawl ") {
            return self.crawl(node, caller);
        }
        let Some((command, target)) = self.fill_in_variables(action) else { return };
        let (before, began_ms) = (self.states[node].clone(), self.world.unix_time().as_millis() as u64);
        let expectation = self.expectation(action, &command, target);
        let (conflicts, with_kept_edits) = (self.conflict_count(node), self.zones_with_kept_edits(node));
        let (outcome, has_fault) = self.perform_with_remarks(action, &command);
        let time_ms = began_ms..=self.world.unix_time().as_millis() as u64 + 1;

        let side = self.side(node);
        let peer = side.iter().rfind(|other| **other != node).filter(|_| outcome.is_everywhere && !has_fault);
        let early = Vec::from_iter([&node].into_iter().chain(peer).map(|it| self.probes.ask(*it, &self.nodes)));
        self.check_credentials(action, &outcome, has_fault);
        self.synchronise(node);
        let observer = next.filter(|next| side.contains(next)).unwrap_or(node);
        let (mut after, is_predicted) = self.check_effect(observer, action, &expectation, &outcome, has_fault);
        self.note_state(node, &after);
        // The responses of the PowerDNS API have no place for a warning, and a saved file gets no response.
        // A warning about later deployments excuses nothing.
        let unrelated = "records that were added by hand";
        let said = outcome.said.replace(&format!("warning: {unrelated}"), "");
        let has_warned = said.contains("warning");
        if outcome.verdict == Verdict::Done && !has_warned && !command.contains(" /api/") && action.verb() != "save" {
            self.check_new_orphans(&expectation.law, &before, &after);
        }
        self.check_permission(action, &outcome, &before, &after);
        if is_predicted && !with_kept_edits.iter().any(|it| after.without(&before).has("zone", it)) {
            early.iter().for_each(|responses| self.check_answers(responses, Some((&expectation.law, &before))));
        }
        let has_created = outcome.said.contains("created") || after.without(&before).has_any("zone");
        if self.is_completed_by_job(action, &outcome, has_created) {
            self.world.run_for(UPKEEP_TIME);
            after = self.listings.read(&self.nodes[node]);
            self.note_state(node, &after);
        }
        // For `--expect`, an observation that is concurrent with the next edit would count as an edit too.
        if self.expects_serials && before != after && before.0.union(&after.0).any(Fact::is_observed) {
            self.world.run_for(OBSERVER_DELAY);
        }

        if outcome.verdict != Verdict::Refused || after.without(&before) != before.without(&after) {
            let (added, removed, seen) = (after.without(&before), before.without(&after), self.seen[node].clone());
            let deployed = self.note_deployment(action, &outcome, expectation.undoes);
            let mut intent = expectation.predictions.into_iter().next().unwrap_or_default();
            if outcome.verdict == Verdict::Unknown {
                intent.dropped.0.retain(|it| !after.0.contains(it));
            }
            let has_aged = self.restores_overdue_end(&added);
            side.iter().for_each(|other| self.seen[*other].extend([self.changes.len()]));
            self.changes.push(Change {
                node,
                command,
                verb: action.verb(),
                time_ms,
                seen,
                added,
                removed,
                shown: after.composed_without(&before),
                hidden: before.composed_without(&after),
                intent,
                said: outcome.said,
                resolves_conflict: conflicts > 0 && self.conflict_count(node) < conflicts,
                has_crashed: action.remark("with a crash").is_some(),
                has_aged,
                deployed,
            });
            self.has_diverged |= !self.is_whole();
            if !self.is_whole() || !is_predicted {
                self.sequential = self.changes.len();
            }
            if has_aged {
                self.await_dnssec_steps();
                self.is_stale = true;
            }
        }
    }

    /// Whether a change has restored a zone whose signing was to end while it was deleted.
    fn restores_overdue_end(&self, added: &Facts) -> bool {
        let mut ends = added.table("signed").filter(|it| it.key == "ending" && added.has("zone", &it.scope));
        ends.any(|end| self.changes.iter().any(|it| it.has_aged && it.added.0.contains(end)))
    }

    fn conflict_count(&self, node: usize) -> usize {
        if self.has_diverged { items(&self.nodes[node].get("/v1/conflicts")["configuration"]).count() } else { 0 }
    }

    /// The deleted zones with edits that wait for a restore. They can follow it at once.
    fn zones_with_kept_edits(&self, node: usize) -> Vec<String> {
        let conflicts = if self.has_diverged { self.nodes[node].get("/v1/conflicts") } else { Default::default() };
        let waiting = items(&conflicts["configuration"]).filter(|it| text(&it["why"]).contains("applies them"));
        waiting.map(|it| text(&it["name"]).to_owned()).collect()
    }

    /// Whether a job adds to the effect of an action after the action has returned.
    fn is_completed_by_job(&self, action: &Action<'_>, outcome: &Outcome, has_created: bool) -> bool {
        let verb = action.verb();
        let has_removed_property = || self.changes.iter().any(|it| it.removed.has_any("property"));
        match &verb[..] {
            // A save that was held while the zone was a secondary zone.
            "zone adopt" => self.changes.iter().any(|it| it.verb == "edit" && it.said.contains("zone adopt")),
            "zone catalog" => self.has_diverged,
            // Soon after a merge, the references that were concurrent with a rename also follow its redo.
            _ if self.has_diverged && verb.contains("undo") && outcome.said.contains("there is no device") => true,
            _ if !has_created => false,
            // The edits that were concurrent with the zone's removal.
            _ if self.has_diverged && ["undo", "apply", "import"].iter().any(|it| verb.contains(it)) => true,
            // A new machine lacks the history with the catalog properties.
            _ if self.replaced_at[action.node] > 0 && has_removed_property() => true,
            // The catalog properties of a redeployed zone. An undo must restore them itself.
            _ => (verb.ends_with("apply") || verb.ends_with("save")) && has_removed_property(),
        }
    }

    fn expectation(&mut self, action: &Action<'_>, command: &str, target: Option<usize>) -> Expectation {
        let (meaning, mut prediction) = (action.meaning(), Prediction::of(&self.states[action.node]));
        if let Some(expectation) = self.expect_undo(action, command, target).or_else(|| self.expect_retry(action)) {
            return expectation;
        }
        for words in &meaning {
            if let ["apply", origin, file] = words.plain[..]
                && let Some(declared) = self.declared.get(&absolute(origin))
            {
                let omitted = declared.without(&zone_file_records(file, origin));
                prediction.drop_all(|fact| omitted.0.contains(fact));
            }
            prediction.apply(words);
        }
        // A shadowed record excludes additions at its name, and a removal can uncover it.
        if self.has_diverged && self.changes.iter().chain(&self.restored_changes).any(|it| it.command.contains("CNAME"))
        {
            let names_app = meaning.iter().flat_map(|it| &it.plain).any(|it| it.split('.').next() == Some("app"));
            let conflicts = self.nodes[action.node].get("/v1/conflicts");
            for zone in items(&conflicts["zones"]).filter(|it| it["shadowed"][0].is_object() && names_app) {
                prediction.leave_open(&["record"], text(&zone["origin"]));
                prediction.must_succeed = false;
            }
        }
        // The edit of a held file can also apply the saves before it.
        if let ["edit", origin, ..] = meaning[0].plain[..]
            && items(&self.nodes[action.node].get("/v1/status")["held"]).any(|it| it["origin"] == absolute(origin))
        {
            prediction.leave_open(&["record"], &absolute(origin));
        }
        if let ["apply", origin, _] = meaning[0].plain[..]
            && self.zones_with_kept_edits(action.node).contains(&absolute(origin))
            && self.changes.iter().any(|it| it.removed.table("record").eq(prediction.stated.table("record")))
        {
            let edits = self.changes.iter().filter(|it| !it.removed.has_any("zone"));
            edits.for_each(|edit| prediction.stated = prediction.stated.without(&edit.removed));
        }
        if action.verb() == "device set" && self.may_lack_devices() {
            prediction.leave_open(&["member"], "");
        }
        // Signing resumes with the keys that concurrent rollovers had left before it was to end.
        if action.verb() == "dnssec sign" && self.has_diverged {
            let ending = self.states[action.node].table("signed").filter(|it| it.key == "ending");
            ending.for_each(|it| prediction.leave_open(&["signed"], &it.scope));
        }
        // A new zone does not inherit a transfer rule that was concurrent with a deletion.
        let has_rule = self.changes.iter().any(|it| it.command.contains("ALLOW-AXFR-FROM"));
        let created = prediction.stated.without(&self.states[action.node]);
        if self.has_diverged && has_rule && (created.has_any("zone") || created.has_any("secondary")) {
            prediction.leave_open(&["access"], "");
        }
        // Only an administrator's deletion of a zone removes its access rules.
        if action.verb().ends_with("zone remove") && action.token.is_some_and(|name| name != "admin") {
            prediction.keep("access");
        }
        // After concurrent edits, nodes can have reached a serial in different ways.
        prediction.must_succeed &=
            action.remark("like").is_none() && !(self.has_diverged && command.contains("--expect"));
        prediction.leave_open(&["ttl"], "");
        let law = format!("law 1: {}", action.verb());
        Expectation { law, predictions: vec![prediction], undoes: None }
    }

    /// Returns the outcome, and whether a fault has struck meanwhile. Such faults need a whole cluster.
    fn perform_with_remarks(&mut self, action: &Action<'_>, command: &str) -> (Outcome, bool) {
        let node = self.nodes[action.node].clone();
        let law = format!("law 1: {}", action.verb());
        let full = action.remark("with a full disk on").filter(|_| self.is_whole()).map(node_index);
        let crash = action.remark("with a crash after").filter(|_| self.is_whole());
        let dry_run = action.remark("after a dry run").map(|_| {
            let (history, outcome) =
                (self.newest_entry(action.node), self.perform(action, &format!("{command} --dry-run")));
            if self.newest_entry(action.node) != history {
                self.violate(format!("{law}: a dry run has an effect"), outcome.said.clone());
            }
            outcome
        });
        full.iter().for_each(|full| self.nodes[*full].set_disk_full(true));
        let delay = crash.map(|time| Duration::from_millis(time.trim_end_matches(" ms").parse().expect("a time")));
        delay.iter().for_each(|delay| node.kill_after(*delay));
        let outcome = self.perform(action, command);
        full.iter().for_each(|full| self.nodes[*full].set_disk_full(false));
        if let Some(delay) = delay {
            self.world.run_for(delay);
            node.kill();
            node.start();
        }
        if full.is_some() || crash.is_some() {
            (0..3).for_each(|node| self.synchronise(node));
        }
        match dry_run {
            // A dry run has the reasons for a confirmation as warnings.
            Some(dry) if dry.verdict == Verdict::Done && outcome.asks_about(&dry.warnings()) => {}
            Some(dry) if dry.verdict != outcome.verdict => {
                self.violate(format!("{law}: a dry run has another result"), format!("{dry:?}, then {outcome:?}"))
            }
            Some(dry) if dry.warnings().len() != outcome.warnings().len() => {
                self.violate(format!("{law}: a dry run has other warnings"), format!("{dry:?}, then {outcome:?}"))
            }
            _ => {}
        }
        (outcome, full.is_some() || crash.is_some())
    }

    /// Returns the facts after an action, and whether they are as predicted.
    fn check_effect(
        &mut self,
        observer: usize,
        action: &Action<'_>,
        Expectation { law: expected_law, predictions, .. }: &Expectation,
        outcome: &Outcome,
        has_fault: bool,
    ) -> (Facts, bool) {
        let unchanged = [Prediction::of(&self.states[observer])];
        let (allowed, law) = match outcome.verdict {
            Verdict::Done if predictions.is_empty() => {
                self.violate(format!("{expected_law}: not refused"), outcome.said.clone());
                return (self.listings.read(&self.nodes[observer]), false);
            }
            Verdict::Done => (predictions.clone(), expected_law.clone()),
            Verdict::Refused => (unchanged.to_vec(), format!("law 1: refused {}", action.verb())),
            Verdict::Unknown => {
                ([&predictions[..], &unchanged].concat(), format!("law 1: interrupted {}", action.verb()))
            }
        };
        let is_file = action.command.contains(".zone") || action.command.starts_with("edit");
        if outcome.verdict == Verdict::Unknown && !has_fault && !is_file {
            self.violate(format!("law 1: {}: no response", action.verb()), outcome.said.clone());
        }
        let must_succeed =
            predictions.first().is_some_and(|it| it.must_succeed) && action.token.is_none() && !has_fault;
        if outcome.verdict == Verdict::Refused && must_succeed {
            let reason =
                if outcome.said.contains("grapevine change list") { "for its history" } else { "without a reason" };
            self.violate(format!("{expected_law}: refused {reason}"), outcome.said.clone());
        }
        let checked = self.world.clone().eventually(UPKEEP_TIME, || {
            let facts = self.listings.read(&self.nodes[observer]);
            match allowed.iter().map(|it| it.errors(&facts)).min_by_key(Vec::len).filter(|errors| !errors.is_empty()) {
                None => Ok((facts, true)),
                Some(errors) => Err((facts, errors)),
            }
        });
        checked.unwrap_or_else(|(facts, errors)| {
            let kinds = BTreeSet::from_iter(errors.iter().map(|(how, fact)| format!("{how} {}", fact.table)));
            self.violate(
                format!("{law}: {}", Vec::from_iter(kinds).join(", ")),
                format!("{errors:?} after {:?}", outcome.said),
            );
            (facts, false)
        })
    }

    /// A success without a warning leaves nothing without effect that had one, and adds nothing without effect.
    fn check_new_orphans(&mut self, law: &str, before: &Facts, after: &Facts) {
        // A secondary zone hides routes and local names before its adoption too.
        let mut adopted = before.clone();
        adopted.0.retain(|it| it.table != "secondary");
        before
            .table("secondary")
            .filter(|it| it.scope != "feed.example.")
            .for_each(|it| adopted.put("zone", &it.scope, "", ""));
        let known = &orphans(before) | &orphans(&adopted);
        for (problem, fact) in
            orphans(after).into_iter().filter(|new| known.iter().all(|it| it.0 != new.0 && it.1 != new.1))
        {
            self.violate(format!("{law}: no warning: {problem}"), format!("{fact:?}"));
        }
    }

    /// Follows the declared records. Whatever else replaces a zone makes them unknown.
    fn note_deployment(
        &mut self,
        action: &Action<'_>,
        outcome: &Outcome,
        undoes: Option<usize>,
    ) -> Option<(String, Option<Facts>)> {
        let is_sure = outcome.verdict == Verdict::Done && self.is_whole();
        match (&action.meaning()[0].plain[..], undoes.and_then(|index| self.changes[index].deployed.clone())) {
            (["apply", origin, file], _) if is_sure => {
                Some((absolute(origin), self.declared.insert(absolute(origin), zone_file_records(file, origin))))
            }
            (_, Some((origin, Some(earlier))))
                if is_sure
                    && undoes == Some(self.changes.len() - 1)
                    && !outcome.said.contains("differs from its last") =>
            {
                Some((origin.clone(), self.declared.insert(origin, earlier)))
            }
            (["apply" | "save" | "undo" | "zone", ..], _) => {
                self.declared.clear();
                None
            }
            _ => None,
        }
    }
}
