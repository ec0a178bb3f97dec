//! Reads the replication policies of a namespace and of its topics from one region.

use super::regions::send_with_retry;
use super::scope::namespace_path;
use crate::admin::api::ensure_success;
use crate::exit::Failure;
use crate::http::{HttpClient, encode};
use base::NamespaceName;
use parity::ReplicationPolicies;

/// Reads all pages. A region of an older version does not have this route, and reports no policies.
pub async fn read(http: &HttpClient, namespace: &NamespaceName) -> Result<ReplicationPolicies, Failure> {
    let mut all = ReplicationPolicies { next: Some(String::new()), ..ReplicationPolicies::default() };
    while let Some(after) = all.next.take() {
        let path = format!("/admin/v2/meridian/geo/policies/{}?after={}", namespace_path(namespace), encode(&after));
        let response = send_with_retry(http, "GET", &path, None).await?;
        if response.status == 404 {
            break;
        }
        let response = ensure_success(response)?;
        let page: ReplicationPolicies = serde_json::from_slice(&response.body)
            .map_err(|error| Failure::refused(format!("cannot parse the policies of {namespace}: {error}")))?;
        all.topics.extend(page.topics);
        all.namespace = page.namespace;
        all.next = page.next;
    }
    Ok(all)
}
