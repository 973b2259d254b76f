//! Sessions of the web console that users have ended.

use serde::{Deserialize, Serialize};

use crate::access::EndedSessions;
use crate::tables::{Field, Kind, Role};

/// Sessions whose cookies are refused.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Logout {
    /// The sessions.
    pub sessions: EndedSessions,
}

impl Kind for Logout {
    const TABLE: &str = "logout";
    const NOUN: &str = "logout";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::latest("sessions")];

    /// It begins with the user's name and a space.
    fn key(&self) -> String {
        let EndedSessions { user, first_ms, last_ms, expires_s } = &self.sessions;
        format!("{user} {first_ms} {last_ms} {expires_s}")
    }
}
