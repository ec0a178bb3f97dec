//! The rows of the service's state, and what waits for them to be durable. Values are JSON, so that fields can be added.

use crate::queues::api::{Caller, QueueId, Reply};
use crate::queues::error::{Result, invalid};
use crate::queues::outbox::JobId;
use serde::Serialize;
use service::{Change, Env, Version};
use std::collections::VecDeque;

// The first byte of a key. Rows are loaded in this order, so a binding follows both its ends. `delivery_counts` uses `u`.
pub(crate) const CLEANUP: u8 = b'c';
pub(crate) const EXCHANGE: u8 = b'e';
pub(crate) const POLICY: u8 = b'p';
pub(crate) const QUEUE: u8 = b'q';
pub(crate) const BINDING: u8 = b'r';
/// The topic of a deleted queue still exists.
pub(crate) const TOMBSTONE: u8 = b't';

const LOADED_ROWS_PER_TURN: usize = 500;

pub(crate) enum Waiter {
    Reply(Caller, Reply),
    Queue(QueueId),
    Cleanup(QueueId),
    /// A write to a queue that has been deleted.
    Write(JobId),
}

#[derive(Default)]
pub(crate) struct Store {
    staged: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    written: Version,
    durable: Version,
    waiters: VecDeque<(Version, Waiter)>,
    next_to_load: Vec<u8>,
    is_loaded: bool,
}

pub(crate) fn key(kind: u8, name: impl AsRef<[u8]>) -> Vec<u8> {
    [&[kind], name.as_ref()].concat()
}

/// Refuses a row that a node of an older version would ignore if it took over the virtual host.
pub(crate) fn check_format_15(kind: &str, name: &str, env: &dyn Env) -> Result<()> {
    if env.metadata().awaits_format_15 {
        return invalid(format!("{kind} '{name}' needs data format 15; upgrade every node of the region first"));
    }
    if let Some(region) = &env.metadata().older_standby {
        return invalid(format!("{kind} '{name}' needs data format 15; upgrade the standby region {region} first"));
    }
    Ok(())
}

impl Store {
    pub(crate) fn put(&mut self, kind: u8, name: impl AsRef<[u8]>, value: &impl Serialize) {
        self.staged.push((key(kind, name), Some(serde_json::to_vec(value).expect("rows have only text as map keys"))));
    }

    pub(crate) fn remove(&mut self, kind: u8, name: impl AsRef<[u8]>) {
        self.staged.push((key(kind, name), None));
    }

    /// Applies the puts and removals since the last commit atomically.
    pub(crate) fn commit(&mut self, env: &mut dyn Env) {
        let staged = std::mem::take(&mut self.staged);
        let changes = staged
            .iter()
            .map(|(key, value)| value.as_ref().map_or(Change::Remove(key), |value| Change::Put(key, value)));
        if !staged.is_empty() {
            self.written = env.update(&changes.collect::<Vec<_>>());
        }
    }

    /// Commits, and holds the waiter until all changes so far are durable.
    pub(crate) fn commit_for(&mut self, waiter: Waiter, env: &mut dyn Env) -> Version {
        self.commit(env);
        self.waiters.push_back((self.written, waiter));
        self.written
    }

    pub(crate) fn set_durable(&mut self, version: Version) {
        self.durable = version;
    }

    pub(crate) fn is_durable(&self, version: Version) -> bool {
        version <= self.durable
    }

    pub(crate) fn pop_durable(&mut self) -> Option<Waiter> {
        self.waiters.pop_front_if(|(version, _)| *version <= self.durable).map(|(_, waiter)| waiter)
    }

    pub(crate) fn has_work(&self) -> bool {
        !self.is_loaded || self.waiters.front().is_some_and(|(version, _)| self.is_durable(*version))
    }

    pub(crate) fn is_loaded(&self) -> bool {
        self.is_loaded
    }

    /// The next rows of the previous run.
    pub(crate) fn load(&mut self, env: &dyn Env) -> Vec<(Vec<u8>, Vec<u8>)> {
        let mut rest = env.rows(&[], &self.next_to_load).map(|(key, value)| (key.to_vec(), value.to_vec()));
        let mut rows = Vec::new();
        for (key, value) in rest.by_ref().take(LOADED_ROWS_PER_TURN) {
            // Compiling its pattern may use up the turn.
            let is_policy = key.first() == Some(&POLICY);
            rows.push((key, value));
            if is_policy {
                break;
            }
        }
        match rest.next() {
            Some((key, _)) => self.next_to_load = key,
            None => self.is_loaded = true,
        }
        rows
    }
}
