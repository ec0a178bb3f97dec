//! Divides the stored state after the number of shards has grown, before a shard loads it.
//!
//! A new shard copies its rows from its parent, which changes nothing until all of its new children run. The row [`COUNT_KEY`] has the
//! number of shards that a state is divided for. Writing it commits a copy in the child, and the split in the parent.
//! In the child, a flag follows the number until the standby regions have the copy.
//!
//! The parent sends the row of a page together with the page.
//!
//! A copy can arrive from a lost region after a failover. If the parent has served those sessions here meanwhile, the child copies again.

use crate::checkpoints::{self, Checkpoint};
use crate::limits::{Budget, SESSION_STEPS};
use crate::loans::{self, LENDER};
use crate::pages::{PageRecord, Run, page_of};
use crate::peers::Peers;
use crate::peers::messages::PeerMessage;
use crate::queues::Entry;
use crate::rows::{self, Table};
use crate::sessions::Record;
use crate::subscriptions::{self, Subscription};
use base::Mono;
use bytes::Bytes;
use service::{Change, Env, Event, LATE_STATE_KEY, Shard, Ticket, Version, page_of_key};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const COUNT_KEY: &[u8] = &[Table::ShardCount as u8];
/// Lower keys belong to the host.
const FIRST_KEY: &[u8] = &[1];
const REMOVALS_PER_SLICE: usize = 2048;
/// The steps to read a page, besides those for its size.
const PAGE_STEPS: usize = 64;
/// After this time, a shard reports that it waits for a standby.
const REPLICATION_PATIENCE: Duration = Duration::from_secs(5);
const REPLICATION_POLL_INTERVAL: Duration = Duration::from_millis(100);
const STANDBY_REMEDY: &str = "if a standby is down, start it or remove it from the namespace's clusters";

/// `None` for shard 0.
pub(crate) fn parent(index: u8) -> Option<u8> {
    Some(index - (1 << index.checked_ilog2()?))
}

/// The shard as it is copied: with the sessions of its own children.
fn as_copied(index: u8) -> Shard {
    Shard { index, count: (index + 1).next_power_of_two() }
}

/// `None` until a new shard has its rows.
fn stored_count(env: &dyn Env) -> Option<u8> {
    env.get(COUNT_KEY).and_then(rows::decode).or_else(|| (env.metadata().shard.index == 0).then_some(1))
}

fn has_standby(env: &dyn Env) -> bool {
    env.has_primary() && env.is_replicated()
}

fn is_copy_unconfirmed(env: &dyn Env) -> bool {
    matches!(env.get(COUNT_KEY).and_then(rows::decode::<(u8, bool)>), Some((_, true)))
}

fn is_late(env: &dyn Env) -> bool {
    env.get(LATE_STATE_KEY).is_some()
}

/// Whether a page of the parent's rows shows that it has served the child's sessions in this region. A parent that has handed
/// them over sends no checkpoint.
fn has_parent_served(page: &[(Bytes, Bytes)], env: &dyn Env) -> bool {
    let checkpoint = page.first().filter(|(key, _)| key == checkpoints::KEY);
    checkpoint.and_then(|(_, value)| rows::decode::<Checkpoint>(value)).is_some_and(|last| last.region == env.region())
}

/// Whether the sessions were last served in another region. A failover has then interrupted the split, and that region may be lost.
fn is_inherited(env: &dyn Env) -> bool {
    env.get(checkpoints::KEY).and_then(rows::decode::<Checkpoint>).is_none_or(|last| last.region != env.region())
}

/// State topics are replicated independently, so a standby must have a copy before the parent deletes the original.
#[derive(Clone, Copy)]
enum Replication {
    Storing(Version),
    CheckAt(Mono),
    Checking(Ticket),
}

/// Rows for a child, which are sent when their pages have been read.
struct Reply {
    rows: Vec<(Bytes, Bytes)>,
    next: Option<Vec<u8>>,
    /// With the indexes of their rows.
    unread_pages: BTreeMap<u64, usize>,
}

