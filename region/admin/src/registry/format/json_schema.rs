//! JSON Schema: validation of keywords, and resolution of `$ref` among the registered references. Nothing is ever fetched.

mod compatibility;
mod overlap;

use super::{Source, items, parse_json};
use schemas::Budget;
use serde_json::Value;

const TYPES: [&str; 7] = ["null", "boolean", "object", "array", "number", "integer", "string"];
const LOWER_BOUNDS: [&str; 4] = ["minimum", "minLength", "minItems", "minProperties"];
const UPPER_BOUNDS: [&str; 4] = ["maximum", "maxLength", "maxItems", "maxProperties"];

pub(super) struct JsonSchema {
    /// The schema itself, and then its imports, with their names.
    documents: Vec<(String, Value)>,
}

/// A subschema, and the index of its document.
#[derive(Clone, Copy)]
struct Node<'a> {
    document: usize,
    value: &'a Value,
}

impl JsonSchema {
    pub(super) fn new(root: Value, imports: &[Source<'_>]) -> Result<Self, String> {
        let imports = imports.iter().map(|import| Ok((import.name.to_owned(), parse_json(import.text)?)));
        let schema = Self {
            documents: std::iter::once(Ok((String::new(), root))).chain(imports).collect::<Result<_, String>>()?,
        };
        schema.validate(schema.root().value)?;
        Ok(schema)
    }

    pub(super) fn reads(&self, writer: &Self, budget: &mut Budget) -> Result<(), String> {
        compatibility::check(self, writer, budget)
    }

    fn root(&self) -> Node<'_> {
        Node { document: 0, value: &self.documents[0].1 }
    }

    /// `None` also for anchors and embedded documents.
    fn resolve(&self, from: usize, reference: &str) -> Option<Node<'_>> {
        let (location, pointer) = reference.split_once('#').unwrap_or((reference, ""));
        let location = location.trim_start_matches("./");
        let is_suffix = |long: &str, short: &str| {
            !short.is_empty() && long.strip_suffix(short).is_some_and(|rest| rest.ends_with('/'))
        };
        let exact = || self.documents.iter().position(|(name, root)| name == location || root["$id"] == location);
        let relative =
            || self.documents.iter().position(|(name, _)| is_suffix(name, location) || is_suffix(location, name));
        let document = if location.is_empty() { from } else { exact().or_else(relative)? };
        Some(Node { document, value: self.documents[document].1.pointer(pointer)? })
    }

    fn validate(&self, schema: &Value) -> Result<(), String> {
        let members = match schema {
            Value::Bool(_) => return Ok(()),
            Value::Object(members) => members,
            _ => return Err("a schema must be an object or a boolean".to_owned()),
        };
        for (key, value) in members {
            let (is_valid, children): (bool, Vec<&Value>) = match key.as_str() {
                "type" => (one_or_many(value).iter().all(|name| TYPES.iter().any(|own| name == own)), Vec::new()),
                "properties" | "patternProperties" | "definitions" | "$defs" | "dependentSchemas" => {
                    (value.is_object(), value.as_object().into_iter().flat_map(|members| members.values()).collect())
                }
                "allOf" | "anyOf" | "oneOf" | "prefixItems" => (value.is_array(), items(value).iter().collect()),
                "items" => (true, one_or_many(value).iter().collect()),
                "additionalProperties" | "additionalItems" | "not" | "if" | "then" | "else" | "contains" => {
                    (true, vec![value])
                }
                "required" => (value.is_array() && items(value).iter().all(Value::is_string), Vec::new()),
                "enum" => (value.is_array(), Vec::new()),
                "$ref" => {
                    let is_pointer = |target: &str| target.starts_with("#/") && !target.contains('%');
                    (
                        value.as_str().is_some_and(|target| !is_pointer(target) || self.resolve(0, target).is_some()),
                        Vec::new(),
                    )
                }
                key => (value.is_number() || !(LOWER_BOUNDS.contains(&key) || UPPER_BOUNDS.contains(&key)), Vec::new()),
            };
            if !is_valid {
                return Err(format!("{:.100} is not a valid value of \"{key}\"", value.to_string()));
            }
            children.into_iter().try_for_each(|child| self.validate(child))?;
        }
        Ok(())
    }
}

fn one_or_many(value: &Value) -> &[Value] {
    value.as_array().map_or_else(|| std::slice::from_ref(value), Vec::as_slice)
}
