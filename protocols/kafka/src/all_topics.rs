//! Metadata for all topics of a namespace. The protocol has no pages, so the topics are described and encoded in slices.
//!
//! **Invariants**
//! - I1  besides one slice, a request holds only the names and the encoded topics, and its tenant is charged for them.
//! - I2  a listing that fails closes the connection, because the response has no field for the error.
//!
//! **Tests**  Below, and `session/tests.rs`.

use crate::frame::{Header, LENGTH_BYTES, Response};
use crate::metadata::{self, Cluster};
use crate::scope::Scope;
use crate::task::Task;
use bytes::{BufMut, BytesMut};
use kafka_protocol::messages::metadata_response::MetadataResponseTopic;
use kafka_protocol::messages::{MetadataRequest, MetadataResponse};
use kafka_protocol::protocol::{Encodable, StrBytes};
use std::collections::btree_set;
use std::sync::Arc;

const SLICE_TOPICS: usize = 256;
/// The first version with compact arrays and tagged fields.
const FLEXIBLE_VERSION: i16 = 9;

pub(crate) fn respond(scope: &Scope, header: Header, request: &MetadataRequest) -> Task<Response> {
    let wants_operations = request.include_topic_authorized_operations;
    let scope = scope.clone();
    metadata::without_topics(&scope, request).then(move |(cluster, rest)| {
        metadata::topic_names(&scope).then(move |names| match names {
            Ok(names) => {
                let topics = EncodedTopics::new(header);
                Listing { scope, cluster, wants_operations, names: names.into_iter(), topics, rest }.advance()
            }
            Err(error) => Task::Done(Err(error.text)), // I2
        })
    })
}

struct Listing {
    scope: Scope,
    cluster: Arc<Cluster>,
    wants_operations: bool,
    /// Those that are yet to be described.
    names: btree_set::IntoIter<StrBytes>,
    topics: EncodedTopics,
    /// The response without its topics.
    rest: MetadataResponse,
}

impl Listing {
    /// Describes the next slice, or responds after the last.
    fn advance(mut self) -> Task<Response> {
        let slice: Vec<_> = self.names.by_ref().take(SLICE_TOPICS).collect();
        if slice.is_empty() {
            return Task::Done(self.topics.into_response(&self.rest));
        }
        let topics = slice.into_iter().map(|name| metadata::topic(self.scope.existing(&name), name, &self.cluster));
        Task::all(topics).then(move |mut topics| {
            topics.retain(metadata::is_listed);
            let topics = metadata::with_operations(&self.scope, topics, self.wants_operations);
            topics.then(move |topics| self.append(&topics))
        })
    }

    fn append(mut self, topics: &[MetadataResponseTopic]) -> Task<Response> {
        let before = self.topics.bytes.len();
        if let Err(reason) = self.topics.extend(topics) {
            return Task::Done(Err(reason));
        }
        self.scope.listing_bytes.add(self.topics.bytes.len() - before); // I1
        self.advance()
    }
}

/// The elements of a response's array of topics.
struct EncodedTopics {
    header: Header,
    count: usize,
    bytes: BytesMut,
}

impl EncodedTopics {
    fn new(header: Header) -> Self {
        Self { header, count: 0, bytes: BytesMut::new() }
    }

    fn extend(&mut self, topics: &[MetadataResponseTopic]) -> Result<(), String> {
        for topic in topics {
            let encoded = topic.encode(&mut self.bytes, self.header.version);
            encoded.map_err(|error| format!("a topic of the response to Metadata cannot be encoded: {error}"))?;
            self.count += 1;
        }
        Ok(())
    }

    /// Encodes `rest`, and replaces its empty array of topics.
    fn into_response(self, rest: &MetadataResponse) -> Response {
        let version = self.header.version;
        let is_flexible = version >= FLEXIBLE_VERSION;
        let too_large = |_| "the response to Metadata is too large; name the topics".to_owned();
        let count = i32::try_from(self.count).map_err(too_large)?;
        let empty = self.header.respond(rest)?;

        // The authorized operations of the cluster and the tagged fields follow the array.
        let operations_bytes = if (8..=10).contains(&version) { size_of::<i32>() } else { 0 };
        let (head, tail) = empty.split_at(empty.len() - operations_bytes - usize::from(is_flexible));
        let count_bytes = if is_flexible { 1 } else { size_of::<i32>() };
        let head = &head[..head.len() - count_bytes];

        let mut frame = BytesMut::with_capacity(empty.len() + size_of::<i32>() + self.bytes.len());
        frame.put_slice(head);
        if is_flexible {
            put_varint(&mut frame, count.unsigned_abs() + 1);
        } else {
            frame.put_i32(count);
        }
        frame.put_slice(&self.bytes);
        frame.put_slice(tail);
        let length = i32::try_from(frame.len() - LENGTH_BYTES).map_err(too_large)?;
        frame[..LENGTH_BYTES].copy_from_slice(&length.to_be_bytes());
        Ok(frame.freeze())
    }
}

fn put_varint(out: &mut BytesMut, mut value: u32) {
    while value >= 0x80 {
        out.put_u8(value.to_le_bytes()[0] | 0x80);
        value >>= 7;
    }
    out.put_u8(value.to_le_bytes()[0]);
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_protocol::messages::ApiKey;

    #[test]
    fn slices_give_the_same_bytes_as_the_whole_response_in_every_version() {
        let rest = MetadataResponse::default().with_brokers(vec![Default::default()]);
        for version in crate::apis::find(ApiKey::Metadata as i16).unwrap().versions.clone() {
            for count in [0, 1, 127, 20_000] {
                let header = Header { key: ApiKey::Metadata, version, correlation_id: 7 };
                let topics = vec![MetadataResponseTopic::default().with_partitions(vec![Default::default()]); count];
                let mut encoded = EncodedTopics::new(header);
                for slice in topics.chunks(SLICE_TOPICS) {
                    encoded.extend(slice).unwrap();
                }
                let whole = header.respond(&rest.clone().with_topics(topics)).unwrap();
                assert!(encoded.into_response(&rest) == Ok(whole), "{count} topics in version {version}");
            }
        }
    }
}
