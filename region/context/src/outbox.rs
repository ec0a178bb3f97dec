//! The outbox: outgoing effects of all broker components, and each connection's outbound window.
//!
//! **Invariants**
//! - I1  `outstanding(conn)` is the number of bytes sent to a connection and not yet reported written.
//! - I2  dispatch stops at [`WINDOW_BYTES`]; only responses to the client's own commands may exceed it, and those are bounded
//!   because reading pauses.
//! - I3  while a tenant's connections hold [`TENANT_UNSENT_BYTES_MAX`], dispatch to each stops at [`GRAIN_BYTES`], so those that
//!   read still progress. A window reopens only through its own connection's writes, which wake its consumers.

mod effect_queue;
mod handover;
mod redirects;
mod unconfirmed;

pub use unconfirmed::Discarded;

use crate::listeners::{Choice, Listeners};
use crate::owners::{Component, NO_REPLY, TOPIC_REQUEST};
use crate::scheduling::SchedulingClass;
use crate::tenant_memory::{ConnMemory, GRAIN_BYTES, TenantMemory};
use crate::work::WorkMeter;
use api::client::ConsumerKey;
use api::client_library::ClientLibrary;
use api::event::{BrokerError, BrokerUrls, ClientEvent, Delivery, OwnedDelivery};
use api::io::{AdminId, BrokerEffect, ClientEffect, ConnId, Outgoing};
use api::offsets::StoredDelivery;
use api::protocol::{ClientProfile, Receipt, WireProtocol};
use base::{FixedMap, OwnerId, RegionId, RegionName, RequestId, TopicName};
use bytes::{Bytes, BytesMut};
use effect_queue::EffectQueue;
use meta_api::MetaRequest;
use std::collections::BTreeMap;
use std::sync::Arc;
use wire::region::{RegionFrame, RegionMessage};

/// Unwritten bytes of one connection at which dispatch to it pauses. Far below the limit at which the server closes a slow
/// socket, so that responses fit beside the messages.
pub const WINDOW_BYTES: u64 = 4 * 1024 * 1024;
pub const TENANT_UNSENT_BYTES_MAX: u64 = 256 << 20;

/// An event from a topic to another broker component, delivered after the current input.
#[derive(Debug)]
pub enum TopicEvent {
    /// A producer ended from the topic's side (unload, fencing, deletion): the session forgets it.
    ProducerGone { conn: ConnId, producer_id: u64 },
    /// A consumer ended from the topic's side (seek, unload, unsubscribe): the session forgets it.
    ConsumerGone { conn: ConnId, consumer_id: u64 },
    /// A consumer was redirected to another region; it may still acknowledge the messages it received.
    ConsumerRedirected { conn: ConnId, consumer_id: u64 },
    /// A new client of this topic conflicts with this connection, which is closed unless it answers a ping.
    CheckLiveness { conn: ConnId, slot: OwnerId },
    /// Routes responses on this link number to the topic.
    LinkStarted { slot: OwnerId, number: u64 },
    /// Routes entries on this link from this region to the topic.
    LinkAccepted { slot: OwnerId, from: RegionName, link: u64 },
    /// An operation for a topic of this node, without a reply.
    Command { topic: base::TopicName, op: Box<api::admin_command::TopicOp> },
    /// This region has no entry of ours for the topic, so it may lack the topic's metadata too.
    ReplicaIsNew { topic: base::TopicName, region: RegionName },
    /// A topic was deleted whose consumers may have seen ids up to this claim.
    ClaimedTopicDeleted { topic: base::TopicName, claim: link::cursors::IdClaim },
    /// For a transaction's coordinator or one of its topics, on any node.
    Txn(Box<api::txn::TxnMessage>),
    /// A standby blocks the topic's receipts, or exceeds the largest loss of its automatic failover.
    StandbyOverdue { topic: base::TopicName, region: RegionName, blocks_receipts: bool },
    /// A standby's replica of the topic lacks data that replication does not bring back.
    StandbyLacksData { topic: base::TopicName, region: RegionName },
    /// A standby has entries of this tenure that the primary's log lacks, so this region was restored from old disks.
    StandbyAhead { topic: base::TopicName, region: RegionName },
    /// See [`Outbox::request_barrier`].
    Barrier(Box<BarrierRequest>),
    /// For a namespace's group coordinator or one of its topics, on any node.
    GroupHold(Box<api::group_admin::HoldMessage>),
}

