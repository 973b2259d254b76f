//! Stateless sessions: encrypted cookies that only the cluster's nodes can create and read. A session ends after some
//! weeks, when its user is removed or the password changes, and when the metazone records a logout.

use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::access::EndedSessions;
use grapevine_configuration::cluster_state::Configuration;
use grapevine_configuration::encryption::KeySealer;
use grapevine_configuration::users::User;
use grapevine_io::host::random;

/// The cookie's name.
const COOKIE: &str = "grapevine-session";
/// Distinguishes sessions from other data that is encrypted with the same key.
const PURPOSE: &str = "session";
/// The idle timeout of a session.
const LIFETIME: Duration = Duration::from_hours(30 * 24);
/// The age at which a session in use is renewed.
const RENEWED_AFTER: Duration = Duration::from_hours(24);
/// The tolerated clock skew between nodes.
const CLOCKS_DIFFER_S: u64 = 300;

/// Creates and validates session cookies.
#[derive(Debug)]
pub struct Sessions {
    sealer: Arc<KeySealer>,
    /// The sealer for a node that has no cluster key, and so is alone or on one machine with the others.
    own: KeySealer,
}

/// A valid session.
pub(crate) struct ValidSession<'d> {
    pub(crate) user: &'d User,
    /// The login time in milliseconds since 1970. A renewed cookie keeps it, so a logout ends the older cookies too.
    pub(crate) login_ms: u64,
    /// Whether the browser should get a new one.
    pub(crate) is_old: bool,
}

impl Sessions {
    pub(crate) fn new(sealer: Arc<KeySealer>) -> Sessions {
        Sessions { sealer, own: KeySealer::new(vec![random()]) }
    }

    /// The sealer for cookies. Without a cluster key, anyone could decrypt what the cluster's sealer encrypts.
    fn sealer(&self, is_secret: bool) -> &KeySealer {
        if is_secret { &self.sealer } else { &self.own }
    }

    /// The `Set-Cookie` header for a user who has logged in.
    pub fn begin(&self, user: &User, login_ms: u64, now_s: u64, is_secret: bool) -> Option<String> {
        let text = format!("{PURPOSE} {} {now_s} {} {login_ms}", user.name, user.password_id());
        Some(cookie(&self.sealer(is_secret).seal_text(&text)?, LIFETIME.as_secs()))
    }

    /// The record of a logout. A partitioned member can renew the cookie for a while, so it lasts longer.
    pub fn ended(user: &str, login_ms: u64, now_s: u64) -> EndedSessions {
        let expires_s = now_s + 2 * LIFETIME.as_secs();
        EndedSessions { user: user.to_owned(), first_ms: login_ms, last_ms: login_ms, expires_s }
    }

    /// The header that ends a session in the browser.
    pub fn end() -> String {
        cookie("", 0)
    }

    /// The session in a `Cookie` header.
    pub(crate) fn read<'d>(
        &self,
        header: &str,
        configuration: &'d Configuration,
        now_s: u64,
        is_secret: bool,
    ) -> Option<ValidSession<'d>> {
        let mut cookies = header.split(';').filter_map(|cookie| cookie.trim().split_once('='));
        let (_, sealed) = cookies.find(|(name, _)| *name == COOKIE)?;
        let text = self.sealer(is_secret).open_text(sealed)?;
        let mut words = text.split(' ');
        let [purpose, name, since_s, password, login_ms] = std::array::from_fn(|_| words.next().unwrap_or_default());
        let since_s: u64 = since_s.parse().ok()?;
        let login_ms = login_ms.parse().ok()?;
        let is_current = since_s <= now_s + CLOCKS_DIFFER_S && now_s.saturating_sub(since_s) < LIFETIME.as_secs();
        let user = configuration.users_named(name).find(|user| user.password_id() == password)?;
        let is_old = now_s.saturating_sub(since_s) > RENEWED_AFTER.as_secs();
        let is_valid = purpose == PURPOSE && is_current && !configuration.has_ended(&user.name, login_ms);
        is_valid.then_some(ValidSession { user, login_ms, is_old })
    }
}

fn cookie(value: &str, lifetime_s: u64) -> String {
    format!("{COOKIE}={value}; Path=/; Max-Age={lifetime_s}; Secure; HttpOnly; SameSite=Strict")
}
