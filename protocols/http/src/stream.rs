//! Consuming over plain HTTP: a streamed response with one JSON line per message.
//!
//! With a subscription, the client acknowledges in a separate request (`ack`), or has each message acknowledged automatically
//! once it is written. Without one, it reads from the position that it names.
//!
//! **Invariants**
//! - I1  the client gets at most as many messages as it requested; the rest are redelivered.

use crate::cloud_events;
use crate::consume::{ConsumerSpec, ConsumerUpdate, Subscriber};
use crate::handler::{Handler, HandlerAction, HandlerResult, Transition};
use crate::json::{PayloadFormat, line_of};
use crate::partition_watch::PartitionWatch;
use crate::query::Query;
use crate::response::WebError;
use crate::socket::{SUBSCRIPTION_TYPES, start_of};
use crate::target::Target;
use api::admin_command::StartAt;
use api::client::{Durability, SubType};
use api::event::ClientEvent;
use base::{Effects, Mono, Now, TopicName, earliest};
use std::time::Duration;

const RECEIVER_QUEUE_SIZE: u32 = 500;
const WAIT_S_MAX: u64 = 24 * 3600;

/// The settings of a streaming read.
#[derive(Clone, Debug)]
pub(crate) struct StreamParams {
    spec: ConsumerSpec,
    /// The number of messages to read; `None` for no limit.
    max: Option<u64>,
    /// Idle timeout that ends the stream.
    wait: Option<Duration>,
    /// Adds `cloudEvent` to the line of an event.
    shows_events: bool,
}

impl StreamParams {
    fn new(query: &Query, spec: ConsumerSpec) -> Result<Self, WebError> {
        let wait = query.number("wait", 1..=WAIT_S_MAX)?.map(Duration::from_secs);
        Ok(Self { spec, max: query.number("max", 1..=u64::MAX >> 1)?, wait, shows_events: query.is_set("cloudEvents") })
    }

    pub(crate) fn consumer(query: &Query, subscription: &str) -> Result<Self, WebError> {
        let (start, skip_through) = start_of(query, "from")?.unwrap_or((StartAt::Earliest, None));
        let spec = ConsumerSpec {
            subscription: subscription.to_owned(),
            sub_type: query.choice("type", &SUBSCRIPTION_TYPES)?.unwrap_or(SubType::Shared),
            durability: Durability::Durable,
            name: query.text("name").unwrap_or_default().to_owned(),
            priority: 0,
            start,
            skip_through,
            receiver_queue_size: RECEIVER_QUEUE_SIZE,
            auto_ack: query.choice("ack", &[("auto", true), ("manual", false)])?.unwrap_or(false),
            is_by_pattern: false,
        };
        Self::new(query, spec)
    }

    pub(crate) fn reader(query: &Query, client: &str) -> Result<Self, WebError> {
        let start = start_of(query, "from")?.unwrap_or((StartAt::Earliest, None));
        Self::new(query, ConsumerSpec::reader(client, query.text("name"), start, RECEIVER_QUEUE_SIZE))
    }
}

/// Streams messages to one client.
#[derive(Debug)]
pub(crate) struct StreamHandler {
    subscriber: Subscriber,
    watch: PartitionWatch,
    /// Messages left to deliver.
    remaining: Option<u64>,
    wait: Option<Duration>,
    shows_events: bool,
    begun: bool,
    /// The client has consumed all output so far.
    is_drained: bool,
    last_message: Mono,
}

impl StreamHandler {
    /// # Errors
    /// As [`Subscriber::open`].
    pub(crate) fn open(
        now: Now,
        target: &Target,
        topics: &[TopicName],
        params: StreamParams,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<Self, WebError> {
        let subscriber = Subscriber::open(topics, &params.spec, params.max.unwrap_or(u64::MAX), fx)?;
        let remaining = params.max;
        let wait = params.wait;
        let shows_events = params.shows_events;
        let last_message = now.mono;
        let watch = PartitionWatch::new(now.mono, target, topics);
        Ok(Self { subscriber, watch, remaining, wait, shows_events, begun: false, is_drained: true, last_message })
    }

    /// When the stream ends, if no further message arrives.
    fn end_at(&self) -> Option<Mono> {
        if !self.is_drained || !self.begun || self.subscriber.has_next() {
            return None;
        }
        if self.remaining == Some(0) || self.subscriber.has_ended() {
            return Some(Mono(0));
        }
        self.wait.map(|wait| self.last_message + wait)
    }
}

impl Handler for StreamHandler {
    fn handle_event(&mut self, now: Now, event: ClientEvent, fx: &mut Effects<HandlerAction>) -> HandlerResult {
        if let Some(partitions) = self.watch.partitions_in(&event) {
            return self.subscriber.add_new(partitions).map(Transition::Open);
        }
        match self.subscriber.handle_event(event, fx)? {
            ConsumerUpdate::Subscribed => {
                self.subscriber.refill(fx);
                if std::mem::replace(&mut self.begun, true) {
                    return Ok(Transition::Wait);
                }
                self.last_message = now.mono;
                Ok(Transition::Begin)
            }
            ConsumerUpdate::Closed(id) => Ok(Transition::Lost(id)),
            ConsumerUpdate::Nothing => Ok(Transition::Wait),
        }
    }

    fn can_reconnect(&self) -> bool {
        true
    }

    fn handle_lost(&mut self, id: u64, fx: &mut Effects<HandlerAction>) {
        self.subscriber.handle_lost(id, fx);
    }

    fn reopen(&mut self, id: u64, fx: &mut Effects<HandlerAction>) {
        self.subscriber.reopen(id, fx);
    }

    fn handle_disconnect(&mut self) {
        self.subscriber.handle_disconnect();
    }

    fn is_drained(&self) -> bool {
        self.subscriber.is_drained()
    }

    fn has_text(&self) -> bool {
        self.subscriber.has_next()
    }

    fn next_text(&mut self, now: Now, fx: &mut Effects<HandlerAction>) -> Option<String> {
        let Some(message) = self.subscriber.next(fx) else {
            self.is_drained = true;
            if self.remaining == Some(0) {
                self.subscriber.finish_entry(fx); // I1
            }
            return None;
        };
        self.remaining = self.remaining.map(|remaining| remaining - 1);
        self.last_message = now.mono;
        self.is_drained = false;
        let mut line = line_of(&message, PayloadFormat::Readable, None);
        if self.shows_events
            && message.raw.is_none()
            && let Some(event) = cloud_events::to_json(&message.properties, &message.payload)
        {
            cloud_events::append_member(&mut line, "cloudEvent", &event);
        }
        Some(line)
    }

    fn next_deadline(&self) -> Option<Mono> {
        earliest(self.end_at(), self.watch.next_deadline())
    }

    fn on_deadline(&mut self, now: Now, fx: &mut Effects<HandlerAction>) -> HandlerResult {
        self.watch.on_deadline(now.mono, fx);
        let is_over = self.end_at().is_some_and(|at| at <= now.mono);
        Ok(if is_over { Transition::Done("end of stream") } else { Transition::Wait })
    }
}
