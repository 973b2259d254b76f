//! The effect that the manual gives each command, if it succeeds.

use super::Lease;
use crate::sequences::facts::{Fact, Facts, ODD_TTL, OF_ZONE, fact};
use crate::sequences::step::Words;

/// The access rule that only the PowerDNS API sets. It ends with its zone.
const POWERDNS_CLIENT: &str = "10.77.9.0/24";

/// The facts after a command.
#[derive(Clone, Default)]
pub(crate) struct Prediction {
    facts: Facts,
    /// The tables that the model does not predict, each with the beginning of its scopes.
    open: Vec<(&'static str, String)>,
    /// Facts that must be there afterwards, and those that must be gone. This holds in open tables too.
    pub(crate) stated: Facts,
    pub(crate) dropped: Facts,
    /// Whether the stated values replace all others of their keys.
    pub(crate) is_replacement: bool,
    /// Whether nothing in the manual allows a refusal.
    pub(crate) must_succeed: bool,
}

/// A name with its final dot.
pub(crate) fn absolute(name: &str) -> String {
    format!("{}.", name.trim_end_matches('.'))
}

fn owner(name: &str, origin: &str) -> String {
    if name == "@" { absolute(origin) } else { format!("{name}.{}", absolute(origin)) }
}

/// The records in one of the input files, apart from the SOA.
pub(crate) fn zone_file_records(file: &str, origin: &str) -> Facts {
    let (text, mut records) = (std::fs::read_to_string(file).expect("an input file"), Facts::default());
    for line in text.lines() {
        if let [name, rtype, data] = Vec::from_iter(line.split(' '))[..] {
            records.put("record", &absolute(origin), &format!("{} {rtype}", owner(name, origin)), data);
        }
    }
    records
}

impl Prediction {
    /// No effect.
    pub(crate) fn of(facts: &Facts) -> Prediction {
        Prediction { facts: facts.clone(), open: vec![("composed", String::new())], ..Prediction::default() }
    }

    /// The observed facts that contradict it, each with whether it is missing or unexpected.
    pub(crate) fn errors(&self, observed: &Facts) -> Vec<(&'static str, Fact)> {
        let is_open =
            |it: &Fact| self.open.iter().any(|(table, scope)| it.table == *table && it.scope.starts_with(scope));
        // A comment is listed only with its RRset, and returns with it.
        let is_hidden = |it: &Fact| match observed.0.contains(it) {
            true => !self.dropped.0.contains(it) && !self.stated.values("record", &it.scope, &it.key).is_empty(),
            false => observed.values("record", &it.scope, &it.key).is_empty(),
        };
        let differences = self.facts.0.symmetric_difference(&observed.0);
        let differences = differences.filter(|it| it.table != "fetched" && !(it.table == "comment" && is_hidden(it)));
        // New keys become current by themselves.
        let differences = differences.filter(|it| it.key != "several new keys" || observed.0.contains(it));
        let errors = differences.filter(|it| !is_open(it) || self.stated.0.contains(it) || self.dropped.0.contains(it));
        errors.map(|it| (if observed.0.contains(it) { "unexpected" } else { "missing" }, it.clone())).collect()
    }

    pub(crate) fn state(&mut self, new: Fact) {
        self.dropped.0.remove(&new);
        self.stated.0.insert(new.clone());
        self.facts.0.insert(new);
    }

    pub(crate) fn drop_all(&mut self, is_dropped: impl Fn(&Fact) -> bool) {
        self.dropped.0.extend(self.facts.0.extract_if(.., |it| is_dropped(it)));
    }

