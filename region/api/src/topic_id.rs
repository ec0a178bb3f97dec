//! Translation between the names and the ids of topics.

use base::{NamespaceName, TopicName};
pub use tenancy::{TopicId, TopicInfo};

/// The response is a [`FoundTopic`], or `Rejected`.
#[derive(Clone, Debug)]
pub enum TopicQuery {
    Name(TopicName),
    Id(NamespaceName, TopicId),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundTopic {
    pub request_id: u64,
    pub name: TopicName,
    pub info: TopicInfo,
}
