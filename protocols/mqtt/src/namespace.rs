//! The components of a namespace's service, on which the procedures work.

use crate::barrier::Barrier;
use crate::checkpoints::Checkpoints;
use crate::congestion::Congestion;
use crate::connections::{After, Connections};
use crate::groups::Groups;
use crate::log::Log;
use crate::queues::Queues;
use crate::receipts::Receipts;
use crate::retained::Retained;
use crate::sessions::{Session, Sessions};
use crate::subscriptions::Subscriptions;
use crate::wills::Wills;

/// Roughly the memory of a shared group, and what a queued message takes beyond its size in a queue.
const GROUP_BYTES: usize = 512;
const ENTRY_BYTES: usize = 128;

/// Totals since the service started.
#[derive(Default)]
pub(crate) struct Counters {
    pub(crate) published: u64,
    pub(crate) rejected: u64,
    pub(crate) delivered: u64,
    pub(crate) discarded: u64,
    /// The part of them that exceeded a Maximum Packet Size.
    pub(crate) too_large: u64,
    pub(crate) unmatched: u64,
    pub(crate) skipped: u64,
    pub(crate) pauses: u64,
    pub(crate) takeovers: u64,
    pub(crate) connection_errors: u64,
}

#[derive(Default)]
pub(crate) struct Namespace {
    pub(crate) connections: Connections,
    pub(crate) sessions: Sessions,
    pub(crate) subscriptions: Subscriptions,
    pub(crate) groups: Groups,
    pub(crate) queues: Queues,
    pub(crate) retained: Retained,
    pub(crate) wills: Wills,
    pub(crate) receipts: Receipts,
    pub(crate) log: Log,
    pub(crate) barrier: Barrier,
    pub(crate) checkpoints: Checkpoints,
    pub(crate) congestion: Congestion,
    pub(crate) counters: Counters,
    /// Reused for the header of each outgoing message.
    pub(crate) header: Vec<u8>,
}

impl Namespace {
    pub(crate) fn is_persistent(&self, session: u64) -> bool {
        self.sessions.get(session).is_some_and(Session::is_persistent)
    }

    /// Makes the changes of a session durable, if it is persistent.
    pub(crate) fn commit(&mut self, session: u64) -> After {
        if self.is_persistent(session) { After::Checkpoint(self.checkpoints.request()) } else { After::Nothing }
    }

    /// Moves the queues of a session and its groups to the limit for connected or for offline subscribers. Called when
    /// [`Session::counts_as_connected`] changes.
    pub(crate) fn count_subscriber(&mut self, id: u64, is_connected: bool) {
        let Some(session) = self.sessions.get(id) else { return };
        for holder in session.shared.keys().chain([&id]) {
            self.queues.holders.count_subscriber(*holder, is_connected);
        }
    }

    /// Without the rows, which hold the wills and the retained messages.
    pub(crate) fn memory_bytes(&self) -> usize {
        let sessions = self.sessions.bytes() + self.subscriptions.bytes() + self.groups.len() * GROUP_BYTES;
        let queues = self.queues.holders.bytes() + self.queues.len() * ENTRY_BYTES + self.receipts.memory_bytes();
        sessions + queues + self.retained.memory_bytes() + self.connections.buffer_bytes() + self.log.inbox_bytes
    }

    pub(crate) fn session_bytes(&self) -> usize {
        self.sessions.bytes() + self.wills.bytes
    }
}
