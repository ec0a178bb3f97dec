//! Several shards of one service. Each has a copy of the topics, which gets the messages of the others before it is used.

use super::TestHost;
use crate::Shard;

impl TestHost {
    /// Restarts the shards with a higher count.
    pub fn set_shards(&mut self, count: u8) {
        for index in 0..count {
            if usize::from(index) > self.peers.len() {
                let mut new = Self::new(self.create, self.env.rng.next_u64());
                new.env.metadata = self.env.metadata.clone();
                new.env.metadata.shard.index = index;
                new.env.topics.run = u64::from(index) << 32;
                self.peers.push(new);
            }
            self.select(index).crash();
            self.env.metadata.shard.count = count;
        }
    }

    /// Makes this the host of another shard.
    pub fn select(&mut self, index: u8) -> &mut Self {
        let mut peers = std::mem::take(&mut self.peers);
        if let Some(peer) = peers.iter_mut().find(|peer| peer.env.metadata.shard.index == index) {
            peer.env.now = self.env.now;
            peer.env.topics.copy_from(&self.env.topics);
            std::mem::swap(self, peer);
        }
        self.peers = peers;
        self
    }

    pub fn select_client(&mut self, client_id: &str) -> &mut Self {
        self.select(Shard::of_client(client_id, self.env.metadata.shard.count).index)
    }

    pub(super) fn step_peers(&mut self) -> bool {
        let mut is_busy = false;
        for peer in self.peers.iter_mut().filter(|peer| !peer.is_paused) {
            peer.env.now = self.env.now;
            peer.env.topics.copy_from(&self.env.topics);
            is_busy |= peer.step_alone();
            self.env.topics.copy_from(&peer.env.topics);
        }
        is_busy
    }
}
