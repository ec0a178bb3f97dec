//! Reads the slot. Confirmations and monitoring run beside the reader, which a full queue can block for any time.

use super::capture::Capture;
use super::catalog::{self, Table};
use super::progress::Progress;
use super::publisher::Publisher;
use super::replication::{Receiver, Replication, Sender};
use super::session::Session;
use super::toast::ToastReader;
use super::{pgoutput, slot};
use crate::framework::{Error, Lag};
use crate::postgres::server::disconnected;
use postgres_protocol::escape::escape_identifier;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

const LINGER: Duration = Duration::from_millis(10);
const CONFIRM_INTERVAL: Duration = Duration::from_millis(500);
/// For positions without messages, the lag, and the list of tables.
const IDLE_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Clone, Copy)]
pub(super) enum Until<'a> {
    Lsn(u64),
    TablesChange(&'a [Table]),
}

struct Stream<'a> {
    session: &'a Session<'a>,
    publisher: &'a Publisher<'a>,
    /// The reader stops when it has reached this.
    stop_lsn: AtomicU64,
}

pub(super) async fn run(
    session: &Session<'_>,
    publisher: &Publisher<'_>,
    progress: &mut Progress,
    until: Until<'_>,
) -> Result<(), Error> {
    let lsn = progress.position.commit_lsn;
    slot::acquire(session, lsn).await?;
    let mut connection = Replication::connect(session.server, session.context).await?;
    let start = format!(
        "START_REPLICATION SLOT {} LOGICAL {:X}/{:X} (proto_version '1', publication_names '{}')",
        session.slot(),
        lsn >> 32,
        lsn as u32,
        escape_identifier(&session.publication()).replace('\'', "''")
    );
    connection.command(&start).await?;
    let (activity, end_lsn) = match until {
        Until::Lsn(end_lsn) => ("catching up", end_lsn),
        Until::TablesChange(_) => ("streaming changes", u64::MAX),
    };
    session.context.set_activity(&format!("{activity} from slot {}", session.slot()));
    let stream = Stream { session, publisher, stop_lsn: end_lsn.into() };
    let capture = Capture::new(session.settings, progress, end_lsn);
    let result = tokio::select! {
        biased;
        result = stream.confirm(connection.sender) => result,
        result = stream.monitor(until) => result,
        result = stream.read(connection.receiver, capture, progress) => result,
    };
    // The publication did not exist when a change was made.
    result.map_err(|error| if error.0.contains("(SQLSTATE 42704)") { session.gap(&error.0) } else { error })
}

impl Stream<'_> {
    async fn read(
        &self,
        mut receiver: Receiver,
        mut capture: Capture<'_>,
        progress: &mut Progress,
    ) -> Result<(), Error> {
        let mut toast = ToastReader::new(&self.session.database);
        let (mut flushed, mut flushed_at, mut last_read) = (progress.position, Instant::now(), 0);
        while progress.position.commit_lsn < self.stop_lsn.load(Relaxed) {
            let message = receiver.buffered()?;
            match &message {
                Some((b'd', body)) => {
                    if let Some(row) = capture.apply(pgoutput::parse(body)?, progress)? {
                        progress.push(toast.complete(row).await?);
                    }
                }
                Some((b'c' | b'C', _)) => return Err(disconnected("the server is shutting down")),
                _ => {}
            }
            let interval = if progress.has_messages() { LINGER } else { IDLE_INTERVAL };
            if progress.is_full()
                || (message.is_none() && progress.position != flushed && flushed_at.elapsed() >= interval)
            {
                self.publisher.flush(progress).await?;
                (flushed, flushed_at) = (progress.position, Instant::now());
                tokio::task::yield_now().await;
            } else if message.is_none() {
                // The server sends each row by itself. Waking up for each would cost more than converting it.
                if (1..4096).contains(&last_read) {
                    sleep(Duration::from_millis(1)).await;
                }
                last_read = timeout(interval, receiver.fill()).await.unwrap_or(Ok(0))?;
            }
        }
        self.publisher.flush(progress).await
    }

    /// Also serves as the keep-alive.
    async fn confirm(&self, mut sender: Sender) -> Result<(), Error> {
        loop {
            sender.confirm(self.publisher.durable_lsn()).await?;
            sleep(CONFIRM_INTERVAL).await;
        }
    }

    async fn monitor(&self, until: Until<'_>) -> Result<(), Error> {
        let (context, mut reported) = (self.session.context, Vec::new());
        loop {
            let lsn = self.session.current_lsn().await?;
            context.set_lag(Lag::Bytes(lsn.saturating_sub(self.publisher.written_lsn())));
            if let Until::TablesChange(tables) = until {
                let selection = catalog::select(self.session).await?;
                let problems = [selection.warnings, selection.errors].concat();
                problems
                    .iter()
                    .filter(|problem| !reported.contains(*problem))
                    .for_each(|problem| context.warn(problem));
                reported = problems;
                if selection.tables != tables {
                    self.stop_lsn.store(0, Relaxed);
                }
            }
            sleep(IDLE_INTERVAL).await;
        }
    }
}
