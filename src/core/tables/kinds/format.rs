//! The marker that ends a rolling upgrade from release 135870b.

use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Role};

/// While this row exists, changes are written as cells, and otherwise in the old forms.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Format {}

impl Kind for Format {
    const TABLE: &str = "format";
    const NOUN: &str = "format";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[];

    fn key(&self) -> String {
        "cells".to_owned()
    }
}
