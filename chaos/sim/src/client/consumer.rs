//! Simulated consumer: acks with receipts, sometimes late or partially, and nacks some entries.
//!
//! **States**  Down → Dialing → Subscribing → Ready → (connection lost) Down
//!
//! **Out of scope**  Tracking unacknowledged entries (`unacked`).

use super::unacked::{PendingAck, UnackedEntry};
use super::{ClientIo, RESPONSE_TIMEOUT, Recreation, SendStamp, messages_of, stored_messages_of};
use crate::history::{
    AckConfirmed, AckSent, Delivered, Ended, RECREATED, Released, Seek, StoredRead, SubKey, is_incarnation,
};
use crate::queue::{MS, Time};
use base::Position;
use bytes::Bytes;
use std::collections::BTreeMap;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{
    CommandAckResponse, CommandFlow, CommandMessage, CommandRedeliverUnacknowledgedMessages, CommandSeek,
    CommandSubscribe, CommandUnsubscribe, KeyValue,
};

/// The id of every request to unsubscribe: no other request has it.
const UNSUBSCRIBE: u64 = 1 << 40;

/// How a consumer acknowledges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AckMode {
    /// Some entries at a time, in any order.
    Individual,
    /// The same, and of batches some messages at a time.
    Partial,
    /// Everything up to an entry.
    Cumulative,
    /// No acks: everything is redelivered.
    Never,
}

/// A consumer's configuration.
#[derive(Clone, Debug)]
pub struct ConsumerPlan {
    pub region: usize,
    pub sub: SubKey,
    pub name: String,
    pub sub_type: SubType,
    pub acking: AckMode,
    pub permits: u32,
    /// Longest pause between two rounds of acknowledging.
    pub pause_max: Time,
    /// Percentage of rounds that nack entries.
    pub nacks: u64,
    /// Number of seeks.
    pub seeks: u64,
    /// The subscription is replicated.
    pub replicated: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Down,
    Dialing,
    Subscribing,
    Ready,
}

/// One consumer.
#[derive(Debug)]
pub struct Consumer {
    pub plan: ConsumerPlan,
    /// It was subscribed at least once.
    pub was_ready: bool,
    pub recreation: Option<Recreation>,
    /// It asks for entries as they are stored, as a backup does.
    pub reads_stored_format: bool,
    /// Its subscription is not durable, so it reads from the start on each connection.
    pub is_reader: bool,
    state: State,
    sessions: u64,
    index: u64,
    requests: u64,
    pub(super) held: BTreeMap<Position, UnackedEntry>,
    /// Acks without a response yet, by request id.
    pending_acks: BTreeMap<u64, PendingAck>,
    /// The pending seek: its request id, and its index in the history.
    seeking: Option<(u64, usize)>,
    /// The newest entry that ever came, and the newest since the last seek.
    newest: Option<Position>,
    newest_now: Option<Position>,
    /// Its highest cumulative acknowledgement of a replicated subscription. Like the stock clients it keeps that across connections,
    /// and discards ids up to it.
    discards_up_to: Option<Position>,
    permits: i64,
    last_heard: Time,
}

impl Consumer {
    pub fn new(index: usize, plan: ConsumerPlan) -> Self {
        Self {
            plan,
            was_ready: false,
            recreation: None,
            reads_stored_format: false,
            is_reader: false,
            state: State::Down,
            sessions: 0,
            index: index as u64,
            requests: 0,
            held: BTreeMap::new(),
            pending_acks: BTreeMap::new(),
            seeking: None,
            newest: None,
            newest_now: None,
            discards_up_to: None,
            permits: 0,
            last_heard: 0,
        }
    }

    /// All its acks are confirmed, and it has caught up after its last seek.
    pub fn is_quiet(&self) -> bool {
        let holds = !self.held.is_empty() && self.plan.acking != AckMode::Never;
        !holds
            && self.pending_acks.is_empty()
            && self.has_caught_up()
            && self.recreation.as_ref().is_none_or(Recreation::is_done)
    }

    /// It is subscribed, holds nothing and waits for nothing.
    pub fn is_idle(&self) -> bool {
        self.state == State::Ready && self.held.is_empty() && self.pending_acks.is_empty() && self.seeking.is_none()
    }

    /// Everything after its last seek has been redelivered.
    pub fn has_caught_up(&self) -> bool {
        self.seeking.is_none() && self.newest == self.newest_now
    }

    /// Diagnostic text for a run that does not finish.
    pub fn status(&self) -> String {
        let sub = &self.plan.sub;
        let held = self.held.len();
        let pending = self.pending_acks.len();
        format!(
            "{} of {}/{}/{} {:?}, {held} unacked, {pending} unanswered acks, {} permits, newest {:?}, since a seek {:?}",
            self.plan.name, sub.region, sub.topic, sub.name, self.state, self.permits, self.newest, self.newest_now
        )
    }

