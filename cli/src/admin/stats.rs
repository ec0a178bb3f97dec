//! The summary of a topic, for `topics stats`, `partitioned-stats` and `meridian topic describe`: totals, then a table each for
//! groups, producers and links.

use super::show;
use super::show::OutputFormat;
use crate::lag;
use api::lag::{GroupKind, GroupLag};
use base::TopicName;
use client::admin::api::{Api, entries, items};
use client::admin::request::Request;
use client::admin::value::scalar;
use client::exit::Failure;
use serde_json::Value;
use term::{format_bytes, pluralize};

pub(super) async fn print(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    let stats = api.send(request).await?;
    // The summary has no column for the age of each backlog.
    let wants_all = request.is("full") || request.is("getEarliestTimeInBacklog");
    if form == OutputFormat::Table && (request.is("summary") || (term::is_terminal() && !wants_all)) {
        let groups = match TopicName::parse(request.text("topic")) {
            Ok(topic) => groups_of(api, &topic).await,
            Err(_) => None,
        };
        show::lines(&summary(&stats, groups.as_deref(), request))
    } else {
        show::print(&stats, form)
    }
}

/// `None` for a topic without a log, an older node, or a role that may not list the namespace's topics. Also if groups are
/// missing, which would otherwise hide their subscriptions.
pub(crate) async fn groups_of(api: &Api, topic: &TopicName) -> Option<Vec<GroupLag>> {
    let list = lag::fetch(api, topic.is_persistent().then(|| topic.namespace())?, Some(topic), None).await.ok()?;
    lag::warn(&list);
    list.is_complete.then_some(list.groups)
}

type Table = Vec<Vec<String>>;

fn table(headers: &str, rows: impl Iterator<Item = Vec<String>>) -> Table {
    [headers.split(' ').map(str::to_owned).collect()].into_iter().chain(rows).collect()
}

/// Pulsar's figures of the subscriptions that clients use, and then the other groups.
fn summary(stats: &Value, groups: Option<&[GroupLag]>, request: &Request) -> Vec<String> {
    let is_subscription = |group: &&GroupLag| matches!(group.kind, GroupKind::Subscription | GroupKind::Share);
    let is_shown = |name: &str| groups.is_none_or(|all| all.iter().filter(is_subscription).any(|own| own.name == name));
    let others: Vec<_> = groups.into_iter().flatten().filter(|group| !is_subscription(group)).cloned().collect();
    let readers = vec![subscriptions(stats, is_shown, request), lag::rows(&others, false)];
    let mut lines = sections(stats, Vec::new(), readers, request.is("perPartition"));
    lines.extend([String::new(), "A batch of messages is one entry. Add --full for every value.".to_owned()]);
    lines
}

/// The groups of all kinds in one table. `heading` precedes the totals.
pub(crate) fn description(
    stats: &Value,
    heading: Table,
    groups: Option<&[GroupLag]>,
    with_partitions: bool,
) -> Vec<String> {
    let readers =
        groups.map_or_else(|| subscriptions(stats, |_| true, &Request::default()), |all| lag::rows(all, false));
    sections(stats, heading, vec![readers], with_partitions)
}

fn subscriptions(stats: &Value, is_shown: impl Fn(&str) -> bool, request: &Request) -> Table {
    let shown = entries(&stats["subscriptions"]).filter(|(name, _)| is_shown(name));
    let rows = shown.map(|(name, own)| subscription(name, own, request));
    table("SUBSCRIPTION TYPE CONSUMERS BACKLOG-ENTRIES UNACKED MSG/S BYTES/S NOTES", rows)
}

fn sections(stats: &Value, heading: Table, readers: Vec<Table>, with_partitions: bool) -> Vec<String> {
    let links = entries(&stats["replication"]).map(|(region, own)| link(region, own));
    let partitions = entries(&stats["partitions"]).filter(|_| with_partitions);
    let mut partitions: Vec<_> = partitions.map(|(name, own)| partition(name, own)).collect();
    partitions.sort_by_key(|row| row[0].parse::<u32>().ok());
    let others = [
        table("PRODUCER MSG/S BYTES/S ADDRESS CLIENT", items(&stats["publishers"]).map(producer)),
        table("REGION CONNECTED BACKLOG DELAY OUT-MSG/S IN-MSG/S", links),
        table("PARTITION IN-MSG/S OUT-MSG/S STORAGE BACKLOG", partitions.into_iter()),
    ];
    let mut lines = show::columns(&[heading, totals(stats)].concat());
    for rows in readers.into_iter().chain(others).filter(|rows| rows.len() > 1) {
        lines.push(String::new());
        lines.extend(show::columns(&rows));
    }
    lines
}

fn totals(stats: &Value) -> Vec<Vec<String>> {
    let traffic = |way: &str| {
        let count = pluralize(stats[format!("msg{way}Counter")].as_u64().unwrap_or(0), "message");
        let messages = rate(&stats[format!("msgRate{way}")]);
        let size = bytes(&stats[format!("msgThroughput{way}")]);
        Some(format!("{messages} msg/s, {size}/s ({count} since the topic was loaded)"))
    };
    let known = |value: &Value| (!value.is_null()).then(|| scalar(value));
    [
        ("Partitions", known(&stats["metadata"]["partitions"])),
        ("In", traffic("In")),
        ("Out", traffic("Out")),
        ("Storage", Some(bytes(&stats["storageSize"]))),
        ("Offloaded", stats.get("offloadedStorageSize").filter(|size| **size != 0).map(bytes)),
        ("Backlog", Some(bytes(&stats["backlogSize"]))),
        ("Owner", known(&stats["ownerBroker"])),
        ("Primary region", known(&stats["home"])),
        ("Publishing held", known(&stats["publishingHeld"])),
    ]
    .into_iter()
    .filter_map(|(label, text)| Some(vec![label.to_owned(), text?]))
    .collect()
}

