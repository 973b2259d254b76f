//! The old form of each kind.

use std::sync::LazyLock;

use grapevine_dns::zone::{Name, RecordKey, RecordType, metazone_name, rdata};
use serde_json::{Value, json};

use crate::access::{Rule, TsigKey};
use crate::dnssec::SigningKeys;
use crate::encryption::KeySealer;
use crate::secondary::{CatalogZone, SecondaryZone};
use crate::settings::{ClusterSetting, Setting};
use crate::tables::kind::{Fields, to_fields};
use crate::tables::{Kind, Schema, Trouble};
use crate::users::{Token, User};

/// A row that is read from a text: its key, its instance and its fields.
pub(super) type OldRow = (String, String, Fields);

pub(crate) struct Form {
    /// The first label of the owner.
    label: &'static str,
    pub(crate) table: &'static str,
    /// Whether every text is encrypted.
    pub(super) is_sealed: bool,
    /// Whether the texts have notes with their authors.
    pub(super) has_authors: bool,
    pub(super) read: fn(&str) -> Option<OldRow>,
}

pub(super) static FORMS: [Form; 8] = [
    Form {
        label: "token",
        table: Token::TABLE,
        is_sealed: false,
        has_authors: true,
        read: |text| {
            let [name, scope, hash] = words(text)?;
            let fields = object(json!({ "name": name, "scope": scope, "hash": hash }));
            Some((name.to_owned(), Token::instance_of(hash), fields))
        },
    },
    Form {
        label: "person",
        table: User::TABLE,
        is_sealed: false,
        has_authors: true,
        read: |text| {
            let [name, rights, hash] = words(text)?;
            Some((User::key_of(name), String::new(), object(json!({ "name": name, "rights": rights, "hash": hash }))))
        },
    },
    Form {
        label: "tsig",
        table: TsigKey::TABLE,
        is_sealed: true,
        has_authors: true,
        read: |text| Some(row(&text.parse::<TsigKey>().ok()?)),
    },
    Form {
        label: "access",
        table: Rule::TABLE,
        is_sealed: false,
        has_authors: true,
        read: |text| Some(row(&Rule { text: text.to_owned() })),
    },
    Form {
        label: "mirror",
        table: SecondaryZone::TABLE,
        is_sealed: false,
        has_authors: false,
        read: |text| Some(row(&text.parse::<SecondaryZone>().ok()?)),
    },
    Form {
        label: "catalog",
        table: CatalogZone::TABLE,
        is_sealed: false,
        has_authors: false,
        read: |text| Some(row(&CatalogZone { origin: text.parse().ok()? })),
    },
    Form {
        label: "signing",
        table: SigningKeys::TABLE,
        is_sealed: true,
        has_authors: false,
        read: |text| Some(row(&SigningKeys { plan: text.to_owned() })),
    },
    // A text is one change in a log. See `setting_log`.
    Form { label: "setting", table: Setting::TABLE, is_sealed: false, has_authors: false, read: |_| None },
];

pub(super) static OWNERS: LazyLock<Vec<Name>> = LazyLock::new(|| {
    FORMS.iter().map(|form| format!("{}.ext.{}", form.label, metazone_name()).parse().expect("a name")).collect()
});

fn row<K: Kind>(row: &K) -> OldRow {
    (row.key(), String::new(), to_fields(row))
}

fn words(text: &str) -> Option<[&str; 3]> {
    Vec::from_iter(text.split(' ').take(3)).try_into().ok()
}

fn object(value: Value) -> Fields {
    if let Value::Object(fields) = value { fields } else { Fields::new() }
}

impl Form {
    pub(crate) fn at(owner: &[u8]) -> Option<&'static Form> {
        FORMS.iter().zip(&*OWNERS).find(|(_, own)| own.as_wire() == owner).map(|(form, _)| form)
    }

    /// Whether a text has a secret, and should be encrypted.
    pub(super) fn is_secret(&self, plain: &str) -> bool {
        let has_url = || serde_json::from_str::<ClusterSetting>(plain).is_ok_and(|it| it.has_credentials());
        self.is_sealed || self.table == Setting::TABLE && has_url()
    }

    fn is_encrypted(&self, stored: &str) -> bool {
        self.is_sealed || self.table == Setting::TABLE && !stored.starts_with('{')
    }
}

pub(super) fn txt(owner: Name, text: &str) -> RecordKey {
    RecordKey { owner, rtype: RecordType::TXT, rdata: rdata::txt(&[text]) }
}

pub(super) fn stored_text(record: &RecordKey) -> Option<String> {
    rdata::joined_strings(record.rdata.as_wire()).filter(|_| record.rtype == RecordType::TXT)
}

/// Whether all rows of a table have the empty instance in their old form, although they have others as cells.
pub(crate) fn lacks_instances(schema: &Schema) -> bool {
    schema.is::<User>() || schema.is::<TsigKey>()
}

/// The text of a record. `None` if no cluster key decrypts it.
pub(crate) fn plain(record: &RecordKey, sealer: &KeySealer) -> Option<String> {
    let (form, stored) = (Form::at(record.owner.as_wire())?, stored_text(record)?);
    if form.is_encrypted(&stored) { sealer.open_text(&stored) } else { Some(stored) }
}

/// The record encrypted with the present cluster key, if it has a secret and is not.
pub(crate) fn resealed(record: &RecordKey, sealer: &KeySealer) -> Option<(Trouble, RecordKey)> {
    let form = Form::at(record.owner.as_wire())?;
    let plain = plain(record, sealer).filter(|plain| form.is_secret(plain))?;
    let trouble = if form.is_encrypted(&stored_text(record)?) { Trouble::OldKey } else { Trouble::Unsealed };
    let sealed = sealer.seal_text(&plain).map_or_else(|| record.clone(), |text| txt(record.owner.clone(), &text));
    (trouble == Trouble::Unsealed || sealed != *record).then_some((trouble, sealed))
}
