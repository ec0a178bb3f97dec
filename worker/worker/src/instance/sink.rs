//! The session of a sink. While one batch is written, the next is collected and the previous is acknowledged.
//!
//! **Tests**  `chaos/live/python/connectors/kills.py`, `chaos/live/python/connectors/webhooks.py`.

use super::Instance;
use super::commit::Pace;
use super::destinations::Destinations;
use super::inputs::Inputs;
use crate::environment::Environment;
use crate::published::Published;
use crate::region::Login;
use async_trait::async_trait;
use base::TopicName;
use client::clock::{now, wall_ms};
use client::error::ClientError;
use client::pulsar::{Receipt, Received, Ticket, in_log};
use client::task::lock;
use connectors::framework::{BatchLimits, Context, Copies, DeadLetters, Doubt, Lag, REPAIR};
use functions::host::shortened;
use functions::message::{FromInput, Message, Output};
use functions::sequence::describe_gap;
use futures_util::future::BoxFuture;
use lake::schemas::Schemas;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, SemaphorePermit, mpsc};
use tokio::time::sleep_until;

/// For the lag, and for new partitions.
const REFRESH_INTERVAL: Duration = Duration::from_secs(2);
const MESSAGES_PER_POLL: usize = 512;

/// An entry, with the cause.
type Unreadable = (Message, String);
type Acknowledgement = BoxFuture<'static, Result<(), ClientError>>;
/// The permit is held until the messages are written.
type Batch<'a> = (Vec<Message>, Vec<Unreadable>, Acknowledgement, SemaphorePermit<'a>);

pub(super) async fn run(
    instance: &Instance,
    Login { client, http, .. }: &Login,
    pace: &mut Pace,
) -> Result<(), ClientError> {
    let Instance { worker, function, index, stats, .. } = instance;
    let environment = Environment::new(worker, function, *index, Arc::clone(stats)).await?;
    let sink = environment.sink()?;
    let mut limits = sink.batch_limits();
    limits.bytes = limits.bytes.min(instance.spec().limits.memory_bytes as usize / 3);
    let mut inputs = Inputs::new(instance, client);
    let received = Vec::new();
    inputs.consumer = inputs.consumer.lenient();
    let schemas = sink.decodes_values().then(|| Schemas::new(client.clone(), http.clone()));
    let mut reader =
        Reader { instance, environment: &environment, inputs, schemas, limits, received, bytes: 0, due: now() };
    // Subscribing comes first: it excludes the previous instance, and shows the lag while the other system is down.
    let backlog = Box::pin(reader.refresh()).await?;
    let opened = sink.open(Arc::clone(&environment) as Arc<dyn Context>).await;
    let mut writer = opened.map_err(|error| environment.failure(&error))?;
    let copies = Mutex::new(writer.copies());
    if !pace.has_failed_write || backlog == 0 {
        report_state(instance, &environment, &lock(&copies));
    }
    let turn = Semaphore::new(1);
    let (collected, mut batches) = mpsc::channel::<Batch>(1);
    let (written, mut acks) = mpsc::channel(2);
    let write = async {
        let mut dead_letters = Destinations::new(instance, &environment, client);
        while let Some((messages, unreadable, ack, _turn)) = batches.recv().await {
            let rejected = unreadable.iter().map(|(entry, cause)| (entry, cause.clone())).collect();
            let mut result =
                if messages.is_empty() { Ok(()) } else { writer.write(&messages, &mut dead_letters).await };
            if result.is_ok() {
                result = dead_letters.send(rejected).await;
            }
            pace.has_failed_write = result.is_err();
            result.map_err(|error| environment.failure(&error))?;
            pace.commits += 1;
            *lock(&copies) = writer.copies();
            report_state(instance, &environment, &lock(&copies));
            let rejected = std::mem::take(&mut dead_letters.dead_letters);
            stats.report().total.processed += ((messages.len() + unreadable.len()) as u64).saturating_sub(rejected);
            stats.report().dead_letters += rejected;
            written.send(ack).await.map_err(ClientError::failed)?;
        }
        drop(written);
        Ok(())
    };
    let acknowledge = async {
        while let Some(ack) = acks.recv().await {
            ack.await?;
        }
        Ok(())
    };
    tokio::try_join!(Box::pin(reader.run(&turn, &copies, collected)), write, acknowledge)?.0
}

