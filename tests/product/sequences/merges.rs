//! Law 2: after healing, all nodes agree, and no acknowledged change is lost silently. Law 6: a clean status hides nothing.

use std::time::Duration;

use serde_json::Value;

use super::changes::Change;
use super::facts::{Fact, Facts, POLICY, fact};
use super::listings::{CATALOG, items};
use super::model::{Lease, orphans, zone_file_records};
use super::run::Run;

/// How long jobs may take after a merge, for example to apply the edits of a restored zone.
const UPKEEP_TIME: Duration = Duration::from_secs(10);
pub(super) const REPAIR_TIME: Duration = Duration::from_secs(3);

/// Whether a fact ends with another one: a record with its zone, or a member with its group.
pub(super) fn depends_on(fact: &Fact, owner: &Fact) -> bool {
    let is_named = [&fact.scope, &fact.value].iter().any(|text| text.contains(&owner.scope));
    match owner.table {
        "zone" | "secondary" | "device" | "key" | "token" | "catalog" => is_named || fact.table == "property",
        "view" | "group" | "user" => is_named && owner.key.is_empty(),
        "record" => fact.table == "comment" && (&fact.scope, &fact.key) == (&owner.scope, &owner.key),
        "signed" => fact.table == "signed" && owner.key.is_empty(),
        "list" => is_named && owner.key == "source",
        _ => false,
    }
}

/// Whether `conflict list` has the zone, RRset or name of a fact.
pub(super) fn is_listed(conflicts: &Value, fact: &Fact) -> bool {
    let zone = match fact.table {
        "rule" if !fact.scope.is_empty() => format!("{}.group.", fact.scope),
        "property" if items(&conflicts["configuration"]).any(|it| it["name"] == CATALOG) => return true,
        "property" if items(&conflicts["zones"]).any(|it| it["origin"] == CATALOG) => return true,
        table if POLICY.contains(&table) => "rpz.".to_owned(),
        _ => fact.scope.clone(),
    };
    let name = if fact.scope.is_empty() { fact.key.split(' ').next().unwrap_or_default() } else { &fact.scope };
    items(&conflicts["zones"]).any(|it| it["origin"] == zone || zone.starts_with(it["origin"].as_str().unwrap_or("-")))
        || !name.is_empty()
            && items(&conflicts["configuration"]).any(|it| it.to_string().contains(name.trim_end_matches('.')))
}

impl Run {
    /// Checks a cluster whose nodes all run and reach each other.
    pub(super) fn check_whole_cluster(&mut self) {
        (0..3).for_each(|node| self.synchronise(node));
        if self.sequential > self.unmerged {
            // One member repairs the results of the merge, such as the rules of a renamed device.
            self.world.run_for(REPAIR_TIME);
        }
        if self.changes.iter().any(|it| it.has_aged) {
            // The steps have waited for the missing members.
            self.await_dnssec_steps();
        }
        let problems = self.world.clone().eventually(UPKEEP_TIME, || {
            self.states = [0, 1, 2].map(|node| self.listings.read(&self.nodes[node]));
            let problems = [self.differences(), self.losses(), self.displaced()].concat();
            if problems.is_empty() { Ok(()) } else { Err(problems) }
        });
        problems.err().into_iter().flatten().for_each(|(kind, detail)| self.violate(format!("law 2: {kind}"), detail));
        (self.unmerged, self.is_stale) = (self.changes.len(), false);
        for node in 0..3 {
            let responses = self.probes.ask(node, &self.nodes);
            self.check_answers(&responses, None);
        }
        self.check_status();
    }

    fn differences(&self) -> Vec<(String, String)> {
        let unequal = [1, 2].into_iter().flat_map(|node| self.states[0].0.symmetric_difference(&self.states[node].0));
        let mut all =
            Vec::from_iter(unequal.map(|it| (format!("the nodes list different {}s", it.table), format!("{it:?}"))));
        // An interrupted rotation can leave several keys. The first one encrypts.
        let keys = Vec::from_iter(self.nodes.iter().map(|node| node.cluster_key()));
        let first_keys = keys.iter().filter_map(|file| file.lines().find(|line| !line.starts_with('#')));
        if first_keys.into_iter().any(|key| keys.iter().any(|file| !file.contains(key))) {
            all.push(("a node lacks the cluster key of another".to_owned(), String::new()));
        }
        all
    }

