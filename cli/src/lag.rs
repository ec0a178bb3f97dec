//! The groups of all protocols with their lag: the request, and the table that every command shows.

use crate::finding::{one_line, quoted};
use api::lag::{GroupKind, GroupLag, GroupList};
use base::{NamespaceName, TopicName};
use client::admin::api::{Api, ensure_success};
use client::exit::Failure;
use client::http::encode;
use parity::format_duration;
use std::cmp::Reverse;

/// All pages, the largest lag first. `errors` says what is missing.
pub(crate) async fn fetch(
    api: &Api,
    namespace: &NamespaceName,
    topic: Option<&TopicName>,
    name: Option<&str>,
) -> Result<GroupList, Failure> {
    let tenant = encode(namespace.tenant().as_str());
    let local = encode(namespace.local());
    let mut all = GroupList::default();
    loop {
        let query = [("topic", topic.map(TopicName::local)), ("name", name), ("after", all.next.as_deref())];
        let query: Vec<_> =
            query.iter().filter_map(|(key, value)| Some(format!("{key}={}", encode((*value)?)))).collect();
        let path = format!("/admin/v2/meridian/groups/{tenant}/{local}?{}", query.join("&"));
        let response = api.request("GET", &path, None).await?;
        if response.is_unknown_path() {
            return Err(Failure::refused("the node is of an older version, which does not list groups: upgrade it"));
        }
        let page: GroupList = client::node::read(ensure_success(response)?)?;
        all.groups.extend(page.groups);
        all.errors.extend(page.errors);
        all.next = page.next;
        if all.next.is_none() {
            all.groups.sort_by(|one, other| order(one).cmp(&order(other)));
            return Ok(GroupList { is_complete: all.errors.is_empty(), ..all });
        }
    }
}

fn order(group: &GroupLag) -> (Reverse<u64>, &str, &TopicName) {
    (Reverse(group.lag.unwrap_or(0)), &group.name, &group.topic)
}

pub(crate) fn warn(list: &GroupList) {
    list.errors.iter().for_each(|error| term::error_line(&format!("warning: {}", one_line(error))));
}

/// Fails if groups or their lag are missing from a list that was printed.
pub(crate) fn require_complete(list: &GroupList) -> Result<(), Failure> {
    let errors = Vec::from_iter(list.errors.iter().map(|error| one_line(error)));
    if errors.is_empty() {
        Ok(())
    } else {
        Err(Failure::refused(format!("the list is incomplete: {}", errors.join("; "))))
    }
}

/// The cells `LAG` and `OLDEST`.
pub(crate) fn cells(lag: Option<u64>, seconds: Option<u64>) -> [String; 2] {
    let age = |seconds: u64| match seconds {
        0..10 => format!("{seconds} s"),
        _ => format_duration(seconds.saturating_mul(1000)),
    };
    [lag.map(|lag| lag.to_string()), seconds.filter(|_| lag != Some(0)).map(age)]
        .map(|cell| cell.unwrap_or_else(|| "-".to_owned()))
}

/// A heading and a row for each group.
pub(crate) fn rows(groups: &[GroupLag], with_topic: bool) -> Vec<Vec<String>> {
    let row = |group: &GroupLag| {
        let [lag, oldest] = cells(group.lag, group.lag_seconds);
        let [name, kind, topic, state] =
            [&group.name, group.kind.name(), group.topic.local(), &group.state].map(one_line);
        // These consumers acknowledge up to a position, so the server does not count their messages.
        let is_uncounted =
            group.kind == GroupKind::Kafka || matches!(group.state.as_str(), "Exclusive" | "Failover" | "non-durable");
        let unacked = if is_uncounted { "-".to_owned() } else { group.unacked.to_string() };
        [name, kind, topic, state, group.consumers.to_string(), lag, oldest, unacked]
    };
    let heading = ["GROUP", "KIND", "TOPIC", "STATE", "CONSUMERS", "LAG", "OLDEST", "UNACKED"].map(str::to_owned);
    let selected = |row: [String; 8]| {
        row.into_iter().enumerate().filter(|(at, _)| with_topic || *at != 2).map(|(_, cell)| cell).collect()
    };
    [heading].into_iter().chain(groups.iter().map(row)).map(selected).collect()
}

/// The arguments that select this group in `meridian group`.
pub(crate) fn arguments(group: &GroupLag) -> String {
    let namespace = group.topic.namespace().to_string();
    let namespace = if namespace == "public/default" { String::new() } else { format!("--namespace {namespace} ") };
    // A name that starts like a flag must follow the flags.
    format!("{namespace}{}{}", if group.name.starts_with('-') { "-- " } else { "" }, one_line(&quoted(&group.name)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::show::columns;
    use serde_json::json;

    #[test]
    fn an_unknown_lag_is_not_shown_as_none_and_names_stay_text() {
        let group = |name: &str, lag: Option<u64>, seconds: Option<u64>| -> GroupLag {
            let fields = json!({ "name": name, "kind": "queue", "topic": "persistent://a/b/t", "state": "running",
                "consumers": 0, "lag": lag, "lagSeconds": seconds, "unacked": 0, "rateOut": 0 });
            serde_json::from_value(fields).unwrap()
        };
        let groups = [group("a\nb", Some(120), Some(300)), group("idle", Some(0), Some(0)), group("-$x", None, None)];
        let expected = "\
GROUP  KIND   STATE    CONSUMERS  LAG  OLDEST  UNACKED
a\\nb   queue  running  0          120  5 min   0
idle   queue  running  0          0    -       0
-$x    queue  running  0          -    -       0";
        assert_eq!(columns(&rows(&groups, false)).join("\n"), expected);
        assert_eq!(arguments(&groups[2]), "--namespace a/b -- '-$x'");
    }
}
