//! HTTP responses and errors: a status with a reason, as Pulsar's clients expect.

use api::event::{BrokerError, ErrorCode, Limit};
use base::{NameError, error_text};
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

impl From<BrokerError> for WebError {
    fn from((code, text): BrokerError) -> Self {
        let status = status_of(code);
        if code != ErrorCode::NotOwned {
            return Self::new(status, text);
        }

        // Pulsar's text continues with a request to redo the lookup, which HTTP clients do not make.
        let subject = error_text::not_owned_subject(&text).unwrap_or("the topic");
        Self::new(status, format!("{subject} is moving to another node: try again"))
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
        | ErrorCode::Terminated
        | ErrorCode::IncompatibleSchema
        | ErrorCode::InvalidTxnStatus
        | ErrorCode::TxnConflict
        | ErrorCode::OutOfOrderSequence
        | ErrorCode::InvalidTimestamp
        | ErrorCode::LimitReached(Limit::Producers | Limit::Consumers) => 409,
        ErrorCode::NotAllowed
        | ErrorCode::InvalidName
        | ErrorCode::LimitReached(Limit::MessageSize | Limit::Subscriptions) => 412,
        ErrorCode::TooLarge => 413,
        ErrorCode::TooMany => 429,
        ErrorCode::Failed => 500,
        ErrorCode::NotReady
        | ErrorCode::NodeUnavailable
        | ErrorCode::Storage
        | ErrorCode::BacklogQuotaHold
        | ErrorCode::BacklogQuotaExceeded
        | ErrorCode::CoordinatorNotFound
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::NotOwned
        | ErrorCode::LookupThrottled
        | ErrorCode::StorageSlow => 503,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_error_has_its_status() {
        let table: &[(u16, &[ErrorCode])] = &[
            (400, &[ErrorCode::Invalid, ErrorCode::Checksum]),
            (401, &[ErrorCode::Unauthenticated]),
            (403, &[ErrorCode::Unauthorized]),
            (
                404,
                &[
                    ErrorCode::TopicNotFound,
                    ErrorCode::SubscriptionNotFound,
                    ErrorCode::ConsumerNotFound,
                    ErrorCode::TxnNotFound,
                ],
            ),
            (
                409,
                &[
                    ErrorCode::ProducerBusy,
                    ErrorCode::ProducerFenced,
                    ErrorCode::ConsumerBusy,
                    ErrorCode::HashRangeConflict,
                    ErrorCode::Terminated,
                    ErrorCode::IncompatibleSchema,
                    ErrorCode::InvalidTxnStatus,
                    ErrorCode::TxnConflict,
                    ErrorCode::OutOfOrderSequence,
                    ErrorCode::InvalidTimestamp,
                    ErrorCode::LimitReached(Limit::Producers),
                    ErrorCode::LimitReached(Limit::Consumers),
                ],
            ),
            (
                412,
                &[
                    ErrorCode::NotAllowed,
                    ErrorCode::InvalidName,
                    ErrorCode::LimitReached(Limit::MessageSize),
                    ErrorCode::LimitReached(Limit::Subscriptions),
                ],
            ),
            (413, &[ErrorCode::TooLarge]),
            (429, &[ErrorCode::TooMany]),
            (500, &[ErrorCode::Failed]),
            (
                503,
                &[
                    ErrorCode::NotReady,
                    ErrorCode::NodeUnavailable,
                    ErrorCode::Storage,
                    ErrorCode::BacklogQuotaHold,
                    ErrorCode::BacklogQuotaExceeded,
                    ErrorCode::CoordinatorNotFound,
                    ErrorCode::NotEnoughReplicas,
                    ErrorCode::NotOwned,
                    ErrorCode::LookupThrottled,
                    ErrorCode::StorageSlow,
                ],
            ),
        ];
        for code in ErrorCode::ALL {
            let (expected, _) = table.iter().find(|(_, codes)| codes.contains(&code)).unwrap();
            assert_eq!(status_of(code), *expected, "{code:?}");
        }
    }

    #[test]
    fn exactly_the_retriable_errors_ask_for_a_retry() {
        for code in ErrorCode::ALL {
            assert_eq!(matches!(status_of(code), 429 | 503), code.is_retriable(), "{code:?}");
        }
    }
}
