//! Sends the requests of a plan. Its zones are independent, so one that the cluster refuses does not end the import.

use std::collections::HashSet;
use std::path::Path;

use grapevine_configuration::access::AccessRule;
use grapevine_control::cli::{CommandFailure, Exit, ask, print, warn};
use grapevine_control::client::ControlClient;
use grapevine_dns::text::plural;
use grapevine_dns::zone::Name;
use grapevine_features::access::{ADD_TSIG_KEYS, AddKeys, SharedKey};
use grapevine_features::dnssec::handlers::SIGN;
use grapevine_features::history::{COMMIT_SET, ChangeSet, OneChange};
use grapevine_features::secondary::MIRROR;
use grapevine_features::zones::{DECLARE_ZONE, DeclareRequest};

use super::plan::{Plan, Step};
use super::privacy::make_private;
use super::views;

/// The most rules in one request.
const RULES_AT_ONCE: usize = 1000;

/// The state of a running import.
struct Execution<'c> {
    client: &'c ControlClient,
    /// The zones that are in the cluster now, as the plan has them.
    imported: HashSet<Name>,
    /// Those of them that this import has created.
    created: HashSet<Name>,
    /// The zones and keys that the cluster has refused. Their rules would apply to others with the same names.
    refused_zones: HashSet<Name>,
    refused_keys: HashSet<Name>,
    exit: Exit,
}

impl Plan {
    /// `client` creates the zones, keys and rules, whose questions the preview has asked. `asking` makes the other changes.
    pub(super) fn execute(&self, client: &ControlClient, asking: &ControlClient) -> Result<Exit, CommandFailure> {
        let (imported, created, refused_zones, refused_keys) = Default::default();
        let mut run = Execution { client, imported, created, refused_zones, refused_keys, exit: Exit::Ok };
        views::create(client, &self.views)?;
        for key in &self.keys {
            let request = AddKeys { keys: vec![SharedKey::from(key)], ..AddKeys::default() };
            if !run.succeeds(ask(client.send(ADD_TSIG_KEYS.with(&request))), &format!("key {}", key.name))? {
                run.refused_keys.insert(key.name.clone());
            }
        }
        for (origin, step) in &self.steps {
            let result = match step {
                Step::Create { file, text } => {
                    self.private.prepare(client, origin).and_then(|()| run.create(origin, file, text))
                }
                Step::Mirror(request) => self
                    .private
                    .prepare(client, origin)
                    .and_then(|()| ask(client.send(MIRROR.with(request).of(origin)))),
                Step::Unreadable => Err(CommandFailure::say(Exit::Refused, "its file cannot be used")),
                Step::Skip(_) => continue,
            };
            let is_done = run.succeeds(result, &origin.to_string())?;
            if is_done { &mut run.imported } else { &mut run.refused_zones }.insert(origin.clone());
        }
        run.sign(self, asking)?;
        run.add_rules(&self.rules)?;
        // A zone that was here already gets its rules first, so that its clients are never refused.
        for origin in self.private.0.keys() {
            if !run.refused_zones.contains(origin) {
                run.succeeds(make_private(asking, origin), &origin.to_string())?;
            }
        }
        print(&format!("{} imported\n", plural(run.imported.len(), "zone")))?;
        Ok(run.exit)
    }
}

impl Execution<'_> {
    /// Reports a refusal. Other failures end the import.
    fn succeeds<T>(&mut self, result: Result<T, CommandFailure>, what: &str) -> Result<bool, CommandFailure> {
        match result {
            Err(failure) if matches!(failure.exit(), Exit::Refused | Exit::No | Exit::Usage) => {
                self.exit = Exit::Refused;
                CommandFailure::say(self.exit, format!("{what}: {failure}")).report();
                Ok(false)
            }
            result => result.map(|_| true),
        }
    }

    /// Creates a zone, unless it exists with this content, as after an import that is repeated.
    fn create(&mut self, origin: &Name, file: &Path, text: &str) -> Result<(), CommandFailure> {
        let note = Some(format!("imported from {}", file.display()));
        let request = DeclareRequest { content: text.to_owned(), only_create: true, note, ..DeclareRequest::default() };
        let declare = |request: &DeclareRequest| ask(self.client.send(DECLARE_ZONE.with(request).of(origin)));
        match declare(&request) {
            Ok(_) => self.created.extend([origin.clone()]),
            Err(failure) => {
                let compared = DeclareRequest { only_create: false, dry_run: true, may_shrink: true, ..request };
                if failure.exit() != Exit::Refused || !declare(&compared).is_ok_and(|edited| edited.changes.is_empty())
                {
                    return Err(failure);
                }
            }
        }
        Ok(())
    }

    /// Signs zones with their keys. A new zone that cannot be signed is deleted again, because it would be bogus.
    fn sign(&mut self, plan: &Plan, client: &ControlClient) -> Result<(), CommandFailure> {
        for (origin, keys) in &plan.signings {
            if self.refused_zones.contains(origin) {
                continue;
            }
            let result = ask(client.send(SIGN.with(&Some(keys.clone())).of(origin)));
            result.iter().flat_map(|signed| &signed.record_warnings).for_each(warn);
            if !self.succeeds(result, &format!("the signing of {origin}"))? {
                let new = Vec::from_iter(self.created.extract_if(|zone| zone.without_view() == *origin));
                self.imported.retain(|zone| !new.contains(zone));
                self.refused_zones.extend(new.iter().cloned());
                self.commit(new.into_iter().map(OneChange::Delete).collect())?;
            }
        }
        Ok(())
    }

    fn add_rules(&mut self, rules: &[AccessRule]) -> Result<(), CommandFailure> {
        let lacks_zone = |rule: &AccessRule| {
            let in_view = rule.zone().and_then(|zone| zone.in_view(rule.view()).ok());
            rule.zone().into_iter().chain(&in_view).any(|zone| self.refused_zones.contains(zone))
        };
        let mut wanted = Vec::new();
        for rule in rules {
            match (lacks_zone(rule), rule.key().is_some_and(|key| self.refused_keys.contains(key))) {
                (true, _) => print(&format!("rule {rule}: its zone was not imported\n"))?,
                (_, true) => print(&format!("rule {rule}: its key was not imported\n"))?,
                _ => wanted.push(OneChange::Rule(rule.to_string())),
            }
        }
        for part in wanted.chunks(RULES_AT_ONCE) {
            self.succeeds(self.commit(part.to_vec()), "the access rules")?;
        }
        Ok(())
    }

    fn commit(&self, changes: Vec<OneChange>) -> Result<(), CommandFailure> {
        if changes.is_empty() {
            return Ok(());
        }
        ask(self.client.send(COMMIT_SET.with(&ChangeSet { changes, ..ChangeSet::default() }))).map(drop)
    }
}
