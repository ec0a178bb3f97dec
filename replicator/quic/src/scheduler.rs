//! Fair scheduler for the link frames of one connection.
//!
//! Bandwidth is shared between tenants, and a tenant's share between its links. Output is cut into slices, so that a large entry
//! delays others by at most one slice. A link keeps its stream; each tenant gets its own block of streams while blocks last, so
//! that its packet loss causes no head-of-line blocking for others.
//!
//! **Invariants**
//! - I1  frames of one link leave in the order in which they came.
//! - I2  a stream finishes one frame before the next begins.
//! - I3  queued frames take at most `bytes_max` plus one frame. Above that the largest tenant loses the entries of its
//!   largest link, whose receiver then requests them again.
//!
//! **Out of scope**  Frame encoding (`wire`, `compression`), backpressure (`unsent`), fair ordering (`fair_queue`).

use crate::fair_queue::FairQueue;
use crate::outbound::Queued;
use base::{TenantName, TopicName};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::region::RegionFrame;

/// Streams per block.
const BLOCK_STREAMS: usize = 8;
/// Dequeued bytes are reported to a link's sender in steps of this size.
const DEQUEUE_REPORT_BYTES: u64 = 64 << 10;

#[derive(Debug)]
struct Link {
    /// Number of its tenant.
    tenant: u32,
    stream: usize,
    frames: VecDeque<Queued>,
    bytes: u64,
    served: u64,
    /// Entry bytes dequeued since the last report to the sender.
    unreported: u64,
}

/// A partially written frame.
#[derive(Debug)]
struct PartialFrame {
    stream: usize,
    pieces: VecDeque<Bytes>,
    cost: u64,
}

#[derive(Debug, Default)]
struct Tenant {
    name: Option<TenantName>,
    block: usize,
    links: usize,
    queue: FairQueue<u64>,
    served: u64,
    bytes: u64,
    partial: Option<PartialFrame>,
}

/// The next bytes for one stream.
#[derive(Debug, Default)]
pub(crate) struct Slice {
    pub(crate) stream: usize,
    pub(crate) pieces: Vec<Bytes>,
    pub(crate) bytes: u64,
    /// The total cost of the frames that this slice completes.
    pub(crate) freed: u64,
    /// A report for a sender: the `link` field and the entry bytes dequeued.
    pub(crate) dequeued: Option<(u64, u64)>,
}

#[derive(Debug)]
pub(crate) struct LinkScheduler {
    streams: usize,
    bytes_max: u64,
    bytes: u64,
    links: BTreeMap<u64, Link>,
    numbers: BTreeMap<Option<TenantName>, u32>,
    next_number: u32,
    tenants: BTreeMap<u32, Tenant>,
    queue: FairQueue<u32>,
    /// Streams with a partially written frame.
    busy: BTreeSet<usize>,
}

