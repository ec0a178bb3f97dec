//! Fetch requests. The connection keeps a reader for each partition, which reads ahead of the client's next request.
//!
//! A fetch at any other offset than the reader's replaces the reader. Fetch sessions are declined, so every request names all of
//! its partitions.
//!
//! **Invariants**
//! - I1  buffered entries stay charged to the connection's window, so the node's limits on unsent bytes cover them.
//! - I2  partitions that the client does not fetch now cannot fill the window and block the others.

mod reader;

use crate::errors::Error;
use crate::frame::{Header, Response};
use crate::scope::{Scope, is_name_byte};
use crate::task::{Effect, Output, Tasks};
use api::offsets::StoredDelivery;
use base::{Mono, earliest};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};
use kafka_protocol::messages::{FetchRequest, FetchResponse};
use reader::{Reader, Refreshed};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Read ahead for all partitions together; less than the connection's window.
const READ_AHEAD_BYTES: u64 = 3 << 20;
/// Caps `fetch.min.bytes`, which must be reachable by reading ahead, and `fetch.max.bytes`.
const MIN_BYTES_MAX: u64 = 1 << 20;
const RESPONSE_BYTES_MAX: usize = 8 << 20;
const WAIT_MAX: Duration = Duration::from_secs(60);
/// A reader that no fetch has named for this long is closed.
const IDLE_MAX: Duration = Duration::from_secs(30);
/// Clients of older versions mishandle a response with only an empty batch: kafka-go rewinds, and kafka-python 2.0 throws.
const EMPTY_BATCH_VERSION: i16 = 11;
/// The part of a client id that starts the names of its readers.
const NAME_BYTES_MAX: usize = 128;

pub(crate) enum Finished {
    Opened(u64, Result<Reader, Error>),
    Refreshed(u64, Option<Refreshed>),
}

enum State {
    Opening,
    Open(Reader),
    /// Until the response has reported it.
    Failed(Error),
}

struct Partition {
    topic: String,
    index: i32,
    state: State,
    used_at: Mono,
}

/// The request in progress.
struct Waiting {
    header: Header,
    request: FetchRequest,
    /// The reader of each of its partitions, in order.
    ids: Vec<u64>,
    /// `None` once it has passed.
    deadline: Option<Mono>,
}

#[derive(Default)]
pub(crate) struct Fetcher {
    pub tasks: Tasks<Finished>,
    /// Makes the names of readers unique.
    tag: u64,
    ids: BTreeMap<String, BTreeMap<i32, u64>>,
    by_id: BTreeMap<u64, Partition>,
    waiting: Option<Waiting>,
    sweep_at: Option<Mono>,
}