fn subscription(name: &str, own: &Value, request: &Request) -> Vec<String> {
    let consumers = own["consumers"].as_array().filter(|_| !request.is("excludeConsumers"));
    let delayed = format!("{} delayed", own["msgDelayed"]);
    let notes = [
        (own["blockedSubscriptionOnUnackedMsgs"] == true, "blocked by unacked messages"),
        (own["blockedSubscriptionOnAckHoles"] == true, "blocked by ack holes"),
        (own["msgDelayed"].as_u64() > Some(0), delayed.as_str()),
        (own["isDurable"] == false, "non-durable"),
        (own["isReplicated"] == true, "replicated"),
    ];
    vec![
        name.to_owned(),
        if own["type"] == "None" { "-".to_owned() } else { text(&own["type"]) },
        text(&consumers.map(Vec::len).into()),
        text(&own["msgBacklog"]),
        text(&own["unackedMessages"]),
        rate(&own["msgRateOut"]),
        bytes(&own["msgThroughputOut"]),
        notes.iter().filter_map(|(applies, note)| applies.then_some(*note)).collect::<Vec<_>>().join(", "),
    ]
}

fn producer(own: &Value) -> Vec<String> {
    vec![
        text(&own["producerName"]),
        rate(&own["msgRateIn"]),
        bytes(&own["msgThroughputIn"]),
        text(&own["address"]),
        text(&own["clientVersion"]),
    ]
}

fn link(region: &str, own: &Value) -> Vec<String> {
    vec![
        region.to_owned(),
        if own["connected"] == true { "yes" } else { "no" }.to_owned(),
        text(&own["replicationBacklog"]),
        format!("{} s", text(&own["replicationDelayInSeconds"])),
        rate(&own["msgRateOut"]),
        rate(&own["msgRateIn"]),
    ]
}

fn partition(name: &str, own: &Value) -> Vec<String> {
    let index = name.rsplit('-').next().unwrap_or(name).to_owned();
    vec![
        index,
        rate(&own["msgRateIn"]),
        rate(&own["msgRateOut"]),
        bytes(&own["storageSize"]),
        bytes(&own["backlogSize"]),
    ]
}

fn text(value: &Value) -> String {
    if value.is_null() { "-".to_owned() } else { scalar(value) }
}

/// A low rate is never shown as 0.
fn rate(value: &Value) -> String {
    match value.as_f64().unwrap_or(0.0) {
        rate if rate <= 0.0 => "0".to_owned(),
        rate if rate < 0.1 => "<0.1".to_owned(),
        rate if rate < 10.0 => format!("{rate:.1}"),
        rate => format!("{rate:.0}"),
    }
}

fn bytes(value: &Value) -> String {
    format_bytes(format!("{:.0}", value.as_f64().unwrap_or(0.0)).parse().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_summary_has_one_row_per_subscription_producer_and_link() {
        let stats = json!({
            "msgRateIn": 0.680_507_522, "msgThroughputIn": 1434.4, "msgInCounter": 1, "msgRateOut": 1234.56,
            "storageSize": 20 << 20, "backlogSize": -1,
            "subscriptions": { "billing": { "type": "Shared", "consumers": [{}, {}], "msgBacklog": 602, "unackedMessages": 5,
                "msgRateOut": 0.01, "msgDelayed": 3, "isReplicated": true } },
            "publishers": [{ "producerName": "till-7", "msgRateIn": 12.4, "address": "10.0.0.7:41000" }],
            "replication": { "west": { "connected": false, "replicationBacklog": 9, "replicationDelayInSeconds": 4 } },
            "partitions": { "t-partition-0": {} },
        });
        let expected = "\
In       0.7 msg/s, 1.4 KiB/s (1 message since the topic was loaded)
Out      1235 msg/s, 0 B/s (0 messages since the topic was loaded)
Storage  20.0 MiB
Backlog  0 B

SUBSCRIPTION  TYPE    CONSUMERS  BACKLOG-ENTRIES  UNACKED  MSG/S  BYTES/S  NOTES
billing       Shared  2          602              5        <0.1   0 B      3 delayed, replicated

PRODUCER  MSG/S  BYTES/S  ADDRESS         CLIENT
till-7    12     0 B      10.0.0.7:41000  -

REGION  CONNECTED  BACKLOG  DELAY  OUT-MSG/S  IN-MSG/S
west    no         9        4 s    0          0

A batch of messages is one entry. Add --full for every value.";
        assert_eq!(summary(&stats, None, &Request::default()).join("\n"), expected);
    }

    #[test]
    fn partitions_are_listed_on_request_in_numeric_order() {
        let stats = json!({ "partitions": { "t-partition-10": {}, "t-partition-2": {} } });
        let lines = summary(&stats, None, &Request { local: json!({ "perPartition": true }), ..Request::default() });
        let rows =
            lines.iter().skip_while(|line| !line.starts_with("PARTITION")).filter_map(|line| line.split(' ').next());
        assert_eq!(rows.take(3).collect::<Vec<_>>(), ["PARTITION", "2", "10"]);
    }
}
