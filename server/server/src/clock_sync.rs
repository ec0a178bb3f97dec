//! Compares the system clock with those of the other nodes, and overrides it while it is wrong.
//!
//! A clock that is ahead expires messages early; one that is behind stores times by which the next owner does. So a node whose
//! clock is far from the median uses the median for everything. Clocks are compared by their epochs (`clock`).
//!
//! **Invariants**
//! - I1  the time in use moves by more than [`SKEW_MAX_MS`] only if most of the responding clocks are certainly on that side of it.
//! - I2  a node without peers follows its system clock, and logs its steps: it cannot tell a fault from a correction or a suspend.
//!
//! **Tests**  Below, and `chaos/live/python/wrong_clocks.py`.

use crate::clock::{STEP_MAX_MS, set_region_epoch, system_ms, uptime_ms};
use crate::cluster::calls::{ClusterCall, ClusterResponse, decode_response, encode};
use crate::cluster::startup::{AddressBook, ClusterStartup};
use crate::metrics::ServerMetrics;
use base::NodeId;
use futures_util::future::join_all;
use net::peer::PeerEndpoint;
use std::sync::Arc;
use std::time::Duration;

/// The system clock is overridden beyond this skew, until it is within half of it.
const SKEW_MAX_MS: u64 = 2_000;
const CALL_TIMEOUT: Duration = Duration::from_secs(1);
/// How often the system clock is checked for a step, which starts a round at once.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
const CHECKS_PER_ROUND: u32 = 10;

/// Another node's clocks, as epochs.
#[derive(Clone, Copy, Debug)]
struct Sample {
    /// The bounds of its system clock, a round trip apart.
    earliest: i64,
    latest: i64,
    /// The time that it uses, once it has compared clocks.
    region: Option<i64>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Estimate {
    epoch: Option<i64>,
    overrides: bool,
}

impl Estimate {
    fn update(&mut self, own: i64, peers: &[Sample]) {
        let sorted = |bound: fn(&Sample) -> i64| {
            let mut all: Vec<i64> = peers.iter().map(bound).chain([own]).collect();
            all.sort_unstable();
            all
        };
        let agreed = if peers.is_empty() {
            let Some(epoch) = self.epoch else { return };
            epoch
        } else {
            let low = sorted(|peer| peer.earliest)[peers.len() / 2];
            let high = sorted(|peer| peer.latest)[peers.len().div_ceil(2)];
            // In a tie, a starting node follows the running ones, or else the earlier clock, which deletes less.
            let current = self.epoch.or_else(|| peers.iter().filter_map(|peer| peer.region).min());
            current.unwrap_or(low).clamp(low, high) // I1
        };
        self.overrides = own.abs_diff(agreed) > if self.overrides { SKEW_MAX_MS / 2 } else { SKEW_MAX_MS };
        self.epoch = Some(if self.overrides { agreed } else { own });
    }
}

pub(crate) struct ClockSync {
    peers: Option<(Arc<PeerEndpoint>, AddressBook)>,
    estimate: Estimate,
    /// The system clock's epoch in the last round.
    own: i64,
}

impl ClockSync {
    /// Runs the first round, which must precede the loading of topics.
    pub(crate) async fn start(cluster: Option<&ClusterStartup>) -> Self {
        let peers = cluster.map(|cluster| (Arc::clone(&cluster.endpoint), cluster.address_book.clone()));
        let mut sync = Self { peers, estimate: Estimate::default(), own: system_epoch() };
        sync.round().await;
        sync
    }

    pub(crate) async fn run(mut self, metrics: ServerMetrics) {
        loop {
            let help =
                "Difference between the system clock and the region's time while the node overrides its clock, else 0.";
            let skew_ms = self.estimate.epoch.map_or(0, |epoch| epoch.abs_diff(self.own));
            metrics.gauge("meridian_clock_correction_seconds", help, &[], skew_ms as f64 / 1000.0);
            for _ in 0..CHECKS_PER_ROUND {
                tokio::time::sleep(CHECK_INTERVAL).await;
                let is_unchecked = self.peers.is_some() && self.estimate.epoch.is_none();
                if is_unchecked || system_epoch().abs_diff(self.own) > STEP_MAX_MS {
                    break;
                }
            }
            self.round().await;
        }
    }

