//! State of topic list watchers: their patterns, and the list that each was last sent.
//!
//! A watched namespace's names are stored once, and each pattern's matches once for all its watchers. A watcher holds the list it
//! was last sent and next receives the difference to the current one. So it does not matter whether topics changed one by one or
//! by the thousand, or whether the client was blocked or unauthorized for a while.
//!
//! **Invariants**
//! - I1  nothing is kept for namespaces and patterns without a watcher.
//! - I2  lists change, and watchers are notified, at most once per [`ROUND_INTERVAL`], except after a deletion. Clients reconnect
//!   100 ms after their topic is deleted, and the Java client's new consumer fails if the update arrives during that attempt.
//! - I3  a recreated topic is reported as deleted and as new, however briefly it was gone. A client that found it missing has closed its
//!   consumer, and opens another only for a new name. This does not hold across a repeated watch request, which carries only a hash of names.
//!
//! **Out of scope**  Authorization and responses (`watch_topics`).

use super::name_scan::NameScan;
use super::pattern::TopicPattern;
use super::topic_list::{Difference, TopicList, is_listed};
use api::budget::TenantBudget;
use api::io::ConnId;
use base::{Domain, Mono, NamespaceName, Now, TenantName, TopicName};
use context::work::WorkMeter;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tenancy::Directory;

/// Watchers that one connection may have.
const WATCHERS_MAX: usize = 1_000;
/// Distinct patterns, counted per namespace, that one tenant may watch on a node.
const TENANT_PATTERNS_MAX: u64 = 1_000;
/// Maximum number of names in a watched namespace; all are held in memory.
const NAMES_MAX: usize = 500_000;
/// So many names are compared or hashed per work unit.
const NAMES_PER_UNIT: usize = 8;
/// Interval between update rounds: a change after a quiet period is sent at once, later ones are batched.
const ROUND_INTERVAL: Duration = Duration::from_millis(100);
/// Interval between a namespace's rounds for deletions, for each of its names, since a round's cost grows with them.
const DELETION_INTERVAL_PER_NAME: Duration = Duration::from_micros(5);

/// A watcher: its connection and its client-chosen id.
pub(crate) type WatcherKey = (ConnId, u64);

/// All watchers of this node.
#[derive(Debug)]
pub(crate) struct Watchers {
    patterns: TenantBudget<TenantName>,
    namespaces: BTreeMap<NamespaceName, WatchedNamespace>,
    /// What each watches: the namespace, and the pattern's text.
    targets: BTreeMap<WatcherKey, (NamespaceName, Box<str>)>,
    due: Option<Mono>,
    quiet_until: Mono,
    /// The earliest [`WatchedNamespace::deletions_due`].
    deletions_due: Option<Mono>,
}

impl Default for Watchers {
    fn default() -> Self {
        let patterns = TenantBudget::new(TENANT_PATTERNS_MAX);
        Self {
            patterns,
            namespaces: BTreeMap::new(),
            targets: BTreeMap::new(),
            due: None,
            deletions_due: None,
            quiet_until: Mono::default(),
        }
    }
}

/// A namespace with watchers.
#[derive(Debug, Default)]
struct WatchedNamespace {
    names: BTreeSet<Arc<str>>,
    /// While `names` is being loaded.
    loading: Option<NameScan>,
    /// Topics, and partitioned topics, whose records changed since the last update.
    changed: BTreeSet<TopicName>,
    repartitioned: BTreeSet<TopicName>,
    /// Changed topics that were missing from the listing at some time since the last update (I3).
    unlisted: BTreeSet<TopicName>,
    /// Whether a deletion has yet to reach every list.
    has_deletions: bool,
    last_round: Mono,
    selections: BTreeMap<Box<str>, Selection>,
    /// Which watchers the next round visits.
    visit: Visit,
}

