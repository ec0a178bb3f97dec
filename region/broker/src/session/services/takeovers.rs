//! Lets a connection that takes over another use that one's place in the tenant's quota of connections.
//!
//! **Invariants**
//! - I1  a counted connection has at most one uncounted successor, which is counted in its place when it closes.

use api::io::ConnId;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Longer client ids are not kept, so their takeover needs a free connection.
const CLIENT_ID_BYTES_MAX: usize = 256;

/// A host, a role and a client id.
pub(super) type SessionKey = Arc<str>;

pub(super) fn session_key(host: ConnId, role: &str, client_id: &str) -> Option<SessionKey> {
    (client_id.len() <= CLIENT_ID_BYTES_MAX).then(|| format!("{:x} {role:?} {client_id}", host.0).into())
}

#[derive(Default)]
pub(super) struct Takeovers {
    /// The newest counted connection of each session, and its successor.
    by_session: BTreeMap<SessionKey, (ConnId, Option<ConnId>)>,
}

impl Takeovers {
    pub(super) fn add_counted(&mut self, key: &SessionKey, conn: ConnId) {
        if let (counted, None) = self.by_session.entry(Arc::clone(key)).or_insert((conn, None)) {
            *counted = conn;
        }
    }

    /// False if there is no connection to take over.
    pub(super) fn add_successor(&mut self, key: &SessionKey, conn: ConnId) -> bool {
        self.by_session.get_mut(key).is_some_and(|(_, successor)| *successor.get_or_insert(conn) == conn) // I1
    }

    /// Returns the connection that is now counted in place of this one.
    pub(super) fn remove(&mut self, key: &SessionKey, conn: ConnId) -> Option<ConnId> {
        let (counted, successor) = self.by_session.get_mut(key)?;
        if *counted != conn {
            successor.take_if(|own| *own == conn);
            return None;
        }
        let successor = successor.take();
        match successor {
            Some(successor) => *counted = successor,
            None => _ = self.by_session.remove(key),
        }
        successor
    }
}
