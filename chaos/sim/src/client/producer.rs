//! Simulated producer: numbers its messages, keeps a window of pending SENDs and resends them after a reconnect. After a restart
//! it continues from the broker's last sequence id, as the stock clients do.
//!
//! **States**  Down → Dialing → Opening → Ready → (connection lost) Down

use super::{ClientIo, RESPONSE_TIMEOUT};
use crate::history::{Acked, Message, ProducerPlan, Sent, key_of};
use crate::host::WALL_START_MS;
use crate::queue::{MS, Time};
use crate::region::name_of;
use base::Rng;
use bytes::Bytes;
use entry::{EntryFormat, plain, tagged};
use std::collections::VecDeque;
use wire::payload::{BatchBuilder, build_body};
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandProducer, CommandSend, CommandSendReceipt, MessageMetadata, SingleMessageMetadata};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Down,
    Dialing,
    Opening,
    Ready,
}

#[derive(Debug)]
struct Pending {
    command: CommandSend,
    body: Bytes,
    first: u64,
    last: u64,
}

/// Sizes and paces.
#[derive(Clone, Copy, Debug)]
pub struct ProducerPace {
    pub window: usize,
    pub batch_max: u64,
    pub payload_max: u64,
    pub pause_max: Time,
}

/// One producer.
#[derive(Debug)]
pub struct Producer {
    pub region: usize,
    /// Sends epoch 0 on every connection, as a seeded bug.
    pub hides_reconnects: bool,
    index: usize,
    plan: ProducerPlan,
    pace: ProducerPace,
    state: State,
    requests: u64,
    next: u64,
    /// The sequence id of message `next`; `None` after a restart, until a broker tells it.
    sequence_id: Option<u64>,
    /// Requests for a producer since the last restart.
    epoch: u64,
    pending: VecDeque<Pending>,
    last_heard: Time,
}

impl Producer {
    pub fn new(index: usize, plan: ProducerPlan, pace: ProducerPace) -> Self {
        Self {
            region: plan.region,
            hides_reconnects: false,
            index,
            plan,
            pace,
            state: State::Down,
            requests: 0,
            next: 0,
            sequence_id: Some(0),
            epoch: 0,
            pending: VecDeque::new(),
            last_heard: 0,
        }
    }

    /// Every message has a receipt.
    pub fn is_done(&self) -> bool {
        self.next == self.plan.messages && self.pending.is_empty()
    }

    pub fn first_region(&self) -> usize {
        self.plan.region
    }

    /// Messages that were sent and have no receipt.
    pub fn unanswered(&self) -> impl Iterator<Item = Message> {
        let numbers = self.pending.iter().flat_map(|pending| pending.first..=pending.last);
        numbers.map(|number| Message { producer: self.index, number })
    }

    /// The application starts again and publishes what had no receipt as new messages. The caller closes the connection.
    pub fn restart(&mut self) {
        self.next = self.pending.front().map_or(self.next, |pending| pending.first);
        self.pending.clear();
        self.sequence_id = None;
        self.epoch = 0;
    }

    /// Diagnostic text for a run that does not finish.
    pub fn status(&self) -> String {
        let state = self.state;
        let next = self.next;
        let of = self.plan.messages;
        format!("producer {} {state:?} {next}/{of}, {} unanswered", self.index, self.pending.len())
    }

    pub(super) fn topic(&self) -> &str {
        &self.plan.topic
    }

    pub(super) fn on_open(&mut self, io: &mut ClientIo<'_>) {
        self.last_heard = io.now;
        self.state = State::Dialing;
    }

    pub(super) fn on_closed(&mut self, io: &mut ClientIo<'_>) {
        self.state = State::Down;
        io.wake_within(500 * MS);
    }

    pub(super) fn on_wake(&mut self, io: &mut ClientIo<'_>) {
        let waiting = !self.pending.is_empty() || matches!(self.state, State::Dialing | State::Opening);
        if self.state == State::Down {
            if !self.is_done() {
                io.dial = true;
            }
        } else if waiting && io.now - self.last_heard > RESPONSE_TIMEOUT {
            io.close = true;
            return;
        } else if self.state == State::Ready && self.pending.len() < self.pace.window && self.next < self.plan.messages
        {
            if self.pending.is_empty() {
                self.last_heard = io.now;
            }
            self.send_next(io);
        }
        if !self.is_done() {
            io.wake_within(self.pace.pause_max);
        }
    }

    fn send_next(&mut self, io: &mut ClientIo<'_>) {
        let first = self.next;
        let count = io.rng.range(1, self.pace.batch_max).min(self.plan.messages - first);
        let last = first + count - 1;
        for number in first..=last {
            io.history.sent.push(Sent { message: Message { producer: self.index, number } });
        }
        let sequence_id = self.sequence_id.unwrap_or(0);
        // A constant elsewhere, so that entries of pinned seeds keep their sizes.
        let publish_time = if io.history.is_recovery { WALL_START_MS + io.now / MS } else { 1 };
        let body = match io.history.plain_bodies.get_mut(&self.index) {
            Some(bodies) => {
                let body = self.plain_body(first, count, publish_time, io.rng);
                bodies.insert(body.clone());
                body
            }
            None => self.body(first, count, publish_time, io.rng),
        };
        let command = CommandSend {
            producer_id: 1,
            sequence_id,
            num_messages: Some(i32::try_from(count).unwrap_or(1)),
            highest_sequence_id: (count > 1).then_some(sequence_id + count - 1),
            ..CommandSend::default()
        };
        self.next += count;
        self.sequence_id = Some(sequence_id + count);
        let stored_bytes = tagged::untag(body.clone()).1.len() as u64;
        io.history.entry_bytes.insert(Message { producer: self.index, number: first }, stored_bytes);
        wire::frame::encode_send(&command, &body, &mut io.sends);
        self.pending.push_back(Pending { command, body, first, last });
    }

