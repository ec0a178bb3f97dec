//! The metadata watch: applies changes to the view and notifies the affected components.

use super::RouterUsers;
use crate::broker::Broker;
use crate::maintenance::inactive;
use crate::ownership::placement::place_namespace;
use crate::replication::policy_sync;
use crate::replication::policy_sync::schemas::TransferScope;
use crate::session::handles::revocation::{Permissions, RevocationScope};
use crate::usage::storage_quota;
use api::admin_command::TopicScope;
use api::io::BrokerEffect;
use api::usage::{Amount, Meter};
use base::{NamespaceName, Now, RegionName};
use context::BrokerContext;
use meta_api::MetaEvent;
use std::collections::BTreeSet;
use tenancy::keys::Key;
use tenancy::{Bundles, DirectoryChange, keys};

impl Broker {
    /// The metadata prefixes that a broker must receive: first a snapshot, then every change.
    pub fn watched_prefixes() -> Vec<&'static str> {
        let mut prefixes = keys::DIRECTORY_PREFIXES.to_vec();
        prefixes.push(keys::SCHEMAS);
        prefixes.push(keys::ENCRYPTION);
        prefixes.push(keys::PLACEMENT);
        prefixes.push(keys::USAGE);
        prefixes.push(keys::EMPTIED);
        prefixes.push(keys::DELETED_TABLE_FILES);
        prefixes.push(offload::keys::DIRECTORIES);
        prefixes.extend(membership::VIEW_PREFIXES);
        prefixes
    }

    /// Handles the events as one [`BrokerInput::MetaEvents`](api::io::BrokerInput::MetaEvents), taking one at a time.
    pub fn apply_metadata(&mut self, now: Now, events: &mut dyn Iterator<Item = MetaEvent>) {
        self.out.wall_ms = now.wall_ms;
        self.begin_step(now);
        self.handle_meta_events(now, events);
        self.finish_step(now);
    }

    pub(super) fn handle_meta_events(&mut self, now: Now, events: impl IntoIterator<Item = MetaEvent>) {
        let mut namespaces = BTreeSet::new();
        let mut split = BTreeSet::new();
        let mut revoked = RevocationScope::default();
        self.bundles.begin_batch();
        self.topics.sweep.ensure_started(now.mono);
        for event in events {
            let before = bundles_at(&event.key, &self.core);
            self.core.record_revision(event.revision);
            let is_first_shard = self.core.options.node.shard_index() == 0;
            self.core.metadata_memory.apply(&event, is_first_shard, &self.core.directory, &self.core.accounts);
            if self.handle_non_directory_record(now, &event) {
                continue;
            }
            if let Some(namespace) = keys::read_emptied_key(&event.key) {
                self.handle_emptied_change(now, namespace, event.value.is_some());
                continue;
            }
            let key = event.key.as_str();
            let revision = event.revision;
            let value = event.value.as_deref();
            if self.router(now).with_bundles(|bundles, env| bundles.handle_record(key, revision, value, env)) {
                self.bundles.confirmations.handle_change(&event, &self.core);
                self.maintenance.loader.handle_owners_changed(now.mono);
                self.clients.services.hosts.check_soon(now.mono);
                self.topics.sweep.handle_owners_changed(now.mono);
                continue;
            }
            let clusters = clusters_at(&event.key, &self.core);
            let gone = event.value.is_none();
            let permissions = Permissions::at(&event.key, &self.core, &self.sessions);
            let generation = self.core.directory.generation();
            let change = self.core.directory.apply(&event.key, event.value.as_deref());
            revoked.record(&event.key, &permissions, &self.core, &self.sessions);
            // A start applies millions of topic records, whose keys need not be parsed again.
            let is_topic = matches!(change, DirectoryChange::Topic(_));
            if !is_topic {
                self.core.record_version(&event.key, (!gone).then_some(event.revision));
            }
            if let DirectoryChange::Cluster(region) = &change {
                self.cluster_records.handle_change(now.mono, region, (!gone).then_some(event.revision));
            }
            if !is_topic {
                self.policy_sync.handle_change(&event.key, &self.core, &mut self.out);
            }
            if let Some(clusters) = &clusters
                && let Some(key) = Key::parse(&event.key)
            {
                policy_sync::notify_removed_regions(&key, clusters, &self.core, &mut self.out);
            }
            // Applying a primary record visits every topic, and a lost standby changes those of all namespaces.
            if let DirectoryChange::Primary(namespace) | DirectoryChange::Namespace(namespace) = &change
                && self.failover.handle_change(now.mono, namespace, &mut self.core)
                && matches!(change, DirectoryChange::Primary(_))
            {
                continue;
            }
            self.limits.handle_change(&change, gone, &self.core.directory);
            self.handle_directory_change(now, &change, gone);
            self.clients.services.hosts.handle_change(now.mono, &change, gone);
            // A topic's properties select its default policies. The partitions of a deleted topic keep theirs until they close.
            if let DirectoryChange::Topic(topic) | DirectoryChange::Partitioned(topic) = &change
                && generation != self.core.directory.generation()
                && !gone
            {
                self.handle_policy_change(now, TopicScope::Topic(topic.partitioned()));
            }
            if let DirectoryChange::Primary(namespace) = &change {
                self.apply_protection(now, namespace, generation != self.core.directory.generation());
            }
            if let DirectoryChange::Namespace(namespace) = change {
                self.router(now).remove_deleted_ids(&namespace);
                if clusters != clusters_at(&event.key, &self.core) {
                    self.policy_sync.handle_regions_change(now.mono, &namespace, &self.core, &mut self.out);
                    self.inventories.announce_soon(now.mono);
                }
                if before.is_some() && before != bundles_at(&event.key, &self.core) {
                    split.insert(namespace.clone());
                }
                namespaces.insert(namespace);
            }
        }
        // Only after the snapshot, because an owner loads topics at once.
        if self.core.cluster.view().is_some_and(|view| view.nodes().next().is_none()) && !self.core.options.shared {
            self.start_primaries(now);
            self.router(now).with_bundles(crate::ownership::Bundles::register_standalone);
        }
        for namespace in split {
            self.router(now).with_bundles(|bundles, env| bundles.load_after_split(&namespace, env));
        }
        self.router(now).with_bundles(|bundles, env| bundles.end_batch(&namespaces, env));
        self.with_clients(now, |clients, env| clients.handle_metadata_applied(&revoked, env));
        self.report_limit_usage();
        self.update_offload_conditions(now);
        self.check_leases(now);
    }

    /// Called when a primary record has changed. `is_toggled` says that protection has begun or ended with it.
    fn apply_protection(&mut self, now: Now, namespace: &base::NamespaceName, is_toggled: bool) {
        // The topics of a protected namespace have other settings in its primary region.
        let may_have_moved =
            self.core.directory.primary(namespace).is_some_and(|record| record.protected && record.to.is_none());
        if is_toggled || may_have_moved {
            self.handle_policy_change(now, TopicScope::Namespace(namespace.clone()));
        }
        if is_toggled {
            // A standby drops the schemas that arrive before it replicates with this region.
            let scope = TransferScope::Namespace(namespace.clone());
            self.policy_sync.transfers.start(now.mono, scope, &self.core, &mut self.out);
            policy_sync::send_records_of(namespace, &self.core, &mut self.out);
        }
    }

    /// Notifies the components that a change of the directory concerns; `gone` is true for a deletion.
    fn handle_directory_change(&mut self, now: Now, change: &DirectoryChange, gone: bool) {
        let RouterUsers { router, sessions, clients, maintenance, deletions, .. } = &mut self.split(now);
        if let DirectoryChange::Topic(topic) | DirectoryChange::Generation(topic) = change {
            deletions.handle_change(now.mono, topic, router.core);
        }
        if gone && let DirectoryChange::Topic(topic) | DirectoryChange::Partitioned(topic) = change {
            clients.listings.watchers.record_deletion(now, topic, &router.core.directory);
        }
        match change {
            DirectoryChange::Cluster(_) => {
                router.core.refresh_regions();
                maintenance.handle_policy_change(TopicScope::Region, router);
                self.failover.handle_regions_change(now.mono, &mut self.core);
            }
            DirectoryChange::Tenant(tenant) => {
                crate::usage::handle_tenant_change(tenant, router);
                sessions.usage.remote.track(tenant, &router.core.directory);
                clients.listings.watchers.record_permission_change(now, tenant);
                storage_quota::apply(tenant, router);
                maintenance.handle_policy_change(TopicScope::Tenant(tenant.clone()), router);
                self.policy_sync.acl_tombstones.handle_change(now.mono, tenant, &self.core);
                self.policy_sync.paged.handle_tenant_change(now.mono, tenant, &self.core, &mut self.out);
            }
            DirectoryChange::Namespace(namespace) => {
                clients.listings.watchers.record_permission_change(now, namespace.tenant());
                if place_namespace(namespace, router.core) {
                    router.with_persistent_topics(
                        |name| name.namespace() == namespace,
                        |topic, env| topic.path.log.handle_bookies_changed(env),
                    );
                }
                if gone {
                    return router.remove_namespace(namespace);
                }
                policy_sync::send_records_of(namespace, router.core, router.out);
                maintenance.handle_policy_change(TopicScope::Namespace(namespace.clone()), router);
            }
            DirectoryChange::TopicPolicies(topic) => {
                maintenance.handle_policy_change(TopicScope::Topic(topic.partitioned()), router);
            }
            DirectoryChange::Damaged { key, reason } => router.out.effect(damage_alarm(key, reason)),
            DirectoryChange::Partitioned(topic) => {
                router.core.end_topic_creation(topic);
                clients.listings.watchers.record_partitioned(now, topic);
                clients.layouts.record_partitioned(now.mono, topic, router.core.directory.partitions(topic));
            }
            DirectoryChange::Topic(topic) => {
                if affects_namespace(topic) {
                    maintenance.handle_policy_change(TopicScope::Namespace(topic.namespace().clone()), router);
                }
                clients.listings.watchers.record_topic(now, topic);
                if !gone {
                    return router.core.end_topic_creation(topic);
                }
                router.deleting_namespaces.record_progress(now.mono, topic.namespace());
                router.topics.evicted.remove(topic);
                router.topics.comparisons.forget_topic(topic);
                inactive::handle_topic_gone(topic, router);
                // If this node creates the topic again, its positions must follow those that other regions have from the old owner.
                if topic.is_persistent() && router.core.cluster.view().is_some() && router.core.is_replicated(topic) {
                    router.topics.ledger_ids.discard_block();
                }
            }
            DirectoryChange::User(user) => clients.users.handle_change(now.mono, user, router.core, router.out),
            DirectoryChange::Acls(namespace) => {
                clients.listings.watchers.record_permission_change(now, namespace.tenant());
                self.policy_sync.acl_tombstones.handle_change(now.mono, namespace.tenant(), &self.core);
            }
            DirectoryChange::Primary(namespace) => self.handle_primary_change(now, namespace),
            DirectoryChange::DynamicConfig(_) | DirectoryChange::ResourceGroup(_) => {
                maintenance.handle_policy_change(TopicScope::Region, router);
            }
            DirectoryChange::RevokedTokens(_) | DirectoryChange::Generation(_) | DirectoryChange::Unrelated => (),
        }
    }

    /// Handles a record that is kept outside the directory; returns false for all others.
    fn handle_non_directory_record(&mut self, now: Now, event: &MetaEvent) -> bool {
        let RouterUsers { router, maintenance, clients, .. } = &mut self.split(now);
        let key = event.key.as_str();
        if key.starts_with(keys::SCHEMAS) {
            if let Some(tenant) = router.core.schemas.apply(key, event.value.as_deref()) {
                router.core.usage.set_schema_bytes(&tenant, router.core.schemas.usage_of_tenant(&tenant).bytes);
                storage_quota::apply(&tenant, router);
            }
            policy_sync::schemas::send_registered(key, router.core, router.out);
            policy_sync::schemas::apply_erasure(key, router.core, router.out);
            self.with_clients(now, |clients, env| clients.schema_queries.finish_schema_queries(Some(key), env));
        } else if key.starts_with(keys::ENCRYPTION) {
            if let Some(tenant) = maintenance.keys.handle_record(now, event, &mut router.core.keyring, router.out) {
                maintenance.handle_policy_change(TopicScope::Tenant(tenant), router);
            }
        } else if key.starts_with(keys::DELETED_TABLE_FILES) {
            router.core.deleted_tables.apply(event);
        } else if let Some(directory) = key.strip_prefix(offload::keys::DIRECTORIES) {
            context::offload_rules::apply_marker(router.core, directory, event.value.as_deref());
        } else if key.starts_with(keys::USAGE) {
            let before = traffic_at(key, router.core);
            if let Some(tenant) = router.core.usage.apply(event) {
                storage_quota::apply(&tenant, router);
            }
            if let Some((namespace, _)) = traffic_at(key, router.core).filter(|after| Some(after) != before.as_ref()) {
                clients.services.hosts.record_activity(now.mono, &namespace);
            }
        } else {
            if key.starts_with(keys::TENANTS) || key.starts_with(keys::NODES) {
                maintenance.keys.schedule(now, &router.core.keyring);
            }
            return false;
        }
        true
    }
}

