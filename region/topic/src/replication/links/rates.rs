//! Replication rate limits of a topic, from its own, its namespace's and its tenant's policies.
//!
//! A link that has used up its allowance pauses its reads until it refills. Entries are charged when sent, so a read larger than
//! the allowance causes a longer pause.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::Replication;
use crate::subscriptions::Subscriptions;
use api::usage::Amount;
use base::{Effects, Mono, RegionName, RequestId};
use context::limits::DispatchLimit;
use link::LinkEffect;
use tenancy::PathRates;
use wire::region::RegionFrame;
use wire::stored::StoredHead;

impl Replication {
    /// Limits a read (entries and bytes) to the current allowance; `None` if the link must wait, in which case its sender is
    /// notified.
    pub(crate) fn limit_link_read(
        &mut self,
        region: &RegionName,
        id: RequestId,
        (entries_max, bytes_max): (u32, u64),
        fx: &mut Effects<LinkEffect>,
        (log, subs): (&mut TopicLog, &mut Subscriptions),
        env: &mut TopicEnv<'_>,
    ) -> Option<(u32, u64)> {
        if let Some(until) = self.replicated.awaits_acks_until(region, log, subs, &self.links, env) {
            self.links.out.get_mut(region)?.sender.as_mut()?.handle_throttled(env.now, id, until, fx);
            return None;
        }
        let rates = replication_path(env.now.mono, log);
        let Some(limit) = env.limits.replication(log.slot(), log.name(), region, rates) else {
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
}

fn replication_path(now: Mono, log: &mut TopicLog) -> PathRates {
    let rates = &log.settings().policies.rates;
    let (path, rate) = (rates.replication_path(), rates.replicator_dispatch);
    if !rate.relative_to_publish_rate {
        return path;
    }
    PathRates { topic: rate.rate_above(log.sample_publish_rate(now)), ..path }
}

/// Counts an entry sent to a region and charges it to the rate limit.
pub(crate) fn charge_link(region: &RegionName, frame: &RegionFrame, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
    let RegionFrame::Entry { data, .. } = frame else { return };
    let rates = replication_path(env.now.mono, log);
    let messages = StoredHead::decode(&data.head).map_or(1, |head| head.messages);
    log.meters_mut().link(region).sent.record(env.now.mono, messages, data.body.len() as u64);
    log.count_egress(Amount::of(messages, data.body.len()));
    if let Some(mut limit) = env.limits.replication(log.slot(), log.name(), region, rates) {
        limit.charge(env.now.mono, messages, data.body.len() as u64);
    }
}
