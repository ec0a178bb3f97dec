//! A client of another Kafka cluster (2.5 or later), for `meridian migrate` and the Kafka connectors.
//!
//! A [`Cluster`] routes requests over pooled connections, which its [`Dialer`] opens. [`admin`] reads topics, offsets and groups,
//! a [`Fetcher`] reads committed batches without decoding them, and a [`Producer`] writes transactions. There is no background
//! task, and no response can cause a panic or an allocation out of proportion to its size.
//!
//! **Out of scope**  Group membership and Kerberos.
//!
//! **Tests**  unit tests beside the pure parts; `chaos/live/python/kafka/migration.py` and `chaos/live/python/kafka/token_logins.py`.

mod address;
pub mod admin;
mod apis;
mod batch;
mod bearer;
mod cluster;
mod connection;
mod error;
mod fetch;
mod layout;
mod msk;
mod oauth;
mod producer;
mod sasl;

pub use address::Address;
pub use batch::RecordBatch;
pub use bearer::{Bearer, TokenSource};
pub use cluster::Cluster;
pub use connection::{Config, Dialer, Dialing};
pub use error::Error;
pub use fetch::{Fetched, Fetcher};
pub use msk::{AwsKeys, KeySource, MskSigner};
pub use oauth::{ClientCredentials, TokenEndpoint};
pub use producer::{Producer, partition_of};
pub use sasl::{Login, Mechanism, Password};
