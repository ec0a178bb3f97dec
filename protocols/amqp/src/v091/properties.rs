//! The properties in a content header.

use crate::queues::{Dialect, Message, Value, uuid_text};
use crate::v091::exception::{Code, Result};
use crate::v091::fields::{Reader, SHORT_BYTES_MAX, put_field, put_short, put_sized, seconds, text_or};
use crate::v091::limits::FRAME_BYTES_MAX;
use bytes::BufMut;
use std::borrow::Cow;

const CLUSTER_ID: &str = "cluster-id";
/// The extension of a message whose table of headers is present, but empty.
const EMPTY_HEADERS: &str = "empty-headers";
/// Counts the headers that did not fit into the frame.
const OMITTED_HEADERS: &str = "x-omitted-headers";
/// Leaves room for all other properties.
const HEADERS_BYTES_MAX: usize = FRAME_BYTES_MAX - 4096;

/// Each bit says whether a property is present, from the highest down.
struct Decoder<'a> {
    flags: u16,
    reader: Reader<'a>,
}

impl<'a> Decoder<'a> {
    fn next<T>(&mut self, read: impl FnOnce(&mut Reader<'a>) -> Result<T>) -> Result<Option<T>> {
        let is_present = self.flags & 0x8000 != 0;
        self.flags <<= 1;
        is_present.then(|| read(&mut self.reader)).transpose()
    }
}

pub(crate) fn decode(mut reader: Reader<'_>, message: &mut Message) -> Result {
    let mut list = Decoder { flags: u16::from_be_bytes(reader.array()?), reader };
    let id = |bytes| text_or(bytes, Value::Binary);
    message.content_type = list.next(Reader::short_text)?;
    message.content_encoding = list.next(Reader::short_text)?;
    let headers = list.next(Reader::table)?;
    if headers.as_ref().is_some_and(Vec::is_empty) {
        message.extensions.push((EMPTY_HEADERS.to_owned(), String::new()));
    }
    message.headers = headers.unwrap_or_default();
    message.delivery_mode = list.next(Reader::byte)?;
    message.priority = list.next(Reader::byte)?;
    message.correlation_id = list.next(Reader::short_bytes)?.map(id);
    message.reply_to = list.next(Reader::short_text)?;
    message.ttl_ms = list.next(expiration)?;
    message.message_id = list.next(Reader::short_bytes)?.map(id);
    message.timestamp_ms = list.next(Reader::timestamp_ms)?;
    message.kind = list.next(Reader::short_text)?;
    message.user_id = list.next(Reader::short_text)?;
    message.app_id = list.next(Reader::short_text)?;
    message.extensions.extend(list.next(Reader::short_text)?.map(|id| (CLUSTER_ID.to_owned(), id)));
    if list.flags != 0 || !list.reader.0.is_empty() {
        return Err(Code::FRAME_ERROR.because("the content header has unknown properties"));
    }
    message.set_dialect(Dialect::V091);
    Ok(())
}

fn expiration(reader: &mut Reader<'_>) -> Result<u64> {
    let text = reader.short_text()?;
    let reason = || format!("invalid expiration '{text}': give a whole number of milliseconds");
    text.parse().map_err(|_| Code::PRECONDITION_FAILED.because(reason()))
}

struct Encoder<'a> {
    flags: u16,
    out: &'a mut Vec<u8>,
}

impl Encoder<'_> {
    fn next<T>(&mut self, property: Option<T>, write: impl FnOnce(&mut Vec<u8>, T)) {
        self.flags = (self.flags << 1) | u16::from(property.is_some());
        if let Some(property) = property {
            write(self.out, property);
        }
    }
}

pub(crate) fn encode(out: &mut Vec<u8>, message: &Message) {
    let start = out.len();
    encode_within(out, message, usize::MAX);
    // Clients would close the connection at each delivery. The rest of the frame takes 20 bytes.
    if out.len() - start + 20 > FRAME_BYTES_MAX {
        out.truncate(start);
        encode_within(out, message, HEADERS_BYTES_MAX);
    }
}

fn encode_within(out: &mut Vec<u8>, message: &Message, headers_bytes_max: usize) {
    let mut headers = message.headers_for(Dialect::V091);
    for header in crate::v1::annotation_headers(message) {
        headers.to_mut().push(header);
    }
    let mut long_ids = Vec::new();
    let correlation_id = short_id(message.correlation_id.as_ref(), "x-correlation-id", &mut long_ids);
    let message_id = short_id(message.message_id.as_ref(), "x-message-id", &mut long_ids);
    let has_headers = !headers.is_empty() || !long_ids.is_empty() || message.extension(EMPTY_HEADERS).is_some();
    let headers = headers.iter().map(|(name, value)| (name.as_str(), value)).chain(long_ids);
    let put_id = |out: &mut Vec<u8>, id: Cow<'_, [u8]>| {
        out.push(id.len() as u8);
        out.put_slice(&id);
    };

    let start = out.len();
    out.put_u16(0);
    let mut list = Encoder { flags: 0, out };
    list.next(message.content_type.as_deref(), put_short);
    list.next(message.content_encoding.as_deref(), put_short);
    list.next(has_headers.then_some(headers), |out, all| {
        put_sized(out, |out| put_headers(out, all, headers_bytes_max))
    });
    list.next(message.delivery_mode, Vec::push);
    list.next(message.priority, Vec::push);
    list.next(correlation_id, put_id);
    list.next(message.reply_to.as_deref(), put_short);
    list.next(message.ttl_ms, |out, ms| put_short(out, &ms.to_string()));
    list.next(message_id, put_id);
    list.next(message.timestamp_ms, |out, ms| out.put_slice(&seconds(ms)));
    list.next(message.kind.as_deref(), put_short);
    list.next(message.user_id.as_deref(), put_short);
    list.next(message.app_id.as_deref(), put_short);
    list.next(message.extension(CLUSTER_ID), put_short);
    let flags = list.flags << 2;
    out[start..start + 2].copy_from_slice(&flags.to_be_bytes());
}

fn put_headers<'a>(out: &mut Vec<u8>, headers: impl Iterator<Item = (&'a str, &'a Value)>, bytes_max: usize) {
    let start = out.len();
    let mut omitted = 0;
    for (name, value) in headers {
        let before = out.len();
        put_field(out, name, value);
        if name.len() > SHORT_BYTES_MAX || out.len() - start > bytes_max {
            out.truncate(before);
            omitted += 1;
        }
    }
    if omitted > 0 {
        put_field(out, OMITTED_HEADERS, &Value::I64(omitted));
    }
}

/// An id as a short string. One that does not fit becomes a header, as in RabbitMQ.
fn short_id<'a>(id: Option<&'a Value>, header: &'a str, long: &mut Vec<(&'a str, &'a Value)>) -> Option<Cow<'a, [u8]>> {
    let id = id?;
    let bytes: Option<Cow<'_, [u8]>> = match id {
        Value::Binary(bytes) | Value::RawText(bytes) => Some(bytes[..].into()),
        Value::U64(number) => Some(number.to_string().into_bytes().into()),
        Value::Uuid(uuid) => Some(uuid_text(uuid).into_bytes().into()),
        _ => id.as_str().map(|text| text.as_bytes().into()),
    };
    let bytes = bytes.filter(|bytes| bytes.len() <= SHORT_BYTES_MAX);
    if bytes.is_none() {
        long.push((header, id));
    }
    bytes
}
