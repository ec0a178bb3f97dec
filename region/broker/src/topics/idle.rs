//! Inactivity tracking for subscription expiry and inactive topic deletion.
//!
//! Only loaded topics with such a policy are tracked; their state is updated whenever they settle. An evicted topic keeps it as
//! [`UnusedSince`].
//!
//! **States**  A replicated topic: used → unused → links suspended (other regions have all entries) → unlinked (their links are
//! suspended too) → deleted. Any use returns it to the first state.
//!
//! **Invariants**
//! - I1  nothing is deleted early: only time observed by this process counts, by the monotonic clock.
//! - I2  each deletion is rechecked against the current policies in the step that performs it.
//! - I3  a topic is kept while another region lacks some of its entries, has a link to it, or is unreachable; a region that has
//!   declined the topic does not count.
//! - I4  a retired topic suspends its links only when it is empty, so a region that recreates it finds no old entry in another.
//!
//! **Out of scope**  Executing the actions (`maintenance::inactive`), non-persistent topics (`non_persistent`).

use api::admin_command::TopicOp;
use api::client::Durability;
use base::timers::Timers;
use base::{FixedMap, Mono, OwnerId, Position, RegionName, SubscriptionName, earliest};
use context::BrokerContext;
use std::collections::BTreeSet;
use std::time::Duration;
use subscription::Subscription;
use subscription::env::SubId;
use tenancy::EffectivePolicies;
use topic::call::TopicCall;
use topic::summary::Summary;
use topic::{Topic, TopicEnv};

/// Inactive time before a topic is deleted, if its policy sets none.
const INACTIVE_DEFAULT: Duration = Duration::from_secs(60);
/// How long other regions must have no link to a topic before it counts as unused there; their replica may be moving or loading.
const UNLINKED_MIN: Duration = Duration::from_secs(120);

/// The inactivity state of one topic.
#[derive(Debug, Default)]
struct Inactivity {
    /// Since when each subscription that may expire has had no consumer; `None` until the topic is seen with that policy.
    subscriptions: Option<Timers<SubId>>,
    /// Subscriptions that were used since the topic last settled.
    used: Vec<SubscriptionName>,
    /// Since when the topic is unused, and its last entry at that time.
    topic: Option<(Mono, Position)>,
    unlinked_since: Option<Mono>,
    /// Is set only while the topic is unused.
    is_retired: bool,
    /// The regions that have reported the suspension of their links.
    suspended_by: BTreeSet<RegionName>,
    /// From before the topic was loaded. Each part is taken when it applies, and dropped by a use.
    earlier: UnusedSince,
}

/// Since when an evicted topic and its subscriptions have been unused.
#[derive(Debug, Default)]
pub(crate) struct UnusedSince {
    topic: Option<Mono>,
    subscriptions: Vec<(SubscriptionName, Mono)>,
}

impl UnusedSince {
    /// For a summary that was read from the metadata store: time counts from now (I1). Also returns when an action may be due.
    pub(crate) fn from_now(now: Mono, summary: &Summary, policies: &EffectivePolicies) -> Option<(Box<Self>, Mono)> {
        let expiry = policies.storage.subscription_expiration_minutes.filter(|_| !summary.subscriptions.is_empty());
        let expiry = expiry.map(|minutes| Duration::from_secs(u64::from(minutes) * 60));
        let deletion = (policies.inactive_topics.delete_while_inactive && summary.is_unused).then(|| period(policies));
        let wait = expiry.into_iter().chain(deletion).min()?;
        let expiring = summary.subscriptions.iter().filter(|_| expiry.is_some());
        let subscriptions = expiring.map(|sub| (sub.name.clone(), now)).collect();
        Some((Box::new(Self { topic: deletion.map(|_| now), subscriptions }), now + wait))
    }

    /// Its size in a box. The names are shared with the summary.
    pub(crate) fn bytes(&self) -> usize {
        size_of::<Self>() + self.subscriptions.capacity() * size_of::<(SubscriptionName, Mono)>()
    }
}

/// How long a topic must be unused before it is deleted.
fn period(policies: &EffectivePolicies) -> Duration {
    let seconds = u64::try_from(policies.inactive_topics.max_inactive_duration_seconds).ok();
    seconds.filter(|seconds| *seconds > 0).map_or(INACTIVE_DEFAULT, Duration::from_secs)
}

