//! `meridian admin cluster status` as a table: one line per node, and one per shard if it has several.

use client::admin::api::items;
use serde_json::Value;

const HEADERS: [&str; 11] =
    ["node", "zone", "state", "start", "metadata", "gateway", "bundles", "clients", "version", "role", "note"];

const ISOLATED_NOTE: &str = "This node does not reach the majority of its region, so the states above are out of date. \
     `meridian doctor --running` shows which nodes respond.";

pub(super) fn table(status: &Value) -> Vec<String> {
    let mut lines = vec![HEADERS.map(str::to_owned)];
    for node in items(&status["nodes"]) {
        lines.push(line(node));
        lines.extend(items(&node["shards"]).map(|shard| shard_line(node, shard)));
    }
    let has_roles = items(&status["nodes"]).any(|node| node["role"].as_str().is_some_and(|role| role != "all"));
    let has_notes = items(&status["nodes"]).any(|node| note(node).is_some());
    let is_shown = |header: &str| match header {
        "role" => has_roles,
        "note" => has_notes,
        _ => true,
    };
    let shown_cells = |line: [String; HEADERS.len()]| {
        let cells = HEADERS.into_iter().zip(line).filter(|(header, _)| is_shown(header));
        cells.map(|(_, cell)| cell).collect::<Vec<_>>()
    };
    let lines: Vec<Vec<String>> = lines.into_iter().map(shown_cells).collect();
    let mut table = super::show::columns(&lines);
    if status["isolated"] == true {
        table.push(ISOLATED_NOTE.to_owned());
    }
    table
}

/// What the state does not show. `meridian doctor` gives the reasons.
fn note(node: &Value) -> Option<String> {
    if let Some(successor) = node["replacedBy"].as_u64() {
        return Some(format!("replaced by {successor}"));
    }
    if node["leaving"] == true {
        return Some("leaving the region".to_owned());
    }
    if node["up"] != true || node["draining"] == true {
        return None;
    }
    if node["awaitsStop"] == true {
        return Some("waiting to stop".to_owned());
    }
    node["notReady"].is_string().then(|| "not ready".to_owned())
}

fn line(node: &Value) -> [String; HEADERS.len()] {
    let text = |key: &str| match &node[key] {
        Value::String(text) => text.clone(),
        Value::Null => "-".to_owned(),
        other => other.to_string(),
    };
    let is = |key: &str| node[key].as_bool().unwrap_or(false);
    let state = match (is("up"), is("draining")) {
        (true, true) => "draining",
        (true, false) => "up",
        (false, _) => "down",
    };
    let gateway = if is("gateway") { "yes" } else { "-" };
    let state = state.to_owned();
    let gateway = gateway.to_owned();
    [
        text("id"),
        text("zone"),
        state,
        text("incarnation"),
        text("metadata"),
        gateway,
        text("bundles"),
        text("pulsarUrl"),
        text("version"),
        node["role"].as_str().unwrap_or("all").to_owned(),
        note(node).unwrap_or_else(|| "-".to_owned()),
    ]
}

fn shard_line(node: &Value, shard: &Value) -> [String; HEADERS.len()] {
    HEADERS.map(|header| match header {
        "node" => format!("{}/{}", node["id"], shard["index"]),
        "state" if shard["active"] == false => "inactive".to_owned(),
        "bundles" => shard["bundles"].to_string(),
        "clients" => shard["pulsarUrl"].as_str().or_else(|| shard["pulsarTlsUrl"].as_str()).unwrap_or("-").to_owned(),
        _ => "-".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::table;
    use serde_json::json;

    #[test]
    fn each_node_is_a_line_of_aligned_columns() {
        let node = |id: u64, up: bool| {
            json!({ "id": id, "zone": null, "up": up, "draining": false, "incarnation": 12, "metadata": "voter",
                "role": (!up).then_some("broker"), "gateway": false, "bundles": 3, "pulsarUrl": "pulsar://a:1", "version": up.then_some("0.1.0") })
        };
        let lines = table(&json!({ "nodes": [node(1, true), node(10, false)] }));
        assert_eq!(lines[0], "node  zone  state  start  metadata  gateway  bundles  clients       version  role");
        assert_eq!(lines[1], "1     -     up     12     voter     -        3        pulsar://a:1  0.1.0    all");
        assert_eq!(lines[2], "10    -     down   12     voter     -        3        pulsar://a:1  -        broker");
    }

    #[test]
    fn a_last_column_names_replaced_unready_and_waiting_nodes() {
        let nodes = json!([
            { "id": 1, "up": true },
            { "id": 2, "up": true, "awaitsStop": true },
            { "id": 3, "up": false, "notReady": "it is down", "replacedBy": 4 },
            { "id": 4, "up": true, "notReady": "it is copying" },
        ]);
        let lines = table(&json!({ "nodes": nodes }));
        let notes: Vec<&str> = lines.iter().filter_map(|line| line.rsplit("  ").next()).map(str::trim).collect();
        assert_eq!(notes, ["note", "-", "waiting to stop", "replaced by 4", "not ready"]);
    }
}
