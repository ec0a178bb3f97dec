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
mod metadata;
pub mod queue_names;
pub mod testing;

pub use client::{Access, Action, ClientId, ClientInfo, FilterRule, Permissions};
pub use env::{
    Blocker, Clients, ConsumerId, ConsumerSpec, Env, Error, ErrorKind, Event, Mode, Service, Start, State, StopReason,
    Ticket, Topics,
};
pub use handshake::{HANDSHAKE_BYTES_MAX, Handshake, Login, Refusal, Step};
pub use inspect::{AdminRequest, AdminResponse, Metric, MetricKind};
pub use message::{Message, MessageId, Received, Stamp, property};
pub use metadata::Metadata;
pub use table::{Change, Table, Version};

/// The topic with all MQTT messages of a namespace, and the service's subscription to it.
pub const MQTT_TOPIC: &str = "mqtt";

/// The services that a namespace can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    Mqtt,
    Amqp,
}

impl Kind {
    pub const ALL: [Self; 2] = [Self::Mqtt, Self::Amqp];

    pub fn name(self) -> &'static str {
        match self {
            Self::Mqtt => "mqtt",
            Self::Amqp => "amqp",
        }
    }

    /// The system topic with the service's state; its owner hosts the service. The names of the service's other system topics
    /// continue this one with an underscore.
    pub fn state_topic(self) -> &'static str {
        match self {
            Self::Mqtt => "__transaction_mqtt",
            Self::Amqp => "__transaction_amqp",
        }
    }
}
