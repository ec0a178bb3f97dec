//! The connections of one identity, and the requests that find topics.

use super::connection::{Connection, REQUEST_TIMEOUT};
use super::schema;
use super::settings::{Dialer, Mode, Settings, choose_url};
use crate::access::{Caller, Credentials, DIRECT_CONNECT_TIMEOUT, ServiceUrl};
use crate::clock;
use crate::error::ClientError;
use crate::notice::Notice;
use crate::task::lock;
use base::{Backoff, NamespaceName, TopicName};
use bytes::Bytes;
use entry::message::Schema;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::sync::{Arc, Mutex, Once};
use std::time::{Duration, Instant};
use wire::payload::Partitioner;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_lookup_topic_response::LookupType;
use wire::pulsar::{
    BaseCommand, CommandGetSchema, CommandGetTopicsOfNamespace, CommandLookupTopic, CommandPartitionedTopicMetadata,
    ServerError,
};

const REDIRECTS_MAX: usize = 20;
/// Bounds what the response of another cluster allocates.
const PARTITIONS_MAX: u32 = 100_000;
const WORKER_CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// A tool's connect timeout if there is another server to try.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(3);
const IN_FLIGHT_MAX: usize = 100;
const THROTTLED_BACKOFF: Backoff = Backoff::from_millis(100, 250);
/// Throttled requests are retried until none has succeeded for this long.
const THROTTLED_TIME_MAX: Duration = Duration::from_secs(5);

/// Connects on first use. Clones share the connections, one per node.
#[derive(Clone)]
pub struct Client {
    url: ServiceUrl,
    settings: Arc<Settings>,
    pool: Arc<tokio::sync::Mutex<Pool>>,
    /// Held while choosing the route to a node, so that concurrent lookups wait for an unreachable address only once.
    routing: Arc<tokio::sync::Mutex<()>>,
    /// `None` if a lookup over the tenant's quota fails at once.
    quota_wait: Option<Arc<QuotaWait>>,
    pub(super) quota_role: Option<Arc<str>>,
}

/// What the lookups of one client share while they wait for the tenant's quota.
struct QuotaWait {
    last_admitted: Mutex<Instant>,
    notice: Once,
}

#[derive(Default)]
struct Pool {
    connections: Vec<Arc<Connection>>,
    /// The region of the last redirect. A reconnect tries it before the service URL.
    primary: Option<ServiceUrl>,
}

impl Pool {
    fn remove_closed(&mut self) {
        for closed in self.connections.extract_if(.., |connection| !connection.is_open()) {
            self.primary = closed.redirect().or_else(|| self.primary.take());
        }
    }
}

/// What a topic name stands for.
pub(super) struct Layout {
    /// The partitions, or the topic itself.
    pub topics: Vec<TopicName>,
    /// The hash by which the topic's producers route keys.
    pub partitioner: Partitioner,
    /// The topic is persistent and did not exist.
    pub was_missing: bool,
}

impl Client {
    /// For a command-line tool.
    pub fn new(url: &ServiceUrl, caller: &Caller) -> Self {
        Self::with_mode(Mode::Tool, url.clone(), caller.clone(), None)
    }

    pub fn for_worker(url: ServiceUrl, caller: Caller) -> Self {
        Self::with_mode(Mode::Worker, url, caller, None)
    }

    /// A worker's client of another cluster, which may be behind Pulsar's proxy.
    pub fn with_dialer(url: ServiceUrl, caller: Caller, dialer: Dialer) -> Self {
        Self::with_mode(Mode::Worker, url, caller, Some(dialer))
    }

    fn with_mode(mode: Mode, url: ServiceUrl, caller: Caller, dialer: Option<Dialer>) -> Self {
        let settings = Arc::new(Settings { mode, caller: Mutex::new(caller), dialer });
        let quota_wait = Some(Arc::new(QuotaWait { last_admitted: Mutex::new(clock::now()), notice: Once::new() }));
        Self { url, settings, pool: Arc::default(), routing: Arc::default(), quota_wait, quota_role: None }
    }

    /// For a super user that reads on behalf of `role`: its consumers count in that role's quotas.
    #[must_use]
    pub fn with_quota_role(self, role: &str) -> Self {
        Self { quota_role: Some(role.into()), pool: Arc::default(), ..self }
    }

    /// A clone whose lookups fail at once if they exceed the tenant's quota.
    #[must_use]
    pub fn without_quota_wait(&self) -> Self {
        Self { quota_wait: None, ..self.clone() }
    }

    pub(super) fn mode(&self) -> Mode {
        self.settings.mode
    }

    /// For new connections, and for open ones when their token expires.
    pub fn set_token(&self, token: &str) {
        lock(&self.settings.caller).auth = Credentials::token(token);
    }

