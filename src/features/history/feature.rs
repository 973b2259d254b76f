//! Registers the change history.

use std::sync::Arc;

use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::{AnyEditor, Editor, PolicyReader, Reader, RecordEditor};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{BLAME, ClusterFacts, Notice, Parts, Problem, Responders, Status, Tasks};
use grapevine_control::config::Config;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_node::inquiry::{FetchChange, FindEdits, FindSerial, OutlineChange};

use super::kept_edits::KeepEditsJob;
use super::state::HistoryFeature;
use super::{change_set, commands, conflicts, log, tables, undo};
use crate::zones::declare::MAX_BODY;

impl Feature for HistoryFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(log::ZONE_LOG, Reader, log::log).query::<log::LogQuery>(),
            on(log::DIFF, Reader, log::diff).query::<log::DiffQuery>(),
            on(log::SHOW, Reader, log::show).query::<log::ShowQuery>(),
            on(BLAME, Reader, log::blame).query::<log::BlameQuery>(),
            on(log::ROLL_BACK, RecordEditor, log::rollback).query::<log::RollbackQuery>(),
            on(undo::zone_edit::UNDO, RecordEditor, undo::zone_edit::undo).query::<undo::zone_edit::UndoQuery>(),
            on(conflicts::DROP_INCARNATION, Editor, conflicts::drop_incarnation).query::<conflicts::DropQuery>(),
            on(conflicts::CONFLICTS, Reader, conflicts::conflicts),
            on(tables::TABLE_ROWS, PolicyReader, tables::rows),
            on(change_set::COMMIT_SET, AnyEditor, change_set::change).takes_up_to(MAX_BODY).may_be_pending(),
            on(undo::routes::UNDO_CHANGE, AnyEditor, undo::routes::undo),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::args("apply", commands::apply::run).group(HelpGroup::Zones),
            CommandSpec::noun("change", "Lists the changes of zones and of the cluster's configuration")
                .group(HelpGroup::History)
                .leading(),
            CommandSpec::args("change list", commands::changes::list),
            CommandSpec::noun("conflict", "Lists conflicts between concurrent changes")
                .group(HelpGroup::History)
                .leading(),
            CommandSpec::args("conflict list", commands::conflicts::list),
            CommandSpec::args("undo", commands::undo::run).group(HelpGroup::History).leading(),
            CommandSpec::args("zone blame", commands::blame::run),
            CommandSpec::args("zone diff", commands::versions::diff),
            CommandSpec::noun("zone incarnation", "Manages the incarnations of a zone that was created more than once"),
            CommandSpec::args("zone incarnation remove", commands::conflicts::drop_incarnation),
            CommandSpec::args("zone log", commands::log::run),
            CommandSpec::args("zone rollback", commands::versions::rollback),
            CommandSpec::args("zone show", commands::versions::show),
            CommandSpec::args("zone undo", commands::undo::zone_undo),
        ]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![
            console_file!("change_list.js").preloaded(),
            console_file!("conflicts.js"),
            console_file!("history.js").page(41, "History", "history"),
            console_file!("phrases.js").preloaded(),
        ]
    }

    fn start(self: Arc<Self>, _: &Config, _: &mut Parts, tasks: &mut Tasks) {
        tasks.spawn_job(KeepEditsJob(self));
    }

    fn notices(&self, _: &Status, _: &ClusterFacts, notices: &mut Vec<Notice>) {
        let replaced = self.deletions_with_edits().into_iter().filter(|(_, is_replaced)| *is_replaced);
        for zone in
            replaced.map(|(row, _)| row.origin).chain(self.contested_annotations().into_iter().map(|(zone, _)| zone))
        {
            let text = format!("zone {zone} lacks a concurrent change; `grapevine conflict list` shows it");
            notices.push(Problem::Conflicts { zone }.says(text).restricted());
        }
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.later(
            |history, FindEdits(zone, wanted)| async move { Some(history.cluster.known_edits(&zone, &wanted).await) },
        );
        on.later(|history, FindSerial(zone, serial)| async move {
            Some(Vec::from_iter(history.edit_with_serial(&zone, serial).await))
        });
        on.later(|history, OutlineChange(id)| async move { Some(history.outline_of_change(id).await) });
        on.later(|history, FetchChange(name)| async move { Some(history.whole_change(name).await) });
    }
}
