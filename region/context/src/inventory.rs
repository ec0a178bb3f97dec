//! This region's inventory of a namespace, and the inventories that other regions have announced (ADR 0042).
//!
//! An inventory is computed from the metadata view and this node's settings, in a time that does not depend on the number of topics.
//!
//! **Out of scope**  Comparing two (`parity::Readiness`), exchanging them (`broker::replication::inventories`).

use crate::{BrokerContext, offload_rules};
use base::{Mono, NamespaceName, Now, RegionName};
use parity::{Capability, Inventory, NamespaceInventory, Obstacle, RegionInventory, Severity, StateKind};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;
use tenancy::service::Kind;
use tenancy::{Policies, TenantInfo, digest_of, keys};

/// How often regions announce their inventories.
pub const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(10);
/// A worker polls every second.
const WORKER_SILENCE_MAX: Duration = Duration::from_secs(5);
/// What the nodes of an older version cannot store.
const GENERATIONS: &str = "the deletions of a protected namespace";
const ACLS: &str = "ACLs";
const USER_SECRETS: &str = "the secrets of users";

/// The last inventory of each namespace from each other region, with the time of its arrival.
#[derive(Debug, Default)]
pub struct RemoteInventories {
    regions: BTreeMap<RegionName, (Mono, RegionInventory)>,
    namespaces: BTreeMap<(NamespaceName, RegionName), (Mono, NamespaceInventory)>,
    /// The namespaces whose data a region has lost, with the time of the first such announcement on its connection.
    emptied: BTreeMap<(NamespaceName, RegionName), Mono>,
}

impl RemoteInventories {
    pub fn insert(&mut self, now: Mono, region: RegionInventory, namespaces: Vec<NamespaceInventory>) {
        for namespace in namespaces {
            let key = (namespace.name.clone(), region.name.clone());
            if namespace.is_emptied {
                self.emptied.entry(key.clone()).or_insert(now);
            } else {
                self.emptied.remove(&key);
            }
            self.namespaces.insert(key, (now, namespace));
        }
        self.regions.insert(region.name.clone(), (now, region));
    }

    /// Drops those that are no longer announced. An unchanged one is repeated after `rounds` intervals.
    pub fn expire(&mut self, now: Mono, rounds: u32) {
        self.namespaces.retain(|_, (at, _)| now.since(*at) <= 3 * rounds * ANNOUNCE_INTERVAL);
        self.emptied.retain(|key, _| self.namespaces.contains_key(key));
    }

    /// The region may have lost its disks again since its last announcement.
    pub fn handle_region_up(&mut self, region: &RegionName) {
        self.emptied.retain(|(_, emptied), _| emptied != region);
    }

    pub(crate) fn namespaces(&self) -> impl Iterator<Item = &NamespaceInventory> {
        self.namespaces.values().map(|(_, namespace)| namespace)
    }

    /// The namespaces whose data another region has lost, each with that region.
    pub fn emptied(&self) -> impl Iterator<Item = &(NamespaceName, RegionName)> {
        self.emptied.keys()
    }

    pub fn emptied_since(&self, namespace: &NamespaceName, region: &RegionName) -> Option<Mono> {
        self.emptied.get(&(namespace.clone(), region.clone())).copied()
    }

    /// Its time is that region's clock now.
    pub fn get(&self, now: Mono, namespace: &NamespaceName, region: &RegionName) -> Option<Inventory> {
        let (at, mut of_region) = self.regions.get(region)?.clone();
        of_region.taken_at += u64::try_from(now.since(at).as_millis()).ok()?;
        let (_, namespace) = self.namespaces.get(&(namespace.clone(), region.clone()))?.clone();
        Some(Inventory { region: of_region, namespace })
    }
}

fn capabilities<T: ToString>(kind: StateKind, names: impl IntoIterator<Item = T>) -> impl Iterator<Item = Capability> {
    names.into_iter().map(move |name| Capability(kind, name.to_string()))
}

