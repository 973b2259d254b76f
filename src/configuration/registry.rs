//! The list of all tables. Each is declared in the module of its feature.

use crate::access::{Logout, Rule, TsigKey, ZonePrivacy};
use crate::devices::Device;
use crate::dnssec::SigningKeys;
use crate::local::{Lease, LocalDomain, LocalRecord, LocalStatement};
use crate::migration::{Format, OldRecords};
use crate::policy::{Group, ListFile, ListRefresh, Pause, RestrictedList, Subscription};
use crate::secondary::{CatalogZone, SecondaryZone};
use crate::service_address::AddressKind;
use crate::settings::{Setting, SettingChange};
use crate::system_tables::{ClusterLevel, DeletedZone, Irreversible};
use crate::tables::Registry;
use crate::tables::kind::Schema;
use crate::users::{Token, User};
use crate::validation_policy::{AcceptedUpstream, InheritedExemptions, NegativeAnchor, SigningUpstream};
use crate::view::View;

/// The tables of this release.
pub static TABLES: Registry = Registry { schemas: SCHEMAS, old_forms: &OldRecords };

static SCHEMAS: &[Schema] = &[
    Schema::of::<AddressKind>(),
    Schema::of::<CatalogZone>(),
    Schema::of::<ClusterLevel>(),
    Schema::of::<DeletedZone>(),
    Schema::of::<Device>(),
    Schema::of::<Format>(),
    Schema::of::<Group>(),
    Schema::of::<InheritedExemptions>(),
    Schema::of::<Irreversible>(),
    Schema::of::<Lease>(),
    Schema::of::<ListFile>(),
    Schema::of::<ListRefresh>(),
    Schema::of::<LocalDomain>(),
    Schema::of::<LocalRecord>(),
    Schema::of::<LocalStatement>(),
    Schema::of::<Logout>(),
    Schema::of::<NegativeAnchor>(),
    Schema::of::<Pause>(),
    Schema::of::<RestrictedList>(),
    Schema::of::<Rule>(),
    Schema::of::<SecondaryZone>(),
    Schema::of::<Setting>(),
    Schema::of::<SettingChange>(),
    Schema::of::<SigningKeys>(),
    Schema::of::<SigningUpstream>(),
    Schema::of::<AcceptedUpstream>(),
    Schema::of::<Subscription>(),
    Schema::of::<Token>(),
    Schema::of::<TsigKey>(),
    Schema::of::<User>(),
    Schema::of::<View>(),
    Schema::of::<ZonePrivacy>(),
];
