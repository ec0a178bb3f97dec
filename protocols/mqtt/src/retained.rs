//! Retained messages. They exist only as rows, which a new subscription reads at the pace of its client.

use crate::deletions::{self, Deletions};
use crate::limits::{Budget, NAMESPACE_RETAINED_BYTES_MAX};
use crate::mapping::{Publication, PublicationView};
use crate::queues::Revision;
use crate::rows::{self, Table};
use crate::subscriptions::Subscription;
use crate::topic;
use base::Mono;
use serde::{Deserialize, Serialize};
use service::{Change, Env};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const OVERHEAD_BYTES: usize = 64;
/// Publishes are refused at the limit; this leaves room for those that were accepted just before.
const STORED_BYTES_MAX: usize = NAMESPACE_RETAINED_BYTES_MAX / 4 * 5;
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

/// The start of a row; the [`Publication`] and its [`Source`] follow.
#[derive(Serialize, Deserialize)]
struct Stamp {
    run: u64,
    /// From the counter of the queues.
    id: u64,
    expires_at_ms: Option<u64>,
}

impl Stamp {
    fn is_expired(&self, env: &dyn Env) -> bool {
        self.expires_at_ms.is_some_and(|at| at <= env.now().wall_ms)
    }
}

#[derive(Serialize, Deserialize)]
struct Source<'a> {
    publish_time_ms: u64,
    /// Empty for a replicated message.
    region: &'a str,
}

/// Whether a row takes precedence over a replicated message. Two regions that publish in the same millisecond compare payloads.
fn is_newer(value: &[u8], other: &Publication, publish_time_ms: u64, region: &str) -> bool {
    rows::decode(value).is_some_and(|(_, (.., payload), source): (Stamp, PublicationView<'_>, Source<'_>)| {
        let wins_tie = source.region == region && payload > &other.payload[..];
        (source.publish_time_ms, wins_tie) > (publish_time_ms, false)
    })
}

fn key(name: &str) -> Vec<u8> {
    Table::Retained.named(name.as_bytes())
}

fn can_expire(value: &[u8]) -> bool {
    rows::decode::<Stamp>(value).is_some_and(|stamp| stamp.expires_at_ms.is_some())
}

/// A position among the retained messages.
#[derive(Default)]
pub(crate) struct Cursor {
    /// The last topic name that was examined.
    pub(crate) after: String,
    pub(crate) is_done: bool,
}

/// The subscriptions of a session that have yet to get their retained messages. Each has an id from the counter of the queues,
/// which is its place among the session's entries.
#[derive(Default)]
pub(crate) struct Scans(Option<Box<PendingScans>>);

#[derive(Default)]
struct PendingScans {
    by_id: BTreeMap<u64, (Arc<Subscription>, Cursor)>,
    by_name: BTreeMap<Arc<str>, u64>,
}

impl Scans {
    pub(crate) fn start(&mut self, id: u64, subscription: Arc<Subscription>) {
        self.remove(&subscription.name);
        let scans = self.0.get_or_insert_default();
        scans.by_name.insert(subscription.name.clone(), id);
        scans.by_id.insert(id, (subscription, Cursor::default()));
    }

    pub(crate) fn first(&mut self) -> Option<(u64, Arc<Subscription>, &mut Cursor)> {
        let (id, (subscription, cursor)) = self.0.as_mut()?.by_id.iter_mut().next()?;
        Some((*id, subscription.clone(), cursor))
    }

    pub(crate) fn remove(&mut self, name: &str) {
        if let Some(scans) = &mut self.0
            && let Some(id) = scans.by_name.remove(name)
        {
            scans.by_id.remove(&id);
        }
        self.0.take_if(|scans| scans.by_id.is_empty());
    }
}

#[derive(Default)]
pub(crate) struct Retained {
    /// Identifies this run of the service.
    run: u64,
    pub(crate) count: usize,
    pub(crate) bytes: usize,
    pub(crate) dropped: u64,
    pub(crate) deletions: Deletions,
    expiring: usize,
    sweep_from: Vec<u8>,
    sweep_at: Mono,
}

impl Retained {
    pub(crate) fn new(run: u64) -> Self {
        Self { run, ..Self::default() }
    }

    /// Over the limit, a message may still replace one that is not smaller.
    pub(crate) fn has_room(&self, name: &str, payload: &[u8], env: &dyn Env) -> bool {
        payload.is_empty()
            || self.bytes + payload.len() <= NAMESPACE_RETAINED_BYTES_MAX
            || env.get(&key(name)).is_some_and(|old| old.len() >= payload.len())
    }

    pub(crate) fn count_row(&mut self, key: &[u8], value: &[u8]) {
        self.count += 1;
        self.bytes += OVERHEAD_BYTES + key.len() + value.len();
        self.expiring += usize::from(can_expire(value));
    }

