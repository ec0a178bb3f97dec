//! The protected namespaces that a region had before it started on empty disks, and `geo start-fresh`.

use super::regions::{read, send_with_retry};
use super::scope::namespace_path;
use crate::admin::api::ensure_success;
use crate::exit::Failure;
use crate::http::HttpClient;
use base::NamespaceName;

const PATH: &str = "/admin/v2/meridian/geo/emptied";

/// # Errors
/// If the region is unreachable or of an older version, or the caller is no super user.
pub async fn list(http: &HttpClient) -> Result<Vec<NamespaceName>, Failure> {
    serde_json::from_value(read(http, PATH).await?)
        .map_err(|error| Failure::refused(format!("cannot parse the list of namespaces: {error}")))
}

/// Makes the region copy the namespace from its peers. A region that still has it, or that is too old for that, is unchanged.
pub(super) async fn mark(http: &HttpClient, namespace: &NamespaceName) -> Result<(), Failure> {
    let path = format!("{PATH}/{}", namespace_path(namespace));
    let response = send_with_retry(http, "PUT", &path, None).await?;
    if matches!(response.status, 404 | 405 | 409) {
        return Ok(());
    }
    ensure_success(response).map(drop)
}

/// Lets the region use the namespace without its earlier data.
///
/// # Errors
/// If a connected region has that data.
pub async fn start_fresh(http: &HttpClient, namespace: &NamespaceName) -> Result<(), Failure> {
    let path = format!("{PATH}/{}", namespace_path(namespace));
    ensure_success(send_with_retry(http, "DELETE", &path, None).await?).map(drop)
}
