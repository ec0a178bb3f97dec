//! The interface between bundles and the rest of the broker: their environment and their actions.
//!
//! Bundles decide without access to topics and sessions. They return [`OwnershipAction`]s, which the broker executes in order
//! right after the decision.

use crate::broker::Broker;
use crate::ownership::Bundles;
use crate::ownership::check::{HeldRequest, OwnershipCheck};
use api::io::ConnId;
use base::{Domain, Now, OwnerId, TopicName};
use context::BrokerContext;
use context::outbox::Outbox;
use membership::BundleId;
use std::collections::BTreeMap;
use topic::non_persistent::NonPersistentTopic;
use topic::open::CreateTopic;
use topic::{Topic, TopicEnv};

/// An action for topics or sessions.
#[derive(Debug)]
pub(crate) enum OwnershipAction {
    /// Close the bundle's topics gracefully.
    Close(BundleId),
    /// Drop its topics at once, because another node owns them. Pending writes cannot be stored and are not awaited.
    Abort(BundleId),
    /// Load the topic if it is not loaded.
    Load(TopicName),
    /// Update the topics' set of bookies for new ledgers.
    RefreshBookies,
    /// Decide a held client request from the current view.
    Decide { conn: ConnId, command: HeldRequest, check: OwnershipCheck },
}

/// The environment of bundles while they handle one input.
pub(crate) struct BundleEnv<'a> {
    pub now: Now,
    pub core: &'a mut BrokerContext,
    pub out: &'a mut Outbox,
    /// Topics that are loaded or loading.
    loaded: &'a BTreeMap<TopicName, OwnerId>,
    actions: Vec<OwnershipAction>,
}

impl BundleEnv<'_> {
    pub(super) fn push(&mut self, action: OwnershipAction) {
        self.actions.push(action);
    }

    /// Whether a topic of the bundle is loaded.
    pub(super) fn is_loaded(&self, bundle: &BundleId) -> bool {
        slots_in(bundle, self.loaded).next().is_some()
    }
}

/// Scans only the bundle's namespace: a stopping node calls this for every bundle after every input.
fn slots_in<'a>(bundle: &'a BundleId, loaded: &'a BTreeMap<TopicName, OwnerId>) -> impl Iterator<Item = OwnerId> + 'a {
    let of_domain = move |domain| {
        let from = loaded.range(TopicName::min_in(domain, bundle.0.clone())..);
        from.take_while(move |(name, _)| name.domain() == domain && *name.namespace() == bundle.0)
    };
    let all = [Domain::Persistent, Domain::NonPersistent].into_iter().flat_map(of_domain);
    all.filter(|(name, _)| bundle.1.contains(tenancy::topic_hash(name))).map(|(_, slot)| *slot)
}

impl Broker {
    /// Runs `act` on the bundles, then executes their actions.
    pub(crate) fn with_bundles<R>(&mut self, now: Now, act: impl FnOnce(&mut Bundles, &mut BundleEnv<'_>) -> R) -> R {
        let (core, out, loaded) = (&mut self.core, &mut self.out, &self.topics.by_name);
        let mut env = BundleEnv { now, core, out, loaded, actions: Vec::new() };
        let done = act(&mut self.bundles, &mut env);
        for action in env.actions {
            self.execute_action(now, action);
        }
        done
    }

    /// Applies `end` to the bundle's persistent topics and closes its non-persistent ones.
    fn end_topics_of(&mut self, now: Now, bundle: &BundleId, mut end: impl FnMut(&mut Topic, &mut TopicEnv<'_>)) {
        for slot in slots_in(bundle, &self.topics.by_name).collect::<Vec<_>>() {
            self.with_topic(slot, now, &mut end);
            self.with_non_persistent(slot, now, NonPersistentTopic::close);
        }
    }

    fn execute_action(&mut self, now: Now, action: OwnershipAction) {
        match action {
            OwnershipAction::Close(bundle) => self.end_topics_of(now, &bundle, Topic::begin_close),
            OwnershipAction::Abort(bundle) => {
                let reason = "another node serves the topic now; look it up again";
                self.end_topics_of(now, &bundle, |topic, env| topic.abort(reason.to_owned(), env));
            }
            OwnershipAction::Load(name) if self.topics.has(&name) => (),
            OwnershipAction::Load(name) => {
                let (topics, mut env) = self.topics_at(now);
                topics.open(&name, CreateTopic::Never, &mut env);
            }
            OwnershipAction::RefreshBookies => {
                self.with_topics(now, |_| true, |topic, env| topic.handle_bookies_changed(env));
                self.with_health(now, |health, env| health.handle_bookies_changed(env));
            }
            OwnershipAction::Decide { conn, .. } if !self.sessions.has(&conn) => (),
            OwnershipAction::Decide { conn, command: HeldRequest::Produce(request), check } => {
                self.produce(now, conn, *request, check)
            }
            OwnershipAction::Decide { conn, command: HeldRequest::Subscribe(request), check } => {
                self.subscribe(now, conn, *request, check)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::options;
    use auth::Authenticator;
    use base::{Mono, NamespaceName, NodeId};
    use bytes::Bytes;
    use membership::{AliveRecord, OwnerRecord};
    use tenancy::{Authorization, BrokerDefaults, keys};

    /// The actions after a record change, without a broker and with no topic loaded.
    fn actions_after(
        bundles: &mut Bundles,
        core: &mut BrokerContext,
        key: &str,
        version: u64,
        value: &Bytes,
    ) -> Vec<OwnershipAction> {
        let now = Now { mono: Mono(1), wall_ms: 1 };
        let (mut out, loaded) = (Outbox::new(), BTreeMap::new());
        let mut env = BundleEnv { now, core, out: &mut out, loaded: &loaded, actions: Vec::new() };
        assert!(bundles.handle_record(key, version, Some(value), &mut env));
        env.actions
    }

    #[test]
    fn a_bundle_closes_when_it_moves_away_and_ends_when_others_have_it() {
        let options = context::BrokerOptions { shared: true, incarnation: 1, ..options() };
        let mut core =
            BrokerContext::new(options, BrokerDefaults::standalone(), Authenticator::Off, Authorization::Off);
        let mut bundles = Bundles::default();
        for node in [1, 2] {
            let alive = AliveRecord { incarnation: 1 }.encode();
            actions_after(&mut bundles, &mut core, &keys::alive_key(NodeId(node)), node, &alive);
        }
        let range = tenancy::Bundles::even(1).ranges().next().unwrap();
        let key = keys::owner_key(&NamespaceName::parse("acme/orders").unwrap(), range);
        let owned = |node, moving_to| OwnerRecord { node: NodeId(node), incarnation: 1, epoch: 1, moving_to }.encode();
        assert!(
            actions_after(&mut bundles, &mut core, &key, 3, &owned(1, None)).is_empty(),
            "topics are loaded on use"
        );
        let actions = actions_after(&mut bundles, &mut core, &key, 4, &owned(1, Some(NodeId(2))));
        assert!(
            !actions.is_empty() && actions.iter().all(|action| matches!(action, OwnershipAction::Close(_))),
            "{actions:?}"
        );
        let actions = actions_after(&mut bundles, &mut core, &key, 5, &owned(2, None));
        assert!(matches!(actions[..], [OwnershipAction::Abort(_)]), "{actions:?}");
    }
}
