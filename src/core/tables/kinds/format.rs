//! The marker that nodes of release e8373fd need.

use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Role};

/// Without this row, such a node can write the old forms, in which a concurrent change reverts the removal of a user.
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
