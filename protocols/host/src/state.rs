//! The service's state table and its pages, on their topic.
//!
//! A host fences the topic's other producers, appends a marker, and replays the subscription `state` up to it. It keeps reading
//! its own records, to acknowledge what precedes a snapshot.
//!
//! **Invariants**
//! - I1  a change in a new epoch is reported durable only after the epoch's first snapshot.
//! - I2  the log before a snapshot is acknowledged only when every region has the snapshot, because acknowledgements are
//!   replicated ahead of entries.
//! - I3  a history that began empty after a failover is merged with that of an earlier term, once that arrives.
//! - I4  a complete snapshot has a copy of each page that its rows keep, and a page precedes its row.

mod pages;
mod replay;
mod snapshots;

use crate::context::Context;
use crate::operation::Step;
use crate::topics::TopicTasks;
use crate::writer::Publish;
use base::Mono;
use bytes::Bytes;
use pages::Pages;
use replay::{Epoch, Header, Record, Replay, first_term};
use service::{
    ConsumerId, ConsumerSpec, Event, LATE_STATE_KEY, Message, MessageId, Mode, Received, Service, Start, Ticket,
    page_of_key,
};
use snapshots::Snapshots;
use std::collections::VecDeque;
use std::time::Duration;
use table::{Change, ENTRY_BYTES, SNAPSHOT_BYTES_MIN, Table, Version};

/// While more than this is not durable, no input of clients is processed.
const PENDING_BYTES_MAX: usize = 32 << 20;
/// A snapshot reads this many pages at a time, and no further one while it has this much to read and write.
const COPIES_MAX: usize = 32;
const COPY_BYTES_MAX: usize = 4 << 20;
/// The records of a lost primary count as complete after a pause of this length.
const LATE_RECORDS_PAUSE: Duration = Duration::from_secs(2);

struct PendingRecord {
    ticket: Ticket,
    bytes: usize,
    /// Set in the last record of an entry, with whether that ends a snapshot.
    completes: Option<(Version, bool)>,
}

/// What can be acknowledged.
#[derive(Default)]
struct Trim {
    previous: Option<MessageId>,
    before_snapshot: Option<MessageId>,
    /// The message before the last complete snapshot, and the number of records after its end.
    candidate: Option<(MessageId, u64)>,
    check: Option<(Ticket, MessageId)>,
    /// I3: the log before the next snapshot may have records that are yet to be merged.
    skips_snapshot: bool,
}

pub(crate) struct StateLog {
    pub table: Table,
    pub pages: Pages,
    /// The last version that was written, and the last that was reported durable.
    pub written: Version,
    pub durable: Version,
    /// I3: when the host must restart, because the merge needs a replay.
    pub restart_at: Option<Mono>,
    consumer: ConsumerId,
    replay: Option<Box<Replay>>,
    header: Header,
    /// I1: records after this ticket belong to an epoch without a snapshot.
    new_epoch: Option<Ticket>,
    pending: VecDeque<PendingRecord>,
    pending_bytes: usize,
    snapshots: Snapshots,
    trim: Trim,
}

fn piece_bytes(cx: &Context) -> usize {
    (cx.config.message_bytes_max as usize / 2).clamp(1, 2 * ENTRY_BYTES)
}

fn settings_hash(cx: &Context) -> u32 {
    let replication = &cx.config.replication;
    wire::payload::murmur3_32(
        format!("{} {:?} {:?}", cx.config.region, replication.primary, replication.regions).as_bytes(),
    )
}

/// Whether the record has arrived from another region after a failover.
fn is_late(record: &Received, cx: &Context) -> bool {
    let times = record.stored_ms.zip(cx.config.replication.failed_over_ms);
    record.is_replicated && times.is_some_and(|(stored_ms, failed_over_ms)| stored_ms >= failed_over_ms)
}

impl StateLog {
    pub(crate) fn new(topics: &mut TopicTasks, cx: &Context) -> Self {
        let topic = cx.state_topic.clone();
        let subscription = "state".to_owned();
        // A shard restarts at once, when its node may not know yet that the state topic was deleted.
        let create_topic = cx.config.metadata.shard.is_alone() || cx.config.metadata.state_id.is_none();
        let spec = ConsumerSpec { topic, subscription, mode: Mode::Log, start: Start::Earliest, create_topic };
        Self {
            table: Table::new(SNAPSHOT_BYTES_MIN),
            pages: Pages::default(),
            written: Version::default(),
            durable: Version::default(),
            restart_at: None,
            consumer: topics.subscribe(spec, cx),
            replay: Some(Box::default()),
            header: Header { run: cx.config.seed, ..Header::default() },
            new_epoch: None,
            pending: VecDeque::new(),
            pending_bytes: 0,
            snapshots: Snapshots::default(),
            trim: Trim::default(),
        }
    }

    pub(crate) fn is_congested(&self) -> bool {
        self.pending_bytes > PENDING_BYTES_MAX
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.written <= self.durable && self.pending.is_empty() && self.restart_at.is_none()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.table.memory_bytes() + self.pages.memory_bytes()
    }

