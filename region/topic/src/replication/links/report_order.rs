//! The parts of a replica's report that reach a standby only after the messages that were stored before them (ADR 0042).
//!
//! Kafka Streams deletes the records of a repartition topic once it has written their output. A standby that followed at once could
//! have neither after a failover. And entries of transactions are decided only when the standby has their commit records (ADR 0043).
//!
//! **Tests**  `region/broker/src/topic_tests/recovery_point.rs`, `region/broker/src/topic_tests/whole_transactions.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::links::Links;
use base::{Mono, Position, RegionName};
use context::outbox::{BARRIER_RETRY_INTERVAL, Progress, next_ticket};
use context::primary::Routing;
use std::time::Duration;
use subscription::log_start::deleted_before;

/// Between two barriers for decided entries. Each report costs the standby a write.
const DECIDED_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Ordered {
    /// The offset before which records are deleted.
    pub(super) deleted_before: u64,
    /// Every transaction with an entry up to here has ended.
    pub(super) decided: Option<Position>,
}

impl Ordered {
    fn of(log: &TopicLog) -> Self {
        let decided = || {
            let finished = log.txns().as_used().and_then(|txns| txns.last_finished());
            // A trim forgets the last transaction.
            let dropped = Some(log.chain().dropped_up_to()).filter(|dropped| *dropped > Position::EARLIEST);
            finished.map(|last| last.min(log.ended_position())).max(dropped)
        };
        let decided = if log.settings().is_protected_primary { decided() } else { None };
        Self { deleted_before: deleted_before(log.ledger()), decided }
    }
}

/// One link's part, from the topic's first deletion or transaction on.
#[derive(Debug, Default)]
pub(crate) struct ReportOrder {
    /// What the region is told.
    released: Ordered,
    /// What the barrier with `ticket` releases.
    requested: Option<Ordered>,
    ticket: u64,
    pub(super) request_at: Option<Mono>,
    /// When a barrier may begin that releases no deletion.
    decided_at: Mono,
}

impl ReportOrder {
    /// The ticket of a barrier that is to be requested now.
    fn poll(&mut self, wanted: Ordered, now: Mono) -> Option<u64> {
        let has_deletion = wanted.deleted_before > self.released.deleted_before;
        if self.requested.is_none() {
            let is_needed = has_deletion || wanted.decided > self.released.decided;
            self.request_at = is_needed.then_some(if has_deletion { now } else { self.decided_at });
        }
        self.request_at.take_if(|at| *at <= now)?;
        if self.requested.is_none() {
            self.requested = Some(wanted);
            self.ticket = next_ticket(self.ticket, now);
            self.decided_at = now + DECIDED_INTERVAL;
        }
        self.request_at = Some(now + BARRIER_RETRY_INTERVAL);
        Some(self.ticket)
    }
}

impl Links {
    /// What the region is told.
    pub(super) fn ordered_for(&self, region: &RegionName, log: &TopicLog) -> Ordered {
        if !log.settings().is_protected_primary {
            return Ordered::of(log);
        }
        self.out.get(region).and_then(|link| link.report.as_ref()).map(|order| order.released).unwrap_or_default()
    }

    /// Requests the barriers that are due. A switchover waits for the messages itself.
    pub(crate) fn settle_reports(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        if self.out.is_empty() {
            return;
        }
        let wanted = Ordered::of(log);
        let mut released = Vec::new();
        for (region, link) in
            self.out.iter_mut().filter(|(_, link)| link.report.is_some() || wanted != Ordered::default())
        {
            let order = link.report.get_or_insert_default();
            if order.released == wanted && order.request_at.is_none() {
                continue;
            }
            let is_moving = matches!(env.core.producer_routing(log.name().namespace()), Routing::Switchover(..));
            if is_moving || !log.settings().is_protected_primary {
                released.extend((order.released.deleted_before < wanted.deleted_before).then(|| region.clone()));
                order.released.deleted_before = wanted.deleted_before;
                order.requested = None;
                order.request_at = None;
            } else if !env.core.is_region_up(region) {
                order.requested = None;
                order.request_at = None;
            } else if let Some(ticket) = order.poll(wanted, env.now.mono) {
                env.out.request_barrier(log.name(), region, Progress::Report, ticket);
            }
        }
        if !released.is_empty() {
            self.report_replica_state(|to| released.contains(to), env.out, log);
        }
    }

    pub(crate) fn release_report(&mut self, region: &RegionName, ticket: u64, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let order = self.out.get_mut(region).and_then(|link| link.report.as_mut());
        if let Some(order) = order.filter(|order| order.ticket == ticket) {
            order.released = order.requested.take().unwrap_or(order.released);
            order.request_at = None;
            self.report_replica_state(|to| to == region, env.out, log);
        }
    }
}
