//! The loop of a WebAssembly or Python instance: process the messages that have arrived, then commit them as one batch.
//!
//! **Invariants**
//! - I1  a failed invocation changes no state and publishes nothing but its log.
//! - I2  with ordering, nothing is processed while a failed input waits, so acknowledgements have no gaps. With the order of a
//!   pipeline, this holds for each key, and for all changes of a database.
//!
//! **Tests**  the model, exactly-once and order scenarios in `chaos/live/python/functions`.

use super::Instance;
use super::commit::{Committer, Pace};
use super::inputs::Inputs;
use super::outbox::{Outbox, Refusal};
use super::retries::{Retries, Work, is_barrier, is_change, is_numbered, is_truncation};
use super::runner::Runner;
use super::store::Store;
use crate::published::Published;
use client::clock::{now, wall_ms};
use client::error::ClientError;
use client::pulsar::{Client, Received, Ticket};
use functions::changes::is_rows_truncation;
use functions::message::{FromInput, Message, MessageId, Output};
use functions::sequence::Relay;
use functions::spec::{Guarantee, Order};
use functions::window::{WindowSpec, Windows};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// While messages wait, a batch lasts four times as long as the last commit, within these bounds.
const BATCH_TIME_MIN: Duration = Duration::from_millis(50);
const BATCH_TIME_MAX: Duration = Duration::from_secs(1);
/// The longest that an instance keeps a thread between invocations.
const SLICE: Duration = Duration::from_micros(500);
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(5);
/// Messages that need a round trip before they are processed share one, up to this size.
const TAKEN_BYTES_MAX: usize = 64 << 10;
/// They must also be processed within the time that an instance has to stop.
const TAKEN_WORK_MS: f64 = 100.0;
/// With the guarantee `MANUAL`.
const UNACKNOWLEDGED_MAX: usize = 50_000;
const MIXED_BATCHES: &str =
    "keys may be out of order, because a producer puts several in one batch; batch by key, or use retainOrdering";
const DROPPED_TRUNCATION: &str =
    "a truncation had no result, so a copy of the output keeps deleted rows; return events whose op is t";
const UNORDERED_CHANGES: &str =
    "the changes of a database can be reordered, so a copy can differ from its source; set retainOrdering";

pub(super) struct Session<'a, 'r> {
    instance: &'a Instance,
    client: Client,
    runner: &'r mut Runner<'a>,
    inputs: Inputs,
    outbox: Outbox<'a>,
    committer: Committer<'r>,
    windows: Option<Windows>,
    retries: Retries,
    /// Retries and new messages take turns.
    has_retried: bool,
    /// Whether it reads the changes of a database without their order, judged by the first message and by barriers.
    reorders_changes: Option<bool>,
    taken: VecDeque<Received>,
    /// Numbering starts with the first numbered input.
    awaits_numbers: bool,
    /// For the next commit.
    acks: Vec<Ticket>,
    unacknowledged: BTreeMap<(String, MessageId), Ticket>,
    /// Empty between invocations.
    outputs: Vec<Output>,
}

impl<'a, 'r> Session<'a, 'r> {
    pub(super) async fn open(
        instance: &'a Instance,
        client: &Client,
        runner: &'r mut Runner<'a>,
        pace: &'r mut Pace,
    ) -> Result<Self, ClientError> {
        let spec = instance.spec();
        let mut inputs = Inputs::new(instance, client);
        let mut store = None;
        let outbox = Outbox::open(spec, &instance.worker.region, client, runner.output_schema.clone()).await?;
        // Subscribing comes before loading the state: from then on, no other instance commits work on an exclusive partition.
        let partitions = inputs.discover(instance).await?;
        runner.host.roll_back();
        runner.host.state = Default::default();
        if runner.may_use_state || spec.window.is_some() {
            let (opened, state) = Store::open(instance, client).await?;
            store = Some(opened);
            runner.host.state = state;
        }
        let mut windows =
            spec.window.clone().map(|window| Windows::load(window, instance.index, &runner.host.state)).transpose()?;
        expect(&mut windows, partitions.into_iter().map(Into::into));
        let committer = Committer::open(instance, client, store, pace).await?;
        let (retries, taken, acks, unacknowledged, outputs) = Default::default();
        Ok(Self {
            instance,
            client: client.clone(),
            runner,
            inputs,
            outbox,
            committer,
            windows,
            retries,
            has_retried: false,
            reorders_changes: None,
            awaits_numbers: spec.relays_numbers(),
            taken,
            acks,
            unacknowledged,
            outputs,
        })
    }

