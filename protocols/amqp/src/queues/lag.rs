//! The admin route `lag`: how far the queues are behind, for the view of all groups (`admin::groups`).

use crate::queues::parts::Parts;
use crate::queues::queue::{Phase, Queue};
use serde_json::{Value as Json, json};
use service::{AdminRequest, Env};
use std::cmp::Reverse;

/// The longest queues, among those that the parameters `name` and `topic` select. With `after`, the next ones by name.
pub(crate) fn list(parts: &Parts, request: &AdminRequest, limit: usize, env: &dyn Env) -> Json {
    let selects = |parameter: &str, own: &str| request.query.get(parameter).is_none_or(|wanted| wanted == own);
    let after = request.query.get("after");
    let queues = parts.queues.all().filter(|queue| queue.phase != Phase::Deleted && !queue.is_delay_queue());
    let selected = queues.filter(|queue| {
        selects("name", queue.name())
            && selects("topic", &queue.definition.location.topic)
            && after.is_none_or(|after| queue.name() > after.as_str())
    });
    let mut selected = Vec::from_iter(selected.map(|queue| (Reverse(lag(queue).filter(|_| after.is_none())), queue)));
    let has_more = selected.len() > limit;
    if has_more {
        selected.select_nth_unstable_by_key(limit, |(lag, queue)| (*lag, queue.name()));
        selected.truncate(limit);
    }
    let items: Json = selected.into_iter().map(|(_, queue)| describe(queue, env)).collect();
    json!({ "items": items, "hasMore": has_more })
}

/// All items, each with its lag, as they will be once the queues have had no traffic for a while.
pub(crate) fn all(parts: &Parts, env: &dyn Env) -> Vec<(u64, String)> {
    let mut queues = Vec::from_iter(parts.queues.all());
    queues.sort_by_key(|queue| (Reverse(lag(queue)), queue.name()));
    let describe_idle = |queue: &Queue| {
        let mut item = describe(queue, env);
        item["rateOut"] = json!(0.0);
        (lag(queue).unwrap_or(0), item.to_string())
    };
    queues.into_iter().map(describe_idle).collect()
}

/// A stream keeps the messages that its consumers have read, and only a running queue knows its length.
fn lag(queue: &Queue) -> Option<u64> {
    (!queue.settings.is_stream() && queue.state() == "running").then(|| queue.length() + queue.unsettled)
}

fn describe(queue: &Queue, env: &dyn Env) -> Json {
    json!({
        "name": queue.name(),
        "topic": queue.definition.location.topic,
        "subscription": queue.definition.location.subscription,
        "state": if queue.settings.is_stream() { "stream" } else { queue.state() },
        "consumers": queue.rotation.consumers.len(),
        "lag": lag(queue),
        "unacked": queue.unsettled,
        "rateOut": queue.traffic.describe(env.now().wall_ms)["delivered"]["rate"],
    })
}
