//! HTTP response builders: successes in the form Pulsar clients expect, errors as a status and a reason.

use crate::{HttpBody, HttpResponse};
use api::admin_command::{AdminFailure, FailureCause, FailureKind};
use base::NameError;
use bytes::Bytes;
use serde::Serialize;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tenancy::PolicyError;

const JSON: &str = "application/json";
const TEXT: &str = "text/plain; charset=utf-8";

/// 200 with any body.
pub(crate) fn ok(content_type: &'static str, body: HttpBody) -> HttpResponse {
    HttpResponse { status: 200, headers: Vec::new(), content_type, body, cause: FailureCause::Other }
}

/// 204 without a body: a write is done.
pub(crate) fn no_content() -> HttpResponse {
    HttpResponse { status: 204, ..ok(JSON, Bytes::new().into()) }
}

/// 200 without a body: Pulsar's response for most unset values.
pub(crate) fn unset() -> HttpResponse {
    HttpResponse { status: 200, ..no_content() }
}

/// 200 with an unquoted string, which Pulsar still declares as JSON.
pub(crate) fn bare(name: String) -> HttpResponse {
    HttpResponse { content_type: JSON, ..text(name) }
}

/// 200 with JSON.
pub(crate) fn json(value: &impl Serialize) -> HttpResponse {
    match serde_json::to_vec(value) {
        Ok(body) => ok(JSON, Bytes::from(body).into()),
        Err(error) => ApiError::new(500, format!("the response cannot be encoded as JSON: {error}")).into(),
    }
}

/// 200 with plain text.
pub(crate) fn text(body: impl Into<Bytes>) -> HttpResponse {
    ok(TEXT, HttpBody::Whole(body.into()))
}

/// An error status and the reason that the client displays.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ApiError {
    pub status: u16,
    pub reason: String,
    /// The `Retry-After` delay, if known.
    pub retry_after: Option<Duration>,
    pub cause: FailureCause,
}

impl ApiError {
    pub(crate) fn new(status: u16, reason: impl Into<String>) -> Self {
        Self { status, reason: reason.into(), retry_after: None, cause: FailureCause::Other }
    }

    pub(crate) fn with_cause(self, cause: FailureCause) -> Self {
        Self { cause, ..self }
    }

    /// 412 for a limit of the tenant, a namespace or a role.
    pub(crate) fn limit_reached(reason: String) -> Self {
        Self::bad_value(reason).with_cause(FailureCause::LimitReached)
    }

    /// 503: a later retry may succeed.
    pub(crate) fn retry_later(retry_after: Duration, reason: impl Into<String>) -> Self {
        Self { retry_after: Some(retry_after), ..Self::new(503, reason) }
    }

    /// The value is not acceptable: Pulsar's 412.
    pub(crate) fn bad_value(reason: impl Into<String>) -> Self {
        Self::new(412, reason)
    }
}

impl From<ApiError> for HttpResponse {
    fn from(error: ApiError) -> Self {
        let body = json!({ "reason": error.reason }).to_string();
        let challenge = (error.status == 401).then(|| ("WWW-Authenticate".to_owned(), "Bearer".to_owned()));
        let retry = error.retry_after.map(|after| ("Retry-After".to_owned(), after.as_secs().max(1).to_string()));
        let headers = challenge.into_iter().chain(retry).collect();
        Self { status: error.status, headers, content_type: JSON, body: Bytes::from(body).into(), cause: error.cause }
    }
}

impl From<NameError> for ApiError {
    fn from(error: NameError) -> Self {
        Self::bad_value(error.to_string())
    }
}

impl From<PolicyError> for ApiError {
    fn from(error: PolicyError) -> Self {
        Self::bad_value(error.to_string())
    }
}

impl From<AdminFailure> for ApiError {
    fn from(failure: AdminFailure) -> Self {
        let status = match failure.kind {
            FailureKind::NotFound => 404,
            FailureKind::AlreadyExists => 409,
            FailureKind::Precondition => 412,
            FailureKind::NotAllowed => 405,
            FailureKind::TooMany => 412,
            FailureKind::Unavailable | FailureKind::Moved { .. } => 503,
            FailureKind::Internal => 500,
        };
        Self::new(status, failure.reason).with_cause(failure.cause)
    }
}

/// The record as a JSON object.
pub(crate) fn fields(record: &impl Serialize) -> Result<Map<String, Value>, ApiError> {
    match serde_json::to_value(record) {
        Ok(Value::Object(fields)) => Ok(fields),
        Ok(_) | Err(_) => Err(ApiError::new(500, "the policies cannot be shown as JSON")),
    }
}

/// Omits unset fields, as Pulsar does.
pub(crate) fn without_nulls(value: Value) -> Value {
    let Value::Object(fields) = value else { return value };
    fields.into_iter().filter(|(_, value)| !value.is_null()).map(|(key, value)| (key, without_nulls(value))).collect()
}
