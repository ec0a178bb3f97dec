//! The admin API in values and refusals, on kept connections.

use super::request::Request;
use super::show::harmless;
use crate::exit::Failure;
use crate::http::{Answer, HttpClient};
use crate::{clock, term};
use serde_json::Value;
use std::time::Duration;
use tokio::sync::Semaphore;

/// Most requests under way at once.
pub(super) const REQUESTS_MAX: usize = 16;
/// Between two tries of a request.
const PAUSE: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct Api {
    http: HttpClient,
    turns: Semaphore,
    /// For how long a request is tried again.
    persistence: Duration,
}

impl Api {
    pub(crate) fn new(http: HttpClient) -> Self {
        Self { http: http.keeping(), turns: Semaphore::new(REQUESTS_MAX), persistence: Duration::ZERO }
    }

    /// Asks again for so long where a rate is exceeded, and where a request that changes nothing finds no server ready.
    pub(crate) fn persisting(self, persistence: Duration) -> Self {
        Self { persistence, ..self }
    }

    /// The answer, whatever it says. Its `Warning` headers are printed to standard error.
    pub(crate) async fn ask(&self, method: &str, path: &str, body: Option<&Value>) -> Result<Answer, Failure> {
        let _turn = self.turns.acquire().await;
        let until = clock::now() + self.persistence;
        loop {
            let answer = Box::pin(self.http.send(method, path, body)).await;
            let may_pass = match &answer {
                Ok(answer) => answer.status == 429 || (answer.status == 503 && method == "GET"),
                Err(failure) => failure.is_unreachable() && method == "GET",
            };
            if !may_pass || clock::now() >= until {
                for warning in answer.iter().flat_map(Answer::warnings) {
                    term::error_line(&harmless(&format!("warning: {warning}")));
                }
                return answer;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    pub(super) async fn send(&self, request: &Request) -> Result<Value, Failure> {
        Ok(value(&granted(self.ask(request.method, &request.path, request.body.as_ref()).await?)?))
    }

    pub(super) async fn get(&self, path: &str) -> Result<Value, Failure> {
        Ok(value(&granted(self.ask("GET", path, None).await?)?))
    }

    /// Null for what is not there. A refusal names the path, which is one of many.
    pub(crate) async fn find(&self, path: &str) -> Result<Value, Failure> {
        match self.ask("GET", path, None).await? {
            answer if answer.status == 404 => Ok(Value::Null),
            answer if answer.is_success() => Ok(value(&answer)),
            answer => Err(Failure::refused(format!("GET {path}: {}", answer.reason()))),
        }
    }

    /// The regions that a tenant can be given.
    pub(crate) async fn clusters(&self) -> Result<Value, Failure> {
        Ok(texts(&self.get("/admin/v2/clusters").await?).filter(|name| *name != "global").collect())
    }
}

pub(super) fn granted(answer: Answer) -> Result<Answer, Failure> {
    if answer.is_success() { Ok(answer) } else { Err(Failure::refused(answer.reason())) }
}

/// What is no JSON is a text, and so is a bare `1.10`, which as a number would be another.
fn value(answer: &Answer) -> Value {
    let text = String::from_utf8_lossy(&answer.body);
    match serde_json::from_str::<Value>(&text) {
        _ if text.is_empty() => Value::Null,
        Ok(value) if !value.is_f64() => value,
        _ => Value::from(text),
    }
}

/// The texts of a list.
pub(crate) fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// The keys and values of an object.
pub(crate) fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}
