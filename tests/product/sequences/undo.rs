//! Law 3: an undo restores everything or changes nothing, and a retried request has no further effect.

use serde_json::Value;

use super::changes::{Change, Expectation};
use super::facts::{Fact, OF_ZONE, POLICY};
use super::listings::{items, text};
use super::merges::{depends_on, is_listed};
use super::model::Prediction;
use super::run::Run;
use super::step::Action;

/// The kinds of changes whose undo the manual refuses, at least sometimes.
const IRREVERSIBLE: &str =
    "dnssec, zone mirror, zone adopt, zone set, zone incarnation, key rotate, member remove, save";
/// All tables that an undo can change.
const OTHER_TABLES: &[&str] = &["view", "local", "domain", "setting", "key", "access", "token", "user"];

impl Change {
    pub(super) fn is_undo(&self) -> bool {
        self.verb.contains("undo") || self.verb.contains("rollback")
    }

    /// The zone `rpz` is in no listing.
    pub(super) fn deletes_rpz(&self) -> bool {
        self.command.contains("remove rpz") || self.said.starts_with("zone rpz. deleted")
    }

    fn is_reversible(&self) -> bool {
        let is_named = IRREVERSIBLE.split(", ").any(|verb| self.verb.starts_with(verb));
        let is_signing =
            self.added.has_any("signed") || self.removed.has_any("signed") && !self.removed.has_any("zone");
        !is_named && !is_signing && !self.added.has_any("secondary")
    }

    fn touches(&self, fact: &Fact) -> bool {
        let mut named = [&self.added, &self.removed, &self.intent.stated].into_iter().flat_map(|facts| &facts.0);
        named.any(|it| it.has_key_of(fact)) || self.removed.0.iter().any(|owner| depends_on(fact, owner))
    }
}

impl Run {
    /// A node's history, the newest entry first.
    fn history(&self, node: usize, limit: usize) -> Vec<Value> {
        items(&self.nodes[node].get(&format!("/v1/changes?limit={limit}"))).cloned().collect()
    }

    /// The entries in it that users made.
    fn entries(&self, node: usize, limit: usize) -> Vec<Value> {
        let entries = self.history(node, limit).into_iter();
        entries.filter(|it| !["", "system", "transfer"].contains(&text(&it["via"]))).collect()
    }

    pub(super) fn newest_entry(&self, node: usize) -> Option<u64> {
        self.entries(node, 10).first().and_then(|entry| entry["number"].as_u64())
    }

    /// Replaces `$ID`, `$SET`, `$ZONE` and `$SERIAL` by the values of the change that the remark "of
    /// change -N" selects. Returns that change too. `None` if there is none.
    pub(super) fn fill_in_variables(&mut self, action: &Action<'_>) -> Option<(String, Option<usize>)> {
        if action.command.contains("$INCARNATION") {
            let conflicts = self.nodes[action.node].get("/v1/conflicts");
            let (zone, other) =
                items(&conflicts["zones"]).find_map(|it| Some((&it["origin"], it["others"].get(0)?)))?;
            let command =
                action.command.replace("$ZONE", text(zone)).replace("$INCARNATION", text(&other["incarnation"]));
            return Some((command, None));
        }
        if action.command.contains("$WRITTEN") {
            // Each node logs concurrent edits in its own order, so only its last one has the current serial.
            let is_edit = |it: &Value| it["origin"] == "z0.example." && it["made_ms"].is_u64() && it["serial"].is_u64();
            let edits =
                self.side(action.node).into_iter().filter_map(|node| self.history(node, 100).into_iter().find(is_edit));
            let has_observed = self.changes.iter().flat_map(|it| &it.added.0).any(Fact::is_observed);
            // A signing step can be concurrent with an observation, which then counts as a later edit that no log lists.
            let newest =
                edits.max_by_key(|it| it["made_ms"].as_u64()).filter(|it| it["via"] != "system" || !has_observed)?;
            return Some((action.command.replace("$WRITTEN", &newest["serial"].to_string()), None));
        }
        let Some(age) = action.remark("of change -") else { return Some((action.command.to_owned(), None)) };
        let mut known = self.seen[action.node].iter().rev().filter(|index| self.changes[**index].has_effect());
        let index = *known.nth(age.parse::<usize>().expect("a number") - 1)?;
        let change = &self.changes[index];
        let next_ms = self.changes.get(index + 1).map_or(u64::MAX, |next| *next.time_ms.start());
        let is_of_change =
            |it: &Value| it["made_ms"].as_u64().is_some_and(|ms| change.time_ms.contains(&ms) && ms < next_ms);
        let sources = [action.node, change.node].into_iter().filter(|node| self.nodes[*node].is_running());
        let Some(entry) = sources.flat_map(|node| self.entries(node, 100)).find(is_of_change) else {
            if index >= self.sequential && self.is_whole() && change.is_reversible() {
                self.violate(format!("law 3: {} is not in the history", change.verb), change.command.clone());
            }
            return None;
        };
        let mut command = action.command.to_owned();
        for (variable, field) in [("$ID", "id"), ("$SET", "set"), ("$ZONE", "origin"), ("$SERIAL", "serial")] {
            if command.contains(variable) && entry[field].is_null() {
                return None;
            }
            command = command.replace(variable, entry[field].to_string().trim_matches('"'));
        }
        Some((command, Some(index)))
    }

