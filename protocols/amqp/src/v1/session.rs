//! A session: passes frames and notices to its links, and applies dispositions.

use crate::queues::{ChannelId, Notice, Outcome};
use crate::v1::codec::decode::Fields;
use crate::v1::codec::descriptor::{ATTACH, DETACH, DISPOSITION, END, FLOW, TRANSFER};
use crate::v1::codec::frame::Frame;
use crate::v1::codec::performative::{Attach, Begin, Disposition, Flow, SENDER, Transfer};
use crate::v1::context::Context;
use crate::v1::error::{Error, Result, condition};
use crate::v1::limits::{ENDPOINT_BYTES, HANDLE_MAX};
use crate::v1::link::{Link, State, locate};
use crate::v1::memory::Reservation;
use crate::v1::transactions::{Discharged, Transactions};
use crate::v1::window::Window;
use serde_json::Value;
use std::collections::BTreeMap;

const SETTLEMENTS_PER_STEP: usize = 4;

pub(crate) struct Session {
    window: Window,
    links: BTreeMap<u32, Link>,
    /// The server has ended it, and ignores frames until the client does.
    has_ended: bool,
    _memory: Reservation,
}

fn attached(links: &mut BTreeMap<u32, Link>, handle: u32) -> Result<&mut Link> {
    links
        .get_mut(&handle)
        .ok_or_else(|| Error::new(condition::UNATTACHED_HANDLE, format!("handle {handle} has no link")))
}

impl Session {
    pub(crate) fn begin(number: u16, begin: &Begin, context: &mut Context<'_>) -> Result<Self> {
        let memory = context.peer.budget.reserve(ENDPOINT_BYTES)?;
        Ok(Self {
            window: Window::begin(number, begin, context),
            links: BTreeMap::new(),
            has_ended: false,
            _memory: memory,
        })
    }

    pub(crate) fn end(&mut self, error: Option<&Error>, transactions: &mut Transactions, context: &mut Context<'_>) {
        if !std::mem::replace(&mut self.has_ended, true) {
            context.send(self.window.session, END, &[&error]);
        }
        self.release_links(transactions, context);
    }

    pub(crate) fn release_links(&mut self, transactions: &mut Transactions, context: &mut Context<'_>) {
        self.window.blocked.clear();
        for mut link in std::mem::take(&mut self.links).into_values() {
            link.release(&mut self.window, transactions, context);
        }
    }

    /// An error closes the connection.
    pub(crate) fn on_frame(
        &mut self,
        frame: &Frame,
        fields: &Fields<'_>,
        payload: &[u8],
        transactions: &mut Transactions,
        context: &mut Context<'_>,
    ) -> Result {
        let result = match fields.descriptor {
            _ if self.has_ended => Ok(()),
            ATTACH => match Attach::parse(fields)?.handle {
                handle @ ..=HANDLE_MAX => self.on_attach(frame, handle, transactions, context),
                handle => {
                    let text = format!("handle {handle} exceeds the handle-max of {HANDLE_MAX}; use more sessions");
                    return Err(Error::new(condition::FRAMING_ERROR, text));
                }
            },
            FLOW => self.on_flow(&Flow::parse(fields)?, context),
            TRANSFER => self.on_transfer(&Transfer::parse(fields)?, payload, transactions, context),
            DISPOSITION => {
                if Disposition::has_annotations(fields) {
                    let text = "the annotations of the outcome 'modified' are ignored; publish a changed copy instead";
                    context.vhost.warn(text.to_owned(), context.env);
                }
                self.on_disposition(&Disposition::parse(fields)?, transactions, context)
            }
            DETACH => self.on_detach(fields.required(0)?, fields.flag(1)?, transactions, context),
            other => return Err(Error::new(condition::ILLEGAL_STATE, format!("unexpected performative {other:#04x}"))),
        };
        if let Err(error) = result {
            self.end(Some(&error), transactions, context);
        }
        Ok(())
    }

    fn on_attach(
        &mut self,
        frame: &Frame,
        handle: u32,
        transactions: &mut Transactions,
        context: &mut Context<'_>,
    ) -> Result {
        if self.links.contains_key(&handle) {
            return Err(Error::new(condition::HANDLE_IN_USE, format!("handle {handle} has a link; detach it first")));
        }
        let mut link = Link::new(frame, handle, context)?;
        if let Err(error) = link.set_up(Ok(None), &self.window, context) {
            link.fail(&error, &mut self.window, transactions, context);
        }
        self.links.insert(handle, link);
        Ok(())
    }

    fn on_detach(
        &mut self,
        handle: u32,
        is_closed: bool,
        transactions: &mut Transactions,
        context: &mut Context<'_>,
    ) -> Result {
        let link = attached(&mut self.links, handle)?;
        link.on_detach(is_closed, &mut self.window, transactions, context);
        if matches!(link.state, State::Detached) {
            self.links.remove(&handle);
        }
        Ok(())
    }

