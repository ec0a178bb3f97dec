//! Pulsar protocol framing: total size, command size, command, and for SEND and MESSAGE a payload.
//!
//! [`FrameSplitter`] cuts frames out of a socket's read buffer, [`decode_command`] decodes the first part, and the `encode_*`
//! functions write both parts; the payload is passed on unchanged.
//!
//! **Invariants**
//! - I1  a frame above its limit is rejected as soon as its sizes have arrived, without waiting for its bytes.
//! - I2  how the bytes are cut into chunks changes neither the frames nor the error.
//!
//! **Out of scope**  The content of the payload (`payload`), session state and permissions.
//!
//! **Tests**  `tests/properties.rs`, `tests/conformance.rs`, fuzz targets `frame_splitter` and `base_command`.

use crate::protobuf::{self, FieldReader, FieldValue};
use crate::pulsar::{BaseCommand, CommandMessage, CommandSend, CommandSendReceipt, MessageIdData, base_command};
use crate::split;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;

/// Bytes of the command size field.
const COMMAND_SIZE_BYTES: u32 = 4;
/// Bytes that clients allow in a frame beyond the maximum message size, for sizes, command and metadata.
const CLIENT_PADDING: u32 = 10 * 1024;
/// The part of that reserved for the MESSAGE command; ack sets of batches with thousands of messages may exceed it.
const MESSAGE_START_MAX: u32 = 512;
/// Bytes that a broker reads beyond the maximum message size, so that a slightly oversized message gets a send error instead of
/// closing the connection.
const READ_PADDING: u32 = 64 * 1024;
/// Largest command of an authenticated peer, in bytes.
const COMMAND_MAX: u32 = 2 * 1024 * 1024;
/// Largest frame before the handshake is done, in bytes: two tokens of 32 KiB (a proxy's and its client's) plus overhead.
const HANDSHAKE_FRAME_MAX: u32 = 80 * 1024;
/// Maximum bytes of the SEND frames that share an allocation.
pub const RUN_BYTES_MAX: usize = 16 * 1024;
/// Largest frame in such a run, in bytes.
pub const RUN_FRAME_BYTES_MAX: usize = RUN_BYTES_MAX / 4;
/// Bytes of both size fields.
const SIZES_BYTES: usize = 8;

/// How large frames may be. Sizes in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FrameLimits {
    /// Largest total size, as its field counts it: everything after the field.
    pub frame_max: u32,
    /// Largest command.
    pub command_max: u32,
}

impl FrameLimits {
    /// For peers that have not authenticated yet.
    pub const HANDSHAKE: Self = Self { frame_max: HANDSHAKE_FRAME_MAX, command_max: HANDSHAKE_FRAME_MAX };

    /// For connected peers, given the message size that the broker announced.
    pub fn connected(message_bytes_max: u32) -> Self {
        Self { frame_max: message_bytes_max.saturating_add(READ_PADDING), command_max: COMMAND_MAX }
    }
}

/// The largest SEND body (checksum, metadata and payload) that every client can receive: a larger one would close the connection
/// of each consumer that it reaches.
pub fn body_bytes_max(message_bytes_max: u32) -> u32 {
    message_bytes_max.saturating_add(CLIENT_PADDING - MESSAGE_START_MAX)
}

/// What a connected peer can do about a frame that is too large.
fn remedy(frame_max: u32) -> String {
    match frame_max.checked_sub(READ_PADDING) {
        Some(message_max) if frame_max > HANDSHAKE_FRAME_MAX => format!(
            ": maxMessageSize ([server] max_message_size) is {message_max}; send smaller messages, enable chunking or raise it"
        ),
        Some(_) | None => String::new(),
    }
}

/// One frame: its command and everything after it. Both are slices of the read buffer, or of a run's copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawFrame {
    pub command: Bytes,
    /// `None` when nothing follows the command.
    pub payload: Option<Bytes>,
}

/// A framing error, or an unusable command.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    #[error("the frame has {size} bytes, more than the {max} allowed here{}", remedy(*max))]
    FrameTooLarge { size: u32, max: u32 },
    #[error("the command has {size} bytes, more than the {max} allowed here")]
    CommandTooLarge { size: u32, max: u32 },
    #[error("a command of {command_size} bytes does not fit a frame of {total_size} bytes")]
    SizesDisagree { total_size: u32, command_size: u32 },
    /// The bytes are not a BaseCommand.
    #[error("the command is malformed: {reason}")]
    MalformedCommand { reason: String },
    /// A well-formed command of a type that this version does not know. The stream is intact: it may be skipped.
    #[error("command type {0} is unknown")]
    UnknownCommand(i32),
    /// The type is known, but its field is absent or another type's field is present instead.
    #[error("the command says {0:?} but does not carry it")]
    CommandMismatch(base_command::Type),
}

