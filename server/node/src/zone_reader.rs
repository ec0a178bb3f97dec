//! Reads the bodies that an owner in another zone has sent as references: from a bookie of this node's zone, from a journal, or from
//! an offloaded ledger (ADR 0057).
//!
//! The references of one session to one ledger form a queue, which has one request in flight for its first entries.
//!
//! **Invariants**
//! - I1  every reference gets one [`ZoneReadEffect::Done`] within [`READ_TIMEOUT`].
//! - I2  a body is returned only if it has the length and checksum of its reference.
//! - I3  no bookie of another zone is read.
//!
//! **Out of scope**  The order of events, and the fallback to the owner (`relay`). The owner's window bounds the references.
//!
//! **Tests**  `zone_reader/tests.rs`.

#[cfg(test)]
mod tests;

use crate::relay::Reference;
use api::remote::RemoteId;
use base::{Effects, EntryData, EntryId, LedgerId, Mono, NodeId, RequestId};
use bytes::Bytes;
use context::BrokerContext;
use context::owners::Component;
use ledger::LedgerMetadata;
use meta_api::{MetaRequest, MetaResponse};
use offload::{Location, ReadRequest, StoreRequest, StoreResponse, StoreResult};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use wire::bookie::{BookieRequest, ReadOutcome};

const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// A bookie outside the ack quorum may get an entry after this node gets its reference.
const RETRY_DELAY_MIN: Duration = Duration::from_millis(5);
/// How long an empty queue keeps the metadata of its ledger.
const IDLE_MAX: Duration = Duration::from_secs(60);
const READ_BYTES_MAX: u32 = 1 << 20;
/// A read continues over so many entries without a reference: small ones, markers, or those of other consumers.
const GAP_ENTRIES_MAX: u32 = 32;
/// Allows for the head and the framing of a stored entry.
const ENTRY_OVERHEAD_BYTES: u32 = 256;

/// Bytes of the bodies that were sent as references.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ZoneReadStats {
    pub read_bytes: u64,
    /// Requested from the owner after all.
    pub fallback_bytes: u64,
}

#[derive(Debug)]
pub(crate) enum ZoneReadEffect {
    Meta {
        id: RequestId,
        request: MetaRequest,
    },
    Bookie {
        session: RemoteId,
        to: NodeId,
        request: BookieRequest,
    },
    Store {
        id: RequestId,
        request: StoreRequest,
    },
    /// `body` is `None` if it cannot be read in this zone.
    Done {
        session: RemoteId,
        reference: u64,
        body: Option<Bytes>,
    },
}

#[derive(Debug)]
pub(crate) enum ZoneReadResponse {
    Meta(MetaResponse),
    Bookie(ReadOutcome),
    Store(StoreResult),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct QueueKey {
    session: RemoteId,
    ledger: LedgerId,
    is_released: bool,
}

#[derive(Debug)]
enum Storage {
    Ensemble(LedgerMetadata),
    Offloaded(Arc<Location>),
}

impl Storage {
    fn decode(key: QueueKey, value: &[u8]) -> Option<Self> {
        if key.is_released {
            return serde_json::from_slice(value).ok().map(|location| Self::Offloaded(Arc::new(location)));
        }
        let metadata: LedgerMetadata = serde_json::from_slice(value).ok()?;
        metadata.check().is_ok().then_some(Self::Ensemble(metadata))
    }
}

#[derive(Debug, Default)]
struct Queue {
    /// With their arrival times.
    waiting: VecDeque<(Mono, Reference)>,
    storage: Option<Storage>,
    /// The sequence number of the request in flight.
    request: Option<u64>,
    due: Mono,
}

impl Queue {
    /// `None` if there is nothing to read, or no replica in this zone.
    fn next_request(&self, key: QueueKey, id: RequestId, core: &BrokerContext) -> Option<ZoneReadEffect> {
        let ledger = key.ledger;
        let from = self.waiting.front()?.1.position.entry;
        let mut entries_max = 0_u32;
        let mut bytes_max = 0_u32;
        for (_, reference) in &self.waiting {
            let gap = u32::try_from(reference.position.entry.0 - from.0 - i64::from(entries_max)).unwrap_or(u32::MAX);
            if gap > GAP_ENTRIES_MAX || bytes_max >= READ_BYTES_MAX {
                break;
            }
            entries_max += gap + 1;
            let skipped_bytes = reference.length.saturating_mul(gap).min(READ_BYTES_MAX);
            bytes_max = (bytes_max + skipped_bytes + ENTRY_OVERHEAD_BYTES).saturating_add(reference.length);
        }
        Some(match &self.storage {
            None => {
                let key = if key.is_released { offload::keys::location(ledger) } else { ledger.key() };
                ZoneReadEffect::Meta { id, request: MetaRequest::Get { key } }
            }
            Some(Storage::Ensemble(metadata)) => {
                let request = BookieRequest::Read { id, ledger, from, entries_max, bytes_max, fence: false };
                ZoneReadEffect::Bookie { session: key.session, to: replica_in_zone(metadata, from, core)?, request }
            }
            Some(Storage::Offloaded(location)) => {
                let location = Arc::clone(location);
                let from = u64::try_from(from.0).ok()?;
                let read = ReadRequest { location, from, entries_max, bytes_max, is_sparse: false, next: None };
                ZoneReadEffect::Store { id, request: StoreRequest::Read(read) }
            }
        })
    }

