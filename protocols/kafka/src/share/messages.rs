//! ShareFetch and ShareAcknowledge in one form: the latter is a fetch of no records.
//!
//! The codec knows version 1. Version 2 only adds fields of fixed size, which are cut from a request and added to a response.

use super::consumer::Room;
use super::locks::AckBatch;
use crate::errors::{self, Error};
use crate::frame::{Header, LENGTH_BYTES, Request, Response};
use crate::layout::after_text;
use bytes::Bytes;
use kafka_protocol::messages::share_acknowledge_response::{self, ShareAcknowledgeTopicResponse};
use kafka_protocol::messages::share_fetch_response::{PartitionData, ShareFetchableTopicResponse};
use kafka_protocol::messages::{
    ApiKey, ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse,
};
use kafka_protocol::protocol::Decodable;
use std::collections::BTreeMap;
use std::time::Duration;
use uuid::Uuid;

const CODEC_VERSION: i16 = 1;
const RECORDS_MAX: i32 = 10_000;
const RESPONSE_BYTES_MAX: i32 = 8 << 20;
const WAIT_MAX_MS: i32 = 60_000;

/// A topic id and a partition.
pub(super) type Key = (Uuid, i32);
pub(super) type Results = BTreeMap<Key, PartitionData>;

#[derive(Default)]
pub(super) struct ShareRequest {
    /// The group and the member.
    pub names: (String, String),
    pub epoch: i32,
    pub partitions: BTreeMap<Key, Vec<AckBatch>>,
    pub forgotten: Vec<Key>,
    pub room: Room,
    pub wait: Duration,
}

/// Reads the fields that both requests have, in different types.
macro_rules! common_fields {
    ($request:ident) => {{
        let mut partitions = BTreeMap::<Key, Vec<AckBatch>>::new();
        for topic in $request.topics {
            for partition in topic.partitions {
                let batches = partitions.entry((topic.topic_id, partition.partition_index)).or_default();
                for one in partition.acknowledgement_batches {
                    batches.push(AckBatch {
                        first: one.first_offset,
                        last: one.last_offset,
                        types: one.acknowledge_types,
                    });
                }
            }
        }
        let names =
            ($request.group_id.unwrap_or_default().to_string(), $request.member_id.unwrap_or_default().to_string());
        ShareRequest { names, epoch: $request.share_session_epoch, partitions, ..ShareRequest::default() }
    }};
}

impl ShareRequest {
    pub(super) fn decode(request: &Request) -> Result<Self, String> {
        if request.header.key == ApiKey::ShareAcknowledge {
            let request: ShareAcknowledgeRequest = decode(request, 4, 1)?;
            return Ok(common_fields!(request));
        }
        let request: ShareFetchRequest = decode(request, 24, 2)?;
        let forgotten = request.forgotten_topics_data.iter();
        let forgotten =
            forgotten.flat_map(|topic| topic.partitions.iter().map(|index| (topic.topic_id, *index))).collect();
        let records = request.max_records.clamp(0, RECORDS_MAX).cast_unsigned();
        let room = Room { records, bytes: request.max_bytes.clamp(1, RESPONSE_BYTES_MAX).cast_unsigned() as usize };
        let wait = Duration::from_millis(request.max_wait_ms.clamp(0, WAIT_MAX_MS).cast_unsigned().into());
        Ok(Self { forgotten, room, wait, ..common_fields!(request) })
    }
}

/// A request starts with two strings and `fixed` bytes, after which version 2 has `added` more.
fn decode<R: Decodable>(request: &Request, fixed: usize, added: usize) -> Result<R, String> {
    if request.header.version == CODEC_VERSION {
        return request.decode();
    }
    let body = request.body.as_deref().unwrap_or_default();
    let decoded = after_text(body).and_then(after_text).and_then(|rest| {
        let rest = rest.get(fixed + added..)?;
        R::decode(&mut Bytes::from([&body[..body.len() - rest.len() - added], rest].concat()), CODEC_VERSION).ok()
    });
    decoded.ok_or_else(|| format!("a {:?} request is malformed", request.header.key))
}

pub(super) fn respond(mut header: Header, results: Result<Results, Error>, lock_duration: Duration) -> Response {
    let version = std::mem::replace(&mut header.version, CODEC_VERSION);
    let (code, message) = errors::fields(&results);
    let lock_ms = lock_duration.as_millis().try_into().unwrap_or(i32::MAX);
    let mut topics = BTreeMap::<_, Vec<_>>::new();
    for ((topic, index), mut data) in results.unwrap_or_default() {
        // Without a hint, the client finds a new leader through Metadata.
        data.current_leader.leader_id = -1;
        data.current_leader.leader_epoch = -1;
        topics.entry(topic).or_default().push(data.with_partition_index(index));
    }
    if header.key == ApiKey::ShareFetch {
        let topic = |(id, all)| ShareFetchableTopicResponse::default().with_topic_id(id).with_partitions(all);
        let response = ShareFetchResponse::default().with_error_code(code).with_error_message(message);
        let response = response.with_acquisition_lock_timeout_ms(lock_ms);
        return header.respond(&response.with_responses(topics.into_iter().map(topic).collect()));
    }
    let response = ShareAcknowledgeResponse::default().with_error_code(code).with_error_message(message);
    let frame = header.respond(&response.with_responses(topics.into_iter().map(acknowledged_topic).collect()))?;
    match version {
        CODEC_VERSION => Ok(frame),
        _ => with_lock_duration(&frame, lock_ms)
            .ok_or_else(|| "the response to ShareAcknowledge is too large".to_owned()),
    }
}

fn acknowledged_topic((id, partitions): (Uuid, Vec<PartitionData>)) -> ShareAcknowledgeTopicResponse {
    let partitions = partitions.into_iter().map(|data| {
        let mut own = share_acknowledge_response::PartitionData::default().with_partition_index(data.partition_index);
        own.current_leader.leader_id = -1;
        own.current_leader.leader_epoch = -1;
        own.with_error_code(data.acknowledge_error_code).with_error_message(data.acknowledge_error_message)
    });
    ShareAcknowledgeTopicResponse::default().with_topic_id(id).with_partitions(partitions.collect())
}

/// Inserts the field of ShareAcknowledge 2 after the header, the throttle time, the error code and the message.
fn with_lock_duration(frame: &[u8], lock_ms: i32) -> Option<Bytes> {
    let content = frame.get(LENGTH_BYTES..)?;
    let rest = after_text(content.get(5 + 4 + 2..)?)?;
    let length = i32::try_from(content.len() + size_of::<i32>()).ok()?;
    Some([&length.to_be_bytes(), &content[..content.len() - rest.len()], &lock_ms.to_be_bytes(), rest].concat().into())
}
