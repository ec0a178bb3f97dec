//! What is recorded of queues and exchanges, and the arguments that they understand. Other arguments are ignored.

use crate::api::{ExchangeSpec, QueueSpec, SubscriptionSpec};
use crate::error::{Result, invalid};
use crate::limits::NAME_BYTES_MAX;
use crate::names;
use crate::value::{Table, Value, field};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

/// A subscription of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Location {
    pub topic: String,
    pub subscription: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct QueueDefinition {
    pub name: String,
    pub location: Location,
    pub settings: QueueSettings,
    pub subscription: Option<SubscriptionSpec>,
    pub is_exclusive: bool,
    pub may_create_topic: bool,
    /// The topic is deleted with the queue.
    pub owns_topic: bool,
    /// After a restart, its messages count as redelivered.
    pub was_consumed: bool,
    /// Rejected messages move to the default dead-letter queue: its creator had no way to name another.
    pub keeps_rejected: bool,
    /// Unlike `was_consumed`, it ignores `basic.get`, as auto-delete does.
    pub had_consumer: bool,
    /// Unix milliseconds; it grows with each purge.
    pub purged_at_ms: u64,
}

impl QueueDefinition {
    /// A restart may be only a move by the load balancer, so a transient queue that its clients can name again survives too.
    pub(crate) fn survives_restart(&self) -> bool {
        let is_temporary =
            self.is_exclusive || self.subscription.is_some() || self.name.starts_with(names::GENERATED_PREFIX);
        self.settings.is_durable || !is_temporary
    }
}

