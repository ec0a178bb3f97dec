//! Converts schemas between the protocol's form and the one that functions see.

use entry::message::Schema;
use wire::pulsar;

pub(super) fn from_wire(schema: &pulsar::Schema) -> Schema {
    let kind = schemas::name_of(schema.r#type()).to_owned();
    Schema { kind, definition: String::from_utf8_lossy(&schema.schema_data).into_owned() }
}

/// `None` for raw bytes.
pub(super) fn to_wire(schema: &Schema) -> Option<pulsar::Schema> {
    let kind = schemas::type_named(&schema.kind).filter(|kind| *kind != pulsar::schema::Type::None)?;
    Some(pulsar::Schema { r#type: kind as i32, schema_data: schema.definition.clone().into(), ..Default::default() })
}
