//! The declaration of a kind of configuration, and its type-erased form.

use std::any::Any;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The fields of a row, as its type serializes them.
pub(crate) type Fields = serde_json::Map<String, Value>;

/// A kind of configuration. A value is one row of its table, and serializes to an object with the declared fields.
pub trait Kind: Serialize + DeserializeOwned + Clone + Send + Sync + 'static {
    /// The name of the table: a DNS label in lower case. It is stored, so it never changes.
    const TABLE: &'static str;
    /// The word for a row in messages.
    const NOUN: &'static str;
    /// How the history and undo treat the rows.
    const ROLE: Role;
    /// The permission to list its rows.
    const READ_BY: Permission = Permission::Admin;
    /// The permission to change a row, and to undo that.
    const CHANGED_BY: Permission = Permission::Admin;
    /// Whether concurrent values of a field are a conflict.
    const HAS_CONFLICTS: bool = Self::ROLE.is_configuration();
    /// Whether the rows only describe changes of other rows. The history does not show them.
    const IS_LOG: bool = false;
    /// All fields.
    const FIELDS: &'static [Field];

    /// The key of the row.
    fn key(&self) -> String;

    /// Distinguishes a new row from others that had or have its key. A removal and a change affect only one instance.
    /// With `None`, each addition is another instance.
    fn instance(&self) -> Option<String> {
        Some(String::new())
    }

    /// A second key, for [`super::Tables::find`].
    fn alias(&self) -> Option<String> {
        None
    }

    /// Validates a row before it is written, and after a merge.
    fn check(&self) -> Result<(), InvalidRow> {
        Ok(())
    }

    /// Describes a change for the history, without secrets. `None` stands for no row.
    fn describe(before: Option<&Self>, after: Option<&Self>) -> String {
        let (row, what) = match (before, after) {
            (None, Some(row)) => (row, "added"),
            (Some(row), None) => (row, "removed"),
            (_, Some(row)) => (row, "changed"),
            (None, None) => return String::new(),
        };
        format!("{} {} {what}", Self::NOUN, row.key())
    }
}

/// The role of a table.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// Configuration that grants access. Its revocation applies before it is stored.
    Credential,
    /// Configuration. A removal wins over concurrent changes, conflicts are reported, and undo restores the earlier row.
    Configuration,
    /// In the history, but its feature handles conflicts and undo.
    Managed,
    /// Maintained by the nodes, and not in the history.
    Internal,
}

/// Why a row may not be stored.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct InvalidRow(String);

impl InvalidRow {
    /// With the message of a reason.
    pub(crate) fn because(reason: impl ToString) -> InvalidRow {
        InvalidRow(reason.to_string())
    }
}

impl Role {
    /// Whether the rules of [`Role::Configuration`] apply.
    pub(super) const fn is_configuration(self) -> bool {
        matches!(self, Role::Credential | Role::Configuration)
    }
}

/// A permission of a client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Permission {
    /// Every client has it.
    Public,
    /// The scope `read`.
    Read,

    /// The scope `edit:rpz`. The history of the zone `rpz` lists the changes of such tables.
    EditPolicy,
    /// The scope `admin`.
    Admin,
}

/// A field of a row.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    pub(crate) name: &'static str,
    pub(crate) merge: Merge,
    pub(super) secrecy: Secrecy,
    pub(super) is_listed: bool,
    pub(super) is_flag: bool,
}

/// How concurrent values of a field merge.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Merge {
    Latest,
    Highest,
    Lowest(fn(&Value, &Value) -> Option<Value>),
    All,
    List,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Secrecy {
    Plain,
    Sealed,
    SealedUrls,
}

impl Field {
    const fn new(name: &'static str, merge: Merge) -> Field {
        Field { name, merge, secrecy: Secrecy::Plain, is_listed: true, is_flag: false }
    }

    /// Of concurrent values, the latest wins.
    pub const fn latest(name: &'static str) -> Field {
        Field::new(name, Merge::Latest)
    }

    /// A boolean that has no cell until it is first true, so rows without it keep their bytes. The latest value wins.
    pub const fn flag(name: &'static str) -> Field {
        Field { is_flag: true, ..Field::latest(name) }
    }