    fn payload(&self, number: u64, rng: &mut Rng) -> String {
        let padding = usize::try_from(rng.below(self.pace.payload_max)).unwrap_or(0);
        format!("{}:{number}:{}", self.index, "x".repeat(padding))
    }

    fn key(&self, number: u64) -> String {
        format!("key-{}", key_of(&Message { producer: self.index, number }))
    }

    /// A body in the plain format, tagged as a restore sends it.
    fn plain_body(&self, first: u64, count: u64, publish_time_ms: u64, rng: &mut Rng) -> Bytes {
        let texts: Vec<_> =
            (first..first + count).map(|number| (self.key(number), self.payload(number, rng))).collect();
        let records: Vec<_> = texts
            .iter()
            .map(|(key, value)| plain::Record { key: Some(key.as_bytes()), value: Some(value.as_bytes()) })
            .collect();
        let header =
            plain::Header { producer: &self.name(), sequence_id: self.sequence_id.unwrap_or(0), publish_time_ms };
        tagged::tag(EntryFormat::Plain, u32::try_from(count).unwrap_or(1), &plain::encode(header, &records))
    }

    fn body(&self, first: u64, count: u64, publish_time: u64, rng: &mut Rng) -> Bytes {
        let sequence_id = self.sequence_id.unwrap_or(0);
        let mut payload = |number| self.payload(number, rng);
        let mut metadata = MessageMetadata {
            producer_name: self.name(),
            sequence_id,
            publish_time,
            partition_key: Some(self.key(first)),
            replicate_to: if self.plan.local { vec![name_of(self.region).to_owned()] } else { Vec::new() },
            ..MessageMetadata::default()
        };
        if count == 1 {
            return build_body(&metadata, payload(first).as_bytes());
        }
        metadata.num_messages_in_batch = Some(i32::try_from(count).unwrap_or(1));
        metadata.highest_sequence_id = Some(sequence_id + count - 1);
        let mut batch = BatchBuilder::default();
        for (number, sequence_id) in (first..first + count).zip(sequence_id..) {
            let single = SingleMessageMetadata { sequence_id: Some(sequence_id), ..SingleMessageMetadata::default() };
            batch.push(single, payload(number).as_bytes());
        }
        build_body(&metadata, &batch.finish())
    }

    fn name(&self) -> String {
        format!("producer-{}", self.index)
    }

    fn open(&mut self, io: &mut ClientIo<'_>) {
        self.state = State::Opening;
        self.requests += 1;
        io.command(CommandProducer {
            topic: self.plan.topic.clone(),
            producer_id: 1,
            request_id: self.requests,
            producer_name: Some(self.name()),
            user_provided_producer_name: Some(true),
            epoch: Some(if self.hides_reconnects { 0 } else { self.epoch }),
            ..CommandProducer::default()
        });
        self.epoch += 1;
    }

    pub(super) fn on_command(&mut self, command: Command, io: &mut ClientIo<'_>) {
        self.last_heard = io.now;
        match command {
            Command::Connected(_) => self.open(io),
            Command::CloseProducer(_) => self.open(io),
            Command::ProducerSuccess(success) if success.producer_ready() => {
                self.state = State::Ready;
                self.sequence_id.get_or_insert_with(|| u64::try_from(success.last_sequence_id() + 1).unwrap_or(0));
                for pending in &self.pending {
                    io.history
                        .resent
                        .extend((pending.first..=pending.last).map(|number| Message { producer: self.index, number }));
                    wire::frame::encode_send(&pending.command, &pending.body, &mut io.sends);
                }
            }
            Command::SendReceipt(receipt) => self.on_receipt(&receipt, io),
            // The outcome of its messages is unknown: reconnect and resend them.
            Command::SendError(_) | Command::Error(_) => io.close = true,
            _ => (),
        }
    }

    fn on_receipt(&mut self, receipt: &CommandSendReceipt, io: &mut ClientIo<'_>) {
        if self.pending.front().is_none_or(|front| front.command.sequence_id != receipt.sequence_id) {
            return;
        }
        let Some(done) = self.pending.pop_front() else { return };
        let id = receipt.message_id.as_ref().filter(|id| id.ledger_id != u64::MAX && id.entry_id != u64::MAX);
        io.history.acked.push(Acked {
            producer: self.index,
            first: done.first,
            last: done.last,
            position: id.map(wire::commands::position),
            at: io.stamp.at,
            boot: io.stamp.boot,
        });
    }
}
