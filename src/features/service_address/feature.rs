//! Registers the service addresses.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_configuration::service_address::{Drain, Impairment};
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::{Admin, Reader};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{Parts, Responders, Tasks};
use grapevine_control::config::Config;
use grapevine_control::feature::Feature;
use grapevine_io::ports::publish;
use grapevine_membership::report::{NodeDetails, NodeReport};
use grapevine_node::inquiry::{
    KeepAnnouncing, KeepAnnouncingFor, ServiceStates, SetDrained, StartDrain, ValidateAddresses,
};

use super::control::part::ServicePart;
use super::state::ServiceAddressFeature;
use super::{commands, control, handlers};
use crate::settings::SettingsFeature;

impl Feature for ServiceAddressFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(handlers::SERVICE_ADDRESSES, Reader, handlers::service),
            on(handlers::DRAIN, Admin, handlers::drain),
            on(handlers::DRAIN_MEMBER, Admin, handlers::drain),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::subcommands("service", commands::service::run).group(HelpGroup::Cluster),
            CommandSpec::args("drain", commands::drain::run).group(HelpGroup::Cluster),
            CommandSpec::args("hold-addresses", commands::holder::run).group(HelpGroup::Internal),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|it, ServiceStates| it.service.report());
        on.now(|it, KeepAnnouncing(addresses)| it.routes.stays(&addresses, Impairment::None));
        on.now(|it, KeepAnnouncingFor(addresses, impairment)| it.routes.stays(&addresses, impairment));
        on.later(|it, SetDrained(is_drained)| async move {
            Some(it.service.drain(is_drained.then(Drain::default)).await.map_err(|error| error.to_string()))
        });
        on.later(|it, StartDrain(drain)| async move {
            Some(it.service.drain(Some(drain)).await.map_err(|error| error.to_string()))
        });
        on.later(|it, ValidateAddresses(addresses)| async move {
            Some(it.try_for_member(addresses).await.map_err(|error| error.to_string()))
        });
    }

    fn start(self: Arc<Self>, config: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        self.reconfigure(config);
        parts.component::<SettingsFeature>().validator.get_or_init(|| Arc::downgrade(&self) as _);
        let part = Arc::new(ServicePart::new(&self, config, parts));
        tasks.spawn_until_stop("the service addresses", part.run(parts.take()));
        tasks.before_stop.push(Box::pin(control::leave(self.service.clone())));
        self.reports.follow(self.service.report.subscribe(), tasks);
        self.reports.follow(self.service.others.subscribe(), tasks);
        self.reports.follow(self.routes.sessions.subscribe(), tasks);
    }

    fn reconfigure(&self, config: &Config) {
        publish(&self.service.plan, config.service_plan());
        publish(&self.service.drain_file, config.dns.drain_file.clone());
        // The content of a password file may have changed.
        self.routes.settings.send_replace(config.bgp.clone());
    }

    fn report(&self, report: &mut NodeReport, details: &mut NodeDetails) {
        details.service = self.service.report();
        details.other_machines.clone_from(&self.service.others.borrow());
        details.routers.clone_from(&self.routes.sessions.borrow());
        details.warnings.extend(self.service.drain_file_problem.borrow().clone());
        report.in_lan.clone_from(&self.service.in_lan.borrow());
        let held = details.service.addresses.iter().filter(|state| state.held_since_ms.is_some());
        report.held = held.map(|state| state.address).filter(|address| report.in_lan.contains(address)).collect();
        let announced = details.routers.iter().flat_map(|state| state.session.announced.iter().copied());
        report.announced = Vec::from_iter(BTreeSet::from_iter(announced));
        report.is_drained = self.service.condition.borrow().is_drained();
    }
}
