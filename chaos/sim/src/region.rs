//! One simulated region: its metadata, and what a starting node reads from it.

use crate::bugs::Bug;
use crate::history::{BundleOwner, NodeIncarnation};
use crate::options::{MEMORY_QUOTA_BYTES, NAMESPACE, OTHER_TENANT, Options, REGIONS_MAX, TenantLimit, Variant};
use crate::queue::{SECOND, Time};
use crate::tcp::{KAFKA_SHARD_PORTS, Protocol};
use base::{LedgerId, NamespaceName, NodeId, RegionId, RegionName, TenantName, TopicName};
use bookie::LedgerListing;
use broker::Broker;
use bytes::Bytes;
use ledger::LedgerMetadata;
use membership::{AliveRecord, NodeRecord, OwnerRecord, ShardAddresses};
use meta_api::{MetaEvent, MetaRequest, MetaResponse, MetaState, Write};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use tenancy::keys::Key;
use tenancy::{AutoFailover, FailoverSettings, GeoDurability, StorageClass};
use tenancy::{
    Bundles, ClusterData, Persistence, Policies, PolicyRecord, PrimaryRecord, PublishRate, Retention, TenantInfo, keys,
};

const SCHEME: &str = "pulsar://";
/// Unlimited retention.
const KEEP_ALL: Retention = Retention::new(-1, -1);
/// Metadata states kept for the bug that loses them.
const META_HISTORY: usize = 5;
/// How far into the past stale reads go.
const PAST: Time = 20 * SECOND;

/// A region's metadata: what its majority agreed on, durable at once.
pub(crate) struct Region {
    pub(crate) name: RegionName,
    pub(crate) number: RegionId,
    meta: MetaState,
    /// Taken together with a disk snapshot.
    snapshot_state: Option<MetaState>,
    /// Earlier states, for [`Bug::MetadataNotDurable`].
    meta_before: VecDeque<MetaState>,
    /// For [`Bug::StaleReads`]: when it was changed, and what it was before.
    past: VecDeque<(Time, MetaState)>,
    /// Every change that nodes watch, in order.
    changes: Vec<MetaEvent>,
}

/// The version and settings with which a node starts.
pub(crate) struct NodeSetup {
    /// Empty with one shard.
    pub(crate) shards: Vec<ShardAddresses>,
    pub(crate) gateways: Option<u8>,
    pub(crate) newest_format: u32,
}

/// What a region is called.
pub(crate) fn name_of(index: usize) -> &'static str {
    const NAMES: [&str; REGIONS_MAX] = ["east", "west", "north", "south", "middle"];
    NAMES[index]
}

fn parse_region(index: usize) -> RegionName {
    RegionName::parse(name_of(index)).unwrap_or_else(|error| panic!("Region: its name is valid: {error}"))
}

/// The index whose name and number a region gets that replaces another one.
pub(crate) fn spare_index(options: &Options) -> usize {
    options.sites()
}

/// Where clients reach a node or shard.
pub(crate) fn url_of(region: &RegionName, node: NodeId) -> String {
    format!("{SCHEME}{region}-{}:{}", node.node().0, 6650 + node.shard_index())
}

/// Where Kafka clients reach a node, or one of its several shards. Only composed runs advertise it: regions exchange these
/// addresses, which would change the traces of pinned seeds.
pub(crate) fn kafka_address(region: &RegionName, node: NodeId, shard: Option<usize>) -> String {
    let port = shard.map_or(Protocol::Kafka as usize, |shard| usize::from(KAFKA_SHARD_PORTS) + shard);
    format!("{region}-{}:{port}", node.0)
}

fn tenant_info(allowed_clusters: BTreeSet<RegionName>, role_rate: Option<i32>, options: &Options) -> TenantInfo {
    let role_quotas = role_rate.map(|rate| serde_json::json!({ "*": { "publishMessages": rate } }));
    TenantInfo {
        allowed_clusters,
        max_memory_bytes: options.limits_memory().then_some(MEMORY_QUOTA_BYTES as u64),
        role_quotas: role_quotas.map(|quotas| serde_json::from_value(quotas).expect("valid quotas")),
        ..TenantInfo::default()
    }
}

impl Region {
    /// A region with metadata for a namespace that lives in all.
    pub(crate) fn new(index: usize, options: &Options, bug: Option<Bug>) -> Self {
        let mut region = Self::empty(index);
        for site in 0..options.sites() {
            region.register(&Self::empty(site), site, options);
        }
        if !options.is_witness(index) {
            region.create_records(options, bug);
            region.create_nodes(index, options);
        }
        region
    }

