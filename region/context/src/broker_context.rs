//! The broker context: options, the metadata view and authorization rules. All components read it; only the broker writes it.

use crate::deleted_claims::DeletedClaims;
use crate::deleted_tables::DeletedTables;
use crate::keyring::Keyring;
use crate::options::BrokerOptions;
use crate::primary::UnconfirmedPrimaries;
use crate::routes::RegionRoute;
use crate::schema::SchemaRegistry;
use auth::Authenticator;
use base::{FixedSet, Mono, NamespaceName, NodeId, RegionId, RegionName, TopicName};
use entry::{EntryFormat, FormatSet};
use ledger::Zones;
use membership::{Ownership, View};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::keys::Key;
use tenancy::{
    Authorization, BrokerDefaults, Caller, CallerError, Directory, EffectivePolicies, Interface, Policies,
    PolicySources, ProxyRules, TopicPolicies,
};

/// Settings and the metadata view.
pub struct BrokerContext {
    pub options: BrokerOptions,
    pub directory: Directory,
    pub new_topics: crate::reservations::Reservations<base::TopicName>,
    /// By their keys.
    pub new_acls: crate::reservations::Reservations<String>,
    pub schemas: SchemaRegistry,
    pub authenticator: Authenticator,
    /// `None` if tenants' users are not accepted, which is the default.
    pub user_logins: Option<crate::logins::UserLogins>,
    pub authorization: Authorization,
    /// Clients keep the address they connected to: no advertised address is configured, and this broker serves all topics.
    pub keep_client_address: bool,
    /// Shared with the outbox.
    pub listeners: std::sync::Arc<crate::listeners::Listeners>,
    /// Roles that may connect on behalf of others; none by default.
    pub proxies: ProxyRules,
    /// Keys of encrypted tenants; has no master key by default.
    pub keyring: Keyring,
    /// Nodes that may take new ledgers.
    pub bookies: Vec<NodeId>,
    /// The zone of each bookie.
    pub zones: Zones,
    /// The nodes to which this one can proxy Pulsar clients. Empty without zone reads.
    pub zone_peers: BTreeSet<NodeId>,
    /// How many nodes the region has, up or down.
    pub nodes: usize,
    /// Which bundles are ours.
    pub cluster: Ownership,
    /// Namespace isolation policies: the nodes reserved for particular namespaces.
    pub isolation: membership::Isolation,
    /// The metadata leader, as far as this node knows.
    pub leader: Option<NodeId>,
    /// The Raft term of the metadata.
    pub term: u64,
    /// The metadata Raft membership, as far as this node knows; empty in a single-node region.
    pub members: Members,
    /// The latest under-replication stats of this node's auditor.
    pub audit: membership::AuditStats,
    /// As of the last admin command.
    pub offloader: api::stats::OffloaderStats,
    /// This node's log directories, as of the last admin request.
    pub disks: Vec<api::stats::DiskStats>,
    /// The gateway of each lane to other regions (ADR 0037).
    pub gateways: Vec<NodeId>,
    /// Whether this node is the base lane's gateway, which sends the region's records.
    pub is_gateway: bool,
    /// Tenant usage, as far as this node knows.
    pub usage: crate::usage_view::UsageView,
    /// Shared by all shards of the process.
    pub accounts: tenancy::accounts::Accounts,
    pub metadata_memory: crate::metadata_memory::MetadataMemory,
    /// Regions registered as clusters with a number.
    pub(crate) region_numbers: BTreeMap<RegionName, RegionId>,
    /// The inverse of `region_numbers`.
    pub region_names: BTreeMap<RegionId, RegionName>,
    pub regions_up: FixedSet<RegionName>,
    /// The nodes that other regions with a Kafka port last announced.
    pub kafka_regions: BTreeMap<RegionName, api::nodes::RegionNodes>,
    pub listed_regions: crate::listed_regions::ListedRegions,
    /// Regions that were connected and announced no Kafka port. After a start, a region is in neither collection for a while.
    pub regions_without_kafka: FixedSet<RegionName>,
    pub inventories: crate::inventory::RemoteInventories,
    /// When a worker last polled this node.
    pub worker_seen_at: Cell<Option<Mono>>,
    pub deleted_tables: DeletedTables,
    /// When each switchover away from this region is rolled back.
    pub switchover_deadlines: BTreeMap<NamespaceName, Mono>,
    /// The last known state of the route to each region.
    pub(crate) routes: BTreeMap<RegionName, RegionRoute>,
    /// Namespaces whose primary was this region before startup and is not yet confirmed.
    pub unconfirmed_primaries: UnconfirmedPrimaries,
    pub restarted_copies: crate::primary::RestartedCopies,
    /// The protected namespaces that this region had before it started on old or empty disks (`primary` I3).
    pub emptied: std::collections::BTreeSet<NamespaceName>,
    pub failover: crate::failover::FailoverView,
    pub deleted_claims: DeletedClaims,
    /// Key → version of the directory's records that are replicated between regions.
    versions: BTreeMap<String, u64>,
    /// The last metadata revision applied.
    pub revision: u64,
    link_numbers: Cell<u64>,
    /// Earliest time of the next alarm about held publishing.
    next_hold_alarm_at: Cell<Mono>,
    /// No bookie accepts entries, so publishes are rejected instead of left waiting.
    log_full: bool,
    /// This node's bookie uses nearly all of its capacity.
    is_disk_nearly_full: bool,
    /// This node's bookie accepts no more entries; others may.
    bookie_full: bool,
    /// A disk of the region is nearly full, so offload thresholds and lags do not apply.
    pub offloads_early: bool,
    /// Of the default bucket, if that is a directory.
    pub(crate) store_marker: Option<offload::DirectoryMarker>,
}

