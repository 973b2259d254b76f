//! Registers the member list.

use std::sync::Arc;

use super::state::MembersFeature;
use super::{commands, handlers};
use crate::admin::routes::{ApiRoute, on};
use crate::api::Needs::{Admin, Reader};
use crate::cli::{CommandSpec, HelpGroup};
use crate::cluster::{Parts, ReportDiskFault, Responders, Tasks, publish_reports, watch_members};
use crate::config::Config;
use crate::features::Feature;
use crate::host::wall_ms;
use crate::inquiry::{CurrentVitals, FullReport, WallClock};
use crate::report::NodeVitals;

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