    /// The changes since the last check that have lost their effect without a reason.
    fn losses(&self) -> Vec<(String, String)> {
        let (facts, mut losses) = (&self.states[0], Vec::new());
        if self.sequential <= self.unmerged {
            return losses;
        }
        let conflicts = self.nodes[0].get("/v1/conflicts");
        for (index, change) in self.changes.iter().enumerate().skip(self.unmerged) {
            let others =
                self.changes.iter().enumerate().filter(|(other, _)| *other != index && !change.seen.contains(other));
            // A request that was repeated at a node which had not seen it is still one change. So is the creation of an equal zone.
            let is_same = |other: &usize| {
                *other == index
                    || change.command.contains("request") && self.changes[*other].command == change.command
                    || change.added.has_any("zone")
                        && !change.seen.contains(other)
                        && self.changes[*other].added == change.added
            };
            let (later, concurrent): (Vec<_>, Vec<_>) =
                others.map(|(_, it)| it).partition(|it| it.seen.iter().any(is_same));
            let mut report = |what: &str, fact: &Fact| {
                if !is_listed(&conflicts, fact) {
                    let rivals = Vec::from_iter(concurrent.iter().map(|it| &it.command));
                    let detail = format!("{fact:?} of `{}`, concurrent with {rivals:?}", change.command);
                    losses.push((format!("{}: {what} {}", change.verb, fact.table), detail));
                }
            };
            // A restored zone also gets the edits that were concurrent with its removal.
            let has_deleted_it =
                |it: &Change| it.removed.has_any("zone") && it.removed.table("record").eq(change.added.table("record"));
            let is_redeployed = change.verb == "apply" && self.changes[..index].iter().any(has_deleted_it);
            let is_restore = (change.is_undo() || is_redeployed)
                && (["zone", "view", "catalog"].iter().any(|it| change.added.has_any(it))
                    || change.said.starts_with("rpz.: created"));
            let was_edited = |fact: &Fact| {
                let is_deletion = |it: &Change| {
                    it.removed.has("zone", &fact.scope)
                        || fact.table == "property" && it.removed.has_any("catalog")
                        || it.deletes_rpz()
                };
                let mut edits = self.changes.iter().filter(|it| !is_deletion(it));
                edits.any(|it| it.removed.0.iter().any(|other| other.has_key_of(fact)))
            };
            let mut lost = change.added.without(facts);
            lost.0.retain(|fact| !(is_restore && (fact.table == "ttl" || was_edited(fact))));
            lost.0.retain(|fact| !(change.has_aged && ["pause", "signed"].contains(&fact.table)));
            // An update or an undo in a view copies inherited records, which a concurrent one can delete or inherit again.
            let is_deleted_copy = |it: &&Fact| {
                let composed = Fact { table: "composed", ..(*it).clone() };
                let is_copy = change.verb == "nsupdate" && !change.intent.stated.0.contains(&composed)
                    || change.is_undo() && it.scope.contains('@') && !change.shown.0.contains(&composed);
                let deletes = |other: &&Change| {
                    other.intent.dropped.0.contains(&composed) || other.is_undo() && other.hidden.0.contains(&composed)
                };
                let is_inherited = (change.verb == "nsupdate" || change.is_undo()) && facts.0.contains(&composed);
                is_inherited || is_copy && concurrent.iter().any(deletes)
            };
            let former = self.former_facts(change);
            lost.0
                .iter()
                .filter(|it| !is_deleted_copy(it) && !may_be_lost(it, change, &former, &later, &concurrent))
                .for_each(|it| report("lost", it));
            let removed = change.removed.0.iter().chain(change.intent.dropped.table("composed"));
            // A dropped copy is made again for a concurrent update or deleting undo, or for a later update that races with another drop.
            let is_copied = |it: &Fact| {
                let in_base = Fact { scope: it.scope.split('@').take(1).collect(), ..it.clone() };
                let edits_copy =
                    |other: &&Change| updates_view(other) || other.is_undo() && other.hidden.has("composed", &it.scope);
                (change.is_undo() || updates_view(change))
                    && (concurrent.iter().any(edits_copy) || self.has_race_in_view_after(index))
                    && it.table == "record"
                    && in_base != *it
                    && (it.key.ends_with("HIDE") || facts.0.contains(&in_base))
            };
            // The rules and members of a device return to its address if a concurrent change has removed its name.
            let has_lost_name = change.added.has_any("device")
                && !facts.has_any("device")
                && concurrent.iter().any(|it| it.verb == "device remove");
            let is_explained = |it: &Fact| {
                has_lost_name && [&it.scope, &it.value].contains(&&Lease::MAC.to_owned())
                    || is_copied(it)
                    || may_return(it, &later, &concurrent)
                    || self.is_added_under_old_name(it, &concurrent)
            };
            let returned = removed.filter(|it| facts.0.contains(it) && !is_explained(it));
            returned.for_each(|it| report("returned", it));
            united(change, facts, &later, &concurrent).for_each(|it| report("two values of", it));
            left_behind(change, facts, &later, &concurrent).for_each(|it| report("a concurrent rename strands", it));
        }
        losses
    }

