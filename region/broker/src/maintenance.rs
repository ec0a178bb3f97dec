//! What policies ask of a broker while no client does.
//!
//! **What**  `refresh` brings changed policies to loaded topics, `rounds` loads the topics whose policies work with time, and `idle`
//! deletes the subscriptions and topics that nobody uses. None of them has a deadline unless a policy asks.
//!
//! **Tests**  `tests/`: whole brokers; `tests/effects.rs` shows what each policy does.

pub(crate) mod idle;
mod inactive;
pub(crate) mod loader;
pub(crate) mod refresh;
#[cfg(test)]
mod tests;

use crate::broker::Broker;
use base::{Mono, Now, earliest};

impl Broker {
    pub(crate) fn maintenance_deadline(&self) -> Option<Mono> {
        let changes = earliest(self.refresh.next_deadline(), self.keys_deadline());
        earliest(changes, earliest(self.rounds.next_deadline(), self.topics.idle.next_deadline()))
    }

    pub(crate) fn on_maintenance_deadline(&mut self, now: Now) {
        self.refresh_step(now);
        self.on_keys_deadline(now);
        self.on_loader_deadline(now);
        self.on_idle_deadline(now);
    }
}
