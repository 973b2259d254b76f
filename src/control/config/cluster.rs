//! The settings that all nodes share. They count where neither the flags nor the file of a node have a value.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_configuration::settings::CheckedValue;
use grapevine_dns::net::allowed_networks;
use grapevine_io::resolver::ResolverSettings;
use ipnet::IpNet;

use super::file::{ConfigText, unknown_setting};
use super::settings::{DATA, DNS_LISTEN, RESOLVER_UPSTREAMS, SETTINGS};
use super::{Config, ConfigErrors, Setting, SettingPlace};

/// The values of the cluster in TOML, by the keys of the configuration file.
pub type ClusterValues = BTreeMap<String, String>;

/// The settings whose values a node cannot use, with the reasons.
pub type RefusedValues = BTreeMap<String, String>;

/// Why a value cannot be used for the whole cluster.
#[derive(Debug, thiserror::Error)]
pub enum SettingError {
    /// No setting has this key.
    #[error("{}", unknown_setting(.0))]
    Unknown(String),
    /// Each node has its own value of the setting with this key, for this reason.
    #[error("{0} belongs to each node, because {1}: set it in the node's configuration file")]
    PerNode(String, &'static str),
    /// The configuration would be invalid with it.
    #[error("{}", messages(.0))]
    Invalid(ConfigErrors),
}

impl Config {
    /// The configuration with these values of the cluster. Those that this node cannot use are left out, and returned
    /// with the reasons. The configuration file is not read again, because a user may be editing it.
    pub fn with_cluster(&self, values: &ClusterValues) -> Result<(Config, RefusedValues), ConfigErrors> {
        let (mut values, mut refused) = (values.clone(), RefusedValues::new());
        values.retain(|key, value| {
            let reason = match shared(key) {
                Err(SettingError::Unknown(_)) => "this version of Grapevine does not know it".to_owned(),
                Err(error) => error.to_string(),
                Ok(_) if value.parse::<toml::Value>().is_err() => format!("{value} is no value in TOML"),
                Ok(_) => return true,
            };
            refused.insert(key.clone(), reason);
            false
        });
        loop {
            let errors = match Config::read(&self.flags, self.text.clone(), Some(&text_of(&values)), None) {
                Ok(config) => return Ok((config, refused)),
                Err(errors) => errors,
            };
            let count = refused.len();
            for error in &errors.0 {
                if let SettingPlace::Cluster(key) = error.place {
                    values.remove(key);
                    refused.insert(key.to_owned(), error.message.clone());
                }
            }
            if refused.len() == count {
                return self.without_conflicts(values, refused);
            }
        }
    }

    /// The configuration for a reload of the node that started with `started`. Its data directory and its DNS addresses stay,
    /// because reloaded settings are derived from them and checked against them.
    pub fn for_reload(
        &self,
        started: &Config,
        values: &ClusterValues,
    ) -> Result<(Config, RefusedValues), ConfigErrors> {
        let flags = self.flags.clone().without(DATA).with("--data", [started.data.to_string_lossy()]);
        let flags = flags.without(DNS_LISTEN).with("--dns", started.dns.listen.iter().map(ToString::to_string));
        Config { flags, ..self.clone() }.with_cluster(values)
    }

    /// Leaves out the values that exclude one of the node's own. The errors blame the node's own value then, with which it
    /// could not start any more.
    fn without_conflicts(
        &self,
        values: ClusterValues,
        mut refused: RefusedValues,
    ) -> Result<(Config, RefusedValues), ConfigErrors> {
        let mut used = ClusterValues::new();
        let mut config = Config::read(&self.flags, self.text.clone(), None, None)?;
        for (key, value) in values {
            used.insert(key.clone(), value);
            match Config::read(&self.flags, self.text.clone(), Some(&text_of(&used)), None) {
                Ok(with) => config = with,
                Err(errors) => {
                    used.remove(&key);
                    refused.insert(key, format!("this node has another setting that excludes it: {errors}"));
                }
            }
        }
        Ok((config, refused))
    }