/// What a redeclaration must repeat, under the names that clients use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct QueueSettings {
    #[serde(rename = "durable")]
    pub is_durable: bool,
    #[serde(rename = "auto_delete")]
    pub is_auto_delete: bool,
    #[serde(rename = "x-queue-type")]
    pub kind: QueueKind,
    #[serde(rename = "x-expires")]
    pub expires_ms: Option<u64>,
    #[serde(rename = "x-message-ttl")]
    pub message_ttl_ms: Option<u64>,
    #[serde(rename = "x-max-length")]
    pub max_length: Option<u64>,
    #[serde(rename = "x-max-length-bytes")]
    pub max_bytes: Option<u64>,
    #[serde(rename = "x-overflow")]
    pub overflow: Overflow,
    #[serde(rename = "x-dead-letter-exchange")]
    pub dead_letter_exchange: Option<String>,
    #[serde(rename = "x-dead-letter-routing-key")]
    pub dead_letter_key: Option<String>,
    #[serde(rename = "x-max-priority")]
    pub max_priority: Option<u8>,
    #[serde(rename = "x-delivery-limit")]
    pub delivery_limit: Option<u64>,
    #[serde(rename = "x-single-active-consumer")]
    pub is_single_active: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum QueueKind {
    #[default]
    Classic,
    Quorum,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Overflow {
    #[default]
    DropHead,
    RejectPublish,
    RejectPublishDlx,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ExchangeSettings {
    #[serde(rename = "type")]
    pub kind: ExchangeKind,
    #[serde(rename = "x-delayed-message")]
    pub is_delayed: bool,
    #[serde(rename = "durable")]
    pub is_durable: bool,
    #[serde(rename = "auto_delete")]
    pub is_auto_delete: bool,
    #[serde(rename = "internal")]
    pub is_internal: bool,
    #[serde(rename = "alternate-exchange")]
    pub alternate: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ExchangeKind {
    #[default]
    Direct,
    Fanout,
    Topic,
    Headers,
}

struct Arguments<'a> {
    table: &'a Table,
    kind: &'a str,
    name: &'a str,
}

impl Arguments<'_> {
    fn get<T>(&self, argument: &str, rule: &str, read: impl Fn(&Value) -> Option<T>) -> Result<Option<T>> {
        match field(self.table, argument).filter(|value| **value != Value::Null).map(read) {
            Some(None) => {
                invalid(format!("invalid arg '{argument}' for {} '{}': it must be {rule}", self.kind, self.name))
            }
            found => Ok(found.flatten()),
        }
    }

    fn count(&self, argument: &str) -> Result<Option<u64>> {
        self.get(argument, "an integer of at least 0", integer)
    }

    fn name(&self, argument: &str) -> Result<Option<String>> {
        let read = |value: &Value| value.as_str().filter(|text| text.len() <= NAME_BYTES_MAX).map(str::to_owned);
        self.get(argument, "a string of at most 255 bytes", read)
    }
}

fn integer<T: TryFrom<i64>>(value: &Value) -> Option<T> {
    value.as_i64()?.try_into().ok()
}

fn variant<T: DeserializeOwned>(value: &Value) -> Option<T> {
    serde_json::from_value(value.as_str()?.into()).ok()
}

impl QueueSettings {
    pub(crate) fn parse(spec: &QueueSpec) -> Result<Self> {
        let name = &spec.name;
        let arguments = Arguments { table: &spec.arguments, kind: "queue", name };
        let flag = |value: &Value| if let Value::Bool(flag) = value { Some(*flag) } else { None };
        let overflow = arguments.get("x-overflow", "drop-head, reject-publish or reject-publish-dlx", variant)?;
        let settings = Self {
            is_durable: spec.is_durable && !spec.is_exclusive,
            is_auto_delete: spec.is_auto_delete,
            kind: arguments.get("x-queue-type", "classic or quorum", variant)?.unwrap_or_default(),
            expires_ms: arguments
                .get("x-expires", "a positive integer", |value| integer(value).filter(|ms| *ms > 0))?,
            message_ttl_ms: arguments.count("x-message-ttl")?,
            max_length: arguments.count("x-max-length")?,
            max_bytes: arguments.count("x-max-length-bytes")?,
            overflow: overflow.unwrap_or_default(),
            dead_letter_exchange: arguments.name("x-dead-letter-exchange")?,
            dead_letter_key: arguments.name("x-dead-letter-routing-key")?,
            max_priority: arguments.get("x-max-priority", "an integer from 0 to 255", integer)?,
            // A negative limit is none.
            delivery_limit: arguments
                .get("x-delivery-limit", "an integer", Value::as_i64)?
                .and_then(|n| n.try_into().ok()),
            is_single_active: arguments.get("x-single-active-consumer", "a boolean", flag)?.unwrap_or(false),
        };
        if settings.dead_letter_key.is_some() && settings.dead_letter_exchange.is_none() {
            return invalid(format!(
                "invalid arg 'x-dead-letter-routing-key' for queue '{name}': it needs x-dead-letter-exchange"
            ));
        }
        if settings.kind == QueueKind::Quorum && (!settings.is_durable || settings.is_auto_delete) {
            return invalid(format!("quorum queue '{name}' must be durable, and neither exclusive nor auto-delete"));
        }
        Ok(settings)
    }

    pub(crate) fn is_exceeded_by(&self, messages: u64, bytes: u64) -> bool {
        self.max_length.is_some_and(|max| messages > max) || self.max_bytes.is_some_and(|max| bytes > max)
    }
}

impl ExchangeSettings {
    pub(crate) fn parse(spec: &ExchangeSpec) -> Result<Self> {
        const KINDS: &str = "direct, fanout, topic or headers";
        let arguments = Arguments { table: &spec.arguments, kind: "exchange", name: &spec.name };
        let is_delayed = spec.kind == "x-delayed-message";
        let kind = if is_delayed {
            arguments.get("x-delayed-type", KINDS, variant)?
        } else {
            variant(&spec.kind.as_str().into())
        };
        let Some(kind) = kind else {
            return invalid(format!(
                "unknown exchange type '{}'; use {KINDS}, or x-delayed-message with x-delayed-type",
                spec.kind
            ));
        };
        let ExchangeSpec { is_durable, is_auto_delete, is_internal, .. } = *spec;
        Ok(Self {
            kind,
            is_delayed,
            is_durable,
            is_auto_delete,
            is_internal,
            alternate: arguments.name("alternate-exchange")?,
        })
    }
}

/// Names the first setting that differs. Client libraries look for the words "inequivalent arg".
pub(crate) fn check_equivalent<T: Serialize + Eq>(kind: &str, name: &str, received: &T, current: &T) -> Result<()> {
    if received == current {
        return Ok(());
    }
    let (received, current) = (json!(received), json!(current));
    let mut settings = received.as_object().into_iter().flat_map(|settings| settings.keys());
    let setting = settings.find(|setting| received[setting] != current[setting]).map_or("", String::as_str);
    let show = |all: &Json| if all[setting].is_null() { "none".to_owned() } else { all[setting].to_string() };
    let difference = format!("received {} but current is {}", show(&received), show(&current));
    invalid(format!("inequivalent arg '{setting}' for {kind} '{name}': {difference}; delete the {kind} to change it"))
}
