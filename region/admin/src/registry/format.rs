//! The three schema languages behind one interface.

mod avro;
mod json_schema;
mod protobuf;
#[cfg(test)]
mod tests;

pub(crate) use protobuf::is_serialized;

use schemas::Budget;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wire::pulsar::schema::Type;

/// The longest qualified name of a type, which bounds what qualifying all names can cost.
const NAME_BYTES_MAX: usize = 512;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(crate) enum Format {
    Avro,
    Json,
    Protobuf,
}

impl Format {
    pub(crate) fn named(name: Option<&str>) -> Result<Self, String> {
        match name.unwrap_or_default() {
            "" | "AVRO" => Ok(Self::Avro),
            "JSON" => Ok(Self::Json),
            "PROTOBUF" => Ok(Self::Protobuf),
            other => Err(format!("the type '{other}' is unknown; use AVRO, JSON or PROTOBUF")),
        }
    }
}

/// A referenced schema, and the name that it is referenced by.
pub(crate) struct Source<'a> {
    pub name: &'a str,
    pub text: &'a str,
}

/// A valid schema.
pub(crate) struct Parsed {
    /// Equal for texts that differ only in layout.
    pub canonical: String,
    /// Also equal for texts that differ in the order of properties.
    pub normalized: String,
    /// The size of the text and its imports.
    pub bytes: usize,
    body: Body,
}

enum Body {
    Avro(Box<avro::Avro>),
    Json(json_schema::JsonSchema),
    Protobuf(Box<protobuf::Protobuf>),
}

impl Parsed {
    pub(crate) fn new(format: Format, text: &str, imports: &[Source<'_>]) -> Result<Self, String> {
        if text.trim().is_empty() {
            return Err("it is empty".to_owned());
        }
        let (canonical, normalized, body) = match format {
            Format::Avro => {
                let root = parse_json(text)?;
                let body = Body::Avro(Box::new(avro::Avro::new(&root, imports)?));
                (avro::canonical(&root, false)?, avro::canonical(&root, true)?, body)
            }
            Format::Json => {
                let mut root = parse_json(text)?;
                let canonical = root.to_string();
                root.sort_all_objects();
                (canonical, root.to_string(), Body::Json(json_schema::JsonSchema::new(root, imports)?))
            }
            Format::Protobuf => {
                let schema = protobuf::Protobuf::new(text, imports)?;
                (schema.text(false), schema.text(true), Body::Protobuf(Box::new(schema)))
            }
        };
        let bytes = text.len().max(canonical.len()) + imports.iter().map(|import| import.text.len()).sum::<usize>();
        Ok(Self { canonical, normalized, bytes, body })
    }

    /// Whether this schema can read all data of `writer`. The result means nothing once the budget is spent.
    pub(crate) fn reads(&self, writer: &Self, budget: &mut Budget) -> Result<(), String> {
        budget.spend(4 * (self.bytes + writer.bytes));
        match (&self.body, &writer.body) {
            (Body::Avro(reader), Body::Avro(writer)) => reader.reads(writer, budget),
            (Body::Json(reader), Body::Json(writer)) => reader.reads(writer, budget),
            (Body::Protobuf(reader), Body::Protobuf(writer)) => reader.reads(writer),
            _ => Err("the schema types differ".to_owned()),
        }
    }

    /// The text for a value of the query parameter `format`.
    pub(crate) fn render(self, format: &str) -> String {
        match (self.body, format) {
            (Body::Avro(schema), "resolved") => schema.resolved,
            (Body::Protobuf(schema), "serialized") => schema.serialized(),
            _ => self.canonical,
        }
    }

    pub(crate) fn for_pulsar(self) -> (Type, String) {
        match self.body {
            Body::Avro(schema) => (Type::Avro, schema.resolved),
            Body::Json(_) => (Type::Json, self.canonical),
            Body::Protobuf(schema) => (Type::ProtobufNative, schema.into_native()),
        }
    }
}

fn parse_json(text: &str) -> Result<Value, String> {
    serde_json::from_str(text).map_err(|error| format!("it is not JSON: {error}"))
}

fn qualify(scope: &str, name: &str) -> Result<String, String> {
    if scope.len() + name.len() >= NAME_BYTES_MAX {
        return Err(format!("the full name of '{name:.100}' exceeds {NAME_BYTES_MAX} bytes"));
    }
    Ok(if scope.is_empty() { name.to_owned() } else { format!("{scope}.{name}") })
}

/// The elements of an array; other values have none.
fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
