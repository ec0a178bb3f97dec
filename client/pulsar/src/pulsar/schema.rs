//! Converts schemas between the protocol's form and the one that functions see.

use functions::message::Schema;
use wire::pulsar;

/// The admin API's names of the types, by their numbers in the protocol.
const TYPES: [&str; 23] = [
    "NONE",
    "STRING",
    "JSON",
    "PROTOBUF",
    "AVRO",
    "BOOLEAN",
    "INT8",
    "INT16",
    "INT32",
    "INT64",
    "FLOAT",
    "DOUBLE",
    "DATE",
    "TIME",
    "TIMESTAMP",
    "KEY_VALUE",
    "INSTANT",
    "LOCAL_DATE",
    "LOCAL_TIME",
    "LOCAL_DATE_TIME",
    "PROTOBUF_NATIVE",
    "AUTO_CONSUME",
    "EXTERNAL",
];

pub(crate) fn from_wire(schema: &pulsar::Schema) -> Schema {
    let kind = TYPES.get(schema.r#type as usize).copied().unwrap_or(TYPES[0]).to_owned();
    Schema { kind, definition: String::from_utf8_lossy(&schema.schema_data).into_owned() }
}

/// `None` for raw bytes.
pub(crate) fn to_wire(schema: &Schema) -> Option<pulsar::Schema> {
    let number = TYPES.iter().position(|kind| kind.eq_ignore_ascii_case(&schema.kind)).filter(|number| *number > 0)?;
    Some(pulsar::Schema { r#type: number as i32, schema_data: schema.definition.clone().into(), ..Default::default() })
}
