//! Divergence between a topic and its remote replicas, for `geo status` and switchovers.
//!
//! **Out of scope**  Learning the state of replicas (`replicas`), descriptions and remedies (`parity::Divergence`).
//!
//! **Tests**  `topic/tests/divergence.rs`.

use crate::Topic;
use crate::replicas::{CONFLICT, Replica};
use api::client::Durability;
use base::{Now, Position, RegionName};
use context::BrokerContext;
use cursors::OriginLookup;
use link::LinkPhase;
use parity::{Divergence, Lag, TopicLink};
use std::collections::BTreeMap;
use subscription::Subscription;

/// The topic's links, including differences that do not show as replication lag.
pub fn links(topic: &Topic, now: Now, core: &BrokerContext) -> Vec<TopicLink> {
    let mut links = topic.lags(now);
    for link in &mut links {
        if let Some((explanation, only_here)) = find(topic, link, core) {
            (link.error, link.is_diverged) = (Some(explanation), true);
            link.lag.add(only_here);
        }
    }
    links
}

/// For each region that must not become primary because of this topic: the reason and the remedy.
pub(crate) fn switchover_blockers(topic: &Topic, now: Now, core: &BrokerContext) -> BTreeMap<RegionName, String> {
    // A link that is only slow or disconnected is waited for.
    let is_stopped = |region: &RegionName| {
        let sender = topic.links.out.get(region).and_then(|link| link.sender.as_ref());
        sender.is_some_and(|sender| matches!(sender.phase(), LinkPhase::Halted | LinkPhase::Closed))
    };
    let blocked = links(topic, now, core).into_iter().filter(|link| link.is_diverged || is_stopped(&link.region));
    let mut blockers: BTreeMap<_, _> = blocked.filter_map(|link| Some((link.region, link.error?))).collect();
    let kept = &core.options.region_name;
    let regions = core.directory.namespace(topic.name.namespace()).map(|policies| &policies.replication_clusters);
    for excluded in regions.into_iter().flatten().filter(|region| *region != kept) {
        if !topic.settings.replicates_with(excluded) && !needed_up_to(topic, None).is_zero() {
            blockers.insert(excluded.clone(), Divergence::Excluded { excluded, kept }.explain(&topic.name));
        }
    }
    blockers
}

/// How the replica at the other end of `link` differs, and the messages that it lacks because of that.
fn find(topic: &Topic, link: &TopicLink, core: &BrokerContext) -> Option<(String, Lag)> {
    let (own, remote) = (&core.options.region_name, &link.region);
    let found = |divergence: Divergence<'_>, lag| Some((divergence.explain(&topic.name), lag));
    if topic.name.partition().is_none() && core.directory.partitions(&topic.name).is_some() {
        return found(Divergence::BothKinds { region: own }, Lag::default());
    }
    if link.is_deleted_there {
        let needed = Some(needed_up_to(topic, None)).filter(|needed| !needed.is_zero())?;
        return found(Divergence::Deleted { deleted: remote, kept: own }, needed);
    }
    let state = match topic.links.replicas.get(remote)? {
        Replica::Rejected(reason) => return Some((reason.strip_prefix(CONFLICT)?.to_owned(), Lag::default())),
        Replica::Open { state, .. } => state,
    };
    if let Some(OriginLookup::At(last) | OriginLookup::Within(last, _)) =
        state.deleted_up_to.map(|name| topic.log.origin_index.find(name))
    {
        let needed = needed_up_to(topic, Some(last));
        if !needed.is_zero() {
            return found(Divergence::Recreated { recreated: remote, kept: own }, needed);
        }
    }
    if core.primary_record(topic.name.namespace()).is_some_and(|record| record.home.as_ref() == Some(own))
        && let Some(sub) = subscription_deleted_in(topic, remote)
    {
        let subscription = sub.name().as_str();
        return found(Divergence::SubscriptionDeleted { subscription, deleted: remote, kept: own }, Lag::default());
    }
    match (topic.is_terminated_durably(), state.terminated) {
        (true, false) => found(Divergence::Termination { terminated: own, open: remote }, Lag::default()),
        (false, true) => found(Divergence::Termination { terminated: remote, open: own }, Lag::default()),
        (true, true) | (false, false) => None,
    }
}

/// A subscription that is replicated here, and that `region` has deleted.
fn subscription_deleted_in<'a>(topic: &'a Topic, region: &RegionName) -> Option<&'a Subscription> {
    let deleted = topic.replicated.deleted_in.iter().filter(|(_, regions)| regions.contains(region));
    deleted.filter_map(|(id, _)| topic.subs.by_id.get(id)).find(|sub| sub.is_replicated())
}

/// The entries up to `last`, or all, that a subscription, retention or compaction keeps. A batch counts as one message.
fn needed_up_to(topic: &Topic, last: Option<Position>) -> Lag {
    let (log, retention) = (&topic.ledger, topic.settings.policies.storage.retention);
    let last = last.unwrap_or_else(|| log.last_confirmed());
    let durable = topic.subs.by_id.values().filter(|sub| sub.durability() == Durability::Durable);
    let oldest = durable.filter_map(|sub| log.cursor(sub.cursor())).map(managed::Cursor::mark_delete).min();
    let keeps_all = retention.minutes != 0 || retention.megabytes != 0 || topic.compaction.cursor().is_some();
    let after = if keeps_all { Position::EARLIEST } else { oldest.unwrap_or(last) };
    match log.entries_after(after).saturating_sub(log.entries_after(last)) {
        0 => Lag::default(),
        messages => Lag { messages, bytes: log.bytes_after(after).saturating_sub(log.bytes_after(last)), age_ms: 0 },
    }
}
