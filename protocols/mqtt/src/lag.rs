//! The admin route `lag`: how far sessions and shared groups are behind, for the view of all groups (`admin::groups`).

use crate::holders::Queue;
use crate::namespace::Namespace;
use serde_json::{Value, json};
use service::IdleState;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// Queues of connected holders that one request looks at, and as many of offline ones. It takes the largest.
const SCANNED_MAX: usize = 10_000;
const NAME_BYTES_MAX: usize = 1 << 20;

/// One session or shared group.
pub(crate) fn named(ns: &Namespace, name: &str) -> Value {
    let holder = ns.sessions.find(name).map(|(id, _)| id).or_else(|| ns.groups.find(name));
    json!({ "items": Vec::from_iter(holder.and_then(|holder| describe(ns, holder))), "hasMore": false })
}

/// The holders with the most messages. `with_idle` adds the sessions that subscribe but have none.
pub(crate) fn list(ns: &Namespace, limit: usize, with_idle: bool) -> Value {
    let largest = ns.queues.holders.largest(SCANNED_MAX).map(|holder| (Reverse(length(ns, holder)), holder));
    let behind: BTreeSet<_> = largest.filter(|(length, _)| length.0 > 0).collect();
    let sessions = ns.sessions.after("").take(if with_idle { SCANNED_MAX } else { 0 });
    let idle = sessions.filter(|(id, session)| session.subscriptions > 0 && length(ns, *id) == 0).map(|(id, _)| id);
    let mut all = behind.into_iter().map(|(_, holder)| holder).chain(idle).filter_map(|holder| describe(ns, holder));
    let mut items = Vec::new();
    let mut bytes = 0;
    while items.len() < limit
        && bytes < NAME_BYTES_MAX
        && let Some(item) = all.next()
    {
        bytes += item["name"].as_str().map_or(0, str::len);
        items.push(item);
    }
    json!({ "items": items, "hasMore": all.next().is_some() || (with_idle && ns.sessions.len() > SCANNED_MAX) })
}

/// All items, each with its lag; `None` if they are too many for one response.
pub(crate) fn all(ns: &Namespace) -> Option<Vec<(u64, String)>> {
    let page = list(ns, IdleState::GROUPS_MAX, true);
    let items = page["items"].as_array().filter(|_| page["hasMore"] == false)?;
    Some(items.iter().map(|item| (item["lag"].as_u64().unwrap_or(0), item.to_string())).collect())
}

fn length(ns: &Namespace, holder: u64) -> usize {
    ns.queues.queue(holder).map_or(0, |queue| queue.waiting_count() + queue.taken_count())
}

fn describe(ns: &Namespace, holder: u64) -> Option<Value> {
    let (name, consumers) = match ns.sessions.get(holder) {
        Some(session) => (&*session.record.client_id, usize::from(session.client.is_some())),
        // The other shards only borrow the messages of a group.
        None => ns.groups.get(holder).filter(|_| ns.is_lender()).map(|group| (&*group.name, group.connected.len()))?,
    };
    Some(json!({
        "name": name,
        "topic": service::MQTT_TOPIC,
        "state": if consumers > 0 { "connected" } else { "offline" },
        "consumers": consumers,
        "lag": length(ns, holder),
        "unacked": ns.queues.queue(holder).map_or(0, Queue::taken_count),
        "sinceMs": ns.queues.oldest_publish_time_ms(holder),
    }))
}
