//! The connections of one identity, and the requests that find topics.

use crate::connection::{Connection, Dialer};
use crate::error::Error;
use crate::schema;
use crate::task::lock;
use base::{NamespaceName, TopicName};
use bytes::Bytes;
use client::access::{Caller, Credentials, Security, ServiceUrl};
use functions::message::Schema;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use wire::payload::Partitioner;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_lookup_topic_response::LookupType;
use wire::pulsar::{
    CommandGetSchema, CommandGetTopicsOfNamespace, CommandLookupTopic, CommandPartitionedTopicMetadata, ServerError,
};

const LOOKUPS_MAX: usize = 20;
/// Bounds what the response of another cluster allocates.
const PARTITIONS_MAX: u32 = 100_000;
const THROTTLED_DELAY: Duration = Duration::from_millis(250);

/// Clones share the connections, one per node.
#[derive(Clone)]
pub struct Client {
    url: ServiceUrl,
    caller: Arc<Mutex<Caller>>,
    dialer: Option<Dialer>,
    connections: Arc<tokio::sync::Mutex<Vec<Node>>>,
}

/// An address, the node behind it if it is a proxy, and the connection.
type Node = (ServiceUrl, Option<String>, Arc<Connection>);

impl Client {
    pub fn new(url: ServiceUrl, caller: Caller) -> Self {
        Self { url, caller: Arc::new(Mutex::new(caller)), dialer: None, connections: Arc::default() }
    }

    /// For another cluster, which may be behind Pulsar's proxy.
    #[must_use]
    pub fn with_dialer(self, dialer: Dialer) -> Self {
        Self { dialer: Some(dialer), ..self }
    }

    /// For new connections, and for open ones when their token expires.
    pub fn set_token(&self, token: &str) {
        lock(&self.caller).auth = Credentials::token(token);
    }

    async fn to(&self, node: &ServiceUrl, behind: Option<String>) -> Result<Arc<Connection>, Error> {
        let mut connections = self.connections.lock().await;
        connections.retain(|(.., connection)| !connection.is_closed());
        if let Some((.., connection)) = connections.iter().find(|(url, target, _)| url == node && *target == behind) {
            return Ok(Arc::clone(connection));
        }
        let connection =
            Arc::new(Box::pin(Connection::open(node, behind.clone(), &self.caller, self.dialer.as_ref())).await?);
        connections.push((node.clone(), behind, Arc::clone(&connection)));
        Ok(connection)
    }

    async fn any(&self) -> Result<Arc<Connection>, Error> {
        self.through_service_url(None).await
    }

    async fn through_service_url(&self, behind: Option<String>) -> Result<Arc<Connection>, Error> {
        let open = self
            .connections
            .lock()
            .await
            .iter()
            .find(|(url, target, connection)| {
                *target == behind && self.url.each().any(|own| own == *url) && !connection.is_closed()
            })
            .cloned();
        let mut result = open.map(|(.., connection)| connection).ok_or_else(Error::unexpected);
        for node in self.url.each() {
            if result.is_err() {
                result = self.to(&node, behind.clone()).await;
            }
        }
        result
    }

    /// The connection to the node that serves a topic or partition.
    pub(crate) async fn owner(&self, topic: &str) -> Result<Arc<Connection>, Error> {
        let (mut connection, mut authoritative) = (self.any().await?, None);
        let mut last = Error::Failed(format!("the lookup of {topic} was redirected too often"));
        for _ in 0..LOOKUPS_MAX {
            let request = |request_id| CommandLookupTopic {
                topic: topic.to_owned(),
                request_id,
                authoritative,
                ..Default::default()
            };
            let response = match connection.call(request).await {
                Ok(Command::LookupTopicResponse(response)) => response,
                // A topic with many partitions can exceed the tenant's lookup rate.
                Err(error) if error.is(ServerError::TooManyRequests) || error.is(ServerError::ServiceNotReady) => {
                    last = error;
                    tokio::time::sleep(THROTTLED_DELAY).await;
                    continue;
                }
                other => return other.and_then(|_| Err(Error::unexpected())),
            };
            if !response.proxy_through_service_url() || self.dialer.is_some() {
                let urls = [response.broker_service_url(), response.broker_service_url_tls()];
                let mut urls =
                    urls.into_iter().filter(|url| !url.is_empty()).filter_map(|url| ServiceUrl::parse(url).ok());
                // TLS is never given up, which would expose the token.
                let url = urls.find(|url| url.security == Security::Tls || self.url.security == Security::Plaintext);
                let url = url.ok_or_else(|| format!("the node of {topic} has no TLS port"))?;
                connection = if response.proxy_through_service_url() {
                    self.through_service_url(Some(url.authority())).await?
                } else {
                    self.to(&url, None).await?
                };
            }
            if response.response() == LookupType::Connect {
                return Ok(connection);
            }
            authoritative = response.authoritative;
        }
        Err(last)
    }

