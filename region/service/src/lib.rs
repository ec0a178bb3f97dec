//! The interface between a protocol that keeps state for a namespace and the node that hosts it (ADR 0031).
//!
//! Any node accepts a connection, runs its [`Handshake`] and authenticates it. The rest of its bytes go to the namespace's
//! [`Service`], which runs on one node of the region. A service reaches its clients, topics and state through an [`Env`].
//!
//! **Out of scope**  The `Env` on a real broker (`hosting`); sockets and forwarding (`server`).

mod client;
mod env;
mod handshake;
mod inspect;
mod message;
pub mod testing;

pub use client::{ClientId, ClientInfo};
pub use env::{
    Blocker, Clients, ConsumerId, ConsumerSpec, Env, Error, ErrorKind, Event, IdleState, LATE_STATE_KEY, Mode,
    PAGE_KEY_PREFIX, ScanStart, Service, Start, State, StopReason, Ticket, Topics, page_key, page_of_key,
};
pub use handshake::{HANDSHAKE_BYTES_MAX, Handshake, Login, Refusal, Step};
pub use inspect::{AdminRequest, AdminResponse, Metric, MetricKind};
pub use message::{Message, MessageId, Received, Stamp, property};
pub use table::{Change, Table, Version};
pub use tenancy::accounts::{Account, AccountQuotas, Charge, Growth, MemoryKind};
pub use tenancy::acl;
pub use tenancy::object_limits::{LimitUsage, LimitValues, ObjectLimit};
pub use tenancy::service::{
    Access, Action, FilterRule, Kind, MQTT_PEERS_TOPIC, MQTT_TOPIC, Metadata, Permissions, Shard, queue_names,
};
