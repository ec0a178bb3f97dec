//! Avro definitions as a table of types.
//!
//! **What**  [`Definition::read`] reads the JSON of a definition; named types are resolved, so that a type is the same wherever it is
//! defined first. What does not matter for resolution (documentation, logical types, order) is left out.
//!
//! **Invariants**
//! - I1  every number in the table names one of its types.
//! - I2  time and memory are linear in the size of the JSON. Names are compared by a 64-bit hash, so a long namespace is not copied
//!   into each name that inherits it, and messages quote at most 100 characters of a name.
//!
//! **Not here**  Which definitions go together (`resolution`).

mod resolution;

pub(crate) use resolution::Resolution;

use crate::json::Json;
use crate::{DEPTH_MAX, hash};
use std::collections::BTreeMap;

/// Place of a type in the table.
type At = usize;
/// The hash of a field's name or of a type's full name.
type NameId = u64;

#[derive(Debug)]
enum Shape {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Array(At),
    Map(At),
    Union(Box<Union>),
    Fixed { name: Box<Name>, size: u64 },
    Enum { name: Box<Name> },
    Record(Box<Record>),
}

#[derive(Debug)]
struct Union {
    branches: Vec<At>,
    /// The branches that are named types.
    by_name: Index,
}

#[derive(Debug)]
struct Record {
    name: Name,
    fields: Vec<Field>,
    /// The types of the fields.
    by_name: Index,
}

/// A name with its namespace, and the aliases under which a reader knows it.
#[derive(Debug)]
struct Name {
    id: NameId,
    /// Sorted.
    aliases: Vec<NameId>,
    /// For messages; shortened.
    shown: String,
}

#[derive(Debug)]
struct Field {
    /// For messages; shortened.
    shown: String,
    /// Its name, then its aliases.
    names: Vec<NameId>,
    has_default: bool,
    at: At,
}

/// Types by name.
#[derive(Debug, Default)]
struct Index(Vec<(NameId, At)>);

impl Index {
    fn new(mut entries: Vec<(NameId, At)>) -> Self {
        entries.sort_unstable();
        Self(entries)
    }

    fn get(&self, name: NameId) -> Option<At> {
        self.0.binary_search_by_key(&name, |(id, _)| *id).ok().map(|index| self.0[index].1)
    }

    fn duplicate(&self) -> Option<NameId> {
        self.0.array_windows().find(|[a, b]| a.0 == b.0).map(|[a, _]| a.0)
    }
}

impl Shape {
    fn name(&self) -> Option<&Name> {
        match self {
            Self::Fixed { name, .. } | Self::Enum { name } => Some(name),
            Self::Record(record) => Some(&record.name),
            _ => None,
        }
    }
}

/// One definition.
#[derive(Debug)]
pub(crate) struct Definition {
    types: Vec<Shape>,
    root: At,
}

impl Definition {
    /// Reads a definition.
    pub(crate) fn read(json: &Json) -> Result<Self, String> {
        let mut reader = Reader { types: Vec::new(), named: BTreeMap::new() };
        let root = reader.read(json, Namespace::NONE, 0)?;
        Ok(Self { types: reader.types, root })
    }

    pub(crate) fn is_union(&self) -> bool {
        matches!(self.types[self.root], Shape::Union(_))
    }
}

/// The id of a JSON Schema, as Java clients before 2.1 sent it; empty when it has none.
pub(crate) fn json_schema_id(json: &Json) -> Option<&str> {
    let is_one = json.text("type") == Some("object") && json.get("fields").is_none();
    is_one.then(|| json.text("id").unwrap_or_default())
}

/// Removes what makes no difference between two definitions: comments, and the object around a primitive type.
pub(crate) fn normalize(json: &mut Json) {
    match json {
        Json::List(items) => items.iter_mut().for_each(normalize),
        Json::Object(members) => {
            let mut kept = std::mem::take(members).into_vec();
            kept.retain(|(key, _)| &**key != "doc");
            kept.iter_mut().filter(|(key, _)| &**key != "default").for_each(|(_, value)| normalize(value));
            *json = match &kept[..] {
                [(key, Json::Text(name))] if &**key == "type" && primitive(name).is_some() => Json::Text(name.clone()),
                _ => Json::Object(kept.into()),
            };
        }
        _ => (),
    }
}

fn primitive(name: &str) -> Option<Shape> {
    Some(match name {
        "null" => Shape::Null,
        "boolean" => Shape::Boolean,
        "int" => Shape::Int,
        "long" => Shape::Long,
        "float" => Shape::Float,
        "double" => Shape::Double,
        "bytes" => Shape::Bytes,
        "string" => Shape::String,
        _ => return None,
    })
}

/// A namespace, hashed once where it is written (I2).
#[derive(Clone, Copy)]
struct Namespace<'a> {
    text: &'a str,
    /// `None`: there is no namespace.
    id: Option<u64>,
}

impl<'a> Namespace<'a> {
    const NONE: Self = Self { text: "", id: None };

    fn new(text: &'a str) -> Self {
        Self { text, id: (!text.is_empty()).then(|| hash(&text)) }
    }

    /// The namespace and the simple name that `name` has when it is written in this namespace.
    fn split(self, name: &'a str) -> (Self, &'a str) {
        name.rsplit_once('.').map_or((self, name), |(text, simple)| (Self { text, id: Some(hash(&text)) }, simple))
    }

    fn resolve(self, name: &'a str) -> NameId {
        let (space, simple) = self.split(name);
        hash(&(space.id, simple))
    }
}

