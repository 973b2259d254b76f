//! Decides whether failing upstreams keep a node from serving its addresses.

/// The result of a member's test of its own upstreams.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct UpstreamTest {
    /// Whether the member has the same upstreams as this node, which then resolves through it.
    pub is_relay: bool,
    /// Whether the member's upstreams have answered. `None` if the member is unreachable, or knows no such test.
    pub has_passed: Option<bool>,
}

/// Why a node with failing upstreams should withdraw. It stays if it resolves through a member, or if no member resolves either.
pub fn unresolved(tests: &[UpstreamTest]) -> Option<String> {
    let is_relayed = tests.iter().any(|test| test.is_relay && test.has_passed == Some(true));
    let others_may_resolve = tests.iter().any(|test| test.has_passed != Some(false));
    (others_may_resolve && !is_relayed).then(|| "its upstreams fail, and it cannot resolve through a member".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_withdraws_if_another_may_resolve_and_none_does_so_for_it() {
        for (results, withdraws) in [
            (&[][..], false),
            (&[(true, Some(true)), (false, Some(true))], false),
            (&[(true, Some(false)), (false, Some(false))], false),
            (&[(true, Some(false)), (false, Some(true))], true),
            (&[(true, None)], true),
        ] {
            let tests =
                Vec::from_iter(results.iter().map(|&(is_relay, has_passed)| UpstreamTest { is_relay, has_passed }));
            assert_eq!(unresolved(&tests).is_some(), withdraws, "{results:?}");
        }
    }
}
