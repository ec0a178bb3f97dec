//! Writes a topic to its table until something fails or the topic changes.
//!
//! The table's positions say what it has. The subscription only keeps the log, and is acknowledged after each commit.

use super::context::Context;
use super::meter::Meter;
use super::topic::{self, TopicInfo};
use super::{files, lifecycle, mirror};
use crate::catalog::Catalog;
use crate::published::Published;
use base::{LedgerId, TopicName};
use client::clock::{now, wall_ms};
use client::error::ClientError;
use client::http::HttpClient;
use client::pulsar::{Client, Consumer, ConsumerOptions, Position, Reader, Received, Start};
use client::task::lock;
use functions::sequence::Sequences;
use futures_util::future::try_join_all;
use lake::schemas::Schemas;
use lake::tables::{Maintenance, MirrorState, Writer};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::time::{sleep, timeout, timeout_at};
use wire::pulsar::ServerError;
use wire::pulsar::command_subscribe::InitialPosition;

const QUEUE_SIZE: u32 = 50_000;
/// The work between two yields, and the least that an early commit has.
const SLICE_BYTES: usize = 512 << 10;
/// Messages that name no schema share one request for the latest: this many bytes of them, or those of this interval.
const GROUP_BYTES: usize = 4 << 20;
const GROUP_INTERVAL: Duration = Duration::from_millis(20);
const GAP_CHECK_INTERVAL: Duration = Duration::from_secs(2);
const TOPIC_CHECK_INTERVAL: Duration = Duration::from_secs(4);
const TOPIC_CHECKS_PER_ENCRYPTION_CHECK: u64 = 15;
/// While nothing is committed.
const MAINTENANCE_INTERVAL: Duration = Duration::from_secs(60);

pub(super) async fn run(context: &Context) -> Result<(), ClientError> {
    let worker = &context.worker;
    let table = &context.table;
    let region = &context.worker.region;
    let name = &table.topic;
    let record = &table.record;
    let info = topic::describe(region, name, None).await?;
    if record.region != region.view().region || !table.belongs_to(region, &info) {
        Box::pin(lifecycle::enable(worker, name, None, false)).await?;
        return Ok(());
    }
    Box::pin(files::report(region, table, None)).await?;
    topic::check_encryption(region, name.namespace(), record.settings).await?;
    let (writer, [main, errors]) =
        Box::pin(Writer::open(&table.location(&worker.settings), record.settings, info.partitions.max(1))).await?;
    let client = Client::for_worker(region.config.service.clone(), region.config.caller.clone());
    let partitions = match info.partitions {
        0 => vec![name.clone()],
        count => (0..count).map(|index| name.with_partition(index)).collect(),
    };
    let consumer = Box::pin(subscribe(context, &client, &partitions)).await?;
    // The topic may have been replaced before the consumer connected.
    if topic::describe(region, name, None).await? != info {
        return Ok(());
    }
    let http = HttpClient::new(region.config.web.clone(), region.config.caller.clone()).with_keep_alive();
    let schemas = Schemas::new(client.clone(), http);
    let (commits, committed) = watch::channel(());
    let (acks, first_buffered, due, slice_bytes) = Default::default();
    let meter = &Meter::default();
    let mut session = Box::new(Session {
        context,
        meter,
        writer,
        consumer,
        schemas,
        commits,
        acks,
        first_buffered,
        due,
        slice_bytes,
    });
    tokio::select! {
        result = Box::pin(session.run(&client, &partitions)) => result,
        error = Box::pin(maintain(context, meter, main, 0, committed.clone())) => Err(error),
        error = Box::pin(maintain(context, meter, errors, 1, committed)) => Err(error),
        never = Box::pin(meter.run(context)) => match never {},
        () = Box::pin(topic_changed(context, &info)) => Ok(()),
    }
}

async fn subscribe(context: &Context, client: &Client, partitions: &[TopicName]) -> Result<Consumer, ClientError> {
    let id = &context.table.record.id;
    let name = context.worker.identity.id.clone();
    let options = ConsumerOptions {
        subscription: topic::subscription(id),
        name,
        durable: true,
        ..ConsumerOptions::reader(InitialPosition::Earliest)?
    };
    let mut consumer = Consumer::new(client.clone(), options).with_heads().lenient();
    for partition in partitions {
        let result = consumer.subscribe(partition, QUEUE_SIZE).await;
        if result.as_ref().is_err_and(|error| error.is(ServerError::SubscriptionNotFound)) {
            topic::subscribe(&context.worker.region, &context.table.topic, id).await?;
        }
        result?;
    }
    Ok(consumer)
}

async fn topic_changed(context: &Context, known: &TopicInfo) {
    let region = &context.worker.region;
    let table = &context.table;
    for round in 1u64.. {
        sleep(TOPIC_CHECK_INTERVAL).await;
        let is_encrypted = round.is_multiple_of(TOPIC_CHECKS_PER_ENCRYPTION_CHECK)
            && topic::check_encryption(region, table.topic.namespace(), table.record.settings)
                .await
                .is_err_and(|error| error.status == 412);
        if is_encrypted || topic::describe(region, &table.topic, None).await.is_ok_and(|info| info != *known) {
            return;
        }
    }
}

