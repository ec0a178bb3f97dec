//! A connection's namespace, and the calls that handlers make to the node within it.

use crate::errors::{self, Error, Origin};
use crate::task::{AdminMethod, AdminRequest, Call, Reply, Task};
use api::admin_command::FailureCause;
use api::event::{ClientEvent, ErrorCode, LookupResult};
use api::group::{GroupError, GroupOp, GroupReply, GroupRequest, Isolation, coordinator_topic};
use api::nodes::NodeList;
use api::offsets::{OffsetQuery, Offsets, OffsetsRequest};
use api::request::{ClientRequest, ListNamespaceRequest, ListingStyle};
use api::share_group::ShareOp;
use api::topic_id::{FoundTopic, TopicId, TopicQuery};
use base::{Domain, NamespaceName, TopicName};
use kafka_protocol::ResponseError as Code;
use serde_json::Value;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;
use uuid::Uuid;

/// Kafka's limit.
pub(crate) const NAME_BYTES_MAX: usize = 249;

/// A call over the tenant's lookup rate is repeated for 20 s, which is less than the request time-out of clients.
const RETRY_DELAY: Duration = Duration::from_millis(250);
const RETRIES_MAX: u32 = 80;

/// A task that may fail with one of Kafka's errors.
pub(crate) type Fallible<T> = Task<Result<T, Error>>;

/// What handlers know of an authenticated connection.
#[derive(Clone)]
pub(crate) struct Scope {
    pub namespace: NamespaceName,
    /// The login as an Authorization header.
    pub authorization: Option<Arc<str>>,
    pub local: (Arc<str>, u16),
    pub peer_host: Arc<str>,
    pub is_tls: bool,
    /// The advertised listener of its port, which may have the name of a zone.
    pub listener: Option<Arc<str>>,
    /// The node's `maxMessageSize`.
    pub message_bytes_max: u32,
    pub listing_bytes: ListingBytes,
}

/// The memory that the request in progress holds for a list of all topics, which the connection's tenant is charged for.
#[derive(Clone, Default)]
pub(crate) struct ListingBytes(Arc<AtomicUsize>);

impl ListingBytes {
    pub(crate) fn get(&self) -> usize {
        self.0.load(Relaxed)
    }

    pub(crate) fn add(&self, bytes: usize) {
        self.0.fetch_add(bytes, Relaxed);
    }

    pub(crate) fn clear(&self) {
        self.0.store(0, Relaxed);
    }
}

pub(crate) fn is_name_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-')
}

pub(crate) fn path_segment(text: &str) -> String {
    percent_encoding::utf8_percent_encode(text, percent_encoding::NON_ALPHANUMERIC).to_string()
}

impl Scope {
    /// Whether a re-authentication may replace it with `new`. The broker would not check a secret that follows a certificate.
    pub(crate) fn is_renewed_by(&self, new: &Self) -> bool {
        self.namespace == new.namespace && self.authorization.is_some() == new.authorization.is_some()
    }

    pub(crate) fn topic(&self, name: &str) -> Result<TopicName, Error> {
        let invalid = |rule: &str| Error::new(Code::InvalidTopicException, format!("topic name '{name:.249}' {rule}"));
        if name.len() > NAME_BYTES_MAX || !name.bytes().all(is_name_byte) || matches!(name, "" | "." | "..") {
            return Err(invalid("must have 1 to 249 letters, digits, dots, underscores and hyphens"));
        }
        match TopicName::new(Domain::Persistent, self.namespace.clone(), name) {
            Ok(topic) if topic.partition().is_some() => Err(invalid("ends like a partition; remove -partition-N")),
            Ok(topic) if topic.is_system() => Err(invalid("is reserved; use another name")),
            Ok(topic) => Ok(topic),
            Err(error) => Err(invalid(&format!("is invalid: {error}"))),
        }
    }

    /// A topic and its number of partitions, which is 0 if it is not partitioned.
    pub(crate) fn existing(&self, name: &str) -> Fallible<(TopicName, u32)> {
        self.partitions(name, |request_id, topic| ClientRequest::GetPartitions { request_id, topic, create: false })
    }

