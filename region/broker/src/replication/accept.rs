//! Admission of replication links that other regions open.
//!
//! **Invariants**
//! - I1  a link reaches a topic only when the namespace replicates with the region it came from.
//! - I2  a link reaches a topic only when both regions have the same generation of its name.

use crate::replication::policy_sync;
use crate::router::TopicRouter;
use crate::topics::Topics;
use api::io::BrokerEffect;
use base::{RegionId, RegionName, TopicName};
use context::BrokerContext;
use link::link_number;
use membership::Owner;
use parity::Divergence;
use std::collections::BTreeMap;
use topic::call::TopicCall;
use topic::log::replay::CreateTopic;
use topic::replication::links::replicas::{CONFLICT, NO_OWNER, NOT_REPLICATED};
use wire::region::RegionFrame;

/// Handles a remote region's request to replicate a topic here. If replication is allowed, the topic decides.
pub(crate) fn open_link(
    from: RegionName,
    link: u64,
    origin: Option<RegionId>,
    (topic, generation): (&TopicName, u64),
    router: &mut TopicRouter<'_>,
) {
    let own = router.core.stated_generation(topic);
    if (generation != own && router.core.shares_generations(topic, &from)) || own == u64::MAX {
        policy_sync::send_generation(topic, &from, router.core, router.out); // I2
        let reason = format!("{topic} was deleted in one of the two regions, and the other has not followed yet");
        let frame = RegionFrame::Refused { link, retry: true, reason };
        return router.out.effect(BrokerEffect::Region { to: from, group: link_number(link), frame });
    }
    let is_absent = !router.topics.has(topic) && partitioning_conflict(topic, &from, router.core).is_none();
    if let Some(reason) = router.core.deletion_reason(topic).filter(|_| is_absent) {
        let frame = RegionFrame::Refused { link, retry: false, reason };
        return router.out.effect(BrokerEffect::Region { to: from, group: link_number(link), frame });
    }
    let reason = match creation_rule(topic, &from, router.topics, router.core) {
        Ok(_) if router.core.owner_of(topic) == Owner::Unowned => {
            // The sender retries and then reaches the owner assigned here.
            let bundle = router.core.bundle_of(topic);
            let assigned =
                bundle.is_some_and(|bundle| router.with_bundles(|bundles, env| bundles.assign(&bundle, env)));
            let found = if assigned { "is being found" } else { "cannot be found: no node takes topics" };
            format!("{NO_OWNER} {topic} {found}")
        }
        Ok(create) => return router.call(topic, create, TopicCall::LinkOpen { from, link, origin }),
        Err(reason) => reason,
    };
    let frame = RegionFrame::Refused { link, retry: true, reason };
    router.out.effect(BrokerEffect::Region { to: from, group: link_number(link), frame });
}

/// A remote region may create the topics of a namespace that replicates with it.
fn creation_rule(
    topic: &TopicName,
    from: &RegionName,
    topics: &Topics,
    core: &BrokerContext,
) -> Result<CreateTopic, String> {
    let policies = core.directory.effective(topic).filter(|p| p.replication_clusters.contains(from)); // I1
    if policies.is_none() {
        return Err(format!(
            "namespace {} does not exist here or {NOT_REPLICATED} {from}, and neither does the topic: in region {}, add \
             {from} with `meridian admin namespaces set-clusters`, or create the topic and use `topics set-replication-clusters`",
            topic.namespace(),
            core.options.region_name
        ));
    }
    if let Some(conflict) = partitioning_conflict(topic, from, core) {
        return Err(format!("{CONFLICT}{}", conflict.explain(topic)));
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
        (None, Some(_)) => Some(Divergence::Partitioning { partitioned: own, plain: from }),
        (Some(_), None) if directory.has_topic(&name) && !directory.has_topic(topic) => {
            Some(Divergence::Partitioning { partitioned: from, plain: own })
        }
        _ => None,
    }
}
