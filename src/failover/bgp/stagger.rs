//! Demotes a route at one router after another.
//!
//! If two routers of a site learn of it at once, each falls back to the other's outdated path, and queries loop between them until
//! they have exchanged their updates.

use std::collections::BTreeMap;

use ipnet::IpNet;

use super::Demotion;

/// The time between two routers. The last one must have chosen another path before the withdrawal, a second after the first.
const STEP_MS: u64 = 200;
const MAX_STEPS: usize = 3;

/// When each route last had its usual preference.
#[derive(Debug, Default)]
pub struct Stagger(BTreeMap<IpNet, u64>);

impl Stagger {
    /// The demotion that the router at this position in the list of neighbours gets now. A node that does not answer cannot wait.
    pub fn demotion(
        &mut self,
        prefix: IpNet,
        wanted: Option<Demotion>,
        position: usize,
        now_ms: u64,
    ) -> Option<Demotion> {
        self.0.extend(wanted.is_none().then_some((prefix, now_ms)));
        self.0.retain(|_, usual_ms| now_ms < *usual_ms + STEP_MS * position.min(MAX_STEPS) as u64);
        wanted.filter(|wanted| *wanted == Demotion::Unanswered || !self.0.contains_key(&prefix))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_planned_demotion_of_a_usual_route_reaches_the_second_router_later() {
        let delay = |before, wanted, position| {
            let (mut stagger, prefix) = (Stagger::default(), "192.0.2.53/32".parse().expect("a prefix"));
            stagger.demotion(prefix, before, position, 0);
            (0..1000).find(|now_ms| stagger.demotion(prefix, wanted, position, *now_ms) == wanted)
        };
        let (planned, failed) = (Some(Demotion::LastResort), Some(Demotion::Unanswered));
        assert_eq!([0, 1, 9].map(|position| delay(None, planned, position)), [0, 200, 600].map(Some));
        assert_eq!([delay(None, failed, 1), delay(planned, planned, 1)], [Some(0); 2]);
    }
}
