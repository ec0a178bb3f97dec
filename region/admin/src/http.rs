//! HTTP requests and responses as plain data.

pub(crate) mod compressed;
pub(crate) mod listeners;
pub(crate) mod report;
pub(crate) mod response;
pub(crate) mod warnings;
pub(crate) mod worker_call;

use crate::http::report::Report;
use crate::metrics::MetricsPage;
use api::admin_command::FailureCause;
use bytes::Bytes;

/// Identifies a request; echoed in its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HttpId(pub u64);

pub use api::admin_command::Method;

/// The request's scheme. A TLS client is only redirected to TLS addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scheme {
    Http,
    Https,
}

impl Scheme {
    pub(crate) fn url_of(self, node: &membership::NodeRecord) -> Option<&String> {
        if self == Self::Https { node.https_url.as_ref() } else { Some(&node.http_url) }
    }
}

/// An unparsed request.
#[derive(Clone, Debug)]
pub struct HttpRequest {
    pub scheme: Scheme,
    pub method: Method,
    /// Percent-encoded, without the query.
    pub path: String,
    /// Without the question mark.
    pub query: String,
    /// `ip:port` of the connection's remote end.
    pub peer: String,
    /// The requested host, with its port if one was given.
    pub host: Option<String>,
    /// The advertised listener of its port, or of the `X-Pulsar-ListenerName` header.
    pub listener: Option<String>,
    /// The Authorization header.
    pub authorization: Option<String>,
    /// The `X-Original-Principal` header: the role that a proxy acts for.
    pub original_principal: Option<String>,
    /// Common name of a verified client certificate.
    pub tls_common_name: Option<String>,
    pub body: Bytes,
}

#[derive(Clone, Debug)]
pub struct HttpResponse {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub content_type: &'static str,
    pub body: HttpBody,
    /// Of an error response, for callers inside the node. It is not sent to HTTP clients.
    pub cause: FailureCause,
}

/// A response body.
#[derive(Clone, Debug)]
pub enum HttpBody {
    Whole(Bytes),
    /// A payload that [`HttpResponse::decompressed`] has yet to decompress.
    Compressed(Box<crate::CompressedPayload>),
    /// Text that is rendered later, off the node thread.
    Metrics(Box<MetricsPage>),
    /// JSON that is rendered later, off the node thread.
    Report(Report),
    /// The result of a check of the object store, which the I/O layer has yet to run.
    StoreCheck,
    /// The report of a recovery of the region, which the I/O layer has yet to run.
    Recovery(crate::RecoveryRequest),
    /// The response of a call that the I/O layer has yet to complete.
    Worker(Box<worker_call::WorkerCall>),
}

impl HttpBody {
    /// The bytes of a rendered body; empty for a deferred one.
    pub fn whole(&self) -> &[u8] {
        match self {
            Self::Whole(bytes) => bytes,
            Self::Compressed(_)
            | Self::Metrics(_)
            | Self::Report(_)
            | Self::StoreCheck
            | Self::Recovery(_)
            | Self::Worker(_) => &[],
        }
    }
}

impl From<Bytes> for HttpBody {
    fn from(bytes: Bytes) -> Self {
        Self::Whole(bytes)
    }
}
