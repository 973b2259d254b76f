//! The old form of settings: a log of changes, each with the whole value before and after it.
//!
//! The last change of a setting applies. Concurrent changes of a list are merged by replaying their differences. Old nodes
//! compute the same, and append it to the log.

use serde_json::Value;

use super::read::{old_cell, row_cells};
use crate::settings::{ClusterSetting, Setting, elements};
use crate::tables::Schema;
use crate::tables::cell::{Author, Cell, Register};
use crate::tables::kind::to_fields;

/// The cells for the changes of one setting.
pub(super) fn cells(schema: &Schema, mut log: Vec<ClusterSetting>) -> Vec<Cell> {
    log.sort_by(|a, b| order(a).cmp(&order(b)));
    let Some((last, earlier)) = log.split_last() else { return Vec::new() };
    let author = |change: &ClusterSetting| Author::new(change.changed_ms, &change.node, &change.who);
    let (mut setting, mut removed) = (Setting::after(last), Vec::new());
    let mut is_concurrent = last.unites && earlier.last().is_some_and(|previous| previous.value != last.before);
    if let Some((present, gone)) = replay(&log) {
        is_concurrent =
            present.len() != setting.elements.len() || present.iter().any(|it| !setting.elements.contains(it));
        if is_concurrent {
            setting.elements = present;
        }
        removed = gone;
    }
    let mut cells = row_cells(schema, "", &to_fields(&setting), &author(last));
    for element in removed.into_iter().filter(|element| !setting.elements.contains(element)) {
        let register = Register::new("", "elements", Some(Value::String(element).to_string()));
        cells.push(old_cell(register, None, &author(last)));
    }
    if let Some(rival) = earlier.last().filter(|_| is_concurrent) {
        let head = to_fields(&Setting::after(rival)).get("head").map(Value::to_string);
        cells.push(old_cell(Register::new("", "head", None), head, &author(rival)));
    }
    cells
}

/// The elements that remain after all changes, and those that were removed. `None` unless all values are lists.
fn replay(log: &[ClusterSetting]) -> Option<(Vec<String>, Vec<String>)> {
    let (mut present, mut removed) = (Vec::<String>::new(), Vec::<String>::new());
    for change in log {
        let (before, value) = (elements(change.before.as_deref())?, elements(change.value.as_deref())?);
        if !change.unites {
            (present, removed) = (value, Vec::new());
            continue;
        }
        for element in before.iter().filter(|element| !value.contains(element)) {
            present.retain(|other| other != element);
            removed.push(element.clone());
        }
        for element in value {
            // An element that was there before and is not present was added by a change that the log has dropped.
            if !before.contains(&element) {
                removed.retain(|other| *other != element);
            } else if removed.contains(&element) {
                continue;
            }
            if !present.contains(&element) {
                present.push(element);
            }
        }
    }
    Some((present, removed))
}

/// Equal on all nodes, also for changes in the same millisecond.
pub(super) fn order(change: &ClusterSetting) -> impl Ord + '_ {
    (change.changed_ms, &change.node, &change.key, &change.value, &change.before, &change.who)
}
