//! Audit events for admin requests.
//!
//! Authentication and authorization failures are logged at once. A change is logged with the status of its response.
//!
//! **Invariants**
//! - D1  an event contains nothing from a request's body, query or headers, and no value that its path sets. Valid ACLs are
//!   an exception, because they name only roles and objects.
//!
//! **Out of scope**  Authorization (`dispatch`); the log format (`auth::AuditEvent`).

use crate::handler::call::{Identity, Params};
use crate::http::response::ApiError;
use crate::table::Route;
use crate::{HttpRequest, HttpResponse, Method};
use auth::{AuditCaller, AuditEvent, AuditKind, AuditResult};
use serde_json::Value;
use tenancy::Operation;

/// The path parameter that carries a value to set rather than an object name.
const VALUE: &str = "value";
/// Statuses whose reason contains only path names and server state. Other reasons may echo client input.
const SAFE_REASONS: [u16; 7] = [401, 403, 404, 405, 409, 501, 503];
/// A redirect is not audited here: the target node does the work and logs it.
const REDIRECT: u16 = 307;

/// The method and route, with the names from the path.
pub(crate) fn request_line(method: Method, found: Option<(&Route, &Params)>) -> String {
    let word = match method {
        Method::Get => "GET",
        Method::Put => "PUT",
        Method::Post => "POST",
        Method::Delete => "DELETE",
    };
    let Some((route, params)) = found else { return format!("{word} (no such path)") };
    let parts = route.pattern.split('/').map(|part| match part.strip_prefix(':') {
        Some(VALUE) | None => part, // D1
        Some(name) => params.get(name).map_or(part, String::as_str),
    });
    format!("{word} /{}", parts.collect::<Vec<_>>().join("/"))
}

/// Whether a request changes state. Some reads use POST because they need a body, and workers poll with it.
pub(crate) fn is_change(method: Method, operation: Operation) -> bool {
    let is_read =
        matches!(operation, Operation::GetSchema | Operation::ReadStats | Operation::ReadMessages | Operation::Peek);
    method != Method::Get && !is_read && operation != Operation::RunWorker
}

/// The event for rejected credentials.
pub(crate) fn authn_failure(request: &HttpRequest, line: String, error: &ApiError) -> Box<AuditEvent> {
    let certificate = request.tls_common_name.as_deref();
    Box::new(AuditEvent {
        kind: AuditKind::Login,
        result: AuditResult::Refused,
        caller: AuditCaller::claiming_http(request.authorization.as_deref(), certificate),
        peer: request.peer.clone(),
        operation: String::new(),
        object: String::new(),
        request: line,
        code: error.status.to_string(),
        reason: error.reason.clone(),
    })
}

/// The event for an authenticated request whose outcome is not known yet.
pub(crate) fn change(
    peer: String,
    identity: &Identity,
    line: String,
    (what, on): (Operation, String),
) -> Box<AuditEvent> {
    let original = identity.original.as_ref().map(|original| original.role.as_str());
    Box::new(AuditEvent {
        kind: AuditKind::Change,
        result: AuditResult::Failed,
        caller: AuditCaller::of(Some(&identity.principal)).on_behalf_of(original),
        peer,
        operation: what.audit_name(),
        object: on,
        request: line,
        code: String::new(),
        reason: String::new(),
    })
}

/// Marks the event as denied by authorization.
pub(crate) fn denied(event: Box<AuditEvent>, error: &ApiError) -> Box<AuditEvent> {
    let code = error.status.to_string();
    let reason = error.reason.clone();
    Box::new(AuditEvent { kind: AuditKind::Right, result: AuditResult::Refused, code, reason, ..*event })
}

/// Completes a change event with its outcome; `None` for a redirect.
pub(crate) fn with_outcome(event: Box<AuditEvent>, response: &HttpResponse) -> Option<Box<AuditEvent>> {
    let result = match response.status {
        REDIRECT => return None,
        200..=299 => AuditResult::Allowed,
        401 | 403 => AuditResult::Refused,
        _ => AuditResult::Failed,
    };
    let reason = match result {
        AuditResult::Allowed => String::new(),
        _ if SAFE_REASONS.contains(&response.status) => reason_of(response),
        _ => "reason omitted because it may echo client input; see the response".to_owned(),
    };
    Some(Box::new(AuditEvent { result, code: response.status.to_string(), reason, ..*event }))
}

fn reason_of(response: &HttpResponse) -> String {
    let body: Option<Value> = serde_json::from_slice(response.body.whole()).ok();
    body.as_ref().and_then(|body| body.get("reason")).and_then(Value::as_str).unwrap_or_default().to_owned()
}
