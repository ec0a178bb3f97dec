//! Admission control before a message is added to the log: rate limits, pending adds and the tenant's fair share.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::publishing::Publishing;
use crate::replication::links::Links;
use api::client::ProducerKey;
use api::event::ClientEvent;
use context::limits::journal::ENTRY_OVERHEAD_BYTES;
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

/// The properties of an entry that decide its admission.
pub(crate) struct Publish {
    pub messages: u32,
    pub bytes: u64,
    pub is_idempotent: bool,
}

impl Publishing {
    /// Checks the rates, the log's backlog of adds and the tenant's share, in that order. A message that waits comes here again, with a
    /// `charge` that says whether it has paid its rate. The share is last, so that a message which has got it is not delayed any more.
    ///
    /// # Errors
    /// The condition that the message must wait for.
    pub(crate) fn admit_publish(
        &mut self,
        key: ProducerKey,
        publish: Publish,
        charge: Charge,
        log: &mut TopicLog,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), Throttle> {
        let Publish { messages, bytes, is_idempotent } = publish;
        let Some(producer) = self.producers.get(key) else { return Ok(()) };
        // An API client sizes its window by the storage class.
        let is_object = log.writes_to_journal();
        if producer.is_object != is_object {
            producer.is_object = is_object;
            if env.out.wire_protocol(key.conn).is_none() {
                env.out.emit(key.conn, ClientEvent::StorageClass { producer_id: key.producer_id, is_object });
            }
        }

        let rate = log.settings().policies.rates.producer_publish;
        let own = &mut producer.limiter;
        let publish = PublishCharge { conn: key.conn, slot: log.slot(), topic: log.name(), rate, own, messages, bytes };
        if let Err(wait) = env.limits.charge_publish(env.now, publish, charge) {
            log.meters_mut().count_rate_limited(charge == Charge::Due);
            return Err(wait);
        }
        // A journal has far more in flight than a disk, and its own window bounds that.
        let appender = log.ledger().appender();
        let is_full = appender.pending() >= PENDING_ENTRIES_MAX || appender.pending_bytes() >= PENDING_BYTES_MAX;
        let waits_for_adds = is_full && !is_object;
        let waits_for_checkpoint = !is_idempotent && log.awaits_first_checkpoint();
        let waits_for_standby = !links.admit_offsets(self.queue.next_index + u64::from(messages), log, env);
        if waits_for_adds || waits_for_checkpoint || waits_for_standby {
            return Err(Throttle::Capacity(env.now.mono + PENDING_RETRY));
        }

        let weight = log.settings().policies.rates.share_weight;
        let claim = ShareClaim { tenant: log.name().tenant(), weight, slot: log.slot(), producer: key, bytes };
        let has_room = if is_object {
            let claim = ShareClaim { bytes: bytes + ENTRY_OVERHEAD_BYTES, ..claim };
            env.limits.journal.try_take(env.now.mono, env.ingress.journal_window(), &claim)
        } else {
            env.limits.shares.try_take(env.now.mono, env.core.directory.defaults().shared_window_bytes, &claim)
        };
        if !has_room {
            env.limits.throttles.record(env.now, log.name(), ThrottleReason::Share, env.now.mono);
            return Err(Throttle::Share);
        }
        Ok(())
    }
}