    /// Checks a value for the cluster as if it stood in this node's file. `words` are single values, or one value in TOML.
    /// `None` takes the setting away. `before` is the cluster's present value.
    pub fn check_value(
        &self,
        key: &str,
        words: Option<&[String]>,
        before: Option<&str>,
    ) -> Result<CheckedValue, SettingError> {
        let setting = shared(key)?;
        let old = self.with_value(setting, before.map(str::to_owned));
        let new = self.with_value(setting, words.map(toml_of)).map_err(SettingError::Invalid)?;
        let found = new.effective.iter().find(|entry| entry.setting == setting);
        let value = found.and_then(|entry| entry.value.clone()).unwrap_or_default();
        // A value that this node cannot use has given nothing to clients.
        let Ok(old) = old else { return Ok(CheckedValue { value, losses: Vec::new(), warning: None }) };
        let ends_local =
            new.resolver.is_some() && (key, before, &*value) == ("resolver.allow-local", Some("true"), "false");
        let of_local =
            "clients in the nodes' local networks lose recursive resolution, unless they are in resolver.allow";
        Ok(CheckedValue {
            value,
            losses: old.losses(&new),
            warning: old.warning(&new).or(ends_local.then_some(of_local)),
        })
    }

    /// The configuration if the cluster had this value in TOML, and the node none of its own.
    fn with_value(&self, setting: Setting, value: Option<String>) -> Result<Config, ConfigErrors> {
        let others = self.shared_values().filter(|(it, ..)| *it != setting);
        let mut values: ClusterValues =
            others.filter_map(|(it, value, _)| Some((it.key.to_owned(), value?.to_owned()))).collect();
        values.extend(value.map(|value| (setting.key.to_owned(), value)));
        Config::read(&self.flags.clone().without(setting), self.text.clone(), Some(&text_of(&values)), Some(setting))
    }

    /// The settings of the resolver if the cluster had these upstreams, in TOML.
    pub fn resolver_with(&self, upstreams: &str) -> Option<ResolverSettings> {
        self.with_value(RESOLVER_UPSTREAMS, Some(upstreams.to_owned())).ok()?.resolver
    }

    /// The loss by a new configuration that needs no confirmation.
    fn warning(&self, new: &Config) -> Option<&'static str> {
        let has_servers =
            |it: &Config| it.resolver.as_ref().map(|it| [!it.upstreams.is_empty(), !it.fallback.is_empty()]);
        match (has_servers(self), has_servers(new)) {
            (Some([true, _] | [_, true]), Some([false, false])) => {
                Some("no upstream remains, so clients lose recursive resolution")
            }
            (Some([true, _]), Some([false, true])) => {
                Some("no upstream remains, so clients lose recursive resolution unless a fallback remains")
            }
            _ => None,
        }
    }

    /// The logged queries that a new configuration deletes.
    fn lost_queries(&self, new: &Config) -> Option<&'static str> {
        let (old, new) = (&self.queries, &new.queries);
        if !old.is_on() {
            None
        } else if !new.is_on() || new.addresses > old.addresses || old.is_on_disk && !new.is_on_disk {
            Some("the query log and its statistics are deleted, and an undo does not restore them")
        } else {
            (new.keep < old.keep || new.bytes < old.bytes)
                .then_some("queries beyond the new limit are deleted, and an undo does not restore them")
        }
    }

    /// The answers that clients no longer get with a new configuration, and the data that it deletes.
    fn losses(&self, new: &Config) -> Vec<String> {
        let mut losses = Vec::from_iter(self.lost_queries(new).map(str::to_owned));
        match (&self.resolver, &new.resolver) {
            (Some(_), None) => losses.push("names outside the cluster's zones get no answers any more".to_owned()),
            (Some(old), Some(new)) => losses.extend(
                left_out(&old.allow, &new.allow)
                    .map(|network| format!("clients in {network} lose recursive resolution")),
            ),
            (None, _) => {}
        }
        let removed = self.dns.service.iter().filter(|address| !new.dns.service.contains(address));
        losses.extend(removed.map(|address| format!("clients that ask {address} get no answers any more")));
        losses.extend(
            left_out(&self.dns.allow_transfer, &new.dns.allow_transfer)
                .map(|network| format!("{network} may not transfer zones any more")),
        );
        losses
    }

    /// The settings that the cluster can have, with this node's values and their places.
    pub fn shared_values(&self) -> impl Iterator<Item = (Setting, Option<&str>, &SettingPlace)> {
        let shared = self.effective.iter().filter(|entry| entry.setting.per_node.is_none());
        shared.map(|entry| (entry.setting, entry.value.as_deref(), &entry.place))
    }
}

/// The setting with this key, if the cluster can have a value for it.
fn shared(key: &str) -> Result<Setting, SettingError> {
    let setting =
        SETTINGS.iter().find(|setting| setting.key == key).ok_or_else(|| SettingError::Unknown(key.to_owned()))?;
    match setting.per_node {
        None => Ok(*setting),
        Some(why) => Err(SettingError::PerNode(key.to_owned(), why)),
    }
}

