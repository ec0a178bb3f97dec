//! Re-replication of under-replicated ledgers: BookKeeper's auditor and replication workers (ADR 0039).
//!
//! The metadata leader finds the ledgers and assigns them (`leader`). Every node copies those assigned to it (`worker`).
//! [`Auditor`] holds both parts of one node, and routes their responses and messages.
//!
//! **Tests**  `auditor/tests.rs`.

mod assignments;
mod backoff;
mod leader;
mod limbo;
mod options;
mod predecessors;
mod protocol;
mod rate;
mod refill;
mod scan;
mod task;
#[cfg(test)]
mod tests;
mod unchecked;
mod worker;

use crate::View;
use base::{Effects, Mono, NodeId, Now, OwnerId, RequestId, earliest};
use bytes::Bytes;
use leader::Leader;
use meta_api::{MetaRequest, MetaResponse};
pub use options::{AuditStats, AuditorOptions};
use protocol::{Message, Outbox};
use std::time::Duration;
use wire::bookie::{BookieRequest, BookieResponse};
use worker::Worker;

/// Maximum ledgers queued between a scan and their repair.
const LEDGERS_MAX: usize = 10_000;
/// The leader numbers its state machines up to this, and the worker above it.
const MACHINES_MAX: u32 = 0x007f_ffff;
/// Timeout of one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// An effect of the auditor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AuditorEffect {
    Meta {
        id: RequestId,
        request: MetaRequest,
    },
    Bookie {
        to: NodeId,
        request: BookieRequest,
    },
    /// For [`Auditor::handle_peer`] on another node.
    Peer {
        to: NodeId,
        content: Bytes,
    },
    /// An alarm for operators.
    Alarm {
        text: String,
    },
}

/// The auditor state machine of one node.
#[derive(Debug)]
pub struct Auditor {
    leader: Leader,
    worker: Worker,
}

impl Auditor {
    /// `owner` identifies its metadata and bookie requests.
    pub fn new(owner: OwnerId, options: AuditorOptions) -> Self {
        Self { leader: Leader::new(owner, options), worker: Worker::new(owner, options.repair) }
    }

    pub fn set_options(&mut self, options: AuditorOptions) {
        self.leader.options = options;
        self.worker.options = options.repair;
    }

    /// Marks this as the region's only node: it leads from now on and only probes its own bookie.
    pub fn set_single_node(&mut self, now: Now, view: &View) {
        self.leader.set_single_node(now, view);
    }

    /// Whether this node leads the metadata.
    pub fn set_leading(&mut self, now: Now, leading: bool, view: &View) {
        if self.leader.leading != leading {
            self.worker.abandon_jobs();
        }
        self.leader.set_leading(now, leading, view);
    }

    /// Handles a change of the view or a node's load report.
    pub fn handle_view(&mut self, now: Now, view: &View) {
        self.leader.handle_view(now, view);
    }

    /// Handles a metadata response.
    pub fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        response: MetaResponse,
        view: &View,
        fx: &mut Effects<AuditorEffect>,
    ) {
        if self.worker.owns(id) {
            self.worker.handle_response(now.mono, id, |task| task.handle_meta(now, id, scan::outcome(response), fx));
        } else {
            self.leader.handle_meta(now, id, response, view, fx);
        }
    }

    /// Handles a bookie response.
    pub fn handle_bookie(
        &mut self,
        now: Now,
        from: NodeId,
        response: BookieResponse,
        view: &View,
        fx: &mut Effects<AuditorEffect>,
    ) {
        if self.worker.owns(response.id()) {
            self.worker.handle_response(now.mono, response.id(), |task| task.handle_bookie(now, from, response, fx));
        } else {
            self.leader.handle_bookie(now, from, response, view, fx);
        }
    }

    /// Handles another node's [`AuditorEffect::Peer`]. A message that this version cannot read counts as lost.
    pub fn handle_peer(&mut self, now: Now, content: &[u8], view: &View, fx: &mut Effects<AuditorEffect>) {
        if let Ok(message) = serde_json::from_slice(content) {
            self.route(now, vec![(view.me(), message)], view, fx);
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        earliest(self.leader.next_deadline(), self.worker.next_deadline())
    }

    pub fn on_deadline(&mut self, now: Now, view: &View, fx: &mut Effects<AuditorEffect>) {
        let mut out = Outbox::new();
        self.worker.on_deadline(now, &mut out, fx);
        self.leader.on_deadline(now, view, &mut out, fx);
        self.route(now, out, view, fx);
    }

    pub fn stats(&self) -> AuditStats {
        self.worker.stats(self.leader.stats())
    }

    /// Handles the messages for this node, and sends the others.
    fn route(&mut self, now: Now, mut out: Outbox, view: &View, fx: &mut Effects<AuditorEffect>) {
        while !out.is_empty() {
            for (to, message) in std::mem::take(&mut out) {
                match message {
                    _ if to != view.me() => {
                        // Numbers and lists always serialize.
                        let content = serde_json::to_vec(&message).unwrap_or_default().into();
                        fx.push(AuditorEffect::Peer { to, content });
                    }
                    Message::Assign { id, incarnation, job, bytes_per_s } => {
                        // After a restart the bookie may lack more than the job says. The first renewal reports a refusal.
                        if incarnation == view.incarnation() && job.metadata.check().is_ok() {
                            self.worker.start(now, id, *job, bytes_per_s, view, fx);
                        }
                    }
                    Message::Renew { id, bytes_per_s } => {
                        out.push((id.leader, self.worker.renew(now.mono, id, bytes_per_s)))
                    }
                    Message::Running { id } => self.leader.assignments.record_response(now.mono, id),
                    Message::Ended { id, outcome } => {
                        self.leader.end_job(now, id, outcome, fx);
                        self.leader.dispatch(now, view, &mut out);
                    }
                }
            }
        }
    }
}
