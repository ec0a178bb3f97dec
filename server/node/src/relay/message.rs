//! The messages of a remote session, and the peer form of requests and events.
//!
//! Tags are never reused and fields never reordered. A change that an older node must not ignore needs a new
//! [`super::RELAY_VERSION`].

use super::codec::{CodecError, CodecResult, Field, converted, records, variants};
use super::references::{Reference, ToClient};
use api::admin_command::{Force, MessageIdView, StartAt};
use api::client::{ConnInfo, Durability, KeyOrder, KeySharedMode, KeySharedSpec, SubType};
use api::event::{
    BrokerUrls, ClientEvent, ConsumerReport, LookupResult, OwnedDelivery, ProducerReady, Redirected, RelayTarget,
};
use api::hosted::{ServiceEvent, ServiceId, ServiceInput, ServiceRequest};
use api::io::{ConnId, Outgoing};
use api::leader_epoch::LeaderEpochs;
use api::offsets::{LogBounds, OffsetQuery, Offsets, OffsetsRequest, OffsetsResponse, StoredDelivery};
use api::remote::{AuthenticatedClient, RemoteId};
use api::request::{
    AccessMode, AckRequest, AckSubscriptionRequest, AckedId, AckedIds, ClientRequest, CreateProducer,
    ListTopicsRequest, OrderedNackRequest, RedeliverRequest, Redelivery, SeekRequest, SubscribeRequest,
};
use auth::{AuthMethod, FunctionIdentity, FunctionScope, InternalIdentity, Principal, RoleGrants, UserName};
use base::{Domain, EntryData, EntryId, LedgerId, NamespaceName, NodeId, Position, RegionId, RegionName, TopicName};
use broker::EntrySource;
use bytes::Bytes;
use crypt::{KeyParams, KeyVersion};
use service::{Kind, Refusal};
use std::time::Duration;
use wire::frame::RawFrame;
use wire::pulsar::{KeyValue, Schema};
use wire::stored::EntryFormat;

/// Above the largest message that a broker accepts, and below the transport's frame limit.
pub(super) const MESSAGE_BYTES_MAX: usize = 15 << 20;
/// Uncredited request bytes at which the origin pauses its client.
pub(super) const REQUEST_WINDOW_BYTES: u64 = 1 << 20;

/// The id of a Pulsar connection's tunnel. Protocols count their sessions up from 1.
pub(crate) fn tunnel_of(conn: ConnId) -> RemoteId {
    RemoteId { conn, index: usize::MAX }
}

pub(crate) fn is_tunnel(id: RemoteId) -> bool {
    id == tunnel_of(id.conn)
}

/// A message from the origin.
#[derive(Debug)]
pub(super) enum ToOwner {
    Open(Box<AuthenticatedClient>),
    Request(ClientRequest),
    /// The client has consumed this many bytes of events.
    Consumed(u64),
    Close,
    /// The origin cannot read the body of the reference with this id.
    GetBody(u64),
    /// In place of `Open`, for a Pulsar connection.
    OpenTunnel {
        info: ConnInfo,
        listener: Option<String>,
    },
    Frame(RawFrame),
    /// The size of a tunnel's read buffer, which the owner charges to the tenant.
    Buffered(usize),
}

/// A message from the owner.
#[derive(Debug)]
pub(super) enum ToOrigin {
    Event(ClientEvent),
    /// The broker has taken this many bytes of encoded requests.
    Credit(u64),
    /// The session's last message, with the reason.
    Closed(String),
    /// A delivery without its body.
    Referenced {
        output: ToClient,
        reference: Box<Reference>,
    },
    /// The response to [`ToOwner::GetBody`].
    Body {
        reference: u64,
        body: Bytes,
    },
    /// For the socket of a tunnel.
    Frames(Outgoing),
    /// The client of a tunnel may send frames of the full size.
    Authenticated,
}

/// Encodes a session's id, followed by its message.
pub(super) fn encode(id: RemoteId, message: &impl Field) -> CodecResult<Bytes> {
    let mut out = Vec::with_capacity(128);
    id.encode(&mut out)?;
    message.encode(&mut out)?;
    if out.len() > MESSAGE_BYTES_MAX { Err(CodecError::TooLarge) } else { Ok(out.into()) }
}

/// Decodes the id apart from the message, so that an unknown message ends only its own session.
pub(super) fn decode<M: Field>(mut content: &[u8]) -> Option<(RemoteId, CodecResult<M>)> {
    let id = RemoteId::decode(&mut content).ok()?;
    Some((id, M::decode(&mut content)))
}

