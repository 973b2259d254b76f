//! Registers the status and the metrics, and this node's warnings about its certificate and its addresses.

use std::time::Duration;

use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, get, on};
use grapevine_control::api::Needs::{Monitor, Nobody, Reader};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::STATUS;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_io::host::unix_time;
use grapevine_io::{certificate, late_address};
use grapevine_membership::report::{NodeDetails, NodeReport};

use super::state::StatusFeature;
use super::{commands, events, handlers};
use crate::history::CHANGES;

/// A certificate that is valid for less time than this is reported. Programs such as certbot renew it 30 days before.
const CERTIFICATE_TIME: Duration = Duration::from_hours(14 * 24);

impl Feature for StatusFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(STATUS, Reader, handlers::status).query::<handlers::StatusQuery>(),
            on(handlers::SUMMARY, Monitor, handlers::summary),
            on(CHANGES, Reader, events::changes).query::<events::ChangesQuery>(),
            get("/v1/events", Reader, events::events)
                .about("The state of the cluster as server-sent events")
                .sends("text/event-stream"),
            get("/metrics", Monitor, handlers::metrics).about("Counters and gauges for Prometheus").sends("text/plain"),
            get("/livez", Nobody, handlers::live).about("Whether the process answers").sends("text/plain"),
            get("/readyz", Nobody, handlers::ready).about("Whether the node should get queries").sends("text/plain"),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::args("status", commands::status::run).group(HelpGroup::Monitoring).leading(),
            CommandSpec::args("top", commands::top::run).group(HelpGroup::Monitoring).leading(),
            CommandSpec::args("metrics", commands::metrics::run)
                .about("Prints the metrics in the Prometheus text format")
                .group(HelpGroup::Monitoring),
        ]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![
            console_file!("cluster.js").page(40, "Cluster", "cluster"),
            console_file!("dashboard.js").page(10, "Dashboard", "dashboard").preloaded(),
            console_file!("nodes.js").preloaded(),
            console_file!("problems.js").preloaded(),
            console_file!("setup.js").preloaded(),
            console_file!("statistics.js").preloaded(),
            console_file!("topology.js"),
        ]
    }

    fn report(&self, _: &mut NodeReport, details: &mut NodeDetails) {
        details.warnings.extend(self.missing_addresses().into_iter().chain(self.expiring_certificate()));
    }
}

impl StatusFeature {
    fn expiring_certificate(&self) -> Option<String> {
        let path = self.process.certificate.as_ref()?;
        let now = unix_time();
        let left = Duration::from_secs(certificate::expiry(path)?).checked_sub(now);
        let when = match left {
            None => "has expired".to_owned(),
            Some(left) if left < CERTIFICATE_TIME => format!("expires in {} days", left.as_secs() / 86_400),
            Some(_) => return None,
        };
        Some(format!("the certificate {} {when}; the node reloads a new file automatically", path.display()))
    }

    /// The addresses at which clients cannot reach the node.
    fn missing_addresses(&self) -> Vec<String> {
        let own = self.process.dns.iter().chain(&self.process.service);
        let missing = own.filter(|address| !late_address::is_here(address.ip()));
        let tell =
            |address| format!("no interface has the address of {address}; the node serves it once it is assigned");
        missing.map(tell).collect()
    }
}
