//! The tables that a change of the target can reach, through the actions of foreign keys or through inheritance.
//!
//! Sinks are not ordered with each other. An action that changes the table of another sink can therefore undo that sink's newer
//! work. PostgreSQL's counters of changed rows reveal such an action before the commit.

use super::positions;
use super::table::Table;
use crate::framework::Error;
use crate::postgres::database::Database;
use serde::Deserialize;

pub(super) const REMEDY: &str = "drop the foreign key, or set session_replication_role to replica for the sink's role";

#[derive(Deserialize)]
pub(super) struct Related {
    oid: u32,
    /// Quoted for SQL. A partition has the schema and name of its root.
    schema: String,
    pub(super) name: String,
    /// It inherits from the target; otherwise an action reaches it.
    pub(super) is_child: bool,
    /// A sink writes it.
    #[serde(skip)]
    pub(super) is_copy: bool,
}

pub(super) async fn find(database: &Database, table: &Table) -> Result<Vec<Related>, Error> {
    let oid = table.oid;
    let query = format!(
        "WITH RECURSIVE reached(oid) AS (SELECT {oid}::oid UNION
           SELECT conrelid FROM pg_constraint JOIN reached ON confrelid = reached.oid
           WHERE (confdeltype NOT IN ('a', 'r') OR confupdtype NOT IN ('a', 'r'))
             AND current_setting('session_replication_role') <> 'replica')
         SELECT json_build_object('oid', related.oid::int8, 'is_child', is_child,
           'schema', quote_ident(nspname), 'name', format('%I.%I', nspname, relname))
         FROM (SELECT oid, false AS is_child FROM reached UNION SELECT inhrelid, true FROM pg_inherits WHERE inhparent = {oid}) related
           JOIN pg_class c ON c.oid = coalesce(pg_partition_root(related.oid)::oid, related.oid)
           JOIN pg_namespace n ON n.oid = relnamespace
         WHERE {oid} NOT IN (c.oid, related.oid)"
    );
    let mut tables = database.query::<Related>(&query).await?;
    tables.sort_by(|a, b| a.schema.cmp(&b.schema));
    for group in tables.chunk_by_mut(|a, b| a.schema == b.schema) {
        let targets = positions::targets(database, &group[0].schema).await?;
        group.iter_mut().for_each(|one| one.is_copy = targets.as_ref().is_none_or(|all| all.contains(&one.name)));
    }
    Ok(tables)
}

/// For each table, a number that grows when this connection updates or deletes its rows.
pub(super) async fn changed_rows(database: &Database, tables: &[&Related]) -> Result<Vec<u64>, Error> {
    let Some(first) = tables.first() else { return Ok(Vec::new()) };
    let oids: Vec<_> = tables.iter().map(|table| table.oid).collect();
    let query = format!(
        "SELECT pg_stat_get_xact_tuples_updated(oid) + pg_stat_get_xact_tuples_deleted(oid)
         FROM unnest(ARRAY{oids:?}::oid[]) oid WHERE current_setting('track_counts')::bool"
    );
    let counts = database.query(&query).await?;
    if counts.is_empty() {
        return Err(Error::new(format!(
            "a foreign key can change table {} unnoticed; turn on track_counts, {REMEDY}",
            first.name
        )));
    }
    Ok(counts)
}
