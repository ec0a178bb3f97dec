//! Routing of the storage class `object`. Shard 0 serves the requests for all journals, so that a node's topics share its objects.

use super::{Effect, Node, Output};
use crate::shard_message::{Content, ShardMessage};
use base::{NodeId, Now};
use context::BrokerOptions;
use context::owners::Component;
use membership::OwnerRecord;
use meta_api::MetaEvent;
use offload::Destination;
use offloader::{JournalEffect, JournalOptions, Journals, Requester};
use wire::bookie::BookieRequest;

/// `None` on a further shard, and without an object store.
pub(super) fn start(now: Now, options: &BrokerOptions) -> Option<Journals> {
    if options.node.shard_index() != 0 {
        return None;
    }
    let store = options.offload.as_ref()?;
    let options = JournalOptions {
        node: options.node,
        incarnation: options.incarnation,
        region: Destination::of_region(&store.bucket, &store.prefix, options.region_name.as_str()),
        flush_interval: store.flush_interval,
        unclean_recovery: store.unclean_recovery,
    };
    Some(Journals::new(now, Component::Journals.id(), options))
}

pub(super) fn with(node: &mut Node, act: impl FnOnce(&mut Journals)) {
    let Some(journals) = &mut node.journals else { return };
    act(journals);
    node.effects.extend(journals.drain_effects().map(Effect::Journal));
}

/// A broker's topics close without waiting for the flush interval, because their clients pause meanwhile.
pub(super) fn flush_for_handover(node: &mut Node, now: Now) {
    if !node.broker.core().node_role().stores() {
        with(node, |journals| journals.flush_soon(now.mono));
    }
}

/// Flushes if a shard of this node is asked to hand over a bundle.
pub(super) fn flush_for_moves(node: &mut Node, now: Now, events: &[MetaEvent]) {
    if node.journals.is_none() {
        return;
    }
    let owners = events.iter().filter(|event| event.key.starts_with(tenancy::keys::OWNERS));
    let mut records = owners.filter_map(|event| OwnerRecord::decode(event.value.as_deref()?));
    if records.any(|record| record.moving_to.is_some() && record.node.node() == node.id) {
        flush_for_handover(node, now);
    }
}

pub(super) fn send(node: &mut Node, now: Now, journal: NodeId, request: BookieRequest, out: &mut Vec<Output>) {
    let share = match &request {
        BookieRequest::Read { id, .. } => node.broker.share_of_request(now.mono, id.owner),
        _ => None,
    };
    // Each shard numbers the tenants by itself.
    let account = share.map_or(0, |share| share.class.0) ^ (node.id.0 << 32);
    let from = Requester { shard: node.id, account };
    // Consecutive requests of a further shard travel to shard 0 in one message.
    if node.id.shard_index() == 0 {
        with(node, |journals| journals.handle_request(now, from, journal, request));
    } else if let Some(Output::Shard { message: ShardMessage(Content::JournalRequests(batch)), .. }) = out.last_mut() {
        batch.push((from, journal, request));
    } else {
        let message = ShardMessage(Content::JournalRequests(vec![(from, journal, request)]));
        out.push(Output::Shard { to: node.id.node(), message });
    }
}

pub(super) fn route(node: &mut Node, now: Now, effect: JournalEffect, out: &mut Vec<Output>) {
    match effect {
        JournalEffect::Meta { id, request } => out.push(Output::Meta { id, request }),
        JournalEffect::Store { id, request } => out.push(Output::Store { id, request }),
        JournalEffect::Respond { to, responses } if to == node.id => node.route_bookie_responses(now, responses),
        JournalEffect::Respond { to, responses } => {
            out.push(Output::Shard { to, message: ShardMessage(Content::JournalResponses(responses)) })
        }
        JournalEffect::Alarm { text } => out.push(Output::Alarm { text }),
    }
}

pub(super) fn on_deadline(node: &mut Node, now: Now) {
    // The metadata leader, which runs the collector, also maintains the journals of the other nodes.
    let mut live_nodes = None;
    if node.collector.is_leading() {
        live_nodes = Some(node.view().into_iter().flat_map(|view| view.live_nodes()).collect());
    }
    with(node, |journals| {
        journals.set_leading(live_nodes);
        journals.on_deadline(now);
    });
}
