//! Parser from the JSON of an Avro definition to the table of types.
//!
//! One pass in text order, with an explicit stack, and a second one for forward references. A definition without a clear meaning
//! is an error. One that only Java's parser rejects gets a warning, because clients in other languages register and use such
//! definitions.

use super::defaults::RecordSource;
use super::names::{Namespace, is_identifier};
use super::{
    Definition, Enum, Field, FieldDefault, Index, Name, NameId, Record, Shape, TypeIx, Union, defaults, primitive,
};
use crate::hash;
use crate::json::Json;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Members of a type that are not its properties.
const TYPE_KEYS: &[&str] =
    &["aliases", "doc", "fields", "items", "name", "namespace", "size", "symbols", "type", "values"];
/// Members of a field that are not hashed as they are written.
const FIELD_KEYS: &[&str] = &["aliases", "doc", "order", "type"];
/// The largest array of a JVM.
const FIXED_SIZE_MAX: u64 = (1 << 31) - 9;
const NAME_RULE: &str = "use letters, digits and '_', and no digit first";

/// Where a type is used.
#[derive(Clone, Copy)]
enum TypeUse {
    Root,
    /// In an array or map.
    Element(TypeIx),
    Branch(TypeIx, usize),
    Field(TypeIx, usize),
}

enum Task<'a> {
    Type(&'a Json, TypeUse),
    /// The remaining branches of a union.
    Branches(&'a [Json], TypeIx),
    /// The remaining fields of a record.
    Fields(&'a [Json], TypeIx),
}

/// A task, with the namespace and the name of the field around it.
type Frame<'a> = (Task<'a>, Namespace<'a>, Option<&'a str>);

struct Parser<'a> {
    definition: Definition,
    stack: Vec<Frame<'a>>,
    /// The namespace and the field around the current task.
    space: Namespace<'a>,
    field: Option<&'a str>,
    /// Named types, and whether they have properties.
    named: BTreeMap<NameId, (TypeIx, bool)>,
    /// The aliases of named types.
    aliases: Vec<(TypeIx, NameId)>,
    /// Every use of a type, in the order of the text.
    uses: Vec<TypeIx>,
    /// Names that were used before their definition.
    forward: Vec<(TypeUse, NameId, &'a str, Option<&'a str>)>,
    records: BTreeMap<TypeIx, RecordSource<'a>>,
    structure: DefaultHasher,
}

pub(super) fn parse(json: &Json) -> Result<Definition, String> {
    let mut parser = Parser {
        definition: Definition::default(),
        stack: vec![(Task::Type(json, TypeUse::Root), Namespace::NONE, None)],
        space: Namespace::NONE,
        field: None,
        named: BTreeMap::new(),
        aliases: Vec::new(),
        uses: Vec::new(),
        forward: Vec::new(),
        records: BTreeMap::new(),
        structure: DefaultHasher::new(),
    };
    parser.run().map_err(|reason| parser.locate(&reason))?;
    parser.collect_aliases();
    parser.definition.structure = parser.structure.finish();
    defaults::check(&mut parser.definition, &parser.records);
    Ok(parser.definition)
}

impl<'a> Parser<'a> {
    fn run(&mut self) -> Result<(), String> {
        while let Some((task, space, field)) = self.stack.pop() {
            self.space = space;
            self.field = field;
            match task {
                Task::Type(json, target) => self.read_type(json, target)?,
                Task::Branches(branches, union) => self.next_branch(branches, union),
                Task::Fields(fields, record) => self.next_field(fields, record)?,
            }
        }
        for (target, id, name, field) in std::mem::take(&mut self.forward) {
            self.field = field;
            let (at, _) = self.named.get(&id).ok_or_else(|| format!("type '{name:.100}' is not defined"))?;
            self.attach(target, *at);
        }
        self.field = None;
        for at in 0..self.definition.types.len() {
            let types = &mut self.definition.types;
            let Shape::Union(union) = &mut types[at] else { continue };
            let union = Union::new(std::mem::take(&mut union.branches), types);
            let twice = union.by_key.duplicates().next().map(|position| types[union.branches[position]].describe());
            types[at] = Shape::Union(Box::new(union));
            if let Some(twice) = twice {
                self.warn(format_args!("a union has {twice} twice"));
            }
        }
        Ok(())
    }