    /// A region at its first start, in the place of region `index`. It knows only itself.
    pub(crate) fn replacement(index: usize, options: &Options) -> Self {
        let mut region = Self::empty(spare_index(options));
        region.register(&Self::empty(spare_index(options)), index, options);
        region.create_system_namespace();
        region.create_nodes(index, options);
        region
    }

    /// Without metadata, and with the name and number of this index.
    fn empty(index: usize) -> Self {
        Self {
            name: parse_region(index),
            number: RegionId(u8::try_from(index + 1).unwrap_or(1)),
            meta: MetaState::new(),
            snapshot_state: None,
            meta_before: VecDeque::new(),
            past: VecDeque::new(),
            changes: Vec::new(),
        }
    }

    fn create_nodes(&mut self, index: usize, options: &Options) {
        if options.nodes > 1 {
            for node in (1..=options.nodes_in(index)).map(NodeId) {
                self.create_node(node, node.0, options);
            }
        }
        if options.is(Variant::Operations) {
            self.put(keys::NODE_COUNTER.to_owned(), &options.nodes_in(index));
        }
    }

    /// Registers a node on an empty disk of this machine, as `server::cluster` does, and returns its id.
    pub(crate) fn join(&mut self, machine: u64, options: &Options) -> NodeId {
        let reserve = MetaRequest::Reserve { key: keys::NODE_COUNTER.to_owned(), by: 1 };
        let MetaResponse::Reserved { first } = self.apply(&reserve) else {
            unreachable!("sim: the counter of nodes is a counter");
        };
        let node = NodeId(first + 1);
        self.create_node(node, machine, options);
        node
    }

    fn create_node(&mut self, node: NodeId, machine: u64, options: &Options) {
        let record = NodeRecord {
            cookie: node.0,
            // Only replacements need it, and it would change the traces of other pinned seeds.
            peer_address: if options.is(Variant::Operations) {
                format!("machine-{machine}:6655")
            } else {
                String::new()
            },
            zone: options.zone_of(machine),
            role: options.role_of(node),
            data_format: options.data_format(),
            newest_format: Some(entry::DATA_FORMAT_NEWEST),
            pulsar_url: url_of(&self.name, node),
            http_url: format!("http://{}-{}:8080", self.name, node.0),
            kafka_address: options.composition.map(|_| kafka_address(&self.name, node, None)),
            ..NodeRecord::default()
        };
        self.put(keys::node_key(node), &record);
    }

    /// All registered nodes.
    pub(crate) fn nodes(&self) -> BTreeMap<NodeId, NodeRecord> {
        let nodes = self.meta.iter_prefix(keys::NODES).filter_map(|(key, found)| match Key::parse(key)? {
            Key::Node(node) => Some((node, NodeRecord::decode(&found.value)?)),
            _ => None,
        });
        nodes.collect()
    }

    /// Stores the cluster record of the region or witness `other`, which is in the place `index`.
    pub(crate) fn register(&mut self, other: &Self, index: usize, options: &Options) {
        let urls: Vec<String> = (1..=options.nodes_in(index)).map(|node| url_of(&other.name, NodeId(node))).collect();
        let hosts: Vec<&str> = urls.iter().filter_map(|url| url.strip_prefix(SCHEME)).collect();
        let has_url = options.geo.primary.has_primary() && !options.is_witness(index);
        let data = ClusterData {
            number: Some(other.number),
            broker_service_url: has_url.then(|| format!("{SCHEME}{}", hosts.join(","))),
            witness: options.is_witness(index) && other.name != self.name,
            ..ClusterData::default()
        };
        self.put(keys::cluster_key(&other.name), &data);
    }

    pub(crate) fn knows(&self, other: &Self) -> bool {
        self.has_key(&keys::cluster_key(&other.name))
    }

