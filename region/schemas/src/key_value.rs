//! Schemas of type KEY_VALUE: a key schema and a value schema in one.
//!
//! The two definitions are concatenated, each prefixed with its length; their types, names and properties are stored as
//! properties of the outer schema.

use crate::names;
use wire::pulsar::schema::Type;
use wire::pulsar::{KeyValue, Schema};

/// The key schema and the value schema.
#[derive(Clone, Debug, PartialEq)]
pub struct KeyValueSchema {
    pub key: Schema,
    pub value: Schema,
}

impl KeyValueSchema {
    /// Splits a KEY_VALUE schema into its two parts.
    ///
    /// # Errors
    /// A message that says what is missing.
    pub fn read(whole: &Schema) -> Result<Self, String> {
        let mut rest = whole.schema_data.clone();
        let mut half = |name: &str| -> Result<Schema, String> {
            let length = rest.split_off_length().ok_or_else(|| format!("its {name} is cut off"))?;
            let schema_data = rest.take(length).ok_or_else(|| format!("its {name} is cut off"))?;
            let property = |what: &str| {
                let wanted = format!("{name}.schema.{what}");
                whole.properties.iter().find(|pair| pair.key == wanted).map(|pair| pair.value.as_str())
            };
            let kind = match property("type") {
                Some(text) => type_of(text).ok_or_else(|| format!("its {name} has the unknown type '{text:.100}'"))?,
                // Schemas registered through the REST API may omit the type.
                None => guess(&schema_data),
            };
            let title = property("name").unwrap_or_default().to_owned();
            Ok(Schema { name: title, schema_data, r#type: kind as i32, properties: Vec::<KeyValue>::new() })
        };
        Ok(Self { key: half("key")?, value: half("value")? })
    }
}

/// The type of a half, which is neither a pair itself nor left to the client.
fn type_of(text: &str) -> Option<Type> {
    names::type_named(text).filter(|kind| !matches!(kind, Type::KeyValue | Type::AutoConsume))
}

/// A half without a type: an Avro definition or nothing.
fn guess(data: &[u8]) -> Type {
    if data.is_empty() { Type::None } else { Type::Avro }
}

/// Lengths and parts from the front of a slice.
trait Parts: Sized {
    fn split_off_length(&mut self) -> Option<usize>;
    fn take(&mut self, length: usize) -> Option<Self>;
}

impl Parts for bytes::Bytes {
    fn split_off_length(&mut self) -> Option<usize> {
        let length = i32::from_be_bytes(*self.first_chunk()?);
        let _ = self.split_to(4);
        // A negative length stands for an absent half.
        Some(usize::try_from(length).unwrap_or(0))
    }

    fn take(&mut self, length: usize) -> Option<Self> {
        (self.len() >= length).then(|| self.split_to(length))
    }
}
