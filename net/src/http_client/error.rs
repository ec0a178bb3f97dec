//! Why a request got no complete response.

use crate::http_client::Tls;
use hyper::{StatusCode, Uri};
use std::error::Error as StdError;
use std::time::Duration;
use std::{io, iter};

/// The stage at which a request failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The local TLS files cannot be used. Nothing was sent.
    Config,
    /// The host name does not resolve. Nothing was sent.
    Resolve,
    /// No connection was established. Nothing was sent.
    Connect,
    /// The TLS handshake was rejected by either side. Nothing was sent.
    Handshake,
    /// The response was not complete in time.
    Timeout,
    /// The connection broke, or the response is not valid HTTP.
    Interrupted,
    /// The response exceeds the size limit.
    TooLarge,
}

/// A failed request.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    kind: ErrorKind,
    message: String,
    status: Option<StatusCode>,
}

impl Error {
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// The status of the response, if only its body failed.
    pub fn status(&self) -> Option<StatusCode> {
        self.status
    }

    pub(crate) fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into(), status: None }
    }

    pub(crate) fn invalid_url() -> Self {
        Self::new(ErrorKind::Connect, "the URL does not start with http://host:port or https://host:port")
    }

    pub(crate) fn timeout(kind: ErrorKind, awaited: &str, limit: Duration) -> Self {
        match limit.subsec_millis() {
            0 => Self::new(kind, format!("no {awaited} within {} s", limit.as_secs())),
            _ => Self::new(kind, format!("no {awaited} within {} ms", limit.as_millis())),
        }
    }

    /// Under TLS 1.3 a server rejects a client certificate only after the client has finished the handshake, so a TLS error can
    /// also surface here.
    pub(crate) fn interrupted(error: &hyper::Error, tls: &Tls) -> Self {
        let message = match tls_error(error) {
            Some(cause) => (tls.explain)(cause),
            None if error.is_parse() => format!("the response is not HTTP: {error}"),
            None => format!("the response was cut off: {}", root_cause(error)),
        };
        Self::new(ErrorKind::Interrupted, message)
    }

    pub(crate) fn with_status(self, status: StatusCode) -> Self {
        Self { status: Some(status), ..self }
    }

    /// Names the proxy, if the request went through one.
    pub(crate) fn via(mut self, proxy: Option<&Uri>) -> Self {
        if let Some(proxy) = proxy.and_then(Uri::authority) {
            self.message += &format!(" (through the proxy {proxy}; NO_PROXY exempts a host)");
        }
        self
    }
}

fn causes<'a>(error: &'a (dyn StdError + 'static)) -> impl Iterator<Item = &'a (dyn StdError + 'static)> {
    iter::successors(Some(error), |error| (*error).source())
}

pub(crate) fn root_cause(error: &(dyn StdError + 'static)) -> String {
    causes(error).last().map(ToString::to_string).unwrap_or_default()
}

/// The connector's error type is private, and marks a failed lookup only by its text.
pub(crate) fn is_failed_lookup(error: &(dyn StdError + 'static)) -> bool {
    causes(error).any(|cause| cause.to_string() == "dns error")
}

pub(crate) fn io_error<'a>(error: &'a (dyn StdError + 'static)) -> Option<&'a io::Error> {
    causes(error).find_map(|cause| cause.downcast_ref())
}

pub(crate) fn tls_error<'a>(error: &'a (dyn StdError + 'static)) -> Option<&'a rustls::Error> {
    io_error(error)?.get_ref()?.downcast_ref()
}
