//! Registers the import commands.

use crate::cluster::{Component, Parts};
use crate::features::Feature;

pub(crate) struct ImportFeature;

impl Component for ImportFeature {
    fn new(_: &mut Parts) -> ImportFeature {
        ImportFeature
    }
}

impl Feature for ImportFeature {}
