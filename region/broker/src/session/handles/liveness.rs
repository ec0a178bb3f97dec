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
//! **Out of scope**  The waiting client (`topic::call::takeover`), pings of idle connections (`session::authentication`).

use crate::session::env::SessionEnv;
use crate::session::handles::Handles;
use crate::session::table::Phase;
use api::event::ClientEvent;
use api::io::ConnId;
use base::timers::Timers;
use base::{Mono, OwnerId};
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

impl Liveness {
    /// Starts a check because a new client of the topic conflicts with this connection.
    pub(crate) fn check_liveness(
        &mut self,
        conn: ConnId,
        slot: OwnerId,
        handles: &mut Handles,
        env: &mut SessionEnv<'_>,
    ) {
        if Self::has_ended(conn, env) {
            Self::release_handles(conn, handles, env);
            env.router.with_topic(slot, |topic, env| topic.handle_conn_ended(conn, env)); // I3
            return;
        }
        let Self { waiters, deadlines } = self;
        let waiters = waiters.entry(conn).or_insert_with(|| {
            env.router.out.emit(conn, ClientEvent::Ping);
            deadlines.set(conn, Some(env.now.mono + LIVENESS_TIMEOUT));
            BTreeSet::new()
        });
        waiters.insert(slot);
    }

    /// Records input from the connection.
    pub(crate) fn record_alive(&mut self, conn: ConnId, env: &mut SessionEnv<'_>) {
        let Some(waiters) = self.take(conn) else { return };
        for slot in waiters {
            env.router.with_topic(slot, |topic, env| topic.handle_conn_alive(conn, env));
        }
    }

    /// Notifies the waiting topics that the connection has closed and left them (I3).
    pub(crate) fn record_ended(&mut self, conn: ConnId, env: &mut SessionEnv<'_>) {
        let Some(waiters) = self.take(conn) else { return };
        for slot in waiters {
            env.router.with_topic(slot, |topic, env| topic.handle_conn_ended(conn, env));
        }
    }

    fn has_ended(conn: ConnId, env: &SessionEnv<'_>) -> bool {
        env.sessions.get(&conn).is_none_or(|session| matches!(session.phase, Phase::Closing))
    }

    /// Closes the connections whose check timed out (I1).
    pub(crate) fn close_unresponsive(&mut self, handles: &mut Handles, env: &mut SessionEnv<'_>) {
        for conn in self.deadlines.due(env.now.mono).collect::<Vec<_>>() {
            if !Self::has_ended(conn, env) && (env.router.ingress.is_paused(conn) || !env.router.out.writable(conn)) {
                self.record_alive(conn, env); // I2
                continue;
            }
            env.end_connection(conn, "no answer to a ping while another client waits to replace it");
            Self::release_handles(conn, handles, env);
            self.record_ended(conn, env);
        }
    }

    /// Removes a closed connection's producers and consumers from their topics, and cancels those still waiting for metadata.
    fn release_handles(conn: ConnId, handles: &mut Handles, env: &mut SessionEnv<'_>) {
        env.cancel_pending(|handle| handle.conn() == conn);
        if env.sessions.has(&conn) {
            handles.close_all_of(conn, env);
        }
    }
}

#[cfg(test)]
mod tests;
