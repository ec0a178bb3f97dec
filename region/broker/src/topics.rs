//! The loaded topics of one node, from open to close.
//!
//! Inputs reach a topic by its slot, which is also its owner id for storage and metadata requests. A touched topic settles before
//! the next input: its log's requests become effects, its deadline and cache size are recorded, and it is removed if it has
//! closed.
//!
//! **Invariants**
//! - I1  a topic name is loaded at most once at a time, apart from an instance that closes for its eviction (`eviction` I3).
//! - I2  slots are never reused, so a late storage response never reaches another topic.
//! - I3  the caches of all topics together are kept within `cache_bytes_max`.
//! - I4  all but [`UNSHRUNK_MAX`] topics have released their spare capacity since they were last touched.
//!
//! **Out of scope**  Whether a topic may be loaded here (`ownership`), what a topic does (`topic`).

mod cache_usage;
pub(crate) mod comparisons;
pub(crate) mod deleting_namespaces;
pub(crate) mod evicted;
pub(crate) mod evicted_metrics;
mod eviction;
pub(crate) mod idle;
pub(crate) mod ledger_ids;
pub(crate) mod links;
mod mqtt_subscription;
pub(crate) mod namespace_counters;
pub(crate) mod primary_changes;
mod queue_cleanup;
pub(crate) mod refresh;
mod reload;
mod retired;
mod salvages;
mod slow_loads;
mod stats_paging;
mod suspects;
pub(crate) mod suspended;
mod totals;
mod usage_flush;

use crate::topics::cache_usage::CacheUsage;
use crate::topics::comparisons::Comparisons;
use crate::topics::evicted::EvictedTopics;
use crate::topics::eviction::Eviction;
use crate::topics::idle::{IdleTracker, UnusedSince};
use crate::topics::ledger_ids::LedgerIds;
use crate::topics::links::LinkRoutes;
use crate::topics::namespace_counters::NamespaceCounters;
use crate::topics::primary_changes::PrimaryChanges;
use crate::topics::queue_cleanup::AbandonedSubscriptions;
use crate::topics::refresh::PolicyRefresh;
use crate::topics::retired::RetiredSubscriptions;
use crate::topics::stats_paging::PagePacer;
use crate::topics::totals::Totals;
use api::admin_command::TopicOp;
use api::io::BrokerEffect;
use api::log_command::LogOp;
use base::timers::Timers;
use base::{Mono, OwnerId, RegionId, RequestId, Rng, TopicName};
use context::broker_context::LOG_FULL;
use context::owners::{Component, FIRST_SLOT, TOPIC_RECORD_BIT};
use context::scheduling::{LargestTopic, SchedulingClass, SchedulingClasses};
use managed::SalvageInput;
use meta_api::MetaResponse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use topic::accounting::accountant::Accountant;
use topic::accounting::sweep::Sweep;
use topic::any::AnyTopic;
use topic::call::TopicCall;
use topic::log::replay::CreateTopic;
use topic::non_persistent::NonPersistentTopic;
use topic::{Topic, TopicEnv};

/// Topics that may keep their queues' spare capacity for the next message, a few kilobytes each.
pub(crate) const UNSHRUNK_MAX: usize = 4096;
/// Entries that were read from the log may take this much of the cache, or eight times a topic's limit if that is more.
const BLOCK_BYTES_MIN: u64 = 128 << 20;
/// Topic deadlines handled before yielding to other inputs: about a millisecond of work.
pub(crate) const DUE_AT_ONCE_MAX: usize = 256;

