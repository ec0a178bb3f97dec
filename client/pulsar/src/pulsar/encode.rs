//! Encodes messages as one entry.
//!
//! The metadata of a batched message is written field by field, because the generated type would copy every property.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::{BufMut, Bytes, BytesMut};
use entry::message::{INPUT_MESSAGE_ID, INPUT_TOPIC, MessageId, Outgoing};
use prost::Message;
use prost::encoding::{self, WireType};
use wire::frame::encode_send_start;
use wire::pulsar::{CommandSend, CompressionType, KeyValue, MessageIdData, MessageMetadata};

const CHECKSUM_MAGIC: u16 = 0x0e01;

/// The entry from which a function derived this message.
pub fn input_position(message: &entry::message::Message) -> Option<super::Position> {
    let id = MessageIdData::decode(&STANDARD.decode(message.property(INPUT_MESSAGE_ID)?).ok()?[..]).ok()?;
    Some(in_log(id.ledger_id, id.entry_id))
}

/// The position that a delivered ID stands for. They differ after a subscription has moved between regions (ADR 0023).
pub fn in_log(ledger: u64, entry: u64) -> super::Position {
    let (_, position) = link::cursors::decode_id(base::Position::new(base::LedgerId(ledger), entry.cast_signed()));
    (position.ledger.0, position.entry.0.cast_unsigned())
}

fn encode_id(id: MessageId) -> String {
    let (ledger_id, entry_id) = in_log(id.ledger, id.entry);
    let known = |number: i32| (number >= 0).then_some(number);
    let partition = known(id.partition);
    let batch_index = known(id.batch_index);
    STANDARD.encode(MessageIdData { ledger_id, entry_id, partition, batch_index, ..Default::default() }.encode_to_vec())
}

/// An entry that any producer of its partition can send, also repeatedly.
pub(super) struct EncodedEntry {
    pub command: CommandSend,
    /// The start of the body: checksum and metadata. Empty if `payload` is the whole body.
    pub prefix: Vec<u8>,
    pub payload: Bytes,
}

impl EncodedEntry {
    /// The head of the frame, and its payload.
    pub(super) fn frame(&self, producer_id: u64) -> [Bytes; 2] {
        let mut head = BytesMut::with_capacity(96 + self.prefix.len());
        encode_send_start(&CommandSend { producer_id, ..self.command.clone() }, self.bytes(), &mut head);
        head.put_slice(&self.prefix);
        [head.freeze(), self.payload.clone()]
    }

    pub(super) fn bytes(&self) -> usize {
        self.prefix.len() + self.payload.len()
    }
}

/// `metadata` has the fields that come from the producer.
pub(super) fn entry(
    send: CommandSend,
    mut metadata: MessageMetadata,
    messages: &[Outgoing],
    codec: CompressionType,
) -> EncodedEntry {
    let first = &messages[0];
    metadata.partition_key = first.key.clone();
    metadata.ordering_key = first.ordering_key.clone();
    metadata.partition_key_b64_encoded = first.key_is_binary.then_some(true);
    let mut payload = if messages.len() == 1 {
        for_each_property(first, |key, value| {
            metadata.properties.push(KeyValue { key: key.into(), value: value.into() })
        });
        metadata.event_time = Some(first.event_time_ms).filter(|time| *time > 0);
        metadata.deliver_at_time = i64::try_from(first.deliver_at_ms).ok().filter(|time| *time > 0);
        metadata.null_value = first.value.is_none().then_some(true);
        first.value.clone().unwrap_or_default()
    } else {
        metadata.num_messages_in_batch = send.num_messages;
        metadata.highest_sequence_id = send.highest_sequence_id;
        let mut batch = Vec::with_capacity(messages.iter().map(Outgoing::bytes).sum());
        (send.sequence_id..)
            .zip(messages)
            .for_each(|(sequence_id, message)| put_batched(message, sequence_id, &mut batch));
        batch.into()
    };
    metadata.uncompressed_size.get_or_insert(payload.len() as u32);
    if let Some(smaller) =
        entry::compression::compress(codec, payload.clone()).filter(|packed| packed.len() < payload.len())
    {
        payload = smaller;
        metadata.compression = Some(codec as i32);
    }
    let metadata = metadata.encode_to_vec();
    let size = (metadata.len() as u32).to_be_bytes();
    let checksum = [&size[..], &metadata, &payload].into_iter().fold(0, crc32c::crc32c_append);
    let prefix = [&CHECKSUM_MAGIC.to_be_bytes()[..], &checksum.to_be_bytes(), &size, &metadata].concat();
    EncodedEntry { command: send, prefix, payload }
}

fn for_each_property(message: &Outgoing, mut visit: impl FnMut(&str, &str)) {
    message.properties.iter().for_each(|(key, value)| visit(key, value));
    if let Some((topic, id)) = &message.input {
        visit(INPUT_TOPIC, topic);
        visit(INPUT_MESSAGE_ID, &encode_id(*id));
    }
}

/// The numbers are those of the fields of `SingleMessageMetadata`.
fn put_batched(message: &Outgoing, sequence_id: u64, out: &mut Vec<u8>) {
    let start = out.len();
    let value = message.value.as_deref().unwrap_or_default();
    out.put_u32(0);
    for_each_property(message, |key, value| {
        put_length(
            1,
            [key, value].map(|text| 1 + prost::length_delimiter_len(text.len()) + text.len()).iter().sum(),
            out,
        );
        put_bytes(1, key.as_bytes(), out);
        put_bytes(2, value.as_bytes(), out);
    });
    message.key.iter().for_each(|key| put_bytes(2, key.as_bytes(), out));
    message.ordering_key.iter().for_each(|key| put_bytes(7, key, out));
    encoding::uint64::encode(3, &(value.len() as u64), out);
    encoding::uint64::encode(8, &sequence_id, out);
    for (field, number) in
        [(5, message.event_time_ms), (6, message.key_is_binary.into()), (9, message.value.is_none().into())]
    {
        if number != 0 {
            encoding::uint64::encode(field, &number, out);
        }
    }
    let size = (out.len() - start - 4) as u32;
    out[start..start + 4].copy_from_slice(&size.to_be_bytes());
    out.extend_from_slice(value);
}

fn put_length(field: u32, length: usize, out: &mut Vec<u8>) {
    encoding::encode_key(field, WireType::LengthDelimited, out);
    encoding::encode_varint(length as u64, out);
}

fn put_bytes(field: u32, bytes: &[u8], out: &mut Vec<u8>) {
    put_length(field, bytes.len(), out);
    out.extend_from_slice(bytes);
}