    /// Of several types with the same alias, the one that is used last gets it.
    fn collect_aliases(&mut self) {
        let mut last_use = vec![0; self.definition.types.len()];
        self.uses.iter().enumerate().for_each(|(position, at)| last_use[*at] = position);
        self.aliases.sort_by_key(|(at, _)| last_use[*at]);
        for (at, alias) in &self.aliases {
            if let Some(name) = self.definition.types[*at].name() {
                self.definition.aliases.add_type(*alias, name);
            }
        }
    }

    fn locate(&self, reason: &str) -> String {
        self.field.map_or_else(|| reason.to_owned(), |field| format!("field '{field:.100}': {reason}"))
    }

    fn warn(&mut self, reason: std::fmt::Arguments<'_>) {
        if self.definition.warning.is_none() {
            self.definition.warning = Some(self.locate(&reason.to_string()));
        }
    }

    fn push(&mut self, task: Task<'a>) {
        self.stack.push((task, self.space, self.field));
    }

    fn add(&mut self, shape: Shape, target: TypeUse) -> TypeIx {
        let at = self.definition.types.len(); // Definition I1
        self.definition.types.push(shape);
        self.attach(target, at);
        at
    }

    fn attach(&mut self, target: TypeUse, at: TypeIx) {
        self.uses.push(at);
        let (TypeUse::Element(parent) | TypeUse::Branch(parent, _) | TypeUse::Field(parent, _)) = target else {
            self.definition.root = at;
            return;
        };
        match (&mut self.definition.types[parent], target) {
            (Shape::Array(element) | Shape::Map(element), _) => *element = at,
            (Shape::Union(union), TypeUse::Branch(_, position)) => union.branches[position] = at,
            (Shape::Record(record), TypeUse::Field(_, position)) => record.fields[position].at = at,
            _ => (),
        }
    }

    fn read_type(&mut self, json: &'a Json, target: TypeUse) -> Result<(), String> {
        match json {
            Json::Text(name) => self.reference(name, target),
            Json::List(branches) => {
                branches.len().hash(&mut self.structure);
                let union = self.add(Shape::Union(Box::default()), target);
                self.push(Task::Branches(branches, union));
            }
            Json::Object(_) => match json.get("type").ok_or("a type without \"type\"")? {
                Json::Text(kind) => self.read_object(json, kind, target)?,
                inner => {
                    self.warn(format_args!("a type is wrapped in an extra {{\"type\": ...}}"));
                    self.push(Task::Type(inner, target));
                }
            },
            Json::Null => return Err("null is not a type".to_owned()),
            Json::Bool(value) => return Err(format!("{value} is not a type")),
            Json::Number(value) => return Err(format!("{value} is not a type")),
        }
        Ok(())
    }

    fn reference(&mut self, name: &'a str, target: TypeUse) {
        if let Some(shape) = primitive(name) {
            name.hash(&mut self.structure);
            self.add(shape, target);
            return;
        }
        if name.starts_with('.') {
            self.warn(format_args!("the reference '{name:.100}' begins with a dot"));
        }
        // A type without a namespace is found from within one only if it is defined first.
        let ids = [self.space.resolve(name), Namespace::NONE.resolve(name)];
        let id = ids.into_iter().find(|id| self.named.contains_key(id)).unwrap_or(ids[0]);
        id.hash(&mut self.structure);
        match self.named.get(&id) {
            Some(&(at, _)) => self.attach(target, at),
            None => self.forward.push((target, id, name, self.field)),
        }
    }

