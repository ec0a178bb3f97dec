//! The admin API and the binary protocol of the target, or of a Pulsar source.

use api::request::{IMPORTER, KEEPS_OFFSETS};
use backup::shared::{classify_error, join, path_of};
use base::{Position, TopicName};
use client::access::ClientConfig;
use client::admin::api::Api;
use client::admin::request::argument;
use client::error::ClientError;
use client::exit::Failure;
use client::http::{HttpClient, HttpResponse};
use client::pulsar::{Connection, server_error};
use serde_json::{Value, json};
use std::time::Duration;
use wire::commands::message_id;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::{CommandAck, CommandCloseConsumer, CommandProducer, CommandSubscribe, KeyValue};

/// The name of the migration's producers and subscriptions.
pub(crate) const CLIENT_NAME: &str = "meridian-migrate";
/// Of the only producer or consumer of a connection.
pub(crate) const HANDLE: u64 = 1;
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);
const HTTP_RETRY: Duration = Duration::from_secs(3);
const ACK_IDS_MAX: usize = 2_000;

pub(crate) struct Endpoint {
    pub(crate) api: Api,
    access: ClientConfig,
    /// `source`, `target` or `registry`, for errors.
    side: &'static str,
}

/// Errors that pass by themselves count as unreachable, and are retried.
pub(crate) fn classify(error: ClientError) -> Failure {
    match &error {
        ClientError::Refused { code, .. }
            if ["MetadataError", "PersistenceError", "ProducerBusy"].contains(&&**code) =>
        {
            Failure::unreachable(error)
        }
        _ => classify_error(error),
    }
}

pub(crate) fn subscription_path(topic: &TopicName, name: &str) -> String {
    format!("{}/subscription/{}", path_of(topic), argument("sub", name).unwrap_or_default())
}

pub(crate) fn namespace_path(prefix: &str, namespace: &base::NamespaceName) -> String {
    format!("{prefix}/{}", argument("ns", &namespace.to_string()).unwrap_or_default())
}

impl Endpoint {
    pub(crate) fn new(side: &'static str, access: &ClientConfig) -> Self {
        let access = ClientConfig { caller: access.caller.clone().with_timeout(TIMEOUT), ..access.clone() };
        let api = Api::new(HttpClient::new(access.web.clone(), access.caller.clone())).with_retries(HTTP_RETRY);
        Self { api, access, side }
    }

    /// A response that is successful, or has one of the `tolerated` statuses.
    pub(crate) async fn request(
        &self,
        method: &str,
        path: &str,
        body: Option<Value>,
        tolerated: &[u16],
    ) -> Result<HttpResponse, Failure> {
        let response = self.api.request(method, path, body.as_ref()).await?;
        let reason = || format!("the {} refuses {method} {path}: {:.500}", self.side, response.reason());
        match response.status {
            status if response.is_success() || tolerated.contains(&status) => Ok(response),
            401 | 403 => Err(Failure::refused(reason()).hint(&format!("check the credentials for the {}", self.side))),
            // A node may not yet see an object that another node just created.
            404 | 429 | 500.. => Err(Failure::unreachable(reason())),
            _ => Err(Failure::refused(reason())),
        }
    }

    pub(crate) async fn get(&self, path: &str) -> Result<Value, Failure> {
        Ok(self.request("GET", path, None, &[]).await?.json())
    }

    /// Null if the object does not exist, or the feature is turned off.
    pub(crate) async fn find(&self, path: &str) -> Result<Value, Failure> {
        let response = self.request("GET", path, None, &[404, 405]).await?;
        Ok(if response.is_success() { response.json() } else { Value::Null })
    }

    /// Tests the service URL and its credentials.
    pub(crate) async fn check(&self) -> Result<(), Failure> {
        let opened = Box::pin(Connection::open(&self.access.service, &self.access.caller)).await;
        opened.map(drop).map_err(|error| classify(error).map_reason(|reason| format!("the {}: {reason}", self.side)))
    }

