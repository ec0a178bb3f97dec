//! Connections that wait for the next request. There are never more than requests were under way at once.

use crate::access::Wire;
use crate::clock;
use crate::stream::Stream;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Well below the time after which servers and proxies close a silent connection.
const IDLE_MAX: Duration = Duration::from_secs(2);

#[derive(Debug)]
struct Idle {
    wire: Wire,
    server: String,
    since: Instant,
    stream: Stream,
}

/// Clones share the connections.
#[derive(Clone, Debug, Default)]
pub(super) struct Kept(Arc<Mutex<Vec<Idle>>>);

impl Kept {
    pub(super) fn take(&self, wire: Wire, server: &str) -> Option<Stream> {
        let (mut all, now) = (self.0.lock().unwrap_or_else(PoisonError::into_inner), clock::now());
        all.retain(|idle| now - idle.since < IDLE_MAX);
        let at = all.iter().rposition(|idle| idle.wire == wire && idle.server == server)?;
        Some(all.swap_remove(at).stream)
    }

    pub(super) fn put(&self, wire: Wire, server: &str, stream: Stream) {
        let idle = Idle { wire, server: server.to_owned(), since: clock::now(), stream };
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(idle);
    }
}
