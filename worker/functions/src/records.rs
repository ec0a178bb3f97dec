//! Decodes Avro, JSON and Protobuf payloads into Arrow columns or JSON.
//!
//! A schema becomes a `Type`, and a payload a `Datum` of that type. Only a complete datum reaches the columns, so a corrupt record
//! leaves nothing behind. docs/reference/column-types.md has the mapping and the limits.
//!
//! **Tests**  `tests.rs`.

mod avro;
mod avro_schema;
mod change;
mod column;
mod conform;
mod datum;
mod decoder;
mod framing;
mod input;
mod json;
mod json_schema;
mod protobuf;
mod protobuf_schema;
#[cfg(test)]
mod tests;
mod types;

pub use change::ChangeEvent;
pub use conform::conform;
pub use decoder::Decoder;
pub use framing::{message_path, registry_id, registry_schema};
