//! The prefix that Confluent's serializers put before a payload.

use crate::message::Schema;
use crate::records::input::Input;
use serde_json::json;

pub(crate) const PREFIX_BYTES: usize = 5;
const PATH_MAX: usize = 32;

/// The ID of the schema in the registry.
pub fn registry_id(payload: &[u8]) -> Option<u32> {
    payload.strip_prefix(&[0])?.first_chunk().copied().map(u32::from_be_bytes)
}

/// For Protobuf: the indexes of the message type within its file.
pub fn message_path(payload: &[u8]) -> Option<Vec<usize>> {
    read_path(&mut Input(payload.get(PREFIX_BYTES..)?)).ok()
}

pub(crate) fn read_path(input: &mut Input) -> Result<Vec<usize>, String> {
    match input.size()? {
        0 => Ok(vec![0]),
        length @ ..=PATH_MAX => (0..length).map(|_| input.size()).collect(),
        _ => Err("the prefix names no message type".to_owned()),
    }
}

/// The schema of payloads with the same prefix as this one. `text` is resolved Avro, a JSON Schema, or serialized Protobuf files:
/// the schema's and then those of its references, one per line.
pub fn registry_schema(schema_type: &str, text: &str, payload: &[u8]) -> Schema {
    let definition = match schema_type {
        "PROTOBUF" => json!({"files": text, "path": message_path(payload)}).to_string(),
        _ => text.to_owned(),
    };
    Schema { kind: format!("REGISTRY_{schema_type}"), definition }
}
