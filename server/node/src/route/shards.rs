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
    match message.0 {
        Content::BookieRequests(requests) => {
            for request in requests {
                node.dispatch(now, Input::PeerRequest { from, request }, out);
            }
        }
        Content::BookieResponses(responses) => node.handle_peer_responses(now, responses),
        Content::JournalRequests(requests) => super::journals::with(node, |journals| {
            for (requester, journal, request) in requests {
                journals.handle_request(now, requester, journal, request);
            }
        }),
        // Requests for journals carry no incarnation tag, since they never leave this process.
        Content::JournalResponses(responses) => node.route_bookie_responses(now, responses),
        Content::Cluster(frame) => node.handle_cluster_frame(now, from, *frame),
        Content::Relay(chunks) => node.handle_relay(now, RelayInput::Frame { from, bytes: chunks.concat().into() }),
        Content::Command(message) => node.shards.commands.receive(now.mono, from, *message),
    }
}

pub(super) fn send_command(node: &mut Node, now: Now, (to, message): (NodeId, CommandMessage), out: &mut Vec<Output>) {
    if to == node.id {
        node.shards.commands.receive(now.mono, to, message);
    } else {
        out.push(Output::Shard { to, message: ShardMessage(Content::Command(Box::new(message))) });
    }
}

/// Call after the view or a connection changed.
pub(super) fn refresh(node: &mut Node, now: Now) {
    let Some(view) = node.view() else { return };
    let me = node.id;
    let siblings = view.shards_of(me.node()).filter(|shard| *shard != me);
    let remote = node.shards.connected.iter().flat_map(|other| view.shards_of(*other).skip(1));
    let current: BTreeSet<NodeId> = siblings.chain(remote).collect();
    if current == node.shards.reachable {
        return;
    }

    let before = std::mem::take(&mut node.shards.reachable);
    node.with_gateway(|gateway, fx| {
        for shard in before.difference(&current) {
            gateway.handle_node_down(*shard, fx);
        }
        for shard in current.difference(&before) {
            gateway.handle_node_up(*shard, fx);
        }
    });
    node.shards.reachable = current;
    node.balancer.report_now();

    // A standalone node has no elections. Its shards appear once, after the snapshot.
    if !node.broker.core().options.shared {
        if me.shard_index() == 0 {
            node.with_auditor(|auditor, view, _| auditor.set_single_node(now, view));
        }
        let term = 1;
        let isolated = false;
        node.handle_leadership(now, Some(me.node()), term, isolated);
    }
}

/// Delivers the admin commands and replies that need not wait for this shard's view of the metadata.
pub(super) fn deliver_commands(node: &mut Node, now: Now, out: &mut Vec<Output>) {
    while let Some(delivery) = node.shards.commands.poll(now.mono, node.broker.core()) {
        match delivery {
            Delivery::Command(id, command) => node.run_command(now, id, command),
            Delivery::Reply(id, reply) => {
                node.with_admin(|admin, core, fx| admin.handle_broker(now, id, reply, core, fx))
            }
        }
        // Routing can queue the next command or reply for this shard.
        node.route(now, out);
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

/// Turns the outputs for sibling shards into messages (I1), from `first_output` on. Consecutive bookie requests or responses for one
/// shard share one message.
pub(super) fn wrap_outputs(me: NodeId, first_output: usize, out: &mut Vec<Output>) {
    let Some(offset) = out[first_output..].iter().position(|output| sibling(me, output).is_some()) else { return };
    let outputs = out.split_off(first_output + offset);

    // The index in `out` of the last message for each shard.
    let mut last_message: [Option<usize>; SHARDS_MAX] = [None; SHARDS_MAX];
    for output in outputs {
        let Some(to) = sibling(me, &output) else {
            out.push(output);
            continue;
        };
        let last = match last_message[to.shard_index()].and_then(|index| out.get_mut(index)) {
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
        last_message[to.shard_index()] = Some(out.len());
        out.push(Output::Shard { to, message: ShardMessage(content) });
    }
}