fn damage_alarm(key: &str, reason: &str) -> BrokerEffect {
    let consequence =
        if key.starts_with(keys::REVOKED_TOKENS) { "all these tokens are refused" } else { "it counts as absent" };
    BrokerEffect::Alarm { text: format!("metadata record {key} cannot be read, {consequence}: {reason}") }
}

/// The namespace of a usage record, with the messages that it counts as published, received and consumed.
fn traffic_at(key: &str, core: &BrokerContext) -> Option<(NamespaceName, [Amount; 3])> {
    let (namespace, node) = keys::read_usage_key(key)?;
    let usage = core.usage.record(&namespace, node).map(|(_, usage)| usage).unwrap_or_default();
    Some((namespace, [Meter::In, Meter::ReplicatedIn, Meter::Out].map(|meter| usage[meter])))
}

/// The namespace whose record has this key.
fn namespace_at(key: &str) -> Option<NamespaceName> {
    match key.starts_with(keys::NAMESPACES).then(|| Key::parse(key))? {
        Some(Key::Namespace(namespace)) => Some(namespace),
        _ => None,
    }
}

fn bundles_at(key: &str, core: &BrokerContext) -> Option<Bundles> {
    Some(core.directory.namespace(&namespace_at(key)?)?.bundles.clone())
}

fn clusters_at(key: &str, core: &BrokerContext) -> Option<BTreeSet<RegionName>> {
    Some(core.directory.namespace(&namespace_at(key)?)?.replication_clusters.clone())
}

/// Whether the settings of other topics in its namespace depend on this topic's existence.
fn affects_namespace(topic: &base::TopicName) -> bool {
    tenancy::FunctionTopic::of(topic) == Some(tenancy::FunctionTopic::Catalog) || topic.is_group_coordinator()
}
