//! Finds the tables to capture, and keeps the source's publication equal to them.

use super::session::Session;
use crate::framework::Error;
use crate::postgres::database::list;
use crate::postgres::name::TableName;
use crate::postgres::settings::Format;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use serde::{Deserialize, Serialize};

pub(super) const TABLES_MAX: usize = 1000;

/// If any field changes, the table needs a new snapshot.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Table {
    pub(super) oid: u32,
    pub(super) schema: String,
    pub(super) name: String,
    pub(super) is_partitioned: bool,
    /// In the order of the index.
    pub(super) key: Vec<String>,
    /// The OID in `pg_publication_rel`, which reveals that a table was removed and added again.
    pub(super) membership: Option<u32>,
}

impl Table {
    pub(super) fn quoted(&self) -> String {
        format!("{}.{}", escape_identifier(&self.schema), escape_identifier(&self.name))
    }

    /// Includes partitions, but not tables that inherit from it.
    pub(super) fn scope(&self) -> String {
        format!("{}{}", if self.is_partitioned { "" } else { "ONLY " }, self.quoted())
    }
}

#[derive(Deserialize)]
struct Candidate {
    #[serde(flatten)]
    table: Table,
    has_identity: bool,
    is_owned: bool,
    is_readable: bool,
    is_published: bool,
}

impl Candidate {
    fn problem(&self, session: &Session<'_>) -> Option<&'static str> {
        let (settings, table) = (session.settings, &self.table);
        Some(if !self.has_identity {
            "publishing a table without a replica identity would make its UPDATEs fail; add a primary key, or set \
             REPLICA IDENTITY FULL on it and its partitions"
        } else if table.key.is_empty() && settings.format == Format::Rows {
            "the format rows needs a key; add a primary key, or use the format events"
        } else if settings.publication_name.is_some() && !self.is_published {
            "the publication must have it, with all operations, rows and columns, and with publish_via_partition_root \
             if it is partitioned; alter the publication"
        } else if settings.publication_name.is_none() && !self.is_owned && table.membership.is_none() {
            "only its owner can publish it; let the owner create a publication, and set publicationName"
        } else if settings.snapshot && !self.is_readable {
            "the role cannot read it; grant SELECT on it"
        } else {
            return None;
        })
    }
}

#[derive(Default)]
pub(super) struct Selection {
    pub(super) tables: Vec<Table>,
    /// Problems of tables that the settings name.
    pub(super) errors: Vec<String>,
    /// Problems of tables that only a wildcard matches.
    pub(super) warnings: Vec<String>,
}

fn query(session: &Session<'_>) -> String {
    let names: Vec<_> = session.settings.tables.iter().map(TableName::condition).collect();
    let (names, publication) = (names.join(" OR "), escape_literal(&session.publication()));
    // The stream lacks generated columns, so an index with one identifies no row.
    format!(
        "WITH keys AS NOT MATERIALIZED (
           SELECT indrelid, (indkey::int2[])[0:indnkeyatts - 1] AS columns FROM pg_index JOIN pg_class t ON t.oid = indrelid
           WHERE indisvalid AND indimmediate
             AND CASE relreplident WHEN 'i' THEN indisreplident WHEN 'n' THEN false ELSE indisprimary END
             AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = indrelid AND attnum = ANY(indkey) AND attgenerated <> ''))
         SELECT json_build_object(
           'oid', c.oid::int8, 'schema', n.nspname, 'name', c.relname, 'is_partitioned', c.relkind = 'p',
           'key', ARRAY(SELECT attname FROM keys JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY(columns)
                        WHERE indrelid = c.oid ORDER BY array_position(columns, attnum)),
           'membership', r.oid::int8,
           'has_identity', NOT EXISTS (
             SELECT FROM pg_class part WHERE part.oid = ANY(c.oid || ARRAY(SELECT relid::oid FROM pg_partition_tree(c.oid)))
               AND part.relreplident <> 'f' AND NOT EXISTS (SELECT FROM keys WHERE indrelid = part.oid)),
           'is_owned', pg_has_role(c.relowner, 'USAGE'),
           'is_readable', has_table_privilege(c.oid, 'SELECT'),
           'is_published', (p.pubinsert AND p.pubupdate AND p.pubdelete AND p.pubtruncate
             AND coalesce(to_json(r) ->> 'prqual', to_json(r) ->> 'prattrs') IS NULL
             AND (n.nspname, c.relname) IN (SELECT schemaname, tablename FROM pg_publication_tables WHERE pubname = {publication})
           ) IS TRUE)
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
           LEFT JOIN pg_publication p ON p.pubname = {publication}
           LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid AND r.prrelid = c.oid
         WHERE c.relkind IN ('r', 'p') AND c.relpersistence = 'p' AND NOT c.relispartition
           AND c.relname <> 'meridian_sink_positions' AND ({names})
         ORDER BY c.oid LIMIT {TABLES_MAX} + 1"
    )
}

pub(super) async fn select(session: &Session<'_>) -> Result<Selection, Error> {
    let candidates: Vec<Candidate> = session.database.query(&query(session)).await?;
    if candidates.len() > TABLES_MAX {
        return Err(Error(format!("more than {TABLES_MAX} tables match; divide them among several sources")));
    }
    let (mut selection, names) = (Selection::default(), &session.settings.tables);
    for name in names {
        if !candidates.iter().any(|found| name.matches(&found.table.schema, &found.table.name)) {
            let problems = if name.is_wildcard() { &mut selection.warnings } else { &mut selection.errors };
            problems.push(format!(
                "table {name} does not exist, or is a view, a partition or unlogged; correct the setting tables"
            ));
        }
    }
    for candidate in candidates {
        let Some(problem) = candidate.problem(session) else {
            selection.tables.push(candidate.table);
            continue;
        };
        let Table { schema, name, .. } = &candidate.table;
        let is_named = names.iter().any(|own| !own.is_wildcard() && own.matches(schema, name));
        let problems = if is_named { &mut selection.errors } else { &mut selection.warnings };
        problems.push(format!("table {schema}.{name} is not captured: {problem}"));
    }
    Ok(selection)
}

/// Returns the tables whose changes the stream has from now on.
pub(super) async fn publish(session: &Session<'_>) -> Result<Vec<Table>, Error> {
    let (database, name) = (&session.database, session.own_name());
    let publication =
        format!("(SELECT oid FROM pg_publication WHERE pubname = {})", escape_literal(&session.publication()));
    let exists: bool = database.value(&format!("EXISTS {publication}")).await?;
    let tables = select(session).await?.tables;
    if let Some(name) = &session.settings.publication_name {
        return if exists { Ok(tables) } else { Err(Error(format!("publication {name} does not exist; create it"))) };
    }
    if !exists {
        database.execute(&format!("CREATE PUBLICATION {name} WITH (publish_via_partition_root)")).await?;
    }
    let oids = list(tables.iter().map(|table| table.oid.to_string()));
    let others = format!(
        "SELECT to_json(prrelid::regclass) FROM pg_publication_rel WHERE prpubid = {publication} AND prrelid <> ALL('{{{oids}}}')"
    );
    for other in database.query::<String>(&others).await? {
        database.execute(&format!("ALTER PUBLICATION {name} DROP TABLE ONLY {other}")).await?;
    }
    for table in tables.iter().filter(|table| table.membership.is_none()) {
        database.execute(&format!("ALTER PUBLICATION {name} ADD TABLE {}", table.scope())).await?;
    }
    Ok(select(session).await?.tables.into_iter().filter(|table| table.membership.is_some()).collect())
}
