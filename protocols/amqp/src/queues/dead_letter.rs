//! What a message carries for dead-lettering: its hidden keys, and its history in `x-death`, which reveals cycles.

use crate::queues::definition::QueueSettings;
use crate::queues::limits::TYPED_PROPERTY_BYTES_MAX;
use crate::queues::message::Message;
use crate::queues::reason::Reason;
use crate::queues::routing::{self, BCC, CC, REPLACED_KEYS};
use crate::queues::value::{Table, Value, field, set_field};
use std::collections::BTreeSet;

const DEATHS: &str = "x-death";
/// The extension of a message whose publisher has set `x-death`, as when it sends a dead letter again with its headers.
const COPIED_DEATHS: &str = "copied-deaths";
/// The extension with the keys of the header `BCC`, as a JSON array.
const HIDDEN_KEYS: &str = "bcc";

/// A client's message starts a new history, although its consumers see the publisher's header until it dies.
pub(crate) fn mark_published(message: &mut Message) {
    if field(&message.headers, DEATHS).is_some() {
        message.extensions.push((COPIED_DEATHS.to_owned(), String::new()));
    }
}

/// Keeps the keys in `BCC` for dead-lettering, although the header is not stored.
pub(crate) fn save_hidden_keys(message: &mut Message) {
    let keys = Vec::from_iter(routing::listed_keys(message, BCC));
    if !keys.is_empty() {
        let json = serde_json::json!(keys).to_string();
        message.extensions.push((HIDDEN_KEYS.to_owned(), json));
    }
}

pub(crate) fn restore_hidden_keys(message: &mut Message) {
    let json = message.take_extension(HIDDEN_KEYS).filter(|json| json.len() <= TYPED_PROPERTY_BYTES_MAX);
    if let Some(keys) = json.and_then(|json| serde_json::from_str::<Vec<String>>(&json).ok()) {
        set_field(&mut message.headers, BCC, Value::Array(keys.into_iter().map(Value::Text).collect()));
    }
}

/// Latest first.
fn deaths(message: &Message) -> impl Iterator<Item = &Table> {
    let all = if let Some(Value::Array(all)) = field(&message.headers, DEATHS) { all.as_slice() } else { &[] };
    all.iter().filter_map(|death| if let Value::Table(death) = death { Some(death) } else { None })
}

fn text<'a>(death: &'a Table, name: &str) -> Option<&'a str> {
    field(death, name)?.as_str()
}

/// Records a death, and addresses the message to the queue's dead-letter exchange.
pub(crate) fn record(message: &mut Message, queue: &str, settings: &QueueSettings, reason: Reason, now_ms: u64) {
    if message.take_extension(COPIED_DEATHS).is_some() {
        message.headers.retain(|(name, _)| name != DEATHS);
    }
    let is_first = deaths(message).next().is_none();
    let cause = [("reason", reason.name()), ("queue", queue), ("exchange", message.exchange.as_str())];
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
        if is_first {
            set_field(headers, &format!("x-first-death-{name}"), text.into());
        }
        set_field(headers, &format!("x-last-death-{name}"), text.into());
    }
    if let Some(key) = &settings.dead_letter_key {
        headers.retain(|(name, _)| name != BCC);
        if field(headers, CC).is_some() && message.extension(REPLACED_KEYS).is_none() {
            message.extensions.push((REPLACED_KEYS.to_owned(), String::new()));
        }
        message.key = Some(key.clone());
    }
    message.exchange = settings.dead_letter_exchange.clone().unwrap_or_default();
    message.ttl_ms = None;
    message.deliver_at_ms = None;
}

/// The queues that the message has left since a consumer last rejected it. Entering one of them would close an endless cycle.
pub(crate) fn cycle(message: &Message) -> BTreeSet<&str> {
    let automatic = deaths(message).take_while(|death| text(death, "reason") != Some(Reason::Rejected.name()));
    automatic.filter_map(|death| text(death, "queue")).collect()
}
