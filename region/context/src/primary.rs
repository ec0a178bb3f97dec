//! Primary region of a namespace, as this region sees it, and the redirection of clients to it.
//!
//! [`BrokerContext`] decides which region serves producers and which serves consumers of replicated subscriptions. Other regions
//! redirect clients: in a lookup response (`lookups`), by a command to a connected producer or consumer (`topics`), or both.
//!
//! **States**  after a region restarts: unconfirmed → confirmed, when another region has reported or [`CONFIRM_TIMEOUT`] has
//! passed.
//!
//! **Invariants**
//! - I1  a region that starts as primary serves no client until another region has reported the current primary, or none
//!   responds.
//! - I2  a redirect lists all regions of the namespace, the primary first, so that the client can return if the primary is lost.
//! - I3  a region that has lost its disks serves none of the namespaces that were protected, whatever their records say. It has
//!   neither their messages nor its votes, so it also holds no lease, is not elected and does not vote. The same holds for a primary
//!   on old disks. Both last until the region is an exact copy of another primary (`emptied`).
//!
//! **Out of scope**  The record and its rules (`tenancy::PrimaryRecord`), its replication (`policy_sync`).
//!
//! **Tests**  `region/broker/src/topic_tests/primary.rs`: two regions, each a whole broker.

use crate::BrokerContext;
use api::io::ConnId;
use base::{Mono, NamespaceName, RegionId, RegionName, TopicName};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::service::{Kind, MQTT_TOPIC};
use tenancy::{ClusterData, FunctionTopic, PrimaryRecord, ServedBy};
use wire::commands::BrokerUrls;

/// How long a region that starts as primary waits for another region to report the current primary.
pub const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

/// Subscription or consumer property with which a client asks for a subscription to be served in every region.
pub const SERVED_PROPERTY: &str = "meridian.served";
pub const EVERYWHERE: &str = "everywhere";

/// Whether the properties ask to be served in every region.
pub fn is_served_everywhere(properties: &std::collections::BTreeMap<String, String>) -> bool {
    properties.get(SERVED_PROPERTY).is_some_and(|value| value == EVERYWHERE)
}

/// Which region serves a namespace's clients, as this region sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Routing<'a> {
    Local,
    /// This other region.
    Remote(&'a RegionName),
    /// No region, during a switchover from the first region to the second.
    Switchover(&'a RegionName, Option<&'a RegionName>),
    /// Possibly this region, but another region may have a newer record: it has just started, or has no lease.
    Unconfirmed,
    /// Not this region, which has lost the namespace's data and knows of no other primary (I3).
    Emptied,
}

impl Routing<'_> {
    /// The error text for a client that is not served here; the client retries.
    pub fn reason(self, namespace: &NamespaceName, has_url: bool) -> String {
        match self {
            Self::Local => format!("namespace {namespace} is served here"),
            Self::Remote(primary) if has_url => {
                format!("namespace {namespace} has its primary in region {primary}: connect to that region")
            }
            Self::Remote(primary) => format!(
                "namespace {namespace} has its primary in region {primary}, and no broker URL of it is registered \
                 here for this kind of connection: register one with `clusters update {primary} --broker-url …`, or \
                 connect to region {primary}"
            ),
            Self::Switchover(from, to) => {
                let to = to.map_or_else(|| "another region".to_owned(), |to| format!("region {to}"));
                format!("namespace {namespace} is moving from region {from} to {to}: try again in a moment")
            }
            Self::Unconfirmed => format!(
                "this region is confirming that it is still the primary of namespace {namespace}, because it has just started or \
                 has lost its lease: try again in a moment"
            ),
            Self::Emptied => format!(
                "this region has started on old or empty disks, and namespace {namespace} was protected, so another region has its data: \
                 connect to that one, after `meridian geo failover --accept-loss` if it is not the primary yet. To use the \
                 namespace here without that data, run `meridian geo start-fresh`"
            ),
        }
    }
}

