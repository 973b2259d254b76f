//! A retired table, which releases up to 0.2.0 write.

use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Role};

/// Its row has no effect. An unknown table would be reported as that of a later release.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Format {}

impl Kind for Format {
    const TABLE: &str = "format";
    const NOUN: &str = "format";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[];

    fn key(&self) -> String {
        "cells".to_owned()
    }
}
