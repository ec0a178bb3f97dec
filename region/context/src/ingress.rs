//! Inbound backpressure: each connection's unacknowledged publish bytes, and which sockets are paused.
//!
//! **Invariants**
//! - I1  a connection is paused exactly while its throttle queue is full, it is over `conn_bytes_max`, the broker is
//!   over its total and the tenant over its share, or too many of its receipts are held. Each pause and resume is emitted once.
//! - I2  `total` is the sum of all connections' pending bytes.
//! - I3  `receipts` holds, by tenant, all connections' receipts that wait for other regions.

use crate::outbox::Outbox;
use crate::scheduling::SchedulingClass;
use crate::tenant_memory::{ConnMemory, TenantMemory};
use api::budget::TenantBudget;
use api::io::{BrokerEffect, ClientEffect, ConnId};
use std::collections::{BTreeMap, BTreeSet};

/// Bytes published on one connection and not yet durable before its socket is no longer read.
pub const PENDING_BYTES_CONN_MAX: u64 = 16 * 1024 * 1024;
/// Half of what one log accepts.
pub const JOURNAL_WINDOW_MAX: u64 = 128 << 20;

/// Durable messages of one connection that may wait for other regions before its socket is paused.
const RECEIPTS_CONN_MAX: u64 = 50_000;
/// The same limit per tenant, about 50 MB. Pauses the connections that publish more such messages.
const RECEIPTS_TENANT_MAX: u64 = 250_000;

#[derive(Debug, Default)]
struct ConnFlow {
    pending_bytes: u64,
    memory: ConnMemory,
    is_full: bool,
    receipts: u64,
    /// The tenant that `receipts` count for.
    receipts_class: SchedulingClass,
    paused: bool,
}

/// The read side of all connections.
#[derive(Debug)]
pub struct Ingress {
    /// [`PENDING_BYTES_CONN_MAX`], or less under memory pressure.
    pub conn_bytes_max: u64,
    /// The process is at its memory limit.
    pub is_memory_exhausted: bool,
    flows: BTreeMap<ConnId, ConnFlow>,
    total: u64,
    total_max: u64,
    by_class: TenantMemory,
    /// Connections paused because of the total.
    stalled: BTreeSet<ConnId>,
    /// Receipts that wait for other regions.
    receipts: TenantBudget<SchedulingClass>,
    /// Connections paused because of held receipts.
    receipt_blocked: BTreeSet<(SchedulingClass, ConnId)>,
}

impl Ingress {
    /// `total_max`: bytes published on all connections and not yet durable.
    pub fn new(total_max: u64) -> Self {
        Self {
            conn_bytes_max: PENDING_BYTES_CONN_MAX,
            is_memory_exhausted: false,
            flows: BTreeMap::new(),
            total: 0,
            total_max: total_max.max(PENDING_BYTES_CONN_MAX),
            by_class: TenantMemory::default(),
            stalled: BTreeSet::new(),
            receipts: TenantBudget::new(RECEIPTS_TENANT_MAX),
            receipt_blocked: BTreeSet::new(),
        }
    }

    pub fn open(&mut self, conn: ConnId) {
        self.flows.insert(conn, ConnFlow::default());
    }

    pub fn close(&mut self, conn: ConnId, out: &mut Outbox) {
        if let Some(mut flow) = self.flows.remove(&conn) {
            self.by_class.set(&mut flow.memory, 0);
            self.total = self.total.saturating_sub(flow.pending_bytes);
            self.stalled.remove(&conn);
            self.resume_stalled(out);
            self.receipts.release(&flow.receipts_class, flow.receipts);
            self.receipt_blocked.remove(&(flow.receipts_class, conn));
            self.resume_receipt_blocked(flow.receipts_class, out);
        }
    }

    pub fn set_class(&mut self, conn: ConnId, class: SchedulingClass) {
        if let Some(flow) = self.flows.get_mut(&conn) {
            self.by_class.reassign(&mut flow.memory, class);
        }
    }

    /// Counts a durable message whose receipt waits for other regions. Its bytes are already released; only connections that
    /// publish such messages are ever paused for them.
    pub fn hold_receipt(&mut self, conn: ConnId, out: &mut Outbox) {
        let Some(flow) = self.flows.get_mut(&conn) else { return };
        if flow.receipts == 0 && !self.receipt_blocked.contains(&(flow.receipts_class, conn)) {
            flow.receipts_class = flow.memory.class;
        }
        flow.receipts += 1;
        self.receipts.take(&flow.receipts_class, 1); // I3
        if flow.receipts >= RECEIPTS_CONN_MAX || !self.receipts.has_room(&flow.receipts_class, 1) {
            self.receipt_blocked.insert((flow.receipts_class, conn));
            self.update(conn, out);
        }
    }