    /// Removes the first reference if `stored` is its entry (I2). Returns its id and the body.
    fn resolve(&mut self, mut stored: EntryData, core: &BrokerContext) -> Option<(u64, Bytes)> {
        let (_, reference) = self.waiting.front()?;
        if let Some((topic, params)) = &reference.source.key {
            // A restored ledger was encrypted under the id that its objects name.
            let ledger = match &self.storage {
                Some(Storage::Offloaded(location)) => location.ledger,
                _ => reference.position.ledger,
            };
            let log = tenancy::keys::managed_ledger_key(topic);
            let cipher = core.keyring.log_keys(topic.tenant())?.cipher(&log, ledger, *params)?;
            stored = cipher.decrypt(reference.position.entry, &stored).ok()?;
        }
        // A slice would keep the whole block alive while a slow client holds one message.
        let body = Bytes::copy_from_slice(reference.find_in(&stored.body)?);
        Some((self.waiting.pop_front()?.1.id, body))
    }
}

/// This node if it has a replica of the entry, or else a live one of its zone (I3). Every node reads a journal itself.
fn replica_in_zone(metadata: &LedgerMetadata, entry: EntryId, core: &BrokerContext) -> Option<NodeId> {
    let own = core.options.node.node();
    let bookies = &metadata.fragment_of(entry).bookies;
    let zone = core.zone_of(own)?;
    let replicas = metadata.replication.write_set(entry).iter().filter_map(|slot| bookies.get(slot as usize).copied());
    let is_up = |node| core.cluster.view().is_none_or(|view| view.alive(node).is_some());
    replicas
        .filter(|node| node.is_journal() || (core.zone_of(*node) == Some(zone) && is_up(*node)))
        .min_by_key(|node| *node != own)
}

#[derive(Debug, Default)]
pub(crate) struct ZoneReader {
    queues: BTreeMap<QueueKey, Queue>,
    /// One for each queue.
    timers: BTreeSet<(Mono, QueueKey)>,
    requests: BTreeMap<u64, QueueKey>,
    last_request: u64,
    pub(crate) stats: ZoneReadStats,
}

impl ZoneReader {
    /// The read starts at the next deadline, which is now, so that references that arrive together share it.
    pub(crate) fn read(&mut self, now: Mono, session: RemoteId, reference: Reference) {
        let key = QueueKey { session, ledger: reference.position.ledger, is_released: reference.source.is_released };
        let mut queue = self.take(key).unwrap_or_default();
        let due = if queue.waiting.is_empty() { now } else { queue.due };
        queue.waiting.push_back((now, reference));
        self.put(key, queue, due);
    }

