//! The Pulsar client of the command-line tools and the worker, in four layers.
//!
//! | Layer | Publishing | Consuming |
//! |---|---|---|
//! | connections and lookups | [`Client`], [`Connection`] | the same |
//! | the entries of one partition | [`Producer`], [`EntryWriter`] | [`EntryConsumer`] |
//! | the messages of a topic | [`Publisher`], [`Transaction`] | [`Consumer`], [`Reader`] |
//! | reconnecting, paced by a [`Reconnector`] | [`ResendingProducer`] | [`Subscriber`] |
//!
//! Only the last layer reconnects or resends. Users of the others drop what they have opened after an error, and start again from
//! what the region has stored. `settings::Mode` lists how a worker's client differs from a tool's.
//!
//! **Out of scope**  End-to-end encryption.
//!
//! **Tests**  `tests.rs`, `chaos/live/python/cli/reconnect.py`, `chaos/live/python/functions/exactly_once.py`.

mod acks;
mod batch;
mod connection;
mod consumer;
mod decode;
mod duplicates;
mod encode;
mod entry_consumer;
mod entry_writer;
mod inbox;
mod lookup;
mod pattern;
mod producer;
mod publisher;
mod reader;
mod reconnect;
mod resending;
mod routes;
mod schema;
mod settings;
mod socket;
mod start;
mod subscriber;
#[cfg(test)]
mod tests;
mod transaction;
mod upgrade;

pub use batch::{Batch, Batcher};
pub use connection::Connection;
pub use consumer::{Backlog, Consumer, ConsumerOptions};
pub use decode::{Received, Stored, Ticket};
pub use encode::{in_log, input_position};
pub use entry::message::{Message, MessageId, Outgoing};
pub use entry_consumer::EntryConsumer;
pub use entry_writer::EntryWriter;
pub use inbox::Delivery;
pub use lookup::{Client, LatestSchema};
pub use pattern::TopicPattern;
pub use producer::{Producer, Receipt};
pub use publisher::Publisher;
pub use reader::Reader;
pub use reconnect::Reconnector;
pub use resending::{BatchReceipt, ResendingProducer};
pub use settings::Dialer;
pub use start::Start;
pub use subscriber::{Selection, Subscribed, Subscriber};
pub use transaction::{Coordinator, Transaction};
pub use wire::payload::java_string_hash;

/// A ledger and an entry.
pub type Position = (u64, u64);

/// The metadata of a producer or consumer that sets these flags.
pub fn flags<'a>(keys: impl IntoIterator<Item = &'a str>) -> Vec<wire::pulsar::KeyValue> {
    keys.into_iter().map(|key| wire::pulsar::KeyValue { key: key.to_owned(), value: "true".to_owned() }).collect()
}

/// Expands a short topic name: `orders` is `persistent://public/default/orders`.
pub fn full_topic(text: &str) -> String {
    if text.contains("://") {
        text.to_owned()
    } else if text.matches('/').count() == 2 {
        format!("persistent://{text}")
    } else {
        format!("persistent://public/default/{text}")
    }
}
