//! `meridian top`: a live view of a region's nodes and busiest topics.

use crate::finding::{one_line, print_json};
use crate::template::rfc3339;
use api::top::{Activity, RankBy, TopTopics};
use client::clock;
use client::exit::Failure;
use client::http::encode;
use client::node::NodeClient;
use client::runtime::block_on;
use futures_util::future::join_all;
use parity::format_bytes;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;
use term::duration::{seconds, within};
use term::flags::RegionArgs;
use term::format::OutputArgs;

/// ANSI: move the cursor to the top left and clear the screen.
const CLEAR: &str = "\x1b[H\x1b[J";
const TITLES: [&str; 9] =
    ["in/s", "out/s", "bytes in/s", "bytes out/s", "backlog", "stored", "producers", "consumers", "lag"];

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Rates cover about the last minute. On a terminal it refreshes until Ctrl-C; elsewhere it prints \
         once. JSON output is one object per refresh.\nRequires a super user, or with --tenant an admin of that \
         tenant.\n\nExamples:\n  meridian top --sort \
         backlog\n  meridian top --tenant acme --json"
)]
pub(crate) struct TopArgs {
    /// Sort key for topics
    #[arg(long, default_value = "traffic", ignore_case = true, value_parser = RankBy::NAMES.map(|(name, _)| name))]
    sort: String,
    /// Only topics of this tenant
    #[arg(long, value_name = "TENANT")]
    tenant: Option<String>,
    /// Number of topics to show
    #[arg(long, value_name = "N", default_value_t = 15, value_parser = clap::value_parser!(u16).range(..=1000))]
    limit: u16,
    /// Time between refreshes
    #[arg(long, value_name = "DURATION", default_value = "2s", value_parser = within(seconds, "100ms", "1h"))]
    interval: Duration,
    /// Exit after this many refreshes
    #[arg(long, short = 'n', value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    count: Option<u64>,
    /// Print once, even on a terminal
    #[arg(long, conflicts_with = "count")]
    once: bool,
    #[command(flatten)]
    region: RegionArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// One snapshot of a region.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Snapshot {
    region: String,
    taken_at: u64,
    total: Activity,
    nodes: BTreeMap<u64, Activity>,
    topics: Vec<Activity>,
    /// The errors of nodes that are not counted.
    silent: Vec<String>,
}

/// Runs the command.
pub(crate) fn run(args: &TopArgs) -> Result<(), Failure> {
    let node = args.region.node()?;
    let redraws = term::is_terminal() && !args.output.is_json() && !args.once && args.count != Some(1);
    let refreshes = args.count.unwrap_or(if redraws { u64::MAX } else { 1 });
    block_on(async {
        for number in 1..=refreshes {
            let clear = if redraws { CLEAR } else { "" };
            match take_snapshot(&node, args).await {
                Ok(snapshot) if args.output.is_json() => {
                    print_json(&json!(snapshot)).and_then(|()| check_complete(&snapshot, number == refreshes))?
                }
                Ok(snapshot) => term::output(&format!("{clear}{}", lines(&snapshot).join("\n")))
                    .and_then(|()| check_complete(&snapshot, number == refreshes))?,
                // Keep the live view running while a node restarts.
                Err(failure) if redraws && number > 1 => {
                    term::output(&format!("{clear}{}", one_line(failure.reason())))?
                }
                Err(failure) => return Err(failure.map_reason(one_line)),
            }
            if number < refreshes {
                tokio::time::sleep(args.interval).await;
            }
        }
        Ok(())
    })
}

/// The last snapshot decides the exit code.
fn check_complete(snapshot: &Snapshot, is_last: bool) -> Result<(), Failure> {
    match snapshot.silent.first().filter(|_| is_last) {
        Some(reason) => Err(Failure::refused(one_line(&format!("topics of a node are not counted: {reason}")))),
        None => Ok(()),
    }
}

async fn take_snapshot(node: &NodeClient, args: &TopArgs) -> Result<Snapshot, Failure> {
    let by = RankBy::parse(&args.sort).ok_or_else(|| Failure::usage(format!("cannot sort by {}", args.sort)))?;
    let tenant = args.tenant.as_ref().map(|tenant| format!("/{}", encode(tenant))).unwrap_or_default();
    let path = &format!("/admin/v2/meridian/top{tenant}?by={}&limit={}", args.sort, args.limit);
    let first: TopTopics = node.get(path).await?;
    let query = async |url: &String| node.other(url)?.get::<TopTopics>(path).await;
    let others = join_all(first.other_nodes.iter().map(query)).await;
    Ok(add_up([Ok(first)].into_iter().chain(others), by, args.limit.into(), clock::wall_ms()))
}

