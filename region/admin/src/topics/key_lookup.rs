//! Key lookup: the latest value of a key, with the payload as the body and the metadata in headers.
//!
//! Clients route keys with different hash functions, and partitions get added, so every partition is asked.
//!
//! **Invariants**
//! - I1  the message with the latest publish time wins, also if it is a tombstone; the higher partition breaks a tie.
//! - I2  if a partition fails, the lookup fails: it may have a later value.
//! - I3  a browser never renders or runs a payload.
//!
//! **Out of scope**  The latest message within a partition (`keys`).
//!
//! **Tests**  `tests/key_lookup.rs`.

use crate::handler::call::Call;
use crate::handler::commands::{command, failure_of, for_each};
use crate::handler::forwarding::{self, Destination};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{require_persistent, stored_parts, when_visible};
use crate::http::response::{ApiError, ok};
use crate::topics::entry::{Headers, ascii_json};
use crate::topics::message_id::id_text;
use crate::{HttpBody, HttpResponse};
use api::admin_command::{AdminCommand, AdminReply, FailureCause, FailureKind, TopicOp};
use api::key_lookup::{KEY_BYTES_MAX, KeyValue};
use api::stats::iso_time;
use base::TopicName;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, percent_encode};
use std::time::Duration;

/// Distinguishes a 404 for a key from one for a topic; the value is `deleted` or `unknown`.
const KEY_STATE: &str = "X-Meridian-Key";
/// I3, and a cached value would not be the latest.
const PROTECTION: [(&str, &str); 5] = [
    ("X-Content-Type-Options", "nosniff"),
    ("Content-Security-Policy", "default-src 'none'; sandbox"),
    ("Content-Disposition", "attachment"),
    ("Cross-Origin-Resource-Policy", "same-origin"),
    ("Cache-Control", "no-store"),
];

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    find(context, call, |topic, key, found| {
        let mut response = match found {
            Some(found) if found.payload.is_some() => render(*found),
            absent => not_found(topic, key, absent.is_some()),
        };
        response.headers.extend(PROTECTION.map(|(name, value)| (name.to_owned(), value.to_owned())));
        Ok(Step::Reply(response))
    })
}

/// Continues with the topic, the key and its latest message. The client is not redirected, which saves it a round trip.
pub(crate) fn find(
    context: &Context<'_>,
    call: Call,
    then: impl FnOnce(&TopicName, &[u8], Option<Box<KeyValue>>) -> Next + Send + 'static,
) -> Next {
    let topic = call.topic()?;
    let key = key_of(&call)?;
    require_persistent(&topic)?;
    when_visible(context, topic.clone(), move |context| find_in_parts(context, call, topic, key, then))
}

fn find_in_parts(
    context: &Context<'_>,
    call: Call,
    topic: TopicName,
    key: Vec<u8>,
    then: impl FnOnce(&TopicName, &[u8], Option<Box<KeyValue>>) -> Next + Send + 'static,
) -> Next {
    let parts = stored_parts(context, &call)?;
    Step::commands(for_each(&parts, &TopicOp::GetKey { key: key.clone() }), move |context, replies| {
        if let [AdminReply::Failed(failure)] = &replies[..]
            && failure.cause == FailureCause::ResponseTooLarge
            && let Some(redirect) = redirect_to_owner(context, &call, &parts[0], &key)
        {
            return Ok(Step::Reply(redirect));
        }
        crate::handler::record::require_lease(context, topic.namespace())?;
        let mut latest = latest(replies)?;
        if let Some((index, found)) = &mut latest {
            found.id.partition = parts[*index].partition().map_or(-1, u32::cast_signed);
        }
        let found = latest.map(|(_, found)| found);
        let Some(charge) = role_charge(context, &call, found.as_deref()) else { return then(&topic, &key, found) };
        Step::commands(vec![charge], move |_, replies| match &replies[..] {
            [AdminReply::Failed(failure)] => Err(ApiError {
                retry_after: Some(Duration::from_secs(1)),
                ..ApiError::new(429, failure.reason.clone())
            }),
            _ => then(&topic, &key, found),
        })
    })
    .map(Step::without_redirect)
}

