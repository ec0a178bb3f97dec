//! Extension point for the console under `/ui`, which the embedding binary provides.

use super::Renderer;
use crate::node_handle::NodeHandle;
use admin::{HttpRequest, Method};
use axum::http::HeaderMap;
use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;

/// Handles requests under `/ui`. They are not authenticated: anything that needs a permission must use the admin API.
pub trait Pages: Send + Sync {
    fn handle(&self, visit: PageRequest) -> BoxFuture<'_, Response>;
}

/// A request for [`Pages`], with access to this node's admin API under the client's credentials.
#[derive(Debug)]
pub struct PageRequest {
    pub headers: HeaderMap,
    request: HttpRequest,
    node: NodeHandle,
    renderer: Renderer,
}

pub(super) fn is_console_path(path: &str) -> bool {
    path == "/ui" || path.starts_with("/ui/")
}

impl PageRequest {
    pub(super) fn new(request: HttpRequest, headers: HeaderMap, node: NodeHandle, renderer: Renderer) -> Self {
        Self { headers, request, node, renderer }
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

    /// Sends a GET to this node's admin API on behalf of the same client. The path may have a query.
    pub async fn get(&self, path: &str) -> Response {
        let mut original = axum::extract::Request::default();
        *original.uri_mut() = path.parse().unwrap_or_default();
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        let path = path.to_owned();
        let query = query.to_owned();
        let body = Bytes::new();
        let request = HttpRequest { method: Method::Get, path, query, body, listener: None, ..self.request.clone() };
        super::call_admin(&self.node, &self.renderer, request, &mut original).await
    }
}
