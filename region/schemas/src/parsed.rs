//! A schema that was parsed once, for validation and for any number of comparisons.

use crate::avro::{self, Definition};
use crate::json::{BYTE_ORDER_MARK, Json};
use crate::key_value::KeyValueSchema;
use crate::{InvalidSchema, hash, is_avro, native};
use bytes::Bytes;
use std::sync::Arc;
use wire::pulsar::Schema;
use wire::pulsar::schema::Type;

/// A parsed schema, valid or not. Parsing takes time and memory in proportion to the definition.
#[derive(Debug)]
pub struct ParsedSchema {
    pub(crate) kind: Type,
    pub(crate) data: Bytes,
    /// The error says why the definition is not valid.
    pub(crate) body: Result<Body, String>,
    /// The id, if the definition is a JSON Schema in place of an Avro definition.
    pub(crate) json_schema_id: Option<String>,
    /// The Avro definition without comments and other insignificant parts.
    normalized: Option<Json>,
}

#[derive(Debug)]
pub(crate) enum Body {
    Avro(Arc<Definition>),
    /// The name of the root message.
    Native(String),
    /// Key and value, neither of which is a pair itself.
    Pair(Box<[ParsedSchema; 2]>),
    /// The type has no definition.
    Primitive,
}

impl ParsedSchema {
    pub fn new(schema: &Schema) -> Self {
        let kind = schema.r#type();
        let data = schema.schema_data.clone();
        let mut json_schema_id = None;
        let mut normalized = None;
        let body = match kind {
            kind if is_avro(kind) => Json::parse(&data).and_then(|mut json| {
                let definition = Definition::read(&json);
                json_schema_id = avro::json_schema_id(&json).map(str::to_owned);
                avro::normalize(&mut json);
                normalized = Some(json);
                definition.map(|definition| Body::Avro(Arc::new(definition)))
            }),
            Type::ProtobufNative => native::root_message(&data).map(Body::Native),
            Type::KeyValue => KeyValueSchema::read(schema)
                .map(|halves| Body::Pair(Box::new([Self::new(&halves.key), Self::new(&halves.value)]))),
            _ => Ok(Body::Primitive),
        };
        Self { kind, data, body, json_schema_id, normalized }
    }

    /// Checks that the definition is valid for the schema's type.
    ///
    /// # Errors
    /// [`InvalidSchema`] with the defect in the definition.
    pub fn validate(&self) -> Result<(), InvalidSchema> {
        match &self.body {
            Ok(Body::Avro(definition)) if self.kind == Type::Avro && definition.is_union() => {
                Err(InvalidSchema::new(self.kind, "a union cannot be the whole schema; put it into a record"))
            }
            Ok(Body::Pair(halves)) => halves.iter().try_for_each(Self::validate),
            Ok(_) => Ok(()),
            // Old Java clients describe JSON by JSON Schema.
            Err(_) if self.kind == Type::Json && self.json_schema_id.is_some() => Ok(()),
            Err(reason) => Err(InvalidSchema::new(self.kind, reason)),
        }
    }

    /// Why Apache Pulsar refuses this schema, although it is [valid](Self::validate) here. Java clients may fail to parse it.
    pub fn warning(&self) -> Option<&str> {
        match &self.body {
            Ok(Body::Avro(_)) if self.data.starts_with(BYTE_ORDER_MARK) => Some("it begins with a byte order mark"),
            Ok(Body::Avro(definition)) => definition.warning(),
            Ok(Body::Pair(halves)) => halves.iter().find_map(Self::warning),
            Ok(_) => None,
            Err(_) => self.json_schema_id.as_ref().map(|_| "it is a JSON Schema, not an Avro definition"),
        }
    }

    /// Whether two schemas have the same type and definition, ignoring comments, whitespace and key order.
    pub fn is_same(&self, other: &Self) -> bool {
        let is_equivalent = || self.normalized.is_some() && self.normalized == other.normalized;
        self.kind == other.kind && (self.data == other.data || is_equivalent())
    }

    /// A hash that is equal for schemas that are [the same](Self::is_same). `None`: only an identical text is the same.
    pub fn fingerprint(&self) -> Option<u64> {
        self.normalized.as_ref().map(hash)
    }
}