fn add_up(
    responses: impl Iterator<Item = Result<TopTopics, Failure>>,
    by: RankBy,
    limit: usize,
    now_ms: u64,
) -> Snapshot {
    let mut snapshot = Snapshot { taken_at: now_ms, ..Snapshot::default() };
    for response in responses {
        match response {
            Ok(TopTopics { region, node, total, topics, .. }) => {
                snapshot.region = region;
                snapshot.total.add(&total);
                snapshot.nodes.insert(node, total);
                snapshot.topics.extend(topics);
            }
            Err(failure) => snapshot.silent.push(failure.to_string()),
        }
    }
    by.keep_top(&mut snapshot.topics, limit);
    snapshot
}

fn lines(snapshot: &Snapshot) -> Vec<String> {
    let loaded = |name: String, sum: &Activity| {
        (cells(sum), format!("{name}, {}", parity::pluralize(sum.topics, "loaded topic")))
    };
    let mut rows = vec![
        (TITLES.map(str::to_owned), rfc3339(snapshot.taken_at)),
        loaded(format!("region {}", snapshot.region), &snapshot.total),
    ];
    rows.extend(
        snapshot
            .nodes
            .iter()
            .filter(|_| snapshot.nodes.len() > 1)
            .map(|(node, sum)| loaded(format!("node {node}"), sum)),
    );
    let sums = rows.len();
    rows.extend(
        snapshot.topics.iter().map(|row| (cells(row), row.topic.trim_start_matches("persistent://").to_owned())),
    );
    let width = |column: usize| rows.iter().map(|(cells, _)| cells[column].len()).max().unwrap_or(0);
    let widths: [usize; TITLES.len()] = std::array::from_fn(width);
    let line = |(cells, name): &([String; TITLES.len()], String)| {
        let cells: String = cells.iter().zip(widths).map(|(cell, width)| format!("{cell:>width$}  ")).collect();
        format!("{cells}{}", one_line(name))
    };
    let mut lines: Vec<String> = rows.iter().map(line).collect();
    lines.insert(sums, String::new());
    lines.extend(snapshot.silent.iter().map(|reason| format!("not counted: {}", one_line(reason))));
    lines
}

fn cells(row: &Activity) -> [String; TITLES.len()] {
    [
        format!("{:.1}", row.msg_rate_in),
        format!("{:.1}", row.msg_rate_out),
        format_bytes(row.msg_throughput_in as u64),
        format_bytes(row.msg_throughput_out as u64),
        row.backlog.to_string(),
        format_bytes(row.storage_size),
        row.producers.to_string(),
        row.consumers.to_string(),
        row.replication_backlog.to_string(),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_add_up_the_busiest_of_all_come_first_and_a_silent_one_is_named() {
        let row = |name: &str, backlog| Activity {
            topic: format!("persistent://{name}"),
            topics: 1,
            backlog,
            ..Activity::default()
        };
        let node = |node, topics: Vec<Activity>| {
            let mut total = Activity::default();
            topics.iter().for_each(|row| total.add(row));
            Ok(TopTopics { region: "east".to_owned(), node, total, topics, other_nodes: Vec::new() })
        };
        let responses = [
            node(1, vec![row("a", 5), row("b", 1)]),
            Err(Failure::unreachable("h:3 hangs")),
            node(2, vec![row("c", 70)]),
        ];
        let snapshot = add_up(responses.into_iter(), RankBy::Backlog, 2, 0);
        let expected = "\
in/s  out/s  bytes in/s  bytes out/s  backlog  stored  producers  consumers  lag  1970-01-01T00:00:00.000Z
 0.0    0.0         0 B          0 B       76     0 B          0          0    0  region east, 3 loaded topics
 0.0    0.0         0 B          0 B        6     0 B          0          0    0  node 1, 2 loaded topics
 0.0    0.0         0 B          0 B       70     0 B          0          0    0  node 2, 1 loaded topic

 0.0    0.0         0 B          0 B       70     0 B          0          0    0  c
 0.0    0.0         0 B          0 B        5     0 B          0          0    0  a
not counted: h:3 hangs";
        assert_eq!(lines(&snapshot).join("\n"), expected);
        assert!(check_complete(&snapshot, true).is_err() && check_complete(&snapshot, false).is_ok());
    }
}
