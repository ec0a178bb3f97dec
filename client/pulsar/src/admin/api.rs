//! Admin API client: JSON values and errors over keep-alive connections.

use crate::admin::request::Request;
use crate::clock;
use crate::exit::Failure;
use crate::http::{Form, HttpClient, HttpResponse};
use crate::notice::Notice;
use base::Backoff;
use serde_json::Value;
use std::time::Duration;
use tokio::sync::Semaphore;

/// Maximum concurrent requests.
pub const REQUESTS_MAX: usize = 16;
const BACKOFF: Backoff = Backoff::from_millis(100, 250);

#[derive(Debug)]
pub struct Api {
    http: HttpClient,
    permits: Semaphore,
    /// How long a request is retried.
    retry_for: Duration,
    /// The same after a 429.
    retry_throttled_for: Duration,
}

impl Api {
    pub fn new(http: HttpClient) -> Self {
        Self {
            http: http.with_keep_alive(),
            permits: Semaphore::new(REQUESTS_MAX),
            retry_for: Duration::ZERO,
            retry_throttled_for: Duration::ZERO,
        }
    }

    /// Retries for this long on 429, and for GET requests also on 503 or an unreachable server.
    pub fn with_retries(self, retry_for: Duration) -> Self {
        Self { retry_for, ..self }.with_throttle_retries(retry_for)
    }

    /// Retries for this long on 429.
    pub fn with_throttle_retries(self, retry_throttled_for: Duration) -> Self {
        Self { retry_throttled_for, ..self }
    }

    /// Returns the response whatever its status. Emits its `Warning` headers as notices.
    pub async fn request(&self, method: &str, path: &str, body: Option<&Value>) -> Result<HttpResponse, Failure> {
        let _permit = self.permits.acquire().await;
        let started = clock::now();
        let mut failures = 0;
        loop {
            let response = Box::pin(self.http.send(method, path, body)).await;
            let retry_for = match &response {
                Ok(response) if response.status == 429 => self.retry_throttled_for,
                Ok(response) if response.status == 503 && method == "GET" => self.retry_for,
                Err(failure) if failure.is_unreachable() && method == "GET" => self.retry_for,
                _ => Duration::ZERO,
            };
            if clock::now() >= started + retry_for {
                return response.inspect(emit_warnings);
            }
            tokio::time::sleep(BACKOFF.record_failure(&mut failures)).await;
        }
    }

    /// Like [`Self::request`] for an upload or a download, without retries.
    pub async fn transfer(&self, method: &str, path: &str, form: Option<&Form>) -> Result<HttpResponse, Failure> {
        Box::pin(self.http.transfer(method, path, form)).await.inspect(emit_warnings)
    }

    pub async fn send(&self, request: &Request) -> Result<Value, Failure> {
        Ok(value(&ensure_success(self.request(request.method, &request.path, request.body.as_ref()).await?)?))
    }

    pub async fn get(&self, path: &str) -> Result<Value, Failure> {
        Ok(value(&ensure_success(self.request("GET", path, None).await?)?))
    }

    /// Returns null for 404. Errors include the path, since the caller makes many requests.
    pub async fn find(&self, path: &str) -> Result<Value, Failure> {
        match self.request("GET", path, None).await? {
            response if response.status == 404 => Ok(Value::Null),
            response if response.is_success() => Ok(value(&response)),
            response => Err(response.failure().map_reason(|reason| format!("GET {path}: {reason}"))),
        }
    }

    /// Appends the Kafka groups of the pages that follow `first`. `query` is its request, and ends with `?` or `&`.
    pub async fn all_groups(&self, query: &str, first: Value) -> Result<Vec<Value>, Failure> {
        let mut groups = Vec::new();
        let mut page = first;
        loop {
            groups.extend(page["groups"].as_array().into_iter().flatten().cloned());
            let Some(next) = page["next"].as_str() else { return Ok(groups) };
            page = self.get(&format!("{query}after={}", crate::http::encode(next))).await?;
        }
    }

    /// The regions that can be assigned to a tenant.
    pub async fn clusters(&self) -> Result<Value, Failure> {
        Ok(strings(&self.get("/admin/v2/clusters").await?).filter(|name| *name != "global").collect())
    }

    /// The users of all pages of a listing. `first` is the response to `query`, a path with a `?`.
    pub async fn all_users(&self, query: &str, first: Value) -> Result<Vec<Value>, Failure> {
        let mut users = Vec::new();
        let mut page = first;
        loop {
            users.extend(page["users"].as_array().into_iter().flatten().cloned());
            match users.last().and_then(|last| last["name"].as_str()).filter(|_| page["hasMore"] == true) {
                Some(last) => page = self.get(&format!("{query}&after={}", crate::http::encode(last))).await?,
                None => return Ok(users),
            }
        }
    }
}

pub fn users_path(tenant: &base::TenantName) -> String {
    format!("/admin/v2/meridian/users/{}", crate::http::encode(tenant.as_str()))
}

fn emit_warnings(response: &HttpResponse) {
    response.warnings().for_each(|warning| Notice::ServerWarning(&warning).emit());
}

pub fn ensure_success(response: HttpResponse) -> Result<HttpResponse, Failure> {
    if response.is_success() { Ok(response) } else { Err(response.failure()) }
}

/// A body that is not JSON becomes a string. So does a bare `1.10`, which parsing as a number would change.
fn value(response: &HttpResponse) -> Value {
    let text = String::from_utf8_lossy(&response.body);
    match serde_json::from_str::<Value>(&text) {
        _ if text.is_empty() => Value::Null,
        Ok(value) if !value.is_f64() => value,
        _ => Value::from(text),
    }
}

/// The items of a JSON array. Any other value has none.
pub fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// The strings of a JSON array.
pub fn strings(list: &Value) -> impl Iterator<Item = &str> {
    items(list).filter_map(Value::as_str)
}

/// The keys and values of an object.
pub fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}
