//! A service, its events, and what it can ask of its host.
//!
//! No method of an [`Env`] waits or calls the service. A service can stop between any two events, and its next run then has only
//! the durable state and the unacknowledged messages.

use crate::client::{ClientId, ClientInfo};
use crate::inspect::{AdminRequest, AdminResponse, Metric};
use crate::message::{Message, MessageId, Received};
use base::{Mono, NamespaceName, Now, Position};
use bytes::Bytes;
use std::sync::Arc;
use table::{Change, Table, Version};
use tenancy::accounts::{Account, Growth};
use tenancy::service::{Action, Metadata, Permissions};

/// One protocol's state for one namespace. It shares a thread with other tenants, so no call may take more than milliseconds:
/// longer work continues in `advance`, with a deadline that has passed.
pub trait Service: Send {
    fn handle(&mut self, event: Event, env: &mut dyn Env);

    /// Follows each group of events, and each deadline.
    fn advance(&mut self, env: &mut dyn Env);

    fn next_deadline(&self) -> Option<Mono>;

    /// The response is sent once all changes of the state are durable.
    fn handle_admin(&mut self, request: &AdminRequest, env: &mut dyn Env) -> AdminResponse;

    /// Called every second.
    fn metrics(&self) -> Vec<Metric>;

    /// Its estimated memory without the rows of its [`State`]. The host charges both to the tenant after each `advance`.
    fn memory_bytes(&self) -> usize;

    /// `None` unless it has no client and no work, and a later run could continue without a client noticing (ADR 0075).
    fn idle_state(&self, _env: &dyn Env) -> Option<IdleState> {
        None
    }

    /// Adds to the `current` state what it lacks of a `lost` primary's, before `Started`. The two have no common history: the
    /// lost one arrived only after a failover. This call may take long.
    fn merge_state(&self, _lost: &Table, _current: &mut Table) {}
}

/// What remains in memory of a service that is evicted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdleState {
    /// When it has work again, if it gets no input.
    pub until: Option<Mono>,
    /// All items of its route `lag`, each with its lag, the longest first.
    pub groups: Vec<(u64, String)>,
    /// Whether that route leaves out the items without a lag, unless it has the parameter `idle`.
    pub hides_idle_groups: bool,
    /// The next run gets it as `Metadata::memo`, unless another node or region may have run the service meanwhile.
    pub memo: Option<Arc<[u8]>>,
}

impl IdleState {
    /// A service with more queues or sessions keeps running.
    pub const GROUPS_MAX: usize = 1_000;
}

/// The host adds this row if the whole state of a shard other than 0 has arrived after a failover. The service removes it.
pub const LATE_STATE_KEY: &[u8] = b"\0late";

/// The first byte of a [`page_key`].
pub const PAGE_KEY_PREFIX: u8 = b'g';

/// The row that keeps a page: see [`State::write_page`].
pub fn page_key(page: u64) -> [u8; 9] {
    let mut key = [PAGE_KEY_PREFIX; 9];
    key[1..].copy_from_slice(&page.to_be_bytes());
    key
}

/// The inverse of [`page_key`].
pub fn page_of_key(key: &[u8]) -> Option<u64> {
    key.strip_prefix(&[PAGE_KEY_PREFIX])?.try_into().ok().map(u64::from_be_bytes)
}

/// Identifies an operation that completes later. Tickets grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(pub u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConsumerId(pub u64);

