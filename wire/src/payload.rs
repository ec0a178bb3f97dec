//! The body of a SEND or MESSAGE command: checksum, metadata, payload.
//!
//! [`PayloadHints`] scans the metadata fields that a broker needs, [`PayloadView`] decodes all of them, [`BatchView`] iterates
//! over the messages of a batch, [`Labels`] are their properties and keys, [`ReplicatedBody`] adds the origin region. None of
//! them copies the payload.
//!
//! **Out of scope**  Compression and encryption, which belong to clients.

#[cfg(test)]
mod tests;
#[cfg(test)]
mod tests_replicated;

mod batch;
mod hints;
mod key;
mod labels;
mod partitioner;
mod replicated;
mod view;

// How large a body may be follows from the frames that carry it.
pub use crate::frame::{RUN_BYTES_MAX, RUN_FRAME_BYTES_MAX, body_bytes_max};
pub use batch::{
    BATCH_MESSAGES_MAX, BatchBuilder, BatchMessage, BatchView, PULSAR_BATCH_MESSAGES_MAX, last_sequence_id,
    latest_event_time,
};
pub use hints::{Chunk, PayloadHints};
pub use key::{KeyFields, decode_key, key_hash, murmur3_32, sticky_key_slot};
pub use labels::{BatchLabels, Labels};
pub use partitioner::{Partitioner, java_string_hash, murmur2};
pub use replicated::ReplicatedBody;
pub use view::{
    Checksum, PayloadError, PayloadView, build_body, ensure_checksum, split_body, verified_entry, verify_checksum,
};
