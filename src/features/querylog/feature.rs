//! Registers the query log.

use std::sync::Arc;

use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::QueryReader;
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{Parts, Responders, Tasks};
use grapevine_control::config::Config;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_dns::codec;
use grapevine_io::query_store::write_at_end;
use grapevine_node::inquiry::QueryStatistics;

use super::list_hits::{CountHits, LIST_HITS, list_hits};
use super::member_search::{DetailedStatistics, SearchWithAddresses};
use super::state::QueryLogFeature;
use super::{commands, handlers};

impl Feature for QueryLogFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(handlers::QUERIES, QueryReader, handlers::queries).query::<handlers::QueriesQuery>(),
            on(handlers::FIGURES, QueryReader, handlers::figures).query::<handlers::FiguresQuery>(),
            on(LIST_HITS, QueryReader, list_hits),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::noun("query", "Searches the query log").group(HelpGroup::Monitoring),
            CommandSpec::args("query list", commands::queries::run),
        ]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![
            console_file!("explanation.js"),
            console_file!("lookup.js"),
            console_file!("queries.js").page(11, "Query log", "log"),
            console_file!("query_export.js"),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.later(|log, CountHits(from_ms)| async move { log.policy_hits(from_ms).await.ok() });
        on.later(|log, SearchWithAddresses(search)| async move { log.search_with_addresses(search).await });
        on.later(|log, DetailedStatistics(search)| async move { log.detailed_stats(search).await });
        on.later(|log, QueryStatistics(search)| async move {
            log.query_stats(search).await.ok().map(|it| codec::encode(&it))
        });
    }

    fn start(self: Arc<Self>, _: &Config, _: &mut Parts, tasks: &mut Tasks) {
        tasks.spawn_named("the query log", write_at_end(self.queries.clone(), tasks.stop()));
    }

    fn reconfigure(&self, config: &Config) {
        self.queries.configure(config.queries.clone());
    }
}