#[derive(Debug)]
pub enum Event {
    /// The first event. The state can be read.
    Started,
    Attached(ClientId, ClientInfo),
    /// The next bytes of a connection, at most 64 KiB.
    Data(ClientId, Bytes),
    /// [`Clients::is_writable`] has become true.
    Writable(ClientId),
    PermissionsChanged(ClientId, Arc<Permissions>),
    /// See [`Clients::renew_credentials`].
    CredentialsRenewed(ClientId),
    /// With the error for the client. Unless the service closes it now, the host does, and `Detached` follows.
    CredentialsExpired(ClientId, String),
    /// The node that forwards the client stops or is lost, which must cost the client no more than a restart of the service.
    /// Otherwise like `CredentialsExpired`.
    Interrupted(ClientId, String),
    /// The connection is gone, after all its data. Not sent after [`Clients::close`].
    Detached(ClientId),
    /// The state is durable up to this version.
    Durable(Version),
    /// See [`State::read_page`]. `None` if the page has been removed, or an operator has given up its data as lost.
    Page(u64, Option<Bytes>),
    /// An operation of [`Topics`] has completed. Publishes with the same topic and key succeed in order.
    Done(Ticket, Result<(), Error>),
    /// The subscription exists, so it gets every message that is published from now on.
    Subscribed(ConsumerId),
    /// Each message comes once unless it is released, even if the topic moves. It may precede the `Done` of its publish.
    Message(ConsumerId, Received),
    /// See [`Topics::reload`]. `None` if the message has been removed meanwhile, which a sync reports too.
    Reloaded(ConsumerId, MessageId, Option<Received>),
    /// See [`Topics::sync`].
    Synced {
        ticket: Ticket,
        unread: u64,
    },
    /// The consumer was refused, or an operator has deleted its topic or subscription. It is closed.
    ConsumerFailed(ConsumerId, Error),
    /// The last event. Writes to clients are still sent; other calls may have no effect.
    Stopping(StopReason),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StopReason {
    pub text: String,
    /// The primary region changes as planned. Only then is the next primary sure to get the durable state.
    pub is_switchover: bool,
}

impl<T: Into<String>> From<T> for StopReason {
    fn from(text: T) -> Self {
        Self { text: text.into(), is_switchover: false }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    pub kind: ErrorKind,
    /// Names the object, the rule and the remedy.
    pub text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    NotFound,
    TooLarge,
    QuotaExceeded,
    NotAllowed,
    /// Retries have not helped. The operation may have taken effect.
    Unavailable,
}

pub trait Env: Clients + Topics + State {
    fn now(&self) -> Now;
    fn namespace(&self) -> &NamespaceName;
    fn region(&self) -> &str;
    fn account(&self) -> &Account;
    /// Asks the tenant's account.
    fn check_growth(&self, growth: Growth) -> Result<(), Error> {
        self.account().check(growth, self.now().mono).map_err(|text| Error { kind: ErrorKind::QuotaExceeded, text })
    }
    /// Whether the namespace has several regions.
    fn is_replicated(&self) -> bool;
    /// Without a primary region, each region of the namespace runs its own service.
    fn has_primary(&self) -> bool;
    /// Grows with each failover of the namespace. It is 0 without a primary region.
    fn primary_term(&self) -> u64;
    /// The node's limit for a payload.
    fn message_bytes_max(&self) -> usize;
    /// MQTT has only its shard.
    fn metadata(&self) -> &Metadata;
    /// Differs between runs, but is no secret.
    fn random(&mut self) -> u64;
    /// Writes to the server's log. The service limits the rate.
    fn warn(&mut self, text: String);
    /// In [`Service::handle_admin`]: a successful result of that call is replaced by a later [`Self::respond_admin`].
    fn defer_admin(&mut self) -> Ticket;
    fn respond_admin(&mut self, ticket: Ticket, response: AdminResponse);
}

/// Calls for a client that is gone have no effect.
pub trait Clients {
    /// Copies the bytes. All writes up to the end of `advance` leave together.
    fn write(&mut self, client: ClientId, bytes: &[u8]);

    /// False while much is unwritten, or a dispatch rate throttles the client: send it no messages then. [`Event::Writable`]
    /// follows. The host closes a client that lets responses pile up.
    fn is_writable(&self, client: ClientId) -> bool;

    /// Stops or resumes `Data`. The host also stops it by itself, while many of the client's publishes are pending or the
    /// state cannot be written.
    fn set_paused(&mut self, client: ClientId, is_paused: bool);

    /// Whether input is held back, so that the client must not be timed out for silence.
    fn has_unread_input(&self, client: ClientId) -> bool;

    /// Closes the connection after the earlier writes. An `error` is logged.
    fn close(&mut self, client: ClientId, error: Option<&str>);

    /// Replaces the client's token with another of the same role. `CredentialsRenewed` follows, or else the connection closes.
    /// Call it again only after that. Other credentials do not expire, so their renewal is confirmed without a check.
    fn renew_credentials(&mut self, client: ClientId, secret: &[u8]);

    /// Writes a denial to the audit log.
    fn audit_denied(&mut self, client: ClientId, action: Action, object: &str, reason: &str);

