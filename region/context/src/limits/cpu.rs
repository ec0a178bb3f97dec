//! CPU time by namespace, and the pacing of subscriptions that decode entries on the node thread (ADR 0050).
//!
//! The server measures each step. Dispatch that a timer or a read has triggered passes no fair queue, so a subscription whose
//! conversions or filter made a step long pauses afterwards, for the other tenant's share of that time.

use super::roles::SubscriptionKey;
use api::usage::Amount;
use base::{Mono, NamespaceName, TenantName, TopicName};
use std::collections::BTreeMap;
use std::time::Duration;

/// A shorter step costs other tenants little, and its time may include a preemption.
pub const LONG_STEP: Duration = Duration::from_millis(5);
/// Less time stays unbilled until there is more, so that keep-alives cause few metadata writes.
const BILLED_MIN: Duration = Duration::from_millis(10);
/// Bounds the list if steps are not measured, as in the simulator.
const DECODERS_MAX: usize = 1_024;

/// A subscription that has converted or filtered entries in the current step.
#[derive(Debug)]
pub struct Decoder {
    pub key: SubscriptionKey,
    pub topic: TopicName,
    /// Of the work meter.
    pub units: u64,
}

#[derive(Debug, Default)]
pub struct CpuShares {
    decoders: Vec<Decoder>,
    paused: BTreeMap<SubscriptionKey, Mono>,
    /// The end of each tenant's last pause.
    paid_at: BTreeMap<TenantName, Mono>,
    /// All time, and the part in thread pools.
    unbilled: BTreeMap<NamespaceName, [Duration; 2]>,
}

impl CpuShares {
    pub fn record_decoding(&mut self, key: SubscriptionKey, topic: &TopicName, units: u64) {
        if units > 0 && self.decoders.len() < DECODERS_MAX {
            self.decoders.push(Decoder { key, topic: topic.clone(), units });
        }
    }

    pub fn take_decoders(&mut self) -> Vec<Decoder> {
        std::mem::take(&mut self.decoders)
    }

    /// Pauses a subscription that has just used `cpu`, and returns until when. The pauses of one tenant follow each other.
    pub fn pause(&mut self, now: Mono, decoder: &Decoder, cpu: Duration, pause: Duration) -> Mono {
        self.paused.retain(|_, until| *until > now);
        self.paid_at.retain(|_, until| *until + cpu > now);
        let paid_at = self.paid_at.entry(decoder.topic.tenant().clone()).or_default();
        *paid_at = now.max(*paid_at + cpu) + pause;
        self.paused.insert(decoder.key, *paid_at);
        *paid_at
    }

    pub(super) fn paused_until(&self, key: SubscriptionKey) -> Option<Mono> {
        self.paused.get(&key).copied()
    }

    /// Returns an amount of `Meter::Cpu` once enough has added up.
    pub fn add(&mut self, namespace: &NamespaceName, on_shard: Duration, in_pools: Duration) -> Option<Amount> {
        let sums = match self.unbilled.get_mut(namespace) {
            Some(sums) => sums,
            None => self.unbilled.entry(namespace.clone()).or_default(),
        };
        *sums = [sums[0] + on_shard + in_pools, sums[1] + in_pools];
        if sums[0] < BILLED_MIN {
            return None;
        }
        let [all, pooled] = std::mem::take(sums);
        Some(Amount(all.as_micros() as u64, pooled.as_micros() as u64))
    }

    pub fn forget(&mut self, namespace: &NamespaceName) {
        self.unbilled.remove(namespace);
    }
}