/// Namespaces that had this region as primary before it restarted.
#[derive(Debug, Default)]
pub struct UnconfirmedPrimaries(BTreeSet<NamespaceName>);

impl UnconfirmedPrimaries {
    pub fn add(&mut self, namespace: NamespaceName) {
        self.0.insert(namespace);
    }

    /// Called when another region has reported, or none responds; false if the namespace was not unconfirmed.
    pub fn confirm(&mut self, namespace: &NamespaceName) -> bool {
        self.0.remove(namespace)
    }

    pub fn take(&mut self) -> BTreeSet<NamespaceName> {
        std::mem::take(&mut self.0)
    }

    pub fn contains(&self, namespace: &NamespaceName) -> bool {
        self.0.contains(namespace)
    }
}

/// The namespaces with exact copies that this node had when it started. Its region may run on old disks.
#[derive(Debug, Default)]
pub struct RestartedCopies {
    namespaces: BTreeSet<NamespaceName>,
    until: Option<Mono>,
}

impl RestartedCopies {
    /// Usually long enough for the comparison of seals to load a topic that differs from a standby's (ADR 0074). With hundreds of
    /// thousands of topics, that comparison takes longer.
    const PERIOD: Duration = Duration::from_secs(60);

    pub fn add(&mut self, namespace: NamespaceName, now: Mono) {
        self.namespaces.insert(namespace);
        self.until = Some(now + Self::PERIOD);
    }

    pub fn contains(&self, namespace: &NamespaceName, now: Mono) -> bool {
        self.until.is_some_and(|until| now < until) && self.namespaces.contains(namespace)
    }
}

impl BrokerContext {
    /// The primary record's term, if this is the MQTT service's topic in a region that has taken over in a failover.
    pub fn mqtt_failover_term(&self, topic: &TopicName) -> Option<String> {
        let record = self.primary_record(topic.namespace()).filter(|_| topic.partitioned().local() == MQTT_TOPIC)?;
        let has_taken_over = record.failed_over && record.home.as_ref() == Some(&self.options.region_name);
        (has_taken_over && self.directory.has_state_topic(Kind::Mqtt, topic.namespace()))
            .then(|| record.term.to_string())
    }

    /// The number of a region, including the local one.
    pub fn number_of(&self, region: &RegionName) -> Option<RegionId> {
        if *region == self.options.region_name { Some(self.options.region) } else { self.region_number(region) }
    }

    /// The effective record. Ignored if its primary is no longer among the namespace's replication clusters.
    pub fn primary_record(&self, namespace: &NamespaceName) -> Option<&PrimaryRecord> {
        let record = self.directory.primary(namespace)?;
        let regions = &self.directory.namespace(namespace)?.replication_clusters;
        record.home.as_ref().is_some_and(|primary| regions.contains(primary)).then_some(record)
    }

