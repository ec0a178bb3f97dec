//! The REST client of an application.

use super::connection::{Failure, retry};
use super::runtime::{App, Effect};
use crate::host::render_body;
use crate::queue::{SECOND, Time};
use admin::{HttpId, Method};
use bytes::Bytes;
use serde_json::Value;

/// Above the ids of the operators' requests.
const FIRST_ID: u64 = 1 << 40;
const TIMEOUT: Time = 5 * SECOND;
const REDIRECTS_MAX: usize = 3;

/// A response that is neither a redirect nor a server error.
#[derive(Debug)]
pub(super) struct Response {
    pub(super) status: u16,
    pub(super) body: Bytes,
    /// When it left the server.
    pub(super) step: u64,
}

/// The client for one region.
#[derive(Clone)]
pub(super) struct Admin {
    pub(super) app: App,
    pub(super) region: usize,
    pub(super) nodes: u64,
}

impl Admin {
    /// Sends a request to any node, and follows redirects.
    pub(super) async fn request(&self, method: Method, target: &str, body: &str) -> Result<Response, Failure> {
        let (app, region) = (&self.app, self.region);
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let mut node = app.range(1, self.nodes);
        for _ in 0..=REDIRECTS_MAX {
            app.shared().http_requests += 1;
            let id = HttpId(FIRST_ID + app.shared().http_requests);
            app.shared().http.insert(id, None);
            let (path, query, body) = (path.to_owned(), query.to_owned(), Bytes::from(body.to_owned()));
            app.emit(Effect::Http { id, region, node, method, path, query, body });
            let response = app.until(app.now() + TIMEOUT, || app.shared().http.get_mut(&id)?.take()).await;
            app.shared().http.remove(&id);
            let (response, step) = response.ok_or_else(|| format!("{target} in region {region}: no response"))?;
            let (status, body) = (response.status, render_body(response.body));
            app.trace(format_args!("{method:?} {target} in region {region}, node {node}: {status} {body:?}"));
            let location = response.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case("location"));
            match location.and_then(|(_, url)| node_of(url)) {
                Some(owner) => node = owner,
                None if status >= 500 => return Err(format!("{target} in region {region}: {status} {body:?}")),
                None => return Ok(Response { status, body, step }),
            }
        }
        Err(format!("{target} in region {region}: too many redirects"))
    }

    /// Repeats a request until it succeeds.
    pub(super) async fn call(&self, method: Method, target: &str, body: &str) -> Value {
        let attempt = async || match self.request(method, target, body).await? {
            Response { status: 200..300, body, .. } if body.is_empty() => Ok(Value::Null),
            Response { status: 200..300, body, .. } => {
                serde_json::from_slice(&body).map_err(|error| format!("{target}: {error}"))
            }
            response => Err(format!("{target}: {response:?}")),
        };
        retry(&self.app, attempt).await
    }
}

/// The client for one topic in one region.
#[derive(Clone)]
pub(super) struct TopicAdmin {
    pub(super) app: App,
    pub(super) region: usize,
    pub(super) nodes: u64,
    pub(super) topic: String,
}

impl TopicAdmin {
    /// The path of one of the topic's resources.
    pub(super) fn path(&self, prefix: &str, resource: &str) -> String {
        format!("{prefix}/{}/{resource}", self.topic.replace("://", "/"))
    }

    fn admin(&self) -> Admin {
        Admin { app: self.app.clone(), region: self.region, nodes: self.nodes }
    }

    /// See [`Admin::request`].
    pub(super) async fn request(&self, method: Method, target: &str, body: &str) -> Result<Response, Failure> {
        self.admin().request(method, target, body).await
    }

    /// Repeats a request for one of the topic's admin resources until it succeeds.
    pub(super) async fn call(&self, method: Method, resource: &str) -> Value {
        self.admin().call(method, &self.path("/admin/v2", resource), "").await
    }

    /// Waits until no subscription or replication link has a backlog.
    pub(super) async fn wait_for_no_backlog(&self) {
        let backlog = async || {
            let stats = self.call(Method::Get, "stats").await;
            [("subscriptions", "msgBacklog"), ("replication", "replicationBacklog")].iter().find_map(
                |(group, field)| {
                    let (name, own) = stats[group].as_object()?.iter().find(|(_, own)| own[field] != 0)?;
                    Some(format!("{name} of {} in region {} has a backlog of {}", self.topic, self.region, own[field]))
                },
            )
        };
        self.app.wait_for(backlog).await;
    }

    /// Waits until the log has at most so many ledgers.
    pub(super) async fn wait_for_trimming(&self, ledgers_max: usize) {
        let untrimmed = async || {
            let ledgers = self.call(Method::Get, "internalStats").await["ledgers"].take();
            let is_trimmed = ledgers.as_array().is_some_and(|ledgers| ledgers.len() <= ledgers_max);
            (!is_trimmed).then(|| format!("{} in region {} keeps {ledgers}", self.topic, self.region))
        };
        self.app.wait_for(untrimmed).await;
    }
}

/// The node in `http://REGION-NODE:8080/…`.
fn node_of(url: &str) -> Option<u64> {
    url.split_once(":8080")?.0.rsplit_once('-')?.1.parse().ok()
}
