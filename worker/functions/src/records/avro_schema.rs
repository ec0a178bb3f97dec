//! Reads an Avro schema.

use crate::records::types::{Expansion, Type, Unit, checked_name, in_field};
use serde_json::Value;
use std::collections::BTreeMap;

pub(crate) fn parse(schema: &Value) -> Result<Type, String> {
    Parser::default().parse(schema, "", 0)
}

#[derive(Default)]
struct Parser<'a> {
    /// Definitions with their namespaces, by full name.
    named: BTreeMap<String, (&'a Value, &'a str)>,
    expansion: Expansion,
}

impl<'a> Parser<'a> {
    fn parse(&mut self, schema: &'a Value, namespace: &'a str, depth: usize) -> Result<Type, String> {
        self.expansion.count(1, depth)?;
        let mut inner = |schema| self.parse(schema, namespace, depth + 1);
        let name = match (schema, &schema["type"]) {
            (Value::Array(branches), _) => {
                return branches.iter().map(inner).collect::<Result<_, _>>().map(Type::Union);
            }
            (Value::String(name), _) | (_, Value::String(name)) => checked_name(name)?,
            (_, Value::Null) => return Err("a type is missing".to_owned()),
            (_, nested) => return inner(nested),
        };
        Ok(match (name, schema["logicalType"].as_str().unwrap_or_default()) {
            ("null", _) => Type::Null,
            ("boolean", _) => Type::Boolean,
            ("int", "date") => Type::Date,
            ("int", "time-millis") => Type::Time(Unit::Millis),
            ("int", _) => Type::Int,
            ("long", logical) => long(logical),
            ("float", _) => Type::Float,
            ("double", _) => Type::Double,
            ("string", _) => Type::Text,
            ("bytes", _) => bytes(schema, None),
            ("array", _) => Type::List(inner(&schema["items"])?.into()),
            ("map", _) => Type::Map(inner(&schema["values"])?.into()),
            ("record" | "error" | "enum" | "fixed", _) if schema.is_object() => {
                self.define(schema, namespace, depth)?
            }
            _ => {
                let names = [format!("{namespace}.{name}"), name.to_owned()];
                let found = names.iter().find_map(|name| self.named.get(name).copied());
                let (definition, namespace) = found.ok_or_else(|| format!("type {name} is not defined"))?;
                self.define(definition, namespace, depth)?
            }
        })
    }

    fn define(&mut self, schema: &'a Value, enclosing: &'a str, depth: usize) -> Result<Type, String> {
        let name = schema["name"].as_str().unwrap_or_default();
        let declared = schema["namespace"].as_str().unwrap_or(enclosing);
        let (namespace, name) = name.rsplit_once('.').unwrap_or((declared, name));
        let full_name = if namespace.is_empty() { name.to_owned() } else { format!("{namespace}.{name}") };
        self.expansion.enter(&full_name)?;
        self.named.insert(full_name, (schema, namespace));
        let list = |key: &str| schema[key].as_array().ok_or_else(|| format!("type {name} has no {key}"));
        let text = |value: &Value| checked_name(value.as_str().unwrap_or_default()).map(str::to_owned);
        let defined = if schema["type"] == "fixed" {
            bytes(schema, Some(schema["size"].as_u64().ok_or("a fixed type has no size")? as usize))
        } else if schema["type"] == "enum" {
            self.expansion.count(list("symbols")?.len(), depth)?;
            Type::Enum(list("symbols")?.iter().map(text).collect::<Result<_, _>>()?)
        } else {
            let fields = list("fields")?.iter().map(|field| {
                let name = text(&field["name"])?;
                let kind = self.parse(&field["type"], namespace, depth + 1).map_err(in_field(&name))?;
                Ok((name, kind))
            });
            Type::record(fields.collect::<Result<_, String>>()?)?
        };
        self.expansion.leave();
        Ok(defined)
    }
}

fn long(logical: &str) -> Type {
    let unit = match logical.trim_start_matches("local-") {
        "timestamp-millis" => Unit::Millis,
        "timestamp-micros" => Unit::Micros,
        "timestamp-nanos" => Unit::Nanos,
        "time-micros" => return Type::Time(Unit::Micros),
        _ => return Type::Long,
    };
    Type::Timestamp { unit, is_utc: !logical.starts_with("local-") }
}

/// Iceberg's decimals have at most 38 digits. Kafka Connect declares 64 whatever the values, so more are not refused here.
fn bytes(schema: &Value, fixed: Option<usize>) -> Type {
    let [precision, scale] = ["precision", "scale"].map(|key| schema[key].as_u64().unwrap_or(0));
    let precision = precision.min(38);
    if schema["logicalType"] == "decimal" && precision > 0 && scale <= precision {
        Type::Decimal { precision: precision as u8, scale: scale as u8, fixed }
    } else {
        Type::Bytes(fixed)
    }
}
