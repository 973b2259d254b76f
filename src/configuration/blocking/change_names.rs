//! Blocks and allows names.

use grapevine_dns::text::plural;
use grapevine_dns::zone::rdata::txt;
use grapevine_dns::zone::{NO_NAME, Name, Rdata, RecordType};

use super::change::{RuleScope, refuse};
use super::change_refused::ChangeRefused;
use super::config::ListPurpose;
use super::draft::{BlockingDraft, ChangeTexts, DraftResult};
use super::expressions::{self, expression_owner, expression_strings};
use super::generated_zone::PASSTHRU;
use super::name_pattern::{NamePattern, PatternAction};
use super::refusal::BlockingRefusal;
use super::subject::Subject;
use super::zone_rules::hours_owner;
use crate::policy::{Hours, group_of, group_origin, policy_zone};

/// The maximum number of distinct schedules per zone. Each costs every query a lookup.
const MAX_SCHEDULES: usize = 1000;

impl BlockingDraft {
    pub(super) fn names(
        &mut self,
        place: &RuleScope,
        names: &[Subject],
        action: Option<ListPurpose>,
        hours: Option<Hours>,
    ) -> DraftResult {
        let place = &match place {
            RuleScope::Device(client) => RuleScope::Device(self.rule_client(client, action.is_none())?),
            other => other.clone(),
        };
        let (origin, whom) = match place {
            RuleScope::Everybody => (policy_zone(), String::new()),
            RuleScope::Device(client) => (policy_zone(), format!(" for {}", client.short_text())),
            RuleScope::Zone(zone) => (zone.clone(), String::new()),
            RuleScope::Group(group) => {
                let group = self.known_group(group)?;
                (group_origin(&group).unwrap_or_else(policy_zone), format!(" for the group {group}"))
            }
        };
        if names.is_empty() {
            return refuse(BlockingRefusal::NoNames);
        }
        if let Some(known) = names.iter().find(|name| matches!(name, Subject::Matching(_)))
            && !self.is_managed(&origin)
        {
            return refuse(BlockingRefusal::UnmanagedExpression { expression: known.clone(), zone: origin.clone() });
        }
        let has_domain = names.iter().any(|name| matches!(name, Subject::Domain(_)));
        if let Some(known) = names.iter().find(|name| hours.is_some() && matches!(name, Subject::Matching(_))) {
            return refuse(BlockingRefusal::ExpressionWithHours(known.clone()));
        }
        match hours {
            Some(_) if !self.is_managed(&origin) => {
                return refuse(BlockingRefusal::UnmanagedHours(origin.clone()));
            }
            Some(_) if matches!(place, RuleScope::Device(_)) => {}
            Some(hours) => self.note_hours(&origin, hours)?,
            None => {}
        }
        for name in names {
            if action.is_some() {
                self.refuse_own(name)?;
            }
            if let RuleScope::Device(client) = place {
                if !self.device_rule(client, name, action, hours) && action.is_none() {
                    return refuse(BlockingRefusal::NoDeviceRule { name: name.clone(), client: client.short_text() });
                }
                continue;
            }
            let had_rule = self.rule(&origin, name, action, hours)?;
            if action.is_none() && !had_rule {
                let group = if let RuleScope::Group(group) = place { Some(group.to_ascii_lowercase()) } else { None };
                return refuse(BlockingRefusal::NoRule { name: name.clone(), group });
            }
        }
        let is_all = action.is_some() && names.iter().any(Subject::is_all);
        let subdomains = match (has_domain && action.is_some() && !is_all, names.len()) {
            (false, _) => "",
            (true, 1) => " and its subdomains",
            (true, _) => " and their subdomains",
        };
        let names = if is_all { "all names".to_owned() } else { plural(names.len(), "name") };
        let mut when = hours.map_or(String::new(), |hours| format!(" {hours}"));
        when.extend((is_all && action == Some(ListPurpose::Block)).then_some(", apart from allowed and local names"));
        let verb = match action {
            Some(ListPurpose::Block) => "blocked",
            Some(ListPurpose::Allow) => "allowed",
            None => {
                let lines = format!("{names} removed{whom}; the lists decide about them again\n");
                return Ok(ChangeTexts::done(String::new(), lines));
            }
        };
        Ok(ChangeTexts::applied(String::new(), format!("{names}{subdomains} {verb}{whom}{when}"), String::new()))
    }

