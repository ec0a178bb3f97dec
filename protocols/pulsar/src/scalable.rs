//! Pulsar 5's scalable-topic commands, for ordinary and partitioned topics.
//!
//! The v5 client opens a lookup session for every topic and expects a layout of segments. It gets a synthetic one, in which each
//! segment names an existing topic or partition, and then uses those with the ordinary commands.

use api::event::TopicLayout;
use base::TopicName;
use wire::pulsar::{
    BaseCommand, CommandScalableTopicSubscribe, CommandScalableTopicSubscribeResponse, CommandScalableTopicUpdate,
    CommandWatchScalableTopics, CommandWatchScalableTopicsUpdate, ScalableConsumerType, ScalableTopicDag,
    SegmentInfoProto, SegmentState, ServerError,
};

/// The segments of a layout divide this many key hashes.
const HASHES: u32 = 0x1_0000;

/// One segment for each partition, or one for a topic that has none. The client routes a key to the segment whose id is its hash
/// modulo their number, so the hash ranges only have to be valid.
fn synthetic_layout(topic: &TopicName, partitions: u32, created_at_ms: u64) -> ScalableTopicDag {
    let count = partitions.max(1);
    let width = (HASHES / count).max(1);
    let segment = |index: u32| {
        let hash_start = (index * width).min(HASHES - 1);
        let name = if partitions == 0 { topic.clone() } else { topic.with_partition(index) };
        SegmentInfoProto {
            segment_id: u64::from(index),
            hash_start,
            hash_end: if index + 1 == count { HASHES - 1 } else { hash_start + width - 1 },
            state: SegmentState::Active as i32,
            created_at_ms,
            legacy_topic_name: Some(name.to_string()),
            ..SegmentInfoProto::default()
        }
    };
    ScalableTopicDag { segments: (0..count).map(segment).collect(), ..ScalableTopicDag::default() }
}

/// The response to a consumer that wants the broker to assign segments to it. Pulsar does that for scalable topics only.
pub(crate) fn reject_group(subscribe: &CommandScalableTopicSubscribe) -> BaseCommand {
    let kind = match subscribe.consumer_type() {
        ScalableConsumerType::Stream => "a stream consumer",
        ScalableConsumerType::Checkpoint => "a checkpoint consumer with a consumer group",
    };
    let message = format!(
        "{kind} needs a scalable topic, which Meridian does not support; use a queue consumer, a checkpoint consumer without a \
         group, or a Failover or Key_Shared subscription of pulsar-client"
    );
    CommandScalableTopicSubscribeResponse {
        request_id: subscribe.request_id,
        error: Some(ServerError::NotAllowedError as i32),
        message: Some(message),
        assignment: None,
    }
    .into()
}

/// The response to a consumer of a whole namespace. With an empty list of topics instead, it would silently receive nothing.
pub(crate) fn reject_namespace(watch: &CommandWatchScalableTopics) -> BaseCommand {
    let message = "a namespace consumer reads only scalable topics, which Meridian does not support; subscribe to each topic, \
        or by a pattern with pulsar-client";
    CommandWatchScalableTopicsUpdate {
        watch_id: watch.watch_id,
        error: Some(ServerError::NotAllowedError as i32),
        message: Some(message.to_owned()),
        event: None,
    }
    .into()
}

pub(crate) fn layout(session_id: u64, TopicLayout { topic, partitions }: &TopicLayout, wall_ms: u64) -> BaseCommand {
    CommandScalableTopicUpdate {
        session_id,
        dag: Some(synthetic_layout(topic, *partitions, wall_ms)),
        // The client rejects a layout whose resolved name is in any other domain.
        resolved_topic_name: Some(format!("topic://{}/{}", topic.namespace(), topic.local())),
        ..CommandScalableTopicUpdate::default()
    }
    .into()
}

pub(crate) fn layout_failed(session_id: u64, error: ServerError, text: String) -> BaseCommand {
    CommandScalableTopicUpdate { session_id, error: Some(error as i32), message: Some(text), ..Default::default() }
        .into()
}
