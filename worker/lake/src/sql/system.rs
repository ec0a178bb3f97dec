//! `information_schema`, and the part of `pg_catalog` that tools read to list tables and columns.

mod listing;

use crate::sql::error::failed;
use crate::sql::source::Source;
use crate::sql::types::TYPES;
use base::NamespaceName;
use datafusion::catalog::TableProvider;
use datafusion::common::ResolvedTableReference;
use datafusion::error::Result;
use datafusion::prelude::SessionContext;
use listing::{Listing, Topics};
use postgres_wire::sql_state;
use std::sync::Arc;

/// A schema, a name, the columns, and the rest of the query. `/topics` and `/columns` are a [`Listing`], and no topic's name.
const VIEWS: [(&str, &str, &str, &str); 10] = [
    ("information_schema", "schemata", "DISTINCT table_catalog AS catalog_name, table_schema AS schema_name", TOPICS),
    ("information_schema", "tables", "table_catalog, table_schema, table_name, 'BASE TABLE' AS table_type", TOPICS),
    (
        "information_schema",
        "columns",
        "table_catalog, table_schema, table_name, column_name, ordinal_position, NULL::text AS column_default, \
         'YES' AS is_nullable, format_type(type_oid) AS data_type",
        COLUMNS,
    ),
    ("pg_catalog", "pg_namespace", "DISTINCT schema_oid AS oid, table_schema AS nspname, 10 AS nspowner", TOPICS),
    (
        "pg_catalog",
        "pg_tables",
        "table_schema AS schemaname, table_name AS tablename, table_catalog AS tableowner",
        TOPICS,
    ),
    (
        "pg_catalog",
        "pg_class",
        "oid, table_name AS relname, schema_oid AS relnamespace, 'r' AS relkind, 10 AS relowner, 0 AS relam, \
         0 AS relchecks, false AS relhasindex, false AS relhasrules, false AS relhastriggers, false AS relrowsecurity, \
         false AS relforcerowsecurity, false AS relispartition, 0 AS reltablespace, 0 AS reloftype, \
         0 AS reltoastrelid, 'p' AS relpersistence, 'd' AS relreplident",
        TOPICS,
    ),
    (
        "pg_catalog",
        "pg_attribute",
        "oid AS attrelid, column_name AS attname, type_oid AS atttypid, ordinal_position AS attnum, -1 AS atttypmod, \
         -1 AS attlen, false AS attnotnull, false AS atthasdef, false AS attisdropped, '' AS attidentity, \
         '' AS attgenerated, 'p' AS attstorage, '' AS attcompression, -1 AS attstattarget",
        COLUMNS,
    ),
    ("pg_catalog", "pg_am", "0 AS oid, '' AS amname", NO_ROWS),
    ("pg_catalog", "pg_attrdef", "0 AS adrelid, 0 AS adnum, '' AS adbin", NO_ROWS),
    ("pg_catalog", "pg_description", "0 AS objoid, NULL::text AS classoid, 0 AS objsubid, '' AS description", NO_ROWS),
];
const TOPICS: &str = r#"FROM "/topics""#;
const COLUMNS: &str = r#"FROM "/columns""#;
const NO_ROWS: &str = "WHERE false";

/// The query of a system table; `None` for any other name. The tables of `pg_catalog` are visible in every namespace.
pub(crate) fn view(name: &ResolvedTableReference) -> Result<Option<String>> {
    let (schema, table) = (&*name.schema, &*name.table);
    match VIEWS.iter().find(|view| view.1 == table && [schema, "pg_catalog"].contains(&view.0)) {
        Some((.., columns, rest)) => Ok(Some(format!("SELECT {columns} {rest}"))),
        None if table == "pg_type" => {
            let rows = TYPES
                .map(|(kind, _)| format!("({}, '{kind:?}', {})", kind as u32, kind.bytes()))
                .join(",")
                .to_lowercase();
            Ok(Some(format!(
                "SELECT *, 11 AS typnamespace, 'b' AS typtype, 0 AS typbasetype, 0 AS typelem, 0 AS typarray, \
                 -1 AS typtypmod, false AS typnotnull FROM (VALUES {rows}) AS types(oid, typname, typlen)"
            )))
        }
        None if VIEWS.iter().any(|view| view.0 == schema) => {
            let reason =
                format!("{schema}.{table} is not supported; use information_schema.schemata, tables or columns");
            Err(failed(sql_state::UNDEFINED_TABLE, reason))
        }
        None => Ok(None),
    }
}

pub(crate) struct Catalog(Arc<Topics>);

impl Catalog {
    pub(crate) fn new(source: &Arc<Source>, namespace: &NamespaceName, has_one_tenant: bool) -> Self {
        Self(Arc::new(Topics {
            source: Arc::clone(source),
            namespace: namespace.clone(),
            has_one_tenant,
            names: Default::default(),
        }))
    }

    pub(crate) async fn provider(&self, context: &SessionContext, view: &str) -> Result<Arc<dyn TableProvider>> {
        for (name, has_columns) in [(r#""/topics""#, false), (r#""/columns""#, true)] {
            context.deregister_table(name)?;
            context.register_table(name, Arc::new(Listing { topics: Arc::clone(&self.0), has_columns }))?;
        }
        Ok(Box::pin(context.sql(view)).await?.into_view())
    }
}