    fn routing<'a>(
        &'a self,
        namespace: &NamespaceName,
        served: impl Fn(&'a PrimaryRecord) -> ServedBy<'a>,
    ) -> Routing<'a> {
        let record = self.primary_record(namespace);
        match record.map(served) {
            None | Some(ServedBy::Local) if self.emptied.contains(namespace) => Routing::Emptied, // I3
            Some(ServedBy::Local) if record.is_some_and(|record| self.lacks_lease(namespace, record)) => {
                Routing::Unconfirmed
            }
            Some(ServedBy::Local) if self.unconfirmed_primaries.contains(namespace) => Routing::Unconfirmed, // I1
            None | Some(ServedBy::Local) => Routing::Local,
            Some(ServedBy::Remote(region)) => Routing::Remote(region),
            Some(ServedBy::Moving(from, to)) => Routing::Switchover(from, to),
        }
    }

    /// Whether acknowledgements, offsets and function state wait for the messages before them: in a protected namespace's primary.
    pub fn orders_progress(&self, namespace: &NamespaceName) -> bool {
        self.directory.protected_primary(namespace) == Some(&self.options.region_name)
    }

    /// `None` unless the namespace's standbys are exact copies.
    pub fn log_copies(&self, namespace: &NamespaceName) -> Option<tenancy::LogCopies> {
        self.directory.primary(namespace)?.copies
    }

    /// Whether a new topic starts at offset 0 despite earlier failovers: no former primary can return with a topic of its name, or a
    /// restore gives it the offsets of a backup.
    pub fn starts_topics_at_zero(&self, namespace: &NamespaceName) -> bool {
        self.directory.namespace(namespace).is_some_and(|policies| {
            policies.replication_clusters.len() < 2 || policies.properties.contains_key(tenancy::RESTORING)
        })
    }

    /// Whether a protected namespace is small enough to be converted to exact copies without an operator.
    pub fn converts_by_itself(&self, namespace: &NamespaceName) -> bool {
        self.options.convert_bytes_max.is_some_and(|most| self.usage.stored_bytes_of(namespace) <= most)
    }

    /// The record with which a namespace's standbys become exact copies.
    pub fn converted(&self, namespace: &NamespaceName, record: PrimaryRecord, now_ms: u64) -> PrimaryRecord {
        let may_have_ids = self.directory.uses_kafka(namespace) || self.former_copies(namespace).is_some();
        record.converted(if may_have_ids { now_ms + api::producer_txn::ID_EXPIRY_MS } else { 0 })
    }

    /// `None` unless they have been exact copies, and are not now.
    pub fn former_copies(&self, namespace: &NamespaceName) -> Option<&tenancy::FormerCopies> {
        self.directory.primary(namespace)?.former_copies.as_deref()
    }

    /// The numbers of the namespace's transaction log, if that has its transactional ids for this region.
    pub fn txn_log_of(&self, namespace: &NamespaceName) -> Option<tenancy::LogCopies> {
        let former = self.former_copies(namespace).filter(|former| former.primary == self.options.region_name);
        self.log_copies(namespace).or_else(|| former.map(|former| former.copies))
    }

    /// Whether a transaction's commit is written to the namespace's commit log, for its standbys.
    pub fn records_commits(&self, namespace: &NamespaceName) -> bool {
        self.orders_progress(namespace) && self.is_format_12_enabled() && self.log_copies(namespace).is_none()
    }

    /// Which region serves consumers of replicated subscriptions.
    pub fn consumer_routing(&self, namespace: &NamespaceName) -> Routing<'_> {
        self.routing(namespace, |record| record.consumers(&self.options.region_name))
    }

    /// Which region serves producers.
    pub fn producer_routing(&self, namespace: &NamespaceName) -> Routing<'_> {
        self.routing(namespace, |record| record.producers(&self.options.region_name))
    }

    /// The lowest epoch for exclusive producers. Each change of primary leaves room for about a million epochs.
    pub fn epoch_floor(&self, namespace: &NamespaceName) -> u64 {
        const COUNT_BITS: u32 = 20;
        const STEP_BITS: u32 = 24;
        const TERM_BITS: u32 = 63 - COUNT_BITS - STEP_BITS;
        let moves = |record: &PrimaryRecord| {
            let term = record.term.min((1 << TERM_BITS) - 1);
            let step = record.step.min((1 << STEP_BITS) - 1);
            (term << STEP_BITS | step) << COUNT_BITS
        };
        self.primary_record(namespace).map_or(0, moves)
    }

    /// Whether every durable subscription of a topic is replicated unless a client opts out, so that the primary region has all
    /// state that a client needs. Never true for non-persistent topics.
    pub fn replicates_all(&self, topic: &TopicName) -> bool {
        let policies = self.directory.effective(topic).filter(|_| topic.is_persistent());
        policies.is_some_and(|policies| policies.replicate_subscription_state == Some(true))
    }

    /// The registered broker URLs of a region, with one address each. The connection id selects among several addresses, so that
    /// one dead broker does not block all clients.
    pub fn broker_urls(&self, region: &RegionName, conn: ConnId) -> BrokerUrls {
        let data = self.directory.cluster(region);
        BrokerUrls {
            plain: pick_address(data.and_then(|data| data.broker_service_url.as_ref()), conn),
            tls: pick_address(data.and_then(|data| data.broker_service_url_tls.as_ref()), conn),
        }
    }

    /// The service URL, listing all regions, that a redirected client uses for its next lookups (I2). Absent if the primary has
    /// no registered URL.
    pub fn redirect_urls(&self, primary: &RegionName, namespace: &NamespaceName) -> BrokerUrls {
        let regions = self.directory.namespace(namespace).map(|policies| &policies.replication_clusters);
        let others = regions.into_iter().flatten().filter(|region| *region != primary);
        let all: Vec<&ClusterData> =
            std::iter::once(primary).chain(others).filter_map(|region| self.directory.cluster(region)).collect();
        let has_primary =
            |url: fn(&ClusterData) -> Option<&String>| self.directory.cluster(primary).and_then(url).is_some();
        let join = |url: fn(&ClusterData) -> Option<&String>| {
            let mut urls = all.iter().filter_map(|data| url(data)).filter(|_| has_primary(url));
            let first = urls.next()?.trim_end_matches('/').to_owned();
            Some(
                urls.filter_map(|url| url.split_once("://"))
                    .fold(first, |all, (_, hosts)| format!("{all},{}", hosts.trim_end_matches('/'))),
            )
        };
        BrokerUrls {
            plain: join(|data| data.broker_service_url.as_ref()),
            tls: join(|data| data.broker_service_url_tls.as_ref()),
        }
    }
}

