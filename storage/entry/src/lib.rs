//! Entry formats behind one view.
//!
//! The log stores each body as its producer sent it, and the entry's head names the [`EntryFormat`]. The broker reads bodies only
//! through [`EntryView`]. [`to_pulsar`] converts a body for a Pulsar reader, [`tagged`] carries one unchanged over the Pulsar
//! protocol, [`kafka`] checks batches of Kafka producers and converts entries for Kafka readers, and [`FormatSet`] says which
//! formats a region may store. Consumers join [`chunks`] and unpack a [`batch`] to get each [`message`].
//!
//! **Adding a format**  Give it a number in [`EntryFormat`], a module like [`plain`], an arm in each `match` of `view` and
//! `convert`, and a data format version in `formats`.
//!
//! **Out of scope**  The head (`wire::stored`) and the layout of Pulsar's bodies (`wire::payload`).

pub mod batch;
pub mod chunks;
pub mod compression;
mod convert;
mod error;
mod formats;
pub mod internal;
pub mod kafka;
pub mod late;
pub mod message;
pub mod placeholder;
pub mod plain;
mod record_batch;
pub mod tagged;
#[cfg(test)]
mod tests;
mod time;
mod view;
pub mod with_head;

pub use convert::{
    MESSAGE_BYTES_MAX, UNREADABLE_FORMAT, converted_len, to_pulsar, to_pulsar_metered, try_to_pulsar, with_format,
};
pub use error::EntryError;
pub use formats::{DATA_FORMAT_DEFAULT, DATA_FORMAT_MAX, DATA_FORMAT_NEWEST, FormatSet};
pub use time::{CLOCK_SKEW_MAX_MS, decode_record_time_ms, record_time_ms, seek_time_ms};
pub use view::{EntryView, verify_checksum};
pub use wire::stored::EntryFormat;
