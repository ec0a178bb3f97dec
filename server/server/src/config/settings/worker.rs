//! `[worker]`: the server's own worker, which runs functions, connectors, tables and SQL.

use super::value::{flag, items, list, number, plain_path, text};
use super::{Setting, settings};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// Run `meridian-worker` from the directory of the server's binary, and restart it when it exits.
    "worker" "enabled" "" (flag config.worker.enabled)
    /// Let it also run Python and Java functions, as restricted processes. Implies `enabled`.
    "worker" "process_functions" "" (flag config.worker.process_functions)
    /// The addresses that a tenant's connectors may reach, each as `TENANT=HOST:PORT`.
    "worker" "allow_hosts" "" (grants config.worker.allow_hosts)
    /// The directories that a tenant's connectors and functions may use, each as `TENANT=DIR`.
    "worker" "allow_dirs" "" (grants config.worker.allow_dirs)
    /// Directory with the secrets of connectors and functions, as the files `TENANT/NAMESPACE/PATH/KEY`.
    "worker" "secrets_dir" "" (plain_path config.worker.secrets_dir)
    /// Where tables are stored: a directory, or a bucket such as `s3://BUCKET/PREFIX`. By default `tables` in the data directory.
    "worker" "tables" "" (text config.worker.tables)
    /// The URL of the object store with that bucket.
    "worker" "tables_endpoint" "" (text config.worker.tables_endpoint)
    /// The bucket's region.
    "worker" "tables_region" "" (text config.worker.tables_region)
    /// Memory for the SQL queries of a tenant that has no quota `sql-memory`.
    "worker" "sql_memory_bytes" "" (limit config.worker.sql_memory_bytes)
    /// The time limit of a query, for a tenant that has no quota `sql-time`.
    "worker" "sql_timeout_seconds" "" (limit config.worker.sql_timeout_seconds)
    /// More arguments for `meridian-worker run`. An argument with a comma needs `--worker-arg`, which replaces this list.
    "worker" "args" "" (list config.worker.args)
};

fn grants(value: &str) -> Result<Vec<String>, String> {
    match items(value).find(|grant| !grant.contains('=')) {
        Some(grant) => Err(format!("'{grant}' names no tenant: write it as in public={grant}")),
        None => list(value),
    }
}

fn limit(value: &str) -> Result<Option<u64>, String> {
    match text(value)?.as_deref().map(number).transpose()? {
        Some(0) => Err("0 would allow no query: use at least 1, or leave it empty for the default".to_owned()),
        limit => Ok(limit),
    }
}
