//! [`TopicRouter`]: access to topics and bundles for the components above them (sessions, admin commands, background jobs).
//!
//! It checks that a topic may be served here, loads it on first use, and executes the actions that bundles return. It cannot
//! reach sessions: what concerns them is returned, or queued in the outbox as a `TopicEvent`.

use crate::health::{Health, HealthEnv};
use crate::ownership::{BundleEnv, Bundles, OwnershipAction, topics_in};
use crate::topics::Topics;
use crate::topics::deleting_namespaces::DeletingNamespaces;
use api::event::BrokerError;
use base::{Domain, NamespaceName, Now, OwnerId, TopicName};
use context::BrokerContext;
use context::close_limiter::CloseLimiter;
use context::ingress::Ingress;
use context::limits::Limits;
use context::outbox::Outbox;
use membership::{BundleId, Owner, Ownership};
use tenancy::{BundleRange, ServiceTopic};
use topic::any::AnyTopic;
use topic::call::TopicCall;
use topic::log::replay::CreateTopic;
use topic::settings::SharedSettings;
use topic::{Topic, TopicEnv};

const LOST: &str = "another node serves the topic now; look it up again";

/// The components below sessions, borrowed for one input.
pub(crate) struct TopicRouter<'a> {
    pub now: Now,
    pub core: &'a mut BrokerContext,
    pub out: &'a mut Outbox,
    pub ingress: &'a mut Ingress,
    pub limits: &'a mut Limits,
    pub settings: &'a mut SharedSettings,
    pub close_limiter: &'a mut CloseLimiter,
    pub topics: &'a mut Topics,
    pub bundles: &'a mut Bundles,
    pub health: &'a mut Health,
    pub deleting_namespaces: &'a mut DeletingNamespaces,
}