    fn read_object(&mut self, json: &'a Json, kind: &'a str, target: TypeUse) -> Result<(), String> {
        match kind {
            "array" | "map" => {
                let (shape, element) = match kind {
                    "array" => (Shape::Array(0), json.get("items").ok_or("an array without \"items\"")?),
                    _ => (Shape::Map(0), json.get("values").ok_or("a map without \"values\"")?),
                };
                kind.hash(&mut self.structure);
                let at = self.add(shape, target);
                self.push(Task::Type(element, TypeUse::Element(at)));
            }
            "fixed" => {
                let size = if let Some(Json::Number(size)) = json.get("size") { size.as_u64() } else { None };
                let size = size.ok_or("a fixed type without \"size\"")?;
                if size > FIXED_SIZE_MAX {
                    self.warn(format_args!("a fixed type has more than {FIXED_SIZE_MAX} bytes"));
                }
                (kind, size).hash(&mut self.structure);
                let name = Box::new(self.read_name(json, false)?);
                self.define(Shape::Fixed { name, size }, json, target)?;
            }
            "enum" => {
                let symbols = self.read_enum(json)?;
                self.define(Shape::Enum(Box::new(symbols)), json, target)?;
            }
            "record" | "error" => {
                let name = self.read_name(json, true)?;
                let fields = json.list("fields").ok_or("a record without \"fields\"")?;
                ("record", fields.len()).hash(&mut self.structure);
                let record = Record { name, fields: Vec::new(), by_name: Index::default() };
                let at = self.define(Shape::Record(Box::new(record)), json, target)?;
                self.records.insert(at, RecordSource { fields, end: None });
                self.push(Task::Fields(fields, at));
            }
            name => {
                self.reference(name, target);
                if primitive(name).is_none() {
                    return Ok(());
                }
            }
        }
        properties(json).for_each(|property| property.hash(&mut self.structure));
        Ok(())
    }

    /// Reads the name and aliases of a type, and enters its namespace.
    fn read_name(&mut self, json: &'a Json, is_record: bool) -> Result<Name, String> {
        let written = json.text("name").filter(|name| !name.is_empty()).ok_or("a named type without \"name\"")?;
        let (space, simple) = json.text("namespace").map_or(self.space, Namespace::new).split(written);
        let name = space.name(simple);
        if !space.admits(simple) {
            self.warn(format_args!("'{}' is not a valid type name: {NAME_RULE}", name.display));
        }
        if is_record {
            self.check_dollar(simple);
        }
        for alias in self.read_aliases(json) {
            if !is_identifier(space.split(alias).1) {
                self.warn(format_args!("'{alias:.100}' is not a valid alias: {NAME_RULE}"));
            }
            self.aliases.push((self.definition.types.len(), space.resolve(alias)));
        }
        name.full.hash(&mut self.structure);
        self.space = space;
        Ok(name)
    }

