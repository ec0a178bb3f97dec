//! `meridian group reset` and `delete`, which call the route of the group's own protocol.

use super::selection::Named;
use crate::admin::show::columns;
use crate::finding::{one_line, quoted};
use crate::lag;
use crate::namespace_args::NamespaceArgs;
use api::lag::{GroupKind, GroupLag};
use client::admin::request::{Request, argument};
use client::admin::value::{Kind, read};
use client::exit::Failure;
use client::http::encode;
use client::node::topic_path;
use serde_json::json;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    Earliest,
    Latest,
    /// Unix milliseconds.
    Time(i64),
}

#[derive(Debug, clap::Args)]
pub(crate) struct ResetArgs {
    /// earliest, latest, a time ago such as 1h, or a date such as 2027-01-31T08:00:00Z
    #[arg(long, value_name = "POSITION", value_parser = |text: &str| target(text, client::clock::wall_ms()))]
    to: Target,
    /// Every subscription with this name in the namespace
    #[arg(long, conflicts_with = "topic")]
    all_topics: bool,
    #[command(flatten)]
    group: Named,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DeleteArgs {
    /// Disconnect its consumers. The members of a Kafka group must stop first
    #[arg(short, long)]
    force: bool,
    /// Every subscription with this name in the namespace
    #[arg(long, conflicts_with = "topic")]
    all_topics: bool,
    #[command(flatten)]
    group: Named,
}

fn target(text: &str, now_ms: u64) -> Result<Target, String> {
    match text.trim().to_ascii_lowercase().as_str() {
        "earliest" | "start" => Ok(Target::Earliest),
        "latest" | "end" => Ok(Target::Latest),
        number if number.parse::<f64>().is_ok() => {
            Err("add a unit, as in 10min; for an offset, use `meridian admin kafka-groups reset-offsets`".to_owned())
        }
        _ => {
            let ago = client::units::duration(text).map(|ago| u128::from(now_ms).saturating_sub(ago.as_millis()));
            let date = || text.contains(':').then(|| read(Kind::Ago, text.trim(), now_ms).ok()?.as_i64()).flatten();
            let time = ago.ok().and_then(|at| i64::try_from(at).ok()).or_else(date);
            time.map(|ms| Target::Time(ms.max(0))).ok_or_else(|| {
                "write earliest, latest, a time ago such as 90min or 2d, or a date such as 2027-01-31T08:00:00Z"
                    .to_owned()
            })
        }
    }
}

/// The path of the group in the admin API of its protocol. That of a share group is its subscription's.
fn path_of(group: &GroupLag, kind: GroupKind) -> Result<String, Failure> {
    let namespace = NamespaceArgs::path(group.topic.namespace());
    let name = encode(&group.name);
    Ok(match kind {
        GroupKind::Subscription | GroupKind::Share => {
            let name = argument("sub", &group.name).map_err(Failure::usage)?;
            format!("/admin/v2/{}/subscription/{name}", topic_path(&group.topic))
        }
        GroupKind::Kafka => format!("/admin/v2/kafka/{namespace}/groups/{name}"),
        GroupKind::Queue => format!("/admin/v2/meridian/amqp/{namespace}/queues/{name}"),
        GroupKind::Mqtt => format!("/admin/v2/meridian/mqtt/{namespace}/sessions/{name}"),
    })
}

fn reset_request(group: &GroupLag, to: Target) -> Result<Request, Failure> {
    let path = path_of(group, group.kind)?;
    let name = quoted(&group.name);
    let post = |route: &str, body| Ok(Request::new("POST", format!("{path}/{route}"), body));
    match (group.kind, to) {
        (GroupKind::Kafka, _) => {
            let mut body = match to {
                Target::Earliest => json!({ "toEarliest": true }),
                Target::Latest => json!({ "toLatest": true }),
                Target::Time(ms) => json!({ "toTime": ms }),
            };
            body["topic"] = group.topic.local().into();
            post("offsets", Some(body))
        }
        (GroupKind::Subscription | GroupKind::Share, Target::Latest) => post("skip_all", None),
        (GroupKind::Subscription | GroupKind::Share, Target::Earliest) => post("resetcursor/0", None),
        (GroupKind::Subscription | GroupKind::Share, Target::Time(ms)) => post(&format!("resetcursor/{ms}"), None),
        (GroupKind::Queue, _) if group.state == "stream" => Err(Failure::refused(format!(
            "{name} is a stream, whose consumers each choose their own position with x-stream-offset"
        ))),
        (GroupKind::Queue, Target::Latest) => Ok(Request::new("DELETE", format!("{path}/messages"), None)),
        (GroupKind::Queue, _) => Err(Failure::refused(format!(
            "{name} is a queue, which cannot return to acknowledged messages; --to latest purges it"
        ))),
        (GroupKind::Mqtt, _) => Err(Failure::refused(format!(
            "{name} is an MQTT session, which has no position; `meridian group delete {}` discards it with its messages",
            lag::arguments(group)
        ))),
    }
}

pub(super) async fn reset(ResetArgs { to, all_topics, group: named }: &ResetArgs) -> Result<(), Failure> {
    let common = &named.filter.common;
    let api = named.filter.common.api()?;
    let before = named.find_one(&api, *all_topics).await?;
    for (done, group) in before.iter().enumerate() {
        api.send(&reset_request(group, *to)?).await.map_err(|failure| after_partial(failure, &before[..done]))?;
    }
    let mut after = named.find(&api).await.map_err(|failure| failure.hint("the group was reset"))?;
    after.groups.retain(|group| group.kind == before[0].kind);
    common.output.print(&json!(after.groups), &columns(&lag::rows(&after.groups, true)).join("\n"))
}

fn after_partial(failure: Failure, done: &[GroupLag]) -> Failure {
    let topics = crate::finding::short_list(done.iter().map(|group| group.topic.local()));
    if done.is_empty() { failure } else { failure.hint(&format!("this was done already on {topics}")) }
}

fn delete_request(group: &GroupLag, DeleteArgs { force, group: named, .. }: &DeleteArgs) -> Result<Request, Failure> {
    let name = quoted(&group.name);
    let path = match group.kind {
        GroupKind::Kafka | GroupKind::Share if named.filter.topic.is_some() => {
            return Err(Failure::usage(format!(
                "Kafka group {name} is deleted on all of its topics at once: leave out --topic"
            )));
        }
        GroupKind::Kafka | GroupKind::Share => path_of(group, GroupKind::Kafka)?,
        _ if group.consumers > 0 && !force => {
            return Err(Failure::refused(format!("group {name} has consumers: stop them, or add --force")));
        }
        GroupKind::Mqtt if group.name.starts_with("$share/") => {
            return Err(Failure::refused(format!(
                "{name} ends with its last member: delete the sessions of its members"
            )));
        }
        GroupKind::Subscription => format!("{}?force={force}", path_of(group, group.kind)?),
        GroupKind::Queue => format!("{}?ifUnused={}", path_of(group, group.kind)?, !force),
        GroupKind::Mqtt => path_of(group, group.kind)?,
    };
    Ok(Request::new("DELETE", path, None))
}

pub(super) async fn delete(args: &DeleteArgs) -> Result<(), Failure> {
    let common = &args.group.filter.common;
    let api = args.group.filter.common.api()?;
    let groups = args.group.find_one(&api, args.all_topics).await?;
    let mut requests = groups.iter().map(|group| delete_request(group, args)).collect::<Result<Vec<_>, _>>()?;
    requests.dedup();
    for (done, request) in requests.iter().enumerate() {
        api.send(request).await.map_err(|failure| after_partial(failure, &groups[..done]))?;
    }
    let line = |group: &GroupLag| {
        one_line(&format!("deleted {} ({}) on {}", group.name, group.kind.name(), group.topic.local()))
    };
    common.output.print(&json!(groups), &groups.iter().map(line).collect::<Vec<_>>().join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_that_could_mean_two_things_is_refused() {
        let read = |text| target(text, 10_000_000);
        assert_eq!([read("Earliest"), read("end")], [Ok(Target::Earliest), Ok(Target::Latest)]);
        assert_eq!([read("1h"), read("1970-01-01T00:00:02Z")], [Ok(Target::Time(6_400_000)), Ok(Target::Time(2_000))]);
        for text in ["4321", "6M", "yesterday", ""] {
            assert!(read(text).is_err(), "{text}");
        }
    }
}
