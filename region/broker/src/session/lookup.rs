//! Lookup and partition metadata, with automatic creation.

use crate::broker::Broker;
use crate::ownership::check::OwnershipCheck;
use crate::pending_meta::PendingMeta;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use base::{Now, RequestId, TopicName};
use context::owners::Component;
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::collections::BTreeMap;
use tenancy::{Operation, PartitionedRecord, keys};
use topic::open::CreateTopic;

/// Maximum number of partitioned topics being created at once.
const CREATIONS_MAX: usize = 10_000;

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
}

pub(crate) fn pending_creations() -> PendingMeta<Creation> {
    PendingMeta::new(Component::Partitions.id(), CREATIONS_MAX)
}

/// How many partitions a topic has.
pub(super) enum Partitions {
    Known(u32),
    /// The topic is to be created with this many.
    ToCreate(TopicName, u32),
}

impl Broker {
    pub(crate) fn handle_lookup(&mut self, now: Now, conn: ConnId, request_id: u64, topic: &str) {
        let name = self.authorize_topic(conn, topic, Operation::Lookup);
        if let Err(error) = self.take_lookup(now, conn, &name) {
            return self.reject_paced(now, conn, ClientEvent::Lookup { request_id, outcome: Err(error) });
        }
        match name.and_then(|name| self.require_namespace(&name).map(|()| name)) {
            Ok(name) if self.redirect_lookup(now, conn, request_id, &name) => (),
            Ok(name) => self.with_bundles(now, |bundles, env| bundles.look_up(conn, request_id, &name, env)),
            Err(error) => self.out.emit(conn, ClientEvent::Lookup { request_id, outcome: Err(error) }),
        }
    }

    /// Neither a denied request nor a super user's counts against the tenant's rate.
    pub(super) fn take_lookup(
        &mut self,
        now: Now,
        conn: ConnId,
        name: &Result<TopicName, BrokerError>,
    ) -> Result<(), BrokerError> {
        let name = name.as_ref().ok().filter(|_| !self.is_super_user(conn));
        name.map_or(Ok(()), |name| self.limits.take_lookup(now, name, &self.core.directory))
    }

    pub(crate) fn require_namespace(&self, name: &TopicName) -> Result<(), BrokerError> {
        if self.core.directory.namespace(name.namespace()).is_some() {
            return Ok(());
        }
        Err((ErrorCode::TopicNotFound, format!("namespace {} does not exist; create it first", name.namespace())))
    }

    pub(crate) fn handle_get_partitions(&mut self, now: Now, conn: ConnId, request_id: u64, topic: &str, create: bool) {
        let name = self.authorize_topic(conn, topic, Operation::Lookup);
        if let Err(error) = self.take_lookup(now, conn, &name) {
            return self.reject_paced(now, conn, ClientEvent::Partitions { request_id, outcome: Err(error) });
        }
        let outcome = match name.and_then(|name| self.partitions_of(&name, create)) {
            Ok(Partitions::Known(partitions)) => Ok(partitions),
            Ok(Partitions::ToCreate(topic, partitions)) => {
                let requester = Requester::PartitionMetadata { request_id };
                return self.create_partitioned(now, conn, requester, &topic, partitions);
            }
            Err(error) => Err(error),
        };
        self.out.emit(conn, ClientEvent::Partitions { request_id, outcome });
    }

