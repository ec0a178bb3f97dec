//! Topics deliberately deleted in one region; they are compared among the other regions only.

use super::regions::send_with_retry;
use super::scope::namespace_path;
use crate::exit::Failure;
use crate::http::HttpClient;
use base::{NamespaceName, RegionName, TopicName};
use std::collections::{BTreeMap, BTreeSet};

/// The topics of a namespace that each region has deleted.
#[derive(Debug, Default)]
pub(super) struct DeletedTopics {
    by_region: BTreeMap<RegionName, BTreeSet<TopicName>>,
}

impl DeletedTopics {
    /// Queries the regions; older versions report nothing.
    pub(super) async fn fetch(
        regions: &[(RegionName, HttpClient)],
        namespace: &NamespaceName,
    ) -> Result<Self, Failure> {
        let mut by_region = BTreeMap::new();
        for (region, http) in regions {
            let path = format!("/admin/v2/meridian/geo/deleted/{}", namespace_path(namespace));
            let response = send_with_retry(http, "GET", &path, None).await?;
            if let (true, Some(topics)) = (response.is_success(), response.json().as_object()) {
                let topics = topics.keys().filter_map(|name| TopicName::parse(name).ok());
                by_region.insert(region.clone(), topics.collect());
            }
        }
        Ok(Self { by_region })
    }

    /// The regions that should have the topic.
    pub(super) fn others(
        &self,
        regions: &[(RegionName, HttpClient)],
        topic: &TopicName,
    ) -> Vec<(RegionName, HttpClient)> {
        let is_gone = |region: &RegionName| {
            let topics = self.by_region.get(region);
            topics.is_some_and(|topics| topics.contains(topic) || topics.contains(&topic.partitioned()))
        };
        regions.iter().filter(|(region, _)| !is_gone(region)).cloned().collect()
    }
}
