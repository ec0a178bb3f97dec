//! What a message waits for before it goes into the log: its quotas, room in the log, its tenant's turn.

use crate::limits::bites::Bitten;
use crate::limits::shares::Claim;
use crate::limits::{Charge, Publish, Wait};
use crate::topic::producers::ProducerKey;
use crate::topic::{Topic, TopicEnv};
use std::time::Duration;

/// Entries and bytes on their way into a topic's log from which on clients wait. The log takes far more: that is left to
/// other regions, which their windows bound.
const CROWDED_ENTRIES: usize = 16_384;
const CROWDED_BYTES: u64 = 48 << 20;
/// After this a message that found the log crowded is brought again.
const CROWDED_WAIT: Duration = Duration::from_millis(5);

impl Topic {
    /// # Errors
    /// What it has to wait for.
    pub(super) fn let_pass(
        &mut self,
        key: ProducerKey,
        messages: u32,
        bytes: u64,
        charge: Charge,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), Wait> {
        let Some(producer) = self.producers.get(key) else { return Ok(()) };
        let (rate, own) = (self.settings.policies.rates.producer_publish, &mut producer.limiter);
        let publish = Publish { slot: self.slot, topic: &self.name, rate, own, messages, bytes };
        if let Err(wait) = env.limits.pay(env.now, publish, charge) {
            self.meters.publish_rate_limited += u64::from(charge == Charge::Due);
            return Err(wait);
        }
        if self.ledger.pending_adds() >= CROWDED_ENTRIES || self.ledger.pending_bytes() >= CROWDED_BYTES {
            return Err(Wait::Room(env.now.mono + CROWDED_WAIT));
        }
        let weight = self.settings.policies.rates.share_weight;
        let claim = Claim { tenant: self.name.tenant(), weight, slot: self.slot, producer: key, bytes };
        if !env.limits.shares.try_take(env.now.mono, env.core.directory.defaults().shared_window_bytes, &claim) {
            env.limits.bites.note(env.now, &self.name, Bitten::Share, env.now.mono);
            return Err(Wait::Turn);
        }
        Ok(())
    }
}
