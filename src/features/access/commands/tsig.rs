//! `grapevine tsig`: keys that programs share with the cluster, for updates and transfers.

use std::path::PathBuf;

use grapevine_configuration::access::CredentialKind;
use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, OutputArgs, ask, print, print_json, warn_of_missing,
};
use grapevine_dns::text::{plural, text_of};
use grapevine_dns::zone::Name;
use grapevine_io::files::MAX_FILE_BYTES;
use grapevine_io::named_file;

use super::credentials::{self, revoke};
use crate::access::handlers::{ADD_TSIG_KEYS, AddKeys, REMOVE_TSIG_KEY, SharedKey, TSIG_KEYS};
use crate::bind_syntax::read_keys;

/// Manages TSIG keys, which are replicated to all nodes
#[derive(clap::Subcommand, Debug)]
pub(crate) enum TsigCommand {
    /// Generates a key, or imports existing keys
    Add(TsigAddArgs),
    /// Lists the keys with their creator and last use, without secrets
    List(OutputArgs),
    /// Prints a key with its secret, for use in other programs
    Show(TsigShowArgs),
    /// Removes a key; its access rules stay, and apply to a new key of that name
    Remove(TsigNameArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct TsigAddArgs {
    /// The name of the key
    #[arg(required_unless_present = "from")]
    name: Option<Name>,
    /// hmac-sha1, hmac-sha256, hmac-sha384 or hmac-sha512
    #[arg(long, value_name = "ALGORITHM")]
    algorithm: Option<String>,
    /// The secret of an existing key, in base64
    #[arg(long, value_name = "BASE64")]
    secret: Option<String>,
    /// Import the keys from a BIND configuration or a key file (`K*.private`)
    #[arg(long, value_name = "FILE", conflicts_with_all = ["name", "algorithm", "secret"])]
    from: Option<PathBuf>,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct TsigNameArgs {
    /// The name of the key
    name: Name,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct TsigShowArgs {
    #[command(flatten)]
    key: TsigNameArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(command: &TsigCommand) -> Result<Exit, CommandFailure> {
    match command {
        TsigCommand::Add(args) => add(args),
        TsigCommand::List(args) => list(args),
        TsigCommand::Show(args) => show(args),
        TsigCommand::Remove(args) => {
            let done = |(), nodes: &str| format!("key {} removed on {nodes}", args.name);
            revoke(&args.control, REMOVE_TSIG_KEY.with(&args.name), done)
        }
    }
}

fn add(args: &TsigAddArgs) -> Result<Exit, CommandFailure> {
    let (mut request, mut exit) = (AddKeys::default(), Exit::Ok);
    match (&args.from, &args.name, &args.secret) {
        (Some(path), ..) => {
            let usage = |error: String| CommandFailure::say(Exit::Usage, format!("{}: {error}", path.display()));
            let text = text_of(&named_file::read(path, MAX_FILE_BYTES).map_err(|error| usage(error.to_string()))?);
            let found = read_keys(&path.to_string_lossy(), &text)
                .map_err(|error| CommandFailure::say(Exit::Usage, error.to_string()))?;
            for (name, why) in &found.unusable {
                exit = CommandFailure::say(Exit::No, format!("key {name} was left out: {why}")).report();
            }
            if found.keys.is_empty() {
                return if found.unusable.is_empty() {
                    Err(usage("there is no key in it".to_owned()))
                } else {
                    Ok(exit)
                };
            }
            request.keys = found.keys.iter().map(SharedKey::from).collect();
        }
        (None, Some(name), Some(secret)) => {
            let algorithm = args.algorithm.clone().unwrap_or_else(|| "hmac-sha256".to_owned());
            request.keys = vec![SharedKey { name: name.clone(), algorithm, secret: secret.clone() }];
        }
        (None, name, None) => (request.new, request.algorithm) = (name.clone(), args.algorithm.clone()),
        (None, None, Some(_)) => {}
    }
    let (keys, members) = ask(args.control.client()?.send_confirmed(ADD_TSIG_KEYS.with(&request)))?;
    warn_of_missing(&members);
    match &keys[..] {
        [key] => print(&snippets(key))?,
        keys => print(&format!("{} added on {}\n", plural(keys.len(), "key"), members.nodes()))?,
    }
    Ok(exit)
}

fn list(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let keys = args.control.ask(TSIG_KEYS)?;
    if args.json.json {
        let names: Vec<_> = keys.iter().map(|key| (key.name.to_string(), key.algorithm.clone())).collect();
        print_json(&names)?;
    } else if keys.is_empty() {
        print("no keys; create one with `grapevine tsig add NAME`\n")?;
    } else {
        let known = credentials::find(&args.control, CredentialKind::Key)?;
        let rows = keys.iter().map(|key| [key.name.to_string(), key.algorithm.clone()]).collect();
        print(&credentials::table(["KEY", "ALGORITHM"], rows, &known))?;
    }
    Ok(Exit::Ok)
}

fn show(TsigShowArgs { key: TsigNameArgs { name, control }, json }: &TsigShowArgs) -> Result<Exit, CommandFailure> {
    let keys = control.ask(TSIG_KEYS)?;
    let missing = || CommandFailure::say(Exit::No, format!("there is no key {name}"));
    let key = keys.iter().find(|key| key.name == *name).ok_or_else(missing)?;
    json.print(key, || snippets(key))?;
    Ok(Exit::Ok)
}

/// The key in the formats of the programs that use it.
fn snippets(SharedKey { name, algorithm, secret }: &SharedKey) -> String {
    let name = name.to_string();
    let name = name.trim_end_matches('.');
    let upper = algorithm.to_uppercase();
    format!(
        "\
# BIND (named.conf), and nsupdate -k FILE
key \"{name}\" {{ algorithm {algorithm}; secret \"{secret}\"; }};

# dig and nsupdate
-y {algorithm}:{name}:{secret}

# Knot DNS
key:
  - id: {name}
    algorithm: {algorithm}
    secret: {secret}

# NSD
key:
  name: \"{name}\"
  algorithm: {algorithm}
  secret: \"{secret}\"

# certbot-dns-rfc2136
dns_rfc2136_server = ADDRESS OF ANY NODE
dns_rfc2136_name = {name}.
dns_rfc2136_secret = {secret}
dns_rfc2136_algorithm = {upper}
"
    )
}
