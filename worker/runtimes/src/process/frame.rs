//! The frames between the worker and a child: the body's length (`u32`, little-endian), a byte for the kind, and the body.
//!
//! Both ends come from the same binary, so the format can change freely. The worker's first frame is the setup, as JSON.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use functions::host::{LOG_LINE_BYTES_MAX, Level, shortened};

const HEADER_BYTES: usize = 5;
/// The kinds of the worker's frames.
const VALUE: u8 = 0;
const NO_VALUE: u8 = 1;
const ERROR: u8 = 2;

/// A frame from a child. User code can forge any of them.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Frame {
    /// A request for `abi::call`.
    Call(Bytes),
    /// The same without a response. An error fails the invocation.
    OneWayCall(Bytes),
    /// Python has finished the setup or an invocation. Java sends its status this way.
    Report(Bytes),
    /// The invocation failed.
    Failed(String),
    /// The process cannot continue.
    Fatal(String),
    OutOfMemory,
    Log(Level, String),
}

pub(crate) fn encode(body: Result<Option<&[u8]>, &str>, out: &mut BytesMut) {
    let (kind, body) = match body {
        Ok(Some(value)) => (VALUE, value),
        Ok(None) => (NO_VALUE, &[][..]),
        Err(error) => (ERROR, error.as_bytes()),
    };
    out.put_u32_le(body.len() as u32);
    out.put_u8(kind);
    out.put_slice(body);
}

/// Removes the first frame from `input`, if it is complete.
pub(crate) fn decode(input: &mut BytesMut, bytes_max: usize) -> Option<Frame> {
    let mut header = input.get(..HEADER_BYTES)?;
    let length = header.get_u32_le() as usize;
    let kind = header.get_u8();
    if length > bytes_max {
        let limit = bytes_max >> 20;
        return Some(Frame::Fatal(format!(
            "the function passed a value of more than {limit} MiB to the worker; split it"
        )));
    }
    if input.len() < HEADER_BYTES + length {
        return None;
    }
    input.advance(HEADER_BYTES);
    let body = input.split_to(length).freeze();
    Some(match kind {
        0 => Frame::Call(body),
        1 => Frame::OneWayCall(body),
        2 => Frame::Report(body),
        3 => Frame::Failed(text(&body)),
        4 => Frame::Fatal(text(&body)),
        5 => Frame::OutOfMemory,
        6 => Frame::Log(Level::Debug, text(&body)),
        7 => Frame::Log(Level::Info, text(&body)),
        8 => Frame::Log(Level::Warn, text(&body)),
        9 => Frame::Log(Level::Error, text(&body)),
        _ => Frame::Fatal(protocol_error()),
    })
}

/// Removes the first line from a child's standard output. A long line comes in pieces.
pub(crate) fn decode_line(input: &mut BytesMut, is_closed: bool) -> Option<String> {
    let length = match input.iter().take(LOG_LINE_BYTES_MAX).position(|byte| *byte == b'\n') {
        Some(index) => index + 1,
        None if input.len() >= LOG_LINE_BYTES_MAX => LOG_LINE_BYTES_MAX,
        None if is_closed && !input.is_empty() => input.len(),
        None => return None,
    };
    Some(text(&input.split_to(length)))
}

pub(crate) fn protocol_error() -> String {
    "the function sent invalid data to the worker; it must not use file descriptors that it did not open".to_owned()
}

fn text(bytes: &[u8]) -> String {
    shortened(&String::from_utf8_lossy(&bytes[..bytes.len().min(LOG_LINE_BYTES_MAX)])).trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, body: &[u8]) -> BytesMut {
        BytesMut::from(&[&(body.len() as u32).to_le_bytes()[..], &[kind], body].concat()[..])
    }

    #[test]
    fn frames_can_arrive_byte_by_byte() {
        let mut input = BytesMut::new();
        let mut frames = Vec::new();
        for byte in [frame(0, b"get"), frame(8, b"slow\r\n"), frame(2, b"")].concat() {
            input.put_u8(byte);
            frames.extend(decode(&mut input, 100));
        }
        assert_eq!(
            frames,
            [Frame::Call("get".into()), Frame::Log(Level::Warn, "slow".into()), Frame::Report("".into())]
        );
    }

    #[test]
    fn an_oversized_frame_is_fatal_before_its_body_arrives() {
        assert!(matches!(decode(&mut frame(0, &[0; 101]).split_to(HEADER_BYTES), 100), Some(Frame::Fatal(_))));
    }

    #[test]
    fn an_unknown_kind_is_fatal() {
        assert_eq!(decode(&mut frame(200, b""), 100), Some(Frame::Fatal(protocol_error())));
    }

    #[test]
    fn invalid_text_stays_within_the_limit() {
        let expected = "\u{fffd}".repeat(LOG_LINE_BYTES_MAX / 3);
        assert_eq!(decode(&mut frame(3, &[0xff; 10_000]), 10_000), Some(Frame::Failed(expected)));
    }

    #[test]
    fn output_without_line_ends_does_not_accumulate() {
        let mut input = BytesMut::from(&[b'x'; LOG_LINE_BYTES_MAX + 1][..]);
        let lengths =
            [false, false, true, true].map(|is_closed| decode_line(&mut input, is_closed).map(|line| line.len()));
        assert_eq!(lengths, [Some(LOG_LINE_BYTES_MAX), None, Some(1), None]);
    }
}
