//! The journals of two nodes and a collector, with a metadata store and an object store in memory.

use super::{Collector, CollectorEffect, JournalEffect, JournalOptions, Journals, Requester};
use base::{EntryData, EntryId, LedgerId, NodeId, Now, OwnerId, RequestId};
use bytes::Bytes;
use ledger::{LedgerMetadata, ReplicationConfig};
use meta_api::{MetaRequest, MetaState, Write};
use offload::format::to_json;
use offload::{Destination, JournalRequest, MemoryStore, StoreRequest, keys};
use std::time::Duration;
use wire::bookie::{BookieRequest, BookieResponse, ReadOutcome};

pub(super) const INTERVAL: Duration = Duration::from_millis(250);
pub(super) const JOURNAL: NodeId = NodeId(1).journal();
pub(super) const ID: RequestId = RequestId { owner: OwnerId(7), seq: 0 };
/// Indexes into [`Region::nodes`].
pub(super) const WRITER: usize = 0;
pub(super) const OTHER: usize = 1;

pub(super) struct Region {
    pub(super) now: Now,
    pub(super) nodes: [Journals; 2],
    pub(super) meta: MetaState,
    pub(super) store: MemoryStore,
    pub(super) responses: Vec<BookieResponse>,
    pub(super) alarms: Vec<String>,
    /// Directories and extents that were read, apart from merges.
    pub(super) gets: usize,
    /// Effects of the writer for which this holds go to `held`.
    pub(super) holds: fn(&JournalEffect) -> bool,
    pub(super) held: Vec<JournalEffect>,
    collector: Collector,
}

fn directory() -> Destination {
    Destination::of_region("cold", "", "east")
}

fn start(now: Now, node: usize) -> Journals {
    let options = JournalOptions {
        node: NodeId(node as u64 + 1),
        incarnation: 1,
        region: directory(),
        flush_interval: INTERVAL,
        unclean_recovery: false,
    };
    Journals::new(now, OwnerId(1), options)
}

pub(super) fn open_metadata() -> LedgerMetadata {
    LedgerMetadata::new(ReplicationConfig::SINGLE, vec![JOURNAL], 0).expect("one bookie")
}

fn head(ledger: u64, entry: i64) -> Bytes {
    format!("{ledger}:{entry}").into()
}

impl Region {
    /// With open ledgers from 1 on.
    pub(super) fn new(ledgers: u64) -> Self {
        let now = Now::default();
        let mut collector = Collector::new(OwnerId(2));
        collector.set_leading(Some(directory()));
        let mut region = Self {
            now,
            nodes: [WRITER, OTHER].map(|node| start(now, node)),
            meta: MetaState::new(),
            store: MemoryStore::default(),
            responses: Vec::new(),
            alarms: Vec::new(),
            gets: 0,
            holds: |_| false,
            held: Vec::new(),
            collector,
        };
        (1..=ledgers).for_each(|ledger| region.set_ledger(ledger, Some(open_metadata())));
        region
    }

    pub(super) fn set_ledger(&mut self, ledger: u64, metadata: Option<LedgerMetadata>) {
        let key = LedgerId(ledger).key();
        let write = match metadata {
            Some(metadata) => Write::Put { key, value: to_json(&metadata) },
            None => Write::Delete { key },
        };
        self.meta.apply(&MetaRequest::Txn { compare: Vec::new(), writes: vec![write] });
    }

    pub(super) fn request(&mut self, node: usize, request: BookieRequest) {
        let from = Requester { shard: NodeId(node as u64 + 1), account: 0 };
        self.nodes[node].handle_request(self.now, from, JOURNAL, request);
        self.settle();
    }

    pub(super) fn add(&mut self, ledger: u64, entry: i64, bytes: usize) {
        let data = EntryData::new(head(ledger, entry), vec![0; bytes].into());
        let ledger = LedgerId(ledger);
        let entry = EntryId(entry);
        self.request(
            WRITER,
            BookieRequest::Add { id: ID, ledger, entry, lac: EntryId::NONE, recovery: false, cached: false, data },
        );
    }

