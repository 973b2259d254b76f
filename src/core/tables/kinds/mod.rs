//! The kinds of configuration, one in each file.

mod catalog_zone;
mod deleted_zone;
mod device;
mod format;
mod group;
mod irreversible;
mod list_file;
mod list_refresh;
mod logout;
mod pause;
mod rule;
mod secondary;
mod setting;
mod setting_change;
mod signing_keys;
mod subscription;
mod token;
mod tsig_key;
mod user;

/// Exports the kinds, and lists their schemas. It does not declare the modules, because rustfmt would skip them.
macro_rules! register {
    ($($module:ident :: $kind:ident),* $(,)?) => {
        $(pub use $module::$kind;)*
        pub(super) static SCHEMAS: &[super::Schema] = &[$(super::Schema::of::<$kind>()),*];
    };
}

register! {
    catalog_zone::CatalogZone,
    deleted_zone::DeletedZone,
    device::Device,
    format::Format,
    group::Group,
    irreversible::Irreversible,
    list_file::ListFile,
    list_refresh::ListRefresh,
    logout::Logout,
    pause::Pause,
    rule::Rule,
    secondary::Secondary,
    setting::Setting,
    setting_change::SettingChange,
    signing_keys::SigningKeys,
    subscription::Subscription,
    token::Token,
    tsig_key::Key,
    user::User,
}

pub use deleted_zone::MissedChange;
pub use setting::{SettingHead, elements, list, strings};