/// Shows that the sink runs, or the gap at which it has stopped.
fn report_state(instance: &Instance, environment: &Environment, copies: &Copies) {
    let is_input = |topic: &str| TopicName::parse(topic).is_ok_and(|topic| instance.spec().consumes(&topic));
    let mut doubts = copies.iter().filter_map(|(topic, copy)| Some((topic, copy.doubt.filter(|_| copy.missed == 0)?)));
    if let Some((topic, doubt)) = doubts.find(|(topic, _)| is_input(topic)) {
        // It returns when newer warnings have displaced it.
        let warning = environment.redact(&doubt.describe(topic));
        let is_shown = instance.stats.report().user_errors.iter().any(|(_, text)| text == shortened(&warning));
        if !is_shown {
            instance.stats.report().record_user_error(&warning);
        }
    }
    let Some((topic, copy)) = copies.iter().find(|(topic, copy)| copy.missed > 0 && is_input(topic)) else {
        let had_gap = instance.stats.report().has_gap;
        if had_gap {
            environment.set_activity("");
        }
        return environment.set_error(None);
    };
    let cause = format!(
        "the copy has stopped at a gap in or before {topic}: {}. It skips events until a new snapshot: {REPAIR}, \
         or set exactCopy to false to let the tables differ",
        describe_gap(copy.missed)
    );
    let is_shown = instance.stats.report().error == environment.redact(&cause);
    if !is_shown {
        environment.report_gap(&cause);
    }
}

struct Reader<'a> {
    instance: &'a Instance,
    environment: &'a Environment,
    inputs: Inputs,
    schemas: Option<Schemas>,
    limits: BatchLimits,
    received: Vec<Received>,
    bytes: usize,
    /// When the batch is written even if it is not full.
    due: Instant,
}

