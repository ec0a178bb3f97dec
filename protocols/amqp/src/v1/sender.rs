//! The server's end of a link to a consumer: credit, and deliveries until they are settled.

use crate::queues::{ChannelId, ConsumerHandle, Delivery, Request};
use crate::v1::codec::descriptor::DISPOSITION;
use crate::v1::codec::encode::Binary;
use crate::v1::codec::performative::{Attach, Flow, Outcome, SENDER, SETTLE_SECOND, State};
use crate::v1::context::Context;
use crate::v1::error::{Error, Result, condition};
use crate::v1::memory::Reservation;
use crate::v1::message;
use crate::v1::token::ReplyToken;
use crate::v1::window::{LinkFlow, Window};
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};

/// More than the frame header and the performative take.
const TRANSFER_OVERHEAD: usize = 64;

struct Outgoing {
    tag: u64,
    is_settled: bool,
    /// Assigned with the first frame.
    id: Option<u32>,
    bytes: Vec<u8>,
    sent: usize,
    /// Only if it has to wait.
    memory: Option<Reservation>,
}

pub(crate) struct Sender {
    handle: u32,
    channel: ChannelId,
    consumer: ConsumerHandle,
    queue: String,
    default_outcome: Outcome,
    message_bytes_max: u64,
    /// Includes `unsent`.
    delivery_count: u32,
    credit: u32,
    is_drain: bool,
    /// A flow frame must follow `unsent`.
    owes_flow: bool,
    /// These wait for the session's window. The channel is paused meanwhile.
    unsent: VecDeque<Outgoing>,
    /// The tag for each delivery id.
    unsettled: BTreeMap<u32, u64>,
    /// The consumer forgets a delivery only when the server has settled it.
    settles_second: bool,
    /// The deliveries whose outcomes the current `FlushAcks` covers, and those that came after it started.
    flushing: Vec<(u32, State)>,
    unflushed: Vec<(u32, State)>,
}

fn send_settlement(id: u32, state: State, window: &Window, context: &mut Context<'_>) {
    context.send(window.session, DISPOSITION, &[&SENDER, &id, &id, &true, &state]);
}

impl Sender {
    pub(crate) fn new(attach: &Attach<'_>, channel: ChannelId, consumer: ConsumerHandle, queue: String) -> Self {
        Self {
            handle: attach.handle,
            channel,
            consumer,
            queue,
            default_outcome: attach.terminus.as_ref().and_then(|source| source.default_outcome).unwrap_or_default(),
            message_bytes_max: attach.message_bytes_max.unwrap_or(u64::MAX),
            delivery_count: 0,
            credit: 0,
            is_drain: false,
            owes_flow: false,
            unsent: VecDeque::new(),
            unsettled: BTreeMap::new(),
            settles_second: attach.receive_mode == Some(SETTLE_SECOND),
            flushing: Vec::new(),
            unflushed: Vec::new(),
        }
    }

    pub(crate) fn on_flow(&mut self, flow: &Flow, window: &Window, context: &mut Context<'_>) {
        if let Some(credit) = flow.credit {
            let in_flight = self.delivery_count.wrapping_sub(flow.delivery_count.unwrap_or(0));
            self.credit = if base::seeded::is_active("AmqpCreditIgnoresInFlight") {
                credit
            } else {
                credit.saturating_sub(in_flight)
            };
        }
        self.is_drain = flow.drain;
        context.vhost.set_credit(self.consumer, self.credit, flow.drain);
        if flow.echo {
            self.send_flow(window, context);
        }
    }

    pub(crate) fn on_drained(&mut self, window: &Window, context: &mut Context<'_>) {
        self.delivery_count = self.delivery_count.wrapping_add(std::mem::take(&mut self.credit));
        self.send_flow(window, context);
    }

    fn send_flow(&mut self, window: &Window, context: &mut Context<'_>) {
        self.owes_flow = !self.unsent.is_empty();
        if !self.owes_flow {
            let Self { handle, delivery_count, credit, is_drain: drain, .. } = *self;
            window.send_flow(Some(&LinkFlow { handle, delivery_count, credit, drain }), context);
        }
    }

    pub(crate) fn deliver(&mut self, delivery: &Delivery, window: &mut Window, context: &mut Context<'_>) -> Result {
        let bytes = message::encode(delivery, context.env.now().wall_ms);
        let was_blocked = !self.unsent.is_empty();
        let size = bytes.len();
        let limit = self.message_bytes_max;
        let Delivery { tag, is_settled, .. } = *delivery;
        self.unsent.push_back(Outgoing { tag, is_settled, id: None, bytes, sent: 0, memory: None });
        if size as u64 > limit {
            let text = format!("a message of {size} bytes exceeds the link's max-message-size of {limit}; raise it");
            return Err(Error::new(condition::MESSAGE_SIZE_EXCEEDED, text));
        }
        self.delivery_count = self.delivery_count.wrapping_add(1);
        self.credit = self.credit.saturating_sub(1);
        self.send_frames(window, context);
        if let Some(waiting) = self.unsent.back_mut() {
            waiting.memory = Some(context.peer.budget.reserve(size)?);
            if !was_blocked {
                window.blocked.push_back(self.handle);
                context.vhost.set_channel_paused(self.channel, true);
            }
        }
        Ok(())
    }

