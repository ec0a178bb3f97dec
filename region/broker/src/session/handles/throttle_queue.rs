//! Per-producer queues of throttled publishes, and their memory accounting.
//!
//! **Invariants**
//! - I1  a queue is never empty, and its first request is a throttled message.
//! - I2  the per-connection, per-tenant and total sums equal those of the queues.
//! - I3  a queue that finds a sum over its bound pauses only its own connection, until the queue is next updated.
//!
//! **Out of scope**  Deciding what waits (`limits`), resuming (`throttle`).

use api::client::ProducerKey;
use api::io::ConnId;
use api::request::ClientRequest;
use base::{FixedMap, Mono, TenantName};
use context::limits::{Charge, Throttle};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// Queued bytes per connection, per tenant and in total at which socket reads pause.
pub(crate) const CONN_BYTES_MAX: u64 = 16 << 20;
pub(crate) const TENANT_BYTES_MAX: u64 = 32 << 20;
const TOTAL_BYTES_MAX: u64 = 256 << 20;
/// Overhead of a request besides its message or schema, and the metadata allowance of a producer request.
const REQUEST_BYTES: usize = 256;
const PRODUCER_BYTES: usize = 16 << 10;
/// How often a throttled producer checks whether its quota was raised.
const RECHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The queued requests of one producer, in order.
#[derive(Debug)]
pub(crate) struct ThrottledPublishQueue {
    tenant: TenantName,
    requests: VecDeque<ClientRequest>,
    bytes: u64,
    /// The charge of the first request.
    charge: Charge,
}

impl ThrottledPublishQueue {
    pub(crate) fn new(tenant: TenantName) -> Self {
        Self { tenant, requests: VecDeque::new(), bytes: 0, charge: Charge::Due }
    }

    pub(crate) fn pop(&mut self) -> Option<(ClientRequest, Charge)> {
        let request = self.requests.pop_front()?;
        self.bytes -= cost(&request);
        Some((request, std::mem::replace(&mut self.charge, Charge::Due)))
    }
}

fn cost(request: &ClientRequest) -> u64 {
    let bytes = match request {
        ClientRequest::Publish(request) => request.body.len(),
        ClientRequest::CreateProducer(request) => {
            PRODUCER_BYTES + request.schema.as_ref().map_or(0, |schema| schema.schema_data.len())
        }
        _ => 0,
    };
    (REQUEST_BYTES + bytes) as u64
}

#[derive(Debug)]
struct Parked {
    queue: ThrottledPublishQueue,
    due: Option<Mono>,
    /// The log or a consumer is full, so reading more from the socket would only fill memory.
    lacks_capacity: bool,
    pauses: bool,
}

#[derive(Debug, Default)]
struct ConnTotals {
    bytes: u64,
    pausing: usize,
}

/// The throttle queues of all producers.
#[derive(Debug, Default)]
pub(crate) struct ThrottleQueues {
    by_key: BTreeMap<ProducerKey, Parked>,
    due: BTreeSet<(Mono, ProducerKey)>,
    by_conn: FixedMap<ConnId, ConnTotals>,
    by_tenant: BTreeMap<TenantName, u64>,
    total: u64,
    /// Replaces [`TOTAL_BYTES_MAX`].
    pub(crate) total_max: Option<u64>,
}

impl ThrottleQueues {
    /// Parks a queue with `first`, which must wait, at its head (I1).
    pub(crate) fn park(
        &mut self,
        now: Mono,
        key: ProducerKey,
        mut queue: ThrottledPublishQueue,
        first: ClientRequest,
        wait: Throttle,
    ) {
        let (pass_at, due) = match wait {
            Throttle::Quota(until) => (until, Some(until.min(now + RECHECK_INTERVAL))),
            Throttle::Capacity(until) => (now, Some(until)),
            Throttle::Share => (now, None),
        };
        queue.bytes += cost(&first);
        queue.requests.push_front(first);
        queue.charge = Charge::Taken { pass_at };
        self.insert(key, Parked { queue, due, lacks_capacity: matches!(wait, Throttle::Capacity(_)), pauses: false });
    }