    /// The effects of an undo, if the action is one. After concurrent changes, the model does not predict them.
    pub(super) fn expect_undo(&self, action: &Action<'_>, command: &str, target: Option<usize>) -> Option<Expectation> {
        let (verb, mut any) = (action.verb(), Prediction::of(&self.states[action.node]));
        if !["undo", "curl undo", "zone undo"].contains(&verb.as_str()) {
            return None;
        }
        [OF_ZONE, POLICY, OTHER_TABLES].iter().for_each(|tables| any.leave_open(tables, ""));
        let newest = self.changes.iter().rposition(Change::has_effect);
        let Some(index) = target.or(newest).filter(|it| *it >= self.sequential && self.is_whole()) else {
            return Some(Expectation { law: format!("law 3: {verb}"), predictions: vec![any], undoes: None });
        };
        let (change, later) = (&self.changes[index], &self.changes[index + 1..]);
        let kind = if change.removed.has("zone", "p0.example.") { " of a pre-signed zone" } else { "" };
        let law = format!("law 3: {verb} of {}{kind}", change.verb);
        let is_reverted = |fact: &Fact| later.iter().any(|it| it.removed.0.contains(fact));
        if verb == "zone undo" {
            // It reverts what remains of the edit.
            let is_part = |it: &Fact| {
                it.table == "member" || it.table == "record" && command.contains(&format!(" {} ", it.scope))
            };
            let is_restated = |fact: &Fact| later.iter().any(|it| it.intent.stated.0.contains(fact) || it.is_undo());
            let is_addition = change.removed.0.is_empty() && change.added.0.iter().all(is_part);
            // A view's copy of an RRset stays after a later change of it, which the inherited records would revert.
            let is_changed_copy = |fact: &Fact| {
                let is_in_copy = |it: &Fact| it.scope == fact.scope && may_be_copied_together(&it.key, &fact.key);
                fact.scope.contains('@')
                    && (change.is_undo() || change.verb == "nsupdate")
                    && later.iter().any(|it| it.added.table("record").chain(it.removed.table("record")).any(is_in_copy))
            };
            let stays = |fact: &Fact| is_reverted(fact) || is_restated(fact) || is_changed_copy(fact);
            any.drop_all(|it| is_addition && change.added.0.contains(it) && !stays(it));
            return Some(Expectation { law, predictions: vec![any], undoes: None });
        }
        let records = || change.added.table("record");
        let is_creation = change.added.has_any("zone") || !self.restored_overlays(index).is_empty();
        if !is_creation && records().any(is_reverted) && !later.iter().any(|it| it.is_undo()) {
            return Some(Expectation {
                law: format!("law 3: {verb} of a reverted change"),
                predictions: Vec::new(),
                undoes: None,
            });
        }
        let mut predictions = vec![self.inverse(action.node, index)];
        if target.is_none() && !later.is_empty() {
            // The newest change may be one that no listing shows.
            predictions.push(Prediction::of(&self.states[action.node]));
        }
        let lacks_base =
            |it: &Fact| it.scope.split_once('@').is_some_and(|(base, _)| !self.states[action.node].has("zone", base));
        // The records and local names of a concurrent change can have outlasted an earlier removal of the view.
        let is_used_view = |it: &Fact| {
            let facts = &self.states[action.node];
            it.table == "view"
                && (facts.table("record").any(|record| record.scope.ends_with(&format!("@{}.", it.scope)))
                    || facts
                        .without(&change.added)
                        .0
                        .iter()
                        .any(|name| ["local", "domain"].contains(&name.table) && name.scope == it.scope))
        };
        // A rule can be older than the name of its device.
        let is_used_device = |it: &Fact| {
            self.states[action.node].within("device-rule", &it.scope).any(|rule| !change.added.0.contains(rule))
        };
        // Only a merge can leave a local name with a CNAME beside another record.
        let local = Vec::from_iter(
            self.states[action.node]
                .table("local")
                .filter(|it| !change.added.0.contains(it))
                .chain(change.removed.table("local")),
        );
        let excludes = |cname: &&Fact| {
            let Some(name) = cname.key.strip_suffix("CNAME") else { return false };
            local.iter().any(|it| it != cname && it.scope == cname.scope && it.key.starts_with(name))
        };
        let restores_conflict = change.removed.has_any("local") && local.iter().any(excludes);
        // The undo would give a scope back to both passwords of a user.
        let has_conflict = |user: &Fact| is_listed(&self.nodes[action.node].get("/v1/conflicts"), user);
        let has_two_passwords = self.has_diverged && change.removed.table("user").any(has_conflict);
        // Only its author can send the creation of a zone, and a crash can precede the entry in that node's history.
        let may_lack_entry = change.has_crashed && change.added.has_any("zone");
        predictions[0].must_succeed = verb == "undo"
            && !may_lack_entry
            && !has_two_passwords
            && !restores_conflict
            && !change.resolves_conflict
            && !change.added.table("device").any(is_used_device)
            && !change.added.0.iter().any(is_used_view)
            && later.is_empty()
            && change.is_reversible()
            && !change.removed.0.iter().any(lacks_base);
        Some(Expectation { law, predictions, undoes: Some(index) })
    }