/// Selects one address from a URL that may list several.
pub fn pick_address(url: Option<&String>, conn: ConnId) -> Option<String> {
    let (scheme, hosts) = url?.split_once("://")?;
    let hosts: Vec<&str> = hosts.trim_end_matches('/').split(',').collect();
    let chosen = usize::try_from(conn.0).unwrap_or(0) % hosts.len();
    hosts.get(chosen).map(|host| format!("{scheme}://{host}"))
}

/// Where an HTTP lookup is served.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HttpLookup {
    Local,
    /// Another region, at these URLs.
    Region {
        name: RegionName,
        http_url: Option<String>,
        https_url: Option<String>,
    },
    /// No region at the moment, for this reason.
    Unavailable(String),
}

impl BrokerContext {
    /// Routes an HTTP lookup like one in Pulsar's binary protocol (`lookups`).
    pub fn http_lookup(&self, topic: &TopicName) -> HttpLookup {
        let namespace = topic.namespace();
        match self.lookup_routing(namespace) {
            _ if FunctionTopic::of(topic).is_some() => HttpLookup::Local,
            Routing::Remote(primary) if self.replicates_all(topic) => {
                let data = self.directory.cluster(primary);
                let http_url = pick_address(data.and_then(|data| data.service_url.as_ref()), ConnId(0));
                let https_url = pick_address(data.and_then(|data| data.service_url_tls.as_ref()), ConnId(0));
                HttpLookup::Region { name: primary.clone(), http_url, https_url }
            }
            Routing::Local | Routing::Remote(_) => HttpLookup::Local,
            routing @ (Routing::Switchover(..) | Routing::Unconfirmed | Routing::Emptied) => {
                HttpLookup::Unavailable(routing.reason(namespace, true))
            }
        }
    }
}

/// Merges another region's record with ours: returns theirs if it wins, otherwise `None`.
pub fn merge(ours: Option<&PrimaryRecord>, theirs: &[u8], core: &BrokerContext) -> Result<Option<Vec<u8>>, String> {
    let record: PrimaryRecord = serde_json::from_slice(theirs).map_err(|error| error.to_string())?;
    record.check().map_err(|error| error.to_string())?;
    let none = PrimaryRecord::default();
    let newer = record.is_newer_than(ours.unwrap_or(&none), |region| core.number_of(region));
    Ok(newer.then(|| theirs.to_vec()))
}
