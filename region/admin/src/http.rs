//! An HTTP exchange as plain data.

use crate::metrics::MetricsPage;
use crate::report::Report;
use bytes::Bytes;

/// Names one exchange, echoed in its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HttpId(pub u64);

/// The methods that the API knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Method {
    Get,
    Put,
    Post,
    Delete,
}

/// How a request came: whoever came encrypted is sent on encrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scheme {
    Http,
    Https,
}

/// A request as it came.
#[derive(Clone, Debug)]
pub struct HttpRequest {
    pub scheme: Scheme,
    pub method: Method,
    /// Percent-encoded, without the query.
    pub path: String,
    /// Without the question mark.
    pub query: String,
    /// `ip:port` of whoever made the connection.
    pub peer: String,
    /// The host that the client asked, with its port if it named one.
    pub host: Option<String>,
    /// The Authorization header.
    pub authorization: Option<String>,
    /// The header `X-Original-Principal`: for whom a proxy asks.
    pub original_principal: Option<String>,
    /// Common name of a verified client certificate.
    pub tls_common_name: Option<String>,
    pub body: Bytes,
}

/// The answer.
#[derive(Clone, Debug)]
pub struct HttpResponse {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub content_type: &'static str,
    pub body: HttpBody,
}

/// What follows the head of an answer.
#[derive(Clone, Debug)]
pub enum HttpBody {
    Whole(Bytes),
    /// A message that is yet to be decompressed, by [`HttpResponse::unpacked`].
    Compressed(Box<crate::CompressedPayload>),
    /// Text that is yet to be made, not on the thread that must not wait.
    Metrics(Box<MetricsPage>),
    /// JSON, likewise.
    Report(Report),
}

impl HttpBody {
    /// The bytes of a short answer; nothing of what is yet to be made.
    pub fn whole(&self) -> &[u8] {
        match self {
            Self::Whole(bytes) => bytes,
            Self::Compressed(_) | Self::Metrics(_) | Self::Report(_) => &[],
        }
    }
}

impl From<Bytes> for HttpBody {
    fn from(bytes: Bytes) -> Self {
        Self::Whole(bytes)
    }
}
