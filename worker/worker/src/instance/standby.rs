//! Tracks which batches of a source the namespace's other regions have.
//!
//! **Invariants**
//! - I1  a position is recorded as replicated only after its messages are.
//! - I2  the other system may forget a batch only after that record is replicated too, since a failover returns to it.

use super::Instance;
use crate::follower::RowWriter;
use crate::region::{topic_path, unless_missing};
use base::TopicName;
use bytes::Bytes;
use client::error::ClientError;
use client::pulsar::{Client, Receipt};
use client::task::lock;
use connectors::framework::Context;
use functions::name::SystemTopic;
use functions::positions::{self, COMMITTED, PARTITIONS, REPLICATED};
use functions::state::SharedRows;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Mutex;
use std::time::Duration;
use tokio::sync::watch;

const INTERVAL: Duration = Duration::from_millis(500);
const INTERVALS_PER_WARNING: u64 = 60;
/// How long a topic may take to get its replication cursors.
const INTERVALS_FOR_CURSORS: u64 = 10;
const CURSOR_PREFIX: &str = "pulsar.repl.";

/// What is committed, and not known to be replicated.
#[derive(Default)]
struct Pending {
    last_number: u64,
    partitions: BTreeSet<String>,
    rows: BTreeMap<String, Option<Bytes>>,
}

pub(super) struct Standby<'a> {
    instance: &'a Instance,
    rows: SharedRows,
    /// `None` in a namespace of one region.
    pending: Option<Mutex<Pending>>,
    /// The numbers of the last batches.
    pub committed: watch::Sender<u64>,
    pub replicated: watch::Sender<u64>,
}

impl<'a> Standby<'a> {
    pub(super) fn new(instance: &'a Instance, rows: SharedRows) -> Self {
        let left_by_earlier_sessions = || {
            let rows = rows.lock();
            let partitions = positions::read(&rows, PARTITIONS).into_keys().collect();
            Mutex::new(Pending {
                last_number: 0,
                partitions,
                rows: positions::copy(&rows, COMMITTED, REPLICATED).into_iter().collect(),
            })
        };
        let pending = (instance.regions.len() > 1).then(left_by_earlier_sessions);
        Self { instance, rows, pending, committed: watch::Sender::new(0), replicated: watch::Sender::new(0) }
    }

    /// The batches up to this number are committed.
    pub(super) fn record(&self, number: u64, partitions: Vec<String>, changed: &BTreeMap<String, Option<String>>) {
        if let Some(mut pending) = self.pending.as_ref().map(lock) {
            pending.last_number = number;
            pending.partitions.extend(partitions);
            pending.rows.extend(changed.iter().map(|(key, value)| positions::row(REPLICATED, key, value.as_deref())));
        } else {
            self.replicated.send_replace(number);
        }
        self.committed.send_replace(number);
    }

    pub(super) async fn follow(&self, client: &Client, context: &dyn Context) -> Result<Infallible, ClientError> {
        let Some(pending) = &self.pending else { return std::future::pending().await };
        let topic = SystemTopic::state(&self.instance.function.name.namespace, &self.instance.function.record.id);
        let mut writer = RowWriter::open(client, &topic, None).await?;
        let mut committed = self.committed.subscribe();
        loop {
            tokio::time::sleep(INTERVAL).await;
            committed.mark_unchanged();
            let Pending { last_number, partitions, rows } = std::mem::take(&mut *lock(pending));
            self.wait_for(partitions, context).await; // I1
            Receipt::all(writer.send(rows.into_iter().collect(), &self.rows, None)).await?;
            self.wait_for([topic.full_name()].into(), context).await; // I2
            self.replicated.send_modify(|number| *number = last_number.max(*number));
            committed.changed().await.map_err(ClientError::failed)?;
        }
    }

    /// Waits until what the partitions have now is replicated.
    async fn wait_for(&self, partitions: BTreeSet<String>, context: &dyn Context) {
        let mut waiting: Vec<_> =
            partitions.iter().filter_map(|name| Some((TopicName::parse(name).ok()?, None))).collect();
        for round in 1u64.. {
            let mut problem = None;
            for (topic, mut end) in std::mem::take(&mut waiting) {
                let path = format!("{}/internalStats", topic_path(&topic));
                let stats = unless_missing(self.instance.worker.region.call("GET", &path, None).await);
                let stats = stats.map(|found| found.map(|response| response.json()));
                let is_local = matches!(&stats, Ok(Some(stats)) if replication_cursors(stats).next().is_none());
                problem = Some(match stats.map(|stats| lagging_region(&stats?, &mut end)) {
                    Ok(None) if is_local => {
                        let problem = format!("{topic} is not replicated, so a failover loses its messages");
                        if round >= INTERVALS_FOR_CURSORS {
                            context.warn(&problem);
                            continue;
                        }
                        problem
                    }
                    Ok(None) => continue,
                    Ok(Some(region)) => format!(
                        "region {region} lacks messages of {topic}; restore the region, or remove it from the namespace"
                    ),
                    Err(error) => error.reason,
                });
                waiting.push((topic, end));
            }
            let Some(problem) = problem else { return };
            if round.is_multiple_of(INTERVALS_PER_WARNING) {
                context.warn(&format!("the other system must keep what this source has read: {problem}"));
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }
}

/// A region that has not confirmed the entries up to `end`, which the first call sets.
fn lagging_region(stats: &Value, end: &mut Option<(i64, i64)>) -> Option<String> {
    let position = |text: &Value| {
        let (ledger, entry) = text.as_str()?.split_once(':')?;
        ledger.parse().ok().zip(entry.parse().ok())
    };
    *end = end.or_else(|| position(&stats["lastConfirmedEntry"]));
    let lags = |cursor: &Value| {
        position(&cursor["markDeletePosition"]) < *end && cursor["numberOfEntriesSinceFirstNotAckedMessage"] != 0
    };
    replication_cursors(stats).find(|(_, cursor)| lags(cursor)).map(|(region, _)| region.to_owned())
}

/// By region.
fn replication_cursors(stats: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let cursors = stats["cursors"].as_object().into_iter().flatten();
    cursors.filter_map(|(name, cursor)| Some((name.strip_prefix(CURSOR_PREFIX)?, cursor)))
}
