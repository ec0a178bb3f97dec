//! What lies under `/ui` is answered by the program that runs the server: its console.

use crate::numbers::{Encoding, ShellNumbers};
use crate::shard::NodeHandle;
use admin::{HttpRequest, Method};
use axum::http::HeaderMap;
use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;

/// Answers under `/ui`. Nobody was asked who they are: what needs a right has to go by the admin API.
pub trait Pages: Send + Sync {
    fn answer(&self, visit: Visit) -> BoxFuture<'_, Response>;
}

/// One request for [`Pages`], and the way to this node's admin API in its client's name.
#[derive(Debug)]
pub struct Visit {
    pub headers: HeaderMap,
    request: HttpRequest,
    node: NodeHandle,
    numbers: ShellNumbers,
}

pub(super) fn is_theirs(path: &str) -> bool {
    path == "/ui" || path.starts_with("/ui/")
}

impl Visit {
    pub(super) fn new(request: HttpRequest, headers: HeaderMap, node: NodeHandle, numbers: ShellNumbers) -> Self {
        Self { headers, request, node, numbers }
    }

    pub fn method(&self) -> &'static str {
        match self.request.method {
            Method::Get => "GET",
            Method::Put => "PUT",
            Method::Post => "POST",
            Method::Delete => "DELETE",
        }
    }

    /// Percent-encoded, without the query.
    pub fn path(&self) -> &str {
        &self.request.path
    }

    pub fn query(&self) -> &str {
        &self.request.query
    }

    pub fn body(&self) -> &[u8] {
        &self.request.body
    }

    /// What this node's admin API answers to the same client.
    pub async fn get(&self, path: &str) -> Response {
        let (path, query, body) = (path.to_owned(), String::new(), Bytes::new());
        let request = HttpRequest { method: Method::Get, path, query, body, ..self.request.clone() };
        super::ask(&self.node, &self.numbers, request, Encoding::Identity).await
    }
}