variants! {
    ToOwner {
        1 Open(client), 2 Request(request), 3 Consumed(bytes), 4 Close, 5 GetBody(reference), 6 OpenTunnel { info, listener },
        7 Frame(frame), 8 Buffered(bytes),
    }
    ToOrigin {
        1 Event(event), 2 Credit(bytes), 3 Closed(reason), 4 Referenced { output, reference }, 5 Body { reference, body },
        6 Frames(bytes), 7 Authenticated,
    }
    ToClient { 1 Event(event), 2 Frames(bytes), }

    // `Authenticate` has no peer form, so credentials stay on the origin.
    ClientRequest {
        1 Pong,
        2 GetPartitions { request_id, topic, create },
        3 Lookup { request_id, topic },
        4 ListTopics(request),
        5 CreateProducer(request),
        6 Publish(request),
        7 CloseProducer { request_id, producer_id },
        8 Subscribe(request),
        9 Flow { consumer_id, messages },
        10 Ack(request),
        11 AckSubscription(request),
        12 Redeliver(request),
        13 OrderedNack(request),
        14 Seek(request),
        15 CloseConsumer { request_id, consumer_id },
        16 Unsubscribe { request_id, consumer_id, force },
        17 GetLastMessageId { request_id, consumer_id },
        18 GetConsumerStats { request_id, consumer_id },
        19 Service(request),
        20 Offsets(request),
    }
    ClientEvent {
        1 Connected,
        2 Ping,
        3 Success { request_id },
        4 Rejected { request_id, code, text },
        5 ConnectionError { code, text },
        6 Partitions { request_id, outcome; is_kafka },
        7 Lookup { request_id, outcome },
        8 Topics(outcome),
        9 ProducerReady(ready),
        10 ProducerQueued { request_id, name },
        11 SendReceipt { producer_id, sequence_id, highest_sequence_id, position },
        12 SendError { producer_id, sequence_id, code, text },
        13 ProducerClosed { producer_id },
        14 ConsumerRejected { request_id, consumer_id, code, text },
        15 Entry(delivery),
        16 Acked { consumer_id, request_id, outcome },
        17 ActiveChanged { consumer_id, is_active },
        18 LastMessage { request_id, last, acknowledged },
        19 EndOfTopic { consumer_id },
        20 ConsumerClosed { consumer_id },
        21 Redirect { handle, urls },
        22 ConsumerStats { request_id, outcome },
        23 Service(event),
        24 Offsets(response),
        25 Stored(delivery),
        26 DispatchThrottled(delay),
        27 StorageClass { producer_id, is_object },
    }
    ServiceRequest { 1 Attach { service, hello, is_forwarded, client_id }, 2 Input(input), }
    ServiceInput { 1 Data(bytes), 2 Written(bytes), 3 Interrupted, 4 CredentialsRevoked, }
    ServiceEvent {
        1 Attached, 2 HostedBy(node), 3 Refused { refusal, reason }, 4 Write(bytes), 5 Consumed(bytes), 6 Close(error),
    }
    Refusal { 1 Unauthenticated, 2 Unauthorized, 3 UnknownNamespace, 4 QuotaExceeded, 5 OtherRegion, 6 Unavailable, }
    Kind { 1 Mqtt, 2 Amqp, }
    AccessMode { 1 Shared, 2 Exclusive, 3 WaitForExclusive, 4 ExclusiveWithFencing, }
    AckedIds { 1 Individual(ids), 2 Cumulative(id), }
    AuthMethod { 1 Token, 2 Basic, 3 Tls, 4 Anonymous, }
    Domain { 1 Persistent, 2 NonPersistent, }
    Durability { 1 Durable, 2 NonDurable, }
    Force { 1 No, 2 Yes, }
    FunctionScope { 1 Tenant, 2 Namespace, }
    InternalIdentity { 1 Worker, 2 Function(function), 3 Service(namespace), 4 User(user), }
    KeyOrder { 1 Strict, 2 Relaxed, }
    KeySharedMode { 1 AutoSplit, 2 Sticky(ranges), }
    OffsetQuery { 1 Offset(offset), 2 Bounds, }
    Redirected { 1 Producer(id), 2 Consumer(id), }
    StartAt { 1 Earliest, 2 Latest, 3 Position(position), 4 After(position), 5 Time(time_ms), }
    SubType { 1 Exclusive, 2 Shared, 3 Failover, 4 KeyShared, }
}

/// It follows a boolean that only older nodes use, and with which their record ends.
impl Field for RoleGrants {
    fn encode(&self, out: &mut Vec<u8>) -> CodecResult<()> {
        false.encode(out)?;
        (*self == Self::WithinOwner).encode(out)
    }

    fn decode(input: &mut &[u8]) -> CodecResult<Self> {
        bool::decode(input)?;
        let is_within_owner = !input.is_empty() && bool::decode(input)?;
        Ok(if is_within_owner { Self::WithinOwner } else { Self::Unlimited })
    }
}

