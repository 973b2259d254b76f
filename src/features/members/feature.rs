//! Registers the member list.

use std::sync::Arc;

use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::{Admin, Reader};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{Parts, ReportDiskFault, Responders, Tasks, publish_reports, watch_members};
use grapevine_control::config::Config;
use grapevine_control::feature::Feature;
use grapevine_io::host::wall_ms;
use grapevine_membership::report::NodeVitals;
use grapevine_node::inquiry::{CurrentVitals, FullReport, WallClock};

use super::state::MembersFeature;
use super::{commands, handlers};

impl Feature for MembersFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(handlers::MEMBERS, Reader, handlers::members),
            on(handlers::MEMBER_EVENTS, Reader, handlers::member_events).query::<handlers::MemberEventsQuery>(),
            on(handlers::FORGET_MEMBER, Admin, handlers::forget),
            on(handlers::NEW_CLUSTER, Admin, handlers::new_cluster),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::args("init", commands::init::init).group(HelpGroup::Cluster).leading(),
            CommandSpec::args("invite", commands::init::invite).group(HelpGroup::Cluster).leading(),
            CommandSpec::args("join", commands::init::join).group(HelpGroup::Cluster).leading(),
            CommandSpec::args("member", commands::members::run).group(HelpGroup::Cluster),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|_, WallClock| wall_ms());
        on.now(|members, CurrentVitals| NodeVitals { wall_ms: wall_ms(), queries: members.reports.queries_received() });
        on.later(|members, ReportDiskFault {}| async move { members.reports.disk_fault().await });
        on.later(|members, FullReport| async move {
            Some(Box::new(Arc::unwrap_or_clone(members.reports.present_report().await?)))
        });
    }

    fn start(self: Arc<Self>, _: &Config, _: &mut Parts, tasks: &mut Tasks) {
        tasks.spawn_until_stop("the node report", publish_reports(self.reports.clone()));
        tasks.spawn_until_stop("the observation of members", watch_members(self.reports.clone()));
    }
}
