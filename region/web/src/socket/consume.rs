//! A WebSocket that reads: messages go out, acknowledgements and other commands come in.

use super::dead::{DeadLetters, News, Original};
use super::wish::{Encrypted, Mode, SocketWish};
use crate::answer::Refusal;
use crate::consume::{Heard, Subscriber, give_back};
use crate::find::PARTITIONS_MAX;
use crate::id::{MessageId, OF_UNKNOWN_BATCH, topic_in};
use crate::json::{Form, line_of};
use crate::lenient;
use crate::open::Message;
use crate::partition_watch::PartitionWatch;
use crate::query::shorten;
use crate::returns::Returns;
use crate::session::{Next, Outcome, Role, Want};
use crate::target::Target;
use crate::text::unmarked;
use base::{Effects, Mono, Now, TopicName, earliest};
use broker::fact::{Fact, Why};
use serde::Deserialize;
use std::time::Duration;

/// The least time until another try to publish a dead letter.
const DEAD_DELAY_MIN: Duration = Duration::from_secs(1);
/// Answers to questions that the client has not taken: then nothing more is read.
const ANSWERS_MAX: u32 = 100;
/// How often the topics that match a pattern are listed again.
const LIST_EVERY: Duration = Duration::from_secs(5);

/// What a client says.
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
    wish: SocketWish,
    target: Target,
    watch: PartitionWatch,
    /// When a pattern is listed next; `None` while the response is awaited.
    list_at: Option<Mono>,
    /// Sent to the client and not answered.
    pending: u32,
    returns: Returns,
    dead: Option<DeadLetters>,
    /// Questions whether the topic has ended.
    asked: u32,
    /// Consumers that are still to unsubscribe; 0 unless the client wanted that.
    unsubscribing: usize,
    begun: bool,
    fault: Option<Refusal>,
}

impl ConsumeSocket {
    /// # Errors
    /// The client names a message to begin with, and several partitions.
    pub(crate) fn open(
        now: Now,
        target: Target,
        topics: &[TopicName],
        wish: SocketWish,
        fx: &mut Effects<Want>,
    ) -> Result<Self, Refusal> {
        let allowed = if wish.mode == Mode::Push { u64::from(wish.spec.queue) } else { 0 };
        let subscriber = Subscriber::open(topics, &wish.spec, allowed, fx)?;
        let watch = PartitionWatch::new(now.mono, &target, topics);
        let may_grow = wish.spec.is_by_pattern || watch.next_deadline().is_some();
        let consumers_max = if may_grow { u64::from(PARTITIONS_MAX) } else { topics.len() as u64 };
        let (returns, dead) = (Returns::default(), wish.dead.clone().map(|wish| DeadLetters::new(wish, consumers_max)));
        let list_at = wish.spec.is_by_pattern.then(|| now.mono + LIST_EVERY);
        let (pending, asked, unsubscribing, begun, fault) = (0, 0, 0, topics.is_empty(), None);
        Ok(Self {
            subscriber,
            wish,
            target,
            watch,
            list_at,
            pending,
            returns,
            dead,
            asked,
            unsubscribing,
            begun,
            fault,
        })
    }

    /// Whether messages and their ids name their topic.
    fn reads_several(&self) -> bool {
        !matches!(self.target, Target::Topic(..))
    }

    /// Subscribes to the topics that have begun to match the pattern.
    fn on_listed(&mut self, now: Now, outcome: Result<Vec<String>, (Why, String)>) -> Outcome {
        self.list_at = Some(now.mono + LIST_EVERY);
        match (&self.target, outcome) {
            (_, Err((Why::TooMany, _))) => Ok(Next::Wait),
            (Target::Pattern(pattern), outcome) if self.unsubscribing == 0 => {
                self.subscriber.add_new(pattern.topics(&outcome?)?).map(Next::Opens)
            }
            _ => Ok(Next::Wait),
        }
    }

    fn answered(&mut self, fx: &mut Effects<Want>) {
        if self.wish.mode == Mode::Push && self.pending > 0 {
            self.pending -= 1;
            self.subscriber.allow(1, fx);
        }
    }

    /// The message that a command names, and its consumer.
    fn named(&self, command: &Command) -> Result<(u64, MessageId), Refusal> {
        let text = command.message_id.as_deref().unwrap_or_default();
        let id = MessageId::parse(text)
            .ok_or_else(|| Refusal::bad(format!("messageId '{}' is none that was sent", shorten(text))))?;
        if id.is_of_unknown_batch() {
            return Err(Refusal::bad(format!("messageId '{}' {OF_UNKNOWN_BATCH}", shorten(text))));
        }
        if self.reads_several() {
            let consumer = topic_in(text).and_then(|topic| self.subscriber.consumer_of_topic(&topic));
            let unknown = || Refusal::bad("messageId names no topic that is read here: send the id as it was received");
            return Ok((consumer.ok_or_else(unknown)?, id));
        }
        let consumer = self.subscriber.consumer_of(id);
        let consumer = consumer.ok_or_else(|| {
            Refusal::bad(format!(
                "messageId '{}' names partition {}, which is not read here",
                shorten(text),
                id.partition
            ))
        })?;
        Ok((consumer, id))
    }

