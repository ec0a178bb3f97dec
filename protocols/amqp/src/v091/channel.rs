//! An open channel. It runs one command at a time: while it is busy, its connection holds back its next frame.

use crate::queues::{ChannelId, CommitCheck, ErrorKind, Notice, Outcome, Reply, Request, Table, Target};
use crate::v091::confirms::Confirms;
use crate::v091::consumers::Consumers;
use crate::v091::content::{Assembly, Publish};
use crate::v091::context::Context;
use crate::v091::exception::{Code, MethodId, Result};
use crate::v091::frame::{self, BASIC_ACK, BASIC_PUBLISH, BASIC_QOS, Frame, method, short};
use crate::v091::limits::CHANNEL_BYTES;
use crate::v091::memory::{Budget, Reservation};
use crate::v091::requests::{self, Response, invalid_method, queue_name};
use crate::v091::transaction::Transaction;
use amq_protocol::protocol::{AMQPClass, access, basic, channel, confirm, tx};
use std::collections::{VecDeque, btree_map};

/// A part of a command that waits, or may take several turns.
enum Step {
    /// Checks all messages of a commit, and then publishes them.
    Publish(std::vec::IntoIter<Publish>, CommitCheck),
    AwaitPublishes,
    Settle(btree_map::IntoIter<u64, Outcome>),
    /// The unsettled deliveries from `next` to `last`. With `is_deferred`, a transaction takes their outcome.
    SettleRange {
        next: u64,
        last: u64,
        outcome: Outcome,
        is_deferred: bool,
    },
    FlushAcks(Response),
}

pub(crate) struct Channel {
    pub id: ChannelId,
    pub confirms: Confirms,
    pub consumers: Consumers,
    /// The command that is running, or ran last.
    pub method: MethodId,
    /// It ends when it is no longer busy.
    pub is_closing: bool,
    number: u16,
    last_queue: String,
    last_delivery_tag: u64,
    assembly: Option<Assembly>,
    transaction: Option<Transaction>,
    steps: VecDeque<Step>,
    awaited: Option<Response>,
    /// The tags of consumers that the server has cancelled, until the client is told.
    cancelled: Vec<String>,
    memory: Reservation,
}

impl Channel {
    pub(crate) fn open(number: u16, budget: &Budget, cx: &mut Context<'_>) -> Result<Self> {
        let memory = budget.reserve(CHANNEL_BYTES)?;
        cx.send(number, &method!(Channel, channel::OpenOk {}));
        Ok(Self {
            id: cx.host.open_channel(cx.peer.id, number.into()),
            confirms: Confirms::default(),
            consumers: Consumers::default(),
            method: MethodId::default(),
            is_closing: false,
            number,
            last_queue: String::new(),
            last_delivery_tag: 0,
            assembly: None,
            transaction: None,
            steps: VecDeque::new(),
            awaited: None,
            cancelled: Vec::new(),
            memory,
        })
    }

    pub(crate) fn is_busy(&self) -> bool {
        self.awaited.is_some() || !self.steps.is_empty()
    }

    pub(crate) fn on_frame(&mut self, frame: Frame<'_>, cx: &mut Context<'_>) -> Result {
        if let Some(assembly) = &mut self.assembly {
            assembly.add(frame, cx)?;
            let publish = self.assembly.take_if(|assembly| assembly.is_complete()).map(Assembly::finish);
            match (publish, &mut self.transaction) {
                (Some(publish), Some(transaction)) => transaction.publish(publish),
                (Some(publish), None) => self.confirms.publish(self.id, publish, false, cx)?,
                (None, _) => (),
            }
            return Ok(());
        }
        self.method = frame.method_id();
        let mut reader = frame.arguments();
        match self.method {
            BASIC_PUBLISH => self.assembly = Some(Assembly::start(reader)?),
            BASIC_ACK => self.settle(u64::from_be_bytes(reader.array()?), reader.byte()? & 1 != 0, Outcome::Ack, cx)?,
            _ => self.on_method(frame, cx)?,
        }
        Ok(())
    }

