//! One run of `meridian produce`: paces and sends messages, and counts their receipts.

use super::ProduceArgs;
use super::source::{Payloads, Stream};
use crate::template::Template;
use base::Rng;
use client::clock;
use client::error::ClientError;
use client::exit::Failure;
use client::lines::InputError;
use client::notice::Notice;
use client::pulsar::{Batch, BatchReceipt, Batcher, MessageId, Outgoing, Reconnector, ResendingProducer};
use serde_json::json;
use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::time::{Duration, Instant};
use term::pluralize;
use term::progress::Progress;
use tokio::time::{sleep, sleep_until, timeout};

/// Unfinished batches are sent when the input pauses for this long.
const LINGER: Duration = Duration::from_millis(200);
/// How long implicit input may stay silent before a note says that the command waits for it.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// How long outstanding receipts are awaited after a failure.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The parts of a message that flags define.
pub(super) struct Fields {
    pub(super) message: Template,
    pub(super) key: Option<Template>,
    pub(super) properties: Vec<(String, String)>,
}

pub(super) struct Job<'a> {
    args: &'a ProduceArgs,
    fields: Fields,
    rng: Rng,
    pub(super) producer: ResendingProducer,
    reconnector: Reconnector,
    batcher: Batcher,
    progress: Option<Progress>,
    /// How much of the input is queued, and its size, in messages or bytes.
    position: (u64, u64),
    pub(super) started: Instant,
    /// Messages handed to the batcher.
    queued: u64,
    /// Lines read, including empty ones.
    lines: u64,
    /// The line numbers, or message numbers, that have no receipt.
    outstanding: BTreeSet<u64>,
    pub(super) confirmed: u64,
    /// Confirmed messages that deduplication dropped.
    pub(super) duplicates: u64,
    /// The number and id of the first and the last stored message, in input order.
    pub(super) ends: Option<[(u64, MessageId); 2]>,
}

impl<'a> Job<'a> {
    pub(super) fn new(args: &'a ProduceArgs, fields: Fields, producer: ResendingProducer) -> Self {
        Self {
            args,
            fields,
            rng: Rng::new(clock::wall_us()),
            batcher: producer.batcher(args.batch.into()),
            producer,
            reconnector: Reconnector::new(args.reconnect_timeout),
            progress: None,
            position: (0, 0),
            started: clock::now(),
            queued: 0,
            lines: 0,
            outstanding: BTreeSet::new(),
            confirmed: 0,
            duplicates: 0,
            ends: None,
        }
    }

    /// Sends all messages and waits for their receipts.
    pub(super) async fn run(&mut self, stream: Option<Stream>) -> Result<(), Failure> {
        let sent = match stream {
            Some(stream) => self.send_stream(stream).await,
            None => self.send_generated().await,
        };
        let done = match sent {
            Ok(()) => self.finish().await,
            failed => failed,
        };
        if done.is_err() {
            // A rejection removes one batch, so the remaining receipts still arrive; a lost connection removes none.
            let drain = async {
                let mut before = u64::MAX;
                while (1..before).contains(&self.producer.unconfirmed()) {
                    before = self.producer.unconfirmed();
                    if let Ok(receipt) = self.producer.receipt().await {
                        drop(self.record(&receipt));
                    }
                }
            };
            drop(timeout(DRAIN_TIMEOUT, drain).await);
        }
        self.progress = None;
        done.map_err(|failure| failure.hint(&self.describe_stop()))
    }

    pub(super) fn describe_stop(&self) -> String {
        let unit = if self.lines > 0 && !self.args.whole { "line" } else { "message" };
        let mut text = format!("Sent {}", pluralize(self.confirmed, "message"));
        if let Some(first) = self.outstanding.first() {
            text += &format!("; {unit} {first} is the first without a receipt");
        }
        if let count @ 1.. = self.producer.unconfirmed() {
            text += &format!("; {count} more may have been stored");
        }
        text + "."
    }

    async fn send_generated(&mut self) -> Result<(), Failure> {
        let count = self.args.count.unwrap_or(1);
        self.progress = (count > 1 && !self.args.ids).then(|| Progress::bar("produce"));
        for number in 1..=count {
            self.send(number, None, (number, count)).await?;
        }
        Ok(())
    }

    async fn send_stream(&mut self, stream: Stream) -> Result<(), Failure> {
        let size = stream.bytes;
        let is_implicit = stream.is_implicit;
        // A bar would overwrite what the user types.
        if !self.args.ids && (size.is_some() || !std::io::stdin().is_terminal()) {
            self.progress = Some(if size.is_some() { Progress::bar("produce") } else { Progress::spinner("produce") });
        }
        let mut payloads = Payloads::new(stream, self.args.whole, self.producer.message_bytes_max);
        let mut bytes = 0;
        while self.wait_for_input(&mut payloads, is_implicit && self.lines == 0).await? {
            while let Some(payload) = payloads.pop() {
                self.lines += 1;
                let payload = match payload {
                    Ok(payload) => payload,
                    Err(error) => {
                        self.finish().await?;
                        return Err(self.input_failure(error));
                    }
                };
                bytes += payload.len() as u64 + 1;
                if !payload.is_empty() || self.args.keep_empty || self.args.whole {
                    self.send(self.lines, Some(payload), (bytes, size.unwrap_or(0))).await?;
                }
            }
        }
        if let skipped @ 1.. = self.lines - self.queued {
            Notice::Note(&format!("skipped {}; --keep-empty sends them", pluralize(skipped, "empty line"))).emit();
        }
        if is_implicit && self.lines == 0 {
            Notice::Note("standard input is empty, so the default message is sent; with --lines, nothing is").emit();
            return self.send_generated().await;
        }
        Ok(())
    }