    async fn connect(&self, topic: &TopicName) -> Result<Connection, Failure> {
        let ClientConfig { service, caller, .. } = &self.access;
        Box::pin(Connection::open_for_topic(service, caller, &topic.to_string())).await.map_err(classify)
    }

    pub(crate) async fn subscribe(&self, topic: &TopicName, command: CommandSubscribe) -> Result<Connection, Failure> {
        let mut connection = self.connect(topic).await?;
        Box::pin(join(&mut connection, CommandSubscribe { topic: topic.to_string(), ..command })).await?;
        Ok(connection)
    }

    /// Creates the producer, or returns `None` if one of that name is connected.
    pub(crate) async fn produce(&self, topic: &TopicName, keeps_offsets: bool) -> Result<Option<Connection>, Failure> {
        let mut connection = self.connect(topic).await?;
        let request_id = connection.next_request();
        let keys = [IMPORTER].into_iter().chain(keeps_offsets.then_some(KEEPS_OFFSETS));
        let command = CommandProducer {
            topic: topic.to_string(),
            producer_id: HANDLE,
            request_id,
            producer_name: Some(CLIENT_NAME.to_owned()),
            // If encryption is required, the server still checks each message.
            encrypted: Some(true),
            metadata: keys.map(|key| KeyValue { key: key.to_owned(), value: "true".to_owned() }).collect(),
            ..CommandProducer::default()
        };
        match connection.call(&command.into(), request_id).await {
            Ok(_) => Ok(Some(connection)),
            Err(ClientError::Refused { code, .. }) if code == "ProducerBusy" => Ok(None),
            Err(error) => Err(classify(error)),
        }
    }

    /// Creates a subscription at the first message, unless it exists.
    pub(crate) async fn create_subscription(
        &self,
        topic: &TopicName,
        name: &str,
        properties: &Value,
    ) -> Result<(), Failure> {
        let start = json!({ "ledgerId": -1, "entryId": -1, "properties": properties });
        self.request("PUT", &subscription_path(topic, name), Some(start), &[409]).await.map(drop)
    }

    /// Acknowledges durably, with a consumer that sends no permits.
    pub(crate) async fn acknowledge(
        &self,
        topic: &TopicName,
        name: &str,
        up_to: Option<Position>,
        single: &mut dyn Iterator<Item = Position>,
    ) -> Result<(), Failure> {
        let command = CommandSubscribe { subscription: name.to_owned(), ..CommandSubscribe::default() };
        let mut connection = Box::pin(self.subscribe(topic, command)).await?;
        ack(&mut connection, AckType::Cumulative, up_to.as_slice()).await?;
        loop {
            let some: Vec<_> = single.take(ACK_IDS_MAX).collect();
            if some.is_empty() {
                break;
            }
            ack(&mut connection, AckType::Individual, &some).await?;
        }
        let request_id = connection.next_request();
        let close = CommandCloseConsumer { consumer_id: HANDLE, request_id, ..CommandCloseConsumer::default() };
        connection.call(&close.into(), request_id).await.map(drop).map_err(classify)
    }
}

pub(crate) async fn ack(connection: &mut Connection, kind: AckType, entries: &[Position]) -> Result<(), Failure> {
    if entries.is_empty() {
        return Ok(());
    }
    let (id, message_id) = (connection.next_request(), entries.iter().copied().map(message_id).collect());
    let ack = CommandAck {
        consumer_id: HANDLE,
        ack_type: kind as i32,
        message_id,
        request_id: Some(id),
        ..CommandAck::default()
    };
    if let Command::AckResponse(response) = Box::pin(connection.call(&ack.into(), id)).await.map_err(classify)?
        && let Some(code) = response.error
    {
        return Err(classify(server_error(code, response.message.unwrap_or_default())));
    }
    Ok(())
}