/// The next action on a topic or subscription that stays unused.
#[derive(Clone, Copy, Debug)]
pub(crate) enum IdleAction {
    ExpireSubscription(SubId),
    Truncate,
    SuspendLinks,
    Delete,
}

/// Tracks the inactivity of all topics.
#[derive(Debug, Default)]
pub(crate) struct IdleTracker {
    by_slot: FixedMap<OwnerId, Inactivity>,
    timers: Timers,
}

impl IdleTracker {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.timers.next()
    }

    /// Takes a topic that may have an action due. Its next deadline is set when it settles.
    pub(crate) fn pop_due(&mut self, now: Mono) -> Option<OwnerId> {
        self.timers.pop_due(now)
    }

    /// The action that is due under the topic's current policies (I2).
    pub(crate) fn due_action(&mut self, now: Mono, topic: &Topic, core: &BrokerContext) -> Option<IdleAction> {
        let unused = self.by_slot.get_mut(&topic.path.log.slot()).filter(|_| topic.has_inactivity_policy())?;
        if core.directory.namespace(topic.path.log.name().namespace()).is_none() {
            *unused = Inactivity::default(); // The namespace's record is unreadable, so its policies are unknown.
        }
        unused.observe(topic, &topic.path.subs.index.changed, now, core);
        let is_over = |since: Mono| topic.path.log.expiry().is_some_and(|after| since + after <= now);
        let oldest = unused.subscriptions.as_ref().filter(|since| since.next().is_some_and(is_over));
        if let Some(expired) = oldest.and_then(|since| since.due(now).next()) {
            return Some(IdleAction::ExpireSubscription(expired));
        }
        let (_, action) = unused.next_action(topic).filter(|(at, _)| *at <= now)?;
        // A truncation gets another period to finish.
        unused.topic.take_if(|_| matches!(action, IdleAction::Truncate));
        Some(action)
    }

    /// Called after a topic has settled; true if its links were resumed and it must settle again.
    pub(crate) fn observe(&mut self, topic: &mut Topic, env: &mut TopicEnv<'_>) -> bool {
        let changed =
            topic.path.subs.index.if_used().map(|index| std::mem::take(&mut index.changed)).unwrap_or_default();
        if topic.is_loading() {
            return false;
        }
        if !topic.has_inactivity_policy() {
            return self.forget(topic.path.log.slot()) && topic.path.resume_links(env);
        }
        let unused = self.by_slot.entry(topic.path.log.slot()).or_default();
        unused.observe(topic, &changed, env.now.mono, env.core);
        let first = unused.subscriptions.as_ref().and_then(Timers::next);
        let expires = first.zip(topic.path.log.expiry()).map(|(since, after)| since + after);
        self.timers.set(topic.path.log.slot(), earliest(expires, unused.next_action(topic).map(|(at, _)| at)));
        unused.inactive_at(topic).is_none_or(|at| at > env.now.mono) && topic.path.resume_links(env)
    }

    /// The state of a topic that is about to be evicted, and when its next action is due.
    pub(crate) fn save(&self, topic: &Topic) -> Option<(Box<UnusedSince>, Mono)> {
        let slot = topic.path.log.slot();
        let unused = self.by_slot.get(&slot)?;
        let since = |sub: &Subscription| Some((sub.name().clone(), unused.subscriptions.as_ref()?.get(sub.id())?));
        let subscriptions = topic.path.subs.by_id.values().filter_map(since).collect();
        let saved = UnusedSince { topic: unused.topic.map(|(since, _)| since), subscriptions };
        Some((Box::new(saved), self.timers.get(slot)?))
    }

    /// Called when an evicted topic starts to load.
    pub(crate) fn restore(&mut self, slot: OwnerId, earlier: UnusedSince) {
        self.by_slot.insert(slot, Inactivity { earlier, ..Inactivity::default() });
    }

    /// Counts a use that may be over before the topic settles.
    pub(crate) fn record_call(&mut self, slot: OwnerId, call: &TopicCall) {
        let Some(unused) = self.by_slot.get_mut(&slot) else { return };
        let subscription = match call {
            TopicCall::Subscribe(spec) => Some(&spec.name),
            TopicCall::AckFor { subscription: name, .. }
            | TopicCall::Admin {
                op: TopicOp::Reset { name, .. } | TopicOp::Skip { name, .. } | TopicOp::SkipAll { name },
                ..
            } => Some(name),
            TopicCall::Produce(_) | TopicCall::Admin { op: TopicOp::Drain | TopicOp::Heard, .. } => None,
            TopicCall::LinkOpen { from, .. } => return unused.suspended_by.retain(|region| region != from),
            // Read-only requests, such as a dashboard's, do not count as use.
            _ => return,
        };
        unused.topic = None;
        unused.earlier.topic = None;
        unused.used.extend(subscription.cloned());
    }

    /// Called when a region has closed its link because it does not use the topic.
    pub(crate) fn record_link_suspended(&mut self, slot: OwnerId, from: &RegionName) {
        if let Some(unused) = self.by_slot.get_mut(&slot) {
            unused.suspended_by.insert(from.clone());
        }
    }

    fn forget(&mut self, slot: OwnerId) -> bool {
        let is_known = self.by_slot.contains_key(&slot);
        if is_known {
            self.by_slot.remove(&slot);
            self.timers.set(slot, None);
        }
        is_known
    }
}

