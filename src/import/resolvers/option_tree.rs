//! The options of a configuration in YAML, TOML or JSON, by their dotted paths. A reader takes those that it imports.

use std::collections::BTreeMap;

use serde_json::Value;

use super::report::{OptionTable, Report};

/// The options that no reader has taken yet, each with its name in the file.
#[derive(Debug, Default)]
pub(super) struct OptionTree(BTreeMap<String, (String, Value)>);

impl OptionTree {
    /// `prefix` comes before the names in the report.
    pub(super) fn new(root: Value, prefix: &str) -> OptionTree {
        let (mut tree, mut open) = (OptionTree::default(), vec![(String::new(), root)]);
        while let Some((path, value)) = open.pop() {
            let dot = if path.is_empty() { "" } else { "." };
            match value {
                Value::Object(table) => {
                    open.extend(table.into_iter().map(|(key, it)| (format!("{path}{dot}{key}"), it)))
                }
                value => tree.insert(&path, &format!("{prefix}{path}"), value),
            }
        }
        tree
    }

    pub(super) fn insert(&mut self, path: &str, name: &str, value: Value) {
        self.0.insert(path.to_owned(), (name.to_owned(), value));
    }

    /// Gives an option of an older version its current path.
    pub(super) fn rename(&mut self, old: &str, new: &str) {
        if !self.0.contains_key(new)
            && let Some(option) = self.0.remove(old)
        {
            self.0.insert(new.to_owned(), option);
        }
    }

    /// The value of an option, which stays to be taken or classified.
    pub(super) fn peek(&self, path: &str) -> &Value {
        self.0.get(path).map_or(&Value::Null, |(_, value)| value)
    }

    /// Takes an option, which becomes the report's current one. `Null` if it is absent.
    pub(super) fn take(&mut self, path: &str, report: &mut Report) -> Value {
        let Some((name, value)) = self.0.remove(path) else { return Value::Null };
        report.begin_key(&name);
        value
    }

    pub(super) fn switch(&mut self, path: &str, report: &mut Report) -> Option<bool> {
        self.typed(path, report, "true or false", boolean)
    }

    pub(super) fn number(&mut self, path: &str, report: &mut Report) -> Option<u32> {
        self.typed(path, report, "a number of 0 or more", number)
    }

    /// `None` also for an empty string.
    pub(super) fn text(&mut self, path: &str, report: &mut Report) -> Option<String> {
        self.typed(path, report, "a string", scalar).filter(|text| !text.is_empty())
    }

    /// The elements of a list, or a single value.
    pub(super) fn items(&mut self, path: &str, report: &mut Report) -> Vec<Value> {
        match self.take(path, report) {
            Value::Array(items) => items,
            Value::Null => Vec::new(),
            single => vec![single],
        }
    }

    /// The strings of a list, without empty ones.
    pub(super) fn texts(&mut self, path: &str, report: &mut Report) -> Vec<String> {
        let items = self.items(path, report);
        for item in items.iter().filter(|item| item.is_object() || item.is_array()) {
            report.lose_part(format!("{item} in {path}"), "it is not a string; put it in quotes");
        }
        items.iter().filter_map(scalar).filter(|text| !text.is_empty()).collect()
    }

    /// Classifies the remaining options.
    pub(super) fn finish(self, table: &OptionTable, report: &mut Report) {
        for (path, (name, value)) in self.0 {
            report.begin_key(&name);
            let text = scalar(&value);
            let value = match (boolean(&value), text.as_deref()) {
                (Some(false), _) | (_, Some("" | "0")) => "no",
                (None, Some(other)) => other,
                _ if value.is_null() || value.as_array().is_some_and(Vec::is_empty) => "no",
                _ => "yes",
            };
            report.classify(table, &path, value);
        }
    }

    fn typed<T>(&mut self, path: &str, report: &mut Report, wanted: &str, read: fn(&Value) -> Option<T>) -> Option<T> {
        let value = self.take(path, report);
        let read = read(&value);
        if read.is_none() && !value.is_null() {
            report.lose(format!("its value must be {wanted}"));
        }
        read
    }
}

/// A boolean in any spelling of YAML 1.1.
pub(super) fn boolean(value: &Value) -> Option<bool> {
    match scalar(value)?.to_ascii_lowercase().as_str() {
        "true" | "yes" | "y" | "on" => Some(true),
        "false" | "no" | "n" | "off" => Some(false),
        _ => None,
    }
}

/// A number in any spelling of YAML, such as `1_000` or `0x3c`.
fn number(value: &Value) -> Option<u32> {
    let text = scalar(value)?;
    text.parse().ok().or_else(|| serde_saphyr::from_str(&text).ok())
}

fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.trim().to_owned()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_has_any_spelling_of_yaml() {
        let numbers = ["60", "1_000", "0x3c", "-1", "many"].map(|text| number(&Value::from(text)));
        assert_eq!(numbers, [Some(60), Some(1000), Some(60), None, None]);
    }
}
