//! Decides whether failing upstreams keep a node from serving its addresses.

/// The result of a member's test of its own upstreams.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct UpstreamTest {
    /// Whether the member has the same upstreams as this node, which then resolves through it.
    pub is_relay: bool,
    /// Whether they have answered.
    pub has_passed: bool,
}

/// Why a node with failing upstreams should withdraw. It stays if it resolves through a member, or if no member resolves either.
pub fn unresolved(tests: &[UpstreamTest]) -> Option<String> {
    let best = tests.iter().filter(|test| test.has_passed).max_by_key(|test| test.is_relay)?;
    (!best.is_relay).then(|| "its upstreams fail, and only members with other upstreams resolve".to_owned())
}
