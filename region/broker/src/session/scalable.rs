//! Pulsar 5's scalable-topic commands, for ordinary and partitioned topics.
//!
//! The v5 client opens a lookup session for every topic and expects a layout of segments. It gets a synthetic one, in which each
//! segment names an existing topic or partition, and then uses those with the ordinary commands. Any node of any region can
//! answer, because a layout depends only on the number of partitions. A new layout is pushed when that number changes.
//!
//! **Invariants**
//! - I1  a layout is sent only to a connection that is writable and is authorized to look the topic up at that moment.
//! - I2  a lookup over the tenant's rate is delayed, not refused: the client never repeats a failed lookup, even after a
//!   reconnect.
//!
//! **Out of scope**  The table of sessions (`layouts`), the rules of automatic creation (`lookup`).
//!
//! **Tests**  `tests/scalable.rs`.

use super::layouts::{LayoutStage, SessionKey};
use super::lookup::{Partitions, Requester};
use crate::broker::Broker;
use api::event::{BrokerError, ErrorCode};
use api::io::{ConnId, Outgoing};
use base::{Now, TopicName};
use pulsar_protocol::encoder::server_error;
use tenancy::{Object, Operation};
use wire::frame::{body_bytes_max, encode_command};
use wire::pulsar::{
    BaseCommand, CommandScalableTopicLookup, CommandScalableTopicSubscribe, CommandScalableTopicSubscribeResponse,
    CommandScalableTopicUpdate, CommandWatchScalableTopics, CommandWatchScalableTopicsUpdate, ScalableConsumerType,
    ScalableTopicDag, SegmentInfoProto, SegmentState, ServerError,
};

/// The segments of a layout divide this many key hashes.
const HASHES: u32 = 0x1_0000;
/// Work units for serving a session once, and the bytes of a layout that cost one more.
const SESSION_UNITS: u64 = 4;
const BYTES_PER_UNIT: usize = 64;

impl Broker {
    pub(super) fn on_scalable_lookup(&mut self, now: Now, conn: ConnId, lookup: &CommandScalableTopicLookup) {
        let key = (conn, lookup.session_id);
        let opened = self.authorize_topic(conn, &lookup.topic, Operation::Lookup).and_then(|topic| {
            require_whole_persistent_topic(&topic)?;
            self.sessions.layouts.open(key, topic, lookup.create_if_missing())
        });
        match opened {
            Ok(()) => self.serve_layout(now, key),
            Err(error) => self.fail_layout(key, error),
        }
    }

    pub(super) fn on_layout_topic_created(
        &mut self,
        now: Now,
        key: SessionKey,
        topic: &TopicName,
        outcome: Result<u32, BrokerError>,
    ) {
        // The client may have closed the session, or reused its id.
        if self.sessions.layouts.get(key) != Some((topic.clone(), LayoutStage::Creating)) {
            return;
        }
        match outcome {
            Ok(partitions) => {
                self.sessions.layouts.set_stage(key, LayoutStage::Created { partitions });
                self.serve_layout(now, key);
            }
            Err(error) => self.fail_layout(key, error),
        }
    }

    pub(crate) fn send_due_layouts(&mut self, now: Now) {
        while !self.out.work.is_spent()
            && let Some(key) = self.sessions.layouts.pop_due(now.mono)
        {
            self.serve_layout(now, key);
        }
    }

    pub(super) fn send_blocked_layouts(&mut self, now: Now, conn: ConnId) {
        while self.out.writable(conn)
            && let Some(key) = self.sessions.layouts.pop_blocked(conn)
        {
            self.serve_layout(now, key);
        }
    }

    /// Sends the session's layout if the client lacks it, or arranges to do so later.
    fn serve_layout(&mut self, now: Now, key: SessionKey) {
        let Some((topic, stage)) = self.sessions.layouts.get(key) else { return };
        if self.out.work.is_spent() {
            return self.sessions.layouts.set_due(key, Some(now.mono));
        }
        self.out.work.add(SESSION_UNITS);
        if !self.out.writable(key.0) {
            return self.sessions.layouts.block(key); // I1
        }
        let current = self.core.directory.partitions(&topic);
        let outcome = match stage {
            LayoutStage::Requested { create_if_missing } => self.resolve_layout(now, key, &topic, create_if_missing),
            LayoutStage::Creating => Ok(()),
            LayoutStage::Created { partitions } => self.send_layout(now, key, &topic, current.unwrap_or(partitions)),
            LayoutStage::Sent { partitions } => match current {
                Some(current) if current != partitions => self.send_layout(now, key, &topic, current),
                // The clients of a deleted topic learn that from its partitions.
                Some(_) | None => Ok(()),
            },
        };
        if let Err(error) = outcome {
            self.fail_layout(key, error);
        }
    }

