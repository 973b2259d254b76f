//! Registers device identification.

use std::sync::Arc;

use super::leases::follow_leases;
use super::neighbour_table::follow_neighbours;
use super::sharing::DeviceSharing;
use super::state::DevicesFeature;
use super::{commands, handlers};
use crate::admin::Needs::{PolicyEditor, QueryReader};
use crate::admin::routes::{ApiRoute, on};
use crate::cli::{CommandSpec, HelpGroup};
use crate::cluster::{Parts, Responders, Tasks};
use crate::config::Config;
use crate::devices::DeviceIndex;
use crate::features::Feature;
use crate::features::blocking::ChangeOptions;
use crate::inquiry::{ListDevices, ShareDevices};
use crate::ports::publish;

impl Feature for DevicesFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(handlers::DEVICES, QueryReader, handlers::devices),
            on(handlers::NAME_DEVICE, PolicyEditor, handlers::name).query::<ChangeOptions>().may_be_pending(),
            on(handlers::FORGET_DEVICE, PolicyEditor, handlers::forget).query::<ChangeOptions>().may_be_pending(),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![CommandSpec::args("device", commands::run).group(HelpGroup::Resolver)]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|devices, ListDevices| (devices.known.all(), devices.known.problems()));
        on.now(|devices, ShareDevices(seen)| devices.known.learn(&seen));
    }

    fn start(self: Arc<Self>, config: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        self.reconfigure(config);
        let (known, stop) = (self.known.clone(), tasks.stop());
        tasks.spawn_named("the neighbour table", async move { follow_neighbours(&known, stop).await });
        let (known, leases, stop) = (self.known.clone(), self.leases.subscribe(), tasks.stop());
        tasks.spawn_named("the lease files", async move { follow_leases(&known, leases, stop).await });
        let sharing = DeviceSharing { cluster: self.cluster.clone(), news: parts.take(), devices: self.known.clone() };
        tasks.spawn(sharing.run(tasks.stop()));
    }

    fn reconfigure(&self, config: &Config) {
        publish(&self.leases, config.leases.clone());
    }
}