    /// The base's first records that a view lacks, although it has had only updates and undos, and no update has deleted them.
    fn displaced(&self) -> Vec<(String, String)> {
        let (facts, changes) = (&self.states[0], Vec::from_iter(self.restored_changes.iter().chain(&self.changes)));
        if changes.iter().any(|it| it.command.contains("vw") && !updates_view(it) && !it.is_undo()) {
            return Vec::new();
        }
        let is_touched = |base: &Fact| {
            let deletion = format!(" TXT {} ", base.value);
            let deletes = |it: &Change| it.command.contains(" remove ") && it.command.contains(&deletion);
            changes.iter().any(|it| it.added.0.contains(base) || it.removed.0.contains(base) || deletes(it))
        };
        let in_view = |base: &Fact| fact("composed", &format!("{}@vw0.", base.scope), &base.key, &base.value);
        let texts = facts.table("record").filter(|it| it.key.ends_with(" TXT") && !it.scope.contains('@'));
        let lost = texts.filter(|it| facts.has("view", "vw0") && !is_touched(it) && !facts.0.contains(&in_view(it)));
        lost.map(|it| ("a view lacks an inherited record".to_owned(), format!("{it:?}"))).collect()
    }

    /// Whether a later update in a view was concurrent with another one, or with an undo.
    fn has_race_in_view_after(&self, index: usize) -> bool {
        let later = || self.changes.iter().enumerate().skip(index + 1);
        later().filter(|(_, it)| updates_view(it)).any(|(one, update)| {
            let mut rivals = later().filter(|(other, it)| *other != one && (it.is_undo() || updates_view(it)));
            rivals.any(|(other, rival)| !rival.seen.contains(&one) && !update.seen.contains(&other))
        })
    }

    /// Whether a concurrent change has added a member or rule for a device, under the name that it had before a rename.
    fn is_added_under_old_name(&self, fact: &Fact, concurrent: &[&Change]) -> bool {
        let renames = self.changes.iter().filter_map(|it| {
            Some((&it.removed.table("device").next()?.scope, &it.added.table("device").next()?.scope))
        });
        let mut former = renames.map(|(old, new)| with_device_name(fact, new, old));
        former.any(|former| concurrent.iter().any(|it| it.added.0.contains(&former)))
    }

    /// The facts that a change has removed, also under the names that their device had before earlier renames.
    fn former_facts(&self, change: &Change) -> Facts {
        let mut former = change.removed.clone();
        let earlier = self.changes.iter().enumerate().rev().filter(|(index, _)| change.seen.contains(index));
        for (_, rename) in earlier {
            if rename.added.table("device").any(|device| former.0.contains(device)) {
                former.0.extend(rename.removed.0.iter().cloned());
            }
        }
        former
    }

