//! Reads Protobuf descriptors. Their type names may be unresolved, and the well-known imports may be missing.

use crate::records::types::{Expansion, Type, Unit, checked_name, in_field};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost_types::field_descriptor_proto::{Label, Type as Scalar};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, FileDescriptorSet};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

const DESCRIPTOR_BYTES_MAX: usize = 1 << 20;

/// How a `Type` is encoded.
pub(crate) enum Encoding {
    Scalar(Scalar),
    Enum(BTreeMap<i32, String>),
    /// In the order of the record's fields. A map's entry has the key and the value.
    Message(Vec<Member>),
    Timestamp,
    Wrapper(Scalar),
}

pub(crate) struct Member {
    pub number: u64,
    pub encoding: Encoding,
    /// It is null when absent. Other fields are zero or empty.
    pub is_optional: bool,
}

/// The definition of a PROTOBUF_NATIVE schema.
pub(crate) fn parse_native(schema: &Value) -> Result<(Type, Encoding), String> {
    let set: FileDescriptorSet = decode(schema["fileDescriptorSet"].as_str().unwrap_or_default())?;
    let root = schema["rootMessageTypeName"].as_str().unwrap_or_default();
    Parser::new(&set.file)?.named(root, "", 0)
}

/// The definition that `registry_schema` writes.
pub(crate) fn parse_registered(schema: &Value) -> Result<(Type, Encoding), String> {
    let files = schema["files"].as_str().unwrap_or_default().lines().map(decode);
    let files: Vec<FileDescriptorProto> = files.collect::<Result<_, _>>()?;
    let file = files.first().ok_or("it has no descriptor")?;
    let mut root = package(file);
    let mut messages = &file.message_type;
    for index in schema["path"].as_array().ok_or("the payload's prefix names no message type")? {
        let message = index.as_u64().and_then(|index| messages.get(index as usize));
        let message = message.ok_or("it lacks the message type that the payload's prefix names")?;
        root = format!("{root}.{}", message.name());
        messages = &message.nested_type;
    }
    Parser::new(&files)?.named(&root, "", 0)
}

fn decode<T: prost::Message + Default>(base64: &str) -> Result<T, String> {
    let bytes = STANDARD.decode(base64).map_err(|_| "its descriptor is not Base64")?;
    if bytes.len() > DESCRIPTOR_BYTES_MAX {
        return Err("its descriptor has more than 1 MiB".to_owned());
    }
    T::decode(&bytes[..]).map_err(|error| format!("its descriptor is invalid: {error}"))
}

fn package(file: &FileDescriptorProto) -> String {
    if file.package().is_empty() { String::new() } else { format!(".{}", file.package()) }
}

#[derive(Clone, Copy)]
enum Definition<'a> {
    Message { message: &'a DescriptorProto, is_proto3: bool },
    Enum(&'a EnumDescriptorProto),
}

#[derive(Default)]
struct Parser<'a> {
    /// By full name, with a leading dot.
    definitions: BTreeMap<String, Definition<'a>>,
    expansion: Expansion,
}

impl<'a> Parser<'a> {
    fn new(files: &'a [FileDescriptorProto]) -> Result<Self, String> {
        let mut parser = Self::default();
        for file in files {
            parser.index(&package(file), &file.message_type, &file.enum_type, file.syntax() == "proto3")?;
        }
        Ok(parser)
    }

    fn index(
        &mut self,
        scope: &str,
        messages: &'a [DescriptorProto],
        enums: &'a [EnumDescriptorProto],
        is_proto3: bool,
    ) -> Result<(), String> {
        checked_name(scope)?;
        self.expansion.count(messages.len() + enums.len(), 0)?;
        self.definitions.extend(enums.iter().map(|each| (format!("{scope}.{}", each.name()), Definition::Enum(each))));
        for message in messages {
            let name = format!("{scope}.{}", message.name());
            self.index(&name, &message.nested_type, &message.enum_type, is_proto3)?;
            self.definitions.insert(name, Definition::Message { message, is_proto3 });
        }
        Ok(())
    }

    /// Searches the innermost scope first.
    fn resolve(&self, name: &str, scope: &str) -> Option<(String, Definition<'a>)> {
        let find = |full: String| self.definitions.get(&full).map(|definition| (full, *definition));
        let mut scopes = std::iter::successors(Some(scope), |scope| Some(scope.rsplit_once('.')?.0));
        find(name.to_owned()).or_else(|| scopes.find_map(|scope| find(format!("{scope}.{name}"))))
    }

