//! The connections of one producer or consumer, one per node, and requests that are pipelined over them.

use super::connection::{FAILOVER_TIMEOUT, REDIRECTS_MAX, lookup_command, too_many_redirects, unexpected};
use super::{Connection, Incoming, server_error};
use crate::access::{Caller, ServiceUrl};
use crate::clock;
use crate::error::ClientError;
use base::TopicName;
use futures_util::future::select_all;
use std::time::Duration;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_lookup_topic_response::LookupType;
use wire::pulsar::{BaseCommand, CommandPartitionedTopicMetadata, ServerError};

/// Most requests that wait for a response.
const IN_FLIGHT_MAX: usize = 100;
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// Throttled requests are retried until none has succeeded for this long.
const RETRY_TIME_MAX: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Pool {
    url: ServiceUrl,
    /// The region of the last redirect; it is tried before `url`.
    primary: Option<ServiceUrl>,
    caller: Caller,
    /// Never empty.
    connections: Vec<Connection>,
    /// The nodes that own one of the topics.
    owners: Vec<ServiceUrl>,
}

/// What a topic name stands for.
#[derive(Debug)]
pub(super) struct Layout {
    /// The partitions, or the topic itself.
    pub(super) topics: Vec<TopicName>,
    /// The topic is persistent and did not exist.
    pub(super) was_missing: bool,
    /// A Kafka client created it.
    pub(super) is_kafka: bool,
}

impl Pool {
    pub(super) async fn open(url: &ServiceUrl, caller: &Caller) -> Result<Self, ClientError> {
        let connections = vec![Connection::open(url, caller).await?];
        Ok(Self { url: url.clone(), primary: None, caller: caller.clone(), connections, owners: Vec::new() })
    }

    /// Replaces all connections with a new one, which closes their producers and consumers.
    pub(super) async fn reconnect(&mut self) -> Result<(), ClientError> {
        let redirect = self.connections.iter_mut().filter_map(|connection| connection.migrated_to.take()).last();
        self.primary = redirect.or_else(|| self.primary.take());
        let to_primary = async { Connection::open(self.primary.as_ref()?, &self.caller).await.ok() };
        let connection = match tokio::time::timeout(FAILOVER_TIMEOUT, to_primary).await {
            Ok(Some(connection)) => connection,
            _ => Connection::open(&self.url, &self.caller).await?,
        };
        (self.connections, self.owners) = (vec![connection], Vec::new());
        Ok(())
    }

    /// Whether a server has redirected a producer or consumer to another region.
    pub(super) fn is_redirected(&self) -> bool {
        self.connections.iter().any(|connection| connection.migrated_to.is_some())
    }

    /// A connection for requests that any node can serve.
    pub(super) fn any(&mut self) -> &mut Connection {
        &mut self.connections[0]
    }

    /// The connection to `node`, which is opened on first use.
    pub(super) async fn to(&mut self, node: &ServiceUrl) -> Result<&mut Connection, ClientError> {
        let index = self.connections.iter().position(|connection| connection.url == *node);
        if index.is_none() {
            self.connections.push(Box::pin(Connection::open(node, &self.caller)).await?);
        }
        let index = index.unwrap_or(self.connections.len() - 1);
        Ok(&mut self.connections[index])
    }

    /// The next command from any node. Cancel-safe.
    pub(super) async fn next(&mut self) -> Result<Incoming, ClientError> {
        if let [only] = self.connections.as_mut_slice() {
            return only.next().await;
        }
        let (incoming, index, _) = select_all(self.connections.iter_mut().map(|one| Box::pin(one.next()))).await;
        // The connection moves to the back, so that a busy node cannot starve the others.
        self.connections[index..].rotate_left(1);
        incoming
    }

    /// Stops buffering messages that arrive while a response is awaited.
    pub(super) fn drop_messages(&mut self) {
        self.connections.iter_mut().for_each(|connection| connection.drops_messages = true);
    }

    /// Finds the partitions of `topic`. With `create`, a missing topic is partitioned if its namespace's policy says so.
    pub(super) async fn layout(&mut self, topic: &str, create: bool) -> Result<Layout, ClientError> {
        let found = self.partition_count(topic, false).await?;
        let metadata = if found.is_none() && create { self.partition_count(topic, true).await? } else { found };
        let name = TopicName::parse(topic)
            .map_err(|error| server_error(ServerError::InvalidTopicName as i32, error.to_string()))?;
        let was_missing = found.is_none() && name.is_persistent();
        let (count, is_kafka) = metadata.unwrap_or_default();
        let topics = match count {
            // If the topic cannot be created, the next request fails with the reason.
            0 => vec![name],
            count => (0..count).map(|index| name.with_partition(index)).collect(),
        };
        Ok(Layout { topics, was_missing, is_kafka })
    }

