//! `[tracing]`: the collector that gets the spans of traced messages.

use super::value::{path, text};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    "tracing" "endpoint" "" |s, v| { s.traces.endpoint = Some(v.to_owned()); Ok(()) };
    "tracing" "headers" "" |s, v| { s.traces.headers = text(v); Ok(()) };
    "tracing" "trust_certs_file" "" |s, v| path(&mut s.traces.trust, v);
    "tracing" "service_name" "" |s, v| { s.traces.service_name = text(v); Ok(()) };
};
