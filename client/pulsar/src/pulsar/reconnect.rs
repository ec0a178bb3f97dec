//! When and for how long a producer or consumer reconnects.

use crate::cause::Cause;
use crate::clock;
use crate::error::ClientError;
use crate::notice::Notice;
use base::Backoff;
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};
use wire::pulsar::ServerError;

const BACKOFF: Backoff = Backoff::from_millis(50, 1000);
/// A connection that is lost sooner than this, without progress, continues the previous outage. So the timeout also bounds a
/// server that accepts a client and closes it at once.
const STABLE_AFTER: Duration = Duration::from_secs(2);

#[derive(Debug)]
struct Outage {
    started: Instant,
    reconnected: Instant,
    failures: u32,
}

/// Retries with exponential backoff, for a bounded time per outage.
#[derive(Debug)]
pub struct Reconnector {
    timeout: Duration,
    outage: Option<Outage>,
}

impl Reconnector {
    /// A `timeout` of zero disables reconnecting.
    pub fn new(timeout: Duration) -> Self {
        Self { timeout, outage: None }
    }

    /// Ends the outage: a receipt or a message has arrived.
    pub fn record_progress(&mut self) {
        self.outage = None;
    }

    /// Whether `error` is a reason to reconnect.
    pub fn covers(&self, error: &ClientError) -> bool {
        !self.timeout.is_zero() && is_transient(error)
    }

    /// Repeats `attempt` until it succeeds, for at most the timeout and at most `limit`.
    ///
    /// # Errors
    /// `cause` or the error of an attempt, if that is final. When the time is up, an error that names both.
    pub async fn recover(
        &mut self,
        cause: ClientError,
        limit: Option<Duration>,
        mut attempt: impl AsyncFnMut() -> Result<(), ClientError>,
    ) -> Result<(), ClientError> {
        if !self.covers(&cause) {
            return Err(cause);
        }
        let limit = limit.unwrap_or(Duration::MAX);
        self.outage.take_if(|outage| outage.reconnected.elapsed() >= STABLE_AFTER);
        let outage = self.outage.get_or_insert_with(|| {
            Notice::Note(&format!("{}; reconnecting for up to {:.0?}", cause.describe(), self.timeout.min(limit)))
                .emit();
            Outage { started: clock::now(), reconnected: clock::now(), failures: 0 }
        });
        let left = self.timeout.saturating_sub(outage.started.elapsed()).min(limit);
        let mut last_error = None;
        let retry = async {
            loop {
                sleep(BACKOFF.record_failure(&mut outage.failures)).await;
                match attempt().await {
                    Err(error) if is_transient(&error) || is_transient_on_reconnect(&error) => last_error = Some(error),
                    outcome => return outcome,
                }
            }
        };
        timeout(left, Box::pin(retry)).await.map_err(|_| timed_out(&cause, last_error.as_ref()))??;
        outage.reconnected = clock::now();
        Ok(())
    }
}

/// It has the exit code of `cause`.
fn timed_out(cause: &ClientError, last_error: Option<&ClientError>) -> ClientError {
    let detail = last_error.map(|error| format!(": {}", error.describe())).unwrap_or_default();
    let text = format!("{}; could not reconnect in time{detail}", cause.describe());
    if cause.is_disconnect() { ClientError::ReconnectTimeout(text) } else { ClientError::Failed(text) }
}

fn is_transient(error: &ClientError) -> bool {
    // A lookup reports a topic without an owner as `MetadataError`.
    error.is_disconnect() || error.is_throttled() || error.is(ServerError::MetadataError)
}

/// The server may still count the previous connection, recover the topic, or hold producers until the backlog shrinks.
fn is_transient_on_reconnect(error: &ClientError) -> bool {
    let codes =
        [ServerError::ConsumerBusy, ServerError::PersistenceError, ServerError::ProducerBlockedQuotaExceededError];
    // A producer that an exclusive one has fenced gets `ProducerBusy` too.
    let is_name_taken = error.cause() == Some(Cause::ProducerNameTaken);
    is_name_taken || codes.into_iter().any(|code| error.is(code))
}
