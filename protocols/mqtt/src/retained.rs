//! Retained messages. They are rows, which a new subscription reads at the pace of its client.

use crate::deletions::{self, Deletions};
use crate::limits::{Budget, NAMESPACE_RETAINED_BYTES_MAX};
use crate::mapping::{LateWill, Publication, PublicationView};
use crate::name_index::{self, NameIndex, Term};
use crate::queues::Revision;
use crate::rows::{self, Table};
use crate::topic;
use serde::{Deserialize, Serialize};
use service::{Change, Env, Message};
use std::collections::BTreeSet;

const OVERHEAD_BYTES: usize = 64;
/// After more restarts, a cursor can return a message that its subscription also got live.
const CURSOR_RUNS_MAX: usize = 16;
/// Publishes are refused at the limit; this leaves room for those that were accepted just before.
const STORED_BYTES_MAX: usize = NAMESPACE_RETAINED_BYTES_MAX / 4 * 5;

/// The start of a row; the [`Publication`], its [`Source`], [`Provenance::publisher`] and [`Provenance::status_time_ms`] follow.
/// Older rows lack the last one or two.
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
    /// Empty for a message that may have been late.
    region: &'a str,
}

/// When, where and by which client a message was published.
#[derive(Clone, Copy, Default)]
pub(crate) struct Provenance {
    pub(crate) publish_time_ms: u64,
    /// Its place in the log does not show its age: it is from another region, or from before a failover.
    pub(crate) may_be_late: bool,
    /// See [`crate::mapping::client_hash`].
    pub(crate) publisher: Option<u64>,
    /// See [`crate::mapping::status_time_ms`].
    pub(crate) status_time_ms: Option<u64>,
}

