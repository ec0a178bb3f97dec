//! Fair scheduling of bookie reads and metadata writes across tenants.

use super::{Node, Output};
use crate::fair_limiter::{FairLimiter, Ticket};
use api::io::ConnId;
use base::{NodeId, Now, RequestId};
use context::scheduling::Share;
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
        Self {
            reads: FairLimiter::new(READ_WINDOW_BYTES, READ_BYTES_MIN, READ_WAIT_MAX),
            writes: FairLimiter::new(WRITES_MAX, 1, WRITE_WAIT_MAX),
        }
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
            self.limit_read(now, share, bytes_max, to, request, out);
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
        if let BookieRequest::Read { bytes_max, .. } = request
            && !to.is_journal()
            && self.broker.is_shared(now.mono)
        {
            let share = self.broker.share_of_connection(conn);
            self.limit_read(now, share, bytes_max, to, request, out);
        } else {
            self.send_to_bookie(now, to, request, out);
        }
    }

    /// Sends a read now, or queues it until its tenant's turn.
    fn limit_read(
        &mut self,
        now: Now,
        share: Share,
        bytes_max: u32,
        to: NodeId,
        read: BookieRequest,
        out: &mut Vec<Output>,
    ) {
        let cost = u64::from(bytes_max.max(READ_BYTES_MIN));
        let ticket = Ticket { id: read.id(), cost, since: now.mono, request: (to, read) };
        if let Some((to, read)) = self.limiters.reads.admit(share, ticket) {
            self.send_to_bookie(now, to, read, out);
        }
    }

    /// Sends a metadata request of the broker, with writes going through the limiter.
    pub(super) fn schedule_meta(&mut self, now: Now, id: RequestId, request: MetaRequest, out: &mut Vec<Output>) {
        if let Some(share) = self.broker.share_of_request(now.mono, id.owner)
            && request.is_write()
        {
            let ticket = Ticket { id, cost: 1, since: now.mono, request: (id, request) };
            if let Some((id, request)) = self.limiters.writes.admit(share, ticket) {
                out.push(Output::Meta { id, request });
            }
        } else {
            out.push(Output::Meta { id, request });
        }
    }

    /// Sends the queued writes that fit the window.
    pub(super) fn send_admitted_writes(&mut self, now: Now, out: &mut Vec<Output>) {
        while let Some((id, request)) = self.limiters.writes.next(now.mono) {
            out.push(Output::Meta { id, request });
        }
    }

    pub(super) fn send_overdue_writes(&mut self, now: Now, out: &mut Vec<Output>) {
        for (id, request) in self.limiters.writes.on_deadline(now.mono) {
            out.push(Output::Meta { id, request });
        }
    }

    pub(super) fn send_overdue_reads(&mut self, now: Now, out: &mut Vec<Output>) {
        for (to, request) in self.limiters.reads.on_deadline(now.mono) {
            self.send_to_bookie(now, to, request, out);
        }
    }
}
