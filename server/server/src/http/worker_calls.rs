//! The HTTP side of requests for and from workers, after the admin API has authorized them.
//!
//! **Invariants**
//! - I1  a page of another origin cannot deploy code: browsers send its forms without a CORS preflight.
//! - I2  a browser never renders or runs a response, which may be a tenant's file or a function's output.

use super::{BODY_BYTES_MAX, BODY_TIME_MAX, error_response, text_of};
use crate::spans::FunctionSpans;
use crate::workers::RelayError;
use crate::workers::bodies::BodyMemory;
use crate::workers::hub::{Delivery, Hub, Pool, worker_lost};
use crate::workers::refusals::{Refusals, Sender};
use admin::{RelayedRequest, WorkerCall};
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures_util::StreamExt;
use serde_json::{Value, json};
use std::net::IpAddr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// More than a worker waits for its peers. With the wait for other nodes, it is below Prometheus's default timeout.
const METRICS_TIME_MAX: Duration = Duration::from_secs(4);

/// Completes [`WorkerCall`]s.
#[derive(Debug)]
pub(crate) struct WorkerCalls {
    hub: Hub,
    memory: BodyMemory,
    refusals: Mutex<Refusals>,
    spans: Option<FunctionSpans>,
}

impl WorkerCalls {
    pub(crate) fn new(hub: Hub, spans: Option<FunctionSpans>) -> Self {
        Self { hub, memory: BodyMemory::new(), refusals: Mutex::default(), spans }
    }

    pub(super) async fn complete(&self, call: WorkerCall, request: &mut Request) -> Response {
        if !matches!(call, WorkerCall::Webhook(_) | WorkerCall::Metrics { .. }) && is_cross_origin(request.headers()) {
            let reason = "a web page of another origin may not send requests to workers: use the console or the CLI";
            return error_response(StatusCode::FORBIDDEN, reason); // I1
        }
        let outcome = match call {
            WorkerCall::Relay(relayed) => self.relay(relayed, request).await,
            WorkerCall::Webhook(relayed) => self.relay_webhook(relayed, request).await,
            WorkerCall::Poll { worker, start } => self.poll(&worker, start, request).await,
            WorkerCall::Reply { request: id, status } => self.reply(id, status, request).await,
            WorkerCall::Spans => self.export(request).await,
            WorkerCall::Metrics { page, region, relayed } => Ok(self.metrics(page, &region, relayed, request).await),
        };
        outcome.unwrap_or_else(rejection)
    }

    async fn relay(&self, relayed: RelayedRequest, request: &mut Request) -> Result<Response, RelayError> {
        let ticket = self.hub.admit(Pool::Api, &relayed.account)?;
        let body = self.memory.read(&relayed.account, request.body_mut()).await?;
        let head = head_of(ticket.id, &relayed, request, |name| name.starts_with("x-iceberg-"));
        ticket.relay(relayed.worker, Delivery { head, body }).await
    }