    pub(crate) fn handle_response(
        &mut self,
        now: Mono,
        id: RequestId,
        response: ZoneReadResponse,
        core: &BrokerContext,
        fx: &mut Effects<ZoneReadEffect>,
    ) {
        let Some(key) = self.requests.remove(&id.seq) else { return };
        let Some(mut queue) = self.take(key) else { return };
        queue.request = None;
        let entries: Vec<EntryData> = match response {
            ZoneReadResponse::Meta(MetaResponse::Value(Some(stored))) => {
                queue.storage = Storage::decode(key, &stored.value);
                return if queue.storage.is_some() {
                    self.advance(now, key, queue, core, fx)
                } else {
                    self.fail(key, queue, fx)
                };
            }
            ZoneReadResponse::Bookie(ReadOutcome::NoSuchEntry | ReadOutcome::NoSuchLedger) => {
                let arrived = queue.waiting.front().map_or(now, |(arrived, _)| *arrived);
                let retry_at = now + now.since(arrived).max(RETRY_DELAY_MIN);
                return self.put(key, queue, retry_at.min(arrived + READ_TIMEOUT));
            }
            ZoneReadResponse::Bookie(ReadOutcome::Entries(entries)) if !entries.is_empty() => {
                entries.into_iter().map(|stored| stored.data).collect()
            }
            ZoneReadResponse::Store(Ok(StoreResponse::Entries(entries))) if !entries.is_empty() => entries,
            _ => return self.fail(key, queue, fx),
        };
        let awaited = |queue: &Queue| queue.waiting.front().map(|(_, reference)| reference.position.entry.0);
        for (entry, stored) in (awaited(&queue).unwrap_or(0)..).zip(entries) {
            if awaited(&queue) != Some(entry) {
                continue;
            }
            let Some((reference, body)) = queue.resolve(stored, core) else { return self.fail(key, queue, fx) };
            self.stats.read_bytes += body.len() as u64;
            fx.push(ZoneReadEffect::Done { session: key.session, reference, body: Some(body) });
        }
        if queue.waiting.is_empty() {
            self.put(key, queue, now + IDLE_MAX)
        } else {
            self.advance(now, key, queue, core, fx)
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.timers.first().map(|(due, _)| *due)
    }

    pub(crate) fn on_deadline(&mut self, now: Mono, core: &BrokerContext, fx: &mut Effects<ZoneReadEffect>) {
        while let Some(&(due, key)) = self.timers.first()
            && due <= now
            && let Some(queue) = self.take(key)
        {
            self.advance(now, key, queue, core, fx);
        }
    }

    /// Sends the next request of a queue. Drops a queue that is empty, and fails one that is overdue (I1).
    fn advance(
        &mut self,
        now: Mono,
        key: QueueKey,
        mut queue: Queue,
        core: &BrokerContext,
        fx: &mut Effects<ZoneReadEffect>,
    ) {
        let Some(deadline) = queue.waiting.front().map(|(arrived, _)| *arrived + READ_TIMEOUT) else { return };
        self.last_request += 1;
        let id = RequestId::new(Component::ZoneReader.id(), self.last_request);
        let Some(request) = queue.next_request(key, id, core).filter(|_| now < deadline) else {
            return self.fail(key, queue, fx);
        };
        fx.push(request);
        queue.request = Some(id.seq);
        self.requests.insert(id.seq, key);
        self.put(key, queue, deadline);
    }

    /// Also forgets the ledger's metadata, which may be outdated.
    fn fail(&mut self, key: QueueKey, queue: Queue, fx: &mut Effects<ZoneReadEffect>) {
        if let Some(request) = queue.request {
            self.requests.remove(&request);
        }
        for (_, reference) in queue.waiting {
            self.stats.fallback_bytes += u64::from(reference.length);
            fx.push(ZoneReadEffect::Done { session: key.session, reference: reference.id, body: None });
        }
    }

    fn take(&mut self, key: QueueKey) -> Option<Queue> {
        let queue = self.queues.remove(&key)?;
        self.timers.remove(&(queue.due, key));
        Some(queue)
    }

    fn put(&mut self, key: QueueKey, queue: Queue, due: Mono) {
        self.timers.insert((due, key));
        self.queues.insert(key, Queue { due, ..queue });
    }
}
