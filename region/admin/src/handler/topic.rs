//! The topic in a request's path: whether it exists and is of the required kind.

use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::ApiError;
use base::{Domain, TopicName};
use meta_api::{MetaRequest, MetaResponse};
use tenancy::keys;

/// Rejects non-persistent topics, which have no log.
pub(crate) fn require_persistent(topic: &TopicName) -> Result<(), ApiError> {
    match topic.domain() {
        Domain::Persistent => Ok(()),
        Domain::NonPersistent => {
            Err(ApiError::new(405, format!("{topic} is non-persistent: it has no log, and this operation needs one")))
        }
    }
}

/// The topic in the path; 405 if it is partitioned.
pub(crate) fn single(context: &Context<'_>, call: &Call) -> Result<TopicName, ApiError> {
    let topic = call.topic()?;
    if context.directory().partitions(&topic).is_some_and(|count| count > 0) {
        let reason =
            format!("{topic} is a partitioned topic: this is not supported on it, query its partitions one by one");
        return Err(ApiError::new(405, reason));
    }
    Ok(topic)
}

/// Like [`single`], but with Pulsar's 404, on which tools retry the topic as partitioned.
pub(crate) fn unpartitioned(context: &Context<'_>, call: &Call) -> Result<TopicName, ApiError> {
    let topic = call.topic()?;
    match context.directory().partitions(&topic) {
        Some(_) => Err(ApiError::new(404, format!("Topic {topic} not found: it is partitioned, query its partitions"))),
        None => Ok(topic),
    }
}

/// The topic in the path; 404 if it does not exist.
pub(crate) fn existing(context: &Context<'_>, call: &Call) -> Result<TopicName, ApiError> {
    let topic = call.topic_in_known_namespace(context)?;
    if exists(context, &topic) { Ok(topic) } else { Err(not_found(&topic)) }
}

/// The topic in the path, or its partitions, without those that were never used; 404 if it does not exist.
pub(crate) fn stored_parts(context: &Context<'_>, call: &Call) -> Result<Vec<TopicName>, ApiError> {
    existing(context, call)?;
    let mut parts = parts(context, call)?;
    parts.retain(|part| context.directory().has_topic(part));
    Ok(parts)
}

pub(crate) fn not_found(topic: &TopicName) -> ApiError {
    ApiError::new(404, format!("Topic {topic} not found"))
}

/// Whether the topic exists: non-partitioned, as a partition, or partitioned.
pub(crate) fn exists(context: &Context<'_>, topic: &TopicName) -> bool {
    let directory = context.directory();
    directory.has_topic(topic) || directory.partitions(topic).is_some() || is_partition(context, topic)
}

/// Continues once this node sees a topic that its owner has just created, or knows that it does not exist.
pub(crate) fn when_visible(
    context: &Context<'_>,
    topic: TopicName,
    then: impl FnOnce(&Context<'_>) -> Next + Send + 'static,
) -> Next {
    if exists(context, &topic) {
        return then(context);
    }
    Step::meta(MetaRequest::Get { key: keys::topic_key(&topic) }, move |context, response| match response {
        MetaResponse::Value(Some(_)) => Step::wait(move |core| core.directory.has_topic(&topic), then),
        _ => then(context),
    })
}

/// Whether the name is a partition of a partitioned topic.
pub(crate) fn is_partition(context: &Context<'_>, topic: &TopicName) -> bool {
    let count = context.directory().partitions(&topic.partitioned());
    topic.partition().is_some_and(|index| count.is_some_and(|count| index < count))
}

/// The topic, or all its partitions.
pub(crate) fn parts(context: &Context<'_>, call: &Call) -> Result<Vec<TopicName>, ApiError> {
    let topic = call.topic_in_known_namespace(context)?;
    Ok(match context.directory().partitions(&topic) {
        Some(count) if count > 0 => (0..count).map(|index| topic.with_partition(index)).collect(),
        Some(_) | None => vec![topic],
    })
}
