//! Finds the daemon for a command, and sends the request.

use std::future::Future;
use std::path::{Path, PathBuf};
use std::pin::{Pin, pin};

use clap::Args;
use grapevine_dns::text::text_of;
use grapevine_io::host::simulation;
use grapevine_io::named_file;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::runtime::Builder;

use super::confirm::ConfirmArgs;
use super::exit::{CommandFailure, Exit, OrExit};
use super::output::{print, print_json};
use super::settings;
use crate::api::ApiCall;
use crate::client::{ControlClient, RemoteServer};
use crate::config::{Config, Overrides};

/// The longest file with a token.
const MAX_TOKEN_FILE: u64 = 64 << 10;
/// The name of the socket in a data directory.
const SOCKET_NAME: &str = "grapevine.sock";

/// The options that select the daemon, and that answer its questions.
#[expect(rustdoc::bare_urls, reason = "clap prints these comments as they are")]
#[derive(Args, Debug, Default)]
pub struct ControlArgs {
    /// The daemon's control socket, or its data directory [default: the one in the configuration, else
    /// data/grapevine.sock] [env: GRAPEVINE_CONTROL]
    #[arg(long, value_name = "PATH")]
    control: Option<PathBuf>,
    /// The HTTP API of a remote node, such as https://ns1.example.net:8053 [env: GRAPEVINE_SERVER]
    #[arg(long, value_name = "URL", conflicts_with = "control")]
    server: Option<RemoteServer>,
    /// The API token for --server, or `@FILE`; `grapevine token add` creates one
    #[arg(long, value_name = "TOKEN", env = "GRAPEVINE_TOKEN", hide_env_values = true)]
    token: Option<String>,
    /// The daemon's configuration file, to find its control socket
    #[arg(long, value_name = "FILE", conflicts_with = "control")]
    config: Option<PathBuf>,
    /// Whether changes are confirmed in advance.
    #[command(flatten)]
    pub confirm: ConfirmArgs,
}

/// Whether to print JSON.
#[derive(Args, Debug)]
pub struct JsonArgs {
    /// Print JSON instead of text
    #[arg(long)]
    pub json: bool,
}

/// The options of a command that has none of its own.
#[derive(Args, Debug)]
pub struct OutputArgs {
    /// The node to contact.
    #[command(flatten)]
    pub control: ControlArgs,
    /// The output format.
    #[command(flatten)]
    pub json: JsonArgs,
}

impl JsonArgs {
    /// Prints a result as JSON or as text.
    pub fn print(&self, value: &impl Serialize, text: impl FnOnce() -> String) -> Result<(), CommandFailure> {
        if self.json { print_json(value) } else { print(&text()) }
    }
}

impl ControlArgs {
    /// A client of the daemon. Variables of the environment count only if no flag selects a daemon.
    pub fn client(&self) -> Result<ControlClient, CommandFailure> {
        let is_chosen = self.server.is_some() || self.control.is_some() || self.config.is_some();
        let variable = |name| std::env::var_os(name).filter(|value| !is_chosen && !value.is_empty());
        let server = match variable("GRAPEVINE_SERVER") {
            Some(url) => {
                let wrong = |error| CommandFailure::say(Exit::Usage, format_args!("GRAPEVINE_SERVER: {error}"));
                Some(url.to_string_lossy().parse().map_err(wrong)?)
            }
            None => self.server.clone(),
        };
        if let Some(server) = server {
            let token = match self.token.as_deref().map(|token| (token, token.strip_prefix('@'))) {
                Some((_, Some(file))) => {
                    let failed = |error| {
                        CommandFailure::say(Exit::Usage, format_args!("cannot read the token in {file}: {error}"))
                    };
                    let token = named_file::read(file.as_ref(), MAX_TOKEN_FILE).map_err(failed)?;
                    Some(text_of(&token).trim().to_owned())
                }
                Some((token, None)) => Some(token.to_owned()),
                None => None,
            };
            return Ok(ControlClient::of_server(server.with_token(token)).with_consent(self.confirm.consent()));
        }
        let path = match self.control.clone().or_else(|| variable("GRAPEVINE_CONTROL").map(PathBuf::from)) {
            Some(path) => socket_at(&path),
            None => {
                let overrides = Overrides::of_file(self.config.clone());
                settings::warn_if_ignored(&overrides);
                Config::control_path(&overrides).map_err(settings::wrong)?
            }
        };
        Ok(ControlClient::new(&path).with_consent(self.confirm.consent()))
    }

    /// Sends one request to the daemon and waits for the answer.
    pub fn ask<A: DeserializeOwned>(&self, call: impl Into<ApiCall<A>>) -> Result<A, CommandFailure> {
        ask(self.client()?.send(call))
    }
}

fn socket_at(path: &Path) -> PathBuf {
    if path.is_dir() { path.join(SOCKET_NAME) } else { path.to_owned() }
}

/// Runs one request and waits for its result.
pub fn ask<T, E>(request: impl Future<Output = Result<T, E>>) -> Result<T, CommandFailure>
where
    CommandFailure: From<E>,
{
    let mut result = None;
    {
        // As a trait object, so that the scheduler is compiled once and not for each command.
        let request: Pin<&mut dyn Future<Output = ()>> = pin!(async { result = Some(request.await) });
        match simulation() {
            Some(simulation) => simulation.block_on(request),
            None => Builder::new_current_thread().enable_all().build().or_exit(Exit::Internal)?.block_on(request),
        }
    }
    Ok(result.expect("the future has completed")?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_data_directory_stands_for_the_socket_in_it() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        assert_eq!(socket_at(directory.path()), directory.path().join("grapevine.sock"));
        assert_eq!(socket_at(Path::new("/run/x.sock")), Path::new("/run/x.sock"));
    }
}
