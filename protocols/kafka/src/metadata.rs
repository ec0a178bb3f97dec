//! Metadata, DescribeCluster and FindCoordinator: the nodes, and which of them owns a partition or the groups.
//!
//! Storage replicates ledgers, not partitions, so only the number and the zones of a partition's replicas have a meaning (`replicas`).

use crate::acls::authorized_operations;
use crate::errors::{self, Error};
use crate::replicas;
use crate::scope::{self, Fallible, Scope, log_of};
use crate::task::{Call, Task};
use api::authorized_operations::NamedResource;
use api::event::{ClientEvent, LookupResult};
use api::group::coordinator_topic;
use api::nodes::{BundleOwners, NodeAddresses, NodeList, OwnerEpochs};
use api::topic_id::Replicas;
use base::{NodeId, RegionId, Rng, TopicName};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::describe_cluster_response::DescribeClusterBroker;
use kafka_protocol::messages::find_coordinator_response::Coordinator;
use kafka_protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_protocol::messages::{
    BrokerId, DescribeClusterRequest, DescribeClusterResponse, FindCoordinatorRequest, FindCoordinatorResponse,
    MetadataRequest, MetadataResponse,
};
use kafka_protocol::protocol::StrBytes;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

const NO_BROKER: BrokerId = BrokerId(-1);
const IDS_PER_REGION: u64 = 1_000_000;
const ANNOUNCEMENT_POLL: Duration = Duration::from_millis(50);
/// The memory of a name in a set, besides its text.
const NAME_OVERHEAD_BYTES: usize = 64;
const GROUP_KEY: i8 = 0;
const TRANSACTION_KEY: i8 = 1;

/// The nodes that have a Kafka port of the kind that the client uses.
#[derive(Default)]
pub(crate) struct Cluster {
    id: StrBytes,
    /// This node, or in a standby region any node of the primary.
    own: BrokerId,
    /// In a standby region, the owners that the primary has announced.
    remote: Option<BundleOwners>,
    /// Listed in Metadata, although they serve nothing.
    extra: Vec<MetadataResponseBroker>,
    /// Nodes of the serving region that have just gone down, for requests that name topics. An admin client names none when it
    /// looks for all brokers, and would wait for these.
    down: Vec<MetadataResponseBroker>,
    leader_epoch: i32,
    /// See [`NodeList::has_txn_log`].
    has_txn_log: bool,
    /// From before the lookups, so that no former owner is named with its successor's epoch.
    owner_epochs: OwnerEpochs,
    brokers: Vec<(NodeAddresses, MetadataResponseBroker)>,
    listener: Option<Arc<str>>,
}

/// Once clients can move between regions, ids differ by region: a client keeps its connection to an id whose address changes.
pub(crate) fn broker_id(region: RegionId, node: NodeId, list: &NodeList) -> BrokerId {
    let first = if list.leader_epoch == 0 { 0 } else { u64::from(region.0) * IDS_PER_REGION };
    i32::try_from(node.0.saturating_add(first)).map_or(NO_BROKER, BrokerId)
}

/// The ids of a former primary's nodes, with an address of the current one: the former may be down, or still accept clients.
fn aliases(
    list: &NodeList,
    brokers: &[(NodeAddresses, MetadataResponseBroker)],
    extra: &[MetadataResponseBroker],
) -> Vec<MetadataResponseBroker> {
    let target = brokers.iter().min_by_key(|(node, _)| Some(node.id) == list.former.group_coordinator);
    let Some((_, target)) = target else { return Vec::new() };
    let listed = brokers.iter().map(|(_, broker)| broker).chain(extra);
    let ids = list.former.ids.iter().map(|(region, node)| broker_id(*region, *node, list));
    ids.filter(|id| listed.clone().all(|broker| broker.node_id != *id))
        .map(|id| target.clone().with_node_id(id))
        .collect()
}