impl TopicRouter<'_> {
    /// The topics, and the environment in which they handle an input.
    pub(crate) fn topics_and_env(&mut self) -> (&mut Topics, TopicEnv<'_>) {
        let Self { now, core, out, ingress, limits, settings, close_limiter, topics, .. } = self;
        (topics, TopicEnv { now: *now, core, out, ingress, limits, settings, close_limiter })
    }

    /// Runs `act` on the table of loaded topics.
    pub(crate) fn with_table<R>(&mut self, act: impl FnOnce(&mut Topics, &mut TopicEnv<'_>) -> R) -> R {
        let (topics, mut env) = self.topics_and_env();
        act(topics, &mut env)
    }

    /// Runs `act` on a topic of either kind and marks it for settling.
    pub(crate) fn with_topic<R>(
        &mut self,
        slot: OwnerId,
        act: impl FnOnce(&mut AnyTopic<'_>, &mut TopicEnv<'_>) -> R,
    ) -> Option<R> {
        let (topics, mut env) = self.topics_and_env();
        topics.touch(slot, &mut env).map(|mut topic| act(&mut topic, &mut env))
    }

    /// Like `with_topic`, for operations that need a log; `None` for a non-persistent topic.
    pub(crate) fn with_persistent<R>(
        &mut self,
        slot: OwnerId,
        act: impl FnOnce(&mut Topic, &mut TopicEnv<'_>) -> R,
    ) -> Option<R> {
        let (topics, mut env) = self.topics_and_env();
        topics.with(slot, &mut env, act)
    }

    /// Runs `act` on the loaded topics whose names match.
    pub(crate) fn with_topics(
        &mut self,
        matches: impl Fn(&TopicName) -> bool,
        mut act: impl FnMut(&mut AnyTopic<'_>, &mut TopicEnv<'_>),
    ) {
        for slot in self.topics.slots_matching(matches) {
            self.with_topic(slot, &mut act);
        }
    }

    /// Runs `act` on the loaded persistent topics whose names match.
    pub(crate) fn with_persistent_topics(
        &mut self,
        matches: impl Fn(&TopicName) -> bool,
        mut act: impl FnMut(&mut Topic, &mut TopicEnv<'_>),
    ) {
        for slot in self.topics.slots_matching(matches) {
            self.with_persistent(slot, &mut act);
        }
    }

    /// Passes a call to a topic, loading it if necessary. Rejects the call if another node owns the topic.
    pub(crate) fn call(&mut self, name: &TopicName, create: CreateTopic, call: TopicCall) {
        if let Err((code, text)) = self.check_call(name, &call) {
            return call.reject(code, &text, self.out);
        }
        self.refresh_early(name);
        let (topics, mut env) = self.topics_and_env();
        topics.call(name, create, call, &mut env);
    }

    fn check_call(&self, name: &TopicName, call: &TopicCall) -> Result<(), BrokerError> {
        self.bundles.require_owned(self.core, name)?;
        self.core.require_bookies(name)?;
        if !matches!(call, TopicCall::Admin { .. }) {
            self.deleting_namespaces.require_open(self.now.mono, name.namespace())?;
            self.core.require_current(name)?;
        }
        // Other topics may have used up the limit while the client's schema was being stored.
        let is_new = || !(self.topics.has(name) || self.core.directory.has_topic(name));
        if matches!(call, TopicCall::Produce(_) | TopicCall::Subscribe(_)) && is_new() {
            self.check_topic_limits(name, 1)?;
        }
        Ok(())
    }

    /// Checks the limits for a new topic that counts as `more` topics.
    ///
    /// # Errors
    /// The limit that it would exceed.
    pub(crate) fn check_topic_limits(&self, name: &TopicName, more: usize) -> Result<(), BrokerError> {
        self.core
            .check_topic_quota(self.now.mono, name, more)
            .map(drop)
            .map_err(|failure| (api::event::ErrorCode::NotAllowed, failure.reason))
    }

    /// Applies the oldest queued policy change to the next few loaded topics.
    pub(crate) fn refresh_step(&mut self) {
        for slot in self.topics.refresh.step(self.now.mono, &self.topics.by_name) {
            self.with_topic(slot, |topic, env| topic.handle_policies_changed(env));
        }
    }

    /// Applies queued policy changes to a loaded topic ahead of its turn.
    pub(crate) fn refresh_early(&mut self, name: &TopicName) {
        if self.topics.refresh.is_pending_for(name)
            && let Some(slot) = self.topics.slot_of(name)
        {
            self.with_topic(slot, |topic, env| topic.handle_policies_changed(env));
        }
    }

    /// Loads an existing topic; returns its slot unless it was already loaded.
    pub(crate) fn load(&mut self, name: &TopicName) -> Option<OwnerId> {
        let (topics, mut env) = self.topics_and_env();
        (!topics.has(name)).then(|| topics.open(name, CreateTopic::Never, &mut env))
    }

    /// Loads a topic for a background job if this node may serve it. On the leader, assigns an owner to a topic that has none.
    pub(crate) fn load_or_assign(&mut self, name: &TopicName) -> Option<OwnerId> {
        if self.core.owner_of(name) == Owner::Unowned {
            self.assign_if_unowned(&self.core.bundle_of(name)?);
            return None;
        }
        self.bundles.require_owned(self.core, name).and_then(|()| self.core.require_bookies(name)).ok()?;
        self.load(name)
    }

    /// On the leader, assigns an owner to a bundle that has none.
    pub(crate) fn assign_if_unowned(&mut self, bundle: &BundleId) {
        if self.core.leader == Some(self.core.options.node) && self.core.cluster.owner(bundle) == Owner::Unowned {
            self.with_bundles(|bundles, env| bundles.assign(bundle, env));
        }
    }

    /// On a single-node region, loads the non-persistent topics left by an earlier process, so that unused ones are deleted. With
    /// several nodes, the bundle's owner does that.
    pub(crate) fn load_non_persistent(&mut self) {
        if !matches!(self.core.cluster, Ownership::Sole) {
            return;
        }
        let directory = &self.core.directory;
        let all = directory.namespaces().map(|(namespace, _)| namespace);
        let names = all.flat_map(|namespace| directory.topics_of(namespace, Domain::NonPersistent, None, usize::MAX));
        for name in names.collect::<Vec<_>>() {
            self.load(&name);
        }
    }

    /// Closes the topics of a namespace that is deleted or unloaded.
    pub(crate) fn unload_namespace(&mut self, namespace: &NamespaceName) {
        self.topics.namespace_counters.forget_if_deleted(namespace, self.core);
        self.with_topics(|name| name.namespace() == namespace, |topic, env| topic.unload(env));
    }

    /// Forgets a deleted namespace and closes its topics.
    pub(crate) fn remove_namespace(&mut self, namespace: &NamespaceName) {
        self.deleting_namespaces.end(namespace);
        self.settings.forget(namespace);
        self.topics.evicted.drop_bundle(&(namespace.clone(), BundleRange::FULL));
        self.limits.throttles.remove_namespace(namespace);
        self.with_topics(
            |name| name.namespace() == namespace && !name.is_persistent(),
            |topic, env| topic.begin_close(env),
        );
        self.unload_namespace(namespace);
        self.topics.accountant.flush_namespace(namespace);
    }

    /// Has the coordinators of this shard remove the transactional ids that a deleted namespace of this name has left.
    pub(crate) fn remove_deleted_ids(&mut self, namespace: &NamespaceName) {
        let revision = self.core.deleted_up_to(namespace);
        for name in (0..api::txn::COORDINATORS as u64).filter_map(api::txn::coordinator_topic) {
            if let Some(slot) = self.topics.by_name.get(&name).copied().filter(|_| revision > 0) {
                self.with_persistent(slot, |topic, env| topic.coordinator.mark_deleted(namespace, revision, env));
            }
        }
    }

    /// Runs `act` on the health check, then executes its log's effects.
    pub(crate) fn with_health(&mut self, act: impl FnOnce(&mut Health, &mut HealthEnv<'_>)) {
        let mut env = HealthEnv { now: self.now, core: self.core, out: self.out, topics: self.topics };
        act(self.health, &mut env);
        self.health.settle(&mut env);
    }

    /// Runs `act` on the bundles, then executes their actions in order.
    pub(crate) fn with_bundles<R>(&mut self, act: impl FnOnce(&mut Bundles, &mut BundleEnv<'_>) -> R) -> R {
        let mut env = BundleEnv::new(self.now, self.core, self.out, &self.topics.by_name);
        let done = act(self.bundles, &mut env);
        for action in env.into_actions() {
            self.execute(action);
        }
        done
    }

    fn execute(&mut self, action: OwnershipAction) {
        if let OwnershipAction::Close(bundle) | OwnershipAction::Inherit(bundle, _) | OwnershipAction::Abort(bundle) =
            &action
            && self.core.cluster.view().is_some()
        {
            self.topics.drop_summaries(self.now.mono, bundle, self.core);
        }
        match action {
            OwnershipAction::Close(bundle) => {
                self.with_topics_of(&bundle, |_| true, |topic, env| topic.begin_close(env))
            }
            OwnershipAction::CloseForSplit(bundle) => {
                self.with_topics_of(&bundle, |name| !ServiceTopic::is_state(name), |topic, env| topic.begin_close(env));
            }
            OwnershipAction::Inherit(bundle, epoch) => self.inherit(&bundle, epoch),
            OwnershipAction::Abort(bundle) => {
                self.with_topics_of(&bundle, |_| true, |topic, env| topic.abort(LOST, env))
            }
            OwnershipAction::Load(name) => {
                self.load(&name);
            }
            OwnershipAction::RefreshBookies => {
                self.with_persistent_topics(|_| true, |topic, env| topic.path.log.handle_bookies_changed(env));
                self.with_health(Health::handle_bookies_changed);
            }
        }
    }

    /// A part with the next epoch has had no other owner, so its topics need only the new owner record as their guard.
    fn inherit(&mut self, parent: &BundleId, part_epoch: u64) {
        let open: Vec<_> = topics_in(parent, &self.topics.by_name).map(|(name, slot)| (name.clone(), *slot)).collect();
        for (name, slot) in open {
            let stays = matches!(self.core.owner_of(&name), Owner::Local { epoch, .. } if epoch == part_epoch);
            match self.core.guard_of(&name).filter(|_| stays) {
                Some(guard) => self.with_persistent(slot, |topic, _| topic.path.log.set_guard(guard)),
                None => self.with_topic(slot, |topic, env| topic.abort(LOST, env)),
            };
        }
    }

    fn with_topics_of(
        &mut self,
        bundle: &BundleId,
        matches: impl Fn(&TopicName) -> bool,
        mut act: impl FnMut(&mut AnyTopic<'_>, &mut TopicEnv<'_>),
    ) {
        let topics = topics_in(bundle, &self.topics.by_name).filter(|(name, _)| matches(name));
        for slot in topics.map(|(_, slot)| *slot).collect::<Vec<_>>() {
            self.with_topic(slot, &mut act);
        }
    }
}