    async fn metrics(
        &self,
        mut page: String,
        region: &str,
        relayed: RelayedRequest,
        request: &mut Request,
    ) -> Response {
        let fetch = async {
            let response = self.relay(relayed, request).await.ok().filter(|one| one.status() == StatusCode::OK)?;
            // The relay has limited its size.
            to_bytes(response.into_body(), usize::MAX).await.ok()
        };
        let series = timeout(METRICS_TIME_MAX, fetch).await.ok().flatten();
        let name = "meridian_tenant_workers_up";
        let is_up = u8::from(series.is_some());
        page += &format!("# HELP {name} 0 if the series of workers are missing from the page.\n# TYPE {name} gauge\n");
        page += &format!("{name}{{cluster=\"{region}\"}} {is_up}\n");
        page += &String::from_utf8_lossy(&series.unwrap_or_default());
        ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], page).into_response()
    }

    async fn relay_webhook(&self, relayed: RelayedRequest, request: &mut Request) -> Result<Response, RelayError> {
        let refusals = || self.refusals.lock().unwrap_or_else(PoisonError::into_inner);
        let forwarded_for =
            request.headers().get_all("x-forwarded-for").iter().next_back().and_then(|list| list.to_str().ok());
        let sender = Sender::new(request.extensions().get::<IpAddr>().copied(), forwarded_for);
        refusals().check(sender, self.hub.in_progress(), Instant::now())?;
        // The body has arrived, so a slow sender holds no ticket.
        let body = to_bytes(std::mem::take(request.body_mut()), BODY_BYTES_MAX).await.map_err(invalid)?;
        let ticket = self.hub.admit(Pool::Webhooks, &relayed.account)?;
        let head = head_of(ticket.id, &relayed, request, |_| true);
        let response = ticket.relay(None, Delivery { head, body }).await?;
        refusals().record(sender, response.status());
        Ok(response)
    }

    async fn poll(&self, worker: &str, start: String, request: &mut Request) -> Result<Response, RelayError> {
        let body = to_bytes(std::mem::take(request.body_mut()), BODY_BYTES_MAX).await.map_err(invalid)?;
        let body: Value = serde_json::from_slice(&body).map_err(invalid)?;
        // They go into a header of every worker's polls.
        let fits = |text: String| text.len() <= 1024 && text.bytes().all(|byte| byte.is_ascii_graphic());
        let runtimes = body.get("runtimes").filter(|list| list.is_array() && fits(list.to_string()));
        let runtimes = runtimes.ok_or_else(|| invalid("runtimes must be a short list of ASCII names"))?;
        let delivery = self.hub.poll(worker, start, runtimes.clone()).await;
        let workers = ("x-meridian-workers", self.hub.workers().to_string());
        let taken = ("x-meridian-requests", self.hub.taken_by(worker));
        Ok(match delivery {
            Some(Delivery { head, body }) => {
                ([workers, taken, ("x-meridian-request", STANDARD.encode(head.to_string()))], body).into_response()
            }
            None => (StatusCode::NO_CONTENT, [workers, taken]).into_response(),
        })
    }

    async fn reply(&self, id: u64, status: u16, request: &mut Request) -> Result<Response, RelayError> {
        let status = StatusCode::from_u16(status).map_err(invalid)?;
        if let Some((account, client)) = self.hub.begin_reply(id) {
            let response = match self.memory.read(&account, request.body_mut()).await {
                Ok(body) => (status, response_headers(request.headers()), Body::from(body)).into_response(),
                Err((StatusCode::BAD_REQUEST | StatusCode::REQUEST_TIMEOUT, _)) => rejection(worker_lost()),
                Err(error) => rejection(error),
            };
            // The client may have gone.
            let _ = client.send(response);
        }
        Ok(StatusCode::NO_CONTENT.into_response())
    }

    async fn export(&self, request: &mut Request) -> Result<Response, RelayError> {
        let body = self.memory.read("admin/v2/worker/spans", request.body_mut()).await?;
        let spans = serde_json::from_slice(&body).map_err(invalid)?;
        if let Some(queue) = &self.spans {
            queue.offer(spans);
        }
        Ok(StatusCode::NO_CONTENT.into_response())
    }
}

/// Reads and drops the rest of a body. Most clients send all of it first, and would see a reset instead of the response.
pub(super) async fn discard_body(request: Request) {
    if !request.headers().contains_key(header::EXPECT) {
        let mut chunks = request.into_body().into_data_stream();
        let _ = timeout(BODY_TIME_MAX, async { while let Some(Ok(_)) = chunks.next().await {} }).await;
    }
}

fn head_of(id: u64, relayed: &RelayedRequest, request: &Request, passes_header: fn(&str) -> bool) -> Value {
    let names = request.headers().keys().map(|name| name.as_str()).filter(|name| passes_header(name));
    let headers: Value = names.filter_map(|name| Some((name, text_of(request.headers(), name)?))).collect();
    json!({
        "id": id,
        "method": if request.method() == "HEAD" { "GET" } else { request.method().as_str() },
        "path": relayed.path.as_deref().unwrap_or_else(|| request.uri().path()),
        "query": request.uri().query().unwrap_or_default(),
        "contentType": text_of(request.headers(), "content-type").unwrap_or_default(),
        "headers": headers,
        "origin": relayed.origin,
        "role": relayed.role,
        "scope": relayed.scope,
        "caller": relayed.caller,
        "owner": relayed.owner,
        "isOperator": relayed.is_operator,
    })
}