impl LinkScheduler {
    pub(crate) fn new(lanes: usize, bytes_max: u64) -> Self {
        Self {
            streams: lanes.max(1),
            bytes_max,
            bytes: 0,
            links: BTreeMap::new(),
            numbers: BTreeMap::new(),
            next_number: 0,
            tenants: BTreeMap::new(),
            queue: FairQueue::default(),
            busy: BTreeSet::new(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Queues a link frame; returns the cost of the frames that were dropped as a result.
    pub(crate) fn push(&mut self, queued: Queued) -> u64 {
        let group = queued.group;
        let mut freed = 0;
        if let Some(topic) = queued.frame.opened_topic() {
            if let RegionFrame::Open { .. } = queued.frame {
                // A new attempt: the receiver ignores the remaining entries of the previous one.
                freed += self.drop_all(group, |frame| matches!(frame, RegionFrame::Entry { .. }));
            }
            self.admit(group, Some(topic));
        } else if !self.links.contains_key(&group) {
            self.admit(group, None);
        }
        let cost = queued.cost;
        let Some(link) = self.links.get_mut(&group) else { return freed + cost };
        let Some(tenant) = self.tenants.get_mut(&link.tenant) else { return freed + cost };
        if link.frames.is_empty() {
            tenant.queue.join(group, &mut link.served);
            if tenant.partial.is_none() && tenant.bytes == 0 {
                self.queue.join(link.tenant, &mut tenant.served);
            }
        }
        link.frames.push_back(queued);
        link.bytes += cost;
        tenant.bytes += cost;
        self.bytes += cost;
        if self.bytes > self.bytes_max { freed + self.shed() } else { freed }
    }

    /// Assigns a link to its tenant and a stream.
    fn admit(&mut self, group: u64, topic: Option<&TopicName>) {
        let name = topic.map(|topic| topic.namespace().tenant().clone());
        if let Some(link) = self.links.get(&group) {
            let known = self.tenants.get(&link.tenant).is_some_and(|tenant| tenant.name == name);
            if known || !link.frames.is_empty() {
                return;
            }
            self.remove_link(group);
        }
        let number = match self.numbers.get(&name) {
            Some(number) => *number,
            None => self.add_tenant(name),
        };
        let block_streams = BLOCK_STREAMS.min(self.streams);
        let Some(tenant) = self.tenants.get_mut(&number) else { return };
        tenant.links += 1;
        let stream = tenant.block * block_streams + usize::try_from(spread(group) % block_streams as u64).unwrap_or(0);
        let link = Link { tenant: number, stream, frames: VecDeque::new(), bytes: 0, served: 0, unreported: 0 };
        self.links.insert(group, link);
    }

    /// A new tenant gets the block with the fewest tenants.
    fn add_tenant(&mut self, name: Option<TenantName>) -> u32 {
        let blocks = (self.streams / BLOCK_STREAMS).max(1);
        let mut users = vec![0_usize; blocks];
        for tenant in self.tenants.values() {
            users[tenant.block] += 1;
        }
        let block = (0..blocks).min_by_key(|block| users[*block]).unwrap_or(0);
        let number = self.next_number;
        self.next_number += 1;
        self.numbers.insert(name.clone(), number);
        self.tenants.insert(number, Tenant { name, block, ..Tenant::default() });
        number
    }

    /// Removes a link that has no queued frames.
    fn remove_link(&mut self, group: u64) {
        let Some(link) = self.links.remove(&group) else { return };
        if let Some(tenant) = self.tenants.get_mut(&link.tenant) {
            tenant.links -= 1;
            self.remove_tenant(link.tenant);
        }
    }

    /// Removes a tenant if it has no links.
    fn remove_tenant(&mut self, number: u32) {
        if let Some(tenant) = self.tenants.get(&number).filter(|tenant| tenant.links == 0 && tenant.partial.is_none()) {
            self.numbers.remove(&tenant.name);
            self.tenants.remove(&number);
        }
    }

    /// Drops matching queued frames of a link; returns their cost.
    fn drop_all(&mut self, group: u64, is_dropped: impl Fn(&RegionFrame) -> bool) -> u64 {
        let Some(link) = self.links.get_mut(&group) else { return 0 };
        let Some(tenant) = self.tenants.get_mut(&link.tenant) else { return 0 };
        let had = !link.frames.is_empty();
        let before = link.bytes;
        link.frames.retain(|queued| !is_dropped(&queued.frame));
        link.bytes = link.frames.iter().map(|queued| queued.cost).sum();
        let freed = before - link.bytes;
        tenant.bytes -= freed;
        self.bytes -= freed;
        if had && link.frames.is_empty() {
            tenant.queue.leave(group, link.served);
            if tenant.partial.is_none() && tenant.queue.is_empty() {
                self.queue.leave(link.tenant, tenant.served);
            }
        }
        freed
    }

    /// I3.
    fn shed(&mut self) -> u64 {
        let largest = self.tenants.iter().max_by_key(|(_, tenant)| tenant.bytes).map(|(number, _)| *number);
        let links = self.links.iter().filter(|(_, link)| Some(link.tenant) == largest);
        match links.max_by_key(|(_, link)| link.bytes).map(|(group, _)| *group) {
            Some(group) => self.drop_all(group, RegionFrame::is_entry),
            None => 0,
        }
    }

    /// The next slice, of about `bytes_max`. `encode` is called for each frame when it is dequeued.
    pub(crate) fn next(
        &mut self,
        bytes_max: u64,
        mut encode: impl FnMut(&RegionFrame, &mut Vec<Bytes>),
    ) -> Option<Slice> {
        let (number, group) = self.choose()?;
        let mut slice = Slice::default();
        let mut is_over = false;
        while slice.bytes < bytes_max {
            let tenant = self.tenants.get_mut(&number)?;
            if tenant.partial.is_none() {
                let link = group.and_then(|group| Some((group, self.links.get_mut(&group)?)));
                let Some((group, link)) = link else { break };
                let Some(queued) = link.frames.pop_front() else { break };
                is_over = matches!(queued.frame, RegionFrame::Close { .. });
                let mut pieces = Vec::new();
                encode(&queued.frame, &mut pieces);
                tenant.queue.charge(group, &mut link.served, queued.cost, !link.frames.is_empty());
                link.record_dequeued(&queued, &mut slice);
                link.bytes -= queued.cost;
                tenant.bytes -= queued.cost;
                self.bytes -= queued.cost;
                self.busy.insert(link.stream);
                tenant.partial = Some(PartialFrame { stream: link.stream, pieces: pieces.into(), cost: queued.cost });
            }
            let Some(partial) = &mut tenant.partial else { break };
            slice.stream = partial.stream;
            fill_slice(partial, &mut slice, bytes_max);
            if partial.pieces.is_empty() {
                slice.freed += partial.cost;
                self.busy.remove(&partial.stream);
                tenant.partial = None;
            }
        }
        let tenant = self.tenants.get_mut(&number)?;
        let still_waits = tenant.partial.is_some() || !tenant.queue.is_empty();
        self.queue.charge(number, &mut tenant.served, slice.bytes, still_waits);
        if let Some(group) = group.filter(|group| is_over && self.links.get(group).is_some_and(|l| l.frames.is_empty()))
        {
            self.remove_link(group);
        }
        self.remove_tenant(number);
        Some(slice)
    }

    /// The next tenant, and its next link unless it has a partially written frame.
    fn choose(&self) -> Option<(u32, Option<u64>)> {
        self.queue.iter().find_map(|number| {
            let tenant = self.tenants.get(&number)?;
            if tenant.partial.is_some() {
                return Some((number, None));
            }
            // I2: with more tenants than blocks, tenants share streams.
            let is_free = |group: &u64| self.links.get(group).is_some_and(|link| !self.busy.contains(&link.stream));
            tenant.queue.iter().find(is_free).map(|group| (number, Some(group)))
        })
    }
}

impl Link {
    /// Counts dequeued entry bytes for the link's sender.
    fn record_dequeued(&mut self, queued: &Queued, slice: &mut Slice) {
        let RegionFrame::Entry { link, .. } = &queued.frame else { return };
        self.unreported += queued.cost;
        if self.unreported >= DEQUEUE_REPORT_BYTES {
            slice.dequeued = Some((*link, slice.dequeued.map_or(0, |(_, bytes)| bytes) + self.unreported));
            self.unreported = 0;
        }
    }
}

/// Moves bytes of a frame into a slice.
fn fill_slice(partial: &mut PartialFrame, slice: &mut Slice, bytes_max: u64) {
    while slice.bytes < bytes_max
        && let Some(mut piece) = partial.pieces.pop_front()
    {
        let room = usize::try_from(bytes_max - slice.bytes).unwrap_or(usize::MAX);
        if piece.len() > room {
            partial.pieces.push_front(piece.split_off(room));
        }
        slice.bytes += piece.len() as u64;
        slice.pieces.push(piece);
    }
}

/// Multiplying by an odd constant spreads consecutive groups.
fn spread(group: u64) -> u64 {
    group.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32
}

#[cfg(test)]
#[path = "scheduler_tests.rs"]
mod tests;
