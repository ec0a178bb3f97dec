//! Reads a JSON Schema. Whatever has no single type is text.

use crate::types::{Expansion, Type, Unit, checked_name, in_field};
use serde_json::Value;

pub(crate) fn parse(root: &Value) -> Result<Type, String> {
    Parser { root, expansion: Expansion::default() }.parse(root, 0)
}

struct Parser<'a> {
    root: &'a Value,
    expansion: Expansion,
}

impl Parser<'_> {
    fn parse(&mut self, schema: &Value, depth: usize) -> Result<Type, String> {
        self.expansion.count(1, depth)?;
        if let Some(reference) = schema["$ref"].as_str() {
            self.expansion.enter(reference)?;
            let target = reference.strip_prefix('#').and_then(|pointer| self.root.pointer(pointer));
            let kind = target.map_or(Ok(Type::Text), |target| self.parse(target, depth + 1));
            self.expansion.leave();
            return kind;
        }
        let mut inner = |schema: &Value| self.parse(schema, depth + 1);
        let name = match schema["type"].as_array().map(Vec::as_slice) {
            Some([only]) => only,
            Some([null, other] | [other, null]) if null == "null" => other,
            _ => &schema["type"],
        };
        if let Some(properties) = schema["properties"].as_object().filter(|_| name == "object" || name.is_null()) {
            let fields = properties
                .iter()
                .map(|(name, schema)| Ok((checked_name(name)?.to_owned(), inner(schema).map_err(in_field(name))?)));
            return Type::record(fields.collect::<Result<_, String>>()?);
        }
        Ok(match (name.as_str().unwrap_or_default(), schema["format"].as_str()) {
            ("null", _) => Type::Null,
            ("boolean", _) => Type::Boolean,
            ("integer", _) => Type::Long,
            ("number", _) => Type::Double,
            ("string", Some("date")) => Type::Date,
            ("string", Some("date-time")) => Type::Timestamp { unit: Unit::Millis, is_utc: true },
            ("array", _) => Type::List(inner(&schema["items"])?.into()),
            ("object", _) if schema["additionalProperties"].is_object() => {
                Type::Map(inner(&schema["additionalProperties"])?.into())
            }
            _ => match ["oneOf", "anyOf", "allOf"].iter().find_map(|key| schema[key].as_array()) {
                Some(branches) => Type::Union(branches.iter().map(inner).collect::<Result<_, _>>()?),
                None => Type::Text,
            },
        })
    }
}
