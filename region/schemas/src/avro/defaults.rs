//! Validation of field defaults against their types.
//!
//! Java Avro has two tests, and they disagree on some values. When it fills in a field that the writer lacks, it encodes the
//! default. When it applies a reader's aliases, it validates every default of the writer.
//!
//! **Invariants**
//! - I1  the work is linear in the size of the definition, although a default of a record type draws on the defaults of that
//!   record. Defaults that remain when the work budget is spent count as valid.

use super::{Definition, FieldDefault, Shape, TypeIx};
use crate::hash;
use crate::json::Json;
use std::collections::{BTreeMap, BTreeSet};

/// Nesting of values. It also ends a default that contains itself.
const DEPTH_MAX: usize = 256;
/// Steps allowed for each value that is written in a default, and for each type.
const STEPS_PER_ITEM: usize = 32;

/// A record as it is written.
pub(super) struct RecordSource<'a> {
    pub(super) fields: &'a [Json],
    /// The end of the types that are defined inside it; `None` while its fields are being read.
    pub(super) end: Option<TypeIx>,
}

/// Checks all defaults and records the results in `definition`.
pub(super) fn check(definition: &mut Definition, records: &BTreeMap<TypeIx, RecordSource<'_>>) {
    let number = Json::Number(0.into());
    let mut defaults = BTreeMap::new();
    let mut items = definition.types.len() + DEPTH_MAX;
    for (at, source) in records {
        let Some(record) = definition.types[*at].record() else { continue };
        let values = record.fields.iter().zip(source.fields).map(|(field, json)| {
            let mut default = json.get("default");
            items += default.map_or(0, count_values);
            if let (Shape::Float | Shape::Double, Some(Json::Text(text))) = (&definition.types[field.at], default) {
                if is_java_double(text) {
                    default = Some(&number);
                } else {
                    let reason = || format!("field '{}': its default is not a number", field.display);
                    definition.warning.get_or_insert_with(reason);
                }
            }
            (json.text("name").unwrap_or_default(), field.at, default)
        });
        defaults.insert(*at, values.collect::<Vec<_>>());
    }

    let mut checker = Checker {
        types: &definition.types,
        defaults: &defaults,
        steps_left: items * STEPS_PER_ITEM,
        entered: BTreeSet::new(),
    };
    let mut results = Vec::new();
    for (record, fields) in &defaults {
        for (position, (name, at, default)) in fields.iter().enumerate() {
            let Some(default) = default else { continue };
            results.push((*record, position, checker.encodes(*at, default, 0)));
            if definition.alias_obstacle.is_some() {
                continue;
            }
            checker.entered.clear();
            let is_valid = checker.is_valid(*at, default, 0);
            // Java validates while it copies the definition, when the records around the field are still incomplete.
            let encloses = |outer: &TypeIx| outer <= record && Some(*record) < records[outer].end;
            definition.alias_obstacle = match (checker.entered.iter().any(encloses), is_valid) {
                (true, _) => Some(format!("the default of field '{name:.100}' is a record that contains the field")),
                (false, false) => Some(format!("the default of field '{name:.100}' does not fit its type")),
                (false, true) => None,
            };
        }
    }
    for (at, position, is_usable) in results {
        definition.has_unusable_default |= !is_usable;
        if let Shape::Record(record) = &mut definition.types[at] {
            record.fields[position].default = if is_usable { FieldDefault::Usable } else { FieldDefault::Unusable };
        }
    }
}

/// Long strings count as several values, since they are hashed.
fn count_values(json: &Json) -> usize {
    let mut count = 0;
    let mut stack = vec![json];
    while let Some(json) = stack.pop() {
        count += weight(json.as_text().unwrap_or_default());
        match json {
            Json::List(items) => stack.extend(items),
            other => stack.extend(other.members().iter().map(|(_, value)| value)),
        }
    }
    count
}

fn weight(text: &str) -> usize {
    1 + text.len() / 64
}

/// Whether Java's `Double.parseDouble` accepts the text, hexadecimal notation aside.
fn is_java_double(text: &str) -> bool {
    let text = text.trim_matches(|c| c <= ' ');
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let digits = unsigned.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(unsigned);
    matches!(unsigned, "NaN" | "Infinity")
        || (digits.starts_with(|c: char| c == '.' || c.is_ascii_digit()) && digits.parse::<f64>().is_ok())
}

/// The name, type and default of a field.
type FieldValue<'a> = (&'a str, TypeIx, Option<&'a Json>);

