//! A topic reduced to what the engine needs, which a test runs one effect or job at a time, and builders of entries.

use crate::compacted::{CompactedLog, CompactedRead, LiveEntry, Summary};
use crate::keys::{Completion, Engine, Error, Event, Found, Host, LookupError, Ticket, Work, whole_entries};
use base::{EntryData, Mono, Now, Position, RegionId, Rng};
use bytes::{Bytes, BytesMut};
use entry::compression::{compress, decompress};
use managed::testing::Fixture;
use managed::{AttachmentRequest, ManagedEvent, ManagedLedger, Read, SetName, TrimHolder};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::payload::{BatchBuilder, BatchView, PayloadView, build_body};
use wire::pulsar::{CompressionType, MessageMetadata, SingleMessageMetadata};
use wire::stored::{EntryFormat, Origin, StoredHead};

pub(super) struct Topic {
    pub fixture: Fixture,
    compacted: CompactedLog,
    jobs: Vec<(u64, Work)>,
    next_ctx: u64,
    pub allowance: usize,
    pub is_replicated: bool,
    pub rules: crate::keys::KeyRules,
    pub plan: crate::keys::RunPlan,
    /// The last position before an open transaction.
    pub held_at: Option<Position>,
    pub aborted: BTreeSet<Position>,
    pub jobs_run: usize,
}

impl Topic {
    fn with_compacted<T>(&mut self, call: impl FnOnce(&mut CompactedLog, crate::compacted::Submit<'_>) -> T) -> T {
        let mut compacted = std::mem::take(&mut self.compacted);
        let result = call(&mut compacted, &mut |request| self.submit(request));
        self.compacted = compacted;
        result
    }

    fn context(&mut self) -> u64 {
        self.next_ctx += 1;
        self.next_ctx
    }
}

impl Host for Topic {
    fn now(&self) -> Now {
        self.fixture.now
    }

    fn region(&self) -> RegionId {
        RegionId(1)
    }

    fn key_rules(&self) -> crate::keys::KeyRules {
        self.rules
    }

    fn is_replicated(&self) -> bool {
        self.is_replicated
    }

    fn log(&self) -> &ManagedLedger {
        &self.fixture.log
    }

    fn stable(&self) -> Position {
        self.held_at.unwrap_or_else(|| self.log().chain().last_confirmed())
    }

    fn is_aborted(&self, position: Position) -> bool {
        self.aborted.contains(&position)
    }

    fn compacted(&self) -> Option<Summary> {
        self.compacted.summary().copied()
    }

    fn adopt_compacted(&mut self) {
        let set = self.log().store().attached(SetName::Compacted).cloned();
        self.with_compacted(|compacted, submit| compacted.adopt(set.as_ref(), submit));
        let hold = self.compacted.horizon().unwrap_or(Position::EARLIEST);
        let fixture = &mut self.fixture;
        fixture.log.hold_trim(fixture.now, TrimHolder::Compaction, hold, &mut fixture.fx);
    }

    fn roll_over(&mut self) {
        self.fixture.log.roll_over(self.fixture.now, &mut self.fixture.fx);
    }

    fn submit(&mut self, request: AttachmentRequest) -> u64 {
        let ctx = self.context();
        self.fixture.submit(ctx, request);
        ctx
    }

    fn read_log(&mut self, from: Position, entries_max: u32, bytes_max: u64) -> Read {
        self.fixture.log.read(self.fixture.now, from, entries_max, bytes_max, &mut self.fixture.fx)
    }

    fn get_log(&mut self, position: Position) -> Read {
        self.fixture.log.read_sparse(self.fixture.now, position, 1, 1, &mut self.fixture.fx)
    }

    fn scan_compacted(&mut self, from: Position) -> (u64, CompactedRead) {
        let ticket = self.context();
        (ticket, self.with_compacted(|compacted, submit| compacted.scan(from, ticket, submit)))
    }

    fn get_compacted(&mut self, position: Position) -> (u64, CompactedRead) {
        let ticket = self.context();
        (ticket, self.with_compacted(|compacted, submit| compacted.get(position, ticket, submit)))
    }

    fn spawn(&mut self, work: Work) -> u64 {
        let ctx = self.context();
        self.jobs.push((ctx, work));
        ctx
    }

    fn charge(&mut self, _: u64) -> Mono {
        self.fixture.now.mono
    }

    fn memory_allowance(&mut self, _: usize) -> usize {
        self.allowance
    }