/// The topic's owner does not know the caller, so this node charges its quota, if it has one.
fn role_charge(context: &Context<'_>, call: &Call, found: Option<&KeyValue>) -> Option<AdminCommand> {
    let tenant = call.tenant().ok()?;
    let role = call.identity.as_ref()?.caller().role();
    let role = if context.core.authenticator.is_enabled() { role } else { "" };
    context.directory().tenant(&tenant)?.role_quotas.as_ref()?.rates(role)?;
    Some(AdminCommand::ChargeRole { tenant, role: role.into(), bytes: found?.payload.as_ref()?.len() as u64 })
}

/// The winner and the index of its reply (I1, I2).
fn latest(replies: Vec<AdminReply>) -> Result<Option<(usize, Box<KeyValue>)>, ApiError> {
    let mut found = Vec::new();
    for (index, reply) in replies.into_iter().enumerate() {
        match reply {
            AdminReply::Key(value) => found.extend(value.map(|value| (index, value))),
            AdminReply::Failed(failure)
                if failure.kind == FailureKind::TooMany && failure.cause != FailureCause::ResponseTooLarge =>
            {
                return Err(ApiError {
                    retry_after: Some(Duration::from_secs(1)),
                    ..ApiError::new(429, failure.reason)
                });
            }
            other => return Err(failure_of(other)),
        }
    }
    Ok(found.into_iter().max_by_key(|(index, value)| (value.publish_time_ms, *index)))
}

/// For a value that is too large to be forwarded.
fn redirect_to_owner(context: &Context<'_>, call: &Call, topic: &TopicName, key: &[u8]) -> Option<HttpResponse> {
    let lookup = command(topic.clone(), TopicOp::GetKey { key: Vec::new() });
    let Destination::Node(node) = forwarding::destination(context.core, &lookup) else { return None };
    let local = tenancy::keys::encode(topic.local());
    let key = percent_encode(key, NON_ALPHANUMERIC);
    let target = format!("/topics/persistent/{}/{local}/keys?key={key}", topic.namespace());
    forwarding::redirect(context.core, node, call.scheme, &target).filter(|_| call.is_data_request())
}

/// The rest of the path, or else the parameter `key`: clients and proxies rewrite a path that contains `..`.
fn key_of(call: &Call) -> Result<Vec<u8>, ApiError> {
    let in_query = || call.query_text.split('&').find_map(|pair| pair.strip_prefix("key="));
    let encoded = match call.param("key") {
        "" => in_query().map(|text| text.replace('+', " ")),
        in_path => Some(in_path.to_owned()),
    };
    let encoded = encoded.ok_or_else(|| ApiError::new(400, "the key is missing: use …/keys/KEY or …/keys?key=KEY"))?;
    let key: Vec<u8> = percent_decode_str(&encoded).collect();
    // The library keeps an invalid escape as it is. Each valid one makes the key two bytes shorter.
    if key.len() + 2 * encoded.matches('%').count() != encoded.len() {
        return Err(ApiError::new(400, "the key has an invalid percent escape: write a percent sign as %25"));
    }
    if key.len() > KEY_BYTES_MAX {
        let reason = format!("the key has {} bytes, and a lookup takes at most {KEY_BYTES_MAX}", key.len());
        return Err(ApiError::new(414, reason));
    }
    Ok(key)
}

fn not_found(topic: &TopicName, key: &[u8], is_deleted: bool) -> HttpResponse {
    let key = format!("{:.200}", String::from_utf8_lossy(key));
    let (state, reason) = match is_deleted {
        true => ("deleted", format!("key '{key}' of topic {topic} was deleted")),
        false => ("unknown", format!("topic {topic} has no value for key '{key}'")),
    };
    let mut response = HttpResponse::from(ApiError::new(404, reason));
    response.headers.push((KEY_STATE.to_owned(), state.to_owned()));
    response
}

fn render(found: KeyValue) -> HttpResponse {
    let mut headers = Headers::default();
    headers.add("Message-ID", [id_text(found.id)]);
    headers.add("partition", u32::try_from(found.id.partition).ok());
    headers.add("publish-time", [iso_time(found.publish_time_ms)]);
    headers.add("event-time", found.event_time_ms.map(iso_time));
    headers.add("schema-version", found.schema_version);
    let properties = found.properties.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    headers.add("PROPERTY", [ascii_json(&properties.collect())]);
    let body = HttpBody::Whole(found.payload.unwrap_or_default().into());
    HttpResponse { headers: headers.0, ..ok("application/octet-stream", body) }
}
