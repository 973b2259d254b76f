//! Performs an action: a command, an HTTP request, a dynamic update or the save of a file.

use std::fs;
use std::time::Duration;

use data_encoding::BASE64;
use grapevine_control::cli::Exit;

use super::generators::TSIG_SECRET;
use super::model::absolute;
use super::probes::INSIDER;
use super::run::Run;
use super::step::Action;
use crate::world::{Message, Node};

/// How long a node may take to write a change into a zone file.
const WRITE_TIME: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Verdict {
    Done,
    Refused,
    /// The node did not respond, or did not say.
    Unknown,
}

/// The result of an action.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) verdict: Verdict,
    /// True if the response reports the change on all live nodes.
    pub(super) is_everywhere: bool,
    pub(super) said: String,
}

impl Outcome {
    pub(super) fn warnings(&self) -> Vec<&str> {
        // A dry run sends nothing that members could confirm, and does not wait for the member that resolves an alias.
        let is_timeout = |line: &str| {
            [
                "warning: not confirmed by",
                "has not confirmed the new value",
                "has no address yet",
                ", which has no address: ",
            ]
            .iter()
            .any(|it| line.contains(it))
        };
        let is_of_change = |line: &&str| line.starts_with("warning") && !is_timeout(line);
        self.said.lines().filter(is_of_change).collect()
    }

    /// Whether the command was refused until it is confirmed, with one of these warnings as the reason.
    pub(super) fn asks_about(&self, warnings: &[&str]) -> bool {
        let is_reason = |warning: &&str| self.said.contains(warning.trim_start_matches("warning: "));
        self.said.contains("confirm it with --yes") && warnings.iter().any(is_reason)
    }
}

impl Run {
    /// The newest token with a name, or a wrong one.
    pub(super) fn token(&self, name: &str) -> String {
        let issued = self.listings.tokens.iter().rfind(|(known, _)| known == name);
        issued.map_or_else(|| "grapevine_unknown".to_owned(), |(_, secret)| secret.clone())
    }

    /// `command` is that of the action, with the values of its variables.
    pub(super) fn perform(&mut self, action: &Action<'_>, command: &str) -> Outcome {
        let (node, words) = (self.nodes[action.node].clone(), Vec::from_iter(command.split(' ')));
        let outcome = match words[..] {
            ["grapevine", ref words @ ..] => self.command(&node, words, action.token),
            ["curl", method, path, ref body @ ..] => self.request(&node, [method, path, &body.join(" ")], action.token),
            ["nsupdate", sender, origin, verb, name, rtype, ref data @ ..] => {
                let data = data.first().copied().filter(|data| !data.starts_with("--")).unwrap_or_default();
                let update = Message::update(origin, verb == "add", &format!("{name}.{origin}"), rtype, data)
                    .with_id(self.step as u16);
                let secret = BASE64.decode(TSIG_SECRET.as_bytes()).expect("Base64");
                let responses = match sender.starts_with('k') {
                    true => node.exchange(INSIDER, &[update.signed(sender, &secret, self.world.unix_time().as_secs())]),
                    false => node.exchange(sender, &[update]),
                };
                let said = responses.first().map_or_default(|response| response.answer().rcode);
                let verdict = match said.as_str() {
                    "NOERROR" => Verdict::Done,
                    "" => Verdict::Unknown,
                    _ => Verdict::Refused,
                };
                Outcome { verdict, is_everywhere: true, said }
            }
            ["edit" | "save", origin, ref edit @ ..] => save(&node, origin, edit),
            _ => panic!("{command:?} is not an action"),
        };
        self.trace(|| format!("    {:?}: {}", outcome.verdict, outcome.said));
        outcome
    }

    fn command(&mut self, node: &Node, words: &[&str], token: Option<&str>) -> Outcome {
        let secret = token.map(|name| self.token(name));
        let arguments = [words, &Vec::from_iter(secret.iter().flat_map(|secret| ["--token", secret]))].concat();
        let password = format!("password-{}", self.changes.len());
        let output = node.command(&arguments, &password);
        let verdict = match output.exit {
            Exit::Ok | Exit::Pending | Exit::Contested => Verdict::Done,
            Exit::No | Exit::Usage | Exit::Refused => Verdict::Refused,
            Exit::Unreachable | Exit::Internal => Verdict::Unknown,
        };
        match words {
            _ if !output.is_ok() => {}
            ["token", "add", name, ..] => {
                self.listings.tokens.push((name.to_string(), output.stdout.trim().to_owned()))
            }
            ["user", "add", ..] | ["user", "set", "password", ..] => self.login.0 = password,
            _ => {}
        }
        let claims = ["on all nodes", "3 of 3", "2 of 2"].iter().any(|claim| output.stdout.contains(claim));
        Outcome { verdict, is_everywhere: claims && output.is_ok(), said: output.said() }
    }

    fn request(&mut self, node: &Node, [method, path, body]: [&str; 3], token: Option<&str>) -> Outcome {
        let body = body.replace("$PASSWORD", &self.login.0);
        let response = match token {
            _ if path.starts_with("/v1/session") => node.http(method, path, &[("cookie", &self.login.1)], &body),
            None => node.control(method, path, &body),
            Some("anonymous") => node.http(method, path, &[], &body),
            Some(name) => node.http(method, path, &[("x-api-key", &self.token(name))], &body),
        };
        let verdict = match response.status {
            200..300 => Verdict::Done,
            0 | 500 | 504 => Verdict::Unknown,
            _ => Verdict::Refused,
        };
        if verdict == Verdict::Done && path == "/v1/session/password" {
            self.login.0 = "another-password".to_owned();
        }
        if let Some(cookie) = response.cookie.filter(|_| path != "/v1/session/end") {
            self.login.1 = cookie;
        }
        Outcome {
            verdict,
            is_everywhere: path.starts_with("/api/"),
            said: format!("{} {}", response.status, response.body),
        }
    }
}

/// Saves a zone file, and waits as the manual says. A save that is held has no effect yet, but can be approved.
fn save(node: &Node, origin: &str, edit: &[&str]) -> Outcome {
    let file = format!("zones/{origin}.zone");
    // The editor opens the file after the node has written the last change into it.
    node.world.run_for(WRITE_TIME);
    let text = match (edit, fs::read_to_string(node.home.join(&file))) {
        ([source], _) if source.ends_with(".zone") => Some(fs::read_to_string(source).expect("an input file")),
        (_, Err(error)) => return Outcome { verdict: Verdict::Refused, is_everywhere: false, said: error.to_string() },
        (["add", name, record @ ..], Ok(text)) => {
            Some(format!("{text}{name}.{} {}\n", absolute(origin), record.join(" ")))
        }
        // A held file without a marker is a deployment, which keeps the records of others. The model has no files.
        (["replace", ..], Ok(text)) if !text.contains("; grapevine:") => {
            return Outcome { verdict: Verdict::Refused, is_everywhere: false, said: "no marker".to_owned() };
        }
        (["replace", old, new], Ok(text)) => Some(text.replace(old, new)),
        _ => None,
    };
    match text {
        Some(text) => node.save(file, &text),
        None => fs::remove_file(node.home.join(file)).expect("it was read"),
    }
    let output = node.ctl(&["zone", "wait", origin, "--converged", "--timeout", "2s"]);
    if !output.is_ok() {
        // The command ends at once if another node holds a save of the zone.
        node.world.run_for(2 * WRITE_TIME);
    }
    let verdict = if output.is_ok() { Verdict::Done } else { Verdict::Unknown };
    Outcome { verdict, is_everywhere: output.is_ok(), said: output.said() }
}
