//! `[tracing]`: the collector that gets the spans of traced messages.

use super::value::{path, text};
use super::{Setting, settings};
use crate::config::traces::SERVICE_NAME;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// URL of an OTLP/HTTP collector. [default: off]
    "tracing" "endpoint" "" { String, |s, v| { s.traces.endpoint = Some(v.to_owned()); Ok(()) }, |_| String::new() }
    /// Request headers, as `name=value,name=value`.
    "tracing" "headers" "" (text traces.headers)
    /// CA certificates for the collector. [default: system trust store]
    "tracing" "trust_certs_file" "" (path traces.trust)
    /// The resource's `service.name`.
    "tracing" "service_name" "" {
        String,
        |s, v| text(v).map(|name| s.traces.service_name = name),
        |s| s.traces.service_name.as_deref().unwrap_or(SERVICE_NAME).to_owned()
    }
};
