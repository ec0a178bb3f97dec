//! Replication lag and link health of a topic.
//!
//! **Out of scope**  The links (`links`), aggregation over topics (`parity`, `survey`).

use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::publishing::queue::PublishQueue;
use crate::replication::links::OutLink;
use api::stats::{ReplicatorHealth, ReplicatorStats, ReplicatorWatch};
use base::{Now, Position, RegionName};
use link::{LinkHealth, LinkLag, LinkPhase, LinkSender};
use parity::{Lag, TopicLink};

/// A recorded loss skips nearly 2³² offsets.
const LOSS_GAP_MIN: u64 = 1 << 31;

/// The replication lag of each remote region.
pub(crate) fn lags(now: Now, path: &DataPath) -> Vec<TopicLink> {
    let DataPath { log, replication, publishing, .. } = path;
    let found = replication.links.out.iter().map(|(region, link)| {
        let mut status = lag_of(region, link, now, log, &publishing.queue);
        status.lag.messages += replication.links.backfill_lag(region);
        status
    });
    found.chain(replication.links.declined.links()).collect()
}

fn lag_of(region: &RegionName, link: &OutLink, now: Now, log: &TopicLog, queue: &PublishQueue) -> TopicLink {
    let status = TopicLink {
        region: region.clone(),
        lag: Lag::default(),
        error: None,
        progress_ms: None,
        is_deleted_there: false,
        is_diverged: false,
        blocks_publishing: queue.is_blocked_by(region, now),
    };
    let Some(sender) = &link.sender else {
        // Unless the link is suspended, its cursor is being created and everything is still to be sent.
        let messages =
            if log.chain().entries() > 0 { without_gaps(log.state().next_index, Position::EARLIEST, log) } else { 0 };
        let lag = Lag { messages, bytes: log.chain().bytes(), age_ms: 0 };
        return if link.is_suspended { status } else { TopicLink { lag, ..status } };
    };
    let mut behind = lag_with_age(sender, now, log);
    let done = sender.resume().mark_delete;
    // The sender does not see what an open transaction holds back, but the region lacks that too.
    if let Some(txns) = log.txns().as_used().filter(|txns| txns.oldest_entry().is_some() && log.copy_role().is_none()) {
        behind.messages = log.state().next_index.saturating_sub(sender.resume().messages_done);
        let age_ms = txns.oldest().map_or(0, |(_, since_ms)| now.wall_ms.saturating_sub(since_ms));
        behind.oldest_ms = behind.oldest_ms.max(age_ms);
    }
    let bytes = if behind.messages > 0 { log.chain().bytes_after(done) } else { 0 };
    let error = match sender.health(now) {
        LinkHealth::Unhealthy(error) => Some(error),
        LinkHealth::Healthy | LinkHealth::Pending => None,
    };
    let lag = Lag { messages: behind.messages, bytes, age_ms: behind.oldest_ms };
    TopicLink { lag, error, progress_ms: sender.times().acked_ms, ..status }
}

/// A sender that cannot read its next entry, as during an outage of the object store, knows no age.
fn lag_with_age(sender: &LinkSender, now: Now, log: &TopicLog) -> LinkLag {
    let mut lag = sender.lag(now);
    lag.messages = without_gaps(lag.messages, sender.resume().mark_delete, log);
    if lag.messages > 0 && sender.waiting_since_ms().is_none() {
        lag.oldest_ms = age_ms_min(sender.resume().mark_delete, now, log);
    }
    lag
}

/// The entry after `position` is at least as old as the end of its ledger, and as the last entry.
pub(super) fn age_ms_min(position: Position, now: Now, log: &TopicLog) -> u64 {
    let chain = log.chain();
    let closed_ms = chain.ledgers_from(chain.next(position).ledger).next().and_then(|ledger| ledger.closed_ms);
    let last_ms = log.state().last.map(|last| last.broker_ms);
    closed_ms.into_iter().chain(last_ms).min().map_or(0, |ms| now.wall_ms.saturating_sub(ms))
}

/// The messages among the log's last offsets, which are those of the entries after `done`.
fn without_gaps(offsets: u64, done: Position, log: &TopicLog) -> u64 {
    let end = log.state().next_index;
    let skipped = subscription::log_start::skipped_within(&(end.saturating_sub(offsets)..end), log.ledger());
    let messages = offsets - skipped;
    // The size of the gap after a recorded loss is not stored, so a batch then counts as one message.
    let spans_loss = messages >= LOSS_GAP_MIN && !log.ledger().store().record().losses().is_empty();
    if spans_loss { log.chain().entries_after(done) } else { messages }
}

/// A link's state in the format of Pulsar's replicator stats.
pub(crate) fn replicator(sender: &LinkSender, now: Now, log: &TopicLog) -> ReplicatorStats {
    let lag = lag_with_age(sender, now, log);
    let times = sender.times();
    let (replicator, producer) = match sender.phase() {
        LinkPhase::Offline => ("DISCONNECTED", "CLOSED"),
        LinkPhase::Opening | LinkPhase::BackingOff => ("STARTING", "CONNECTING"),
        LinkPhase::Streaming => ("STARTED", "READY"),
        LinkPhase::Halted => ("DISCONNECTED", "FAILED"),
        LinkPhase::Closed => ("TERMINATED", "TERMINATED"),
    };
    let health = match sender.health(now) {
        LinkHealth::Healthy => Some(ReplicatorHealth { healthy: true, message: None }),
        LinkHealth::Pending => None,
        LinkHealth::Unhealthy(message) => Some(ReplicatorHealth { healthy: false, message: Some(message) }),
    };
    ReplicatorStats {
        replication_backlog: lag.messages,
        replication_delay_in_seconds: lag.oldest_ms / 1000,
        connected: sender.phase() == LinkPhase::Streaming,
        link_repairs: sender.stats().stalls,
        watch: Some(ReplicatorWatch {
            replicator_state: Some(replicator.to_owned()),
            producer_state: Some(producer.to_owned()),
            replicator_health: health,
            last_cursor_read_started_at: times.read_ms,
            last_send_started_at: times.sent_ms,
            last_replication_succeeded_at: times.acked_ms,
        }),
        ..ReplicatorStats::default()
    }
}