    pub(super) fn partitions_of(&self, name: &TopicName, may_create: bool) -> Result<Partitions, BrokerError> {
        let directory = &self.core.directory;
        match (name.partition(), directory.partitions(name)) {
            (Some(_), _) => return Ok(Partitions::Known(0)),
            (None, Some(count)) => return Ok(Partitions::Known(count)),
            (None, None) if directory.has_topic(name) || self.topics.by_name.contains_key(name) => {
                return Ok(Partitions::Known(0));
            }
            (None, None) => (),
        }
        let creation = directory.effective_of_namespace(name.namespace()).map(|policies| policies.auto_topic_creation);
        let Some(creation) = creation.filter(|creation| may_create && creation.allow_auto_topic_creation) else {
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
        self.check_topic_limits(name, count as usize)?;
        Ok(Partitions::ToCreate(name.clone(), count))
    }

    pub(super) fn create_partitioned(
        &mut self,
        now: Now,
        conn: ConnId,
        requester: Requester,
        name: &TopicName,
        partitions: u32,
    ) {
        let creation = Creation { conn, requester, topic: name.clone(), partitions };
        if let Err(error) = self.deleting_namespaces.require_open(now.mono, name.namespace()) {
            return self.finish_creation(now, &creation, Err(error));
        }
        let record = PartitionedRecord { partitions, created_ms: Some(now.wall_ms), properties: BTreeMap::new() };
        let key = keys::partitioned_key(name);
        let value = serde_json::to_vec(&record).unwrap_or_default().into();
        let namespace = keys::namespace_key(name.namespace());
        let compare = vec![Compare::Exists { key: namespace }, Compare::Absent { key: key.clone() }];
        let mut writes = vec![Write::Put { key, value }];
        writes.extend(self.core.clear_topic_tombstone(name));
        let request = MetaRequest::Txn { compare, writes };
        self.topics.creating.begin(name);
        if let Err(creation) =
            self.sessions.creations.send_for(Some(name.tenant().clone()), request, creation, &mut self.out)
        {
            self.fail_creation(now, &creation, "too many topics are being created; try again");
        }
    }

    pub(crate) fn handle_partitions_stored(&mut self, now: Now, id: RequestId, response: &MetaResponse) {
        let Some(creation) = self.sessions.creations.take(id) else { return };
        let partitions = match response {
            MetaResponse::Committed { .. } => creation.partitions,
            MetaResponse::Conflict { .. } => {
                self.topics.creating.end(&creation.topic);
                self.core.directory.partitions(&creation.topic).unwrap_or(creation.partitions)
            }
            other => return self.fail_creation(now, &creation, &format!("{other:?}")),
        };
        self.finish_creation(now, &creation, Ok(partitions));
    }

    fn fail_creation(&mut self, now: Now, creation: &Creation, reason: &str) {
        self.topics.creating.end(&creation.topic);
        let text = format!("topic {} could not be created: {reason}", creation.topic);
        self.finish_creation(now, creation, Err((ErrorCode::NotReady, text)));
    }

    fn finish_creation(&mut self, now: Now, creation: &Creation, outcome: Result<u32, BrokerError>) {
        match creation.requester {
            Requester::PartitionMetadata { request_id } => {
                self.out.emit(creation.conn, ClientEvent::Partitions { request_id, outcome });
            }
            Requester::ScalableLookup { session_id } => {
                self.on_layout_topic_created(now, (creation.conn, session_id), &creation.topic, outcome);
            }
        }
    }

    /// Whether a topic may be opened, and what to do when it does not exist.
    ///
    /// # Errors
    /// `TopicNotFound`, or the limit that a new topic would exceed.
    pub(crate) fn creation_rule(
        &self,
        name: &TopicName,
        may_create: bool,
        check: OwnershipCheck,
    ) -> Result<CreateTopic, BrokerError> {
        self.require_namespace(name)?;
        self.bundles.require_owned(&self.core, name)?;
        let directory = &self.core.directory;
        let exists = directory.has_topic(name) || self.topics.by_name.contains_key(name);
        if exists && name.is_persistent() {
            return Ok(CreateTopic::Never);
        }
        let fresh = CreateTopic::IfAbsent { properties: BTreeMap::new() };
        if self.core.is_existing_partition(name) {
            return Ok(fresh);
        }
        let policies = directory.effective_of_namespace(name.namespace());
        let allowed = may_create && policies.as_ref().is_some_and(|p| p.auto_topic_creation.allow_auto_topic_creation);
        if exists {
            // An idle non-persistent topic may be closing right now.
            return Ok(if allowed { fresh } else { CreateTopic::Never });
        }
        if directory.partitions(name).is_some_and(|count| count > 0) {
            let text = format!("topic {name} is partitioned; use its partitions");
            return Err((ErrorCode::NotAllowed, text));
        }
        if !allowed {
            return Err((ErrorCode::TopicNotFound, format!("Topic {name} does not exist; create it first")));
        }
        if self.core.is_surplus_partition(name) {
            return Err(self.surplus_partition_error(name, check));
        }
        self.check_topic_limits(name, 1)?;
        Ok(fresh)
    }

    /// The error for a partition index beyond the count; retriable if the partition may have just been added.
    fn surplus_partition_error(&self, name: &TopicName, check: OwnershipCheck) -> BrokerError {
        let topic = name.partitioned();
        let count = self.core.directory.partitions(&topic).unwrap_or(0);
        let text = format!("topic {topic} has {count} partitions, from 0, and {name} is none of them");
        match check {
            OwnershipCheck::Done => (ErrorCode::NotAllowed, format!("{text}: raise their number first")),
            OwnershipCheck::NotDone | OwnershipCheck::Failed => {
                (ErrorCode::NotReady, format!("{text} as far as this node knows: try again"))
            }
        }
    }
}
