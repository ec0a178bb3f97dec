//! Reports a deletion of records to a standby only after the messages that were stored before it (ADR 0042).
//!
//! Kafka Streams deletes the records of a repartition topic once it has written their output. A standby that followed at once could
//! have neither after a failover.
//!
//! **Tests**  `region/broker/src/topic_tests/recovery_point.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::links::Links;
use base::{Mono, RegionName};
use context::outbox::{BARRIER_RETRY_INTERVAL, Progress, next_ticket};
use context::primary::Routing;
use subscription::log_start::deleted_before;

/// One link's part, from the topic's first deletion on.
#[derive(Debug, Default)]
pub(crate) struct DeletionOrder {
    /// The offset that the region is told.
    released: u64,
    /// The offset that the barrier with `ticket` releases.
    requested: Option<u64>,
    ticket: u64,
    pub(super) request_at: Option<Mono>,
}

impl Links {
    /// The offset before which the region is told that records are deleted.
    pub(super) fn deleted_before_for(&self, region: &RegionName, log: &TopicLog) -> u64 {
        if !log.settings().is_protected_primary {
            return deleted_before(log.ledger());
        }
        self.out.get(region).and_then(|link| link.deletion.as_ref()).map_or(0, |order| order.released)
    }

    /// Requests the barriers that are due. A switchover waits for the messages itself.
    pub(crate) fn settle_deletions(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let (now, before) = (env.now.mono, deleted_before(log.ledger()));
        if before == 0 {
            return;
        }
        let is_moving = matches!(env.core.producer_routing(log.name().namespace()), Routing::Switchover(..));
        let mut released = Vec::new();
        for (region, link) in &mut self.out {
            let order = link.deletion.get_or_insert_default();
            if is_moving || !log.settings().is_protected_primary {
                released.extend((order.released < before).then(|| region.clone()));
                **order = DeletionOrder { released: before, ticket: order.ticket, ..DeletionOrder::default() };
            } else if order.released >= before || !env.core.is_region_up(region) {
                order.request_at = None;
            } else if order.request_at.is_none_or(|at| at <= now) {
                if order.requested.is_none() {
                    (order.requested, order.ticket) = (Some(before), next_ticket(order.ticket, now));
                }
                order.request_at = Some(now + BARRIER_RETRY_INTERVAL);
                env.out.request_barrier(log.name(), region, Progress::Deletion, order.ticket);
            }
        }
        self.report_replica_state(|to| released.contains(to), env.out, log);
    }

    pub(crate) fn release_deletion(
        &mut self,
        region: &RegionName,
        ticket: u64,
        log: &TopicLog,
        env: &mut TopicEnv<'_>,
    ) {
        let order =
            self.out.get_mut(region).and_then(|link| link.deletion.as_mut()).filter(|order| order.ticket == ticket);
        if let Some(order) = order {
            (order.released, order.request_at) = (order.requested.take().unwrap_or(order.released), None);
            self.report_replica_state(|to| to == region, env.out, log);
        }
    }
}
