//! Connection liveness checks, run when a new client conflicts with a producer or consumer of the connection.
//!
//! After a network failure a client reconnects long before its old connection times out, so the old one is pinged at once. Any
//! input proves it alive. Otherwise it is closed, and topics release its producers and consumers without waiting for the socket
//! to close.
//!
//! **Invariants**
//! - I1  a check is decided within [`LIVENESS_TIMEOUT`].
//! - I2  silence proves nothing while reads are paused or the ping may be queued behind a full window, so such a connection
//!   counts as alive. If it is dead, the keep-alive closes it.
//! - I3  a topic that requested a check is notified of the close, even if the connection had no handles left there.
//!
//! **Out of scope**  The waiting client (`topic::call::takeover`), pings of idle connections (`session::connect`).

use crate::broker::Broker;
use crate::session::Phase;
use api::event::ClientEvent;
use api::io::ConnId;
use base::timers::Timers;
use base::{Mono, Now, OwnerId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Pulsar's `connectionLivenessCheckTimeoutMillis`.
pub(crate) const LIVENESS_TIMEOUT: Duration = Duration::from_secs(5);

/// Connections that were pinged and have not responded yet.
#[derive(Debug, Default)]
pub(crate) struct Liveness {
    /// The topics waiting for each result.
    waiters: BTreeMap<ConnId, BTreeSet<OwnerId>>,
    deadlines: Timers<ConnId>,
}

impl Liveness {
    /// When the next check times out.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.deadlines.next()
    }

    /// Ends the connection's check; returns the waiting topics.
    fn take(&mut self, conn: ConnId) -> Option<BTreeSet<OwnerId>> {
        let waiters = self.waiters.remove(&conn)?;
        self.deadlines.set(conn, None);
        Some(waiters)
    }
}

impl Broker {
    /// Starts a check because a new client of the topic conflicts with this connection.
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

    /// Records input from the connection.
    pub(crate) fn record_alive(&mut self, now: Now, conn: ConnId) {
        let Some(waiters) = self.sessions.liveness.take(conn) else { return };
        for slot in waiters {
            self.with_topic(slot, now, |topic, env| topic.clients.handle_conn_alive(conn, env));
            self.with_non_persistent(slot, now, |topic, env| topic.handle_conn_alive(conn, env));
        }
    }

    /// Notifies the waiting topics that the connection has closed and left them (I3).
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

    /// Closes the connections whose check timed out (I1).
    pub(crate) fn close_unresponsive(&mut self, now: Now) {
        for conn in self.sessions.liveness.deadlines.due(now.mono).collect::<Vec<_>>() {
            if !self.has_ended(conn) && (self.ingress.is_paused(conn) || !self.out.writable(conn)) {
                self.record_alive(now, conn); // I2
                continue;
            }
            self.end_connection(conn, "no answer to a ping while another client waits to replace it");
            self.release_handles(now, conn);
            self.record_ended(now, conn);
        }
    }

    /// Removes a closed connection's producers and consumers from their topics, and cancels those still waiting for metadata.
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
