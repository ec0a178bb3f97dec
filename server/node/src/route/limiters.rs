//! Fair scheduling of bookie reads and metadata writes across tenants.

use super::{Node, Output};
use crate::fair_limiter::{FairLimiter, Ticket};
use api::io::ConnId;
use base::{Mono, NodeId, Now, RequestId, earliest};
use meta_api::MetaRequest;
use std::time::Duration;
use wire::bookie::BookieRequest;

/// Bytes of reads in flight: a little more than one catch-up read requests.
const READ_WINDOW_BYTES: u64 = 4 << 20;
/// The minimum cost of a read, in bytes.
const READ_BYTES_MIN: u32 = 64 << 10;
/// 1.5 times this is still below the delay before a reader tries another replica as well.
const READ_WAIT_MAX: Duration = Duration::from_millis(30);
const WRITES_MAX: u64 = 256;
const WRITE_WAIT_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Limiters {
    pub(super) reads: FairLimiter<(NodeId, BookieRequest)>,
    pub(super) writes: FairLimiter<(RequestId, MetaRequest)>,
}

impl Limiters {
    pub(super) fn new() -> Self {
        let reads = FairLimiter::new(READ_WINDOW_BYTES, READ_BYTES_MIN, READ_WAIT_MAX);
        Self { reads, writes: FairLimiter::new(WRITES_MAX, 1, WRITE_WAIT_MAX) }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.reads.next_deadline(), self.writes.next_deadline())
    }
}

impl Node {
    /// Sends a bookie request, with reads going through the limiter. Fencing (recovery) reads never wait, and reads of the
    /// object store have limits of their own.
    pub(super) fn schedule_bookie(&mut self, now: Now, to: NodeId, request: BookieRequest, out: &mut Vec<Output>) {
        if let BookieRequest::Read { id, bytes_max, fence: false, .. } = request
            && !to.is_journal()
            && let Some(share) = self.broker.share_of_request(now.mono, id.owner)
        {
            let cost = bytes_max.max(READ_BYTES_MIN).into();
            let ticket = Ticket { id, cost, since: now.mono, request: (to, request) };
            if let Some((to, request)) = self.limiters.reads.admit(share, ticket) {
                self.send_to_bookie(now, to, request, out);
            }
        } else {
            self.send_to_bookie(now, to, request, out);
        }
    }

    /// Sends a read that counts for the tenant of a connection.
    pub(super) fn schedule_client_read(
        &mut self,
        now: Now,
        conn: ConnId,
        to: NodeId,
        request: BookieRequest,
        out: &mut Vec<Output>,
    ) {
        let admitted = match request {
            BookieRequest::Read { id, bytes_max, .. } if !to.is_journal() && self.broker.is_shared(now.mono) => {
                let share = self.broker.share_of_connection(conn);
                let cost = bytes_max.max(READ_BYTES_MIN).into();
                self.limiters.reads.admit(share, Ticket { id, cost, since: now.mono, request: (to, request) })
            }
            _ => Some((to, request)),
        };
        if let Some((to, request)) = admitted {
            self.send_to_bookie(now, to, request, out);
        }
    }

    pub(super) fn schedule_meta(&mut self, now: Now, id: RequestId, request: MetaRequest, out: &mut Vec<Output>) {
        let admitted = match self.broker.share_of_request(now.mono, id.owner).filter(|_| request.is_write()) {
            Some(share) => {
                self.limiters.writes.admit(share, Ticket { id, cost: 1, since: now.mono, request: (id, request) })
            }
            None => Some((id, request)),
        };
        out.extend(admitted.map(|(id, request)| Output::Meta { id, request }));
    }

    /// Sends the requests that now fit the windows; returns true if that may have queued more steps.
    pub(super) fn drain_limiters(&mut self, now: Now, out: &mut Vec<Output>) -> bool {
        while let Some((id, request)) = self.limiters.writes.next(now.mono) {
            out.push(Output::Meta { id, request });
        }
        let Some((to, request)) = self.limiters.reads.next(now.mono) else { return false };
        self.send_to_bookie(now, to, request, out);
        true
    }

    pub(super) fn on_limiters_deadline(&mut self, now: Now, out: &mut Vec<Output>) {
        out.extend(
            self.limiters.writes.on_deadline(now.mono).into_iter().map(|(id, request)| Output::Meta { id, request }),
        );
        for (to, request) in self.limiters.reads.on_deadline(now.mono) {
            self.send_to_bookie(now, to, request, out);
        }
    }
}