/// Membership of the region's metadata Raft group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    pub voters: BTreeSet<NodeId>,
    pub learners: BTreeSet<NodeId>,
}

/// Bits of a link's number that count the links of one node.
const LINK_COUNT_BITS: u32 = 24;
/// Distance between the initial link counters of successive incarnations. It is the golden section of the counter's range, so any
/// few consecutive incarnations start far apart.
const LINK_COUNT_STRIDE: u64 = 0x9e_3779;

/// Minimum interval between alarms about held publishing.
const HOLD_ALARM_INTERVAL: Duration = Duration::from_secs(60);

/// Message for rejected producers and for the operator.
pub const LOG_FULL: &str = "the disk of this region is nearly full: publishing is refused, reading \
     and deleting continue; consume, delete topics or add space, then try again";
/// Message for the operator when other nodes still have space.
const BOOKIE_FULL: &str = "the disk of this node is nearly full: other nodes keep new entries, reading \
     and deleting continue; consume, delete topics or add space";

fn is_nearly_full(used_bytes: u64, capacity_bytes: u64) -> bool {
    const PERCENT: u128 = 90;
    u128::from(used_bytes) * 100 >= u128::from(capacity_bytes) * PERCENT
}

impl BrokerContext {
    /// The only node of a region is always ready: no other one could serve its clients better.
    ///
    /// # Errors
    /// Why a node of the region should get no clients now.
    pub fn readiness(&self, node: NodeId) -> Result<(), membership::NotReady> {
        match self.cluster.view() {
            Some(view) if self.options.shared => view.readiness(node.node(), &self.members.voters),
            Some(_) | None => Ok(()),
        }
    }

    pub fn new(
        options: BrokerOptions,
        mut defaults: BrokerDefaults,
        authenticator: Authenticator,
        authorization: Authorization,
    ) -> Self {
        if options.shared {
            defaults.persistence = defaults.persistence_shared.clone();
        }
        let cluster = options.ownership();
        let bookies = if options.shared { Vec::new() } else { vec![options.node.node()] };
        let directory = Directory::new(options.region_name.clone(), defaults);
        let link_numbers = Cell::new(first_link_count(options.incarnation) / options.shard_count() as u64);
        Self {
            nodes: bookies.len(),
            bookies,
            zones: Zones::default(),
            zone_peers: BTreeSet::new(),
            isolation: membership::Isolation::default(),
            cluster,
            audit: membership::AuditStats::default(),
            offloader: api::stats::OffloaderStats::default(),
            disks: Vec::new(),
            leader: (!options.shared).then_some(options.node.node()),
            term: 1,
            members: Members::default(),
            gateways: if options.shared { Vec::new() } else { vec![options.node] },
            is_gateway: !options.shared && options.node.shard_index() == 0,
            options,
            directory,
            new_topics: Default::default(),
            new_acls: Default::default(),
            schemas: SchemaRegistry::default(),
            authenticator,
            user_logins: None,
            authorization,
            keep_client_address: false,
            listeners: Default::default(),
            proxies: ProxyRules::default(),
            keyring: Keyring::default(),
            usage: Default::default(),
            accounts: Default::default(),
            metadata_memory: Default::default(),
            region_numbers: BTreeMap::new(),
            region_names: BTreeMap::new(),
            regions_up: FixedSet::default(),
            kafka_regions: BTreeMap::new(),
            listed_regions: Default::default(),
            regions_without_kafka: FixedSet::default(),
            inventories: Default::default(),
            worker_seen_at: Cell::new(None),
            deleted_tables: DeletedTables::default(),
            switchover_deadlines: BTreeMap::new(),
            routes: BTreeMap::new(),
            unconfirmed_primaries: UnconfirmedPrimaries::default(),
            restarted_copies: Default::default(),
            emptied: Default::default(),
            failover: Default::default(),
            deleted_claims: DeletedClaims::default(),
            versions: BTreeMap::new(),
            revision: 0,
            link_numbers,
            next_hold_alarm_at: Cell::new(Mono(0)),
            log_full: false,
            is_disk_nearly_full: false,
            bookie_full: false,
            offloads_early: false,
            store_marker: None,
        }
    }

