//! The exchanges, bindings and queues of one virtual host, for both versions of AMQP (`docs/reference/amqp-queues.md`).
//!
//! A queue is a subscription of a topic, of which it keeps a window in memory. [`VirtualHost`] is the entry point. `parts` lists
//! the components that hold its state; the modules that take `Parts` are the procedures that span several of them.
//!
//! **Guarantees**, each with the module that enforces it
//! - `outbox`, `store`: a publish is confirmed only when it is durable in every queue, and a definition only when its row is.
//! - `forward`: a dead letter or delayed message is acknowledged at its source only when it is durable in every target.
//! - `barrier`: a request for a queue sees every message that was routed to the queue before it, unless storing it stalls.
//! - `cleanup`: a row names each topic and subscription from before its creation until after its deletion.
//!
//! **Out of scope**  Frames, transactions and connection state (`v091`, `v1`).

mod access;
mod admin;
mod api;
mod arguments;
mod backlog;
mod barrier;
mod cache;
mod channels;
mod cleanup;
mod cloud_events;
mod commit;
mod consistent_hash;
mod consume;
mod dead_letter;
mod declare;
mod declared;
mod definition;
mod delivery_counts;
mod dispatch;
mod due;
mod error;
mod eviction;
mod exchanges;
mod expressions;
mod filter;
mod forward;
mod groups;
mod host;
mod import_check;
mod lag;
mod lifecycle;
mod limits;
mod mapping;
mod merge;
mod message;
mod named_access;
mod names;
mod operations;
mod outbox;
mod parts;
mod pattern;
mod policies;
mod policy;
mod policy_admin;
mod publish;
mod purge;
mod purge_state;
mod queue;
mod read_ahead;
mod reason;
mod regions;
mod release;
mod released;
mod replies;
mod requests;
mod rotation;
mod routing;
mod schedule;
mod startup;
mod store;
mod stream_filter;
mod stream_readers;
mod streams;
#[cfg(test)]
mod tests;
mod traffic;
mod trie;
mod typed_text;
mod unforwarded;
mod value;
mod warnings;
mod window;

pub(crate) use api::{
    BindingSpec, ChannelId, ConsumeSpec, ConsumerHandle, Declare, Delivery, Destination, ExchangeSpec, Notice, Outcome,
    Published, QueueKind, QueueSpec, Reply, Request, SubscriptionSpec, Target,
};
pub(crate) use cloud_events::Dialect;
pub(crate) use commit::CommitCheck;
pub(crate) use error::{Error, ErrorKind};
pub(crate) use host::VirtualHost;
pub use limits::LIST_LIMITS;
pub(crate) use limits::VALUE_DEPTH_MAX;
pub(crate) use mapping::encode as encode_stored;
pub(crate) use merge::merge_definitions;
pub(crate) use message::Message;
pub(crate) use names::subscription_queue;
pub use names::topic_in;
pub(crate) use policy::Policy;
pub(crate) use stream_filter::{STREAM_FILTER_VALUE, stream_filter_value};
pub(crate) use streams::OFFSET as STREAM_OFFSET;
pub(crate) use typed_text::{json as value_json, uuid_text};
pub(crate) use value::{Table, Value, field};
