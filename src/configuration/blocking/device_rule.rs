//! Block and allow rules for a single device or network, and their encoding in the cluster's policy zone.
//!
//! ```text
//! 4f.rpz-client-rule  TXT "block" "tablet" "2000-0700" "games.example"   the label is a hash of client and subject
//! ```

use grapevine_dns::zone::{Name, Rdata, Zone, rdata};

use super::subject::Subject;
use crate::policy::{GroupMember, Hours, hashed_owner, hashed_texts, policy_zone};

/// The label that their records are below.
const LABEL: &str = "rpz-client-rule";

/// A rule that takes precedence over those of the client's group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeviceRule {
    /// The device, address or network.
    pub client: GroupMember,
    /// The names.
    pub subject: Subject,
    /// Whether the names are allowed, not blocked.
    pub is_allowed: bool,
    /// The schedule. `None` means always.
    pub hours: Option<Hours>,
}

impl DeviceRule {
    /// The owner of all records for a client and a subject. Others can have it too.
    pub(super) fn owner(client: &GroupMember, subject: &Subject) -> Name {
        let hash = blake3::hash(format!("{client} {subject}").as_bytes()).as_bytes()[0];
        hashed_owner(hash, LABEL, &policy_zone()).expect("it has three short labels")
    }

    pub(super) fn rdata(&self) -> Rdata {
        let action = if self.is_allowed { "allow" } else { "block" }.to_owned();
        let hours = self.hours.map_or_else(|| "always".to_owned(), Hours::to_label);
        rdata::txt(&[action, self.client.short_text(), hours, self.subject.to_text()])
    }

    /// `None` for an unknown format. A regular expression is not compiled here.
    pub(super) fn read(record: &[u8]) -> Option<DeviceRule> {
        let mut strings = rdata::strings(record);
        let mut word = || std::str::from_utf8(strings.next()?).ok();
        let is_allowed = word().filter(|word| matches!(*word, "allow" | "block"))? == "allow";
        let client = GroupMember::read(word()?)?;
        let hours = match word()? {
            "always" => None,
            label => Some(Hours::of_label(label)?),
        };
        let text = String::from_utf8(strings.flatten().copied().collect()).ok()?;
        let subject = match text.strip_prefix('/').and_then(|rest| rest.strip_suffix('/')) {
            Some(expression) => Subject::Matching(expression.to_owned()),
            None => Subject::Domain(text.parse().ok()?),
        };
        Some(DeviceRule { client, subject, is_allowed, hours })
    }
}

/// All device rules in a version of the cluster's policy zone.
pub fn device_rules(zone: &Zone) -> Vec<DeviceRule> {
    hashed_texts(zone, LABEL, &policy_zone()).filter_map(DeviceRule::read).collect()
}