/// Cuts frames out of a read buffer.
#[derive(Clone, Copy, Debug)]
pub struct FrameSplitter {
    limits: FrameLimits,
}

impl FrameSplitter {
    pub fn new(limits: FrameLimits) -> Self {
        Self { limits }
    }

    /// Valid from the next frame on.
    pub fn set_limits(&mut self, limits: FrameLimits) {
        self.limits = limits;
    }

    /// Removes and returns the next complete frame from `buf`. Returns `None` until more bytes have arrived, and reserves room
    /// for some of them.
    ///
    /// # Errors
    /// Sizes that exceed a limit or contradict each other. The stream is then unusable.
    pub fn next(&mut self, buf: &mut BytesMut) -> Result<Option<RawFrame>, FrameError> {
        let Some(total_size) = split::peek_length(buf) else { return Ok(None) };
        self.check_total(total_size)?;
        if let Some(command_size) = buf.get(split::LENGTH_BYTES..).and_then(|rest| rest.first_chunk::<4>()) {
            self.check_command(total_size, u32::from_be_bytes(*command_size))?;
        }
        let Some(mut frame) = split::take_frame(buf, total_size) else { return Ok(None) };
        let command_size = frame.get_u32();
        let command = frame.split_to(usize::try_from(command_size).unwrap_or(frame.len()));
        let payload = if frame.is_empty() { None } else { Some(frame) };
        Ok(Some(RawFrame { command, payload }))
    }

    /// Moves a run of up to `count_max` small SEND frames of one producer from the front of `buf` to `frames`, and returns their
    /// number. They are copied to one allocation, because a topic stores and evicts them together. Any other frame, and any
    /// error, is left to [`Self::next`].
    #[expect(clippy::indexing_slicing, reason = "`bytes` covers only frames that are complete in the peeked slice")]
    pub fn take_run(&self, buf: &mut BytesMut, count_max: usize, frames: &mut Vec<RawFrame>) -> usize {
        let mut count = 0;
        let mut bytes = 0;
        let mut first = None;
        while count < count_max
            && let Some((producer, len)) = self.peek_small_send(&buf[bytes..buf.len().min(RUN_BYTES_MAX)])
            && *first.get_or_insert(producer) == producer
        {
            count += 1;
            bytes += len;
        }
        let mut run = Bytes::copy_from_slice(&buf[..bytes]);
        buf.advance(bytes);
        frames.extend((0..count).map(|_| {
            let total_size = run.get_u32();
            let command_size = run.get_u32();
            let command = run.split_to(command_size as usize);
            RawFrame { command, payload: Some(run.split_to((total_size - COMMAND_SIZE_BYTES - command_size) as usize)) }
        }));
        count
    }

    /// The producer and length of the first frame, if it is complete and may be part of a run.
    fn peek_small_send(&self, mut bytes: &[u8]) -> Option<(u64, usize)> {
        let total_size = bytes.try_get_u32().ok()?;
        let command_size = bytes.try_get_u32().ok()?;
        self.check_total(total_size).ok()?;
        self.check_command(total_size, command_size).ok()?;
        let content = bytes.get(..(total_size - COMMAND_SIZE_BYTES) as usize)?;
        let (command, payload) = content.split_at(command_size as usize);
        let len = SIZES_BYTES + content.len();
        if payload.is_empty() || len > RUN_FRAME_BYTES_MAX {
            return None;
        }
        Some((decode_send_fast(command)?.producer_id, len))
    }

    fn check_total(&self, total_size: u32) -> Result<(), FrameError> {
        if total_size > self.limits.frame_max {
            return Err(FrameError::FrameTooLarge { size: total_size, max: self.limits.frame_max });
        }
        if total_size < COMMAND_SIZE_BYTES {
            return Err(FrameError::SizesDisagree { total_size, command_size: 0 });
        }
        Ok(())
    }

    fn check_command(&self, total_size: u32, command_size: u32) -> Result<(), FrameError> {
        if command_size > total_size - COMMAND_SIZE_BYTES {
            return Err(FrameError::SizesDisagree { total_size, command_size });
        }
        if command_size > self.limits.command_max {
            return Err(FrameError::CommandTooLarge { size: command_size, max: self.limits.command_max });
        }
        Ok(())
    }
}

