//! The request that the sink sends for a message, and what its response means.

use bytes::Bytes;
use functions::message::{Message, Schema};
use functions::records::Decoder;
use net::http_client::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

const ESCAPED: &AsciiSet = &CONTROLS.add(b'%');
/// Servers refuse requests with many headers.
pub(crate) const HEADERS_MAX: usize = 64;
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);

/// Turns values with a binary schema into JSON.
#[derive(Default)]
pub(crate) struct JsonBodies(Option<(Arc<Schema>, Result<Decoder, String>)>);

impl JsonBodies {
    pub(crate) fn of(&mut self, message: &Message) -> Result<Bytes, String> {
        let schema =
            message.schema.as_ref().filter(|schema| !["NONE", "STRING", "JSON"].contains(&schema.kind.as_str()));
        let Some((schema, value)) = schema.zip(message.value.as_ref()) else {
            return Ok(message.value.clone().unwrap_or_default());
        };
        self.0.take_if(|(last, _)| last != schema);
        let (_, decoder) = self.0.get_or_insert_with(|| (Arc::clone(schema), Decoder::new(Some(schema))));
        Ok(decoder.as_mut().map_err(|reason| reason.clone())?.to_json(value)?.to_string().into())
    }
}

/// Adds a header, unless HTTP does not allow its name.
pub(crate) fn add_header(headers: &mut HeaderMap, name: &str, value: &str) {
    let value = HeaderValue::try_from(utf8_percent_encode(value, ESCAPED).to_string());
    if let (Ok(name), Ok(value)) = (HeaderName::try_from(name), value) {
        headers.insert(name, value);
    }
}

/// The names are those of Pulsar's HTTP sink.
pub(crate) fn describe(message: &Message, headers: &mut HeaderMap) {
    add_header(headers, "PulsarTopic", &message.topic);
    add_header(headers, "PulsarMessageId", &message.id.to_string());
    message.key.iter().for_each(|key| add_header(headers, "PulsarKey", key));
    // The source keeps a compressed body as it is.
    let is_gzip = message.value.as_ref().is_some_and(|value| value.starts_with(b"\x1f\x8b"));
    if is_gzip && message.property("content-encoding").is_some_and(|name| name.eq_ignore_ascii_case("gzip")) {
        add_header(headers, "content-encoding", "gzip");
    }
    for (name, value) in message.properties.iter().take(HEADERS_MAX) {
        add_header(headers, &format!("PulsarProperties-{name}"), value);
    }
}

/// The remedy for a status that would fail any message; `None` if this message is at fault.
pub(crate) fn remedy(status: StatusCode) -> Option<&'static str> {
    Some(match status.as_u16() {
        300..400 => "redirects are not followed, so set the final url",
        401..=403 | 407 => "check the credentials",
        404 | 405 | 410 | 421 | 426 => "check url and method",
        406 | 415 => "check contentType and headers",
        400..500 if ![408, 423, 425, 429].contains(&status.as_u16()) => return None,
        _ => "trying again",
    })
}

/// Reads `Retry-After`, which has seconds or a date.
pub(crate) fn retry_after(text: &str, now_ms: u64) -> Option<Duration> {
    let until_date =
        || httpdate::parse_http_date(text).ok()?.duration_since(UNIX_EPOCH + Duration::from_millis(now_ms)).ok();
    Some(text.trim().parse().ok().map(Duration::from_secs).or_else(until_date)?.min(RETRY_AFTER_MAX))
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_body_that_is_still_compressed_keeps_its_encoding() {
        for (value, is_kept) in [(b"\x1f\x8b", true), (b"{}", false)] {
            let properties = vec![("content-encoding".to_owned(), "gzip".to_owned())];
            let message = super::Message { value: Some(value.to_vec().into()), properties, ..Default::default() };
            let mut headers = super::HeaderMap::new();
            super::describe(&message, &mut headers);
            assert_eq!(headers.contains_key("content-encoding"), is_kept);
        }
    }

    #[test]
    fn retry_after_has_seconds_or_a_date_and_is_bounded() {
        let texts = ["7", "Thu, 01 Jan 1970 00:01:00 GMT", "18446744073709551615", "soon"];
        let seconds = texts.map(|text| super::retry_after(text, 10_000).map(|delay| delay.as_secs()));
        assert_eq!(seconds, [Some(7), Some(50), Some(3600), None]);
    }
}