/// The networks of `old` that are not in `new`.
fn left_out(old: &[IpNet], new: &[IpNet]) -> impl Iterator<Item = IpNet> {
    let kept: BTreeSet<IpNet> = new.iter().map(IpNet::trunc).collect();
    let is_kept =
        move |network: IpNet| std::iter::successors(Some(network), IpNet::supernet).any(|it| kept.contains(&it));
    old.iter().filter(move |network| !is_kept(network.trunc())).map(|network| {
        match allowed_networks(&[*network], new)[..] {
            // A single denied address or network.
            [part] => part,
            _ => *network,
        }
    })
}

/// The values as a configuration file.
fn text_of(values: &ClusterValues) -> ConfigText {
    let text = values.iter().map(|(key, value)| format!("{key} = {value}\n")).collect();
    ConfigText { path: "the cluster's settings".into(), text }
}

/// Words from a command line as one value in TOML. A single word may be in TOML already.
fn toml_of(words: &[String]) -> String {
    let one = |word: &String| {
        let is_plain = matches!(word.parse(), Ok(toml::Value::Integer(_) | toml::Value::Boolean(_)));
        if is_plain { word.clone() } else { toml::Value::String(word.clone()).to_string() }
    };
    match words {
        [only] if matches!(only.parse(), Ok(toml::Value::Array(_) | toml::Value::String(_))) => only.clone(),
        [only] => one(only),
        several => format!("[{}]", several.iter().map(one).collect::<Vec<_>>().join(", ")),
    }
}