    /// Whether an undo has warned that a group refers to a missing device. The listings lack such members.
    pub(super) fn may_lack_devices(&self) -> bool {
        self.changes.iter().chain(&self.restored_changes).any(|it| it.said.contains("there is no device"))
    }

    /// The overlays whose deletion a change has undone, once for each record.
    fn restored_overlays(&self, index: usize) -> Vec<&str> {
        let change = &self.changes[index];
        let was_deleted = |record: &&Fact| {
            let mut deletions =
                self.changes[..index].iter().filter(|it| ["view remove", "zone remove"].contains(&&*it.verb));
            deletions.any(|it| it.removed.0.contains(record))
        };
        let records = change.added.table("record").filter(|it| change.is_undo() && it.scope.contains('@'));
        records.filter(was_deleted).map(|it| it.scope.as_str()).collect()
    }

    fn inverse(&self, node: usize, index: usize) -> Prediction {
        let (change, later) = (&self.changes[index], &self.changes[index + 1..]);
        let mut inverse = Prediction::of(&self.states[node]);
        let created = change.added.table("zone").filter(|zone| self.states[node].0.contains(zone));
        created.for_each(|zone| inverse.remove_zone(&zone.scope));
        for overlay in self.restored_overlays(index).into_iter().filter(|_| !later.is_empty()) {
            inverse.leave_open(&["record"], overlay);
        }
        // An empty overlay that has returned with its view adds no fact. A confirmed undo deletes it with its later records.
        for view in change.added.table("view").filter(|_| change.is_undo() && !later.is_empty()) {
            let overlays =
                self.states[node].table("record").filter(|it| it.scope.ends_with(&format!("@{}.", view.scope)));
            let was_restored = |it: &&Fact| change.said.contains(&format!("zone {} deleted", it.scope));
            overlays.filter(was_restored).for_each(|it| inverse.leave_open(&["record"], &it.scope));
        }
        // The listings lack the properties of a missing zone, and the members that name a missing device.
        if change.added.has_any("catalog") || change.removed.has_any("zone") && !later.is_empty() {
            inverse.leave_open(&["property"], "");
        }
        if ["device", "group"].iter().any(|it| change.removed.has_any(it)) && self.may_lack_devices() {
            inverse.leave_open(&["member"], "");
        }
        // Of two TSIG keys with one name, the listings lack the one that has lost.
        if change.resolves_conflict && change.said.contains("key ") {
            inverse.leave_open(&["key"], "");
        }
        let is_removed_group = |it: &Fact| change.added.within("group", &it.scope).any(|group| group.key.is_empty());
        self.states[node]
            .table("pause")
            .filter(|it| is_removed_group(it))
            .for_each(|it| inverse.leave_open(&["pause"], &it.scope));
        let is_undone_deletion = |it: &Change| it.deletes_rpz() && it.removed == change.added;
        let restores_rpz = change.is_undo() && self.changes[..index].iter().any(is_undone_deletion);
        // The undo of a restore deletes the group's zone again, after a confirmation if it has later rules.
        // If a rule is older than the restore, the zone was not restored with the group, and stays.
        // If the group is gone again, only its zone remains to be undone, and no listing shows whether an empty one was restored.
        let is_unknown =
            |it: &&Fact| !self.states[node].has("group", &it.scope) && !change.added.has("rule", &it.scope);
        let (unknown, rules): (Vec<_>, Vec<_>) =
            self.states[node].table("rule").filter(|it| is_removed_group(it)).partition(is_unknown);
        unknown.iter().filter(|_| change.is_undo()).for_each(|it| inverse.leave_open(&["rule"], &it.scope));
        let is_older = |rule: &&Fact| self.changes[index..].iter().all(|it| !it.added.0.contains(rule));
        inverse.drop_all(|it| change.is_undo() && !restores_rpz && rules.contains(&it) && !rules.iter().any(is_older));
        // The zone `rpz` is in no listing. Its deletion takes all rules with it.
        if restores_rpz && !later.is_empty() {
            inverse.leave_open(POLICY, "");
        }
        // No listing shows the undo of a property while its zone is missing.
        let may_hide = |it: &Change, fact: &Fact| fact.table == "property" && it.is_undo() && !it.has_effect();
        let is_untouched = |fact: &Fact| !later.iter().any(|it| it.touches(fact) || may_hide(it, fact));
        inverse.drop_all(|fact| change.added.0.contains(fact) && is_untouched(fact));
        change.removed.0.iter().filter(|fact| is_untouched(fact)).for_each(|fact| inverse.state(fact.clone()));
        // A secondary zone that has lost against a primary zone is removed by a change of its own.
        inverse.drop_all(|it| it.table == "secondary" && change.removed.has("zone", &it.scope));
        for fact in change.added.0.iter().chain(&change.removed.0).filter(|fact| !is_untouched(fact)) {
            inverse.leave_open(&[fact.table], &fact.scope);
            if fact.table == "record" {
                // A TTL ends with the last record of its RRset.
                inverse.leave_open(&["ttl"], &fact.scope);
            }
        }
        inverse
    }

