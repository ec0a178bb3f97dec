//! Application of a reader's aliases to the writer's definition.
//!
//! Before it compares two definitions, Java Avro renames every type and field of the writer for which the reader has an alias. A
//! field alias applies only in the record of the same full name, after that record was renamed.

use super::{Definition, Name, NameId, Shape, Union};
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(super) struct Aliases {
    /// From a full name to the reader's full and simple name.
    types: BTreeMap<NameId, (NameId, NameId)>,
    /// From a record's full name and a field's alias to the field's name.
    fields: BTreeMap<(NameId, NameId), NameId>,
}

impl Aliases {
    pub(super) fn add_type(&mut self, alias: NameId, name: &Name) {
        self.types.insert(alias, (name.full, name.simple));
    }

    pub(super) fn add_field(&mut self, record: NameId, alias: NameId, name: NameId) {
        self.fields.insert((record, alias), name);
    }

    fn rename(&self, name: &mut Name) {
        if let Some(renamed) = self.types.get(&name.full) {
            (name.full, name.simple) = *renamed;
        }
    }
}

/// The writer's definition with the reader's names; `None` when there is nothing to rename.
pub(super) fn apply(reader: &Definition, writer: &Definition, is_lenient: bool) -> Result<Option<Definition>, String> {
    let aliases = &reader.aliases;
    if (aliases.types.is_empty() && aliases.fields.is_empty()) || reader.structure == writer.structure {
        return Ok(None);
    }
    // Java has no verdict on a definition that it cannot parse, so its further restrictions do not apply there.
    if let (Some(obstacle), None, false) = (&writer.alias_obstacle, &writer.warning, is_lenient) {
        return Err(format!("Java Avro cannot apply aliases to the writer's schema, in which {obstacle}"));
    }
    let mut types = writer.types.clone();
    for shape in &mut types {
        match shape {
            Shape::Fixed { name, .. } => aliases.rename(name),
            Shape::Enum(symbols) => aliases.rename(&mut symbols.name),
            Shape::Record(record) => {
                aliases.rename(&mut record.name);
                for field in &mut record.fields {
                    field.name = *aliases.fields.get(&(record.name.full, field.name)).unwrap_or(&field.name);
                }
                if let (Err(field), false) = (record.index_fields(), is_lenient) {
                    return Err(format!(
                        "an alias gives the written field '{}' the same name as another one",
                        field.display
                    ));
                }
            }
            _ => (),
        }
    }
    for (at, shape) in writer.types.iter().enumerate() {
        let Shape::Union(before) = shape else { continue };
        let union = Union::new(before.branches.clone(), &types);
        let is_checked = !is_lenient && before.by_key.duplicates().next().is_none();
        if let Some(position) = union.by_key.duplicates().next().filter(|_| is_checked) {
            let branch = types[union.branches[position]].describe();
            return Err(format!("an alias gives the written {branch} the same name as another branch of its union"));
        }
        types[at] = Shape::Union(Box::new(union));
    }
    Ok(Some(Definition { types, root: writer.root, ..Definition::default() }))
}