    /// An open connection to one of the servers of `url`, or a new one to the first that accepts it.
    async fn connect_to(&self, url: &ServiceUrl, behind: Option<String>) -> Result<Arc<Connection>, ClientError> {
        self.connect_within(url, behind, Duration::MAX).await
    }

    /// Like [`Self::connect_to`], but a server that accepts no connection within `connect_limit` counts as unreachable.
    async fn connect_within(
        &self,
        url: &ServiceUrl,
        behind: Option<String>,
        connect_limit: Duration,
    ) -> Result<Arc<Connection>, ClientError> {
        let mut pool = self.pool.lock().await;
        pool.remove_closed();
        if let Some(open) =
            pool.connections.iter().find(|open| open.behind == behind && url.each().any(|node| node == *open.url()))
        {
            return Ok(Arc::clone(open));
        }
        let limit = match self.mode() {
            Mode::Worker => WORKER_CONNECT_TIMEOUT,
            Mode::Tool if url.has_several() => FAILOVER_TIMEOUT,
            Mode::Tool => lock(&self.settings.caller).timeout.unwrap_or(REQUEST_TIMEOUT),
        };
        let mut result = Err(ClientError::Closed);
        for node in url.each() {
            let opening = Connection::open(&node, behind.clone(), &self.settings, limit, connect_limit.min(limit));
            result = Box::pin(opening).await.map(Arc::new);
            match result {
                Ok(_) => break,
                // A later server's error would hide the one that the user has to fix.
                Err(ClientError::Refused(..) | ClientError::Config(_)) if self.mode() == Mode::Tool => break,
                Err(_) => (),
            }
        }
        let connection = result?;
        pool.connections.push(Arc::clone(&connection));
        Ok(connection)
    }

    /// A connection for requests that any node can serve.
    pub async fn connect(&self) -> Result<Arc<Connection>, ClientError> {
        // A tool stays with the nodes that it has been sent to, which may outlive those of its service URL.
        if self.mode() == Mode::Tool
            && let Some(open) = self.pool.lock().await.connections.iter().find(|connection| connection.is_open())
        {
            return Ok(Arc::clone(open));
        }
        let result = self.connect_to(&self.url, None).await;
        if let (Err(ClientError::Unreachable { .. }), Some(fallback)) = (&result, &self.url.fallback) {
            match self.connect_within(fallback, None, FAILOVER_TIMEOUT).await {
                Err(ClientError::Unreachable { .. }) => (),
                other => return other,
            }
        }
        result
    }

    /// A connection to the node that advertises `node`. If that address is unreachable, a server of the service URL forwards it.
    pub async fn connect_to_node(&self, node: &ServiceUrl) -> Result<Arc<Connection>, ClientError> {
        Box::pin(self.connect_or_forward(node, &self.url)).await
    }

    /// Connects to an advertised address directly if possible, and otherwise through a server of `entry`.
    async fn connect_or_forward(&self, node: &ServiceUrl, entry: &ServiceUrl) -> Result<Arc<Connection>, ClientError> {
        let _routing = self.routing.lock().await;
        let address = node.authority();
        let forwarded = lock(&self.settings.caller).forwarded.clone();
        if !forwarded.contains(&address) {
            match self.connect_within(node, None, DIRECT_CONNECT_TIMEOUT).await {
                Err(ClientError::Unreachable { .. }) => (),
                other => return other,
            }
        }

        let result = self.connect_to(entry, Some(address.clone())).await;
        forwarded.record(&address, result.is_ok());
        match result {
            // The server is older, the address belongs to another region, or the node is down. The node may also just be slow.
            Err(error) if error.is(ServerError::NotAllowedError) || error.is_disconnect() => {
                self.connect_to(node, None).await
            }
            other => other,
        }
    }

    /// Replaces all connections with a new one, which closes their producers and consumers.
    pub(super) async fn reconnect(&self, follows_redirect: bool) -> Result<(), ClientError> {
        let mut pool = self.pool.lock().await;
        pool.connections.iter().for_each(|connection| connection.abort());
        pool.remove_closed();
        let primary = pool.primary.clone().filter(|_| follows_redirect);
        drop(pool);
        if let Some(primary) = primary {
            // If this fails, the service URL is next.
            drop(tokio::time::timeout(FAILOVER_TIMEOUT, self.connect_to(&primary, None)).await);
        }
        self.connect().await.map(drop)
    }

    /// Whether a server has redirected a producer or consumer to another region.
    pub(super) async fn is_redirected(&self) -> bool {
        self.pool.lock().await.connections.iter().any(|connection| connection.redirect().is_some())
    }

