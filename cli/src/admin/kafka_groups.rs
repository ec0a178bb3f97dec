//! Tables of Kafka's groups, their partitions and their members.

use super::listings::table;
use super::show::{self, OutputFormat};
use crate::finding::{one_line, short_list};
use client::admin::api::{Api, entries, items};
use client::admin::request::Request;
use client::admin::value::scalar;
use client::exit::Failure;
use serde_json::Value;
use std::collections::BTreeSet;

pub(super) async fn list(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    let groups = api.all_groups(&format!("{}?", request.path), api.send(request).await?).await?;
    if form == OutputFormat::Table { show::lines(&summaries(&groups)) } else { show::print(&groups.into(), form) }
}

pub(super) fn describe(group: &Value, form: OutputFormat) -> Result<(), Failure> {
    if form != OutputFormat::Table {
        return show::print(group, form);
    }
    let partition = |row| cells(row, ["topic", "partition", "offset", "endOffset", "lag", "memberId"]);
    let member = |row| {
        let [id, client, host] = cells(row, ["memberId", "clientId", "clientHost"]);
        let topics = entries(&row["assignment"]).map(|(topic, indexes)| one_line(&format!("{topic}{indexes}")));
        [id, client, host, short_list(topics)]
    };
    let errors = items(&group["partitions"]).filter(|row| !row["error"].is_null());
    let mut tables = vec![
        summaries(std::slice::from_ref(group)),
        table(["TOPIC", "PARTITION", "OFFSET", "END", "LAG", "MEMBER"], items(&group["partitions"]).map(partition)),
        table(["MEMBER", "CLIENT", "HOST", "ASSIGNMENT"], items(&group["members"]).map(member)),
        table(["TOPIC", "PARTITION", "ERROR"], errors.map(|row| cells(row, ["topic", "partition", "error"]))),
    ];
    tables.retain(|lines| !lines.is_empty());
    show::lines(&tables.join(&String::new()))
}

pub(super) fn print_reset(offsets: &Value, form: OutputFormat) -> Result<(), Failure> {
    if form != OutputFormat::Table {
        return show::print(offsets, form);
    }
    let rows = items(offsets).map(|row| cells(row, ["topic", "partition", "previous", "offset"]));
    show::lines(&table(["TOPIC", "PARTITION", "PREVIOUS", "NEW"], rows))
}

fn summaries(groups: &[Value]) -> Vec<String> {
    let row = |group: &Value| {
        let [name, kind, state, members, lag] = cells(group, ["name", "type", "state", "memberCount", "lag"]);
        let topics: BTreeSet<_> = items(&group["partitions"]).filter_map(|row| row["topic"].as_str()).collect();
        [name, kind, state, members, lag, short_list(topics)]
    };
    table(["GROUP", "TYPE", "STATE", "MEMBERS", "LAG", "TOPICS"], groups.iter().map(row))
}

fn cells<const N: usize>(row: &Value, keys: [&str; N]) -> [String; N] {
    keys.map(|key| if row[key].is_null() { "-".to_owned() } else { one_line(&scalar(&row[key])) })
}
