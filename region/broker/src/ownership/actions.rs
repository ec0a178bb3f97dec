//! The interface between bundles and the rest of the broker: their environment and their actions.
//!
//! Bundles decide without access to topics and sessions. They return [`OwnershipAction`]s, which the router executes in order
//! right after the decision.

use base::{Domain, Now, OwnerId, TopicName};
use context::BrokerContext;
use context::outbox::Outbox;
use membership::BundleId;
use std::collections::BTreeMap;
use tenancy::ServiceTopic;

/// An action for topics.
#[derive(Debug)]
pub(crate) enum OwnershipAction {
    /// Close the bundle's topics gracefully.
    Close(BundleId),
    /// Like `Close`, but the state topics of MQTT and AMQP services stay open.
    CloseForSplit(BundleId),
    /// The bundle was split: its open topics go on in the parts that have this epoch here, and any other is dropped.
    Inherit(BundleId, u64),
    /// Drop its topics at once, because another node owns them. Pending writes cannot be stored and are not awaited.
    Abort(BundleId),
    /// Load the topic if it is not loaded.
    Load(TopicName),
    /// Update the topics' set of bookies for new ledgers.
    RefreshBookies,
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

impl<'a> BundleEnv<'a> {
    pub(crate) fn new(
        now: Now,
        core: &'a mut BrokerContext,
        out: &'a mut Outbox,
        loaded: &'a BTreeMap<TopicName, OwnerId>,
    ) -> Self {
        Self { now, core, out, loaded, actions: Vec::new() }
    }

    pub(crate) fn into_actions(self) -> Vec<OwnershipAction> {
        self.actions
    }

    pub(super) fn push(&mut self, action: OwnershipAction) {
        self.actions.push(action);
    }

    /// Whether a topic of the bundle is loaded.
    pub(super) fn is_loaded(&self, bundle: &BundleId) -> bool {
        topics_in(bundle, self.loaded).next().is_some()
    }

    /// Whether a topic is loaded that must close before the bundle is split.
    pub(super) fn blocks_split(&self, bundle: &BundleId) -> bool {
        topics_in(bundle, self.loaded).any(|(name, _)| !ServiceTopic::is_state(name))
    }

    /// The hashes of the bundle's loaded topics.
    pub(super) fn loaded_hashes(&self, bundle: &BundleId) -> Vec<u32> {
        topics_in(bundle, self.loaded).map(|(name, _)| tenancy::topic_hash(name)).collect()
    }
}

/// Scans only the bundle's namespace: a stopping node calls this for every bundle after every input.
pub(crate) fn topics_in<'a>(
    bundle: &'a BundleId,
    loaded: &'a BTreeMap<TopicName, OwnerId>,
) -> impl Iterator<Item = (&'a TopicName, &'a OwnerId)> + 'a {
    let of_domain = move |domain| {
        let from = loaded.range(TopicName::min_in(domain, bundle.0.clone())..);
        from.take_while(move |(name, _)| name.domain() == domain && *name.namespace() == bundle.0)
    };
    let all = [Domain::Persistent, Domain::NonPersistent].into_iter().flat_map(of_domain);
    all.filter(|(name, _)| bundle.1.contains(tenancy::topic_hash(name)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::options;
    use crate::ownership::Bundles;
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
        let mut out = Outbox::new();
        let loaded = BTreeMap::new();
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