    /// Keeps only the connections in use, if there are any, so that the loss of another node has no effect.
    pub(super) async fn close_unused(&self) {
        let connections = &mut self.pool.lock().await.connections;
        let is_used = |connection: &Arc<Connection>| Arc::strong_count(connection) > 1;
        if connections.iter().any(is_used) {
            connections.retain(is_used);
        }
    }

    /// The connection to the node that serves a topic or partition. A worker retries a throttled lookup.
    pub async fn owner(&self, topic: &str) -> Result<Arc<Connection>, ClientError> {
        match self.mode() {
            Mode::Tool => Box::pin(self.look_up(topic)).await,
            Mode::Worker => Box::pin(retry_throttled(&Mutex::new(clock::now()), || self.look_up(topic))).await,
        }
    }

    /// Sends a request that counts towards the tenant's `lookups` quota. It is repeated while it exceeds the quota, until the
    /// server has admitted no lookup of this client for the response timeout.
    async fn call_within_quota<C: Into<BaseCommand>>(
        &self,
        connection: &Connection,
        request: impl Fn(u64) -> C,
    ) -> Result<Command, ClientError> {
        let started = clock::now();
        let mut failures = 0;
        loop {
            let response = Box::pin(connection.call(&request)).await;
            let Some(wait) = &self.quota_wait else { return response };
            let waited = started.max(*lock(&wait.last_admitted)).elapsed();
            match response {
                Err(error) if error.is_over_lookup_quota() && waited < connection.timeout() => {
                    wait.notice.call_once(|| Notice::Note(&format!("waiting for the lookup quota: {error}")).emit());
                }
                Err(error) => return Err(error),
                Ok(response) => {
                    *lock(&wait.last_admitted) = clock::now();
                    return Ok(response);
                }
            }
            tokio::time::sleep(THROTTLED_BACKOFF.record_failure(&mut failures)).await;
        }
    }

    async fn look_up(&self, topic: &str) -> Result<Arc<Connection>, ClientError> {
        let mut connection = self.connect().await?;
        let mut authoritative = None;
        for _ in 0..REDIRECTS_MAX {
            let request = |request_id| CommandLookupTopic {
                topic: topic.to_owned(),
                request_id,
                authoritative,
                ..Default::default()
            };
            let Command::LookupTopicResponse(response) = self.call_within_quota(&connection, request).await? else {
                return Err(ClientError::unexpected());
            };
            let node = choose_url(
                connection.url(),
                response.broker_service_url_tls.as_deref(),
                response.broker_service_url.as_deref(),
            );
            if response.proxy_through_service_url() {
                if self.settings.dialer.is_some() {
                    connection = self.connect_to(&self.url, Some(node?.authority())).await?;
                }
            } else if self.mode() == Mode::Tool && connection.is_meridian {
                connection = Box::pin(self.connect_or_forward(&node?, connection.url())).await?;
            } else {
                connection = self.connect_to(&node?, None).await?;
            }
            if response.response() == LookupType::Connect {
                return Ok(connection);
            }
            authoritative = response.authoritative.or(Some(true));
        }
        Err(ClientError::Config(format!(
            "the lookup of {topic} has had {REDIRECTS_MAX} redirects: check the regions' registered and advertised addresses"
        )))
    }

    /// The partitions of a topic, or the topic itself. It may be created, by the policy of its namespace.
    pub async fn partitions(&self, topic: &TopicName) -> Result<Vec<TopicName>, ClientError> {
        Ok(self.layout(&topic.to_string(), true).await?.topics)
    }

    /// Like [`Self::partitions`], but creates no topic.
    pub async fn existing_partitions(&self, topic: &TopicName) -> Result<Vec<TopicName>, ClientError> {
        Ok(self.layout(&topic.to_string(), false).await?.topics)
    }

    pub(super) async fn layout(&self, topic: &str, may_create: bool) -> Result<Layout, ClientError> {
        let request = |request_id| CommandPartitionedTopicMetadata {
            topic: topic.to_owned(),
            request_id,
            metadata_auto_creation_enabled: Some(may_create),
            ..Default::default()
        };
        let connection = self.connect().await?;
        let response = match self.call_within_quota(&connection, request).await {
            Ok(Command::PartitionMetadataResponse(response)) => response,
            Err(ClientError::Refused(code @ ServerError::TopicNotFound, _)) => {
                return Err(ClientError::Refused(code, format!("topic {topic} does not exist; create it first")));
            }
            other => return other.and_then(|_| Err(ClientError::unexpected())),
        };
        let name = parse_topic(topic)?;
        let topics = match response.partitions() {
            0 => vec![name],
            count if count > PARTITIONS_MAX && self.mode() == Mode::Worker => return Err(ClientError::unexpected()),
            count => (0..count).map(|index| name.with_partition(index)).collect(),
        };
        Ok(Layout {
            topics,
            partitioner: Partitioner::JavaString.unless_kafka(response.is_kafka_topic()),
            was_missing: false,
        })
    }

