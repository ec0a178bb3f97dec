//! Changes of the metadata: the view is updated, and whoever they concern reacts.

use crate::broker::Broker;
use crate::fleeting::Fleeting;
use crate::policy_sync;
use crate::session::revoked::TakenBack;
use crate::upkeep::refresh::Scope;
use base::{NamespaceName, Now, RegionName, TopicName};
use meta_api::MetaEvent;
use std::collections::BTreeSet;
use tenancy::keys::{self, Key};
use tenancy::{Bundles, Change};

impl Broker {
    /// Metadata prefixes whose changes a broker must be fed with, after one snapshot of them.
    pub fn watched_prefixes() -> Vec<&'static str> {
        let mut prefixes = keys::DIRECTORY_PREFIXES.to_vec();
        prefixes.push(keys::SCHEMAS);
        prefixes.push(keys::ENCRYPTION);
        prefixes.push(keys::PLACEMENT);
        prefixes.push(keys::USAGE);
        prefixes.extend(cluster::VIEW_PREFIXES);
        prefixes
    }

    pub(crate) fn handle_meta_events(&mut self, now: Now, events: Vec<MetaEvent>) {
        let (mut namespaces, mut divided) = (BTreeSet::new(), BTreeSet::new());
        let mut taken_back = TakenBack::default();
        self.bundles.begin_batch();
        self.topics.sweep.note_start(now.mono);
        for event in events {
            let before = self.bundles_at(&event.key);
            self.core.note_revision(event.revision);
            if self.handle_beside_directory(now, &event) {
                continue;
            }
            let (key, revision, value) = (event.key.as_str(), event.revision, event.value.as_deref());
            if self.with_bundles(now, |bundles, env| bundles.handle_record(key, revision, value, env)) {
                self.rounds.note_owners(now.mono);
                self.topics.sweep.begin_soon(now.mono);
                continue;
            }
            let clusters = self.clusters_at(&event.key);
            let (gone, rights) = (event.value.is_none(), self.rights_at(&event.key));
            let change = self.core.directory.apply(&event.key, event.value.as_deref());
            self.note_taken_back(&event.key, &rights, &mut taken_back);
            self.core.note_version(&event.key, (!gone).then_some(event.revision));
            self.policy_sync.handle_change(&event.key, &self.core, &mut self.out);
            if let (Some(clusters), Some(key)) = (&clusters, Key::parse(&event.key)) {
                policy_sync::tell_left_out(&key, clusters, &self.core, &mut self.out);
            }
            match change {
                Change::Cluster(_) => {
                    self.core.refresh_regions();
                    self.refresh_topics(now, Scope::Region);
                }
                Change::Tenant(tenant) => {
                    self.limits.payers.follow(&tenant, &self.core.directory);
                    self.sessions.usage.counts.follow(&tenant, &self.core.directory);
                    self.sessions.watchers.note_rights(now, &tenant);
                    self.follow_stored_quota(now, &tenant);
                    self.refresh_topics(now, Scope::Tenant(tenant));
                }
                Change::Namespace(namespace) => {
                    self.sessions.watchers.note_rights(now, namespace.tenant());
                    self.place_namespace(now, &namespace);
                    self.handle_namespace_changed(now, &namespace, gone);
                    if clusters != self.clusters_at(&event.key) {
                        self.send_schemas_of(now, &namespace);
                    }
                    if before.is_some() && before != self.bundles_at(&event.key) {
                        divided.insert(namespace.clone());
                    }
                    namespaces.insert(namespace);
                }
                Change::TopicPolicies(topic) => {
                    self.refresh_topics(now, Scope::Topic(topic.partitioned()));
                }
                Change::Damaged { key, reason } => self.report_damaged(&key, &reason),
                Change::Partitioned(topic) => {
                    self.topics.coming.end(&topic);
                    self.sessions.watchers.note_partitioned(now, &topic);
                    self.sessions.layouts.note_partitioned(now.mono, &topic, self.core.directory.partitions(&topic));
                }
                Change::Topic(topic) => self.handle_topic_changed(now, &topic, gone),
                Change::Home(namespace) => self.handle_home_changed(now, &namespace),
                Change::DynamicConfig(_) | Change::ResourceGroup(_) => self.refresh_topics(now, Scope::Region),
                Change::RevokedTokens(_) | Change::Unrelated => (),
            }
        }
        for namespace in divided {
            self.with_bundles(now, |bundles, env| bundles.load_divided(&namespace, env));
        }
        self.with_bundles(now, |bundles, env| bundles.end_batch(&namespaces, env));
        self.suspect_users_of(now, &taken_back);
        self.tell_watchers(now);
    }

    /// Takes a record that has a keeper of its own; false for all others.
    fn handle_beside_directory(&mut self, now: Now, event: &MetaEvent) -> bool {
        match event.key.as_str() {
            key if key.starts_with(keys::SCHEMAS) => self.handle_schema_changed(now, event),
            key if key.starts_with(keys::ENCRYPTION) => self.handle_key_record(now, event),
            key if key.starts_with(keys::USAGE) => self.handle_usage_changed(now, event),
            key => {
                if key.starts_with(keys::TENANTS) || key.starts_with(keys::NODES) {
                    self.look_at_keys(now);
                }
                return false;
            }
        }
        true
    }

    fn handle_topic_changed(&mut self, now: Now, topic: &TopicName, gone: bool) {
        self.sessions.watchers.note_topic(now, topic);
        if gone {
            self.endings.note_progress(now.mono, topic.namespace());
            self.handle_topic_gone(now, topic);
            // If this node creates the topic again, its positions must follow those that other regions have from the old owner.
            if topic.is_persistent() && self.core.cluster.view().is_some() && self.core.is_replicated(topic) {
                self.topics.ledger_ids.discard_block();
            }
        } else {
            self.topics.coming.end(topic);
        }
    }

    fn report_damaged(&mut self, key: &str, reason: &str) {
        let counts =
            if key.starts_with(keys::REVOKED_TOKENS) { "all these tokens are refused" } else { "it counts as absent" };
        let text = format!("metadata record {key} cannot be read, {counts}: {reason}");
        self.out.effect(crate::io::BrokerEffect::Alarm { text });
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
        if let Some(tenant) = self.schemas.known.apply(&event.key, event.value.as_deref()) {
            self.core.usage.set_schema_bytes(&tenant, self.schemas.known.usage_of_tenant(&tenant).bytes);
            self.follow_stored_quota(now, &tenant);
        }
        policy_sync::schemas::send_registered(&event.key, &self.schemas.known, &self.core, &mut self.out);
        self.answer_schema_questions(now, Some(&event.key));
    }

    /// The namespace lives in other regions than before.
    fn send_schemas_of(&mut self, now: Now, namespace: &NamespaceName) {
        let scope = policy_sync::schemas::Scope::Namespace(namespace.clone());
        self.policy_sync.transfers.start(now.mono, scope, &self.schemas.known, &self.core, &mut self.out);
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
            self.endings.end(namespace);
            self.settings.forget(namespace);
            self.with_fleeting_topics(now, |name| name.namespace() == namespace, Fleeting::close);
            return self.close_namespace(now, namespace);
        }
        policy_sync::send_records_of(namespace, &self.core, &mut self.out);
        self.refresh_topics(now, Scope::Namespace(namespace.clone()));
    }
}