impl Reply {
    fn start(child: u8, from: &[u8], env: &mut dyn Env) -> Self {
        let (rows, next) = rows_for(child, from, env);
        let pages = rows.iter().enumerate().filter_map(|(index, (key, _))| Some((page_of_key(key)?, index)));
        let unread_pages: BTreeMap<u64, usize> = pages.collect();
        unread_pages.keys().for_each(|page| env.read_page(*page));
        Self { rows, next, unread_pages }
    }

    /// The child gets the row of a lost page too, so that it reports the loss.
    fn add_page(&mut self, page: u64, bytes: Option<&Bytes>) {
        if let Some((_, value)) = self.unread_pages.remove(&page).and_then(|index| self.rows.get_mut(index)) {
            *value = rows::encode(&(&*value, bytes)).into();
        }
    }
}

/// Stores a row of a [`Reply`].
fn store_copy(key: &[u8], value: &[u8], env: &mut dyn Env) {
    let Some(page) = page_of_key(key) else {
        env.update(&[Change::Put(key, value)]);
        return;
    };
    let Some((row, bytes)) = rows::decode::<(&[u8], Option<&[u8]>)>(value) else { return };
    if let Some(bytes) = bytes {
        env.write_page(page, bytes);
    }
    env.update(&[Change::Put(key, row)]);
}

#[derive(Default)]
pub(crate) struct Split {
    /// Of this shard's new copy.
    replication: Option<Replication>,
    warn_at: Option<Mono>,
    /// The rows of an unfinished copy are being removed.
    is_clearing: bool,
    running_children: BTreeSet<u8>,
    /// By child.
    replies: BTreeMap<u8, Reply>,
}

impl Split {
    pub(crate) fn start(env: &dyn Env) -> Option<Self> {
        let now = env.now().mono;
        let replication = is_copy_unconfirmed(env).then_some(Replication::CheckAt(now));
        let split = Self { replication, warn_at: Some(now + REPLICATION_PATIENCE), ..Self::default() };
        let is_divided = stored_count(env) == Some(env.metadata().shard.count);
        (replication.is_some() || !is_divided || is_late(env)).then_some(split)
    }

    pub(crate) fn observe(&mut self, event: &Event, now: Mono) {
        if let Event::Page(page, bytes) = event {
            self.replies.values_mut().for_each(|reply| reply.add_page(*page, bytes.as_ref()));
        }
        let Some(stage) = &mut self.replication else { return };
        match (*stage, event) {
            (Replication::Storing(own), Event::Durable(version)) if own <= *version => {
                *stage = Replication::CheckAt(now)
            }
            (Replication::Checking(own), Event::Done(ticket, Ok(()))) if own == *ticket => self.replication = None,
            (Replication::Checking(own), Event::Done(ticket, _)) if own == *ticket => {
                *stage = Replication::CheckAt(now + REPLICATION_POLL_INTERVAL)
            }
            _ => {}
        }
    }