    fn discount_row(&mut self, key: &[u8], env: &dyn Env) {
        let Some(value) = env.get(key) else { return };
        self.count -= 1;
        self.bytes -= OVERHEAD_BYTES + key.len() + value.len();
        self.expiring -= usize::from(can_expire(value));
    }

    pub(crate) fn set(
        &mut self,
        id: u64,
        publication: &Publication,
        publish_time_ms: u64,
        is_replicated: bool,
        env: &mut dyn Env,
    ) {
        let (key, name) = (key(&publication.topic), publication.topic.as_bytes());
        if is_replicated
            && (deletions::time_of(name, env) > Some(publish_time_ms)
                || env.get(&key).is_some_and(|old| is_newer(old, publication, publish_time_ms, env.region())))
        {
            return;
        }
        self.discount_row(&key, env);
        if publication.payload.is_empty() || self.bytes + publication.size() > STORED_BYTES_MAX {
            self.dropped += u64::from(!publication.payload.is_empty());
            self.deletions.insert(name, publish_time_ms, env);
            rows::remove(&key, env);
            return;
        }
        self.deletions.remove(name, env);
        let stamp = Stamp { run: self.run, id, expires_at_ms: publication.expires_at_ms };
        let source = Source { publish_time_ms, region: if is_replicated { "" } else { env.region() } };
        let value = rows::encode(&(stamp, publication, source));
        env.update(&[Change::Put(&key, &value)]);
        self.count_row(&key, &value);
    }

    pub(crate) fn remove(&mut self, name: &str, env: &mut dyn Env) {
        self.remove_row(&key(name), env.now().wall_ms, env);
    }

    /// Messages of other regions stay out if they are older than the row or than `time_ms`.
    fn remove_row(&mut self, key: &[u8], time_ms: u64, env: &mut dyn Env) {
        let row = env.get(key).and_then(rows::decode::<(Stamp, PublicationView<'_>, Source<'_>)>);
        let time_ms = row.map_or(0, |(.., source)| source.publish_time_ms).max(time_ms);
        self.deletions.insert(&key[1..], time_ms, env);
        self.discount_row(key, env);
        rows::remove(key, env);
    }

    /// The next message that matches, or `None` at the end of the rows or of the budget. It skips those that were set after the
    /// id `before`, because the subscription gets them as live messages.
    pub(crate) fn next(
        &self,
        filter: &str,
        before: u64,
        cursor: &mut Cursor,
        budget: &mut Budget,
        env: &dyn Env,
    ) -> Option<(Revision, Publication)> {
        let literal = filter.split(['+', '#']).next().unwrap_or_default();
        let (prefix, from) = (key(literal), [key(&cursor.after), vec![0]].concat());
        // `a/#` also matches `a`, which sorts before the prefix.
        let exact = key(filter.strip_suffix("/#").unwrap_or(filter));
        let first = env.get(&exact).filter(|_| exact >= from).map(|value| (&exact[..], value));
        let rest = (literal != filter).then(|| env.rows(&prefix, (&from).max(&prefix)));
        budget.spend_on_bytes(filter.len());
        for (key, value) in first.into_iter().chain(rest.into_iter().flatten()) {
            budget.spend_on_bytes(key.len());
            let name = str::from_utf8(&key[1..]).unwrap_or_default();
            let is_wanted = |stamp: Stamp| (stamp.run != self.run || stamp.id < before) && !stamp.is_expired(env);
            let is_match = topic::covers(filter, name) && rows::decode(value).is_some_and(is_wanted);
            if is_match || !budget.remains() {
                name.clone_into(&mut cursor.after);
                let (stamp, publication): (Stamp, Publication) = is_match.then(|| rows::decode(value))??;
                budget.spend_on_bytes(value.len());
                return Some(((stamp.run, stamp.id), publication));
            }
        }
        cursor.is_done = true;
        None
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        (self.expiring > 0).then_some(self.sweep_at)
    }

    /// Removes the expired messages among the next rows.
    pub(crate) fn sweep(&mut self, budget: &mut Budget, env: &mut dyn Env) {
        if self.next_deadline().is_none_or(|at| at > env.now().mono) {
            return;
        }
        self.sweep_at = env.now().mono + SWEEP_INTERVAL;
        let from = std::mem::take(&mut self.sweep_from).max(key(""));
        let mut expired = Vec::new();
        for (key, value) in env.rows(&[Table::Retained as u8], &from) {
            if !budget.remains() {
                self.sweep_from = key.to_vec();
                break;
            }
            budget.spend_on_bytes(key.len());
            expired.extend(rows::decode::<Stamp>(value).filter(|stamp| stamp.is_expired(env)).map(|_| key.to_vec()));
        }
        for key in expired {
            self.remove_row(&key, 0, env);
        }
    }
}
