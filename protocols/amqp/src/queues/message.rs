//! A message as both versions of AMQP see it.

use crate::queues::cloud_events::{self, Dialect};
use crate::queues::value::{Table, Value, table_size};
use bytes::Bytes;
use std::borrow::Cow;

/// The extension that names the version in which a CloudEvent was published.
const DIALECT: &str = "ce-dialect";

/// In a message from another protocol, any text may be longer than a short string, and need not be ASCII.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Message {
    /// Empty for the default exchange.
    pub exchange: String,
    /// The routing key, or the subject. `None` routes like an empty key.
    pub key: Option<String>,
    pub body: Bytes,
    /// Headers, or application properties. Dead-lettering adds `x-death` and its relatives here.
    pub headers: Table,
    pub content_type: Option<String>,
    pub content_encoding: Option<String>,
    /// 2 is persistent, which messages of other protocols are. Every message is stored, whatever its mode.
    pub delivery_mode: Option<u8>,
    pub priority: Option<u8>,
    /// What the publisher means by no priority. It is stored, as the priority, only if a priority queue needs it.
    pub default_priority: Option<u8>,
    pub message_id: Option<Value>,
    pub correlation_id: Option<Value>,
    pub reply_to: Option<String>,
    /// `expiration`, or `ttl`.
    pub ttl_ms: Option<u64>,
    /// `timestamp`, or `creation-time`, as in [`Value::Timestamp`].
    pub timestamp_ms: Option<i128>,
    /// `type`.
    pub kind: Option<String>,
    pub user_id: Option<String>,
    pub app_id: Option<String>,
    pub group_id: Option<String>,
    /// The publisher, for [`crate::queues::SubscriptionSpec::no_local`].
    pub origin: Option<String>,
    /// Unix milliseconds before which no consumer gets the message.
    pub deliver_at_ms: Option<u64>,
    /// What only one version has, such as annotations. Each is stored as `meridian.amqp.NAME`, so it can be forged.
    pub extensions: Vec<(String, String)>,
}

impl Message {
    pub(crate) fn routing_key(&self) -> &str {
        self.key.as_deref().unwrap_or("")
    }

    pub(crate) fn extension(&self, name: &str) -> Option<&str> {
        self.extensions.iter().rfind(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    pub(crate) fn take_extension(&mut self, name: &str) -> Option<String> {
        self.extensions.extract_if(.., |(own, _)| own == name).last().map(|(_, value)| value)
    }

    /// Records the publisher's version, whose consumers then get CloudEvents attributes unchanged.
    pub(crate) fn set_dialect(&mut self, dialect: Dialect) {
        self.default_priority = (dialect == Dialect::V10).then_some(4);
        if self.headers.iter().any(|header| dialect.translate(header).is_some()) {
            self.extensions.push((DIALECT.to_owned(), dialect.name().to_owned()));
        }
    }

    /// The headers, with CloudEvents attributes as the binding for this version has them.
    pub(crate) fn headers_for(&self, dialect: Dialect) -> Cow<'_, [(String, Value)]> {
        let is_event = self.headers.iter().any(|(name, _)| cloud_events::attribute(name).is_some());
        if !is_event || self.extension(DIALECT) == Some(dialect.name()) {
            return Cow::Borrowed(&self.headers);
        }
        self.headers.iter().map(|header| dialect.translate(header).unwrap_or_else(|| header.clone())).collect()
    }

    /// Roughly the memory that it takes.
    pub(crate) fn size(&self) -> usize {
        let shared = [&self.key, &self.content_type, &self.content_encoding, &self.reply_to];
        let own = [&self.kind, &self.user_id, &self.app_id, &self.group_id, &self.origin];
        let texts = shared.into_iter().chain(own).flatten().map(String::len);
        let ids = self.message_id.iter().chain(&self.correlation_id).map(Value::size);
        let extensions = self.extensions.iter().map(|pair| size_of_val(pair) + pair.0.len() + pair.1.len());
        let fields = texts.chain(ids).chain(extensions).sum::<usize>();
        size_of::<Self>() + self.exchange.len() + self.body.len() + table_size(&self.headers) + fields
    }

    /// The size of its body, headers and properties, which quotas and usage count.
    pub(crate) fn billed_bytes(&self) -> u64 {
        (self.size() - size_of::<Self>()) as u64
    }
}
