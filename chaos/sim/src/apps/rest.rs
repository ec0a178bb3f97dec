//! The REST client of an application.

use super::connection::{Failure, retry};
use super::runtime::{App, Effect};
use crate::host::render_body;
use crate::queue::{SECOND, Time};
use crate::region::name_of;
use admin::{HttpId, Method};
use bytes::Bytes;
use serde_json::{Value, json};
use std::ops::Range;

/// Above the ids of the operators' requests.
const FIRST_ID: u64 = 1 << 40;
const TIMEOUT: Time = 5 * SECOND;
/// How long a request may wait in a paused node.
pub(super) const LATE_EFFECT_MAX: Time = 15 * SECOND;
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
        self.request_in(self.app.route(self.region), method, target, body).await
    }

    /// Like [`Self::request`], but in exactly this region, even if it is a standby.
    pub(super) async fn request_in(
        &self,
        region: usize,
        method: Method,
        target: &str,
        body: &str,
    ) -> Result<Response, Failure> {
        let app = &self.app;
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let mut node = app.range(1, self.nodes);
        for _ in 0..=REDIRECTS_MAX {
            app.shared().http_requests += 1;
            let id = HttpId(FIRST_ID + app.shared().http_requests);
            app.shared().http.insert(id, None);
            let path = path.to_owned();
            let query = query.to_owned();
            let body = Bytes::from(body.to_owned());
            app.emit(Effect::Http { id, region, node, method, path, query, body });
            let response = app.until(app.now() + TIMEOUT, || app.shared().http.get_mut(&id)?.take()).await;
            app.shared().http.remove(&id);
            let (response, step) = response.ok_or_else(|| format!("{target} in region {region}: no response"))?;
            let status = response.status;
            let body = render_body(response.body);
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

    /// Sends a request that must succeed, and returns its JSON.
    pub(super) async fn attempt(&self, method: Method, target: &str, body: &str) -> Result<Value, Failure> {
        match self.request(method, target, body).await? {
            Response { status: 200..300, body, .. } if body.is_empty() => Ok(Value::Null),
            Response { status: 200..300, body, .. } => {
                serde_json::from_slice(&body).map_err(|error| format!("{target}: {error}"))
            }
            response => Err(format!("{target}: {response:?}")),
        }
    }

    /// Repeats a request until it succeeds.
    pub(super) async fn call(&self, method: Method, target: &str, body: &str) -> Value {
        retry(&self.app, async || self.attempt(method, target, body).await).await
    }

    /// Creates a resource, unless it exists.
    pub(super) async fn create(&self, target: &str, body: &str) -> Result<(), Failure> {
        let response = self.request(Method::Put, target, body).await?;
        if matches!(response.status, 200..300 | 409) { Ok(()) } else { Err(format!("{target}: {response:?}")) }
    }

    /// Creates a namespace with unlimited retention in this region only, unless it exists.
    pub(super) async fn create_namespace(&self, name: &str, deduplicates: bool) -> Result<(), Failure> {
        let policies = json!({
            "replication_clusters": [name_of(self.region)],
            "retention_policies": { "retentionTimeInMinutes": -1, "retentionSizeInMB": -1 },
            "deduplicationEnabled": deduplicates,
        });
        self.create(&format!("/admin/v2/namespaces/{name}"), &policies.to_string()).await
    }

    /// Sets the regions to which a namespace is replicated.
    pub(super) async fn set_regions(&self, namespace_path: &str, regions: Range<usize>) {
        let names = Value::from_iter(regions.map(name_of)).to_string();
        let target = format!("{namespace_path}/replication");
        let mut is_certain = true;
        retry(&self.app, async || {
            self.attempt(Method::Post, &target, &names).await.inspect_err(|_| is_certain = false)
        })
        .await;
        if !is_certain {
            // A failed attempt must not take effect after the caller's next change.
            self.app.sleep(LATE_EFFECT_MAX).await;
        }
    }

    /// Waits until this region knows that a namespace is replicated to so many regions.
    pub(super) async fn wait_for_regions(&self, namespace_path: &str, count: usize) {
        let difference = async || {
            let names = strings(&self.call(Method::Get, &format!("{namespace_path}/replication"), "").await);
            (names.len() != count).then(|| format!("region {} replicates to {names:?}", self.region))
        };
        self.app.wait_for(difference).await;
    }
}

/// The admin path of `persistent://TENANT/NAMESPACE/NAME`.
pub(super) fn topic_path(topic: &str) -> String {
    format!("/admin/v2/{}", topic.replace("://", "/").replace('%', "%25"))
}

/// The strings of a JSON array.
pub(super) fn strings(array: &Value) -> Vec<String> {
    array.as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect()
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