    pub(super) async fn run(mut self) -> Result<(), ClientError> {
        if self.awaits_numbers && Box::pin(Store::exists(self.instance)).await? {
            let relay = Box::pin(self.load_relay()).await?;
            if !relay.processed().is_empty() {
                self.awaits_numbers = false;
                self.outbox.start_numbering(relay);
            }
        }
        let mut commit_time = Duration::ZERO;
        let mut published = Published::default();
        let mut discovery = Box::pin(tokio::time::sleep(DISCOVERY_INTERVAL));
        loop {
            let blocked = self.publish_status();
            let due_ms = self.retries.due_at().or_else(|| self.windows.as_ref()?.due_at());
            let delay = if !blocked && !self.taken.is_empty() {
                Some(0)
            } else {
                due_ms.map(|due| due.saturating_sub(wall_ms()))
            };
            // Messages that are acknowledged already are processed before the instance stops.
            let may_stop = self.taken.is_empty() || self.instance.spec().guarantee != Guarantee::AtMostOnce;
            tokio::select! {
                biased;
                _ = self.instance.stopped(), if may_stop => return self.committer.drain().await,
                result = self.committer.next_completion() => {
                    result?;
                    continue;
                }
                () = &mut discovery => {
                    self.prune_producers().await?;
                    Box::pin(self.check_last_events(&mut published)).await?;
                    let added = Box::pin(self.inputs.discover(self.instance)).await?;
                    expect(&mut self.windows, added.into_iter().map(Into::into));
                    discovery.as_mut().reset((now() + DISCOVERY_INTERVAL).into());
                }
                result = self.inputs.consumer.wait(!blocked) => if result.is_err() {
                    return self.committer.drain().await.and(result);
                },
                () = std::future::ready(()), if delay == Some(0) => (),
                () = tokio::time::sleep(Duration::from_millis(delay.unwrap_or(0))), if delay.is_some() => (),
            }
            if self.outbox.needs_pruning() {
                self.prune_producers().await?;
            }
            self.process_batch((4 * commit_time).clamp(BATCH_TIME_MIN, BATCH_TIME_MAX)).await?;
            let commit_started = now();
            self.commit().await?;
            commit_time = commit_started.elapsed();
        }
    }

    /// A function without state gets its state topic only when it needs sequence numbers.
    async fn load_relay(&mut self) -> Result<Relay, ClientError> {
        let store = match self.committer.store.take() {
            Some(store) => store,
            None => Box::pin(Store::open(self.instance, &self.client)).await?.0,
        };
        let rows = self.committer.store.insert(store).follower.rows.clone();
        let Instance { worker, function, .. } = self.instance;
        let writer = worker.region.position_writer(&function.name.namespace);
        Ok(Relay::load(function.record.id.clone(), writer, rows, |partition| self.inputs.has(partition)))
    }

    async fn start_numbering(&mut self) -> Result<(), ClientError> {
        self.awaits_numbers = false;
        if let Err(refusal) = Store::create(self.instance).await? {
            let warning =
                format!("results have no sequence numbers until a restart can create the state topic: {refusal}");
            self.instance.stats.report().record_user_error(&warning);
            return Ok(());
        }
        self.commit().await?;
        self.committer.drain().await?;
        let relay = self.load_relay().await?;
        self.outbox.start_numbering(relay);
        Ok(())
    }

    /// Passes on the loss of the inputs' last events. Nothing may be in flight.
    async fn check_last_events(&mut self, published: &mut Published) -> Result<(), ClientError> {
        let consumer = &self.inputs.consumer;
        let is_idle = self.retries.bytes == 0 && !self.retries.holds_all() && consumer.buffered_bytes() == 0;
        let Some(relay) = self.outbox.relay.as_mut().filter(|_| is_idle) else { return Ok(()) };
        for (partition, mut sequences) in relay.processed() {
            if published.missed(&self.instance.worker, consumer, &partition, &mut sequences).await? > 0 {
                relay.skip_to(&partition, sequences);
            }
        }
        Ok(())
    }