impl Inactivity {
    fn observe(&mut self, topic: &Topic, changed: &[SubId], now: Mono, core: &BrokerContext) {
        self.observe_subscriptions(topic, changed, now);
        let last = topic.path.log.chain().last_confirmed();
        let before = self.topic.filter(|(_, then)| *then == last);
        let is_unused = topic.is_unused();
        self.is_retired = is_unused && core.directory.is_retired_topic(topic.path.log.name());
        self.suspended_by.retain(|region| core.is_region_up(region));
        // A region that returns gets the policy record, and deletes it only with a replica that a link has created.
        let awaits_region =
            self.is_retired && !topic.path.log.settings().remote_regions.iter().all(|region| core.is_region_up(region));
        let begin = || (self.earlier.topic.take().unwrap_or(now), last);
        self.topic = (is_unused && !awaits_region).then(|| before.unwrap_or_else(begin));
        let is_unlinked =
            self.topic.is_some() && topic.path.replication.links.has_no_active_links(core, &topic.path.log);
        self.unlinked_since = is_unlinked.then(|| self.unlinked_since.unwrap_or(now));
    }

    fn observe_subscriptions(&mut self, topic: &Topic, changed: &[SubId], now: Mono) {
        let subs = &topic.path.subs;
        let used = std::mem::take(&mut self.used);
        let earlier = std::mem::take(&mut self.earlier.subscriptions);
        if topic.path.log.expiry().is_none() {
            self.subscriptions = None;
            return;
        }
        let unseen = subs.by_id.keys().take(if self.subscriptions.is_none() { usize::MAX } else { 0 });
        let since = self.subscriptions.get_or_insert_default();
        for (id, at) in earlier.iter().filter_map(|(name, at)| Some((*subs.by_name.get(name)?, *at))) {
            since.set(id, Some(at));
        }
        let used = used.iter().filter_map(|name| subs.by_name.get(name));
        used.clone().for_each(|id| since.set(*id, None));
        for id in unseen.chain(used).chain(changed) {
            let may_expire = subs
                .by_id
                .get(id)
                .is_some_and(|sub| sub.durability() == Durability::Durable && !sub.is_replicated() && !sub.is_active());
            since.set(*id, may_expire.then(|| since.get(*id).unwrap_or(now))); // I1
        }
    }

    /// When the topic will have been unused for as long as its policy and its retention require.
    fn inactive_at(&self, topic: &Topic) -> Option<Mono> {
        let (since, _) = self.topic?;
        let unused = period(&topic.path.log.settings().policies);
        let retained = if topic.path.log.chain().entries() > 0 {
            topic.path.log.settings().retention().time?
        } else {
            Duration::ZERO
        };
        Some(since + unused.max(retained))
    }

    fn next_action(&self, topic: &Topic) -> Option<(Mono, IdleAction)> {
        let at = self.inactive_at(topic)?;
        if topic.path.log.settings().remote_regions.is_empty() {
            Some((at, IdleAction::Delete))
        } else if self.is_retired && topic.path.log.chain().entries() > 0 {
            Some((at, IdleAction::Truncate)) // I4
        } else if topic.path.replication.links.may_suspend_links(&topic.path.log) {
            Some((at, IdleAction::SuspendLinks))
        } else {
            let is_agreed = self.is_retired
                && topic.path.log.settings().remote_regions.iter().all(|region| self.suspended_by.contains(region));
            let wait = if is_agreed { Duration::ZERO } else { UNLINKED_MIN };
            Some((at.max(self.unlinked_since? + wait), IdleAction::Delete)) // I3
        }
    }
}
