//! What every part of a broker reads and only the broker changes: options, the metadata view, who may do what.

use crate::deleted_claims::DeletedClaims;
use crate::keyring::Keyring;
use crate::primary::UnconfirmedPrimaries;
use crate::replication_lag::RegionRoute;
use auth::Authenticator;
use base::{FixedSet, Mono, NodeId, RegionId, RegionName, TopicName};
use cluster::{Ownership, View};
use ledger::Zones;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::keys::Key;
use tenancy::{
    Authorization, BrokerDefaults, Caller, CallerError, Directory, EffectivePolicies, Interface, Policies,
    PolicySources, ProxyRules, TopicPolicies,
};
use wire::commands::BrokerUrls;

/// A broker's settings, by value; all of them decided by the server's configuration.
#[derive(Clone, Debug)]
pub struct BrokerOptions {
    pub node: NodeId,
    /// Which start of this node it is.
    pub incarnation: u64,
    /// Whether other nodes serve topics of this region as well.
    pub shared: bool,
    pub region_name: RegionName,
    pub region: RegionId,
    /// Where clients reach this broker.
    pub urls: BrokerUrls,
    /// `http://host:port`, which names this broker; the encrypted URL where the plain port is off.
    pub http_url: String,
    /// `https://host:port` where that port is open.
    pub https_url: Option<String>,
    /// Free text for the handshake.
    pub server_version: String,
    /// Largest message a client may send, in bytes; announced in the handshake.
    pub message_bytes_max: u32,
    /// Silence after which a connection is pinged; as much again and it is closed.
    pub keep_alive: Duration,
    /// How often credentials are checked for expiry.
    pub auth_check: Duration,
    /// Bytes published and not yet durable, over all connections.
    pub pending_bytes_max: u64,
    /// Bytes of recent entries that one topic may hold in memory …
    pub topic_cache_bytes: u64,
    /// … and all topics together.
    pub cache_bytes_max: u64,
    /// Connections at once.
    pub connections_max: u64,
    /// Whether clients hear that a key keeps its order through a negative acknowledgement, and it does.
    pub ordered_negative_ack: bool,
    /// Whether topics that hold messages are loaded although no client asks for them.
    pub load_backlogs: bool,
    pub metrics: crate::stats::MetricsOptions,
    /// Whether messages that are part of a trace make spans.
    pub traces: bool,
    /// `None` outside simulations.
    pub sim_overrides: Option<SimOverrides>,
}

impl BrokerOptions {
    /// Node 1 of a region that it serves alone, with the limits of a server and no address: whoever makes a broker says what is
    /// different.
    pub fn standard(region_name: RegionName, region: RegionId) -> Self {
        Self {
            node: NodeId(1),
            incarnation: 0,
            shared: false,
            region_name,
            region,
            urls: BrokerUrls::default(),
            http_url: String::new(),
            https_url: None,
            server_version: "Meridian".to_owned(),
            message_bytes_max: 5 << 20,
            keep_alive: Duration::from_secs(30),
            auth_check: Duration::from_secs(60),
            pending_bytes_max: 64 << 20,
            topic_cache_bytes: 16 << 20,
            cache_bytes_max: 128 << 20,
            connections_max: 50_000,
            ordered_negative_ack: false,
            load_backlogs: true,
            metrics: crate::stats::MetricsOptions::default(),
            traces: false,
            sim_overrides: None,
        }
    }
}

/// What a simulation makes smaller or wrong in every topic, so that what is rare in production happens all the time.
#[derive(Clone, Copy, Debug)]
pub struct SimOverrides {
    /// Entries after which a ledger rolls over.
    pub ledger_entries_max: u64,
    /// Bytes beyond which the cursor ledger is replaced by a snapshot.
    pub cursor_log_bytes_max: u64,
    /// Entries after which the state derived from the log is saved.
    pub checkpoint_entries: u64,
    /// A known bug of the log's machines …
    pub managed: managed::Seeded,
    /// … or of links.
    #[cfg(feature = "seeded-bugs")]
    pub link: Option<link::SeededBug>,
}

