//! Brings this node's metadata view up to date before it serves a client, which may just have made a change through another node.
//!
//! **Invariants**
//! - I1  a client waits for a round that began after it arrived. Concurrent clients share one.
//! - I2  no client waits while a round is older than [`ROUND_TIME_MAX`], so a node without a majority serves its view.
//!
//! **Tests**  Below, and `chaos/live/python/read_your_writes.py`.

use crate::node_handle::AfterChanges;
use crate::task;
use meta::MetaHandle;
use std::pin::pin;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};

const ROUND_TIME_MAX: Duration = Duration::from_millis(500);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Clients per round; further ones wait for the next.
const WAITERS_MAX: usize = 8192;

/// Dropped to release a client.
type Waiter = oneshot::Sender<()>;

/// A cheap handle. The default, for a single node, never waits.
#[derive(Clone, Debug, Default)]
pub(crate) struct ViewSync(Option<mpsc::Sender<Waiter>>);

impl ViewSync {
    pub(crate) fn start(meta: MetaHandle, watch: mpsc::Sender<AfterChanges>, pool: &Handle) -> Self {
        let (sender, waiters) = mpsc::channel(WAITERS_MAX);
        task::spawn(pool, "view-sync", async move { run(waiters, || catch_up(&meta, &watch)).await });
        Self(Some(sender))
    }

    /// Waits until every change that any node has acknowledged is queued for all shards.
    pub(crate) async fn wait(&self) {
        let Some(waiters) = &self.0 else { return };
        let (waiter, released) = oneshot::channel();
        if waiters.send(waiter).await.is_ok() {
            let _ = released.await;
        }
    }
}

async fn catch_up(meta: &MetaHandle, watch: &mpsc::Sender<AfterChanges>) -> bool {
    let (notify, queued) = oneshot::channel();
    meta.catch_up().await && watch.send(AfterChanges::Notify(notify)).await.is_ok() && queued.await.is_ok()
}

async fn run<F: Future<Output = bool>>(mut waiters: mpsc::Receiver<Waiter>, round: impl Fn() -> F) {
    let mut batch = Vec::new();
    while waiters.recv_many(&mut batch, WAITERS_MAX).await > 0 {
        let mut caught_up = pin!(async {
            while !round().await {
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        });
        let is_late = tokio::time::timeout(ROUND_TIME_MAX, &mut caught_up).await.is_err(); // I1
        batch.clear();
        if is_late {
            tokio::select! {
                biased;
                () = caught_up => (),
                () = async { while waiters.recv().await.is_some() {} } => (), // I2
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::{Instant, sleep};

    const ROUND: Duration = Duration::from_millis(10);

    fn unavailable_for(outage: Duration) -> ViewSync {
        let (sender, waiters) = mpsc::channel(WAITERS_MAX);
        let end = Instant::now() + outage;
        let round = move || async move {
            sleep(ROUND).await;
            Instant::now() >= end
        };
        task::spawn(&Handle::current(), "view-sync", run(waiters, round));
        ViewSync(Some(sender))
    }

    async fn wait_after(view: &ViewSync, delay: Duration) -> Duration {
        sleep(delay).await;
        let start = Instant::now();
        view.wait().await;
        start.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn i1_clients_that_arrive_during_a_round_share_the_next() {
        let view = unavailable_for(Duration::ZERO);
        let late = || wait_after(&view, ROUND / 2);
        let waits = tokio::join!(wait_after(&view, Duration::ZERO), late(), late());
        assert_eq!(waits, (ROUND, ROUND * 3 / 2, ROUND * 3 / 2));
    }

    #[tokio::test(start_paused = true)]
    async fn i2_an_outage_delays_clients_once() {
        let outage = Duration::from_secs(60);
        let view = unavailable_for(outage);
        assert_eq!(wait_after(&view, Duration::ZERO).await, ROUND_TIME_MAX);
        assert_eq!(wait_after(&view, outage / 2).await, Duration::ZERO);
        assert_eq!(wait_after(&view, outage).await, ROUND);
    }
}
