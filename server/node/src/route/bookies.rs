//! Routing between bookie clients (the broker, the auditor and the uploader) and the bookies of this and other nodes.
//!
//! **Invariants**
//! - I1  a response from another node's bookie is delivered only if this incarnation sent the request: request ids repeat across
//!   incarnations, and a slow bookie may respond to the previous one.

use super::{Node, Output};
use crate::zone_reader::ZoneReadResponse;
use api::io::BrokerInput;
use base::{Effects, LedgerId, NodeId, Now, OwnerId, RequestId};
use bookie::{DiskSetEffect, LedgerExistence};
use context::owners::Component;
use membership::{AliveRecord, Auditor, AuditorEffect, NodeRecord, View};
use meta_api::{MetaRequest, MetaResponse};
use tenancy::keys;
use wire::bookie::{BookieRequest, BookieResponse};

/// The auditor's view of a single-node region.
pub(super) fn single_node_view(me: NodeId) -> View {
    let mut view = View::new(me, 1);
    let node = NodeRecord { incarnation: 1, ..NodeRecord::default() };
    view.apply(&keys::node_key(me), 1, Some(&node.encode()));
    view.apply(&keys::alive_key(me), 1, Some(&AliveRecord { incarnation: 1 }.encode()));
    view
}

/// The owner id bits that carry the incarnation in requests to other nodes (I1); owners leave them free.
const INCARNATION_MASK: u64 = 0x7fff_ffff << 32;

impl Node {
    fn incarnation_tag(&self) -> u64 {
        (self.broker.core().options.incarnation << 32) & INCARNATION_MASK
    }

    /// The local id of a request sent to another node; `None` if an earlier incarnation sent it.
    pub(super) fn untag_id(&self, id: RequestId) -> Option<RequestId> {
        let OwnerId(owner) = id.owner;
        if owner & INCARNATION_MASK != self.incarnation_tag() {
            return None;
        }
        Some(RequestId { owner: OwnerId(owner & !INCARNATION_MASK), ..id })
    }

    /// Handles responses from other nodes' bookies.
    pub(super) fn handle_peer_responses(&mut self, now: Now, mut responses: Vec<(NodeId, BookieResponse)>) {
        responses.retain(|(_, response)| self.untag_id(response.id()).is_some()); // I1
        for (from, response) in &mut responses {
            let Some(id) = self.untag_id(response.id()) else { continue };
            response.set_id(id);
            self.requests.record_response(*from, id);
        }
        self.route_bookie_responses(now, responses);
    }

    /// The broker gets its responses as one batch, so that it settles each topic once.
    pub(super) fn route_bookie_responses(&mut self, now: Now, mut responses: Vec<(NodeId, BookieResponse)>) {
        let others = [Component::Auditor.id(), Component::Uploader.id(), Component::ZoneReader.id()];
        for (from, response) in responses.extract_if(.., |(_, response)| others.contains(&response.id().owner)) {
            self.route_bookie_response(now, from, response);
        }
        if responses.is_empty() {
            return;
        }

        for (_, response) in &responses {
            self.complete_read(response);
        }
        self.send_to_broker(now, BrokerInput::Bookies(responses));
    }

    pub(super) fn with_auditor(&mut self, act: impl FnOnce(&mut Auditor, &View, &mut Effects<AuditorEffect>)) {
        let Some(view) = self.broker.core().cluster.view().or(self.sole_view.as_ref()) else { return };
        let mut fx = Effects::new();
        act(&mut self.auditor, view, &mut fx);
        self.effects.extend(fx.drain().map(super::Effect::Auditor));
        self.broker.set_audit(self.auditor.stats());
    }