    /// Checks whether a caller authenticated at `wall_ms` may connect through this listener.
    ///
    /// # Errors
    /// [`CallerError`] with the broken rule and the remedy.
    pub fn admit(&self, caller: Caller<'_>, listener: Interface, wall_ms: u64) -> Result<(), CallerError> {
        tenancy::admit(&self.directory, &self.authorization, &self.proxies, caller, listener, wall_ms)
    }

    /// The entry formats that this region may store: those of the lowest data format among its nodes, because any of them may
    /// own a topic next.
    pub fn entry_formats(&self) -> FormatSet {
        let mut setting = self.options.data_format;
        let mut newest = entry::DATA_FORMAT_NEWEST;
        for (_, record, _) in self.cluster.view().into_iter().flat_map(View::nodes) {
            setting = setting.min(record.data_format.unwrap_or(entry::DATA_FORMAT_DEFAULT));
            newest = newest.min(record.newest_format.unwrap_or(entry::DATA_FORMAT_DEFAULT));
        }
        FormatSet::of_region(setting, newest)
    }

    /// Whether every node of the region can read transactions, compacted logs and indexes.
    pub fn is_format_6_enabled(&self) -> bool {
        self.cluster.view().into_iter().flat_map(View::nodes).all(|(_, record, _)| record.newest_format >= Some(6))
    }

    /// Whether every node of the region can read the structures of data format 9.
    pub fn is_format_9_enabled(&self) -> bool {
        self.cluster.view().into_iter().flat_map(View::nodes).all(|(_, record, _)| record.newest_format >= Some(9))
    }

    /// Whether every node of the region knows the structures of data format 11.
    pub fn is_format_11_enabled(&self) -> bool {
        self.is_known_by_all_nodes(11)
    }

    /// The same for data format 12: commit logs, and barriers that topics share.
    pub fn is_format_12_enabled(&self) -> bool {
        self.is_known_by_all_nodes(12)
    }

    /// The same for data format 15: AMQP's policies, streams and consistent-hash exchanges.
    pub fn is_format_15_enabled(&self) -> bool {
        self.is_known_by_all_nodes(15)
    }

    /// The same for data format 16: the shards of MQTT.
    pub fn is_format_16_enabled(&self) -> bool {
        self.is_known_by_all_nodes(16)
    }

    /// The same for data format 17: write caching.
    pub fn is_format_17_enabled(&self) -> bool {
        self.is_known_by_all_nodes(17)
    }

    /// The same for data format 18: storage classes and node roles.
    pub fn is_format_18_enabled(&self) -> bool {
        self.is_known_by_all_nodes(18)
    }

    /// The same for data format 20: recorded losses.
    pub fn is_format_20_enabled(&self) -> bool {
        self.is_known_by_all_nodes(20)
    }

    /// The same for data format 21: standbys that are exact copies.
    pub fn is_format_21_enabled(&self) -> bool {
        self.is_known_by_all_nodes(21)
    }

    pub(crate) fn is_known_by_all_nodes(&self, format: u32) -> bool {
        self.cluster.view().into_iter().flat_map(View::nodes).all(|(_, record, _)| record.newest_format >= Some(format))
    }

