//! Tables of open transactions and of delayed messages.

use super::show::{self, OutputFormat};
use crate::finding::short_list;
use crate::template::rfc3339;
use client::admin::api::{entries, items};
use client::admin::value::scalar;
use client::exit::Failure;
use parity::format_duration;
use serde_json::Value;
use std::collections::BTreeSet;

pub(super) fn print_transactions(all: &Value, form: OutputFormat, now_ms: u64) -> Result<(), Failure> {
    if form == OutputFormat::Table { show::lines(&transactions(all, now_ms)) } else { show::print(all, form) }
}

pub(super) fn print_delayed(page: &Value, form: OutputFormat, now_ms: u64) -> Result<(), Failure> {
    if form != OutputFormat::Table {
        return show::print(page, form);
    }
    show::lines(&delayed(page, now_ms))?;
    if let Some(next) = page["next"].as_str() {
        term::error_line(&term::escape_controls(&format!("there are more: continue with --after {next}")));
    }
    Ok(())
}

/// Oldest first.
fn transactions(all: &Value, now_ms: u64) -> Vec<String> {
    let mut all: Vec<&Value> = entries(all).map(|(_, txn)| txn).collect();
    all.sort_by_key(|txn| millis(&txn["openTimestamp"]));
    let row = |txn: &Value| {
        let topics = entries(&txn["producedPartitions"]).chain(entries(&txn["ackedPartitions"]));
        let topics: BTreeSet<&String> = topics.map(|(topic, _)| topic).collect();
        [
            scalar(&txn["txnId"]),
            scalar(&txn["status"]),
            format_duration(now_ms.saturating_sub(millis(&txn["openTimestamp"]))),
            format_duration(millis(&txn["timeoutAt"])),
            txn["owner"].as_str().filter(|role| !role.is_empty()).unwrap_or("-").to_owned(),
            short_list(topics.into_iter().cloned()),
        ]
    };
    table(["TRANSACTION", "STATE", "OPEN FOR", "TIMEOUT", "ROLE", "TOPICS"], all.into_iter().map(row))
}

fn delayed(page: &Value, now_ms: u64) -> Vec<String> {
    let row = |message: &Value| {
        let due = millis(&message["deliverAt"]);
        [scalar(&message["messageId"]), rfc3339(due), format_duration(due.saturating_sub(now_ms))]
    };
    table(["MESSAGE", "DUE AT", "DUE IN"], items(&page["messages"]).map(row))
}

fn millis(value: &Value) -> u64 {
    value.as_u64().unwrap_or(0)
}

/// Empty if there are no rows.
pub(super) fn table<const N: usize>(header: [&str; N], rows: impl Iterator<Item = [String; N]>) -> Vec<String> {
    let rows: Vec<_> = std::iter::once(header.map(str::to_owned)).chain(rows).collect();
    if rows.len() > 1 { show::columns(&rows) } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn transactions_are_listed_oldest_first_with_each_topic_once() {
        let txn = |id: &str, opened: u64, owner: Value| {
            json!({ "txnId": id, "status": "OPEN", "openTimestamp": opened, "timeoutAt": 60_000, "owner": owner,
                    "producedPartitions": { "t": {} }, "ackedPartitions": { "t": {}, "u": {} } })
        };
        let all = json!({ "(0,1)": txn("(0,1)", 9000, json!("app")), "(1,1)": txn("(1,1)", 5000, Value::Null) });
        let lines = transactions(&all, 10_000);
        assert!(lines[1].starts_with("(1,1)") && lines[1].contains(" - "), "{lines:?}");
        assert!(lines[2].starts_with("(0,1)") && lines[2].ends_with("app   t, u"), "{lines:?}");
        assert_eq!(transactions(&json!({}), 0), [""; 0]);
    }

    #[test]
    fn a_delayed_message_shows_its_due_time() {
        let lines = delayed(&json!({ "messages": [{ "messageId": "3:4:1", "deliverAt": 61_000 }] }), 1000);
        assert!(lines[1].starts_with("3:4:1    1970-01-01T00:01:01"), "{lines:?}");
    }
}