    fn await_replication(&mut self, env: &mut dyn Env) {
        let now = env.now().mono;
        self.replication.take_if(|_| !has_standby(env));
        if self.replication.is_some() && self.warn_at.take_if(|at| *at <= now).is_some() {
            let consequence = match self.replication.take_if(|_| is_inherited(env)) {
                Some(_) => "it starts nevertheless, because this region has taken over".to_owned(),
                None => format!("clients are refused until it has them; {STANDBY_REMEDY}"),
            };
            env.warn(format!("a standby region lacks the sessions of this new shard: {consequence}"));
        }
        if matches!(self.replication, Some(Replication::CheckAt(at)) if at <= now) {
            self.replication = Some(Replication::Checking(env.check_replication()));
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        if let Replication::CheckAt(at) = self.replication? { Some(at) } else { self.warn_at }
    }

    /// Returns whether the state can be loaded. The budget is used up if there is more to do now.
    pub(crate) fn advance(&mut self, peers: &mut Peers, budget: &mut Budget, env: &mut dyn Env) -> bool {
        let Shard { index, count } = peers.shard;
        if let Some(parent) = parent(index).filter(|_| is_late(env)) {
            self.check_late_copy(parent, peers, budget, env);
            if is_late(env) {
                return false;
            }
        }
        if let Some(parent) = parent(index).filter(|_| stored_count(env).is_none()) {
            self.copy_from(parent, peers, budget, env);
        }
        self.await_replication(env);
        let Some(stored) = stored_count(env).filter(|stored| *stored <= count) else { return false };
        let children = || (0..count).filter(|child| parent(*child) == Some(index));
        children().for_each(|child| self.serve_child(child, peers, budget, env));
        let is_done = self.replication.is_none()
            && children().all(|child| child < stored || self.running_children.contains(&child));
        if is_done {
            rows::put(COUNT_KEY, &count, env);
        }
        is_done
    }

    fn serve_child(&mut self, child: u8, peers: &mut Peers, budget: &mut Budget, env: &mut dyn Env) {
        if peers.accept(child) {
            // The child starts again.
            self.replies.remove(&child);
        }
        while let Some(message) = peers.receive(child, budget) {
            match message {
                PeerMessage::CopyRows(from) => _ = self.replies.insert(child, Reply::start(child, &from, env)),
                PeerMessage::Running => _ = self.running_children.insert(child),
                _ => {}
            }
        }
        for (_, reply) in self.replies.extract_if(child..=child, |_, reply| reply.unread_pages.is_empty()) {
            peers.send(child, PeerMessage::Rows(reply.rows, reply.next));
        }
    }

    /// Asks the parent for its checkpoint, and discards a copy that is outdated.
    fn check_late_copy(&mut self, parent: u8, peers: &mut Peers, budget: &mut Budget, env: &mut dyn Env) {
        if peers.accept(parent) {
            peers.send(parent, PeerMessage::CopyRows(checkpoints::KEY.to_vec()));
        }
        while let Some(message) = peers.receive(parent, budget) {
            let PeerMessage::Rows(page, _) = message else { continue };
            if has_parent_served(&page, env) || stored_count(env).is_none() {
                env.update(&[Change::Remove(COUNT_KEY), Change::Remove(LATE_STATE_KEY)]);
                self.replication = None;
                self.is_clearing = true;
            } else {
                env.update(&[Change::Remove(LATE_STATE_KEY)]);
            }
            return;
        }
    }

    fn copy_from(&mut self, parent: u8, peers: &mut Peers, budget: &mut Budget, env: &mut dyn Env) {
        self.is_clearing |= peers.accept(parent);
        if self.is_clearing {
            let keys: Vec<_> = env.rows(b"", FIRST_KEY).take(REMOVALS_PER_SLICE).map(|(key, _)| key.to_vec()).collect();
            if !keys.is_empty() {
                keys.iter().for_each(|key| _ = rows::remove(key, env));
                return budget.spend(usize::MAX);
            }
            self.is_clearing = false;
            peers.send(parent, PeerMessage::CopyRows(FIRST_KEY.to_vec()));
        }
        while let Some(message) = peers.receive(parent, budget) {
            let PeerMessage::Rows(page, next) = message else { continue };
            page.iter().for_each(|(key, value)| store_copy(key, value, env));
            match next {
                Some(from) => peers.send(parent, PeerMessage::CopyRows(from)),
                None => {
                    let sessions = [Table::Sessions as u8];
                    let must_wait = has_standby(env) && env.rows(&sessions, &sessions).next().is_some();
                    let row = rows::encode(&(as_copied(peers.shard.index).count, must_wait));
                    let version = env.update(&[Change::Put(COUNT_KEY, &row)]);
                    self.replication = must_wait.then_some(Replication::Storing(version));
                    self.warn_at = Some(env.now().mono + REPLICATION_PATIENCE);
                }
            }
        }
    }
}

/// Why the shard serves no client yet.
pub(crate) fn obstacle(peers: &Peers, env: &dyn Env) -> String {
    let namespace = env.namespace();
    let count = peers.shard.count;
    match (stored_count(env).filter(|stored| *stored > count), &peers.error) {
        (Some(stored), _) => format!(
            "the MQTT sessions of {namespace} are stored for {stored} shards, but it has {count}: run \
             `meridian admin mqtt set-shards {namespace} --shards {stored}`"
        ),
        (None, Some(error)) => format!("the MQTT shards of {namespace} cannot reach each other: {error}"),
        (None, None) if has_standby(env) => format!(
            "the MQTT sessions of {namespace} are being divided among {count} shards, and copied to the standby regions: try \
             again; {STANDBY_REMEDY}"
        ),
        (None, None) => format!("the MQTT sessions of {namespace} are being divided among {count} shards: try again"),
    }
}

/// Some of a child's rows, and the key to continue at. A child that has lost its state after the split gets only the retained messages.
pub(crate) fn rows_for(child: u8, from: &[u8], env: &mut dyn Env) -> (Vec<(Bytes, Bytes)>, Option<Vec<u8>>) {
    let has_sessions = stored_count(env).is_some_and(|stored| stored <= child);
    if !has_sessions && from == FIRST_KEY {
        env.warn(format!("shard {child} has no stored state, so it starts without sessions"));
    }
    let moves = |session: u64| {
        let record = env.get(&Table::Sessions.key(session)).and_then(rows::decode::<Record>);
        record.is_some_and(|record| as_copied(child).serves(&record.client_id))
    };
    let run_moves = |value: &[u8]| rows::decode::<Run>(value).is_some_and(|run| moves(run.holder));
    let page_moves = |page: u64| {
        let runs = env.rows(&[Table::Runs as u8], &Table::Runs.key(page));
        let mut own = runs.take_while(|(key, _)| rows::split_key(key).is_some_and(|(run, _)| page_of(run) == page));
        own.any(|(_, value)| run_moves(value))
    };
    let is_copied = |key: &[u8], value: &[u8]| match Table::of(key) {
        Some(Table::Retained | Table::Deletions | Table::Presences) => true,
        _ if !has_sessions => false,
        // The child removes those that it does not need.
        Some(Table::Checkpoint | Table::Bodies | Table::Loans | Table::Sequences) => true,
        Some(Table::Entries | Table::Runs) if base::seeded::is_active("MqttSplitDropsQueues") => false,
        Some(Table::Entries) => rows::decode::<Entry>(value).is_some_and(|entry| moves(entry.holder)),
        Some(Table::Runs) => run_moves(value),
        Some(Table::Pages) => page_of_key(key).is_some_and(page_moves),
        Some(Table::Sessions | Table::Subscriptions | Table::Scans | Table::Receipts | Table::Wills) => {
            rows::split_key(key).is_some_and(|(session, _)| moves(session))
        }
        Some(Table::Members | Table::ShardCount) | None => false,
    };
    let mut copied = Vec::new();
    let mut budget = Budget::slice();
    for (key, value) in env.rows(b"", from) {
        if !budget.remains() {
            return (copied, Some(key.to_vec()));
        }
        budget.spend_on_bytes(key.len() + value.len());
        if let Some(page) = page_of_key(key).and_then(|_| rows::decode::<PageRecord>(value)) {
            budget.spend(PAGE_STEPS);
            budget.spend_on_bytes(page.bytes);
        }
        copied.extend(is_copied(key, value).then(|| (Bytes::copy_from_slice(key), Bytes::copy_from_slice(value))));
    }
    (copied, None)
}

/// The steps of [`release_session`].
pub(crate) fn release_steps(id: u64, env: &dyn Env) -> usize {
    let shared = subscriptions::key(id, "$share/");
    SESSION_STEPS * (1 + env.rows(&shared, &shared).count())
}

/// Prepares the removal of a session that a child has taken: its wills must not become due here, and its groups must go on.
pub(crate) fn release_session(key: &[u8], env: &mut dyn Env) -> Option<()> {
    let (id, _) = rows::split_key(key)?;
    let record = rows::decode::<Record>(env.get(key)?)?;
    let wills = Table::Wills.key(id);
    let shared = subscriptions::key(id, "$share/");
    let keys: Vec<_> = env.rows(&wills, &wills).map(|(key, _)| key.to_vec()).collect();
    keys.iter().for_each(|key| _ = rows::remove(key, env));
    if env.metadata().shard.index == LENDER {
        let own: Vec<Subscription> = env.rows(&shared, &shared).filter_map(|(_, value)| rows::decode(value)).collect();
        for Subscription { name, group, .. } in own {
            rows::put(&loans::member_key(id, &name), &(Shard::hash(&record.client_id), group?), env);
        }
    }
    Some(())
}
