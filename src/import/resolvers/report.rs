//! The account of an import. Every option is in exactly one list: imported, without effect on answers, or reported.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_configuration::encryption::without_credentials;
use grapevine_control::cli::wrap;
use grapevine_dns::text::plural;
use serde::{Deserialize, Serialize};

/// The most options that the text shows for one reason. The JSON has all.
const MAX_SHOWN: usize = 20;
/// The most characters of an option that are shown.
const MAX_TEXT: usize = 200;

const UNKNOWN: &str = "unknown option; `grapevine local-config show` lists the available settings";
pub(super) const NO_DHCP: &str = "Grapevine has no DHCP server; use the router's, Kea, or dnsmasq with port=0. The \
     settings devices.leases and devices.domain give its clients names";
pub(super) const NO_ECS: &str =
    "nodes send no client data to upstreams; use `grapevine group` for per-client filtering";
pub(super) const NO_FIREWALL: &str =
    "nodes do not change the firewall; route these domains to the old server with resolver.routes";
pub(super) const OWN_TLS: &str =
    "each node has its own listeners and certificate for DoT, DoH and DoQ; set dns.tls in its file";
pub(super) const OWN_LISTENERS: &str = "each node has its own listeners; set dns.listen in its file";
pub(super) const STALE_ANSWERS: &str =
    "nodes serve stale answers only if no upstream responds; resolver.min-ttl caches for longer";
pub(super) const UDP_FIRST: &str = "nodes try UDP first, and TCP if that fails; tls:// uses only TCP";
pub(super) const NO_CATCH_ALL: &str =
    "a rule for all names is not imported; the record `*` in a policy zone has that effect";
pub(super) const NAMES_EXIST: &str =
    "other record types and the names above it get NODATA instead of NXDOMAIN, as RFC 8020 requires";
pub(super) const LOCAL_FILE: &str =
    "it is a file on the old machine; copy it to a node, and run `grapevine blocklist add NAME /PATH` there";
pub(super) const NO_ADDRESS_FILTER: &str =
    "answers are filtered by address only with resolver.no-rebinding and resolver.private-networks";
pub(super) const BLOCKING_OFF: &str = "blocking is off there, and on here; `grapevine pause 1h` pauses it";

/// An option of the old configuration, or a default of the old program.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct OptionId(usize);

/// The options in the order in which they were read.
#[derive(Debug, Default)]
pub(super) struct Report {
    options: Vec<ReadOption>,
    /// The option that notes refer to.
    pub(super) current: OptionId,
    /// The number of unknown options.
    pub(super) unknown: usize,
}

#[derive(Debug)]
struct ReadOption {
    key: String,
    place: Option<String>,
    text: String,
    has_effect: bool,
    /// The part of the option, if not all of it, the reason with a remedy, and whether it is a loss.
    notes: BTreeSet<(Option<String>, String, bool)>,
}

/// The three lists.
#[derive(Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "ImportedOptions")]
pub(super) struct Lists {
    /// The options that are imported.
    imported: Vec<Listed>,
    /// Those without effect on answers.
    without_effect: Vec<Listed>,
    /// Those that are not imported, or behave differently.
    pub(super) reported: Vec<Listed>,
}

/// An option of the imported file.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "ImportedOption")]
pub(super) struct Listed {
    /// Its name, or its text if it is reported.
    pub(super) option: String,
    /// `FILE:LINE`, in the formats that have one option on each line.
    place: Option<String>,
    /// The difference, with a workaround.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// Whether names, rules or a protection are lost. The import then needs a confirmation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_loss: bool,
}

/// The options of a program that are not imported. Names are separated by spaces, and a final `*` matches any rest.
pub(super) struct OptionTable {
    pub(super) without_effect: &'static str,
    /// With the reason. `NAME=VALUE` gives the value with which an option makes no difference; by default, that is off.
    pub(super) reported: &'static [(&'static str, &'static str)],
    /// The reported options without which names, rules or a protection are lost.
    pub(super) losses: &'static str,
}

impl Report {
    /// Begins an option. It counts as imported unless it gets a note. `text` is shown with notes.
    pub(super) fn begin(&mut self, key: &str, place: Option<String>, text: &str) -> OptionId {
        self.current = OptionId(self.options.len());
        self.options.push(ReadOption {
            key: key.to_owned(),
            place,
            text: text.to_owned(),
            has_effect: true,
            notes: BTreeSet::new(),
        });
        self.current
    }

    /// Begins an option without a line of its own.
    pub(super) fn begin_key(&mut self, key: &str) -> OptionId {
        self.begin(key, None, key)
    }

    pub(super) fn len(&self) -> usize {
        self.options.len()
    }

    pub(super) fn has_notes(&self) -> bool {
        self.options.iter().any(|option| !option.notes.is_empty())
    }

    /// Returns to an earlier option.
    pub(super) fn at(&mut self, id: OptionId) -> &mut Report {
        self.current = id;
        self
    }

    pub(super) fn without_effect(&mut self) {
        self.option().has_effect = false;
    }

    /// Reports that the current option is not imported, or behaves differently.
    pub(super) fn note(&mut self, reason: impl Into<String>) {
        self.option().notes.insert((None, reason.into(), false));
    }

