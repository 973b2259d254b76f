//! Upstreams whose answers cannot be validated: the messages about them, and their acceptance.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::tables::{Kind, RowChange};
use grapevine_configuration::validation_policy::{AcceptedUpstream, SigningUpstream};
use grapevine_control::api::api_request::{ApiRequest, post};
use grapevine_control::api::{ApiError, Caller};
use grapevine_control::transaction::{ALL_MEMBERS, Confirmation};
use grapevine_io::host::wall_ms;
use grapevine_io::resolver::{ACCEPT_COMMAND, Dns64Upstream, MissingSignatures, Resolver, UnsignedUpstream};

use super::state::Ctx;

/// The upstreams that are used without validation although the settings ask for it. They need no attention.
pub(crate) fn unvalidated_remarks(resolver: &Resolver) -> Vec<String> {
    let unsigned = resolver.unsigned_upstreams().into_iter().filter(|it| it.missing == MissingSignatures::Unvalidated);
    let with_dns64 = resolver.dns64_upstreams();
    let unsigned =
        unsigned.map(|UnsignedUpstream { address, .. }| match with_dns64.iter().find(|it| it.address == address) {
            Some(upstream) => dns64_remark(upstream, "so its answers are not validated"),
            None => format!("the upstream {address} supplies no DNSSEC signatures, so its answers are not validated"),
        });
    let inherited = resolver.has_inherited_forwarder().then(|| {
        let when = if resolver.is_upgrading() { " when all members are upgraded" } else { "" };
        format!(
            "forwarded answers are not validated: the cluster had a private forwarder before its upgrade, and may depend on \
             unsigned internal names; `grapevine settings set resolver.validate auto` starts DNSSEC validation{when}"
        )
    });
    inherited.into_iter().chain(unsigned).collect()
}

/// The validated upstreams whose DNS64 has no effect.
pub(crate) fn dns64_remarks(resolver: &Resolver) -> Vec<String> {
    let validated = resolver.dns64_upstreams().into_iter().filter(|upstream| upstream.is_validated);
    validated.map(|upstream| dns64_remark(&upstream, "which DNSSEC validation discards")).collect()
}

fn dns64_remark(Dns64Upstream { address, prefix, .. }: &Dns64Upstream, consequence: &str) -> String {
    format!(
        "the upstream {address} synthesizes IPv6 addresses (DNS64), {consequence}; with `grapevine settings set \
         resolver.dns64 {prefix}`, the nodes synthesize them from validated answers"
    )
}

/// The upstreams whose answers fail, because they supply no signatures.
pub(crate) fn stripping_warnings(resolver: &Resolver) -> Vec<String> {
    resolver.unsigned_upstreams().iter().filter_map(warning).collect()
}

fn warning(UnsignedUpstream { address, missing, .. }: &UnsignedUpstream) -> Option<String> {
    match missing {
        MissingSignatures::Unvalidated => None,
        MissingSignatures::Stopped => Some(format!(
            "the upstream {address} has stopped supplying DNSSEC signatures, so its answers fail; if that is expected, as \
             with a new router, `{ACCEPT_COMMAND}` uses it without validation"
        )),
        MissingSignatures::Required => Some(format!(
            "the upstream {address} supplies no DNSSEC signatures, so its answers fail; replace it, because validation is \
             required while resolver.validate is true or root is an upstream"
        )),
    }
}

pub(crate) const ACCEPT_UNSIGNED: ApiRequest<(), Vec<String>> = post(
    "/v1/resolver/accept-unsigned",
    "Use this node's upstreams that have stopped supplying DNSSEC signatures without validation, and list them",
);

pub(super) async fn accept(State(shared): Ctx, caller: Caller) -> Result<(Confirmation, Json<Vec<String>>), ApiError> {
    let resolver = shared.resolver()?;
    resolver.probe_signatures().await;
    let mut unsigned = resolver.unsigned_upstreams();
    let stopped = Vec::from_iter(unsigned.extract_if(.., |it| it.missing == MissingSignatures::Stopped));
    if let Some(reason) = unsigned.iter().find_map(warning).filter(|_| stopped.is_empty()) {
        return Err(ApiError::new(StatusCode::CONFLICT, format!("nothing was changed: {reason}")));
    }
    let state = shared.resolver.validation();
    state.forget(|id| stopped.iter().any(|upstream| upstream.id == id));
    let stored = stopped.iter().filter(|upstream| state.rules().signing.contains(&upstream.id));
    let rows = Vec::from_iter(stored.flat_map(|it| {
        let verdict = SigningUpstream { id: it.id }.key();
        [
            RowChange::discard::<SigningUpstream>(&verdict),
            RowChange::put(&AcceptedUpstream { id: it.own_id, at_ms: wall_ms() }),
        ]
    }));
    let mut confirmation = Confirmation::default();
    if !rows.is_empty() {
        confirmation = shared.transactions.commit_config(&caller, EntryChange::Rows(rows), Some(ALL_MEMBERS)).await?;
    }
    shared.apply_rules();
    Ok((confirmation, Json(stopped.into_iter().map(|upstream| upstream.address).collect())))
}
