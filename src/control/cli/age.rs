//! Ages, as short as possible.

use grapevine_dns::text::span;

/// `3m 12s ago`. Clocks differ between machines, so a time in the future counts as now.
pub fn ago(since_ms: u64, now_ms: u64) -> String {
    match now_ms.saturating_sub(since_ms) / 1000 {
        0 => "just now".to_owned(),
        seconds => format!("{} ago", span(seconds)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_in_the_future_counts_as_now() {
        assert_eq!(ago(1_000, 193_500), "3m 12s ago");
        assert_eq!((ago(2_000, 1_000), ago(1_000, 1_999)), ("just now".to_owned(), "just now".to_owned()));
    }
}
