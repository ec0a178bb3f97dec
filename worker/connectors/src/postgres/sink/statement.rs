//! Builds one statement for consecutive operations. Names come from the catalog, and values are parameters.

use super::operation::{Action, Operation};
use super::table::Table;
use crate::postgres::database::list;
use postgres_protocol::escape::escape_identifier;
use std::collections::HashSet;
use std::hash::{BuildHasher, Hash, Hasher};

pub(super) struct Statement<'a> {
    pub(super) sql: String,
    /// A `text[]` for each column.
    pub(super) parameters: Vec<Vec<Option<&'a str>>>,
}

/// Takes the leading operations that have the same action and columns, and write different rows.
pub(super) fn next<'a>(table: &Table, operations: &mut &'a [Operation<'a>]) -> Option<Statement<'a>> {
    let first = operations.first()?;
    let columns: Vec<_> = first.cells.iter().map(|cell| cell.0).collect();
    // Where the key's values are, if all are there.
    let key =
        table.key.iter().map(|index| columns.binary_search(index).ok()).collect::<Option<Vec<_>>>().unwrap_or_default();
    let mut written = HashSet::new();
    let fits = |operation: &&Operation<'_>| {
        if operation.action != first.action || !operation.cells.iter().map(|cell| &cell.0).eq(&columns) {
            return false;
        }
        let mut hasher = written.hasher().build_hasher();
        key.iter().for_each(|at| operation.cells[*at].hash(&mut hasher));
        key.is_empty() || first.action == Action::Delete || written.insert(hasher.finish())
    };
    let count = operations.iter().take_while(fits).count();
    let group = operations.split_off(..count)?;
    let parameters =
        (0..columns.len()).map(|at| group.iter().map(|operation| operation.cells[at].1.as_deref()).collect());
    Some(Statement { sql: sql(table, first.action, &columns, !key.is_empty()), parameters: parameters.collect() })
}

fn sql(table: &Table, action: Action, columns: &[usize], has_key: bool) -> String {
    let (target, name) = (&table.name, |index: &usize| escape_identifier(&table.columns[*index].name));
    let arrays = columns
        .iter()
        .zip(1..)
        .map(|(index, number)| format!("unnest(${number})::{} AS {}", table.columns[*index].cast, name(index)));
    let input = format!("WITH input AS (SELECT {})", list(arrays));
    let key = |prefix: &str| list(table.key.iter().map(|index| format!("{prefix}{}", name(index))));
    let same_key = format!("({}) = ({})", key("stored."), key("input."));
    let updated: Vec<_> = columns
        .iter()
        .filter(|index| table.columns[**index].is_updatable && !table.key.contains(index))
        .map(name)
        .collect();
    let assign = |from: &str| list(updated.iter().map(|name| format!("{name} = {from}.{name}")));
    let insert = format!(
        "INSERT INTO {target} AS target ({}) OVERRIDING SYSTEM VALUE SELECT * FROM input",
        list(columns.iter().map(name))
    );
    let is_partial = table
        .columns
        .iter()
        .zip(0..)
        .any(|(column, index)| column.is_required && columns.binary_search(&index).is_err());
    match action {
        // TRUNCATE would block readers, and needs another permission.
        Action::Truncate => format!("DELETE FROM {target}"),
        Action::Delete => format!("{input} DELETE FROM {target} stored USING input WHERE {same_key}"),
        Action::Write if !has_key => format!("{input} {insert}"),
        // ON CONFLICT checks NOT NULL even for a row that exists.
        Action::Write if is_partial => {
            let update =
                format!(", updated AS (UPDATE {target} stored SET {} FROM input WHERE {same_key})", assign("input"));
            let update = if updated.is_empty() { "" } else { &update };
            format!("{input}{update} {insert} WHERE NOT EXISTS (SELECT FROM {target} stored WHERE {same_key})")
        }
        Action::Write if updated.is_empty() => format!("{input} {insert} ON CONFLICT ({}) DO NOTHING", key("")),
        Action::Write => format!("{input} {insert} ON CONFLICT ({}) DO UPDATE SET {}", key(""), assign("excluded")),
    }
}

/// Fails if the role may not insert, or the key has no unique index.
pub(super) fn probe(table: &Table) -> String {
    let key = list(table.key.iter().map(|index| escape_identifier(&table.columns[*index].name)));
    let conflict = if key.is_empty() { key } else { format!("ON CONFLICT ({key}) DO NOTHING") };
    format!("EXPLAIN INSERT INTO {} SELECT WHERE false {conflict}", table.name)
}
