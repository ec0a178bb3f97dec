//! Lookup and partition metadata, with automatic creation.

pub(crate) mod layouts;
mod primary_region;
mod scalable;

use crate::pending_meta::PendingMeta;
use crate::session::env::SessionEnv;
use crate::session::lookup::layouts::SessionKey;
use crate::session::lookup::primary_region::ParkedLookups;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use base::{RequestId, TopicName};
use context::owners::Component;
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use tenancy::{Operation, PartitionedRecord, keys};

/// Maximum number of metadata requests in flight.
const PENDING_MAX: usize = 10_000;
/// Indexes of conditions in the transaction that creates a partitioned topic.
const PARTITIONED_ABSENT: u32 = 1;
const NON_PARTITIONED_ABSENT: u32 = 2;

/// A client that waits for the metadata store.
#[derive(Debug)]
enum Pending {
    /// In a namespace that another node may just have created.
    Lookup {
        conn: ConnId,
        request_id: u64,
        topic: TopicName,
    },
    Read(PartitionsQuery),
    Creation(Creation),
}

/// An authorized request for a topic's partition count.
#[derive(Clone, Debug)]
struct PartitionsQuery {
    conn: ConnId,
    request_id: u64,
    topic: TopicName,
    create: bool,
}

impl PartitionsQuery {
    /// Whether another node may just have created the topic. Pulsar's clients do not ask again, and no client does after a count of 0.
    fn needs_read(&self, env: &SessionEnv<'_>) -> bool {
        let core = &env.router.core;
        let topic = &self.topic;
        (self.create || env.router.out.wire_protocol(self.conn).is_some())
            && core.cluster.view().is_some_and(|view| !view.is_isolated())
            && topic.partition().is_none()
            && !topic.is_coordinator()
            && core.directory.partitions(topic).is_none()
            && !core.directory.has_topic(topic)
    }
}

fn stored_partitions(record: &Versioned) -> Option<u32> {
    serde_json::from_slice::<PartitionedRecord>(&record.value).ok().map(|record| record.partitions)
}

fn partitions_error(request_id: u64, error: BrokerError) -> ClientEvent {
    ClientEvent::Partitions { request_id, outcome: Err(error), is_kafka: false }
}

/// A client that waits for the automatic creation of a partitioned topic.
#[derive(Debug)]
pub(crate) struct Creation {
    conn: ConnId,
    requester: Requester,
    topic: TopicName,
    partitions: u32,
}

/// The command that caused an automatic creation.
#[derive(Clone, Copy, Debug)]
pub(super) enum Requester {
    PartitionMetadata { request_id: u64 },
    ScalableLookup { session_id: u64 },
    Kafka { request_id: u64 },
}

/// How many partitions a topic has.
pub(super) enum Partitions {
    Known(u32),
    /// The topic is to be created with this many.
    ToCreate(TopicName, u32),
}

/// The outcome of a creation that a layout session requested.
pub(crate) struct CreatedForLayout {
    pub key: SessionKey,
    pub topic: TopicName,
    pub outcome: Result<u32, BrokerError>,
}

/// Answers lookups and partition metadata requests, and holds those that must wait.
pub(crate) struct Lookups {
    pending: PendingMeta<Pending>,
    pub(crate) parked: ParkedLookups,
    /// Lookups redirected to another region.
    pub(crate) redirected: u64,
}

impl Lookups {
    pub(crate) fn new() -> Self {
        Self {
            pending: PendingMeta::new(Component::Partitions.id(), PENDING_MAX),
            parked: ParkedLookups::default(),
            redirected: 0,
        }
    }

    pub(crate) fn handle_lookup(&mut self, conn: ConnId, request_id: u64, topic: &str, env: &mut SessionEnv<'_>) {
        let name = env.authorize_topic(conn, topic, Operation::Lookup);
        // An API client looks up all partitions of a topic together, and could never succeed with more partitions than quota.
        let is_free = env.router.out.wire_protocol(conn).is_none()
            && name.as_ref().is_ok_and(|name| name.partition().is_some_and(|index| index > 0));
        if !is_free && let Err(error) = env.take_lookup(conn, &name) {
            return env.reject_paced(conn, ClientEvent::Lookup { request_id, outcome: Err(error) });
        }
        if let Ok(topic) = &name
            && env.require_namespace(topic).is_err()
            && env.router.core.cluster.view().is_some_and(|view| !view.is_isolated())
        {
            // The response follows all earlier changes, so the view is current then.
            let read = MetaRequest::Get { key: keys::namespace_key(topic.namespace()) };
            let lookup = Pending::Lookup { conn, request_id, topic: topic.clone() };
            if self.pending.send_for(Some(topic.tenant().clone()), read, lookup, env.router.out).is_ok() {
                return;
            }
        }
        self.look_up(conn, request_id, name, env);
    }