    fn admit_run(&mut self) -> Result<crate::keys::RunPlan, Mono> {
        Ok(self.plan)
    }
}

pub(super) struct World {
    pub topic: Topic,
    pub engine: Engine,
    pub rng: Rng,
    pub lookups: BTreeMap<u64, Result<Found, LookupError>>,
    pub compactions: Vec<Result<u64, Error>>,
    pub memory_max: usize,
    /// Reads of the compacted log that are not the engine's.
    reads: Vec<Vec<LiveEntry>>,
}

impl World {
    pub(super) fn new(seed: u64, allowance: usize) -> Self {
        let topic = Topic {
            fixture: Fixture::new(),
            compacted: CompactedLog::default(),
            jobs: Vec::new(),
            next_ctx: 0,
            allowance,
            is_replicated: false,
            rules: crate::keys::KeyRules::default(),
            plan: crate::keys::RunPlan::default(),
            held_at: None,
            aborted: BTreeSet::new(),
            jobs_run: 0,
        };
        let engine = Engine::new(topic.log(), [seed, 0]);
        let rng = Rng::new(seed);
        let lookups = BTreeMap::new();
        let compactions = Vec::new();
        let reads = Vec::new();
        let mut world = Self { topic, engine, rng, lookups, compactions, memory_max: 0, reads };
        world.start();
        world
    }

    fn start(&mut self) {
        self.topic.adopt_compacted();
        self.engine = Engine::new(self.topic.log(), [self.rng.next_u64(), self.rng.next_u64()]);
        self.engine.limit_rows(self.topic.allowance / (2 * crate::keys::row::ROW_BYTES));
    }

    pub(super) fn crash(&mut self) {
        self.topic.fixture.crash();
        self.topic.compacted = CompactedLog::default();
        self.topic.jobs = Vec::new();
        self.start();
    }

    pub(super) fn poll(&mut self) {
        for event in self.engine.poll(&mut self.topic) {
            match event {
                Event::Lookup { id, result } => assert!(self.lookups.insert(id, result).is_none()),
                Event::Compacted(result) => self.compactions.push(result),
                Event::Reset(result) => result.unwrap(),
            }
        }
        self.memory_max = self.memory_max.max(self.engine.memory_bytes());
    }

    /// Runs one job or one storage effect; false if there is nothing to do.
    pub(super) fn step(&mut self) -> bool {
        let prefers_job = !self.topic.jobs.is_empty() && self.rng.one_in(8);
        let mut is_busy = !prefers_job && self.topic.fixture.step();
        if !is_busy && !self.topic.jobs.is_empty() {
            let (ctx, work) = self.topic.jobs.swap_remove(self.rng.below(self.topic.jobs.len() as u64) as usize);
            is_busy = true;
            self.topic.jobs_run += 1;
            self.complete(Ticket::Context(ctx), Completion::Job(work()));
        }
        for event in self.topic.fixture.take_events() {
            is_busy = true;
            match event {
                ManagedEvent::Attachment { ctx, result } if self.topic.compacted.owns(ctx) => {
                    self.topic.with_compacted(|compacted, submit| compacted.handle(ctx, result, submit));
                }
                ManagedEvent::Attachment { ctx, result } => {
                    self.complete(Ticket::Context(ctx), Completion::Attachment(result));
                }
                ManagedEvent::ReadDone { read, result } => {
                    let result = result.map(whole_entries).map_err(|error| error.to_string());
                    self.complete(Ticket::Read(read), Completion::Entries(result));
                }
                _ => (),
            }
        }
        while let Some((ticket, result)) = self.topic.compacted.take_completed() {
            is_busy = true;
            if self.engine.owns(Ticket::Context(ticket)) {
                self.complete(Ticket::Context(ticket), Completion::Entries(result.map_err(|error| error.to_string())));
            } else {
                self.reads.extend(result);
            }
        }
        is_busy
    }

    fn complete(&mut self, ticket: Ticket, completion: Completion) {
        self.engine.complete(ticket, completion);
        self.poll();
    }

    pub(super) fn advance(&mut self, time: Duration) {
        self.topic.fixture.advance(time);
        if self.engine.next_deadline().is_some_and(|due| due <= self.topic.now().mono) {
            self.poll();
        }
    }

    pub(super) fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) {
        self.poll();
        for _ in 0..1_000 {
            while self.step() {}
            if is_done(self) {
                return;
            }
            self.advance(Duration::from_millis(20));
        }
        panic!("no progress: {:?}", self.engine);
    }

    pub(super) fn append(&mut self, data: EntryData) -> Position {
        self.topic.fixture.append(data)
    }

    pub(super) fn start_lookup(&mut self, key: &[u8]) -> u64 {
        let id = self.topic.context();
        self.engine.get(id, key, &self.topic).unwrap();
        self.poll();
        id
    }

    pub(super) fn lookup(&mut self, key: &[u8]) -> Result<Found, LookupError> {
        let id = self.start_lookup(key);
        self.run_until(|world| world.lookups.contains_key(&id));
        self.lookups.remove(&id).unwrap()
    }

