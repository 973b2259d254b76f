//! The next step of a signed zone, and any action that the operator must take.

use grapevine_configuration::dnssec::{KeyUse, ParentRecords, SigningPlan};
use grapevine_dns::text::span;
use serde::{Deserialize, Serialize};

use super::parent::date;

/// The next step of a signed zone.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum SigningStep {
    /// The zone was just signed. The parent zone can have the DS records from `next_s` on.
    FirstKey,
    /// The same, but the parent zone has a DS record already.
    EarlyDs,
    /// The parent zone has no DS record.
    AddDs,
    /// A new key signs beside the old one. The parent zone can change to it from `next_s` on.
    NewKey,
    /// The parent zone has only the old key's DS record.
    ReplaceDs,
    /// The same may be true. The operator must replace the DS records, and then finish the rollover.
    FinishRollover,
    /// The parent zone has DS records for the new key and the old one.
    RemoveOldDs,
    /// The old key is removed at `next_s`.
    RetiringKey,
    /// Nothing, until the next rollover at `next_s`.
    Complete,
    /// The parent zone has DS records for other keys.
    WrongDs,
    /// The signing ends, `wait_s` seconds after the operator removes the DS records.
    RemoveDs { wait_s: u32 },
    /// The signatures are removed at `next_s`.
    Ending,
    /// The signing ends once the operator confirms that the DS records are gone.
    ConfirmEnd,
    /// The DS records of the parent zone are unknown. It also stands for the steps of later releases.
    #[default]
    #[serde(other)]
    CheckDs,
}

impl SigningStep {
    pub(super) fn of(plan: &SigningPlan, parent: Option<&ParentRecords>) -> SigningStep {
        let has_named = |is_for| plan.keys_for(is_for).any(|key| key.is_named());
        let Some(parent) = parent else {
            return match () {
                () if plan.is_ending() => Self::ConfirmEnd,
                () if plan.is_first() => Self::FirstKey,
                () if has_named(KeyUse::Next) => Self::NewKey,
                () if has_named(KeyUse::Past) => Self::FinishRollover,
                () => Self::CheckDs,
            };
        };
        let has_ds = !parent.ds.is_empty();
        match (parent.names_one(plan, KeyUse::Current), parent.names_one(plan, KeyUse::Past)) {
            _ if plan.is_ending() && has_ds => Self::RemoveDs { wait_s: parent.forgotten_after_s },
            _ if plan.is_ending() => Self::Ending,
            _ if plan.is_first() && has_ds => Self::EarlyDs,
            _ if plan.is_first() => Self::FirstKey,
            _ if !has_ds => Self::AddDs,
            _ if has_named(KeyUse::Next) => Self::NewKey,
            (true, true) => Self::RemoveOldDs,
            (false, true) => Self::ReplaceDs,
            (true, false) if has_named(KeyUse::Past) => Self::RetiringKey,
            (true, false) => Self::Complete,
            (false, false) => Self::WrongDs,
        }
    }

    /// The text that precedes the right DS records. `next_s` is the next automatic rollover step.
    pub(super) fn advice(self, plan: &SigningPlan, knows_parent: bool, next_s: Option<u32>) -> String {
        const UNKNOWN: &str = "This node cannot find out which DS records the parent zone has.";
        const NO_DS: &str = "The parent zone has no DS record, so resolvers do not validate the signatures yet.";
        const UNSIGNED: &str = "Caches and secondaries can still have unsigned answers.";
        const BESIDE: &str = "A new key signs beside the old one.";
        let [when, from, until] = match next_s.map(date) {
            Some(date) => [format!("on {date}"), format!("From {date} on"), format!("until {date}")],
            None => ["once all members are there", "Once all members are there, and caches know it", "until then"]
                .map(str::to_owned),
        };
        let rollover = match plan.has(KeyUse::Next) {
            _ if plan.is_first() && plan.keys_for(KeyUse::Past).any(|key| key.is_named()) => {
                "A key rollover is in progress: a new key replaces the first one, so the DS record has changed. "
                    .to_owned()
            }
            _ if !plan.is_zsk_rollover() => String::new(),
            // The next step is that of the first key.
            _ if plan.is_first() => "A ZSK rollover is in progress. ".to_owned(),
            true => format!("A ZSK rollover is in progress. The new ZSK takes over {when}. "),
            false => format!("A ZSK rollover is in progress. The old ZSK is removed {when}. "),
        };
        let advice = match self {
            Self::FirstKey if knows_parent => format!("{NO_DS} {UNSIGNED} {from}, give the parent zone these:"),
            Self::FirstKey => format!("{UNKNOWN} {UNSIGNED} {from}, the parent zone can have these:"),
            Self::EarlyDs => format!(
                "The parent zone has a DS record already, so validating resolvers reject the unsigned answers that \
                 caches and secondaries can still have, {until}. These are the right records:"
            ),
            Self::AddDs => format!("{NO_DS} Give it these:"),
            Self::NewKey if knows_parent => {
                format!("{BESIDE} {from}, the parent zone can change to it. Until then it needs these DS records:")
            }
            Self::NewKey => format!(
                "{BESIDE} {from}, the parent zone can change to it. This node cannot find out which DS records it has. \
                 Until then it needs these:"
            ),
            Self::ReplaceDs => "The zone has a new key. Replace the DS records at the parent zone by these:".into(),
            Self::FinishRollover => "The zone has a new key, and this node cannot find out which DS records the parent \
                zone has. Replace them by those below. Two days later, remove the old key: `grapevine dnssec roll --finish`."
                .into(),
            Self::RemoveOldDs => "The parent zone has DS records for the new key and the old one. Remove the DS record \
                of the old key, and keep these:"
                .into(),
            Self::RetiringKey => format!(
                "The parent zone has the new key's DS record. The old key is removed {when}. There is nothing to do. \
                 The DS records:"
            ),
            Self::Complete if !rollover.is_empty() => "The parent zone has the right DS records:".into(),
            Self::Complete => {
                let next = next_s.map_or_default(|_| format!(" The next rollover is {when}."));
                format!("The parent zone has the key's DS record.{next} There is nothing to do. The DS records:")
            }
            Self::WrongDs => {
                "The parent zone has DS records for other keys, so validation fails. Replace its DS records by these:".into()
            }
            Self::RemoveDs { wait_s } => format!(
                "The signing ends. Remove the DS records from the parent zone; some parents do that automatically. \
                 The signatures are removed {} after that.",
                span(wait_s.into())
            ),
            Self::Ending => {
                format!("The signatures are removed {when}: no cache has its DS record then. There is nothing to do.")
            }
            Self::ConfirmEnd => "The signing ends, but this node cannot find out whether the parent zone still has DS \
                records. Once they have been gone for two days: `grapevine dnssec unsign --now`."
                .into(),
            Self::CheckDs => format!("{UNKNOWN} It needs these:"),
        };
        rollover + &advice
    }
}