/// Added and deleted names.
#[derive(Debug, Default)]
struct Changes {
    new: Vec<Arc<str>>,
    deleted: BTreeSet<Arc<str>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Visit {
    #[default]
    Skip,
    /// Watchers with an outdated list.
    Behind,
    /// Permissions may have changed.
    All,
}

/// The topics that match one pattern, and its watchers.
#[derive(Debug)]
struct Selection {
    pattern: TopicPattern,
    list: Arc<TopicList>,
    /// Changes to the namespace since `list` was built, oldest first.
    unapplied: Vec<Arc<Changes>>,
    /// The last computed difference to the current list, with the list it starts from.
    last_diff: Option<(Arc<TopicList>, Arc<Difference>)>,
    watchers: BTreeMap<WatcherKey, Watcher>,
}

#[derive(Debug)]
struct Watcher {
    sent: Arc<TopicList>,
    /// It currently lacks the permission, and has been notified of that.
    denied: bool,
}

impl Watchers {
    /// Loads the namespace's names while the budget lasts; returns true when [`Self::watch`] can be called. `Err` names the
    /// exceeded limit.
    pub(crate) fn prepare(
        &mut self,
        key: WatcherKey,
        namespace: &NamespaceName,
        text: &str,
        directory: &Directory,
        work: &mut WorkMeter,
    ) -> Result<bool, String> {
        if self.targets.get(&key).is_some_and(|old| (&old.0, &*old.1) != (namespace, text)) {
            self.close(key);
        }
        let watched = self.namespaces.entry(namespace.clone()).or_insert_with(|| {
            let loading = Some(NameScan::new(namespace, &[Domain::Persistent, Domain::NonPersistent]));
            WatchedNamespace { loading, ..WatchedNamespace::default() }
        });
        while let Some(scan) = watched.loading.as_mut().filter(|_| !work.is_spent()) {
            match scan.next_batch(directory, |_| true) {
                Some((names, units)) => {
                    watched.names.extend(names);
                    work.add(units);
                }
                None => watched.loading = None,
            }
            if watched.names.len() > NAMES_MAX {
                return Err(format!(
                    "namespace {namespace} has more than {NAMES_MAX} topics and partitions, too many to watch: let the client poll for topics"
                ));
            }
        }
        work.add((watched.names.len() / NAMES_PER_UNIT) as u64); // For matching them.
        Ok(watched.loading.is_none())
    }

    /// Drops a prepared namespace that has no watcher (I1).
    pub(crate) fn forget_if_unwatched(&mut self, namespace: &NamespaceName) {
        if self.namespaces.get(namespace).is_some_and(|watched| watched.selections.is_empty()) {
            self.namespaces.remove(namespace);
        }
    }

    /// After [`Self::prepare`]: adds or updates a watcher and returns the matching topics. `Err` names the exceeded limit.
    pub(crate) fn watch(
        &mut self,
        key: WatcherKey,
        namespace: &NamespaceName,
        (text, pattern): (&str, TopicPattern),
        directory: &Directory,
    ) -> Result<Arc<TopicList>, String> {
        let target = (namespace.clone(), text.into());
        if !self.targets.contains_key(&key) && self.keys_of(key.0).count() >= WATCHERS_MAX {
            return Err(format!("this connection watches {WATCHERS_MAX} patterns already, which is the limit"));
        }
        let is_known = self.namespaces.get(namespace).is_some_and(|watched| watched.selections.contains_key(text));
        let tenant = namespace.tenant();
        if !is_known && !self.patterns.try_take(tenant, 1) {
            return Err(format!(
                "tenant {tenant} watches {} patterns, which is its share of this broker: use fewer distinct patterns, or \
                 let the client poll for topics",
                self.patterns.held_by(tenant)
            ));
        }
        let Some(watched) = self.namespaces.get_mut(namespace) else { panic!("{namespace} was not prepared") };
        watched.apply_directory(directory);
        let selection =
            watched.selections.entry(text.into()).or_insert_with(|| Selection::new(pattern, &watched.names));
        if selection.apply_changes() {
            watched.visit = watched.visit.max(Visit::Behind);
        }
        let sent = Arc::clone(&selection.list);
        selection.watchers.insert(key, Watcher { sent: Arc::clone(&sent), denied: false });
        self.targets.insert(key, target);
        Ok(sent)
    }

    pub(crate) fn close(&mut self, key: WatcherKey) {
        let Some((namespace, text)) = self.targets.remove(&key) else { return };
        let Some(watched) = self.namespaces.get_mut(&namespace) else { return };
        if let Some(selection) = watched.selections.get_mut(&text) {
            selection.watchers.remove(&key);
            if selection.watchers.is_empty() {
                watched.selections.remove(&text);
                self.patterns.release(namespace.tenant(), 1);
            }
        }
        self.forget_if_unwatched(&namespace);
    }

    /// Closes all watchers of a connection.
    pub(crate) fn close_all_of(&mut self, conn: ConnId) {
        for key in self.keys_of(conn).collect::<Vec<_>>() {
            self.close(key);
        }
    }

    fn keys_of(&self, conn: ConnId) -> impl Iterator<Item = WatcherKey> {
        self.targets.range((conn, 0)..=(conn, u64::MAX)).map(|(key, _)| *key)
    }

    // ---- changes ----

    /// Records that a topic or partition was created or deleted.
    pub(crate) fn record_topic(&mut self, now: Now, topic: &TopicName) {
        if let Some(watched) = self.namespaces.get_mut(topic.namespace()) {
            watched.changed.insert(topic.clone());
            self.schedule_round(now);
        }
    }

