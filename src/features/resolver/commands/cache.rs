//! `grapevine cache`: shows and removes cached answers about names outside the cluster's zones.

use grapevine_answering::resolution::{CachedAnswer, FlushReport};
use grapevine_control::cli::{CommandFailure, Exit, OutputArgs};
use grapevine_dns::text::{asked_name, plural};
use grapevine_dns::zone::Name;

use crate::resolver::handlers::{CACHED, FLUSH};

/// Shows or flushes entries of the resolver cache
#[derive(clap::Subcommand, Debug)]
pub(crate) enum CacheCommand {
    /// Shows the cached answers for a name on this node
    Show(CacheArgs),
    /// Flushes a domain and its subdomains from the cache of every node
    Flush(CacheArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct CacheArgs {
    /// The domain name, or a URL or other string that contains it
    #[arg(value_parser = asked_name)]
    name: Name,
    #[command(flatten)]
    output: OutputArgs,
}

pub(crate) fn run(command: &CacheCommand) -> Result<Exit, CommandFailure> {
    match command {
        CacheCommand::Show(args) => {
            let answers = args.output.control.ask(CACHED.of(&args.name))?;
            args.output.json.print(&answers, || show(&args.name, &answers))?;
        }
        CacheCommand::Flush(args) => {
            let report = args.output.control.ask(FLUSH.of(&args.name))?;
            args.output.json.print(&report, || flushed(&report))?;
            if !report.silent.is_empty() {
                return Ok(Exit::No);
            }
        }
    }
    Ok(Exit::Ok)
}

fn show(name: &Name, answers: &[CachedAnswer]) -> String {
    if answers.is_empty() {
        return format!("no answer about {name} is cached on this node\n");
    }
    let lines = answers.iter().flat_map(|answer| {
        let CachedAnswer { name, rtype, rcode, remaining_s, records } = answer;
        let head = format!("; {name} {rtype}: {rcode}, used for {remaining_s} s\n");
        std::iter::once(head).chain(records.iter().map(|record| format!("{record}\n")))
    });
    lines.collect()
}

fn flushed(report: &FlushReport) -> String {
    let (answers, members) = (plural(report.answers as usize, "answer"), plural(report.members.len(), "member"));
    let mut text = format!("{answers} removed on {members}\n");
    if !report.silent.is_empty() {
        text += &format!("not answered by {}; repeat the command when they are back\n", report.silent.join(", "));
    }
    text
}
