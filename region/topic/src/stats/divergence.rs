//! Divergence between a topic and its remote replicas, for `geo status` and switchovers.
//!
//! **Out of scope**  Learning the state of replicas (`replicas`), descriptions and remedies (`parity::Divergence`).
//!
//! **Tests**  `region/broker/src/topic_tests/divergence.rs`.

use crate::data_path::DataPath;
use crate::replication::links::replicas::{Replica, ReplicaState};
use crate::replication::links::values;
use crate::stats::lags::{age_ms_min, lags};
use api::client::Durability;
use base::error_text::LinkRefusal;
use base::{Now, Position, RegionName};
use context::BrokerContext;
use link::cursors::OriginLookup;
use link::{LinkPhase, LinkSender};
use parity::{Divergence, Lag, Obstacle, Severity, StateKind, TopicLink};
use std::collections::BTreeMap;
use tenancy::FunctionTopic;

/// The topic's links, including differences that do not show as replication lag.
pub(crate) fn link_statuses(now: Now, core: &BrokerContext, path: &DataPath) -> Vec<TopicLink> {
    let mut links = lags(now, path);
    for link in &mut links {
        if has_lost_replica(&link.region, core, path) {
            count_lost_replica(link, now, path);
        }
        let found = find_divergence(link, core, path);
        if let Some((explanation, only_here)) = found.or_else(|| find_unsent_values(link, core, path)) {
            link.error = Some(explanation);
            link.is_diverged = true;
            link.lag.add(only_here);
        }
    }
    links
}

/// Whether the link still counts from what the region had confirmed before it lost its disks. Opening the link corrects that.
fn has_lost_replica(region: &RegionName, core: &BrokerContext, path: &DataPath) -> bool {
    let sender = path.replication.links.out.get(region).and_then(|link| link.sender.as_ref());
    let is_open = sender.is_some_and(|sender| sender.phase() == LinkPhase::Streaming);
    !is_open && core.inventories.emptied_since(path.log.name().namespace(), region).is_some()
}

/// The sender believes that the region has everything, so it reports neither a lag nor the refusal of its link.
fn count_lost_replica(link: &mut TopicLink, now: Now, path: &DataPath) {
    let needed = needed_up_to(None, path);
    if needed.is_zero() {
        return;
    }
    let age_ms = age_ms_min(needed_after(path).unwrap_or(Position::EARLIEST), now, &path.log);
    link.lag.messages = link.lag.messages.max(needed.messages);
    link.lag.bytes = link.lag.bytes.max(needed.bytes);
    link.lag.age_ms = link.lag.age_ms.max(age_ms);

    let sender = path.replication.links.out.get(&link.region).and_then(|out| out.sender.as_ref());
    if link.error.is_none() {
        link.error = sender.and_then(LinkSender::last_error).map(str::to_owned);
    }
}

/// For each region that has deleted this topic: the messages that would come back if this one took over from it.
pub(crate) fn undeleted(now: Now, core: &BrokerContext, path: &DataPath) -> Vec<(RegionName, Obstacle)> {
    let own = &core.options.region_name;
    let topic = path.log.name();
    let has_deleted = |link: &TopicLink| {
        let state = path.replication.links.replicas.states().find(|(region, _)| **region == link.region);
        link.is_deleted_there || state.is_some_and(|(_, state)| !of_predecessor(state, path).is_zero())
    };
    let links =
        lags(now, path).into_iter().filter(|link| has_deleted(link) && find_divergence(link, core, path).is_some());
    let obstacle = |TopicLink { region, .. }| {
        let what = format!(
            "{topic} was deleted in region {region}, and its messages in region {own} would be delivered again"
        );
        let name = topic.partitioned();
        let delete = if topic.partition().is_some() { "delete-partitioned-topic" } else { "delete" };
        let remedy = format!(
            "run `meridian admin topics {delete} {name} --force` in region {own}, and create it there again if region {region} has"
        );
        (region, Obstacle::new(StateKind::Deletions, Severity::Loss, what, remedy))
    };
    links.map(obstacle).collect()
}

/// The messages that are still needed here of a topic that the other region has deleted and created again.
fn of_predecessor(state: &ReplicaState, path: &DataPath) -> Lag {
    match state.deleted_up_to.map(|name| path.log.state().origin_index.find(name)) {
        Some(OriginLookup::At(last) | OriginLookup::Within(last, _)) => needed_up_to(Some(last), path),
        _ => Lag::default(),
    }
}

/// For each region that must not become primary because of this topic: the reason and the remedy.
pub(crate) fn switchover_blockers(now: Now, core: &BrokerContext, path: &DataPath) -> BTreeMap<RegionName, String> {
    // A link that is only slow or disconnected is waited for.
    let is_stopped = |region: &RegionName| {
        let sender = path.replication.links.out.get(region).and_then(|link| link.sender.as_ref());
        sender.is_some_and(|sender| matches!(sender.phase(), LinkPhase::Halted | LinkPhase::Closed))
    };
    let blocked =
        link_statuses(now, core, path).into_iter().filter(|link| link.is_diverged || is_stopped(&link.region));
    let mut blockers: BTreeMap<_, _> = blocked.filter_map(|link| Some((link.region, link.error?))).collect();
    let kept = &core.options.region_name;
    let regions = core.directory.namespace(path.log.name().namespace()).map(|policies| &policies.replication_clusters);
    for excluded in regions.into_iter().flatten().filter(|region| *region != kept) {
        if !path.log.settings().replicates_with(excluded) && !needed_up_to(None, path).is_zero() {
            blockers.insert(excluded.clone(), Divergence::Excluded { excluded, kept }.explain(path.log.name()));
        }
    }
    blockers
}