    /// Like [`Self::existing`], but creates the topic if the namespace allows it.
    pub(crate) fn existing_or_new(&self, name: &str) -> Fallible<(TopicName, u32)> {
        self.partitions(name, |request_id, topic| ClientRequest::CreateIfMissing { request_id, topic })
    }

    fn partitions(&self, name: &str, request: fn(u64, String) -> ClientRequest) -> Fallible<(TopicName, u32)> {
        Task::Done(self.topic(name)).and_then(move |topic| {
            let full_name = topic.to_string();
            throttled(move |id| request(id, full_name.clone()), RETRIES_MAX).map(move |event| match event {
                Some(ClientEvent::Partitions { outcome: Err((ErrorCode::TopicNotFound, _)), .. }) => {
                    Err(Error::new(Code::UnknownTopicOrPartition, format!("topic {topic} does not exist")))
                }
                Some(ClientEvent::Partitions { outcome, .. }) => Ok((topic, outcome?)),
                other => Err(rejection(other)),
            })
        })
    }

    /// Like [`Self::existing`], for an id.
    pub(crate) fn topic_by_id(&self, id: Uuid) -> Fallible<(TopicName, u32)> {
        find_topic(TopicQuery::Id(self.namespace.clone(), TopicId(id.as_u128()))).map(|found| match found {
            Ok(found) => Ok((found.name, found.info.partitions)),
            Err(error) if error.kind == Code::UnknownTopicOrPartition => {
                Err(Error { kind: Code::UnknownTopicId, ..error })
            }
            Err(error) => Err(error),
        })
    }

    /// The full name of the topic that stores a partition.
    pub(crate) fn log(&self, name: &str, index: i32) -> Fallible<String> {
        self.existing(name).map(move |found| {
            let (topic, partitions) = found?;
            log_of(&topic, partitions, index)
        })
    }

    /// Lists the names of the topics that match the pattern, if there is one.
    pub(crate) fn list(&self, pattern: Option<String>) -> Task<Option<ClientEvent>> {
        let request = ListNamespaceRequest {
            request_id: 0,
            namespace: self.namespace.to_string(),
            domains: &[Domain::Persistent],
            style: ListingStyle::LocalTopics,
            pattern,
            known_hash: None,
        };
        let with_id = move |request_id| ListNamespaceRequest { request_id, ..request.clone() };
        throttled(move |id| ClientRequest::ListNamespace(Box::new(with_id(id))), RETRIES_MAX)
    }

    pub(crate) fn group(&self, group: &str, op: GroupOp) -> Task<Result<GroupReply, GroupError>> {
        self.group_with(Isolation::None, group, op)
    }

    pub(crate) fn group_with(
        &self,
        isolation: Isolation,
        group: &str,
        op: GroupOp,
    ) -> Task<Result<GroupReply, GroupError>> {
        let namespace = self.namespace.clone();
        let group = group.to_owned();
        // Clients send a listing to every node.
        let coordinator = coordinator_topic(&namespace).filter(|_| op != GroupOp::List);
        let request = move |request_id| GroupRequest { request_id, namespace, group, op, isolation };
        call(|id| ClientRequest::Group(Box::new(request(id)))).then(|event| {
            let Some(ClientEvent::Group(response)) = event else { return Task::Done(Err(GroupError::Unavailable)) };
            match coordinator.filter(|_| matches!(response.outcome, Err(GroupError::NotCoordinator))) {
                Some(topic) => request_owner(topic.to_string()).map(|()| response.outcome),
                None => Task::Done(response.outcome),
            }
        })
    }

    pub(crate) fn share_group(&self, group: &str, op: ShareOp) -> Fallible<GroupReply> {
        self.group(group, GroupOp::Share(op)).map(|outcome| outcome.map_err(errors::of_share_group))
    }