    /// The same for a part of it.
    pub(super) fn note_part(&mut self, part: impl Into<String>, reason: impl Into<String>) {
        self.option().notes.insert((Some(part.into()), reason.into(), false));
    }

    /// Reports that names, rules or a protection of the current option are lost. The import asks before that.
    pub(super) fn lose(&mut self, reason: impl Into<String>) {
        self.option().notes.insert((None, reason.into(), true));
    }

    /// The same for a part of it.
    pub(super) fn lose_part(&mut self, part: impl Into<String>, reason: impl Into<String>) {
        self.option().notes.insert((Some(part.into()), reason.into(), true));
    }

    /// Classifies the current option, which no reader imports.
    pub(super) fn classify(&mut self, table: &OptionTable, key: &str, value: &str) {
        let is_meant = |name: &str| name.strip_suffix('*').map_or(name == key, |start| key.starts_with(start));
        for (names, reason) in table.reported {
            let mut names = names.split_whitespace().map(|name| name.split_once('=').unwrap_or((name, "no")));
            match names.find(|(name, _)| is_meant(name)) {
                Some((_, neutral)) if neutral.eq_ignore_ascii_case(value) => return self.without_effect(),
                Some(_) if table.losses.split_whitespace().any(is_meant) => return self.lose(*reason),
                Some(_) => return self.note(*reason),
                None => {}
            }
        }
        if table.without_effect.split_whitespace().any(is_meant) {
            return self.without_effect();
        }
        self.unknown += 1;
        self.note(UNKNOWN);
    }

    fn option(&mut self) -> &mut ReadOption {
        if self.options.is_empty() {
            self.begin_key("the file");
        }
        &mut self.options[self.current.0]
    }

    pub(super) fn into_lists(self) -> Lists {
        let mut lists = Lists::default();
        for ReadOption { key, place, text, has_effect, notes } in self.options {
            let listed = |option, reason, is_loss| Listed { option, place: place.clone(), reason, is_loss };
            if notes.is_empty() {
                if has_effect { &mut lists.imported } else { &mut lists.without_effect }.push(listed(key, None, false));
            }
            let shown = |part: Option<String>| {
                without_credentials(part.as_ref().unwrap_or(&text)).chars().take(MAX_TEXT).collect()
            };
            lists.reported.extend(
                notes
                    .into_iter()
                    .map(|(part, reason, is_loss)| listed(shown(part), Some(without_credentials(&reason)), is_loss)),
            );
        }
        lists
    }
}

impl Lists {
    /// The reason for a confirmation, if the import loses something.
    pub(super) fn consequence(&self) -> Option<String> {
        let mut losses = self.reported.iter().filter(|it| it.is_loss);
        let (Listed { option, reason, .. }, others) = (losses.next()?, losses.count());
        let others = if others == 0 { String::new() } else { format!(", and {others} more") };
        let text = format!(
            "nothing was imported yet, because it loses {option} ({}){others}",
            reason.as_deref().unwrap_or_default()
        );
        Some(text.replace(char::is_control, " "))
    }

    /// The losses, by reason.
    pub(super) fn render_losses(&self) -> String {
        self.render_reported(true, "lost or replaced")
    }

    /// The names in the first two lists, and the other reported options by reason.
    pub(super) fn render(&self) -> String {
        let mut text = String::new();
        for (title, list) in [("imported", &self.imported), ("without effect on answers", &self.without_effect)] {
            let names = Vec::from_iter(BTreeSet::from_iter(list.iter().map(|it| it.option.as_str())));
            text.extend((!names.is_empty()).then(|| format!("\n{title}:\n{}", wrap(&names.join(", "), "  "))));
        }
        printable(&text) + &self.render_reported(false, "not taken over, or with a difference")
    }

    fn render_reported(&self, is_loss: bool, title: &str) -> String {
        let reported = Vec::from_iter(self.reported.iter().filter(|it| it.is_loss == is_loss));
        if reported.is_empty() {
            return String::new();
        }
        let mut by_reason = BTreeMap::<_, (usize, Vec<&Listed>)>::new();
        for (index, listed) in reported.iter().enumerate() {
            by_reason.entry(listed.reason.as_deref().unwrap_or_default()).or_insert((index, Vec::new())).1.push(listed);
        }
        let mut by_reason = Vec::from_iter(by_reason);
        by_reason.sort_by_key(|(_, (first, _))| *first);
        let mut text = format!("\n{} {title}:\n", plural(reported.len(), "item"));
        for (reason, (_, options)) in by_reason {
            for Listed { option, place, .. } in options.iter().take(MAX_SHOWN) {
                let place = place.as_ref().map_or_default(|it| format!("{it}: "));
                text += &format!("  {place}{}\n", option.replace('\n', " "));
            }
            if options.len() > MAX_SHOWN {
                text += &format!("  and {} more, which --json lists\n", options.len() - MAX_SHOWN);
            }
            text += &wrap(reason, "      ");
        }
        printable(&text)
    }
}

fn printable(text: &str) -> String {
    text.replace(|letter: char| letter.is_control() && letter != '\n', " ")
}
