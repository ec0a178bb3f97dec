//! Whether a connection still lives, found out when somebody else wants a place that it holds.
//!
//! **What**  A client whose network broke comes back long before its old connection counts as dead by silence. So the old one is
//! pinged at once. Whatever comes from it proves that it lives; silence ends it, and the topics get their places back without
//! waiting for the socket to close.
//!
//! **Invariants**
//! - I1  a connection that was asked is decided about within [`LIVENESS_TIMEOUT`].
//! - I2  silence proves nothing while we do not read the socket, or while the ping may still wait behind a window full of messages:
//!   such a connection counts as alive. If it is dead, the keep-alive ends it.
//! - I3  a topic that asked hears of the end, whether the connection had anything left there or not.
//!
//! **Not here**  Who waits for the place (`topic::contest`), pings of idle connections (`session::connect`).

use crate::broker::Broker;
use crate::event::ClientEvent;
use crate::io::ConnId;
use crate::session::Phase;
use crate::timers::Timers;
use base::{Mono, Now, OwnerId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Pulsar's `connectionLivenessCheckTimeoutMillis`.
pub(crate) const LIVENESS_TIMEOUT: Duration = Duration::from_secs(5);

/// Connections that have been asked and not been heard since.
#[derive(Debug, Default)]
pub(crate) struct Liveness {
    /// The topics that want to know.
    waiters: BTreeMap<ConnId, BTreeSet<OwnerId>>,
    deadlines: Timers<ConnId>,
}

impl Liveness {
    /// When the next silence has lasted long enough.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.deadlines.next()
    }

    /// The connection is decided about; returns the topics that asked.
    fn take(&mut self, conn: ConnId) -> Option<BTreeSet<OwnerId>> {
        let waiters = self.waiters.remove(&conn)?;
        self.deadlines.set(conn, None);
        Some(waiters)
    }
}

impl Broker {
    /// A newcomer wants a place that this connection holds on the topic.
    pub(crate) fn check_liveness(&mut self, now: Now, conn: ConnId, slot: OwnerId) {
        if self.has_ended(conn) {
            self.release_handles(now, conn);
            self.with_topic(slot, now, |topic, env| topic.handle_conn_ended(conn, env)); // I3
            self.with_non_persistent(slot, now, |topic, env| topic.handle_conn_ended(conn, env));
            return;
        }
        let Liveness { waiters, deadlines } = &mut self.sessions.liveness;
        let waiters = waiters.entry(conn).or_insert_with(|| {
            self.out.emit(conn, ClientEvent::Ping);
            deadlines.set(conn, Some(now.mono + LIVENESS_TIMEOUT));
            BTreeSet::new()
        });
        waiters.insert(slot);
    }

    /// Something came from the connection.
    pub(crate) fn record_alive(&mut self, now: Now, conn: ConnId) {
        let Some(waiters) = self.sessions.liveness.take(conn) else { return };
        for slot in waiters {
            self.with_topic(slot, now, |topic, env| topic.handle_conn_alive(conn, env));
            self.with_non_persistent(slot, now, |topic, env| topic.handle_conn_alive(conn, env));
        }
    }

    /// The connection has ended and left its topics (I3).
    pub(crate) fn record_ended(&mut self, now: Now, conn: ConnId) {
        let Some(waiters) = self.sessions.liveness.take(conn) else { return };
        for slot in waiters {
            self.with_topic(slot, now, |topic, env| topic.handle_conn_ended(conn, env));
            self.with_non_persistent(slot, now, |topic, env| topic.handle_conn_ended(conn, env));
        }
    }

    fn has_ended(&self, conn: ConnId) -> bool {
        self.sessions.get(&conn).is_none_or(|session| matches!(session.phase, Phase::Closing))
    }

    /// Ends the connections that were silent for too long (I1).
    pub(crate) fn close_unresponsive(&mut self, now: Now) {
        for conn in self.sessions.liveness.deadlines.due(now.mono).collect::<Vec<_>>() {
            if !self.has_ended(conn) && (self.ingress.is_paused(conn) || !self.out.writable(conn)) {
                self.record_alive(now, conn); // I2
                continue;
            }
            self.end_connection(conn, "no answer to a ping while another client waits for its place");
            self.release_handles(now, conn);
            self.record_ended(now, conn);
        }
    }

    /// Takes the producers and consumers of a connection that has ended from their topics, and keeps those from joining that still
    /// wait for the metadata.
    fn release_handles(&mut self, now: Now, conn: ConnId) {
        self.cancel_pending(|handle| handle.conn() == conn);
        if let Some(session) = self.sessions.get_mut(&conn) {
            let (producers, consumers) =
                (std::mem::take(&mut session.producers), std::mem::take(&mut session.consumers));
            self.close_handles(now, conn, producers, consumers);
        }
    }
}

#[cfg(test)]
mod tests;
