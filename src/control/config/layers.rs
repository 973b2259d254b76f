//! Reads each setting from three layers: flags over the configuration file over the default.

use std::collections::BTreeMap;
use std::path::PathBuf;

use toml::Spanned;
use toml::de::DeValue;

use super::file::{ConfigText, Document, article};
use super::value::{SettingValue, ValueKind};
use super::{ConfigError, Setting, SettingPlace};

/// The flags from the command line.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Overrides {
    /// The configuration file of `--config`, which must exist.
    pub config: Option<PathBuf>,
    values: BTreeMap<&'static str, Vec<String>>,
}

impl Overrides {
    /// No flags but `--config`.
    pub fn of_file(config: Option<PathBuf>) -> Overrides {
        Overrides { config, values: BTreeMap::new() }
    }

    /// Adds the values of a flag.
    #[must_use]
    pub fn with(mut self, flag: &'static str, values: impl IntoIterator<Item = impl Into<String>>) -> Overrides {
        self.values.entry(flag).or_default().extend(values.into_iter().map(Into::into));
        self
    }

    /// The same without this setting.
    pub(super) fn without(mut self, setting: Setting) -> Overrides {
        self.values.retain(|name, _| setting.flag.is_none_or(|flag| flag.name != *name));
        self
    }

    /// The values of a setting's flag.
    fn of(&self, setting: Setting) -> &[String] {
        setting.flag.and_then(|flag| self.values.get(flag.name)).map_or(&[], Vec::as_slice)
    }
}

/// Reads settings, and collects their values and all errors.
#[derive(Debug)]
pub(super) struct Layers<'s> {
    pub flags: &'s Overrides,
    pub document: Option<Document<'s>>,
    /// The settings of the cluster, which count where neither the flags nor the file have a value.
    cluster: Option<Document<'s>>,
    pub errors: Vec<ConfigError>,
    pub effective: Vec<EffectiveValue>,
}

/// A value in a file, or in the settings of the cluster.
struct WrittenValue<'s> {
    value: Spanned<DeValue<'s>>,
    is_shared: bool,
}

/// The effective value of a setting.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EffectiveValue {
    /// The setting.
    pub setting: Setting,
    /// The value in TOML. `None` if it is not set and has no default.
    pub value: Option<String>,
    /// Where the value comes from.
    pub place: SettingPlace,
}

impl<'s> Layers<'s> {
    pub(super) fn new(flags: &'s Overrides, file: Option<&'s ConfigText>, cluster: Option<&'s ConfigText>) -> Self {
        let (document, cluster) = (file.map(ConfigText::parse), cluster.map(ConfigText::parse));
        Layers { flags, document, cluster, errors: Vec::new(), effective: Vec::new() }
    }

    /// A setting with one value. After an error the default is used, only to find further errors.
    pub(super) fn one<T: SettingValue>(&mut self, setting: Setting, default: T) -> T {
        let (value, place) = self.written(setting).unwrap_or((default, SettingPlace::Default));
        self.effective.push(EffectiveValue { setting, value: Some(toml_text(&value)), place });
        value
    }

    /// A setting that can be unset.
    pub(super) fn maybe<T: SettingValue>(&mut self, setting: Setting) -> Option<T> {
        let (value, place) = self.written(setting).unzip();
        let place = place.unwrap_or(SettingPlace::Default);
        self.effective.push(EffectiveValue { setting, value: value.as_ref().map(toml_text), place });
        value
    }

    /// A setting with any number of values. Flags replace the values of the file.
    pub(super) fn list<T: SettingValue>(&mut self, setting: Setting, default: Vec<T>) -> Vec<T> {
        let in_file = self.value_in_file(setting).map(|written| (self.file_list(setting, &written), written));
        let flags = self.flags.of(setting);
        let (values, place) = match (setting.flag, in_file) {
            (Some(flag), _) if !flags.is_empty() => {
                let values = flags.iter().filter_map(|text| self.flag_value(flag.name, text)).collect();
                (values, SettingPlace::Flag(flag.name))
            }
            (_, Some((values, written))) => (values, self.place(setting, &written, written.value.span())),
            _ => (default, SettingPlace::Default),
        };
        let text = values.iter().map(toml_text).collect::<Vec<_>>().join(", ");
        self.effective.push(EffectiveValue { setting, value: Some(format!("[{text}]")), place });
        values
    }

    /// Whether a setting that was read has a value from the file or a flag.
    pub(super) fn is_set(&self, setting: Setting) -> bool {
        self.effective.iter().any(|entry| entry.setting == setting && entry.place != SettingPlace::Default)
    }