    fn takes_more(&self) -> bool {
        self.fault.is_none() && self.dead.as_ref().is_none_or(DeadLetters::has_room)
    }

    fn permit(&mut self, command: &Command, fx: &mut Effects<Want>) -> Result<(), Refusal> {
        let messages = command.permit_messages.ok_or_else(|| Refusal::bad("a permit says how many: permitMessages"))?;
        if self.wish.mode == Mode::Pull {
            self.subscriber.allow(u64::from(messages), fx);
        }
        Ok(())
    }

    fn refuse(&mut self, now: Now, command: &Command, fx: &mut Effects<Want>) -> Result<(), Refusal> {
        let (consumer, id) = self.named(command)?;
        self.give_back_at(now.mono + self.wish.refused_delay, (consumer, id), fx);
        self.answered(fx);
        Ok(())
    }

    fn give_back_at(&mut self, at: Mono, (consumer, id): (u64, MessageId), fx: &mut Effects<Want>) {
        if let Some((consumer, position)) = self.returns.plan((consumer, id.position), at) {
            give_back(consumer, vec![position], fx);
        }
    }

    fn acknowledge(&mut self, command: &Command, fx: &mut Effects<Want>) -> Result<(), Refusal> {
        let (consumer, id) = self.named(command)?;
        if id.batch.is_none() {
            self.returns.cancel((consumer, id.position));
        }
        self.subscriber.acknowledge(consumer, id, fx);
        self.answered(fx);
        Ok(())
    }

    /// The original of a dead letter leaves the subscription, or comes again.
    fn bury(&mut self, now: Now, original: Original, is_stored: bool, fx: &mut Effects<Want>) {
        let Original { consumer, id, .. } = original;
        if is_stored {
            self.subscriber.acknowledge(consumer, id, fx);
        } else {
            self.give_back_at(now.mono + self.wish.refused_delay.max(DEAD_DELAY_MIN), (consumer, id), fx);
        }
        self.subscriber.allow(1, fx);
    }

    fn hear_of_dead(&mut self, now: Now, fact: &Fact, fx: &mut Effects<Want>) -> Result<Option<Next>, Refusal> {
        let Some(dead) = &mut self.dead else { return Ok(None) };
        Ok(Some(match dead.hear(now, fact, fx)? {
            None => return Ok(None),
            Some(News::Nothing) => Next::Wait,
            Some(News::Opens(topics)) => Next::Opens(topics),
            Some(News::Stored(original)) => {
                self.bury(now, original, true, fx);
                Next::Wait
            }
            Some(News::NotStored(original)) => {
                self.bury(now, original, false, fx);
                Next::Wait
            }
            Some(News::Closed(lane)) => {
                self.lose(lane, fx);
                Next::Lost(lane)
            }
        }))
    }

    /// Whether an encrypted message goes to the client.
    fn passes(&mut self, consumer: u64, message: &Message, fx: &mut Effects<Want>) -> bool {
        let is_encrypted = message.sealed.as_ref().is_some_and(|sealed| !sealed.keys.is_empty());
        match self.wish.encrypted {
            _ if !is_encrypted => true,
            Encrypted::Consume => true,
            Encrypted::Discard => {
                self.subscriber.acknowledge(consumer, message.id, fx);
                self.subscriber.allow(1, fx);
                false
            }
            Encrypted::Fail => {
                let text = format!("message {} is encrypted, and cryptoFailureAction is FAIL", message.id.plain());
                self.fault = Some(Refusal::new(412, text));
                false
            }
        }
    }
}

impl Role for ConsumeSocket {
    fn hear(&mut self, now: Now, fact: Fact, fx: &mut Effects<Want>) -> Outcome {
        if let Some(partitions) = self.watch.partitions_in(&fact) {
            return if self.unsubscribing == 0 {
                self.subscriber.add_new(partitions).map(Next::Opens)
            } else {
                Ok(Next::Wait)
            };
        }
        if let Some(next) = self.hear_of_dead(now, &fact, fx)? {
            return Ok(next);
        }
        if self.unsubscribing > 0 && matches!(fact, Fact::Done { .. }) {
            self.unsubscribing -= 1;
            return Ok(if self.unsubscribing == 0 { Next::Done("unsubscribed") } else { Next::Wait });
        }
        if let Fact::Topics(outcome) = fact {
            return self.on_listed(now, outcome);
        }
        match self.subscriber.hear(fact, fx)? {
            Heard::Joined => {
                self.subscriber.refill(fx);
                Ok(if std::mem::replace(&mut self.begun, true) { Next::Wait } else { Next::Begin })
            }
            Heard::Closed(lane) if self.unsubscribing == 0 => Ok(Next::Lost(lane)),
            Heard::Nothing | Heard::Closed(_) => Ok(Next::Wait),
        }
    }

