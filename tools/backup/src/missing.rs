//! What a backup or a restore lacks although the region had it. Each omission is also a note; the list is for scripts.

use base::TopicName;
use serde::{Deserialize, Serialize};

/// Messages, or state that clients rely on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Omission {
    /// `None`: it may concern any topic.
    pub(super) topic: Option<TopicName>,
    pub(super) text: String,
}

impl Omission {
    pub(super) fn of(topic: &TopicName, text: String) -> Self {
        Self { topic: Some(topic.clone()), text }
    }

    pub(super) fn general(text: String) -> Self {
        Self { topic: None, text }
    }
}

pub(super) fn texts(omissions: &[Omission]) -> Vec<String> {
    omissions.iter().map(|omission| omission.text.clone()).collect()
}
