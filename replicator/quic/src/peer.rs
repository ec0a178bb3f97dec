//! The task that maintains the connection of one lane to one peer.
//!
//! **States**  disconnected: a dial is running or backing off; connected: the connection is read and written, and a second one
//! goes through the tie-break (`tie_break`); connected but silent: also dialling.
//!
//! It dials with a bounded, jittered backoff; the region with the larger number lets the other one dial first. Events of a region
//! come in order: `Up`, frames, `Down`.

use crate::close::{CloseCode, close};
use crate::connection::ActiveConnection;
use crate::dial::dial;
use crate::event::QuicEvent;
use crate::handshake::Candidate;
use crate::liveness::CHECK_INTERVAL;
use crate::shared::{PeerSlot, Shared};
use crate::tie_break::{Keep, choose};
use base::{Backoff, Rng};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval};
use wire::region::BASE_LANE;

/// How long the region with the larger number waits for the other to dial.
const YIELD_PAUSE: Duration = Duration::from_millis(500);

type Dial = Pin<Box<dyn Future<Output = Result<Candidate, String>> + Send>>;

/// The task of one peer.
pub(crate) struct PeerTask {
    shared: Arc<Shared>,
    slot: Arc<PeerSlot>,
    /// Connections that the peer dialled; closed when the peer is removed.
    candidates: mpsc::Receiver<Candidate>,
    active: Option<ActiveConnection>,
    up_since: Instant,
    dial: Option<Dial>,
    attempts: usize,
    failures: u32,
    rng: Rng,
    ticks: Interval,
}

enum PeerEvent {
    Ended(String),
    Dialled(Result<Candidate, String>),
    /// Time for a liveness check.
    Tick,
    Accepted(Candidate),
    Removed,
}

impl PeerTask {
    pub(crate) fn new(shared: Arc<Shared>, slot: Arc<PeerSlot>, candidates: mpsc::Receiver<Candidate>) -> Self {
        let rng = Rng::new(shared.config.instance).fork(slot.region.as_str());
        let up_since = Instant::now();
        let mut ticks = interval(CHECK_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { shared, slot, candidates, active: None, up_since, dial: None, attempts: 0, failures: 0, rng, ticks }
    }

    /// Runs until the peer is removed.
    pub(crate) async fn run(mut self) {
        self.start_dial();
        loop {
            match self.next().await {
                PeerEvent::Ended(reason) => {
                    self.disconnect(CloseCode::Broken, &reason).await;
                    if self.up_since.elapsed() >= self.shared.config.limits.backoff_max {
                        self.failures = 0;
                    }
                    self.start_dial();
                }
                PeerEvent::Dialled(Ok(candidate)) => {
                    self.dial = None;
                    self.consider(candidate).await;
                }
                PeerEvent::Dialled(Err(reason)) => {
                    self.dial = None;
                    if self.active.is_none() {
                        self.report_unreachable(reason);
                        self.start_dial();
                    }
                }
                PeerEvent::Accepted(candidate) => self.consider(candidate).await,
                PeerEvent::Tick => self.check_liveness().await,
                PeerEvent::Removed => return self.disconnect(CloseCode::Removed, "this region is leaving").await,
            }
        }
    }

    async fn next(&mut self) -> PeerEvent {
        tokio::select! {
            candidate = self.candidates.recv() => candidate.map_or(PeerEvent::Removed, PeerEvent::Accepted),
            reason = ended(&mut self.active) => PeerEvent::Ended(reason),
            result = dialled(&mut self.dial) => PeerEvent::Dialled(result),
            _ = self.ticks.tick(), if self.active.is_some() => PeerEvent::Tick,
        }
    }

    /// Dials in parallel to a silent connection: the peer's address may have changed. Closes a connection that is alive but sends
    /// no responses.
    async fn check_liveness(&mut self) {
        let Some(active) = &mut self.active else { return };
        active.check_liveness();
        if let Some(waited) = active.is_hung() {
            let region = self.slot.region.clone();
            let reason = format!("region {region} has not responded for {} s; reconnecting", waited.as_secs());
            tracing::warn!("{reason}");
            self.disconnect(CloseCode::Broken, &reason).await;
            self.shared.emit(self.slot.lane, QuicEvent::HungReset { region });
            self.start_dial();
        } else if active.is_silent() {
            self.start_dial();
        }
    }

    async fn consider(&mut self, candidate: Candidate) {
        if let Some(active) = &self.active {
            let own = self.shared.config.number;
            let peer = self.slot.number;
            match if active.is_silent() { Keep::New } else { choose(own, peer, active.key, candidate.key) } {
                Keep::Current => {
                    return close(&candidate.connection, CloseCode::Duplicate, "another connection is in use");
                }
                Keep::New => self.disconnect(CloseCode::Duplicate, "another connection replaces this one").await,
            }
        }
        self.slot.set_reason(None);
        self.up_since = Instant::now();
        let address = candidate.connection.remote_address();
        tracing::info!(region = %self.slot.region, lane = self.slot.lane, %address, "region connected");
        self.active = Some(ActiveConnection::start(&self.shared, &self.slot, candidate));
    }

    async fn disconnect(&mut self, code: CloseCode, reason: &str) {
        let Some(active) = self.active.take() else { return };
        active.stop(code, reason).await;
        let region = self.slot.region.clone();
        tracing::info!(%region, lane = self.slot.lane, reason, "region disconnected");
        self.slot.set_reason(Some(reason.to_owned()));
        self.shared.emit(self.slot.lane, QuicEvent::Down { region, reason: reason.to_owned() });
    }

    fn report_unreachable(&mut self, reason: String) {
        if self.slot.set_reason(Some(reason.clone())) {
            let region = self.slot.region.clone();
            if self.slot.lane != BASE_LANE {
                // Expected if the peer has fewer gateways.
                return tracing::debug!(%region, lane = self.slot.lane, reason, "lane cannot be connected");
            }
            tracing::warn!(%region, reason, "region cannot be reached");
            self.shared.emit(self.slot.lane, QuicEvent::Unreachable { region, reason });
        }
    }

    /// Starts the next attempt, unless one is running or the peer has no address.
    fn start_dial(&mut self) {
        let Some(peer) = self.shared.peers.borrow().get(&self.slot.region).cloned() else { return };
        if self.dial.is_some() || peer.urls.is_empty() {
            return;
        }
        let yields = if self.shared.config.number > peer.number { YIELD_PAUSE } else { Duration::ZERO };
        let pause = yields + self.next_pause();
        let attempt = self.attempts;
        self.attempts = self.attempts.wrapping_add(1);
        self.dial = Some(Box::pin(dial(Arc::clone(&self.shared), peer, self.slot.lane, pause, attempt)));
    }

    /// None for the first attempt; then doubled each time up to the maximum, with ± 50 % jitter.
    fn next_pause(&mut self) -> Duration {
        let limits = &self.shared.config.limits;
        let failures = self.failures;
        self.failures = failures.saturating_add(1);
        if failures == 0 {
            return Duration::ZERO;
        }
        Backoff::new(limits.backoff_min, limits.backoff_max).jittered(failures - 1, &mut self.rng)
    }
}

async fn ended(active: &mut Option<ActiveConnection>) -> String {
    match active {
        Some(active) => active.ended().await,
        None => std::future::pending().await,
    }
}

async fn dialled(dial: &mut Option<Dial>) -> Result<Candidate, String> {
    match dial {
        Some(dial) => dial.await,
        None => std::future::pending().await,
    }
}