struct Checker<'a> {
    types: &'a [Shape],
    defaults: &'a BTreeMap<TypeIx, Vec<FieldValue<'a>>>,
    steps_left: usize,
    /// The records whose fields `is_valid` looked at.
    entered: BTreeSet<TypeIx>,
}

impl Checker<'_> {
    /// The result, if a limit decides it (I1).
    fn limit(&mut self, value: &Json, depth: usize) -> Option<bool> {
        self.spend(value.as_text().unwrap_or_default());
        if self.steps_left == 0 { Some(true) } else { (depth > DEPTH_MAX).then_some(false) }
    }

    fn spend(&mut self, text: &str) {
        self.steps_left = self.steps_left.saturating_sub(weight(text));
    }

    /// Whether `test` holds for the value of each field of a record: a member of `value`, or else the field's own default.
    fn all_fields(&mut self, at: TypeIx, value: &Json, mut test: impl FnMut(&mut Self, TypeIx, &Json) -> bool) -> bool {
        for (name, at, default) in self.defaults.get(&at).into_iter().flatten() {
            self.spend(name);
            if self.steps_left == 0 {
                break;
            }
            if !value.get(name).or(*default).is_some_and(|value| test(self, *at, value)) {
                return false;
            }
        }
        true
    }

    /// Whether `test` holds for each item of an array or each member of an object.
    fn all_items(&mut self, value: &Json, mut test: impl FnMut(&mut Self, &Json) -> bool) -> bool {
        let items: &[Json] = if let Json::List(items) = value { items } else { &[] };
        for item in items.iter().chain(value.members().iter().map(|(_, member)| member)) {
            if self.steps_left > 0 && !test(self, item) {
                return false;
            }
            if self.steps_left == 0 {
                break;
            }
        }
        true
    }

    /// Java's `ResolvingGrammarGenerator.encode`. It treats a scalar as an empty array, map or record.
    fn encodes(&mut self, at: TypeIx, value: &Json, depth: usize) -> bool {
        if let Some(result) = self.limit(value, depth) {
            return result;
        }
        let types = self.types;
        match &types[at] {
            Shape::Record(_) => self.all_fields(at, value, |this, at, value| this.encodes(at, value, depth + 1)),
            Shape::Enum(known) => value.as_text().is_some_and(|symbol| known.symbols.get(hash(&symbol)).is_some()),
            Shape::Map(_) if matches!(value, Json::List(items) if !items.is_empty()) => false,
            Shape::Array(at) | Shape::Map(at) => self.all_items(value, |this, item| this.encodes(*at, item, depth + 1)),
            // The first branch that is not a scalar of another kind decides, even if a later one would fit.
            Shape::Union(union) => {
                let position = union.branches.iter().position(|at| fits_scalar(&types[*at], value) != Some(false));
                self.steps_left = self.steps_left.saturating_sub(position.unwrap_or(union.branches.len()));
                position.is_some_and(|position| self.encodes(union.branches[position], value, depth + 1))
            }
            scalar => fits_scalar(scalar, value) == Some(true),
        }
    }

    /// Java's `Schema.isValidDefault`.
    fn is_valid(&mut self, at: TypeIx, value: &Json, depth: usize) -> bool {
        if let Some(result) = self.limit(value, depth) {
            return result;
        }
        match (&self.types[at], value) {
            (Shape::Record(_), Json::Object(_)) => {
                self.entered.insert(at);
                self.all_fields(at, value, |this, at, value| this.is_valid(at, value, depth + 1))
            }
            (Shape::Array(at), Json::List(_)) | (Shape::Map(at), Json::Object(_)) => {
                self.all_items(value, |this, item| this.is_valid(*at, item, depth + 1))
            }
            (Shape::Union(union), _) => union.branches.iter().any(|at| self.is_valid(*at, value, depth + 1)),
            (Shape::Enum(_), Json::Text(_)) => true,
            (Shape::Int, Json::Number(number)) => number.as_i64().is_some_and(|number| i32::try_from(number).is_ok()),
            (Shape::Long, Json::Number(number)) => number.is_i64(),
            (other, _) => fits_scalar(other, value) == Some(true),
        }
    }
}

/// Whether a value is of the JSON kind that a primitive or fixed type needs; `None` for other types.
fn fits_scalar(shape: &Shape, value: &Json) -> Option<bool> {
    match shape {
        Shape::Null => Some(matches!(value, Json::Null)),
        Shape::Boolean => Some(matches!(value, Json::Bool(_))),
        Shape::Int | Shape::Long | Shape::Float | Shape::Double => Some(matches!(value, Json::Number(_))),
        Shape::Bytes | Shape::String | Shape::Fixed { .. } => Some(matches!(value, Json::Text(_))),
        _ => None,
    }
}
