//! Per-topic switchover status: work that must drain from this region, and entries received from other regions.
//!
//! **Out of scope**  Aggregation over topics and presentation (`admin`).

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::origin_offset::has_one_writer;
use crate::offset_sync::OffsetSync;
use crate::stats::divergence::switchover_blockers;
use crate::stats::lags::lags;
use crate::stats::obstacles;
use api::admin_command::{OriginWatermark, TopicDrain};
use api::client::Durability;
use base::{Position, RegionName};
use link::LinkPhase;
use parity::LocalSubscription;
use tenancy::service::queue_names::is_temporary_subscription;
use tenancy::service::{Shard, is_mqtt_log};

/// The outstanding work of clients and replication.
pub(crate) fn drain_status(path: &DataPath, offset_sync: &OffsetSync, env: &TopicEnv<'_>) -> TopicDrain {
    let DataPath { log, subs, .. } = path;
    let replicated = subs.by_id.values().filter(|sub| sub.is_replicated());
    let is_replicated = |cursor| subs.of_cursor(log.ledger(), cursor).is_some_and(|sub| sub.is_replicated());
    // Exact copies take open transactions over.
    let open = log.txns().open().filter(|_| log.copy_role().is_none());
    let in_txns = open.filter(|txn| log.txns().acks().of(*txn).any(|(cursor, ..)| is_replicated(cursor)));
    // The entries of an earlier primary may still be on their way. Where standbys accept producers, some always are.
    let awaited = |to: &RegionName| {
        let link =
            path.replication.links.out.get(to).filter(|link| link.reports_positions && has_one_writer(log, env.core));
        link.and_then(|link| Some(link.awaited.entries.entries_of(link.awaited.entries.first_origin()?))).unwrap_or(0)
    };
    // A standby that has ended the link may have deleted its replica. Only its next response says what it has.
    let is_unknown = |to: &RegionName| {
        let sender = path.replication.links.out.get(to).and_then(|link| link.sender.as_ref());
        let is_reopening = sender.is_some_and(|one| matches!(one.phase(), LinkPhase::Opening | LinkPhase::BackingOff));
        let primary = env.core.directory.protected_primary(log.name().namespace());
        is_reopening && primary == Some(&env.core.options.region_name) && log.chain().entries() > 0
    };
    let behind = lags(env.now, path).into_iter().map(|link| {
        let unstored = offset_sync.unstored_in(&link.region, path, env.core);
        let messages = link.lag.messages.max(awaited(&link.region)).max(unstored);
        let messages = messages.max(u64::from(is_unknown(&link.region)));
        (link.region, (messages, link.lag.bytes))
    });
    TopicDrain {
        producers: (path.publishing.producers.len() + path.publishing.producers.waiting()) as u64,
        publishing: path.publishing.queue.unanswered(),
        unacked: replicated.map(|sub| sub.unacked(path.log.ledger())).sum::<u64>() + in_txns.count() as u64,
        behind: behind.collect(),
        untold: unsynced_subscriptions(path, env),
        blockers: switchover_blockers(env.now, env.core, path),
        rejoining: log.rejoining_standbys(),
        missing_in: obstacles::missing_in(path, env),
        not_followed: obstacles::not_followed_from(path, env),
        local_subscriptions: local_subscriptions(path),
    }
}

/// The subscriptions of applications that no other region has.
pub(crate) fn local_subscriptions(path: &DataPath) -> Vec<LocalSubscription> {
    let DataPath { log, subs, .. } = path;
    let topic = log.name();
    if topic.is_system() || log.settings().remote_regions.is_empty() {
        return Vec::new();
    }
    let is_internal = |name: &str| {
        is_temporary_subscription(topic.local(), name) || (Shard::is_subscription(name) && is_mqtt_log(topic))
    };
    let local = subs.by_id.values().filter(|sub| {
        sub.durability() == Durability::Durable
            && !sub.is_replicated()
            && !is_internal(sub.name().as_str())
            && !subs.serves_everywhere(sub.id(), log)
    });
    let describe = |sub: &subscription::Subscription| LocalSubscription {
        topic: topic.to_string(),
        name: sub.name().to_string(),
        backlog: log.ledger().cursor(sub.cursor()).map_or(0, |cursor| cursor.backlog_entries(log.ledger())),
        has_consumers: sub.is_active(),
    };
    local.map(describe).collect()
}

/// Counts subscriptions with acks not yet replicated to the switchover target or, without one, to each connected region.
fn unsynced_subscriptions(path: &DataPath, env: &TopicEnv<'_>) -> u64 {
    let DataPath { log, subs, replication, .. } = path;
    let to = env.core.primary_record(log.name().namespace()).and_then(|record| record.to.as_ref());
    let matters = |region: &&RegionName| to.map_or_else(|| env.core.is_region_up(region), |to| to == *region);
    log.settings()
        .remote_regions
        .iter()
        .filter(matters)
        .map(|region| match log.is_copy_primary() {
            true => {
                let has_local_txns = !log.txns().is_settled() || log.txns().has_open_without_log();
                u64::from(has_local_txns || !replication.copies.0.standbys.is_drained_to(region, log, env.core))
            }
            false => replication.replicated.unsynced_to(region, subs),
        })
        .sum()
}

/// How far this replica has received each other region's entries.
pub(crate) fn origin_watermarks(log: &TopicLog, env: &TopicEnv<'_>) -> Vec<OriginWatermark> {
    let origins = log.link_watermarks().iter().filter_map(|origin| {
        let from = env.core.region_names.get(&origin.region)?.clone();
        let copied_ms = log.state().last.filter(|_| log.is_copy_standby()).map(|last| last.broker_ms);
        let stored_ms = copied_ms.or_else(|| log.state().received_ms.get(&origin.region).copied());
        Some(OriginWatermark { from, up_to: origin.position, stored_ms, is_rejoining: false })
    });
    let mut all: Vec<_> = origins.collect();

    let primary = env.core.directory.protected_primary(log.name().namespace());
    if let Some(primary) = primary.filter(|_| log.is_copy_standby() && log.tail_state().has_unsent) {
        match all.iter_mut().find(|one| one.from == *primary) {
            Some(one) => one.is_rejoining = true,
            None => {
                let up_to = Position::EARLIEST;
                all.push(OriginWatermark { from: primary.clone(), up_to, stored_ms: None, is_rejoining: true });
            }
        }
    }
    all
}