    pub(super) fn on_open(&mut self, io: &mut ClientIo<'_>) {
        self.last_heard = io.now;
        self.state = State::Dialing;
    }

    pub(super) fn on_closed(&mut self, io: &mut ClientIo<'_>) {
        self.reset();
        self.state = State::Down;
        io.wake_within(500 * MS);
    }

    fn reset(&mut self) {
        self.held.clear();
        self.pending_acks.clear();
        self.permits = 0;
    }

    pub(super) fn on_wake(&mut self, io: &mut ClientIo<'_>) {
        let subscribing = matches!(self.state, State::Dialing | State::Subscribing);
        let waiting = !self.pending_acks.is_empty() || self.seeking.is_some() || subscribing;
        if self.state == State::Down {
            io.dial = true;
        } else if waiting && io.now - self.last_heard > RESPONSE_TIMEOUT {
            io.close = true;
            return;
        } else if self.state == State::Ready {
            self.work(io);
        }
        io.wake_within(self.plan.pause_max);
    }

    fn work(&mut self, io: &mut ClientIo<'_>) {
        if self.pending_acks.is_empty() && self.recreation.as_mut().is_some_and(|script| script.try_end(&mut self.plan))
        {
            io.close = true;
            return;
        }
        if self.held.is_empty() || self.seeking.is_some() || self.plan.acking == AckMode::Never {
            return;
        }
        if self.pending_acks.is_empty() {
            self.last_heard = io.now;
        }
        if self.plan.seeks > 0 && io.rng.percent(10) {
            self.seek(io);
        } else if io.rng.percent(self.plan.nacks) {
            self.nack(io);
        } else {
            self.acknowledge(io);
        }
    }

    fn acknowledge(&mut self, io: &mut ClientIo<'_>) {
        self.requests += 1;
        let Some((command, pending)) = self.choose_acks(self.requests, io.rng) else { return };
        if self.plan.replicated && io.history.retains_all {
            let whole = pending.positions.iter().map(|position| (*position, None));
            let parts = pending.parts.iter().map(|(position, part)| (*position, Some(*part)));
            let sent = whole.chain(parts).map(|(position, part)| AckSent {
                sub: self.plan.sub.clone(),
                position,
                part,
                at: io.now,
            });
            io.history.ack_sent.extend(sent);
        }
        if self.plan.replicated && self.plan.acking == AckMode::Cumulative {
            self.discards_up_to = self.discards_up_to.max(pending.positions.last().copied());
        }
        for position in &pending.positions {
            self.held.remove(position);
            self.release(*position, io);
        }
        io.command(command);
        self.pending_acks.insert(self.requests, pending);
    }

    fn nack(&mut self, io: &mut ClientIo<'_>) {
        let some: Vec<Position> = self.held.keys().filter(|_| io.rng.percent(40)).copied().collect();
        for position in &some {
            self.held.remove(position);
            self.release(*position, io);
        }
        if !some.is_empty() {
            io.command(CommandRedeliverUnacknowledgedMessages {
                consumer_id: 1,
                message_ids: some.iter().map(|position| wire::commands::message_id(*position)).collect(),
                ..CommandRedeliverUnacknowledgedMessages::default()
            });
        }
    }

    fn release(&self, position: Position, io: &mut ClientIo<'_>) {
        io.history.released.push(Released { client: self.index, position, step: io.step });
    }

    /// Seeks back to an entry that it got before, so that nothing is skipped.
    fn seek(&mut self, io: &mut ClientIo<'_>) {
        let seen: Vec<Position> =
            io.history.delivered.iter().filter(|d| d.sub == self.plan.sub).map(|d| d.position).collect();
        let (Some(to), Some(newest)) = (io.rng.pick(&seen).copied(), self.newest) else { return };
        let oldest = self.held.keys().next().copied().unwrap_or(newest);
        self.plan.seeks -= 1;
        self.requests += 1;
        self.seeking = Some((self.requests, io.history.seeks.len()));
        self.newest_now = self.newest;
        let seek = Seek { sub: self.plan.sub.clone(), to, kept: oldest.max(to), step: None };
        io.history.seeks.push(seek);
        io.command(CommandSeek {
            consumer_id: 1,
            request_id: self.requests,
            message_id: Some(wire::commands::message_id(to)),
            ..CommandSeek::default()
        });
    }

    fn subscribe(&mut self, io: &mut ClientIo<'_>) {
        self.reset();
        self.state = State::Subscribing;
        self.sessions += 1;
        self.requests += 1;
        if self.is_reader {
            io.history.reader_sessions.insert(self.plan.sub.clone(), self.sessions);
        }
        let name = &self.plan.sub.name;
        let stored_format = KeyValue { key: api::request::STORED_FORMAT.to_owned(), value: "true".to_owned() };
        io.command(CommandSubscribe {
            metadata: self.reads_stored_format.then_some(stored_format).into_iter().collect(),
            topic: self.plan.sub.topic.clone(),
            subscription: if is_incarnation(name) { RECREATED.to_owned() } else { name.clone() },
            sub_type: self.plan.sub_type as i32,
            consumer_id: 1,
            request_id: self.requests,
            consumer_name: Some(self.plan.name.clone()),
            durable: Some(!self.is_reader),
            replicate_subscription_state: Some(self.plan.replicated),
            initial_position: Some(InitialPosition::Earliest as i32),
            ..CommandSubscribe::default()
        });
    }

