//! The interface through which a feature registers everything that it has.

use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::Name;
use grapevine_membership::report::{NodeDetails, NodeReport};
use grapevine_node::node::Part;

use crate::admin::{ApiRoute, ConsoleFile};
use crate::api::{ApiError, Caller};
use crate::cli::CommandSpec;
use crate::cluster::{ClusterFacts, Component, Gauge, Notice, Parts, ReportSource, Responders, Status, Tasks};
use crate::config::Config;
use crate::transaction::{Diagnostic, Effect, FollowUp, PartsOrigin, Validator};

/// One feature. Its state is a [`Component`], which its handlers extract.
pub trait Feature: Component {
    /// Its HTTP routes.
    fn routes() -> Vec<ApiRoute>
    where
        Self: Sized,
    {
        Vec::new()
    }

    /// Its commands.
    fn commands() -> Vec<CommandSpec>
    where
        Self: Sized,
    {
        Vec::new()
    }

    /// Its scripts and styles for the web console.
    fn console() -> Vec<ConsoleFile>
    where
        Self: Sized,
    {
        Vec::new()
    }

    /// Registers its answers to the requests of other members.
    fn responders(_on: &mut Responders<'_, Self>)
    where
        Self: Sized,
    {
    }

    /// Starts its jobs and tasks.
    fn start(self: Arc<Self>, _config: &Config, _parts: &mut Parts, _tasks: &mut Tasks) {}

    /// Applies the settings after a reload, or after a change of the cluster's settings.
    fn reconfigure(&self, _config: &Config) {}

    /// The removal of its configuration for a zone that a client deletes. It joins that transaction.
    fn deleted_with(&self, _zone: &Name, _caller: &Caller, _origin: PartsOrigin) -> Option<Part> {
        None
    }

    /// Why a client's change could have no effect. An undo is not checked.
    fn refusal(&self, _parts: &[Part]) -> Option<ApiError> {
        None
    }

    /// Its warnings about a client's change, whichever request has made it. A dry run must have the same.
    fn warnings(&self, _effect: &Effect<'_>) -> Vec<Diagnostic> {
        Vec::new()
    }

    /// Its work before a client's change is confirmed, and its warnings that need a lookup or another task. `limit` is the
    /// rest of the client's wait.
    fn follow_up<'a>(&'a self, _effect: &'a Effect<'a>, _limit: Option<Duration>) -> FollowUp<'a> {
        None
    }

    /// Adds its state and its warnings to this node's report, which all members receive.
    fn report(&self, _report: &mut NodeReport, _details: &mut NodeDetails) {}

    /// Adds its problems to `status`.
    fn notices(&self, _status: &Status, _facts: &ClusterFacts, _notices: &mut Vec<Notice>) {}

    /// Its gauges for the metrics, as far as the caller may see them.
    fn gauges(&self, _caller: &Caller) -> Vec<Gauge> {
        Vec::new()
    }
}

impl<F: Feature> ReportSource for F {
    fn report(&self, report: &mut NodeReport, details: &mut NodeDetails) {
        Feature::report(self, report, details);
    }

    fn notices(&self, status: &Status, facts: &ClusterFacts, notices: &mut Vec<Notice>) {
        Feature::notices(self, status, facts, notices);
    }

    fn gauges(&self, caller: &Caller) -> Vec<Gauge> {
        Feature::gauges(self, caller)
    }
}

impl<F: Feature> Validator for F {
    fn deleted_with(&self, zone: &Name, caller: &Caller, origin: PartsOrigin) -> Option<Part> {
        Feature::deleted_with(self, zone, caller, origin)
    }

    fn refusal(&self, parts: &[Part]) -> Option<ApiError> {
        Feature::refusal(self, parts)
    }

    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        Feature::warnings(self, effect)
    }

    fn follow_up<'a>(&'a self, effect: &'a Effect<'a>, limit: Option<Duration>) -> FollowUp<'a> {
        Feature::follow_up(self, effect, limit)
    }
}