/// Decodes the command part of a frame. Its bytes fields are slices of `command`.
///
/// # Errors
/// [`FrameError::UnknownCommand`] for a well-formed command of an unknown type, [`FrameError::CommandMismatch`] when the
/// type's own part is not there, [`FrameError::MalformedCommand`] for anything else.
pub fn decode_command(command: &Bytes) -> Result<BaseCommand, FrameError> {
    let kind = command_type(command)?;
    let decoded = BaseCommand::decode(command.clone())
        .map_err(|error| FrameError::MalformedCommand { reason: error.to_string() })?;
    debug_assert_eq!(decoded.r#type, kind as i32, "frame: both readers of a command agree on its type");
    Ok(decoded)
}

/// Fast path for a SEND in the layout that every client writes: the type, then its field of less than 128 bytes, then nothing.
/// Returns the same as [`decode_command`] without walking the envelope; `None` for other layouts.
#[inline]
pub fn decode_send_fast(command: &[u8]) -> Option<CommandSend> {
    const SEND: u8 = base_command::Type::Send as u8;
    let (length, part) = command.strip_prefix(&[TYPE_KEY, SEND, SEND << 3 | LENGTH_DELIMITED])?.split_first()?;
    if *length >= 0x80 || usize::from(*length) != part.len() {
        return None;
    }
    let mut send = CommandSend::default();
    let mut rest = part;
    while let Some(key) = rest.split_off_first() {
        // The keys of varint fields 1, 2, 3 and 6. Only transactions, chunks and markers have others.
        match (*key, prost::encoding::decode_varint(&mut rest)) {
            (0x08, Ok(value)) => send.producer_id = value,
            (0x10, Ok(value)) => send.sequence_id = value,
            (0x18, Ok(value)) => send.num_messages = Some(protobuf::int32(value)),
            (0x30, Ok(value)) => send.highest_sequence_id = Some(value),
            _ => return CommandSend::decode(part).ok(),
        }
    }
    Some(send)
}

/// Reads the envelope only: the type, and whether the part that belongs to it is the one that is there.
fn command_type(command: &[u8]) -> Result<base_command::Type, FrameError> {
    let malformed = |error: protobuf::FieldError| FrameError::MalformedCommand { reason: error.to_string() };
    let mut kind = None;
    let mut part = None;
    let mut fields = FieldReader::new(command);
    while let Some((number, value)) = fields.next().map_err(malformed)? {
        match (number, value) {
            (1, FieldValue::Varint(value)) => kind = Some(protobuf::int32(value)),
            (number, FieldValue::Bytes(_)) => part = known_part(number).or(part),
            _ => (),
        }
    }
    let kind = kind.ok_or_else(|| FrameError::MalformedCommand { reason: "it has no type".to_owned() })?;
    let kind = base_command::Type::try_from(kind).map_err(|_| FrameError::UnknownCommand(kind))?;
    if part == Some(kind) { Ok(kind) } else { Err(FrameError::CommandMismatch(kind)) }
}

/// A part's field number equals the number of its type.
fn known_part(number: u32) -> Option<base_command::Type> {
    base_command::Type::try_from(i32::try_from(number).ok()?).ok()
}

/// A whole frame that carries only a command.
pub fn encode_command(command: &BaseCommand) -> Bytes {
    let mut out = BytesMut::with_capacity(8 + command.encoded_len());
    encode_command_into(command, &mut out);
    out.freeze()
}

/// Appends a whole frame that carries only a command.
///
/// # Panics
/// When the command reaches 4 GiB, which no caller can build within its own limits.
pub fn encode_command_into(command: &BaseCommand, out: &mut BytesMut) {
    put_sizes(command.encoded_len(), 0, out);
    put_message(command, out);
}

/// Appends a whole SEND_RECEIPT frame.
#[expect(clippy::indexing_slicing, clippy::cast_possible_truncation, reason = "`frame` holds the longest receipt")]
pub fn encode_receipt(command: &CommandSendReceipt, out: &mut BytesMut) {
    const KIND: u8 = base_command::Type::SendReceipt as u8;
    const START: usize = SIZES_BYTES + 4;
    let is_plain = |id: &&MessageIdData| {
        **id == MessageIdData { ledger_id: id.ledger_id, entry_id: id.entry_id, ..MessageIdData::default() }
    };
    let Some(id) = command.message_id.as_ref().filter(is_plain) else {
        return put_enveloped(base_command::Type::SendReceipt, command, 0, out);
    };
    // Five fields have at most 55 bytes, so each length is one byte, which is filled in afterwards.
    let mut frame = [0_u8; START + 2 + 55];
    let at = put_varint_field(1, command.producer_id, &mut frame, START);
    let id_at = put_varint_field(2, command.sequence_id, &mut frame, at) + 2;
    let at = put_varint_field(1, id.ledger_id, &mut frame, id_at);
    let at = put_varint_field(2, id.entry_id, &mut frame, at);
    frame[id_at - 2..id_at].copy_from_slice(&[3 << 3 | LENGTH_DELIMITED, (at - id_at) as u8]);
    let end = command.highest_sequence_id.map_or(at, |highest| put_varint_field(4, highest, &mut frame, at));
    let len = (end - START) as u8;
    frame[..SIZES_BYTES].copy_from_slice(&[0, 0, 0, len + 8, 0, 0, 0, len + 4]);
    frame[SIZES_BYTES..START].copy_from_slice(&[TYPE_KEY, KIND, KIND << 3 | LENGTH_DELIMITED, len]);
    out.extend_from_slice(&frame[..end]);
}

/// Writes a field with a number below 16 at `at`, and returns its end.
#[expect(clippy::indexing_slicing, reason = "the caller leaves 11 bytes for each field")]
#[expect(clippy::cast_possible_truncation, reason = "a byte takes the lowest seven bits")]
fn put_varint_field(number: u8, mut value: u64, out: &mut [u8], mut at: usize) -> usize {
    out[at] = number << 3;
    while value >= 0x80 {
        at += 1;
        out[at] = value as u8 | 0x80;
        value >>= 7;
    }
    out[at + 1] = value as u8;
    at + 2
}

/// Appends a MESSAGE frame to `out` as two buffers: its header, and `body` itself, not copied. `body` is what a producer sent
/// after its command: checksum, metadata and payload.
pub fn encode_message(command: &CommandMessage, body: &Bytes, out: &mut Vec<Bytes>) {
    let mut start = BytesMut::with_capacity(64);
    encode_message_start(command, body.len(), &mut start);
    out.push(start.freeze());
    out.push(body.clone());
}

/// Appends the header of a MESSAGE frame, without the body: for callers that keep the headers of many frames in one buffer.
pub fn encode_message_start(command: &CommandMessage, body_bytes: usize, out: &mut BytesMut) {
    put_enveloped(base_command::Type::Message, command, body_bytes, out);
}

/// Appends a SEND frame to `out` as two buffers, as [`encode_message`] does.
pub fn encode_send(command: &CommandSend, body: &Bytes, out: &mut Vec<Bytes>) {
    let mut start = BytesMut::with_capacity(64);
    encode_send_start(command, body.len(), &mut start);
    out.push(start.freeze());
    out.push(body.clone());
}

/// Appends the header of a SEND frame, without the body.
pub fn encode_send_start(command: &CommandSend, body_bytes: usize, out: &mut BytesMut) {
    put_enveloped(base_command::Type::Send, command, body_bytes, out);
}

/// Writes sizes and envelope around a command without building a [`BaseCommand`] of it. Holds for types below 16, whose
/// key is one byte.
#[expect(clippy::indexing_slicing, reason = "`start` is the length before `out` grows")]
fn put_enveloped(kind: base_command::Type, command: &impl Message, body_bytes: usize, out: &mut BytesMut) {
    let number = kind as u8;
    let inner = command.encoded_len();
    let envelope = 3 + prost::length_delimiter_len(inner) + inner;
    put_sizes(envelope, body_bytes, out);
    out.put_slice(&[TYPE_KEY, number, number << 3 | LENGTH_DELIMITED]);
    // prost writes single bytes, which cost far less in a slice.
    let start = out.len();
    out.resize(start + envelope - 3, 0);
    command.encode_length_delimited(&mut &mut out[start..]).expect("frame: a command has its computed length");
}

/// Protobuf key of field 1, wire type varint.
const TYPE_KEY: u8 = 0x08;
/// Protobuf wire type of messages.
const LENGTH_DELIMITED: u8 = 2;

fn put_sizes(command_bytes: usize, body_bytes: usize, out: &mut BytesMut) {
    let command_size = u32::try_from(command_bytes).expect("frame: a command is below 4 GiB");
    let body_size = u32::try_from(body_bytes).expect("frame: a body is below 4 GiB");
    let total_size = command_size
        .checked_add(body_size)
        .and_then(|size| size.checked_add(COMMAND_SIZE_BYTES))
        .expect("frame: command and body together are below 4 GiB");
    out.put_u32(total_size);
    out.put_u32(command_size);
}

fn put_message(message: &impl Message, out: &mut BytesMut) {
    message.encode(out).expect("a BytesMut grows");
}
