//! Stores the failed deliveries of messages in queues with a delivery limit, so that the limit holds through restarts. With
//! `at-least-once`, the row of a message that consumers have refused has the reason instead, so that it stays a dead letter.
//!
//! A row goes when its message is acknowledged. Those that a crash or a deleted queue leaves behind are evicted at the limit.

use crate::queues::limits::DELIVERY_COUNTS_MAX;
use crate::queues::reason::Reason;
use serde_json::Value as Json;
use service::{Change, Env, MessageId};

/// The first byte of their keys, beside those of `store`.
pub(crate) const DELIVERY_COUNT: u8 = b'u';

#[derive(Default)]
pub(crate) struct DeliveryCounts {
    pub rows: usize,
}

/// The publish time orders the rows for eviction. It also tells apart the messages that have one id in two regions, or before
/// and after a restore.
fn key(id: MessageId, publish_time_ms: u64) -> Vec<u8> {
    let ledger = id.position.ledger.0;
    let entry = id.position.entry.0;
    let parts: [&[u8]; 4] =
        [&publish_time_ms.to_be_bytes(), &ledger.to_be_bytes(), &entry.to_be_bytes(), &id.index.to_be_bytes()];
    [vec![DELIVERY_COUNT], parts.concat()].concat()
}

impl DeliveryCounts {
    pub(crate) fn get(&self, id: MessageId, publish_time_ms: u64, env: &dyn Env) -> u32 {
        let row = (self.rows > 0).then(|| env.get(&key(id, publish_time_ms))).flatten();
        row.and_then(|row| serde_json::from_slice(row).ok()).unwrap_or(0)
    }

    pub(crate) fn reason(&self, id: MessageId, publish_time_ms: u64, env: &dyn Env) -> Option<Reason> {
        let row = (self.rows > 0).then(|| env.get(&key(id, publish_time_ms)))??;
        let name: &str = serde_json::from_slice(row).ok()?;
        [Reason::Rejected, Reason::DeliveryLimit].into_iter().find(|reason| reason.name() == name)
    }

    /// The value is a count, or the name of a reason.
    pub(crate) fn set(&mut self, id: MessageId, publish_time_ms: u64, value: &Json, env: &mut dyn Env) {
        let key = key(id, publish_time_ms);
        self.rows += usize::from(env.get(&key).is_none());
        env.update(&[Change::Put(&key, value.to_string().as_bytes())]);
        if self.rows > DELIVERY_COUNTS_MAX {
            let oldest = env.rows(&[DELIVERY_COUNT], &[DELIVERY_COUNT]).next().map(|(key, _)| key.to_vec());
            oldest.into_iter().for_each(|key| self.remove_row(&key, env));
        }
    }

    pub(crate) fn remove(&mut self, id: MessageId, publish_time_ms: u64, env: &mut dyn Env) {
        self.remove_row(&key(id, publish_time_ms), env);
    }

    fn remove_row(&mut self, key: &[u8], env: &mut dyn Env) {
        if env.get(key).is_some() {
            self.rows = self.rows.saturating_sub(1);
            env.update(&[Change::Remove(key)]);
        }
    }
}
