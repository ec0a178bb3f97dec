//! Schema type names as tools and properties spell them, which can differ from the protocol's names.

use wire::pulsar::schema::Type;

/// The type of this name, in any letter case. BYTES is another name of NONE.
pub fn type_named(text: &str) -> Option<Type> {
    // The protocol numbers its types without gaps.
    let mut types = (0..).map_while(|number: i32| Type::try_from(number).ok());
    types
        .find(|kind| name_of(*kind).eq_ignore_ascii_case(text))
        .or_else(|| text.eq_ignore_ascii_case("BYTES").then_some(Type::None))
}

pub fn name_of(kind: Type) -> &'static str {
    match kind {
        Type::None => "NONE",
        Type::String => "STRING",
        Type::Json => "JSON",
        Type::Protobuf => "PROTOBUF",
        Type::Avro => "AVRO",
        Type::Bool => "BOOLEAN",
        Type::Int8 => "INT8",
        Type::Int16 => "INT16",
        Type::Int32 => "INT32",
        Type::Int64 => "INT64",
        Type::Float => "FLOAT",
        Type::Double => "DOUBLE",
        Type::Date => "DATE",
        Type::Time => "TIME",
        Type::Timestamp => "TIMESTAMP",
        Type::KeyValue => "KEY_VALUE",
        Type::Instant => "INSTANT",
        Type::LocalDate => "LOCAL_DATE",
        Type::LocalTime => "LOCAL_TIME",
        Type::LocalDateTime => "LOCAL_DATE_TIME",
        Type::ProtobufNative => "PROTOBUF_NATIVE",
        Type::AutoConsume => "AUTO_CONSUME",
        Type::External => "EXTERNAL",
    }
}

#[cfg(test)]
mod tests {
    use super::{Type, name_of, type_named};

    #[test]
    fn a_type_is_found_by_each_of_its_names_and_shown_by_the_first() {
        assert_eq!((type_named("bytes"), type_named("None")), (Some(Type::None), Some(Type::None)));
        assert_eq!((name_of(Type::None), name_of(Type::Bool)), ("NONE", "BOOLEAN"));
        assert_eq!(type_named("BOOL"), None);
    }

    #[test]
    fn every_type_of_the_protocol_has_a_name_of_its_own() {
        for kind in (0..1_000).filter_map(|number| Type::try_from(number).ok()) {
            assert_eq!(type_named(name_of(kind)), Some(kind));
        }
        assert_eq!(name_of(Type::External), "EXTERNAL");
    }
}