fn is_cross_origin(headers: &HeaderMap) -> bool {
    let is_own =
        |origin: &str| origin.split_once("://").is_some_and(|(_, host)| Some(host) == text_of(headers, "host"));
    // A proxy may rewrite the host.
    text_of(headers, "sec-fetch-site") != Some("same-origin") && !text_of(headers, "origin").is_none_or(is_own)
}

fn response_headers(reply: &HeaderMap) -> HeaderMap {
    let passed =
        reply.iter().filter(|(name, _)| [header::CONTENT_TYPE, header::WARNING, header::RETRY_AFTER].contains(name));
    let mut headers: HeaderMap = passed.map(|(name, value)| (name.clone(), value.clone())).collect();
    // I2
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("default-src 'none'; sandbox"));
    headers
}

fn invalid(error: impl std::fmt::Display) -> RelayError {
    (StatusCode::BAD_REQUEST, format!("the worker's request is invalid: {error}"))
}

fn rejection((status, reason): RelayError) -> Response {
    let retry = (status == StatusCode::TOO_MANY_REQUESTS).then_some([(header::RETRY_AFTER, "1")]);
    (retry, error_response(status, &reason)).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn relayed() -> WorkerCall {
        let [account, role, caller, origin] = ["acme", "boss", "[]", "http://node"].map(str::to_owned);
        let scope = auth::FunctionScope::Tenant;
        WorkerCall::Relay(RelayedRequest {
            account,
            worker: None,
            role,
            scope,
            caller,
            owner: Value::Null,
            is_operator: false,
            path: None,
            origin,
        })
    }

    fn post(name: &str, value: &str, body: &'static str) -> Request {
        Request::post("/a%2Fb?x=1").header("host", "node").header(name, value).body(body.into()).unwrap()
    }

    #[tokio::test]
    async fn a_request_and_its_response_pass_unchanged() {
        let calls = WorkerCalls::new(Hub::new(true, 0), None);
        let worker = async {
            let poll = WorkerCall::Poll { worker: "a".to_owned(), start: String::new() };
            let polled = calls.complete(poll, &mut post("origin", "http://node", r#"{"runtimes":[]}"#)).await;
            let head = STANDARD.decode(&polled.headers()["x-meridian-request"]).unwrap();
            let expected = json!({
                "id": 1, "method": "POST", "path": "/a%2Fb", "query": "x=1", "contentType": "a/b", "role": "boss", "scope": "tenant",
                "headers": {}, "origin": "http://node", "caller": "[]", "owner": null, "isOperator": false,
            });
            assert_eq!(serde_json::from_slice::<Value>(&head).unwrap(), expected);
            assert_eq!(to_bytes(polled.into_body(), 10).await.unwrap(), "code");
            calls.complete(WorkerCall::Reply { request: 1, status: 409 }, &mut post("warning", "old", "exists")).await
        };
        let mut request = post("content-type", "a/b", "code");
        let (response, replied) = tokio::join!(calls.complete(relayed(), &mut request), worker);
        assert_eq!([response.status(), replied.status()], [409, 204]);
        assert_eq!(response.headers()["warning"], "old");
        assert_eq!(to_bytes(response.into_body(), 10).await.unwrap(), "exists");
    }

    #[tokio::test]
    async fn i1_a_form_of_another_origin_is_rejected() {
        let calls = WorkerCalls::new(Hub::new(true, 0), None);
        for origin in ["http://other", "null"] {
            assert_eq!(calls.complete(relayed(), &mut post("origin", origin, "")).await.status(), 403);
        }
    }
}
