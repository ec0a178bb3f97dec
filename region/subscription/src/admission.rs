//! Consumer admission: compatibility with the connected consumers, and dispatcher creation for the first one.

use super::route::Split;
use super::{Dispatcher, SubscribeError, Subscription, rejected};
use crate::env::Env;
use api::client::{ConsumerKey, ConsumerSpec, KeySharedMode, SubType};
use api::event::ErrorCode;
use api::io::ConnId;
use api::request::RedeliverRequest;
use base::Mono;
use std::collections::BTreeSet;
use tenancy::{Rate, RateLimiter};

impl Subscription {
    /// The consumers that caused a rejection; empty if it would be rejected regardless of them.
    pub fn conflicting_consumers(&self, spec: &ConsumerSpec, error: &SubscribeError) -> BTreeSet<ConsumerKey> {
        match (error.code, &self.dispatcher, spec.key_shared.as_ref().map(|key_shared| &key_shared.mode)) {
            (ErrorCode::ConsumerBusy, _, _) => self.consumers.one_per_connection().collect(),
            (ErrorCode::HashRangeConflict, Dispatcher::Shared(shared), Some(KeySharedMode::Sticky(named))) => {
                shared.route.by_key().map(|by_key| by_key.owners_within(named)).unwrap_or_default()
            }
            _ => BTreeSet::new(),
        }
    }

    /// The consumers of one connection.
    pub fn consumer_keys_of(&self, conn: ConnId) -> impl Iterator<Item = ConsumerKey> + '_ {
        self.consumers.keys_of(conn)
    }

    /// A connected consumer subscribed again: it is treated like one that has reconnected. Redelivery waits for its next FLOW, because
    /// clients discard messages that arrive before they have processed the response.
    pub fn restart_consumer(&mut self, key: ConsumerKey, epoch: Option<u64>, env: &mut Env<'_>) {
        let Some(consumer) = self.consumers.get_mut(key) else { return };
        consumer.permits = 0;
        consumer.spec.epoch = epoch;
        self.handle_redeliver(
            key,
            RedeliverRequest { consumer_id: key.consumer_id, positions: Vec::new(), epoch },
            env,
        );
    }

    /// I7: checks that a consumer is compatible with the connected ones.
    pub(super) fn check_joining(&self, spec: &ConsumerSpec) -> Result<(), SubscribeError> {
        let busy = |reason: String| Err(rejected(ErrorCode::ConsumerBusy, reason));
        if self.consumers.contains(spec.key) {
            return busy(format!("consumer id {} is in use on this connection", spec.key.consumer_id));
        }
        let key_shared = spec.key_shared.clone().unwrap_or_default();
        if self.consumers.is_empty() {
            return Ok(());
        }
        if spec.sub_type == SubType::Exclusive && self.kind == Some(SubType::Exclusive) {
            return busy(format!("Exclusive consumer is already connected to subscription '{}'", self.name));
        }
        if self.kind != Some(spec.sub_type) {
            return busy(format!("Subscription is of different type: '{}' is in use with another type", self.name));
        }
        if let Dispatcher::Shared(shared) = &self.dispatcher
            && let Some(by_key) = shared.route.by_key()
            && (by_key.split() != Split::of(&key_shared.mode) || by_key.order() != key_shared.order)
        {
            let detail = "its consumers use another Key_Shared mode or another rule for out-of-order delivery";
            return busy(format!("Subscription is of different type: '{}': {detail}", self.name));
        }
        Ok(())
    }

    /// Reloads the selector after the cursor's properties may have changed.
    pub fn reload_filter(&mut self, env: &Env<'_>) {
        self.filter.configure(env.ledger.cursor(self.cursor).map(managed::Cursor::properties));
    }

    /// Takes out the limiter, configured for `rate`, to borrow it alongside the subscription. See [`Self::restore_limiter`].
    pub fn take_limiter(&mut self, now: Mono, rate: Rate) -> Option<Box<RateLimiter>> {
        let own = self.limiter.take();
        if rate.is_none() {
            return None;
        }
        let mut limiter = own.unwrap_or_else(|| Box::new(RateLimiter::new(now, rate)));
        limiter.reconfigure(now, rate);
        Some(limiter)
    }

    pub fn restore_limiter(&mut self, limiter: Option<Box<RateLimiter>>) {
        self.limiter = limiter;
    }
}
