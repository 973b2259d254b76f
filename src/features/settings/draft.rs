//! The new value of a setting while one request changes it, any number of times. It is validated and stored once.

use axum::http::StatusCode;
use grapevine_configuration::settings::{NodeSetting, ValueSource, elements, list};
use grapevine_configuration::tables::OrderedSet;
use grapevine_control::api::ApiError;

use super::change::ChangeSetting;
use super::state::SettingsFeature;

/// A requested value of a setting, with the values that it is based on. Concurrent changes by others are then neither
/// undone nor mistaken for a loss.
pub(crate) struct SettingDraft {
    pub(super) key: String,
    value: DraftValue,
    /// The cluster's value, as the nodes use it.
    pub(crate) before: Option<String>,
    /// The same with the elements that nodes drop because concurrent additions exclude each other.
    pub(super) stored: Option<String>,
    /// The value in effect for clients now.
    pub(super) used: Option<String>,
    /// The value that applies if the cluster has none.
    pub(super) default: Option<String>,
}

enum DraftValue {
    Unchanged,
    /// `None` unsets the setting.
    Words(Option<Vec<String>>),
    Elements(OrderedSet<String>),
}

impl SettingDraft {
    /// The draft with another value in TOML, or without one.
    pub(crate) fn with_value(self, value: Option<String>) -> SettingDraft {
        SettingDraft { value: DraftValue::Words(value.map(|value| vec![value])), ..self }
    }

    /// The new value. `None` unsets the setting.
    pub(super) fn words(&self) -> Option<Vec<String>> {
        match &self.value {
            DraftValue::Unchanged => self.before.clone().map(|value| vec![value]),
            DraftValue::Words(words) => words.clone(),
            DraftValue::Elements(elements) => Some(vec![list(&elements.clone().into_vec())]),
        }
    }
}

impl SettingsFeature {
    /// A draft that begins with the present value.
    pub(crate) fn draft(&self, key: &str) -> SettingDraft {
        let configuration = self.cluster.configuration();
        let (before, stored) = (self.usable_value(configuration.settings(), key), configuration.settings().value(key));
        // Clients lose what this node gives them now. That can be an earlier value, or none.
        let own = self.settings.own().iter().find(|own| own.key == key && own.source != ValueSource::Node).cloned();
        let used = own.map_or(before.clone(), |own| own.value.filter(|_| own.source == ValueSource::Cluster));
        let (key, default) = (key.to_owned(), self.default_of(key));
        SettingDraft { key, value: DraftValue::Unchanged, before, stored, used, default }
    }

    /// Adds a request to the draft of its setting.
    pub(crate) fn edit(&self, mut draft: SettingDraft, request: &ChangeSetting) -> Result<SettingDraft, ApiError> {
        let ChangeSetting { key, value, add, remove, .. } = request;
        if add.is_empty() && remove.is_empty() {
            return Ok(SettingDraft { value: DraftValue::Words(value.clone()), ..draft });
        }
        if value.is_some() {
            return Err(unprocessable("a request has a whole value, or elements to add and to remove"));
        }
        let (added, removed) = (self.parse_elements(key, add)?, self.parse_elements(key, remove)?);
        let elements_of =
            |value: &Option<String>| OrderedSet::from_iter(elements(value.as_deref()).unwrap_or_default());
        let mut present: OrderedSet<String> = match draft.value {
            DraftValue::Elements(present) => present,
            DraftValue::Words(Some(words)) => self.parse_elements(key, &words)?.into_iter().collect(),
            DraftValue::Words(None) => elements_of(&draft.default),
            DraftValue::Unchanged => {
                draft.used = draft.before.clone().or_else(|| draft.default.clone());
                elements_of(&draft.used)
            }
        };
        if let Some(unknown) = removed.iter().find(|element| !present.contains(element)) {
            let own = self.settings.own();
            let has_it = |own: &&NodeSetting| own.key == *key && elements_of(&own.value).contains(unknown);
            let message = match own.iter().filter(|own| own.source == ValueSource::Node).find(has_it) {
                Some(own) => format!("{unknown} is not in the cluster's {key}; this node has it from {}", own.place),
                None => format!("{unknown} is not in {key}; `grapevine settings list` shows its value"),
            };
            return Err(ApiError::new(StatusCode::NOT_FOUND, message));
        }
        for element in &removed {
            present.remove(element);
        }
        present.extend(added);
        Ok(SettingDraft { value: DraftValue::Elements(present), ..draft })
    }

    /// The elements in their canonical form.
    fn parse_elements(&self, key: &str, words: &[String]) -> Result<Vec<String>, ApiError> {
        if words.is_empty() {
            return Ok(Vec::new());
        }
        let checked = self.settings.check(key, Some(words), None).map_err(unprocessable)?;
        elements(Some(&checked.value)).ok_or_else(|| {
            unprocessable(format_args!("{key} has a single value: `grapevine settings set {key} VALUE` changes it"))
        })
    }
}

pub(super) fn unprocessable(message: impl std::fmt::Display) -> ApiError {
    ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message.to_string())
}