    async fn round(&mut self) {
        let mut responses = Vec::new();
        if let Some((endpoint, book)) = &self.peers {
            responses = join_all(book.addresses().into_keys().map(|node| sample(endpoint, node))).await;
        }
        let own = system_epoch();
        let overrode = self.estimate.overrides;
        if responses.is_empty() {
            self.estimate = Estimate::default(); // I2
        }
        self.estimate.update(own, &responses.into_iter().flatten().collect::<Vec<_>>());
        set_region_epoch(self.estimate.epoch);
        let ahead_s = |epoch| own.saturating_sub(epoch) / 1000;
        match (self.estimate.epoch, overrode, self.estimate.overrides) {
            (Some(epoch), false, true) => tracing::warn!(
                "the system clock is {:+} s off the region's time, which this node uses instead; synchronize all clocks with NTP",
                ahead_s(epoch)
            ),
            (Some(_), true, false) => tracing::info!("the system clock agrees with the region's time again"),
            (None, ..) if own.abs_diff(self.own) > SKEW_MAX_MS => tracing::warn!(
                "the system clock jumped by {:+} s, and retention and TTL follow it; check that it is right",
                ahead_s(self.own)
            ),
            _ => (),
        }
        self.own = own;
    }
}

fn system_epoch() -> i64 {
    system_ms() - uptime_ms()
}

/// `None` if the node is down, or runs an older version.
async fn sample(endpoint: &PeerEndpoint, node: NodeId) -> Option<Sample> {
    let sent = uptime_ms();
    let response = endpoint.call(node, encode(&ClusterCall::Time), CALL_TIMEOUT).await.ok()?;
    let received = uptime_ms();
    let Ok(ClusterResponse::Time { system_ms, region_ms }) = decode_response(&response) else { return None };
    let region = region_ms.map(|time| time.saturating_sub(received));
    Some(Sample { earliest: system_ms.saturating_sub(received), latest: system_ms.saturating_sub(sent), region })
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000;

    fn exact(epoch: i64) -> Sample {
        Sample { earliest: epoch, latest: epoch, region: None }
    }

    #[test]
    fn i1_only_a_majority_of_clocks_moves_the_time() {
        let rounds: [(&str, i64, &[i64], i64); 12] = [
            ("ahead from the start", HOUR, &[0, 0], 0),
            ("one peer is down", HOUR, &[0], 0),
            ("isolated", HOUR, &[], 0),
            ("nearly corrected", 1_500, &[0, 0], 0),
            ("corrected", 10, &[0, 0], 10),
            ("a small skew", 1_500, &[0, 0], 1_500),
            ("a peer is ahead", 0, &[HOUR, 0], 0),
            ("the only peer is behind", 0, &[-HOUR], 0),
            ("a step with one peer", HOUR, &[0], 0),
            ("behind", -HOUR, &[0, 0], 0),
            ("two of four step", HOUR, &[HOUR, 0, 0], 0),
            ("all step", HOUR, &[HOUR, HOUR], HOUR),
        ];
        let mut estimate = Estimate::default();
        for (case, own, peers, expected) in rounds {
            estimate.update(own, &peers.iter().copied().map(exact).collect::<Vec<_>>());
            assert_eq!((estimate.epoch, estimate.overrides), (Some(expected), own != expected), "{case}");
        }
    }

    #[test]
    fn i1_slow_responses_do_not_move_the_time() {
        let mut estimate = Estimate { epoch: Some(0), overrides: false };
        estimate.update(0, &[Sample { earliest: -HOUR, ..exact(1) }; 2]);
        assert_eq!(estimate.epoch, Some(0));
    }

    #[test]
    fn a_starting_node_breaks_a_tie_by_the_running_node_or_the_earlier_clock() {
        for (own, region, expected) in [(-HOUR, Some(0), 0), (HOUR, None, 0), (-HOUR, None, -HOUR)] {
            let mut estimate = Estimate::default();
            estimate.update(own, &[]);
            assert_eq!(estimate.epoch, None);
            estimate.update(own, &[Sample { region, ..exact(0) }]);
            assert_eq!(estimate.epoch, Some(expected));
        }
    }
}
