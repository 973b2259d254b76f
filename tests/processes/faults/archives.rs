//! The archives in `tests/releases`: data that earlier releases wrote, and what they printed about it.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::support::harness::*;

/// The data of one release.
pub(super) struct Release {
    scene: Scene,
    pub(super) home: PathBuf,
}

impl Release {
    pub(super) fn unpack(commit: &str) -> Release {
        let scene = Scene::new();
        let home = scene.path("release");
        fs::create_dir(&home).expect("the directory is ours");
        let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/releases/{commit}/data.tar.xz"));
        let output = run("tar", &["-xJf", text(&archive), "-C", text(&home)]);
        assert!(output.status.success(), "{}", said(&output));
        // The history would delete its entries when they are 90 days old.
        fs::write(home.join("settings"), "[history]\nkeep = \"36500d\"\n").expect("the directory is ours");
        Release { scene, home }
    }

    /// A node with the data and the zone files of that release.
    pub(super) fn node(&self, name: &str) -> Node {
        let mut node = self.new_node(name);
        (node.data, node.zones) = (self.home.join(name).join("data"), self.home.join(name).join("zones"));
        node
    }

    /// A node with the data of the backup.
    pub(super) fn restored(&self, name: &str) -> Node {
        let node = self.new_node(name);
        let output = run(PROGRAM, &["restore", text(&self.home.join("backup")), "--data", text(&node.data)]);
        assert!(output.status.success(), "{}", said(&output));
        node
    }

    fn new_node(&self, name: &str) -> Node {
        let mut node = self.scene.node(name).flag("--config", text(&self.home.join("settings")));
        node.key = Some(self.home.join("key")).filter(|key| key.exists()).or(node.key.take());
        node
    }

    /// The output of the earlier release.
    pub(super) fn said(&self, name: &str) -> String {
        fs::read_to_string(self.home.join("said").join(name)).expect("it is in the archive")
    }

    pub(super) fn said_json(&self, name: &str) -> Value {
        serde_json::from_str(&self.said(name)).expect("JSON")
    }

    /// The zones that the old program served.
    pub(super) fn origins(&self) -> Vec<String> {
        list(&self.said_json("1.zones")).iter().map(|zone| word(&zone["origin"])).collect()
    }
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

pub(super) fn json(node: &Node, arguments: &[&str]) -> Value {
    serde_json::from_str(&node.told(&[arguments, &["--json"]].concat())).expect("JSON")
}

/// Members that concern other nodes or the moment, or that each release words anew.
const CHANGING: &[&str] = &[
    "digest",
    "same_on",
    "live",
    "ambiguous",
    "why",
    "keep",
    "restore",
    "show",
    "drop",
    "read",
    "read_ms",
    "help",
    "unknown_on",
    "last_use",
];

/// Lists what `now` lacks or has otherwise than `before`. Releases add members to objects.
pub(super) fn differences(place: &str, now: &Value, before: &Value) -> Vec<String> {
    match (now, before) {
        (Value::Object(now), Value::Object(before)) => {
            let kept = before.iter().filter(|(name, _)| !CHANGING.contains(&name.as_str()));
            let member =
                |(name, before)| differences(&format!("{place}.{name}"), now.get(name).unwrap_or(&Value::Null), before);
            kept.flat_map(member).collect()
        }
        (Value::Array(now), Value::Array(before)) if now.len() == before.len() => {
            let pairs = now.iter().zip(before).enumerate();
            pairs.flat_map(|(at, (now, before))| differences(&format!("{place}[{at}]"), now, before)).collect()
        }
        // The paths of URLs are hidden now.
        (Value::String(now), Value::String(before))
            if now.strip_suffix("/…").is_some_and(|url| before.starts_with(url)) =>
        {
            Vec::new()
        }
        // An earlier release may not have known it.
        _ if now == before || before.is_null() => Vec::new(),
        _ => vec![format!("{place}: {before} is {now} now")],
    }
}
