//! Relayed requests, and their responses.

use crate::error::ApiError;
use bytes::Bytes;
use functions::catalog::{Function, Scope};
use functions::name::FunctionName;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Parsed JSON takes many times its size.
const JSON_BYTES_MAX: usize = 2 << 20;

pub(super) type Reply = Result<Response, ApiError>;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Request {
    pub id: u64,
    pub method: String,
    pub path: String,
    pub query: String,
    pub content_type: String,
    /// What the caller administers.
    pub scope: Scope,
    /// Identifies the caller to `/admin/v2/worker/readable`.
    #[serde(default)]
    pub caller: String,
    /// The caller as the owner of what it deploys.
    pub owner: Option<serde_json::Value>,
    /// Older servers do not say.
    pub is_operator: Option<bool>,
    /// By lower-case name; only on some routes.
    #[serde(default)]
    pub headers: std::collections::BTreeMap<String, String>,
    #[serde(default)]
    pub role: String,
    /// Notified when the client no longer waits.
    #[serde(skip)]
    pub abandoned: std::sync::Arc<tokio::sync::Notify>,
    #[serde(skip)]
    pub body: Bytes,
}

impl Request {
    /// Splits the path exactly as the node did when it authorized the request.
    pub(super) fn segments(&self) -> Result<Vec<String>, ApiError> {
        let decode = |part| percent_encoding::percent_decode_str(part).decode_utf8().map(String::from);
        let segments: Result<_, _> = self.path.split('/').filter(|part| !part.is_empty()).map(decode).collect();
        segments.map_err(|_| ApiError::invalid("the path is not UTF-8"))
    }

    pub(super) fn parameter(&self, name: &str) -> Option<String> {
        url::form_urlencoded::parse(self.query.as_bytes())
            .find(|(key, _)| key == name)
            .map(|(_, value)| value.into_owned())
    }

    pub(super) fn flag(&self, name: &str) -> bool {
        self.parameter(name).is_some_and(|value| !value.eq_ignore_ascii_case("false"))
    }

    pub(super) fn json<T: DeserializeOwned>(&self) -> Result<T, ApiError> {
        parse_json("the body", &self.body)
    }
}

pub(super) fn parse_json<T: DeserializeOwned>(what: &str, text: &[u8]) -> Result<T, ApiError> {
    if text.len() > JSON_BYTES_MAX {
        return Err(ApiError::new(413, format!("{what} has more than {} MiB", JSON_BYTES_MAX >> 20)));
    }
    let parsed = serde_json::from_slice(text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text));
    parsed.map_err(|error| ApiError::invalid(format!("{what} is not the expected JSON in UTF-8: {error}")))
}

pub(crate) struct Response {
    pub status: u16,
    pub content_type: &'static str,
    pub body: Bytes,
    pub warnings: Vec<String>,
}

impl Response {
    pub(super) fn new(content_type: &'static str, body: impl Into<Bytes>) -> Self {
        Self { status: 200, content_type, body: body.into(), warnings: Vec::new() }
    }

    pub(crate) fn json(value: &impl Serialize) -> Self {
        Self::new("application/json", serde_json::to_vec(value).unwrap_or_default())
    }

    pub(super) fn done() -> Self {
        Self { status: 204, ..Self::new("application/json", Bytes::new()) }
    }
}

impl From<ApiError> for Response {
    fn from(error: ApiError) -> Self {
        Self { status: error.status, ..Self::json(&json!({"reason": error.reason})) }
    }
}

pub(super) fn no_function(name: &FunctionName) -> ApiError {
    not_found("function", name)
}

/// Tools look for Pulsar's wording.
pub(super) fn not_found(kind: &str, name: &FunctionName) -> ApiError {
    ApiError::new(404, format!("{} {} doesn't exist in {}", capitalized(kind), name.local, name.namespace))
}

pub(super) fn capitalized(kind: &str) -> String {
    kind[..1].to_ascii_uppercase() + &kind[1..]
}

/// Takes the number of an instance from the start of a path.
pub(super) fn split_instance<'a>(
    Function { name, spec, .. }: &Function,
    path: &'a [&'a str],
) -> Result<(Option<u32>, &'a [&'a str]), ApiError> {
    match path {
        [number, _] if *number != "state" => {
            let kind = spec.runtime.kind();
            let last = spec.parallelism - 1;
            let unknown = || ApiError::invalid(format!("{kind} {name} has the instances 0 to {last}, not '{number}'"));
            Ok((Some(number.parse().ok().filter(|index| *index <= last).ok_or_else(unknown)?), &path[1..]))
        }
        _ => Ok((None, path)),
    }
}

pub(super) fn no_route(request: &Request) -> ApiError {
    ApiError::new(404, format!("the worker has no route {} {}", request.method, request.path))
}
