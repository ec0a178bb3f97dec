//! Which node owns a topic, and which bookies may store it.

use crate::BrokerContext;
use api::event::{BrokerError, ErrorCode, LookupResult};
use base::{NamespaceName, NodeId, TopicName};
use ledger::Zones;
use membership::{BundleId, NodeRole, Owner, Ownership};
use meta_api::Compare;
use tenancy::ServiceTopic;
use tenancy::service::Kind;
use wire::commands::BrokerUrls;

impl BrokerContext {
    pub fn node_role(&self) -> NodeRole {
        self.cluster.view().map_or(NodeRole::All, |view| view.role(view.me()))
    }

    /// The id under which this shard counts usage.
    pub fn usage_id(&self) -> NodeId {
        let own = self.options.node;
        let inherited = self.cluster.view().and_then(|view| view.node(own.node())?.usage_id);
        inherited.map_or(own, |id| id.shard(own.shard_index()))
    }

    /// The bundle that holds a topic; `None` when its namespace does not exist.
    pub fn bundle_of(&self, topic: &TopicName) -> Option<BundleId> {
        let policies = self.directory.namespace(topic.namespace())?;
        Some((topic.namespace().clone(), policies.bundles.range_of(topic)))
    }

    /// The owner of a topic. Without a namespace a topic has none, except in a single-node region.
    pub fn owner_of(&self, topic: &TopicName) -> Owner {
        match (&self.cluster, self.bundle_of(topic)) {
            (Ownership::Sole, _) => Owner::Local { version: 0, epoch: 0, moving_to: None },
            (Ownership::Shared(view), Some(bundle)) => view.owner(&bundle),
            (Ownership::Shared(_), None) => Owner::Unowned,
        }
    }

    /// The number of shards of a service. A policy from another region waits until all nodes of this one know it.
    pub fn service_shards(&self, kind: Kind, namespace: &NamespaceName) -> u8 {
        let count = if kind == Kind::Mqtt { self.directory.mqtt_shards(namespace) } else { 1 };
        if count == 1 || self.is_format_16_enabled() { count } else { self.directory.stored_mqtt_shards(namespace) }
    }

    /// The state topic of each shard of a service, whether or not it exists.
    pub fn state_topics(&self, kind: Kind, namespace: &NamespaceName) -> Vec<TopicName> {
        let indexes = 0..self.service_shards(kind, namespace);
        indexes.filter_map(|index| ServiceTopic::state_of_shard(kind, namespace, index)).collect()
    }

    /// The bundles of a namespace's MQTT shards, in order.
    pub fn bundles_of_mqtt_shards(&self, namespace: &NamespaceName) -> Vec<BundleId> {
        let states = self.state_topics(Kind::Mqtt, namespace);
        let mut bundles: Vec<_> = states.iter().filter_map(|topic| self.bundle_of(topic)).collect();
        bundles.sort();
        bundles.dedup();
        bundles
    }

    /// The compare that guards every metadata write of the topic's log (ADR 0009 §6).
    pub fn guard_of(&self, topic: &TopicName) -> Option<Compare> {
        self.cluster.view()?.guard(&self.bundle_of(topic)?)
    }

    /// The lookup result for a topic that this node owns.
    pub fn local_lookup_result(&self) -> LookupResult {
        let options = &self.options;
        let http_url = Some(options.http_url.clone()).filter(|url| url.starts_with("http://"));
        let urls = options.urls.clone();
        let https_url = options.https_url.clone();
        LookupResult { is_local: true, keep_address: false, region: None, urls, http_url, https_url, relay_to: None }
    }

    /// The lookup result for a topic that another node owns.
    pub fn lookup_result_for(&self, node: NodeId) -> LookupResult {
        let record = self.cluster.view().and_then(|view| view.node(node));
        let http_url = record.and_then(|record| record.plain_http_url().map(str::to_owned));
        let https_url = record.and_then(|record| record.https_url.clone());
        LookupResult {
            is_local: false,
            keep_address: false,
            region: None,
            urls: self.urls_of(node),
            http_url,
            https_url,
            relay_to: api::event::RelayTarget::new(node),
        }
    }

    /// Checks that the region has enough nodes for the namespace's ensemble size, counting nodes that are down.
    ///
    /// # Errors
    /// `Storage`, which names the policy.
    pub fn require_bookies(&self, topic: &TopicName) -> Result<(), BrokerError> {
        let Ownership::Shared(view) = &self.cluster else { return Ok(()) };
        if !topic.is_persistent() || !self.options.shared {
            return Ok(());
        }
        let policies = self.directory.namespace(topic.namespace());
        let wanted = policies
            .and_then(|policies| policies.persistence.as_ref())
            .map_or(0, |persistence| persistence.bookkeeper_ensemble);
        let nodes = view.bookies().count();
        if usize::try_from(wanted).is_ok_and(|wanted| wanted <= nodes) {
            return Ok(());
        }
        let text = format!(
            "the persistence policy of namespace {} wants {wanted} bookies and the region has {nodes} nodes that store \
             entries: lower bookkeeperEnsemble or add nodes with the role storage or all",
            topic.namespace()
        );
        Err((ErrorCode::Storage, text))
    }

    /// Where clients reach another node.
    pub fn urls_of(&self, node: NodeId) -> BrokerUrls {
        let record = self.cluster.view().and_then(|view| view.node(node));
        record.map(membership::NodeRecord::broker_urls).unwrap_or_default()
    }
}

impl BrokerContext {
    /// The zone of a node or of one of its shards.
    pub fn zone_of(&self, node: NodeId) -> Option<&str> {
        Some(self.zones.of(node.node())).filter(|zone| !zone.is_empty())
    }

    /// Whether any node of the region is in a zone of this name.
    pub fn has_zone(&self, name: &str) -> bool {
        self.cluster.view().is_some_and(|view| view.nodes().any(|(node, ..)| self.zone_of(node) == Some(name)))
    }

    /// The bookies' zones, including the namespace's bookie preferences.
    pub fn zones_of(&self, namespace: &NamespaceName) -> Zones {
        self.cluster.view().and_then(|view| view.zones_of(namespace)).unwrap_or_else(|| self.zones.clone())
    }
}