impl Fetcher {
    pub(crate) fn new(tag: u64) -> Self {
        Self { tag, ..Self::default() }
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.waiting.is_some()
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.waiting.as_ref().and_then(|waiting| waiting.deadline), self.sweep_at)
    }

    pub(crate) fn handle(
        &mut self,
        now: Mono,
        (header, client_id): (Header, &[u8]),
        request: FetchRequest,
        scope: &Scope,
        out: &mut Output,
    ) -> Result<(), String> {
        let mut ids = Vec::new();
        for topic in &request.topics {
            // Clients check topic names themselves, and a long one must not be copied for each partition.
            scope.topic(&topic.topic).map_err(|error| error.text)?;
            for wanted in &topic.partitions {
                let key = (topic.topic.as_str(), wanted.partition);
                ids.push(self.reader_at(now, key, wanted.fetch_offset, client_id, scope, out));
            }
        }
        let wait = Duration::from_millis(request.max_wait_ms.try_into().unwrap_or(0)).min(WAIT_MAX);
        self.waiting = Some(Waiting { header, request, ids, deadline: Some(now + wait) });
        self.sweep_at.get_or_insert(now + IDLE_MAX);
        Ok(())
    }

    fn reader_at(
        &mut self,
        now: Mono,
        (topic, index): (&str, i32),
        offset: i64,
        client_id: &[u8],
        scope: &Scope,
        out: &mut Output,
    ) -> u64 {
        if let Some(id) = self.ids.get(topic).and_then(|ids| ids.get(&index)).copied() {
            if let Some(Partition { state: State::Open(reader), used_at, .. }) = self.by_id.get_mut(&id)
                && reader.next.cast_signed() == offset
            {
                *used_at = now;
                return id;
            }
            self.remove(id, out);
        }
        let id = out.next_id();
        let prefix = client_id.iter().take(NAME_BYTES_MAX).filter(|byte| is_name_byte(**byte));
        let name = format!("{}-{:x}-{id}", String::from_iter(prefix.map(|byte| char::from(*byte))), self.tag);
        self.ids.entry(topic.to_owned()).or_default().insert(index, id);
        self.by_id.insert(id, Partition { topic: topic.to_owned(), index, state: State::Opening, used_at: now });
        let opened = Reader::open(scope, (topic, index), offset, id, name);
        self.tasks.start(opened.map(move |opened| Finished::Opened(id, opened)), out);
        id
    }

    /// Forgets a reader. Also called when the broker has closed it.
    pub(crate) fn remove(&mut self, id: u64, out: &mut Output) {
        let Some(Partition { topic, index, state, .. }) = self.by_id.remove(&id) else { return };
        if self.ids.get_mut(&topic).is_some_and(|ids| ids.remove(&index).is_some() && ids.is_empty()) {
            self.ids.remove(&topic);
        }
        if let State::Open(reader) = state {
            reader.close(out);
        }
    }

    fn reader(&mut self, id: u64) -> Option<&mut Reader> {
        if let State::Open(reader) = &mut self.by_id.get_mut(&id)?.state { Some(reader) } else { None }
    }

    fn share(&self) -> u64 {
        READ_AHEAD_BYTES / self.by_id.len().max(1) as u64
    }

    /// `bytes` is its charge in the window.
    pub(crate) fn handle_delivery(&mut self, delivery: Box<StoredDelivery>, bytes: u64, out: &mut Output) {
        let share = self.share();
        let Some(reader) = self.reader(delivery.consumer_id) else { return out.effects.push(Effect::Consumed(bytes)) };
        reader.push(delivery, bytes, out); // I1
        reader.read_ahead(share, out);
    }

    /// Applies finished tasks and closes idle readers.
    pub(crate) fn advance(&mut self, now: Mono, out: &mut Output) {
        while let Some(finished) = self.tasks.finished.pop_front() {
            let share = self.share();
            match finished {
                Finished::Refreshed(id, refreshed) => {
                    if let Some(reader) = self.reader(id) {
                        reader.handle_refreshed(now, refreshed);
                    }
                }
                Finished::Opened(id, opened) => match (self.by_id.get_mut(&id), opened) {
                    (Some(partition), Ok(mut reader)) => {
                        reader.read_ahead(share, out);
                        partition.state = State::Open(reader);
                    }
                    (Some(partition), Err(error)) => partition.state = State::Failed(error),
                    (None, Ok(reader)) => reader.close(out),
                    (None, Err(_)) => (),
                },
            }
        }
        if self.sweep_at.is_some_and(|at| at <= now) {
            self.remove_unnamed(|partition| now.since(partition.used_at) >= IDLE_MAX, out);
            self.sweep_at = (!self.by_id.is_empty()).then_some(now + IDLE_MAX);
        }
    }

    /// Removes readers that the waiting request does not name.
    fn remove_unnamed(&mut self, should_remove: impl Fn(&Partition) -> bool, out: &mut Output) {
        let named: BTreeSet<_> = self.waiting.iter().flat_map(|waiting| &waiting.ids).collect();
        let removed = self.by_id.iter().filter(|(id, partition)| !named.contains(id) && should_remove(partition));
        for id in removed.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.remove(id, out);
        }
    }

    /// The response, once there is enough data, an error, or the wait is over.
    pub(crate) fn take_response(&mut self, now: Mono, out: &mut Output) -> Option<Response> {
        let waiting = self.waiting.as_mut()?;
        waiting.deadline.take_if(|at| *at <= now);
        let (mut available, mut is_due) = (0, waiting.deadline.is_none());
        for id in &waiting.ids {
            match self.by_id.get(id).map(|partition| &partition.state) {
                Some(State::Opening) => return None,
                Some(State::Open(reader)) => available += reader.buffered_bytes + u64::from(reader.has_data()),
                Some(State::Failed(_)) | None => is_due = true,
            }
        }
        if is_due || available >= u64::try_from(waiting.request.min_bytes).unwrap_or(0).min(MIN_BYTES_MAX) {
            let waiting = self.waiting.take()?;
            return Some(self.respond(now, waiting, out));
        }
        let buffered = |one: &Partition| if let State::Open(reader) = &one.state { reader.buffered_bytes } else { 0 };
        if self.by_id.values().map(buffered).sum::<u64>() > READ_AHEAD_BYTES + MIN_BYTES_MAX / 2 {
            self.remove_unnamed(|partition| buffered(partition) > 0, out); // I2
        }
        None
    }

    fn respond(&mut self, now: Mono, Waiting { header, request, ids, .. }: Waiting, out: &mut Output) -> Response {
        let bytes_max = usize::try_from(request.max_bytes).unwrap_or(0).min(RESPONSE_BYTES_MAX);
        let (mut ids, mut total, mut topics) = (ids.into_iter(), 0, Vec::new());
        for topic in request.topics {
            let mut partitions = Vec::with_capacity(topic.partitions.len());
            for (wanted, id) in topic.partitions.iter().zip(&mut ids) {
                let room =
                    usize::try_from(wanted.partition_max_bytes).unwrap_or(0).min(bytes_max.saturating_sub(total));
                if let Some(reader) = self.reader(id) {
                    reader.reads_empty_batches = header.version >= EMPTY_BATCH_VERSION;
                }
                let data = self.read(now, id, (room, total == 0), out).unwrap_or_else(|error| {
                    self.remove(id, out);
                    PartitionData::default().with_error_code(error.code()).with_high_watermark(-1)
                });
                total += data.records.as_ref().map_or(0, bytes::Bytes::len);
                partitions.push(data.with_partition_index(wanted.partition));
            }
            topics.push(FetchableTopicResponse::default().with_topic(topic.topic).with_partitions(partitions));
        }
        header.respond(&FetchResponse::default().with_responses(topics))
    }

    fn read(
        &mut self,
        now: Mono,
        id: u64,
        (room, is_first): (usize, bool),
        out: &mut Output,
    ) -> Result<PartitionData, Error> {
        let share = self.share();
        let reader = match self.by_id.get_mut(&id).map(|partition| &mut partition.state) {
            Some(State::Open(reader)) => reader,
            Some(State::Failed(error)) => return Err(error.clone()),
            Some(State::Opening) | None => return Err(Error::new(Code::NotLeaderOrFollower, "")),
        };
        let records = reader.take(room, is_first, out)?;
        reader.read_ahead(share, out);
        if let Some(refresh) = reader.refresh(now) {
            self.tasks.start(refresh.map(move |refreshed| Finished::Refreshed(id, refreshed.ok())), out);
        }
        // Readers see committed messages only, so both isolation levels have the same end.
        let (start, end) = (reader.bounds.start.cast_signed(), reader.bounds.end.cast_signed());
        let data = PartitionData::default().with_high_watermark(end).with_last_stable_offset(end);
        Ok(data.with_log_start_offset(start).with_records(Some(records)))
    }
}
