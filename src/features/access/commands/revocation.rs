//! Reports on which nodes a revocation has taken effect.

use serde::de::DeserializeOwned;

use crate::admin::ApiCall;
use crate::cli::{CommandFailure, ControlArgs, Exit, ask, print};
use crate::features::access::revocation::Confirmation;

/// Sends a request that revokes a credential. `done` describes the result, with the nodes on which it applies.
pub(crate) fn revoke<A: DeserializeOwned>(
    control: &ControlArgs,
    call: ApiCall<A>,
    done: impl FnOnce(A, &str) -> String,
) -> Result<Exit, CommandFailure> {
    let (answer, confirmation) = ask(control.client()?.send_confirmed(call))?;
    let nodes = match confirmation.pending.len() + confirmation.down.len() {
        0 => "all nodes".to_owned(),
        missing => format!("{} of {} nodes", confirmation.confirmed, confirmation.confirmed + missing),
    };
    print(&format!("{}\n", done(answer, &nodes)))?;
    report_unconfirmed(&confirmation).map(|()| Exit::Ok)
}

/// Lists the nodes that may still accept the credential. The revocation is stored, so the command has succeeded.
pub(crate) fn report_unconfirmed(Confirmation { pending, down, .. }: &Confirmation) -> Result<(), CommandFailure> {
    let pending_names = pending.iter().map(|node| format!("{node} (no answer or a full disk)"));
    let names: Vec<String> = pending_names.chain(down.iter().map(|node| format!("{node} (down)"))).collect();
    if !names.is_empty() {
        print(&format!(
            "not confirmed by {}: a node accepts the old credential until it reaches another node; stop it if that cannot wait\n",
            names.join(", ")
        ))?;
    }
    Ok(())
}
