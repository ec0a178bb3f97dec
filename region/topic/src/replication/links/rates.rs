//! Replication rate limits of a topic, from its own, its namespace's and its tenant's policies.
//!
//! A link that has used up its allowance pauses its reads until it refills. Entries are charged when sent, so a read larger than
//! the allowance causes a longer pause.

use crate::TopicEnv;
use crate::log::TopicLog;
use api::usage::Amount;
use base::{Mono, Position, RegionName, RequestId};
use context::limits::DispatchLimit;
use tenancy::PathRates;
use wire::region::RegionFrame;
use wire::stored::StoredHead;

/// A read of the log that a link's sender has requested.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LinkRead {
    pub id: RequestId,
    pub from: Position,
    pub entries_max: u32,
    pub bytes_max: u64,
}

/// Limits a read to the current allowance. The error is the time until which the link must wait.
pub(crate) fn limit_read(
    region: &RegionName,
    mut read: LinkRead,
    log: &mut TopicLog,
    env: &mut TopicEnv<'_>,
) -> Result<LinkRead, Mono> {
    let rates = replication_path(env.now.mono, log);
    let Some(limit) = env.limits.replication(log.slot(), log.name(), region, rates) else { return Ok(read) };
    if let Some(until) = limit.blocked_until(env.now.mono) {
        return Err(until);
    }
    let burst = limit.burst();
    read.entries_max = read.entries_max.min(burst.messages.and_then(|max| max.try_into().ok()).unwrap_or(u32::MAX));
    read.bytes_max = read.bytes_max.min(burst.bytes.map_or(u64::MAX, step_bytes));
    Ok(read)
}

/// The part of a burst that is read at once. Compressing and encrypting all of a large one would hold a core for milliseconds,
/// which other tenants' messages may have to wait for.
fn step_bytes(burst: u64) -> u64 {
    (burst / 4).max(burst.min(64 << 10))
}

fn replication_path(now: Mono, log: &mut TopicLog) -> PathRates {
    let rates = &log.settings().policies.rates;
    let path = rates.replication_path();
    let rate = rates.replicator_dispatch;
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