    fn can_move(&self) -> bool {
        true
    }

    fn lose(&mut self, lane: u64, fx: &mut Effects<Want>) {
        let Some(dead) = self.dead.as_mut().filter(|dead| dead.has(lane)) else {
            return self.subscriber.lose(lane, fx);
        };
        // They come again, and are published when the producer is back.
        for Original { consumer, id, .. } in dead.lose(lane) {
            give_back(consumer, vec![id.position], fx);
            self.subscriber.allow(1, fx);
        }
    }

    fn reopen(&mut self, lane: u64, fx: &mut Effects<Want>) {
        match self.dead.as_ref().filter(|dead| dead.has(lane)) {
            Some(dead) => dead.reopen(lane, fx),
            None => self.subscriber.reopen(lane, fx),
        }
    }

    fn read(&mut self, now: Now, text: &[u8], fx: &mut Effects<Want>) -> Outcome {
        if self.wish.is_reader && !text.windows(12).any(|word| word == b"isEndOfTopic") {
            self.answered(fx); // Whatever it says.
            return Ok(Next::Wait);
        }
        let command: Command = serde_json::from_slice(unmarked(text))
            .map_err(|error| Refusal::bad(format!("no JSON of a command: {error}")))?;
        match command.r#type.as_deref() {
            Some("permit") => self.permit(&command, fx)?,
            Some("negativeAcknowledge") => self.refuse(now, &command, fx)?,
            Some("isEndOfTopic") => self.asked += 1,
            Some("unsubscribe") => {
                self.unsubscribing = self.subscriber.unsubscribe(fx);
                if self.unsubscribing == 0 {
                    return Ok(Next::Done("unsubscribed"));
                }
            }
            _ => self.acknowledge(&command, fx)?,
        }
        Ok(Next::Wait)
    }

    fn may_read(&self) -> bool {
        self.asked < ANSWERS_MAX
    }

    fn leave(&mut self) {
        self.subscriber.leave();
    }

    fn is_settled(&self) -> bool {
        self.subscriber.is_settled() && self.dead.as_ref().is_none_or(DeadLetters::is_idle)
    }

    fn has_text(&self) -> bool {
        self.asked > 0 || (self.takes_more() && self.subscriber.has_next())
    }

    fn next_text(&mut self, now: Now, fx: &mut Effects<Want>) -> Option<String> {
        if self.asked > 0 {
            // What was taken before is seen to with the next message.
            self.asked -= 1;
            return Some(format!("{{\"endOfTopic\":{}}}", self.subscriber.has_ended()));
        }
        while self.takes_more() {
            let message = self.subscriber.next(fx)?;
            let (consumer, _) = self.subscriber.source()?;
            if !self.passes(consumer, &message, fx) {
                continue;
            }
            let (_, topic) = self.subscriber.source()?;
            if let Some(dead) = self.dead.as_mut().filter(|dead| dead.takes(&message)) {
                dead.publish(now, (consumer, topic), message, fx);
                continue;
            }
            let topic = self.reads_several().then(|| topic.to_string());
            if self.wish.mode == Mode::Push {
                self.pending += 1;
            }
            if let Some(time) = self.wish.ack_time {
                self.give_back_at(now.mono + time, (consumer, message.id), fx);
            }
            return Some(line_of(&message, Form::Base64, topic.as_deref()));
        }
        None
    }

    fn next_deadline(&self) -> Option<Mono> {
        let lookup = earliest(self.list_at, self.watch.next_deadline());
        if self.fault.is_some() { Some(Mono(0)) } else { earliest(self.returns.next_deadline(), lookup) }
    }

    fn on_deadline(&mut self, now: Now, fx: &mut Effects<Want>) -> Outcome {
        if let Some(fault) = self.fault.take() {
            return Err(fault);
        }
        for (consumer, positions) in self.returns.take_due(now.mono) {
            give_back(consumer, positions, fx);
        }
        self.watch.on_deadline(now.mono, fx);
        if let (Target::Pattern(pattern), Some(_)) = (&self.target, self.list_at.take_if(|at| *at <= now.mono)) {
            fx.push(pattern.request());
        }
        Ok(Next::Wait)
    }
}
