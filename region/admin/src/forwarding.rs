//! Requests about topics that other nodes of the region serve.
//!
//! **What**  Before commands are carried out, the owners of their topics are looked for: a bundle without one gets one, and one
//! whose owner was lost is waited for. A request whose topics are all one other node's is answered 307 with the same path and
//! query there. Of any other, each command goes to the node that serves its topic, and the answers are put together in the
//! order of the commands, so that handlers do not know of nodes.
//!
//! **Invariants**
//! - I1  an answer stands at the place of its command, whoever gave it and in whichever round.
//! - I2  what was not carried out because its topic had moved is tried again, at most [`ROUNDS_MAX`] times in all.
//!
//! **Not here**  How nodes ask each other (`asks`).

use crate::response::{ApiError, no_content};
use crate::step::{Context, Next, OwnerSearch, Step, Then};
use crate::{HttpResponse, Scheme};
use base::{NodeId, TopicName};
use broker::Broker;
use broker::admin_command::{AdminCommand, AdminFailure, AdminReply, FailureKind, TopicOp};
use cluster::{BundleId, Owner};
use std::collections::BTreeMap;
use tenancy::Directory;

/// How often the owners of topics are looked for because they have moved.
pub(crate) const ROUNDS_MAX: u32 = 4;

/// Who carries a command out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Destination {
    Local,
    Node(NodeId),
    /// No node serves the topic, and none could be found.
    Unowned,
}

/// What is done with a request whose owners are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Plan {
    /// The client is to ask that node.
    Redirect(NodeId),
    /// Each command goes its own way.
    FanOut,
}

/// The topic whose owner matters. Of a partition that is created only its topic's record matters, which every node can write.
fn routing_topic<'a>(directory: &Directory, command: &'a AdminCommand) -> Option<&'a TopicName> {
    let is_partition =
        |topic: &TopicName| topic.partition().is_some() && directory.partitions(&topic.partitioned()).is_some();
    match command {
        AdminCommand::Topic { topic, op: TopicOp::Create { .. } } if is_partition(topic) => None,
        AdminCommand::Topic { topic, .. } => Some(topic),
        _ => None,
    }
}

/// The way of a command, as this node knows the owners now.
pub(crate) fn destination(broker: &Broker, command: &AdminCommand) -> Destination {
    let core = broker.core();
    let Some(topic) = routing_topic(&core.directory, command).filter(|_| core.cluster.view().is_some()) else {
        return Destination::Local;
    };
    match core.owner_of(topic) {
        Owner::Local { .. } => Destination::Local,
        Owner::Remote(node) => Destination::Node(node),
        // Of a namespace that does not exist every node knows as much.
        Owner::Unowned if core.directory.namespace(topic.namespace()).is_none() => Destination::Local,
        Owner::Unowned => Destination::Unowned,
    }
}

/// What is done with commands that go these ways.
pub(crate) fn plan(targets: impl IntoIterator<Item = Destination>) -> Plan {
    let mut targets = targets.into_iter();
    let first = targets.next();
    match first {
        Some(Destination::Node(node)) if targets.all(|target| first == Some(target)) => Plan::Redirect(node),
        _ => Plan::FanOut,
    }
}

/// Whether commands may concern other nodes, so that their owners are to be looked for.
pub(crate) fn may_be_remote(broker: &Broker, commands: &[AdminCommand]) -> bool {
    broker.core().cluster.view().is_some()
        && commands.iter().any(|command| routing_topic(&broker.core().directory, command).is_some())
}

/// One topic of each bundle that is not firmly this node's.
fn topics_to_resolve(broker: &Broker, commands: &[AdminCommand]) -> Vec<TopicName> {
    let core = broker.core();
    let mut topics: BTreeMap<BundleId, TopicName> = BTreeMap::new();
    for topic in commands.iter().filter_map(|command| routing_topic(&core.directory, command)) {
        let Some(policies) = core.directory.namespace(topic.namespace()) else { continue };
        let bundle = (topic.namespace().clone(), policies.bundles.range_of(topic));
        if !matches!(core.owner_of(topic), Owner::Local { moving_to: None, .. }) {
            topics.entry(bundle).or_insert_with(|| topic.clone());
        }
    }
    topics.into_values().collect()
}