    /// Registers a schedule in a policy zone, so that nodes look up its names.
    fn note_hours(&mut self, origin: &Name, hours: Hours) -> Result<(), ChangeRefused> {
        let Some(owner) = hours_owner(origin) else {
            return refuse(BlockingRefusal::ZoneTooLong(origin.clone()));
        };
        let schedules = self.records_of(origin).texts(&owner);
        if schedules.insert(txt(&[hours.to_label()])) && schedules.len() > MAX_SCHEDULES {
            return refuse(BlockingRefusal::TooManySchedules { zone: origin.clone(), limit: MAX_SCHEDULES, owner });
        }
        Ok(())
    }

    /// Policies do not apply to the node's own zones, except at and below their delegations.
    fn refuse_own(&self, subject: &Subject) -> Result<(), ChangeRefused> {
        let Subject::Domain(name) = subject else { return Ok(()) };
        // A copy of the root zone has only delegations.
        match self.zones.find(name.as_wire()).filter(|zone| zone.origin().label_count() > 0) {
            // The zone of a group does not hide the public domain with its name.
            Some(zone) if group_of(zone.origin()).is_some() && self.is_managed(zone.origin()) => Ok(()),
            Some(zone) if !zone.is_delegated(name) => {
                refuse(BlockingRefusal::Authoritative { name: name.clone(), zone: zone.origin().clone() })
            }
            _ => Ok(()),
        }
    }

    /// Sets the rule for one subject in a policy zone. Without an action it removes the rule, and returns whether there was
    /// one.
    fn rule(
        &mut self,
        origin: &Name,
        subject: &Subject,
        action: Option<ListPurpose>,
        hours: Option<Hours>,
    ) -> Result<bool, ChangeRefused> {
        let name = match subject {
            Subject::Domain(name) => name,
            Subject::Matching(expression) => return self.expression(origin, expression, action),
        };
        let (records, timed) = (self.records_of(origin), hours_owner(origin));
        let Some(timed) = timed else { return refuse(BlockingRefusal::ZoneTooLong(origin.clone())) };
        let part = hours.map_or_else(|| origin.to_string(), |hours| format!("{}.{timed}", hours.to_label()));
        // A removal without hours applies to all hours.
        let mut had_rule = hours.is_none() && action.is_none() && records.clear_timed(name, &timed);
        for owner in [format!("{name}{part}"), format!("*.{name}{part}")] {
            let Ok(owner) = owner.parse::<Name>() else {
                return refuse(BlockingRefusal::NameTooLong(subject.clone()));
            };
            if hours.is_some() {
                records.note_timed(&owner, &timed);
            }
            match action {
                Some(ListPurpose::Block) => records.set(&owner, RecordType::CNAME, Rdata::new(NO_NAME)),
                Some(ListPurpose::Allow) => records.set(&owner, RecordType::CNAME, Rdata::new(PASSTHRU)),
                None => had_rule |= records.clear(&owner),
            }
        }
        Ok(had_rule)
    }

    fn expression(
        &mut self,
        origin: &Name,
        expression: &str,
        action: Option<ListPurpose>,
    ) -> Result<bool, ChangeRefused> {
        let Some(owner) = expression_owner(expression, origin) else {
            return refuse(BlockingRefusal::ZoneTooLong(origin.clone()));
        };
        let action = action.map(|action| match action {
            ListPurpose::Block => PatternAction::Block,
            ListPurpose::Allow => PatternAction::Allow,
        });
        let new = action.map(|action| NamePattern { action, expression: expression.to_owned() });
        let texts = self.records_of(origin).texts(&owner);
        let count = texts.len();
        // Other expressions can have the same owner.
        texts.retain(|rdata| expressions::read(rdata.as_wire()).is_none_or(|rule| rule.expression != expression));
        let had_rule = texts.len() < count;
        texts.extend(new.map(|rule| txt(&expression_strings(&rule))));
        Ok(had_rule)
    }
}