/// How often a topic repeats its request for a barrier.
pub const BARRIER_RETRY_INTERVAL: std::time::Duration = std::time::Duration::from_millis(500);

/// A ticket for a barrier, which is also later than those of a topic that was loaded under the same name before.
pub fn next_ticket(last: u64, now: base::Mono) -> u64 {
    (last + 1).max(now.0)
}

/// State that stands for processed input, and so must not reach another region before the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Progress {
    Acks,
    GroupOffsets,
    FunctionState,
    /// The records of a commit log or a transaction log.
    Commits,
    /// The progress of a transaction log, which says that all other progress has its records.
    RedoCursor,
    /// A deletion of Kafka records, or the position up to which transactions are decided.
    Report,
}

impl Progress {
    /// The progress that the entries of a system topic are.
    pub fn stored_in(topic: &base::TopicName) -> Option<Self> {
        match tenancy::FunctionTopic::of(topic) {
            Some(tenancy::FunctionTopic::State(_)) => Some(Self::FunctionState),
            _ if topic.is_group_coordinator() => Some(Self::GroupOffsets),
            _ => topic.records_transactions().then_some(Self::Commits),
        }
    }

    /// Like [`Self::stored_in`], for a topic's place in the order of replication. For exact copies, the state of MQTT and AMQP has
    /// the place of a function's.
    pub fn ordered_as(topic: &base::TopicName, core: &crate::BrokerContext) -> Option<Self> {
        let is_service_state =
            || tenancy::ServiceTopic::is_state(topic) && core.log_copies(topic.namespace()).is_some();
        Self::stored_in(topic).or_else(|| is_service_state().then_some(Self::FunctionState))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BarrierRequest {
    pub topic: base::TopicName,
    pub region: RegionName,
    pub progress: Progress,
    pub ticket: u64,
}

/// How events are delivered to a client.
#[derive(Clone, Copy, Debug)]
pub enum Protocol {
    /// As frames.
    Wire(&'static dyn WireProtocol, ClientProfile),
    /// As [`ClientEvent`] values.
    Events,
}

impl Protocol {
    /// An unencrypted connection that speaks this version of a wire protocol.
    pub fn plaintext(wire: &'static dyn WireProtocol, version: i32) -> Self {
        Self::Wire(wire, ClientProfile { version, ..ClientProfile::default() })
    }

    fn library(self) -> ClientLibrary {
        match self {
            Self::Wire(_, client) => client.library,
            Self::Events => ClientLibrary::Other,
        }
    }
}

/// An event was not sent because its frame is larger than clients accept.
#[derive(Clone, Copy, Debug)]
pub struct TooLarge {
    pub bytes: u64,
    pub bytes_max: u32,
}

#[derive(Debug)]
struct Window {
    outstanding: u64,
    protocol: Protocol,
    memory: ConnMemory,
    bytes_max: u64,
    /// `None` for a client of the ordinary addresses.
    listeners: Option<Box<Choice>>,
    /// Redirects of consumers that wait for their FLOW, by consumer id.
    redirects: BTreeMap<u64, BrokerUrls>,
    awaits_handovers: bool,
}

impl Window {
    fn new(protocol: Protocol) -> Self {
        Self {
            outstanding: 0,
            protocol,
            memory: ConnMemory::default(),
            bytes_max: WINDOW_BYTES,
            listeners: None,
            redirects: BTreeMap::new(),
            awaits_handovers: false,
        }
    }

    fn is_writable(&self) -> bool {
        self.outstanding < self.bytes_max
    }

    fn update_memory(&mut self, unsent: &mut TenantMemory, unsent_max: Option<u64>) {
        if let Some(sum) = unsent.set(&mut self.memory, self.outstanding) {
            let has_room = sum < unsent_max.unwrap_or(TENANT_UNSENT_BYTES_MAX);
            self.bytes_max = if has_room { WINDOW_BYTES } else { GRAIN_BYTES }; // I3
        }
    }

    fn send(&mut self, conn: ConnId, bytes: Outgoing, effects: &mut EffectQueue) {
        self.outstanding += bytes.len() as u64; // I1
        effects.push(BrokerEffect::Client(ClientEffect::Send { conn, bytes }));
    }

    fn emit(&mut self, conn: ConnId, event: ClientEvent, effects: &mut EffectQueue) {
        self.outstanding += event.bytes(); // I1
        effects.push(BrokerEffect::Client(ClientEffect::Emit { conn, event }));
    }
}

/// Effects and topic events of the current input, and the outbound window of each connection.
#[derive(Debug, Default)]
pub struct Outbox {
    effects: EffectQueue,
    topic_events: Vec<TopicEvent>,
    handover: Option<handover::Handover>,
    windows: FixedMap<ConnId, Window>,
    unsent: TenantMemory,
    /// Replaces [`TENANT_UNSENT_BYTES_MAX`].
    pub unsent_bytes_max: Option<u64>,
    /// Buffer for the headers of delivered entries.
    frames: BytesMut,
    /// Kept here because every part of the broker has the outbox at hand.
    pub work: WorkMeter,
    /// The time of the input being handled, in Unix milliseconds.
    pub wall_ms: u64,
    /// Equal to those of the broker's context.
    pub listeners: Arc<Listeners>,
}

impl Outbox {
    /// The topic waits until another region has the messages that are stored now. It repeats this until it gets the ticket back.
    pub fn request_barrier(&mut self, topic: &base::TopicName, region: &RegionName, progress: Progress, ticket: u64) {
        let request = BarrierRequest { topic: topic.clone(), region: region.clone(), progress, ticket };
        self.notify(TopicEvent::Barrier(Box::new(request)));
    }

    pub fn new() -> Self {
        Self::default()
    }

    pub fn with_listeners(listeners: Arc<Listeners>) -> Self {
        Self { listeners, ..Self::default() }
    }

    /// Registers a connection, or changes its protocol.
    pub fn open_window(&mut self, conn: ConnId, protocol: Protocol) {
        let window = self.windows.entry(conn).or_insert_with(|| Window::new(protocol));
        window.protocol = protocol;
    }

    /// Gives a connection the addresses of the listener that its port belongs to.
    pub fn set_listener(&mut self, conn: ConnId, name: Arc<str>) {
        if let Some(window) = self.windows.get_mut(&conn) {
            window.listeners.get_or_insert_default().of_port = Some(name);
        }
    }

    /// Gives the response to a lookup the addresses of this listener.
    pub fn name_listener(&mut self, conn: ConnId, request_id: u64, name: &str) {
        if let Some(window) = self.windows.get_mut(&conn) {
            window.listeners.get_or_insert_default().name_for_lookup(request_id, name);
        }
    }

    /// Records the result of a connection's handshake.
    pub fn set_profile(&mut self, conn: ConnId, profile: ClientProfile) {
        if let Some(Window { protocol: Protocol::Wire(_, client), .. }) = self.windows.get_mut(&conn) {
            *client = profile;
        }
    }

    /// The wire protocol of a connection; `None` for an API client or a closed connection.
    pub fn wire_protocol(&self, conn: ConnId) -> Option<(&'static dyn WireProtocol, ClientProfile)> {
        match self.windows.get(&conn)?.protocol {
            Protocol::Wire(wire, client) => Some((wire, client)),
            Protocol::Events => None,
        }
    }

    pub fn library(&self, conn: ConnId) -> ClientLibrary {
        self.windows.get(&conn).map_or(ClientLibrary::Other, |window| window.protocol.library())
    }

    /// Removes a closed connection; later sends to it are dropped.
    pub fn drop_window(&mut self, conn: ConnId) {
        if let Some(mut window) = self.windows.remove(&conn) {
            self.unsent.set(&mut window.memory, 0);
        }
    }

    pub fn set_class(&mut self, conn: ConnId, class: SchedulingClass) {
        if let Some(window) = self.windows.get_mut(&conn) {
            self.unsent.reassign(&mut window.memory, class);
        }
    }

    /// Bytes dispatched to a tenant's consumers and not yet written to their sockets.
    pub fn unsent_of(&self, class: SchedulingClass) -> u64 {
        self.unsent.of(class)
    }

    /// Sends an event to a client; dropped if its connection is closed.
    pub fn emit(&mut self, conn: ConnId, event: ClientEvent) {
        self.emit_proxied(conn, event, None);
    }

    /// Like [`Self::emit`]. A lookup tells a Pulsar client of this listener to connect through its service URL.
    pub fn emit_proxied(&mut self, conn: ConnId, mut event: ClientEvent, listener: Option<&str>) {
        let Self { windows, effects, .. } = self;
        let Some(window) = windows.get_mut(&conn) else { return };
        if window.awaits_handovers
            && let Some(handover) = &mut self.handover
            && handover.holds(&event)
        {
            handover.held.push((conn, event));
            return;
        }
        if let Some(choice) = &mut window.listeners
            && let Some(name) = choice.take_for(&event)
        {
            let is_tls = if let Protocol::Wire(_, client) = window.protocol { Some(client.tls) } else { None };
            self.listeners.translate(&name, is_tls, listener == Some(&*name), &mut event);
        }
        // The whole connection is held, so that later events do not overtake this one.
        if effects.is_confirming() && event.needs_confirmation() {
            effects.unconfirmed().hold_connection(conn);
        }

        match (window.protocol, event) {
            (
                Protocol::Wire(wire, _),
                ClientEvent::SendReceipt { producer_id, sequence_id, highest_sequence_id, position },
            ) => {
                // Consecutive receipts leave as one write.
                let receipt = Receipt { producer_id, sequence_id, highest_sequence_id, position };
                let bytes = effects.push_receipt(conn, |frames| wire.encode_receipt(receipt, frames));
                window.outstanding += bytes; // I1
            }
            (Protocol::Wire(wire, client), event) => {
                wire.encode(event, client, self.wall_ms, &mut |frame| window.send(conn, Outgoing::One(frame), effects));
            }
            (Protocol::Events, event) => window.emit(conn, event, effects),
        }
    }

    /// Sends an event of unbounded size, and returns that size.
    ///
    /// # Errors
    /// The client would not accept so large a frame; nothing is sent.
    pub fn emit_if_fits(&mut self, conn: ConnId, event: ClientEvent, message_bytes_max: u32) -> Result<u64, TooLarge> {
        let Some((wire, client)) = self.wire_protocol(conn) else {
            let bytes = event.bytes();
            self.emit(conn, event);
            return Ok(bytes);
        };
        let mut frames = Vec::new();
        wire.encode(event, client, self.wall_ms, &mut |frame| frames.push(frame));
        let bytes = frames.iter().map(|frame| frame.len() as u64).sum();
        let bytes_max = wire.frame_bytes_max(message_bytes_max);
        if bytes > u64::from(bytes_max) {
            return Err(TooLarge { bytes, bytes_max });
        }
        for frame in frames {
            self.send(conn, Outgoing::One(frame));
        }
        Ok(bytes)
    }

    /// Closes a consumer from the broker's side: its client repeats the lookup, and its session forgets it.
    pub fn close_consumer(&mut self, ConsumerKey { conn, consumer_id }: ConsumerKey) {
        self.emit(conn, ClientEvent::ConsumerClosed { consumer_id });
        self.notify(TopicEvent::ConsumerGone { conn, consumer_id });
    }

    /// Sends an error response.
    pub fn reject(&mut self, conn: ConnId, request_id: u64, (code, text): BrokerError) {
        self.emit(conn, ClientEvent::Rejected { request_id, code, text });
    }

    /// Sends an entry to a consumer.
    pub fn deliver(&mut self, conn: ConnId, delivery: Delivery<'_>) {
        self.work.add(1);
        let Self { windows, effects, frames, unsent, .. } = self;
        let Some(window) = windows.get_mut(&conn) else { return };
        match window.protocol {
            Protocol::Wire(wire, _) => window.send(conn, wire.encode_delivery(delivery, frames), effects),
            Protocol::Events => window.emit(conn, ClientEvent::Entry(Box::new(OwnedDelivery::from(delivery))), effects),
        }
        window.update_memory(unsent, self.unsent_bytes_max);
    }

    /// Sends an entry with its head to a consumer of an API client.
    pub fn deliver_stored(&mut self, conn: ConnId, delivery: StoredDelivery) {
        self.work.add(1);
        let Some(window) = self.windows.get_mut(&conn) else { return };
        window.emit(conn, ClientEvent::Stored(Box::new(delivery)), &mut self.effects);
        window.update_memory(&mut self.unsent, self.unsent_bytes_max);
    }

    /// Sends encoded bytes; dropped when the connection is gone.
    pub fn send(&mut self, conn: ConnId, bytes: Outgoing) {
        if let Some(window) = self.windows.get_mut(&conn) {
            window.send(conn, bytes, &mut self.effects);
        }
    }

    /// Whether the connection exists.
    pub fn is_open(&self, conn: ConnId) -> bool {
        self.windows.contains_key(&conn)
    }

    /// Whether dispatch to this connection may continue (I2).
    pub fn writable(&self, conn: ConnId) -> bool {
        self.windows.get(&conn).is_some_and(Window::is_writable)
    }

    pub fn outstanding(&self, conn: ConnId) -> u64 {
        self.windows.get(&conn).map_or(0, |window| window.outstanding)
    }

    /// Records written bytes; returns true if the connection became writable again.
    pub fn handle_written(&mut self, conn: ConnId, bytes: u64) -> bool {
        let Some(window) = self.windows.get_mut(&conn) else { return false };
        let blocked = !window.is_writable();
        window.outstanding = window.outstanding.saturating_sub(bytes);
        window.update_memory(&mut self.unsent, self.unsent_bytes_max);
        blocked && window.is_writable()
    }

    pub fn effect(&mut self, effect: BrokerEffect) {
        self.effects.push(effect);
    }

    pub fn alarm(&mut self, text: String) {
        self.effect(BrokerEffect::Alarm { text });
    }

    /// Sends a metadata request whose response is ignored.
    pub fn send_unawaited(&mut self, request: MetaRequest) {
        self.effect(BrokerEffect::Meta { id: RequestId::new(NO_REPLY, 0), request });
    }

    /// Sends a metadata record to another region, outside the topics' links.
    pub fn send_record(&mut self, to: RegionName, key: String, version: u64, writer: RegionId, value: Option<Bytes>) {
        self.effect(BrokerEffect::Region { to, group: 0, frame: RegionFrame::Policy { key, version, writer, value } });
    }

    /// Sends a message to another region. It stays in order with the metadata records.
    pub fn send_message(&mut self, to: RegionName, sender: RegionId, message: RegionMessage) {
        self.effect(BrokerEffect::Region { to, group: 0, frame: RegionFrame::Message { sender, message } });
    }

    pub fn notify(&mut self, event: TopicEvent) {
        self.topic_events.push(event);
    }

    pub fn take_topic_events(&mut self) -> Vec<TopicEvent> {
        std::mem::take(&mut self.topic_events)
    }

    /// All effects so far, oldest first.
    pub fn take_effects(&mut self) -> Vec<BrokerEffect> {
        self.drain_effects().collect()
    }

    pub fn drain_effects(&mut self) -> impl Iterator<Item = BrokerEffect> {
        self.effects.drain()
    }
}

/// Responses that wait for a confirmation of ownership (`unconfirmed`).
impl Outbox {
    /// Sets whether responses are held.
    pub fn set_confirming(&mut self, is_enabled: bool) {
        self.effects.set_confirming(is_enabled);
    }

    /// Holds the reply to this command when it comes, if it needs a confirmation.
    pub fn confirm_reply(&mut self, id: AdminId) {
        if self.effects.is_confirming() {
            self.effects.unconfirmed().expect_reply(id);
        }
    }

    /// Emits an effect once ownership is confirmed, and otherwise drops it.
    pub fn effect_if_confirmed(&mut self, effect: BrokerEffect) {
        if self.effects.is_confirming() { self.effects.unconfirmed().hold(effect) } else { self.effect(effect) }
    }

    /// Returns the number of a new confirmation, if responses wait and none is in progress.
    pub fn begin_confirmation(&mut self) -> Option<u64> {
        self.effects.begin_round()
    }

    pub fn current_confirmation(&mut self) -> Option<u64> {
        self.effects.unconfirmed().current_round()
    }

    /// Sends the responses of the current confirmation.
    pub fn release_confirmed(&mut self) {
        self.effects.release_round();
    }

    pub fn discard_unconfirmed(&mut self) -> Discarded {
        self.effects.unconfirmed().discard()
    }
}

impl Outbox {
    pub fn send_usage_request(&mut self, seq: u64, request: MetaRequest) {
        self.effect(BrokerEffect::Meta { id: RequestId::new(Component::Accounting.id(), seq), request });
    }

    pub fn request_mark(&mut self, slot: OwnerId, topic: &TopicName) {
        self.send_usage_request(TOPIC_REQUEST | slot.0, MetaRequest::Get { key: tenancy::keys::usage_mark_key(topic) });
    }
}
