//! Pulsar's WebSocket API: producer, consumer and reader.

mod consume;
mod dead_letter;
mod params;
mod produce;

pub(crate) use consume::ConsumeSocket;
pub(crate) use params::{SUBSCRIPTION_TYPES, SocketParams, start_of};
pub(crate) use produce::ProduceSocket;
