//! Errors and warnings about named topics that do not exist, with the name that was probably meant.

use base::TopicName;
use client::admin::value::suggestion;
use client::exit::Failure;
use client::notice::Notice;
use client::pulsar::Client;
use std::time::Duration;
use wire::pulsar::ServerError;

/// How long the search for similar names may delay a run.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(2);

/// What a run does about a missing topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IfMissing {
    Create,
    CreateAndWarn,
    Wait,
    Fail,
}

/// Fails unless all persistent topics among `topics` exist.
pub(super) async fn require(client: &Client, topics: &[String]) -> Result<(), Failure> {
    // Subscribing reports an invalid name.
    for topic in topics.iter().filter_map(|topic| TopicName::parse(topic).ok()).filter(TopicName::is_persistent) {
        match client.existing_partitions(&topic).await {
            Err(error) if error.is(ServerError::TopicNotFound) => {
                let similar = tokio::time::timeout(SEARCH_TIME_MAX, search(client, &topic)).await.unwrap_or_default();
                let reason = format!("topic {topic} does not exist{similar}; correct the name, or create it first");
                return Err(Failure::refused(term::escape_controls(&reason)));
            }
            other => other?,
        };
    }
    Ok(())
}

/// Says what has happened to the topics that were missing when the run subscribed.
pub(super) async fn report(client: &Client, missing: &[String], choice: IfMissing) {
    let (state, remedy) = match choice {
        IfMissing::Create => return,
        IfMissing::CreateAndWarn => {
            ("did not exist and was created", "pass --create to allow that, or --no-create to fail")
        }
        IfMissing::Wait | IfMissing::Fail => ("does not exist yet", "waiting for it"),
    };
    let deadline = client::clock::now() + SEARCH_TIME_MAX;
    for topic in missing.iter().filter_map(|topic| TopicName::parse(topic).ok()) {
        let similar = tokio::time::timeout_at(deadline.into(), search(client, &topic)).await.unwrap_or_default();
        Notice::InputWarning(&format!("topic {topic} {state}{similar}; {remedy}")).emit();
    }
}

/// Empty if the caller may not list the namespace.
async fn search(client: &Client, topic: &TopicName) -> String {
    similar(topic, &client.topics(topic.namespace()).await.unwrap_or_default())
}

/// ` (did you mean NAME?)` with the nearest other topic in the shortest form that `consume` accepts, or nothing.
fn similar(topic: &TopicName, existing: &[TopicName]) -> String {
    let others: Vec<TopicName> =
        existing.iter().filter(|other| !other.is_system()).map(TopicName::partitioned).collect();
    // Without the namespace, which would make all names alike.
    let nearest = suggestion(topic.local(), others.iter().map(TopicName::local).filter(|name| *name != topic.local()));
    match topic.namespace().to_string().as_str() {
        "public/default" => nearest,
        namespace => nearest.replacen("mean ", &format!("mean {namespace}/"), 1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_other_topic_is_suggested_without_its_partition() {
        let suggested = |topic: &str, existing: [&str; 2]| {
            similar(&TopicName::parse(topic).unwrap(), &existing.map(|name| TopicName::parse(name).unwrap()))
        };
        assert_eq!(suggested("ordres", ["ordres", "orders-partition-1"]), " (did you mean orders?)");
        assert_eq!(suggested("acme/shop/payd", ["acme/shop/paid", "acme/shop/new"]), " (did you mean acme/shop/paid?)");
        assert_eq!(suggested("acme/shop/x", ["acme/shop/paid", "acme/shop/new"]), "");
    }
}
