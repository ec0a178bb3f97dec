//! The components of a namespace's service, on which the procedures work.

use crate::barrier::Barrier;
use crate::checkpoints::Checkpoints;
use crate::congestion::Congestion;
use crate::connections::{After, Connections};
use crate::groups::Groups;
use crate::loans::{Borrower, LENDER, Lender};
use crate::log::Log;
use crate::page_reads::PageReads;
use crate::peers::Peers;
use crate::peers::messages::{Figures, Notice};
use crate::presences::Presences;
use crate::queues::Queues;
use crate::receipts::Receipts;
use crate::retained::Retained;
use crate::sessions::{Session, Sessions};
use crate::subscriptions::Subscriptions;
use crate::system::{self, System};
use crate::wills::Wills;
use serde_json::Value;
use service::{Env, Growth};

/// Roughly the memory of a shared group, and what a queued message takes beyond its size in a queue.
const GROUP_BYTES: usize = 512;
const ENTRY_BYTES: usize = 128;

/// Totals since the service started.
#[derive(Default)]
pub(crate) struct Counters {
    pub(crate) published: u64,
    pub(crate) rejected: u64,
    pub(crate) delivered: u64,
    /// Of payloads.
    pub(crate) published_bytes: u64,
    pub(crate) delivered_bytes: u64,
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
    /// Offline queues are paged out beyond this. `None` while no page may be written.
    pub(crate) pageable_bytes_max: Option<usize>,
    pub(crate) page_reads: PageReads,
    pub(crate) retained: Retained,
    pub(crate) wills: Wills,
    pub(crate) presences: Presences,
    pub(crate) receipts: Receipts,
    pub(crate) log: Log,
    pub(crate) barrier: Barrier,
    pub(crate) checkpoints: Checkpoints,
    pub(crate) congestion: Congestion,
    pub(crate) counters: Counters,
    pub(crate) system: System,
    pub(crate) peers: Peers,
    pub(crate) lender: Lender,
    pub(crate) borrower: Borrower,
    /// Reused for the header of each outgoing message.
    pub(crate) header: Vec<u8>,
}

impl Namespace {
    pub(crate) fn start(&mut self, env: &dyn Env) {
        self.peers = Peers::new(env.metadata().shard);
        self.groups = Groups::new(!self.is_lender());
        self.system.started_at = env.now().mono;
    }

    /// Whether this shard has the queues of the shared groups.
    pub(crate) fn is_lender(&self) -> bool {
        self.peers.shard.index == LENDER
    }

    pub(crate) fn lacks_queue_memory(&self, env: &dyn Env) -> bool {
        self.queues.holders.has_backlog() && env.check_growth(Growth::Traffic).is_err()
    }

    pub(crate) fn has_system_subscriber(&self) -> bool {
        self.subscriptions.trie.has_first_level(system::FIRST_LEVEL)
    }

    /// Publishes a client event in every shard.
    pub(crate) fn announce(&mut self, id: u64, kind: &str, fields: impl FnOnce() -> Value, env: &mut dyn Env) {
        let has_subscriber = self.has_system_subscriber();
        let Some(session) = self.sessions.get(id).filter(|_| has_subscriber || !self.peers.shard.is_alone()) else {
            return;
        };
        let event = system::client_event(&session.record, kind, fields(), env);
        if has_subscriber {
            self.system.push(event.clone());
        }
        self.peers.broadcast(Notice::ClientEvent(event), env);
    }

    pub(crate) fn figures(&self) -> Figures {
        Figures {
            connections: (self.connections.len() - self.connections.waiting.len()) as u64,
            sessions: self.sessions.len() as u64,
            subscriptions: self.subscriptions.len() as u64,
            queued: self.queued() as u64,
            retained: self.retained.count as u64,
            received: self.counters.published,
            received_bytes: self.counters.published_bytes,
            sent: self.counters.delivered,
            sent_bytes: self.counters.delivered_bytes,
            dropped: self.queues.dropped,
        }
    }

    /// The messages that are queued or in flight. A lent one counts in the lender.
    pub(crate) fn queued(&self) -> usize {
        self.queues.len() + self.queues.pages.entries - self.queues.watched.len()
    }

    /// Whether a session's messages in flight are in a page, so that it must get no other message yet.
    pub(crate) fn has_paged_window(&self, session: u64) -> bool {
        !self.queues.pages.is_empty() && self.queues.queue(session).is_some_and(|queue| queue.paged.window.is_some())
    }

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
            self.groups.mark_changed(*holder, id);
        }
    }

    /// Without the rows, which hold the wills and the retained messages.
    pub(crate) fn memory_bytes(&self) -> usize {
        let sessions = self.sessions.bytes() + self.subscriptions.bytes() + self.groups.len() * GROUP_BYTES;
        let queues =
            self.queues.holders.memory_bytes() + self.queues.len() * ENTRY_BYTES + self.receipts.memory_bytes();
        let queues = queues + self.queues.reserved_bytes;
        let pages = self.queues.pages.memory_bytes() + self.page_reads.bytes();
        let buffers = self.connections.buffer_bytes() + self.log.inbox_bytes + self.system.queue_bytes;
        let shards = self.peers.memory_bytes() + self.lender.memory_bytes() + self.borrower.memory_bytes();
        let wills = self.wills.memory_bytes() + self.presences.bytes;
        sessions + queues + pages + self.retained.memory_bytes() + wills + buffers + shards
    }

    pub(crate) fn session_bytes(&self) -> usize {
        self.sessions.bytes() + self.wills.bytes
    }
}
