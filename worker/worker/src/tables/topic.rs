//! Requests to the region about the topic of a table.

use crate::error::ApiError;
use crate::region::{Region, unless_missing};
use base::{NamespaceName, TopicName};
use lake::tables::{ERRORS_SUFFIX, Settings};
use serde::Deserialize;
use serde_json::json;

#[derive(Clone, PartialEq, Eq, Deserialize)]
pub(crate) struct TopicInfo {
    /// Differs for a topic that was deleted and created again, or restored.
    pub incarnation: String,
    pub partitions: u32,
}

/// The topic of a table or of an error table.
pub(crate) fn of_table(name: &TopicName) -> TopicName {
    let local = name.local().strip_suffix(ERRORS_SUFFIX);
    local
        .and_then(|local| TopicName::new(name.domain(), name.namespace().clone(), local).ok())
        .unwrap_or_else(|| name.clone())
}

/// Fails unless the topic exists, and the caller of a relayed request, if there is one, may consume it.
pub(crate) async fn describe(region: &Region, topic: &TopicName, caller: Option<&str>) -> Result<TopicInfo, ApiError> {
    let response =
        region.call("POST", "/admin/v2/worker/readable", Some(&json!({"caller": caller, "topic": topic}))).await?;
    serde_json::from_slice(&response.body).map_err(ApiError::unavailable)
}

pub(crate) async fn check_encryption(
    region: &Region,
    namespace: &NamespaceName,
    settings: Settings,
) -> Result<(), ApiError> {
    let tenant = namespace.tenant();
    if settings.allow_unencrypted
        || region.call("GET", &format!("/admin/v2/tenants/{tenant}/encryption"), None).await?.json()["state"] == "off"
    {
        return Ok(());
    }
    Err(ApiError::new(
        412,
        format!(
            "tenant {tenant} is encrypted at rest, and its key does not cover tables; a super user can pass --allow-unencrypted"
        ),
    ))
}

/// Only super users may use such a subscription.
pub(crate) fn subscription(id: &str) -> String {
    format!("__table_{id}")
}

/// Creates the subscription at the earliest message, where it is missing.
pub(crate) async fn subscribe(region: &Region, topic: &TopicName, id: &str) -> Result<(), ApiError> {
    let path = format!("{}/subscription/{}?replicated=true", path(topic), subscription(id));
    match region.call("PUT", &path, Some(&json!({"ledgerId": -1, "entryId": -1}))).await {
        Err(error) if error.status != 409 => Err(error),
        _ => Ok(()),
    }
}

pub(crate) async fn unsubscribe(region: &Region, topic: &TopicName, id: &str) -> Result<(), ApiError> {
    let path = format!("{}/subscription/{}?force=true", path(topic), subscription(id));
    unless_missing(region.call("DELETE", &path, None).await).map(drop)
}

pub(crate) async fn backlog(region: &Region, topic: &TopicName, id: &str) -> Option<u64> {
    let kind = if describe(region, topic, None).await.ok()?.partitions > 0 {
        "partitioned-stats?perPartition=false"
    } else {
        "stats"
    };
    let stats = region.call("GET", &format!("{}/{kind}", path(topic)), None).await.ok()?.json();
    stats["subscriptions"][subscription(id)]["msgBacklog"].as_u64()
}

fn path(topic: &TopicName) -> String {
    format!("/admin/v2/persistent/{}/{}", topic.namespace(), client::http::encode(topic.local()))
}
