//! The admin API in values and refusals, on kept connections.

use super::request::Request;
use super::show::escape_controls;
use crate::exit::Failure;
use crate::http::{HttpClient, HttpResponse};
use crate::{clock, term};
use serde_json::Value;
use std::time::Duration;
use tokio::sync::Semaphore;

/// Most requests under way at once.
pub(super) const REQUESTS_MAX: usize = 16;
/// Between two tries of a request.
const RETRY_DELAY: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct Api {
    http: HttpClient,
    permits: Semaphore,
    /// For how long a request is tried again.
    retry_for: Duration,
}

impl Api {
    pub(crate) fn new(http: HttpClient) -> Self {
        Self { http: http.with_keep_alive(), permits: Semaphore::new(REQUESTS_MAX), retry_for: Duration::ZERO }
    }

    /// Asks again for so long where a rate is exceeded, and where a request that changes nothing finds no server ready.
    pub(crate) fn with_retries(self, retry_for: Duration) -> Self {
        Self { retry_for, ..self }
    }

    /// The answer, whatever it says. Its `Warning` headers are printed to standard error.
    pub(crate) async fn request(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<HttpResponse, Failure> {
        let _permit = self.permits.acquire().await;
        let until = clock::now() + self.retry_for;
        loop {
            let response = Box::pin(self.http.send(method, path, body)).await;
            let is_transient = match &response {
                Ok(response) => response.status == 429 || (response.status == 503 && method == "GET"),
                Err(failure) => failure.is_unreachable() && method == "GET",
            };
            if !is_transient || clock::now() >= until {
                for warning in response.iter().flat_map(HttpResponse::warnings) {
                    term::error_line(&escape_controls(&format!("warning: {warning}")));
                }
                return response;
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    pub(super) async fn send(&self, request: &Request) -> Result<Value, Failure> {
        Ok(value(&ensure_success(self.request(request.method, &request.path, request.body.as_ref()).await?)?))
    }

    pub(super) async fn get(&self, path: &str) -> Result<Value, Failure> {
        Ok(value(&ensure_success(self.request("GET", path, None).await?)?))
    }

    /// Null for what is not there. A refusal names the path, which is one of many.
    pub(crate) async fn find(&self, path: &str) -> Result<Value, Failure> {
        match self.request("GET", path, None).await? {
            response if response.status == 404 => Ok(Value::Null),
            response if response.is_success() => Ok(value(&response)),
            response => Err(Failure::refused(format!("GET {path}: {}", response.reason()))),
        }
    }

    /// The regions that a tenant can be given.
    pub(crate) async fn clusters(&self) -> Result<Value, Failure> {
        Ok(strings(&self.get("/admin/v2/clusters").await?).filter(|name| *name != "global").collect())
    }
}

pub(super) fn ensure_success(response: HttpResponse) -> Result<HttpResponse, Failure> {
    if response.is_success() { Ok(response) } else { Err(Failure::refused(response.reason())) }
}

/// What is no JSON is a text, and so is a bare `1.10`, which as a number would be another.
fn value(response: &HttpResponse) -> Value {
    let text = String::from_utf8_lossy(&response.body);
    match serde_json::from_str::<Value>(&text) {
        _ if text.is_empty() => Value::Null,
        Ok(value) if !value.is_f64() => value,
        _ => Value::from(text),
    }
}

/// The texts of a list.
pub(crate) fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// The keys and values of an object.
pub(crate) fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}