    fn named(&mut self, name: &str, scope: &str, depth: usize) -> Result<(Type, Encoding), String> {
        if let Some(known) =
            checked_name(name)?.trim_start_matches('.').strip_prefix("google.protobuf.").and_then(well_known)
        {
            return Ok(known);
        }
        match self.resolve(name, scope) {
            None if depth == 0 => Err(format!("it does not define the message type {name}")),
            None => Ok(scalar(Scalar::Message)),
            Some((_, Definition::Enum(symbols))) => {
                self.expansion.count(symbols.value.len(), depth)?;
                let symbols = symbols
                    .value
                    .iter()
                    .rev()
                    .map(|symbol| Ok((symbol.number(), checked_name(symbol.name())?.to_owned())));
                Ok((Type::Text, Encoding::Enum(symbols.collect::<Result<_, String>>()?)))
            }
            Some((name, Definition::Message { message, is_proto3 })) => {
                self.expansion.enter(name.trim_start_matches('.'))?;
                let is_entry = depth > 0
                    && message.field.len() == 2
                    && message.options.as_ref().is_some_and(|options| options.map_entry());
                let fields = message.field.iter().map(|field| {
                    let (kind, member) =
                        self.member(field, &name, is_proto3 || is_entry, depth + 1).map_err(in_field(field.name()))?;
                    Ok(((checked_name(field.name())?.to_owned(), kind), member))
                });
                let (mut fields, members): (Vec<_>, Vec<Member>) = fields.collect::<Result<_, String>>()?;
                self.expansion.leave();
                if members.iter().map(|member| member.number).collect::<BTreeSet<_>>().len() < members.len() {
                    return Err(format!("two fields of {} have the same number", message.name()));
                }
                let kind = match fields.pop_if(|_| is_entry) {
                    Some((_, value)) => Type::Map(value.into()),
                    None => Type::record(fields)?,
                };
                Ok((kind, Encoding::Message(members)))
            }
        }
    }

    fn member(
        &mut self,
        field: &FieldDescriptorProto,
        scope: &str,
        has_zeros: bool,
        depth: usize,
    ) -> Result<(Type, Member), String> {
        self.expansion.count(1, depth)?;
        let (kind, encoding) = match field.type_name() {
            _ if field.r#type() == Scalar::Group => return Err("groups are not supported; use a message".to_owned()),
            "" => scalar(field.r#type()),
            name => self.named(name, scope, depth)?,
        };
        let is_message = matches!(encoding, Encoding::Scalar(Scalar::Message))
            || !matches!(encoding, Encoding::Scalar(_) | Encoding::Enum(_));
        let is_optional = !has_zeros || is_message || field.oneof_index.is_some() || field.proto3_optional();
        let is_list = field.label() == Label::Repeated && !matches!(kind, Type::Map(_));
        let member = Member { number: field.number().cast_unsigned().into(), encoding, is_optional };
        Ok((if is_list { Type::List(kind.into()) } else { kind }, member))
    }
}

fn scalar(scalar: Scalar) -> (Type, Encoding) {
    let kind = match scalar {
        Scalar::Double => Type::Double,
        Scalar::Float => Type::Float,
        Scalar::Int32 | Scalar::Sint32 | Scalar::Sfixed32 | Scalar::Enum => Type::Int,
        Scalar::Int64 | Scalar::Sint64 | Scalar::Sfixed64 | Scalar::Uint32 | Scalar::Fixed32 => Type::Long,
        Scalar::Uint64 | Scalar::Fixed64 => Type::Decimal { precision: 20, scale: 0, fixed: None },
        Scalar::Bool => Type::Boolean,
        Scalar::String => Type::Text,
        Scalar::Bytes | Scalar::Message | Scalar::Group => Type::Bytes(None),
    };
    (kind, Encoding::Scalar(scalar))
}

fn well_known(name: &str) -> Option<(Type, Encoding)> {
    match name {
        "Timestamp" => Some((Type::Timestamp { unit: Unit::Micros, is_utc: true }, Encoding::Timestamp)),
        // These are recursive.
        "Struct" | "Value" | "ListValue" => Some(scalar(Scalar::Message)),
        _ => {
            let wrapped = Scalar::from_str_name(&format!("TYPE_{}", name.strip_suffix("Value")?.to_uppercase()))?;
            Some((scalar(wrapped).0, Encoding::Wrapper(wrapped)))
        }
    }
}
