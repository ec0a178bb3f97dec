//! A shard's part of a barrier: it waits until its links have sent what its topics had stored when the request arrived.
//!
//! The first request for a scope lists its topics, apart from the evicted ones that the region has confirmed. Later ones look only at those that were behind, or have had an input since,
//! so idle topics cost nothing.
//!
//! **Invariants**
//! - I1  every topic of this shard whose entries the region may lack is among the scope's candidates when a scan begins.
//! - I2  a topic that is not loaded may have a backlog, so the scan waits for it, unless the region has confirmed its seal.
//!
//! **Out of scope**  Links that wait for an operator: they count as passed, except for a catch-up, and `geo check` reports them.

use super::UNREQUESTED_MAX;
use crate::broker_message::barrier::{BarrierRound, Scope, Stage};
use crate::router::TopicRouter;
use base::{Domain, Mono, NamespaceName, NodeId, Position, TenantName, TopicName, earliest};
use membership::Owner;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::time::Duration;
use topic::stats::missing_data::may_lack_data;

const TOPICS_PER_STEP: usize = 500;
const LOAD_INTERVAL: Duration = Duration::from_secs(1);
const STEP_INTERVAL: Duration = Duration::from_millis(10);
/// The candidates of a scope are kept for this long after its last request.
const UNUSED_MAX: Duration = Duration::from_secs(60);
/// A scan that takes this long logs the topic that it waits for.
const STALL_TIME: Duration = Duration::from_secs(10);

/// The topics of a scope whose entries the region may lack (I1).
#[derive(Debug)]
struct Candidates {
    owners: u64,
    topics: BTreeSet<TopicName>,
    /// The namespaces whose topics are not listed yet, and the last listed topic of the last one.
    unlisted: Vec<NamespaceName>,
    after: Option<String>,
    expires_at: Mono,
}

#[derive(Debug)]
struct Scan {
    request: BarrierRound,
    /// Where the scan continues among the candidates; `None` once it has seen all.
    from: Option<Bound<TopicName>>,
    /// The topics that the region lacks entries of, each with its end and the time when it was first seen loaded.
    behind: Vec<(TopicName, Option<(Position, Mono)>)>,
    /// The topic that it last tried to load, and when it may try that one again.
    loading: Option<(TopicName, Mono)>,
    stalled_at: Option<Mono>,
    expires_at: Mono,
}

#[derive(Debug, Default)]
pub(super) struct Scans {
    /// Each shard has one round per scope at a time.
    running: BTreeMap<(Scope, NodeId), Scan>,
    candidates: BTreeMap<TenantName, BTreeMap<Scope, Candidates>>,
    due: Option<Mono>,
}

impl Scans {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// Begins or prolongs a scan. Returns the request if it has passed.
    pub(super) fn request(&mut self, request: BarrierRound, router: &mut TopicRouter<'_>) -> Option<BarrierRound> {
        let now = router.now.mono;
        let key = (request.scope.clone(), request.from);
        let scopes = self.candidates.entry(request.scope.tenant.clone()).or_default();
        if let Some(scan) = self.running.get_mut(&key).filter(|scan| scan.request == request) {
            scan.expires_at = now + UNREQUESTED_MAX;
            scopes.get_mut(&request.scope)?.expires_at = now + UNUSED_MAX;
            return None;
        }
        self.due = earliest(self.due, Some(now + UNREQUESTED_MAX));
        if let Some(known) = scopes.get_mut(&request.scope).filter(|known| known.owners == request.owners) {
            known.expires_at = now + UNUSED_MAX;
        } else if request.scope.owners(router.core).digest == request.owners {
            let unlisted = request.scope.namespaces(router.core);
            let expires_at = now + UNUSED_MAX;
            let all = Candidates { owners: request.owners, topics: BTreeSet::new(), unlisted, after: None, expires_at };
            scopes.insert(request.scope.clone(), all);
        } else {
            return None; // One of the two shards has an old view.
        }
        self.running.remove(&key);
        self.add_changed(router);
        let stalled_at = Some(now + STALL_TIME);
        let expires_at = now + UNREQUESTED_MAX;
        self.advance(
            Scan { request, from: Some(Bound::Unbounded), behind: Vec::new(), loading: None, stalled_at, expires_at },
            router,
        )
    }