    /// The receipt was sent or is no longer needed.
    pub fn release_receipt(&mut self, conn: ConnId, out: &mut Outbox) {
        let Some(flow) = self.flows.get_mut(&conn) else { return };
        flow.receipts -= 1;
        let class = flow.receipts_class;
        self.receipts.release(&class, 1);
        self.resume_receipt_blocked(class, out);
    }

    /// Resumes a tenant's connections once it is down to half of its share, so that they do not flap at the limit.
    fn resume_receipt_blocked(&mut self, class: SchedulingClass, out: &mut Outbox) {
        if self.receipt_blocked.is_empty() || !self.receipts.has_room(&class, self.receipts.held_by(&class)) {
            return;
        }
        let flows = &self.flows;
        let is_free = |conn: &ConnId| flows.get(conn).is_none_or(|flow| flow.receipts < RECEIPTS_CONN_MAX / 2);
        let blocked = self.receipt_blocked.range((class, ConnId(0))..=(class, ConnId(u64::MAX)));
        let free: Vec<ConnId> = blocked.map(|(_, conn)| *conn).filter(is_free).collect();
        for conn in free {
            self.receipt_blocked.remove(&(class, conn));
            self.update(conn, out);
        }
    }

    /// A publish of `bytes` was taken from the connection.
    pub fn charge(&mut self, conn: ConnId, bytes: u64, out: &mut Outbox) {
        let Some(flow) = self.flows.get_mut(&conn) else { return };
        flow.pending_bytes += bytes;
        self.total += bytes;
        self.by_class.set(&mut flow.memory, flow.pending_bytes);
        if self.total >= self.total_max {
            // Tenants below half an even share add at most half the total. The second bound covers many small connections.
            let is_modest =
                self.by_class.of(flow.memory.class) < self.total_max / 2 / self.by_class.class_count().max(1);
            if !is_modest || self.total / 2 >= self.total_max {
                self.stalled.insert(conn);
            }
        }
        self.update(conn, out);
    }

    /// A publish of `bytes` has completed.
    pub fn release(&mut self, conn: ConnId, bytes: u64, out: &mut Outbox) {
        let Some(flow) = self.flows.get_mut(&conn) else { return };
        let released = bytes.min(flow.pending_bytes);
        flow.pending_bytes -= released;
        self.total -= released; // I2
        self.by_class.set(&mut flow.memory, flow.pending_bytes);
        // The rest may be stuck on topics that cannot write, which must not stop a connection whose topics can.
        if flow.pending_bytes == 0 && self.total / 2 < self.total_max {
            self.stalled.remove(&conn);
        }
        self.resume_stalled(out);
        self.update(conn, out);
    }

    fn resume_stalled(&mut self, out: &mut Outbox) {
        if self.total < self.total_max / 2 && !self.stalled.is_empty() {
            for stalled in std::mem::take(&mut self.stalled) {
                self.update(stalled, out);
            }
        }
    }

    /// Sets whether the connection's throttle queue is full.
    pub fn set_full(&mut self, conn: ConnId, is_full: bool, out: &mut Outbox) {
        if let Some(flow) = self.flows.get_mut(&conn).filter(|flow| flow.is_full != is_full) {
            flow.is_full = is_full;
            self.update(conn, out);
        }
    }

    /// The window of the storage class `object`. It shrinks under memory pressure, like that of a connection.
    pub fn journal_window(&self) -> u64 {
        self.total_max.min(JOURNAL_WINDOW_MAX) * self.conn_bytes_max.min(PENDING_BYTES_CONN_MAX)
            / PENDING_BYTES_CONN_MAX
    }

    pub fn pending_bytes(&self) -> u64 {
        self.total
    }

    pub fn pending_of(&self, class: SchedulingClass) -> u64 {
        self.by_class.of(class)
    }

    /// Whether reading from the connection's socket is paused.
    pub fn is_paused(&self, conn: ConnId) -> bool {
        self.flows.get(&conn).is_some_and(|flow| flow.paused)
    }

