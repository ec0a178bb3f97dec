//! Pausing, disconnecting and redirecting a subscription's consumers, for example on a switchover.
//!
//! **Out of scope**  When that happens (`topic`).

use super::Subscription;
use super::consumer::Consumers;
use crate::env::Env;
use api::event::BrokerUrls;
use context::outbox::TopicEvent;
use managed::ManagedLedger;

impl Subscription {
    /// Pauses or resumes delivery.
    pub fn set_paused(&mut self, paused: bool, env: &mut Env<'_>) {
        if std::mem::replace(&mut self.paused, paused) && !paused {
            self.dispatch(env);
        }
    }

    pub fn is_paused(&self) -> bool {
        self.paused
    }

    /// Entries delivered and not yet acknowledged.
    pub fn unacked(&self, ledger: &ManagedLedger) -> u64 {
        self.dispatcher.unacked(self.cursor(), ledger)
    }

    /// Whether everything delivered is durably acknowledged.
    pub fn is_settled(&self, ledger: &ManagedLedger) -> bool {
        self.acks.ops.is_idle() && self.unacked(ledger) == 0
    }

    /// Closes every consumer from the broker's side; the clients reconnect.
    pub fn disconnect_all(&mut self, env: &mut Env<'_>) {
        self.consumers.keys().into_iter().for_each(|key| env.out.close_consumer(key));
        self.consumers = Consumers::default();
        self.release_if_idle();
    }

    /// Closes every consumer and makes its client repeat the lookup, at `urls` if given.
    pub fn redirect_all(&mut self, urls: &BrokerUrls, env: &mut Env<'_>) {
        for key in self.consumers.keys() {
            let consumer_id = key.consumer_id;
            env.out.redirect_consumer(key.conn, consumer_id, urls.clone());
            env.out.notify(TopicEvent::ConsumerRedirected { conn: key.conn, consumer_id });
        }
        self.consumers = Consumers::default();
        self.release_if_idle();
    }
}
