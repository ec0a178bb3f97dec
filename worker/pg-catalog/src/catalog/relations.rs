//! The relations of `pg_catalog` and `information_schema`, with the columns that they have in PostgreSQL 15.

use super::{Column, INFORMATION_SCHEMA_OID, PG_CATALOG_OID};
use crate::types::{Class, Type};
use crate::value::{Row, Value};
use std::collections::BTreeMap;
use std::sync::{LazyLock, OnceLock};

pub(crate) static RELATIONS: LazyLock<Vec<Relation>> =
    LazyLock::new(|| include_str!("../../data/relations.tsv").lines().filter_map(Relation::parse).collect());

#[derive(Debug)]
pub struct Relation {
    pub schema: &'static str,
    pub name: &'static str,
    pub(crate) oid: u32,
    /// As in `pg_class.relkind`.
    pub(crate) kind: &'static str,
    /// `NAME:TYPE` for each column, and `!` if it is never null.
    definition: &'static str,
    layout: OnceLock<Layout>,
}

#[derive(Debug, Default)]
struct Layout {
    columns: Vec<Column>,
    positions: BTreeMap<&'static str, usize>,
    defaults: Vec<Value>,
}

impl Relation {
    fn parse(line: &'static str) -> Option<Self> {
        let [oid, schema, name, kind, definition] = *line.splitn(5, '\t').collect::<Vec<_>>().first_chunk()?;
        Some(Self { oid: oid.parse().ok()?, schema, name, kind, definition, layout: OnceLock::new() })
    }

    pub fn find(schema: &str, name: &str) -> Option<&'static Self> {
        RELATIONS.iter().find(|relation| relation.name == name && relation.schema == schema)
    }

    pub(crate) fn with_oid(oid: u32) -> Option<&'static Self> {
        RELATIONS.binary_search_by_key(&oid, |relation| relation.oid).ok().map(|index| &RELATIONS[index])
    }

    pub(crate) fn schema_oid(&self) -> u32 {
        if self.schema == "pg_catalog" { PG_CATALOG_OID } else { INFORMATION_SCHEMA_OID }
    }

    pub fn columns(&self) -> &[Column] {
        &self.layout().columns
    }

    fn layout(&self) -> &Layout {
        self.layout.get_or_init(|| {
            let mut layout = Layout::default();
            for (name, oid) in self.definition.split(' ').filter_map(|column| column.split_once(':')) {
                let kind = oid.trim_end_matches('!').parse().map_or(Type::TEXT, Type);
                let is_nullable = !oid.ends_with('!');
                layout.positions.insert(name, layout.columns.len());
                layout.columns.push(Column { name: name.to_owned(), kind, digits: None, is_nullable });
                layout.defaults.push(match kind.class() {
                    Class::Bool => false.into(),
                    _ if is_nullable => Value::Null,
                    Class::Integer => 0.into(),
                    Class::Array => Value::Array(Row::default()),
                    Class::Text | Class::Opaque => "".into(),
                });
            }
            layout
        })
    }

    pub(crate) fn position(&self, column: &str) -> Option<usize> {
        self.layout().positions.get(column).copied()
    }

    /// The other columns are false, null if they may be, or else zero or empty. Fields without a column are left out.
    pub(crate) fn row(&self, fields: Vec<(&str, Value)>) -> Row {
        let mut row = self.layout().defaults.clone();
        for (name, value) in fields {
            if let Some(position) = self.position(name) {
                row[position] = value;
            }
        }
        row.into()
    }
}
