//! Admission of replication links that other regions open.
//!
//! **Invariants**
//! - I1  a link reaches a topic only when the namespace replicates with the region it came from.
//! - I2  a link reaches a topic only when both regions have the same generation of its name.

use crate::replication::policy_sync;
use crate::router::TopicRouter;
use crate::topics::Topics;
use base::error_text::LinkRefusal;
use base::{Mono, RegionName, TopicName};
use context::BrokerContext;
use membership::Owner;
use parity::Divergence;
use std::collections::BTreeMap;
use topic::call::{LinkKind, TopicCall};
use topic::log::replay::CreateTopic;
use topic::replication::links::send;
use wire::region::{RegionFrame, StatedGeneration};

/// The fields of an `Open` or `OpenBackfill` frame.
pub(crate) struct OpenRequest {
    pub link: u64,
    pub topic: TopicName,
    pub kind: LinkKind,
    pub generation: StatedGeneration,
}

/// Handles a remote region's request to replicate a topic here. If replication is allowed, the topic decides.
pub(crate) fn open_link(from: RegionName, request: OpenRequest, router: &mut TopicRouter<'_>) {
    let OpenRequest { link, topic, kind, generation } = request;

    // I2
    let own = router.core.stated_generation(&topic);
    let differs = generation != own && router.core.shares_generations(&topic, &from);
    if differs || own == StatedGeneration::Deleting {
        // The sender may be the region that has missed the deletion.
        policy_sync::send_generation(&topic, &from, router.core, router.out);
        let reason = format!("{topic} was deleted in one of the two regions, and the other has not followed yet");
        return send(router.out, &from, RegionFrame::Refused { link, retry: true, reason });
    }

    // After a final refusal the sender stops retaining entries. In a conflict it must keep them, even if the name was once deleted.
    let is_absent = !router.topics.has(&topic) && partitioning_conflict(&topic, &from, router.core).is_none();
    if is_absent && let Some(reason) = router.core.deletion_reason(&topic) {
        return send(router.out, &from, RegionFrame::Refused { link, retry: false, reason });
    }

    let create = match creation_rule(router.now.mono, &topic, &from, router.topics, router.core) {
        Ok(create) => create,
        Err(reason) => return send(router.out, &from, RegionFrame::Refused { link, retry: true, reason }),
    };

    if router.core.owner_of(&topic) == Owner::Unowned {
        // The sender retries and then reaches the owner assigned here.
        let is_assigned = match router.core.bundle_of(&topic) {
            Some(bundle) => router.with_bundles(|bundles, env| bundles.assign(&bundle, env)),
            None => false,
        };
        let reason = LinkRefusal::no_owner_text(&topic, is_assigned);
        return send(router.out, &from, RegionFrame::Refused { link, retry: true, reason });
    }

    router.call(&topic, create, TopicCall::LinkOpen { from, link, kind });
}

/// A remote region may create the topics of a namespace that replicates with it.
fn creation_rule(
    now: Mono,
    topic: &TopicName,
    from: &RegionName,
    topics: &Topics,
    core: &BrokerContext,
) -> Result<CreateTopic, String> {
    let policies = core.directory.effective(topic);
    if !policies.is_some_and(|policies| policies.replication_clusters.contains(from)) {
        return Err(LinkRefusal::not_replicated_text(topic.namespace(), from, &core.options.region_name)); // I1
    }
    core.admit_rebuild(now, topic.namespace(), from)?;
    if let Some(conflict) = partitioning_conflict(topic, from, core) {
        return Err(LinkRefusal::conflict_text(&conflict.explain(topic)));
    }
    if core.directory.has_topic(topic) || topics.has(topic) {
        return Ok(CreateTopic::Never);
    }
    Ok(CreateTopic::IfAbsent { properties: BTreeMap::new() })
}

/// Whether the name is partitioned in only one of the two regions. Clients here could not reach the entries of such a link, so
/// it is refused, and the sender keeps them.
fn partitioning_conflict<'a>(
    topic: &TopicName,
    from: &'a RegionName,
    core: &'a BrokerContext,
) -> Option<Divergence<'a>> {
    let directory = &core.directory;
    let own = &core.options.region_name;
    let name = topic.partitioned();
    match (topic.partition(), directory.partitions(&name)) {
        (None, Some(_)) => Some(policy_sync::partitioning_conflict_between(own, from, topic, core)),
        (Some(_), None) if directory.has_topic(&name) && !directory.has_topic(topic) => {
            Some(policy_sync::partitioning_conflict_between(from, own, topic, core))
        }
        _ => None,
    }
}
