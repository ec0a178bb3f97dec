//! Consumer admission: conflicts with the connected consumers, repeated subscribes, and the selector.

use super::Subscription;
use crate::dispatcher::Dispatcher;
use crate::env::Env;
use api::client::{ConsumerKey, ConsumerSpec, KeySharedMode, SubType};
use api::event::ErrorCode;
use api::request::{RedeliverRequest, Redelivery};
use std::collections::BTreeSet;

impl Subscription {
    /// The consumers that caused a rejection; empty if it would be rejected regardless of them.
    pub fn conflicting_consumers(&self, spec: &ConsumerSpec, code: ErrorCode) -> BTreeSet<ConsumerKey> {
        match (code.general(), self.dispatcher.by_key(), spec.key_shared.as_ref().map(|key_shared| &key_shared.mode)) {
            (ErrorCode::ConsumerBusy, _, _) => self.consumers.one_per_connection().collect(),
            (ErrorCode::HashRangeConflict, Some(by_key), Some(KeySharedMode::Sticky(named))) => {
                by_key.ranges().owners_within(named)
            }
            _ => BTreeSet::new(),
        }
    }

    /// A connected consumer subscribed again: it is treated like one that has reconnected. Redelivery waits for its next FLOW, because
    /// clients discard messages that arrive before they have processed the response.
    pub fn restart_consumer(&mut self, key: ConsumerKey, epoch: Option<u64>, env: &mut Env<'_>) {
        let Some(consumer) = self.consumers.get_mut(key) else { return };
        consumer.permits = 0;
        consumer.spec.epoch = epoch;
        if consumer.spec.is_host && consumer.spec.sub_type == SubType::Shared {
            let spec = consumer.spec.clone();
            if self.consumers.is_only_host() {
                return self.restart_dispatcher(&spec, env);
            }
        }
        self.handle_redeliver(
            key,
            RedeliverRequest { consumer_id: key.consumer_id, entries: Redelivery::All, epoch },
            env,
        );
    }

    /// Reads the log again for the only consumer. Unlike a redelivery, this keeps no memory for the entries that it had.
    fn restart_dispatcher(&mut self, spec: &ConsumerSpec, env: &Env<'_>) {
        let (dispatcher, cx) = self.split();
        *dispatcher = Dispatcher::new(spec, &cx, env);
        if let Dispatcher::Shared(shared) = dispatcher {
            let added = shared.add(spec);
            debug_assert!(added.is_ok(), "only Key_Shared refuses a consumer");
        }
    }

    /// Reloads the selector after the cursor's properties may have changed.
    pub fn reload_filter(&mut self, env: &Env<'_>) {
        self.filter.configure(env.ledger.cursor(self.cursor()).map(managed::Cursor::properties));
    }
}
