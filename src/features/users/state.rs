//! The state and the dependencies of users, tokens and sessions.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::admin::{Assets, Logins, WebCertificates};
use grapevine_control::cluster::{Cluster, ClusterKeys, Component, Parts, Process};
use grapevine_control::transaction::Transactions;
use grapevine_io::audit::AuditJournal;

use crate::access::AccessFeature;
use crate::settings::SharedSettings;

/// Users and their sessions.
pub struct UsersFeature {
    pub(super) cluster: Cluster,
    pub(super) transactions: Arc<Transactions>,
    pub(super) assets: Arc<Assets>,
    pub(super) audit: Arc<AuditJournal>,
    pub(super) certificates: Arc<WebCertificates>,
    pub(super) keys: Arc<dyn ClusterKeys>,
    pub(super) logins: Arc<Logins>,
    pub(super) process: Process,
    pub(super) settings: Arc<dyn SharedSettings>,
    pub(super) access: Arc<AccessFeature>,
}

pub(super) type Ctx = State<Arc<UsersFeature>>;

impl Component for UsersFeature {
    fn new(parts: &mut Parts) -> UsersFeature {
        UsersFeature {
            cluster: parts.get(),
            transactions: parts.component(),
            assets: parts.get(),
            audit: parts.get(),
            certificates: parts.get(),
            keys: parts.get(),
            logins: parts.get(),
            process: parts.get(),
            settings: parts.get(),
            access: parts.component(),
        }
    }
}
