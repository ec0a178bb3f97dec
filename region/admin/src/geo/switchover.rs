//! Namespace status for switchover and failover: what is still in flight, and what was received. A Meridian extension.
//!
//! Queries all topics of the namespace, whichever nodes serve them, and sums the replies.

use super::topic_scan::{Collector, scan, scan_listed};
use crate::handler::call::Call;
use crate::handler::commands::unexpected;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json};
use api::admin_command::{ActiveTopicsRequest, AdminCommand, AdminReply, TopicDrain, TopicOp};
use base::{Domain, NamespaceName, NodeId, RegionName, TopicName};
use membership::Owner;
use parity::{BlockingTopics, DrainStatus, ReceivedStatus, ReceivedTopic};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Maximum reasons listed in a response.
const REASONS_MAX: usize = 10;
/// After this time without the list of a shard, all topics are asked.
const ACTIVE_TOPICS_TIMEOUT: Duration = Duration::from_secs(2);

/// The sum of the topics' replies to [`TopicOp::Drain`].
struct DrainSum {
    /// The target of a switchover.
    to: Option<RegionName>,
    status: DrainStatus,
}

impl DrainSum {
    fn finish(mut self, context: &Context<'_>, namespace: &NamespaceName) -> DrainStatus {
        // The topics were judged for the target that the switchover had when the scan began.
        self.status.drained &= self.to == target_of(context, namespace);
        self.status
    }
}

impl Collector for DrainSum {
    fn add(&mut self, context: &Context<'_>, topic: TopicName, reply: AdminReply) -> Result<(), ApiError> {
        let AdminReply::Drain(mut one) = reply else { return Err(unexpected()) };
        if tenancy::ServiceTopic::of(&topic).is_some() && context.core.primary_record(topic.namespace()).is_none() {
            one.blockers.values_mut().for_each(|reason| *reason = separate_state(&topic, context));
        }
        add(&mut self.status, &topic, self.to.as_ref(), *one);
        Ok(())
    }
}

impl Collector for BTreeMap<RegionName, ReceivedStatus> {
    fn add(&mut self, _: &Context<'_>, topic: TopicName, reply: AdminReply) -> Result<(), ApiError> {
        let AdminReply::Heard(list) = reply else { return Err(unexpected()) };
        for one in list {
            let topic = topic.to_string();
            let up_to = one.up_to.to_string();
            let Some(heard) = self.get_mut(&one.from) else { continue };
            heard.last_heard_ms = heard.last_heard_ms.max(one.stored_ms);
            heard.rejoining.extend(one.is_rejoining.then(|| topic.clone()));
            heard.topics.push(ReceivedTopic { topic, up_to: Some(up_to), stored_ms: one.stored_ms });
        }
        Ok(())
    }
}

fn add(sum: &mut DrainStatus, topic: &TopicName, to: Option<&RegionName>, one: TopicDrain) {
    sum.topics += u64::from(!topic.is_group_coordinator() && !topic.records_transactions());
    sum.producers += one.producers;
    sum.publishing += one.publishing;
    sum.unacked += one.unacked;
    sum.untold += one.untold;
    sum.local_subscriptions.extend(one.local_subscriptions);
    for (all, found) in [(&mut sum.missing_in, one.missing_in), (&mut sum.not_followed, one.not_followed)] {
        found.into_iter().for_each(|(region, obstacle)| all.entry(region).or_default().push(obstacle));
    }
    let mut missing = 0;
    for (region, (messages, bytes)) in one.behind {
        missing += if to.is_none_or(|to| *to == region) { messages } else { 0 };
        let behind = sum.behind.entry(region).or_default();
        behind.messages += messages;
        behind.bytes += bytes;
    }
    for (region, reason) in one.blockers {
        sum.drained &= to != Some(&region);
        let first = || BlockingTopics { topics: 0, first: format!("{topic}: {reason}") };
        sum.blocked.entry(region).or_insert_with(first).topics += 1;
    }
    let reasons = [
        (one.producers, "producers connected"),
        (one.publishing, "messages without a receipt"),
        (one.unacked, "messages delivered and not acknowledged"),
        (missing, "messages not in the other region"),
        (one.untold, "subscriptions whose acknowledgements the other region lacks"),
    ];
    let reasons = reasons.into_iter().filter(|(count, _)| *count > 0);
    sum.drained &= reasons.clone().next().is_none();
    let room = REASONS_MAX - sum.waits_for.len();
    sum.waits_for.extend(reasons.take(room).map(|(count, what)| format!("{topic}: {count} {what}")));
}

/// No policy replicates the topic of a service without a primary region, so the usual remedy does not apply.
fn separate_state(topic: &TopicName, context: &Context<'_>) -> String {
    let region = context.directory().cluster_name();
    let states = context.core.state_topics(service::Kind::Mqtt, topic.namespace());
    let others: Vec<_> =
        states.iter().filter(|other| states.contains(topic) && *other != topic).map(TopicName::local).collect();
    let others = if others.is_empty() {
        String::new()
    } else {
        format!(", and within a minute the same for {}", others.join(", "))
    };
    format!(
        "it has the sessions or queue declarations of region {region}, and only those of the primary region are kept: make \
         {region} the primary first, or stop its MQTT and AMQP clients and run `meridian admin topics delete --force {topic}` there\
         {others}"
    )
}

