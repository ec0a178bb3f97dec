//! The life of a link, from the client's attach to its detach.

use crate::queues::{ChannelId, Notice, Reply, Request};
use crate::v1::codec::descriptor::DETACH;
use crate::v1::codec::encode::NULL;
use crate::v1::codec::frame::Frame;
use crate::v1::codec::performative::Attach;
use crate::v1::context::Context;
use crate::v1::error::{Error, Result, condition};
use crate::v1::limits::ENDPOINT_BYTES;
use crate::v1::memory::Reservation;
use crate::v1::receiver::Receiver;
use crate::v1::sender::Sender;
use crate::v1::setup::{self, Progress, Setup};
use crate::v1::token::ReplyToken;
use crate::v1::transactions::Transactions;
use crate::v1::window::Window;

pub(crate) enum State {
    /// With the attach frame.
    Attaching(Frame),
    Sender(Box<Sender>),
    Receiver(Box<Receiver>),
    /// The client has detached, and the link's node or subscription is being deleted.
    Deleting,
    /// The server has detached, and ignores frames until the client does.
    Failed,
    Detached,
}

pub(crate) struct Link {
    pub(crate) channel: ChannelId,
    pub(crate) state: State,
    setup: Box<Setup>,
    _memory: Reservation,
}

/// The session and the handle of a channel's link.
pub(crate) fn locate(channel: ChannelId) -> (u16, u32) {
    ((channel.label >> 32) as u16, channel.label as u32)
}

fn deletion(name: String, if_unused: bool) -> Request {
    Request::DeleteQueue { name, if_unused, if_empty: false }
}

impl Link {
    pub(crate) fn new(frame: &Frame, handle: u32, context: &mut Context<'_>) -> Result<Self> {
        let memory = context.peer.budget.reserve(ENDPOINT_BYTES)?;
        let channel =
            context.vhost.open_channel(context.peer.client, u64::from(frame.channel) << 32 | u64::from(handle));
        Ok(Self { channel, state: State::Attaching(frame.clone()), setup: Box::default(), _memory: memory })
    }

    /// Starts the setup, or continues it with a reply. After an error, [`Self::fail`] must follow.
    pub(crate) fn set_up(
        &mut self,
        reply: Result<Option<Reply>>,
        window: &Window,
        context: &mut Context<'_>,
    ) -> Result {
        let State::Attaching(frame) = &self.state else { return Ok(()) };
        let attach = Attach::parse(&frame.parse()?.0)?;
        match reply.and_then(|reply| self.setup.advance(&attach, self.channel, reply, context)) {
            Ok(Progress::Request(request)) => context.request(self.channel, request),
            Ok(Progress::Sender(sender)) => {
                self.setup.accept(attach, window.session, context);
                self.state = State::Sender(sender);
            }
            Ok(Progress::Receiver(receiver)) => {
                self.setup.accept(attach, window.session, context);
                receiver.send_flow(window, context);
                self.state = State::Receiver(receiver);
            }
            Err(error) => {
                setup::answer(&attach, NULL, window.session, context);
                return Err(error);
            }
        }
        Ok(())
    }

    pub(crate) fn notify(
        &mut self,
        notice: Notice,
        window: &mut Window,
        transactions: &mut Transactions,
        context: &mut Context<'_>,
    ) -> Result {
        match (notice, &mut self.state) {
            (Notice::Reply { token, result, .. }, State::Sender(sender))
                if ReplyToken::decode(token) == ReplyToken::Flush =>
            {
                result?;
                sender.on_flushed(window, context);
            }
            (Notice::Reply { token, .. }, _) if ReplyToken::decode(token) == ReplyToken::Flush => (),
            (Notice::Reply { result, .. }, State::Attaching(_)) => {
                self.set_up(result.map(Some).map_err(Error::from), window, context)?;
            }
            (Notice::Reply { result, .. }, State::Receiver(receiver)) => {
                receiver.on_prepared(result.map(drop).map_err(Error::from), window, transactions, context)?;
            }
            (Notice::Reply { result, .. }, State::Deleting) => {
                let error = result.err().map(Error::from);
                let error =
                    error.map(|error| error.replacing(condition::PRECONDITION_FAILED, condition::RESOURCE_LOCKED));
                self.send_detach(true, error.as_ref(), context);
                self.release(window, transactions, context);
            }
            (Notice::Deliver { delivery, .. }, State::Sender(sender)) => sender.deliver(&delivery, window, context)?,
            (Notice::Drained { .. }, State::Sender(sender)) => sender.on_drained(window, context),
            (Notice::Cancelled { error, .. }, State::Sender(_)) => {
                return Err(Error::from(error).replacing(condition::NOT_FOUND, condition::RESOURCE_DELETED));
            }
            (Notice::TimedOut { error, .. }, State::Sender(_)) => return Err(error.into()),
            // The outcome of a settled delivery cannot carry the error. A full queue was declared to drop such messages.
            (Notice::Confirm { result: Err(error), .. }, State::Receiver(_)) if !error.is_queue_full() => {
                return Err(error.into());
            }
            _ => (),
        }
        Ok(())
    }

    pub(crate) fn on_detach(
        &mut self,
        is_closed: bool,
        window: &mut Window,
        transactions: &mut Transactions,
        context: &mut Context<'_>,
    ) {
        if matches!(self.state, State::Failed) {
            self.state = State::Detached;
            return;
        }
        self.stop(window, transactions, context);
        let unsubscribe = self.setup.durable.take().filter(|_| is_closed).map(|queue| deletion(queue, true));
        let delete_node = || self.setup.temporary.take_if(|_| is_closed).map(|queue| deletion(queue, false));
        if let Some(request) = unsubscribe.or_else(delete_node) {
            self.state = State::Deleting;
            context.request(self.channel, request);
        } else {
            self.send_detach(is_closed, None, context);
            self.release(window, transactions, context);
        }
    }

    pub(crate) fn fail(
        &mut self,
        error: &Error,
        window: &mut Window,
        transactions: &mut Transactions,
        context: &mut Context<'_>,
    ) {
        self.send_detach(true, Some(error), context);
        self.release(window, transactions, context);
        self.state = State::Failed;
    }

    /// Frees everything that the link has in the virtual host, except a durable subscription.
    pub(crate) fn release(&mut self, window: &mut Window, transactions: &mut Transactions, context: &mut Context<'_>) {
        self.stop(window, transactions, context);
        if let Some(queue) = self.setup.temporary.take() {
            context.vhost.request(self.channel, ReplyToken::Link.encode(), deletion(queue, false), context.env);
        }
        context.peer.awaited.take_if(|awaited| *awaited == self.channel);
        transactions.close_channel(self.channel, context);
        *self.setup = Setup::default();
    }

    fn stop(&mut self, window: &mut Window, transactions: &mut Transactions, context: &mut Context<'_>) {
        match std::mem::replace(&mut self.state, State::Detached) {
            State::Sender(sender) => sender.close(window, context),
            State::Receiver(receiver) => receiver.close(transactions, context),
            _ => (),
        }
    }

    fn send_detach(&self, is_closed: bool, error: Option<&Error>, context: &mut Context<'_>) {
        let (session, handle) = locate(self.channel);
        context.send(session, DETACH, &[&handle, &is_closed, &error]);
    }
}
