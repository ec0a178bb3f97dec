//! Policy-driven background maintenance.
//!
//! `refresh` applies changed policies to loaded topics, `loader` loads topics with time-based policies, and `idle` deletes
//! inactive subscriptions and topics. None of them sets a deadline unless a policy requires it.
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
        let changes = earliest(self.topics.refresh.next_deadline(), self.keys_deadline());
        earliest(changes, earliest(self.loader.next_deadline(), self.topics.idle.next_deadline()))
    }

    pub(crate) fn on_maintenance_deadline(&mut self, now: Now) {
        self.refresh_step(now);
        self.on_keys_deadline(now);
        self.on_loader_deadline(now);
        self.on_idle_deadline(now);
    }
}
