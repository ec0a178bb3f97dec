//! Holds acknowledgements back until the standby has the messages that were stored before them (ADR 0042).
//!
//! An application publishes its output and then acknowledges its input. If the acknowledgement crossed first, a failover would skip
//! input whose output is missing.
//!
//! **Invariants**
//! - I1  a protected namespace's primary region sends an acknowledgement only after a barrier that began after it.
//! - I2  a probe is not held, because it creates the subscription in the standby. It carries no acknowledgement.
//!
//! **Tests**  `region/broker/src/topic_tests/recovery_point.rs`.

use super::{ReplicatedSubs, send_sync};
use crate::TopicEnv;
use crate::log::TopicLog;
use crate::subscriptions::Subscriptions;
use base::{Mono, RegionName};
use context::outbox::{BARRIER_RETRY_INTERVAL, Progress, next_ticket};
use link::cursors::AckSync;
use std::collections::BTreeMap;
use subscription::env::SubId;

/// The subscriptions whose frames wait for one region.
#[derive(Debug, Default)]
pub(super) struct HeldAcks {
    /// The ticket of each subscription's barrier, and since when it waits.
    by_sub: BTreeMap<SubId, (u64, Mono)>,
    /// The latest ticket, which covers the earlier ones, and when it is requested.
    ticket: u64,
    pub(super) request_at: Mono,
}

impl ReplicatedSubs {
    /// Returns the frame if it may be sent now.
    pub(super) fn hold(
        &mut self,
        id: SubId,
        region: &RegionName,
        sync: AckSync,
        log: &TopicLog,
        env: &TopicEnv<'_>,
    ) -> Option<AckSync> {
        if !env.core.orders_progress(log.name().namespace()) || base::seeded::is_active("AcksOvertakeOutput") {
            return Some(sync);
        }
        if sync.wants_floors {
            return Some(AckSync { up_to: None, ..sync }); // I2
        }
        let state = self.state.or_default();
        state.by_sub.get_mut(&id)?.hold(region, sync); // I1
        state.last_ticket = next_ticket(state.last_ticket, env.now.mono);
        let held = state.held.entry(region.clone()).or_default();
        held.ticket = state.last_ticket;
        held.request_at = env.now.mono;
        held.by_sub.insert(id, (held.ticket, env.now.mono));
        None
    }

    /// Requests the barriers that are due. A region that is no longer the primary sends its frames at once.
    pub(super) fn request_barriers(&mut self, log: &TopicLog, subs: &mut Subscriptions, env: &mut TopicEnv<'_>) {
        let Some(state) = self.state.if_used().filter(|state| !state.held.is_empty()) else { return };
        if !env.core.orders_progress(log.name().namespace()) {
            let regions: Vec<RegionName> = state.held.keys().cloned().collect();
            return regions.iter().for_each(|region| self.release(region, u64::MAX, subs, env));
        }
        state.held.retain(|region, _| state.links.contains_key(region));
        for (region, held) in state.held.iter_mut().filter(|(_, held)| held.request_at <= env.now.mono) {
            held.request_at = env.now.mono + BARRIER_RETRY_INTERVAL;
            env.out.request_barrier(log.name(), region, Progress::Acks, held.ticket);
        }
    }

    /// Sends the frames that the barrier with this ticket covers.
    pub(crate) fn release(
        &mut self,
        region: &RegionName,
        ticket: u64,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(state) = self.state.if_used() else { return };
        let Some(held) = state.held.get_mut(region) else { return };
        for (id, _) in held.by_sub.extract_if(.., |_, (own, _)| *own <= ticket) {
            let Some((replica, link)) = state.by_sub.get_mut(&id).zip(state.links.get(region)) else { continue };
            for sync in replica.release(env.now.mono, region) {
                send_sync(env.out, region, *link, sync.encode());
            }
            subs.active.insert(id);
        }
        state.held.retain(|_, held| !held.by_sub.is_empty());
    }

    /// The regions for which acknowledgements wait, and since when.
    pub(crate) fn held_since(&self) -> impl Iterator<Item = (&RegionName, Mono)> {
        let oldest = |held: &HeldAcks| held.by_sub.values().map(|(_, since)| *since).min();
        self.state.held.iter().filter_map(move |(region, held)| Some((region, oldest(held)?)))
    }
}