impl BrokerContext {
    pub fn region_inventory(&self, now: Now) -> RegionInventory {
        let view = self.cluster.view();
        let is_full = view.map_or_else(
            || self.is_log_full(),
            |view| view.live_nodes().all(|node| view.is_full(node) || !view.role(node).stores()),
        );
        let has_worker = self.worker_seen_at.get().is_some_and(|at| now.mono.since(at) < WORKER_SILENCE_MAX);
        let offers = capabilities(StateKind::Ports, &self.options.ports)
            .chain(capabilities(StateKind::Credentials, self.authenticator.accepted_credentials()))
            .chain(capabilities(StateKind::Users, self.require_users().is_ok().then_some(USER_SECRETS)))
            .chain(capabilities(StateKind::Acls, self.enforces_acls().then_some(ACLS)))
            .chain(capabilities(StateKind::Disk, (!is_full).then_some("space")))
            .chain(self.is_format_15_enabled().then(Capability::amqp_policies))
            .chain(capabilities(StateKind::Workers, has_worker.then_some("a worker")))
            .chain(self.is_format_16_enabled().then(Capability::mqtt_shards))
            .chain(self.knows_amqp_rules().then(Capability::amqp_rules))
            .chain(self.is_format_20_enabled().then(Capability::all_settings))
            .chain(self.is_format_21_enabled().then(Capability::exact_copies))
            .chain(self.knows_mqtt_pages().then(Capability::mqtt_pages))
            .chain(capabilities(StateKind::Version, self.is_format_11_enabled().then_some(GENERATIONS)));
        RegionInventory {
            name: self.options.region_name.clone(),
            taken_at: now.wall_ms,
            offers: offers.collect(),
            connected: self.regions_up.iter().cloned().collect(),
            digests: [(StateKind::Revocations, self.directory.revocations().digest(now.wall_ms))].into(),
        }
    }

    /// `None` if the namespace does not exist.
    pub fn namespace_inventory(&self, name: &NamespaceName) -> Option<NamespaceInventory> {
        let directory = &self.directory;
        let tenant = name.tenant();
        let policies = directory.effective_of_namespace(name)?;
        let settings = retention_settings(&policies);
        let offload = policies.storage.offload;
        let can_offload = offload_rules::rule(self, name, &offload).is_ok();
        let has_key = self.keyring.tenant(tenant).is_some() && self.keyring.key_error(tenant, None).is_none();
        let offers = capabilities(StateKind::ObjectStore, can_offload.then_some("an object store"))
            .chain(capabilities(StateKind::Keys, has_key.then_some("a key")))
            .chain(capabilities(StateKind::Policies, settings));
        let mut offers: BTreeSet<_> = offers.collect();
        let is_used =
            |one: &&Capability| one.0 != StateKind::ObjectStore || offload_rules::is_automatic(self, &offload);
        let needs = offers.iter().filter(is_used).cloned().chain(self.region_needs(name)).collect();
        offers.extend(self.writes_objects(name).then(Capability::object_class));
        let awaits_conversion = directory.primary(name).is_some_and(tenancy::PrimaryRecord::awaits_conversion);
        Some(NamespaceInventory {
            name: name.clone(),
            is_protected: directory.is_protected(name),
            is_suspended: directory.tenant(tenant).is_some_and(TenantInfo::is_suspended),
            is_emptied: self.emptied.contains(name),
            needs_conversion: awaits_conversion && self.is_format_21_enabled() && !self.converts_by_itself(name),
            has_copies: self.log_copies(name).is_some(),
            needs,
            offers,
            digests: StateKind::ALL.iter().filter_map(|kind| Some((*kind, self.digest(*kind, name)?))).collect(),
        })
    }

    /// Changes with what [`Self::namespace_inventory`] reads of the namespace and its tenant, and costs much less.
    pub fn inventory_stamp(&self, name: &NamespaceName) -> u64 {
        let directory = &self.directory;
        let tenant = name.tenant();
        let records = [keys::tenant_key(tenant), keys::namespace_key(name), keys::primary_key(name)];
        let is_emptied = self.emptied.contains(name);
        let has_key = self.keyring.tenant(tenant).map(|_| self.keyring.key_error(tenant, None).is_none());
        let services = [Kind::Mqtt, Kind::Amqp].map(|kind| directory.has_state_topic(kind, name));
        let uses =
            (services, directory.mqtt_shards(name), directory.uses_kafka(name), directory.has_worker_catalog(name));
        let kinds = [
            StateKind::Deletions,
            StateKind::Topics,
            StateKind::TopicPolicies,
            StateKind::Schemas,
            StateKind::Users,
            StateKind::Acls,
        ];
        let parts =
            (records.map(|key| self.version_of(&key)), has_key, uses, kinds.map(|kind| self.digest(kind, name)));
        BuildHasherDefault::<DefaultHasher>::new().hash_one((
            parts,
            is_emptied,
            offload_rules::check_object_class(self).is_ok(),
        ))
    }

