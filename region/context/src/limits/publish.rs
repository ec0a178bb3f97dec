//! Publish rate limiting: charges a message to its producer, role, topic, namespace, tenant, resource group and node.

use super::Limits;
use super::throttle_history::{LimitScope, ThrottleReason};
use api::io::ConnId;
use base::{Mono, Now, OwnerId, TopicName};
use tenancy::{Rate, RateLimiter};

/// Whether a message has already been charged to the rate limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Charge {
    Due,
    Taken { pass_at: Mono },
}

/// Why a message must wait. Its session queues it and retries without charging it again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Throttle {
    Quota(Mono),
    /// The log, or a consumer of a non-persistent topic, may have capacity at this time.
    Capacity(Mono),
    /// The tenant's share of the in-flight window is used up (`shares`).
    Share,
}

/// A message to charge.
pub struct PublishCharge<'a> {
    pub conn: ConnId,
    pub slot: OwnerId,
    pub topic: &'a TopicName,
    /// The per-producer rate, and this producer's limiter.
    pub rate: Rate,
    pub own: &'a mut Option<Box<RateLimiter>>,
    pub messages: u32,
    pub bytes: u64,
}

impl Limits {
    /// Charges a service's messages that bypass the log to the rates above its state topic. Returns until when they are used up.
    pub fn charge_unlogged(
        &mut self,
        now: Now,
        slot: OwnerId,
        topic: &TopicName,
        messages: u32,
        bytes: u64,
    ) -> Option<Mono> {
        let (id, _) = *self.topics.get(&slot)?;
        let of_path = self.publish.reserve(now.mono, id, messages, bytes);
        let pass_at = of_path.max(self.pools.reserve_publish(now.mono, slot, messages, bytes));
        let wait = self.publish.waits_for(now.mono, id).map(|(until, level)| (until, level.into()));
        let (until, scope) = wait.max(self.pools.publish_wait(now.mono, slot)).filter(|_| pass_at > now.mono)?;
        self.throttles.record(now, topic, ThrottleReason::Publish(scope), until);
        Some(until)
    }

    /// # Errors
    /// When the message may proceed; earlier than reported before if a rate was raised meanwhile.
    pub fn charge_publish(&mut self, now: Now, publish: PublishCharge<'_>, charge: Charge) -> Result<(), Throttle> {
        let PublishCharge { conn, slot, topic, rate, own, messages, bytes } = publish;
        if self.exempt.contains(&slot) {
            return Ok(());
        }
        if rate.is_none() {
            *own = None;
        } else {
            own.get_or_insert_with(|| Box::new(RateLimiter::new(now.mono, rate))).reconfigure(now.mono, rate);
        }
        let id = self.topics.get(&slot).map(|(id, _)| *id);
        let role = self.roles.role_of(topic.tenant(), conn).cloned();
        let mut role_rate = role.as_ref().and_then(|role| self.roles.publish_rate(now.mono, topic.tenant(), role));
        let pass_at = match charge {
            Charge::Taken { pass_at } => pass_at,
            Charge::Due => {
                let of_producer = own.as_mut().map(|own| own.reserve(now.mono, messages, bytes));
                let of_path = id.map(|id| self.publish.reserve(now.mono, id, messages, bytes));
                let of_role = role_rate.as_mut().map(|rate| rate.reserve(now.mono, messages, bytes));
                let pooled = self.pools.reserve_publish(now.mono, slot, messages, bytes);
                of_producer.into_iter().chain(of_role).chain(of_path).fold(pooled, Mono::max)
            }
        };
        // A throttled tenant must be able to stop the function that uses up its rate.
        if pass_at <= now.mono || tenancy::FunctionTopic::of(topic) == Some(tenancy::FunctionTopic::Catalog) {
            return Ok(());
        }
        let waits = [
            own.as_ref().map(|own| (own.wait_until(now.mono), LimitScope::Client)),
            id.and_then(|id| self.publish.waits_for(now.mono, id)).map(|(until, level)| (until, level.into())),
            role_rate.map(|rate| (rate.wait_until(now.mono), LimitScope::Role)),
            self.pools.publish_wait(now.mono, slot),
        ];
        let longest = waits.into_iter().flatten().max().filter(|(until, _)| *until > now.mono);
        let Some((paid_at, scope)) = longest else { return Ok(()) };
        let until = pass_at.min(paid_at);
        if charge == Charge::Due {
            self.throttles.record_with_role(now, topic, role.as_ref(), ThrottleReason::Publish(scope), until);
        }
        Err(Throttle::Quota(until))
    }
}