fn publisher_of(value: &[u8]) -> Option<u64> {
    rows::decode(value).and_then(|(.., publisher): (Stamp, PublicationView<'_>, Source<'_>, Option<u64>)| publisher)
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

/// When the retained message of a topic was published, or deleted if that is remembered. Otherwise 0.
pub(crate) fn changed_at_ms(name: &str, env: &dyn Env) -> u64 {
    let row = env.get(&key(name)).and_then(rows::decode::<(Stamp, PublicationView<'_>, Source<'_>)>);
    let published_at_ms = row.map(|(.., source)| source.publish_time_ms);
    published_at_ms.or_else(|| deletions::time_of(name.as_bytes(), env)).unwrap_or(0)
}

/// The time under which a late will is retained, so that a newer message of another region still replaces it. `None` if the retained
/// message outdates the will: it overtook the will on its way to the log.
pub(crate) fn place_late_will(name: &str, will: LateWill, env: &dyn Env) -> Option<u64> {
    type Row<'a> = (Stamp, PublicationView<'a>, Source<'a>, Option<u64>, Option<u64>);
    let changed_at_ms = changed_at_ms(name, env);
    let status_time_ms = env.get(&key(name)).and_then(rows::decode::<Row<'_>>).and_then(|(.., time_ms)| time_ms);
    if changed_at_ms > will.replaces_ms && status_time_ms > Some(will.connected_at_ms) {
        return None;
    }
    Some(changed_at_ms.max(will.replaces_ms).max(will.connected_at_ms).saturating_add(1))
}

/// Whether retaining this payload needs more space.
pub(crate) fn grows(name: &str, payload: &[u8], env: &dyn Env) -> bool {
    !payload.is_empty() && env.get(&key(name)).is_none_or(|old| old.len() < payload.len())
}

/// Whether the message removes a retained one. No quota refuses it.
pub(crate) fn deletes(message: &Message, env: &dyn Env) -> bool {
    message.payload.is_empty()
        && crate::mapping::is_retained(message)
        && message.key.as_deref().is_some_and(|name| env.get(&key(name)).is_some())
}

fn name_of(key: &[u8]) -> &str {
    str::from_utf8(&key[1..]).unwrap_or_default()
}

fn expiry_of(key: &[u8], value: &[u8]) -> Option<(u64, Vec<u8>)> {
    Some((rows::decode::<Stamp>(value)?.expires_at_ms?, key.to_vec()))
}

/// A position among the retained messages. It is a stored row.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Cursor {
    /// The latest runs of the service since it was created. Only their ids are comparable with its place.
    pub(crate) runs: Vec<u64>,
    /// An id from the counter of the queues, which places the retained messages among the session's entries. The cursor skips
    /// those that were set later, because the subscription gets them as live messages.
    pub(crate) place: u64,
    /// The last topic name that was examined.
    pub(crate) after: String,
    #[serde(skip)]
    pub(crate) is_done: bool,
}

#[derive(Default)]
pub(crate) struct Retained {
    /// Identifies this run of the service.
    run: u64,
    pub(crate) count: usize,
    pub(crate) bytes: usize,
    pub(crate) dropped: u64,
    pub(crate) deletions: Deletions,
    index: NameIndex,
    /// Unix milliseconds, and keys.
    by_expiry: BTreeSet<(u64, Vec<u8>)>,
}

impl Retained {
    pub(crate) fn new(run: u64) -> Self {
        Self { run, ..Self::default() }
    }

    /// Over the limit, a message may still replace one that is not smaller.
    pub(crate) fn has_room(&self, name: &str, payload: &[u8], env: &dyn Env) -> bool {
        self.bytes + payload.len() <= NAMESPACE_RETAINED_BYTES_MAX || !grows(name, payload, env)
    }

    /// Without the rows.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.index.bytes() + self.deletions.bytes + self.by_expiry.len() * 2 * OVERHEAD_BYTES
    }

    /// Counts a row of the stored state.
    pub(crate) fn restore(&mut self, key: &[u8], value: &[u8]) {
        self.index.insert(name_of(key));
        self.count_row(key, value);
    }

    fn count_row(&mut self, key: &[u8], value: &[u8]) {
        self.count += 1;
        self.bytes += OVERHEAD_BYTES + key.len() + value.len();
        self.by_expiry.extend(expiry_of(key, value));
    }

    /// Returns whether the row exists.
    fn discount_row(&mut self, key: &[u8], env: &dyn Env) -> bool {
        let Some(value) = env.get(key) else { return false };
        self.count -= 1;
        self.bytes -= OVERHEAD_BYTES + key.len() + value.len();
        if let Some(expiry) = expiry_of(key, value) {
            self.by_expiry.remove(&expiry);
        }
        true
    }

    pub(crate) fn set(&mut self, id: u64, publication: &Publication, provenance: Provenance, env: &mut dyn Env) {
        let Provenance { publish_time_ms, may_be_late, publisher, status_time_ms } = provenance;
        let key = key(&publication.topic);
        let name = publication.topic.as_bytes();
        if may_be_late
            && !base::seeded::is_active("MqttOlderRetainedWins")
            && (deletions::time_of(name, env) > Some(publish_time_ms)
                || env.get(&key).is_some_and(|old| is_newer(old, publication, publish_time_ms, env.region())))
        {
            return;
        }
        let exists = self.discount_row(&key, env);
        if publication.payload.is_empty() || self.bytes + publication.size() > STORED_BYTES_MAX {
            self.dropped += u64::from(!publication.payload.is_empty());
            self.deletions.insert(name, publish_time_ms, env);
            return self.erase(&key, env);
        }
        if !exists {
            self.index.insert(&publication.topic);
        }
        self.deletions.remove(name, env);
        let stamp = Stamp { run: self.run, id, expires_at_ms: publication.expires_at_ms };
        let source = Source { publish_time_ms, region: if may_be_late { "" } else { env.region() } };
        let value = rows::encode(&(stamp, publication, source, publisher, status_time_ms));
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
        self.erase(key, env);
    }

    fn erase(&mut self, key: &[u8], env: &mut dyn Env) {
        if rows::remove(key, env).is_some() {
            self.index.remove(name_of(key));
        }
    }

    pub(crate) fn cursor(&self, place: u64) -> Cursor {
        Cursor { runs: vec![self.run], place, ..Cursor::default() }
    }

    /// Continues a stored cursor in this run.
    pub(crate) fn resume(&self, cursor: &mut Cursor) {
        cursor.runs.truncate(CURSOR_RUNS_MAX - 1);
        cursor.runs.insert(0, self.run);
    }

    /// The next message that matches, or `None` at the end of the rows or of the budget. Skips the messages of the `excluded`
    /// publisher.
    pub(crate) fn next(
        &self,
        filter: &str,
        excluded: Option<u64>,
        cursor: &mut Cursor,
        budget: &mut Budget,
        env: &dyn Env,
    ) -> Option<(Revision, Publication)> {
        let terms = name_index::filter_terms(filter);
        while let Some(name) = self.candidate(filter, &terms, &cursor.after, env) {
            // One seek for each term, and one comparison with the filter.
            for _ in 0..=terms.len() {
                budget.spend_on_bytes(filter.len() + name.len());
            }
            cursor.after = name;
            let is_earlier = |stamp: &Stamp| stamp.id < cursor.place || !cursor.runs.contains(&stamp.run);
            if topic::covers(filter, &cursor.after)
                && let Some(value) = env.get(&key(&cursor.after))
                && rows::decode::<Stamp>(value).is_some_and(|stamp| is_earlier(&stamp) && !stamp.is_expired(env))
                && (excluded.is_none() || publisher_of(value) != excluded)
            {
                let (stamp, publication): (Stamp, Publication) = rows::decode(value)?;
                budget.spend_on_bytes(value.len());
                return Some(((stamp.run, stamp.id), publication));
            }
            if !budget.remains() {
                return None;
            }
        }
        budget.spend_on_bytes(filter.len());
        cursor.is_done = true;
        None
    }

    /// A topic name after `after`, such that the filter matches none between the two.
    fn candidate(&self, filter: &str, terms: &[Term], after: &str, env: &dyn Env) -> Option<String> {
        // `a/#` also matches `a`, which sorts before the prefix.
        let exact = filter.strip_suffix("/#").unwrap_or(filter);
        if exact > after && env.get(&key(exact)).is_some() {
            return Some(exact.to_owned());
        }
        let prefix = &filter[..filter.find(['+', '#'])?];
        // A leading wildcard matches no name that starts with `$`.
        let from = if prefix.is_empty() && after.starts_with('$') { "%".to_owned() } else { format!("{after}\0") };
        let from = from.as_str().max(prefix);
        if terms.is_empty() {
            return env.rows(&key(prefix), &key(from)).next().map(|(key, _)| name_of(key).to_owned());
        }
        self.index.candidate(terms, from).filter(|name| name.starts_with(prefix)).map(|name| name.to_string())
    }

    /// Unix milliseconds.
    pub(crate) fn next_expiry_ms(&self) -> Option<u64> {
        self.by_expiry.first().map(|(at, _)| *at)
    }

    pub(crate) fn remove_expired(&mut self, budget: &mut Budget, env: &mut dyn Env) {
        while budget.remains()
            && self.next_expiry_ms().is_some_and(|at| at <= env.now().wall_ms)
            && let Some((_, key)) = self.by_expiry.pop_first()
        {
            budget.spend_on_indexed_row(name_of(&key));
            self.remove_row(&key, 0, env);
        }
    }
}
