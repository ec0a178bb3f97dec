//! What the components of a host share: the time, its sessions, and the queues of effects and events.

use crate::io::{Effect, HostConfig, LOCAL};
use api::admin_command::FailureCause;
use api::event::{BrokerError, ClientEvent, ErrorCode, Limit};
use api::hosted::HostRequest;
use api::request::ClientRequest;
use api::usage::Amount;
use base::{Backoff, Mono, NodeId, Now};
use bytes::Bytes;
use service::{ClientId, Error, ErrorKind, Event};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// How long an operation is retried.
pub(crate) const OPERATION_TIMEOUT: Duration = Duration::from_secs(60);
/// How long one request waits for its response.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

const COUNTER_BITS: u32 = 16;
const PARTITION_BITS: u32 = 14;

/// Generates ids that name a task and one of its partitions, so that responses are routed without a table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ids {
    prefix: u64,
    counter: u16,
}

impl Ids {
    /// For requests about the whole topic. A topic has fewer partitions.
    pub(crate) const TOPIC: usize = (1 << PARTITION_BITS) - 1;

    pub(crate) fn new(task: u64, partition: usize) -> Self {
        Self { prefix: (task << PARTITION_BITS | partition as u64) << COUNTER_BITS, counter: 0 }
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.counter = self.counter.wrapping_add(1);
        self.prefix | u64::from(self.counter)
    }

    pub(crate) fn task_of(id: u64) -> u64 {
        id >> (PARTITION_BITS + COUNTER_BITS)
    }

    pub(crate) fn partition_of(id: u64) -> usize {
        (id >> COUNTER_BITS) as usize & Self::TOPIC
    }
}

pub(crate) enum Reply {
    Event(ClientEvent),
    Http(u16, Bytes, FailureCause),
}

/// For all requests to brokers and the admin API.
pub(crate) const RETRY: Backoff = Backoff::from_millis(8, 1_024);

pub(crate) struct Context {
    pub now: Now,
    pub config: HostConfig,
    /// Its local name.
    pub state_topic: String,
    /// Unique to this run.
    pub producer_name: String,
    /// The end of that name in all shards that started with this term and step of the primary region.
    peer_suffix: Option<String>,
    /// The epoch of the state topic's exclusive producer, once that is open. A later host has a higher one.
    pub host_epoch: Option<u64>,
    pub effects: Vec<Effect>,
    pub events: VecDeque<Event>,
    /// The senders and sizes of completed publishes.
    pub completed: Vec<(ClientId, usize)>,
    pub paused_sessions: BTreeSet<usize>,
    /// In one of several shards: the session of each open consumer, by the local name of its log.
    pub shard_consumers: BTreeMap<String, usize>,
    /// To topics of the storage classes `disk` and `object`.
    pub bytes_in_flight: [usize; 2],
    /// The reads that older owners have billed, less the deliveries that the host has left unreported in return.
    pub prepaid: Amount,
    /// The host has been told to stop, or has failed, so another one may be running.
    pub is_stopping: bool,
    /// The earliest time that the running task has asked to be polled at.
    pub wake_at: Option<Mono>,
    sessions: BTreeMap<usize, NodeId>,
    last_session: usize,
}

impl Context {
    pub(crate) fn new(now: Now, config: HostConfig) -> Self {
        let primary = config.replication.primary.filter(|_| !config.metadata.shard.is_alone());
        let peer_suffix = primary.map(|(term, step)| format!("-{term}.{step}"));
        Self {
            now,
            state_topic: service::Shard::state_topic(config.kind, config.metadata.shard.index),
            producer_name: format!("{}-{:x}{}", config.kind.name(), config.seed, peer_suffix.as_deref().unwrap_or("")),
            peer_suffix,
            config,
            host_epoch: None,
            effects: Vec::new(),
            events: VecDeque::new(),
            completed: Vec::new(),
            paused_sessions: BTreeSet::new(),
            shard_consumers: BTreeMap::new(),
            bytes_in_flight: [0; 2],
            prepaid: Amount::default(),
            is_stopping: false,
            wake_at: None,
            sessions: BTreeMap::new(),
            last_session: LOCAL,
        }
    }

