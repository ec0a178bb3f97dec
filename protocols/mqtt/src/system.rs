//! The server's messages under `$SYS`: the namespace's figures, named as in mosquitto, and client events, named as in EMQX.
//!
//! They have QoS 0 and bypass the log, so consumers of other protocols and regions do not get them.

use crate::failure::is_disallowed;
use crate::mapping::Publication;
use crate::peers::messages::Figures;
use crate::sessions::Record;
use base::Mono;
use bytes::Bytes;
use serde_json::Value;
use service::Env;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

pub(crate) const FIRST_LEVEL: &str = "$SYS";
const INTERVAL: Duration = Duration::from_secs(10);
/// Of the messages that wait to be routed.
const QUEUE_BYTES_MAX: usize = 8 << 20;
/// The topic name of an event has no more of the client id.
const ID_CHARS_MAX: usize = 1024;

fn message(topic: String, payload: String) -> Publication {
    Publication { expires_at_ms: None, qos: 0, retain: false, topic, properties: Bytes::new(), payload: payload.into() }
}

/// `kind` is the last level of its topic name, and `fields` is an object.
pub(crate) fn client_event(record: &Record, kind: &str, mut fields: Value, env: &dyn Env) -> Publication {
    let mut level = String::new();
    for c in record.client_id.chars().take(ID_CHARS_MAX) {
        if matches!(c, '/' | '+' | '#' | '%') || is_disallowed(c) {
            level.extend(c.encode_utf8(&mut [0; 4]).bytes().map(|byte| format!("%{byte:02X}")));
        } else {
            level.push(c);
        }
    }
    fields["clientid"] = (*record.client_id).into();
    fields["username"] = (*record.role).into();
    fields["ts"] = env.now().wall_ms.into();
    fields[format!("{kind}_at")] = env.now().wall_ms.into();
    message(format!("{FIRST_LEVEL}/brokers/{}/clients/{level}/{kind}", env.region()), fields.to_string())
}

#[derive(Default)]
pub(crate) struct System {
    pub(crate) started_at: Mono,
    /// The figures of the other shards.
    pub(crate) peers: BTreeMap<u8, Figures>,
    queue: VecDeque<Publication>,
    pub(crate) queue_bytes: usize,
    /// When the figures are published next, if they have a subscriber.
    pub(crate) due_at: Option<Mono>,
    /// The value that all subscribers have, by topic name. `None` if they differ.
    known: BTreeMap<String, Option<Bytes>>,
}

impl System {
    pub(crate) fn push(&mut self, message: Publication) {
        if self.queue_bytes < QUEUE_BYTES_MAX {
            self.queue_bytes += message.size();
            self.queue.push_back(message);
        }
    }

    pub(crate) fn pop(&mut self) -> Option<Publication> {
        let message = self.queue.pop_front()?;
        self.queue_bytes -= message.size();
        Some(message)
    }

    fn figures(&self, own: Figures, now: Mono) -> Vec<Publication> {
        let sum = |field: fn(&Figures) -> u64| self.peers.values().chain([&own]).map(field).sum::<u64>().to_string();
        let values = [
            ("version", format!("meridian version {}", env!("CARGO_PKG_VERSION"))),
            ("uptime", format!("{} seconds", now.since(self.started_at).as_secs())),
            ("clients/connected", sum(|one| one.connections)),
            ("clients/disconnected", sum(|one| one.sessions.saturating_sub(one.connections))),
            ("clients/total", sum(|one| one.sessions)),
            ("subscriptions/count", sum(|one| one.subscriptions)),
            ("store/messages/count", sum(|one| one.queued)),
            ("retained messages/count", own.retained.to_string()),
            ("messages/received", sum(|one| one.received)),
            ("messages/sent", sum(|one| one.sent)),
            ("publish/messages/received", sum(|one| one.received)),
            ("publish/messages/sent", sum(|one| one.sent)),
            ("publish/messages/dropped", sum(|one| one.dropped)),
            ("publish/bytes/received", sum(|one| one.received_bytes)),
            ("publish/bytes/sent", sum(|one| one.sent_bytes)),
        ];
        values.map(|(name, value)| message(format!("{FIRST_LEVEL}/broker/{name}"), value)).into()
    }

    /// The current figures, for a new subscription.
    pub(crate) fn snapshot(&mut self, own: Figures, now: Mono) -> Vec<Publication> {
        let figures = self.figures(own, now);
        for Publication { topic, payload, .. } in &figures {
            self.known.entry(topic.clone()).or_insert_with(|| Some(payload.clone())).take_if(|old| old != payload);
        }
        figures
    }

    /// Queues the figures that have changed, once in each interval. `own` is `None` while nothing under `$SYS` has a subscriber.
    pub(crate) fn advance(&mut self, own: Option<Figures>, now: Mono) {
        let Some(own) = own else {
            self.due_at = None;
            return self.known.clear();
        };
        if *self.due_at.get_or_insert(now + INTERVAL) > now {
            return;
        }
        self.due_at = Some(now + INTERVAL);
        for figure in self.figures(own, now) {
            let value = Some(figure.payload.clone());
            if self.known.insert(figure.topic.clone(), value.clone()) != Some(value) {
                self.push(figure);
            }
        }
    }
}