/// How the replica at the other end of `link` differs, and the messages that it lacks because of that.
fn find_divergence(link: &TopicLink, core: &BrokerContext, path: &DataPath) -> Option<(String, Lag)> {
    let own = &core.options.region_name;
    let remote = &link.region;
    let found = |divergence: Divergence<'_>, lag| Some((divergence.explain(path.log.name()), lag));
    if path.log.name().partition().is_none() && core.directory.partitions(path.log.name()).is_some() {
        return found(Divergence::BothKinds { region: own }, Lag::default());
    }
    let missing = find_missing_data(remote, core, path);
    if missing.is_some() || link.is_deleted_there {
        return missing;
    }
    let state = path.replication.links.reported_by(remote)?;
    // A standby of a protected namespace follows the primary; until then its own status names the termination.
    let primary = core.directory.protected_primary(path.log.name().namespace());
    match (path.log.is_terminated_durably(), state.terminated) {
        (true, false) if primary.is_some_and(|primary| primary != remote) => None,
        (false, true) if primary.is_some_and(|primary| primary != own) => None,
        (true, false) => found(Divergence::Termination { terminated: own, open: remote }, Lag::default()),
        (false, true) => found(Divergence::Termination { terminated: remote, open: own }, Lag::default()),
        (true, true) | (false, false) => None,
    }
}

/// Like [`find_divergence`], for the differences in which the replica in `remote` lacks messages or a subscription.
pub(super) fn find_missing_data(remote: &RegionName, core: &BrokerContext, path: &DataPath) -> Option<(String, Lag)> {
    let own = &core.options.region_name;
    let found = |divergence: Divergence<'_>, lag| Some((divergence.explain(path.log.name()), lag));
    if path.replication.links.declined.contains(remote) {
        if matches!(FunctionTopic::of(path.log.name()), Some(FunctionTopic::State(_))) {
            return None; // Its function is deleted, and its ID is never used again.
        }
        let needed = Some(needed_up_to(None, path)).filter(|needed| !needed.is_zero())?;
        return found(Divergence::Deleted { deleted: remote, kept: own }, needed);
    }
    let state = match path.replication.links.replicas.get(remote)? {
        Replica::Rejected(LinkRefusal::Conflict(explanation)) => {
            return Some((explanation.clone(), Lag::default()));
        }
        Replica::Rejected(LinkRefusal::NotReplicated | LinkRefusal::NoOwner | LinkRefusal::Other) => return None,
        Replica::Open { state, .. } => state,
    };
    let needed = of_predecessor(state, path);
    if !needed.is_zero() {
        return found(Divergence::Recreated { recreated: remote, kept: own }, needed);
    }
    let subscription = path.replication.replicated.subscription_deleted_in(remote, &path.subs)?.name().as_str();
    if !core.is_primary_of(path.log.name().namespace()) {
        return None;
    }
    found(Divergence::SubscriptionDeleted { subscription, deleted: remote, kept: own }, Lag::default())
}

/// The compacted values that the link to `region` will not send.
pub(super) fn unsent_values(region: &RegionName, path: &DataPath) -> u64 {
    let cursor = path.replication.links.out.get(region).and_then(|link| path.log.ledger().cursor(link.cursor));
    cursor.map_or(0, |cursor| values::unsent_entries(cursor, &path.log))
}

/// Like [`find_divergence`], for compacted values that the link has not sent.
fn find_unsent_values(link: &TopicLink, core: &BrokerContext, path: &DataPath) -> Option<(String, Lag)> {
    let messages = Some(unsent_values(&link.region, path)).filter(|entries| *entries > 0)?;
    let divergence = Divergence::CompactedValues { lacking: &link.region, kept: &core.options.region_name };
    Some((divergence.explain(path.log.name()), Lag { messages, ..Lag::default() }))
}

/// The position after which a subscription, retention or compaction keeps the log, if any does.
pub(super) fn needed_after(path: &DataPath) -> Option<Position> {
    let DataPath { log, subs, .. } = path;
    let retention = log.settings().policies.storage.retention;
    if retention.minutes != 0 || retention.megabytes != 0 || log.is_compacted() {
        return Some(Position::EARLIEST);
    }
    let durable = subs.by_id.values().filter(|sub| sub.durability() == Durability::Durable);
    durable.filter_map(|sub| log.ledger().cursor(sub.cursor())).map(managed::Cursor::mark_delete).min()
}

/// The entries up to `last`, or all, that a subscription, retention or compaction keeps. A batch counts as one message.
pub(super) fn needed_up_to(last: Option<Position>, path: &DataPath) -> Lag {
    let log = &path.log;
    let ledger = log.ledger();
    // The compacted log counts a part of itself only approximately, which could report a difference for ever.
    let freed =
        last.map_or_else(|| log.compacted().entries_between(Position::EARLIEST, ledger.chain().dropped_up_to()), |_| 0);
    let last = last.unwrap_or_else(|| ledger.chain().last_confirmed());
    let after = needed_after(path).unwrap_or(last);
    match freed + ledger.chain().entries_after(after).saturating_sub(ledger.chain().entries_after(last)) {
        0 => Lag::default(),
        messages => Lag {
            messages,
            bytes: ledger.chain().bytes_after(after).saturating_sub(ledger.chain().bytes_after(last)),
            age_ms: 0,
        },
    }
}
