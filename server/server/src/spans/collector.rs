//! The OTLP/HTTP client. It reuses its connection and does not follow redirects.

use crate::clock::Clock;
use crate::config::TracesConfig;
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use hyper::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderValue, RETRY_AFTER};
use hyper::{Request, StatusCode};
use net::http_client::{Client, Proxies, Tls};
use std::fmt::Display;
use std::io::Write;
use std::time::{Duration, UNIX_EPOCH};

const RESPONSE_BYTES_MAX: usize = 64 << 10;
/// Below the time after which load balancers drop an idle connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// Cap on a collector's `Retry-After`.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(30);
/// The statuses that OTLP defines as retryable.
const RETRYABLE: [StatusCode; 4] = [
    StatusCode::TOO_MANY_REQUESTS,
    StatusCode::BAD_GATEWAY,
    StatusCode::SERVICE_UNAVAILABLE,
    StatusCode::GATEWAY_TIMEOUT,
];

pub(super) struct Collector {
    config: TracesConfig,
    http: Client,
}

/// A failed export request.
#[derive(Debug)]
pub(super) struct ExportError {
    pub(super) reason: String,
    /// Whether a retry may succeed after `retry_after`.
    pub(super) retryable: bool,
    pub(super) retry_after: Duration,
}

fn transport_error(reason: impl Display) -> ExportError {
    ExportError { reason: reason.to_string(), retryable: true, retry_after: Duration::ZERO }
}

impl Collector {
    pub(super) fn new(config: TracesConfig) -> Self {
        let mut warnings = Vec::new();
        let proxies = Proxies::from_env(&mut warnings);
        for warning in warnings {
            tracing::warn!("tracing: {warning}");
        }
        let http = Client::new(net::http_client::Config {
            tls: Tls::loaded(
                config.tls.clone().ok_or_else(|| "TLS is not configured".to_owned()),
                net::tls::explain_server,
            ),
            proxies,
            connect_timeout: config.timeout,
            response_timeout: config.timeout,
            idle_timeout: Some(IDLE_TIMEOUT),
            response_bytes_max: RESPONSE_BYTES_MAX,
        });
        Self { config, http }
    }

    /// Host and port: the rest of its address may hold a secret.
    pub(super) fn name(&self) -> &str {
        self.config.url.authority().map_or("", |authority| authority.as_str())
    }

    /// Sends an export request and returns the response body.
    pub(super) async fn post(&self, mut body: Bytes) -> Result<Bytes, ExportError> {
        let mut request = Request::post(self.config.url.clone()).header(CONTENT_TYPE, "application/x-protobuf");
        if self.config.gzip {
            request = request.header(CONTENT_ENCODING, "gzip");
            body = gzip(&body).map_err(transport_error)?.into();
        }
        let mut request = request.body(body).map_err(transport_error)?;
        request.headers_mut().extend(self.config.headers.clone());
        let (status, after, body) = match self.http.send(request).await {
            Ok(response) => {
                let after = response.headers().get(RETRY_AFTER);
                let after = after.and_then(|value| retry_after(value, Clock::start().now().wall_ms));
                (response.status(), after.unwrap_or_default(), response.into_body())
            }
            // The status decides even if the body is unreadable: spans that were accepted are not sent twice.
            Err(error) => (error.status().ok_or_else(|| transport_error(&error))?, Duration::ZERO, Bytes::new()),
        };
        if status.is_success() {
            return Ok(body);
        }
        Err(ExportError {
            reason: format!("it answers {status}"),
            retryable: RETRYABLE.contains(&status),
            retry_after: after,
        })
    }
}

fn gzip(body: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(body)?;
    encoder.finish()
}

/// `Retry-After` holds seconds or an HTTP date.
fn retry_after(value: &HeaderValue, now_ms: u64) -> Option<Duration> {
    let text = value.to_str().ok()?;
    let wait = match text.parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => {
            let date = httpdate::parse_http_date(text).ok()?.duration_since(UNIX_EPOCH).ok()?;
            date.saturating_sub(Duration::from_millis(now_ms))
        }
    };
    Some(wait.min(RETRY_AFTER_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_seconds_or_a_date_and_is_capped() {
        // Seven seconds before the date of RFC 9110's examples.
        let seconds = |text| retry_after(&HeaderValue::from_static(text), 784_111_770_000).map(|wait| wait.as_secs());
        for text in ["7", "Sun, 06 Nov 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT", "Sun Nov  6 08:49:37 1994"]
        {
            assert_eq!(seconds(text), Some(7), "{text}");
        }
        assert_eq!(["3600", "Sat, 05 Nov 1994 08:49:37 GMT", "soon"].map(seconds), [Some(30), Some(0), None]);
    }
}
