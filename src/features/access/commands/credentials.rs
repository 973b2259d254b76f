//! The author and the last use of tokens, keys and rules, as their lists show them, and the nodes on which a
//! revocation has taken effect.

use grapevine_configuration::access::{AccessRule, ClientAction, CredentialKind};
use grapevine_control::api::ApiCall;
use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, TextTable, ago, ask, print};
use grapevine_control::transaction::Confirmation;
use grapevine_io::host::wall_ms;
use serde::de::DeserializeOwned;

use crate::access::credentials::{CREDENTIALS, CredentialReport, CredentialsReport, LastUse, MadeBy, SilentMember};

/// All that the cluster knows about the entries of one kind.
pub(crate) fn find(args: &ControlArgs, kind: CredentialKind) -> Result<CredentialsReport, CommandFailure> {
    let mut report = args.ask(CREDENTIALS)?;
    report.credentials.retain(|entry| entry.kind == kind);
    Ok(report)
}

/// A table of entries with these columns, then the creation and the last use of each. The first column has the
/// names.
pub(crate) fn table<const N: usize>(columns: [&str; N], rows: Vec<[String; N]>, report: &CredentialsReport) -> String {
    let columns = Vec::from_iter(columns.into_iter().chain(["CREATED", "LAST USED"]));
    let (mut table, now_ms) = (TextTable::new(&columns), wall_ms());
    for row in rows {
        let entry = report.credentials.iter().find(|entry| entry.name == row[0]);
        let cells = entry.map_or_else(|| ["-", "-"].map(str::to_owned), |entry| cells(entry, now_ms));
        table.cells(row.into_iter().chain(cells).collect());
    }
    table.render() + &unknown("last uses", &report.unknown_on)
}

fn cells(CredentialReport { kind, name, made, last_use }: &CredentialReport, now_ms: u64) -> [String; 2] {
    let none = || "-".to_owned();
    let made = made.as_ref().map_or_else(none, |MadeBy { who, node, at_ms }| {
        let by = if who.is_empty() { String::new() } else { format!(" by {who}") };
        format!("{}{by} on {node}", ago(*at_ms, now_ms))
    });
    let is_query_rule = name.parse().is_ok_and(|rule: AccessRule| rule.action() == ClientAction::Query);
    let unused = || if is_query_rule { "not recorded".to_owned() } else { none() };
    let last_use = last_use.as_ref().map_or_else(unused, |LastUse { at_ms, client, node }| {
        // Nodes also sign their own messages to other servers.
        let direction = if *kind == CredentialKind::Key { "with" } else { "from" };
        format!("{} {direction} {client} on {node}", ago(*at_ms, now_ms))
    });
    [made, last_use]
}

/// A line about the members that did not answer. Empty if all did.
pub(super) fn unknown(what: &str, members: &[SilentMember]) -> String {
    let members: Vec<String> = members.iter().map(|member| format!("{} ({})", member.node, member.reason)).collect();
    if members.is_empty() {
        String::new()
    } else {
        format!("\n{what} on other nodes are unknown: {}\n", members.join(", "))
    }
}

/// Sends a request that revokes a credential. `done` describes the result, with the nodes on which it applies.
pub(crate) fn revoke<A: DeserializeOwned>(
    control: &ControlArgs,
    call: ApiCall<A>,
    done: impl FnOnce(A, &str) -> String,
) -> Result<Exit, CommandFailure> {
    let (answer, confirmation) = ask(control.client()?.send_confirmed(call))?;
    print(&format!("{}\n", done(answer, &confirmation.nodes())))?;
    report_unconfirmed(&confirmation).map(|()| Exit::Ok)
}

/// Lists the nodes that may still accept the credential. The revocation is stored, so the command has succeeded.
pub fn report_unconfirmed(members: &Confirmation) -> Result<(), CommandFailure> {
    let Some(names) = members.missing() else { return Ok(()) };
    print(&format!(
        "not confirmed by {names}: a node accepts the old credential until it reaches another node; stop it if that cannot wait\n"
    ))
}
