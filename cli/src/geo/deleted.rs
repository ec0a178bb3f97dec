//! Topics that were deleted in one region on purpose: the others have them, and are compared without it.

use super::regions::send_with_retry;
use super::scope::namespace_path;
use crate::exit::Failure;
use crate::http::HttpClient;
use base::{NamespaceName, RegionName, TopicName};
use std::collections::{BTreeMap, BTreeSet};

/// What each region has deleted of a namespace.
#[derive(Debug, Default)]
pub(super) struct DeletedTopics {
    by_region: BTreeMap<RegionName, BTreeSet<TopicName>>,
}

impl DeletedTopics {
    /// Asks the regions; those of an older version have nothing to say.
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

    /// The regions that are to have a topic.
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
