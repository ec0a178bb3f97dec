//! Whether a reader's Protobuf file can decode a writer's messages. Fields are matched by number, and messages by name.

use super::link::{is_map_entry, oneof_of};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorProto};
use std::collections::{BTreeMap, BTreeSet};

type Messages<'a> = BTreeMap<&'a str, &'a DescriptorProto>;

pub(super) fn check(reader: &FileDescriptorProto, writer: &FileDescriptorProto) -> Result<(), String> {
    if reader.package() != writer.package() {
        return Err(format!("the packages '{}' and '{}' differ", reader.package(), writer.package()));
    }
    messages(&by_name(&reader.message_type), &by_name(&writer.message_type))
}

fn by_name(messages: &[DescriptorProto]) -> Messages<'_> {
    messages.iter().map(|message| (message.name(), message)).collect()
}

fn by_number(message: &DescriptorProto) -> BTreeMap<i32, &FieldDescriptorProto> {
    message.field.iter().map(|field| (field.number(), field)).collect()
}

fn messages(reader: &Messages<'_>, writer: &Messages<'_>) -> Result<(), String> {
    writer.iter().filter(|(_, written)| !is_map_entry(written)).try_for_each(|(name, written)| {
        let read = reader.get(name).ok_or_else(|| format!("message {name} is missing"))?;
        message(read, written).map_err(|reason| format!("in message {name}, {reason}"))
    })
}

fn message(reader: &DescriptorProto, writer: &DescriptorProto) -> Result<(), String> {
    let read_fields = by_number(reader);
    let written_fields = by_number(writer);
    let read_types = by_name(&reader.nested_type);
    let written_types = by_name(&writer.nested_type);
    let read_oneofs: BTreeSet<&str> = reader.oneof_decl.iter().map(|oneof| oneof.name()).collect();
    let is_required =
        |field: Option<&&FieldDescriptorProto>| field.is_some_and(|field| field.label() == Label::Required);
    // For each oneof of the reader, the writer's oneof or single field that its members come from.
    let mut origins = BTreeMap::new();
    for number in read_fields.keys().chain(written_fields.keys()).collect::<BTreeSet<_>>() {
        let problem = match (read_fields.get(number), written_fields.get(number)) {
            (read, written) if is_required(read) && !is_required(written) || read.is_none() && is_required(written) => {
                "is required in only one of the schemas"
            }
            (None, Some(written)) if oneof_name(writer, written).is_some_and(|name| read_oneofs.contains(name)) => {
                "is missing from its oneof"
            }
            (Some(read), Some(written)) => {
                let origin = oneof_of(written).ok_or(number);
                let is_delimited = matches!(read.r#type(), Type::String | Type::Bytes | Type::Message | Type::Group);
                if encoding(read, &read_types) != encoding(written, &written_types) {
                    "has an incompatible type"
                } else if !is_delimited && (read.label() == Label::Repeated) != (written.label() == Label::Repeated) {
                    "is numeric, and repeated in only one of the schemas"
                } else if oneof_of(read).is_some_and(|oneof| *origins.entry(oneof).or_insert(origin) != origin) {
                    "shares a oneof with a field that can be written together with it"
                } else {
                    continue;
                }
            }
            _ => continue,
        };
        return Err(format!("field {number} {problem}"));
    }
    messages(&read_types, &written_types)
}

fn oneof_name<'a>(message: &'a DescriptorProto, field: &FieldDescriptorProto) -> Option<&'a str> {
    Some(message.oneof_decl.get(usize::try_from(oneof_of(field)?).ok()?)?.name())
}

/// Equal for types that can replace each other. A map has the encodings of its key and value.
fn encoding<'a>(field: &'a FieldDescriptorProto, nested: &Messages<'a>) -> Vec<(Type, &'a str)> {
    let entry =
        field.type_name().rsplit('.').next().and_then(|name| nested.get(name)).filter(|entry| is_map_entry(entry));
    let fields = entry.map_or_else(|| std::slice::from_ref(field), |entry| entry.field.as_slice());
    let of = |field: &'a FieldDescriptorProto| match field.r#type() {
        Type::Int32 | Type::Uint32 | Type::Uint64 | Type::Bool | Type::Enum => (Type::Int64, ""),
        Type::Sint32 => (Type::Sint64, ""),
        Type::Sfixed32 => (Type::Fixed32, ""),
        Type::Sfixed64 => (Type::Fixed64, ""),
        Type::String => (Type::Bytes, ""),
        other => (other, field.type_name()),
    };
    fields.iter().take(2).map(of).collect()
}