    /// A number or a string. Of concurrent values, the highest wins, and that is no conflict.
    pub const fn highest(name: &'static str) -> Field {
        Field::new(name, Merge::Highest)
    }

    /// A permission. Concurrent values, also those of other instances, are combined by `lower`, which returns `None` for a
    /// value that it cannot read.
    pub const fn lowest(name: &'static str, lower: fn(&Value, &Value) -> Option<Value>) -> Field {
        Field::new(name, Merge::Lowest(lower))
    }

    /// Concurrent values all apply: there is a row for each. A kind has at most one such field.
    pub const fn all(name: &'static str) -> Field {
        Field::new(name, Merge::All)
    }

    /// An ordered list of distinct elements. It merges element by element, and the removal of an element wins.
    pub const fn list(name: &'static str) -> Field {
        Field::new(name, Merge::List)
    }

    /// The same field, encrypted with the cluster key and omitted from listings.
    pub const fn sealed(self) -> Field {
        Field { secrecy: Secrecy::Sealed, ..self.unlisted() }
    }

    /// The same field, omitted from listings.
    pub const fn unlisted(self) -> Field {
        Field { is_listed: false, ..self }
    }

    /// The same field, encrypted where it has a URL with a password or a token.
    pub const fn with_sealed_urls(self) -> Field {
        Field { secrecy: Secrecy::SealedUrls, ..self }
    }
}

/// A row of any kind.
pub(super) trait AnyRow: Any + Send + Sync {
    fn alias(&self) -> Option<String>;
    fn check(&self) -> Result<(), InvalidRow>;
    fn fields(&self) -> Fields;
}

impl<K: Kind> AnyRow for K {
    fn alias(&self) -> Option<String> {
        Kind::alias(self)
    }

    fn check(&self) -> Result<(), InvalidRow> {
        Kind::check(self)
    }

    fn fields(&self) -> Fields {
        to_fields(self)
    }
}

/// The declaration of a [`Kind`] as a value.
#[derive(Clone, Copy)]
pub struct Schema {
    /// See [`Kind::TABLE`].
    pub table: &'static str,
    /// See [`Kind::NOUN`].
    pub noun: &'static str,
    /// See [`Kind::ROLE`].
    pub role: Role,
    /// See [`Kind::READ_BY`].
    pub read_by: Permission,
    /// See [`Kind::CHANGED_BY`].
    pub changed_by: Permission,
    pub(super) has_conflicts: bool,
    pub(super) is_log: bool,
    pub(crate) fields: &'static [Field],
    pub(super) read: fn(&Fields) -> Option<Arc<dyn AnyRow>>,
    pub(super) describe: fn(Option<&Fields>, Option<&Fields>) -> String,
}

impl Schema {
    pub(crate) const fn of<K: Kind>() -> Schema {
        Schema {
            table: K::TABLE,
            noun: K::NOUN,
            role: K::ROLE,
            read_by: K::READ_BY,
            changed_by: K::CHANGED_BY,
            has_conflicts: K::HAS_CONFLICTS,
            is_log: K::IS_LOG,
            fields: K::FIELDS,
            read: |fields| Some(Arc::new(from_fields::<K>(fields)?)),
            describe: |before, after| {
                K::describe(before.and_then(from_fields).as_ref(), after.and_then(from_fields).as_ref())
            },
        }
    }

    pub(super) fn field(&self, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name == name)
    }

    /// Whether the table is a part of the blocking configuration.
    pub(crate) fn is_policy(&self) -> bool {
        self.changed_by == Permission::EditPolicy
    }

    /// Whether this is the schema of a kind.
    pub fn is<K: Kind>(&self) -> bool {
        self.table == K::TABLE
    }
}

pub(crate) fn to_fields<K: Kind>(row: &K) -> Fields {
    match serde_json::to_value(row) {
        Ok(Value::Object(fields)) => fields,
        _ => unreachable!("a kind serializes to an object"),
    }
}

pub(crate) fn from_fields<K: Kind>(fields: &Fields) -> Option<K> {
    K::deserialize(fields).ok()
}