    fn create_records(&mut self, options: &Options, bug: Option<Bug>) {
        let all: BTreeSet<RegionName> = (0..options.regions).map(parse_region).collect();
        let (Ok(tenant), Ok(namespace)) =
            (TenantName::parse(NAMESPACE.0), NamespaceName::new(NAMESPACE.0, NAMESPACE.1))
        else {
            panic!("Region: the names of the run are valid");
        };
        let mut rate =
            options.quota.filter(|_| bug != Some(Bug::QuotaIgnored)).and_then(|rate| i32::try_from(rate).ok());
        let role_rate = rate.take_if(|_| options.tenant_limit == Some(TenantLimit::RoleRate));
        let info = tenant_info(all.clone(), role_rate, options);
        self.put(keys::tenant_key(&tenant), &info);
        let copies = options.cluster.takeovers.map(|takeovers| takeovers.quorums);
        let policies = Policies {
            persistence: copies.map(|(ensemble, write_quorum, ack_quorum)| Persistence {
                bookkeeper_ensemble: ensemble,
                bookkeeper_write_quorum: write_quorum,
                bookkeeper_ack_quorum: ack_quorum,
                ..Persistence::default()
            }),
            replication_clusters: all,
            geo_durability: options
                .geo
                .primary
                .auto_failover
                .filter(|auto| auto.is_sync)
                .map(|_| GeoDurability::Sync { regions: 1 }),
            bundles: if options.scale.is_some() { Bundles::even(16) } else { Bundles::default() },
            retention: options.keeps_all().then_some(KEEP_ALL),
            storage_class: options.object_class().filter(|class| !class.starts_on_disks).map(|_| StorageClass::Object),
            write_caching: options.caching.map(|_| true),
            deduplication_enabled: Some(bug != Some(Bug::DeduplicationOff)),
            namespace_publish_rate: rate
                .map(|rate| PublishRate { publish_throttling_rate_in_msg: rate, ..PublishRate::default() }),
            ..Policies::default()
        };
        let record = PolicyRecord { policies, version: 1, writer: Some(parse_region(0)), ..PolicyRecord::default() };
        self.put(keys::namespace_key(&namespace), &record);
        if let (Some(bytes), Ok(other)) = (options.shared_window, NamespaceName::new(OTHER_TENANT, NAMESPACE.1)) {
            self.put(keys::tenant_key(other.tenant()), &TenantInfo { share_weight: Some(3), ..info });
            self.put(keys::namespace_key(&other), &record);
            self.put(keys::dynamic_config_key("tenantSharedWindowInBytes"), &bytes);
        }
        if options.has_apps() {
            self.create_system_namespace();
        }
        self.create_primary_record(&namespace, options);
    }

    /// The namespace of the transaction coordinators, which a server creates at its first start.
    fn create_system_namespace(&mut self) {
        let system = NamespaceName::new("pulsar", "system").expect("a valid name");
        let own = BTreeSet::from([self.name.clone()]);
        let info = TenantInfo { allowed_clusters: own.clone(), ..TenantInfo::default() };
        self.put(keys::tenant_key(system.tenant()), &info);
        let policies = Policies { replication_clusters: own, ..Policies::default() };
        let record = PolicyRecord { policies, version: 1, writer: Some(self.name.clone()), ..PolicyRecord::default() };
        self.put(keys::namespace_key(&system), &record);
    }

    fn create_primary_record(&mut self, namespace: &NamespaceName, options: &Options) {
        if options.geo.primary.has_primary() {
            let first = usize::try_from(options.seed).unwrap_or(0) % options.regions;
            let home = Some(parse_region(first));
            let writer = Some(parse_region(first));
            let is_unprotected_later =
                options.geo.primary.protection_change == Some(crate::options::ProtectionChange::Unprotect);
            self.put(
                keys::primary_key(namespace),
                &PrimaryRecord {
                    term: 1,
                    home,
                    writer,
                    protected: options.geo.primary.protected || is_unprotected_later,
                    auto_failover: auto_failover(options).map(Box::new),
                    copies: (options.geo.primary.has_copies || is_unprotected_later)
                        .then(|| tenancy::LogCopies::new(1)),
                    ..PrimaryRecord::default()
                },
            );
        }
    }

    fn put<T: serde::Serialize>(&mut self, key: String, value: &T) {
        let value = serde_json::to_vec(value).unwrap_or_else(|error| panic!("Region: records are JSON: {error}"));
        let writes = vec![Write::Put { key, value: Bytes::from(value) }];
        self.apply(&MetaRequest::Txn { compare: Vec::new(), writes });
    }

    /// Applies a request; the changes go into the log of changes.
    pub(crate) fn apply(&mut self, request: &MetaRequest) -> MetaResponse {
        let (response, events) = self.meta.apply(request);
        let prefixes = Broker::watched_prefixes();
        let seen = |event: &MetaEvent| prefixes.iter().any(|prefix| event.key.starts_with(prefix));
        self.changes.extend(events.into_iter().filter(seen));
        response
    }

