//! Messages between the shards of one node, and their common shutdown.
//!
//! A sender appends a batch to the receiver's mailbox, and queues one [`ShardInput::Mailbox`] in its input channel. The receiver
//! takes one batch for each. The senders' windows bound the mailboxes.
//!
//! **Invariants**
//! - I1  a sender never waits, so two shards with full channels cannot deadlock. Messages arrive in order, and none is lost.
//! - I2  a message arrives after the inputs that were queued before it was sent, such as the metadata change that it refers to.
//! - I3  no shard exits before all have closed their topics, which needs shard 0's bookie.

use crate::node_handle::ShardInput;
use crate::shard_set::ShardSet;
use crate::task;
use node::Input;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::runtime::Handle;

type Mailbox = VecDeque<Vec<Input>>;

/// One shard's connection to the others.
pub(crate) struct Siblings {
    index: usize,
    shards: ShardSet,
    mailboxes: Arc<[Mutex<Mailbox>]>,
    /// The current batch, by receiver.
    unsent: Vec<Vec<Input>>,
    /// Shards that have not finished their shutdown.
    running: Arc<AtomicUsize>,
    has_finished: bool,
    is_active: bool,
}

impl Siblings {
    /// Returns one for each shard.
    pub(crate) fn connect(shards: &ShardSet) -> Vec<Self> {
        let count = shards.all().len();
        let mailboxes: Arc<[_]> = (0..count).map(|_| Mutex::default()).collect();
        let running = Arc::new(AtomicUsize::new(count));
        let of_shard = |index| Self {
            index,
            shards: shards.clone(),
            mailboxes: Arc::clone(&mailboxes),
            unsent: (0..count).map(|_| Vec::new()).collect(),
            running: Arc::clone(&running),
            has_finished: false,
            is_active: false,
        };
        (0..count).map(of_shard).collect()
    }

    /// Drops a message for a shard that only an earlier start had.
    pub(super) fn queue(&mut self, to: usize, input: Input) {
        if let Some(batch) = self.unsent.get_mut(to) {
            batch.push(input);
        }
    }

    pub(super) fn flush(&mut self) {
        for to in 0..self.unsent.len() {
            if !self.unsent[to].is_empty() {
                let batch = std::mem::take(&mut self.unsent[to]);
                self.mailbox(to).push_back(batch);
                self.notify(to); // I2
            }
        }
    }

    /// The batch that a [`ShardInput::Mailbox`] announces.
    pub(super) fn receive(&self) -> Vec<Input> {
        self.mailbox(self.index).pop_front().unwrap_or_default()
    }

    pub(super) fn set_active(&mut self, is_active: bool) {
        if self.is_active != is_active {
            self.is_active = is_active;
            self.shards.set_active(self.index, is_active);
        }
    }

    /// Called during a shutdown. A shard counts as finished from the first time that it is idle.
    pub(super) fn set_idle(&mut self, is_idle: bool) {
        if !is_idle || self.has_finished {
            return;
        }
        self.has_finished = true;
        let was_last = self.running.fetch_sub(1, Ordering::SeqCst) == 1;
        if was_last {
            // The others may be waiting for an input.
            for shard in 0..self.unsent.len() {
                self.notify(shard);
            }
        }
    }

    /// Whether every shard has finished its shutdown (I3).
    pub(super) fn may_exit(&self) -> bool {
        self.running.load(Ordering::SeqCst) == 0
    }

    fn notify(&self, to: usize) {
        let shard = &self.shards.all()[to];
        if !shard.try_send(ShardInput::Mailbox) {
            let shard = shard.clone();
            // I1. An error means that the process is exiting.
            task::spawn_unnamed(&Handle::current(), async move { _ = shard.send(ShardInput::Mailbox).await });
        }
    }

    fn mailbox(&self, shard: usize) -> MutexGuard<'_, Mailbox> {
        self.mailboxes[shard].lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::NodeId;

    #[tokio::test]
    async fn messages_for_a_full_channel_arrive_in_order_after_its_inputs() {
        let (shards, mut inputs) = ShardSet::channels(2);
        let mut siblings = Siblings::connect(&shards);
        while shards.first().try_send(ShardInput::Shutdown) {}
        for number in 0..100 {
            siblings[1].queue(0, Input::PeerActivity { node: NodeId(number) });
            siblings[1].flush();
        }
        for _ in 0..inputs[0].max_capacity() {
            assert!(matches!(inputs[0].recv().await, Some(ShardInput::Shutdown)), "Siblings I2");
        }
        for number in 0..100 {
            assert!(matches!(inputs[0].recv().await, Some(ShardInput::Mailbox)));
            let batch = siblings[0].receive();
            assert!(matches!(batch[..], [Input::PeerActivity { node }] if node.0 == number), "Siblings I1");
        }
    }

    #[test]
    fn the_last_shard_to_finish_wakes_the_others() {
        let (shards, inputs) = ShardSet::channels(2);
        let mut siblings = Siblings::connect(&shards);
        for (shard, is_idle) in [(0, true), (0, true), (1, false)] {
            siblings[shard].set_idle(is_idle);
            assert!(!siblings[shard].may_exit(), "Siblings I3");
        }
        siblings[1].set_idle(true);
        assert!(siblings[1].may_exit() && siblings[0].may_exit());
        assert_eq!(inputs[0].len(), 1);
    }
}