    /// Bills a message that bypasses the log as published. While a publish rate is used up, the sender's input waits.
    fn charge_unlogged(&mut self, sender: ClientId, bytes: u64);

    /// Writes a client's destructive request to the audit log, under its role.
    fn audit_change(&mut self, client: ClientId, operation: &'static str, object: &str);

    /// Charges the messages of an admin request's client to a role, until it is called with `None`.
    fn set_admin_role(&mut self, _client: ClientId, _role: Option<&str>) {}

    /// When the rates that the host enforces allow the client's next message, if it has to wait for that.
    fn throttled_until(&self, _client: ClientId, _action: Action) -> Option<Mono> {
        None
    }

    /// Whether the client is not writable because of a dispatch rate.
    fn is_throttled(&self, client: ClientId) -> bool;

    /// Whether clients wait for a dispatch rate that all of them share. Reads do not wait for it, so the service must bound them.
    fn is_dispatch_throttled(&self) -> bool;

    /// Bills a message that is sent to a client, and charges it to the dispatch rates. Call it for every transmission, whatever
    /// the message's source: reading a topic costs nothing.
    fn charge_delivery(&mut self, client: ClientId, bytes: u64);
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// An Exclusive subscription: strictly in order, without delays, and with any number of unacknowledged messages.
    Log,
    /// A Shared subscription: in order, except that delayed messages come when they are due. Only the tenant's quota limits
    /// the unacknowledged messages.
    Queue,
}

/// Where a new subscription starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    Earliest,
    Latest,
    /// `Latest` if the topic has this [`Topics::topic_id`], and `Earliest` if it has been recreated.
    LatestOf(u128),
}

impl Start {
    pub fn is_latest(self, topic_id: Option<u128>) -> bool {
        self == Self::Latest || Some(self) == topic_id.map(Self::LatestOf)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerSpec {
    pub topic: String,
    /// Durable, and replicated with the namespace unless its name is temporary ([`crate::queue_names`]). In [`Mode::Log`], that
    /// also needs a primary region.
    pub subscription: String,
    pub mode: Mode,
    pub start: Start,
    /// Creates the topic if it is missing.
    pub create_topic: bool,
}

/// Where [`Topics::scan`] starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScanStart {
    First,
    /// The last entry, which may be a batch.
    Last,
    Next,
    /// The scan waits for an offset that is beyond the end.
    Offset(u64),
    /// Unix milliseconds of storage.
    Time(u64),
}

/// Why the broker withholds a consumer's unread entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Blocker {
    DispatchRate,
    UnackedQuota,
    /// They belong to it, or follow it.
    OpenTransaction,
}

/// The topics of the namespace, by local name, on any node and with or without partitions. The service checks permissions.
pub trait Topics {
    /// `Done` follows when the message is durable, or with `NotFound` for a missing topic. If the topic's owner fails meanwhile,
    /// the message may be stored twice. It counts as a pending publish of `sender`.
    fn publish(&mut self, topic: &str, message: Message, sender: Option<ClientId>) -> Ticket;

    /// Like [`Self::publish`], but exempt from write caching: for a message whose `Done` leads to another durable change.
    fn publish_with_fsync(&mut self, topic: &str, message: Message, sender: Option<ClientId>) -> Ticket {
        self.publish(topic, message, sender)
    }

    /// Like [`Self::publish_with_fsync`], but exempt from the storage quota: for an MQTT message that deletes a retained one.
    fn publish_deletion(&mut self, topic: &str, message: Message, sender: Option<ClientId>) -> Ticket {
        self.publish_with_fsync(topic, message, sender)
    }

    /// Succeeds if the topic exists already.
    fn create_topic(&mut self, topic: &str) -> Ticket;

    /// The consumer starts paused. It waits for an earlier `unsubscribe` on the topic.
    fn subscribe(&mut self, spec: ConsumerSpec) -> ConsumerId;

    /// Distinguishes the topic of a subscribed consumer from others of that name. It is valid in one region. In [`Mode::Log`],
    /// only [`crate::MQTT_TOPIC`] has one.
    fn topic_id(&mut self, consumer: ConsumerId) -> Option<u128>;

