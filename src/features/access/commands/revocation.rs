//! Reports on which nodes a revocation has taken effect.

use serde::de::DeserializeOwned;

use crate::admin::ApiCall;
use crate::cli::{CommandFailure, ControlArgs, Exit, ask, print};
use crate::transaction::Confirmation;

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
pub(crate) fn report_unconfirmed(members: &Confirmation) -> Result<(), CommandFailure> {
    let Some(names) = members.missing() else { return Ok(()) };
    print(&format!(
        "not confirmed by {names}: a node accepts the old credential until it reaches another node; stop it if that cannot wait\n"
    ))
}