    /// Continues after the window has opened.
    pub(crate) fn resume(&mut self, window: &mut Window, context: &mut Context<'_>) {
        self.send_frames(window, context);
        if !self.unsent.is_empty() {
            return window.blocked.push_front(self.handle);
        }
        context.vhost.set_channel_paused(self.channel, false);
        if self.owes_flow {
            self.send_flow(window, context);
        }
    }

    fn send_frames(&mut self, window: &mut Window, context: &mut Context<'_>) {
        while let Some(outgoing) = self.unsent.front_mut().filter(|_| window.is_open()) {
            let id = *outgoing.id.get_or_insert_with(|| window.new_delivery_id());
            if outgoing.sent == 0 && !outgoing.is_settled {
                self.unsettled.insert(id, outgoing.tag);
                window.unsettled.insert(id, self.handle);
            }
            let end = outgoing.bytes.len().min(outgoing.sent + context.peer.frame_bytes_max - TRANSFER_OVERHEAD);
            let payload = &outgoing.bytes[outgoing.sent..end];
            let has_more = end < outgoing.bytes.len();
            let tag = Binary(&outgoing.tag.to_be_bytes());
            window.send_transfer(&[&self.handle, &id, &tag, &0u32, &outgoing.is_settled, &has_more], payload, context);
            outgoing.sent = end;
            if !has_more {
                self.unsent.pop_front();
            }
        }
    }

    /// Forgets a delivery, and returns its tag and what its queue must do.
    pub(crate) fn settle(&mut self, id: u32, outcome: Option<Outcome>) -> Option<(u64, crate::queues::Outcome)> {
        let outcome = match outcome.unwrap_or(self.default_outcome) {
            Outcome::Accepted => crate::queues::Outcome::Ack,
            Outcome::Rejected | Outcome::Modified { is_undeliverable_here: true, .. } => crate::queues::Outcome::Reject,
            Outcome::Modified { has_failed: true, .. } => crate::queues::Outcome::Requeue,
            Outcome::Released | Outcome::Modified { .. } => crate::queues::Outcome::Release,
        };
        Some((self.unsettled.remove(&id)?, outcome))
    }

    /// Settles a delivery whose outcome has been applied. With `rcv-settle-mode` `second`, an acknowledgement must be durable first,
    /// or a crash would deliver a message again that the consumer has forgotten.
    pub(crate) fn confirm(&mut self, id: u32, state: State, window: &Window, context: &mut Context<'_>) {
        if self.settles_second && state.transaction.is_none() {
            self.unflushed.push((id, state));
            self.flush(context);
        } else {
            send_settlement(id, state, window, context);
        }
    }

    pub(crate) fn on_flushed(&mut self, window: &Window, context: &mut Context<'_>) {
        for (id, state) in std::mem::take(&mut self.flushing) {
            send_settlement(id, state, window, context);
        }
        self.flush(context);
    }

    fn flush(&mut self, context: &mut Context<'_>) {
        if self.flushing.is_empty() && !self.unflushed.is_empty() {
            self.flushing = std::mem::take(&mut self.unflushed);
            context.vhost.request(self.channel, ReplyToken::Flush.encode(), Request::FlushAcks, context.env);
        }
    }

    /// Cancels the consumer, and releases its deliveries. They do not count as failed: JMS clients report those that the
    /// application has seen, and leave the prefetched ones unsettled.
    pub(crate) fn close(self, window: &mut Window, context: &mut Context<'_>) {
        context.vhost.cancel(self.consumer, context.env);
        if !self.unsent.is_empty() {
            window.blocked.retain(|handle| *handle != self.handle);
        }
        for outgoing in self.unsent.iter().filter(|outgoing| outgoing.id.is_none()) {
            context.vhost.settle(self.channel, outgoing.tag, crate::queues::Outcome::Release, context.env);
        }
        for (id, tag) in self.unsettled {
            window.unsettled.remove(&id);
            context.vhost.settle(self.channel, tag, crate::queues::Outcome::Release, context.env);
        }
    }

    pub(crate) fn describe(&self) -> Value {
        json!({"role": "consumer", "address": self.queue, "credit": self.credit, "unsettled": self.unsettled.len()})
    }
}