    /// Calls the admin API for a topic. `target` is the rest of the path, with a query. `invalid` is the code of a refusal.
    pub(crate) fn admin(
        &self,
        method: AdminMethod,
        (topic, target): (&TopicName, &str),
        body: &Value,
        invalid: Code,
    ) -> Fallible<Value> {
        self.admin_at(
            method,
            &format!("/admin/v2/persistent/{}/{}{target}", self.namespace, topic.local()),
            body,
            invalid,
        )
    }

    /// Like [`Self::admin_at`], for what Kafka regards as part of the cluster. One request of a client can need many, so it waits
    /// for the tenant's rate instead of failing.
    pub(crate) fn cluster_admin(&self, method: AdminMethod, target: String, body: Value) -> Fallible<Value> {
        self.clone().cluster_admin_with(RETRIES_MAX, method, target, body)
    }

    fn cluster_admin_with(self, retries: u32, method: AdminMethod, target: String, body: Value) -> Fallible<Value> {
        self.admin_at(method, &target, &body, Code::InvalidRequest).then(move |outcome| {
            let Err(error) = outcome else { return Task::Done(outcome) };
            let kind = match error.kind {
                Code::RequestTimedOut if retries > 0 => {
                    return Task::call(Call::Sleep(RETRY_DELAY), drop)
                        .then(move |()| self.cluster_admin_with(retries - 1, method, target, body));
                }
                Code::TopicAuthorizationFailed => Code::ClusterAuthorizationFailed,
                Code::UnknownTopicOrPartition => Code::ResourceNotFound,
                _ if error.origin == Origin::Admin(FailureCause::LimitReached) => Code::PolicyViolation,
                _ if error.origin == Origin::Admin(FailureCause::AuthorizationDisabled) => Code::SecurityDisabled,
                other => other,
            };
            Task::Done(Err(Error { kind, ..error }))
        })
    }

    /// Like [`Self::admin`], for any path.
    pub(crate) fn admin_at(&self, method: AdminMethod, target: &str, body: &Value, invalid: Code) -> Fallible<Value> {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let request = AdminRequest {
            method,
            path: path.to_owned(),
            query: format!("redirect=false&{query}"),
            body: if body.is_null() { String::new() } else { body.to_string() }.into(),
            authorization: self.authorization.as_deref().map(str::to_owned),
        };
        Task::call(Call::Admin(request), move |reply| {
            let Some(Reply::Admin(reply)) = reply else { return Err(rejection(None)) };
            let value: Value = serde_json::from_slice(&reply.body).unwrap_or_default();
            match reply.status {
                200..300 => Ok(value),
                status => Err(errors::of_status(
                    status,
                    reply.cause,
                    invalid,
                    value["reason"].as_str().unwrap_or("").to_owned(),
                )),
            }
        })
    }
}

fn find_topic(query: TopicQuery) -> Fallible<FoundTopic> {
    call(|request_id| ClientRequest::FindTopic { request_id, query: Box::new(query) }).map(|event| match event {
        Some(ClientEvent::FoundTopic(found)) => Ok(*found),
        other => Err(rejection(other)),
    })
}

/// The id of a topic that is known to exist.
pub(crate) fn topic_id(topic: &TopicName) -> Fallible<Uuid> {
    known_topic(topic).map(|found| Ok(Uuid::from_u128(found?.info.id.0)))
}

/// Tries twice, because the node's view may lack a topic that was just created.
pub(crate) fn known_topic(topic: &TopicName) -> Fallible<FoundTopic> {
    let query = TopicQuery::Name(topic.clone());
    find_topic(query.clone()).then(|found| match found {
        Err(error) if error.kind == Code::UnknownTopicOrPartition => {
            Task::call(Call::Sleep(RETRY_DELAY), drop).then(|()| find_topic(query))
        }
        other => Task::Done(other),
    })
}

/// The full name of a partition's log. A topic that is not partitioned is its own partition 0.
pub(crate) fn log_of(topic: &TopicName, partitions: u32, index: i32) -> Result<String, Error> {
    match u32::try_from(index) {
        Ok(0) if partitions == 0 => Ok(topic.to_string()),
        Ok(index) if index < partitions => Ok(topic.with_partition(index).to_string()),
        _ => Err(Error::new(Code::UnknownTopicOrPartition, format!("topic {topic} has no partition {index}"))),
    }
}

