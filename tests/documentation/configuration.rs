//! The configuration reference is generated from the program's table of settings.
//!
//! `GRAPEVINE_WRITE_DOCS=1 cargo test --test documentation` writes it again.

use std::fmt::Write;
use std::path::Path;

use grapevine_control::config::{Config, Overrides, SETTINGS, Setting};

const INTRODUCTION: &str = r#"# Configuration reference

Grapevine reads the file that `--config` names, else `grapevine.toml` in the working directory, else `/etc/grapevine/grapevine.toml`.
It ignores the last two, with a warning, if [any user can write them](security.md#file-permissions).
Flags override the file, the file overrides the [cluster settings](../guides/cluster-settings.md), and those override the defaults.
`grapevine local-config show` prints every setting with its value and its source. If the configuration is invalid, the node does not start, and
reports all errors with their line numbers.

```toml
name = "ns1"
zones = "/etc/grapevine/zones"
data = "/var/lib/grapevine"

[dns]
listen = ["192.0.2.1:53", "[2001:db8::1]:53"]
allow-transfer = ["192.0.2.0/24"]

[gossip]
listen = "192.0.2.1:7946"
join = ["ns2.example.net", "ns3.example.net"]
key-file = "/etc/grapevine/cluster.key"
```

| mark | the setting |
|---|---|
| ↻ | is reloaded on SIGHUP (`systemctl reload grapevine`) |
| ⇄ | can also be set for all nodes with `grapevine settings set` |
| none | needs a restart |
"#;

/// The end of the page: the settings that the cluster cannot have.
fn own_settings() -> String {
    let mut reasons: Vec<(&str, Vec<&str>)> = Vec::new();
    for setting in SETTINGS {
        let Some(why) = setting.per_node else { continue };
        match reasons.iter_mut().find(|(known, _)| *known == why) {
            Some((_, keys)) => keys.push(setting.key),
            None => reasons.push((why, vec![setting.key])),
        }
    }
    let mut text = "\n## Per-node settings\n\nThese settings cannot be set for the whole cluster.\n\n| reason | settings |\n|---|---|\n".to_owned();
    for (why, keys) in reasons {
        let keys: Vec<String> = keys.iter().map(|key| format!("`{key}`")).collect();
        writeln!(text, "| {why} | {} |", keys.join(", ")).expect("a string");
    }
    text
}

/// Defaults that depend on the machine.
const BY_MACHINE: [(&str, &str); 2] = [("name", "the host name"), ("dns.workers", "one for each core")];

/// The page that describes every setting.
fn configuration_page() -> String {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("grapevine.toml");
    std::fs::write(&file, "").expect("the directory is ours");
    let overrides = Overrides::of_file(Some(file));
    let config = Config::load(&overrides).expect("the defaults are good").effective_toml();
    let defaults: toml::Table = toml::from_str(&config).expect("it is TOML");
    let default_of = |setting: &Setting| {
        if let Some((_, text)) = BY_MACHINE.iter().find(|(key, _)| *key == setting.key) {
            return (*text).to_owned();
        }
        let mut keys = setting.key.split('.');
        let first = defaults.get(keys.next().expect("a key"));
        let value = keys.fold(first, |value, key| value?.as_table()?.get(key));
        value
            .map_or(String::new(), |value| format!("`{value}`"))
            .replace(&format!("{}/", directory.path().display()), "")
    };
    let (mut page, mut section) = (INTRODUCTION.to_owned(), None);
    for setting in SETTINGS {
        let (of, key) = setting.key.rsplit_once('.').unwrap_or(("", setting.key));
        if section != Some(of) {
            section = Some(of);
            let title = if of.is_empty() { "General".to_owned() } else { format!("`[{of}]`") };
            write!(
                page,
                "\n## {title}\n\n| setting | applies | flag | default | description |\n|---|---|---|---|---|\n"
            )
            .expect("a string");
        }
        let live = match (setting.is_live, setting.per_node) {
            (true, None) => "↻ ⇄",
            (true, Some(_)) => "↻",
            (false, _) => "",
        };
        let flag = setting.flag.map_or_default(|flag| format!("`{}`", flag.name));
        let help = setting.help.replace('<', "&lt;").replace('|', "\\|");
        writeln!(page, "| `{key}` | {live} | {flag} | {} | {help} |", default_of(setting)).expect("a string");
    }
    page + &own_settings()
}

#[test]
fn the_configuration_page_describes_every_setting() {
    let (path, page) =
        (Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference/configuration.md"), configuration_page());
    if std::env::var_os("GRAPEVINE_WRITE_DOCS").is_some() {
        std::fs::write(&path, &page).expect("the page can be written");
    }
    let written = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(
        written == page,
        "docs/reference/configuration.md is out of date: GRAPEVINE_WRITE_DOCS=1 cargo test --test documentation"
    );
}