    /// After a pause, up to 1,000 entries of each partition still arrive: about 1 MiB, unless their size jumps.
    fn set_reading(&mut self, consumer: ConsumerId, is_reading: bool);

    /// Lowers that number of entries, which is also how many are requested at a time. It does not withdraw earlier requests.
    fn set_read_limit(&mut self, consumer: ConsumerId, entries: u64);

    /// Withdraws those requests, in [`Mode::Queue`]. The broker reads the unacknowledged entries again before the next new one.
    fn cancel_reads(&mut self, consumer: ConsumerId);

    /// Returns the entry of this message to the backlog of a paused consumer in [`Mode::Queue`], and cancels its reads. The entry then
    /// costs no memory, and arrives again like a new one. False if it has to stay for now, or has other unacknowledged messages
    /// than the given number.
    fn release(&mut self, consumer: ConsumerId, id: MessageId, messages: u32) -> bool;

    /// Is retried until it is durable.
    fn ack(&mut self, consumer: ConsumerId, id: MessageId);

    /// Acknowledges a partition up to and including this message, in [`Mode::Log`].
    fn ack_through(&mut self, consumer: ConsumerId, id: MessageId);

    /// `Done` follows when the consumer's earlier acknowledgements are durable.
    fn flush_acks(&mut self, consumer: ConsumerId) -> Ticket;

    /// Reads an unacknowledged message again, in [`Mode::Queue`], also while paused.
    fn reload(&mut self, consumer: ConsumerId, id: MessageId);

    /// `Synced` follows when the consumer has received every message that was durable and due at this call, or is paused or
    /// closed. It has the number of entries that are left: one for each message of a service, or for a batch of another producer.
    fn sync(&mut self, consumer: ConsumerId) -> Ticket;

    /// Explains the entries that the last sync has left, in [`Mode::Queue`]. `None` if a read may be slow or failing.
    fn blocker(&mut self, consumer: ConsumerId) -> Option<Blocker>;

    /// `Done` follows when [`Self::ends`] covers every message that was durable at this call, up to the first open transaction.
    fn find_ends(&mut self, consumer: ConsumerId) -> Ticket;

    /// The position of each partition's last message; empty for a closed consumer.
    fn ends(&mut self, consumer: ConsumerId) -> Vec<Position>;

    /// Opens a paused consumer without a subscription, which reads the backlog of `of` and all later messages in order. The backlog
    /// is that of the last [`Self::find_ends`]. `None` if `of` is closed or has several partitions. Only [`Self::set_reading`] and
    /// [`Self::end_scan`] apply to the result.
    fn scan(&mut self, of: ConsumerId, start: ScanStart) -> Option<ConsumerId>;

    fn end_scan(&mut self, scan: ConsumerId);

    /// Closes the consumer and deletes its subscription. With `delete_topic`, also deletes the topic if it has no other
    /// subscription or producer. A replicated topic goes later, once no region uses it.
    fn unsubscribe(&mut self, consumer: ConsumerId, delete_topic: bool) -> Ticket;
}

/// An ordered map that is kept in memory, and follows the namespace's primary region. The service bounds its size.
/// Keys that start with a zero byte belong to the host.
pub trait State {
    /// Includes changes that are not durable yet, like `rows`.
    fn get(&self, key: &[u8]) -> Option<&[u8]>;

    /// The rows with this prefix, in order, starting at the key `from`.
    fn rows<'a>(&'a self, prefix: &'a [u8], from: &[u8]) -> Box<dyn Iterator<Item = (&'a [u8], &'a [u8])> + 'a>;

    /// Applies changes of up to 32 MiB atomically. Updates become durable in order.
    fn update(&mut self, changes: &[Change<'_>]) -> Version;

    /// Stores an immutable value that takes no memory, under a random id. It is durable before any later update. The service
    /// puts the row [`page_key`] next, and removes the page with a [`Change::Remove`] of that row.
    ///
    /// Requires [`Metadata::supports_pages`], unless the state has pages already.
    fn write_page(&mut self, page: u64, bytes: &[u8]);

    /// [`Event::Page`] follows. Calls for a page that is being read share one event.
    fn read_page(&mut self, page: u64);

    /// `Done` follows, with an error if a standby region lacks some of the durable state.
    fn check_replication(&mut self) -> Ticket;
}
