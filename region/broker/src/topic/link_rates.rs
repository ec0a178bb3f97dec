//! How much a topic sends to other regions: what its policies, its namespace's and its tenant's allow.
//!
//! **What**  A link that has had its share reads its log on when it has one again. What is sent is charged when it is: a read larger
//! than the share is paid for by a longer wait.

use crate::accounting::Amount;
use crate::env::DispatchLimit;
use crate::topic::{Topic, TopicEnv};
use base::{Effects, Mono, RegionName, RequestId};
use link::LinkEffect;
use tenancy::PathRates;
use wire::region::RegionFrame;
use wire::stored::StoredHead;

impl Topic {
    /// How much of a read (entries and bytes) is worth making now; `None` when the link has to wait, and was told so.
    pub(super) fn limit_link_read(
        &mut self,
        region: &RegionName,
        id: RequestId,
        (entries_max, bytes_max): (u32, u64),
        fx: &mut Effects<LinkEffect>,
        env: &mut TopicEnv<'_>,
    ) -> Option<(u32, u64)> {
        if let Some(until) = self.awaits_acks_until(region, env) {
            self.links.out.get_mut(region)?.sender.as_mut()?.handle_throttled(env.now, id, until, fx);
            return None;
        }
        let rates = self.replication_path(env.now.mono);
        let Some(limit) = env.limits.replication(self.slot, &self.name, region, rates) else {
            return Some((entries_max, bytes_max));
        };
        if let Some(until) = limit.blocked_until(env.now.mono) {
            let sender = self.links.out.get_mut(region).and_then(|link| link.sender.as_mut());
            if let Some(sender) = sender {
                sender.handle_throttled(env.now, id, until, fx);
            }
            return None;
        }
        let burst = limit.burst();
        let entries = burst.messages.and_then(|max| u32::try_from(max).ok()).unwrap_or(u32::MAX);
        Some((entries_max.min(entries), bytes_max.min(burst.bytes.unwrap_or(u64::MAX))))
    }

    fn replication_path(&mut self, now: Mono) -> PathRates {
        let rates = &self.settings.policies.rates;
        let path = rates.replication_path();
        if !rates.replicator_dispatch.relative_to_publish_rate {
            return path;
        }
        PathRates { topic: rates.replicator_dispatch.rate_above(self.publish_rate.at(now, &self.meters)), ..path }
    }

    /// Counts and charges what goes to a region.
    pub(super) fn charge_link(&mut self, region: &RegionName, frame: &RegionFrame, env: &mut TopicEnv<'_>) {
        let RegionFrame::Entry { data, .. } = frame else { return };
        let rates = self.replication_path(env.now.mono);
        let messages = StoredHead::decode(&data.head).map_or(1, |head| head.messages);
        self.meters.link(region).sent.record(env.now.mono, messages, data.body.len() as u64);
        self.outflow.count_egress(Amount::of(messages, data.body.len()));
        if let Some(mut limit) = env.limits.replication(self.slot, &self.name, region, rates) {
            limit.charge(env.now.mono, messages, data.body.len() as u64);
        }
    }
}