/// The messages of errors, without their positions.
fn messages(errors: &ConfigErrors) -> String {
    Vec::from_iter(errors.0.iter().map(|error| error.message.as_str())).join("; ")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::config::Overrides;

    /// A node with this file.
    fn node(file: &str) -> (tempfile::TempDir, Config) {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path().join("grapevine.toml");
        fs::write(&path, file).expect("a file");
        let overrides = Overrides::of_file(Some(path));
        let config = Config::load(&overrides).expect("it is valid");
        (directory, config)
    }

    fn values(values: &[(&str, &str)]) -> ClusterValues {
        values.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    fn words(words: &[&str]) -> Vec<String> {
        words.iter().map(|word| (*word).to_owned()).collect()
    }

    #[test]
    fn a_node_s_own_values_win_over_the_cluster_s_and_these_over_defaults() {
        let (_directory, mut config) = node("[dns]\nminimal-responses = false\n");
        let cluster = values(&[
            ("dns.minimal-responses", "true"),
            ("dns.rotate", "true"),
            ("dns.strict-cookies", "true"),
            ("resolver.upstreams", "[\"192.0.2.1\", \"192.0.2.2\"]"),
        ]);
        config.flags = config.flags.with("--upstream", ["192.0.2.9"]);
        let (new, refused) = config.with_cluster(&cluster).expect("it is valid");
        assert_eq!(refused, RefusedValues::new());
        assert_eq!((new.dns.minimal_responses, new.dns.rotate, new.dns.strict_cookies), (false, true, true));
        assert_eq!(new.resolver.expect("there is an upstream").upstreams.len(), 1);
        let (again, _) = config.with_cluster(&ClusterValues::new()).expect("it is valid");
        assert!(!again.dns.rotate, "the default is back");
    }

    #[test]
    fn a_value_that_a_node_cannot_use_is_left_out_with_its_reason_and_the_others_count() {
        let (_directory, config) = node("[dns]\nlisten = ['192.0.2.7:53']\n");
        let cluster = values(&[
            ("resolver.upstreams", "[\"192.0.2.7\"]"),
            ("resolver.colour", "\"red\""),
            ("gossip.listen", "\"192.0.2.7:1\""),
            ("dns.max-udp-payload", "7"),
            ("update.wait", "\"all\"\nname = \"mallory\""),
            ("dns.rotate", "true"),
        ]);
        let (new, refused) = config.with_cluster(&cluster).expect("it is valid");
        assert!(new.dns.rotate && new.resolver.is_none() && new.name == config.name);
        let reasons: Vec<String> = refused.iter().map(|(key, reason)| format!("{key}: {reason}")).collect();
        for (reason, part) in reasons.iter().zip([
            "max-udp-payload: dns.max-udp-payload: 7 is not a number from 512",
            "gossip.listen: gossip.listen belongs to each node",
            "resolver.colour: this version of Grapevine does not know it",
            "resolver.upstreams: 192.0.2.7:53 is this node itself",
            "update.wait: \"all\"\nname = \"mallory\" is no value",
        ]) {
            assert!(reason.contains(part), "{reason}");
        }
        assert_eq!(reasons.len(), 5);
    }

    #[test]
    fn a_value_that_excludes_one_of_the_node_s_own_is_left_out_and_the_node_starts() {
        let own = "[dns]\nlisten = '192.0.2.1:53'\n[resolver]\nupstreams = '192.0.2.53'\n";
        let (_directory, config) = node(own);
        let cluster =
            values(&[("dns.rotate", "true"), ("dns.service", "[\"192.0.2.53\"]"), ("update.wait", "\"quorum\"")]);
        let (new, refused) = config.with_cluster(&cluster).expect("it starts");
        assert!(new.dns.rotate && new.dns.service.is_empty());
        assert_eq!(new.update_wait.map(|wait| wait.level), Some(grapevine_node::node::WaitFor::Quorum));
        let reason = |key: &str| refused.get(key).map_or_default(String::as_str);
        assert!(reason("dns.service").contains("192.0.2.53:53 is this node itself"), "{refused:?}");
        assert_eq!(refused.len(), 1);
    }

    #[test]
    fn a_value_is_checked_as_in_the_file_and_says_what_clients_lose() {
        let (_directory, config) = node("[resolver]\nupstreams = '192.0.2.1'\n");
        let before = |key: &str| match key {
            "resolver.upstreams" => Some("[\"192.0.2.1\"]"),
            "resolver.allow" => Some("[\"10.0.0.0/8\", \"192.0.2.0/24\"]"),
            _ => None,
        };
        let check = |key: &str, given: Option<&[&str]>| {
            let checked = config.check_value(key, given.map(words).as_deref(), before(key));
            checked.map(|checked| (checked.value, checked.losses.join("; "))).map_err(|error| error.to_string())
        };
        let good = |value: &str, losses: &str| Ok((value.to_owned(), losses.to_owned()));
        assert_eq!(check("dns.rotate", Some(&["true"])), good("true", ""));
        for (word, value) in [("auto", "\"auto\""), ("true", "true"), ("false", "false")] {
            assert_eq!(check("resolver.validate", Some(&[word])), good(value, ""));
        }
        assert_eq!(check("dns.tcp.idle-timeout", Some(&["90s"])), good("\"1m 30s\"", ""));
        assert_eq!(
            check("resolver.upstreams", Some(&["192.0.2.3", "tls://192.0.2.4#a.example"])),
            good("[\"192.0.2.3:53\", \"tls://192.0.2.4:853#a.example\"]", "")
        );
        assert_eq!(check("resolver.upstreams", Some(&["[\"192.0.2.3\"]"])), good("[\"192.0.2.3:53\"]", ""));
        let lost = "clients in 192.0.2.0/24 lose recursive resolution";
        assert_eq!(check("resolver.allow", Some(&["10.0.0.0/8"])), good("[\"10.0.0.0/8\"]", lost));
        assert!(check("resolver.upstreams", None).is_ok_and(|(_, losses)| losses.contains("no answers any more")));
        for (key, value, part) in [
            ("resolver.upstreams", "here", "\"here\" is not a resolver's address"),
            ("resolver.upstreams", "192.0.2.3#5353", "write 192.0.2.3:5353"),
            ("resolver.upstreams", "2001:db8::3@5353", "write [2001:db8::3]:5353"),
            ("resolver.upstreams", "tcp-tls:dns.example.net:853", "write tls://dns.example.net"),
            ("resolver.upstreams", "doh://dns.example.net/x", "write https://dns.example.net/x"),
            ("resolver.upstreams", "192.0.2.3,192.0.2.4", "each resolver is a value of its own"),
            ("resolver.allow", "192.0.2.0/24,::1", "each network is a value of its own"),
            ("resolver.allow", "192.168.1.5/16", "write 192.168.0.0/16"),
            ("resolver.allow", "192.168.0.0/255.255.0.0", "write 192.168.0.0/16"),
            ("resolver.routes", ".lan=192.0.2.1", "write lan=192.0.2.1"),
            ("resolver.routes", "/lan/192.0.2.1", "write lan=192.0.2.1"),
            ("resolver.routes", "consul=127.0.0.1#8600", "write 127.0.0.1:8600"),
            ("resolver.routes", "sub.corp.example=#", "default"),
            ("resolver.upstream", "192.0.2.1", "did you mean resolver.upstreams?"),
            ("dns.rotate", "7", "takes true or false"),
            ("data", "/srv", "belongs to each node, because it is a path on this machine"),
        ] {
            let error = check(key, Some(&[value])).expect_err("it is refused");
            assert!(error.contains(part), "{error}");
        }
    }

    #[test]
    fn the_cluster_has_only_settings_that_change_without_a_restart() {
        assert!(SETTINGS.iter().all(|setting| setting.is_live || setting.per_node.is_some()));
    }
}