impl Cluster {
    pub(crate) fn load(scope: &Scope) -> Task<Arc<Self>> {
        let scope = scope.clone();
        scope::nodes(scope.namespace.clone()).map(move |list| {
            let id = format!("meridian-{}-{}", scope.namespace.tenant(), scope.namespace.local()).into();
            let Ok(list) = list else {
                return Arc::new(Self { id, own: NO_BROKER, leader_epoch: -1, ..Self::default() });
            };
            let broker = |node: &NodeAddresses| Some((node.clone(), Self::broker(list.region, node, &list, &scope)?));
            let brokers: Vec<_> = list.nodes.iter().filter_map(broker).collect();
            let any = Rng::new(list.request_id).pick(&brokers).map_or(NO_BROKER, |(_, broker)| broker.node_id);
            let is_standby = list.region != list.own_region;
            let is_storage = list.nodes.iter().all(|node| node.id != list.own);
            let own = if is_standby || is_storage { any } else { broker_id(list.region, list.own, &list) };
            let [down, mut extra] = [true, false].map(|is_serving| {
                let nodes = list.extra.iter().filter(|(region, _)| (*region == list.region) == is_serving);
                nodes.filter_map(|(region, node)| Self::broker(*region, node, &list, &scope)).collect::<Vec<_>>()
            });
            extra.extend(aliases(&list, &brokers, &extra));
            let remote = is_standby.then_some(list.owners);
            let leader_epoch = list.leader_epoch;
            let owner_epochs = list.owner_epochs;
            Arc::new(Self {
                id,
                own,
                remote,
                extra,
                down,
                leader_epoch,
                has_txn_log: list.has_txn_log,
                owner_epochs,
                brokers,
                listener: scope.listener.clone(),
            })
        })
    }

    fn broker(
        region: RegionId,
        node: &NodeAddresses,
        list: &NodeList,
        scope: &Scope,
    ) -> Option<MetadataResponseBroker> {
        let is_own = node.id == list.own && region == list.own_region;
        let (host, port) = if list.keep_address && is_own {
            (scope.local.0.to_string(), scope.local.1.into())
        } else {
            let (host, port) = if scope.is_tls { &node.kafka_tls } else { &node.kafka }.as_ref()?.rsplit_once(':')?;
            // A standalone node's other shards are on the host that the client used.
            let is_sibling = list.keep_address && region == list.own_region && node.id.node() == list.own.node();
            (
                if is_sibling { scope.local.0.to_string() } else { host.trim_matches(['[', ']']).to_owned() },
                port.parse().ok()?,
            )
        };
        Some(
            MetadataResponseBroker::default()
                .with_node_id(broker_id(region, node.id, list))
                .with_host(host.into())
                .with_port(port)
                .with_rack(node.zone.clone().map(Into::into)),
        )
    }

    fn zones(&self) -> Vec<replicas::Broker<'_>> {
        self.brokers.iter().map(|(node, broker)| (broker.node_id, node.zone.as_deref())).collect()
    }

    fn node(&self, id: BrokerId) -> Option<&NodeAddresses> {
        self.brokers.iter().find(|(_, broker)| broker.node_id == id).map(|(node, _)| node)
    }

    pub(crate) fn has_zone(&self, zone: &str) -> bool {
        self.brokers.iter().any(|(node, _)| node.zone.as_deref() == Some(zone))
    }

    /// `None` also in a standby region.
    pub(crate) fn own_zone(&self) -> Option<&str> {
        self.node(self.own)?.zone.as_deref()
    }

    /// The broker to which this one, as the leader of a partition, redirects the clients of a zone.
    pub(crate) fn read_replica(&self, zone: &str, index: i32) -> Option<i32> {
        let follower = replicas::follower(self.own, index, &self.zones(), zone)?;
        (self.own_zone().is_some() && self.node(follower)?.has_zone_reads).then_some(follower.0)
    }

    /// Whether this broker serves the partitions of that owner to the clients of its own zone.
    pub(crate) fn can_follow(&self, owner: NodeId) -> bool {
        let found = self.brokers.iter().find(|(node, _)| node.id == owner);
        found.is_some_and(|(node, _)| node.has_zone_reads && node.zone.as_deref() != self.own_zone())
    }

    fn owner(&self, topic: &str, found: &LookupResult) -> Result<&MetadataResponseBroker, Error> {
        if let Some(region) = found.region.as_ref().filter(|_| self.remote.is_none()) {
            let text = format!("the namespace's primary region is {region}, whose Kafka ports are not known here yet");
            return Err(Error::new(Code::LeaderNotAvailable, text));
        }
        if let Some(owner) = self.remote.as_ref().and_then(|owners| owners.owner_of(topic))
            && let Some((_, broker)) = self.brokers.iter().find(|(node, _)| node.id == owner)
        {
            return Ok(broker);
        }
        let is_owner = |(node, broker): &&(NodeAddresses, MetadataResponseBroker)| match found.relay_to {
            // A standby region guesses an unannounced owner. After a wrong guess, the client asks the primary.
            _ if found.is_local || self.remote.is_some() => broker.node_id == self.own,
            Some(target) => node.id == target.node(),
            None => node.urls == found.urls,
        };
        let missing = || Error::new(Code::LeaderNotAvailable, "the owner is down, or its Kafka port is not open");
        self.brokers.iter().find(is_owner).map(|(_, broker)| broker).ok_or_else(missing)
    }
}