    /// Like [`Self::layout`], but reports a missing topic. If that cannot be created, the next request fails with the reason.
    pub(super) async fn probe(&self, topic: &str, may_create: bool) -> Result<Layout, ClientError> {
        let query = |may_create| async move {
            match Box::pin(self.layout(topic, may_create)).await {
                Err(error) if error.is(ServerError::TopicNotFound) => Ok(None),
                other => other.map(Some),
            }
        };
        if let Some(existing) = query(false).await? {
            return Ok(existing);
        }
        let name = parse_topic(topic)?;
        let was_missing = name.is_persistent();
        if may_create && let Some(created) = query(true).await? {
            return Ok(Layout { was_missing, ..created });
        }
        Ok(Layout { topics: vec![name], partitioner: Partitioner::JavaString, was_missing })
    }

    /// The persistent topics and partitions of a namespace.
    pub async fn topics(&self, namespace: &NamespaceName) -> Result<Vec<TopicName>, ClientError> {
        self.list(CommandGetTopicsOfNamespace { namespace: namespace.to_string(), ..Default::default() }).await
    }

    pub(super) async fn list(&self, query: CommandGetTopicsOfNamespace) -> Result<Vec<TopicName>, ClientError> {
        let request = |request_id| CommandGetTopicsOfNamespace { request_id, ..query };
        let Command::GetTopicsOfNamespaceResponse(response) = self.connect().await?.call(request).await? else {
            return Err(ClientError::unexpected());
        };
        Ok(response.topics.iter().filter_map(|topic| TopicName::parse(topic).ok()).collect())
    }

    /// A version of a topic's schema, or the latest.
    pub async fn schema(&self, topic: &str, schema_version: Option<Bytes>) -> Result<Option<Schema>, ClientError> {
        let owner = self.owner(topic).await?;
        get_schema(&owner, topic, schema_version).await
    }
}

/// Reads a topic's latest schema repeatedly. It keeps its connection, because lookups count towards the tenant's quota.
#[derive(Default)]
pub struct LatestSchema(Option<Arc<Connection>>);

impl LatestSchema {
    pub async fn read(&mut self, client: &Client, topic: &str) -> Result<Option<Schema>, ClientError> {
        let connection = match self.0.take().filter(|connection| connection.is_open()) {
            Some(connection) => connection,
            None => client.owner(topic).await?,
        };
        let schema = get_schema(&connection, topic, None).await?;
        self.0 = Some(connection);
        Ok(schema)
    }
}

async fn get_schema(
    connection: &Connection,
    topic: &str,
    schema_version: Option<Bytes>,
) -> Result<Option<Schema>, ClientError> {
    let request = |request_id| CommandGetSchema { topic: topic.to_owned(), request_id, schema_version };
    match connection.call(request).await {
        Ok(Command::GetSchemaResponse(response)) => Ok(response.schema.as_ref().map(schema::from_wire)),
        Err(error) if error.is(ServerError::TopicNotFound) => Ok(None),
        other => other.and_then(|_| Err(ClientError::unexpected())),
    }
}

fn parse_topic(topic: &str) -> Result<TopicName, ClientError> {
    TopicName::parse(topic).map_err(|error| ClientError::Refused(ServerError::InvalidTopicName, error.to_string()))
}

/// Runs the requests `0..count` concurrently, and returns their results in order. Several requests may exceed a tenant's rate
/// limits, so those are retried.
pub(super) async fn request_all<T, F: Future<Output = Result<T, ClientError>>>(
    count: usize,
    request: impl Fn(usize) -> F,
) -> Result<Vec<T>, ClientError> {
    if count == 1 {
        return Ok(vec![Box::pin(request(0)).await?]);
    }
    let request = &request;
    let last_success = &Mutex::new(clock::now());
    let requests = stream::iter(0..count).map(|index| retry_throttled(last_success, move || request(index)));
    requests.buffered(IN_FLIGHT_MAX).try_collect().await
}

async fn retry_throttled<T, F: Future<Output = Result<T, ClientError>>>(
    last_success: &Mutex<Instant>,
    request: impl Fn() -> F,
) -> Result<T, ClientError> {
    let mut failures = 0;
    loop {
        match request().await {
            Err(error) if error.is_throttled() && lock(last_success).elapsed() < THROTTLED_TIME_MAX => (),
            Err(error) => return Err(error),
            Ok(response) => {
                *lock(last_success) = clock::now();
                return Ok(response);
            }
        }
        tokio::time::sleep(THROTTLED_BACKOFF.record_failure(&mut failures)).await;
    }
}
