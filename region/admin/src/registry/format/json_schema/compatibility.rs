//! Whether a reader's JSON Schema accepts every document that a writer's does, judged keyword by keyword.
//!
//! As in Confluent's registry, `oneOf` counts as `anyOf`, and an object is open unless it restricts `additionalProperties`.

use super::overlap::Patterns;
use super::{JsonSchema, LOWER_BOUNDS, Node, TYPES, UPPER_BOUNDS, one_or_many};
use crate::registry::format::items;
use regex::bytes::{Regex, RegexBuilder};
use schemas::Budget;
use serde_json::Value;
use std::collections::BTreeSet;

const DEPTH_MAX: usize = 150;
/// The cost of one pair of subschemas, besides the size of their keywords.
const PAIR_WORK: usize = 256;
/// Keywords that a reader may drop, but neither add nor change.
const FIXED: [&str; 12] = [
    "pattern",
    "not",
    "if",
    "then",
    "else",
    "contains",
    "minContains",
    "maxContains",
    "propertyNames",
    "unevaluatedProperties",
    "unevaluatedItems",
    "$dynamicRef",
];
/// The other keywords that restrict values, besides the bounds.
const RESTRICTING: [&str; 19] = [
    "type",
    "const",
    "enum",
    "allOf",
    "anyOf",
    "oneOf",
    "required",
    "properties",
    "patternProperties",
    "additionalProperties",
    "dependencies",
    "dependentRequired",
    "dependentSchemas",
    "items",
    "prefixItems",
    "uniqueItems",
    "multipleOf",
    "exclusiveMinimum",
    "exclusiveMaximum",
];
const REST: &str = "additionalProperties";
/// The size of a compiled pattern, and the cost of compiling one.
const PATTERN_BYTES_MAX: usize = 32 << 10;
/// The cost of matching one byte of a name against the largest pattern.
const MATCH_WORK: usize = 256;