    /// Returns the requests that have passed.
    pub(super) fn on_deadline(&mut self, router: &mut TopicRouter<'_>) -> Vec<BarrierRound> {
        let now = router.now.mono;
        if self.due.take_if(|due| *due <= now).is_none() {
            return Vec::new();
        }
        self.candidates.values_mut().for_each(|scopes| scopes.retain(|_, candidates| now < candidates.expires_at));
        self.candidates.retain(|_, scopes| !scopes.is_empty());
        self.add_changed(router);
        self.due = (!self.candidates.is_empty()).then(|| now + UNREQUESTED_MAX);
        let running = std::mem::take(&mut self.running).into_values().filter(|scan| now < scan.expires_at);
        running.filter_map(|scan| self.advance(scan, router)).collect()
    }

    /// Adds the topics that have had an input, or whose seals no longer count (I1). Inputs are recorded only while there are candidates.
    fn add_changed(&mut self, router: &mut TopicRouter<'_>) {
        let next = (!self.candidates.is_empty()).then(BTreeMap::new);
        for topic in std::mem::replace(&mut router.topics.changed, next).into_iter().flat_map(BTreeMap::into_values) {
            let scopes = self.candidates.get_mut(topic.tenant()).into_iter().flatten();
            for (_, candidates) in scopes.filter(|(scope, _)| scope.covers(&topic, router.core)) {
                candidates.topics.insert(topic.clone());
            }
        }

        for (region, comparison) in &mut router.topics.comparisons.regions {
            for namespace in std::mem::take(&mut comparison.reopened) {
                for (scope, candidates) in self.candidates.get_mut(namespace.tenant()).into_iter().flatten() {
                    let is_covered = scope.region == *region && scope.covers_namespace(&namespace, router.core);
                    if is_covered && !candidates.unlisted.contains(&namespace) {
                        candidates.unlisted.insert(0, namespace.clone());
                    }
                }
            }
        }
    }

    fn advance(&mut self, mut scan: Scan, router: &mut TopicRouter<'_>) -> Option<BarrierRound> {
        let scope = &scan.request.scope;
        let candidates = self.candidates.get_mut(&scope.tenant)?.get_mut(scope);
        let candidates = candidates.filter(|candidates| candidates.owners == scan.request.owners)?;
        if candidates.list_page(scope, router) && scan.step(&mut candidates.topics, router) {
            return Some(scan.request);
        }
        self.due = earliest(self.due, Some(router.now.mono + STEP_INTERVAL));
        self.running.insert((scan.request.scope.clone(), scan.request.from), scan);
        None
    }
}

impl Candidates {
    /// Lists the next topics of the directory. True once all are listed.
    fn list_page(&mut self, scope: &Scope, router: &mut TopicRouter<'_>) -> bool {
        let mut budget = TOPICS_PER_STEP;
        while let Some(namespace) = self.unlisted.last().filter(|_| budget > 0) {
            let policies = router.core.directory.namespace(namespace);
            let is_replicated = policies.is_some_and(|policies| policies.replication_clusters.contains(&scope.region));
            if is_replicated && router.topics.evicted.namespace(namespace).is_some() {
                let Some(active) = router.topics.active_topics(namespace, &scope.region, router.core) else { break };
                self.topics.extend(active.filter(|topic| scope.covers(topic, router.core)).cloned());
                self.after = None;
                self.unlisted.pop();
                budget -= 1;
                continue;
            }
            let page = router.core.directory.topics_of(namespace, Domain::Persistent, self.after.as_deref(), budget);
            self.after = page.get(budget - 1).map(|last| last.local().to_owned());
            if self.after.is_none() {
                self.unlisted.pop();
            }
            budget -= page.len().max(1);
            self.topics.extend(page.into_iter().filter(|topic| scope.covers(topic, router.core)));
        }
        self.unlisted.is_empty()
    }
}