/// Settings and the metadata view.
pub struct BrokerContext {
    pub options: BrokerOptions,
    pub directory: Directory,
    pub authenticator: Authenticator,
    pub authorization: Authorization,
    /// Clients stay at the address by which they came: nobody said under which name they reach this broker, and it serves all.
    pub keep_client_address: bool,
    /// Who may connect for others; nobody until it is set.
    pub proxies: ProxyRules,
    /// The keys of encrypted tenants; without a master key until it is set.
    pub keyring: Keyring,
    /// Nodes that may take new ledgers.
    pub bookies: Vec<NodeId>,
    /// Where they stand.
    pub zones: Zones,
    /// How many nodes the region has, up or down.
    pub nodes: usize,
    /// Which bundles are ours.
    pub cluster: Ownership,
    /// Which nodes are set aside for which namespaces.
    pub isolation: cluster::Isolation,
    /// The node that leads the metadata, as far as this one knows.
    pub leader: Option<NodeId>,
    /// The members of the metadata, as far as this one knows; empty for the sole node.
    pub members: Members,
    /// What the auditor of this node last said of lost copies.
    pub audit: cluster::AuditStats,
    /// Whether this node speaks with other regions for all (ADR 0010).
    pub is_gateway: bool,
    /// What tenants have used, as far as this node has been told.
    pub usage: crate::accounting::UsageView,
    /// Regions registered as clusters with a number.
    pub(crate) region_numbers: BTreeMap<RegionName, RegionId>,
    /// The same the other way round.
    pub(crate) region_names: BTreeMap<RegionId, RegionName>,
    pub(crate) regions_up: FixedSet<RegionName>,
    /// What was last heard of the ways to regions.
    pub(crate) routes: BTreeMap<RegionName, RegionRoute>,
    /// Homes that this region had before it started.
    pub(crate) unconfirmed_primaries: UnconfirmedPrimaries,
    pub(crate) deleted_claims: DeletedClaims,
    /// Key → version of the records that the directory shows, of those that live in several regions.
    versions: BTreeMap<String, u64>,
    /// Up to which revision this broker has been told of changes.
    revision: u64,
    link_numbers: Cell<u64>,
    /// Before this moment nobody is told again that publishing to a topic is held.
    next_hold_alarm_at: Cell<Mono>,
    /// No bookie takes another entry: publishing is refused rather than left without an answer.
    log_full: bool,
    /// This node's own bookie takes no more entries; others may.
    bookie_full: bool,
}

/// Who has the metadata of the region.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    pub voters: BTreeSet<NodeId>,
    pub learners: BTreeSet<NodeId>,
}

/// Bits of a link's number that count the links of one node.
const LINK_COUNT_BITS: u32 = 24;
/// How far apart the counts of successive lives of a node begin: the golden section of all counts, so that those of any few
/// lives lie far from each other.
const LINK_COUNT_STRIDE: u64 = 0x9e_3779;

/// One topic at most is named in this time, of those to which publishing is held.
const HOLD_ALARM_INTERVAL: Duration = Duration::from_secs(60);

/// What a refused publisher and the operator read.
pub(crate) const LOG_FULL: &str = "the disk of this region is nearly full: publishing is refused, reading and deleting \
     go on; consume, delete topics or add space, then try again";
/// What the operator of a node among several reads.
const BOOKIE_FULL: &str = "the disk of this node is nearly full: other nodes keep new entries, reading and deleting go \
     on; consume, delete topics or add space";

impl BrokerContext {
    pub fn new(
        options: BrokerOptions,
        mut defaults: BrokerDefaults,
        authenticator: Authenticator,
        authorization: Authorization,
    ) -> Self {
        if options.shared {
            defaults.persistence = defaults.persistence_shared.clone();
        }
        let (cluster, bookies) = if options.shared {
            (Ownership::Shared(View::new(options.node, options.incarnation)), Vec::new())
        } else {
            (Ownership::Sole, vec![options.node])
        };
        let directory = Directory::new(options.region_name.clone(), defaults);
        let link_numbers = Cell::new(first_link_count(options.incarnation));
        Self {
            nodes: bookies.len(),
            bookies,
            zones: Zones::default(),
            isolation: cluster::Isolation::default(),
            cluster,
            audit: cluster::AuditStats::default(),
            leader: (!options.shared).then_some(options.node),
            members: Members::default(),
            is_gateway: !options.shared,
            options,
            directory,
            authenticator,
            authorization,
            keep_client_address: false,
            proxies: ProxyRules::default(),
            keyring: Keyring::default(),
            usage: Default::default(),
            region_numbers: BTreeMap::new(),
            region_names: BTreeMap::new(),
            regions_up: FixedSet::default(),
            routes: BTreeMap::new(),
            unconfirmed_primaries: UnconfirmedPrimaries::default(),
            deleted_claims: DeletedClaims::default(),
            versions: BTreeMap::new(),
            revision: 0,
            link_numbers,
            next_hold_alarm_at: Cell::new(Mono(0)),
            log_full: false,
            bookie_full: false,
        }
    }

    /// Whether somebody whose credentials were proven at `wall_ms` may come in by this door.
    ///
    /// # Errors
    /// [`CallerError`] with the broken rule and the remedy.
    pub fn admit(&self, caller: Caller<'_>, listener: Interface, wall_ms: u64) -> Result<(), CallerError> {
        tenancy::admit(&self.directory, &self.authorization, &self.proxies, caller, listener, wall_ms)
    }