    fn read_aliases(&mut self, json: &'a Json) -> Vec<&'a str> {
        let aliases = json.texts("aliases");
        if aliases.is_none() && json.get("aliases").is_some() {
            self.warn(format_args!("\"aliases\" is not an array of strings"));
        }
        aliases.unwrap_or_default()
    }

    /// Java applies aliases with Avro's own rule for names, which is stricter than Pulsar's.
    fn check_dollar(&mut self, name: &str) {
        if name.contains('$') {
            self.definition.alias_obstacle.get_or_insert_with(|| format!("the name '{name:.100}' contains '$'"));
        }
    }

    fn read_enum(&mut self, json: &'a Json) -> Result<Enum, String> {
        let name = self.read_name(json, false)?;
        let texts = json.texts("symbols").ok_or("an enum without \"symbols\"")?;
        let symbols = Index::new(texts.iter().map(hash).zip(0..));
        if let Some(symbol) = texts.iter().find(|symbol| !is_identifier(symbol)) {
            self.warn(format_args!("'{symbol:.100}' is not a valid enum symbol: {NAME_RULE}"));
        }
        if let Some(position) = symbols.duplicates().next() {
            self.warn(format_args!("enum '{}' has the symbol '{:.100}' twice", name.display, texts[position]));
        }
        if let Some(default) = json.text("default").filter(|default| !texts.contains(default)) {
            self.warn(format_args!(
                "the default '{default:.100}' of enum '{}' is not one of its symbols",
                name.display
            ));
        }
        let sequence = hash(&texts);
        ("enum", sequence).hash(&mut self.structure);
        Ok(Enum { name, symbols, sequence })
    }

    /// Adds a named type. References to a name that is defined twice mean the first definition.
    fn define(&mut self, shape: Shape, json: &Json, target: TypeUse) -> Result<TypeIx, String> {
        let own = (self.definition.types.len(), properties(json).next().is_some());
        let (first, has_properties) = *self.named.entry(shape.branch_key()).or_insert(own);
        // Java compares the first definition with the second before it has read the second one's properties and fields.
        let is_allowed = match (self.definition.types.get(first), &shape) {
            (None, _) => true,
            (Some(Shape::Record(_)), Shape::Record(_)) => self.records[&first].end.is_none(),
            (Some(Shape::Enum(one)), Shape::Enum(other)) => one.sequence == other.sequence && !has_properties,
            (Some(Shape::Fixed { size, .. }), Shape::Fixed { size: other, .. }) => size == other && !has_properties,
            _ => false,
        };
        if !is_allowed {
            return Err(format!("{} is defined twice: refer to it by name the second time", shape.describe()));
        }
        Ok(self.add(shape, target))
    }

    fn next_branch(&mut self, branches: &'a [Json], at: TypeIx) {
        let Some((mut branch, rest)) = branches.split_first() else { return };
        self.push(Task::Branches(rest, at));
        while let Some(inner) = branch.get("type").filter(|inner| inner.as_text().is_none()) {
            self.warn(format_args!("a type is wrapped in an extra {{\"type\": ...}}"));
            branch = inner;
        }
        if let Json::List(nested) = branch {
            self.warn(format_args!("a union contains a union"));
            self.push(Task::Branches(nested, at));
        } else if let Shape::Union(union) = &mut self.definition.types[at] {
            let target = TypeUse::Branch(at, union.branches.len());
            union.branches.push(0);
            self.push(Task::Type(branch, target));
        }
    }

    fn next_field(&mut self, fields: &'a [Json], at: TypeIx) -> Result<(), String> {
        let end = self.definition.types.len();
        let Shape::Record(record) = &mut self.definition.types[at] else { return Ok(()) };
        let Some((json, rest)) = fields.split_first() else {
            self.records.entry(at).and_modify(|source| source.end = Some(end));
            return record.index_fields().map_err(|twice| format!("field '{}' is there twice", twice.display));
        };
        let name = json.text("name").ok_or("a field without \"name\"")?;
        let kind = json.get("type").ok_or_else(|| format!("field '{name:.100}' has no \"type\""))?;
        let owner = record.name.full;
        let target = TypeUse::Field(at, record.fields.len());
        let field = Field { name: hash(&name), display: format!("{name:.100}"), default: FieldDefault::Absent, at: 0 };
        record.fields.push(field);
        self.push(Task::Fields(rest, at));
        self.field = Some(name);
        self.push(Task::Type(kind, target));

        if !is_identifier(name) {
            self.warn(format_args!("its name is not valid: {NAME_RULE}"));
        }
        self.check_dollar(name);
        let order = json.get("order").map_or(Some("ascending"), Json::as_text).unwrap_or_default();
        let order = ["ascending", "descending", "ignore"].iter().position(|known| known.eq_ignore_ascii_case(order));
        if order.is_none() {
            self.warn(format_args!("\"order\" is not ascending, descending or ignore"));
        }
        for alias in self.read_aliases(json) {
            self.definition.aliases.add_field(owner, hash(&alias), hash(&name));
        }
        order.hash(&mut self.structure);
        let members = json.members().iter().filter(|(key, _)| !FIELD_KEYS.contains(&&**key));
        members.for_each(|member| member.hash(&mut self.structure));
        Ok(())
    }
}

/// The members of a type that Avro does not define, such as `logicalType`.
fn properties(json: &Json) -> impl Iterator<Item = &(Box<str>, Json)> {
    let is_enum = json.text("type") == Some("enum");
    json.members().iter().filter(move |(key, _)| !(TYPE_KEYS.contains(&&**key) || (is_enum && &**key == "default")))
}