    /// A missing topic that the policy makes partitioned is created here: the client would create it anyway when it attaches to
    /// the only segment, and then use all partitions through that one.
    fn resolve_layout(
        &mut self,
        now: Now,
        key: SessionKey,
        topic: &TopicName,
        create: bool,
    ) -> Result<(), BrokerError> {
        let (conn, session_id) = key;
        self.authorize(conn, Operation::Lookup, Object::Topic(topic))?;
        if self.take_lookup(now, conn, &Ok(topic.clone())).is_err() {
            self.sessions.layouts.retry_later(now.mono, key); // I2
            return Ok(());
        }
        self.require_namespace(topic)?;
        match self.partitions_of(topic, create) {
            Ok(Partitions::Known(partitions)) => self.send_layout(now, key, topic, partitions),
            Ok(Partitions::ToCreate(_, partitions)) => {
                self.sessions.layouts.set_stage(key, LayoutStage::Creating);
                self.create_partitioned(now, conn, Requester::ScalableLookup { session_id }, topic, partitions);
                Ok(())
            }
            Err((ErrorCode::TopicNotFound, _)) => {
                Err((ErrorCode::TopicNotFound, format!("topic {topic} does not exist; create it first")))
            }
            Err(error) => Err(error),
        }
    }

    fn send_layout(
        &mut self,
        now: Now,
        key: SessionKey,
        topic: &TopicName,
        partitions: u32,
    ) -> Result<(), BrokerError> {
        let (conn, session_id) = key;
        self.authorize(conn, Operation::Lookup, Object::Topic(topic))?; // I1
        let update = CommandScalableTopicUpdate {
            session_id,
            dag: Some(synthetic_layout(topic, partitions, now.wall_ms)),
            // The client rejects a layout whose resolved name is in any other domain.
            resolved_topic_name: Some(format!("topic://{}/{}", topic.namespace(), topic.local())),
            ..CommandScalableTopicUpdate::default()
        };
        let frame = encode_command(&update.into());
        self.out.work.add((frame.len() / BYTES_PER_UNIT) as u64);
        let (bytes, bytes_max) = (frame.len() as u64, body_bytes_max(self.core.options.message_bytes_max));
        if bytes > u64::from(bytes_max) {
            let text = format!(
                "the layout of the {partitions} partitions of {topic} has {bytes} bytes, and clients read at most {bytes_max}; \
                 use fewer partitions, or raise the maximum message size"
            );
            return Err((ErrorCode::NotAllowed, text));
        }
        self.sessions.layouts.set_stage(key, LayoutStage::Sent { partitions });
        self.out.send(conn, Outgoing::One(frame));
        Ok(())
    }

    /// An error ends the session on both sides.
    fn fail_layout(&mut self, key: SessionKey, (code, text): BrokerError) {
        self.sessions.layouts.close(key);
        let (error, message) = (Some(server_error(code) as i32), Some(text));
        let update = CommandScalableTopicUpdate { session_id: key.1, error, message, ..Default::default() };
        self.out.command(key.0, &update.into());
    }
}

fn require_whole_persistent_topic(topic: &TopicName) -> Result<(), BrokerError> {
    let text = if !topic.is_persistent() {
        format!("the v5 client cannot use the non-persistent topic {topic}; use a persistent:// topic")
    } else if topic.partition().is_some() {
        format!("the v5 client cannot use the single partition {topic}; use {}", topic.partitioned())
    } else {
        return Ok(());
    };
    Err((ErrorCode::NotAllowed, text))
}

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
pub(super) fn reject_group(subscribe: &CommandScalableTopicSubscribe) -> BaseCommand {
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
pub(super) fn reject_namespace(watch: &CommandWatchScalableTopics) -> BaseCommand {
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
