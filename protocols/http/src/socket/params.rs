//! Query parameters of a WebSocket consumer or reader, with Pulsar's names and defaults.

use super::dead_letter::DeadLetterPolicy;
use crate::consume::{ConsumerSpec, after};
use crate::id::MessageId;
use crate::query::{Query, shorten};
use crate::response::WebError;
use crate::target::Target;
use api::admin_command::StartAt;
use api::client::{Durability, SubType};
use base::TopicName;
use std::time::Duration;

/// The default and maximum receiver queue size.
const RECEIVER_QUEUE_SIZE: u32 = 1000;
/// The default redelivery delay after a negative acknowledgement.
const NACK_DELAY: Duration = Duration::from_secs(60);
const DELAY_MS_MAX: u64 = 24 * 3600 * 1000;

/// The flow control mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FlowMode {
    /// A fixed number of messages is outstanding; each acknowledgement allows one more.
    Push,
    /// The client requests messages with permits.
    Pull,
}

/// The handling of encrypted messages, which the server cannot decrypt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CryptoFailureAction {
    /// Deliver them encrypted, with their encryption context.
    Consume,
    /// Acknowledge and drop them.
    Discard,
    /// Close the connection.
    Fail,
}

/// The settings of a WebSocket consumer or reader.
#[derive(Clone, Debug)]
pub(crate) struct SocketParams {
    pub spec: ConsumerSpec,
    pub mode: FlowMode,
    /// A reader sends no acknowledgements: its messages only restore credit.
    pub is_reader: bool,
    pub crypto_action: CryptoFailureAction,
    /// `None`: messages are redelivered without limit.
    pub dead_letter: Option<DeadLetterPolicy>,
    pub nack_delay: Duration,
    pub ack_timeout: Option<Duration>,
}

/// The types of subscriptions by Pulsar's names.
pub(crate) const SUBSCRIPTION_TYPES: [(&str, SubType); 4] = [
    ("Exclusive", SubType::Exclusive),
    ("Shared", SubType::Shared),
    ("Failover", SubType::Failover),
    ("Key_Shared", SubType::KeyShared),
];

/// Parses a start position: `earliest`, `latest`, or after a message id.
///
/// # Errors
/// When the message id is invalid.
pub(crate) fn start_of(query: &Query, name: &str) -> Result<Option<(StartAt, Option<MessageId>)>, WebError> {
    let Some(text) = query.text(name) else { return Ok(None) };
    match text.to_ascii_lowercase().as_str() {
        "earliest" => return Ok(Some((StartAt::Earliest, None))),
        "latest" => return Ok(Some((StartAt::Latest, None))),
        _ => (),
    }
    let id = query.base64(name).and_then(|text| MessageId::parse(&text));
    let id = id.ok_or_else(|| {
        WebError::bad_request(format!("{name}={}: it takes earliest, latest or a message id", shorten(text)))
    })?;
    Ok(Some(after(id)))
}

impl SocketParams {
    pub(crate) fn consumer(query: &Query, target: &Target, subscription: &str) -> Result<Self, WebError> {
        let modes = [("Durable", Durability::Durable), ("NonDurable", Durability::NonDurable)];
        let actions = [
            ("CONSUME", CryptoFailureAction::Consume),
            ("DISCARD", CryptoFailureAction::Discard),
            ("FAIL", CryptoFailureAction::Fail),
        ];
        let positions = [("Earliest", StartAt::Earliest), ("Latest", StartAt::Latest)];
        let spec = ConsumerSpec {
            subscription: subscription.to_owned(),
            sub_type: query.choice("subscriptionType", &SUBSCRIPTION_TYPES)?.unwrap_or(SubType::Exclusive),
            durability: query.choice("subscriptionMode", &modes)?.unwrap_or(Durability::Durable),
            name: query.text("consumerName").unwrap_or_default().to_owned(),
            priority: query.number("priorityLevel", 0..=i32::MAX)?.unwrap_or(0),
            start: query.choice("subscriptionInitialPosition", &positions)?.unwrap_or(StartAt::Latest),
            skip_through: None,
            receiver_queue_size: queue_of(query)?,
            auto_ack: false,
            is_by_pattern: matches!(target, Target::Pattern(_)),
        };
        let delay = query.number("negativeAckRedeliveryDelay", 0..=DELAY_MS_MAX)?.map(Duration::from_millis);
        Ok(Self {
            spec,
            mode: if query.is_set("pullMode") { FlowMode::Pull } else { FlowMode::Push },
            is_reader: false,
            crypto_action: query.choice("cryptoFailureAction", &actions)?.unwrap_or(CryptoFailureAction::Consume),
            dead_letter: dead_letters(query, target, subscription)?,
            nack_delay: delay.unwrap_or(NACK_DELAY),
            ack_timeout: query
                .number("ackTimeoutMillis", 0..=DELAY_MS_MAX)?
                .filter(|ms| *ms > 0)
                .map(Duration::from_millis),
        })
    }

    pub(crate) fn reader(query: &Query, client: &str) -> Result<Self, WebError> {
        let start = start_of(query, "messageId")?.unwrap_or((StartAt::Latest, None));
        let spec = ConsumerSpec::reader(client, query.text("readerName"), start, queue_of(query)?);
        let mode = FlowMode::Push;
        let crypto_action = CryptoFailureAction::Consume;
        Ok(Self {
            spec,
            mode,
            is_reader: true,
            crypto_action,
            dead_letter: None,
            nack_delay: NACK_DELAY,
            ack_timeout: None,
        })
    }
}

fn dead_letters(query: &Query, target: &Target, subscription: &str) -> Result<Option<DeadLetterPolicy>, WebError> {
    let count = query.number("maxRedeliverCount", 1..=u32::MAX)?;
    let Some(redeliveries_max) = count else {
        let name = query.text("deadLetterTopic");
        return name.map_or(Ok(None), |_| {
            Err(WebError::bad_request(
                "deadLetterTopic needs maxRedeliverCount: after how many redeliveries a message goes there",
            ))
        });
    };
    let topic = match query.text("deadLetterTopic") {
        Some(name) => TopicName::parse(name)?,
        None => target.default_dead_letter_topic(subscription)?,
    };
    Ok(Some(DeadLetterPolicy { topic, redeliveries_max }))
}

fn queue_of(query: &Query) -> Result<u32, WebError> {
    Ok(query.number("receiverQueueSize", 0..=u32::MAX)?.unwrap_or(RECEIVER_QUEUE_SIZE).clamp(1, RECEIVER_QUEUE_SIZE))
}