impl Scan {
    /// Looks at the next candidates, and drops the topics that the region has caught up with. True once none is left.
    fn step(&mut self, candidates: &mut BTreeSet<TopicName>, router: &mut TopicRouter<'_>) -> bool {
        let scope = &self.request.scope;
        let region = &self.request.scope.region;
        if let Some(from) = self.from.take() {
            let page: Vec<_> = candidates.range((from, Bound::Unbounded)).take(TOPICS_PER_STEP).cloned().collect();
            self.from = page.get(TOPICS_PER_STEP - 1).cloned().map(Bound::Excluded);
            for (topic, mut end) in page.into_iter().map(|topic| (topic, None)) {
                if is_passed(&topic, &mut end, scope, router) {
                    candidates.remove(&topic);
                } else {
                    self.behind.push((topic, end));
                }
            }
        }
        for _ in 0..TOPICS_PER_STEP {
            if self.behind.pop_if(|(topic, end)| is_passed(topic, end, scope, router)).is_none() {
                break;
            }
        }
        let Some((topic, end)) = self.behind.last() else { return self.from.is_none() };
        // One at a time, beside the background loader. The comparison of seals loads the evicted ones.
        let is_due = self.loading.as_ref().is_none_or(|(last, at)| last != topic || *at <= router.now.mono);
        let is_evicted = router.topics.evicted.get(topic).is_some();
        if is_due && !is_evicted {
            self.loading = router
                .load_or_assign(topic)
                .map(|_| (topic.clone(), router.now.mono + LOAD_INTERVAL))
                .or_else(|| self.loading.take());
        }
        if self.stalled_at.take_if(|at| *at <= router.now.mono).is_some() && !scope.is_catch_up {
            let cause = match end {
                _ if is_evicted => "is not compared with that region yet",
                Some(_) => "lags, or has an open transaction",
                None => "cannot be loaded",
            };
            router.out.alarm(format!(
                "acknowledgements and offsets of tenant {} have waited {} s to be replicated to region {region}: {topic} {cause}",
                topic.tenant(),
                STALL_TIME.as_secs()
            ));
        }
        false
    }
}

/// Whether this shard need not wait for the topic any more. `end` is set when it is first seen loaded.
fn is_passed(name: &TopicName, end: &mut Option<(Position, Mono)>, scope: &Scope, router: &TopicRouter<'_>) -> bool {
    let region = &scope.region;
    let slot = router.topics.slot_of(name).filter(|slot| !router.topics.primary_changes.is_waiting(*slot));
    let topic = slot.and_then(|slot| router.topics.by_slot.get(&slot));
    if let Some(topic) = topic.filter(|topic| topic.is_ready()) {
        let path = &topic.path;
        // Otherwise a standby would stay barred for as long as one transaction follows the other.
        let skips_open =
            scope.is_catch_up && router.core.is_barred(name.namespace(), region) && path.log.copy_role().is_none();
        let (end, seen_at) = *end.get_or_insert_with(|| {
            let last = if skips_open { path.log.last_stable_entry() } else { path.log.chain().last_confirmed() };
            (last, router.now.mono)
        });
        let progress_at = (scope.before == Stage::RedoCursor && !name.is_txn_log()).then_some(seen_at);
        if scope.is_catch_up && may_lack_data(region, router.core, path) {
            return false;
        }
        if scope.is_catch_up && topic.awaits_delay_edits(region, seen_at, router.core) {
            return false;
        }
        let links = &path.replication.links;
        return if links.waits_for_operator(region) {
            !scope.is_catch_up || links.is_suspended(region)
        } else {
            links.has_sent(region, end, &path.log) && path.replication.passes_barrier(region, progress_at, &path.log)
        };
    }
    let core = &router.core;
    if router.topics.is_confirmed_by(name, region, core) {
        return true;
    }
    let is_replicated = || core.directory.effective(name).is_some_and(|own| own.replication_clusters.contains(region));
    matches!(core.owner_of(name), Owner::Remote(_)) || !core.directory.has_topic(name) || !is_replicated() // I2
}
