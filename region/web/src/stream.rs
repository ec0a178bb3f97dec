//! Reading with plain HTTP: a line of JSON for each message, as long as the client wants.
//!
//! **What**  With a subscription the client acknowledges by a request of its own (`settle`), or has each message count as
//! acknowledged once it was written. Without one it reads from where it says.
//!
//! **Invariants**
//! - I1  the client gets at most as many messages as it wants, and those beyond go back.

use crate::answer::Refusal;
use crate::consume::{ConsumerSpec, Heard, Subscriber};
use crate::json::{Form, line_of};
use crate::partition_watch::PartitionWatch;
use crate::query::Query;
use crate::session::{Next, Outcome, Role, Want};
use crate::socket::{TYPES, start_of};
use crate::target::Target;
use base::{Effects, Mono, Now, TopicName, earliest};
use broker::admin_command::StartAt;
use broker::fact::Fact;
use broker::subscription::{Durability, SubType};
use std::time::Duration;

/// Messages sent ahead.
const QUEUE: u32 = 500;
const WAIT_S_MAX: u64 = 24 * 3600;

/// What a client wants to read.
#[derive(Clone, Debug)]
pub(crate) struct StreamWish {
    spec: ConsumerSpec,
    /// So many messages; `None` for all that come.
    max: Option<u64>,
    /// It ends when no message came for so long.
    wait: Option<Duration>,
}

impl StreamWish {
    fn new(query: &Query, spec: ConsumerSpec) -> Result<Self, Refusal> {
        let wait = query.number("wait", 1..=WAIT_S_MAX)?.map(Duration::from_secs);
        Ok(Self { spec, max: query.number("max", 1..=u64::MAX >> 1)?, wait })
    }

    pub(crate) fn consumer(query: &Query, subscription: &str) -> Result<Self, Refusal> {
        let (start, behind) = start_of(query, "from")?.unwrap_or((StartAt::Earliest, None));
        let spec = ConsumerSpec {
            subscription: subscription.to_owned(),
            sub_type: query.choice("type", &TYPES)?.unwrap_or(SubType::Shared),
            durability: Durability::Durable,
            name: query.text("name").unwrap_or_default().to_owned(),
            priority: 0,
            start,
            behind,
            queue: QUEUE,
            acks_itself: query.choice("ack", &[("auto", true), ("manual", false)])?.unwrap_or(false),
            is_by_pattern: false,
        };
        Self::new(query, spec)
    }

    pub(crate) fn reader(query: &Query, client: &str) -> Result<Self, Refusal> {
        let start = start_of(query, "from")?.unwrap_or((StartAt::Earliest, None));
        Self::new(query, ConsumerSpec::reader(client, query.text("name"), start, QUEUE))
    }
}

/// A client that reads.
#[derive(Debug)]
pub(crate) struct Stream {
    subscriber: Subscriber,
    watch: PartitionWatch,
    /// Messages that it still wants.
    wanted: Option<u64>,
    wait: Option<Duration>,
    begun: bool,
    /// It has taken all that it was given.
    is_settled: bool,
    last_message: Mono,
}

impl Stream {
    /// # Errors
    /// As [`Subscriber::open`].
    pub(crate) fn open(
        now: Now,
        target: &Target,
        topics: &[TopicName],
        wish: StreamWish,
        fx: &mut Effects<Want>,
    ) -> Result<Self, Refusal> {
        let subscriber = Subscriber::open(topics, &wish.spec, wish.max.unwrap_or(u64::MAX), fx)?;
        let (wanted, wait, last_message) = (wish.max, wish.wait, now.mono);
        let watch = PartitionWatch::new(now.mono, target, topics);
        Ok(Self { subscriber, watch, wanted, wait, begun: false, is_settled: true, last_message })
    }

    /// When it ends for want of messages.
    fn end_at(&self) -> Option<Mono> {
        if !self.is_settled || !self.begun || self.subscriber.has_next() {
            return None;
        }
        if self.wanted == Some(0) || self.subscriber.has_ended() {
            return Some(Mono(0));
        }
        self.wait.map(|wait| self.last_message + wait)
    }
}

impl Role for Stream {
    fn hear(&mut self, now: Now, fact: Fact, fx: &mut Effects<Want>) -> Outcome {
        if let Some(partitions) = self.watch.partitions_in(&fact) {
            return self.subscriber.add_new(partitions).map(Next::Opens);
        }
        match self.subscriber.hear(fact, fx)? {
            Heard::Joined => {
                self.subscriber.refill(fx);
                if std::mem::replace(&mut self.begun, true) {
                    return Ok(Next::Wait);
                }
                self.last_message = now.mono;
                Ok(Next::Begin)
            }
            Heard::Closed(lane) => Ok(Next::Lost(lane)),
            Heard::Nothing => Ok(Next::Wait),
        }
    }

    fn can_move(&self) -> bool {
        true
    }

    fn lose(&mut self, lane: u64, fx: &mut Effects<Want>) {
        self.subscriber.lose(lane, fx);
    }

    fn reopen(&mut self, lane: u64, fx: &mut Effects<Want>) {
        self.subscriber.reopen(lane, fx);
    }

    fn leave(&mut self) {
        self.subscriber.leave();
    }

    fn is_settled(&self) -> bool {
        self.subscriber.is_settled()
    }

    fn has_text(&self) -> bool {
        self.subscriber.has_next()
    }

    fn next_text(&mut self, now: Now, fx: &mut Effects<Want>) -> Option<String> {
        let Some(message) = self.subscriber.next(fx) else {
            self.is_settled = true;
            if self.wanted == Some(0) {
                self.subscriber.finish_entry(fx); // I1
            }
            return None;
        };
        self.wanted = self.wanted.map(|wanted| wanted - 1);
        (self.last_message, self.is_settled) = (now.mono, false);
        Some(line_of(&message, Form::Readable, None))
    }

    fn next_deadline(&self) -> Option<Mono> {
        earliest(self.end_at(), self.watch.next_deadline())
    }

    fn on_deadline(&mut self, now: Now, fx: &mut Effects<Want>) -> Outcome {
        self.watch.on_deadline(now.mono, fx);
        let is_over = self.end_at().is_some_and(|at| at <= now.mono);
        Ok(if is_over { Next::Done("nothing more is wanted, or comes") } else { Next::Wait })
    }
}
