//! Adapts requests of Confluent's registry clients to the admin API: the login selects the namespace, and errors get their format.

use super::text_of;
use admin::HttpRequest;
use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::Response;
use base::NamespaceName;
use serde_json::{Value, json};

const PREFIX: &str = "/schema-registry";
/// Carries the client setting `bearer.auth.logical.cluster`.
const CLUSTER_HEADER: &str = "target-sr-cluster";
const ERROR_BYTES_MAX: usize = 1 << 20;

/// The rest of a path that belongs to the registry.
pub(super) fn endpoint_of(path: &str) -> Option<&str> {
    path.strip_prefix(PREFIX).filter(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Moves the namespace from the login to the path, unless the path has one. Other requests stay as they are.
pub(super) fn select_namespace(request: &mut HttpRequest, headers: &HeaderMap) -> Result<(), String> {
    let Some(endpoint) = endpoint_of(&request.path) else { return Ok(()) };
    let namespace = match request.authorization.as_deref().and_then(kafka::Login::from_basic_header).transpose()? {
        Some(login) => {
            request.authorization = login.authorization;
            login.namespace
        }
        None => {
            let named = text_of(headers, CLUSTER_HEADER).filter(|name| name.contains('/'));
            NamespaceName::parse(named.unwrap_or(kafka::DEFAULT_NAMESPACE)).map_err(|error| error.to_string())?
        }
    };
    if !endpoint.starts_with("/namespaces/") {
        let [tenant, local] = [namespace.tenant().as_str(), namespace.local()].map(tenancy::keys::encode);
        request.path = format!("{PREFIX}/namespaces/{tenant}/{local}{endpoint}");
    }
    Ok(())
}

pub(super) async fn convert(response: Response) -> Response {
    let (mut parts, mut body) = response.into_parts();
    parts.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/vnd.schemaregistry.v1+json"));
    if !parts.status.is_success() {
        let error: Value =
            serde_json::from_slice(&to_bytes(body, ERROR_BYTES_MAX).await.unwrap_or_default()).unwrap_or_default();
        let default_code = match parts.status.as_u16() {
            403 => 40301,
            status => u64::from(status),
        };
        let code = error["error_code"].as_u64().unwrap_or(default_code);
        let message = error.get("message").or_else(|| error.get("reason"));
        parts.headers.remove(header::CONTENT_LENGTH);
        body = Body::from(json!({ "error_code": code, "message": message }).to_string());
    }
    Response::from_parts(parts, body)
}