/// In a standby region, waits until the primary announces itself again or is overdue. A client may have come here because the
/// primary has just failed, and must not be left with its nodes alone.
pub(crate) fn check_primary(scope: Scope, waited: Duration) -> Task<()> {
    scope::nodes(scope.namespace.clone()).then(move |list| match list.ok().and_then(|list| list.announcement_age) {
        Some(age) if age >= waited => Task::call(Call::Sleep(ANNOUNCEMENT_POLL), drop)
            .then(move |()| check_primary(scope, waited + ANNOUNCEMENT_POLL)),
        _ => Task::Done(()),
    })
}

/// Whether the request is for all topics of the namespace.
pub(crate) fn wants_all(request: &MetadataRequest, version: i16) -> bool {
    request.topics.as_ref().is_none_or(|topics| version == 0 && topics.is_empty())
}

/// Describes the topics that the request names.
pub(crate) fn metadata(scope: &Scope, request: MetadataRequest, version: i16) -> Task<MetadataResponse> {
    let scope = scope.clone();
    without_topics(&scope, &request).then(move |(cluster, response)| {
        // Without duplicates, the response grows no faster than the namespace.
        let topics = request.topics.into_iter().flatten();
        let (named, identified): (Vec<_>, Vec<_>) = topics.partition(|one| one.topic_id.is_nil());
        let names: BTreeSet<_> = named.into_iter().map(|topic| topic.name.unwrap_or_default().0).collect();
        let ids: BTreeSet<_> = identified.into_iter().map(|topic| topic.topic_id).collect();
        let find = if request.allow_auto_topic_creation { Scope::existing_or_new } else { Scope::existing };
        let named = names.into_iter().map(|name| topic(find(&scope, &name), name, &cluster));
        let identified = ids.into_iter().map(|id| topic_by_id(&scope, id, version, Arc::clone(&cluster)));
        let topics = Task::all(named.chain(identified));
        let wants_operations = request.include_topic_authorized_operations;
        let topics = topics.then(move |topics| with_operations(&scope, topics, wants_operations));
        topics.map(|topics| response.with_topics(topics))
    })
}

/// The rest of the response, and the nodes that its topics must refer to.
pub(crate) fn without_topics(scope: &Scope, request: &MetadataRequest) -> Task<(Arc<Cluster>, MetadataResponse)> {
    let resource = request.include_cluster_authorized_operations.then_some(NamedResource::Namespace);
    let names_topics = request.topics.as_ref().is_some_and(|topics| !topics.is_empty());
    let cluster = Cluster::load(scope);
    authorized_operations(scope, resource).then(move |operations| {
        cluster.map(move |cluster| {
            let extra = cluster.extra.iter().chain(cluster.down.iter().filter(|_| names_topics));
            let response = MetadataResponse::default()
                .with_brokers(cluster.brokers.iter().map(|(_, broker)| broker).chain(extra).cloned().collect())
                .with_cluster_id(Some(cluster.id.clone()))
                .with_controller_id(cluster.own)
                .with_cluster_authorized_operations(operations);
            (cluster, response)
        })
    })
}

/// Adds the caller's authorized operations if they are wanted.
pub(crate) fn with_operations(
    scope: &Scope,
    topics: Vec<MetadataResponseTopic>,
    is_wanted: bool,
) -> Task<Vec<MetadataResponseTopic>> {
    if !is_wanted {
        return Task::Done(topics);
    }
    Task::all(topics.into_iter().map(|topic| {
        let resource = topic.name.as_ref().map(|name| NamedResource::Topic(name.to_string()));
        authorized_operations(scope, resource).map(|operations| topic.with_topic_authorized_operations(operations))
    }))
}