    /// Connects to the node that serves a partition.
    pub async fn reach(&self, partition: &TopicName) -> Result<(), Error> {
        self.owner(&partition.to_string()).await.map(drop)
    }

    /// The partitions of a topic, or the topic itself. It may be created, by the policy of its namespace.
    pub async fn partitions(&self, topic: &TopicName) -> Result<Vec<TopicName>, Error> {
        Ok(self.find_partitions(topic, None).await?.0)
    }

    /// Like [`Self::partitions`], with the hash by which the topic's producers route keys.
    pub(crate) async fn routing(&self, topic: &TopicName) -> Result<(Vec<TopicName>, Partitioner), Error> {
        self.find_partitions(topic, None).await
    }

    /// Like [`Self::partitions`], but creates no topic.
    pub async fn existing_partitions(&self, topic: &TopicName) -> Result<Vec<TopicName>, Error> {
        Ok(self.find_partitions(topic, Some(false)).await?.0)
    }

    async fn find_partitions(
        &self,
        topic: &TopicName,
        may_create: Option<bool>,
    ) -> Result<(Vec<TopicName>, Partitioner), Error> {
        let request = |request_id| CommandPartitionedTopicMetadata {
            topic: topic.to_string(),
            request_id,
            metadata_auto_creation_enabled: may_create,
            ..Default::default()
        };
        let response = match self.any().await?.call(request).await {
            Ok(Command::PartitionMetadataResponse(response)) => response,
            Err(Error::Refused(code @ ServerError::TopicNotFound, _)) => {
                return Err(Error::Refused(code, format!("topic {topic} does not exist; create it first")));
            }
            other => return other.and_then(|_| Err(Error::unexpected())),
        };
        let partitions = match response.partitions() {
            0 => vec![topic.clone()],
            count if count > PARTITIONS_MAX => return Err(Error::unexpected()),
            count => (0..count).map(|index| topic.with_partition(index)).collect(),
        };
        Ok((partitions, Partitioner::JavaString.unless_kafka(response.is_kafka_topic())))
    }

    /// The persistent topics and partitions of a namespace.
    pub async fn topics(&self, namespace: &NamespaceName) -> Result<Vec<TopicName>, Error> {
        let request = |request_id| CommandGetTopicsOfNamespace {
            namespace: namespace.to_string(),
            request_id,
            ..Default::default()
        };
        let Command::GetTopicsOfNamespaceResponse(response) = self.any().await?.call(request).await? else {
            return Err(Error::unexpected());
        };
        Ok(response.topics.iter().filter_map(|topic| TopicName::parse(topic).ok()).collect())
    }

    /// A version of a topic's schema, or the latest.
    pub async fn schema(&self, topic: &str, schema_version: Option<Bytes>) -> Result<Option<Schema>, Error> {
        let request = |request_id| CommandGetSchema { topic: topic.to_owned(), request_id, schema_version };
        match self.owner(topic).await?.call(request).await {
            Ok(Command::GetSchemaResponse(response)) => Ok(response.schema.as_ref().map(schema::from_wire)),
            Err(error) if error.is(ServerError::TopicNotFound) => Ok(None),
            other => other.and_then(|_| Err(Error::unexpected())),
        }
    }
}
