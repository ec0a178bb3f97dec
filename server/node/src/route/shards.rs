//! Routing between the shards of one process, and the reachability of other nodes' shards (ADR 0035).
//!
//! **Invariants**
//! - I1  only [`Output::Shard`] names another shard of this process.
//! - I2  a shard is reachable while it is active and its node is this one or is connected.

use super::{Input, Node, Output};
use crate::relay::{RelayInput, RelayOutput};
use crate::shard_commands::{CommandMessage, Delivery, ShardCommands};
use crate::shard_message::{Content, ShardMessage};
use base::{NodeId, Now, SHARDS_MAX};
use std::collections::BTreeSet;

/// A shard's state regarding other shards.
#[derive(Debug, Default)]
pub(super) struct Shards {
    pub(super) commands: ShardCommands,
    /// The other nodes that are connected.
    pub(super) connected: BTreeSet<NodeId>,
    /// The reachable shards, without those of index 0 on other nodes, which the I/O layer reports (I2).
    reachable: BTreeSet<NodeId>,
}

pub(super) fn handle_message(node: &mut Node, now: Now, from: NodeId, message: ShardMessage, out: &mut Vec<Output>) {
    let input = match message.0 {
        Content::BookieRequests(requests) => {
            return requests
                .into_iter()
                .for_each(|request| node.dispatch(now, Input::PeerRequest { from, request }, out));
        }
        Content::BookieResponses(responses) => Input::PeerResponses(responses),
        Content::JournalRequests(requests) => {
            return super::journals::with(node, |journals| {
                requests.into_iter().for_each(|(from, to, request)| journals.handle_request(now, from, to, request));
            });
        }
        Content::JournalResponses(responses) => return node.route_bookie_responses(now, responses),
        Content::Cluster(frame) => Input::ClusterFrame { from, frame: *frame },
        Content::Relay(chunks) => Input::Relay(RelayInput::Frame { from, bytes: chunks.concat().into() }),
        Content::Command(message) => return node.shards.commands.receive(now.mono, from, *message),
    };
    node.dispatch(now, input, out);
}

pub(super) fn send_command(node: &mut Node, now: Now, (to, message): (NodeId, CommandMessage), out: &mut Vec<Output>) {
    if to == node.id {
        node.shards.commands.receive(now.mono, to, message);
    } else {
        out.push(Output::Shard { to, message: ShardMessage(Content::Command(Box::new(message))) });
    }
}

/// Call after the view or a connection changed.
pub(super) fn refresh(node: &mut Node, now: Now, out: &mut Vec<Output>) {
    let Some(view) = node.view() else { return };
    let me = node.id;
    let Shards { connected, reachable, .. } = &node.shards;
    let remote = connected.iter().flat_map(|other| view.shards_of(*other).skip(1));
    let current: BTreeSet<NodeId> = view.shards_of(me.node()).filter(|shard| *shard != me).chain(remote).collect();
    if current == *reachable {
        return;
    }
    let before = std::mem::take(&mut node.shards.reachable);
    node.with_gateway(|gateway, fx| {
        before.difference(&current).for_each(|shard| gateway.handle_node_down(*shard, fx));
        current.difference(&before).for_each(|shard| gateway.handle_node_up(*shard, fx));
    });
    node.shards.reachable = current;
    node.balancer.report_now();
    if !node.broker.core().options.shared {
        // A standalone node has no elections. Its shards appear once, after the snapshot.
        if me.shard_index() == 0 {
            node.audit(|auditor, view, _| auditor.set_single_node(now, view));
        }
        node.dispatch(now, Input::Leadership { leader: Some(me.node()), term: 1, isolated: false }, out);
    }
}

/// Ends a step whose outputs begin at `start`.
pub(super) fn finish_step(node: &mut Node, now: Now, start: usize, out: &mut Vec<Output>) {
    if node.broker.core().options.shard_count() == 1 {
        return;
    }
    while let Some(delivery) = node.shards.commands.poll(now.mono, node.broker.core()) {
        match delivery {
            Delivery::Command(id, command) => node.run_command(now, id, command),
            Delivery::Reply(id, reply) => {
                node.with_admin(|admin, core, fx| admin.handle_broker(now, id, reply, core, fx))
            }
        }
        node.route(now, out);
    }
    if let Some(first) = out[start..].iter().position(|output| sibling(node.id, output).is_some()) {
        wrap(node.id, out.split_off(start + first), out);
    }
}

/// The shard of this process for which an output is meant.
fn sibling(me: NodeId, output: &Output) -> Option<NodeId> {
    match output {
        Output::PeerRequest { to, .. }
        | Output::PeerResponse { to, .. }
        | Output::ClusterFrame { to, .. }
        | Output::Relay(RelayOutput::Frame { to, .. }) => (to.node() == me.node()).then_some(*to),
        _ => None,
    }
}

/// Turns the outputs for sibling shards into messages (I1). Consecutive bookie requests or responses for one shard share one.
fn wrap(me: NodeId, outputs: Vec<Output>, out: &mut Vec<Output>) {
    let mut last_message = [usize::MAX; SHARDS_MAX];
    for output in outputs {
        let Some(to) = sibling(me, &output) else {
            out.push(output);
            continue;
        };
        let last = match out.get_mut(last_message[to.shard_index()]) {
            Some(Output::Shard { message, .. }) => Some(&mut message.0),
            _ => None,
        };
        let content = match (output, last) {
            (Output::PeerRequest { request, .. }, Some(Content::BookieRequests(batch))) => {
                batch.push(request);
                continue;
            }
            (Output::PeerResponse { response, .. }, Some(Content::BookieResponses(batch))) => {
                batch.push((me, response));
                continue;
            }
            (Output::PeerRequest { request, .. }, _) => Content::BookieRequests(vec![request]),
            (Output::PeerResponse { response, .. }, _) => Content::BookieResponses(vec![(me, response)]),
            (Output::ClusterFrame { frame, .. }, _) => Content::Cluster(Box::new(frame)),
            (Output::Relay(RelayOutput::Frame { chunks, .. }), _) => Content::Relay(chunks),
            _ => unreachable!("`sibling` accepts no other output"),
        };
        last_message[to.shard_index()] = out.len();
        out.push(Output::Shard { to, message: ShardMessage(content) });
    }
}
