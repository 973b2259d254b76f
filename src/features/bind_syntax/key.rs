//! TSIG keys: statements of a configuration, and the files of `dnssec-keygen` (`K*.private`, `K*.key`).

use data_encoding::BASE64;
use grapevine_configuration::access::TsigKey;

use super::left_out::{LeftOutReason, LeftOuts};
use super::syntax::{Statement, SyntaxError, parse};

/// The keys in a file, and those that cannot be taken over, each with the reason.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KeyFile {
    /// The keys.
    pub keys: Vec<TsigKey>,
    /// The names of the others, and the reasons.
    pub unusable: Vec<(String, String)>,
}

/// Reads all keys in a configuration or key file. `file` is the name of the file, which some formats need.
pub fn read_keys(file: &str, text: &str) -> Result<KeyFile, SyntaxError> {
    let name = file.rsplit('/').next().unwrap_or(file);
    if let Some((name, algorithm, secret)) = private_key(name, text).or_else(|| public_key(text)) {
        let mut found = KeyFile::default();
        found.add(&name, &algorithm, &secret);
        return Ok(found);
    }
    parse(file, text).map(|statements| KeyFile::of(&statements))
}

impl KeyFile {
    /// The keys in the statements of a configuration, also in its views.
    pub fn of(statements: &[Statement]) -> KeyFile {
        let mut found = KeyFile::default();
        found.collect(statements);
        found
    }

    fn collect(&mut self, statements: &[Statement]) {
        for statement in statements {
            match statement.name() {
                "key" if statement.has_block() => {
                    let value = |field| {
                        let field = statement.block().iter().find(|inner| inner.name() == field);
                        field.and_then(|field| field.word(1)).unwrap_or_default()
                    };
                    self.add(statement.word(1).unwrap_or_default(), value("algorithm"), value("secret"));
                }
                "view" => self.collect(statement.block()),
                _ => {}
            }
        }
    }

    /// Leaves out the keys with which `rndc` controls the server, unless clients use them too.
    pub fn without_control(mut self, statements: &[Statement], left_out: &mut LeftOuts) -> KeyFile {
        let is_left_out = |name: &str| {
            let controls = statements.iter().filter(|statement| statement.name() == "controls");
            let is_control = name == CONTROL_KEY || controls.into_iter().any(|controls| mentions(controls, name));
            let mut others = statements.iter().filter(|statement| statement.name() != "controls" && !is_key(statement));
            is_control && !others.any(|other| mentions(other, name))
        };
        let keys = statements.iter().filter(|statement| is_key(statement));
        for key in keys.filter(|key| key.word(1).is_some_and(is_left_out)) {
            let name = key.word(1).unwrap_or_default();
            left_out.add(&key.place, format!("key {name}"), None, LeftOutReason::ControlKey);
            self.unusable.retain(|(other, _)| other != name);
            self.keys.retain(|other| name.parse().ok().as_ref() != Some(&other.name));
        }
        self
    }

    fn add(&mut self, name: &str, algorithm: &str, secret: &str) {
        let is_masked = !secret.is_empty() && secret.bytes().all(|byte| byte == b'?');
        if is_masked {
            let why = "its secret is only question marks: `named-checkconf -p` prints it, `-px` hides it";
            self.unusable.push((name.to_owned(), why.to_owned()));
            return;
        }
        match TsigKey::new(name, algorithm, secret) {
            Ok(key) => self.keys.push(key),
            Err(error) => self.unusable.push((name.to_owned(), error.to_string())),
        }
    }
}

/// The name that `rndc-confgen` gives to the key for controlling the server.
const CONTROL_KEY: &str = "rndc-key";

fn is_key(statement: &Statement) -> bool {
    statement.name() == "key" && statement.has_block()
}

/// Whether a statement has this word, apart from the definitions of keys in it.
fn mentions(statement: &Statement, name: &str) -> bool {
    let mut inner = statement.blocks().flatten().filter(|inner| !is_key(inner));
    statement.words().any(|word| word == name) || inner.any(|inner| mentions(inner, name))
}

/// The names of the algorithms by their numbers in key files.
const ALGORITHMS: [(&str, &str); 6] = [
    ("157", "hmac-md5"),
    ("161", "hmac-sha1"),
    ("162", "hmac-sha224"),
    ("163", "hmac-sha256"),
    ("164", "hmac-sha384"),
    ("165", "hmac-sha512"),
];

fn algorithm(number: &str) -> String {
    let known = ALGORITHMS.iter().find(|(known, _)| *known == number);
    known.map_or_else(|| format!("with the number {number}"), |(_, name)| (*name).to_owned())
}

/// `Kacme.+163+12345.private`: the name is in the file name.
fn private_key(file: &str, text: &str) -> Option<(String, String, String)> {
    let field = |name: &str| {
        let mut lines = text.lines().filter_map(|line| line.split_once(':'));
        lines.find(|(field, _)| field.trim() == name).map(|(_, value)| value.trim())
    };
    field("Private-key-format")?;
    let number = field("Algorithm")?.split_whitespace().next()?;
    let name = file.strip_prefix('K').and_then(|file| file.split_once('+')).map_or("", |(name, _)| name);
    // Keys of zones have other fields.
    Some((name.to_owned(), algorithm(number), field("Key").unwrap_or_default().to_owned()))
}

/// `acme. IN KEY 512 3 163 SECRET`.
fn public_key(text: &str) -> Option<(String, String, String)> {
    let line = text.lines().find(|line| !line.trim_start().starts_with(';') && !line.trim().is_empty())?;
    let words: Vec<&str> = line.split_whitespace().collect();
    let at = words.iter().position(|word| *word == "KEY")?;
    let [_flags, "3", number, secret @ ..] = words.get(at + 1..)? else { return None };
    let secret = secret.concat();
    BASE64.decode(secret.as_bytes()).ok()?;
    Some(((*words.first()?).to_owned(), algorithm(number), secret))
}
