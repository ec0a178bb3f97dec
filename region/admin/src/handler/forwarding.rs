//! Redirection and fan-out of requests for topics that other nodes of the region own.
//!
//! Topic owners are resolved first: an unowned bundle is assigned, and one whose owner died is waited for. If one other node owns
//! all the topics, the client gets a 307 to the same path and query there. Otherwise each command goes to its topic's owner and
//! the replies are merged in command order, so handlers need not know about nodes.
//!
//! **Invariants**
//! - I1  a reply has the index of its command, whichever node and round produced it.
//! - I2  a command that did not run because its topic had moved is retried, for at most [`ROUNDS_MAX`] rounds.
//!
//! **Out of scope**  The node-to-node protocol (`peer_requests`).

use crate::handler::step::{Context, Next, OwnerSearch, Step, Then};
use crate::http::response::{ApiError, no_content};
use crate::{HttpResponse, Scheme};
use api::admin_command::{AdminCommand, AdminFailure, AdminReply, FailureKind, TopicOp};
use base::{NodeId, TopicName};
use context::BrokerContext;
use membership::{BundleId, Owner};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::Directory;

/// Maximum retry rounds for topics that have moved.
pub(crate) const ROUNDS_MAX: u32 = 4;

/// Where a command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Destination {
    Local,
    Node(NodeId),
    /// The topic has no owner, and none could be assigned.
    Unowned,
}

/// How to run a request once the owners are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Plan {
    /// Redirect the client to that node.
    Redirect(NodeId),
    /// Send each command to its own destination.
    FanOut,
}

/// The topic whose owner must run the command. Creating a partition only writes a record, which any node can do.
fn routing_topic<'a>(directory: &Directory, command: &'a AdminCommand) -> Option<&'a TopicName> {
    let is_partition =
        |topic: &TopicName| topic.partition().is_some() && directory.partitions(&topic.partitioned()).is_some();
    match command {
        AdminCommand::Topic { topic, op: TopicOp::Create { .. } } if is_partition(topic) => None,
        AdminCommand::Topic { topic, .. } | AdminCommand::Service { topic, .. } => Some(topic),
        _ => None,
    }
}

/// A command's destination, by this node's current view of ownership.
pub(crate) fn destination(core: &BrokerContext, command: &AdminCommand) -> Destination {
    if let AdminCommand::TenantView { node, .. } | AdminCommand::Revision { node } = command {
        return Destination::Node(*node);
    }
    if let AdminCommand::ActiveTopics(request) = command
        && !core.options.is_on_this_node(request.shard)
    {
        return Destination::Node(request.shard);
    }
    let Some(topic) = routing_topic(&core.directory, command).filter(|_| core.cluster.view().is_some()) else {
        return Destination::Local;
    };
    match core.owner_of(topic) {
        Owner::Local { .. } => Destination::Local,
        // The node passes the command to its shard.
        Owner::Remote(shard) if core.options.is_on_this_node(shard) => Destination::Local,
        Owner::Remote(node) => Destination::Node(node),
        // Any node can report that a namespace does not exist.
        Owner::Unowned if core.directory.namespace(topic.namespace()).is_none() => Destination::Local,
        Owner::Unowned => Destination::Unowned,
    }
}

/// Chooses between a redirect and a fan-out.
pub(crate) fn plan(targets: impl IntoIterator<Item = Destination>) -> Plan {
    let mut targets = targets.into_iter();
    let first = targets.next();
    match first {
        Some(Destination::Node(node)) if targets.all(|target| first == Some(target)) => Plan::Redirect(node),
        _ => Plan::FanOut,
    }
}

/// Whether any command may belong to another node, so that owners must be resolved.
pub(crate) fn may_be_remote(core: &BrokerContext, commands: &[AdminCommand]) -> bool {
    core.cluster.view().is_some() && commands.iter().any(|command| routing_topic(&core.directory, command).is_some())
}

/// One topic per bundle that this node does not own, or is handing over.
fn topics_to_resolve(core: &BrokerContext, commands: &[AdminCommand]) -> Vec<TopicName> {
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

/// Resolves the topics' owners, then continues with the commands.
pub(crate) fn resolve_owners(
    core: &BrokerContext,
    commands: Vec<AdminCommand>,
    then: Then<Vec<AdminReply>>,
    rounds: u32,
) -> Next {
    let search = OwnerSearch { resolved: true, rounds };
    let finds: Vec<AdminCommand> =
        topics_to_resolve(core, &commands).into_iter().map(|topic| AdminCommand::FindOwner { topic }).collect();
    if finds.is_empty() {
        return Ok(Step::Broker { commands, then, search });
    }
    Step::commands(finds, move |_, replies| {
        // With several topics, an unowned one fails individually and does not block the others.
        if let ([_], Some(AdminReply::Failed(failure))) = (commands.as_slice(), replies.first()) {
            return Err(failure.clone().into());
        }
        Ok(Step::Broker { commands, then, search })
    })
}

/// Resolves the owners and then runs the commands, each within `time`. The request itself neither fails nor is redirected.
pub(crate) fn best_effort(
    core: &BrokerContext,
    commands: Vec<AdminCommand>,
    time: Duration,
    then: impl FnOnce(&Context<'_>, Vec<AdminReply>) -> Next + Send + 'static,
) -> Next {
    let finds = topics_to_resolve(core, &commands).into_iter().map(|topic| AdminCommand::FindOwner { topic }).collect();
    let run = Step::BestEffort { commands, time, then: Box::new(then) };
    Ok(Step::BestEffort { commands: finds, time, then: Box::new(|_, _| Ok(run)) })
}

/// Wraps `then` so that commands whose topic has moved are first retried on the new owner (I2).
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
            move |core| core.known_revision() >= revision,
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

/// The indexes of the `Moved` replies, and the metadata revision that shows the new owners.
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

/// Stores the replies of a later round at their original indexes (I1).
fn merge(replies: &mut [AdminReply], indexes: &[usize], later: Vec<AdminReply>) {
    assert_eq!(indexes.len(), later.len(), "forwarding I1: one reply per command");
    for (index, reply) in indexes.iter().zip(later) {
        if let Some(slot) = replies.get_mut(*index) {
            *slot = reply;
        }
    }
}

/// With several topics, prefixes each failure with its topic name.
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

/// The reply for a command whose topic has no owner.
pub(crate) fn unowned_failure() -> AdminReply {
    let reason = "no node of this region serves it now: `meridian admin cluster status` shows which are up; try again";
    AdminReply::Failed(AdminFailure::new(FailureKind::Unavailable, reason))
}

/// 307 to the same path on another node; `None` if that node advertises no URL. A TLS client is never redirected to a plaintext
/// port, which would expose its token.
pub(crate) fn redirect(core: &BrokerContext, node: NodeId, scheme: Scheme, target: &str) -> Option<HttpResponse> {
    let record = core.cluster.view().and_then(|view| view.node(node))?;
    let url = scheme.url_of(record).filter(|url| !url.is_empty())?;
    let location = format!("{}{target}", url.trim_end_matches('/'));
    let mut response = no_content();
    response.status = 307;
    response.headers = vec![("Location".to_owned(), location)];
    Some(response)
}

/// The error for a required redirect that is not possible.
pub(crate) fn unreachable(node: NodeId) -> ApiError {
    ApiError::new(503, format!("node {node} serves this but advertises no URL: try again"))
}

#[cfg(test)]
mod tests;
