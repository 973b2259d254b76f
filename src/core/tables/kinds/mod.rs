//! The kinds of configuration, one in each file.

/// Declares the modules, exports the kinds, and lists their schemas.
macro_rules! register {
    ($($module:ident :: $kind:ident),* $(,)?) => {
        $(mod $module;)*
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