/// Looks for the owners of the topics, then goes on with the commands.
pub(crate) fn resolve_owners(
    broker: &Broker,
    commands: Vec<AdminCommand>,
    then: Then<Vec<AdminReply>>,
    rounds: u32,
) -> Next {
    let search = OwnerSearch { resolved: true, rounds };
    let finds: Vec<AdminCommand> =
        topics_to_resolve(broker, &commands).into_iter().map(|topic| AdminCommand::FindOwner { topic }).collect();
    if finds.is_empty() {
        return Ok(Step::Broker { commands, then, search });
    }
    Step::commands(finds, move |_, replies| {
        // Of several topics the others are not held up by one without an owner: it fails at its place.
        if let ([_], Some(AdminReply::Failed(failure))) = (commands.as_slice(), replies.first()) {
            return Err(failure.clone().into());
        }
        Ok(Step::Broker { commands, then, search })
    })
}

/// What is done with the answers: what has moved is done again where it is served now (I2), the rest goes to `then`.
pub(crate) fn retry_moved(
    commands: Vec<AdminCommand>,
    then: Then<Vec<AdminReply>>,
    rounds: u32,
) -> Then<Vec<AdminReply>> {
    Box::new(move |context: &Context<'_>, mut replies| {
        let (indexes, revision) = moved(&replies);
        if indexes.is_empty() || rounds >= ROUNDS_MAX {
            prefix_failures(&commands, &mut replies);
            return then(context, replies);
        }
        let repeated: Vec<AdminCommand> = indexes.iter().filter_map(|index| commands.get(*index).cloned()).collect();
        Step::wait(
            move |broker| broker.known_revision() >= revision,
            move |_| {
                let then: Then<Vec<AdminReply>> = Box::new(move |context, later| {
                    merge(&mut replies, &indexes, later);
                    prefix_failures(&commands, &mut replies);
                    then(context, replies)
                });
                Ok(Step::Broker {
                    commands: repeated,
                    then,
                    search: OwnerSearch { resolved: false, rounds: rounds + 1 },
                })
            },
        )
    })
}

/// The places of what has moved, and from which revision on the metadata says where to.
fn moved(replies: &[AdminReply]) -> (Vec<usize>, u64) {
    let mut newest = 0;
    let mut indexes = Vec::new();
    for (index, reply) in replies.iter().enumerate() {
        if let AdminReply::Failed(AdminFailure { kind: FailureKind::Moved { revision }, .. }) = reply {
            newest = newest.max(*revision);
            indexes.push(index);
        }
    }
    (indexes, newest)
}

/// Puts answers of a later round at their places (I1).
fn merge(replies: &mut [AdminReply], indexes: &[usize], later: Vec<AdminReply>) {
    assert_eq!(indexes.len(), later.len(), "elsewhere I1: one answer for each command");
    for (index, reply) in indexes.iter().zip(later) {
        if let Some(slot) = replies.get_mut(*index) {
            *slot = reply;
        }
    }
}

/// Of several topics, each failure names its own.
fn prefix_failures(commands: &[AdminCommand], replies: &mut [AdminReply]) {
    if commands.len() < 2 {
        return;
    }
    for (command, reply) in commands.iter().zip(replies) {
        if let (AdminCommand::Topic { topic, .. }, AdminReply::Failed(failure)) = (command, reply) {
            let topic = topic.to_string();
            if !failure.reason.contains(&topic) {
                failure.reason = format!("{topic}: {}", failure.reason);
            }
        }
    }
}

/// The answer in place of a command that goes nowhere.
pub(crate) fn unowned_failure() -> AdminReply {
    let reason = "no node of this region serves it now: `meridian admin cluster status` shows which are up; try again";
    AdminReply::Failed(AdminFailure::new(FailureKind::Unavailable, reason))
}

/// 307 to the same path on another node; `None` when that node does not say where it is reached. Whoever came encrypted is never
/// sent to a plain port: the token would travel there readable.
pub(crate) fn redirect(broker: &Broker, node: NodeId, scheme: Scheme, target: &str) -> Option<HttpResponse> {
    let record = broker.core().cluster.view().and_then(|view| view.node(node))?;
    let url = match scheme {
        Scheme::Http => Some(&record.http_url),
        Scheme::Https => record.https_url.as_ref(),
    };
    let url = url.filter(|url| !url.is_empty())?;
    let location = format!("{}{target}", url.trim_end_matches('/'));
    let mut response = no_content();
    (response.status, response.headers) = (307, vec![("Location".to_owned(), location)]);
    Some(response)
}

/// The refusal where a redirection is the only way and is not possible.
pub(crate) fn unreachable(node: NodeId) -> ApiError {
    ApiError::new(503, format!("node {node} serves this and does not say where it is reached: try again"))
}

#[cfg(test)]
#[path = "tests/forwarding.rs"]
mod tests;
