//! The share sessions of a shard's Kafka connections, so that an acknowledgement on one connection reaches the session of another.

use crate::tasks::inbox::{Inbox, InboxItem, ShareAckReply};
use bytes::Bytes;
use kafka::{ForwardedAck, ShareSessionKey};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A member has one request in flight.
const QUEUE_MAX: usize = 2;

/// The inbox of the connection that has each session. Each shard is a Kafka broker, with share sessions of its own.
#[derive(Clone, Debug, Default)]
pub struct ShareSessions(Arc<Mutex<BTreeMap<ShareSessionKey, Arc<Inbox>>>>);

impl ShareSessions {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<ShareSessionKey, Arc<Inbox>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One connection's access to [`ShareSessions`].
pub(super) struct ShareEndpoint {
    sessions: ShareSessions,
    inbox: Arc<Inbox>,
    own: Option<ShareSessionKey>,
    queue: VecDeque<(Box<ForwardedAck>, ShareAckReply)>,
    /// For the forwarded request that this connection is handling.
    reply: Option<ShareAckReply>,
}

impl ShareEndpoint {
    pub(super) fn new(sessions: ShareSessions, inbox: Arc<Inbox>) -> Self {
        Self { sessions, inbox, own: None, queue: VecDeque::new(), reply: None }
    }

    /// Replaces this connection's session, and any other with that key.
    pub(super) fn register(&mut self, key: ShareSessionKey) {
        self.unregister();
        self.sessions.lock().insert(key.clone(), Arc::clone(&self.inbox));
        self.own = Some(key);
    }

    fn unregister(&mut self) {
        let Some(key) = self.own.take() else { return };
        self.queue.clear();
        let mut sessions = self.sessions.lock();
        if sessions.get(&key).is_some_and(|inbox| Arc::ptr_eq(inbox, &self.inbox)) {
            sessions.remove(&key);
        }
    }

    pub(super) fn forward(&self, id: u64, request: Box<ForwardedAck>) {
        let reply = ShareAckReply::new(&self.inbox, id);
        if let Some(inbox) = self.sessions.lock().get(&request.session) {
            inbox.push(InboxItem::ShareAck(request, reply));
        }
    }

    pub(super) fn receive(&mut self, request: Box<ForwardedAck>, reply: ShareAckReply) {
        if self.own.as_ref() == Some(&request.session) && self.queue.len() < QUEUE_MAX {
            self.queue.push_back((request, reply));
        }
    }

    /// The next request for this connection, unless it owes a response.
    pub(super) fn next_request(&mut self) -> Option<Box<ForwardedAck>> {
        if self.owes_response() {
            return None;
        }
        let (request, reply) = self.queue.pop_front()?;
        self.reply = Some(reply);
        Some(request)
    }

    pub(super) fn owes_response(&self) -> bool {
        self.reply.is_some()
    }

    pub(super) fn respond(&mut self, response: Option<Bytes>) {
        if let Some(reply) = self.reply.take() {
            reply.send(response);
        }
    }
}

impl Drop for ShareEndpoint {
    fn drop(&mut self) {
        self.unregister();
    }
}