/// The names that are valid in Kafka. A role that may not list the namespace sees no topics, as in Kafka.
pub(crate) fn topic_names(scope: &Scope) -> Fallible<BTreeSet<StrBytes>> {
    let scope = scope.clone();
    scope.list(None).map(move |event| match event {
        Some(ClientEvent::LocalTopics { names, .. }) => {
            scope.listing_bytes.add(names.iter().map(|name| NAME_OVERHEAD_BYTES + name.len()).sum());
            let valid = names.into_iter().filter(|name| scope.topic(name).is_ok());
            Ok(valid.map(|name| name.to_string().into()).collect())
        }
        Some(ClientEvent::Rejected { code: api::event::ErrorCode::Unauthorized, .. }) => Ok(BTreeSet::new()),
        other => Err(scope::rejection(other)),
    })
}

/// Whether a topic appears in the list of all topics.
pub(crate) fn is_listed(topic: &MetadataResponseTopic) -> bool {
    let hidden = [Code::InvalidTopicException, Code::UnknownTopicOrPartition, Code::TopicAuthorizationFailed];
    hidden.iter().all(|kind| kind.code() != topic.error_code)
}

fn topic_by_id(scope: &Scope, id: Uuid, version: i16, cluster: Arc<Cluster>) -> Task<MetadataResponseTopic> {
    scope.topic_by_id(id).then(move |found| match found {
        Ok(found) => {
            let name = found.0.local().to_owned().into();
            topic(Task::Done(Ok(found)), name, &cluster)
        }
        Err(error) => {
            // The name may be null only since version 12.
            let response = MetadataResponseTopic::default().with_name((version < 12).then(Default::default));
            Task::Done(response.with_topic_id(id).with_error_code(error.code()))
        }
    })
}

pub(crate) fn topic(
    found: Fallible<(TopicName, u32)>,
    name: StrBytes,
    cluster: &Arc<Cluster>,
) -> Task<MetadataResponseTopic> {
    let response = MetadataResponseTopic::default().with_name(Some(name.into()));
    let cluster = Arc::clone(cluster);
    let found =
        found.and_then(|(topic, count)| scope::known_topic(&topic).map(move |known| Ok((topic, count, known?))));
    found.then(move |found| match found {
        Ok((topic, count, known)) => {
            let response = response.with_topic_id(Uuid::from_u128(known.info.id.0));
            let indexes = 0..i32::try_from(count.max(1)).unwrap_or(0);
            let partitions = indexes
                .map(|index| partition(log_of(&topic, count, index), index, known.replicas, Arc::clone(&cluster)));
            Task::all(partitions).map(|partitions| response.with_partitions(partitions))
        }
        Err(error) if error.kind.is_retriable() && error.kind != Code::UnknownTopicOrPartition => {
            Task::Done(response.with_error_code(Code::LeaderNotAvailable.code()))
        }
        Err(error) => Task::Done(response.with_error_code(error.code())),
    })
}

fn partition(
    log: Result<String, Error>,
    index: i32,
    replicas: Replicas,
    cluster: Arc<Cluster>,
) -> Task<MetadataResponsePartition> {
    Task::Done(log.clone()).and_then(scope::lookup).map(move |found| {
        let epoch = log.as_ref().map_or(-1, |log| cluster.owner_epochs.leader_epoch(cluster.leader_epoch, log));
        let response = MetadataResponsePartition::default().with_partition_index(index).with_leader_epoch(epoch);
        let owner = found.and_then(|found| Ok(cluster.owner(&log?, &found)?.node_id));
        // Also without a leader, because tools take another number of replicas for a change of the topic.
        let leader = *owner.as_ref().unwrap_or(&cluster.own);
        let brokers = cluster.zones();
        let mut nodes = replicas::nodes(leader, index, &brokers, replicas.factor);
        let mut in_sync = nodes[..replicas.in_sync].to_vec();
        // Java's consumer fetches only from listed replicas, and a Metadata request names no rack.
        let follower = cluster.listener.as_deref().and_then(|zone| replicas::follower(leader, index, &brokers, zone));
        if let Some(follower) = follower.filter(|follower| !nodes.contains(follower)) {
            nodes.push(follower);
            in_sync.push(follower);
        }
        let response = response.with_replica_nodes(nodes);
        match owner {
            Ok(owner) => response.with_leader_id(owner).with_isr_nodes(in_sync),
            Err(_) => response.with_leader_id(NO_BROKER).with_error_code(Code::LeaderNotAvailable.code()),
        }
    })
}