    pub(super) fn get(&mut self, key: &str) -> Option<String> {
        text_of(self.lookup(key.as_bytes()).unwrap())
    }

    pub(super) fn compact(&mut self) -> Result<u64, Error> {
        self.engine.compact();
        self.run_until(|world| !world.engine.is_compacting());
        self.compactions.pop().unwrap()
    }

    pub(super) fn compacted_entries(&mut self) -> Vec<LiveEntry> {
        let mut entries: Vec<LiveEntry> = Vec::new();
        while self.step() {}
        while self.topic.compacted().is_some() {
            let from = entries.last().map_or(Position::EARLIEST, |entry| entry.position.next());
            let read = match self.topic.scan_compacted(from).1 {
                CompactedRead::Ready(read) => read,
                CompactedRead::End => break,
                CompactedRead::Pending => {
                    self.reads.clear();
                    self.run_until(|world| !world.reads.is_empty());
                    self.reads.pop().unwrap()
                }
            };
            if read.is_empty() {
                break;
            }
            entries.extend(read);
        }
        entries
    }

    /// The messages of the compacted log as `key=value`, decoded as a client does that ignores the live set.
    pub(super) fn compacted_messages(&mut self) -> Vec<String> {
        self.compacted_entries().iter().flat_map(messages_of).collect()
    }
}

pub(super) fn text_of(found: Found) -> Option<String> {
    Some(String::from_utf8(found?.payload.clone()?.into()).unwrap())
}

fn messages_of(entry: &LiveEntry) -> Vec<String> {
    let PayloadView { metadata, payload, .. } = PayloadView::parse(&entry::to_pulsar(&entry.data)).unwrap();
    let pair = |key: &str, value: &[u8]| format!("{key}={}", String::from_utf8_lossy(value));
    if !metadata.encryption_keys.is_empty() {
        return vec![pair(metadata.partition_key(), b"sealed")];
    }
    let plain = decompress(metadata.compression(), &payload, metadata.uncompressed_size()).unwrap();
    let Some(count) = metadata.num_messages_in_batch else { return vec![pair(metadata.partition_key(), &plain)] };
    let batch = BatchView::new(plain, count.cast_unsigned()).map(Result::unwrap).zip(0..);
    let live = batch.filter(|(message, index)| {
        assert_eq!(message.metadata.compacted_out(), entry.live.as_ref().is_some_and(|live| !live.is_unacked(*index)));
        !message.metadata.compacted_out()
    });
    live.map(|(message, _)| pair(message.metadata.partition_key(), &message.payload)).collect()
}

/// An entry with this body. Region 1 is the local one.
pub(super) fn stored(format: EntryFormat, region: u8, messages: usize, body: Bytes) -> EntryData {
    let origin = (region != 1).then_some(Origin { region: RegionId(region), position: Position::EARLIEST });
    let mut head = BytesMut::new();
    StoredHead { format, broker_timestamp_ms: 1_000_000, index: 0, messages: messages as u32, origin }
        .encode(&mut head);
    EntryData::new(head.freeze(), body)
}

fn split(pair: &str) -> (Option<String>, &[u8]) {
    let (key, value) = pair.split_once('=').unwrap();
    (Some(key.to_owned()).filter(|key| !key.is_empty()), value.as_bytes())
}

fn encode(region: u8, messages: usize, metadata: MessageMetadata, plain: Bytes) -> EntryData {
    let metadata = MessageMetadata { uncompressed_size: Some(plain.len() as u32), ..metadata };
    let payload = compress(metadata.compression(), plain).unwrap();
    stored(EntryFormat::Pulsar, region, messages, build_body(&metadata, &payload))
}

/// One message `key=value`. Without a value it is a tombstone.
pub(super) fn single(region: u8, metadata: MessageMetadata, pair: &str) -> EntryData {
    let (partition_key, value) = split(pair);
    encode(region, 1, MessageMetadata { partition_key, ..metadata }, Bytes::copy_from_slice(value))
}

pub(super) fn message(pair: &str) -> EntryData {
    single(1, MessageMetadata::default(), pair)
}

pub(super) fn batch(region: u8, metadata: MessageMetadata, pairs: &[impl AsRef<str>]) -> EntryData {
    let mut builder = BatchBuilder::default();
    for (partition_key, value) in pairs.iter().map(|pair| split(pair.as_ref())) {
        builder.push(SingleMessageMetadata { partition_key, ..Default::default() }, value);
    }
    let metadata = MessageMetadata { num_messages_in_batch: Some(pairs.len() as i32), ..metadata };
    encode(region, pairs.len(), metadata, builder.finish())
}

pub(super) fn compressed(codec: CompressionType) -> MessageMetadata {
    MessageMetadata { compression: Some(codec as i32), ..Default::default() }
}