    fn check_status(&mut self) {
        let mut orphans = orphans(&self.states[0]);
        // The rule still blocks the names below, so it only needs a warning.
        orphans.retain(|(problem, _)| *problem != "block of a local name");
        if !orphans.is_empty() {
            let is_reported = || if self.nodes[0].ctl(&["status", "--check"]).is_ok() { Err(()) } else { Ok(()) };
            if self.world.eventually(Duration::from_secs(3), is_reported).is_err() {
                orphans
                    .iter()
                    .for_each(|(problem, fact)| self.violate(format!("law 6: {problem}"), format!("{fact:?}")));
            }
        }
    }
}

fn updates_view(change: &Change) -> bool {
    change.verb == "nsupdate" && change.command.contains("--view")
}

fn with_device_name(of: &Fact, old: &str, new: &str) -> Fact {
    fact(of.table, &of.scope.replace(old, new), &of.key, &of.value.replace(old, new))
}

/// A later change has overwritten it, or a concurrent one has removed it or what it belongs to.
fn may_be_lost(fact: &Fact, change: &Change, former: &Facts, later: &[&Change], concurrent: &[&Change]) -> bool {
    let is_moved = |old: &Fact| former.0.contains(old) && (&old.key, &old.value) == (&fact.key, &fact.value);
    let removes_owner = |it: &&Change| {
        // The removal of a secondary zone leaves an adopted or new zone with its name.
        let is_spared = |owner: &Fact| owner.table == "secondary" && ["zone", "record"].contains(&fact.table);
        it.removed.0.iter().any(|owner| depends_on(fact, owner) && !is_spared(owner))
            || fact.table == "rule" && it.command.contains("remove rpz")
            || fact.scope.contains('@') && it.verb == "zone remove" && it.command.contains("--view")
    };
    let writes_key = |it: &&Change| it.removed.0.iter().chain(&it.added.0).any(|other| other.has_key_of(fact));
    let overwrites = |it: &&Change| it.removed.0.contains(fact) || it.intent.is_replacement && writes_key(it);
    // An update states a TTL also for a record that exists, and the listings lack that TTL.
    let updates_key =
        |it: &&Change| it.verb == "nsupdate" && it.intent.stated.0.iter().any(|other| other.has_key_of(fact));
    if fact.table == "ttl" && later.iter().chain(concurrent).any(|it| writes_key(it) || updates_key(it)) {
        return true;
    }
    // Records survive a removal that had not seen them. In the configuration, the removal wins.
    let removes = |it: &&Change| match fact.table {
        "record" => false,
        "access" => it.removed.0.contains(fact),
        // The device can have left the group under its old name.
        "member" => it.removed.within("member", &fact.scope).any(|old| {
            old == fact
                || former.0.contains(old) && [&change.added, &change.removed].iter().any(|it| it.has_any("device"))
        }),
        // The zone stays signed, as if that command had come second.
        "signed" if fact.key == "ending" && it.verb == "dnssec sign" => it.intent.stated.has("signed", &fact.scope),
        // A rename moves the rule, which can have been removed under the old name.
        "device-rule" => it.removed.table("device-rule").any(|other| other.has_key_of(fact) || is_moved(other)),
        _ => it.removed.0.iter().any(|other| other.has_key_of(fact)),
    };
    later.iter().any(overwrites) || later.iter().chain(concurrent).any(removes_owner) || concurrent.iter().any(removes)
}

/// Another change has added it again, or has restored what it belongs to.
fn may_return(fact: &Fact, later: &[&Change], concurrent: &[&Change]) -> bool {
    later.iter().chain(concurrent).any(|it| match fact.table {
        // An undo brings back only the records that it restores, and not those that it copies.
        "composed" if it.is_undo() && !later.iter().any(|it| it.has_effect()) => it.shown.0.contains(fact),
        "composed" => {
            it.verb != "nsupdate" && it.has_effect()
                || it.intent.stated.0.contains(fact)
                || it.verb != "nsupdate" && it.command.contains(" add ")
                || later.iter().any(|it| it.has_effect())
        }
        // A saved file without a marker declares all its records again.
        "record" if it.verb == "save" => {
            let words = Vec::from_iter(it.command.split(' '));
            it.added.0.contains(fact) || zone_file_records(words[2], words[1]).0.contains(fact)
        }
        // Every added record comes with the TTL of its RRset.
        "ttl" if it.added.0.iter().any(|other| other.has_key_of(fact)) => true,
        // Each side's rollover has added a key.
        "signed" if fact.key == "several new keys" && it.verb == "dnssec roll" => true,
        // An overlay that is restored without records adds no fact.
        "record" if fact.scope.contains('@') && it.verb == "undo" && !it.has_effect() => concurrent
            .iter()
            .any(|other| other.node == it.node && other.verb == "zone remove" && other.command.contains("--view")),
        _ => it
            .added
            .0
            .iter()
            .chain(&it.intent.stated.0)
            .any(|other| other == fact || depends_on(fact, other) && it.added.0.contains(other)),
    })
}