    fn look_up(
        &mut self,
        conn: ConnId,
        request_id: u64,
        name: Result<TopicName, BrokerError>,
        env: &mut SessionEnv<'_>,
    ) {
        match name.and_then(|name| env.require_namespace(&name).map(|()| name)) {
            Ok(name) if self.redirect_lookup(conn, request_id, &name, env) => (),
            Ok(name) => env.router.with_bundles(|bundles, env| bundles.look_up(conn, request_id, &name, env)),
            Err(error) => env.router.out.emit(conn, ClientEvent::Lookup { request_id, outcome: Err(error) }),
        }
    }

    pub(crate) fn handle_get_partitions(
        &mut self,
        conn: ConnId,
        request_id: u64,
        topic: &str,
        create: bool,
        env: &mut SessionEnv<'_>,
    ) {
        let name = env.authorize_topic(conn, topic, Operation::Lookup);
        if let Err(error) = env.take_lookup(conn, &name) {
            return env.reject_paced(conn, partitions_error(request_id, error));
        }
        let query = match name {
            Ok(topic) => PartitionsQuery { conn, request_id, topic, create },
            Err(error) => return env.router.out.emit(conn, partitions_error(request_id, error)),
        };
        if query.needs_read(env) {
            let tenant = query.topic.tenant().clone();
            let key = keys::partitioned_key(&query.topic);
            let read = Pending::Read(query.clone());
            if self.pending.send_for(Some(tenant), MetaRequest::Get { key }, read, env.router.out).is_ok() {
                return;
            }
        }
        self.respond(query, None, env);
    }

    /// Responds with the `stored` count, or else from this node's view.
    fn respond(&mut self, query: PartitionsQuery, stored: Option<u32>, env: &mut SessionEnv<'_>) {
        let PartitionsQuery { conn, request_id, topic, create } = query;
        let found = stored.map_or_else(
            || Self::partitions_of(&topic, create && env.may_auto_create(conn, &topic), env),
            |count| Ok(Partitions::Known(count)),
        );
        let outcome = match found {
            Ok(Partitions::Known(partitions)) => Ok(partitions),
            Ok(Partitions::ToCreate(topic, partitions)) => {
                let requester = Requester::PartitionMetadata { request_id };
                let Err(error) = self.create_partitioned(conn, requester, &topic, partitions, env) else { return };
                Err(error)
            }
            Err(error) => Err(error),
        };
        let is_kafka = env.router.core.directory.is_kafka_topic(&topic);
        env.router.out.emit(conn, ClientEvent::Partitions { request_id, outcome, is_kafka });
    }

    pub(crate) fn create_if_missing(&mut self, conn: ConnId, request_id: u64, topic: &str, env: &mut SessionEnv<'_>) {
        let name = env.authorize_topic(conn, topic, Operation::Lookup);
        if let Err(error) = env.take_lookup(conn, &name) {
            return env.reject_paced(conn, partitions_error(request_id, error));
        }
        let is_kafka = name.as_ref().is_ok_and(|name| env.router.core.directory.is_kafka_topic(name));
        let started = name.and_then(|name| {
            if let Ok(Partitions::Known(count)) = Self::partitions_of(&name, false, env) {
                return Ok(Some(count));
            }
            let count = match Self::partitions_of(&name, true, env)? {
                Partitions::ToCreate(_, count) => count,
                Partitions::Known(_) => env.router.check_topic_limits(&name, 1).map(|()| 1)?,
            };
            env.authorize(conn, Operation::AutoCreateTopic, tenancy::Object::Topic(&name))?;
            self.create_partitioned(conn, Requester::Kafka { request_id }, &name, count, env).map(|()| None)
        });
        if let Some(outcome) = started.transpose() {
            env.router.out.emit(conn, ClientEvent::Partitions { request_id, outcome, is_kafka });
        }
    }

