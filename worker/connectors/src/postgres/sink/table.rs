//! The description of the target table.

use crate::framework::Error;
use crate::postgres::database::Database;
use crate::postgres::settings::{InsertMode, SinkSettings};
use crate::postgres::types::ColumnType;
use serde::Deserialize;
use std::collections::BTreeMap;

#[derive(Deserialize)]
pub(super) struct Table {
    /// This and `name`, which includes it, are quoted for SQL.
    pub(super) schema: String,
    pub(super) name: String,
    pub(super) columns: Vec<Column>,
    /// Indexes of `columns`. Without a key, rows are only inserted.
    #[serde(skip)]
    pub(super) key: Vec<usize>,
    #[serde(skip)]
    by_name: BTreeMap<String, usize>,
}

#[derive(Deserialize)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) kind: ColumnType,
    /// The base type without its length, because an explicit cast would silently cut a long value.
    pub(super) cast: String,
    /// For times, the digits of a second, or -1.
    pub(super) modifier: i32,
    /// It has neither null nor a default.
    pub(super) is_required: bool,
    pub(super) is_generated: bool,
    pub(super) is_updatable: bool,
    is_primary: bool,
}

impl Table {
    pub(super) async fn describe(database: &Database, settings: &SinkSettings) -> Result<Self, Error> {
        let query = format!(
            "SELECT json_build_object('schema', quote_ident(nspname), 'name', format('%I.%I', nspname, relname), 'columns', ARRAY(
               SELECT json_build_object('name', attname, 'kind', base::int8, 'cast', format_type(base, -1), 'modifier', atttypmod,
                 'is_required', attnotnull AND NOT atthasdef AND attidentity = '',
                 'is_generated', attgenerated <> '', 'is_updatable', attidentity <> 'a',
                 'is_primary', EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p' AND attnum = ANY(conkey)))
               FROM pg_attribute, LATERAL (
                 WITH RECURSIVE chain(base, depth) AS (SELECT atttypid, 0 UNION ALL
                   SELECT (SELECT typbasetype FROM pg_type WHERE oid = base), depth + 1 FROM chain WHERE base <> 0)
                 SELECT base FROM chain WHERE base <> 0 ORDER BY depth DESC LIMIT 1) types
               WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum))
             FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
             WHERE relkind IN ('r', 'p', 'v') AND {} ORDER BY nspname, relname LIMIT 1",
            settings.table_name.condition()
        );
        let missing =
            || Error(format!("table {} does not exist; create it, or correct tableName", settings.table_name));
        database.query::<Self>(&query).await?.pop().ok_or_else(missing)?.indexed(settings)
    }

    fn indexed(mut self, settings: &SinkSettings) -> Result<Self, Error> {
        let names = self.columns.iter().map(|column| column.name.clone()).zip(0..);
        self.by_name.extend(names.clone().map(|(name, index)| (name.to_lowercase(), index)).chain(names));
        let find = |name: &String| {
            self.find(name)
                .ok_or_else(|| Error(format!("table {} has no column {name}; correct the setting key", self.name)))
        };
        self.key = match settings.insert_mode {
            InsertMode::Insert => Vec::new(),
            _ if settings.key.is_empty() => {
                (0..self.columns.len()).filter(|index| self.columns[*index].is_primary).collect()
            }
            _ => settings.key.iter().map(find).collect::<Result<_, _>>()?,
        };
        self.key.sort_unstable();
        self.key.dedup();
        Ok(self)
    }

    /// Ignores letter case, unless a column has exactly this name.
    pub(super) fn find(&self, name: &str) -> Option<usize> {
        self.by_name.get(name).or_else(|| self.by_name.get(&name.to_lowercase())).copied()
    }
}
