//! `grapevine nta`: negative trust anchors.

use grapevine_configuration::validation_policy::NegativeAnchor;
use grapevine_control::cli::{CommandFailure, Exit, OutputArgs, TextTable, ask_policy};
use grapevine_dns::text::span;
use grapevine_dns::zone::Name;
use grapevine_io::host::wall_ms;

use crate::resolver::negative_anchors::{ADD_ANCHOR, AddNegativeAnchor, LIST_ANCHORS, REMOVE_ANCHOR};

/// Manages negative trust anchors, which suspend the DNSSEC validation of a broken domain
#[derive(clap::Subcommand, Debug)]
pub(crate) enum NtaCommand {
    /// Lists the negative trust anchors
    List(OutputArgs),
    /// Suspends the validation of a domain and its subdomains on all nodes
    Add {
        /// The domain
        domain: Name,
        /// The time until the anchor expires, at most 7d [default: 1d]
        #[arg(long = "for", value_name = "TIME")]
        lifetime: Option<String>,
        #[command(flatten)]
        output: OutputArgs,
    },
    /// Resumes the validation of a domain
    Remove {
        /// The domain
        domain: Name,
        #[command(flatten)]
        output: OutputArgs,
    },
}

pub(crate) fn run(command: &NtaCommand) -> Result<Exit, CommandFailure> {
    match command {
        NtaCommand::List(output) => {
            let anchors = output.control.ask(LIST_ANCHORS)?;
            output.json.print(&anchors, || list(&anchors))?;
        }
        NtaCommand::Add { domain, lifetime, output } => {
            let request = AddNegativeAnchor { domain: domain.clone(), lifetime: lifetime.clone() };
            let anchor = ask_policy(output.control.client()?.send(ADD_ANCHOR.with(&request)))?;
            let text = || format!("{domain} and its subdomains are not validated for {}\n", remaining(&anchor));
            output.json.print(&anchor, text)?;
        }
        NtaCommand::Remove { domain, output } => {
            output.control.ask(REMOVE_ANCHOR.with(domain))?;
            output.json.print(domain, || format!("the negative trust anchor for {domain} is removed\n"))?;
        }
    }
    Ok(Exit::Ok)
}

fn list(anchors: &[NegativeAnchor]) -> String {
    if anchors.is_empty() {
        return "there are no negative trust anchors\n".to_owned();
    }
    let mut table = TextTable::new(&["DOMAIN", "EXPIRES IN"]);
    for anchor in anchors {
        table.row([anchor.domain.to_string(), remaining(anchor)]);
    }
    table.render()
}

fn remaining(anchor: &NegativeAnchor) -> String {
    span(anchor.expires_ms.saturating_sub(wall_ms()).div_ceil(1000))
}
