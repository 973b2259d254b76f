//! `grapevine zone approve` and `grapevine zone reject`: decide about a held file, on this node or another.

use grapevine_control::api::ApiCall;
use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg, warn};
use grapevine_control::cluster::DecisionReport;
use grapevine_membership::report::Decision;

use crate::zones::decide::decision_request;

/// A zone with a held file; `grapevine status` lists them
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneDecideArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// The node that has the file, if several nodes hold one [default: this node, or the only one]
    #[arg(long, value_name = "NAME")]
    node: Option<String>,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn approve(args: &ZoneDecideArgs) -> Result<Exit, CommandFailure> {
    args.show(&args.control.ask(args.request(Decision::Approve, args.control.confirm.is_given()))?)
}

pub(crate) fn reject(args: &ZoneDecideArgs) -> Result<Exit, CommandFailure> {
    args.show(&args.control.ask(args.request(Decision::Reject, false))?)
}

impl ZoneDecideArgs {
    fn request(&self, decision: Decision, may_delete: bool) -> ApiCall<DecisionReport> {
        decision_request(&self.origin, decision, self.node.as_deref(), may_delete)
    }

    fn show(&self, decided: &DecisionReport) -> Result<Exit, CommandFailure> {
        decided.warnings.iter().for_each(warn);
        self.json.print(decided, || format!("{} on {}: {}\n", decided.origin, decided.node, decided.outcome))?;
        Ok(Exit::Ok)
    }
}
