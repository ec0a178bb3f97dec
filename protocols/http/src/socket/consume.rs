//! The WebSocket consumer and reader: sends messages, and receives acknowledgements and other commands.

use super::dead_letter::{DeadLetterUpdate, DeadLetters, Original};
use super::params::{CryptoFailureAction, FlowMode, SocketParams};
use crate::consume::{ConsumerUpdate, Subscriber, redeliver};
use crate::handler::{Handler, HandlerAction, HandlerResult, Transition};
use crate::id::{MessageId, UNKNOWN_BATCH_ERROR, topic_in};
use crate::json::{PayloadFormat, line_of};
use crate::lenient;
use crate::partition_watch::PartitionWatch;
use crate::query::shorten;
use crate::redelivery::RedeliveryTracker;
use crate::response::WebError;
use crate::target::{PARTITIONS_MAX, Target};
use crate::text::strip_bom;
use crate::unpack::Message;
use api::event::{ClientEvent, ErrorCode};
use base::{Effects, Mono, Now, TopicName, earliest};
use serde::Deserialize;
use std::time::Duration;

/// Minimum delay before retrying a dead letter.
const DEAD_DELAY_MIN: Duration = Duration::from_secs(1);
/// Reading pauses while this many `isEndOfTopic` replies are unsent.
const PENDING_REPLIES_MAX: u32 = 100;
/// How often the topics that match a pattern are listed again.
const LIST_EVERY: Duration = Duration::from_secs(5);

/// A command from the client.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Command {
    /// Absent for an acknowledgement.
    r#type: Option<String>,
    message_id: Option<String>,
    #[serde(deserialize_with = "lenient::integer")]
    permit_messages: Option<u32>,
}

#[derive(Debug)]
pub(crate) struct ConsumeSocket {
    subscriber: Subscriber,
    params: SocketParams,
    target: Target,
    watch: PartitionWatch,
    /// When a pattern is listed next; `None` while the response is awaited.
    list_at: Option<Mono>,
    /// Messages sent to the client and not yet acknowledged or negatively acknowledged.
    pending: u32,
    redeliveries: RedeliveryTracker,
    dead_letters: Option<DeadLetters>,
    /// Unanswered `isEndOfTopic` commands.
    end_queries: u32,
    /// Consumers that have yet to unsubscribe; 0 unless the client requested it.
    unsubscribing: usize,
    begun: bool,
    error: Option<WebError>,
}

