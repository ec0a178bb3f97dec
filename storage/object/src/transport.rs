//! Adapter from `object_store` to our HTTP client. Keeps what `object_store` discards: error codes and storage classes.

use crate::{Driver, Error, Rejection, Tier};
use async_trait::async_trait;
use bytes::Bytes;
use http_body_util::BodyExt;
use net::http_client::http::header::{AUTHORIZATION, CONTENT_LENGTH};
use net::http_client::http::{Method, Request, Response};
use net::http_client::{Client, ErrorKind, Proxies, Tls};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use serde::Deserialize;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(300);
/// Below the time after which S3 and proxies close an idle connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(4);
const RESPONSE_BYTES_MAX: usize = 1 << 30;
const MISROUTED: &str = "the response has no error code of the store; check the endpoint and any proxy in front of it";

/// Clones share connections and observations.
#[derive(Clone, Debug)]
pub(crate) struct Transport {
    driver: Driver,
    client: Client,
    has_connected: Arc<AtomicBool>,
    has_seen_versions: Arc<AtomicBool>,
}

/// The parts of a `ListObjectsV2` response that `object_store` does not report. Passed on as an extension of the response.
#[derive(Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Page {
    pub(crate) is_truncated: bool,
    #[serde(default)]
    contents: Vec<PageEntry>,
}

#[derive(Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct PageEntry {
    storage_class: Option<String>,
}

/// The `<Error>` of all three stores, or an OAuth error. Its other elements may repeat the request, and are not read.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct ErrorBody {
    #[serde(alias = "error")]
    code: String,
    #[serde(alias = "error_description")]
    message: String,
}

/// STS's `<ErrorResponse>`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct ErrorEnvelope {
    error: ErrorBody,
}

impl Page {
    /// In the order of the listed objects.
    pub(crate) fn tiers(&self) -> impl Iterator<Item = Tier> {
        self.contents.iter().map(|entry| match entry.storage_class.as_deref() {
            Some("GLACIER" | "DEEP_ARCHIVE") => Tier::Archive,
            Some("INTELLIGENT_TIERING") => Tier::Automatic,
            _ => Tier::Online,
        })
    }
}

impl Transport {
    pub(crate) fn new(driver: Driver, tls: Tls, proxies: Proxies) -> Self {
        let client = Client::new(net::http_client::Config {
            tls,
            proxies,
            connect_timeout: CONNECT_TIMEOUT,
            response_timeout: TRANSFER_TIMEOUT,
            idle_timeout: Some(IDLE_TIMEOUT),
            response_bytes_max: RESPONSE_BYTES_MAX,
        });
        Self { driver, client, has_connected: Arc::default(), has_seen_versions: Arc::default() }
    }

    /// Whether the store has responded at least once.
    pub(crate) fn has_connected(&self) -> bool {
        self.has_connected.load(Ordering::Relaxed)
    }

    pub(crate) fn has_seen_versions(&self) -> bool {
        self.has_seen_versions.load(Ordering::Relaxed)
    }

    /// Whether a request goes to the store, and not to a service that issues credentials.
    fn is_for_store(&self, request: &Request<Bytes>) -> bool {
        let headers = request.headers();
        if self.driver == Driver::S3 {
            return headers.get(AUTHORIZATION).is_some_and(|value| value.as_bytes().starts_with(b"AWS4"));
        }
        request.method() != Method::POST
            && !headers.contains_key("metadata")
            && !headers.contains_key("metadata-flavor")
    }

    pub(crate) async fn send(&self, request: Request<Bytes>) -> Result<Response<Bytes>, Error> {
        let host = request.uri().authority().map(ToString::to_string).unwrap_or_default();
        let is_listing = request.uri().query().is_some_and(|query| query.split('&').any(|pair| pair == "list-type=2"));
        let is_for_store = self.is_for_store(&request);
        let mut response = self.client.send(request).await.map_err(|cause| match cause.kind() {
            ErrorKind::Config => Error::Config(cause.to_string()),
            _ => Error::Unreachable { host, cause },
        })?;
        let rejection = (!response.status().is_success()).then(|| rejection(&response));
        let is_misrouted = rejection.as_ref().is_some_and(Rejection::is_misrouted);
        self.has_connected.fetch_or(is_for_store && !is_misrouted, Ordering::Relaxed);
        match rejection {
            None => (),
            Some(rejection) if !is_for_store => return Err(Error::CredentialsRejected(rejection)),
            Some(rejection) if is_misrouted => {
                return Err(Error::Rejected(Rejection { message: MISROUTED.to_owned(), ..rejection }));
            }
            Some(rejection) => return Err(Error::Rejected(rejection)),
        }
        let has_version = response.headers().get("x-amz-version-id").is_some_and(|version| version != "null");
        self.has_seen_versions.fetch_or(has_version, Ordering::Relaxed);
        if is_listing {
            let page: Page = quick_xml::de::from_reader(&response.body()[..]).map_err(|_| Error::not_a_listing())?;
            response.extensions_mut().insert(page);
        }
        // `object_store` requires this header, which a chunked response lacks.
        let length = response.body().len();
        response.headers_mut().entry(CONTENT_LENGTH).or_insert_with(|| length.into());
        Ok(response)
    }
}

fn rejection(response: &Response<Bytes>) -> Rejection {
    let text = &response.body()[..];
    let body = quick_xml::de::from_reader(text).map(|envelope: ErrorEnvelope| envelope.error);
    let body = body.or_else(|_| quick_xml::de::from_reader(text)).or_else(|_| serde_json::from_slice(text));
    let ErrorBody { code, mut message } = body.unwrap_or_default();
    // Azure appends lines that identify the request.
    message.truncate(message.find("\nRequestId:").or_else(|| message.find("\r\nTrace ID:")).unwrap_or(message.len()));
    let header = |name| response.headers().get(name).and_then(|value| value.to_str().ok()).map(str::to_owned);
    let code = header("x-ms-error-code").unwrap_or(code);
    Rejection { status: response.status().as_u16(), code, message, region: header("x-amz-bucket-region") }
}

#[async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let request = Request::from_parts(head, body.collect().await?.to_bytes());
        let response = self.send(request).await.map_err(|error| HttpError::new(HttpErrorKind::Unknown, error))?;
        Ok(response.map(Into::into))
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}