impl Reader<'_> {
    /// The outer error ends the session at once, and the inner one after the writes in progress.
    async fn run<'t>(
        &mut self,
        turn: &'t Semaphore,
        copies: &Mutex<Copies>,
        batches: mpsc::Sender<Batch<'t>>,
    ) -> Result<Result<(), ClientError>, ClientError> {
        let mut refresh_at = now() + REFRESH_INTERVAL;
        let mut state = Ok(());
        let mut last_bytes = 0;
        let mut published = Published::default();
        while state.is_ok() || !self.received.is_empty() {
            self.collect().await;
            let in_flight = if turn.available_permits() == 0 { last_bytes } else { 0 };
            self.instance.stats.report().memory_bytes =
                (in_flight + self.bytes + self.inputs.consumer.buffered_bytes()) as u64;
            let has_messages = !self.received.is_empty();
            let is_complete = self.is_full() || state.is_err();
            let is_due = has_messages && (is_complete || self.due <= now());
            tokio::select! {
                biased;
                _ = self.instance.stopped() => return Ok(Ok(())),
                () = sleep_until(refresh_at.into()) => {
                    if Box::pin(self.refresh()).await? == 0 && !has_messages && turn.available_permits() > 0 {
                        let applied = lock(copies).clone();
                        Box::pin(self.check_last_events(&mut published, applied)).await?;
                    }
                    refresh_at = now() + REFRESH_INTERVAL;
                }
                result = self.inputs.consumer.wait(!is_complete), if state.is_ok() => if result.is_err() {
                    // If the subscription is still this instance's, the messages before the error are written.
                    self.inputs.consumer.backlog_entries().await.or_else(|_| result.clone().map(|()| 0))?;
                    state = result;
                },
                Ok(permit) = turn.acquire(), if is_due => {
                    let (messages, unreadable, tickets) = self.take_resolved().await?;
                    let ack: Acknowledgement = Box::pin(self.inputs.consumer.ack(tickets, None));
                    last_bytes = std::mem::take(&mut self.bytes);
                    let batch = (messages, unreadable, ack, permit);
                    batches.send(batch).await.map_err(ClientError::failed)?;
                }
                () = sleep_until(self.due.into()), if has_messages && !is_due => (),
            }
        }
        Ok(state)
    }

    /// The sink itself finds and stores the same gap with its next event.
    async fn check_last_events(&mut self, published: &mut Published, mut copies: Copies) -> Result<(), ClientError> {
        let mut has_loss = false;
        for (topic, copy) in &mut copies {
            if copy.missed > 0 || !self.inputs.has(topic) {
                continue;
            }
            match published.missed(&self.instance.worker, &self.inputs.consumer, topic, &mut copy.sequences).await? {
                0 => continue,
                missed if copy.stops_at_gap => copy.missed = missed,
                missed => copy.doubt = Some(Doubt::Gap(missed)),
            }
            has_loss = true;
        }
        if has_loss {
            report_state(self.instance, self.environment, &copies);
        }
        Ok(())
    }

    fn is_full(&self) -> bool {
        self.received.len() >= self.limits.messages || self.bytes >= self.limits.bytes
    }

    async fn collect(&mut self) {
        let before = self.received.len();
        if before == 0 {
            self.due = now() + self.limits.linger;
        }
        while !self.is_full()
            && let Some(mut received) = self.inputs.consumer.try_next()
        {
            // A redelivery may have another ID, but has the same position.
            let id = &mut received.message.id;
            (id.ledger, id.entry) = in_log(id.ledger, id.entry);
            self.bytes += received.message.bytes();
            self.received.push(received);
            if self.received.len().is_multiple_of(MESSAGES_PER_POLL) {
                tokio::task::yield_now().await;
            }
        }
        if self.received.len() > before {
            let mut report = self.instance.stats.report();
            report.total.received += (self.received.len() - before) as u64;
            report.last_invocation_ms = wall_ms();
        }
    }

    /// The batch is complete before its schemas are read, so none of them is older than a message.
    async fn take_resolved(&mut self) -> Result<(Vec<Message>, Vec<Unreadable>, Vec<Ticket>), ClientError> {
        let count = self.received.len();
        let mut messages = Vec::with_capacity(count);
        let mut unreadable = Vec::new();
        let mut tickets = Vec::with_capacity(count);
        self.schemas.iter_mut().for_each(Schemas::expire);
        for mut received in self.received.drain(..) {
            match &mut self.schemas {
                Some(schemas) => schemas.resolve(&mut received).await?,
                None => self.inputs.consumer.resolve_schema(&mut received).await?,
            }
            match received.ticket.defect() {
                Some(defect) => unreadable.push((received.message, format!("the entry cannot be read: {defect}"))),
                None => messages.push(received.message),
            }
            tickets.push(received.ticket);
        }
        Ok((messages, unreadable, tickets))
    }

    /// Returns the backlog.
    async fn refresh(&mut self) -> Result<u64, ClientError> {
        self.inputs.discover(self.instance).await?;
        let backlog = self.inputs.consumer.backlog_entries().await?;
        self.environment.set_lag(Lag::Messages(backlog));
        Ok(backlog)
    }
}

#[async_trait]
impl DeadLetters for Destinations<'_> {
    async fn send(&mut self, rejected: Vec<(&Message, String)>) -> Result<(), connectors::framework::Error> {
        let failed =
            |error: ClientError| connectors::framework::Error::new(format!("cannot publish a dead letter: {error}"));
        self.prune().await.map_err(failed)?;
        for (message, cause) in rejected {
            let mut letter = Output { topic: Some(message.topic.to_string()), ..Output::copy_of(message) };
            letter.set_property("ORIGIN_MESSAGE_ID", message.id.to_string());
            self.queue_dead_letter(letter, &cause).await.map_err(failed)?;
        }
        Receipt::all(self.flush(None)).await.map(drop).map_err(failed)
    }
}
