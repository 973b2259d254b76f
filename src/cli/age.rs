//! Ages and durations, as short as possible.

/// `3m 12s ago`. Clocks differ between machines, so a time in the future counts as now.
pub(crate) fn ago(since_ms: u64, now_ms: u64) -> String {
    match now_ms.saturating_sub(since_ms) / 1000 {
        0 => "just now".to_owned(),
        seconds => format!("{} ago", span(seconds)),
    }
}

/// `3m 12s`: the two largest units.
pub(crate) fn span(seconds: u64) -> String {
    let units = [("d", seconds / 86_400), ("h", seconds / 3600 % 24), ("m", seconds / 60 % 60), ("s", seconds % 60)];
    let largest = units.into_iter().skip_while(|(_, count)| *count == 0).take(2).filter(|(_, count)| *count > 0);
    let shown = Vec::from_iter(largest.map(|(unit, count)| format!("{count}{unit}")));
    if shown.is_empty() { "0s".to_owned() } else { shown.join(" ") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_two_largest_units_are_told() {
        let table = [(0, "0s"), (59, "59s"), (60, "1m"), (192, "3m 12s"), (3_600, "1h"), (90_061, "1d 1h")];
        for (seconds, text) in table {
            assert_eq!(span(seconds), text);
        }
        assert_eq!(ago(1_000, 193_500), "3m 12s ago");
        assert_eq!((ago(2_000, 1_000), ago(1_000, 1_999)), ("just now".to_owned(), "just now".to_owned()));
    }
}