    pub(super) fn on_command(&mut self, command: Command, body: Option<&Bytes>, io: &mut ClientIo<'_>) {
        self.last_heard = io.now;
        match command {
            Command::Connected(_) => {
                // The outcome of a seek on an earlier connection is unknown.
                self.seeking = None;
                self.subscribe(io);
            }
            Command::CloseConsumer(_) => {
                let closed = Some(SubKey { region: io.stamp.region, ..self.plan.sub.clone() });
                io.history.ended.push(Ended { client: self.index, closed, step: io.stamp.step });
                self.reset();
                self.state = State::Subscribing;
                if self.seeking.is_none() {
                    self.subscribe(io);
                }
            }
            Command::ActiveConsumerChange(_) => {
                // A new session starts, and held entries are redelivered to the active consumer.
                self.held.clear();
                self.sessions += 1;
            }
            Command::Success(success) if self.seeking.is_some_and(|(id, _)| id == success.request_id) => {
                if let Some(seek) = self.seeking.take().and_then(|(_, at)| io.history.seeks.get_mut(at)) {
                    seek.step = Some(io.stamp.step);
                    self.newest_now = None;
                }
                self.subscribe(io);
            }
            Command::Success(success)
                if let Some(script) = self.recreation.as_mut().filter(|own| own.is_deleting()) =>
            {
                if success.request_id == UNSUBSCRIBE {
                    script.handle_deleted(&mut self.plan);
                    io.close = true;
                } else {
                    io.command(CommandUnsubscribe { consumer_id: 1, request_id: UNSUBSCRIBE, force: None });
                }
            }
            Command::Success(_) if self.state == State::Subscribing => {
                self.state = State::Ready;
                self.was_ready = true;
                self.grant_permits(io);
            }
            Command::Error(_) => io.close = true,
            Command::Message(message) => self.on_message(&message, body, io),
            Command::AckResponse(response) => self.on_ack_response(&response, io),
            _ => (),
        }
    }

    fn on_ack_response(&mut self, response: &CommandAckResponse, io: &mut ClientIo<'_>) {
        let Some(pending) = self.pending_acks.remove(&response.request_id()) else { return };
        if response.error.is_some() {
            // The ack failed or its outcome is unknown: reconnect, which redelivers everything.
            io.close = true;
            return;
        }
        self.recreation.iter_mut().for_each(Recreation::record_ack);
        let PendingAck { positions, parts } = pending;
        let SendStamp { region, step, at, boot, .. } = io.stamp;
        let sub = SubKey { region, ..self.plan.sub.clone() };
        io.history.confirmed_acks.push(AckConfirmed { sub, positions, parts, step, at, boot });
    }

    fn grant_permits(&mut self, io: &mut ClientIo<'_>) {
        let wanted = i64::from(self.plan.permits);
        if self.permits * 2 <= wanted
            && let Ok(more) = u32::try_from(wanted - self.permits)
        {
            self.permits = wanted;
            io.command(CommandFlow { consumer_id: 1, message_permits: more });
        }
    }

    fn on_message(&mut self, message: &CommandMessage, body: Option<&Bytes>, io: &mut ClientIo<'_>) {
        if self.state != State::Ready {
            return;
        }
        let position = wire::commands::position(&message.message_id);
        let parse = if self.reads_stored_format { stored_messages_of } else { messages_of };
        let messages = body.and_then(parse).unwrap_or_default();
        if let (true, Some(first), Some(body)) = (self.reads_stored_format, messages.first().cloned(), body.cloned()) {
            io.history.stored_reads.push(StoredRead { sub: self.plan.sub.clone(), first, body });
        }
        self.permits -= messages.len() as i64;
        let held = UnackedEntry::new(messages.len(), &message.ack_set);
        let delivered = Delivered {
            sub: SubKey { region: io.stamp.region, ..self.plan.sub.clone() },
            session: self.index << 32 | self.sessions,
            position,
            messages,
            redelivery: message.redelivery_count(),
            absent: held.absent(),
            step: io.stamp.step,
            boot: io.stamp.boot,
        };
        if Some(position) <= self.discards_up_to {
            io.history.discarded.push(delivered);
            return self.grant_permits(io);
        }
        io.history.delivered.push(delivered);
        self.held.insert(position, held);
        self.newest = self.newest.max(Some(position));
        self.newest_now = self.newest_now.max(Some(position));
        self.grant_permits(io);
    }
}