    /// Appends a request to its producer's queue; returns it if there is no queue.
    pub(crate) fn push(&mut self, key: ProducerKey, request: ClientRequest) -> Option<ClientRequest> {
        // Removing and inserting the queue updates the sums, and whether it pauses the connection.
        let Some(mut parked) = self.remove(key) else { return Some(request) };
        parked.queue.bytes += cost(&request);
        parked.queue.requests.push_back(request);
        self.insert(key, parked);
        None
    }

    pub(crate) fn take(&mut self, key: ProducerKey) -> Option<ThrottledPublishQueue> {
        let parked = self.remove(key)?;
        Some(parked.queue)
    }

    /// Drops a closed connection's queues. Their messages have no receipts, so the client resends them.
    pub(crate) fn close(&mut self, conn: ConnId) {
        let all = ProducerKey { conn, producer_id: 0 }..=ProducerKey { conn, producer_id: u64::MAX };
        for key in self.by_key.range(all).map(|(key, _)| *key).collect::<Vec<_>>() {
            self.remove(key);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_key.is_empty()
    }

    pub(crate) fn pauses(&self, conn: ConnId) -> bool {
        self.by_conn.get(&conn).is_some_and(|sums| sums.pausing > 0)
    }

    pub(crate) fn bytes_of(&self, tenant: &TenantName) -> u64 {
        self.by_tenant.get(tenant).copied().unwrap_or(0)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due.first().map(|(at, _)| *at)
    }

    /// The queues that are due, earliest first.
    pub(crate) fn due(&self, now: Mono) -> Vec<ProducerKey> {
        self.due.iter().take_while(|(at, _)| *at <= now).map(|(_, key)| *key).collect()
    }

    fn insert(&mut self, key: ProducerKey, mut parked: Parked) {
        assert!(
            matches!(parked.queue.requests.front(), Some(ClientRequest::Publish(_))),
            "ThrottleQueues I1: a queue starts with a publish"
        );
        let sums = self.by_conn.entry(key.conn).or_default();
        let of_tenant = self.by_tenant.entry(parked.queue.tenant.clone()).or_default();
        for sum in [&mut sums.bytes, &mut *of_tenant, &mut self.total] {
            *sum += parked.queue.bytes;
        }
        let total_max = self.total_max.unwrap_or(TOTAL_BYTES_MAX);
        let tenant_max = TENANT_BYTES_MAX.min(total_max / 2);
        let is_over = sums.bytes >= CONN_BYTES_MAX || *of_tenant >= tenant_max || self.total >= total_max;
        parked.pauses = parked.lacks_capacity || is_over; // I3
        sums.pausing += usize::from(parked.pauses);
        if let Some(at) = parked.due {
            self.due.insert((at, key));
        }
        self.by_key.insert(key, parked);
    }

    fn remove(&mut self, key: ProducerKey) -> Option<Parked> {
        let parked = self.by_key.remove(&key)?;
        let ThrottledPublishQueue { tenant, bytes, .. } = &parked.queue;
        let (Some(sums), Some(of_tenant)) = (self.by_conn.get_mut(&key.conn), self.by_tenant.get_mut(tenant)) else {
            panic!("ThrottleQueues I2: every queue is counted in the sums");
        };
        for sum in [&mut sums.bytes, &mut *of_tenant, &mut self.total] {
            *sum -= bytes;
        }
        sums.pausing -= usize::from(parked.pauses);
        if *of_tenant == 0 {
            self.by_tenant.remove(tenant);
        }
        if sums.bytes == 0 {
            self.by_conn.remove(&key.conn);
        }
        if let Some(at) = parked.due {
            self.due.remove(&(at, key));
        }
        Some(parked)
    }
}