/// The members and rules that have not followed a device to its new name, if nothing else has happened to them.
fn left_behind<'c>(
    change: &'c Change,
    facts: &Facts,
    later: &[&Change],
    concurrent: &[&Change],
) -> impl Iterator<Item = &'c Fact> {
    let others = Vec::from_iter(later.iter().chain(concurrent).filter(|it| it.has_effect()));
    let names = match others[..] {
        [other] if later.is_empty() => other.command.strip_prefix("grapevine device set dev").map(|it| it.split_at(1)),
        _ => None,
    };
    let is_stranded = |it: &&Fact| {
        let Some((old, new)) = names.map(|(old, new)| (format!("dev{old}"), new.trim())) else { return false };
        let renamed = |new: &str| with_device_name(it, &old, new);
        // The concurrent change can have removed the new name, which leaves the address.
        let name = if facts.has("device", new) { new } else { Lease::MAC };
        // The change, or an earlier one on its side, can have given the old name back to the device.
        let is_given_back = change.added.has("device", &old) || !facts.has("device", new);
        let is_named_back = is_given_back && facts.has("device", &old) && facts.0.contains(*it);
        it.table != "device" && !is_named_back && renamed(name) != **it && !facts.0.contains(&renamed(name))
    };
    Vec::from_iter(change.added.0.iter().filter(is_stranded)).into_iter()
}

/// The values of concurrent replacements that stand beside those of this one.
fn united<'c>(
    change: &'c Change,
    facts: &'c Facts,
    later: &[&Change],
    concurrent: &[&'c Change],
) -> impl Iterator<Item = &'c Fact> {
    let is_replacement =
        |it: &Change| it.intent.is_replacement && it.command.starts_with("grapevine") && it.has_effect();
    // The comments that return with an RRset are no values of the command. Of the commands, only an undo writes comments.
    let has_written = |it: &Change, fact: &Fact| it.added.0.contains(fact) && (fact.table != "comment" || it.is_undo());
    let stands = |it: &Change, fact: &Fact| has_written(it, fact) && facts.0.contains(fact);
    // An undo that replaces nothing is an addition. Those conflict only if they exclude each other.
    let adds_again = |it: &Change, fact: &Fact| {
        it.is_undo() && it.added.0.contains(fact) && it.removed.0.is_empty() && !fact.key.ends_with("CNAME")
    };
    // The other side has deployed the value of this change, so the statements of both sides are equal.
    let agrees = |it: &Change, fact: &Fact| {
        let is_own = |stated: &Fact| stated.has_key_of(fact) && change.added.0.contains(stated);
        ["apply", "save"].contains(&it.verb.as_str()) && it.added.0.iter().any(is_own)
    };
    let is_settled = |fact: &Fact| {
        concurrent.iter().any(|it| adds_again(it, fact) || agrees(it, fact))
            || later.iter().any(|it| {
                it.intent.stated.0.iter().chain(&it.removed.0).chain(&it.added.0).any(|other| other.has_key_of(fact))
            })
    };
    let rivals = concurrent.iter().filter(|it| is_replacement(change) && is_replacement(it));
    let values = rivals.flat_map(|rival| rival.added.0.iter().filter(move |fact| stands(rival, fact)));
    let is_beside = |fact: &&Fact| {
        change
            .added
            .0
            .iter()
            .any(|own| own.has_key_of(fact) && own.table == fact.table && own != *fact && stands(change, own))
    };
    Vec::from_iter(values.filter(is_beside).filter(|fact| !is_settled(fact))).into_iter()
}
