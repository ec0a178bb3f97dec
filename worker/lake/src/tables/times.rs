//! Stores times of day as strings, because Spark refuses a whole table that has Iceberg's type `time`.
//!
//! A table property lists the IDs of these fields, so that they stay times for the writer and for SQL.

use iceberg::spec::{ListType, MapType, NestedField, NestedFieldRef, PrimitiveType, Schema, StructType, Type};
use std::collections::BTreeSet;

pub(crate) const PROPERTY: &str = "meridian.time-fields";

/// The IDs of the fields of this type, with nested ones.
pub(crate) fn ids_of(schema: &Schema, kind: &PrimitiveType) -> BTreeSet<i32> {
    let fields = schema.field_id_to_fields().values();
    fields.filter(|field| field.field_type.as_primitive_type() == Some(kind)).map(|field| field.id).collect()
}

/// Gives the primitive fields with these IDs another type.
pub(crate) fn retype(fields: &[NestedFieldRef], ids: &BTreeSet<i32>, kind: &PrimitiveType) -> Vec<NestedFieldRef> {
    fields.iter().map(|field| retype_field(field, ids, kind)).collect()
}

fn retype_field(field: &NestedField, ids: &BTreeSet<i32>, kind: &PrimitiveType) -> NestedFieldRef {
    let nested = |field: &NestedField| retype_field(field, ids, kind);
    let changed = match &*field.field_type {
        Type::Struct(inner) => Type::Struct(StructType::new(retype(inner.fields(), ids, kind))),
        Type::List(list) => Type::List(ListType::new(nested(&list.element_field))),
        Type::Map(map) => Type::Map(MapType::new(nested(&map.key_field), nested(&map.value_field))),
        _ if ids.contains(&field.id) => kind.clone().into(),
        other => other.clone(),
    };
    NestedField { field_type: Box::new(changed), ..field.clone() }.into()
}
