//! The log on standard error. Its level can change while the daemon runs.

mod lines;

use std::io::{self, IsTerminal, Write};
use std::sync::Arc;

use anyhow::{Context, anyhow};
use grapevine_control::config::{LogConfig, LogFormat};
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::{self, MakeWriter};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, Registry, reload};

use self::lines::Lines;

/// The module that logs queries.
const QUERY_LOG: &str = "grapevine_io::serve::query_log";

/// A handle to change the level.
pub(super) struct LogLevel(reload::Handle<EnvFilter, Registry>);

/// Writes the last lines when it is dropped.
pub(super) struct LastLines(Arc<Lines>);

impl Drop for LastLines {
    fn drop(&mut self) {
        self.0.finish();
    }
}

impl LogLevel {
    /// Starts logging.
    pub(super) fn start(config: &LogConfig) -> anyhow::Result<(LogLevel, LastLines)> {
        let lines = Lines::start(io::stderr(), |lines| {
            tracing::warn!(lines, "nobody read the log in time, so lines are missing here");
        });
        let lines = lines.context("the log does not start")?;
        let last = LastLines(Arc::clone(&lines));
        let is_for_journal = config.format == LogFormat::Text && std::env::var_os("JOURNAL_STREAM").is_some();
        let (filter, handle) = reload::Layer::new(filter(&config.level)?);
        let format = fmt::layer().with_writer(ToLog { lines, is_for_journal }).with_target(false);
        let format = match config.format {
            LogFormat::Text if is_for_journal => format.with_ansi(false).without_time().with_level(false).boxed(),
            LogFormat::Text => format.with_ansi(io::stderr().is_terminal()).boxed(),
            LogFormat::Json => format.json().boxed(),
        };
        let started = tracing_subscriber::registry().with(filter).with(format).try_init();
        started.map_err(|error| anyhow!("logging does not start: {error}"))?;
        Ok((LogLevel(handle), last))
    }

    /// Logs at this level from now on.
    pub(super) fn change(&self, level: &str) -> anyhow::Result<()> {
        Ok(self.0.reload(filter(level)?)?)
    }
}

/// Passes lines to the thread that writes them.
struct ToLog {
    lines: Arc<Lines>,
    /// Whether the lines are for systemd's journal, which adds the time itself and takes the level from the beginning of a line
    /// (sd-daemon(3)).
    is_for_journal: bool,
}

impl<'a> MakeWriter<'a> for ToLog {
    type Writer = Line<'a>;

    fn make_writer(&'a self) -> Line<'a> {
        Line { lines: &self.lines, level: "", share: 1 }
    }

    fn make_writer_for(&'a self, event: &Metadata<'_>) -> Line<'a> {
        let level = match *event.level() {
            _ if !self.is_for_journal => "",
            Level::ERROR => "<3>",
            Level::WARN => "<4>",
            Level::INFO => "<6>",
            Level::DEBUG | Level::TRACE => "<7>",
        };
        // Queries leave room for what happens to the node.
        Line { lines: &self.lines, level, share: if event.target() == QUERY_LOG { 2 } else { 1 } }
    }
}

/// One line.
struct Line<'a> {
    lines: &'a Lines,
    level: &'static str,
    share: usize,
}

impl Write for Line<'_> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.lines.add(&[self.level.as_bytes(), line], self.share);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The crates whose modules a filter names directly, as in `grapevine::gossip`.
const CRATES: [&str; 8] = ["answering", "configuration", "control", "dns", "failover", "io", "membership", "node"];

fn filter(level: &str) -> anyhow::Result<EnvFilter> {
    let level = for_crates(level);
    // hickory-server logs every query at the level info. The configured level can enable that. The log of queries has a
    // setting of its own.
    EnvFilter::try_new(format!("hickory_server=warn,{level},{QUERY_LOG}=info")).context("the log level")
}

/// A level in which each filter by module applies to the crate with that name, and to that module of the other crates.
fn for_crates(level: &str) -> String {
    let of_crates = |part: &str| match part.trim().strip_prefix("grapevine::") {
        Some(module) => {
            format!("grapevine_{module},{}", CRATES.map(|name| format!("grapevine_{name}::{module}")).join(","))
        }
        None => part.to_owned(),
    };
    level.split(',').map(of_crates).collect::<Vec<String>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_by_module_finds_it_in_every_crate() {
        for (module, of_type) in [
            ("serve", std::any::type_name::<grapevine_io::serve::Servers>()),
            ("replica", std::any::type_name::<grapevine_replication::Replica>()),
            ("features::checks", std::any::type_name::<grapevine_features::checks::CheckReport>()),
        ] {
            let level = for_crates(&format!("info,grapevine::{module}=debug"));
            let mut targets = level.split(',').filter_map(|part| part.strip_suffix("=debug"));
            assert!(targets.any(|target| of_type.starts_with(target)), "{level}");
        }
        assert_eq!(for_crates("grapevine=debug"), "grapevine=debug", "it stands for all that begin so");
    }
}
