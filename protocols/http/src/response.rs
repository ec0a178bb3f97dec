//! HTTP responses and errors: a status with a reason, as Pulsar's clients expect.

use api::event::ErrorCode;
use base::NameError;
use serde::Serialize;
use serde_json::json;

/// Close codes of WebSockets (RFC 6455 §7.4.1).
pub(crate) const CLOSE_DONE: u16 = 1000;
const CLOSE_POLICY: u16 = 1008;
const CLOSE_FAILED: u16 = 1011;
const CLOSE_LATER: u16 = 1013;

/// A complete HTTP response, always JSON.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonResponse {
    pub status: u16,
    pub headers: Vec<(&'static str, String)>,
    pub body: String,
}

impl JsonResponse {
    /// 200 with JSON.
    pub(crate) fn json(value: &impl Serialize) -> Self {
        match serde_json::to_string(value) {
            Ok(body) => Self { status: 200, headers: Vec::new(), body },
            Err(error) => WebError::new(500, format!("the response cannot be written as JSON: {error}")).into(),
        }
    }

    pub(crate) fn no_content() -> Self {
        Self { status: 204, headers: Vec::new(), body: String::new() }
    }

    /// A 307 redirect.
    pub(crate) fn redirect(location: String) -> Self {
        // The query may hold a token, and the reason may be printed.
        let shown = location.split('?').next().unwrap_or_default();
        let body = json!({ "reason": format!("another node serves this topic: {shown}") }).to_string();
        Self { status: 307, headers: vec![("Location", location)], body }
    }
}

/// An HTTP status and a message that names the object, the rule and the remedy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WebError {
    pub status: u16,
    pub reason: String,
}

impl WebError {
    pub(crate) fn new(status: u16, reason: impl Into<String>) -> Self {
        Self { status, reason: reason.into() }
    }

    pub(crate) fn bad_request(reason: impl Into<String>) -> Self {
        Self::new(400, reason)
    }

    /// The close code if the WebSocket is already open.
    pub(crate) fn close_code(&self) -> u16 {
        match self.status {
            429 | 503 => CLOSE_LATER,
            500 => CLOSE_FAILED,
            _ => CLOSE_POLICY,
        }
    }
}

impl From<WebError> for JsonResponse {
    fn from(error: WebError) -> Self {
        let headers = match error.status {
            401 => vec![("WWW-Authenticate", "Bearer".to_owned())],
            429 | 503 => vec![("Retry-After", "1".to_owned())],
            _ => Vec::new(),
        };
        Self { status: error.status, headers, body: json!({ "reason": error.reason }).to_string() }
    }
}

impl From<NameError> for WebError {
    fn from(error: NameError) -> Self {
        Self::new(412, error.to_string())
    }
}

impl From<(ErrorCode, String)> for WebError {
    fn from((code, reason): (ErrorCode, String)) -> Self {
        // Pulsar's text continues with a request to redo the lookup, which HTTP clients do not make.
        let reason = match reason.split_once(" not served by this instance.") {
            Some((bundle, _)) => format!("{bundle} is moving to another node: try again"),
            None => reason,
        };
        Self { status: status_of(code), reason }
    }
}

fn status_of(code: ErrorCode) -> u16 {
    match code {
        ErrorCode::Invalid | ErrorCode::Checksum => 400,
        ErrorCode::Unauthenticated => 401,
        ErrorCode::Unauthorized => 403,
        ErrorCode::TopicNotFound
        | ErrorCode::SubscriptionNotFound
        | ErrorCode::ConsumerNotFound
        | ErrorCode::TxnNotFound => 404,
        ErrorCode::ProducerBusy
        | ErrorCode::ProducerFenced
        | ErrorCode::ConsumerBusy
        | ErrorCode::HashRangeConflict
        | ErrorCode::IncompatibleSchema
        | ErrorCode::InvalidTxnStatus
        | ErrorCode::TxnConflict
        | ErrorCode::OutOfOrderSequence
        | ErrorCode::InvalidTimestamp
        | ErrorCode::Terminated => 409,
        ErrorCode::NotAllowed | ErrorCode::InvalidName => 412,
        ErrorCode::TooLarge => 413,
        ErrorCode::TooMany => 429,
        ErrorCode::Failed => 500,
        ErrorCode::NotReady
        | ErrorCode::NodeUnavailable
        | ErrorCode::CoordinatorNotFound
        | ErrorCode::Storage
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::BacklogQuotaHold
        | ErrorCode::BacklogQuotaExceeded => 503,
    }
}

/// Whether the same message may succeed later.
pub(crate) fn is_retryable(code: ErrorCode) -> bool {
    matches!(status_of(code), 429 | 503)
}
