//! The reasons for which one side of a session ends it.

use std::fmt::{self, Display};

/// The last message of a session: who sends it names the reason (RFC 4271 §4.5).
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Notification {
    pub(super) code: u8,
    pub(super) subcode: u8,
    /// The operator's shutdown communication (RFC 9003).
    pub(super) text: String,
}

impl Notification {
    /// A message that this side cannot read.
    pub(super) const MALFORMED: Notification = Notification::of(1, 0);
    pub(super) const BAD_LENGTH: Notification = Notification::of(1, 2);
    pub(super) const BAD_OPEN: Notification = Notification::of(2, 0);
    pub(super) const BAD_VERSION: Notification = Notification::of(2, 1);
    pub(super) const BAD_AS: Notification = Notification::of(2, 2);
    pub(super) const BAD_ROUTER_ID: Notification = Notification::of(2, 3);
    pub(super) const BAD_HOLD_TIME: Notification = Notification::of(2, 6);
    pub(super) const SILENCE: Notification = Notification::of(4, 0);
    pub(super) const OUT_OF_ORDER: Notification = Notification::of(5, 0);
    pub(super) const SHUTDOWN: Notification = Notification::of(6, 2);
    pub(super) const DECONFIGURED: Notification = Notification::of(6, 3);
    pub(super) const RECONFIGURED: Notification = Notification::of(6, 6);
    pub(super) const PATH_DOWN: Notification = Notification::of(6, 10);

    const fn of(code: u8, subcode: u8) -> Notification {
        Notification { code, subcode, text: String::new() }
    }

    /// Reads the message after its header.
    pub(super) fn decode(body: &[u8]) -> Option<Notification> {
        let (&[code, subcode], data) = body.split_first_chunk()?;
        // Only an administrator's end and reset carry a text, after its length.
        let text = match (code, subcode, data) {
            (6, 2 | 4, [length, text @ ..]) => &text[..text.len().min((*length).into())],
            _ => &[],
        };
        let text = String::from_utf8_lossy(text).chars().filter(|letter| !letter.is_control()).collect();
        Some(Notification { code, subcode, text })
    }
}

/// The reason, with what a user can do about it.
impl Display for Notification {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reason = match (self.code, self.subcode) {
            (1, _) => "a message was damaged",
            (2, 1) => "another version of BGP is needed",
            (2, 2) => "the AS number is not the expected one; compare `as` on both sides",
            (2, 3) => "the router id is not valid, or another neighbour has it",
            (2, 4 | 7) => "an option is not supported",
            (2, 6) => "the hold time is not acceptable; set the neighbour's hold-time to the router's minimum",
            (2, _) => "the greeting was not accepted",
            (3, _) => "an announcement was not accepted",
            (4, _) => "nothing was heard for the hold time",
            (5, _) => "a message came at the wrong moment",
            (6, 1) => "there were more routes than it permits",
            (6, 2) => "an administrator has switched the session off",
            (6, 3) => "the neighbour is not configured any more",
            (6, 4) => "an administrator has reset the session",
            (6, 5) => "the connection was rejected; the other side may not know this neighbour, or want a password",
            (6, 6) => "the configuration has changed",
            (6, 7) => "there was another connection at the same time",
            (6, 8) => "it has no resources left",
            (6, 10) => "BFD found the path broken",
            (6, _) => "the session was ended",
            _ => "for an unknown reason",
        };
        write!(f, "{reason} (code {}/{})", self.code, self.subcode)?;
        if self.text.is_empty() { Ok(()) } else { write!(f, ": \"{}\"", self.text) }
    }
}
