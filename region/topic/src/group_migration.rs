//! Moves the groups of format 8 to the coordinator's topic. They are in a topic with an ordinary name, which may also be a user's.
//!
//! Both topics are in one bundle. Each repeats its message until the other has responded, so either may be loaded first.
//!
//! **Invariants**
//! - I1  a coordinator's first own row follows the imported ones, so an interrupted import is repeated and a complete one is not.
//! - I2  the old topic changes only after that row is durable, and is deleted only if it holds nothing but the table.
//!
//! **Tests**  `chaos/live/python/old_folders.py` and `chaos/live/python/kafka/operations.py`.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::own_cursor::{CURSOR, find_cursor};
use crate::log::requests::{Completion, Requester};
use crate::table_log::TableLoad;
use api::admin_command::{Force, TopicOp};
use api::group::coordinator_topic;
use api::group_admin::{KafkaOp, Migration, legacy_topic};
use base::{Mono, SubscriptionName, TopicName};
use context::outbox::TopicEvent;
use groups::{Coordinator, OPENED_KEY, PAGED_KIND};
use std::time::Duration;
use table::{Change, CorruptEntry, Table};

const RETRY_AFTER: Duration = Duration::from_millis(500);
/// More than the log of a table of groups has. Users can write to the old topic, so its replay needs a bound.
const REPLAY_BYTES_MAX: usize = 96 << 20;

fn send(to: Option<TopicName>, message: Migration, env: &mut TopicEnv<'_>) {
    if let Some(topic) = to {
        let op = Box::new(TopicOp::Kafka(Box::new(KafkaOp::Migrate(message))));
        env.out.notify(TopicEvent::Command { topic, op });
    }
}

pub(crate) fn confirm(coordinator: &TopicName, env: &mut TopicEnv<'_>) {
    send(legacy_topic(coordinator.namespace()), Migration::Stored, env);
}

/// Replays a coordinator's table, and fills a new one from the old topic.
#[derive(Debug)]
pub(crate) struct GroupsLoad {
    load: TableLoad,
    /// A new table that waits for the old topic, and the time of the next step.
    waiting: Option<(Box<Table>, Mono)>,
    is_imported: bool,
}

impl GroupsLoad {
    pub(crate) fn new(env: &TopicEnv<'_>) -> Self {
        Self {
            load: TableLoad::new(Requester::GroupCoordinator, Some(PAGED_KIND), env),
            waiting: None,
            is_imported: false,
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.waiting.as_ref().map(|(_, due)| *due).or_else(|| self.load.next_deadline())
    }

    pub(crate) fn complete(&mut self, done: Completion, now: Mono) -> Result<(), CorruptEntry> {
        self.load.complete(done, now)
    }

    /// Takes the next step if it is due. Returns the table once it is complete.
    pub(crate) fn advance(
        &mut self,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> Result<Option<Table>, CorruptEntry> {
        let table = match self.waiting {
            Some(_) => self.waiting.take_if(|(_, due)| *due <= env.now.mono).map(|(table, _)| *table),
            None => self.load.advance(log, env)?,
        };
        let Some(table) = table else { return Ok(None) };
        let old = legacy_topic(log.name().namespace()).filter(|old| env.core.directory.has_topic(old));
        if old.is_none() || log.is_copy_standby() || self.is_imported || table.get(OPENED_KEY).is_some() {
            return Ok(Some(table)); // I1
        }
        send(old, Migration::Request, env);
        self.waiting = Some((Box::new(table), env.now.mono + RETRY_AFTER));
        Ok(None)
    }

    pub(crate) fn import(&mut self, rows: &[(Vec<u8>, Vec<u8>)], now: Mono) {
        let Some((table, due)) = self.waiting.as_mut().filter(|_| !self.is_imported) else { return };
        for (key, value) in rows {
            table.write(&[Change::Put(key, value)]);
        }
        *due = now;
        self.is_imported = true;
    }
}

#[derive(Debug)]
enum Export {
    Loading(Box<TableLoad>),
    Offering { rows: Migration, entries: u64, due: Mono },
}

/// Empty in every topic but one that may have groups of format 8.
#[derive(Debug, Default)]
pub(crate) struct LegacyGroups(Option<Box<Export>>);

impl LegacyGroups {
    pub(crate) fn open(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if log.name().local() == TopicName::LEGACY_GROUPS {
            self.0 = Some(Box::new(Export::Loading(Box::new(TableLoad::new(Requester::LegacyGroups, None, env)))));
            // At once: the namespace's message TTL applies to the table's cursor now.
            self.on_deadline(log, env);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        match self.0.as_deref()? {
            Export::Loading(load) => load.next_deadline(),
            Export::Offering { due, .. } => Some(*due),
        }
    }

    pub(crate) fn complete(&mut self, done: Completion, now: Mono) {
        if let Some(Export::Loading(load)) = self.0.as_deref_mut()
            && load.complete(done, now).is_err()
        {
            self.0 = None;
        }
    }

    pub(crate) fn on_deadline(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        match self.0.as_deref_mut() {
            Some(Export::Loading(load)) if load.bytes > REPLAY_BYTES_MAX || find_cursor(log).is_none() => self.0 = None,
            Some(Export::Loading(load)) => {
                let Some(table) = load.advance(log, env).transpose() else { return };
                let entries = load.entries;
                let due = env.now.mono;
                let valid = table.and_then(|table| Coordinator::open(table, env.now)).ok().filter(|_| entries > 0);
                self.0 = valid.map(|mut old| {
                    let rows = old.table_mut().rows(&[]).filter(|(key, _)| *key != OPENED_KEY); // I1
                    let rows = Migration::Rows(rows.map(|(key, value)| (key.to_vec(), value.to_vec())).collect());
                    Box::new(Export::Offering { rows, entries, due })
                });
            }
            Some(Export::Offering { due, .. }) if *due <= env.now.mono => {
                *due = env.now.mono + RETRY_AFTER;
                self.handle_request(log, env);
            }
            Some(Export::Offering { .. }) | None => (),
        }
    }

    pub(crate) fn handle_request(&self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let rows = match self.0.as_deref() {
            Some(Export::Loading(_)) => return,
            Some(Export::Offering { rows, .. }) => rows.clone(),
            None => Migration::Rows([].into()),
        };
        send(coordinator_topic(log.name().namespace()), rows, env);
    }

    /// I2. If it fails, the next load of the topic repeats it.
    pub(crate) fn clean_up(&mut self, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let Some(Export::Offering { entries, .. }) = self.0.as_deref() else { return };
        let Ok(name) = SubscriptionName::parse(CURSOR) else { return };
        let is_only_table = *entries == log.chain().entries()
            && log.ledger().cursors().iter().count() == 1
            && !log.is_compacted()
            && !env.core.is_replicated(log.name());
        let force = Force::No;
        let op = if is_only_table { TopicOp::Delete { force } } else { TopicOp::DeleteSubscription { name, force } };
        env.out.notify(TopicEvent::Command { topic: log.name().clone(), op: Box::new(op) });
        self.0 = None;
    }
}