    pub(crate) fn stored_bytes(&self) -> u64 {
        self.table.row_bytes() + self.pages.weight()
    }

    pub(crate) fn update(&mut self, changes: &[Change<'_>]) -> Version {
        for change in changes {
            if let Change::Remove(key) = change
                && let Some(page) = page_of_key(key)
            {
                self.pages.remove(page);
            }
        }
        self.written = self.table.write(changes);
        self.written
    }

    pub(crate) fn write_page(&mut self, page: u64, bytes: &[u8], topics: &mut TopicTasks, cx: &mut Context) {
        self.pages.on_written(page, bytes.len());
        for record in self.header.encode_page(page, bytes, piece_bytes(cx)) {
            self.append(record, None, topics, cx);
        }
    }

    /// Returns the event for the service: this one, unless it concerns the state. An error stops the host.
    pub(crate) fn filter(
        &mut self,
        event: Event,
        service: &dyn Service,
        topics: &mut TopicTasks,
        cx: &mut Context,
    ) -> Result<Option<Event>, String> {
        match event {
            Event::Subscribed(id) if id == self.consumer => {
                topics.with_reader(id, cx, |reader| reader.is_reading = true);
                self.append(Bytes::new(), None, topics, cx);
            }
            Event::ConsumerFailed(id, error) if id == self.consumer => return Err(error.text),
            Event::Message(id, record) if id == self.consumer => return self.read(&record, service, topics, cx),
            Event::ConsumerFailed(id, error) if self.pages.read_by(id).is_some() => return Err(error.text),
            Event::Message(id, record) => match self.pages.read_by(id) {
                Some(page) => self.pages.on_message(page, &record, topics, cx)?,
                None => return Ok(Some(Event::Message(id, record))),
            },
            Event::Done(ticket, outcome) => {
                if self.pending.binary_search_by_key(&ticket, |record| record.ticket).is_ok() {
                    return outcome.map(|()| self.confirm()).map_err(|error| error.text);
                }
                let Some((_, through)) = self.trim.check.take_if(|(own, _)| *own == ticket) else {
                    return Ok(Some(Event::Done(ticket, outcome)));
                };
                // After a refused record, the snapshot may have a gap.
                if outcome.is_ok() && topics.state_error.is_none() {
                    self.trim.candidate.take_if(|(id, _)| *id == through);
                    topics.with_reader(self.consumer, cx, |reader| reader.ack(through, true));
                }
            }
            other => return Ok(Some(other)),
        }
        Ok(None)
    }

    fn confirm(&mut self) -> Option<Event> {
        let record = self.pending.pop_front()?;
        self.pending_bytes -= record.bytes;
        let (version, ends_snapshot) = record.completes?;
        self.table.confirm(version);
        self.new_epoch.take_if(|start| ends_snapshot && *start < record.ticket);
        if self.new_epoch.is_some() {
            return None;
        }
        self.durable = version;
        Some(Event::Durable(version))
    }

    fn load(&mut self, replay: Replay, service: &dyn Service, topics: &mut TopicTasks, cx: &Context) {
        self.header.epoch = replay.highest;
        let is_all_late = !replay.has_timely_records;
        let (loaded, table) =
            replay.finish(cx.config.replication.term(), |lost, current| service.merge_state(lost, current));
        self.trim.skips_snapshot = first_term(&table).is_some();
        self.table = table;
        self.pages.remove_unused(&self.table);
        if self.snapshots.has_page_records && self.pages.weight() == 0 {
            // Earlier versions can read the topic again once it is trimmed.
            self.restart_snapshot();
        }
        if is_all_late && loaded.is_some() && cx.config.metadata.shard.index > 0 {
            self.table.write(&[Change::Put(LATE_STATE_KEY, &[])]);
        }
        if loaded != Some(self.header.epoch) || self.header.epoch.settings != settings_hash(cx) {
            self.start_epoch(topics, cx);
        }
    }

    fn read(
        &mut self,
        record: &Received,
        service: &dyn Service,
        topics: &mut TopicTasks,
        cx: &mut Context,
    ) -> Result<Option<Event>, String> {
        let previous = self.trim.previous.replace(record.id);
        self.pages.count_record();
        if let Some((replay, offset)) = self.replay.as_mut().zip(record.offset) {
            replay.observe(offset, record.is_replicated, record.message.payload.is_empty());
        }
        if record.message.payload.is_empty() {
            let Some(replay) = self.replay.take_if(|_| record.is_own) else { return Ok(None) };
            self.load(*replay, service, topics, cx);
            return Ok(Some(Event::Started));
        }
        let corrupt = |error| format!("topic {}: {error}", cx.full_name(&cx.state_topic));
        let Record { header, entry, page } = Record::decode(&record.message.payload).map_err(corrupt)?;
        self.snapshots.count_record(pages::weight(record.message.payload.len()), page.is_some());
        if let Some((piece, bytes)) = page.filter(|_| record.is_own || self.replay.is_some()) {
            self.pages.observe(record.id.position, header.run, piece, bytes.len(), self.replay.is_some());
        }
        if let Some(replay) = &mut self.replay {
            replay.has_timely_records |= !is_late(record, cx);
            return replay.apply(header, entry).map(|()| None).map_err(corrupt);
        }
        if let Some((piece, _)) = page {
            self.pages.start_scan(piece.page, topics, cx);
        }
        if !record.is_own && header.epoch.term() < first_term(&self.table) {
            self.trim.before_snapshot = None;
            self.trim.candidate = None;
            self.trim.skips_snapshot = true;
            if header.ends_snapshot || self.restart_at.is_some() {
                self.restart_at = Some(cx.now.mono + LATE_RECORDS_PAUSE); // I3
            }
        }
        if header.epoch > self.header.epoch {
            if header.epoch.primary > cx.config.replication.primary {
                return Err(format!("another region has become the primary of {}", cx.config.namespace));
            }
            // A replay would prefer that history to the one that this host's clients rely on.
            self.header.epoch = header.epoch;
            self.start_epoch(topics, cx);
        }
        if record.is_own && header.epoch == self.header.epoch {
            self.trim_after(header, previous, topics, cx);
        }
        Ok(None)
    }

    fn trim_after(&mut self, header: Header, previous: Option<MessageId>, topics: &mut TopicTasks, cx: &Context) {
        let trim = &mut self.trim;
        if header.starts_snapshot {
            trim.before_snapshot = previous.filter(|_| !std::mem::take(&mut trim.skips_snapshot));
        }
        trim.candidate = match header.ends_snapshot {
            true => trim.before_snapshot.map(|id| (id, 0)),
            false => trim.candidate.map(|(id, after)| (id, after + 1)),
        };
        if let Some((id, after)) =
            trim.candidate.filter(|(_, after)| trim.check.is_none() && (after + 1).is_power_of_two())
        {
            trim.check = Some((topics.run(&cx.state_topic, cx, |_| Step::CheckReplication(after)), id)); // I2
        }
    }

    /// Starts a history that contains the whole state, for regions that lack the earlier records.
    pub(crate) fn start_epoch(&mut self, topics: &mut TopicTasks, cx: &Context) {
        if self.replay.is_none() {
            let Epoch { primary, counter, .. } = self.header.epoch;
            let primary = primary.max(cx.config.replication.primary);
            let counter = counter.saturating_add(1);
            self.header.epoch = Epoch { primary, counter, settings: settings_hash(cx) };
            self.new_epoch = Some(topics.next_ticket());
            self.restart_snapshot();
            // Admin responses now wait for the snapshot, and a switchover waits for one of them.
            self.written = self.table.write(&[]);
        }
    }

    fn restart_snapshot(&mut self) {
        self.snapshots.request();
        self.table.restart_snapshot();
    }

    /// Continues the copies of the current snapshot (I4).
    fn copy_pages(&mut self, topics: &mut TopicTasks, cx: &mut Context) {
        for (page, bytes) in self.pages.take_copies() {
            self.write_page(page, &bytes, topics, cx);
        }
        loop {
            let (count, bytes) = self.pages.copying();
            if count >= COPIES_MAX || bytes + self.pending_bytes >= COPY_BYTES_MAX {
                return;
            }
            match self.snapshots.pop_uncopied() {
                Some(page) => self.pages.copy(page, topics, cx),
                None if count == 0 => return self.snapshots.on_copies_written(),
                None => return,
            }
        }
    }

    pub(crate) fn flush(&mut self, topics: &mut TopicTasks, cx: &mut Context) {
        if self.replay.is_none() && !cx.is_stopping && self.snapshots.is_due(self.stored_bytes()) {
            self.restart_snapshot();
        }
        self.write_entries(None, topics, cx);
        if !cx.is_stopping {
            self.copy_pages(topics, cx);
        }
        if self.snapshots.take_finished() {
            let end = self.table.write(&[]);
            self.write_entries(Some(end), topics, cx);
        }
    }

    fn write_entries(&mut self, snapshot_end: Option<Version>, topics: &mut TopicTasks, cx: &mut Context) {
        while let Some(mut entry) = self.table.take_entry() {
            self.snapshots.adapt(&mut entry, self.pages.weight() > 0, || self.pages.ids());
            entry.ends_snapshot |= snapshot_end == Some(entry.version);
            let mut records = self.header.encode(&entry, piece_bytes(cx)).into_iter();
            while let Some(record) = records.next() {
                self.append(record, (records.len() == 0).then_some((entry.version, entry.ends_snapshot)), topics, cx);
            }
        }
    }

    fn append(
        &mut self,
        payload: Bytes,
        completes: Option<(Version, bool)>,
        topics: &mut TopicTasks,
        cx: &mut Context,
    ) {
        let ticket = topics.next_ticket();
        let is_local = cx.config.replication.primary.is_none();
        let publish = Publish::new(ticket, Message { payload, ..Message::default() }, None, is_local, cx);
        self.pending_bytes += publish.size();
        self.pending.push_back(PendingRecord { ticket, bytes: publish.size(), completes });
        topics.publish(&cx.state_topic.clone(), publish, cx);
    }
}