    fn input_failure(&self, error: InputError) -> Failure {
        let name = self.args.input_name();
        let place = if self.args.whole { name } else { format!("line {} of {name}", self.lines) };
        match error {
            InputError::TooLong(_) => Failure::refused(format!("cannot send {place}: {error}")),
            InputError::Io(_) => Failure::io(format!("cannot read {place}"), error),
        }
    }

    /// Takes receipts until there is more input; false at its end.
    async fn wait_for_input(&mut self, payloads: &mut Payloads, mut warns: bool) -> Result<bool, Failure> {
        let linger = clock::now() + LINGER;
        let mut is_flushed = false;
        loop {
            tokio::select! {
                biased;
                has_more = payloads.refill() => return Ok(has_more),
                received = self.producer.receipt() => self.handle_receipt(received).await?,
                () = sleep_until(linger.into()), if !is_flushed => {
                    self.flush().await?;
                    is_flushed = true;
                }
                () = sleep(SILENCE_MAX), if warns => {
                    Notice::Note("waiting for messages on standard input; pass -m or -n to ignore it").emit();
                    warns = false;
                }
            }
        }
    }

    /// Sends one message, once it is due. Without a payload, the template is used.
    async fn send(&mut self, number: u64, payload: Option<Vec<u8>>, position: (u64, u64)) -> Result<(), Failure> {
        self.outstanding.insert(number);
        if self.args.rate > 0.0 && self.queued.is_multiple_of(self.args.batch.into()) {
            self.flush().await?;
            let due = Duration::try_from_secs_f64(self.queued as f64 / self.args.rate).unwrap_or(Duration::MAX);
            while let Ok(received) = timeout(due.saturating_sub(self.started.elapsed()), self.producer.receipt()).await
            {
                self.handle_receipt(received).await?;
            }
        }
        self.queued += 1;
        self.position = position;
        let mut fill = |template: &Template| template.fill(self.queued, clock::wall_ms(), &mut self.rng);
        let payload = payload.unwrap_or_else(|| fill(&self.fields.message).into_bytes()).into();
        let key = self.fields.key.as_ref().map(fill);
        let properties = self.fields.properties.clone();
        let ready =
            self.batcher.push(number, Outgoing { key, properties, value: Some(payload), ..Outgoing::default() });
        self.send_batches(ready).await
    }

    async fn flush(&mut self) -> Result<(), Failure> {
        let unfinished = self.batcher.flush();
        self.send_batches(unfinished).await
    }

    async fn send_batches(&mut self, batches: Vec<Batch>) -> Result<(), Failure> {
        for batch in batches {
            if let Err(error) = self.producer.prepare(&batch).await {
                self.reconnect(error).await?;
            }
            if let Err(error) = self.producer.send(batch).await {
                self.reconnect(error).await?;
            }
            while self.producer.is_full() {
                self.take_receipt().await?;
            }
        }
        Ok(())
    }

    async fn finish(&mut self) -> Result<(), Failure> {
        self.flush().await?;
        while self.producer.unconfirmed() > 0 {
            self.take_receipt().await?;
        }
        Ok(())
    }

    async fn take_receipt(&mut self) -> Result<(), Failure> {
        let received = self.producer.receipt().await;
        self.handle_receipt(received).await
    }

    async fn handle_receipt(&mut self, received: Result<BatchReceipt, ClientError>) -> Result<(), Failure> {
        match received {
            Ok(receipt) => self.record(&receipt),
            // Later messages may be stored already, so a resend would be out of order, or be dropped as a duplicate.
            Err(rejection @ ClientError::Refused(..)) => Err(rejection.into()),
            Err(error) => self.reconnect(error).await,
        }
    }

    async fn reconnect(&mut self, cause: ClientError) -> Result<(), Failure> {
        Ok(self.reconnector.recover(cause, None, async || self.producer.reconnect().await).await?)
    }

    fn record(&mut self, receipt: &BatchReceipt) -> Result<(), Failure> {
        self.reconnector.record_progress();
        for (number, id) in receipt.messages() {
            self.outstanding.remove(&number);
            self.confirmed += 1;
            if receipt.is_duplicate() {
                self.duplicates += 1;
                continue;
            }
            let [first, last] = self.ends.get_or_insert([(number, id); 2]);
            if number < first.0 {
                *first = (number, id);
            } else if number > last.0 {
                *last = (number, id);
            }
        }
        self.show_progress();
        for (number, id) in receipt.messages().filter(|_| self.args.ids) {
            term::output(&match (self.args.output.is_json(), receipt.is_duplicate()) {
                (true, false) => json!({ "n": number, "messageId": id.to_string() }).to_string(),
                (true, true) => json!({ "n": number, "messageId": null, "duplicate": true }).to_string(),
                (false, false) => format!("{number} {id}"),
                (false, true) => format!("{number} duplicate"),
            })?;
        }
        Ok(())
    }

    /// The bar shows the confirmed share of the queued input.
    fn show_progress(&self) {
        let (Some(progress), (queued, total)) = (&self.progress, self.position) else { return };
        let done = u128::from(queued) * u128::from(self.confirmed) / u128::from(self.queued.max(1));
        progress.describe(format_args!("{} sent", self.confirmed));
        progress.update(u64::try_from(done).unwrap_or(total), total);
    }
}