    /// Reads a whole ledger on the other node, checks its entries, and returns their number.
    pub(super) fn read_all(&mut self, ledger: u64) -> i64 {
        let mut next = 0;
        loop {
            let from = EntryId(next);
            let entries_max = u32::MAX;
            let bytes_max = 1 << 20;
            self.request(
                OTHER,
                BookieRequest::Read { id: ID, ledger: LedgerId(ledger), from, entries_max, bytes_max, fence: false },
            );
            let entries = match self.responses.pop() {
                Some(BookieResponse::Read { outcome: ReadOutcome::Entries(entries), .. }) => entries,
                Some(BookieResponse::Read { outcome: ReadOutcome::NoSuchEntry, .. }) => return next,
                other => panic!("{other:?} {:?}", self.alarms),
            };
            for stored in entries {
                assert_eq!((stored.entry.0, &stored.data.head), (next, &head(ledger, next)));
                next += 1;
            }
        }
    }

    /// The entries of a ledger, and the GETs with which a node that has just started reads them.
    pub(super) fn cold_read(&mut self, ledger: u64) -> (i64, usize) {
        self.nodes[OTHER] = start(self.now, OTHER);
        self.gets = 0;
        (self.read_all(ledger), self.gets)
    }

    pub(super) fn runs(&self) -> usize {
        self.meta.iter_prefix(keys::RUNS).count()
    }

    pub(super) fn advance(&mut self, time: Duration) {
        let end = self.now.mono + time;
        loop {
            self.settle();
            let due = self.nodes.iter().filter_map(Journals::next_deadline).chain(self.collector.next_deadline()).min();
            let due = due.filter(|due| *due <= end);
            self.now.mono = self.now.mono.max(due.unwrap_or(end));
            self.now.wall_ms = self.now.mono.since(base::Mono::default()).as_millis() as u64;
            if due.is_none() {
                return;
            }
            self.nodes
                .iter_mut()
                .filter(|node| node.next_deadline() == due)
                .for_each(|node| node.on_deadline(self.now));
            self.collector.on_deadline(self.now);
        }
    }

    fn settle(&mut self) {
        loop {
            let [writer, other] = self.nodes.each_mut().map(|node| Vec::from_iter(node.drain_effects()));
            let collector = Vec::from_iter(self.collector.drain_effects());
            if writer.is_empty() && other.is_empty() && collector.is_empty() {
                return;
            }
            for effect in writer {
                if (self.holds)(&effect) { self.held.push(effect) } else { self.execute(WRITER, effect) }
            }
            other.into_iter().for_each(|effect| self.execute(OTHER, effect));
            for effect in collector {
                match effect {
                    CollectorEffect::Meta { id, request } => {
                        self.collector.handle_meta(self.now, id, self.meta.apply(&request).0)
                    }
                    CollectorEffect::Store { id, request } => {
                        self.collector.handle_store(self.now, id, self.store.execute(&request))
                    }
                    CollectorEffect::Alarm { text } => self.alarms.push(text),
                }
            }
        }
    }

    pub(super) fn execute(&mut self, node: usize, effect: JournalEffect) {
        match effect {
            JournalEffect::Meta { id, request } => {
                self.nodes[node].handle_meta(self.now, id, self.meta.apply(&request).0)
            }
            JournalEffect::Store { id, request } => {
                self.gets += match &request {
                    StoreRequest::Journal(JournalRequest::Read { reads, .. }) => reads.len(),
                    other => usize::from(other.is_read()),
                };
                self.nodes[node].handle_store(self.now, id, self.store.execute(&request));
            }
            JournalEffect::Respond { responses, .. } => {
                self.responses.extend(responses.into_iter().map(|(_, response)| response))
            }
            JournalEffect::Alarm { text } => self.alarms.push(text),
        }
    }
}