    /// All ledgers, as the metadata has them.
    pub(crate) fn ledgers(&self) -> impl Iterator<Item = (LedgerId, LedgerMetadata)> {
        self.meta.iter_prefix(keys::LEDGERS).filter_map(|(key, found)| match Key::parse(key) {
            Some(Key::Ledger(ledger)) => Some((ledger, serde_json::from_slice(&found.value).ok()?)),
            _ => None,
        })
    }

    pub(crate) fn ledger(&self, ledger: LedgerId) -> Option<LedgerMetadata> {
        serde_json::from_slice(&self.meta.get(&ledger.key())?.value).ok()
    }

    /// The ledgers whose id is in no record or page of a managed ledger.
    pub(crate) fn unlisted_ledgers(&self) -> Vec<LedgerId> {
        let records = self.meta.iter_prefix(keys::MANAGED_LEDGERS).chain(self.meta.iter_prefix(managed::PAGES_PREFIX));
        let text: String = records.map(|(_, found)| String::from_utf8_lossy(&found.value)).collect();
        self.ledgers().map(|(ledger, _)| ledger).filter(|ledger| !text.contains(&ledger.0.to_string())).collect()
    }

    /// The usage recorded by all nodes.
    pub(crate) fn usage(&self) -> api::usage::Usage {
        let mut sum = api::usage::Usage::default();
        for (_, found) in self.meta.iter_prefix(keys::USAGE) {
            sum += api::usage::Usage::decode(&found.value).unwrap_or_default();
        }
        sum
    }

    /// Each topic, and up to where it is trimmed.
    pub(crate) fn trimmed(&self) -> impl Iterator<Item = (String, base::Position)> {
        self.meta.iter_prefix(keys::MANAGED_LEDGERS).filter_map(|(key, found)| {
            let Some(Key::ManagedLedger(topic)) = Key::parse(key) else { return None };
            Some((topic.to_string(), managed::ManagedRecord::read(&found.value)?.trimmed))
        })
    }

    /// The size of the tails that its logs have set aside.
    pub(crate) fn held_bytes(&self) -> u64 {
        let stored = self.meta.iter_prefix(keys::MANAGED_LEDGERS);
        let records = stored.filter_map(|(_, found)| managed::ManagedRecord::read(&found.value));
        records.filter_map(|record| Some(record.attached(managed::SetName::Tail)?.bytes())).sum()
    }

    /// Whether a ledger of `topic` is gone, and is not after the last one that was freed in the middle of the log.
    pub(crate) fn is_freed(&self, topic: &str, ledger: LedgerId) -> bool {
        let stored = TopicName::parse(topic).ok().and_then(|topic| self.meta.get(&keys::managed_ledger_key(&topic)));
        let record = stored.and_then(|found| managed::ManagedRecord::read(&found.value));
        record.is_some_and(|record| ledger <= record.freed.ledger)
            && [ledger.key(), offload::keys::location(ledger)].iter().all(|key| self.meta.get(key).is_none())
    }

    /// The owner recorded under a key of [`keys::OWNERS`].
    pub(crate) fn bundle_owner(&self, key: &str) -> Option<BundleOwner> {
        let record = self.meta.get(key).and_then(|found| OwnerRecord::decode(&found.value));
        let record = record.filter(|record| !record.is_released())?;
        let holder = NodeIncarnation { node: record.node, incarnation: record.incarnation };
        Some(BundleOwner { holder, epoch: record.epoch })
    }

    /// The incarnation of a node that counts as alive.
    pub(crate) fn alive(&self, node: NodeId) -> Option<u64> {
        let found = self.meta.get(&keys::alive_key(node.node()))?;
        AliveRecord::decode(&found.value).map(|record| record.incarnation)
    }

