//! Polls every node for API requests, and returns the responses. The polls also tell the nodes that this worker is alive.

use crate::api::{self, Request, Response};
use crate::region::{random_id, transfer_client};
use crate::worker::Worker;
use base::Backoff;
use base64::Engine;
use bytes::Bytes;
use client::task::Task;
use net::http_client::http::{self, header};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::JoinSet;

/// A poll's response can carry an upload.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(60);
const BACKOFF: Backoff = Backoff::from_millis(100, 250);
const WARNINGS_MAX: usize = 16;

pub(crate) async fn run(worker: Arc<Worker>) {
    let mut changes = worker.region.changes.subscribe();
    let mut polls = BTreeMap::new();
    let start = random_id();
    loop {
        let view = worker.region.view();
        polls.retain(|url, _| view.nodes.contains(url));
        for url in &view.nodes {
            polls.entry(url.clone()).or_insert_with(|| {
                let http = transfer_client(worker.region.config.caller.clone(), TRANSFER_TIMEOUT);
                Task::spawn(Arc::new(Node { worker: Arc::clone(&worker), url: url.clone(), http }).serve(start.clone()))
            });
        }
        drop(changes.changed().await);
    }
}

struct Node {
    worker: Arc<Worker>,
    url: String,
    http: net::http_client::Client,
}

impl Node {
    /// The node bounds the requests in progress.
    async fn serve(self: Arc<Self>, start: String) {
        let mut handlers = JoinSet::new();
        let mut awaited = BTreeMap::new();
        let mut failures = 0;
        loop {
            while handlers.try_join_next().is_some() {}
            match Box::pin(self.poll(&start, &mut awaited)).await {
                Ok(request) => {
                    failures = 0;
                    awaited.extend(request.as_ref().map(|request| (request.id, Arc::clone(&request.abandoned))));
                    handlers.extend(request.map(|request| Arc::clone(&self).handle(request)));
                }
                Err(error) => {
                    if failures == 40 {
                        tracing::warn!(
                            node = self.url,
                            "cannot reach a node, which therefore serves no functions API: {error}"
                        );
                    }
                    tokio::time::sleep(BACKOFF.record_failure(&mut failures)).await;
                }
            }
        }
    }

    /// `awaited` has the requests whose clients were still waiting at the last poll.
    async fn poll(&self, start: &str, awaited: &mut BTreeMap<u64, Arc<Notify>>) -> Result<Option<Request>, String> {
        let identity = &self.worker.identity;
        let body = Response::json(&serde_json::json!({"runtimes": identity.runtimes}));
        let (head, body) = self.post(&format!("poll?worker={}&start={start}", identity.id), body).await?.into_parts();
        if let Some(workers) =
            head.headers.get("x-meridian-workers").and_then(|list| serde_json::from_slice(list.as_bytes()).ok())
        {
            self.worker.region.record_workers(&self.url, workers);
        }
        let listed = head.headers.get("x-meridian-requests").and_then(|ids| ids.to_str().ok()).unwrap_or_default();
        let listed: BTreeSet<u64> = listed.split(',').filter_map(|id| id.parse().ok()).collect();
        awaited.extract_if(.., |id, _| !listed.contains(id)).for_each(|(_, abandoned)| abandoned.notify_one());
        let Some(request) = head.headers.get("x-meridian-request") else { return Ok(None) };
        let request = base64::engine::general_purpose::STANDARD.decode(request).map_err(|error| error.to_string())?;
        Ok(Some(Request { body, ..serde_json::from_slice(&request).map_err(|error| error.to_string())? }))
    }

    async fn handle(self: Arc<Self>, request: Request) {
        let response = Box::pin(api::handle(&self.worker, &request)).await.unwrap_or_else(Response::from);
        let target = format!("reply?request={}&status={}", request.id, response.status);
        if let Err(error) = Box::pin(self.post(&target, response)).await {
            tracing::debug!(node = self.url, "cannot return a response: {error}");
        }
    }

    async fn post(&self, target: &str, content: Response) -> Result<http::Response<Bytes>, String> {
        let mut request = http::Request::post(format!("{}/admin/v2/worker/{target}", self.url.trim_end_matches('/')));
        request = request.header(header::CONTENT_TYPE, content.content_type);
        if let Some(credentials) = self.worker.region.config.caller.auth.header()? {
            request = request.header(header::AUTHORIZATION, credentials);
        }
        for warning in content.warnings.iter().take(WARNINGS_MAX) {
            let is_plain = |c: char| (' '..='~').contains(&c) && c != '\\';
            let text: String =
                warning.replace('"', "'").chars().map(|c| if is_plain(c) { c } else { '?' }).take(400).collect();
            request = request.header(header::WARNING, format!("299 - \"{text}\""));
        }
        let request = request.body(content.body).map_err(|error| error.to_string())?;
        let response = self.http.send(request).await.map_err(|error| error.to_string())?;
        if response.status().is_success() {
            Ok(response)
        } else {
            Err(client::http::HttpResponse::from(response).reason())
        }
    }
}