    async fn commit(&mut self) -> Result<(), ClientError> {
        if let Some(schema) = self.outbox.changed_schema().await? {
            self.committer.drain().await?;
            Box::pin(self.outbox.set_schema(schema)).await?;
        }
        let mut changes = self.runner.host.state.take_changes();
        changes.extend(self.windows.iter_mut().flat_map(Windows::save));
        changes.extend(self.outbox.relay.iter_mut().flat_map(Relay::take_changes));
        self.committer.commit(&mut self.outbox, changes, &self.inputs.consumer, std::mem::take(&mut self.acks)).await
    }

    /// Another schema needs another producer, which must not overtake the previous one.
    async fn forward_schema(&mut self, input: &Message) -> Result<(), ClientError> {
        self.commit().await?;
        self.committer.drain().await?;
        self.outbox.forward_schema(input.schema.clone());
        Ok(())
    }

    async fn prune_producers(&mut self) -> Result<(), ClientError> {
        self.committer.drain().await?;
        Box::pin(self.outbox.prune()).await
    }

    /// Updates the stats, and returns whether the instance takes no new messages.
    fn publish_status(&mut self) -> bool {
        let waiting = self.retries.bytes + self.windows.as_ref().map_or(0, Windows::bytes);
        self.runner.record_usage(self.inputs.consumer.buffered_bytes() + self.committer.in_flight_bytes + waiting);
        let blocker = self.blocker();
        let mut report = self.instance.stats.report();
        let problem = blocker
            .or_else(|| self.reorders_changes?.then_some(UNORDERED_CHANGES))
            .or_else(|| self.inputs.has_mixed_batches.then_some(MIXED_BATCHES));
        report.running = true;
        report.error = problem.unwrap_or_default().to_owned();
        blocker.is_some()
    }

