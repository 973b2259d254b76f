//! Supervises the tasks of the daemon and stops them in order.
//!
//! If a task ends too early, the daemon ends with its error. Stopping goes in the reverse order of starting: first no
//! more queries are accepted and those that arrived are answered, then the node leaves the cluster and waits for its
//! writes.

use std::time::Duration;

use anyhow::anyhow;
use futures_util::stream::{self, BoxStream, StreamExt};
use grapevine_control::cluster::{Ended, Tasks};
use grapevine_io::pace::polls;
use tokio::runtime::Handle;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::{JoinError, JoinSet};
use tokio::time::{MissedTickBehavior, timeout};
use tokio_util::sync::CancellationToken;

use crate::reload::Reload;

/// How long the daemon may take to stop. A node that announces addresses can have promised to stay for ten seconds.
const STOP_TIME: Duration = Duration::from_secs(25);
/// How often the node looks whether another program has replaced its certificate, its trust anchor or the resolvers of the
/// system, and whether its addresses are there.
const LOOK_EVERY: Duration = Duration::from_secs(2);
/// How long to wait for the error that caused a task to end.
const CAUSE_TIME: Duration = Duration::from_secs(1);

/// The meaning of a signal.
#[derive(Clone, Copy, Debug)]
pub(super) enum Signal {
    Stop,
    Reload,
    /// Without a handler, the signal with this name would end the process.
    Ignored(&'static str),
}

/// The signals that the daemon gets.
pub(super) type Signals = BoxStream<'static, Signal>;

/// Handles the signals of the process from now on.
pub(super) fn listen_to_signals() -> std::io::Result<Signals> {
    let listen = |(kind, meaning)| {
        let mut signal = signal(kind)?;
        Ok(stream::poll_fn(move |context| signal.poll_recv(context)).map(move |()| meaning))
    };
    let all = [
        (SignalKind::terminate(), Signal::Stop),
        (SignalKind::interrupt(), Signal::Stop),
        (SignalKind::hangup(), Signal::Reload),
        (SignalKind::user_defined1(), Signal::Ignored("SIGUSR1")),
        (SignalKind::user_defined2(), Signal::Ignored("SIGUSR2")),
    ];
    Ok(stream::select_all(all.map(listen).into_iter().collect::<std::io::Result<Vec<_>>>()?).boxed())
}

/// All tasks of the daemon.
pub(super) struct Supervisor {
    /// The DNS servers, which stop first.
    servers: JoinSet<Ended>,
    stop_serving: CancellationToken,
    tasks: Tasks,
}

impl Supervisor {
    /// Starts the DNS servers on other threads. They must end when `stop_serving` is cancelled.
    pub(super) fn new(
        tasks: Tasks,
        server: impl Future<Output = Ended> + Send + 'static,
        stop_serving: CancellationToken,
        threads: &Handle,
    ) -> Supervisor {
        let mut servers = JoinSet::new();
        servers.spawn_on(server, threads);
        Supervisor { servers, stop_serving, tasks }
    }

    /// Waits until the daemon is told to stop or a task ends too early. Then stops all tasks.
    pub(super) async fn run(mut self, signals: Signals, reload: &mut Reload) -> anyhow::Result<()> {
        let result = self.watch(signals, reload).await;
        let stopped = timeout(STOP_TIME, self.stop_all()).await;
        result?;
        stopped.map_err(|_| anyhow!("the daemon did not stop within {} s and was ended", STOP_TIME.as_secs()))?
    }

    async fn watch(&mut self, mut signals: Signals, reload: &mut Reload) -> anyhow::Result<()> {
        let mut look = polls(LOOK_EVERY);
        look.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                signal = signals.next() => match signal {
                    Some(Signal::Stop) | None => return Ok(()),
                    Some(Signal::Reload) => reload.run(),
                    Some(Signal::Ignored(name)) => tracing::info!("{name} does nothing here; SIGHUP reloads the configuration"),
                },
                _ = look.tick() => reload.look(),
                Some(settings) = reload.to_use.recv() => reload.follow(settings),
                Some(ended) = self.servers.join_next() => return Err(self.cause(ended).await),
                Some(ended) = self.tasks.running.join_next() => return Err(self.cause(ended).await),
            }
        }
    }

    /// The reason why the daemon ends. When a task fails, another one may end because of it and be noticed first. The
    /// error counts.
    async fn cause(&mut self, first: Result<Ended, JoinError>) -> anyhow::Error {
        if matches!(first, Ok(Ok(_))) {
            while let Ok(Some(ended)) = timeout(CAUSE_TIME, self.tasks.running.join_next()).await {
                if !matches!(ended, Ok(Ok(_))) {
                    return unexpected(ended);
                }
            }
        }
        unexpected(first)
    }

    async fn stop_all(&mut self) -> anyhow::Result<()> {
        tracing::info!("stopping");
        crate::service_manager::tell(sd_notify::NotifyState::Stopping);
        for first in std::mem::take(&mut self.tasks.before_stop) {
            first.await;
        }
        let mut result = Ok(());
        for (stop, tasks) in [(&self.stop_serving, &mut self.servers), (&self.tasks.stop(), &mut self.tasks.running)] {
            stop.cancel();
            while let Some(ended) = tasks.join_next().await {
                result = result.and(ended.map_err(Into::into).and_then(|ended| ended.map(drop)));
            }
        }
        result
    }
}

fn unexpected(ended: Result<Ended, JoinError>) -> anyhow::Error {
    match ended {
        Ok(Ok(what)) => anyhow!("{what} ended unexpectedly"),
        Ok(Err(error)) => error,
        Err(error) => anyhow!("a task of the daemon failed: {error}"),
    }
}