    #[cfg(test)]
    pub(crate) fn for_test() -> Self {
        let config = HostConfig {
            kind: service::Kind::Amqp,
            namespace: base::NamespaceName::parse("a/b").unwrap(),
            region: String::new(),
            replication: Default::default(),
            metadata: Default::default(),
            account: Default::default(),
            message_bytes_max: 1,
            seed: 1,
        };
        Self::new(Now { mono: Mono(0), wall_ms: 0 }, config)
    }

    /// Whether the name has the form of [`Self::producer_name`].
    pub(crate) fn is_service_producer(&self, name: &str) -> bool {
        let mut parts = name.split('-');
        parts.next() == Some(self.config.kind.name())
            && parts.next().is_some_and(|seed| u64::from_str_radix(seed, 16).is_ok())
    }

    /// See [`service::Received::is_from_peer`].
    pub(crate) fn is_peer_producer(&self, name: &str) -> bool {
        self.peer_suffix.as_deref().is_some_and(|suffix| name.ends_with(suffix) && self.is_service_producer(name))
    }

    /// Whether this host applies the storage quota to its messages for a topic. The topic would also refuse MQTT's deletions and
    /// AMQP's dead letters.
    pub(crate) fn checks_storage_quota(&self, topic: &str) -> bool {
        self.config.kind == service::Kind::Amqp || topic == service::MQTT_TOPIC
    }

    pub(crate) fn request(&mut self, session: usize, request: ClientRequest) {
        self.effects.push(Effect::Request(session, request));
    }

    pub(crate) fn request_node(&mut self, request: HostRequest) {
        self.request(LOCAL, ClientRequest::Host(Box::new(request)));
    }

    pub(crate) fn wake(&mut self, at: Mono) {
        self.wake_at = base::earliest(self.wake_at, Some(at));
    }

    /// Whether this time has come. If not, the running task is polled then.
    pub(crate) fn is_due(&mut self, at: Mono) -> bool {
        if at > self.now.mono {
            self.wake(at);
        }
        at <= self.now.mono
    }

    /// The time after this delay, at which the running task is polled.
    pub(crate) fn wake_after(&mut self, delay: Duration) -> Mono {
        self.wake(self.now.mono + delay);
        self.now.mono + delay
    }

    pub(crate) fn session_on(&mut self, node: NodeId) -> usize {
        if let Some((session, _)) = self.sessions.iter().find(|(_, other)| **other == node) {
            return *session;
        }
        self.last_session += 1;
        self.sessions.insert(self.last_session, node);
        self.effects.push(Effect::OpenSession(self.last_session, node));
        self.last_session
    }

    pub(crate) fn is_open(&self, session: usize) -> bool {
        session == LOCAL || self.sessions.contains_key(&session)
    }

    /// Counts messages that the service gets from the owner in this session.
    pub(crate) fn record_read(&mut self, session: usize, amount: Amount) {
        let billing = &self.config.metadata.nodes_billing_reads;
        if self.sessions.get(&session).is_some_and(|owner| billing.contains(&owner.node())) {
            self.prepaid += amount;
        }
    }

    pub(crate) fn end_session(&mut self, session: usize) {
        self.sessions.remove(&session);
        self.paused_sessions.remove(&session);
    }

    pub(crate) fn full_name(&self, topic: &str) -> String {
        format!("persistent://{}/{topic}", self.config.namespace)
    }
}