/// All topics that are loaded or loading.
pub(crate) struct Topics {
    /// Boxed, because ascending keys leave B-tree nodes half empty.
    pub(crate) by_slot: BTreeMap<OwnerId, Box<Topic>>,
    /// Non-persistent topics.
    pub(crate) non_persistent: BTreeMap<OwnerId, NonPersistentTopic>,
    pub(crate) by_name: BTreeMap<TopicName, OwnerId>,
    /// Topics that an input touched and that must settle.
    pub(crate) touched: BTreeSet<OwnerId>,
    /// Topics that have had an input since the barriers last looked; `None` while there are no barriers.
    pub(crate) changed: Option<BTreeMap<OwnerId, TopicName>>,
    pub(crate) largest_touched: LargestTopic,
    pub(crate) links: LinkRoutes,
    pub(crate) totals: Totals,
    /// The topics that a power loss may have shortened.
    pub(crate) truncated: BTreeSet<OwnerId>,
    pub(crate) idle: IdleTracker,
    pub(crate) eviction: Eviction,
    pub(crate) evicted: EvictedTopics,
    pub(crate) comparisons: Comparisons,
    /// For the topics that close for their eviction: their inactivity, and when its next action is due.
    unused_of_closing: BTreeMap<OwnerId, (Box<UnusedSince>, Mono)>,
    /// While the sweep reads a page: the topics whose summaries in it may be outdated. `None`: all may be.
    pub(crate) closed_during_read: Option<BTreeSet<TopicName>>,
    pub(crate) abandoned: AbandonedSubscriptions,
    pub(crate) refresh: PolicyRefresh,
    pub(crate) primary_changes: PrimaryChanges,
    pub(crate) namespace_counters: NamespaceCounters,
    pub(crate) pacer: PagePacer,
    pub(crate) accountant: Accountant,
    pub(crate) sweep: Sweep,
    pub(crate) retired: RetiredSubscriptions,
    pub(crate) suspended: suspended::SuspendedTopics,
    pub(crate) salvages: salvages::Salvages,
    slow_loads: slow_loads::SlowLoads,
    timers: Timers,
    cache: CacheUsage,
    /// The part of `cache` that was read from the log.
    blocks: CacheUsage,
    /// Topics that may hold spare capacity, oldest first.
    unshrunk: VecDeque<OwnerId>,
    pub(crate) ledger_ids: LedgerIds,
    last_slot: u64,
    rng: Rng,
}

impl Topics {
    pub(crate) fn new(region: RegionId, rng: Rng) -> Self {
        Self {
            by_slot: BTreeMap::new(),
            non_persistent: BTreeMap::new(),
            retired: RetiredSubscriptions::default(),
            by_name: BTreeMap::new(),
            touched: BTreeSet::new(),
            changed: None,
            largest_touched: LargestTopic::default(),
            links: LinkRoutes::default(),
            totals: Totals::default(),
            truncated: BTreeSet::new(),
            refresh: PolicyRefresh::default(),
            primary_changes: PrimaryChanges::default(),
            idle: IdleTracker::default(),
            eviction: Eviction::default(),
            evicted: EvictedTopics::default(),
            comparisons: Comparisons::default(),
            unused_of_closing: BTreeMap::new(),
            closed_during_read: None,
            abandoned: AbandonedSubscriptions::default(),
            namespace_counters: NamespaceCounters::default(),
            pacer: PagePacer::default(),
            accountant: Accountant::new(rng.fork("accountant").next_u64()),
            sweep: Sweep::default(),
            suspended: Default::default(),
            salvages: Default::default(),
            slow_loads: Default::default(),
            timers: Timers::default(),
            cache: CacheUsage::default(),
            blocks: CacheUsage::default(),
            unshrunk: VecDeque::new(),
            ledger_ids: LedgerIds::new(region),
            last_slot: FIRST_SLOT,
            rng,
        }
    }

    /// Whether a topic is loaded or loading.
    pub(crate) fn has(&self, name: &TopicName) -> bool {
        self.by_name.contains_key(name)
    }

    /// The slot of a topic that is loaded or loading.
    pub(crate) fn slot_of(&self, name: &TopicName) -> Option<OwnerId> {
        self.by_name.get(name).copied()
    }

    pub(crate) fn cache_bytes(&self) -> u64 {
        self.cache.total()
    }

    pub(crate) fn cache_bytes_of(&self, class: SchedulingClass) -> u64 {
        self.cache.bytes_of(class)
    }

    /// The slots of the topics whose names match, in name order.
    pub(crate) fn slots_matching(&self, matches: impl Fn(&TopicName) -> bool) -> Vec<OwnerId> {
        self.by_name.iter().filter(|(name, _)| matches(name)).map(|(_, slot)| *slot).collect()
    }

    /// Returns a topic of either kind and marks it for settling.
    pub(crate) fn touch(&mut self, slot: OwnerId, env: &mut TopicEnv<'_>) -> Option<AnyTopic<'_>> {
        self.apply_primary_change(slot, env);
        self.mark_touched(slot)
    }

    fn mark_touched(&mut self, slot: OwnerId) -> Option<AnyTopic<'_>> {
        let topic = match self.by_slot.get_mut(&slot) {
            Some(topic) => AnyTopic::Persistent(topic),
            None => AnyTopic::NonPersistent(self.non_persistent.get_mut(&slot)?),
        };
        self.touched.insert(slot);
        Some(topic)
    }