    /// Continues the running command. Returns false if the client's turn has ended first.
    pub(crate) fn resume(&mut self, cx: &mut Context<'_>) -> Result<bool> {
        while self.awaited.is_none()
            && let Some(step) = self.steps.front_mut()
        {
            match step {
                Step::Publish(..) | Step::Settle(_) | Step::SettleRange { .. } if cx.host.must_wait(cx.peer.id) => {
                    return Ok(false);
                }
                Step::Publish(publishes, check) => {
                    if let Some(Publish { exchange, message, .. }) = publishes.as_slice().get(check.passed) {
                        cx.host.check_commit(self.id, Target::Exchange(exchange), message, check, cx.env)?;
                        continue;
                    }
                    if let Some(publish) = publishes.next() {
                        self.confirms.publish(self.id, publish, true, cx)?;
                        continue;
                    }
                }
                Step::Settle(outcomes) => {
                    if let Some((tag, outcome)) = outcomes.next() {
                        cx.host.settle(self.id, tag, outcome, cx.env);
                        continue;
                    }
                }
                &mut Step::SettleRange { ref mut next, last, outcome, is_deferred } => {
                    let tag = cx.host.unsettled(self.id, *next).next();
                    if let Some(tag) = tag.filter(|tag| *tag <= last) {
                        *next = tag + 1;
                        self.settle_one(tag, outcome, is_deferred, cx);
                        continue;
                    }
                }
                Step::AwaitPublishes if self.confirms.pending() > 0 => break,
                Step::AwaitPublishes => (),
                Step::FlushAcks(response) => {
                    let response = std::mem::replace(response, Response::None);
                    self.request((Request::FlushAcks, response), cx);
                }
            }
            self.steps.pop_front();
        }
        // Only here, so that a commit keeps its reservation until it has published everything.
        let uncommitted = self.transaction.as_ref().map_or(0, |transaction| transaction.bytes);
        self.memory.resize(CHANNEL_BYTES + uncommitted + self.assembly.as_ref().map_or(0, Assembly::bytes))?;
        Ok(true)
    }

    /// Stops deliveries, and waits until the earlier publishes and acknowledgements are durable.
    pub(crate) fn start_closing(&mut self, cx: &mut Context<'_>) {
        self.is_closing = true;
        cx.host.set_channel_paused(self.id, true);
        self.steps.extend([Step::AwaitPublishes, Step::FlushAcks(Response::None)]);
    }

    pub(crate) fn on_notice(&mut self, notice: Notice, cx: &mut Context<'_>) -> Result {
        let number = self.number;
        if let Notice::Deliver { delivery, .. }
        | Notice::Reply { result: Ok(Reply::Got { delivery: Some(delivery), .. }), .. } = &notice
        {
            self.last_delivery_tag = delivery.tag;
        }
        match notice {
            Notice::Deliver { consumer, delivery, .. } => match self.consumers.tag(consumer) {
                Some(tag) => {
                    cx.send_message(number, &delivery.message, |out| frame::put_deliver(out, number, tag, &delivery))
                }
                None => _ = cx.host.settle(self.id, delivery.tag, Outcome::Release, cx.env),
            },
            Notice::Confirm { token, result, .. } => {
                self.confirms.complete(number, token, result, self.transaction.is_some(), cx)?
            }
            Notice::Reply { result, .. } => {
                let reply = result?;
                let response = self.awaited.take().unwrap_or(Response::None);
                match (&reply, &response) {
                    (Reply::Queue { name, .. }, _) => self.last_queue.clone_from(name),
                    (Reply::Consuming(handle), Response::Consuming { tag, .. }) => self.consumers.insert(tag, *handle),
                    _ => (),
                }
                response.send(number, reply, cx);
            }
            Notice::Cancelled { error, .. } if error.kind == ErrorKind::AccessRefused => return Err(error.into()),
            Notice::Cancelled { consumer, .. } => {
                self.cancelled.extend(self.consumers.remove(consumer).filter(|_| cx.peer.hello.accepts_cancel));
            }
            Notice::TimedOut { error, .. } => return Err(error.into()),
            Notice::Drained { .. } | Notice::Resumed(_) => (),
        }
        // A client may close its channel at `basic.cancel`, and would then miss the response to its own `queue.delete`.
        if !matches!(self.awaited, Some(Response::Deleted)) {
            for tag in std::mem::take(&mut self.cancelled) {
                cx.send(number, &method!(Basic, basic::Cancel { consumer_tag: short(&tag), nowait: true }));
            }
        }
        Ok(())
    }

