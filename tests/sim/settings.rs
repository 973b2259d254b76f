//! Settings of the cluster, set on any node at any time.

use std::collections::BTreeMap;

use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::settings::{ClusterSetting, ListEdit};
use grapevine_node::node::{Command, ConfigChange};
use rand::RngExt;

use crate::script::Run;

const KEYS: [&str; 3] = ["dns.rotate", "dns.notify", "resolver.upstreams"];

impl Run {
    /// Sets one of the cluster's settings, or takes it away, as the API does.
    pub fn set_setting(&mut self) {
        let index = self.any();
        if !self.world.machines[index].is_up() {
            return;
        }

        let key = KEYS[self.world.rng.random_range(0..KEYS.len())];
        let before = self.settings(index).remove(key);
        let (ticket, source) = self.ticket();
        let wall_ms = self.world.machines[index].clock(self.world.now).wall_ms;
        let change = ClusterSetting {
            key: key.to_owned(),
            value: self.world.rng.random_bool(0.8).then(|| ticket.0.to_string()),
            before,
            changed_ms: wall_ms,
            who: "somebody".to_owned(),
            node: index.to_string(),
            unites: true,
        };
        self.world.report.count("settings of the cluster changed");
        let change = EntryChange::Set { change, edit: ListEdit::default(), default: None }.into();
        let decide = ConfigChange { change, wait: None, source };
        self.world.command(index, ticket, Command::Config(decide));
    }

    /// The settings that a machine serves.
    pub fn settings(&self, index: usize) -> BTreeMap<String, String> {
        ClusterSnapshot::default()
            .next(self.world.machines[index].served.clone())
            .state()
            .configuration()
            .settings()
            .values()
    }
}
