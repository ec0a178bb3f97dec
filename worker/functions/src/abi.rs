//! The binary encoding of inputs and host calls, for core WebAssembly modules and for processes.
//!
//! docs/reference/function-abi.md is the specification. Compiled functions depend on it, so it changes only by additions.

use crate::host::{Host, Level};
use crate::message::{Message, MessageId, Output, Properties};
use bytes::{Buf, BufMut, Bytes};

pub const PUBLISH: u8 = 1;
pub const LOG: u8 = 2;
pub const METRIC: u8 = 3;
pub const INFO: u8 = 4;
pub const CONFIG: u8 = 5;
pub const SECRET: u8 = 6;
pub const SCHEMA: u8 = 7;
pub const ACK: u8 = 8;
/// This and the following calls use the state.
pub const GET: u8 = 16;
pub const PUT: u8 = 17;
pub const DELETE: u8 = 18;
pub const INCREMENT: u8 = 19;
pub const COUNTER: u8 = 20;

/// The length of an absent field.
const NULL: u32 = u32::MAX;
const PROPERTIES_MAX: u32 = 1024;

/// Appends the input of an invocation: the window's start and end, both 0 without a window, and the messages.
pub fn encode_input(host: &Host, out: &mut Vec<u8>) {
    let (start, end) = host.window.unwrap_or_default();
    out.put_u64_le(start);
    out.put_u64_le(end);
    out.put_u32_le(host.messages.len() as u32);
    host.messages.iter().for_each(|message| encode_message(message, out));
}

pub(crate) fn encode_message(message: &Message, out: &mut Vec<u8>) {
    out.put_u64_le(message.id.ledger);
    out.put_u64_le(message.id.entry);
    out.put_i32_le(message.id.partition);
    out.put_i32_le(message.id.batch_index);
    out.put_u64_le(message.publish_time_ms);
    out.put_u64_le(message.event_time_ms);
    put_field(Some(message.topic.as_bytes()), out);
    put_field(message.key.as_ref().map(String::as_bytes), out);
    put_field(message.value.as_deref(), out);
    out.put_u32_le(message.properties.len() as u32);
    for text in message.properties.iter().flat_map(|(name, value)| [name, value]) {
        put_field(Some(text.as_bytes()), out);
    }
}

pub(crate) fn put_field(field: Option<&[u8]>, out: &mut Vec<u8>) {
    out.put_u32_le(field.map_or(NULL, |bytes| bytes.len() as u32));
    out.put_slice(field.unwrap_or_default());
}

/// Executes a host call: one byte that names it, and its arguments. `None` is no result, or a missing value.
///
/// # Errors
/// The call is malformed or exceeds a limit.
pub fn call(host: &mut Host, request: &[u8]) -> Result<Option<Vec<u8>>, String> {
    let mut input = Reader(request);
    let number = |value: i64| Some(value.to_le_bytes().to_vec());
    match input.byte()? {
        PUBLISH => host.publish(input.output()?).map(|()| None),
        LOG => {
            let level = [Level::Debug, Level::Info, Level::Warn, Level::Error][usize::from(input.byte()?.min(3))];
            let text = input.field()?.unwrap_or_default();
            host.log(level, &String::from_utf8_lossy(&text[..text.len().min(crate::host::LOG_LINE_BYTES_MAX)]));
            Ok(None)
        }
        METRIC => host.record_metric(input.text()?, f64::from_bits(input.u64()?)).map(|()| None),
        INFO => Ok(serde_json::to_vec(&host.info).ok()),
        CONFIG => Ok(host.config(input.text()?).map(String::into_bytes)),
        SECRET => Ok(host.info.secrets.get(input.text()?).cloned().map(String::into_bytes)),
        SCHEMA => {
            let schema = host.messages.get(input.u32()? as usize).and_then(|message| message.schema.as_deref());
            Ok(schema.and_then(|schema| serde_json::to_vec(schema).ok()))
        }
        ACK => host.ack(input.text()?, input.id()?).map(|()| None),
        GET => Ok(host.state.get(input.text()?)),
        PUT => host.state.put(input.text()?, input.field()?.unwrap_or_default()).map(|()| None),
        DELETE => {
            host.state.delete(input.text()?);
            Ok(None)
        }
        INCREMENT => host.state.increment(input.text()?, input.u64()?.cast_signed()).map(number),
        COUNTER => host.state.counter(input.text()?).map(number),
        other => Err(format!("host call {other} is unknown; upgrade the worker, or use an older SDK")),
    }
}

