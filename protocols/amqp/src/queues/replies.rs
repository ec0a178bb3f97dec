//! Direct replies on their way to the requesters. They have no queue, so they wait here while a dispatch rate throttles the requester.

use crate::queues::api::{ConsumerHandle, Delivery};
use service::ClientId;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

pub(crate) struct DirectReply {
    pub sender: ClientId,
    pub consumer: ConsumerHandle,
    /// Without a tag yet.
    pub delivery: Delivery,
}

impl DirectReply {
    pub(crate) fn memory_bytes(&self) -> usize {
        size_of::<Self>() + self.delivery.message.size()
    }
}

#[derive(Default)]
pub(crate) struct DirectReplies {
    /// None is empty.
    by_requester: BTreeMap<ClientId, VecDeque<DirectReply>>,
    /// The requesters that have replies, and are not known to be throttled.
    ready: BTreeSet<ClientId>,
    pub bytes: usize,
}

impl DirectReplies {
    pub(crate) fn push(&mut self, requester: ClientId, reply: DirectReply) {
        self.bytes += reply.memory_bytes();
        self.by_requester.entry(requester).or_default().push_back(reply);
        self.ready.insert(requester);
    }

    /// The requester's next reply may no longer have to wait.
    pub(crate) fn unblock(&mut self, requester: ClientId) {
        if self.by_requester.contains_key(&requester) {
            self.ready.insert(requester);
        }
    }

    /// The next reply of any requester. One whose reply `must_wait` is skipped until [`Self::unblock`].
    pub(crate) fn pop(&mut self, must_wait: impl Fn(&DirectReply) -> bool) -> Option<DirectReply> {
        while let Some(requester) = self.ready.pop_first() {
            let Some(replies) = self.by_requester.get_mut(&requester) else { continue };
            let Some(reply) = replies.pop_front_if(|reply| !must_wait(reply)) else { continue };
            if replies.is_empty() {
                self.by_requester.remove(&requester);
            } else {
                self.ready.insert(requester);
            }
            self.bytes -= reply.memory_bytes();
            return Some(reply);
        }
        None
    }

    pub(crate) fn has_work(&self) -> bool {
        !self.ready.is_empty()
    }
}