/// A file that cannot be merged or deleted does not stop the writer.
async fn maintain(
    context: &Context,
    meter: &Meter,
    mut table: Maintenance,
    index: usize,
    mut commits: watch::Receiver<()>,
) -> ClientError {
    let interval =
        MAINTENANCE_INTERVAL.min(Duration::from_secs(context.table.record.settings.snapshot_retention_seconds));
    loop {
        // A merge needs space, because the files that it replaces stay for a while.
        let has_room = !context.worker.region.tenant(context.table.topic.namespace()).storage_full;
        let sweep_ms = table.next_sweep_ms();
        let result = table.step(has_room.then_some(&context.budget.merges), || wall_ms().cast_signed()).await;
        if result != Ok(false) || sweep_ms != table.next_sweep_ms() {
            meter.record_change();
        }
        let totals = table.totals().await;
        let is_stale = table.is_stale().await;
        lock(&context.report).totals[index] = totals;
        lock(&context.report).maintenance_errors[index] = result.clone().err();
        match result {
            Ok(true) => (),
            Ok(false) => drop(timeout(interval, commits.changed()).await),
            Err(reason) if is_stale => return reason.into(),
            Err(_) => sleep(interval).await,
        }
    }
}

struct Session<'a> {
    context: &'a Context,
    meter: &'a Meter,
    writer: Writer,
    consumer: Consumer,
    schemas: Schemas,
    commits: watch::Sender<()>,
    /// By partition: the last entry that the next commit releases.
    acks: BTreeMap<usize, Position>,
    /// The first entry that it releases in partition 0.
    first_buffered: Option<Position>,
    /// The time of the next commit, while messages are buffered.
    due: Option<Instant>,
    slice_bytes: usize,
}

