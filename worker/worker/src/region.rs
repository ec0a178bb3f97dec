//! The worker's view of its region, and its requests to the admin API.

use crate::error::ApiError;
use base::{NamespaceName, TopicName};
use client::access::{Caller, ClientConfig, Credentials};
use client::error::ClientError;
use client::exit::Failure;
use client::http::{HttpClient, HttpResponse, encode};
use client::pulsar::{Client, Publisher};
use client::task::lock;
use functions::catalog::{Function, Scope};
use functions::message::Schema;
use functions::name::{FunctionName, SystemTopic};
use functions::placement::{NamespaceView, RegionView, TenantView, WorkerView};
use functions::positions::Writer;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// Well below the pause of a switchover, within which instances must stop.
const VIEW_INTERVAL: Duration = Duration::from_millis(250);
const VIEW_TIMEOUT: Duration = Duration::from_secs(5);
/// A node's list of workers is ignored when it is this much older than that of another node.
const LIST_AGE_MAX: Duration = Duration::from_millis(2500);

pub(crate) struct Region {
    pub config: ClientConfig,
    /// Signals a change of the view, the workers or a catalog.
    pub changes: watch::Sender<()>,
    http: HttpClient,
    /// With the time at which it was requested.
    view: Mutex<(Arc<RegionView>, Option<Instant>)>,
    workers_by_node: Mutex<BTreeMap<String, (Instant, Vec<WorkerView>)>>,
}

/// What a function's token allows.
#[derive(Clone, Copy)]
pub(crate) struct Access<'a> {
    pub scope: Scope,
    pub owner: Option<&'a Value>,
    /// The owner must be allowed to manage this kind. `None` for the cleanup after a deletion.
    pub kind: Option<&'static str>,
}

impl<'a> Access<'a> {
    pub(crate) fn of(Function { record, spec, .. }: &'a Function) -> Self {
        Self { scope: record.scope, owner: record.owner.as_ref(), kind: Some(spec.runtime.kind()) }
    }
}

/// Clients with the permissions of one function.
pub(crate) struct Login {
    pub token: Option<String>,
    pub client: Client,
    pub http: HttpClient,
}

impl Login {
    /// Sends a request about a subscription. One that does not exist is no error.
    pub(crate) async fn on_subscription(
        &self,
        method: &str,
        topic: &TopicName,
        subscription: &str,
        suffix: &str,
    ) -> Result<(), ApiError> {
        let path = format!("{}/subscription/{}{suffix}", topic_path(topic), encode(subscription));
        unless_missing(checked(Box::pin(self.http.send(method, &path, None)).await)).map(drop)
    }
}

impl Region {
    pub(crate) fn new(config: ClientConfig) -> Self {
        let http = HttpClient::new(config.web.clone(), config.caller.clone()).with_keep_alive();
        Self {
            config,
            changes: watch::Sender::new(()),
            http,
            view: Mutex::default(),
            workers_by_node: Mutex::default(),
        }
    }

    pub(crate) async fn call(&self, method: &str, path: &str, body: Option<&Value>) -> Result<HttpResponse, ApiError> {
        checked(Box::pin(self.http.send(method, path, body)).await)
    }

    pub(crate) fn view(&self) -> Arc<RegionView> {
        Arc::clone(&lock(&self.view).0)
    }

    pub(crate) fn namespace(&self, name: &NamespaceName) -> Option<NamespaceView> {
        self.view().namespaces.iter().find(|namespace| namespace.name == *name).cloned()
    }

    pub(crate) fn position_writer(&self, namespace: &NamespaceName) -> Writer {
        let (regions, term) = self.namespace(namespace).map(|view| (view.clusters, view.term)).unwrap_or_default();
        Writer { region: self.view().region.clone(), regions, term }
    }

    pub(crate) async fn refresh_view(&self) -> Result<(), ApiError> {
        let requested = Some(client::clock::now());
        let response = tokio::time::timeout(VIEW_TIMEOUT, self.call("GET", "/admin/v2/worker/view", None)).await;
        let response = response.map_err(|_| ApiError::unavailable("the region does not respond to the worker"))??;
        let view: RegionView = serde_json::from_slice(&response.body).map_err(ApiError::unavailable)?;
        let mut current = lock(&self.view);
        if current.1 < requested {
            self.changes.send_if_modified(|()| *current.0 != view);
            *current = (Arc::new(view), requested);
        }
        Ok(())
    }

    /// Returns only if the region refuses this worker from the start.
    pub(crate) async fn follow_view(&self) -> Failure {
        let mut was_reachable = None;
        loop {
            let result = self.refresh_view().await;
            match &result {
                Err(ApiError { status: 401 | 403 | 404 | 501, reason }) if self.view().region.is_empty() => {
                    return Failure::config(format!(
                        "a worker needs a super user's --auth-token, and a region with functions: {reason}"
                    ));
                }
                _ if was_reachable == Some(result.is_ok()) => (),
                Ok(()) => tracing::info!(region = self.view().region, "the worker is connected"),
                Err(error) => tracing::warn!("cannot reach the region; trying again: {}", error.reason),
            }
            was_reachable = Some(result.is_ok());
            tokio::time::sleep(VIEW_INTERVAL).await;
        }
    }