    /// Passes a call to a topic, loading it if necessary.
    pub(crate) fn call(&mut self, name: &TopicName, create: CreateTopic, call: TopicCall, env: &mut TopicEnv<'_>) {
        let call = match call {
            TopicCall::Admin { id, op: TopicOp::Log(LogOp::Salvage(op)) } if name.is_persistent() => {
                return self.admin_salvage(id, name, op, env);
            }
            call => call,
        };
        if let TopicCall::Admin { id, op } = &call {
            if let Some(reply) = self.reply_from_summary(name, op, env) {
                return topic::call::reply::reply(env.out, *id, reply);
            }
            // A standby that follows its primary's deletion expects no reply.
            let is_deleted_here = matches!(op, TopicOp::Delete { .. }) && *id != api::io::AdminId(0);
            self.comparisons.rebuilds += u64::from(is_deleted_here && env.core.is_mirror_of(name.namespace()));
        }
        let slot = self.slot_of(name).filter(|slot| !self.eviction.is_closing(*slot));
        let slot = slot.unwrap_or_else(|| self.open(name, create, env));
        self.suspended.record_use(slot, name, env.now.mono);
        if let Some(topic) = self.by_slot.get_mut(&slot) {
            self.idle.record_call(slot, &call);
            if reload::is_use(&call) {
                self.eviction.record_use(topic);
            }
        }
        if let Some(mut topic) = self.touch(slot, env) {
            topic.handle_call(call, env);
        }
    }

    /// Runs `act` on a persistent topic and marks it for settling.
    pub(crate) fn with<'e, R>(
        &mut self,
        slot: OwnerId,
        env: &mut TopicEnv<'e>,
        act: impl FnOnce(&mut Topic, &mut TopicEnv<'e>) -> R,
    ) -> Option<R> {
        self.apply_primary_change(slot, env);
        let topic = self.by_slot.get_mut(&slot)?;
        self.touched.insert(slot);
        Some(act(topic, env))
    }

    pub(crate) fn random_number(&self, purpose: &str) -> u64 {
        self.rng.fork(purpose).next_u64()
    }

    /// Allocates an unused slot (I2).
    pub(crate) fn new_slot(&mut self) -> OwnerId {
        self.last_slot += 1;
        OwnerId(self.last_slot)
    }

    /// Loads a topic that is not loaded, or that closes for its eviction.
    pub(crate) fn open(&mut self, name: &TopicName, create: CreateTopic, env: &mut TopicEnv<'_>) -> OwnerId {
        let slot = self.new_slot();
        self.suspended.record_use(slot, name, env.now.mono);
        if create != CreateTopic::Never && !env.core.directory.has_topic(name) {
            env.core.begin_topic_creation(name, 1);
        }
        let before = self.by_name.insert(name.clone(), slot);
        assert!(before.is_none_or(|before| self.eviction.is_closing(before)), "Topics I1: {name} was not loaded");
        if name.is_persistent() {
            let rng = self.rng.fork(&format!("topic {slot:?}"));
            let mut topic = Topic::open(slot, name.clone(), create, rng, env);
            self.handle_arrival(&mut topic, before);
            self.by_slot.insert(slot, Box::new(topic));
        } else {
            self.non_persistent.insert(slot, NonPersistentTopic::open(slot, name.clone(), create, env));
        }
        slot
    }

