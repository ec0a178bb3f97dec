//! WebSocket frames (RFC 6455) as a byte stream.
//!
//! MQTT ignores message boundaries, so a payload is passed on as it arrives. A library would buffer each message whole, even
//! for a client that has not authenticated, and would keep that buffer.

use bytes::{BufMut, Bytes};

const FINAL: u8 = 0x80;
const MASKED: u8 = 0x80;
const CONTINUATION: u8 = 0;
const BINARY: u8 = 2;
const CLOSE: u8 = 8;
const PING: u8 = 9;
const PONG: u8 = 10;
/// The longest payload whose length fits in a header's second byte, and the longest of a control frame.
const SHORT_BYTES_MAX: u8 = 125;
const LENGTH_16: u8 = 126;
const LENGTH_64: u8 = 127;

/// A frame whose payload is arriving.
struct Frame {
    opcode: u8,
    remaining: u64,
    /// Rotated, so that it starts at the next byte.
    mask: [u8; 4],
}

/// The server's end of a connection.
#[derive(Default)]
pub(super) struct WebSocket {
    /// A partial header, or the payload of a control frame.
    partial: Vec<u8>,
    frame: Option<Frame>,
    /// Only the latest ping needs a response.
    ping: Option<Vec<u8>>,
    /// Set by a close frame, or an invalid one.
    pub(super) ended: Option<Result<(), &'static str>>,
}

impl WebSocket {
    /// Returns the payload bytes in the next piece of the stream.
    pub(super) fn decode(&mut self, mut input: &[u8]) -> Bytes {
        let mut payload = Vec::new();
        while !input.is_empty() && self.ended.is_none() {
            if let Some(frame) = &mut self.frame {
                let count = usize::try_from(frame.remaining).map_or(input.len(), |rest| rest.min(input.len()));
                let out = if frame.opcode < CLOSE { &mut payload } else { &mut self.partial };
                out.extend(input[..count].iter().enumerate().map(|(index, byte)| byte ^ frame.mask[index % 4]));
                frame.mask.rotate_left(count % 4);
                frame.remaining -= count as u64;
                input = &input[count..];
            } else {
                self.partial.extend(input.split_off_first());
                match parse_header(&self.partial) {
                    Ok(None) => continue,
                    Ok(frame) => self.frame = frame,
                    Err(reason) => self.ended = Some(Err(reason)),
                }
                self.partial.clear();
            }
            match self.frame.take_if(|frame| frame.remaining == 0).map(|frame| frame.opcode) {
                Some(CLOSE) => self.ended = Some(Ok(())),
                Some(PING) => self.ping = Some(std::mem::take(&mut self.partial)),
                Some(_) => self.partial.clear(),
                None => (),
            }
        }
        payload.into()
    }

    /// A pong if one is due, and a binary message unless the payload is empty.
    pub(super) fn encode(&mut self, payload: &[u8]) -> Bytes {
        let mut out = Vec::new();
        if let Some(ping) = self.ping.take() {
            put_frame(PONG, &ping, &mut out);
        }
        if !payload.is_empty() {
            put_frame(BINARY, payload, &mut out);
        }
        out.into()
    }

    pub(super) fn close_frame(&self) -> Vec<u8> {
        let mut out = Vec::new();
        let code = if matches!(self.ended, Some(Err(_))) { 1002_u16 } else { 1000 };
        put_frame(CLOSE, &code.to_be_bytes(), &mut out);
        out
    }
}

/// `None` if the header is incomplete.
fn parse_header(header: &[u8]) -> Result<Option<Frame>, &'static str> {
    let [first, second, rest @ ..] = header else { return Ok(None) };
    // The reserved bits count as part of the opcode, because no extension is negotiated.
    let opcode = first & !FINAL;
    let length = second & !MASKED;
    match opcode {
        _ if second & MASKED == 0 => return Err("a WebSocket client must mask its frames"),
        CONTINUATION | BINARY => (),
        CLOSE | PING | PONG if first & FINAL != 0 && length <= SHORT_BYTES_MAX => (),
        _ => return Err("invalid WebSocket frame; send MQTT in binary messages, without extensions"),
    }
    let Some((extended, mask)) = rest.split_last_chunk() else { return Ok(None) };
    let remaining = match (length, extended.len()) {
        (..=SHORT_BYTES_MAX, _) => length.into(),
        (LENGTH_16, 2) | (LENGTH_64, 8) => extended.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)),
        _ => return Ok(None),
    };
    Ok(Some(Frame { opcode, remaining, mask: *mask }))
}

fn put_frame(opcode: u8, payload: &[u8], out: &mut Vec<u8>) {
    out.push(FINAL | opcode);
    if let Ok(length @ ..=SHORT_BYTES_MAX) = u8::try_from(payload.len()) {
        out.push(length);
    } else if let Ok(length) = u16::try_from(payload.len()) {
        out.push(LENGTH_16);
        out.put_u16(length);
    } else {
        out.push(LENGTH_64);
        out.put_u64(payload.len() as u64);
    }
    out.extend_from_slice(payload);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(opcode: u8, payload: &[u8]) -> Vec<u8> {
        let mut frame = Vec::new();
        let mask = [1, 2, 4, 8];
        put_frame(opcode, payload, &mut frame);
        frame.truncate(frame.len() - payload.len());
        frame[1] |= MASKED;
        frame.extend(mask);
        frame.extend(payload.iter().zip(mask.iter().cycle()).map(|(byte, key)| byte ^ key));
        frame
    }

    #[test]
    fn payloads_arrive_however_the_stream_is_split() {
        let payloads = [0, 125, 126, 65_535, 65_536].map(|bytes| (0..=250).cycle().take(bytes).collect::<Vec<u8>>());
        let frames = payloads.iter().flat_map(|payload| [masked(BINARY, payload), masked(PING, b"hi")]);
        let stream = frames.chain([masked(CLOSE, b""), masked(BINARY, b"late")]).collect::<Vec<_>>().concat();
        for size in [1, 7, stream.len()] {
            let mut websocket = WebSocket::default();
            let decoded: Vec<u8> = stream.chunks(size).flat_map(|piece| websocket.decode(piece)).collect();
            assert_eq!((decoded, websocket.ended), (payloads.concat(), Some(Ok(()))));
            assert_eq!(&websocket.encode(b"x")[..], b"\x8a\x02hi\x82\x01x");
        }
    }

    #[test]
    fn text_unmasked_compressed_and_oversized_control_frames_are_protocol_errors() {
        for frame in [masked(1, b"a"), vec![0x82, 0], masked(0x40 | BINARY, b"a"), masked(PING, &[0; 126])] {
            let mut websocket = WebSocket::default();
            assert!(websocket.decode(&frame).is_empty());
            assert_eq!(websocket.close_frame(), [0x88, 2, 0x03, 0xea]);
        }
    }
}