/// `Unavailable` is worth a retry.
pub(crate) fn error_of((code, text): BrokerError) -> Error {
    let kind = match code {
        ErrorCode::TopicNotFound | ErrorCode::SubscriptionNotFound => ErrorKind::NotFound,
        ErrorCode::TooLarge | ErrorCode::LimitReached(Limit::MessageSize) => ErrorKind::TooLarge,
        ErrorCode::BacklogQuotaExceeded
        | ErrorCode::TooMany
        | ErrorCode::LimitReached(Limit::Subscriptions | Limit::Producers | Limit::Consumers) => {
            ErrorKind::QuotaExceeded
        }
        ErrorCode::NotAllowed
        | ErrorCode::Invalid
        | ErrorCode::InvalidName
        | ErrorCode::Unauthorized
        | ErrorCode::ProducerFenced
        | ErrorCode::Terminated
        | ErrorCode::IncompatibleSchema => ErrorKind::NotAllowed,
        ErrorCode::NotReady
        | ErrorCode::NodeUnavailable
        | ErrorCode::Storage
        | ErrorCode::Checksum
        | ErrorCode::Unauthenticated
        | ErrorCode::ConsumerNotFound
        | ErrorCode::ProducerBusy
        | ErrorCode::BacklogQuotaHold
        | ErrorCode::ConsumerBusy
        | ErrorCode::HashRangeConflict
        | ErrorCode::CoordinatorNotFound
        | ErrorCode::TxnNotFound
        | ErrorCode::InvalidTxnStatus
        | ErrorCode::TxnConflict
        | ErrorCode::OutOfOrderSequence
        | ErrorCode::InvalidTimestamp
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::Failed
        | ErrorCode::NotOwned
        | ErrorCode::LookupThrottled
        | ErrorCode::StorageSlow => ErrorKind::Unavailable,
    };
    Error { kind, text }
}

pub(crate) fn unavailable(topic: &str) -> Error {
    Error { kind: ErrorKind::Unavailable, text: format!("topic {topic} is unavailable; try again later") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_error_has_its_kind_for_services() {
        let table: &[(ErrorKind, &[ErrorCode])] = &[
            (ErrorKind::NotFound, &[ErrorCode::TopicNotFound, ErrorCode::SubscriptionNotFound]),
            (ErrorKind::TooLarge, &[ErrorCode::TooLarge, ErrorCode::LimitReached(Limit::MessageSize)]),
            (
                ErrorKind::QuotaExceeded,
                &[
                    ErrorCode::BacklogQuotaExceeded,
                    ErrorCode::TooMany,
                    ErrorCode::LimitReached(Limit::Subscriptions),
                    ErrorCode::LimitReached(Limit::Producers),
                    ErrorCode::LimitReached(Limit::Consumers),
                ],
            ),
            (
                ErrorKind::NotAllowed,
                &[
                    ErrorCode::NotAllowed,
                    ErrorCode::Invalid,
                    ErrorCode::InvalidName,
                    ErrorCode::Unauthorized,
                    ErrorCode::ProducerFenced,
                    ErrorCode::Terminated,
                    ErrorCode::IncompatibleSchema,
                ],
            ),
            (
                ErrorKind::Unavailable,
                &[
                    ErrorCode::NotReady,
                    ErrorCode::NodeUnavailable,
                    ErrorCode::Storage,
                    ErrorCode::Checksum,
                    ErrorCode::Unauthenticated,
                    ErrorCode::ConsumerNotFound,
                    ErrorCode::ProducerBusy,
                    ErrorCode::BacklogQuotaHold,
                    ErrorCode::ConsumerBusy,
                    ErrorCode::HashRangeConflict,
                    ErrorCode::CoordinatorNotFound,
                    ErrorCode::TxnNotFound,
                    ErrorCode::InvalidTxnStatus,
                    ErrorCode::TxnConflict,
                    ErrorCode::OutOfOrderSequence,
                    ErrorCode::InvalidTimestamp,
                    ErrorCode::NotEnoughReplicas,
                    ErrorCode::Failed,
                    ErrorCode::NotOwned,
                    ErrorCode::LookupThrottled,
                    ErrorCode::StorageSlow,
                ],
            ),
        ];
        for code in ErrorCode::ALL {
            let (expected, _) = table.iter().find(|(_, codes)| codes.contains(&code)).unwrap();
            assert_eq!(error_of((code, String::new())).kind, *expected, "{code:?}");
        }
    }
}
