//! The share sessions of a node's Kafka connections, so that an acknowledgement on one connection reaches the session of another.

use bytes::Bytes;
use kafka::{ForwardedAck, ShareSessionKey};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{mpsc, oneshot};

/// A member has one request in flight.
const QUEUE_MAX: usize = 2;

type Forwarded = (Box<ForwardedAck>, oneshot::Sender<Bytes>);

#[derive(Clone, Debug, Default)]
pub(super) struct ShareSessions(Arc<Mutex<BTreeMap<ShareSessionKey, mpsc::Sender<Forwarded>>>>);

impl ShareSessions {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<ShareSessionKey, mpsc::Sender<Forwarded>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One connection's access to [`ShareSessions`].
pub(super) struct ShareEndpoint {
    sessions: ShareSessions,
    own: Option<(ShareSessionKey, mpsc::Receiver<Forwarded>)>,
    /// For the forwarded request that this connection is handling.
    reply: Option<oneshot::Sender<Bytes>>,
}

impl ShareEndpoint {
    pub(super) fn new(sessions: ShareSessions) -> Self {
        Self { sessions, own: None, reply: None }
    }

    /// Replaces this connection's session, and any other with that key.
    pub(super) fn register(&mut self, key: ShareSessionKey) {
        self.unregister();
        let (sender, receiver) = mpsc::channel(QUEUE_MAX);
        self.sessions.lock().insert(key.clone(), sender);
        self.own = Some((key, receiver));
    }

    fn unregister(&mut self) {
        let Some((key, receiver)) = self.own.take() else { return };
        drop(receiver);
        let mut sessions = self.sessions.lock();
        if sessions.get(&key).is_some_and(mpsc::Sender::is_closed) {
            sessions.remove(&key);
        }
    }

    /// The result fails if no connection responds.
    pub(super) fn forward(&self, request: Box<ForwardedAck>) -> oneshot::Receiver<Bytes> {
        let (reply, response) = oneshot::channel();
        if let Some(session) = self.sessions.lock().get(&request.session) {
            let _ = session.try_send((request, reply));
        }
        response
    }

    /// The next request for this connection; `None` while it has no session or owes a response. Cancel-safe.
    pub(super) async fn next(&mut self) -> Option<Box<ForwardedAck>> {
        let (request, reply) = self.own.as_mut().filter(|_| self.reply.is_none())?.1.recv().await?;
        self.reply = Some(reply);
        Some(request)
    }

    pub(super) fn owes_response(&self) -> bool {
        self.reply.is_some()
    }

    pub(super) fn respond(&mut self, response: Option<Bytes>) {
        if let Some((reply, response)) = self.reply.take().zip(response) {
            let _ = reply.send(response);
        }
    }
}

impl Drop for ShareEndpoint {
    fn drop(&mut self) {
        self.unregister();
    }
}
