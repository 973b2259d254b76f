//! `grapevine key generate` and `grapevine key`: the key that the nodes of a cluster share.

use std::path::PathBuf;

use grapevine_control::cli::{CommandFailure, Exit, JsonArgs, OrExit, OutputArgs};
use grapevine_io::gossip::{ClusterKey, Keyring};
use serde::Serialize;

use super::rotation::ROTATE_KEY;

/// Generates a cluster key
///
/// Every machine with the key can join the cluster and change its zones. Copy the file to every node, and pass it with
/// --key-file.
#[derive(clap::Args, Debug)]
pub(crate) struct KeygenArgs {
    /// Write the key to this file, readable only by you; an existing file is never overwritten. Without a file, the key
    /// is printed
    file: Option<PathBuf>,
    #[command(flatten)]
    json: JsonArgs,
}

/// Manages the cluster key
#[derive(clap::Subcommand, Debug)]
pub(crate) enum KeysCommand {
    /// Rotates the cluster key on all nodes, and removes the old key
    ///
    /// Service is not interrupted. All nodes must be running and able to write their key files. Earlier backups need the
    /// old key: copy the key file first to keep them usable, and take a new backup afterwards.
    Rotate(OutputArgs),
}

/// The result. The key itself is only included if it is in no file.
#[derive(Serialize)]
struct NewKey {
    id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<PathBuf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
}

pub(crate) fn change(KeysCommand::Rotate(args): &KeysCommand) -> Result<Exit, CommandFailure> {
    let rotation = args.control.ask(ROTATE_KEY)?;
    args.json.print(&rotation, || {
        let nodes = match rotation.members.as_slice() {
            [only] => format!("{only} uses"),
            members => format!("all {} nodes use", members.len()),
        };
        format!(
            "{nodes} a new key, and the old one is not accepted any more\n\
             earlier backups need the old key; take a new one with `grapevine backup FILE`, and keep a copy of the new key\n"
        )
    })?;
    Ok(Exit::Ok)
}

pub(crate) fn run(args: &KeygenArgs) -> Result<Exit, CommandFailure> {
    let key = ClusterKey::generate();
    if let Some(path) = &args.file {
        Keyring::save_new(path, &key).or_exit(Exit::No)?;
    }
    let id = key.id().to_string();
    let new = NewKey { id: id.clone(), file: args.file.clone(), key: args.file.is_none().then(|| key.to_base64()) };
    args.json.print(&new, || match args.file.as_ref().map(|path| path.display()) {
        Some(path) => format!("key {id} is in {path}; copy it to every node and start each with --key-file {path}\n"),
        None => format!("{}\n", key.to_base64()),
    })?;
    Ok(Exit::Ok)
}
