//! `grapevine metrics`: shows the counters and gauges in the format of Prometheus.

use std::collections::BTreeMap;

use grapevine_control::cli::{CommandFailure, Exit, OutputArgs, ask};
use serde_json::Number;

pub(crate) fn run(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let page = ask(args.control.client()?.metrics())?;
    args.json.print(&samples(&page), || page.clone())?;
    Ok(Exit::Ok)
}

/// Each sample's name with its labels, and its value.
fn samples(page: &str) -> BTreeMap<&str, Number> {
    page.lines()
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.rsplit_once(' '))
        .filter_map(|(name, value)| Some((name, value.parse().ok()?)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_keep_their_labels() {
        let page = "# HELP a x\n# TYPE a counter\na 1\nb{zone=\"x y.\"} 7\n";
        assert_eq!(samples(page), BTreeMap::from([("a", 1.into()), ("b{zone=\"x y.\"}", 7.into())]));
    }

    #[test]
    fn samples_can_be_fractions_and_negative() {
        let json = serde_json::to_string(&samples("a 0.25\nb -2\n")).expect("JSON");
        assert_eq!(json, r#"{"a":0.25,"b":-2}"#);
    }
}