    /// The number of partitions, and whether a Kafka client created the topic.
    async fn partition_count(&mut self, topic: &str, create: bool) -> Result<Option<(u32, bool)>, ClientError> {
        let connection = self.any();
        let request_id = connection.next_request();
        let request = CommandPartitionedTopicMetadata {
            topic: topic.to_owned(),
            request_id,
            metadata_auto_creation_enabled: Some(create),
            ..CommandPartitionedTopicMetadata::default()
        };
        match connection.call(&request.into(), request_id).await {
            Ok(Command::PartitionMetadataResponse(response)) => {
                Ok(Some((response.partitions(), response.is_kafka_topic())))
            }
            Ok(_) => Err(unexpected("a partition query")),
            Err(error) if error.has_code(ServerError::TopicNotFound) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The owner of each topic. Afterwards only owners stay connected, so that the loss of another node has no effect.
    pub(super) async fn locate(&mut self, topics: &[&TopicName]) -> Result<Vec<ServiceUrl>, ClientError> {
        let mut nodes = vec![self.any().url.clone(); topics.len()];
        let mut unresolved: Vec<(usize, bool)> = (0..topics.len()).map(|index| (index, false)).collect();
        for _ in 0..REDIRECTS_MAX {
            let requests: Vec<_> = unresolved.drain(..).map(|lookup| (nodes[lookup.0].clone(), lookup)).collect();
            let build = |&(index, authoritative): &(usize, bool), id| {
                lookup_command(&topics[index].to_string(), authoritative, id)
            };
            for ((node, (index, _)), response) in requests.iter().zip(self.call_all(&requests, build).await?) {
                let Command::LookupTopicResponse(response) = response? else { return Err(unexpected("a lookup")) };
                nodes[*index] = self.to(node).await?.owner(&response)?;
                if response.response() != LookupType::Connect {
                    unresolved.push((*index, response.authoritative.unwrap_or(true)));
                }
            }
        }
        if let Some((index, _)) = unresolved.first() {
            return Err(too_many_redirects(&topics[*index].to_string()));
        }
        for node in &nodes {
            if !self.owners.contains(node) {
                self.to(node).await?;
                self.owners.push(node.clone());
            }
        }
        self.connections.retain(|connection| self.owners.is_empty() || self.owners.contains(&connection.url));
        Ok(nodes)
    }

    /// Sends one request per item to its node, and returns the responses or rejections in the same order. `build` gets the item
    /// and a request id. Many requests at once may exceed a tenant's rate limits, so those are retried.
    pub(super) async fn call_all<T>(
        &mut self,
        requests: &[(ServiceUrl, T)],
        build: impl Fn(&T, u64) -> BaseCommand,
    ) -> Result<Vec<Result<Command, ClientError>>, ClientError> {
        let mut responses = Vec::with_capacity(requests.len());
        let mut last_success = clock::now();
        for window in requests.chunks(IN_FLIGHT_MAX) {
            let mut waiting: Vec<_> = (responses.len()..).zip(window).collect();
            responses.extend(window.iter().map(|_| Err(ClientError::Closed)));
            loop {
                let mut ids = Vec::new();
                for (_, (node, item)) in &waiting {
                    let connection = self.to(node).await?;
                    let id = connection.next_request();
                    connection.send(&build(item, id)).await?;
                    ids.push(id);
                }
                for ((index, (node, _)), id) in waiting.iter().zip(ids) {
                    responses[*index] = match self.to(node).await?.response(id).await {
                        Err(rejection @ ClientError::Refused { .. }) => Err(rejection),
                        other => Ok(other?).inspect(|_| last_success = clock::now()),
                    };
                }
                waiting.retain(|(index, _)| responses[*index].as_ref().is_err_and(is_throttled));
                if waiting.is_empty() || requests.len() == 1 || last_success.elapsed() > RETRY_TIME_MAX {
                    break;
                }
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
        Ok(responses)
    }
}

pub(super) fn is_throttled(error: &ClientError) -> bool {
    error.has_code(ServerError::ServiceNotReady) || error.has_code(ServerError::TooManyRequests)
}