    /// An older node takes the classic members of a converted Kafka group for members with the consumer protocol.
    pub fn knows_mixed_groups(&self, namespace: &base::NamespaceName) -> bool {
        // A region offers that capability once it has format 15.
        self.is_known_by_all_nodes(15) && self.peer_without(&parity::Capability::amqp_policies(), namespace).is_none()
    }

    /// # Errors
    /// The reason why this region may not store an entry of this format.
    #[inline]
    pub fn check_format(&self, format: EntryFormat) -> Result<(), String> {
        if format == EntryFormat::Pulsar || self.entry_formats().contains(format) {
            return Ok(());
        }
        if format == EntryFormat::Kafka {
            return Err("Kafka's entry format is not enabled in this region: upgrade every node".to_owned());
        }
        let number = format.number();
        Err(format!(
            "entry format {number} is not enabled in this region: upgrade every node and raise its data_format"
        ))
    }

    /// Whether this node has a Kafka port, and every node of the region can read Kafka's data.
    pub fn serves_kafka(&self) -> bool {
        self.options.has_kafka_port() && self.entry_formats().contains(EntryFormat::Kafka)
    }

    /// Whether entries of clients are refused for lack of space.
    pub fn is_log_full(&self) -> bool {
        let is_full = |bookie| self.cluster.view().is_some_and(|view| view.is_full(bookie));
        self.log_full || matches!(self.bookies[..], [only] if is_full(only) && !self.node_role().stores())
    }

    /// `capacity_bytes` is the usage at which this node refuses entries.
    pub fn set_disk_usage(&mut self, used_bytes: u64, capacity_bytes: u64) {
        self.is_disk_nearly_full = is_nearly_full(used_bytes, capacity_bytes);
    }