    pub(super) fn partitions_of(
        name: &TopicName,
        may_create: bool,
        env: &SessionEnv<'_>,
    ) -> Result<Partitions, BrokerError> {
        let directory = &env.router.core.directory;
        match (name.partition(), directory.partitions(name)) {
            (Some(_), _) => return Ok(Partitions::Known(0)),
            _ if name.is_group_coordinator() || tenancy::FunctionTopic::of(name).is_some() => {
                return Ok(Partitions::Known(0));
            }
            _ if tenancy::ServiceTopic::of(name).is_some() && !directory.has_topic(name) => {
                return Err((ErrorCode::TopicNotFound, String::new()));
            }
            _ if name.is_coordinator() && directory.defaults().transactions => {
                if !env.router.core.is_format_6_enabled() {
                    return Err((ErrorCode::NotAllowed, api::txn::NEEDS_UPGRADE.to_owned()));
                }
                return Ok(Partitions::Known(u32::try_from(api::txn::COORDINATORS).unwrap_or(0)));
            }
            (None, Some(count)) => return Ok(Partitions::Known(count)),
            (None, None) if directory.has_topic(name) || env.router.topics.by_name.contains_key(name) => {
                return Ok(Partitions::Known(0));
            }
            (None, None) => (),
        }
        let creation = directory.effective_of_namespace(name.namespace()).map(|policies| policies.auto_topic_creation);
        let Some(creation) = creation.filter(|creation| may_create && creation.allow_auto_topic_creation) else {
            env.require_complete(name.namespace())?;
            return Err((ErrorCode::TopicNotFound, String::new()));
        };
        // A topic deleted here is recreated with the partition count it has in other regions.
        if let Some(count) = directory.tombstones().topic(name).and_then(|deleted| deleted.partitions) {
            return Ok(Partitions::ToCreate(name.clone(), count));
        }
        let partitioned = creation.topic_type.as_deref() == Some("partitioned");
        let count = creation.default_num_partitions.and_then(|count| u32::try_from(count).ok()).unwrap_or(1);
        if !partitioned || count == 0 {
            return Ok(Partitions::Known(0));
        }
        let count = count.min(directory.defaults().partitions_max());
        env.router.check_topic_limits(name, count as usize)?;
        Ok(Partitions::ToCreate(name.clone(), count))
    }

    /// Starts to create a partitioned topic. An error is not sent to the client.
    pub(super) fn create_partitioned(
        &mut self,
        conn: ConnId,
        requester: Requester,
        name: &TopicName,
        partitions: u32,
        env: &mut SessionEnv<'_>,
    ) -> Result<(), BrokerError> {
        let creation = Pending::Creation(Creation { conn, requester, topic: name.clone(), partitions });
        env.router.deleting_namespaces.require_open(env.now.mono, name.namespace())?;
        let mut record =
            PartitionedRecord { partitions, created_ms: Some(env.now.wall_ms), ..PartitionedRecord::default() };
        let key = keys::partitioned_key(name);
        let namespace = keys::namespace_key(name.namespace());
        let compare = vec![
            Compare::Exists { key: namespace },
            Compare::Absent { key: key.clone() },
            Compare::Absent { key: keys::topic_key(name) },
        ];
        if matches!(requester, Requester::Kafka { .. }) {
            record.properties.insert(tenancy::KAFKA_TOPIC.to_owned(), "true".to_owned());
        }
        let value = serde_json::to_vec(&record).unwrap_or_default().into();
        let mut writes = vec![Write::Put { key, value }];
        writes.extend(env.router.core.clear_topic_tombstone(name));
        let request = MetaRequest::Txn { compare, writes };
        env.router.core.begin_topic_creation(name, partitions as usize);
        let sent = self.pending.send_for(Some(name.tenant().clone()), request, creation, env.router.out);
        if sent.is_err() {
            return Err(Self::fail_creation(name, "too many topics are being created; try again", env));
        }
        Ok(())
    }

    /// Answers the client that waited for the store, or returns the outcome if a layout session did.
    pub(crate) fn handle_meta(
        &mut self,
        id: RequestId,
        response: &MetaResponse,
        env: &mut SessionEnv<'_>,
    ) -> Option<CreatedForLayout> {
        let Creation { conn, requester, topic, partitions } = match self.pending.take(id)? {
            Pending::Creation(creation) => creation,
            Pending::Lookup { conn, request_id, topic } => {
                if env.sessions.has(&conn) {
                    self.look_up(conn, request_id, Ok(topic), env);
                }
                return None;
            }
            Pending::Read(query) => {
                let stored =
                    if let MetaResponse::Value(Some(found)) = response { stored_partitions(found) } else { None };
                self.respond(query, stored, env);
                return None;
            }
        };
        let outcome = match response {
            MetaResponse::Committed { .. } => Ok(partitions),
            MetaResponse::Conflict { index, actual } => {
                env.router.core.end_topic_creation(&topic);
                Ok(match *index {
                    PARTITIONED_ABSENT => actual.as_ref().and_then(stored_partitions).unwrap_or(partitions),
                    NON_PARTITIONED_ABSENT => 0,
                    _ => partitions,
                })
            }
            other => Err(Self::fail_creation(&topic, &format!("{other:?}"), env)),
        };
        match requester {
            Requester::PartitionMetadata { request_id } | Requester::Kafka { request_id } => {
                let is_kafka = env.router.core.directory.is_kafka_topic(&topic);
                env.router.out.emit(conn, ClientEvent::Partitions { request_id, outcome, is_kafka });
                None
            }
            Requester::ScalableLookup { session_id } => {
                Some(CreatedForLayout { key: (conn, session_id), topic, outcome })
            }
        }
    }

    fn fail_creation(topic: &TopicName, reason: &str, env: &mut SessionEnv<'_>) -> BrokerError {
        env.router.core.end_topic_creation(topic);
        (ErrorCode::NotReady, format!("topic {topic} could not be created: {reason}"))
    }
}