    /// Routes a response to the auditor, the uploader, the zone reader or the broker.
    pub(super) fn route_bookie_response(&mut self, now: Now, from: NodeId, response: BookieResponse) {
        if response.id().owner == Component::Auditor.id() {
            self.with_auditor(|auditor, view, fx| auditor.handle_bookie(now, from, response, view, fx));
        } else if response.id().owner == Component::Uploader.id() {
            self.with_uploader(|uploader, fx| uploader.handle_bookie(now, from, response, fx));
        } else if response.id().owner == Component::ZoneReader.id() {
            if let BookieResponse::Read { id, outcome, .. } = response {
                self.handle_zone_read(now, id, ZoneReadResponse::Bookie(outcome));
            }
        } else {
            self.complete_read(&response);
            self.send_to_broker(now, BrokerInput::Bookie { from, response });
        }
    }

    fn complete_read(&mut self, response: &BookieResponse) {
        if let BookieResponse::Read { id, .. } = response {
            self.limiters.reads.complete(*id);
        }
    }

    pub(super) fn send_to_bookie(&mut self, now: Now, to: NodeId, mut request: BookieRequest, out: &mut Vec<Output>) {
        if to.is_journal() {
            return super::journals::send(self, now, to, request, out);
        }
        let from = self.id;
        if to == from {
            return self.with_bookie(|bookie, fx| bookie.handle_request(now, from, request, fx));
        }
        // A sibling shard is never lost. A search for lost data must see an unreachable node as silent: it would take a
        // response with an unknown outcome for that of a bookie that has lost the entry.
        if to != from.node() && !self.broker.is_salvage(request.id().owner) {
            self.requests.record_sent(to, &request);
        }
        let id = request.id();
        assert!(
            id.owner.0 & INCARNATION_MASK == 0,
            "Bookies I1: owner {} must leave the incarnation bits free",
            id.owner.0
        );
        request.set_id(RequestId { owner: OwnerId(id.owner.0 | self.incarnation_tag()), ..id });
        out.push(Output::PeerRequest { to, request });
    }

    pub(super) fn route_bookie(&mut self, now: Now, effect: DiskSetEffect, out: &mut Vec<Output>) {
        match effect {
            DiskSetEffect::Disk(op) => out.push(Output::Disk(op)),
            DiskSetEffect::Damaged { disk, damage } => {
                out.push(super::disks::damage_alarm(&self.bookie, disk, &damage))
            }
            DiskSetEffect::Respond { to, response } if to == self.id => self.route_bookie_response(now, to, response),
            DiskSetEffect::Respond { to, response } => out.push(Output::PeerResponse { to, response }),
            DiskSetEffect::CheckLedger { ledger } => {
                let request = MetaRequest::Get { key: ledger.key() };
                out.push(Output::Meta { id: RequestId::new(Component::Bookie.id(), ledger.0), request });
            }
        }
    }

    /// Called when this node may have missed a deletion. A standalone node misses none while it runs.
    pub(super) fn search_orphans_soon(&mut self, now: Now) {
        if self.view().is_some() && self.id.shard_index() == 0 {
            self.orphans.search_soon(now.mono);
        }
    }

    pub(super) fn continue_orphan_search(&mut self, now: Now, out: &mut Vec<Output>) {
        let on_disks = |first, limit| self.bookie.ledgers_from(first, limit);
        if let Some((id, request)) = self.orphans.on_deadline(now.mono, on_disks) {
            out.push(Output::Meta { id, request });
        }
    }

    pub(super) fn handle_orphans_meta(&mut self, now: Now, id: RequestId, response: &MetaResponse) {
        for ledger in self.orphans.handle_meta(now.mono, id, response) {
            self.with_bookie(|bookie, fx| bookie.handle_existence(ledger, LedgerExistence::Gone, fx));
        }
    }

    /// Passes the metadata's answer on whether a ledger exists to the bookie.
    pub(super) fn handle_ledger_check(&mut self, id: RequestId, response: &MetaResponse) {
        let proof = match response {
            MetaResponse::Value(Some(_)) => LedgerExistence::Exists,
            MetaResponse::Value(None) => LedgerExistence::Gone,
            _ => LedgerExistence::Unknown,
        };
        self.with_bookie(|bookie, fx| bookie.handle_existence(LedgerId(id.seq), proof, fx));
    }
}
