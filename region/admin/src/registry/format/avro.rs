//! Avro: the text as Java Avro prints it, which clients compare, and inlining of references for `schemas`.

use super::{Source, items, parse_json, qualify};
use schemas::{Budget, Comparison, ParsedSchema};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::task::Poll;
use tenancy::SchemaCompatibility;
use wire::pulsar::Schema;
use wire::pulsar::schema::Type;

/// Levels of nested types, after references are inlined.
const DEPTH_MAX: usize = 100;
const PRIMITIVES: [&str; 8] = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];
const TYPE_KEYS: [&str; 10] =
    ["type", "name", "namespace", "doc", "fields", "symbols", "default", "items", "values", "size"];
const FIELD_KEYS: [&str; 6] = ["name", "type", "doc", "default", "order", "aliases"];

pub(super) struct Avro {
    /// With the referenced types defined where they are first used.
    pub resolved: String,
    parsed: ParsedSchema,
    /// The symbols of each enum, and whether it has a default.
    enums: BTreeMap<String, (BTreeSet<String>, bool)>,
}

impl Avro {
    pub(super) fn new(root: &Value, imports: &[Source<'_>]) -> Result<Self, String> {
        let imports = imports.iter().map(|import| parse_json(import.text)).collect::<Result<Vec<_>, _>>()?;
        let mut imported = Writer::default();
        imports.iter().try_for_each(|import| imported.write(import, "", "", 0).map(drop))?;
        let mut writer = Writer { imported: imported.defined, ..Writer::default() };
        let resolved = writer.write(root, "", "", 0)?.to_string();
        // The array admits a union at the top, which Pulsar does not.
        let schema_data = format!(r#"{{"type":"array","items":{resolved}}}"#).into();
        let parsed = ParsedSchema::new(&Schema { schema_data, r#type: Type::Avro as i32, ..Schema::default() });
        parsed.validate().map_err(|error| error.to_string())?;
        if let Some(defect) = parsed.warning() {
            return Err(defect.to_owned());
        }
        let enums = writer.defined.into_iter().filter(|(_, node)| node["type"] == "enum").map(|(name, node)| {
            (name, (items(&node["symbols"]).iter().map(Value::to_string).collect(), node["default"].is_string()))
        });
        Ok(Self { resolved, parsed, enums: enums.collect() })
    }

    pub(super) fn reads(&self, writer: &Self, budget: &mut Budget) -> Result<(), String> {
        let mut comparison = Comparison::new(SchemaCompatibility::Backward, &writer.parsed, &self.parsed).lenient();
        if let Poll::Ready(Err(error)) = comparison.advance(budget) {
            // The caller names the direction.
            let text = error.to_string();
            return Err(text.split_once(": ").map_or(text.as_str(), |(_, reason)| reason).to_owned());
        }
        // Pulsar accepts a missing symbol, and Confluent does not.
        for (name, (written, _)) in &writer.enums {
            if let Some((known, false)) = self.enums.get(name)
                && let Some(symbol) = written.difference(known).next()
            {
                return Err(format!("enum '{name}' has neither the symbol {symbol} nor a default"));
            }
        }
        Ok(())
    }
}

pub(super) fn canonical(root: &Value, sorts_properties: bool) -> Result<String, String> {
    Ok(Writer { sorts_properties, ..Writer::default() }.write(root, "", "", 0)?.to_string())
}

#[derive(Default)]
struct Writer<'a> {
    sorts_properties: bool,
    /// Named types by full name.
    imported: BTreeMap<String, &'a Value>,
    defined: BTreeMap<String, &'a Value>,
}

/// The namespace and the simple name.
fn split<'a>(name: &'a str, namespace: &'a str) -> (&'a str, &'a str) {
    name.rsplit_once('.').unwrap_or((namespace, name))
}

impl<'a> Writer<'a> {
    /// `source` and `target` are the enclosing namespaces in the input and in the output.
    fn write(&mut self, node: &'a Value, source: &str, target: &str, depth: usize) -> Result<Value, String> {
        if depth > DEPTH_MAX {
            return Err(format!("its types are nested more than {DEPTH_MAX} levels deep"));
        }
        let child_key = match (node, node["type"].as_str()) {
            (Value::String(name), _) => return self.write_name(name, source, target, depth),
            (Value::Array(branches), _) => {
                return branches.iter().map(|branch| self.write(branch, source, target, depth + 1)).collect();
            }
            (_, Some("record" | "error" | "enum" | "fixed")) => return self.write_named(node, source, target, depth),
            (_, Some("array")) => "items",
            (_, Some("map")) => "values",
            (Value::Object(members), Some(name)) if members.len() > 1 && PRIMITIVES.contains(&name) => "type",
            (_, Some(name)) => return self.write_name(name, source, target, depth),
            (_, None) => return Err("a type must be a name, a union, or an object whose \"type\" is a name".to_owned()),
        };
        let child = self.write(&node[child_key], source, target, depth + 1)?;
        Ok(self.object(node, &["type", child_key], [(child_key, child)]))
    }

    fn write_name(&mut self, name: &str, source: &str, target: &str, depth: usize) -> Result<Value, String> {
        if PRIMITIVES.contains(&name) {
            return Ok(name.into());
        }
        let (namespace, simple) = split(name, source);
        let full = qualify(namespace, simple)?;
        // A simple name can also mean a type without a namespace.
        let known = [full.as_str(), name]
            .into_iter()
            .find(|name| self.defined.contains_key(*name) || self.imported.contains_key(*name));
        match known.filter(|name| !self.defined.contains_key(*name)) {
            Some(name) => self.write(self.imported[name], split(name, "").0, target, depth + 1),
            None => Ok(if namespace == target { simple.into() } else { full.into() }),
        }
    }

    fn write_named(&mut self, node: &'a Value, source: &str, target: &str, depth: usize) -> Result<Value, String> {
        let name = node["name"].as_str().ok_or("a record, enum or fixed type has no name")?;
        let (namespace, simple) = split(name, node["namespace"].as_str().unwrap_or(source));
        let full = qualify(namespace, simple)?;
        if self.defined.insert(full.clone(), node).is_some() && self.imported.contains_key(&full) {
            return Ok(full.into());
        }
        let mut fields = Vec::new();
        for field in items(&node["fields"]) {
            let kind = self.write(&field["type"], namespace, namespace, depth + 1)?;
            let order = if field["order"] == "ascending" { Value::Null } else { field["order"].clone() };
            fields.push(self.object(field, &FIELD_KEYS, [("type", kind), ("order", order)]));
        }
        let fields = if node["fields"].is_array() { fields.into() } else { Value::Null };
        let namespace = json!((namespace != target).then_some(namespace));
        Ok(self.object(node, &TYPE_KEYS, [("name", simple.into()), ("namespace", namespace), ("fields", fields)]))
    }

    /// Copies an object with the keys of `order` first. A replacement of null removes its key.
    fn object<const N: usize>(&self, node: &Value, order: &[&str], replaced: [(&str, Value); N]) -> Value {
        let kept = node.as_object().into_iter().flatten().filter(|(key, _)| replaced.iter().all(|(own, _)| own != key));
        let mut members: Vec<(&str, Value)> = kept.map(|(key, value)| (key.as_str(), value.clone())).collect();
        if self.sorts_properties {
            members.sort_by_key(|(key, _)| *key);
            members.iter_mut().for_each(|(_, value)| value.sort_all_objects());
        }
        members.extend(replaced.into_iter().filter(|(_, value)| !value.is_null()));
        members.sort_by_key(|(key, _)| {
            (order.iter().position(|own| own == key).unwrap_or(order.len()), *key == "aliases")
        });
        members.into_iter().map(|(key, value)| (key.to_owned(), value)).collect::<Map<_, _>>().into()
    }
}
