//! A tenant whose lookup quota is smaller than one Metadata request needs.

use super::script::Script;
use crate::apps::connection::Failure;
use crate::apps::kafka::apis::text;
use crate::apps::kafka::client::Route;
use crate::queue::SECOND;
use admin::Method;
use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use serde_json::json;

const LOOKUPS_PER_SECOND: u32 = 3;
const TOPICS: usize = 5;

/// The request creates its topics, and must eventually find a leader for each.
pub(super) async fn look_up_over_quota(script: &mut Script) -> Result<(), Failure> {
    let admin = script.context.layout.admin(&script.context.app, 0);
    let tenant = script.name.clone();
    let regions = admin.call(Method::Get, "/admin/v2/clusters", "").await;
    let settings = json!({ "allowedClusters": regions, "lookupRate": LOOKUPS_PER_SECOND }).to_string();
    for (path, body) in [(format!("tenants/{tenant}"), &*settings), (format!("namespaces/{tenant}/default"), "")] {
        let response = admin.request(Method::Put, &format!("/admin/v2/{path}"), body).await?;
        // The node may not have learned of the tenant yet.
        if response.status == 404 {
            return Err(format!("{path}: {response:?}"));
        }
        script.expect(&format!("the status of creating {path}"), response.status, 204)?;
    }
    script.client.settings.namespace = format!("{tenant}/default");
    script.client.settings.request_timeout = 30 * SECOND;
    let topics =
        (0..TOPICS).map(|number| MetadataRequestTopic::default().with_name(Some(text(&format!("topic-{number}")))));
    let request = MetadataRequest::default().with_topics(Some(topics.collect()));
    script
        .wait_for(TOPICS, async |client| {
            let topics = client.try_call(&Route::Controller, &request, &[]).await?.body.topics;
            Ok(topics
                .iter()
                .filter(|topic| topic.partitions.first().is_some_and(|first| first.error_code == 0))
                .count())
        })
        .await
}
