//! Forwarded requests and their responses between nodes: a head as one line of JSON, followed by the body.

use admin::{HttpRequest, Method, Scheme};
use axum::body::Body;
use axum::http::response::Parts;
use axum::response::Response;
use base::error_text::NOT_UNDERSTOOD;
use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
#[serde(remote = "Method", rename_all = "UPPERCASE")]
enum MethodName {
    Get,
    Put,
    Post,
    Delete,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Scheme", rename_all = "lowercase")]
enum SchemeName {
    Http,
    Https,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "HttpRequest")]
struct RequestFields {
    #[serde(with = "SchemeName")]
    scheme: Scheme,
    #[serde(with = "MethodName")]
    method: Method,
    path: String,
    query: String,
    peer: String,
    host: Option<String>,
    listener: Option<String>,
    authorization: Option<String>,
    original_principal: Option<String>,
    tls_common_name: Option<String>,
    #[serde(skip)]
    body: Bytes,
}

#[derive(Serialize, Deserialize)]
struct RequestHead(#[serde(with = "RequestFields")] HttpRequest);

#[derive(Serialize, Deserialize)]
struct ResponseHead {
    status: u16,
    headers: Vec<(String, String)>,
}

pub(super) fn encode_request(request: HttpRequest) -> Bytes {
    let body = request.body.clone();
    join(&RequestHead(request), &body)
}

pub(super) fn decode_request(bytes: Bytes) -> Result<HttpRequest, String> {
    let (RequestHead(request), body) = split(bytes)?;
    Ok(HttpRequest { body, ..request })
}

pub(super) fn encode_response(head: &Parts, body: &[u8]) -> Bytes {
    let headers = head.headers.iter();
    let headers = headers.map(|(name, value)| (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into()));
    join(&ResponseHead { status: head.status.as_u16(), headers: headers.collect() }, body)
}

pub(super) fn decode_response(bytes: Bytes) -> Result<Response, String> {
    let (ResponseHead { status, headers }, body) = split(bytes)?;
    let mut response = Response::builder().status(status);
    for (name, value) in headers {
        response = response.header(name, value);
    }
    response.body(Body::from(body)).map_err(|error| format!("{NOT_UNDERSTOOD}: {error}"))
}

fn join(head: &impl Serialize, body: &[u8]) -> Bytes {
    // Serializing these types cannot fail.
    let mut bytes = serde_json::to_vec(head).unwrap_or_default();
    bytes.push(b'\n');
    bytes.extend_from_slice(body);
    bytes.into()
}

fn split<T: DeserializeOwned>(mut bytes: Bytes) -> Result<(T, Bytes), String> {
    let head_length = bytes.iter().position(|byte| *byte == b'\n').ok_or(NOT_UNDERSTOOD)?;
    let body = bytes.split_off(head_length + 1);
    let head = serde_json::from_slice(&bytes).map_err(|error| format!("{NOT_UNDERSTOOD}: {error}"))?;
    Ok((head, body))
}
