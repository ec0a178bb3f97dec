//! One connection after its open frames: input, sessions, idle time-outs and the close.

use crate::queues::{Notice, VirtualHost};
use crate::v1::codec::descriptor::{BEGIN, CLOSE, END};
use crate::v1::codec::encode::Composite;
use crate::v1::codec::frame::{Frame, KEEP_ALIVE, Layer, write_frame};
use crate::v1::codec::performative::{Begin, Open};
use crate::v1::context::{Context, Peer};
use crate::v1::error::{Error, Result, condition};
use crate::v1::limits::{CHANNEL_MAX, IDLE_TIMEOUT};
use crate::v1::link::locate;
use crate::v1::memory::Budget;
use crate::v1::session::Session;
use crate::v1::token::Recipient;
use crate::v1::transactions::{COMMIT_LABEL, Transactions};
use base::Mono;
use bytes::BytesMut;
use serde_json::{Value, json};
use service::{ClientId, ClientInfo, Env};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

const DESCRIBED_LINKS_MAX: usize = 20;

pub(crate) struct Connection {
    pub(crate) peer: Peer,
    /// When [`Self::on_timer`] is due.
    pub(crate) deadline: Mono,
    /// The socket is closed. Frames that have arrived and commits that have started still complete.
    pub(crate) is_disconnected: bool,
    address: String,
    is_tls: bool,
    input: BytesMut,
    is_paused: bool,
    last_input: Mono,
    keep_alive: Option<Duration>,
    sessions: BTreeMap<u16, Session>,
    transactions: Transactions,
}

impl Connection {
    pub(crate) fn new(client: ClientId, info: &ClientInfo, open: &Open<'_>, budget: Budget, now: Mono) -> Self {
        let container = open.container.to_owned();
        let role = info.role.clone();
        let frame_bytes_max = open.frame_bytes_max;
        let keep_alive = open.idle_timeout.map(|timeout| IDLE_TIMEOUT.min(timeout / 2));
        Self {
            peer: Peer {
                client,
                container,
                role,
                frame_bytes_max,
                budget,
                awaited: None,
                unfinished: None,
                failure: None,
            },
            deadline: now + keep_alive.unwrap_or(IDLE_TIMEOUT),
            is_disconnected: false,
            address: info.peer.clone(),
            is_tls: info.is_tls,
            input: BytesMut::new(),
            is_paused: false,
            last_input: now,
            keep_alive,
            sessions: BTreeMap::new(),
            transactions: Transactions::default(),
        }
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.is_disconnected && !self.is_paused && !self.transactions.is_committing()
    }

    pub(crate) fn on_data(&mut self, bytes: &[u8], now: Mono) {
        if !self.is_disconnected {
            self.input.extend_from_slice(bytes);
            self.last_input = now;
        }
    }

    pub(crate) fn on_writable(&mut self, vhost: &mut VirtualHost, env: &mut dyn Env) {
        let context = &mut Context { peer: &mut self.peer, vhost, env };
        self.sessions.values_mut().for_each(|session| session.resume_senders(context));
    }

    /// Works on commits and frames until it has to wait.
    pub(crate) fn run(&mut self, vhost: &mut VirtualHost, env: &mut dyn Env) {
        let is_paused = loop {
            if let Some(error) = self.peer.failure.take() {
                self.close(Some(&error), env);
            }
            let has_work = self.transactions.has_work() || self.peer.unfinished.is_some();
            if !has_work && (self.peer.awaited.is_some() || !Frame::is_ready(&self.input)) {
                break self.peer.awaited.is_some();
            }
            if vhost.must_wait(self.peer.client) {
                break true;
            }
            if let Err(error) = self.step(vhost, env) {
                self.close(Some(&error), env);
            }
        };
        if self.input.is_empty() {
            self.input = BytesMut::new();
        }
        if std::mem::replace(&mut self.is_paused, is_paused) != is_paused {
            self.last_input = env.now().mono;
            env.set_paused(self.peer.client, is_paused);
        }
    }

