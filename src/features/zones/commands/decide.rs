//! `grapevine zone approve` and `grapevine zone reject`: decide about a held file, on this node or another.

use crate::cli::{CommandFailure, ConfirmArgs, ControlArgs, Exit, JsonArgs, ZoneArg, ask, warn};
use crate::client::{ClientError, WOULD_DELETE};
use crate::cluster::DecisionReport;
use crate::features::zones::decide::decision_request;
use crate::working_copy::Decision;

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

/// Accepts a held file as it is
///
/// If the file is missing, this deletes the zone on every node. On a terminal the command asks first; scripts confirm
/// with --yes.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneApproveArgs {
    #[command(flatten)]
    decide: ZoneDecideArgs,
    #[command(flatten)]
    confirm: ConfirmArgs,
}

pub(crate) fn approve(args: &ZoneApproveArgs) -> Result<Exit, CommandFailure> {
    let ZoneApproveArgs { decide, confirm } = args;
    let decided = match decide.send(Decision::Approve, confirm.is_given())? {
        Err(ClientError::Refused { status: WOULD_DELETE, message }) => {
            if !confirm.asks() {
                return Err(CommandFailure::say(Exit::Usage, format_args!("{message}; confirm it with --yes")));
            }
            confirm.ask(&format!("{message}.\nDelete it?"), "nothing was deleted")?;
            decide.send(Decision::Approve, true)?
        }
        result => result,
    };
    decide.show(&decided?)
}

pub(crate) fn reject(args: &ZoneDecideArgs) -> Result<Exit, CommandFailure> {
    args.show(&args.send(Decision::Reject, false)??)
}

impl ZoneDecideArgs {
    fn send(
        &self,
        decision: Decision,
        may_delete: bool,
    ) -> Result<Result<DecisionReport, ClientError>, CommandFailure> {
        let client = self.control.client()?;
        let request = decision_request(&self.origin, decision, self.node.as_deref(), may_delete);
        ask(async { Ok::<_, CommandFailure>(client.send(request).await) })
    }

    fn show(&self, decided: &DecisionReport) -> Result<Exit, CommandFailure> {
        decided.warnings.iter().for_each(warn);
        self.json.print(decided, || format!("{} on {}: {}\n", decided.origin, decided.node, decided.outcome))?;
        Ok(Exit::Ok)
    }
}