    /// The recorded owner of a topic's bundle.
    pub(crate) fn owner_of(&self, topic: &TopicName) -> Option<NodeIncarnation> {
        let covering = |key: &str| match Key::parse(key) {
            Some(Key::Owner(namespace, range)) if namespace == *topic.namespace() => {
                range.contains(tenancy::topic_hash(topic)).then_some(range)
            }
            _ => None,
        };
        let mut records: Vec<_> =
            self.meta.iter_prefix(keys::OWNERS).filter_map(|(key, _)| Some((covering(key)?, key))).collect();
        // Records of former bundles remain if a standalone node with one shard splits them, or if a namespace is recreated
        // during its deletion.
        if records.len() > 1 {
            let found = self.meta.get(&keys::namespace_key(topic.namespace()))?;
            let current = serde_json::from_slice::<PolicyRecord>(&found.value).ok()?.policies.bundles.range_of(topic);
            records.sort_by_key(|(range, _)| (*range != current, range.upper - range.lower));
        }
        let (_, key) = records.first()?;
        self.bundle_owner(key).map(|owned| owned.holder)
    }

    /// Whether the namespace is replicated to so many regions here.
    pub(crate) fn replicates_to(&self, regions: usize) -> bool {
        let namespace = NamespaceName::new(NAMESPACE.0, NAMESPACE.1).ok();
        let found = namespace.and_then(|namespace| self.meta.get(&keys::namespace_key(&namespace)));
        let record = found.and_then(|found| serde_json::from_slice::<PolicyRecord>(&found.value).ok());
        record.is_some_and(|record| record.policies.replication_clusters.len() == regions)
    }

    pub(crate) fn metadata(&self) -> &MetaState {
        &self.meta
    }

    pub(crate) fn has_key(&self, key: &str) -> bool {
        self.meta.get(key).is_some()
    }

    /// This region's record of the namespace's primary.
    pub(crate) fn primary_record(&self) -> PrimaryRecord {
        let namespace = NamespaceName::new(NAMESPACE.0, NAMESPACE.1).ok();
        let found = namespace.and_then(|namespace| self.meta.get(&keys::primary_key(&namespace)));
        found.and_then(|found| serde_json::from_slice(&found.value).ok()).unwrap_or_default()
    }

    /// How many changes there were.
    pub(crate) fn changes(&self) -> usize {
        self.changes.len()
    }

    /// Some of the changes, oldest first.
    pub(crate) fn changes_between(&self, from: usize, to: usize) -> Vec<MetaEvent> {
        self.changes[from..to].to_vec()
    }

    /// [`Bug::StaleReads`]: what was known at that time.
    fn as_of(&mut self, at: Time) -> &mut MetaState {
        let place = self.past.iter().position(|(changed, _)| *changed > at);
        match place.and_then(|place| self.past.get_mut(place)) {
            Some((_, before)) => before,
            None => &mut self.meta,
        }
    }

    /// [`Bug::StaleReads`]: answers with what was known at that time.
    pub(crate) fn read_as_of(&mut self, at: Time, request: &MetaRequest) -> MetaResponse {
        self.as_of(at).apply(request).0
    }

    /// Takes the next incarnation of a node, as `server::cluster` does; `on_disk` is the one that last used its disk. `None`: the
    /// region has seen a later one, so the disk is stale.
    pub(crate) fn take_incarnation(
        &mut self,
        node: NodeId,
        on_disk: u64,
        setup: &NodeSetup,
        bug: Option<Bug>,
    ) -> Option<u64> {
        let key = keys::node_key(node);
        let record = self.meta.get(&key).and_then(|found| NodeRecord::decode(&found.value))?;
        if record.incarnation != on_disk {
            return None;
        }
        if bug == Some(Bug::IncarnationReused) && record.incarnation > 0 {
            return Some(record.incarnation);
        }
        let is_stale = bug == Some(Bug::ShardListStale) && record.shards.len() > setup.shards.len();
        let mut record = NodeRecord {
            incarnation: record.incarnation + 1,
            partitioned: false,
            shards: if is_stale { record.shards } else { setup.shards.clone() },
            gateways: setup.gateways,
            newest_format: Some(setup.newest_format),
            ..record
        };
        record.cancel_stop();
        let writes = vec![Write::Put { key, value: record.encode() }];
        self.apply(&MetaRequest::Txn { compare: Vec::new(), writes });
        Some(record.incarnation)
    }

    /// Every ledger of the metadata, below an id that was reserved before; `stale`: as it was known at that time.
    pub(crate) fn list_ledgers(&mut self, stale: Option<Time>) -> LedgerListing {
        let reserve = MetaRequest::Reserve { key: keys::LEDGER_COUNTER.to_owned(), by: 1 };
        let MetaResponse::Reserved { first } = self.apply(&reserve) else {
            unreachable!("sim: the counter of ledgers is a counter");
        };
        let number = self.number;
        let meta = match stale {
            Some(at) => self.as_of(at),
            None => &mut self.meta,
        };
        let known = meta.iter_prefix(keys::LEDGERS).filter_map(|(key, _)| match Key::parse(key) {
            Some(Key::Ledger(ledger)) => Some(ledger),
            _ => None,
        });
        LedgerListing { known: known.collect(), below: LedgerId::compose(number, first) }
    }

