//! Warnings as data. Programs read the code and the subject, and never the text.

use grapevine_dns::master::RecordWarning;
use grapevine_dns::zone::Name;
use serde::{Deserialize, Serialize};

use crate::cluster::Audience;

/// A warning about a change. With some codes, the change needs a confirmation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Diagnostic {
    /// Its kind, which later releases keep.
    pub code: WarningCode,
    /// The zone that it concerns.
    pub subject: Option<Name>,
    /// The callers that get it.
    pub audience: Audience,
    /// The warning and its remedy.
    pub text: String,
}

/// The kind of a warning.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WarningCode {
    /// A record is probably a mistake, such as a target without its trailing dot.
    SuspiciousRecord,
    /// A part of the request was skipped, or was read in another way.
    IgnoredInput,
    /// Something can have no effect as it is stored. It needs a confirmation.
    NoEffect,
    /// Clients lose something that the request does not name. It needs a confirmation.
    Loss,
    /// A health check has private addresses that are not probed. It needs a confirmation.
    UnprobedAddress,
    /// Something takes effect after a further step.
    Pending,
    /// Something is stored, but another rule decides for some clients.
    Overridden,
    /// A zone is below another one that does not delegate it.
    NestedZone,
    /// A zone hides local names. It needs a confirmation.
    HiddenLocalName,
    /// The records of a view do not fit those of its base zone.
    ViewMismatch,
    /// The target of an alias has no address.
    UnresolvedAlias,
    /// A password or a token is stored unencrypted.
    UnencryptedSecret,
    /// A zone differs from a file that the node does not write.
    SharedFile,
    /// Another change was made meanwhile, and stays.
    ConcurrentChange,
    /// Clients lose or gain access, or two devices become one.
    AffectsClients,
    /// Some members do not have the change yet.
    Unconfirmed,
    /// An undo has a further consequence, or leaves something as it is.
    UndoConsequence,
    /// The TTL of a new record has become that of the other records in its RRset.
    SharedTtl,
    /// A kind of a later release.
    #[serde(other)]
    Other,
}

impl WarningCode {
    /// Whether a change with such a warning is refused until the client confirms it.
    pub fn needs_confirmation(self) -> bool {
        use WarningCode::{HiddenLocalName, Loss, NoEffect, UnprobedAddress};
        matches!(self, NoEffect | Loss | UnprobedAddress | HiddenLocalName)
    }

    /// One warning about a zone for each text.
    pub fn about(self, zone: &Name, texts: impl IntoIterator<Item = String>) -> Vec<Diagnostic> {
        self.all(texts).into_iter().map(|warning| Diagnostic { subject: Some(zone.clone()), ..warning }).collect()
    }

    /// Like [`WarningCode::about`], but records without an effect get that code.
    pub fn about_records(self, zone: &Name, warnings: Vec<RecordWarning>) -> Vec<Diagnostic> {
        let code = |warning: &RecordWarning| if warning.is_void { WarningCode::NoEffect } else { self };
        warnings.into_iter().flat_map(|warning| code(&warning).about(zone, [warning.text])).collect()
    }

    /// One warning without a subject for each text.
    pub fn all(self, texts: impl IntoIterator<Item = String>) -> Vec<Diagnostic> {
        let warning = |text| Diagnostic { code: self, subject: None, audience: Audience::Public, text };
        texts.into_iter().map(warning).collect()
    }
}

impl Diagnostic {
    /// The same warning for callers with the scope `read` only.
    pub fn restricted(self) -> Diagnostic {
        Diagnostic { audience: Audience::Read, ..self }
    }
}