    /// The workers that any node has seen lately, by ID. Empty until a node has responded.
    pub(crate) fn workers(&self) -> Vec<WorkerView> {
        let mut workers: Vec<_> = lock(&self.workers_by_node).values().flat_map(|(_, list)| list.clone()).collect();
        workers.sort_by(|a, b| a.id.cmp(&b.id));
        workers.dedup_by(|a, b| a.id == b.id);
        workers
    }

    pub(crate) fn record_workers(&self, node: &str, workers: Vec<WorkerView>) {
        let before = self.workers();
        let now = client::clock::now();
        {
            let mut lists = lock(&self.workers_by_node);
            lists.insert(node.to_owned(), (now, workers));
            lists.retain(|_, (received, _)| now - *received < LIST_AGE_MAX);
        }
        if self.workers() != before {
            self.changes.send_replace(());
        }
    }

    pub(crate) fn tenant(&self, namespace: &NamespaceName) -> TenantView {
        self.view().tenants.get(namespace.tenant().as_str()).copied().unwrap_or_default()
    }

    /// A producer that knows the topic's limits, so that a message beyond them fails its invocation, and not a whole commit.
    pub(crate) async fn publisher(
        &self,
        client: &Client,
        topic: &TopicName,
        schema: Option<&Schema>,
    ) -> Result<Publisher, ClientError> {
        let mut publisher = Publisher::open(client, topic, schema).await?;
        let policy = |name: &str| {
            let path = format!("{}/{name}?applied=true", topic_path(&topic.partitioned()));
            async move { self.call("GET", &path, None).await.map(|response| response.json()).unwrap_or_default() }
        };
        let (size, delay) = tokio::join!(policy("maxMessageSize"), policy("delayedDelivery"));
        let limit = |value: Option<u64>| value.filter(|limit| *limit > 0).unwrap_or(u64::MAX);
        let delay_ms = delay["maxDeliveryDelayInMillis"].as_u64().filter(|_| delay["active"] == true);
        publisher
            .restrict(limit(size.as_u64()).min(limit(self.tenant(topic.namespace()).message_bytes)), limit(delay_ms));
        Ok(publisher)
    }

    pub(crate) async fn create_topic(&self, topic: &SystemTopic) -> Result<(), ApiError> {
        self.call("PUT", &format!("/admin/v2/worker/topics/{topic}"), None).await.map(drop)
    }

    /// A token that ends within seconds. An older server has only those for an hour.
    pub(crate) async fn lease(
        &self,
        name: &FunctionName,
        id: &str,
        access: Access<'_>,
    ) -> Result<Option<String>, ApiError> {
        match self.token("lease", name, id, access).await {
            Err(ApiError { status: 404 | 405 | 501, .. }) => self.token("token", name, id, access).await,
            other => other,
        }
    }

    async fn token(
        &self,
        route: &str,
        name: &FunctionName,
        id: &str,
        access: Access<'_>,
    ) -> Result<Option<String>, ApiError> {
        let gone = || ApiError::unavailable(format!("namespace {} is being restored or deleted", name.namespace));
        let request = json!({
            "function": name.to_string(),
            "id": id,
            "scope": access.scope,
            "owner": access.owner,
            "kind": access.kind,
            "catalog": self.namespace(&name.namespace).ok_or_else(gone)?.catalog,
        });
        let response = self.call("POST", &format!("/admin/v2/worker/{route}"), Some(&request)).await?;
        Ok(response.json()["token"].as_str().map(str::to_owned))
    }

    pub(crate) async fn log_in(&self, name: &FunctionName, id: &str, access: Access<'_>) -> Result<Login, ApiError> {
        let token = self.token("token", name, id, access).await?;
        let mut caller = self.config.caller.clone();
        caller.auth = token.as_deref().map_or(Credentials::Anonymous, Credentials::token);
        let http = HttpClient::new(self.config.web.clone(), caller.clone());
        Ok(Login { token, client: Client::for_worker(self.config.service.clone(), caller), http })
    }
}

/// A client for bodies of the size of a function's code. It follows no redirect.
pub(crate) fn transfer_client(caller: Caller, response_timeout: Duration) -> net::http_client::Client {
    net::http_client::Client::new(net::http_client::Config {
        tls: net::http_client::Tls { config: Arc::new(move || caller.tls()), explain: client::stream::explain_tls },
        proxies: net::http_client::Proxies::default(),
        connect_timeout: Duration::from_secs(5),
        response_timeout,
        idle_timeout: Some(Duration::from_secs(2)),
        response_bytes_max: CODE_BYTES_MAX,
    })
}

pub(crate) const CODE_BYTES_MAX: usize = 128 << 20;

pub(crate) fn topic_path(topic: &TopicName) -> String {
    format!("/admin/v2/{}/{}/{}", topic.domain().as_str(), topic.namespace(), encode(topic.local()))
}

fn checked(sent: Result<HttpResponse, Failure>) -> Result<HttpResponse, ApiError> {
    let response = sent.map_err(|failure| ApiError::unavailable(failure.reason()))?;
    if response.is_success() {
        return Ok(response);
    }
    Err(ApiError::new(
        response.status,
        response.json()["reason"].as_str().map_or_else(|| response.reason(), str::to_owned),
    ))
}

pub(crate) fn unless_missing<T>(result: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
    match result {
        Err(ApiError { status: 404, .. }) => Ok(None),
        other => other.map(Some),
    }
}

/// 16 random hexadecimal digits.
pub(crate) fn random_id() -> String {
    format!("{:016x}", client::secret::entropy().map_or_else(|_| client::clock::wall_us(), u64::from_le_bytes))
}