pub(crate) struct Reader<'a>(pub &'a [u8]);

fn truncated<E>(_: E) -> String {
    "the arguments of a host call are truncated".to_owned()
}

impl<'a> Reader<'a> {
    pub(crate) fn byte(&mut self) -> Result<u8, String> {
        self.0.try_get_u8().map_err(truncated)
    }

    fn u32(&mut self) -> Result<u32, String> {
        self.0.try_get_u32_le().map_err(truncated)
    }

    fn u64(&mut self) -> Result<u64, String> {
        self.0.try_get_u64_le().map_err(truncated)
    }

    pub(crate) fn field(&mut self) -> Result<Option<&'a [u8]>, String> {
        match self.u32()? {
            NULL => Ok(None),
            length => self.0.split_off(..length as usize).map(Some).ok_or_else(|| truncated(())),
        }
    }

    fn optional_text(&mut self) -> Result<Option<&'a str>, String> {
        self.field()?.map(str::from_utf8).transpose().map_err(|_| "names, keys and properties must be UTF-8".to_owned())
    }

    fn text(&mut self) -> Result<&'a str, String> {
        Ok(self.optional_text()?.unwrap_or_default())
    }

    fn properties(&mut self, count_max: u32) -> Result<Properties, String> {
        let count = self.u32()?;
        if count > count_max {
            return Err(format!("a message has at most {count_max} properties"));
        }
        (0..count).map(|_| Ok((self.text()?.to_owned(), self.text()?.to_owned()))).collect()
    }

    fn id(&mut self) -> Result<MessageId, String> {
        let ledger = self.u64()?;
        let entry = self.u64()?;
        Ok(MessageId { ledger, entry, partition: self.u32()?.cast_signed(), batch_index: self.u32()?.cast_signed() })
    }

    pub(crate) fn message(&mut self) -> Result<Message, String> {
        Ok(Message {
            id: self.id()?,
            publish_time_ms: self.u64()?,
            event_time_ms: self.u64()?,
            topic: self.text()?.into(),
            key: self.optional_text()?.map(str::to_owned),
            value: self.field()?.map(Bytes::copy_from_slice),
            properties: self.properties(u32::MAX)?,
            ..Message::default()
        })
    }

    fn output(&mut self) -> Result<Output, String> {
        Ok(Output {
            event_time_ms: self.u64()?,
            deliver_at_ms: self.u64()?,
            topic: self.optional_text()?.map(str::to_owned),
            key: self.optional_text()?.map(str::to_owned),
            value: self.field()?.map(Bytes::copy_from_slice),
            properties: self.properties(PROPERTIES_MAX)?,
            ..Output::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_truncated_call_is_an_error_without_effect() {
        let mut request = [&[PUBLISH][..], &[0; 16]].concat();
        [None, Some(&b"key"[..]), Some(b"value")].into_iter().for_each(|field| put_field(field, &mut request));
        request.put_u32_le(0);
        let mut host = Host::default();
        let mut outputs = Vec::new();
        assert!((0..request.len()).all(|length| call(&mut host, &request[..length]).is_err()));
        assert_eq!(call(&mut host, &request), Ok(None));
        host.take_outputs(&mut outputs);
        assert_eq!(outputs, [Output { key: Some("key".into()), value: Some("value".into()), ..Output::default() }]);
    }
}