#[cfg(test)]
mod tests {
    use grapevine_configuration::dnssec::{Algorithm, Denial, PlannedKey, ZoneKey};
    use grapevine_dns::zone::Name;

    use super::*;
    use crate::dnssec::report::ds_text;

    #[test]
    fn the_advice_follows_from_the_keys_and_the_parent() {
        let key = |number| ZoneKey::new(Algorithm::Ecdsa, &[number; 32], true).expect("a key");
        let origin: Name = "corp.example.".parse().expect("a name");
        let said = |uses: &[KeyUse], parent: Option<&[u8]>| {
            let keys = (1..).zip(uses).map(|(number, is_for)| PlannedKey { is_for: *is_for, key: key(number) });
            let plan = SigningPlan::new(origin.clone(), 0, keys.collect(), Denial::Nsec);
            let parent = parent.map(|numbers| ParentRecords {
                ds: numbers.iter().map(|number| key(*number).ds(&origin)).collect(),
                settled_in_s: 0,
                forgotten_after_s: 90_000,
                is_direct: true,
            });
            SigningStep::of(&plan, parent.as_ref()).advice(&plan, parent.is_some(), Some(86_341))
        };
        let one = [KeyUse::Current];
        assert!(said(&one, None).contains("cannot find out"));
        assert!(said(&[KeyUse::Current, KeyUse::Next], None).contains("From 1970-01-02T00:00:00Z on, the parent"));
        assert!(said(&[KeyUse::Past, KeyUse::Current], None).contains("roll --finish"));
        assert!(said(&one, Some(&[])).contains("no DS record"));
        assert!(said(&one, Some(&[1])).contains("nothing to do"));
        assert!(said(&one, Some(&[9])).contains("for other keys"));
        let first = [KeyUse::Next];
        assert!(said(&first, None).contains("From 1970-01-02T00:00:00Z on"));
        assert!(said(&first, Some(&[])).contains("From 1970-01-02T00:00:00Z on, give"));
        assert!(said(&first, Some(&[1])).contains("until 1970-01-02T00:00:00Z"));
        assert!(said(&[KeyUse::Current, KeyUse::Next], Some(&[1])).contains("can change to it"));
        let changed = [KeyUse::Past, KeyUse::Current];
        assert!(said(&changed, Some(&[1])).contains("Replace the DS records"));
        assert!(said(&changed, Some(&[1, 2])).contains("Remove the DS record of the old key"));
        assert!(said(&changed, Some(&[2])).contains("removed on 1970-01-02T00:00:00Z"));
        let ending = [KeyUse::Past];
        assert!(said(&ending, None).contains("--now"));
        assert!(said(&ending, Some(&[1])).contains("removed 1d 1h after that"));
        assert!(said(&ending, Some(&[])).contains("removed on 1970-01-02T00:00:00Z"));
        assert_eq!(ds_text(&[1, 2, 13, 2, 0xab]), "258 13 2 AB");
    }

    #[test]
    fn a_zsk_rollover_is_shown_with_its_next_step() {
        let plan = |ksk_and_zsks: [KeyUse; 3]| {
            let key = |(number, is_for)| PlannedKey {
                is_for,
                key: ZoneKey::new(Algorithm::Ecdsa, &[number; 32], number == 1).expect("a key"),
            };
            let keys = (1..).zip(ksk_and_zsks).map(key).collect();
            SigningPlan::new("corp.example.".parse().expect("a name"), 0, keys, Denial::Nsec)
        };
        let said = |[old, new]: [KeyUse; 2]| {
            SigningStep::Complete.advice(&plan([KeyUse::Current, old, new]), true, Some(86_400))
        };
        let expected = |step: &str| {
            format!(
                "A ZSK rollover is in progress. {step} on 1970-01-02T00:00:00Z. The parent zone has the right DS records:"
            )
        };
        assert_eq!(said([KeyUse::Current, KeyUse::Next]), expected("The new ZSK takes over"));
        assert_eq!(said([KeyUse::Past, KeyUse::Current]), expected("The old ZSK is removed"));
        let first = plan([KeyUse::Next, KeyUse::Past, KeyUse::Next]);
        assert!(
            SigningStep::FirstKey.advice(&first, true, None).starts_with("A ZSK rollover is in progress. The parent")
        );
    }
}