    /// Adds an error about a setting, at the place that its value comes from.
    pub(super) fn blame(&mut self, setting: Setting, message: String) {
        let place = self.effective.iter().find(|entry| entry.setting == setting).map(|entry| entry.place.clone());
        // A default that conflicts with other settings can be changed with its flag.
        let place = match (place, setting.flag) {
            (Some(place), _) if place != SettingPlace::Default => place,
            (_, flag) => SettingPlace::Flag(flag.map_or(setting.key, |flag| flag.name)),
        };
        self.errors.push(ConfigError { place, message });
    }

    fn written<T: SettingValue>(&mut self, setting: Setting) -> Option<(T, SettingPlace)> {
        let in_file = self.value_in_file(setting).and_then(|written| {
            let read = self.file_value(setting, &written, &written.value)?;
            Some((read, self.place(setting, &written, written.value.span())))
        });
        match (setting.flag, self.flags.of(setting).last()) {
            (Some(flag), Some(text)) => {
                self.flag_value(flag.name, text).map(|value| (value, SettingPlace::Flag(flag.name)))
            }
            _ => in_file,
        }
    }

    fn flag_value<T: SettingValue>(&mut self, flag: &'static str, text: &str) -> Option<T> {
        let value = T::parse(text);
        if value.is_none() {
            let message = format!("\"{text}\" is not {}{}", T::wanted(), advice::<T>(text));
            self.errors.push(ConfigError { place: SettingPlace::Flag(flag), message });
        }
        value
    }

    fn file_list<T: SettingValue>(&mut self, setting: Setting, written: &WrittenValue<'_>) -> Vec<T> {
        match written.value.get_ref() {
            DeValue::Array(values) => {
                values.iter().filter_map(|value| self.file_value(setting, written, value)).collect()
            }
            // One value needs no brackets.
            _ => self.file_value(setting, written, &written.value).into_iter().collect(),
        }
    }

    /// Reads `value`, which is all of what was written or one element of it.
    fn file_value<T: SettingValue>(
        &mut self,
        setting: Setting,
        written: &WrittenValue<'_>,
        value: &Spanned<DeValue<'_>>,
    ) -> Option<T> {
        let file = self.document.as_ref().filter(|_| !written.is_shared);
        let directory = file.map(|document| document.source.directory()).unwrap_or("".as_ref());
        let (kind, text) = match value.get_ref() {
            DeValue::String(text) => (Some(ValueKind::Text), text.to_string()),
            DeValue::Integer(number) => (Some(ValueKind::Number), decimal(number.as_str(), number.radix())),
            DeValue::Boolean(switch) => (Some(ValueKind::Switch), switch.to_string()),
            other => (None, article(other.type_str())),
        };
        let key = setting.key;
        let message = match (kind, T::parse(&text)) {
            (Some(kind), Some(read)) if T::accepts(kind) => return Some(read.within(directory)),
            (Some(kind), _) if T::accepts(kind) => {
                let advice = advice::<T>(&text);
                let quoted = if kind == ValueKind::Text { format!("\"{text}\"") } else { text };
                format!("{key}: {quoted} is not {}{advice}", T::wanted())
            }
            (Some(kind), _) => format!("{key} takes {}, not {}: {}", T::KIND.name(), kind.name(), T::wanted()),
            (None, _) => format!("{key} takes {}, not {text}: {}", T::KIND.name(), T::wanted()),
        };
        let place = self.place(setting, written, value.span());
        self.errors.push(ConfigError { place, message });
        None
    }

    fn place(&self, setting: Setting, written: &WrittenValue<'_>, span: std::ops::Range<usize>) -> SettingPlace {
        if written.is_shared {
            return SettingPlace::Cluster(setting.key);
        }
        self.document.as_ref().map_or(SettingPlace::Default, |document| document.source.place(span))
    }

    fn value_in_file(&mut self, setting: Setting) -> Option<WrittenValue<'s>> {
        let take = |document: Option<&mut Document<'s>>| document?.values.remove(setting.key);
        let own = take(self.document.as_mut()).map(|value| WrittenValue { value, is_shared: false });
        own.or_else(|| Some(WrittenValue { value: take(self.cluster.as_mut())?, is_shared: true }))
    }
}

/// A TOML integer in decimal form, which the parsers of values need. A number that is too large stays as it is and
/// causes an error there.
fn decimal(digits: &str, radix: u32) -> String {
    let digits = digits.replace('_', "");
    i64::from_str_radix(&digits, radix).map_or(digits, |number| number.to_string())
}

fn toml_text<T: SettingValue>(value: &T) -> String {
    match value.kind() {
        ValueKind::Text => toml::Value::String(value.show()).to_string(),
        ValueKind::Number | ValueKind::Switch => value.show(),
    }
}

/// A suggested replacement for an invalid value. It follows the description of valid ones.
fn advice<T: SettingValue>(text: &str) -> String {
    T::advice(text).map_or_else(String::new, |advice| format!("; {advice}"))
}
