//! `meridian sql`: runs one query, and prints its rows as a table, as JSON lines or as CSV.

use crate::admin::show;
use client::admin::api::Api;
use client::admin::functions::ensure_success;
use client::admin::value::scalar;
use client::admin::yaml::read_text;
use client::exit::Failure;
use client::http::HttpClient;
use client::runtime::block_on;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::time::Duration;
use term::escape_controls;
use term::flags::AdminApiArgs;
use term::format::OutputArgs;

/// Longer than a node waits for a worker, so that the region's own limits end a query.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(310);

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  meridian sql 'select count(*) from orders'\n  \
    meridian sql -o json 'select * from public.\"default\".orders limit 10'\n  meridian sql -o csv --file report.sql")]
pub(crate) struct SqlArgs {
    /// One statement; without it, or with -, it is read from standard input
    statement: Option<String>,
    /// Read the statement from this file
    #[arg(short, long, value_name = "FILE", conflicts_with = "statement")]
    file: Option<String>,
    /// The namespace of unqualified table names
    #[arg(short, long, value_name = "TENANT/NAMESPACE", default_value = "public/default")]
    namespace: String,
    #[command(flatten)]
    output: OutputArgs<RowFormat>,
    #[command(flatten)]
    api: AdminApiArgs,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
enum RowFormat {
    #[default]
    #[value(alias = "text")]
    Table,
    Json,
    Csv,
}

pub(crate) fn run(args: &SqlArgs) -> Result<(), Failure> {
    let query = match (args.statement.as_deref(), args.file.as_deref()) {
        (None, None) if std::io::stdin().is_terminal() => String::new(),
        (None | Some("-"), file) => read_text(file.unwrap_or("-"))?,
        (Some(statement), _) => statement.to_owned(),
    };
    if query.trim().is_empty() {
        return Err(Failure::usage(
            "give a statement as the argument, with --file or on standard input: meridian sql 'show tables'",
        ));
    }
    let mut access = args.api.access()?;
    access.caller.timeout = Some(RESPONSE_TIMEOUT);
    let api = Api::new(HttpClient::new(access.web, access.caller));
    let request = json!({ "query": query, "namespace": args.namespace });
    let response = block_on(async { ensure_success(api.request("POST", "/admin/v2/sql", Some(&request)).await?) });
    let result = response.map_err(|failure| failure.map_reason(escape_controls))?.json();
    if !result["rows"].is_array() {
        return Err(Failure::refused("the response is not a query result: check --admin-url"));
    }
    match render(&result, args.output.format()) {
        text if text.is_empty() => Ok(()),
        // CSV has no escapes, so a file gets the exact text.
        text if args.output.format() == RowFormat::Csv && !term::is_terminal() => term::output(&text),
        text => term::output(&escape_controls(&text)),
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn render(result: &Value, format: RowFormat) -> String {
    let names: Vec<Value> = items(&result["columns"]).iter().map(|column| column["name"].clone()).collect();
    let rows = items(&result["rows"]).iter().map(items);
    let cells = |cell: fn(&Value) -> String| -> Vec<Vec<String>> {
        std::iter::once(&names[..]).chain(rows.clone()).map(|row| row.iter().map(cell).collect()).collect()
    };
    let lines: Vec<String> = match format {
        RowFormat::Table => show::columns(&cells(table_cell)),
        RowFormat::Csv => cells(csv_cell).iter().map(|row| row.join(",")).collect(),
        RowFormat::Json => {
            let keys = unique(&names);
            rows.map(|row| keys.iter().zip(row.iter().cloned()).collect::<Value>().to_string()).collect()
        }
    };
    lines.join("\n")
}

/// A join can repeat a column's name, and a JSON object cannot: later ones get `_2`, `_3` and so on.
fn unique(names: &[Value]) -> Vec<String> {
    let mut taken: BTreeSet<String> = names.iter().map(scalar).collect();
    let mut seen = BTreeSet::new();
    let key = |name: String| {
        if seen.insert(name.clone()) {
            return name;
        }
        (2..usize::MAX)
            .map(|number| format!("{name}_{number}"))
            .find(|key| taken.insert(key.clone()))
            .unwrap_or_default()
    };
    names.iter().map(scalar).map(key).collect()
}

fn table_cell(value: &Value) -> String {
    if value.is_null() { "NULL".to_owned() } else { escape_controls(&scalar(value)).replace('\n', "\\n") }
}

/// As in PostgreSQL, null is an empty field, and empty text is quoted.
fn csv_cell(value: &Value) -> String {
    match scalar(value) {
        _ if value.is_null() => String::new(),
        text if text.is_empty() || text.contains([',', '"', '\r', '\n']) => {
            format!("\"{}\"", text.replace('"', "\"\""))
        }
        text => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_format_keeps_all_columns_and_tells_null_from_empty_text() {
        let columns = ["a", "a", "a_2", "b"].map(|name| json!({ "name": name }));
        let result = json!({ "columns": columns, "rows": [[null, "", "x,\"y", i64::MAX]] });
        assert_eq!(render(&result, RowFormat::Csv), "a,a,a_2,b\n,\"\",\"x,\"\"y\",9223372036854775807");
        assert_eq!(render(&result, RowFormat::Json), r#"{"a":null,"a_3":"","a_2":"x,\"y","b":9223372036854775807}"#);
        assert_eq!(render(&result, RowFormat::Table), "a     a  a_2   b\nNULL     x,\"y  9223372036854775807");
    }
}