    /// No effect, if the node knows the action's request ID, and the zone is still the same.
    pub(super) fn expect_retry(&self, action: &Action<'_>) -> Option<Expectation> {
        let is_same = |index: &&usize| self.changes[**index].command == action.command;
        let mut prediction = Prediction::of(&self.states[action.node]);
        // The zone `rpz` is in no listing.
        let replaces_zones = |it: &Change| {
            ["zone", "view"].iter().any(|table| it.added.has_any(table) || it.removed.has_any(table))
                || it.command.contains("remove rpz") && it.has_effect()
        };
        let restored = self.restored_changes.iter().position(|it| it.command == action.command);
        if let Some(first) = restored.filter(|_| action.command.contains("request")) {
            let since = &self.restored_changes[first..];
            if !since[0].has_effect() || since.iter().chain(&self.changes).any(replaces_zones) {
                [OF_ZONE, POLICY, OTHER_TABLES].iter().for_each(|tables| prediction.leave_open(tables, ""));
            }
            let law = format!("law 3: retry after a restore of {}", action.verb());
            return Some(Expectation { law, predictions: vec![prediction], undoes: None });
        }
        let first = *self.seen[action.node].iter().find(is_same).filter(|_| action.command.contains("request"))?;
        let place = if first < self.replaced_at[action.node] { " at a new machine" } else { "" };
        if !self.changes[first].has_effect() || self.changes[first..].iter().any(replaces_zones) {
            [OF_ZONE, POLICY, OTHER_TABLES].iter().for_each(|tables| prediction.leave_open(tables, ""));
        }
        Some(Expectation {
            law: format!("law 3: retry{place} of {}", action.verb()),
            predictions: vec![prediction],
            undoes: None,
        })
    }
}

/// Whether a view copies two RRsets, each given as `NAME TYPE`, as one. A HIDE record can belong to any copy at its name.
fn may_be_copied_together(first: &str, second: &str) -> bool {
    let [(name, rtype), (other_name, other_type)] = [first, second].map(|key| key.split_once(' ').unwrap_or((key, "")));
    let is_address = |rtype| ["A", "AAAA", "ALIAS", "HTTPS", "CHECK"].contains(&rtype);
    let types = [rtype, other_type];
    name == other_name && (rtype == other_type || types.contains(&"HIDE") || types.into_iter().all(is_address))
}
