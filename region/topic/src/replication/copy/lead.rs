//! Bounds how many offsets a primary is ahead of a standby, so that the gap of a failover covers all that clients have seen (ADR 0065).
//!
//! **Invariants**
//! - I1  no message gets an offset that an elected standby could use again. It waits until the standby is nearer, or barred.
//!
//! **Tests**  `region/broker/src/topic_tests/auto_failover/offset_gaps.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::links::{Links, OutLink};
use base::RegionName;
use context::BrokerContext;
use context::outbox::TopicEvent;
use std::time::Duration;
use subscription::log_start::skipped_within;
use tenancy::{AutoFailover, ELECTION_GAP, FAILOVER_GAP};

/// How long publishes wait for a standby before its bar is requested. A new link needs a round trip to learn what the standby has.
const BAR_DELAY: Duration = Duration::from_secs(1);

/// Only a bar that a majority has stored rules an election out.
pub(crate) fn may_be_elected(region: &RegionName, log: &TopicLog, core: &BrokerContext) -> bool {
    let namespace = log.name().namespace();
    core.own_failover(namespace).is_some_and(AutoFailover::needs_lease) && !core.is_barred(namespace, region)
}

pub(crate) fn request_bar(region: &RegionName, log: &TopicLog, env: &mut TopicEnv<'_>) {
    let topic = log.name().clone();
    env.out.notify(TopicEvent::StandbyOverdue { topic, region: region.clone(), blocks_receipts: true });
}

impl OutLink {
    /// The offsets before `end` that the standby does not know of. It skips the gaps of earlier failovers by itself.
    fn lead(&self, end: u64, log: &TopicLog) -> u64 {
        // A sender takes the log's end for known once the standby has the last entry.
        let sender = self.sender.as_ref().filter(|_| !log.ends_with_lost_offsets());
        let known = sender.map_or(0, |sender| sender.resume().messages_done).max(self.standby.end_offset).min(end);
        (end - known).saturating_sub(skipped_within(&(known..end), log.ledger()))
    }

    /// Whether the standby must be given up, because a manual failover to it could reuse offsets.
    pub(crate) fn exceeds_failover_gap(&self, log: &TopicLog) -> bool {
        !self.is_suspended && !self.standby.is_given_up && self.lead(log.state().next_index, log) >= FAILOVER_GAP
    }
}

impl Links {
    /// Whether the log may grow to this offset now (I1). If not, the caller must ask again soon.
    pub(crate) fn admit_offsets(&mut self, end: u64, log: &TopicLog, env: &mut TopicEnv<'_>) -> bool {
        if !log.is_copy_primary() {
            return true;
        }
        if self.awaits_comparison(log, env) {
            return false;
        }
        if end <= ELECTION_GAP {
            return true;
        }
        let now = env.now.mono;
        let mut is_admitted = true;
        for (region, link) in &mut self.out {
            if link.lead(end, log) <= ELECTION_GAP || !may_be_elected(region, log, env.core) {
                link.standby.or_default().bar_at = None;
                continue;
            }
            is_admitted = false;
            let bar_at = link.standby.or_default().bar_at.get_or_insert(now + BAR_DELAY);
            if *bar_at <= now {
                *bar_at = now + BAR_DELAY;
                request_bar(region, log, env);
            }
        }
        is_admitted
    }
}
