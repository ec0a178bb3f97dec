//! JMS selectors on AMQP messages.

use crate::queues::error::{Result, invalid};
use crate::queues::mapping::PERSISTENT;
use crate::queues::message::Message;
use crate::queues::typed_text;
use crate::queues::value::Value;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use selector::Rule;
use std::borrow::Cow;
use wire::payload::Labels;

/// A blank selector is none.
pub(crate) fn parse(selector: Option<&str>) -> Result<Option<Rule>> {
    let rule = selector.filter(|text| !text.trim().is_empty()).map(selector::parse);
    rule.transpose().or_else(|error| invalid(format!("invalid selector: {error}")))
}

/// Whether the message matches, and the work of finding out.
pub(crate) fn evaluate(rule: &Rule, message: &Message) -> (bool, usize) {
    // In the encoding of pulsar-jms, which `selector` reads.
    let fields: [(&str, Option<Cow<'_, str>>); 5] = [
        ("JMSType", message.kind.as_ref().or(message.key.as_ref()).map(Cow::from)),
        ("JMSPriority", message.priority.map(|priority| priority.to_string().into())),
        ("JMSMessageID", message.message_id.as_ref().map(typed_text::text)),
        ("JMSCorrelationID", message.correlation_id.as_ref().map(|id| STANDARD.encode(&*typed_text::text(id)).into())),
        ("JMSDeliveryMode", (message.delivery_mode != Some(PERSISTENT)).then_some(Cow::Borrowed("1"))),
    ];
    let fields = fields.into_iter().filter_map(|(name, text)| Some((name, text?)));
    let headers = message.headers.iter().filter(|(_, value)| *value != Value::Null);
    let texts: Vec<_> = fields.chain(headers.map(|(name, value)| (name.as_str(), typed_text::text(value)))).collect();
    let labels = Labels {
        properties: texts.iter().map(|(name, text)| (*name, text.as_ref())).collect(),
        key: message.group_id.as_ref().map(|id| id.as_bytes().into()),
        event_time_ms: message.timestamp_ms.and_then(|ms| ms.try_into().ok()),
    };
    (rule.passes(&labels, None), 1 + (rule.work(&labels, None) / 1_000) as usize)
}