    fn update(&mut self, conn: ConnId, out: &mut Outbox) {
        let Some(flow) = self.flows.get_mut(&conn) else { return };
        let stalled = self.stalled.contains(&conn) || self.receipt_blocked.contains(&(flow.receipts_class, conn));
        // Resume at half, so that a connection does not flap at the limit.
        let bound = if flow.paused { self.conn_bytes_max / 2 } else { self.conn_bytes_max };
        let pause = stalled || flow.is_full || flow.pending_bytes >= bound; // I1
        if pause != flow.paused {
            flow.paused = pause;
            let effect = if pause { ClientEffect::PauseReads { conn } } else { ClientEffect::ResumeReads { conn } };
            out.effect(BrokerEffect::Client(effect));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn effects(out: &mut Outbox) -> Vec<&'static str> {
        out.take_effects()
            .iter()
            .filter_map(|effect| match effect {
                BrokerEffect::Client(ClientEffect::PauseReads { .. }) => Some("pause"),
                BrokerEffect::Client(ClientEffect::ResumeReads { .. }) => Some("resume"),
                _ => None,
            })
            .collect()
    }

    #[test]
    fn a_connection_over_its_pending_bound_is_paused_until_half_is_answered() {
        let mut ingress = Ingress::new(u64::MAX);
        let mut out = Outbox::new();
        ingress.open(ConnId(1));
        ingress.charge(ConnId(1), PENDING_BYTES_CONN_MAX, &mut out);
        assert_eq!(effects(&mut out), ["pause"]);
        ingress.release(ConnId(1), 1, &mut out);
        assert!(effects(&mut out).is_empty());
        ingress.release(ConnId(1), PENDING_BYTES_CONN_MAX / 2, &mut out);
        assert_eq!(effects(&mut out), ["resume"]);
    }

    #[test]
    fn exceeding_the_total_pauses_a_connection_and_closing_one_frees_its_bytes() {
        let mut ingress = Ingress::new(PENDING_BYTES_CONN_MAX);
        let mut out = Outbox::new();
        ingress.open(ConnId(1));
        ingress.open(ConnId(2));
        ingress.charge(ConnId(1), PENDING_BYTES_CONN_MAX - 1, &mut out);
        ingress.charge(ConnId(2), 10, &mut out);
        assert_eq!(effects(&mut out), ["pause"]);
        ingress.close(ConnId(1), &mut out);
        assert_eq!(effects(&mut out), ["resume"]);
        assert_eq!(ingress.pending_bytes(), 10);
    }

    #[test]
    fn a_connection_whose_publishes_complete_is_not_held_by_one_that_is_stuck() {
        let mut ingress = Ingress::new(PENDING_BYTES_CONN_MAX);
        let mut out = Outbox::new();
        for (conn, bytes) in [(1, PENDING_BYTES_CONN_MAX - 1), (2, 10)] {
            ingress.open(ConnId(conn));
            ingress.charge(ConnId(conn), bytes, &mut out);
        }
        ingress.release(ConnId(2), 10, &mut out);
        assert_eq!(effects(&mut out), ["pause", "resume"]);
    }

    #[test]
    fn the_total_pauses_the_tenant_that_fills_it_and_not_a_modest_one() {
        let mut ingress = Ingress::new(PENDING_BYTES_CONN_MAX);
        let mut out = Outbox::new();
        for (conn, class, bytes) in [(1, 1, PENDING_BYTES_CONN_MAX - 1), (2, 1, 10), (3, 2, 1 << 20)] {
            ingress.open(ConnId(conn));
            ingress.set_class(ConnId(conn), SchedulingClass(class));
            ingress.charge(ConnId(conn), bytes, &mut out);
        }
        assert_eq!([2, 3].map(|conn| ingress.is_paused(ConnId(conn))), [true, false]);
        ingress.close(ConnId(3), &mut out);
        assert_eq!(ingress.pending_of(SchedulingClass(2)), 0);
    }

    #[test]
    fn held_receipts_pause_only_the_connection_with_too_many() {
        let mut ingress = Ingress::new(u64::MAX);
        let mut out = Outbox::new();
        ingress.open(ConnId(1));
        ingress.open(ConnId(2));
        (0..RECEIPTS_CONN_MAX).for_each(|_| ingress.hold_receipt(ConnId(1), &mut out));
        ingress.hold_receipt(ConnId(2), &mut out);
        assert_eq!((effects(&mut out), ingress.is_paused(ConnId(1))), (vec!["pause"], true));
        (0..=RECEIPTS_CONN_MAX / 2).for_each(|_| ingress.release_receipt(ConnId(1), &mut out));
        assert_eq!(effects(&mut out), ["resume"]);
        ingress.close(ConnId(1), &mut out);
        ingress.release_receipt(ConnId(1), &mut out);
        assert_eq!(ingress.receipts.held_by(&SchedulingClass::UNASSIGNED), 1);
    }

    #[test]
    fn the_waiting_receipts_of_one_tenant_pause_no_other_and_closed_connections_free_them() {
        let mut ingress = Ingress::new(u64::MAX);
        let mut out = Outbox::new();
        let floods = (1..=5).map(|conn| (conn, 1, RECEIPTS_CONN_MAX));
        for (conn, class, receipts) in floods.chain([(6, 1, 1), (7, 2, 1_000)]) {
            ingress.open(ConnId(conn));
            ingress.set_class(ConnId(conn), SchedulingClass(class));
            (0..receipts).for_each(|_| ingress.hold_receipt(ConnId(conn), &mut out));
        }
        assert_eq!([6, 7].map(|conn| ingress.is_paused(ConnId(conn))), [true, false]);
        (1..=5).for_each(|conn| ingress.close(ConnId(conn), &mut out));
        assert!(!ingress.is_paused(ConnId(6)));
    }
}
