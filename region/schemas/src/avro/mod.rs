//! Avro definitions as a table of types.
//!
//! [`Definition::read`] parses the JSON of a definition and resolves named types, so that a type is the same wherever it is
//! defined. Anything irrelevant to resolution (documentation, logical types, order) is dropped. The reference for this module and
//! its children is Java Avro 1.12.0 as Pulsar 4.2.4 calls it, even where that departs from the Avro specification.
//!
//! **Invariants**
//! - I1  every index in the table refers to one of its types.
//! - I2  time and memory are linear in the size of the JSON. Names are compared by a 64-bit hash, so a long namespace is not
//!   copied into each name that inherits it, and messages quote at most 100 characters of a name.
//!
//! **Out of scope**  Compatibility of two definitions (`resolution`).

mod aliases;
mod defaults;
mod dependencies;
mod equivalence;
mod names;
mod parser;
mod resolution;

pub(crate) use resolution::Resolution;

use crate::json::Json;
use aliases::Aliases;

/// Index of a type in the table.
type TypeIx = usize;
/// A type of the reader and a type of the writer.
type Pair = (TypeIx, TypeIx);
/// The hash of a name.
type NameId = u64; // I2

#[derive(Clone, Debug)]
enum Shape {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Array(TypeIx),
    Map(TypeIx),
    Union(Box<Union>),
    Fixed { name: Box<Name>, size: u64 },
    Enum(Box<Enum>),
    Record(Box<Record>),
}

#[derive(Clone, Debug, Default)]
struct Union {
    /// None of them is a union.
    branches: Vec<TypeIx>,
    /// Positions in `branches` by [`Shape::branch_key`].
    by_key: Index,
    /// Positions of the records by their names without namespace.
    records: Index,
}

#[derive(Clone, Debug)]
struct Enum {
    name: Name,
    symbols: Index,
    /// The hash of the symbols in their order.
    sequence: u64,
}

#[derive(Clone, Debug)]
struct Record {
    name: Name,
    fields: Vec<Field>,
    /// Positions in `fields`.
    by_name: Index,
}

/// The name of a record, enum or fixed type.
#[derive(Clone, Debug)]
struct Name {
    /// With the namespace.
    full: NameId,
    simple: NameId,
    /// For messages; shortened.
    display: String,
}

#[derive(Clone, Debug)]
struct Field {
    name: NameId,
    /// For messages; shortened.
    display: String,
    default: FieldDefault,
    at: TypeIx,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FieldDefault {
    Absent,
    Usable,
    /// It cannot be encoded as the field's type.
    Unusable,
}

/// The positions of the items of a list, by name.
#[derive(Clone, Debug, Default)]
struct Index(Box<[(NameId, usize)]>);

impl Index {
    fn new(entries: impl Iterator<Item = (NameId, usize)>) -> Self {
        let mut entries: Box<[_]> = entries.collect();
        entries.sort_unstable();
        Self(entries)
    }

    /// The entries of a name, by position.
    fn all(&self, name: NameId) -> &[(NameId, usize)] {
        let from = &self.0[self.0.partition_point(|(id, _)| *id < name)..];
        &from[..from.partition_point(|(id, _)| *id == name)]
    }

    fn get(&self, name: NameId) -> Option<usize> {
        self.all(name).first().map(|(_, position)| *position)
    }

    /// The positions whose name an earlier item has too.
    fn duplicates(&self) -> impl Iterator<Item = usize> {
        self.0.array_windows().filter(|[a, b]| a.0 == b.0).map(|[_, b]| b.1)
    }
}

impl Union {
    fn new(branches: Vec<TypeIx>, types: &[Shape]) -> Self {
        let shapes = branches.iter().map(|at| &types[*at]).zip(0..);
        let by_key = Index::new(shapes.clone().map(|(shape, position)| (shape.branch_key(), position)));
        let records = Index::new(shapes.filter_map(|(shape, position)| Some((shape.record()?.name.simple, position))));
        Self { branches, by_key, records }
    }
}

impl Record {
    /// Builds the index of the fields. The error is a field whose name is taken.
    fn index_fields(&mut self) -> Result<(), &Field> {
        self.by_name = Index::new(self.fields.iter().map(|field| field.name).zip(0..));
        self.by_name.duplicates().next().map_or(Ok(()), |position| Err(&self.fields[position]))
    }
}

impl Shape {
    fn name(&self) -> Option<&Name> {
        match self {
            Self::Fixed { name, .. } => Some(name),
            Self::Enum(symbols) => Some(&symbols.name),
            Self::Record(record) => Some(&record.name),
            _ => None,
        }
    }

    fn record(&self) -> Option<&Record> {
        if let Self::Record(record) = self { Some(record) } else { None }
    }

    /// What must differ between the branches of a union: the full name, or else the kind.
    fn branch_key(&self) -> NameId {
        self.name().map_or_else(|| crate::hash(&std::mem::discriminant(self)), |name| name.full)
    }

    fn describe(&self) -> String {
        match self {
            Self::Null => "null".to_owned(),
            Self::Boolean => "boolean".to_owned(),
            Self::Int => "int".to_owned(),
            Self::Long => "long".to_owned(),
            Self::Float => "float".to_owned(),
            Self::Double => "double".to_owned(),
            Self::Bytes => "bytes".to_owned(),
            Self::String => "string".to_owned(),
            Self::Array(_) => "an array".to_owned(),
            Self::Map(_) => "a map".to_owned(),
            Self::Union(_) => "a union".to_owned(),
            Self::Fixed { name, .. } => format!("fixed '{}'", name.display),
            Self::Enum(symbols) => format!("enum '{}'", symbols.name.display),
            Self::Record(record) => format!("record '{}'", record.name.display),
        }
    }
}

/// One definition.
#[derive(Debug, Default)]
pub(crate) struct Definition {
    types: Vec<Shape>, // I1
    root: TypeIx,
    aliases: Aliases,
    /// Equal for definitions that differ only in documentation and aliases.
    structure: u64,
    has_unusable_default: bool,
    /// Why Java cannot apply a reader's aliases to this definition.
    alias_obstacle: Option<String>,
    /// The first reason why Java's parser refuses the definition.
    warning: Option<String>,
}

impl Definition {
    /// Reads a definition.
    pub(crate) fn read(json: &Json) -> Result<Self, String> {
        parser::parse(json)
    }

    pub(crate) fn is_union(&self) -> bool {
        matches!(self.types[self.root], Shape::Union(_))
    }

    /// Why Java's parser refuses this definition, although its meaning is clear.
    pub(crate) fn warning(&self) -> Option<&str> {
        self.warning.as_deref()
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
