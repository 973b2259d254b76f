//! Registers `ask` and `explain`.

use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::Reader;
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::Responders;
use grapevine_control::feature::Feature;
use grapevine_node::inquiry::{ClientQuery, LocalQuery};

use super::state::ExplainFeature;
use super::{ask, commands, steps};

impl Feature for ExplainFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(ask::ASK, Reader, ask::ask).query::<ask::AskQuery>(),
            on(steps::EXPLAIN, Reader, steps::explain).query::<ask::AskQuery>(),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::args("ask", commands::run).group(HelpGroup::Monitoring),
            CommandSpec::args("explain", commands::explain)
                .about(
                    "Explains a response: the zone, wildcard or delegation, the authors of the records, and whether \
                     they were cached",
                )
                .group(HelpGroup::Monitoring),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.later(|explain, LocalQuery(name, rtype)| async move { Some(explain.ask_itself(&name, rtype, None).await) });
        on.later(|explain, ClientQuery(name, rtype, client)| async move {
            Some(explain.ask_itself(&name, rtype, Some(client)).await)
        });
    }
}
