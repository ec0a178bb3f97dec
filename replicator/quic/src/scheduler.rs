//! What waits for the line, and who may use it next.
//!
//! **What**  The line is shared between tenants, and a tenant's share between its links. What goes out is cut into slices, so that an
//! entry of megabytes holds up others no longer than one of them. A link keeps its lane (a stream); tenants have rows of lanes of
//! their own while there are rows: what one of them lost on the way holds up no other.
//!
//! **Invariants**
//! - I1  frames of one link leave in the order in which they came.
//! - I2  a lane finishes one frame before the next begins.
//! - I3  what waits takes at most `bytes_max` and one frame. Beyond that the tenant that has most loses entries of its largest link,
//!   whose remote end then asks for them again.
//!
//! **Not here**  Bytes of frames (`wire`, `press`), when the line takes more (`gauge`), who is next (`turns`).

use crate::fair_queue::FairQueue;
use crate::outbound::Queued;
use base::{TenantName, TopicName};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::region::RegionFrame;

/// Lanes of one row.
const BLOCK_STREAMS: usize = 8;
/// A link's sender hears of what has left when it is this much, in bytes.
const DEQUEUE_REPORT_BYTES: u64 = 64 << 10;

#[derive(Debug)]
struct Link {
    /// Number of its tenant.
    tenant: u32,
    stream: usize,
    frames: VecDeque<Queued>,
    bytes: u64,
    served: u64,
    /// Bytes of entries that have left since its sender was told.
    unreported: u64,
}

/// A frame that has begun to leave.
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

/// What goes to one lane next.
#[derive(Debug, Default)]
pub(crate) struct Slice {
    pub(crate) stream: usize,
    pub(crate) pieces: Vec<Bytes>,
    pub(crate) bytes: u64,
    /// What the frames that it completes took from the bound.
    pub(crate) freed: u64,
    /// The `link` field of entries of which so many bytes have left.
    pub(crate) dequeued: Option<(u64, u64)>,
}

/// The machine.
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
    /// Lanes with a frame that has begun.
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

    /// Takes a frame of a link; answers what was given up for it.
    pub(crate) fn push(&mut self, queued: Queued) -> u64 {
        let group = queued.group;
        let mut freed = 0;
        if let Some(topic) = queued.frame.opened_topic() {
            if let RegionFrame::Open { .. } = queued.frame {
                // A new attempt: the remote end ignores what is left of the one before.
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

    /// Gives a link its tenant and its lane.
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

    /// A new tenant gets the row that fewest others have.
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

    /// Forgets a link without frames.
    fn remove_link(&mut self, group: u64) {
        let Some(link) = self.links.remove(&group) else { return };
        if let Some(tenant) = self.tenants.get_mut(&link.tenant) {
            tenant.links -= 1;
            self.remove_tenant(link.tenant);
        }
    }

    /// Forgets a tenant without links.
    fn remove_tenant(&mut self, number: u32) {
        if let Some(tenant) = self.tenants.get(&number).filter(|tenant| tenant.links == 0 && tenant.partial.is_none()) {
            self.numbers.remove(&tenant.name);
            self.tenants.remove(&number);
        }
    }

    /// Drops frames that wait on a link; answers what they took.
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

    /// The next slice, of about `bytes_max`. `encode` makes a frame's bytes when its turn has come.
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

    /// The tenant whose turn it is, and its link whose turn it is unless a frame has begun.
    fn choose(&self) -> Option<(u32, Option<u64>)> {
        self.queue.iter().find_map(|number| {
            let tenant = self.tenants.get(&number)?;
            if tenant.partial.is_some() {
                return Some((number, None));
            }
            // I2: where tenants are more than rows, they meet in a lane.
            let is_free = |group: &u64| self.links.get(group).is_some_and(|link| !self.busy.contains(&link.stream));
            tenant.queue.iter().find(is_free).map(|group| (number, Some(group)))
        })
    }
}

impl Link {
    /// Counts what leaves, for the link's sender.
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
