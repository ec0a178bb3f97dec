//! `meridian admin tenants usage`: one line for each tenant, or for a tenant and each of its namespaces; or the server's CSV.

use super::show;
use super::show::OutputFormat;
use client::admin::api::{Api, ensure_success, items};
use client::admin::request::Request;
use client::admin::value::scalar;
use client::exit::Failure;
use serde_json::Value;

const COUNTERS: &str = "msgIn bytesIn msgOut bytesOut bytesReplicatedIn bytesReplicatedOut bytesEgress storedBytes offloadedBytes \
     bytesDelivered cpuMicros";
/// Shown only if they are not zero.
const FUNCTION_COUNTERS: [&str; 4] = ["functionInvocations", "functionCpuMs", "functionMemoryMibSeconds", "tableBytes"];

pub(super) async fn print(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    if request.is("csv") {
        let response = ensure_success(api.request("GET", &format!("{}?format=csv", request.path), None).await?)?;
        return show::lines(&String::from_utf8_lossy(&response.body).lines().map(str::to_owned).collect::<Vec<_>>());
    }
    let usage = api.send(request).await?;
    if form == OutputFormat::Table { show::lines(&table(&usage)) } else { show::print(&usage, form) }
}

fn table(usage: &Value) -> Vec<String> {
    let rows: Vec<&Value> = match usage {
        Value::Array(tenants) => tenants.iter().collect(),
        tenant => std::iter::once(tenant).chain(items(&tenant["namespaces"])).collect(),
    };
    let is_used = |counter: &&str| rows.iter().any(|row| row[counter].as_u64() > Some(0));
    let counters = || COUNTERS.split(' ').chain(FUNCTION_COUNTERS.into_iter().filter(is_used));
    let mut lines = vec![std::iter::once("name").chain(counters()).map(str::to_owned).collect::<Vec<_>>()];
    for row in &rows {
        let name = scalar(row.get("namespace").unwrap_or_else(|| &row["tenant"]));
        let name = if row["deleted"] == true { format!("{name} (deleted)") } else { name };
        lines.push(
            std::iter::once(name)
                .chain(counters().map(|counter| row.get(counter).map_or_else(|| "0".to_owned(), scalar)))
                .collect(),
        );
    }
    let width = |column: usize| lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..lines[0].len()).map(width).collect();
    let padded = |line: &Vec<String>| {
        let numbers = line.iter().zip(&widths).skip(1).map(|(cell, width)| format!("  {cell:>width$}"));
        format!("{:<width$}{}", line[0], numbers.collect::<String>(), width = widths[0])
    };
    lines.iter().map(padded).collect()
}
