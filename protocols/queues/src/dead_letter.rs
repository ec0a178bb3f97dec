//! The history that a dead letter carries in `x-death`, and the cycles that it reveals.

use crate::definition::QueueDefinition;
use crate::message::Message;
use crate::reason::Reason;
use crate::routing::{self, BCC, CC};
use crate::value::{Table, Value, field, set_field};
use std::collections::BTreeSet;

const DEATHS: &str = "x-death";

/// Latest first.
fn deaths(message: &Message) -> impl Iterator<Item = &Table> {
    let all = if let Some(Value::Array(all)) = field(&message.headers, DEATHS) { all.as_slice() } else { &[] };
    all.iter().filter_map(|death| if let Value::Table(death) = death { Some(death) } else { None })
}

fn text<'a>(death: &'a Table, name: &str) -> Option<&'a str> {
    field(death, name)?.as_str()
}

/// Records a death, and addresses the message to the queue's dead-letter exchange.
pub(crate) fn record(message: &mut Message, queue: &QueueDefinition, reason: Reason, now_ms: u64) {
    let cause = [("reason", reason.name()), ("queue", queue.name.as_str()), ("exchange", message.exchange.as_str())];
    let is_repeated = |death: &Table| cause[..2].iter().all(|(name, own)| text(death, name) == Some(own));
    let (mut same, others): (Vec<_>, Vec<_>) = deaths(message).cloned().partition(is_repeated);
    let mut death = same.pop().unwrap_or_else(|| {
        let mut death: Table = cause.iter().map(|&(name, text)| (name.to_owned(), text.into())).collect();
        set_field(&mut death, "time", Value::Timestamp(now_ms.into()));
        set_field(&mut death, "routing-keys", Value::Array(routing::visible_keys(message).map(Value::from).collect()));
        death.extend(message.ttl_ms.map(|ms| ("original-expiration".to_owned(), Value::Text(ms.to_string()))));
        death
    });
    let count = field(&death, "count").and_then(Value::as_i64).unwrap_or(0);
    set_field(&mut death, "count", Value::I64(count.saturating_add(1)));
    let headers = &mut message.headers;
    set_field(headers, DEATHS, Value::Array([death].into_iter().chain(others).map(Value::Table).collect()));
    for (name, text) in cause {
        let first = format!("x-first-death-{name}");
        if field(headers, &first).is_none() {
            headers.push((first, text.into()));
        }
        set_field(headers, &format!("x-last-death-{name}"), text.into());
    }
    if let Some(key) = &queue.settings.dead_letter_key {
        headers.retain(|(name, _)| name != CC && name != BCC);
        message.key = Some(key.clone());
    }
    message.exchange = queue.settings.dead_letter_exchange.clone().unwrap_or_default();
    (message.ttl_ms, message.deliver_at_ms) = (None, None);
}

/// The queues that the message has left since a consumer last rejected it. Entering one of them would close an endless cycle.
pub(crate) fn cycle(message: &Message) -> BTreeSet<&str> {
    let automatic = deaths(message).take_while(|death| text(death, "reason") != Some(Reason::Rejected.name()));
    automatic.filter_map(|death| text(death, "queue")).collect()
}