impl ConsumeSocket {
    /// # Errors
    /// When the start is a message id and there are several partitions.
    pub(crate) fn open(
        now: Now,
        target: Target,
        topics: &[TopicName],
        params: SocketParams,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<Self, WebError> {
        let allowed = if params.mode == FlowMode::Push { u64::from(params.spec.receiver_queue_size) } else { 0 };
        let subscriber = Subscriber::open(topics, &params.spec, allowed, fx)?;
        let watch = PartitionWatch::new(now.mono, &target, topics);
        let may_grow = params.spec.is_by_pattern || watch.next_deadline().is_some();
        let consumers_max = if may_grow { u64::from(PARTITIONS_MAX) } else { topics.len() as u64 };
        let redeliveries = RedeliveryTracker::default();
        let dead_letters = params.dead_letter.clone().map(|params| DeadLetters::new(params, consumers_max));
        let list_at = params.spec.is_by_pattern.then(|| now.mono + LIST_EVERY);
        let pending = 0;
        let end_queries = 0;
        let unsubscribing = 0;
        let begun = topics.is_empty();
        let error = None;
        Ok(Self {
            subscriber,
            params,
            target,
            watch,
            list_at,
            pending,
            redeliveries,
            dead_letters,
            end_queries,
            unsubscribing,
            begun,
            error,
        })
    }

    /// Whether messages and their ids name their topic.
    fn reads_several(&self) -> bool {
        !matches!(self.target, Target::Topic(..))
    }

    /// Subscribes to the topics that have begun to match the pattern.
    fn on_listed(&mut self, now: Now, outcome: Result<Vec<String>, (ErrorCode, String)>) -> HandlerResult {
        self.list_at = Some(now.mono + LIST_EVERY);
        match (&self.target, outcome) {
            (_, Err((ErrorCode::TooMany, _))) => Ok(Transition::Wait),
            (Target::Pattern(pattern), outcome) if self.unsubscribing == 0 => {
                self.subscriber.add_new(pattern.topics(&outcome?)?).map(Transition::Open)
            }
            _ => Ok(Transition::Wait),
        }
    }

    fn restore_credit(&mut self, fx: &mut Effects<HandlerAction>) {
        if self.params.mode == FlowMode::Push && self.pending > 0 {
            self.pending -= 1;
            self.subscriber.add_credit(1, fx);
        }
    }

    /// The message that a command names, and its consumer.
    fn resolve_message(&self, command: &Command) -> Result<(u64, MessageId), WebError> {
        let text = command.message_id.as_deref().unwrap_or_default();
        let id = MessageId::parse(text)
            .ok_or_else(|| WebError::bad_request(format!("messageId '{}' is not a valid message id", shorten(text))))?;
        if id.has_unknown_batch_size() {
            return Err(WebError::bad_request(format!("messageId '{}' {UNKNOWN_BATCH_ERROR}", shorten(text))));
        }
        if self.reads_several() {
            let consumer = topic_in(text).and_then(|topic| self.subscriber.consumer_of_topic(&topic));
            let unknown =
                || WebError::bad_request("messageId names no topic that is read here: send the id as it was received");
            return Ok((consumer.ok_or_else(unknown)?, id));
        }
        let consumer = self.subscriber.consumer_of(id);
        let consumer = consumer.ok_or_else(|| {
            WebError::bad_request(format!(
                "messageId '{}' names partition {}, which is not read here",
                shorten(text),
                id.partition
            ))
        })?;
        Ok((consumer, id))
    }

    fn can_deliver(&self) -> bool {
        self.error.is_none() && self.dead_letters.as_ref().is_none_or(DeadLetters::has_room)
    }

    fn permit(&mut self, command: &Command, fx: &mut Effects<HandlerAction>) -> Result<(), WebError> {
        let messages =
            command.permit_messages.ok_or_else(|| WebError::bad_request("a permit command needs permitMessages"))?;
        if self.params.mode == FlowMode::Pull {
            self.subscriber.add_credit(u64::from(messages), fx);
        }
        Ok(())
    }

    fn negative_ack(&mut self, now: Now, command: &Command, fx: &mut Effects<HandlerAction>) -> Result<(), WebError> {
        let (consumer, id) = self.resolve_message(command)?;
        self.redeliver_at(now.mono + self.params.nack_delay, (consumer, id), fx);
        self.restore_credit(fx);
        Ok(())
    }

    fn redeliver_at(&mut self, at: Mono, (consumer, id): (u64, MessageId), fx: &mut Effects<HandlerAction>) {
        if let Some((consumer, position)) = self.redeliveries.schedule((consumer, id.position), at) {
            redeliver(consumer, vec![position], fx);
        }
    }

    fn acknowledge(&mut self, command: &Command, fx: &mut Effects<HandlerAction>) -> Result<(), WebError> {
        let (consumer, id) = self.resolve_message(command)?;
        if id.batch.is_none() {
            self.redeliveries.cancel((consumer, id.position));
        }
        self.subscriber.acknowledge(consumer, id, fx);
        self.restore_credit(fx);
        Ok(())
    }

    /// Acknowledges the original of a dead letter if its copy is stored, else schedules its redelivery.
    fn complete_dead_letter(&mut self, now: Now, original: Original, is_stored: bool, fx: &mut Effects<HandlerAction>) {
        let Original { consumer, id, .. } = original;
        if is_stored {
            self.subscriber.acknowledge(consumer, id, fx);
        } else {
            self.redeliver_at(now.mono + self.params.nack_delay.max(DEAD_DELAY_MIN), (consumer, id), fx);
        }
        self.subscriber.add_credit(1, fx);
    }

    fn handle_dead_letter_event(
        &mut self,
        now: Now,
        event: &ClientEvent,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<Option<Transition>, WebError> {
        let Some(dead) = &mut self.dead_letters else { return Ok(None) };
        Ok(Some(match dead.handle_event(now, event, fx)? {
            None => return Ok(None),
            Some(DeadLetterUpdate::Nothing) => Transition::Wait,
            Some(DeadLetterUpdate::Open(topics)) => Transition::Open(topics),
            Some(DeadLetterUpdate::Stored(original)) => {
                self.complete_dead_letter(now, original, true, fx);
                Transition::Wait
            }
            Some(DeadLetterUpdate::NotStored(original)) => {
                self.complete_dead_letter(now, original, false, fx);
                Transition::Wait
            }
            Some(DeadLetterUpdate::Closed(partition_id)) => {
                self.handle_lost(partition_id, fx);
                Transition::Lost(partition_id)
            }
        }))
    }

    /// Applies `cryptoFailureAction`. Returns whether the message is delivered.
    fn apply_crypto_action(&mut self, consumer: u64, message: &Message, fx: &mut Effects<HandlerAction>) -> bool {
        let is_encrypted = message.raw.as_ref().is_some_and(|sealed| !sealed.keys.is_empty());
        match self.params.crypto_action {
            _ if !is_encrypted => true,
            CryptoFailureAction::Consume => true,
            CryptoFailureAction::Discard => {
                self.subscriber.acknowledge(consumer, message.id, fx);
                self.subscriber.add_credit(1, fx);
                false
            }
            CryptoFailureAction::Fail => {
                let text = format!("message {} is encrypted, and cryptoFailureAction is FAIL", message.id.plain());
                self.error = Some(WebError::new(412, text));
                false
            }
        }
    }
}

impl Handler for ConsumeSocket {
    fn handle_event(&mut self, now: Now, event: ClientEvent, fx: &mut Effects<HandlerAction>) -> HandlerResult {
        if let Some(partitions) = self.watch.partitions_in(&event) {
            return if self.unsubscribing == 0 {
                self.subscriber.add_new(partitions).map(Transition::Open)
            } else {
                Ok(Transition::Wait)
            };
        }
        if let Some(next) = self.handle_dead_letter_event(now, &event, fx)? {
            return Ok(next);
        }
        if self.unsubscribing > 0 && matches!(event, ClientEvent::Success { .. }) {
            self.unsubscribing -= 1;
            return Ok(if self.unsubscribing == 0 { Transition::Done("unsubscribed") } else { Transition::Wait });
        }
        if let ClientEvent::Topics(outcome) = event {
            return self.on_listed(now, outcome);
        }
        match self.subscriber.handle_event(event, fx)? {
            ConsumerUpdate::Subscribed => {
                self.subscriber.refill(fx);
                Ok(if std::mem::replace(&mut self.begun, true) { Transition::Wait } else { Transition::Begin })
            }
            ConsumerUpdate::Closed(partition_id) if self.unsubscribing == 0 => Ok(Transition::Lost(partition_id)),
            ConsumerUpdate::Nothing | ConsumerUpdate::Closed(_) => Ok(Transition::Wait),
        }
    }

    fn can_reconnect(&self) -> bool {
        true
    }

    fn handle_lost(&mut self, partition_id: u64, fx: &mut Effects<HandlerAction>) {
        let Some(dead) = self.dead_letters.as_mut().filter(|dead| dead.owns_id(partition_id)) else {
            return self.subscriber.handle_lost(partition_id, fx);
        };
        // They are redelivered, and published once the producer is back.
        for Original { consumer, id, .. } in dead.handle_lost(partition_id) {
            redeliver(consumer, vec![id.position], fx);
            self.subscriber.add_credit(1, fx);
        }
    }

    fn reopen(&mut self, partition_id: u64, fx: &mut Effects<HandlerAction>) {
        match self.dead_letters.as_ref().filter(|dead| dead.owns_id(partition_id)) {
            Some(dead) => dead.reopen(partition_id, fx),
            None => self.subscriber.reopen(partition_id, fx),
        }
    }

    fn handle_message(&mut self, now: Now, text: &[u8], fx: &mut Effects<HandlerAction>) -> HandlerResult {
        if self.params.is_reader && !text.windows(12).any(|word| word == b"isEndOfTopic") {
            self.restore_credit(fx); // Any message from a reader only restores credit.
            return Ok(Transition::Wait);
        }
        let command: Command = serde_json::from_slice(strip_bom(text))
            .map_err(|error| WebError::bad_request(format!("invalid command JSON: {error}")))?;
        match command.r#type.as_deref() {
            Some("permit") => self.permit(&command, fx)?,
            Some("negativeAcknowledge") => self.negative_ack(now, &command, fx)?,
            Some("isEndOfTopic") => self.end_queries += 1,
            Some("unsubscribe") => {
                self.unsubscribing = self.subscriber.unsubscribe(fx);
                if self.unsubscribing == 0 {
                    return Ok(Transition::Done("unsubscribed"));
                }
            }
            _ => self.acknowledge(&command, fx)?,
        }
        Ok(Transition::Wait)
    }

    fn may_read(&self) -> bool {
        self.end_queries < PENDING_REPLIES_MAX
    }

    fn handle_disconnect(&mut self) {
        self.subscriber.handle_disconnect();
    }

    fn is_drained(&self) -> bool {
        self.subscriber.is_drained() && self.dead_letters.as_ref().is_none_or(DeadLetters::is_idle)
    }

    fn has_text(&self) -> bool {
        self.end_queries > 0 || (self.can_deliver() && self.subscriber.has_next())
    }

    fn next_text(&mut self, now: Now, fx: &mut Effects<HandlerAction>) -> Option<String> {
        if self.end_queries > 0 {
            // Messages consumed earlier are accounted for with the next message.
            self.end_queries -= 1;
            return Some(format!("{{\"endOfTopic\":{}}}", self.subscriber.has_ended()));
        }
        while self.can_deliver() {
            let message = self.subscriber.next(fx)?;
            let (consumer, _) = self.subscriber.source()?;
            if !self.apply_crypto_action(consumer, &message, fx) {
                continue;
            }
            let (_, topic) = self.subscriber.source()?;
            if let Some(dead) = self.dead_letters.as_mut().filter(|dead| dead.should_divert(&message)) {
                dead.publish(now, (consumer, topic), message, fx);
                continue;
            }
            let topic = self.reads_several().then(|| topic.to_string());
            if self.params.mode == FlowMode::Push {
                self.pending += 1;
            }
            if let Some(time) = self.params.ack_timeout {
                self.redeliver_at(now.mono + time, (consumer, message.id), fx);
            }
            return Some(line_of(&message, PayloadFormat::Base64, topic.as_deref()));
        }
        None
    }

    fn next_deadline(&self) -> Option<Mono> {
        let lookup = earliest(self.list_at, self.watch.next_deadline());
        if self.error.is_some() { Some(Mono(0)) } else { earliest(self.redeliveries.next_deadline(), lookup) }
    }

    fn on_deadline(&mut self, now: Now, fx: &mut Effects<HandlerAction>) -> HandlerResult {
        if let Some(failure) = self.error.take() {
            return Err(failure);
        }
        for (consumer, positions) in self.redeliveries.take_due(now.mono) {
            redeliver(consumer, positions, fx);
        }
        self.watch.on_deadline(now.mono, fx);
        if let (Target::Pattern(pattern), Some(_)) = (&self.target, self.list_at.take_if(|at| *at <= now.mono)) {
            fx.push(pattern.request());
        }
        Ok(Transition::Wait)
    }
}
