//! Admission control before a message is added to the log: rate limits, pending adds and the tenant's fair share.

use crate::{Topic, TopicEnv};
use api::client::ProducerKey;
use context::limits::shares::ShareClaim;
use context::limits::throttle_history::ThrottleReason;
use context::limits::{Charge, PublishCharge, Throttle};
use std::time::Duration;

/// Pending entries and bytes of a topic's log at which clients must wait. The log accepts far more; the rest is reserved for
/// other regions, whose windows bound it.
const PENDING_ENTRIES_MAX: usize = 16_384;
const PENDING_BYTES_MAX: u64 = 48 << 20;
/// Retry delay for a message that hit these limits.
const PENDING_RETRY: Duration = Duration::from_millis(5);

impl Topic {
    /// # Errors
    /// The condition that the message must wait for.
    pub(super) fn admit_publish(
        &mut self,
        key: ProducerKey,
        messages: u32,
        bytes: u64,
        charge: Charge,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), Throttle> {
        let Some(producer) = self.producers.get(key) else { return Ok(()) };
        let (rate, own) = (self.settings.policies.rates.producer_publish, &mut producer.limiter);
        let publish = PublishCharge { slot: self.slot, topic: &self.name, rate, own, messages, bytes };
        if let Err(wait) = env.limits.charge_publish(env.now, publish, charge) {
            self.meters.publish_rate_limited += u64::from(charge == Charge::Due);
            return Err(wait);
        }
        if self.ledger.pending_adds() >= PENDING_ENTRIES_MAX || self.ledger.pending_bytes() >= PENDING_BYTES_MAX {
            return Err(Throttle::Capacity(env.now.mono + PENDING_RETRY));
        }
        let weight = self.settings.policies.rates.share_weight;
        let claim = ShareClaim { tenant: self.name.tenant(), weight, slot: self.slot, producer: key, bytes };
        if !env.limits.shares.try_take(env.now.mono, env.core.directory.defaults().shared_window_bytes, &claim) {
            env.limits.throttles.record(env.now, &self.name, ThrottleReason::Share, env.now.mono);
            return Err(Throttle::Share);
        }
        Ok(())
    }
}