    fn request(&mut self, (request, response): (Request, Response), cx: &mut Context<'_>) {
        self.awaited = Some(response);
        cx.host.request(self.id, 0, request, cx.env);
    }

    fn on_method(&mut self, frame: Frame<'_>, cx: &mut Context<'_>) -> Result {
        use channel::AMQPMethod::{Close, Flow, Open};
        let (method, arguments) = frame.decode()?;
        // The codec does not return this field.
        if self.method == BASIC_QOS && frame.arguments().array()? != [0; 4] {
            cx.host.warn("the prefetch-size of basic.qos is ignored; use prefetch-count".to_owned(), cx.env);
        }
        match method {
            AMQPClass::Basic(method) => self.on_basic(method, &arguments, cx)?,
            AMQPClass::Exchange(method) => self.request(requests::for_exchange(method, arguments)?, cx),
            AMQPClass::Queue(method) => self.request(requests::for_queue(method, arguments, &self.last_queue)?, cx),
            AMQPClass::Tx(method) => self.on_transaction(&method, cx)?,
            AMQPClass::Confirm(confirm::AMQPMethod::Select(select)) => {
                if self.transaction.is_some() {
                    return Err(Code::PRECONDITION_FAILED.because("cannot switch from tx to confirm mode"));
                }
                self.confirms.select();
                if !select.nowait {
                    cx.send(self.number, &method!(Confirm, confirm::SelectOk {}));
                }
            }
            AMQPClass::Channel(Close(_)) => self.start_closing(cx),
            AMQPClass::Channel(Flow(flow)) if flow.active => {
                cx.send(self.number, &method!(Channel, channel::FlowOk { active: true }))
            }
            AMQPClass::Channel(Flow(_)) => {
                return Err(Code::NOT_IMPLEMENTED.because("active=false; use basic.qos or basic.cancel"));
            }
            AMQPClass::Channel(Open(_)) => return Err(Code::CHANNEL_ERROR.because("second 'channel.open' seen")),
            AMQPClass::Access(access::AMQPMethod::Request(_)) => {
                cx.send(self.number, &method!(Access, access::RequestOk {}))
            }
            _ => return Err(invalid_method()),
        }
        Ok(())
    }

    fn on_basic(&mut self, method: basic::AMQPMethod, arguments: &Table, cx: &mut Context<'_>) -> Result {
        use basic::AMQPMethod as Method;
        let refusal = |requeue| if requeue { Outcome::Requeue } else { Outcome::Reject };
        match method {
            Method::Qos(qos) => {
                self.consumers.set_qos(self.id, &qos, cx);
                cx.send(self.number, &method!(Basic, basic::QosOk {}));
            }
            Method::Consume(consume) => {
                let spec =
                    self.consumers.spec(queue_name(&consume.queue, &self.last_queue)?, &consume, arguments, cx)?;
                let response = Response::Consuming { tag: spec.name.clone(), nowait: consume.nowait };
                self.request((Request::Consume(spec), response), cx);
            }
            Method::Cancel(cancel) => {
                let tag = cancel.consumer_tag.as_str();
                self.consumers.cancel(tag, cx);
                if !cancel.nowait {
                    cx.send(self.number, &method!(Basic, basic::CancelOk { consumer_tag: short(tag) }));
                }
            }
            // Some clients answer the server's `basic.cancel`.
            Method::CancelOk(_) => (),
            Method::Get(get) => {
                let queue = queue_name(&get.queue, &self.last_queue)?;
                self.request((Request::Get { queue, is_auto_ack: get.no_ack }, Response::Got), cx);
            }
            Method::Reject(reject) => self.settle(reject.delivery_tag, false, refusal(reject.requeue), cx)?,
            Method::Nack(nack) => self.settle(nack.delivery_tag, nack.multiple, refusal(nack.requeue), cx)?,
            Method::RecoverAsync(recover) => self.recover(recover.requeue)?,
            Method::Recover(recover) => {
                self.recover(recover.requeue)?;
                cx.send(self.number, &method!(Basic, basic::RecoverOk {}));
            }
            _ => return Err(invalid_method()),
        }
        Ok(())
    }