    /// Records that a partitioned topic was created, deleted or given a new partition count.
    pub(crate) fn record_partitioned(&mut self, now: Now, topic: &TopicName) {
        if let Some(watched) = self.namespaces.get_mut(topic.namespace()) {
            watched.repartitioned.insert(topic.clone());
            self.schedule_round(now);
        }
    }

    /// In addition to [`Self::record_topic`] or [`Self::record_partitioned`], if the record was deleted (I3).
    pub(crate) fn record_deletion(&mut self, now: Now, topic: &TopicName, directory: &Directory) {
        let Some(watched) = self.namespaces.get_mut(topic.namespace()) else { return };
        let mut affected = watched.known_partitions(topic);
        affected.push(topic.clone());
        watched.unlisted.extend(affected.into_iter().filter(|topic| !is_listed(directory, topic)));
        watched.has_deletions |= !watched.unlisted.is_empty();
        self.deletions_due = self.deletions_due.into_iter().chain(watched.deletions_due(now)).min();
    }

    /// Records that the permission to list this tenant's topics may have changed.
    pub(crate) fn record_permission_change(&mut self, now: Now, tenant: &TenantName) {
        let own = self.namespaces.iter_mut().filter(|(namespace, _)| namespace.tenant() == tenant);
        let mut is_watched = false;
        for (_, watched) in own {
            watched.visit = Visit::All;
            is_watched = true;
        }
        if is_watched {
            self.schedule_round(now);
        }
    }

    /// Records that a connection became writable.
    pub(crate) fn record_writable(&mut self, now: Now, conn: ConnId) {
        let mut behind = false;
        for (key, (namespace, text)) in self.targets.range((conn, 0)..=(conn, u64::MAX)) {
            let Some(watched) = self.namespaces.get_mut(namespace) else { continue };
            if watched.selections.get(text).is_some_and(|selection| selection.is_behind(key)) {
                watched.visit = watched.visit.max(Visit::Behind);
                behind = true;
            }
        }
        if behind {
            self.schedule_round(now);
        }
    }

    fn schedule_round(&mut self, now: Now) {
        self.due.get_or_insert_with(|| self.quiet_until.max(now.mono));
    }

    // ---- update rounds ----

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due.into_iter().chain(self.deletions_due).min()
    }

    /// Updates the lists when due (I2) and returns the watchers to visit. Work beyond the budget is due again at once.
    pub(crate) fn begin_round(
        &mut self,
        now: Now,
        directory: &Directory,
        work: &mut WorkMeter,
    ) -> Vec<(WatcherKey, NamespaceName)> {
        let is_due = |due: Option<Mono>| due.is_some_and(|due| due <= now.mono);
        let is_regular = is_due(self.due);
        if is_regular {
            self.due = None;
            self.quiet_until = now.mono + ROUND_INTERVAL;
        } else if !is_due(self.deletions_due) {
            return Vec::new();
        }
        let mut visited = Vec::new();
        for (namespace, watched) in self.namespaces.iter_mut().filter(|(_, watched)| watched.loading.is_none()) {
            if !is_regular && !is_due(watched.deletions_due(now)) {
                continue;
            }
            watched.last_round = now.mono;
            if !watched.update(directory, work) {
                self.due = Some(now.mono);
            } else if !watched.changed.is_empty() || !watched.repartitioned.is_empty() {
                self.due.get_or_insert(self.quiet_until);
            }
            let visit = std::mem::take(&mut watched.visit);
            for selection in watched.selections.values().filter(|_| visit != Visit::Skip) {
                let all = selection.watchers.keys().copied().filter(|_| visit == Visit::All);
                let behind = selection.behind().filter(|_| visit == Visit::Behind);
                visited.extend(all.chain(behind).map(|key| (key, namespace.clone())));
            }
        }
        self.deletions_due = self.namespaces.values().filter_map(|watched| watched.deletions_due(now)).min();
        visited
    }

    /// The watcher's unsent changes and the hash of the whole list; marks them as sent.
    pub(crate) fn catch_up(&mut self, key: WatcherKey) -> Option<(Arc<Difference>, String)> {
        let selection = self.selection_of(key)?;
        let watcher = selection.watchers.get_mut(&key)?;
        watcher.denied = false;
        if Arc::ptr_eq(&watcher.sent, &selection.list) {
            return None;
        }
        let sent = std::mem::replace(&mut watcher.sent, Arc::clone(&selection.list));
        let diff = match &selection.last_diff {
            Some((from, diff)) if Arc::ptr_eq(from, &sent) => Arc::clone(diff),
            _ => {
                let diff = Arc::new(sent.difference(&selection.list));
                selection.last_diff = Some((sent, Arc::clone(&diff)));
                diff
            }
        };
        (!diff.is_empty()).then(|| (diff, selection.list.hash().to_owned()))
    }

