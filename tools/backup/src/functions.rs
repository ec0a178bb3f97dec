//! The system topics of functions, which only a super user can back up and restore.

use base::TopicName;
use std::collections::BTreeMap;
use tenancy::FunctionTopic;

pub(super) fn is_catalog(topic: &TopicName) -> bool {
    FunctionTopic::of(topic) == Some(FunctionTopic::Catalog)
}

pub(super) fn is_function_topic(topic: &TopicName) -> bool {
    FunctionTopic::of(topic).is_some()
}

/// A note on each namespace whose functions are left out.
pub(super) fn notes<'a>(topics: impl IntoIterator<Item = &'a TopicName>, reason: &str) -> Vec<String> {
    let catalogs = topics.into_iter().filter(|topic| is_catalog(topic));
    catalogs
        .map(|topic| format!("the functions and packages of {} are left out: {reason}", topic.namespace()))
        .collect()
}

/// Removes the function topics, and returns the notes.
pub(super) fn leave_out<L>(logs: &mut BTreeMap<TopicName, L>, reason: &str) -> Vec<String> {
    let notes = notes(logs.keys(), reason);
    logs.retain(|topic, _| !is_function_topic(topic));
    notes
}