pub(crate) fn drain(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.known_namespace(context)?;
    match target_of(context, &namespace).filter(|_| context.core.options.evicts_topics()) {
        Some(target) => drain_active_topics(context, namespace, target),
        None => drain_status(context, namespace, reply_with_counts),
    }
}

/// A switchover polls this, and does not need the lists.
fn reply_with_counts(_: &Context<'_>, status: DrainStatus) -> Next {
    let (missing_in, not_followed, local_subscriptions) = Default::default();
    Ok(Step::Reply(json(&DrainStatus { missing_in, not_followed, local_subscriptions, ..status })))
}

/// While clients are paused: leaves out the evicted topics that the target has confirmed, so the pause does not grow with them.
fn drain_active_topics(context: &Context<'_>, namespace: NamespaceName, target: RegionName) -> Next {
    let core = context.core;
    let digest = core.listing_digest(&namespace);
    let remote = core.bundle_owners(&namespace).filter_map(|(owner, _)| match owner {
        Owner::Remote(shard) => Some(shard),
        Owner::Local { .. } | Owner::Unowned => None,
    });
    let shards: BTreeSet<NodeId> = remote.chain([core.options.node]).collect();
    let request = |shard| ActiveTopicsRequest { shard, namespace: namespace.clone(), target: target.clone(), digest };
    let commands = shards.into_iter().map(|shard| AdminCommand::ActiveTopics(request(shard))).collect();

    let then = move |context: &Context<'_>, replies: Vec<AdminReply>| {
        let mut names = Some(Vec::new());
        let mut evicted = 0;
        for reply in replies {
            // A node of an older version does not know the request.
            let AdminReply::ActiveTopics(active) = reply else {
                return drain_status(context, namespace, reply_with_counts);
            };
            evicted += active.evicted;
            names = names.zip(active.names).map(|(all, own)| [all, own].concat());
        }
        let Some(names) = names else {
            return match evicted {
                0 => drain_status(context, namespace, reply_with_counts),
                _ => reply_with_counts(context, comparing(&target)),
            };
        };
        let name_of = |local: &String| TopicName::new(Domain::Persistent, namespace.clone(), local).ok();
        let mut topics: Vec<TopicName> = names.iter().filter_map(name_of).collect();
        topics.sort_unstable();
        let status = DrainStatus { drained: true, topics: evicted, ..DrainStatus::default() };
        scan_listed(context, topics, TopicOp::Drain, DrainSum { to: Some(target), status }, move |context, sum| {
            reply_with_counts(context, sum.finish(context, &namespace))
        })
    };
    Ok(Step::BestEffort { commands, time: ACTIVE_TOPICS_TIMEOUT, then: Box::new(then) })
}

/// The status until the target has confirmed the evicted topics. Like a link that is opening, they count as one message.
fn comparing(target: &RegionName) -> DrainStatus {
    let mut status = DrainStatus::default();
    status.behind.entry(target.clone()).or_default().messages = 1;
    status.waits_for.push(format!("the idle topics are being compared with region {target}"));
    status
}

pub(crate) fn drain_status(
    context: &Context<'_>,
    namespace: NamespaceName,
    then: impl FnOnce(&Context<'_>, DrainStatus) -> Next + Send + 'static,
) -> Next {
    let to = target_of(context, &namespace);
    let sum = DrainSum { to, status: DrainStatus { drained: true, ..DrainStatus::default() } };
    scan(context, namespace.clone(), TopicOp::Drain, sum, move |context, sum| {
        then(context, sum.finish(context, &namespace))
    })
}

fn target_of(context: &Context<'_>, namespace: &NamespaceName) -> Option<RegionName> {
    context.directory().primary(namespace).and_then(|record| record.to.clone())
}

pub(crate) fn last_received(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.known_namespace(context)?;
    let regions = context.directory().namespace(&namespace).map(|policies| policies.replication_clusters.clone());
    let others = regions.into_iter().flatten().filter(|region| *region != context.core.options.region_name);
    let all: BTreeMap<RegionName, ReceivedStatus> = others.map(|region| (region, ReceivedStatus::default())).collect();
    scan(context, namespace, TopicOp::Heard, all, |context, mut all| {
        let core = context.core;
        for (region, heard) in &mut all {
            let link = core.connection(region);
            heard.connected = link.is_up;
            // While the connection was up, data arrived at least every few seconds.
            let last = if link.is_up { Some(context.now.wall_ms) } else { link.since_ms };
            heard.last_heard_ms = heard.last_heard_ms.max(last);
        }
        Ok(Step::Reply(json(&all)))
    })
}