pub(crate) fn call(request: impl FnOnce(u64) -> ClientRequest + Send + 'static) -> Task<Option<ClientEvent>> {
    Task::call(Call::Node(Box::new(request)), |reply| match reply? {
        Reply::Node(event) => Some(event),
        Reply::Admin(_) | Reply::Forwarded(_) | Reply::Elapsed => None,
    })
}

/// A call that counts against the lookup rate, or against the listings that may wait. One request of a client needs many, so it waits for quota instead of failing.
fn throttled(
    request: impl Fn(u64) -> ClientRequest + Clone + Send + 'static,
    retries: u32,
) -> Task<Option<ClientEvent>> {
    call(request.clone()).then(move |event| {
        let error = match &event {
            Some(ClientEvent::Partitions { outcome, .. }) => outcome.as_ref().err(),
            Some(ClientEvent::Lookup { outcome, .. }) => outcome.as_ref().err(),
            Some(ClientEvent::Offsets(response)) => response.outcome.as_ref().err(),
            _ => None,
        };
        let is_throttled = matches!(error, Some((ErrorCode::LookupThrottled, _)))
            || matches!(event, Some(ClientEvent::Rejected { code: ErrorCode::TooMany, .. }));
        if retries == 0 || !is_throttled || base::seeded::is_active("KafkaLookupQuotaNotAwaited") {
            return Task::Done(event);
        }
        Task::call(Call::Sleep(RETRY_DELAY), drop).then(move |()| throttled(request, retries - 1))
    })
}

/// The error for a reply other than the expected one.
pub(crate) fn rejection(event: Option<ClientEvent>) -> Error {
    match event {
        Some(ClientEvent::Rejected { code, text, .. } | ClientEvent::ConsumerRejected { code, text, .. }) => {
            (code, text).into()
        }
        _ => Error::new(Code::UnknownServerError, "the broker sent an unexpected response"),
    }
}

pub(crate) fn succeeded(event: Option<ClientEvent>) -> Result<(), Error> {
    if matches!(event, Some(ClientEvent::Success { .. })) { Ok(()) } else { Err(rejection(event)) }
}

pub(crate) fn nodes(namespace: NamespaceName) -> Fallible<NodeList> {
    call(|request_id| ClientRequest::ListNodes { request_id, namespace }).map(|event| match event {
        Some(ClientEvent::Nodes(list)) => Ok(*list),
        other => Err(rejection(other)),
    })
}

pub(crate) fn lookup(topic: String) -> Fallible<LookupResult> {
    throttled(move |request_id| ClientRequest::Lookup { request_id, topic: topic.clone() }, RETRIES_MAX).map(|event| {
        match event {
            Some(ClientEvent::Lookup { outcome, .. }) => Ok(outcome?),
            other => Err(rejection(other)),
        }
    })
}

/// Looks a topic up without waiting, which gives it an owner. A client that asks only a standby region would never cause that.
fn request_owner(topic: String) -> Task<()> {
    Task::call(
        Call::NodeWithin(Duration::ZERO, Box::new(|request_id| ClientRequest::Lookup { request_id, topic })),
        drop,
    )
}

/// Runs a task that needs this node to own the topic.
pub(crate) fn at_owner<T: Send + 'static>(topic: String, task: Fallible<T>) -> Fallible<T> {
    task.then(|outcome| match &outcome {
        Err(error) if error.kind == Code::NotLeaderOrFollower => request_owner(topic).map(|()| outcome),
        _ => Task::Done(outcome),
    })
}

pub(crate) fn offsets(topic: String, query: OffsetQuery) -> Fallible<Offsets> {
    let log = topic.clone();
    let request = move |request_id| OffsetsRequest { request_id, topic: topic.clone(), query, create: false };
    let found =
        throttled(move |id| ClientRequest::Offsets(Box::new(request(id))), RETRIES_MAX).map(|event| match event {
            Some(ClientEvent::Offsets(response)) => Ok(response.outcome?),
            other => Err(rejection(other)),
        });
    at_owner(log, found)
}
