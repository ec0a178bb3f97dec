//! `meridian topic`: lists, creates, describes and deletes topics. A partitioned topic is one topic.
//!
//! **Tests**  `chaos/live/python/cli/groups.py`.

use crate::admin::show::columns;
use crate::admin::stats;
use crate::finding::{one_line, quoted};
use crate::namespace_args::{NamespaceArgs, shown_name};
use base::{Domain, NamespaceName, TopicName};
use client::admin::api::{Api, ensure_success, strings};
use client::admin::request::Request;
use client::admin::value::suggestion;
use client::cause::Cause;
use client::exit::Failure;
use client::node::topic_path;
use client::runtime::block_on;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tenancy::{KAFKA_RETENTION_MINUTES, KAFKA_TOPIC, Retention};
use term::{format_bytes, pluralize};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum TopicCommand {
    /// List the topics of a namespace
    #[command(visible_alias = "ls", after_help = "Example:\n  meridian topic list acme/orders")]
    List {
        /// The namespace, as with --namespace
        #[arg(value_name = "TENANT/NAMESPACE", value_parser = NamespaceName::parse, conflicts_with = "namespace")]
        named: Option<NamespaceName>,
        #[command(flatten)]
        common: NamespaceArgs,
    },
    /// Create topics that clients of every protocol can use
    #[command(
        after_help = "Like a topic that a Kafka client creates, it keeps its messages after they are read, is not deleted \
        while it is unused, and places keys from `meridian produce` and HTTP with Kafka's hash.\n\n\
        Example:\n  meridian topic create orders -p 3 --retention 30d"
    )]
    Create(CreateArgs),
    /// Show a topic's traffic, storage and producers, and the lag of everything that reads it
    #[command(after_help = "Example:\n  meridian topic describe acme/orders/paid")]
    Describe {
        /// The topic: NAME or TENANT/NAMESPACE/NAME
        name: String,
        /// Also list the partitions
        #[arg(short, long)]
        partitions: bool,
        #[command(flatten)]
        common: NamespaceArgs,
    },
    /// Delete topics with their partitions, messages and subscriptions
    #[command(visible_alias = "rm", after_help = "Example:\n  meridian topic delete orders")]
    Delete {
        /// The topics: NAME or TENANT/NAMESPACE/NAME
        #[arg(value_name = "NAME", required = true)]
        names: Vec<String>,
        /// Also if clients are connected, or another region lacks messages
        #[arg(short, long)]
        force: bool,
        #[command(flatten)]
        common: NamespaceArgs,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct CreateArgs {
    /// The topics: NAME or TENANT/NAMESPACE/NAME
    #[arg(value_name = "NAME", required = true)]
    names: Vec<String>,
    /// The number of partitions
    #[arg(short, long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    partitions: u32,
    /// How long it keeps messages that were read: 12h, 30d or forever [default: the namespace's retention, or 7d]
    #[arg(long, value_name = "TIME", value_parser = retention_minutes)]
    retention: Option<i64>,
    #[command(flatten)]
    common: NamespaceArgs,
}

/// -1 is forever. A fraction is rounded up, so that nothing is deleted early.
fn retention_minutes(text: &str) -> Result<i64, String> {
    if text.eq_ignore_ascii_case("forever") {
        return Ok(-1);
    }
    if text.trim().parse::<f64>().is_ok() {
        return Err("add a unit, as in 12h or 30d, or write forever".to_owned());
    }
    let minutes = client::units::duration(text)?.as_millis().div_ceil(60_000);
    match i32::try_from(minutes) {
        Ok(minutes @ 1..) => Ok(minutes.into()),
        _ => Err("give a time from 1min to 4000y, or write forever".to_owned()),
    }
}

pub(crate) fn run(command: &TopicCommand) -> Result<(), Failure> {
    let done = match command {
        TopicCommand::List { named, common } => block_on(list(common, named.as_ref().unwrap_or(&common.namespace))),
        TopicCommand::Create(args) => block_on(create(args)),
        TopicCommand::Describe { name, partitions, common } => block_on(describe(common, name, *partitions)),
        TopicCommand::Delete { names, force, common } => block_on(delete(common, names, *force)),
    };
    done.map_err(|failure| failure.map_reason(term::escape_controls))
}

fn path_of(topic: &TopicName) -> String {
    format!("/admin/v2/{}", topic_path(topic))
}

/// Each topic with its number of partitions; 0 if it is not partitioned. This loads no topic.
async fn topics_of(api: &Api, namespace: &NamespaceName) -> Result<BTreeMap<TopicName, u32>, Failure> {
    let mut topics = BTreeMap::new();
    for domain in [Domain::Persistent, Domain::NonPersistent] {
        let path = format!("/admin/v2/{}/{}", domain.as_str(), NamespaceArgs::path(namespace));
        let parsed = |list: Value| Vec::from_iter(strings(&list).filter_map(|name| TopicName::parse(name).ok()));
        let listed = async |path: String| {
            api.get(&path).await.map(parsed).map_err(|failure| NamespaceArgs::hint(failure, namespace))
        };
        let mut partitioned: BTreeMap<_, _> =
            listed(format!("{path}/partitioned")).await?.into_iter().map(|name| (name, 0)).collect();
        for name in listed(path).await? {
            match name.partition().zip(partitioned.get_mut(&name.partitioned())) {
                Some((index, count)) => *count = (index + 1).max(*count),
                None => drop(topics.insert(name, 0)),
            }
        }
        topics.append(&mut partitioned);
    }
    Ok(topics)
}

async fn list(common: &NamespaceArgs, namespace: &NamespaceName) -> Result<(), Failure> {
    let topics = topics_of(&common.api()?, namespace).await?;
    let row = |(topic, partitions): (&TopicName, &u32)| {
        [shown_name(topic, namespace), if *partitions == 0 { "-".to_owned() } else { partitions.to_string() }]
    };
    let rows: Vec<_> = [["TOPIC", "PARTITIONS"].map(str::to_owned)].into_iter().chain(topics.iter().map(row)).collect();
    let json: Value =
        topics.iter().map(|(name, partitions)| json!({ "name": name, "partitions": partitions })).collect();
    common.output.print(&json, &columns(&rows).join("\n"))?;
    if topics.is_empty() {
        term::terminal_note(&format!(
            "{namespace} has no topics. For another namespace: meridian topic list TENANT/NAMESPACE"
        ));
    }
    Ok(())
}

/// Runs `change` on each topic in turn, and prints what was done, also before a failure.
async fn each(
    common: &NamespaceArgs,
    names: &[String],
    change: impl AsyncFn(&Api, &TopicName) -> Result<(Value, String), Failure>,
) -> Result<(), Failure> {
    let api = common.api()?;
    let mut results = Vec::new();
    let mut outcome = Ok(());
    for topic in names.iter().map(|name| common.topic(name)).collect::<Result<Vec<_>, _>>()? {
        match change(&api, &topic).await {
            Ok(result) => results.push(result),
            Err(failure) => {
                outcome = Err(NamespaceArgs::hint(failure, topic.namespace()));
                break;
            }
        }
    }
    if !results.is_empty() {
        let (json, lines): (Vec<_>, Vec<_>) = results.into_iter().unzip();
        common.output.print(&Value::from(json), &lines.join("\n"))?;
    }
    outcome
}

async fn create(CreateArgs { names, partitions, retention, common }: &CreateArgs) -> Result<(), Failure> {
    each(common, names, async |api, topic| {
        let mut body = json!({ "partitions": partitions });
        if topic.is_persistent() {
            body["properties"] = json!({ KAFKA_TOPIC: "true" });
            let own = retention.map(|minutes| json!({ "retentionTimeInMinutes": minutes, "retentionSizeInMB": -1 }));
            if let Some(own) = if own.is_some() { own } else { longer_default(api, topic).await } {
                body["policies"] = json!({ "retention": own });
            }
        } else if retention.is_some() {
            return Err(Failure::usage(format!(
                "{topic} is non-persistent and keeps no messages: leave out --retention"
            )));
        }
        api.send(&Request::new("PUT", format!("{}/partitions", path_of(topic)), Some(body))).await?;
        let applied = applied_retention(api, topic).await;
        let name = shown_name(topic, &common.namespace);
        let kept = retention_text(&applied).map(|text| format!(", retention {text}")).unwrap_or_default();
        let line = format!("created topic {name}: {}{kept}", pluralize(*partitions, "partition"));
        Ok((json!({ "name": topic, "partitions": partitions, "retention": applied }), line))
    })
    .await
}

/// The server's default retention, if the namespace has none and it is longer than the seven days that would replace it.
async fn longer_default(api: &Api, topic: &TopicName) -> Option<Value> {
    let path = format!("/admin/v2/namespaces/{}/retention", NamespaceArgs::path(topic.namespace()));
    api.get(&path).await.ok().filter(Value::is_null)?;
    let default = api.get(&format!("{path}?applied=true")).await.ok()?;
    let minutes = default["retentionTimeInMinutes"].as_i64()?;
    (default["retentionSizeInMB"] != 0 && !(0..=KAFKA_RETENTION_MINUTES.into()).contains(&minutes)).then_some(default)
}

/// Null if the caller may not read it.
async fn applied_retention(api: &Api, topic: &TopicName) -> Value {
    api.get(&format!("{}/retention?applied=true", path_of(topic))).await.unwrap_or_default()
}

fn retention_text(retention: &Value) -> Option<String> {
    let retention: Retention = serde_json::from_value(retention.clone()).ok()?;
    if retention.keeps_nothing() {
        return Some("none (a message is deleted once every group has read it)".to_owned());
    }
    let time = match retention.ms() {
        Some(ms) if ms % 86_400_000 == 0 => pluralize(ms / 86_400_000, "day"),
        Some(ms) if ms % 3_600_000 == 0 => format!("{} h", ms / 3_600_000),
        Some(ms) if ms % 60_000 == 0 => format!("{} min", ms / 60_000),
        Some(ms) => format!("{} s", ms as f64 / 1000.0),
        None => "forever".to_owned(),
    };
    Some(time + &retention.bytes().map(|size| format!(", up to {}", format_bytes(size))).unwrap_or_default())
}

/// `None` if the topic is not compacted automatically, or the caller may not read that.
async fn compaction_text(api: &Api, topic: &TopicName) -> Option<String> {
    let path = path_of(topic);
    api.get(&format!("{path}/compactionThreshold?applied=true")).await.ok()?.as_u64().filter(|bytes| *bytes > 0)?;
    let text = match api.get(&format!("{path}/properties")).await {
        Ok(own) if own["kafka.cleanup.policy"].as_str().is_some_and(|policy| policy.contains("delete")) => {
            "on; the retention also deletes the latest values"
        }
        Ok(_) => "on; the latest value of each key outlasts the retention",
        Err(_) => "on",
    };
    Some(text.to_owned())
}

/// The number of partitions; 0 if the topic is not partitioned.
pub(crate) async fn require_existing(api: &Api, topic: &TopicName) -> Result<u64, Failure> {
    let response = api.request("GET", &format!("{}/partitions", path_of(topic)), None).await?;
    if response.status != 404 {
        return Ok(ensure_success(response)?.json()["partitions"].as_u64().unwrap_or(0));
    }
    let namespace = topic.namespace();
    let known = topics_of(api, topic.namespace()).await;
    let similar = suggestion(topic.local(), known.iter().flat_map(BTreeMap::keys).map(TopicName::local));
    match known {
        Err(failure) if failure.status() == Some(404) => Err(failure),
        _ => Err(Failure::refused(format!("there is no topic {} in {namespace}{similar}", quoted(&topic.local())))
            .hint(&format!("`meridian topic list {namespace}` lists its topics"))),
    }
}

async fn describe(common: &NamespaceArgs, name: &str, with_partitions: bool) -> Result<(), Failure> {
    let api = common.api()?;
    let topic = common.topic(name)?;
    let partitions = require_existing(&api, &topic).await?;
    let route =
        if partitions > 0 { format!("partitioned-stats?perPartition={with_partitions}") } else { "stats".to_owned() };
    let path = format!("{}/{route}", path_of(&topic));
    let (stats, retention, compaction, groups) = tokio::join!(
        api.get(&path),
        applied_retention(&api, &topic),
        compaction_text(&api, &topic),
        stats::groups_of(&api, &topic)
    );
    let is_compacted = compaction.is_some();
    let heading = [
        ("Topic", Some(one_line(&topic.to_string()))),
        ("Retention", retention_text(&retention)),
        ("Compaction", compaction),
    ];
    let stats = stats?;
    let heading = heading.into_iter().filter_map(|(label, text)| Some(vec![label.to_owned(), text?]));
    let lines = stats::description(&stats, heading.collect(), groups.as_deref(), with_partitions);
    let json = json!({ "name": topic, "partitions": partitions, "retention": retention,
        "compacted": is_compacted, "groups": groups, "stats": stats });
    common.output.print(&json, &lines.join("\n"))
}

async fn delete(common: &NamespaceArgs, names: &[String], force: bool) -> Result<(), Failure> {
    each(common, names, async |api, topic| {
        let whole = topic.partitioned();
        if whole != *topic && require_existing(api, &whole).await.is_ok_and(|partitions| partitions > 0) {
            return Err(Failure::usage(format!("{topic} is one partition of {whole}: name the whole topic")));
        }
        let route = if require_existing(api, topic).await? > 0 { "/partitions" } else { "" };
        let deleted = api.send(&Request::new("DELETE", format!("{}{route}?force={force}", path_of(topic)), None)).await;
        deleted.map_err(|failure| match failure.cause() == Some(Cause::TopicInUse) {
            true => failure.hint(&format!(
                "`meridian topic describe {}` shows them; add --force, or delete a queue with `meridian group delete`",
                quoted(&topic)
            )),
            false => failure,
        })?;
        Ok((
            json!({ "name": topic, "deleted": true }),
            format!("deleted topic {}", shown_name(topic, &common.namespace)),
        ))
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retention_needs_a_unit_and_is_never_rounded_down() {
        for (text, minutes) in [("30d", 43_200), ("1h30m", 90), ("10s", 1), ("Forever", -1)] {
            assert_eq!(retention_minutes(text), Ok(minutes), "{text}");
        }
        for text in ["7", "-1", "0s", "6M", "soon"] {
            assert!(retention_minutes(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_retention_is_shown_exactly() {
        let text = |minutes: i64, size: i64| {
            retention_text(&json!({ "retentionTimeInMinutes": minutes, "retentionSizeInMB": size })).unwrap()
        };
        assert_eq!([text(10_080, -1), text(90, 1024), text(-1, -1)], ["7 days", "90 min, up to 1.0 GiB", "forever"]);
        assert!(text(60, 0).starts_with("none"));
        assert_eq!(text(-1, 0), "forever", "as in Pulsar, a size of 0 does not limit an unlimited time");
        let exact = json!({ "retentionTimeInMinutes": 1, "retentionSizeInMB": -1, "retentionTimeInMillis": 1_500 });
        assert_eq!([retention_text(&exact), retention_text(&Value::Null)], [Some("1.5 s".to_owned()), None]);
    }
}