/// Reads JSON into the table.
struct Reader {
    types: Vec<Shape>,
    named: BTreeMap<NameId, At>,
}

impl Reader {
    fn add(&mut self, shape: Shape) -> At {
        self.types.push(shape);
        self.types.len() - 1 // I1
    }

    /// Reads a type; `space` is the namespace around it.
    fn read(&mut self, json: &Json, space: Namespace<'_>, depth: usize) -> Result<At, String> {
        if depth > DEPTH_MAX {
            return Err(format!("it is nested deeper than {DEPTH_MAX} types"));
        }
        match json {
            Json::Text(name) => self.named(name, space),
            Json::List(branches) => {
                let branches = branches.iter().map(|branch| self.read(branch, space, depth + 1));
                let branches: Vec<At> = branches.collect::<Result<_, _>>()?;
                let named = branches.iter().filter_map(|at| Some((self.types[*at].name()?.id, *at)));
                let by_name = Index::new(named.collect());
                Ok(self.add(Shape::Union(Box::new(Union { branches, by_name }))))
            }
            Json::Object(_) => self.object(json, space, depth),
            Json::Null => Err("null is no type".to_owned()),
            Json::Bool(value) => Err(format!("{value} is no type")),
            Json::Number(value) => Err(format!("{value} is no type")),
        }
    }

    fn named(&mut self, name: &str, space: Namespace<'_>) -> Result<At, String> {
        if let Some(shape) = primitive(name) {
            return Ok(self.add(shape));
        }
        let found = self.named.get(&space.resolve(name)).or_else(|| self.named.get(&Namespace::NONE.resolve(name)));
        found.copied().ok_or_else(|| format!("type '{name:.100}' is not defined before it is used"))
    }

    fn object(&mut self, json: &Json, space: Namespace<'_>, depth: usize) -> Result<At, String> {
        let kind = json.get("type").ok_or("a type without \"type\"")?;
        let Json::Text(kind) = kind else {
            return self.read(kind, space, depth + 1); // {"type": {"type": …}}
        };
        match &**kind {
            "array" => {
                let items = self.read(json.get("items").ok_or("an array without \"items\"")?, space, depth + 1)?;
                Ok(self.add(Shape::Array(items)))
            }
            "map" => {
                let values = self.read(json.get("values").ok_or("a map without \"values\"")?, space, depth + 1)?;
                Ok(self.add(Shape::Map(values)))
            }
            "fixed" => {
                let size = if let Some(Json::Number(size)) = json.get("size") { size.as_u64() } else { None };
                let size = size.ok_or("a fixed type without \"size\"")?;
                self.define(name_of(json, space)?.0, |name| Shape::Fixed { name: Box::new(name), size })
            }
            "enum" => {
                json.texts("symbols").ok_or("an enum without \"symbols\"")?;
                self.define(name_of(json, space)?.0, |name| Shape::Enum { name: Box::new(name) })
            }
            "record" | "error" => self.record(json, space, depth),
            name => self.named(name, space),
        }
    }

    /// Gives a named type its place.
    fn define(&mut self, name: Name, shape: impl FnOnce(Name) -> Shape) -> Result<At, String> {
        if self.named.insert(name.id, self.types.len()).is_some() {
            return Err(format!("type '{}' is defined twice", name.shown));
        }
        Ok(self.add(shape(name)))
    }

    fn record(&mut self, json: &Json, space: Namespace<'_>, depth: usize) -> Result<At, String> {
        let (name, inner) = name_of(json, space)?;
        // It has its place before its fields, which may name it.
        let empty = |name| Shape::Record(Box::new(Record { name, fields: Vec::new(), by_name: Index::default() }));
        let at = self.define(name, empty)?;
        let mut fields = Vec::new();
        for field in json.list("fields").ok_or("a record without \"fields\"")? {
            let name = field.text("name").ok_or("a field without \"name\"")?;
            let shown = format!("{name:.100}");
            let kind = field.get("type").ok_or_else(|| format!("field '{shown}' has no \"type\""))?;
            let at = self.read(kind, inner, depth + 1).map_err(|reason| format!("field '{shown}': {reason}"))?;
            let names = std::iter::once(name).chain(field.texts("aliases").unwrap_or_default());
            let names = names.map(|name| hash(&name)).collect();
            fields.push(Field { shown, names, has_default: field.get("default").is_some(), at });
        }
        let by_name = Index::new(fields.iter().map(|field| (field.names[0], field.at)).collect());
        if let Some(twice) = by_name.duplicate().and_then(|id| fields.iter().find(|field| field.names[0] == id)) {
            return Err(format!("field '{}' is there twice", twice.shown));
        }
        if let Shape::Record(record) = &mut self.types[at] {
            (record.fields, record.by_name) = (fields, by_name);
        }
        Ok(at)
    }
}

/// The name of a named type, and the namespace of the types inside it.
fn name_of<'a>(json: &'a Json, around: Namespace<'a>) -> Result<(Name, Namespace<'a>), String> {
    let name = json.text("name").filter(|name| !name.is_empty()).ok_or("a named type without \"name\"")?;
    let space = json.text("namespace").map_or(around, Namespace::new);
    let mut aliases: Vec<NameId> = json.texts("aliases").iter().flatten().map(|alias| space.resolve(alias)).collect();
    aliases.sort_unstable();
    let (own, simple) = space.split(name);
    let dot = if own.id.is_some() { "." } else { "" };
    let shown = format!("{:.100}{dot}{simple:.100}", own.text);
    let inner = if own.text.is_empty() { Namespace::NONE } else { own };
    Ok((Name { id: space.resolve(name), aliases, shown }, inner))
}