    pub(crate) fn leave_open(&mut self, tables: &[&'static str], scope: &str) {
        self.open.extend(tables.iter().map(|table| (*table, scope.to_owned())));
    }

    fn put(&mut self, table: &'static str, scope: &str, key: &str, value: &str) {
        self.state(fact(table, scope, key, value));
    }

    fn drop_scope(&mut self, tables: &[&str], scope: &str) {
        self.drop_all(|it| tables.contains(&it.table) && it.scope == scope);
    }

    /// `add`, `set` or `remove` for the values of one key.
    fn edit(&mut self, verb: &str, (table, scope, key): (&'static str, &str, &str), values: &[&str]) {
        let is_named = |it: &Fact| verb == "set" || values.is_empty() || values.contains(&it.value.as_str());
        self.drop_all(|it| verb != "add" && (it.table, &*it.scope, &*it.key) == (table, scope, key) && is_named(it));
        values.iter().filter(|_| verb != "remove").for_each(|value| self.put(table, scope, key, value));
    }

    /// The same for `[TYPE [DATA]]` at a name.
    fn edit_name(&mut self, verb: &str, (table, scope, name): (&'static str, &str, &str), record: &[&str]) {
        let data = record.get(1..).unwrap_or_default().join(" ");
        let values = Vec::from_iter(Some(data.as_str()).filter(|data| !data.is_empty() || verb != "remove"));
        match record.first() {
            Some(rtype) => self.edit(verb, (table, scope, &format!("{name} {rtype}")), &values),
            None => {
                self.drop_all(|it| (it.table, &*it.scope) == (table, scope) && it.key.split(' ').next() == Some(name))
            }
        }
        self.is_replacement = verb == "set";
    }

    pub(crate) fn remove_zone(&mut self, scope: &str) {
        self.drop_scope(OF_ZONE, scope);
        self.drop_all(|it| it.table == "access" && it.value == format!("{POWERDNS_CLIENT} transfer {scope}"));
        // The properties are in the catalog zone, and a consumed catalog has members.
        self.leave_open(&["property", "secondary"], "");
        if scope == "rpz." {
            self.leave_open(&["rule", "device-rule"], "");
        }
    }

    /// Reverts the predicted removals from a table.
    pub(crate) fn keep(&mut self, table: &str) {
        self.facts.0.extend(self.dropped.0.extract_if(.., |it| it.table == table));
    }

    /// Adds the effect of a command.
    pub(crate) fn apply(&mut self, words: &Words<'_>) {
        match words.plain[0] {
            "zone" | "apply" | "save" | "dnssec" => self.change_zone(words),
            "record" | "check" | "nsupdate" | "edit" | "comment" | "metadata" | "property" => {
                self.change_records(words)
            }
            "view" | "local" | "settings" | "resolver" => self.change_configuration(words),
            "tsig" | "access" | "token" | "user" => self.change_access(words),
            _ => self.change_blocking(words),
        }
    }

    fn change_zone(&mut self, words: &Words<'_>) {
        let scope =
            |origin| absolute(origin) + &words.option("--view").map_or(String::new(), |view| format!("@{view}."));
        if !self.facts.has("zone", "z0.example.") {
            self.leave_open(&["property"], "");
        }
        // A zone that is created again keeps its keys.
        if let ["zone", "add" | "adopt", origin] | ["apply" | "save", origin, _] = words.plain[..]
            && !self.facts.has("zone", &scope(origin))
        {
            self.leave_open(&["signed"], &scope(origin));
        }
        match words.plain[..] {
            ["zone", "add", origin] => {
                self.put("zone", &scope(origin), "", "");
                self.put("record", &scope(origin), &format!("{} NS", absolute(origin)), "ns.public.net.");
            }
            ["zone", "remove", origin] => self.remove_zone(&scope(origin)),
            // A file without a marker is compared with the text that it replaces.
            ["save", origin, _] if self.facts.has("zone", &scope(origin)) => {
                self.leave_open(&["record"], &scope(origin))
            }
            ["apply" | "save", origin, file] => {
                let records = zone_file_records(file, origin);
                if words.option("--prune").is_some() {
                    self.drop_scope(&["record"], &scope(origin));
                }
                records.0.into_iter().for_each(|record| self.state(record));
                self.put("zone", &scope(origin), "", "");
                self.leave_open(&["record"], &scope(origin));
            }
            ["zone", "rollback" | "undo", "rpz" | "rpz.", ..] => self.leave_open(&["rule", "device-rule"], ""),
            ["zone", "rollback" | "undo", origin, ..] => {
                self.leave_open(&["record"], &scope(origin));
                self.leave_open(&["rule", "property"], "");
            }
            ["zone", "incarnation", ..] => self.leave_open(OF_ZONE, ""),
            // The held file can be a deletion, which removes rules.
            ["zone", "approve", ..] => self.leave_open(&[OF_ZONE, &["access"]].concat(), ""),
            ["zone", "set", origin, "private"] => self.put("private", &scope(origin), "", ""),
            ["zone", "set", origin, "public"] => self.drop_scope(&["private"], &scope(origin)),
            ["zone", "catalog", origin] => self.put("catalog", &scope(origin), "", ""),
            ["zone", "mirror", origin, ..] => {
                self.put("secondary", &scope(origin), "", "");
                self.leave_open(&["secondary"], "");
            }
            ["zone", "adopt", origin] => {
                let fetched = Vec::from_iter(self.facts.within("fetched", &scope(origin)).cloned());
                let records = fetched.into_iter().filter(|it| !it.key.ends_with(" SOA"));
                records.for_each(|record| self.state(Fact { table: "record", ..record }));
                self.drop_scope(&["secondary"], &scope(origin));
                self.put("zone", &scope(origin), "", "");
                self.leave_open(&["record"], &scope(origin));
                if origin == "feed.example" && self.facts.has("fetched", "member.example.") {
                    self.put("zone", "member.example.", "", "");
                    self.leave_open(&["record"], "member.example.");
                } else if origin == "feed.example" {
                    // Its first transfer can precede the command.
                    self.leave_open(&["zone", "record"], "member.example.");
                }
            }
            ["zone", "publish", ..] => self.leave_open(&["key", "access", "catalog"], ""),
            ["dnssec", "sign", origin] => {
                let zone = if origin == "only.example" { "only.example.@vw0.".to_owned() } else { scope(origin) };
                let has_view = !zone.contains('@') || self.facts.has("view", "vw0");
                self.must_succeed = has_view && self.facts.has("zone", &zone) && !self.facts.has("signed", &zone);
                self.put("signed", &zone, "", "");
                self.edit("remove", ("signed", &zone, "ending"), &[]);
            }
            ["dnssec", "unsign", origin] if words.option("--now").is_some() => {
                self.drop_scope(&["signed"], &scope(origin))
            }
            ["dnssec", "unsign" | "roll", origin] => self.leave_open(&["signed"], &scope(origin)),
            _ => {}
        }
    }

    fn change_records(&mut self, words: &Words<'_>) {
        let view = words.option("--view");
        let scope = |origin| absolute(origin) + &view.map_or(String::new(), |view| format!("@{view}."));
        let has_cname = |facts: &Facts, origin, name| {
            let key = format!("{} CNAME", owner(name, origin));
            [absolute(origin), scope(origin)].iter().any(|zone| !facts.values("record", zone, &key).is_empty())
        };
        match words.plain[..] {
            // A save of a secondary zone succeeds only if it changes nothing. Its metadata are not observed.
            ["edit", origin, ..] | ["metadata", _, origin, ..] if self.facts.has("secondary", &scope(origin)) => {}
            ["record", verb, origin, name, ref record @ ..] => {
                self.must_succeed = (verb, record.first(), view) == ("add", Some(&"TXT"), None)
                    && self.facts.has("zone", &scope(origin))
                    && origin != "p0.example"
                    && !has_cname(&self.facts, origin, name);
                self.edit_name(verb, ("record", &scope(origin), &owner(name, origin)), record);
                if let Some(ttl) = words.option("--ttl") {
                    let key = format!("{} {}", owner(name, origin), record[0]);
                    self.edit(
                        "set",
                        ("ttl", &scope(origin), &key),
                        &Vec::from_iter(Some(ttl).filter(|it| *it == ODD_TTL)),
                    );
                }
            }
            ["check", verb, name, ref rest @ ..] => {
                let (origin, key) = (absolute(name.split_once('.').expect("a zone").1), format!("{name}. CHECK"));
                let backup = words.option("--backup").map_or(String::new(), |address| format!(" backup={address}"));
                match (verb, rest, words.option("--end")) {
                    ("maintenance", [address], end) => self.edit(
                        end.map_or("add", |_| "remove"),
                        ("record", &origin, &key),
                        &[&format!("maintenance={address}")],
                    ),
                    (_, [probe], _) => {
                        self.drop_all(|it| {
                            verb == "set" && it.scope == origin && it.key == key && it.value.starts_with("tcp")
                        });
                        self.put("record", &origin, &key, &format!("{probe} interval=1s{backup}"));
                    }
                    _ => self.edit("remove", ("record", &origin, &key), &[]),
                }
            }
            // An update ignores an addition beside a CNAME (RFC 2136 §3.4.2.2).
            ["nsupdate", _, origin, _, name, ..] if has_cname(&self.facts, origin, name) => {
                self.leave_open(&["record"], &absolute(origin));
            }
            ["nsupdate", _, origin, verb, name, ref record @ ..] if view.is_some() => {
                self.leave_open(&["record"], &scope(origin));
                self.edit_name(verb, ("composed", &scope(origin), &owner(name, origin)), record);
            }
            ["nsupdate", _, origin, verb, name, ref record @ ..]
            | ["edit", origin, verb @ "add", name, ref record @ ..] => {
                self.edit_name(verb, ("record", &scope(origin), &owner(name, origin)), record);
            }
            ["edit", origin, "replace", old, new] => {
                let replaced =
                    Vec::from_iter(self.facts.within("record", &scope(origin)).filter(|it| it.value == old).cloned());
                self.drop_all(|it| replaced.contains(it));
                replaced.into_iter().for_each(|it| self.state(Fact { value: new.to_owned(), ..it }));
                self.leave_open(&["record"], &scope(origin));
            }
            ["edit", origin, ..] => self.leave_open(&["record"], &scope(origin)),
            ["comment", verb, origin, name, ref comment @ ..] => {
                self.edit_name(verb, ("comment", &scope(origin), &owner(name, origin)), comment);
                self.is_replacement = false;
            }
            ["property", _, origin, ..] if !self.facts.has("zone", &scope(origin)) => {
                self.leave_open(&["property"], "")
            }
            [table @ ("metadata" | "property"), verb, origin, ref values @ ..] => {
                self.edit(
                    verb,
                    (if table == "metadata" { "metadata" } else { "property" }, &scope(origin), ""),
                    values,
                );
            }
            _ => panic!("the model lacks {:?}", words.plain),
        }
    }

    fn change_configuration(&mut self, words: &Words<'_>) {
        let view = words.option("--view").unwrap_or_default();
        match words.plain[..] {
            ["view", "remove", name] => {
                self.drop_scope(&["view", "local", "domain"], name);
                self.drop_all(|it| it.is_written() && it.scope.ends_with(&format!("@{name}.")));
            }
            ["view", verb, name, ref networks @ ..] => {
                self.must_succeed = verb == "add" && !self.facts.has("view", name);
                self.put("view", name, "", "");
                self.edit(verb, ("view", name, "network"), networks);
            }
            ["local", "domain", verb, name] => {
                let mode = if words.option("--forward").is_some() { "forward" } else { "local-only" };
                let (verb, modes) = if verb == "add" { ("set", vec![mode]) } else { (verb, Vec::new()) };
                self.edit(verb, ("domain", view, &absolute(name)), &modes);
            }
            ["local", verb, name, ref record @ ..] => self.edit_name(verb, ("local", view, &absolute(name)), record),
            ["settings", "undo"] => self.leave_open(&["setting"], ""),
            ["settings", "reset", key] => self.drop_scope(&["setting"], key),
            ["settings", verb, key, ref values @ ..] => self.edit(verb, ("setting", key, ""), values),
            ["resolver", "import", _] => {
                self.leave_open(&["zone", "record"], "imported.");
                self.leave_open(&["rule", "local", "setting"], "");
            }
            _ => panic!("the model lacks {:?}", words.plain),
        }
    }

    fn change_access(&mut self, words: &Words<'_>) {
        match words.plain[..] {
            ["tsig", "add", name] => self.put("key", &absolute(name), "", words.option("--secret").expect("a secret")),
            ["tsig", "remove", name] => {
                self.drop_scope(&["key"], &absolute(name));
                self.leave_open(&["access"], "");
            }
            ["access", verb, ref rule @ ..] => {
                let view = words.option("--view").map_or(String::new(), |view| format!(" --view {view}"));
                self.edit(verb, ("access", "", ""), &[&(rule.join(" ") + &view)]);
            }
            ["token", "add", name] => self.leave_open(&["token"], name),
            ["token", "remove", name] => self.drop_scope(&["token"], name),
            ["user", "add", name] => {
                self.put("user", name, "", "");
                self.put("user", name, "scope", "admin");
            }
            ["user", "set", "scope", name, scope] => self.edit("set", ("user", name, "scope"), &[scope]),
            ["user", "remove", name] => self.drop_scope(&["user"], name),
            _ => {}
        }
    }

    fn change_blocking(&mut self, words: &Words<'_>) {
        let group = words.option("--group").unwrap_or_default();
        match words.plain[..] {
            [effect @ ("block" | "allow" | "unblock"), name] => {
                let (table, scope) = words.option("--device").map_or(("rule", group), |device| ("device-rule", device));
                // After an undo, the address of a named device can have rules too.
                let has_address = self.facts.values("device", scope, "") == [Lease::MAC];
                self.drop_all(|it| has_address && it.table == table && it.scope == Lease::MAC && it.key == name);
                self.must_succeed = effect != "unblock" && scope.is_empty();
                self.edit("set", (table, scope, name), &Vec::from_iter(Some(effect).filter(|it| *it != "unblock")));
            }
            ["pause"] => self.drop_scope(&["pause"], group),
            ["pause", _] => self.put("pause", group, "", ""),
            ["group", "remove", name] => {
                self.drop_scope(&["group", "member", "rule", "pause"], name);
                self.drop_all(|it| it.table == "list" && it.value == name);
            }
            ["group", verb, name, ref clients @ ..] => {
                self.put("group", name, "", "");
                self.drop_all(|it| {
                    verb != "remove" && it.table == "member" && it.scope != name && clients.contains(&&*it.value)
                });
                self.edit(verb, ("member", name, ""), clients);
                if verb == "set" {
                    self.edit("set", ("group", name, "exempt"), &Vec::from_iter(words.option("--exempt")));
                }
            }
            ["device", "set", old, new] if old.starts_with("dev") => {
                // References to its address get the name too.
                let names =
                    Vec::from_iter(self.facts.values("device", old, "").into_iter().chain([old]).map(str::to_owned));
                let is_of_old =
                    |it: &Fact| names.contains(&it.scope) || it.table == "member" && names.contains(&it.value);
                let moved = Vec::from_iter(self.facts.0.iter().filter(|it| is_of_old(it)).cloned());
                self.drop_all(is_of_old);
                let renamed = |it: Fact| match it.table {
                    "member" => Fact { value: new.to_owned(), ..it },
                    _ => Fact { scope: new.to_owned(), ..it },
                };
                moved.into_iter().for_each(|it| self.state(renamed(it)));
            }
            ["device", "set", address, name] => {
                self.drop_all(|it| it.table == "device" && it.value == address);
                self.put("device", name, "", address);
                self.leave_open(&["member", "device-rule"], "");
            }
            ["device", "remove", name] => {
                self.drop_scope(&["device"], name);
                self.leave_open(&["member", "device-rule"], "");
            }
            ["blocklist", "add", name, url] => {
                self.edit("set", ("list", name, "source"), &[url.rsplit('/').next().unwrap_or_default()]);
                self.edit("set", ("list", name, "group"), &Vec::from_iter(words.option("--group")));
                self.leave_open(&["list"], name);
            }
            ["blocklist", "groups", name, group] => self.edit("set", ("list", name, "group"), &[group]),
            ["blocklist", "remove", name] => self.drop_scope(&["list"], name),
            ["blocklist", "disable", name] => self.put("list", name, "disabled", ""),
            ["blocklist", "enable", name] => self.edit("remove", ("list", name, "disabled"), &[]),
            ["filter", ..] => self.leave_open(&["list"], ""),
            // Anything else, such as `cache flush`, changes no listing.
            _ => {}
        }
    }
}
