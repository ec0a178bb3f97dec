//! Charges the CPU time that the server measures to namespaces (ADR 0050).
//!
//! **Tests**  `session/tests/cpu.rs`.

use crate::broker::Broker;
use api::io::ConnId;
use api::usage::{Meter, Usage};
use base::{Mono, NamespaceName, Now, TenantName};
use context::limits::cpu::LONG_STEP;
use context::limits::throttle_history::ThrottleReason;
use std::time::Duration;

/// A subscription pauses for at most this many times as long as it ran, because the other tenant may not need its share.
const PAUSE_FACTOR_MAX: f64 = 4.0;
/// What a unit of decoding can take on a slow machine. The rest of a step has other causes.
const UNIT_MICROS_MAX: u64 = 100;

/// Measured CPU time.
#[derive(Debug)]
pub enum CpuCharge {
    /// The last step of the node thread, with the connection whose input it handled.
    Step(Option<ConnId>, Duration),
    /// What a connection's task has used in a thread pool, and its longest wait for its tenant's turn.
    Task {
        conn: ConnId,
        used: Duration,
        waited: Duration,
    },
    Job(NamespaceName, Duration),
}

impl Broker {
    pub fn tenant_of_connection(&self, conn: ConnId) -> Option<&TenantName> {
        Some(self.sessions.get(&conn)?.topic.as_ref()?.tenant())
    }

    /// Has no effects, but may change the next deadline.
    pub fn charge_cpu(&mut self, now: Now, charge: CpuCharge) {
        let (conn, on_shard, in_pools, waited) = match charge {
            CpuCharge::Step(conn, used) => (conn, self.charge_decoders(now, used), Duration::ZERO, Duration::ZERO),
            CpuCharge::Task { conn, used, waited } => (Some(conn), Duration::ZERO, used, waited),
            CpuCharge::Job(namespace, used) => return self.bill(now.mono, &namespace, Duration::ZERO, used),
        };
        let Some(topic) = conn.and_then(|conn| self.sessions.get(&conn)?.topic.as_ref()) else { return };
        if waited >= LONG_STEP {
            self.limits.throttles.record(now, topic, ThrottleReason::Cpu, now.mono + waited);
        }
        let namespace = topic.namespace().clone();
        self.bill(now.mono, &namespace, on_shard, in_pools);
    }

    /// Divides a step among the subscriptions that decoded entries in it, and returns the rest.
    fn charge_decoders(&mut self, now: Now, step: Duration) -> Duration {
        let decoders = self.limits.cpu.take_decoders();
        let units: u64 = decoders.iter().map(|decoder| decoder.units).sum();
        let decoding = step.min(Duration::from_micros(units.saturating_mul(UNIT_MICROS_MAX)));
        for decoder in decoders {
            let used = decoding.mul_f64(decoder.units as f64 / units as f64);
            self.bill(now.mono, decoder.topic.namespace(), used, Duration::ZERO);
            if decoding >= LONG_STEP && self.is_shared(now.mono) {
                let classes = &self.limits.classes;
                let own = classes.share(classes.of_topic(decoder.key.0));
                let factor = f64::from(classes.competitor_of(own.class).weight) / f64::from(own.weight);
                let until = self.limits.cpu.pause(now.mono, &decoder, used, used.mul_f64(factor.min(PAUSE_FACTOR_MAX)));
                self.limits.throttles.record(now, &decoder.topic, ThrottleReason::Cpu, until);
            }
        }
        step - decoding
    }

    fn bill(&mut self, now: Mono, namespace: &NamespaceName, on_shard: Duration, in_pools: Duration) {
        if self.core.directory.namespace(namespace).is_some()
            && let Some(amount) = self.limits.cpu.add(namespace, on_shard, in_pools)
        {
            let mut usage = Usage::default();
            usage[Meter::Cpu] = amount;
            self.topics.accountant.add(now, namespace, usage);
        }
    }
}
