//! Registers zones and records.

use std::sync::Arc;
use std::time::Duration;

use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::{Admin, Editor, Reader, RecordEditor};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{ClusterFacts, DELETE_ZONE, Notice, Parts, Responders, Status, Tasks, ZONES, served};
use grapevine_control::config::Config;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{ALL_MEMBERS, Diagnostic, Effect, FollowUp};
use grapevine_dns::zone::metazone_name;
use grapevine_io::ports::FilesHandle;
use grapevine_membership::report::{Decision, HeldFile, NodeDetails, NodeReport};
use grapevine_node::inquiry::{ApproveFile, ListHeldFiles, RejectFile, ServedZone, SettleFile};

use super::digest_job::DigestJob;
use super::state::ZonesFeature;
use super::{
    adopt, commands, decide, declare, handlers, privacy, record_pages, records, template, text_edit, wait, warnings,
};

/// The maximum number of held files reported to another node. They are enough to show that something is wrong with a
/// whole directory.
const MAX_FILES_TOLD: usize = 1000;

/// The maximum number of findings reported per file.
const MAX_FINDINGS_TOLD: usize = 20;

impl Feature for ZonesFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(ZONES, Reader, handlers::zones),
            on(handlers::ZONE, Reader, handlers::zone),
            on(record_pages::RECORDS, Reader, record_pages::records).query::<record_pages::RecordsQuery>(),
            on(wait::WAIT, Reader, wait::wait).query::<wait::WaitQuery>(),
            on(records::EDIT_RECORDS, RecordEditor, records::edit).takes_up_to(records::MAX_BODY).may_be_pending(),
            on(template::TEMPLATE, Reader, template::template).query::<template::TemplateQuery>(),
            on(declare::DECLARE_ZONE, RecordEditor, declare::declare)
                .query::<declare::DeclareQuery>()
                .takes_up_to(declare::MAX_BODY)
                .may_be_pending(),
            on(text_edit::EDIT_TEXT, RecordEditor, text_edit::edit_text)
                .takes_up_to(2 * records::MAX_BODY)
                .may_be_pending(),
            on(DELETE_ZONE, Editor, handlers::delete),
            on(privacy::SET_PRIVACY, Admin, privacy::set),
            on(adopt::ADOPT_ZONE, Admin, adopt::adopt),
            on(decide::APPROVE_FILE, Editor, decide::approve).query::<decide::DecisionQuery>(),
            on(decide::REJECT_FILE, Editor, decide::reject).query::<decide::DecisionQuery>(),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::noun("zone", "Manages zones, their history and their transfers")
                .group(HelpGroup::Zones)
                .leading(),
            CommandSpec::args("zone list", commands::list::run),
            CommandSpec::args("zone add", commands::create::run),
            CommandSpec::args("zone set", commands::privacy::run),
            CommandSpec::args("zone remove", commands::delete::run),
            CommandSpec::args("zone adopt", commands::adopt::run),
            CommandSpec::args("zone approve", commands::decide::approve)
                .about("Accepts a held file as it is; if the file is missing, deletes the zone after a confirmation"),
            CommandSpec::args("zone reject", commands::decide::reject)
                .about("Discards a held file, and restores the served zone in it"),
            CommandSpec::args("zone check", commands::check::run),
            CommandSpec::args("zone wait", commands::wait::run),
            CommandSpec::subcommands("record", commands::record::run).group(HelpGroup::Zones),
        ]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![
            console_file!("privacy.js"),
            console_file!("record_drafts.js"),
            console_file!("record_form.js"),
            console_file!("records.js"),
            console_file!("signing.js"),
            console_file!("text_edit.js"),
            console_file!("upload.js"),
            console_file!("zone.js"),
            console_file!("zones.js").page(20, "Zones", "zones"),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|zones, ListHeldFiles| reported(&zones.files));
        on.now(|zones, ServedZone(zone)| served(&zones.cluster.zones, &zone));
        on.later(|zones, SettleFile(zone)| async move {
            // A joining node stores edits without serving them. The member asks again.
            let status = &zones.cluster.status_handle;
            if !status.last_members().initialised && !status.now().await.initialised {
                return None;
            }
            let held = zones.files.await_saves(&zone).await.ok()?.map(cut);
            // A `status` on any node after this answer must show the held file.
            if held.is_some() {
                zones.reports.present_report().await;
            }
            Some(held)
        });
        on.later(|zones, ApproveFile(zone, may_delete)| async move {
            let decided = zones.files.decide(&zone, Decision::Approve, may_delete).await.ok();
            // The member that has asked recognises a deletion by the zone's absence.
            if may_delete {
                zones.transactions.await_members(metazone_name(), ALL_MEMBERS).await;
            }
            decided
        });
        on.later(
            |zones, RejectFile(zone)| async move { zones.files.decide(&zone, Decision::Reject, false).await.ok() },
        );
    }

    fn start(self: Arc<Self>, _: &Config, _: &mut Parts, tasks: &mut Tasks) {
        self.reports.follow(self.files.held.clone(), tasks);
        tasks.spawn_job(DigestJob(self.cluster.clone()));
    }

    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        effect
            .edits
            .iter()
            .flat_map(|edit| warnings::of_records(effect, edit).into_iter().chain(self.without_rules(edit)))
            .chain(warnings::of_ttls(effect))
            .collect()
    }

    fn follow_up<'a>(&'a self, effect: &'a Effect<'a>, _: Option<Duration>) -> FollowUp<'a> {
        Some(Box::pin(self.unwritten(effect)))
    }

    fn report(&self, _: &mut NodeReport, details: &mut NodeDetails) {
        details.files = reported(&self.files);
    }

    fn notices(&self, _: &Status, _: &ClusterFacts, notices: &mut Vec<Notice>) {
        notices.extend(self.without_servers());
        notices.extend(self.expiring_signatures());
    }
}

/// The file with a limited number of findings.
fn cut(mut held: HeldFile) -> HeldFile {
    held.diagnostics.truncate(MAX_FINDINGS_TOLD);
    held
}

/// The held files, within the limits for reports.
fn reported(files: &FilesHandle) -> Vec<HeldFile> {
    files.held.borrow().iter().take(MAX_FILES_TOLD).cloned().map(cut).collect()
}