    /// Marks a watcher as unauthorized; returns true if it was not already.
    pub(crate) fn deny(&mut self, key: WatcherKey) -> bool {
        let watcher = self.selection_of(key).and_then(|selection| selection.watchers.get_mut(&key));
        watcher.is_some_and(|watcher| !std::mem::replace(&mut watcher.denied, true))
    }

    fn selection_of(&mut self, key: WatcherKey) -> Option<&mut Selection> {
        let (namespace, text) = self.targets.get(&key)?;
        self.namespaces.get_mut(namespace)?.selections.get_mut(text)
    }
}

impl WatchedNamespace {
    fn deletions_due(&self, now: Now) -> Option<Mono> {
        let interval = DELETION_INTERVAL_PER_NAME * u32::try_from(self.names.len()).ok()?;
        (self.has_deletions && self.loading.is_none()).then(|| (self.last_round + interval).max(now.mono))
    }

    /// Updates one list, and more while the budget lasts; true when none is left. New changes wait until all lists have the earlier ones.
    fn update(&mut self, directory: &Directory, work: &mut WorkMeter) -> bool {
        if self.selections.values().all(|selection| selection.unapplied.is_empty()) {
            self.apply_directory(directory);
        }
        let outdated = self.selections.values_mut().filter(|selection| !selection.unapplied.is_empty());
        for (done, selection) in outdated.enumerate() {
            if done > 0 && work.is_spent() {
                return false;
            }
            let changed: usize = selection.unapplied.iter().map(|one| one.new.len() + one.deleted.len()).sum();
            work.add((changed / NAMES_PER_UNIT) as u64 + 1);
            if selection.apply_changes() {
                self.visit = self.visit.max(Visit::Behind);
                work.add((selection.list.names().len() / NAMES_PER_UNIT) as u64);
            }
        }
        self.has_deletions = !self.unlisted.is_empty();
        true
    }

    fn known_partitions(&self, topic: &TopicName) -> Vec<TopicName> {
        if topic.partition().is_some() {
            return Vec::new();
        }
        let start = topic.with_partition(0).to_string();
        let start = start.trim_end_matches('0');
        let known = self.names.range(Arc::<str>::from(start)..).take_while(|name| name.starts_with(start));
        known.filter_map(|name| TopicName::parse(name).ok()).collect()
    }

    /// Applies the directory's state of every changed topic.
    fn apply_directory(&mut self, directory: &Directory) {
        let mut changed = std::mem::take(&mut self.changed);
        for topic in std::mem::take(&mut self.repartitioned) {
            changed.extend(self.known_partitions(&topic));
            let partitions = directory.partitions(&topic).unwrap_or(0);
            changed.extend((0..partitions).map(|index| topic.with_partition(index)));
        }
        let mut new = Vec::new();
        let mut deleted = BTreeSet::new();
        for topic in changed {
            let name: Arc<str> = topic.to_string().into();
            let exists = is_listed(directory, &topic);
            if (!exists || self.unlisted.contains(&topic)) && self.names.remove(&name) {
                deleted.insert(Arc::clone(&name));
            }
            if exists && self.names.insert(Arc::clone(&name)) {
                new.push(name);
            }
        }
        self.unlisted.clear();
        if !new.is_empty() || !deleted.is_empty() {
            let changes = Arc::new(Changes { new, deleted });
            self.selections.values_mut().for_each(|selection| selection.unapplied.push(Arc::clone(&changes)));
        }
    }
}

impl Selection {
    fn new(pattern: TopicPattern, names: &BTreeSet<Arc<str>>) -> Self {
        let matching = names.iter().filter(|name| pattern.watches(name)).cloned().collect();
        Self {
            pattern,
            list: Arc::new(TopicList::new(matching)),
            unapplied: Vec::new(),
            last_diff: None,
            watchers: BTreeMap::new(),
        }
    }

    /// Returns whether the list changed.
    fn apply_changes(&mut self) -> bool {
        std::mem::take(&mut self.unapplied).iter().filter(|changes| self.apply(changes)).count() > 0
    }

    fn apply(&mut self, Changes { new, deleted }: &Changes) -> bool {
        let new: Vec<_> = new.iter().filter(|name| self.pattern.watches(name)).cloned().collect();
        if new.is_empty() && !deleted.iter().any(|name| self.pattern.watches(name)) {
            return false;
        }
        self.list = Arc::new(self.list.changed(new, deleted));
        self.last_diff = None;
        true
    }

    /// Watchers with an outdated list.
    fn behind(&self) -> impl Iterator<Item = WatcherKey> {
        self.watchers.keys().copied().filter(|key| self.is_behind(key))
    }

    fn is_behind(&self, key: &WatcherKey) -> bool {
        self.watchers.get(key).is_some_and(|watcher| !Arc::ptr_eq(&watcher.sent, &self.list))
    }
}

#[cfg(test)]
mod tests;
