//! The worker's client of the Pulsar protocol.
//!
//! Nothing here reconnects or resends. After an error, the owner drops its [`Client`] with everything that it opened, and starts
//! again from what the region has stored. Unlike the command-line tools' client, producers, consumers and transactions share
//! connections and work concurrently, and an idle client takes a few kilobytes.
//!
//! **Tests**  `chaos/live/python/functions/exactly_once.py`, `chaos/live/python/functions/model.py`.

mod acks;
mod connection;
mod consumer;
mod decode;
mod encode;
mod error;
mod follower;
mod inbox;
mod lookup;
mod producer;
mod reader;
mod resolver;
mod schema;
mod start;
mod task;
mod transaction;

pub use connection::Dialer;
pub use consumer::{Backlog, Consumer, ConsumerOptions};
pub use decode::{Received, Stored, Ticket};
pub use encode::{in_log, input_position};
pub use error::Error;
pub use follower::{Follower, RowWriter};
pub use lookup::Client;
pub use producer::{Publisher, Receipt, SequencedProducer};
pub use reader::Reader;
pub use resolver::Schemas;
pub use start::Start;
pub use task::{Task, lock};
pub use transaction::{Coordinator, Transaction};

/// A ledger and an entry.
pub type Position = (u64, u64);