    /// Whether the storage class `object` applies to the namespace or one of its topics.
    fn writes_objects(&self, name: &NamespaceName) -> bool {
        let directory = &self.directory;
        let object = Some(tenancy::StorageClass::Object);
        let mut topics = std::iter::successors(directory.next_topic_policies(name, None), |(topic, _)| {
            directory.next_topic_policies(name, Some(topic))
        });
        offload_rules::check_object_class(self).is_ok()
            && (directory.namespace(name).is_some_and(|policies| policies.storage_class == object)
                || topics.any(|(_, record)| record.effective().storage_class == object))
    }

    fn enforces_acls(&self) -> bool {
        self.knows_acls() && self.authorization != tenancy::Authorization::Off
    }

    /// What the namespace's clients use of [`Self::region_inventory`].
    fn region_needs(&self, name: &NamespaceName) -> impl Iterator<Item = Capability> {
        let directory = &self.directory;
        let is_used = |port: &&&str| match port.trim_end_matches("-tls") {
            "kafka" => directory.uses_kafka(name),
            "mqtt" => directory.has_state_topic(Kind::Mqtt, name),
            "amqp" => directory.has_state_topic(Kind::Amqp, name),
            "sql" => directory.has_worker_catalog(name),
            _ => true,
        };
        let has_users = self.user_logins.is_some() && directory.users().count(name.tenant()) > 0;
        let ports: Vec<_> = self.options.ports.iter().filter(is_used).collect();
        capabilities(StateKind::Ports, ports)
            .chain(capabilities(StateKind::Credentials, self.authenticator.accepted_credentials()))
            .chain(capabilities(StateKind::Users, has_users.then_some(USER_SECRETS)))
            .chain(capabilities(
                StateKind::Acls,
                (self.enforces_acls() && directory.acls().digest(name) != 0).then_some(ACLS),
            ))
            .chain(capabilities(StateKind::Disk, ["space"]))
            .chain(capabilities(StateKind::Workers, directory.has_worker_catalog(name).then_some("a worker")))
            .chain((directory.mqtt_shards(name) > 1).then(Capability::mqtt_shards))
            .chain(self.log_copies(name).map(|_| Capability::exact_copies()))
            .chain(capabilities(StateKind::Version, directory.is_protected(name).then_some(GENERATIONS)))
    }

    /// The digest of a namespace's metadata records of one kind; `None` for a kind that has no such records.
    fn digest(&self, kind: StateKind, name: &NamespaceName) -> Option<u64> {
        let directory = &self.directory;
        match kind {
            StateKind::Deletions => directory.is_protected(name).then(|| directory.generations().digest(name)),
            StateKind::Topics => Some(directory.topic_digests(name).partitioned),
            StateKind::TopicPolicies => Some(directory.topic_digests(name).policies),
            StateKind::Schemas => Some(self.schemas.usage_of_namespace(name).digest),
            StateKind::Policies => {
                Some(digest_of(&Policies { bundles: Default::default(), ..directory.namespace(name)?.clone() }))
            }
            StateKind::Quotas => Some(digest_of(&directory.tenant(name.tenant())?.quotas())),
            StateKind::Users => Some(directory.users().digest(name.tenant())),
            StateKind::Acls => Some(directory.acls().digest(name)),
            // The region's inventory has these.
            StateKind::Revocations => None,
            // Each topic compares these on its links.
            StateKind::Messages
            | StateKind::CompactedValues
            | StateKind::Subscriptions
            | StateKind::GroupOffsets
            | StateKind::Transactions => None,
            // These are capabilities.
            StateKind::Ports
            | StateKind::Credentials
            | StateKind::Keys
            | StateKind::Workers
            | StateKind::ObjectStore
            | StateKind::Disk
            | StateKind::Version
            | StateKind::Clock
            | StateKind::Failover
            | StateKind::Other => None,
        }
    }

