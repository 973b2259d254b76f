//! Registers the import commands.

use super::{named_conf, publish, resolvers};
use crate::cli::{CommandSpec, HelpGroup};
use crate::cluster::{Component, Parts};
use crate::features::Feature;

pub(crate) struct ImportFeature;

impl Component for ImportFeature {
    fn new(_: &mut Parts) -> ImportFeature {
        ImportFeature
    }
}

impl Feature for ImportFeature {
    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::noun("resolver", "Imports the configuration of another resolver").group(HelpGroup::Resolver),
            CommandSpec::args("resolver import", resolvers::run),
            CommandSpec::args("zone follow", publish::follow),
            CommandSpec::args("zone import", named_conf::run),
            CommandSpec::args("zone publish", publish::publish),
        ]
    }
}
