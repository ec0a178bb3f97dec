//! Lists, publishes and drops the late messages that the regions of a namespace hold.

use super::regions::{Regions, namespaces, read, send_with_retry};
use super::scope::{Scope, namespace_path};
use crate::access::ClientConfig;
use crate::admin::api::ensure_success;
use crate::exit::Failure;
use crate::http::HttpClient;
use crate::node::topic_path;
use api::late::{LateOp, LateStatus};
use base::{RegionName, TopicName};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const PATH: &str = "/admin/v2/meridian/geo/late";

/// What one region holds of a topic after the operation.
#[derive(Debug, Serialize)]
pub struct LateTopic {
    pub region: RegionName,
    pub topic: TopicName,
    #[serde(flatten)]
    pub status: LateStatus,
}

/// Applies the operation to every topic of the scope that has late messages.
///
/// # Errors
/// If a region is unreachable or refuses. The operation can be repeated.
pub async fn apply(
    first: ClientConfig,
    overrides: &[(RegionName, String)],
    scope: &Scope,
    op: LateOp,
) -> Result<Vec<LateTopic>, Failure> {
    let mut regions = Regions::find(first, &scope.wider().path(), overrides).await?;
    let mut found = Vec::new();
    for namespace in namespaces(&regions, &scope.wider()).await? {
        for (region, http) in regions.of(&namespace, BTreeSet::new()).await? {
            let listed = read(&http, &format!("{PATH}/{}", namespace_path(&namespace))).await?;
            let listed: BTreeMap<TopicName, LateStatus> = parse(listed)?;
            for (topic, status) in listed.into_iter().filter(|(topic, _)| is_selected(topic, scope)) {
                let status = if op == LateOp::List { status } else { resolve(&http, &topic, op).await? };
                found.push(LateTopic { region: region.clone(), topic, status });
            }
        }
    }
    Ok(found)
}

fn is_selected(topic: &TopicName, scope: &Scope) -> bool {
    let Scope::Topic(wanted) = scope else { return true };
    topic == wanted || topic.partitioned() == *wanted
}

async fn resolve(http: &HttpClient, topic: &TopicName, op: LateOp) -> Result<LateStatus, Failure> {
    let path = format!("{PATH}/{}", topic_path(topic));
    parse(ensure_success(send_with_retry(http, "POST", &path, Some(&json!(op))).await?)?.json())
}

fn parse<T: DeserializeOwned>(response: Value) -> Result<T, Failure> {
    serde_json::from_value(response)
        .map_err(|error| Failure::refused(format!("cannot parse the list of late messages: {error}")))
}
