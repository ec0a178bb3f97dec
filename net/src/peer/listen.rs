//! The accept loop, with a limit on pending handshakes.

use crate::peer::inbound;
use crate::peer::shared::Shared;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::task::{JoinError, JoinSet};

/// Backoff after an accept error, such as running out of file descriptors.
const EXHAUSTED_PAUSE: Duration = Duration::from_millis(50);

/// Accepts until dropped, which also closes every connection.
pub(crate) async fn run(shared: Arc<Shared>, listener: TcpListener) {
    let handshakes = Arc::new(Semaphore::new(shared.limits.handshakes_max));
    let mut connections = JoinSet::new();
    let mut exhausted = false;
    loop {
        tokio::select! {
            Some(ended) = connections.join_next() => {
                // Tasks are cancelled when the runtime shuts down.
                if let Some(error) = ended.err().filter(JoinError::is_panic) {
                    tracing::error!(%error, "peer: a connection's task failed");
                }
            }
            accepted = listener.accept() => match accepted {
                Ok((tcp, from)) => {
                    exhausted = false;
                    match Arc::clone(&handshakes).try_acquire_owned() {
                        Ok(permit) => drop(connections.spawn(inbound::serve(Arc::clone(&shared), tcp, from, permit))),
                        Err(_) => shared.log_rejection(from, "too many pending handshakes"),
                    }
                }
                Err(error) => {
                    if !std::mem::replace(&mut exhausted, true) {
                        tracing::warn!(%error, "peer: cannot accept connections; retrying");
                    }
                    tokio::time::sleep(EXHAUSTED_PAUSE).await;
                }
            },
        }
    }
}