    fn on_transaction(&mut self, method: &tx::AMQPMethod, cx: &mut Context<'_>) -> Result {
        use tx::AMQPMethod::{Commit, Rollback, Select};
        match (method, &mut self.transaction) {
            (Select(_), _) if self.confirms.is_selected() => {
                return Err(Code::PRECONDITION_FAILED.because("cannot switch from confirm to tx mode"));
            }
            (Select(_), transaction) => {
                transaction.get_or_insert_default();
                cx.send(self.number, &method!(Tx, tx::SelectOk {}));
            }
            (Commit(_), Some(transaction)) => {
                let Transaction { publishes, outcomes, .. } = std::mem::take(transaction);
                // In this order, a crash repeats the transaction's input instead of losing its output.
                self.steps.extend([
                    Step::Publish(publishes.into_iter(), CommitCheck::default()),
                    Step::AwaitPublishes,
                    Step::Settle(outcomes.into_iter()),
                    Step::FlushAcks(method!(Tx, tx::CommitOk {}).into()),
                ]);
            }
            (Rollback(_), Some(transaction)) => {
                if !base::seeded::is_active("AmqpRollbackIgnored") {
                    *transaction = Transaction::default();
                }
                cx.send(self.number, &method!(Tx, tx::RollbackOk {}));
            }
            (Commit(_) | Rollback(_), None) => {
                return Err(Code::PRECONDITION_FAILED.because("channel is not transactional; send tx.select first"));
            }
            _ => return Err(invalid_method()),
        }
        Ok(())
    }

    fn settle(&mut self, tag: u64, is_multiple: bool, outcome: Outcome, cx: &mut Context<'_>) -> Result {
        let is_all = is_multiple && tag == 0;
        let is_repeated = self.transaction.as_ref().is_some_and(|transaction| transaction.outcomes.contains_key(&tag));
        if !is_all && (is_repeated || cx.host.unsettled(self.id, tag).next() != Some(tag)) {
            return Err(Code::PRECONDITION_FAILED.because(format!("unknown delivery tag {tag}")));
        }
        if is_multiple {
            self.settle_through(if is_all { self.last_delivery_tag } else { tag }, outcome, true);
        } else {
            self.settle_one(tag, outcome, true, cx);
        }
        Ok(())
    }

    fn settle_through(&mut self, last: u64, outcome: Outcome, is_deferred: bool) {
        let next = self.transaction.as_mut().map_or(0, |open| std::mem::replace(&mut open.first_open_tag, last + 1));
        self.steps.push_back(Step::SettleRange { next, last, outcome, is_deferred });
    }

    fn settle_one(&mut self, tag: u64, outcome: Outcome, is_deferred: bool, cx: &mut Context<'_>) {
        match &mut self.transaction {
            Some(transaction) if transaction.outcomes.contains_key(&tag) => (),
            Some(transaction) if is_deferred => _ = transaction.outcomes.insert(tag, outcome),
            _ => _ = cx.host.settle(self.id, tag, outcome, cx.env),
        }
    }

    fn recover(&mut self, requeue: bool) -> Result {
        if !requeue {
            return Err(Code::NOT_IMPLEMENTED.because("requeue=false; recover with requeue=true"));
        }
        self.settle_through(self.last_delivery_tag, Outcome::Requeue, false);
        Ok(())
    }
}
