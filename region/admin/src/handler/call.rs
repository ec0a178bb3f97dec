//! A routed request, with accessors for its path parameters, query and body.

use crate::handler::body::{Reader, UnknownFields, parse_json, text_of};
use crate::handler::record::{no_tenant, require_namespace};
use crate::handler::step::Context;
use crate::http::Scheme;
use crate::http::response::ApiError;
use crate::http::warnings::Warnings;
use auth::Principal;
use base::{Domain, NamespaceName, RegionName, SubscriptionName, TenantName, TopicName};
use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;
use tenancy::{Caller, keys};

/// Path parameters, percent-decoded once.
pub(crate) type Params = BTreeMap<&'static str, String>;

/// A request that was matched to a route.
#[derive(Debug)]
pub(crate) struct Call {
    /// The authenticated client; `None` on open routes.
    pub identity: Option<Identity>,
    pub scheme: Scheme,
    /// The requested host, as in [`crate::HttpRequest`].
    pub host: Option<String>,
    /// As in [`crate::HttpRequest`].
    pub listener: Option<String>,
    /// The route's path pattern.
    pub pattern: &'static str,
    pub params: Params,
    pub query: BTreeMap<String, String>,
    /// The raw query string.
    pub query_text: String,
    pub body: Bytes,
    /// Whether unknown fields in the body are rejected.
    pub is_strict: bool,
    pub warnings: Warnings,
}

/// Splits a path into decoded segments. Tolerates doubled and trailing slashes, which clients send.
///
/// # Errors
/// 400 for an invalid escape.
pub(crate) fn segments(path: &str) -> Result<Vec<String>, ApiError> {
    let raw = path.split('/').filter(|segment| !segment.is_empty());
    raw.map(|segment| {
        keys::decode(segment)
            .ok_or_else(|| ApiError::new(400, "the path has an invalid percent escape: encode it as UTF-8"))
    })
    .collect()
}

/// Parses a query string. An invalid escape is kept literally.
pub(crate) fn query(text: &str) -> BTreeMap<String, String> {
    form_urlencoded::parse(text.as_bytes()).into_owned().collect()
}

impl Call {
    /// A path parameter; empty if the route does not have it.
    pub(crate) fn param(&self, name: &'static str) -> &str {
        self.params.get(name).map_or("", String::as_str)
    }

    /// Whether it belongs to the HTTP API for clients, not to the admin API.
    pub(crate) fn is_data_request(&self) -> bool {
        self.pattern.starts_with("topics/")
    }

    pub(crate) fn cluster(&self) -> Result<RegionName, ApiError> {
        Ok(RegionName::parse(self.param("cluster"))?)
    }

    pub(crate) fn tenant(&self) -> Result<TenantName, ApiError> {
        Ok(TenantName::parse(self.param("tenant"))?)
    }

    pub(crate) fn known_tenant(&self, context: &Context<'_>) -> Result<TenantName, ApiError> {
        let tenant = self.tenant()?;
        context.directory().tenant(&tenant).map(|_| tenant).ok_or_else(no_tenant)
    }

    pub(crate) fn namespace(&self) -> Result<NamespaceName, ApiError> {
        Ok(NamespaceName::new(self.param("tenant"), self.param("namespace"))?)
    }

    /// The topic of the path; without a domain there (schemas) it is persistent.
    pub(crate) fn topic(&self) -> Result<TopicName, ApiError> {
        Ok(TopicName::new(self.domain(), self.namespace()?, self.param("topic"))?)
    }

    /// The topic in the path; 404 if its namespace does not exist.
    pub(crate) fn topic_in_known_namespace(&self, context: &Context<'_>) -> Result<TopicName, ApiError> {
        let topic = self.topic()?;
        require_namespace(context, topic.namespace()).map(|()| topic)
    }

    /// The namespace in the path; 404 if it does not exist.
    pub(crate) fn known_namespace(&self, context: &Context<'_>) -> Result<NamespaceName, ApiError> {
        let namespace = self.namespace()?;
        require_namespace(context, &namespace).map(|()| namespace)
    }

    /// Topic `t`, if the path has the registry subject `t-value` or `t-key`.
    pub(crate) fn subject_topic(&self) -> Option<TopicName> {
        let name = ["-value", "-key"].into_iter().find_map(|suffix| self.param("subject").strip_suffix(suffix))?;
        let topic = TopicName::new(Domain::Persistent, self.namespace().ok()?, name).ok()?;
        (!topic.is_system() && topic.partition().is_none()).then_some(topic)
    }

    pub(crate) fn domain(&self) -> Domain {
        Domain::parse(self.param("domain")).unwrap_or(Domain::Persistent)
    }

    /// Subscription names are decoded a second time: Pulsar's clients encode them twice.
    pub(crate) fn subscription(&self) -> Result<SubscriptionName, ApiError> {
        let once = self.param("subscription");
        let twice = keys::decode(once).unwrap_or_else(|| once.to_owned());
        Ok(SubscriptionName::parse(&twice)?)
    }