pub(crate) fn describe_cluster(scope: &Scope, request: &DescribeClusterRequest) -> Task<DescribeClusterResponse> {
    let operations =
        authorized_operations(scope, request.include_cluster_authorized_operations.then_some(NamedResource::Namespace));
    let response = Cluster::load(scope).map(|cluster| {
        let brokers = cluster.brokers.iter().map(|(_, own)| {
            DescribeClusterBroker::default()
                .with_broker_id(own.node_id)
                .with_host(own.host.clone())
                .with_port(own.port)
                .with_rack(own.rack.clone())
        });
        DescribeClusterResponse::default()
            .with_cluster_id(cluster.id.clone())
            .with_controller_id(cluster.own)
            .with_brokers(brokers.collect())
    });
    operations.then(|operations| response.map(move |response| response.with_cluster_authorized_operations(operations)))
}

pub(crate) fn find_coordinator(
    scope: &Scope,
    request: FindCoordinatorRequest,
    version: i16,
) -> Task<FindCoordinatorResponse> {
    let found = match request.key_type {
        GROUP_KEY => group_coordinator(scope).map(|found| vec![found]),
        TRANSACTION_KEY => txn_coordinators(scope),
        _ => Task::Done(vec![Err(Error::new(Code::InvalidRequest, "only groups and transactions have coordinators"))]),
    };
    let namespace = scope.namespace.clone();
    found.map(move |found| {
        let of_key = |key: StrBytes| {
            let found = &found[usize::try_from(api::txn::coordinator_for(&namespace, &key)).unwrap_or(0) % found.len()];
            let (code, message) = errors::fields(found);
            let one = Coordinator::default().with_key(key).with_error_code(code).with_error_message(message);
            match found {
                Ok(own) => one.with_node_id(own.node_id).with_host(own.host.clone()).with_port(own.port),
                Err(_) => one.with_node_id(NO_BROKER).with_port(-1),
            }
        };
        let response = FindCoordinatorResponse::default();
        if version >= 4 {
            return response.with_coordinators(request.coordinator_keys.into_iter().map(of_key).collect());
        }
        let one = of_key(request.key);
        let response = response.with_error_code(one.error_code).with_error_message(one.error_message);
        response.with_node_id(one.node_id).with_host(one.host).with_port(one.port)
    })
}

/// The owner of each of the region's transaction coordinators. There is one result for all of them if another region serves the
/// namespace, or if the namespace has its own transaction log.
fn txn_coordinators(scope: &Scope) -> Task<Vec<Result<MetadataResponseBroker, Error>>> {
    let groups = coordinator_topic(&scope.namespace).map(|topic| topic.to_string()).unwrap_or_default();
    let scope = scope.clone();
    scope::lookup(groups).then(move |found| match found {
        Err(Error { kind: Code::TopicAuthorizationFailed, text, .. }) => {
            Task::Done(vec![Err(Error::new(Code::TransactionalIdAuthorizationFailed, text))])
        }
        Ok(found) if found.region.is_some() => group_coordinator(&scope).map(|found| vec![found]),
        _ => Cluster::load(&scope).then(move |cluster| {
            if cluster.has_txn_log {
                return group_coordinator(&scope).map(|found| vec![found]);
            }
            let topics = (0..).map_while(api::txn::coordinator_topic);
            let find = |topic: String| scope::lookup(topic.clone()).map(|found| (topic, found));
            Task::all(topics.map(|topic| find(topic.to_string()))).map(move |all| {
                let owners = all.into_iter().map(|(topic, found)| cluster.owner(&topic, &found?).cloned());
                owners
                    .map(|owner| owner.map_err(|error| Error::new(Code::CoordinatorNotAvailable, error.text)))
                    .collect()
            })
        }),
    })
}

/// All groups of a namespace have the same coordinator.
fn group_coordinator(scope: &Scope) -> Fallible<MetadataResponseBroker> {
    let topic = coordinator_topic(&scope.namespace).map(|topic| topic.to_string()).unwrap_or_default();
    let cluster = Cluster::load(scope);
    let owner = scope::lookup(topic.clone())
        .and_then(|found| cluster.map(move |cluster| cluster.owner(&topic, &found).cloned()));
    owner.map(|owner| {
        owner.map_err(|Error { kind, text, .. }| match kind {
            Code::TopicAuthorizationFailed => Error::new(Code::GroupAuthorizationFailed, text),
            _ => Error::new(Code::CoordinatorNotAvailable, text),
        })
    })
}
