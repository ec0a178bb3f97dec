//! Will messages. A row stays until its message is in the log, and one that its session no longer refers to is due.

use crate::limits::{Budget, SESSION_STEPS};
use crate::log::{Log, Sender};
use crate::mapping;
use crate::rows::{self, Table};
use base::Mono;
use base::timers::Timers;
use bytes::Bytes;
use service::{Env, Error, ErrorKind, Message};
use std::time::Duration;

const RETRY_DELAY: Duration = Duration::from_secs(5);
const OVERHEAD_BYTES: usize = 64;

/// A session, and a random number.
pub(crate) type WillId = (u64, u64);
/// Topic name, properties and payload.
type Row = (Option<String>, Vec<(String, String)>, Bytes);

fn key((session, will): WillId) -> Vec<u8> {
    Table::Wills.key_with(session, &will.to_be_bytes())
}

pub(crate) fn message(id: WillId, env: &dyn Env) -> Option<Message> {
    let (key, properties, payload): Row = rows::decode(env.get(&key(id))?)?;
    Some(Message { key, properties, payload, ..Message::default() })
}

#[derive(Default)]
pub(crate) struct Wills {
    retries: Timers<WillId>,
    pub(crate) bytes: usize,
    pub(crate) published: u64,
    /// As too large for the topic.
    pub(crate) refused: u64,
}

impl Wills {
    pub(crate) fn insert(&mut self, id: WillId, message: Message, env: &mut dyn Env) {
        let row: Row = (message.key, message.properties, message.payload);
        self.bytes += OVERHEAD_BYTES + rows::put(&key(id), &row, env);
    }

    pub(crate) fn restore(&mut self, id: WillId, value: &[u8], is_due: bool) {
        self.bytes += OVERHEAD_BYTES + value.len();
        self.retries.set(id, is_due.then_some(Mono(0)));
    }

    pub(crate) fn remove(&mut self, id: WillId, env: &mut dyn Env) {
        self.bytes -= rows::remove(&key(id), env).map_or(0, |size| OVERHEAD_BYTES + size);
    }

    pub(crate) fn publish(id: WillId, log: &mut Log, env: &mut dyn Env) {
        if let Some(mut message) = message(id, env) {
            mapping::set_origin(&mut message, id.0, 0);
            log.publish(message, Sender::Will(id), env);
        }
    }

    pub(crate) fn on_done(&mut self, id: WillId, result: Result<(), Error>, env: &mut dyn Env) {
        self.published += u64::from(result.is_ok());
        self.refused += u64::from(result.as_ref().is_err_and(|error| error.kind == ErrorKind::TooLarge));
        match result.map_err(|error| error.kind) {
            Ok(()) | Err(ErrorKind::TooLarge) => self.remove(id, env),
            Err(_) => self.retries.set(id, Some(env.now().mono + RETRY_DELAY)),
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.retries.next()
    }

    pub(crate) fn retry(&mut self, log: &mut Log, budget: &mut Budget, env: &mut dyn Env) {
        while budget.remains()
            && let Some(id) = self.retries.pop_due(env.now().mono)
        {
            budget.spend(SESSION_STEPS);
            Self::publish(id, log, env);
        }
    }
}
