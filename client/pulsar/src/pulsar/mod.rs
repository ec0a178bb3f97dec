//! A small Pulsar client for the playground's load, `produce`, `consume` and `bench`.
//!
//! [`Connection`] is one socket after the handshake. A [`Producer`] or [`Consumer`] has a `pool` of them, one per node. [`Batcher`]
//! routes messages to partitions, and [`Subscriber`] resolves topic names and patterns for a consumer. A single task drives
//! each: there is no background work, no shared state and no automatic resend; the caller reconnects, with a [`Reconnector`].
//!
//! **Out of scope**  Encryption, schemas, publishing with compression or chunking: this is not a client library.
//!
//! **Tests**  `chaos/live/python/cli/produce_consume.py`, `chaos/live/python/cli/reconnect.py`.

mod batch;
mod chunks;
mod connection;
mod consumer;
mod message;
mod pool;
mod producer;
mod reconnect;
mod subscriber;

pub use batch::{Batch, Batcher, Outgoing};
pub use connection::{Connection, Incoming, producer_command, server_error};
pub use consumer::{Consumer, ConsumerOptions};
pub use message::{MessageId, Received};
pub use producer::{Producer, Receipt};
pub use reconnect::Reconnector;
pub use subscriber::{Selection, Subscribed, Subscriber, TopicPattern};
pub use wire::payload::java_string_hash;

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

#[cfg(test)]
mod tests {
    use super::full_topic;

    #[test]
    fn short_topic_names_are_completed() {
        assert_eq!(full_topic("orders"), "persistent://public/default/orders");
        assert_eq!(full_topic("a/b/c"), "persistent://a/b/c");
        assert_eq!(full_topic("non-persistent://a/b/c"), "non-persistent://a/b/c");
    }
}