    fn blocker(&self) -> Option<&'static str> {
        let spec = self.instance.spec();
        // I2
        let is_strict = spec.order != Order::None && !spec.has_pipeline_order;
        if self.retries.is_full() && spec.has_pipeline_order {
            Some(
                "new messages wait behind too many that fail or are delayed; set maxMessageRetries, or retainOrdering to false",
            )
        } else if self.retries.is_full() || self.retries.holds_all() || (is_strict && self.retries.due_at().is_some()) {
            Some("new messages wait behind one that fails; update the function, or set maxMessageRetries")
        } else if self.windows.as_ref().is_some_and(|windows| windows.bytes() as u64 > spec.limits.memory_bytes / 4) {
            Some("new messages wait, because open windows take a quarter of the function's memory; raise --ram")
        } else if self.unacknowledged.len() >= UNACKNOWLEDGED_MAX {
            Some("new messages wait, because the function leaves 50,000 unacknowledged; acknowledge them sooner")
        } else {
            None
        }
    }

    async fn process_batch(&mut self, duration: Duration) -> Result<(), ClientError> {
        let started = now();
        let mut input_bytes = 0;
        let mut slice_started = started;
        let mut now_ms = wall_ms();
        loop {
            let before = now();
            let bytes = input_bytes.max(self.outbox.bytes + self.runner.host.state.written_bytes());
            let is_late = before - started > duration;
            if is_late || bytes >= self.committer.batch_bytes_max() || self.outbox.has_too_many_topics() {
                return Ok(());
            }
            if before - slice_started > SLICE {
                tokio::task::yield_now().await;
                slice_started = now();
                now_ms = wall_ms();
            }
            let Some(mut work) = self.next_work(now_ms).await? else { return Ok(()) };
            input_bytes += work.bytes();
            if self.windows.is_some() && work.window.is_none() {
                Box::pin(self.add_to_window(work, now_ms)).await?;
                continue;
            }
            if let Some(input) = work.messages.first().filter(|input| self.outbox.lacks_schema_of(input)) {
                Box::pin(self.forward_schema(input)).await?;
            }
            if self.awaits_numbers && work.messages.iter().any(is_numbered) {
                Box::pin(self.start_numbering()).await?;
            }
            match self.attempt(&mut work).await? {
                Ok(()) => {
                    self.succeed(work);
                    let mut report = self.instance.stats.report();
                    report.total.processed += 1;
                    report.total.latency_ns += before.max(slice_started).elapsed().as_nanos() as u64;
                    report.last_invocation_ms = now_ms;
                }
                Err(reason) => Box::pin(self.fail(work, &reason)).await?,
            }
            if !self.runner.host.logs.is_empty() {
                self.runner.take_logs(&mut self.outputs);
                // A log topic that refuses messages does not stop the function.
                drop(self.outbox.add(&mut self.outputs, None).await);
            }
        }
    }

    async fn next_work(&mut self, now_ms: u64) -> Result<Option<Work>, ClientError> {
        if !std::mem::take(&mut self.has_retried)
            && let Some(work) = self.retries.take_due(now_ms)
        {
            self.has_retried = true;
            return Ok(Some(work));
        }
        if self.windows.as_ref().and_then(Windows::due_at).is_some_and(|due| (1..=now_ms).contains(&due)) {
            // A partition is not idle just because this instance was busy.
            expect(&mut self.windows, self.inputs.consumer.queued_partitions());
        }
        let is_due =
            |windows: &&Windows| self.retries.due_at().is_none() && windows.due_at().is_some_and(|due| due <= now_ms);
        if let Some((bounds, messages)) = self.windows.as_ref().filter(is_due).and_then(Windows::peek) {
            return Ok(Some(Work { messages, window: Some(bounds), ..Work::default() }));
        }
        while self.blocker().is_none()
            && let Some(mut received) = self.receive().await?
        {
            self.inputs.consumer.resolve_schema(&mut received).await?;
            if let Some(work) = self.admit(received, now_ms) {
                return Ok(Some(work));
            }
        }
        Ok(self.retries.take_due(now_ms))
    }

    /// `None` if the message must wait.
    fn admit(&mut self, mut received: Received, now_ms: u64) -> Option<Work> {
        // Code that expects rows passes a tombstone on.
        if is_rows_truncation(&received.message) {
            received.message.key = None;
            received.message.value = None;
        }
        let spec = self.instance.spec();
        let due_ms = received.ticket.deliver_at_ms();
        if !spec.orders_changes() && (self.reorders_changes.is_none() || is_barrier(&received.message)) {
            self.reorders_changes = Some(is_change(&received.message));
        }
        if spec.order == Order::Key && spec.parallelism > 1 {
            self.inputs.observe_key(&received.message);
        }
        self.instance.stats.report().total.received += 1;
        let ticket = (spec.guarantee != Guarantee::AtMostOnce).then_some(received.ticket);
        let work = Work { messages: vec![received.message], ticket, ..Work::default() };
        // An Exclusive subscription ignores delays.
        if due_ms > now_ms && spec.has_pipeline_order && spec.order == Order::Partition {
            self.retries.schedule(work, due_ms);
            return None;
        }
        self.retries.admit(work)
    }

    async fn receive(&mut self) -> Result<Option<Received>, ClientError> {
        let spec = self.instance.spec();
        let consumer = &mut self.inputs.consumer;
        let acks_first = spec.guarantee == Guarantee::AtMostOnce;
        // The key of a message may have just moved here from an instance that changed its state.
        let shared_state = self.committer.store.as_ref().filter(|_| spec.order == Order::Key && spec.parallelism > 1);
        if !acks_first && shared_state.is_none() {
            return Ok(consumer.try_next());
        }
        if self.taken.is_empty() && self.instance.stop.borrow().is_none() {
            let latency_ms = self.instance.stats.report().total.average_latency_ms();
            let count_max = 1 + latency_ms.map_or(0, |each| (TAKEN_WORK_MS / each.max(0.001)) as usize);
            let mut bytes = 0;
            while bytes < TAKEN_BYTES_MAX
                && self.taken.len() < count_max
                && let Some(received) = consumer.try_next()
            {
                bytes += received.message.bytes();
                self.taken.push_back(received);
            }
            if acks_first {
                consumer.ack(self.taken.iter().map(|received| received.ticket.clone()).collect(), None).await?;
            }
            if let Some(store) = shared_state.filter(|_| bytes > 0) {
                Box::pin(store.follower.catch_up()).await?;
            }
        }
        Ok(self.taken.pop_front())
    }

    async fn add_to_window(&mut self, work: Work, now_ms: u64) -> Result<(), ClientError> {
        let topic = self.instance.spec().window.as_ref().and_then(WindowSpec::late_topic);
        let late = work.messages.into_iter().filter_map(|message| self.windows.as_mut()?.add(message, now_ms));
        self.outputs
            .extend(late.map(|message| Output { topic: topic.map(ToString::to_string), ..Output::copy_of(&message) }));
        self.publish(None).await??;
        self.acks.extend(work.ticket);
        Ok(())
    }

    /// The inner error fails the invocation, and the outer one ends the session.
    async fn attempt(&mut self, work: &mut Work) -> Result<Result<(), String>, ClientError> {
        let mut result = work.messages.iter().try_for_each(|message| self.inputs.check_schema(message));
        if result.is_ok() {
            result = self.runner.invoke(work, &mut self.outputs).await?;
        }
        let is_filtered = result.is_ok() && self.outputs.is_empty() && self.instance.spec().output.is_some();
        if is_filtered && work.messages.iter().any(is_truncation) {
            self.instance.stats.report().record_user_error(DROPPED_TRUNCATION);
        }
        if result.is_ok() { self.publish(work.messages.first()).await } else { Ok(result) }
    }

    async fn publish(&mut self, input: Option<&Message>) -> Result<Result<(), String>, ClientError> {
        match self.outbox.add(&mut self.outputs, input).await {
            Ok(()) => Ok(Ok(())),
            Err(Refusal::Message(reason)) => Ok(Err(reason)),
            Err(Refusal::Session(error)) => Err(error),
        }
    }

    fn succeed(&mut self, mut work: Work) {
        let acknowledged = self.runner.host.accept();
        if self.instance.spec().guarantee == Guarantee::Manual {
            let keys = work.messages.iter().map(|message| (message.topic.to_string(), message.id));
            self.unacknowledged.extend(keys.zip(work.ticket.take()));
            self.acks.extend(acknowledged.iter().filter_map(|key| self.unacknowledged.remove(key)));
        }
        self.finish(work);
    }

    fn finish(&mut self, work: Work) {
        self.retries.release(work.holds);
        self.acks.extend(work.ticket);
        self.windows.iter_mut().for_each(Windows::complete);
    }

    async fn fail(&mut self, mut work: Work, reason: &str) -> Result<(), ClientError> {
        // I1
        self.runner.host.roll_back();
        self.outputs.clear();
        work.failures += 1;
        let spec = self.instance.spec();
        let stats = &self.instance.stats;
        let reason = functions::host::shortened(reason);
        let input = work
            .messages
            .last()
            .map(|message| format!("message {} of {}", message.id, message.topic))
            .unwrap_or_default();
        stats.report().record_user_error(&format!("{input}: {reason}"));
        let mut is_finished = spec.guarantee == Guarantee::AtMostOnce;
        if let Some((_, topic)) = spec.dead_letters.as_ref().filter(|(retries, _)| work.failures > *retries) {
            self.outputs
                .extend(work.messages.iter().map(|message| Output::dead_letter(message, topic.to_string(), reason)));
            match self.publish(work.messages.first()).await? {
                Ok(()) => {
                    stats.report().dead_letters += work.messages.len() as u64;
                    is_finished = true;
                }
                Err(refusal) => {
                    stats.report().record_user_error(&format!("{input} cannot become a dead letter: {refusal}"))
                }
            }
        }
        if is_finished {
            self.finish(work)
        } else {
            if spec.has_pipeline_order {
                self.retries.hold_dependents(&mut work);
            }
            self.retries.add(work, wall_ms())
        }
        Ok(())
    }
}

fn expect(windows: &mut Option<Windows>, partitions: impl Iterator<Item = std::sync::Arc<str>>) {
    if let Some(windows) = windows {
        partitions.for_each(|partition| windows.expect(partition, wall_ms()));
    }
}