    /// Whether entries of clients are refused for lack of space.
    pub(crate) fn is_log_full(&self) -> bool {
        self.log_full
    }

    /// Takes the state of this node's bookie over, and says what the operator is to know when it changed. With other bookies a
    /// full one is no obstacle.
    pub(crate) fn set_log_full(&mut self, full: bool) -> Option<&'static str> {
        let alone = self.bookies == [self.options.node];
        let changed = std::mem::replace(&mut self.log_full, full && alone) != (full && alone);
        let changed = std::mem::replace(&mut self.bookie_full, full) != full || changed;
        changed.then_some(match (self.log_full, full) {
            (true, _) => LOG_FULL,
            (false, true) => BOOKIE_FULL,
            (false, false) => "the disk has room again: publishing goes on",
        })
    }

    /// Whether the name is a partition of a partitioned topic, which exists as soon as that does.
    pub(crate) fn is_existing_partition(&self, topic: &TopicName) -> bool {
        let count = self.directory.partitions(&topic.partitioned());
        topic.partition().is_some_and(|index| count.is_some_and(|count| index < count))
    }

    /// Whether a topic is named like a partition, does not exist, and its partitioned topic has fewer, as far as is known.
    pub fn is_surplus_partition(&self, topic: &TopicName) -> bool {
        let count = topic.partition().and_then(|_| self.directory.partitions(&topic.partitioned()));
        count.is_some_and(|count| count > 0) && !self.is_existing_partition(topic) && !self.directory.has_topic(topic)
    }

    /// Whether the operator is to hear that publishing to a topic waits for other regions: when a link breaks, that is so for many
    /// topics at once.
    pub(crate) fn may_raise_hold_alarm(&self, now: Mono) -> bool {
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

    pub(crate) fn is_region_up(&self, region: &RegionName) -> bool {
        self.regions_up.contains(region)
    }

    /// A number that no link of this process had before; among several nodes it carries this node's number (ADR 0010), and
    /// none of the last lives of this node had it: the region's connection to another one may outlive the node, and late
    /// answers to its former links with it.
    pub(crate) fn next_link_number(&self) -> u64 {
        self.link_numbers.set(self.link_numbers.get() + 1);
        let count = self.link_numbers.get();
        match self.cluster {
            Ownership::Sole => count,
            Ownership::Shared(_) => {
                (self.options.node.0 & 0xffff) << LINK_COUNT_BITS | count & ((1 << LINK_COUNT_BITS) - 1)
            }
        }
    }

    /// The revision of the newest metadata change that this broker has been told of.
    pub(crate) fn revision(&self) -> u64 {
        self.revision
    }

    pub(crate) fn record_revision(&mut self, revision: u64) {
        self.revision = self.revision.max(revision);
    }

    /// The newest revision that this broker knows something of: of owners it may have heard before it is told.
    pub(crate) fn known_revision(&self) -> u64 {
        self.revision.max(self.cluster.view().map_or(0, View::revision))
    }

    /// The directory shows a record of this version, or none any more.
    pub(crate) fn record_version(&mut self, key: &str, version: Option<u64>) {
        match (Key::parse(key), version) {
            (
                Some(
                    Key::Tenant(_) | Key::Namespace(_) | Key::TopicPolicies(_) | Key::Partitioned(_) | Key::Primary(_),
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

    /// The version of a record that the directory shows; only records that live in several regions have one.
    pub(crate) fn version_of(&self, key: &str) -> Option<u64> {
        self.versions.get(key).copied()
    }

    /// Keys of the records that live in several regions.
    pub(crate) fn versioned_keys(&self) -> impl Iterator<Item = &String> {
        self.versions.keys()
    }

    /// What holds where no namespace says anything.
    pub(crate) fn default_policies(&self) -> EffectivePolicies {
        EffectivePolicies::resolve(PolicySources {
            cluster: self.directory.cluster_name(),
            defaults: self.directory.defaults(),
            tenant: None,
            namespace: &Policies::default(),
            topic: &TopicPolicies::default(),
        })
    }

    /// Takes the numbers of the registered clusters over after one of them changed.
    pub(crate) fn refresh_regions(&mut self) {
        self.region_numbers = self
            .directory
            .clusters()
            .filter_map(|(name, data)| data.number.map(|number| (name.clone(), number)))
            .collect();
        self.region_names = self.region_numbers.iter().map(|(name, number)| (*number, name.clone())).collect();
    }
}

/// Where a life of a node begins to count its links.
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
                    "lives {incarnation} and {}: {distance}",
                    incarnation + before
                );
            }
        }
        assert_eq!(first_link_count(0), 0, "a node that is alone has new connections in each life");
    }
}
