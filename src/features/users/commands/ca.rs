//! `grapevine ca`: the certificate authority of the web console.

use grapevine_control::cli::{CommandFailure, Exit, OutputArgs, warn};
use grapevine_control::cluster::STATUS;

use crate::users::certificate::CERTIFICATE;

/// Exports the certificate authority (CA) of the web console
#[derive(clap::Subcommand, Debug)]
pub(crate) enum CaCommand {
    /// Prints the CA certificate with which browsers trust the web console on all nodes
    ///
    /// It is constrained to the consoles' current names and addresses. Export it again after you add one, and after `key rotate`.
    /// Nodes with their own certificate do not need it.
    Show(OutputArgs),
}

pub(crate) fn run(CaCommand::Show(args): &CaCommand) -> Result<Exit, CommandFailure> {
    let certificate = args.control.ask(CERTIFICATE)?;
    args.json.print(&certificate, || certificate.clone())?;
    let status = args.control.ask(STATUS)?;
    let members = status.node_status.members.iter().filter(|member| !member.this_node && !member.is_forgotten());
    for member in members.filter(|member| !status.overview.health.contains_key(&member.name)) {
        warn(format!(
            "{} does not answer, so only its name and gossip address are covered; export again when it is back",
            member.name
        ));
    }
    Ok(Exit::Ok)
}
