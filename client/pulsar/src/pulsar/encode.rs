//! Encodes messages as the frame of one entry.
//!
//! The metadata of a batched message is written field by field, because the generated type would copy every property.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::{BufMut, Bytes, BytesMut};
use functions::message::{INPUT_MESSAGE_ID, INPUT_TOPIC, MessageId, Output};
use prost::Message;
use prost::encoding::{self, WireType};
use wire::frame::encode_send_start;
use wire::pulsar::{CommandSend, CompressionType, KeyValue, MessageIdData, MessageMetadata};

const CHECKSUM_MAGIC: u16 = 0x0e01;

/// The entry from which a function derived this message.
pub fn input_position(message: &functions::message::Message) -> Option<crate::Position> {
    let id = MessageIdData::decode(&STANDARD.decode(message.property(INPUT_MESSAGE_ID)?).ok()?[..]).ok()?;
    Some(in_log(id.ledger_id, id.entry_id))
}

/// The position that a delivered ID stands for. They differ after a subscription has moved between regions (ADR 0023).
pub fn in_log(ledger: u64, entry: u64) -> crate::Position {
    let (_, position) = link::cursors::decode_id(base::Position::new(base::LedgerId(ledger), entry.cast_signed()));
    (position.ledger.0, position.entry.0.cast_unsigned())
}

fn encode_id(id: MessageId) -> String {
    let (ledger_id, entry_id) = in_log(id.ledger, id.entry);
    let known = |number: i32| (number >= 0).then_some(number);
    let (partition, batch_index) = (known(id.partition), known(id.batch_index));
    STANDARD.encode(MessageIdData { ledger_id, entry_id, partition, batch_index, ..Default::default() }.encode_to_vec())
}

/// The head of the frame, and its payload. `metadata` has the fields that come from the producer.
pub(crate) fn frame(
    send: &CommandSend,
    mut metadata: MessageMetadata,
    messages: &[Output],
    codec: CompressionType,
) -> [Bytes; 2] {
    let first = &messages[0];
    (metadata.partition_key, metadata.ordering_key) = (first.key.clone(), first.ordering_key.clone());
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
        (metadata.num_messages_in_batch, metadata.highest_sequence_id) = (send.num_messages, send.highest_sequence_id);
        let mut batch = Vec::with_capacity(messages.iter().map(Output::bytes).sum());
        (send.sequence_id..)
            .zip(messages)
            .for_each(|(sequence_id, message)| put_batched(message, sequence_id, &mut batch));
        batch.into()
    };
    metadata.uncompressed_size.get_or_insert(payload.len() as u32);
    if let Some(smaller) =
        entry::compression::compress(codec, payload.clone()).filter(|packed| packed.len() < payload.len())
    {
        (payload, metadata.compression) = (smaller, Some(codec as i32));
    }
    let metadata = [&(metadata.encoded_len() as u32).to_be_bytes()[..], &metadata.encode_to_vec()].concat();
    let mut head = BytesMut::with_capacity(96 + metadata.len());
    encode_send_start(send, 6 + metadata.len() + payload.len(), &mut head);
    head.put_u16(CHECKSUM_MAGIC);
    head.put_u32(crc32c::crc32c_append(crc32c::crc32c(&metadata), &payload));
    head.put_slice(&metadata);
    [head.freeze(), payload]
}

fn for_each_property(message: &Output, mut visit: impl FnMut(&str, &str)) {
    message.properties.iter().for_each(|(key, value)| visit(key, value));
    if let Some((topic, id)) = &message.input {
        visit(INPUT_TOPIC, topic);
        visit(INPUT_MESSAGE_ID, &encode_id(*id));
    }
}

/// The numbers are those of the fields of `SingleMessageMetadata`.
fn put_batched(message: &Output, sequence_id: u64, out: &mut Vec<u8>) {
    let (start, value) = (out.len(), message.value.as_deref().unwrap_or_default());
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decode::Decoder;
    use crate::inbox::Delivery;
    use functions::message::FromInput;
    use wire::frame::{FrameLimits, FrameSplitter};

    #[test]
    fn every_field_survives_alone_and_in_a_compressed_batch() {
        let full = Output {
            key: Some("a2V5".into()),
            key_is_binary: true,
            ordering_key: Some("order".into()),
            value: Some(vec![7; 999].into()),
            properties: vec![("name".into(), "é".repeat(200))],
            event_time_ms: 5,
            ..Output::default()
        };
        let all = [full, Output::default(), Output { value: Some(Bytes::new()), ..Output::default() }];
        for messages in all.chunks(1).chain([&all[..]]) {
            let send = CommandSend { num_messages: Some(messages.len() as i32), ..CommandSend::default() };
            let mut bytes =
                frame(&send, MessageMetadata::default(), messages, CompressionType::Lz4).concat()[..].into();
            let body =
                FrameSplitter::new(FrameLimits::connected(1 << 20)).next(&mut bytes).unwrap().unwrap().payload.unwrap();
            wire::payload::verify_checksum(&body).unwrap();
            let (delivery, mut out) =
                (Delivery { partition: 0, command: Default::default(), body }, Default::default());
            Decoder::default().decode(&delivery, &Default::default(), &mut out).unwrap();
            let copies: Vec<_> =
                out.iter().map(|one| Output { input: None, is_copy: false, ..Output::copy_of(&one.message) }).collect();
            assert_eq!(copies, messages);
        }
    }
}
