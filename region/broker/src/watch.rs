//! The metadata watch: applies changes to the view and notifies the affected components.

use crate::broker::Broker;
use crate::maintenance::refresh::Scope;
use crate::policy_sync;
use crate::session::handles::revocation::{Permissions, RevocationScope};
use base::{NamespaceName, Now, RegionName, TopicName};
use meta_api::MetaEvent;
use std::collections::BTreeSet;
use tenancy::keys::Key;
use tenancy::{Bundles, DirectoryChange, keys};
use topic::non_persistent::NonPersistentTopic;

impl Broker {
    /// The metadata prefixes that a broker must receive: first a snapshot, then every change.
    pub fn watched_prefixes() -> Vec<&'static str> {
        let mut prefixes = keys::DIRECTORY_PREFIXES.to_vec();
        prefixes.push(keys::SCHEMAS);
        prefixes.push(keys::ENCRYPTION);
        prefixes.push(keys::PLACEMENT);
        prefixes.push(keys::USAGE);
        prefixes.extend(membership::VIEW_PREFIXES);
        prefixes
    }

    pub(crate) fn handle_meta_events(&mut self, now: Now, events: Vec<MetaEvent>) {
        let (mut namespaces, mut split) = (BTreeSet::new(), BTreeSet::new());
        let mut revoked = RevocationScope::default();
        self.bundles.begin_batch();
        self.topics.sweep.ensure_started(now.mono);
        for event in events {
            let before = self.bundles_at(&event.key);
            self.core.record_revision(event.revision);
            if self.handle_non_directory_record(now, &event) {
                continue;
            }
            let (key, revision, value) = (event.key.as_str(), event.revision, event.value.as_deref());
            if self.with_bundles(now, |bundles, env| bundles.handle_record(key, revision, value, env)) {
                self.loader.handle_owners_changed(now.mono);
                self.topics.sweep.schedule(now.mono);
                continue;
            }
            let clusters = self.clusters_at(&event.key);
            let (gone, permissions) = (event.value.is_none(), Permissions::at(&event.key, &self.core, &self.sessions));
            let change = self.core.directory.apply(&event.key, event.value.as_deref());
            revoked.record(&event.key, &permissions, &self.core, &self.sessions);
            self.core.record_version(&event.key, (!gone).then_some(event.revision));
            self.policy_sync.handle_change(&event.key, &self.core, &mut self.out);
            if let (Some(clusters), Some(key)) = (&clusters, Key::parse(&event.key)) {
                policy_sync::notify_removed_regions(&key, clusters, &self.core, &mut self.out);
            }
            match change {
                DirectoryChange::Cluster(_) => {
                    self.core.refresh_regions();
                    self.refresh_topics(now, Scope::Region);
                }
                DirectoryChange::Tenant(tenant) => {
                    self.limits.classes.update(&tenant, &self.core.directory);
                    self.sessions.usage.remote.track(&tenant, &self.core.directory);
                    self.clients.listings.watchers.record_permission_change(now, &tenant);
                    self.apply_storage_quota(now, &tenant);
                    self.refresh_topics(now, Scope::Tenant(tenant));
                }
                DirectoryChange::Namespace(namespace) => {
                    self.clients.listings.watchers.record_permission_change(now, namespace.tenant());
                    self.place_namespace(now, &namespace);
                    self.handle_namespace_changed(now, &namespace, gone);
                    if clusters != self.clusters_at(&event.key) {
                        self.send_schemas_of(now, &namespace);
                    }
                    if before.is_some() && before != self.bundles_at(&event.key) {
                        split.insert(namespace.clone());
                    }
                    namespaces.insert(namespace);
                }
                DirectoryChange::TopicPolicies(topic) => self.refresh_topics(now, Scope::Topic(topic.partitioned())),
                DirectoryChange::Damaged { key, reason } => self.report_damaged(&key, &reason),
                DirectoryChange::Partitioned(topic) => {
                    self.topics.creating.end(&topic);
                    self.clients.listings.watchers.record_partitioned(now, &topic);
                    self.clients.layouts.record_partitioned(now.mono, &topic, self.core.directory.partitions(&topic));
                }
                DirectoryChange::Topic(topic) => self.handle_topic_changed(now, &topic, gone),
                DirectoryChange::Primary(namespace) => self.handle_primary_changed(now, &namespace),
                DirectoryChange::DynamicConfig(_) | DirectoryChange::ResourceGroup(_) => {
                    self.refresh_topics(now, Scope::Region)
                }
                DirectoryChange::RevokedTokens(_) | DirectoryChange::Unrelated => (),
            }
        }
        for namespace in split {
            self.with_bundles(now, |bundles, env| bundles.load_after_split(&namespace, env));
        }
        self.with_bundles(now, |bundles, env| bundles.end_batch(&namespaces, env));
        self.with_clients(now, |clients, env| clients.handle_metadata_applied(&revoked, env));
    }

    /// Handles a record that is kept outside the directory; returns false for all others.
    fn handle_non_directory_record(&mut self, now: Now, event: &MetaEvent) -> bool {
        match event.key.as_str() {
            key if key.starts_with(keys::SCHEMAS) => self.handle_schema_changed(now, event),
            key if key.starts_with(keys::ENCRYPTION) => self.handle_key_record(now, event),
            key if key.starts_with(keys::USAGE) => self.handle_usage_changed(now, event),
            key => {
                if key.starts_with(keys::TENANTS) || key.starts_with(keys::NODES) {
                    self.schedule_key_maintenance(now);
                }
                return false;
            }
        }
        true
    }

    fn handle_topic_changed(&mut self, now: Now, topic: &TopicName, gone: bool) {
        self.clients.listings.watchers.record_topic(now, topic);
        if gone {
            self.deleting_namespaces.record_progress(now.mono, topic.namespace());
            self.handle_topic_gone(now, topic);
            // If this node creates the topic again, its positions must follow those that other regions have from the old owner.
            if topic.is_persistent() && self.core.cluster.view().is_some() && self.core.is_replicated(topic) {
                self.topics.ledger_ids.discard_block();
            }
        } else {
            self.topics.creating.end(topic);
        }
    }

    fn report_damaged(&mut self, key: &str, reason: &str) {
        let consequence =
            if key.starts_with(keys::REVOKED_TOKENS) { "all these tokens are refused" } else { "it counts as absent" };
        let text = format!("metadata record {key} cannot be read, {consequence}: {reason}");
        self.out.effect(api::io::BrokerEffect::Alarm { text });
    }

    /// The bundles of the namespace whose record has this key.
    fn bundles_at(&self, key: &str) -> Option<Bundles> {
        if !key.starts_with(keys::NAMESPACES) {
            return None;
        }
        let Some(Key::Namespace(namespace)) = Key::parse(key) else { return None };
        self.core.directory.namespace(&namespace).map(|policies| policies.bundles.clone())
    }

    fn handle_schema_changed(&mut self, now: Now, event: &MetaEvent) {
        if let Some(tenant) = self.core.schemas.apply(&event.key, event.value.as_deref()) {
            self.core.usage.set_schema_bytes(&tenant, self.core.schemas.usage_of_tenant(&tenant).bytes);
            self.apply_storage_quota(now, &tenant);
        }
        policy_sync::schemas::send_registered(&event.key, &self.core, &mut self.out);
        self.with_clients(now, |clients, env| clients.schema_queries.finish_schema_queries(Some(&event.key), env));
    }

    /// Sends a namespace's schemas after its replication list changed.
    fn send_schemas_of(&mut self, now: Now, namespace: &NamespaceName) {
        let scope = policy_sync::schemas::TransferScope::Namespace(namespace.clone());
        self.policy_sync.transfers.start(now.mono, scope, &self.core, &mut self.out);
    }

    /// The regions of the namespace whose record has this key.
    fn clusters_at(&self, key: &str) -> Option<BTreeSet<RegionName>> {
        let Some(Key::Namespace(namespace)) = Key::parse(key).filter(|_| key.starts_with(keys::NAMESPACES)) else {
            return None;
        };
        Some(self.core.directory.namespace(&namespace)?.replication_clusters.clone())
    }

    fn handle_namespace_changed(&mut self, now: Now, namespace: &NamespaceName, gone: bool) {
        if gone {
            self.deleting_namespaces.end(namespace);
            self.settings.forget(namespace);
            self.with_non_persistent_topics(now, |name| name.namespace() == namespace, NonPersistentTopic::close);
            return self.close_namespace(now, namespace);
        }
        policy_sync::send_records_of(namespace, &self.core, &mut self.out);
        self.refresh_topics(now, Scope::Namespace(namespace.clone()));
    }
}