    fn step(&mut self, vhost: &mut VirtualHost, env: &mut dyn Env) -> Result {
        let context = &mut Context { peer: &mut self.peer, vhost, env };
        let transactions = &mut self.transactions;
        if transactions.has_work() {
            if let Some(done) = transactions.step(context)
                && let Some(session) = self.sessions.get_mut(&locate(done.coordinator).0)
            {
                session.end_commit(done, transactions, context);
            }
            return Ok(());
        }
        if let Some((number, rest)) = context.peer.unfinished.take()
            && let Some(session) = self.sessions.get_mut(&number)
        {
            return session.on_disposition(&rest, transactions, context);
        }
        let Some(frame) = Frame::read(&mut self.input, Layer::Amqp)? else { return Ok(()) };
        let (fields, payload) = frame.parse()?;
        let number = frame.channel;
        match (fields.descriptor, self.sessions.entry(number)) {
            (CLOSE, _) => {
                self.sessions.values_mut().for_each(|session| session.release_links(transactions, context));
                self.close(None, env);
            }
            _ if number > CHANNEL_MAX => {
                let text = format!("channel {number} exceeds the channel-max of {CHANNEL_MAX}; use more connections");
                return Err(Error::new(condition::FRAMING_ERROR, text));
            }
            (BEGIN, Entry::Vacant(entry)) => {
                entry.insert(Session::begin(number, &Begin::parse(&fields)?, context)?);
            }
            (END, Entry::Occupied(entry)) => entry.remove().end(None, transactions, context),
            (_, Entry::Occupied(entry)) => {
                entry.into_mut().on_frame(&frame, &fields, payload, transactions, context)?
            }
            (_, Entry::Vacant(_)) => {
                return Err(Error::new(
                    condition::ILLEGAL_STATE,
                    format!("channel {number} has no session; begin one"),
                ));
            }
        }
        Ok(())
    }

    pub(crate) fn notify(&mut self, notice: Notice, vhost: &mut VirtualHost, env: &mut dyn Env) {
        let Some(channel) = notice.channel() else { return };
        let recipient = Recipient::of(&notice, channel.label == COMMIT_LABEL);
        if recipient == Recipient::LinkRequest {
            self.peer.awaited.take_if(|awaited| *awaited == channel);
        }
        let context = &mut Context { peer: &mut self.peer, vhost, env };
        match (recipient, notice, self.sessions.get_mut(&locate(channel).0)) {
            (Recipient::Transaction(id), Notice::Reply { result, .. }, _) => {
                self.transactions.on_stored(id, result.map(drop).map_err(Error::from));
            }
            (Recipient::Transaction(id), Notice::Confirm { result, .. }, _) => {
                self.transactions.on_stored(id, result.map_err(Error::from));
            }
            (Recipient::Delivery(id), Notice::Confirm { result, .. }, Some(session)) => {
                session.confirm(channel, id, result.map_err(Error::from), context);
            }
            (_, notice, Some(session)) => session.notify(channel, notice, &mut self.transactions, context),
            (_, _, None) => (),
        }
    }

    pub(crate) fn on_timer(&mut self, env: &mut dyn Env) {
        let now = env.now().mono;
        let client = self.peer.client;
        if self.is_paused || self.is_disconnected || env.has_unread_input(client) {
            self.last_input = now;
        }
        if now.since(self.last_input) >= IDLE_TIMEOUT {
            let text = format!("no frame has arrived for {IDLE_TIMEOUT:?}; let the client send keep-alive frames");
            self.close(Some(&Error::limit(text)), env);
        } else if self.keep_alive.is_some() && (env.is_writable(client) || env.is_throttled(client)) {
            env.write(client, KEEP_ALIVE);
        }
        self.deadline = (self.last_input + IDLE_TIMEOUT).min(now + self.keep_alive.unwrap_or(IDLE_TIMEOUT));
    }

    pub(crate) fn close(&mut self, error: Option<&Error>, env: &mut dyn Env) {
        let mut frame = Vec::new();
        write_frame(&mut frame, Layer::Amqp, 0, &Composite(CLOSE, &[&error]), &[]);
        env.write(self.peer.client, &frame);
        let logged = error.filter(|error| error.condition != condition::CONNECTION_FORCED);
        env.close(self.peer.client, logged.map(|error| error.description.as_str()));
        self.input = BytesMut::new();
        self.is_disconnected = true;
        self.peer.awaited = None;
    }

    pub(crate) fn describe(&self) -> Value {
        let links: Vec<_> =
            self.sessions.values().flat_map(Session::describe_links).take(DESCRIBED_LINKS_MAX).collect();
        json!({
            "id": self.peer.client.0.to_string(),
            "protocol": "1.0",
            "name": self.peer.container,
            "peer": self.address,
            "role": self.peer.role,
            "tls": self.is_tls,
            "sessions": self.sessions.len(),
            "links": links,
            "transactions": self.transactions.len(),
            "memoryBytes": self.peer.budget.connection_bytes(),
        })
    }
}
