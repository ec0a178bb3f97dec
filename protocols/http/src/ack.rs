//! Acknowledgement over plain HTTP, for clients that consume with it.
//!
//! The body names messages as ids, one per line; as JSON strings or lists of them; or as the JSON lines that were received.

use crate::handler::{Handler, HandlerAction, HandlerResult, Transition};
use crate::id::{MessageId, UNKNOWN_BATCH_ERROR};
use crate::query::shorten;
use crate::response::{JsonResponse, WebError};
use crate::text::strip_bom;
use api::event::ClientEvent;
use api::request::{AckSubscriptionRequest, ClientRequest};
use base::{Effects, Now, SubscriptionName, TopicName};
use serde::de::{Deserialize, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use std::collections::BTreeMap;
use std::fmt;

/// Maximum messages per request.
const MESSAGES_MAX: usize = 10_000;

/// The subscription and messages to acknowledge.
#[derive(Debug)]
pub(crate) struct AckParams {
    subscription: SubscriptionName,
    ids: Vec<MessageId>,
}

impl AckParams {
    pub(crate) fn new(subscription: SubscriptionName) -> Self {
        Self { subscription, ids: Vec::new() }
    }

    /// # Errors
    /// When the body has no ids, too many, or anything else.
    pub(crate) fn set_body(&mut self, body: &[u8]) -> Result<(), WebError> {
        let body = strip_bom(body);
        if matches!(body.trim_ascii_start().first(), Some(b'{' | b'[' | b'"')) {
            for named in serde_json::Deserializer::from_slice(body).into_iter::<MessageIds>() {
                let MessageIds(ids) = named.map_err(|error| {
                    WebError::bad_request(format!("the body is not valid JSON with message ids: {error}"))
                })?;
                ids.into_iter().try_for_each(|id| self.add(id))?;
            }
        } else {
            for word in String::from_utf8_lossy(body).split_ascii_whitespace() {
                self.add(id_of(word).map_err(WebError::bad_request)?)?;
            }
        }
        if self.ids.is_empty() {
            return Err(WebError::bad_request("the body names no message: send ids, or the lines that were read"));
        }
        Ok(())
    }

    fn add(&mut self, id: MessageId) -> Result<(), WebError> {
        if self.ids.len() >= MESSAGES_MAX {
            return Err(WebError::bad_request(too_many()));
        }
        self.ids.push(id);
        Ok(())
    }
}

fn too_many() -> String {
    format!("a request acknowledges at most {MESSAGES_MAX} messages")
}

fn id_of(text: &str) -> Result<MessageId, String> {
    let id = MessageId::parse(text).ok_or_else(|| format!("'{}' is not a valid message id", shorten(text)))?;
    if id.has_unknown_batch_size() {
        return Err(format!("'{}' {UNKNOWN_BATCH_ERROR}", shorten(text)));
    }
    Ok(id)
}

/// The ids in a JSON value; everything else in it is skipped.
struct MessageIds(Vec<MessageId>);

impl<'de> Deserialize<'de> for MessageIds {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(MessageIdsVisitor)
    }
}

struct MessageIdsVisitor;

impl<'de> Visitor<'de> for MessageIdsVisitor {
    type Value = MessageIds;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a message id, which is a text, a list of them, or a line that was read")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<MessageIds, E> {
        id_of(text).map(|id| MessageIds(vec![id])).map_err(E::custom)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut values: A) -> Result<MessageIds, A::Error> {
        let mut ids = Vec::new();
        while let Some(MessageIds(more)) = values.next_element()? {
            ids.extend(more);
            if ids.len() > MESSAGES_MAX {
                return Err(A::Error::custom(too_many()));
            }
        }
        Ok(MessageIds(ids))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<MessageIds, A::Error> {
        let mut named = None;
        while let Some(name) = fields.next_key::<String>()? {
            if matches!(name.as_str(), "messageId" | "messageIds") && named.is_none() {
                named = Some(fields.next_value()?);
            } else {
                fields.next_value::<IgnoredAny>()?;
            }
        }
        named.ok_or_else(|| A::Error::custom("an object in the body has no messageId, nor messageIds"))
    }
}

/// Sends the acknowledgements, in one request per partition.
#[derive(Debug)]
pub(crate) struct AckHandler {
    open: usize,
}

impl AckHandler {
    /// # Errors
    /// When a message belongs to a partition that the topic does not have.
    pub(crate) fn open(
        topics: &[TopicName],
        params: AckParams,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<Self, WebError> {
        let mut by_topic: BTreeMap<usize, Vec<MessageId>> = BTreeMap::new();
        for id in params.ids {
            let own =
                |topic: &TopicName| topic.partition().is_some_and(|index| i64::from(index) == i64::from(id.partition));
            let slot = topics.iter().position(own).or_else(|| (topics.len() == 1 && id.partition < 0).then_some(0));
            let slot = slot.ok_or_else(|| {
                let topic = topics[0].partitioned();
                WebError::bad_request(format!("message {} is in no partition of topic {topic}", id.plain()))
            })?;
            by_topic.entry(slot).or_default().push(id);
        }
        let open = by_topic.len();
        for (slot, ids) in by_topic {
            fx.push(HandlerAction::Request(ClientRequest::AckSubscription(Box::new(AckSubscriptionRequest {
                request_id: slot as u64,
                topic: topics[slot].to_string(),
                subscription: params.subscription.to_string(),
                ids: ids.into_iter().map(MessageId::acked).collect(),
            }))));
        }
        Ok(Self { open })
    }
}

impl Handler for AckHandler {
    fn handle_event(&mut self, _now: Now, event: ClientEvent, _fx: &mut Effects<HandlerAction>) -> HandlerResult {
        match event {
            ClientEvent::Success { .. } => self.open -= 1,
            ClientEvent::Rejected { code, text, .. } | ClientEvent::ConnectionError { code, text } => {
                return Err((code, text).into());
            }
            _ => (),
        }
        Ok(if self.open == 0 { Transition::Respond(JsonResponse::no_content()) } else { Transition::Wait })
    }
}