    /// Why a topic of the tenant will soon refuse publishes, or does, unless it frees storage.
    pub fn storage_shortage(&self, tenant: &base::TenantName, uses_disks: bool) -> Option<&'static str> {
        if self.storage_quota(tenant).is_some_and(|(limit, used)| is_nearly_full(used, limit)) {
            return Some("the tenant's storage quota is nearly used up");
        }
        let is_full = |bookie: &_| self.cluster.view().is_some_and(|view| view.is_full(*bookie));
        let is_short = self.is_disk_nearly_full || self.bookie_full || self.bookies.iter().any(is_full);
        (uses_disks && is_short).then_some("a disk is nearly full")
    }

    /// Records whether this node's bookie is full, and returns the alarm text if that changed. A full bookie blocks publishing
    /// only if it is the only one.
    pub fn set_log_full(&mut self, full: bool) -> Option<&'static str> {
        let alone = self.bookies == [self.options.node.node()];
        let changed = std::mem::replace(&mut self.log_full, full && alone) != (full && alone);
        let changed = std::mem::replace(&mut self.bookie_full, full) != full || changed;
        changed.then_some(match (self.log_full, full) {
            (true, _) => LOG_FULL,
            (false, true) => BOOKIE_FULL,
            (false, false) => "the disk has free space again: publishing resumes",
        })
    }

    /// Whether the name is a partition of a partitioned topic, which exists as soon as that does.
    pub fn is_existing_partition(&self, topic: &TopicName) -> bool {
        let count = self.directory.partitions(&topic.partitioned());
        topic.partition().is_some_and(|index| count.is_some_and(|count| index < count))
    }

    /// Whether the name is a nonexistent partition whose index is beyond its partitioned topic's known count.
    pub fn is_surplus_partition(&self, topic: &TopicName) -> bool {
        let count = topic.partition().and_then(|_| self.directory.partitions(&topic.partitioned()));
        count.is_some_and(|count| count > 0) && !self.is_existing_partition(topic) && !self.directory.has_topic(topic)
    }

    /// Rate-limits the alarm that publishing waits for other regions: a broken link affects many topics at once.
    pub fn may_raise_hold_alarm(&self, now: Mono) -> bool {
        let may = self.next_hold_alarm_at.get() <= now;
        if may {
            self.next_hold_alarm_at.set(now + HOLD_ALARM_INTERVAL);
        }
        may
    }

    /// Whether this node's disk takes no entries.
    pub fn is_bookie_full(&self) -> bool {
        self.bookie_full
    }

    pub fn is_region_up(&self, region: &RegionName) -> bool {
        self.regions_up.contains(region)
    }

    /// A link number unique in this process. In a multi-node region it includes the node id (ADR 0010) and differs from those of
    /// recent incarnations, because the inter-region connection may outlive the node and deliver late responses to its old links.
    pub fn next_link_number(&self) -> u64 {
        self.link_numbers.set(self.link_numbers.get() + 1);
        let count = self.link_numbers.get();
        match self.cluster {
            Ownership::Sole => count,
            Ownership::Shared(_) => {
                let shards = self.options.shard_count() as u64;
                let index = self.options.node.shard_index() as u64;
                (self.options.node.0 & 0xffff) << LINK_COUNT_BITS
                    | (count % ((1 << LINK_COUNT_BITS) / shards) * shards + index)
            }
        }
    }

    /// The revision of the newest metadata change applied by this broker.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    pub fn record_revision(&mut self, revision: u64) {
        self.revision = self.revision.max(revision);
    }

    /// The newest revision this broker has seen; owner records may arrive ahead of the watch.
    pub fn known_revision(&self) -> u64 {
        self.revision.max(self.cluster.view().map_or(0, View::revision))
    }

    /// Records the version of a directory record; `None` if it was deleted.
    pub fn record_version(&mut self, key: &str, version: Option<u64>) {
        match (Key::parse(key), version) {
            (
                Some(
                    Key::Tenant(_)
                    | Key::Namespace(_)
                    | Key::TopicPolicies(_)
                    | Key::Partitioned(_)
                    | Key::Primary(_)
                    | Key::Generation(_)
                    | Key::User(_)
                    | Key::Acl(..)
                    | Key::RevokedTokens(_),
                ),
                Some(version),
            ) => {
                self.versions.insert(key.to_owned(), version);
            }
            _ => {
                self.versions.remove(key);
            }
        }
    }

    /// The version of a directory record; tracked only for records replicated between regions.
    pub fn version_of(&self, key: &str) -> Option<u64> {
        self.versions.get(key).copied()
    }

    /// Keys of the records replicated between regions, except ACLs and users, which sort first and last and are sent in pages.
    pub fn versioned_keys(&self) -> impl Iterator<Item = &String> {
        self.versioned_keys_in(format!("{}{}", tenancy::keys::ACLS, char::MAX)..tenancy::keys::USERS.to_owned())
    }

    pub fn versioned_keys_in(&self, range: std::ops::Range<String>) -> impl DoubleEndedIterator<Item = &String> {
        self.versions.range(range).map(|(key, _)| key)
    }

    pub fn versioned_keys_under<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a String> {
        self.versions.range(prefix.to_owned()..).map(|(key, _)| key).take_while(move |key| key.starts_with(prefix))
    }

    /// The policies that apply when no namespace overrides them.
    pub fn default_policies(&self) -> EffectivePolicies {
        EffectivePolicies::resolve(PolicySources {
            cluster: self.directory.cluster_name(),
            defaults: self.directory.defaults(),
            tenant: None,
            namespace: &Policies::default(),
            topic: &TopicPolicies::default(),
        })
    }

    /// Rebuilds the region number maps after a cluster record changed.
    pub fn refresh_regions(&mut self) {
        self.region_numbers = self
            .directory
            .clusters()
            .filter_map(|(name, data)| data.number.map(|number| (name.clone(), number)))
            .collect();
        self.region_names = self.region_numbers.iter().map(|(name, number)| (*number, name.clone())).collect();
    }
}

/// The initial link counter of an incarnation.
fn first_link_count(incarnation: u64) -> u64 {
    incarnation.wrapping_mul(LINK_COUNT_STRIDE) & ((1 << LINK_COUNT_BITS) - 1)
}

#[cfg(test)]
mod tests {
    use super::{LINK_COUNT_BITS, first_link_count};

    #[test]
    fn link_counters_of_successive_incarnations_start_far_apart() {
        let all = 1_u64 << LINK_COUNT_BITS;
        for incarnation in 1..200_u64 {
            for before in 1..=8 {
                let distance = first_link_count(incarnation).abs_diff(first_link_count(incarnation + before));
                assert!(
                    distance.min(all - distance) > 500_000,
                    "incarnations {incarnation} and {}: {distance}",
                    incarnation + before
                );
            }
        }
        assert_eq!(first_link_count(0), 0, "a sole node gets new connections in each incarnation");
    }
}
