//! Where the reads and the writes of metadata of several tenants' topics take turns.

use super::{Node, Output};
use crate::gate::{Gate, Ticket};
use base::{Mono, NodeId, Now, RequestId, earliest};
use meta_api::MetaRequest;
use std::time::Duration;
use wire::bookie::BookieRequest;

/// Bytes that are being read: a little more than one catch-up asks for.
const READ_WINDOW_BYTES: u64 = 4 << 20;
/// A read costs a disk at least as much as so many bytes.
const READ_BYTES_MIN: u32 = 64 << 10;
/// With half as much on top, less than a reader waits before it asks another copy as well.
const READ_PATIENCE: Duration = Duration::from_millis(30);
const WRITES_MAX: u64 = 256;
const WRITE_PATIENCE: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Gates {
    pub(super) reads: Gate<(NodeId, BookieRequest)>,
    pub(super) writes: Gate<(RequestId, MetaRequest)>,
}

impl Gates {
    pub(super) fn new() -> Self {
        let reads = Gate::new(READ_WINDOW_BYTES, READ_BYTES_MIN, READ_PATIENCE);
        Self { reads, writes: Gate::new(WRITES_MAX, 1, WRITE_PATIENCE) }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.reads.next_deadline(), self.writes.next_deadline())
    }
}

impl Node {
    /// A recovery never waits: it fences.
    pub(super) fn ask_bookie_in_turn(&mut self, now: Now, to: NodeId, request: BookieRequest, out: &mut Vec<Output>) {
        if let BookieRequest::Read { id, bytes_max, fence: false, .. } = request
            && let Some(share) = self.broker.share_of_request(now.mono, id.owner)
        {
            let cost = bytes_max.max(READ_BYTES_MIN).into();
            let ticket = Ticket { id, cost, since: now.mono, request: (to, request) };
            if let Some((to, request)) = self.gates.reads.enter(share, ticket) {
                self.ask_bookie(now, to, request, out);
            }
        } else {
            self.ask_bookie(now, to, request, out);
        }
    }

    pub(super) fn ask_meta_in_turn(&mut self, now: Now, id: RequestId, request: MetaRequest, out: &mut Vec<Output>) {
        let going = match self.broker.share_of_request(now.mono, id.owner).filter(|_| request.is_write()) {
            Some(share) => {
                self.gates.writes.enter(share, Ticket { id, cost: 1, since: now.mono, request: (id, request) })
            }
            None => Some((id, request)),
        };
        out.extend(going.map(|(id, request)| Output::Meta { id, request }));
    }

    /// Sends what answers have made room for; true if that may have caused more steps.
    pub(super) fn open_gates(&mut self, now: Now, out: &mut Vec<Output>) -> bool {
        while let Some((id, request)) = self.gates.writes.next(now.mono) {
            out.push(Output::Meta { id, request });
        }
        let Some((to, request)) = self.gates.reads.next(now.mono) else { return false };
        self.ask_bookie(now, to, request, out);
        true
    }

    pub(super) fn on_gates_deadline(&mut self, now: Now, out: &mut Vec<Output>) {
        out.extend(
            self.gates.writes.on_deadline(now.mono).into_iter().map(|(id, request)| Output::Meta { id, request }),
        );
        for (to, request) in self.gates.reads.on_deadline(now.mono) {
            self.ask_bookie(now, to, request, out);
        }
    }
}
