//! `meridian admin tenants metrics` and `audit`.

use super::listings::table;
use super::show::{self, OutputFormat};
use client::admin::api::{Api, ensure_success, items};
use client::admin::request::Request;
use client::admin::value::scalar;
use client::exit::Failure;
use serde_json::{Value, json};

/// As JSON or YAML, a map from each series to its value.
pub(super) async fn metrics(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    let response = ensure_success(api.request("GET", &request.path, None).await?)?;
    let page = String::from_utf8_lossy(&response.body);
    if form == OutputFormat::Table {
        return show::lines(&page.lines().map(str::to_owned).collect::<Vec<_>>());
    }
    let samples = page.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '));
    show::print(&samples.map(|(series, value)| (series, json!(value.parse::<f64>().ok()))).collect(), form)
}

/// Prints the page, and then fails if a node's events are missing from it.
pub(super) fn audit(page: &Value, form: OutputFormat) -> Result<(), Failure> {
    if form == OutputFormat::Table {
        let header = ["time", "result", "role", "peer", "operation", "object", "details"];
        show::lines(&table(header, items(&page["events"]).map(row)))?;
        if let Some(last) = items(&page["events"]).last().filter(|_| page["hasMore"] == true) {
            term::error_line(&term::escape_controls(&format!(
                "for older events, pass --before {}",
                scalar(&last["id"])
            )));
        }
    } else {
        show::print(page, form)?;
    }
    let missing = |gap: &Value| format!("the events of node {} are missing: {}", gap["node"], scalar(&gap["reason"]));
    let gaps: Vec<String> = items(&page["gaps"]).map(missing).collect();
    if gaps.is_empty() { Ok(()) } else { Err(Failure::unreachable(gaps.join("; "))) }
}

fn row(event: &Value) -> [String; 7] {
    let first = |names: &[&str]| names.iter().find_map(|name| event[name].as_str()).unwrap_or("-").to_owned();
    let repeated = event["repeated"].as_u64().map(|count| format!(" x{count}")).unwrap_or_default();
    [
        first(&["time"]),
        first(&["result"]) + &repeated,
        first(&["original", "role", "claimed"]),
        first(&["peer"]),
        first(&["operation", "event"]),
        first(&["object"]),
        first(&["reason", "request"]),
    ]
}