    pub(crate) fn group(&self) -> Result<SubscriptionName, ApiError> {
        Ok(SubscriptionName::parse(self.param("group"))?)
    }

    pub(crate) fn group_coordinator(&self) -> Result<TopicName, ApiError> {
        Ok(TopicName::new(Domain::Persistent, self.namespace()?, TopicName::GROUP_COORDINATOR)?)
    }

    /// A numeric path parameter.
    pub(crate) fn number<N: std::str::FromStr>(&self, name: &'static str) -> Result<N, ApiError> {
        self.param(name).parse().map_err(|_| {
            let shown: String = self.param(name).chars().take(64).collect();
            ApiError::bad_value(format!("'{shown}' is not a valid number for this path"))
        })
    }

    /// A query parameter, by case-insensitive name.
    pub(crate) fn query_param(&self, name: &str) -> Option<&str> {
        self.query.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    }

    /// All values of a query parameter that may be repeated.
    pub(crate) fn query_values(&self, name: &str) -> Vec<String> {
        let pairs = self.query_text.split('&').flat_map(query);
        pairs.filter(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value).collect()
    }

    /// The requested number of rows.
    ///
    /// # Errors
    /// 412 beyond `max`.
    pub(crate) fn limit(&self, default: usize, max: usize) -> Result<usize, ApiError> {
        match self.query_param("limit").map(str::parse) {
            None => Ok(default),
            Some(Ok(count)) if (1..=max).contains(&count) => Ok(count),
            Some(_) => Err(ApiError::bad_value(format!("limit must be a number from 1 to {max}"))),
        }
    }

    /// Whether a boolean query parameter is `true` or present without a value.
    pub(crate) fn flag(&self, name: &str) -> bool {
        self.query_param(name).is_some_and(|value| value.is_empty() || value.eq_ignore_ascii_case("true"))
    }

    /// The body as JSON; `null` if empty. A bare word becomes a string, because Pulsar's tools send names unquoted.
    ///
    /// # Errors
    /// 400 for an unknown encoding or a malformed object or array.
    pub(crate) fn json(&self) -> Result<Value, ApiError> {
        let text =
            text_of(&self.body).ok_or_else(|| ApiError::new(400, "the body is not UTF-8: encode it as UTF-8"))?;
        let text = text.trim_ascii();
        match parse_json(text) {
            Ok(value) => Ok(value),
            Err(_) if text.is_empty() => Ok(Value::Null),
            Err(error) if text.starts_with(['{', '[']) => {
                Err(ApiError::new(400, format!("the body is not valid JSON: {error}")))
            }
            Err(_) => Ok(text.into()),
        }
    }

    /// Like [`Call::json`], but treats invalid JSON as a string.
    pub(crate) fn value(&self) -> Value {
        self.json().unwrap_or_else(|_| String::from_utf8_lossy(self.body.trim_ascii()).into())
    }

    /// Reads the body, or a part of it, as `T`.
    pub(crate) fn read<T: DeserializeOwned>(&self, value: Value, what: &str) -> Result<T, ApiError> {
        let unknown = if self.is_strict { UnknownFields::Rejected } else { UnknownFields::Reported(&self.warnings) };
        T::deserialize(Reader(value, unknown)).map_err(|error| invalid_body(what, &error))
    }

    /// The body as `T`; `None` for an absent or `null` body.
    ///
    /// # Errors
    /// 400 with the parse error.
    pub(crate) fn optional<T: DeserializeOwned>(&self, what: &str) -> Result<Option<T>, ApiError> {
        match self.json()? {
            Value::Null => Ok(None),
            value => self.read(value, what).map(Some),
        }
    }

    /// Like [`Call::optional`], but the body must be present.
    pub(crate) fn required<T: DeserializeOwned>(&self, what: &str) -> Result<T, ApiError> {
        self.optional(what)?.ok_or_else(|| ApiError::new(400, format!("the body is empty: send {what} as JSON")))
    }
}

/// Reads a JSON value as `T`.
pub(crate) fn read<T: DeserializeOwned>(value: Value, what: &str) -> Result<T, ApiError> {
    serde_json::from_value(value).map_err(|error| invalid_body(what, &error))
}

fn invalid_body(what: &str, error: &serde_json::Error) -> ApiError {
    // Truncated, because the error may quote the whole body.
    ApiError::new(400, format!("the body is not a valid {what}: {:.2000}", error.to_string()))
}

/// An integer from a JSON number or string.
pub(crate) fn integer(value: &Value) -> Option<i64> {
    match value {
        Value::Number(number) => number.as_i64(),
        Value::String(text) => text.trim().parse().ok(),
        Value::Null | Value::Bool(_) | Value::Array(_) | Value::Object(_) => None,
    }
}

/// The authenticated client.
#[derive(Debug)]
pub(crate) struct Identity {
    /// The role whose credentials came with the request.
    pub principal: Principal,
    /// The original principal, if the client is a proxy.
    pub original: Option<Principal>,
}

impl Identity {
    /// The principals to authorize.
    pub(crate) fn caller(&self) -> Caller<'_> {
        Caller { principal: &self.principal, original: self.original.as_ref() }
    }
}