    /// All that nodes watch, as it is now.
    pub(crate) fn snapshot(&self) -> Vec<MetaEvent> {
        let mut events = Vec::new();
        for prefix in Broker::watched_prefixes() {
            events.extend(self.meta.iter_prefix(prefix).map(|(key, versioned)| MetaEvent {
                revision: versioned.version,
                key: key.to_owned(),
                value: Some(versioned.value.clone()),
            }));
        }
        events
    }

    /// Saves the state before a write, for [`Bug::StaleReads`].
    pub(crate) fn keep_past(&mut self, now: Time) {
        self.past.push_back((now, self.meta.clone()));
        while self.past.front().is_some_and(|(at, _)| at + PAST < now) {
            self.past.pop_front();
        }
    }

    /// Saves the state before a write, for [`Bug::MetadataNotDurable`].
    pub(crate) fn save_for_rollback(&mut self) {
        self.meta_before.push_back(self.meta.clone());
        if self.meta_before.len() > META_HISTORY {
            self.meta_before.pop_front();
        }
    }

    pub(crate) fn snapshot_metadata(&mut self) {
        self.snapshot_state = Some(self.meta.clone());
    }

    /// Restores the snapshot, while no node runs.
    pub(crate) fn restore_metadata(&mut self) {
        if let Some(copy) = self.snapshot_state.take() {
            self.meta = copy;
        }
    }

    /// While no node runs: leaves what a region has after a start on empty disks, once its peers are registered again.
    pub(crate) fn wipe(&mut self, index: usize, namespace: &NamespaceName, options: &Options) {
        let kept = [keys::CLUSTERS, keys::TENANTS].into_iter().flat_map(|prefix| self.meta.iter_prefix(prefix));
        let writes = kept.map(|(key, found)| Write::Put { key: key.to_owned(), value: found.value.clone() });
        let writes = writes.chain([context::emptied::mark(namespace)]).collect();
        self.meta = MetaState::new();
        self.apply(&MetaRequest::Txn { compare: Vec::new(), writes });
        self.create_nodes(index, options);
        if options.has_apps() {
            self.create_system_namespace();
        }
    }

    /// A voter that has lost its ballot does not vote before it hears from a primary again.
    pub(crate) fn has_ballot(&self) -> bool {
        self.meta.iter_prefix(keys::BALLOTS).next().is_some()
    }

    /// Whether it has noticed that it runs on empty or old disks, and is no exact copy again yet.
    pub(crate) fn is_emptied(&self) -> bool {
        self.meta.iter_prefix(keys::EMPTIED).next().is_some()
    }

    /// Applies the seeded metadata bugs that trigger on a crash.
    pub(crate) fn crash(&mut self, bug: Option<Bug>) {
        if bug == Some(Bug::MetadataNotDurable)
            && let Some(before) = self.meta_before.pop_front()
        {
            self.meta = before;
        }
        if bug == Some(Bug::ForgottenCursor) {
            self.forget_cursors();
        }
        self.meta_before.clear();
    }

    /// [`Bug::ForgottenCursor`]: drops the cursor ledger of every topic.
    fn forget_cursors(&mut self) {
        let records: Vec<(String, serde_json::Value)> = self
            .meta
            .iter_prefix("/ml/")
            .filter_map(|(key, versioned)| Some((key.to_owned(), serde_json::from_slice(&versioned.value).ok()?)))
            .collect();
        for (key, mut record) in records {
            record["cursor_ledger"] = serde_json::Value::Null;
            self.put(key, &record);
        }
    }
}

fn auto_failover(options: &Options) -> Option<AutoFailover> {
    let auto = options.geo.primary.auto_failover?;
    let voters = (0..options.sites()).map(parse_region).collect();
    let max_loss_s = if auto.is_sync && options.geo.primary.has_copies { Some(0) } else { auto.max_loss_s };
    AutoFailover::start(None, FailoverSettings { timeout_ms: auto.timeout_ms, max_loss_s, voters }, 0).ok()
}