    /// Routes a metadata response to a topic or to the ledger id allocator.
    pub(crate) fn handle_meta(&mut self, id: RequestId, response: MetaResponse, env: &mut TopicEnv<'_>) {
        match id.owner {
            owner if owner == Component::LedgerIds.id() => {
                for (slot, request, ledger) in self.ledger_ids.handle_response(&response) {
                    self.with(slot, env, |topic, env| topic.path.log.handle_ledger_id(request, ledger, env));
                }
            }
            OwnerId(owner) if owner & TOPIC_RECORD_BIT != 0 => {
                let slot = OwnerId(owner & !TOPIC_RECORD_BIT);
                if let Some(response) = self.eviction.pass(slot, id, response)
                    && let Some(mut topic) = self.touch(slot, env)
                {
                    topic.handle_record(id, response, env);
                }
            }
            slot if self.salvages.owns(slot) => self.handle_salvage(slot, &SalvageInput::Meta(id, response), env),
            slot => {
                self.with(slot, env, |topic, env| topic.path.log.handle_log_meta(id, response, env));
            }
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let topics = base::earliest(self.timers.next(), self.slow_loads.timers.next());
        let topics = base::earliest(topics, self.salvages.next_deadline());
        base::earliest(base::earliest(topics, self.suspended.timers.next()), self.retired.next_deadline())
    }

    pub(crate) fn on_deadline(&mut self, env: &mut TopicEnv<'_>) {
        for (slot, waited) in env.limits.journal.on_deadline(env.now.mono) {
            self.with(slot, env, |topic, env| topic.handle_slow_store(waited, env));
        }
        for _ in 0..DUE_AT_ONCE_MAX {
            let Some(slot) = self.slow_loads.timers.pop_due(env.now.mono) else { break };
            if let Some(topic) = self.by_slot.get(&slot) {
                self.slow_loads.record_timeout(env.now.mono, topic.path.log.name());
                self.touched.insert(slot);
            }
        }
        self.retired.on_deadline();
        self.on_salvage_deadline(env);
        self.close_suspended(env);
        for _ in 0..DUE_AT_ONCE_MAX {
            let Some(slot) = self.timers.pop_due(env.now.mono) else { return };
            if let Some(mut topic) = self.touch(slot, env) {
                topic.on_deadline(env);
            }
            if env.out.work.is_spent() {
                return;
            }
        }
    }

    fn close_suspended(&mut self, env: &mut TopicEnv<'_>) {
        for _ in 0..DUE_AT_ONCE_MAX {
            let Some(slot) = self.suspended.timers.pop_due(env.now.mono) else { return };
            let topic = self.by_slot.get(&slot);
            let name = topic.map(|topic| topic.path.log.name()).or_else(|| Some(&self.non_persistent.get(&slot)?.name));
            if !name.is_some_and(|name| suspended::is_dormant(name, env.core)) {
                continue;
            }
            if topic.is_some_and(|topic| suspended::is_busy(topic, env.core)) {
                self.suspended.close_later(slot, env.now.mono);
            } else if let Some(mut topic) = self.touch(slot, env) {
                topic.begin_close(env);
            }
        }
    }

    /// Settles every touched topic.
    pub(crate) fn settle(&mut self, env: &mut TopicEnv<'_>) {
        while let Some(slot) = self.touched.pop_first() {
            self.settle_one(slot, env);
        }
        if let Some(request) = self.ledger_ids.reservation(env.now.wall_ms) {
            env.out.effect(BrokerEffect::Meta { id: RequestId::new(Component::LedgerIds.id(), 0), request });
        }
    }

    fn settle_one(&mut self, slot: OwnerId, env: &mut TopicEnv<'_>) {
        self.apply_primary_change(slot, env);
        if let Some(topic) = self.non_persistent.get_mut(&slot) {
            self.largest_touched.offer(topic.subs.len() + topic.producers.len(), &topic.name);
            topic.settle(env);
            topic.charge_memory();
            self.accountant.add(env.now.mono, topic.name.namespace(), std::mem::take(&mut topic.usage));
            self.timers.set(slot, topic.next_deadline());
            if topic.is_gone() {
                self.forget_non_persistent(slot, env);
            }
            return;
        }
        let Some(topic) = self.by_slot.get_mut(&slot) else { return };
        self.largest_touched
            .offer(topic.path.subs.by_id.len() + topic.path.publishing.producers.len(), topic.path.log.name());
        if let Some(changed) = &mut self.changed {
            changed.entry(slot).or_insert_with(|| topic.path.log.name().clone());
        }
        mqtt_subscription::align(topic, env);
        for id in topic.settle(env).ledger_ids {
            if let Some(ledger) = self.ledger_ids.take(slot, id) {
                topic.path.log.handle_ledger_id(id, ledger, env);
                self.touched.insert(slot);
            }
        }
        self.slow_loads.observe(topic, env);
        topic.charge_memory();
        topic.report_limit_usage(env.core);
        topic.backlog.track_backlog(&topic.path.log, &topic.path.subs, env);
        self.abandoned.observe(topic, env.now.mono);
        if self.idle.observe(topic, env) {
            self.touched.insert(slot);
        }
        topic.account.report_account(env.now.mono, &mut self.accountant, &mut self.sweep, &mut topic.path.log);
        let reads = topic.path.log.take_read_counts(env.now.mono);
        self.totals.add(env.now.mono, topic.path.log.meters_mut().take_publishes(), reads);
        if topic.path.log.was_truncated() {
            self.truncated.insert(slot);
        }
        if let Some(position) = topic.path.log.take_suspected() {
            self.salvages.suspect(env.now.mono, topic.path.log.name(), position);
        }
        topic.path.log.report_in_flight(env);
        if topic.is_gone() {
            self.forget(slot, env);
        } else {
            self.timers.set(slot, topic.next_deadline());
            let classes = &env.limits.classes;
            let share = classes.share(classes.of_topic(slot));
            self.eviction.observe(env.now.mono, topic, share, env.core);
            let read_path = topic.path.log.ledger().read_path();
            self.cache.record(slot, share, read_path.cache_bytes());
            self.blocks.record(slot, share, read_path.block_bytes());
            if !std::mem::replace(&mut topic.has_spare_capacity, true) {
                self.bound_spare_capacity(slot, classes);
            }
            self.bound_blocks(BLOCK_BYTES_MIN.max(env.core.options.topic_cache_bytes.saturating_mul(8)), classes);
            self.bound_caches(env.core.options.cache_bytes_max);
        }
    }

    /// A backlog is read once, so it must neither displace all recent entries nor keep taking fresh memory.
    fn bound_blocks(&mut self, bytes_max: u64, classes: &SchedulingClasses) {
        while self.blocks.total() > bytes_max
            && let Some(slot) = self.blocks.next_victim()
        {
            let kept = self.by_slot.get_mut(&slot).map_or(0, |topic| topic.path.log.evict_blocks());
            self.cache.record(slot, classes.share(classes.of_topic(slot)), kept);
            self.blocks.forget(slot);
        }
    }

    /// While the caches exceed their total budget, evicts topics of the tenants furthest over their share (I3).
    pub(crate) fn bound_caches(&mut self, bytes_max: u64) {
        while self.cache.total() > bytes_max
            && let Some(slot) = self.cache.next_victim()
        {
            if let Some(topic) = self.by_slot.get_mut(&slot) {
                topic.path.log.evict_cache();
            }
            self.cache.forget(slot);
            self.blocks.forget(slot);
        }
    }

    /// Records that a topic holds spare capacity; at the limit, shrinks the one that has held it longest (I4).
    fn bound_spare_capacity(&mut self, slot: OwnerId, classes: &SchedulingClasses) {
        let oldest = if self.unshrunk.len() < UNSHRUNK_MAX { None } else { self.unshrunk.pop_front() };
        if let Some(topic) = oldest.and_then(|oldest| self.by_slot.get_mut(&oldest)) {
            topic.has_spare_capacity = false;
            let cached = topic.path.log.ledger().read_path().cache_bytes();
            topic.shrink();
            if topic.path.log.ledger().read_path().cache_bytes() != cached {
                self.cache.record(
                    topic.path.log.slot(),
                    classes.share(classes.of_topic(topic.path.log.slot())),
                    topic.path.log.ledger().read_path().cache_bytes(),
                );
            }
        }
        self.unshrunk.push_back(slot);
    }

    fn forget_non_persistent(&mut self, slot: OwnerId, env: &mut TopicEnv<'_>) {
        if let Some(topic) = self.non_persistent.remove(&slot) {
            self.namespace_counters.end(slot, &topic.metrics(env), env.core);
            self.by_name.remove(&topic.name);
            env.core.end_topic_creation(&topic.name);
            self.timers.set(slot, None);
            self.touched.remove(&slot);
            env.limits.detach(slot);
        }
    }

    fn forget(&mut self, slot: OwnerId, env: &mut TopicEnv<'_>) {
        if let Some(mut topic) = self.by_slot.remove(&slot) {
            self.namespace_counters.end(slot, &topic.counters(env), env.core);
            self.retired.push(env.now.mono, std::mem::take(&mut topic.path.subs));
            if self.slot_of(topic.path.log.name()) == Some(slot) {
                self.by_name.remove(topic.path.log.name());
            }
            env.core.end_topic_creation(topic.path.log.name());
            self.timers.set(slot, None);
            self.cache.forget(slot);
            self.blocks.forget(slot);
            self.touched.remove(&slot);
            self.truncated.remove(&slot);
            self.links.forget(slot);
            env.limits.detach(slot);
            self.handle_departure(&mut topic, env);
            if let Some(next) = env.close_limiter.end(slot) {
                self.with(next, env, Topic::handle_close_permit);
            }
        }
    }
}

impl Topics {
    /// Called periodically, so that no publish waits for ever while the disk is full.
    pub(crate) fn fail_overdue(&mut self, env: &mut TopicEnv<'_>) {
        if !env.core.is_log_full() {
            return;
        }
        let concerned = self.by_slot.iter().filter(|(_, topic)| {
            topic.path.log.is_disk_full(env.core) && topic.path.publishing.queue.has_overdue(env.now.mono)
        });
        for slot in concerned.map(|(slot, _)| *slot).collect::<Vec<_>>() {
            self.with(slot, env, |topic, env| topic.fail_overdue(LOG_FULL, env));
        }
    }
}