type Pair = (*const Value, *const Value, Option<&'static str>);
/// With its compiled `patternProperties`.
type Object<'a, 'p> = (Node<'a>, &'p [(Regex, Node<'a>)]);
type Verdict = Result<(), String>;

pub(super) fn check(reader: &JsonSchema, writer: &JsonSchema, budget: &mut Budget) -> Verdict {
    let verdict = Checker { reader, writer, budget, assumed: BTreeSet::new(), order: Vec::new(), depth: 0 }.accepts(
        reader.root(),
        writer.root(),
        None,
    );
    verdict.map_err(|reason| format!("#{reason}"))
}

impl<'a> Node<'a> {
    /// An absent keyword is null, which accepts everything.
    fn get(self, key: &str) -> Self {
        Self { value: &self.value[key], ..self }
    }

    fn list(self, key: &str) -> Vec<Self> {
        items(&self.value[key]).iter().map(|value| Self { value, ..self }).collect()
    }

    fn keys(self, key: &'static str) -> impl Iterator<Item = &'a String> {
        self.value[key].as_object().into_iter().flat_map(|members| members.keys())
    }

    fn alternatives(self) -> Vec<Self> {
        self.list(if self.value["oneOf"].is_array() { "oneOf" } else { "anyOf" })
    }

    /// The schemas of the first items, and that of the rest.
    fn tuple(self) -> (Vec<Self>, Self) {
        match self.value["items"] {
            Value::Array(_) => (self.list("items"), self.get("additionalItems")),
            _ => (self.list("prefixItems"), self.get("items")),
        }
    }

    /// Whether keywords beside its `$ref` restrict it further. Drafts 4 to 7 ignore them.
    fn extends_reference(self, schema: &JsonSchema) -> bool {
        let draft = schema.documents.get(self.document).and_then(|(_, root)| root["$schema"].as_str());
        let mut keywords = RESTRICTING.iter().chain(&FIXED).chain(&LOWER_BOUNDS).chain(&UPPER_BOUNDS);
        !draft.is_some_and(|uri| uri.starts_with("http://json-schema.org/draft-0"))
            && keywords.any(|key| self.value.get(key).is_some())
    }

    fn has_type(self, name: &str) -> bool {
        let covers = |own: &Value| own.is_null() || own == name || (own == "number" && name == "integer");
        one_or_many(&self.value["type"]).iter().take(TYPES.len()).any(covers)
    }
}

struct Checker<'a> {
    reader: &'a JsonSchema,
    writer: &'a JsonSchema,
    budget: &'a mut Budget,
    /// The pairs that are being compared, which a recursive schema meets again, and those that were accepted.
    assumed: BTreeSet<Pair>,
    /// The same, oldest first. A failure withdraws the later ones, which may rest on it.
    order: Vec<Pair>,
    depth: usize,
}

fn require(holds: bool, keyword: &str) -> Verdict {
    if holds { Ok(()) } else { Err(format!(": \"{keyword}\" is stricter in the reader")) }
}

impl<'a> Checker<'a> {
    /// `only` limits the comparison to the writer's values of one type.
    fn accepts(&mut self, reader: Node<'a>, writer: Node<'a>, only: Option<&'static str>) -> Verdict {
        let pair = (std::ptr::from_ref(reader.value), std::ptr::from_ref(writer.value), only);
        self.budget.spend(PAIR_WORK);
        if self.budget.is_spent() || self.depth == DEPTH_MAX {
            return Err(": the schema is nested too deeply to compare".to_owned());
        }
        match (reader.value, writer.value) {
            (Value::Null | Value::Bool(true), _) | (_, Value::Bool(false)) => return Ok(()),
            (Value::Bool(false), _) => return Err(": the reader does not allow it".to_owned()),
            _ if !self.assumed.insert(pair) => return Ok(()),
            _ => (),
        }
        let earlier = self.order.len();
        self.order.push(pair);
        self.depth += 1;
        let verdict = self.combine(reader, writer, only);
        self.depth -= 1;
        if verdict.is_err() {
            for pair in self.order.drain(earlier..) {
                self.assumed.remove(&pair);
            }
        }
        verdict
    }

    /// Follows references, and takes `allOf`, `anyOf` and `oneOf` apart.
    fn combine(&mut self, reader: Node<'a>, writer: Node<'a>, only: Option<&'static str>) -> Verdict {
        let mut follow = |schema: &'a JsonSchema, node: Node<'a>| {
            let target = node.value["$ref"].as_str()?;
            self.budget.spend(target.len() * schema.documents.len());
            schema.resolve(node.document, target)
        };
        let read = follow(self.reader, reader);
        let written = follow(self.writer, writer);
        match (
            read.filter(|_| !reader.extends_reference(self.reader)),
            written.filter(|_| !writer.extends_reference(self.writer)),
        ) {
            (None, None) => (),
            (read, written) => return self.accepts(read.unwrap_or(reader), written.unwrap_or(writer), only),
        }
        // A reference with other keywords counts as a member of `allOf`.
        let members = |node: Node<'a>, target: Option<Node<'a>>| [node.list("allOf"), Vec::from_iter(target)].concat();
        let conditions = members(reader, read);
        let parts = members(writer, written);
        let options = reader.alternatives();
        let cases = writer.alternatives();
        self.budget.spend(options.len() + cases.len() + parts.len() + conditions.len());
        let own = self.keywords(reader, writer, only).and_then(|()| {
            let reference = &reader.value["$ref"];
            require(reference.is_null() || read.is_some() || *reference == writer.value["$ref"], "$ref")?;
            conditions.iter().try_for_each(|condition| self.accepts(*condition, writer, only))?;
            let is_covered = options.is_empty()
                || (!cases.is_empty() && cases.iter().all(|case| self.covers(&options, *case, only)))
                || self.covers(&options, writer, only);
            require(is_covered, if reader.value["oneOf"].is_array() { "oneOf" } else { "anyOf" })
        });
        if own.is_ok() || parts.iter().any(|part| self.accepts(reader, *part, only).is_ok()) {
            return Ok(());
        }
        if cases.is_empty() { own } else { cases.iter().try_for_each(|case| self.accepts(reader, *case, only)) }
    }

    /// Whether some option accepts the writer's values, or those of each of its types.
    fn covers(&mut self, options: &[Node<'a>], writer: Node<'a>, only: Option<&'static str>) -> bool {
        let mut has_option = |only| options.iter().any(|option| self.accepts(*option, writer, only).is_ok());
        match (only, &writer.value["type"]) {
            (None, Value::Array(_)) => {
                TYPES.into_iter().filter(|name| writer.has_type(name)).all(|name| has_option(Some(name)))
            }
            _ => has_option(only),
        }
    }

    fn keywords(&mut self, reader: Node<'a>, writer: Node<'a>, only: Option<&'static str>) -> Verdict {
        let writes = |name: &str| writer.has_type(name) && only.is_none_or(|only| only == name);
        require(TYPES.iter().all(|name| !writes(name) || reader.has_type(name)), "type")?;
        let read = reader.value;
        let written = writer.value;
        bounds(read, written)?;
        for key in FIXED.into_iter().filter(|key| !read[key].is_null()) {
            self.budget.spend(read[key].to_string().len());
            require(read[key] == written[key], key)?;
        }
        let constants =
            |node: &'a Value| node.get("const").map(std::slice::from_ref).or_else(|| node.get("enum").map(items));
        if let Some(allowed) = constants(read) {
            require(constants(written).is_some_and(|used| self.is_subset(used, allowed)), "enum")?;
        }
        if writes("object") {
            self.object(reader, writer)?;
        }
        if writes("array") {
            let (read, read_rest) = reader.tuple();
            let (written, written_rest) = writer.tuple();
            self.budget.spend(read.len() + written.len());
            for index in 0..=read.len().max(written.len()) {
                let read = read.get(index).unwrap_or(&read_rest);
                let written = written.get(index).unwrap_or(&written_rest);
                self.accepts(*read, *written, None).map_err(|reason| format!("/items{reason}"))?;
            }
        }
        Ok(())
    }

    fn object(&mut self, reader: Node<'a>, writer: Node<'a>) -> Verdict {
        let needed = items(&reader.value["required"]).iter().filter(|name| {
            self.budget.spend(16 + name.as_str().map_or(0, str::len));
            reader.value["properties"][name.as_str().unwrap_or_default()].get("default").is_none()
        });
        let needed: Vec<Value> = needed.cloned().collect();
        require(self.is_subset(&needed, items(&writer.value["required"])), "required")?;
        if reader.keys("properties").chain(writer.keys("properties")).next().is_some() {
            let read = self.patterns(reader);
            let written = self.patterns(writer);
            self.members("properties", (reader, &read), (writer, &written))?;
        }
        self.members("patternProperties", (reader, &[]), (writer, &[]))?;
        self.added_patterns(reader, writer)?;
        for key in ["dependencies", "dependentRequired", "dependentSchemas"] {
            for name in reader.keys(key) {
                self.budget.spend(PAIR_WORK + name.len());
                let read = reader.get(key).get(name);
                let written = writer.get(key).get(name);
                let holds = match read.value {
                    Value::Array(names) => self.is_subset(names, items(written.value)),
                    _ => self.accepts(read, written, None).is_ok(),
                };
                require(holds, key)?;
            }
        }
        self.accepts(reader.get(REST), writer.get(REST), None).map_err(|reason| format!("/{REST}{reason}"))
    }

    /// Compares each name under `key` that either object has.
    fn members(&mut self, key: &'static str, reader: Object<'a, '_>, writer: Object<'a, '_>) -> Verdict {
        let (reader, read_patterns) = reader;
        let (writer, written_patterns) = writer;
        let removed = writer.keys(key).filter(|name| reader.value[key].get(name).is_none());
        for name in reader.keys(key).chain(removed) {
            let patterns = read_patterns.len() + written_patterns.len();
            self.budget.spend((1 + name.len()) * (1 + patterns * MATCH_WORK));
            require(!self.budget.is_spent(), key)?;
            let guarantees = schemas_of(writer, key, name, written_patterns);
            for condition in schemas_of(reader, key, name, read_patterns) {
                let mut verdict = Ok(());
                for guarantee in &guarantees {
                    verdict = self.accepts(condition, *guarantee, None).map_err(|reason| match guarantee.value {
                        Value::Null => {
                            format!(": the writer allows any value here, as it does not set \"{REST}\" to false")
                        }
                        _ => reason,
                    });
                    if verdict.is_ok() || self.budget.is_spent() {
                        break;
                    }
                }
                verdict.map_err(|reason| format!("/{key}/{name:.100}{reason}"))?;
            }
        }
        Ok(())
    }

    /// Compares each pattern that only the reader has with those of the writer that match a common name.
    fn added_patterns(&mut self, reader: Node<'a>, writer: Node<'a>) -> Verdict {
        const KEY: &str = "patternProperties";
        let mut patterns = Patterns::default();
        for added in reader.keys(KEY).filter(|pattern| writer.value[KEY].get(pattern).is_none()) {
            for written in writer.keys(KEY) {
                self.budget.spend(added.len() + written.len());
                if let Err(reason) = self.accepts(reader.get(KEY).get(added), writer.get(KEY).get(written), None)
                    && patterns.overlap(added, written, self.budget)
                {
                    return Err(format!("/{KEY}/{added:.100}{reason}, for names that also match {written:.100}"));
                }
                require(!self.budget.is_spent(), KEY)?;
            }
        }
        Ok(())
    }

    /// The `patternProperties` of an object, without those that `regex` cannot compile.
    fn patterns(&mut self, object: Node<'a>) -> Vec<(Regex, Node<'a>)> {
        let compile = |pattern: &String| {
            self.budget.spend(PATTERN_BYTES_MAX + pattern.len() * MATCH_WORK);
            if self.budget.is_spent() {
                return None;
            }
            let mut builder = RegexBuilder::new(pattern);
            let regex = builder.unicode(false).size_limit(PATTERN_BYTES_MAX).dfa_size_limit(PATTERN_BYTES_MAX).build();
            Some((regex.ok()?, object.get("patternProperties").get(pattern)))
        };
        object.keys("patternProperties").filter_map(compile).collect()
    }

    fn is_subset(&mut self, some: &[Value], all: &[Value]) -> bool {
        let mut texts = |values: &[Value]| -> BTreeSet<String> {
            values.iter().map(Value::to_string).inspect(|text| self.budget.spend(16 + text.len())).collect()
        };
        texts(some).is_subset(&texts(all))
    }
}

/// The schemas that apply to a member: its own and those of matching patterns, or else that of additional properties.
fn schemas_of<'a>(object: Node<'a>, key: &str, name: &str, patterns: &[(Regex, Node<'a>)]) -> Vec<Node<'a>> {
    let own = Some(object.get(key).get(name)).filter(|own| !own.value.is_null());
    let matching = patterns.iter().filter(|(regex, _)| regex.is_match(name.as_bytes())).map(|(_, schema)| *schema);
    let schemas: Vec<_> = own.into_iter().chain(matching).collect();
    if schemas.is_empty() { vec![object.get(REST)] } else { schemas }
}

fn bounds(reader: &Value, writer: &Value) -> Verdict {
    let holds = |key: &str, is_looser: fn(f64, f64) -> bool| {
        let holds = match reader[key].as_f64() {
            Some(read) => writer[key].as_f64().is_some_and(|written| is_looser(read, written)),
            // Draft 4 has flags for exclusive bounds.
            None => reader[key] != true || writer[key] == true,
        };
        require(holds, key)
    };
    LOWER_BOUNDS
        .into_iter()
        .chain(["exclusiveMinimum"])
        .try_for_each(|key| holds(key, |read, written| read <= written))?;
    UPPER_BOUNDS
        .into_iter()
        .chain(["exclusiveMaximum"])
        .try_for_each(|key| holds(key, |read, written| read >= written))?;
    holds("multipleOf", |read, written| (written / read - (written / read).round()).abs() < 1e-9)?;
    require(reader["uniqueItems"] != true || writer["uniqueItems"] == true, "uniqueItems")
}