records! {
    RemoteId { conn, index }
    RawFrame { command, payload }
    ServiceId { namespace, kind }
    AuthenticatedClient { info, principal, original, is_original_verified }
    ConnInfo { peer, tls_common_name, tls; listener }
    Principal { role, other_roles, expires_at_ms, method, token_id, issued_at_ms, internal }
    FunctionIdentity { namespace, name, id, scope + owner_roles + role_grants }

    ListTopicsRequest { namespace, domain, pattern }
    CreateProducer {
        request_id, producer_id, topic, name, epoch, access, topic_epoch, metadata, schema, initial_subscription, encrypted
    }
    SubscribeRequest {
        request_id, consumer_id, topic, subscription, sub_type, durability, consumer_name, priority_level, key_shared, epoch,
        metadata, start, properties, replicated, schema, read_compacted, create_topic
    }
    AckRequest { consumer_id, request_id, acked; txn }
    AckSubscriptionRequest { request_id, topic, subscription, ids }
    RedeliverRequest { consumer_id, entries, epoch }
    OrderedNackRequest { consumer_id, failed, returned }
    SeekRequest { request_id, consumer_id, to, ack_set }
    OffsetsRequest { request_id, topic, query, create }
    OffsetsResponse { request_id, outcome }
    LogBounds { start, end }
    AckedId { position, ack_set }
    KeySharedSpec { mode, order }
    Schema { name, schema_data, r#type, properties }
    KeyValue { key, value }

    LookupResult { is_local, keep_address, region, urls, http_url, https_url, relay_to }
    BrokerUrls { plain, tls }
    ProducerReady { request_id, name, last_sequence_id, schema_version, topic_epoch }
    OwnedDelivery { consumer_id, position, partition, redeliveries, ack_set, origin, body }
    MessageIdView { position, partition, batch_index }
    StoredDelivery { consumer_id, position, data, permits, redeliveries, live, log_start, is_compacted }
    LeaderEpochs { current, region, sync_points }
    Reference { id, position, length, checksum, source }
    EntrySource { is_released, key }
    KeyParams { version, salt }
}

/// What a remote client needs of [`Offsets`]. Version 1 lacks the second part, which ends the record of the response.
type PeerOffsets = ((LogBounds, Option<Position>), Option<(u64, LeaderEpochs)>);

converted! {
    EntryFormat as u8: |format| format.number(), |number| Some(EntryFormat::from_number(number));
    Redelivery as Vec<Position>: |entries| entries.clone().into_list(), |positions| Some(Redelivery::from_list(positions));
    ConnId as u64: |conn| conn.0, |number| Some(ConnId(number));
    NodeId as u64: |node| node.0, |number| Some(NodeId(number));
    // No remote client reads more than the backlog.
    ConsumerReport as u64: |report| report.backlog,
        |backlog| Some(ConsumerReport { stats: Default::default(), sub_type: "", expired_rate: 0.0, backlog });
    Offsets as PeerOffsets: |own| ((own.bounds, own.start_after), Some((own.durable_end, own.epochs.clone()))),
        |((bounds, start_after), added)| {
            let (durable_end, epochs) = added.unwrap_or_else(|| (bounds.end, LeaderEpochs::default()));
            Some(Offsets { bounds, durable_end, producers: Vec::new(), start_after, found: None, trailing_gap: None, skipped: Vec::new(), epochs })
        };
    EntryData as ((Bytes, Bytes), u32): |data| ((data.head.clone(), data.body.clone()), data.checksum()),
        |((head, body), checksum)| Some(EntryData::with_checksum(head, body, checksum));
    Outgoing as (Bytes, Option<Bytes>):
        |bytes| match bytes.clone() { Outgoing::One(all) => (all, None), Outgoing::Two(head, body) => (head, Some(body)) },
        |parts| Some(match parts { (all, None) => Outgoing::One(all), (head, Some(body)) => Outgoing::Two(head, body) });
    Duration as u64: |time| u64::try_from(time.as_micros()).unwrap_or(u64::MAX), |us| Some(Duration::from_micros(us));
    RegionId as u8: |region| region.0, |number| Some(RegionId(number));
    KeyVersion as u32: |version| version.0, |number| Some(KeyVersion(number));
    TopicName as String: ToString::to_string, |text| TopicName::parse(&text).ok();
    RelayTarget as u64: |target| target.node().0, |number| RelayTarget::new(NodeId(number));
    Position as (u64, i64): |at| (at.ledger.0, at.entry.0),
        |(ledger, entry)| Some(Position { ledger: LedgerId(ledger), entry: EntryId(entry) });
    NamespaceName as String: ToString::to_string, |text| NamespaceName::parse(&text).ok();
    UserName as String: ToString::to_string, |role| UserName::of_role(&role);
    RegionName as String: ToString::to_string, |text| RegionName::parse(&text).ok();
}