    /// Sends the messages that have waited for the window. Those that the socket cannot take stay in the memory budget.
    pub(crate) fn resume_senders(&mut self, context: &mut Context<'_>) {
        while self.window.is_open()
            && context.env.is_writable(context.peer.client)
            && let Some(handle) = self.window.blocked.pop_front()
        {
            if let Some(Link { state: State::Sender(sender), .. }) = self.links.get_mut(&handle) {
                sender.resume(&mut self.window, context);
            }
        }
    }

    fn on_flow(&mut self, flow: &Flow, context: &mut Context<'_>) -> Result {
        self.window.on_flow(flow);
        self.resume_senders(context);
        let link = flow.handle.map(|handle| attached(&mut self.links, handle)).transpose()?;
        match link.map(|link| &mut link.state) {
            Some(State::Sender(sender)) => sender.on_flow(flow, &self.window, context),
            Some(State::Receiver(receiver)) if flow.echo => receiver.send_flow(&self.window, context),
            None if flow.echo => self.window.send_flow(None, context),
            _ => (),
        }
        Ok(())
    }

    fn on_transfer(
        &mut self,
        transfer: &Transfer,
        payload: &[u8],
        transactions: &mut Transactions,
        context: &mut Context<'_>,
    ) -> Result {
        self.window.on_transfer(context);
        let link = attached(&mut self.links, transfer.handle)?;
        let result = match &mut link.state {
            State::Receiver(receiver) => receiver.on_transfer(transfer, payload, &self.window, transactions, context),
            _ => Err(Error::new(condition::ILLEGAL_STATE, "a message was sent on a closed or receiving link")),
        };
        if let Err(error) = result {
            transactions.fail(transfer.state.transaction, &error);
            if !matches!(link.state, State::Failed) {
                link.fail(&error, &mut self.window, transactions, context);
            }
        }
        Ok(())
    }

    pub(crate) fn on_disposition(
        &mut self,
        disposition: &Disposition,
        transactions: &mut Transactions,
        context: &mut Context<'_>,
    ) -> Result {
        let Disposition { role, first, last, is_settled, state } = *disposition;
        if role == SENDER || (!is_settled && state.outcome.is_none()) {
            return Ok(());
        }
        if last.wrapping_sub(first) > u32::MAX / 2 {
            return Err(Error::invalid_field("the last delivery of a disposition precedes its first"));
        }
        // Deliveries that start between two steps must stay unsettled.
        let Some(last) = self.window.last_delivered(first, last) else { return Ok(()) };
        for _ in 0..SETTLEMENTS_PER_STEP {
            let Some((id, handle)) = self.window.pop_unsettled(first, last) else { return Ok(()) };
            let Link { state: State::Sender(sender), channel, .. } = attached(&mut self.links, handle)? else {
                continue;
            };
            let Some((tag, outcome)) = sender.settle(id, state.outcome) else { continue };
            if let Some(transaction) = state.transaction {
                transactions.add_settlement(transaction, *channel, tag, outcome).inspect_err(|_| {
                    context.vhost.settle(*channel, tag, Outcome::Requeue, context.env);
                })?;
            } else {
                context.vhost.settle(*channel, tag, outcome, context.env);
            }
            if !is_settled {
                sender.confirm(id, state, &self.window, context);
            }
        }
        context.peer.unfinished = Some((self.window.session, Disposition { last, ..*disposition }));
        Ok(())
    }

    pub(crate) fn notify(
        &mut self,
        channel: ChannelId,
        notice: Notice,
        transactions: &mut Transactions,
        context: &mut Context<'_>,
    ) {
        let (_, handle) = locate(channel);
        let Some(link) = self.links.get_mut(&handle).filter(|link| link.channel == channel) else { return };
        if let Err(error) = link.notify(notice, &mut self.window, transactions, context) {
            link.fail(&error, &mut self.window, transactions, context);
        } else if matches!(link.state, State::Detached) {
            self.links.remove(&handle);
        }
    }

    /// Qpid JMS reports every rejected commit as a rollback, so one that is in doubt gets no outcome, and closes its link.
    pub(crate) fn end_commit(&mut self, done: Discharged, transactions: &mut Transactions, context: &mut Context<'_>) {
        let link = self.links.get_mut(&locate(done.coordinator).1).filter(|link| link.channel == done.coordinator);
        match (done.result, link) {
            (Err(error), Some(link @ Link { state: State::Receiver(_), .. })) if done.is_in_doubt => {
                link.fail(&error, &mut self.window, transactions, context);
            }
            (result, _) => self.confirm(done.coordinator, done.delivery_id, result, context),
        }
    }

    /// Sends the outcome of a publish or a commit.
    pub(crate) fn confirm(&mut self, channel: ChannelId, delivery_id: u32, result: Result, context: &mut Context<'_>) {
        let link = self.links.get_mut(&locate(channel).1).filter(|link| link.channel == channel);
        if let Some(Link { state: State::Receiver(receiver), .. }) = link {
            receiver.on_confirm(delivery_id, result, &self.window, context);
        }
    }

    pub(crate) fn describe_links(&self) -> impl Iterator<Item = Value> {
        self.links.values().filter_map(|link| match &link.state {
            State::Sender(sender) => Some(sender.describe()),
            State::Receiver(receiver) => Some(receiver.describe()),
            _ => None,
        })
    }
}
