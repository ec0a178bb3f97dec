//! Per-topic switchover status: work that must drain from this region, and entries received from other regions.
//!
//! **Out of scope**  Aggregation over topics and presentation (`admin`).

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::mirror::{Outstanding, outstanding};
use crate::stats::divergence::{needed_up_to, switchover_blockers, undeleted};
use crate::stats::lags::lags;
use api::admin_command::{OriginWatermark, TopicDrain};
use api::client::Durability;
use base::RegionName;
use parity::{LocalSubscription, Obstacle, Severity, StateKind};
use tenancy::service::MQTT_TOPIC;
use tenancy::service::queue_names::is_temporary_subscription;

/// The outstanding work of clients and replication.
pub(crate) fn drain_status(path: &DataPath, env: &TopicEnv<'_>) -> TopicDrain {
    let DataPath { log, subs, .. } = path;
    let replicated = subs.by_id.values().filter(|sub| sub.merger.is_replicated());
    let is_replicated = |cursor| subs.of_cursor(log.ledger(), cursor).is_some_and(|sub| sub.merger.is_replicated());
    let in_txns = log.txns().open().filter(|txn| log.txns().acks().of(*txn).any(|(cursor, ..)| is_replicated(cursor)));
    let behind = lags(env.now, path).into_iter().map(|link| (link.region, (link.lag.messages, link.lag.bytes)));
    TopicDrain {
        producers: (path.publishing.producers.len() + path.publishing.producers.waiting()) as u64,
        publishing: path.publishing.queue.unanswered(),
        unacked: replicated.map(|sub| sub.unacked(path.log.ledger())).sum::<u64>() + in_txns.count() as u64,
        behind: behind.collect(),
        untold: unsynced_subscriptions(path, env),
        blockers: switchover_blockers(env.now, env.core, path),
        missing_in: stalled_links(path, env),
        not_followed: [undeleted(env.now, env.core, path), not_followed(path, env), unknown_replicas(path, env)]
            .concat(),
        local_subscriptions: local_subscriptions(path),
    }
}

/// The connected regions to which the topic's link makes no progress.
fn stalled_links(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let connected = lags(env.now, path).into_iter().filter(|link| env.core.is_region_up(&link.region));
    let stalled = connected.filter_map(|link| {
        let what = format!("{} is not being replicated to region {}: {}", path.log.name(), link.region, link.error?);
        let obstacle =
            Obstacle::new(StateKind::Messages, Severity::Outage, what, "see `meridian geo status`".to_owned());
        Some((link.region, obstacle.resolving_if(true)))
    });
    stalled.collect()
}

/// The connected regions that may have deleted this replica's messages: the topic has just been loaded, and has no report yet.
fn unknown_replicas(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let is_unknown =
        |region: &&RegionName| env.core.is_region_up(region) && path.replication.links.awaits_response(region);
    let describe = |region: &RegionName| {
        let what = format!("region {region} has not yet reported what it has deleted of {}", path.log.name());
        let obstacle = Obstacle::new(StateKind::Deletions, Severity::Loss, what, "try again in a moment".to_owned());
        (region.clone(), obstacle.resolving_if(true))
    };
    let unknown = path.log.settings().remote_regions.iter().filter(is_unknown);
    unknown.filter(|_| !needed_up_to(None, path).is_zero()).map(describe).collect()
}

/// The operations of other regions that this replica has not performed.
fn not_followed(path: &DataPath, env: &TopicEnv<'_>) -> Vec<(RegionName, Obstacle)> {
    let (log, own) = (&path.log, &env.core.options.region_name);
    let (topic, is_protected) = (log.name(), log.settings().policies.is_protected);
    let retention = log.settings().policies.storage.retention;
    let keeps_all = retention.ms().is_none() && retention.bytes().is_none();
    let describe = |from: &RegionName, operation: Outstanding| {
        let (kind, done, effect, remedy) = match operation {
            Outstanding::Compact if keeps_all => return None,
            Outstanding::Compact => (
                StateKind::CompactedValues,
                "compacted it",
                "deletes its values",
                "run `meridian admin topics compact`",
            ),
            Outstanding::DeleteBefore(_) => {
                (StateKind::Deletions, "deleted records of it", "would deliver them again", "delete those records")
            }
            Outstanding::RecordTruncation(_) => return None,
            Outstanding::Truncate(last, _) if needed_up_to(Some(last), path).is_zero() => return None,
            Outstanding::Truncate(..) => {
                let remedy = match is_protected {
                    true => "run `meridian admin topics delete --force --rebuild`",
                    false => "acknowledge those messages, or truncate it",
                };
                (StateKind::Deletions, "truncated it", "would deliver those messages again", remedy)
            }
            // Otherwise this is a divergence.
            Outstanding::Terminate if !is_protected => return None,
            Outstanding::Terminate => {
                (StateKind::Deletions, "terminated it", "would accept producers", "wait for its last messages")
            }
        };
        let what = format!("{topic}: region {from} has {done}, and region {own} {effect}");
        let obstacle = Obstacle::new(kind, Severity::Loss, what, format!("{remedy} in region {own}"));
        Some((from.clone(), obstacle.resolving_if(is_protected)))
    };
    let reports = path.replication.links.replicas.states().filter(|(from, _)| log.settings().replicates_with(from));
    let all = reports
        .flat_map(|(from, state)| outstanding(from, state, log, env.core).into_iter().map(move |one| (from, one)));
    all.filter_map(|(from, operation)| describe(from, operation)).collect()
}

/// The subscriptions of applications that no other region has.
fn local_subscriptions(path: &DataPath) -> Vec<LocalSubscription> {
    let DataPath { log, subs, .. } = path;
    let topic = log.name();
    if topic.is_system() || log.settings().remote_regions.is_empty() {
        return Vec::new();
    }
    let is_internal = |name: &str| {
        is_temporary_subscription(topic.local(), name)
            || (name == MQTT_TOPIC && topic.partitioned().local() == MQTT_TOPIC)
    };
    let local = subs.by_id.values().filter(|sub| {
        sub.durability() == Durability::Durable
            && !sub.merger.is_replicated()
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
        .map(|region| replication.replicated.unsynced_to(region, subs))
        .sum()
}

/// How far this replica has received each other region's entries.
pub(crate) fn origin_watermarks(log: &TopicLog, env: &TopicEnv<'_>) -> Vec<OriginWatermark> {
    let origins = log.state().origins.iter().filter_map(|origin| {
        let from = env.core.region_names.get(&origin.region)?.clone();
        let stored_ms = log.state().received_ms.get(&origin.region).copied();
        Some(OriginWatermark { from, up_to: origin.position, stored_ms })
    });
    origins.collect()
}
