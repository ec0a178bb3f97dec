//! Reads a JSON Schema. Whatever has no single type is text.

use crate::records::types::{Expansion, Type, Unit, checked_name, in_field};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) fn parse(root: &Value) -> Result<Type, String> {
    Parser { root, expansion: Expansion::default() }.parse(root, 0)
}

/// Where a property is declared.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Own,
    Inherited,
    /// In a subschema that applies to only some values.
    Conditional,
}

/// The properties of an object and of its subschemas.
#[derive(Default)]
struct Properties<'a> {
    names: Vec<&'a str>,
    declarations: BTreeMap<&'a str, Vec<(Origin, Type)>>,
    references: BTreeSet<&'a str>,
}

struct Parser<'a> {
    root: &'a Value,
    expansion: Expansion,
}

impl<'a> Parser<'a> {
    fn parse(&mut self, schema: &'a Value, depth: usize) -> Result<Type, String> {
        self.expansion.count(1, depth)?;
        let name = match schema["type"].as_array().map(Vec::as_slice) {
            Some([only]) => only,
            Some([null, other] | [other, null]) if null == "null" => other,
            _ => &schema["type"],
        };
        let is_record = schema["properties"].is_object() && (name == "object" || name.is_null());
        if let Some(reference) = schema["$ref"].as_str() {
            self.expansion.enter(reference)?;
            let kind = match self.resolve(reference) {
                Some(_) if is_record => self.record(schema, depth),
                Some(target) => self.parse(target, depth + 1),
                None => Ok(Type::Text),
            };
            self.expansion.leave();
            return kind;
        }
        if is_record {
            return self.record(schema, depth);
        }
        let mut inner = |schema: &'a Value| self.parse(schema, depth + 1);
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

    fn resolve(&self, reference: &str) -> Option<&'a Value> {
        self.root.pointer(reference.strip_prefix('#')?)
    }

    fn record(&mut self, schema: &'a Value, depth: usize) -> Result<Type, String> {
        let mut found = Properties::default();
        self.collect(schema, Origin::Own, depth, &mut found)?;
        let Properties { names, mut declarations, .. } = found;
        let fields =
            names.into_iter().filter_map(|name| Some((name.to_owned(), common_type(declarations.remove(name)?))));
        Type::record(fields.collect())
    }

    fn collect(
        &mut self,
        schema: &'a Value,
        origin: Origin,
        depth: usize,
        found: &mut Properties<'a>,
    ) -> Result<(), String> {
        for (name, property) in schema["properties"].as_object().into_iter().flatten() {
            let kind = match self.parse(property, depth + 1) {
                Ok(kind) => kind,
                Err(reason) if origin == Origin::Own => return Err(in_field(name)(reason)),
                // A recursive property of a subschema is text. The limit of the whole schema still applies.
                Err(_) => self.expansion.count(0, depth).map(|()| Type::Text)?,
            };
            found.names.push(checked_name(name)?);
            found.declarations.entry(name).or_default().push((origin, kind));
        }
        let reference = schema["$ref"].as_str().map(checked_name).transpose()?;
        let target = reference.filter(|name| found.references.insert(name)).and_then(|name| self.resolve(name));
        let list = |key: &'static str| schema[key].as_array().into_iter().flatten();
        let inherited = target.into_iter().chain(list("allOf")).map(|part| (part, origin.max(Origin::Inherited)));
        let dependent = ["dependentSchemas", "dependencies"].into_iter().filter_map(|key| schema[key].as_object());
        let conditional = list("oneOf")
            .chain(list("anyOf"))
            .chain(schema.get("then"))
            .chain(schema.get("else"))
            .chain(dependent.flat_map(|parts| parts.values()));
        for (part, origin) in inherited.chain(conditional.map(|part| (part, Origin::Conditional))) {
            self.expansion.count(1, depth + 1)?;
            self.collect(part, origin, depth + 1, found)?;
        }
        Ok(())
    }
}

/// A type that holds the values of all declarations of a property. There is at least one.
fn common_type(mut declarations: Vec<(Origin, Type)>) -> Type {
    // A declaration that only adds a constraint, such as a minimum, was read as text.
    declarations.sort_by_key(|(origin, kind)| (*origin == Origin::Conditional, matches!(kind, Type::Text)));
    let (origin, first) = declarations.swap_remove(0);
    let column = first.to_arrow();
    let mut others = declarations.iter().map(|(_, kind)| kind.to_arrow());
    // Another nested type may have further fields.
    let fits = others.all(|other| other == column || (origin != Origin::Conditional && !other.is_nested()));
    if fits { first } else { Type::Text }
}
