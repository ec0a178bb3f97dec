//! A client of another Kafka cluster (2.5 or later), for `meridian migrate` and the Kafka connectors.
//!
//! A [`Cluster`] routes requests over pooled connections, which its [`Dialer`] opens. [`admin`] reads topics, offsets and groups,
//! a [`Fetcher`] reads committed batches without decoding them, and a [`Producer`] writes transactions. There is no background
//! task, and no response can cause a panic or an allocation out of proportion to its size.
//!
//! **Out of scope**  Group membership, Kerberos, OAUTHBEARER, and the message formats before Kafka 0.11.
//!
//! **Tests**  unit tests beside the pure parts; `chaos/live/python/kafka/migration.py`.

pub mod admin;
mod apis;
mod batch;
mod cluster;
mod connection;
mod error;
mod fetch;
mod layout;
mod producer;
mod sasl;

pub use batch::RecordBatch;
pub use cluster::Cluster;
pub use connection::{Address, Config, Dialer, Dialing};
pub use error::Error;
pub use fetch::{Fetched, Fetcher};
pub use producer::{Producer, partition_of};
pub use sasl::{Login, Mechanism};