impl Session<'_> {
    async fn run(&mut self, client: &Client, partitions: &[TopicName]) -> Result<(), ClientError> {
        let mut has_backlog = false;
        for (index, partition) in partitions.iter().enumerate() {
            let backlog = self.consumer.backlog(index).await?;
            has_backlog |= backlog.last.is_some();
            Box::pin(self.backfill(client, partition, backlog.start)).await?;
        }
        // After a failure, only a commit with messages shows that its cause is gone.
        if !has_backlog || lock(&self.context.report).error.is_none() {
            Box::pin(self.commit()).await?;
        }
        let mut published = Published::default();
        let mut check_at = self.writer.mirror().map(|_| now());
        loop {
            self.push_prefetched().await?;
            if check_at.is_some_and(|time| time <= now()) {
                Box::pin(self.check_last_events(&mut published, &partitions[0])).await?;
                check_at = Some(now() + GAP_CHECK_INTERVAL);
            }
            let deadline = self.due.into_iter().chain(check_at).min();
            let waited = match deadline {
                Some(due) => timeout_at(due.into(), self.consumer.wait(true)).await.ok(),
                None => Some(self.consumer.wait(true).await),
            };
            if waited.as_ref().map_or(deadline == self.due, Result::is_err) && self.due.is_some() {
                Box::pin(self.commit()).await?;
            }
            waited.transpose()?;
        }
    }

    /// Finds out whether a mirror's subscription was moved past events that its table lacks.
    async fn check_last_events(&mut self, published: &mut Published, partition: &TopicName) -> Result<(), ClientError> {
        let mut state = self.writer.positions().source(0);
        let must_commit = if let Some(first) = self.first_buffered {
            // If so, only the writer still has them.
            self.consumer.backlog(0).await?.start > first
        } else if matches!(state.mirror, MirrorState::Following { .. }) {
            let missed = published
                .missed(&self.context.worker, &self.consumer, &partition.to_string(), &mut state.sequences)
                .await?;
            self.writer.mirror_mut().stop_at_gap(missed);
            if Box::pin(self.has_new_source(&state.sequences)).await? {
                self.writer.mirror_mut().suspend("its source was created again, and has not read this table");
            }
            *self.writer.mirror_mut() != state.mirror
        } else {
            false
        };
        if must_commit { Box::pin(self.commit()).await } else { Ok(()) }
    }

    /// A source that replaces another knows nothing of the tables that it does not capture itself.
    async fn has_new_source(&mut self, applied: &Sequences) -> Result<bool, ClientError> {
        let worker = &self.context.worker;
        let topic = &self.context.table.topic;
        let is_new = |catalog: &Catalog| {
            catalog.namespace == *topic.namespace()
                && mirror::source_of(catalog, topic)
                    .is_some_and(|source| applied.has_only_others_than(&source.record.id))
        };
        if !worker.catalogs.all(&worker.region).iter().any(|catalog| is_new(catalog)) {
            return Ok(false);
        }
        // The cached catalog may be older than the events.
        let current = Box::pin(worker.catalogs.current(&worker.region, topic.namespace())).await?;
        Ok(current.is_some_and(|catalog| is_new(&catalog)))
    }

    async fn push_prefetched(&mut self) -> Result<(), ClientError> {
        let started = now();
        let mut group = Vec::new();
        let mut bytes = 0;
        // Only unversioned messages gain from waiting in a group.
        let bytes_max = if self.schemas.has_read_latest() { GROUP_BYTES } else { SLICE_BYTES };
        while let Some(received) = self.consumer.try_next() {
            bytes += received.message.bytes();
            let is_last = bytes >= bytes_max && received.ticket.ends_entry();
            group.push(received);
            if is_last {
                break;
            }
        }
        self.schemas.expire();
        for received in group {
            if received.ticket.ends_entry()
                && let Some((ledger, entry @ 1..)) = received.ticket.stored().map(|stored| stored.resume_at)
            {
                self.acks.insert(received.ticket.partition(), (ledger, entry - 1));
                self.first_buffered = self.first_buffered.or_else(|| self.acks.get(&0).copied());
            }
            self.push(received).await?;
        }
        if bytes < SLICE_BYTES && self.schemas.has_read_latest() {
            sleep(GROUP_INTERVAL.saturating_sub(started.elapsed())).await;
        }
        Ok(())
    }

    /// Reads what the table lacks before the subscription's backlog: a compacted history, or messages that were skipped there.
    async fn backfill(&mut self, client: &Client, partition: &TopicName, end: Position) -> Result<(), ClientError> {
        let start = self.writer.positions().start(partition.partition().unwrap_or(0));
        if matches!(start, Start::At(next) if next >= end && LedgerId(next.0).region() == LedgerId(end.0).region()) {
            return Ok(());
        }
        let mut reader = Reader::open(client, partition, start, true).await?;
        self.schemas.expire();
        loop {
            match reader.next().await {
                Ok(Some(received)) if received.ticket.stored().is_none_or(|at| at.position < end) => {
                    self.push(received).await?
                }
                Ok(_) => return Ok(()),
                Err(error) => return Box::pin(self.commit()).await.and(Err(error)),
            }
        }
    }

    async fn push(&mut self, mut received: Received) -> Result<(), ClientError> {
        self.schemas.resolve(&mut received).await?;
        let before = self.writer.buffered_bytes();
        self.writer.push(&received)?;
        // A truncation shrinks the buffer.
        self.slice_bytes += received.message.bytes().max(self.writer.buffered_bytes().saturating_sub(before));
        if self.slice_bytes >= SLICE_BYTES {
            self.slice_bytes = 0;
            if self.report_memory() == 0 {
                self.due = Some(now());
            }
            tokio::task::yield_now().await;
        }
        if received.ticket.ends_entry() {
            let now = now();
            let interval = Duration::from_millis(self.context.table.record.settings.commit_interval_ms);
            if *self.due.get_or_insert(now + interval) <= now || self.writer.is_full() {
                Box::pin(self.commit()).await?;
            }
        }
        Ok(())
    }

    /// Returns the bytes that the tenant has left.
    fn report_memory(&self) -> usize {
        self.context
            .set_memory(self.writer.buffered_bytes() + self.writer.cached_bytes() + self.consumer.buffered_bytes())
    }

    /// While logs take a part of the quota, the table goes on, because that can free them.
    async fn wait_for_room(&mut self) {
        let region = &self.context.worker.region;
        let topic = &self.context.table.topic;
        let mut changes = region.changes.subscribe();
        while self.due.is_some() && region.tenant(topic.namespace()).tables_full {
            let tenant = topic.tenant();
            let error =
                format!("the tables of tenant {tenant} fill its quota stored-bytes; purge one, or have it raised");
            {
                let mut report = lock(&self.context.report);
                report.running = false;
                report.error = Some(error);
            }
            drop(changes.changed().await);
        }
    }

    async fn commit(&mut self) -> Result<(), ClientError> {
        self.wait_for_room().await;
        let cache_bytes_max = (self.report_memory() + self.writer.cached_bytes()) / 2;
        let totals = self.writer.commit(cache_bytes_max, wall_ms().cast_signed()).await?;
        self.due = None;
        self.first_buffered = None;
        // Before the acknowledgements let the log shrink.
        self.meter.record_commit(self.context, totals).await;
        self.commits.send_replace(());
        self.report_memory();
        {
            let mut report = lock(&self.context.report);
            report.running = true;
            report.error = None;
            report.totals = totals;
            report.warnings = self.writer.columns().warnings();
            if let Some(mirror) = self.writer.mirror()
                && let Some(problem) = mirror.problem()
            {
                report.running = false;
                if mirror == MirrorState::Waiting {
                    report.warnings.push(problem);
                } else {
                    report.error = Some(problem);
                }
            }
        }
        let acks = std::mem::take(&mut self.acks).into_iter();
        try_join_all(acks.map(|(partition, last)| self.consumer.ack_up_to(partition, last))).await.map(drop)
    }
}
