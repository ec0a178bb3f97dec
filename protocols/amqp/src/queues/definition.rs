//! What is recorded of queues and exchanges, and the settings that their arguments give them.

use crate::queues::api::{ExchangeSpec, QueueKind, QueueSpec, SubscriptionSpec};
use crate::queues::arguments::{AGE_RULE, Arguments, QUEUE, STREAM, age_ms, integer, variant};
use crate::queues::consistent_hash::HashProperty;
use crate::queues::declared::DeclaredArguments;
use crate::queues::error::{Result, invalid};
use crate::queues::names;
use crate::queues::purge_state::{LogEnd, PurgeRange};
use crate::queues::value::{Value, field, set_field};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use service::{ConsumerSpec, Env, Mode, Start};

/// Of a quorum queue that is declared without `x-delivery-limit`.
const DEFAULT_DELIVERY_LIMIT: u64 = 20;
const TTL_CHANGES_MAX: usize = 8;
/// The highest priority that counts as normal in a quorum queue.
const NORMAL_PRIORITY: u8 = 4;

/// A subscription of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Location {
    pub topic: String,
    pub subscription: String,
}

impl Location {
    pub(crate) fn consumer(&self, start: Start, create_topic: bool) -> ConsumerSpec {
        let Self { topic, subscription } = self.clone();
        ConsumerSpec { topic, subscription, mode: Mode::Queue, start, create_topic }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct QueueDefinition {
    pub name: String,
    pub location: Location,
    pub settings: QueueSettings,
    #[serde(skip_serializing_if = "DeclaredArguments::is_empty")]
    pub declared: DeclaredArguments,
    pub subscription: Option<SubscriptionSpec>,
    pub is_exclusive: bool,
    pub may_create_topic: bool,
    /// The topic is deleted with the queue.
    pub owns_topic: bool,
    /// After a restart, its messages count as redelivered.
    pub was_consumed: bool,
    /// Rejected messages, and persistent ones that expire, move to the default dead-letter queue: its creator had no way to name another.
    pub keeps_rejected: bool,
    /// Unlike `was_consumed`, it ignores `basic.get`, as auto-delete does.
    pub had_consumer: bool,
    /// Unix milliseconds; it grows with each purge.
    pub purged_at_ms: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub purged_through: Option<LogEnd>,
    /// The time of an operator's purge that has not ended. The operator has the response already, so a restart resumes it.
    pub pending_purge_ms: Option<u64>,
    /// Older versions record only the time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pending_purge: Option<PurgeRange>,
    /// Its declarer may publish to the whole namespace, or leave its dead letters to policies; see [`QueueSettings::dead_letters_follow_keys`].
    pub may_dead_letter_anywhere: bool,
    /// A quorum queue has had a message of high priority. Until then, it need not index its backlog.
    pub has_priorities: bool,
    /// A recent lower bound of the bytes of the bodies in a stream. It spares reading its whole log after a restart.
    pub stream_bytes: u64,
    /// The TTLs that policies have put in effect, each with the Unix milliseconds since when. A message keeps that of its publish.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ttl_changes: Vec<(u64, Option<u64>)>,
    /// No role that may consume it has declared it.
    pub is_from_producer: bool,
    /// Its creator had RabbitMQ's permission `configure` for it, which covers its limits.
    pub is_from_configurer: bool,
}

impl QueueDefinition {
    pub(crate) fn ttl_at(&self, publish_time_ms: u64) -> Option<u64> {
        let change = self.ttl_changes.iter().rfind(|(since_ms, _)| *since_ms <= publish_time_ms);
        change.map_or(self.settings.message_ttl_ms, |(_, ttl_ms)| *ttl_ms)
    }

    /// The messages of a forgotten change get the declared TTL, which is never shorter.
    pub(crate) fn set_ttl(&mut self, ttl_ms: Option<u64>, now_ms: u64) {
        if self.ttl_at(u64::MAX) != ttl_ms {
            if self.ttl_changes.len() == TTL_CHANGES_MAX {
                self.ttl_changes.remove(0);
            }
            self.ttl_changes.push((now_ms, ttl_ms));
        }
    }

    /// Whether a role that may not read the topic could have declared the queue to do so through a policy's dead letters.
    pub(crate) fn may_leak_dead_letters(&self) -> bool {
        let QueueSettings { message_ttl_ms, max_length, max_bytes, .. } = self.settings;
        let has_own_limit = message_ttl_ms.or(max_length).or(max_bytes).is_some();
        self.is_from_producer && !self.was_consumed && ((has_own_limit && !self.is_from_configurer) || !self.owns_topic)
    }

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
    #[serde(rename = "x-dead-letter-strategy")]
    pub dead_letter_strategy: Strategy,
    #[serde(rename = "x-max-priority")]
    pub max_priority: Option<u8>,
    #[serde(rename = "x-delivery-limit")]
    pub delivery_limit: Option<u64>,
    /// It is stored, so that a queue which was created without a limit never gets one.
    pub default_delivery_limit: Option<u64>,
    #[serde(rename = "x-single-active-consumer")]
    pub is_single_active: bool,
    #[serde(rename = "x-consumer-timeout")]
    pub consumer_timeout_ms: Option<u64>,
    #[serde(rename = "x-max-age")]
    pub max_age: Option<String>,
    /// The argument was given, so it overrides a policy even with its default value. Likewise for the next field.
    pub has_overflow: bool,
    pub has_strategy: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Strategy {
    #[default]
    AtMostOnce,
    AtLeastOnce,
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
    #[serde(rename = "hash-header")]
    pub hash_header: Option<String>,
    #[serde(rename = "hash-property")]
    pub hash_property: Option<HashProperty>,
    /// Last, so that an error names a setting that differs.
    #[serde(skip_serializing_if = "DeclaredArguments::is_empty")]
    pub declared: DeclaredArguments,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ExchangeKind {
    #[default]
    Direct,
    Fanout,
    Topic,
    Headers,
    #[serde(rename = "x-consistent-hash")]
    ConsistentHash,
}

impl QueueKind {
    pub(crate) fn named(name: &str) -> Option<Self> {
        variant(&name.into())
    }

    /// The default queue type of the virtual host.
    pub(crate) fn default_of(env: &dyn Env) -> Self {
        env.metadata().default_queue_type.as_deref().and_then(Self::named).unwrap_or_default()
    }

    /// That of a declaration without `x-queue-type`. Only a classic queue can be transient, exclusive or auto-delete.
    fn implied_by(spec: &QueueSpec) -> Self {
        spec.default_kind.filter(|_| spec.is_durable && !spec.is_exclusive && !spec.is_auto_delete).unwrap_or_default()
    }
}

impl Strategy {
    fn parse(arguments: &Arguments<'_>) -> Result<Option<Self>> {
        arguments.get("x-dead-letter-strategy", "at-most-once or at-least-once", variant)
    }
}

/// Some versions of RabbitMQ export the type `undefined` for a queue that was declared without one.
fn names_kind(spec: &QueueSpec) -> bool {
    field(&spec.arguments, "x-queue-type").is_some_and(|kind| kind.as_str() != Some("undefined"))
}

/// Checks the declaration of a stream, and returns its maximum age.
fn parse_stream(spec: &QueueSpec) -> Result<Option<String>> {
    let name = &spec.name;
    if name.is_empty() || !spec.is_durable || spec.is_exclusive || spec.is_auto_delete {
        return invalid(format!("stream '{name}' must be named and durable, and neither exclusive nor auto-delete"));
    }
    if let Some(other) = QUEUE.iter().find(|own| !STREAM.contains(own) && field(&spec.arguments, own).is_some()) {
        return invalid(format!(
            "invalid arg '{other}' for stream '{name}': limit it by x-max-age or x-max-length-bytes"
        ));
    }
    let read = |value: &Value| value.as_str().filter(|text| age_ms(text).is_some()).map(str::to_owned);
    Arguments::of_stream(name, &spec.arguments).get("x-max-age", AGE_RULE, read)
}

impl QueueSettings {
    pub(crate) fn has_length_limit(&self) -> bool {
        self.max_length.is_some() || self.max_bytes.is_some()
    }

    pub(crate) fn parse(spec: &QueueSpec) -> Result<Self> {
        let name = &spec.name;
        let arguments = Arguments::of_queue(name, &spec.arguments);
        let flag = |value: &Value| if let Value::Bool(flag) = value { Some(*flag) } else { None };
        let overflow = arguments.get("x-overflow", "drop-head, reject-publish or reject-publish-dlx", variant)?;
        let kind =
            if names_kind(spec) { arguments.get("x-queue-type", "classic, quorum or stream", variant)? } else { None };
        let kind = kind.unwrap_or_else(|| QueueKind::implied_by(spec));
        let delivery_limit = arguments.get("x-delivery-limit", "an integer", Value::as_i64)?;
        let settings = Self {
            is_durable: spec.is_durable && !spec.is_exclusive,
            is_auto_delete: spec.is_auto_delete,
            kind,
            expires_ms: arguments.positive("x-expires")?,
            message_ttl_ms: arguments.count("x-message-ttl")?,
            max_length: arguments.count("x-max-length")?,
            max_bytes: arguments.count("x-max-length-bytes")?,
            overflow: overflow.unwrap_or_default(),
            dead_letter_exchange: arguments.name("x-dead-letter-exchange")?,
            dead_letter_key: arguments.name("x-dead-letter-routing-key")?,
            dead_letter_strategy: Strategy::parse(&arguments).ok().flatten().unwrap_or_default(),
            max_priority: arguments.get("x-max-priority", "an integer from 0 to 255", integer)?,
            // A negative limit is none.
            delivery_limit: delivery_limit.and_then(|limit| limit.try_into().ok()),
            default_delivery_limit: (kind == QueueKind::Quorum && delivery_limit.is_none())
                .then_some(DEFAULT_DELIVERY_LIMIT),
            is_single_active: arguments.get("x-single-active-consumer", "a boolean", flag)?.unwrap_or(false),
            consumer_timeout_ms: arguments.positive("x-consumer-timeout").ok().flatten(),
            max_age: if kind == QueueKind::Stream { parse_stream(spec)? } else { None },
            has_overflow: overflow.is_some(),
            has_strategy: matches!(Strategy::parse(&arguments), Ok(Some(_))),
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

    /// About the arguments of a valid declaration that have no effect.
    pub(crate) fn warnings(&self, spec: &QueueSpec) -> Vec<String> {
        let name = &spec.name;
        let arguments = Arguments::of_queue(&spec.name, &spec.arguments);
        let mut warnings =
            if self.is_stream() { Arguments::of_stream(name, &spec.arguments).ignored() } else { arguments.ignored() };
        let strategy = Strategy::parse(&arguments);
        let timeout = arguments.positive("x-consumer-timeout");
        let errors = [strategy.as_ref().err(), timeout.as_ref().err()];
        warnings.extend(errors.into_iter().flatten().map(|error| format!("{}, so it is ignored", error.text)));
        if strategy == Ok(Some(Strategy::AtLeastOnce)) && !self.keeps_dead_letters() {
            let rule = "at-least-once needs x-overflow=reject-publish, and the permission to consume the queue";
            warnings.push(format!("argument 'x-dead-letter-strategy' for queue '{name}' is ignored; {rule}"));
        }
        if timeout.is_ok_and(|ms| ms.is_some() && ms != self.consumer_timeout_ms) {
            let remedy = "delete the queue to change it";
            warnings
                .push(format!("argument 'x-consumer-timeout' for the existing queue '{name}' is ignored; {remedy}"));
        }
        warnings
    }

    /// Clients omit the type of a quorum queue if that was the default of their virtual host in RabbitMQ.
    pub(crate) fn parse_redeclaration(&self, spec: &QueueSpec) -> Result<Self> {
        if self.kind != QueueKind::Quorum || !spec.is_durable || names_kind(spec) {
            return Self::parse(spec);
        }
        let mut typed = spec.clone();
        set_field(&mut typed.arguments, "x-queue-type", Value::from("quorum"));
        Self::parse(&typed)
    }

    /// Checks a redeclaration, and returns the settings with those that it may add.
    pub(crate) fn redeclared(&self, name: &str, received: &Self) -> Result<Self> {
        let Self {
            dead_letter_strategy, default_delivery_limit, consumer_timeout_ms, has_overflow, has_strategy, ..
        } = *self;
        let compared = Self {
            dead_letter_strategy,
            default_delivery_limit,
            consumer_timeout_ms,
            has_overflow,
            has_strategy,
            ..received.clone()
        };
        check_equivalent("queue", name, &compared, self)?;
        Ok(Self {
            dead_letter_strategy: dead_letter_strategy.max(received.dead_letter_strategy),
            // A limit of -1 lifts the default, which loses no message.
            default_delivery_limit: default_delivery_limit.and(received.default_delivery_limit),
            consumer_timeout_ms: consumer_timeout_ms.or(received.consumer_timeout_ms),
            ..compared
        })
    }

    /// The arguments that declare a queue with these settings.
    pub(crate) fn arguments(&self) -> Json {
        let mut arguments = json!(self);
        let defaults = json!(Self::default());
        if self.kind == QueueKind::Quorum && self.effective_delivery_limit().is_none() {
            arguments["x-delivery-limit"] = json!(-1);
        }
        if let Some(arguments) = arguments.as_object_mut() {
            arguments.retain(|name, value| match name.as_str() {
                "x-overflow" if self.has_overflow => true,
                "x-dead-letter-strategy" if self.has_strategy => true,
                _ => name.starts_with("x-") && *value != defaults[name],
            });
        }
        arguments
    }

    pub(crate) fn is_stream(&self) -> bool {
        self.kind == QueueKind::Stream
    }

    pub(crate) fn effective_delivery_limit(&self) -> Option<u64> {
        self.delivery_limit.or(self.default_delivery_limit)
    }

    /// Whether a dead letter that no queue takes waits until one does.
    pub(crate) fn keeps_dead_letters(&self) -> bool {
        self.dead_letter_strategy == Strategy::AtLeastOnce && self.overflow != Overflow::DropHead
    }

    /// Whether each dead letter goes to the queues that its publisher has named, which may be any.
    pub(crate) fn dead_letters_follow_keys(&self) -> bool {
        self.dead_letter_exchange.as_deref() == Some("") && self.dead_letter_key.is_none()
    }

    /// Whether it has a high and a normal priority, which share the deliveries.
    pub(crate) fn has_two_priorities(&self) -> bool {
        self.kind == QueueKind::Quorum && self.max_priority.is_none()
    }

    /// The priority that a message has in this queue.
    pub(crate) fn rank(&self, priority: Option<u8>) -> u8 {
        if self.has_two_priorities() {
            return u8::from(priority > Some(NORMAL_PRIORITY));
        }
        priority.min(self.max_priority).unwrap_or(0)
    }

    pub(crate) fn is_exceeded_by(&self, messages: u64, bytes: u64) -> bool {
        self.max_length.is_some_and(|max| messages > max) || self.max_bytes.is_some_and(|max| bytes > max)
    }
}

impl ExchangeSettings {
    pub(crate) fn parse(spec: &ExchangeSpec) -> Result<Self> {
        const KINDS: &str = "direct, fanout, topic, headers or x-consistent-hash";
        let arguments = Arguments::of_exchange(&spec.name, &spec.arguments);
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
        let mut hash_header = None;
        let mut hash_property = None;
        if kind == ExchangeKind::ConsistentHash {
            hash_header = arguments.name("hash-header")?;
            hash_property = arguments.get("hash-property", "message_id, correlation_id or timestamp", variant)?;
        }
        if hash_header.is_some() && hash_property.is_some() {
            return invalid(format!("exchange '{}' has both hash-header and hash-property; remove one", spec.name));
        }
        let ExchangeSpec { is_durable, is_auto_delete, is_internal, .. } = *spec;
        Ok(Self {
            kind,
            is_delayed,
            is_durable,
            is_auto_delete,
            is_internal,
            alternate: arguments.name("alternate-exchange")?,
            hash_header,
            hash_property,
            declared: DeclaredArguments::new(&spec.arguments),
        })
    }

    /// About the arguments of a valid declaration that have no effect.
    pub(crate) fn warnings(&self, spec: &ExchangeSpec) -> Vec<String> {
        let mut warnings = Arguments::of_exchange(&spec.name, &spec.arguments).ignored();
        if self.alternate.as_deref() == Some("") {
            let rule = "the default exchange cannot be an alternate exchange, so name another";
            warnings.push(format!("argument 'alternate-exchange' for exchange '{}' is ignored; {rule}", spec.name));
        }
        warnings
    }
}

/// Names the first setting that differs. Client libraries look for the words "inequivalent arg".
pub(crate) fn check_equivalent<T: Serialize + Eq>(kind: &str, name: &str, received: &T, current: &T) -> Result<()> {
    if received == current {
        return Ok(());
    }
    let received = json!(received);
    let current = json!(current);
    let mut settings = received.as_object().into_iter().flat_map(|settings| settings.keys());
    let setting = settings.find(|setting| received[setting] != current[setting]).map_or("", String::as_str);
    let show = |all: &Json| if all[setting].is_null() { "none".to_owned() } else { all[setting].to_string() };
    let difference = format!("received {} but current is {}", show(&received), show(&current));
    invalid(format!("inequivalent arg '{setting}' for {kind} '{name}': {difference}; delete the {kind} to change it"))
}