    /// The other regions of a namespace that has a primary region and is replicated here.
    pub fn inventory_peers<'a>(&'a self, namespace: &NamespaceName) -> impl Iterator<Item = &'a RegionName> + use<'a> {
        let own = &self.options.region_name;
        let all = self.primary_record(namespace).and_then(|_| self.directory.namespace(namespace));
        let all = all.map(|policies| &policies.replication_clusters).filter(|all| all.contains(own));
        all.into_iter().flatten().filter(move |region| *region != own)
    }

    /// One of [`Self::inventory_peers`] whose last announcement lacks the capability.
    pub fn peer_without(&self, capability: &Capability, namespace: &NamespaceName) -> Option<RegionName> {
        let announced = self.inventory_peers(namespace).filter_map(|peer| self.inventories.regions.get(peer));
        announced
            .map(|(_, region)| region)
            .find(|region| !region.offers.contains(capability))
            .map(|region| region.name.clone())
    }

    /// Whether another region has announced the capability.
    fn is_offered_by(&self, region: &RegionName, capability: &Capability) -> bool {
        self.inventories.regions.get(region).is_some_and(|(_, theirs)| theirs.offers.contains(capability))
    }

    /// Whether this region and all these are known to have the capability of exact copies.
    pub fn all_know_copies<'a>(&self, mut regions: impl Iterator<Item = &'a RegionName>) -> bool {
        let capability = Capability::exact_copies();
        self.is_format_21_enabled()
            && regions.all(|region| *region == self.options.region_name || self.is_offered_by(region, &capability))
    }

    /// Whether all nodes read the pages in the state topic of MQTT.
    fn knows_mqtt_pages(&self) -> bool {
        self.options.mqtt_offline_memory_bytes.is_some() && self.is_known_by_all_nodes(22)
    }

    /// Whether the standby regions of a namespace are known to do so too.
    pub fn knows_mqtt_pages_of(&self, namespace: &NamespaceName) -> bool {
        self.knows_mqtt_pages()
            && self.inventory_peers(namespace).all(|region| self.is_offered_by(region, &Capability::mqtt_pages()))
    }

    /// Whether all nodes apply ACLs on queues and exchanges, and the default queue type of a virtual host.
    pub fn knows_amqp_rules(&self) -> bool {
        self.is_known_by_all_nodes(19)
    }

    /// Whether the standby regions of a namespace do so too.
    pub fn knows_amqp_rules_of(&self, namespace: &NamespaceName) -> bool {
        self.knows_amqp_rules() && self.peer_without(&Capability::amqp_rules(), namespace).is_none()
    }

    /// The obstacle to a move to a region that this one has no connection to.
    pub fn disconnection(&self, to: &RegionName) -> Option<Obstacle> {
        let what = format!("region {} is not connected to region {to}", self.options.region_name);
        let remedy = "see `meridian geo status` for the cause".to_owned();
        (!self.is_region_up(to))
            .then(|| Obstacle::new(StateKind::Messages, Severity::Outage, what, remedy).resolving_if(true))
    }

    /// The obstacles to a move from this region, by the inventory that `to` has last announced.
    pub(crate) fn announced_obstacles(&self, now: Mono, own: &Inventory, to: &RegionName) -> Vec<Obstacle> {
        match (self.disconnection(to), self.inventories.get(now, &own.namespace.name, to)) {
            (Some(disconnected), _) => vec![disconnected],
            (None, Some(theirs)) => own.obstacles(&theirs),
            (None, None) => {
                let what = format!("region {to} has not reported its state of the namespace");
                let remedy = format!("if that lasts for 30 s, upgrade region {to} and create the tenant there");
                vec![Obstacle::new(StateKind::Version, Severity::Outage, what, remedy).resolving_if(true)]
            }
        }
    }
}

/// The effective policies that decide which messages a namespace keeps. They include the server's defaults, which no record has.
fn retention_settings(policies: &tenancy::EffectivePolicies) -> [String; 7] {
    let storage = &policies.storage;
    [
        ("retention", json!(storage.retention)),
        ("message TTL", json!(storage.message_ttl_s)),
        ("subscription expiration time", json!(storage.subscription_expiration_minutes)),
        ("compaction threshold", json!(storage.compaction_threshold_bytes)),
        ("backlog quotas", json!([policies.backlog_by_bytes, policies.backlog_by_age])),
        ("deduplication", json!(policies.deduplication_enabled)),
        ("policy for inactive topics", json!(policies.inactive_topics)),
    ]
    .map(|(name, value)| format!("{name} {value}"))
}
