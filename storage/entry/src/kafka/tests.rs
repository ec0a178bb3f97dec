//! Tests of Kafka entries, with batches from a real client (`fixtures/README.md`).

use super::{
    Batch, Builder, CHUNK, ENCRYPTED, HEADERS_MAX, ProducerSequence, RECORDS_BYTES_MAX, Record, append_live, retain,
    sequence_of, split, validate,
};
use crate::compression::{compress, decompress};
use crate::{EntryError, EntryFormat, EntryView, UNREADABLE_FORMAT, plain, to_pulsar, try_to_pulsar, verify_checksum};
use base::EntryData;
use bytes::{Bytes, BytesMut};
use wire::payload::{BatchBuilder, BatchView, PayloadView, build_body};
use wire::pulsar::{CompressionType, EncryptionKeys, KeyValue, MessageMetadata, SingleMessageMetadata};
use wire::stored::StoredHead;

const LIMIT: u32 = 1 << 20;
/// In the order of the codecs' numbers.
const FIXTURES: [&[u8]; 5] = [
    include_bytes!("../../fixtures/kafka.none"),
    include_bytes!("../../fixtures/kafka.gzip"),
    include_bytes!("../../fixtures/kafka.snappy"),
    include_bytes!("../../fixtures/kafka.lz4"),
    include_bytes!("../../fixtures/kafka.zstd"),
];
const PLAIN: Bytes = Bytes::from_static(FIXTURES[0]);

/// An entry whose first offset is 100.
fn stored(format: EntryFormat, messages: u32, body: Bytes) -> EntryData {
    let mut head = BytesMut::new();
    let index = 99 + u64::from(messages);
    StoredHead { format, broker_timestamp_ms: 11, index, messages, origin: None }.encode(&mut head);
    EntryData::new(head.freeze(), body)
}

/// A changed batch with a correct length and checksum.
fn edited(batch: &[u8], edit: impl FnOnce(&mut Vec<u8>)) -> Bytes {
    let mut batch = batch.to_vec();
    edit(&mut batch);
    let length = batch.len() as u32 - 12;
    let checksum = crc32c::crc32c(&batch[21..]);
    batch[8..12].copy_from_slice(&length.to_be_bytes());
    batch[17..21].copy_from_slice(&checksum.to_be_bytes());
    batch.into()
}

fn with_records(batch: &[u8], codec: u8, records: &[u8]) -> Bytes {
    edited(&[&batch[..61], records].concat(), |batch| batch[22] = codec)
}

fn repeated(count: u32, record: &Record<'_>) -> Bytes {
    let mut batch = Builder::default();
    (0..count).for_each(|offset_delta| batch.push(&Record { offset_delta, ..record.clone() }));
    batch.finish(None)
}

fn snappy(batch: &[u8]) -> Bytes {
    with_records(batch, 2, &snap::raw::Encoder::new().compress_vec(&batch[61..]).unwrap())
}

fn text(bytes: Option<&[u8]>) -> String {
    bytes.map_or_else(|| "null".to_owned(), |bytes| bytes[..bytes.len().min(30)].escape_ascii().to_string())
}

/// What a Kafka reader gets, after checking that the batch is intact and covers the entry's offsets.
fn fetched(data: &EntryData, live: &[i64]) -> Vec<String> {
    let mut out = BytesMut::new();
    append_live(data, live, &mut out).unwrap();
    assert_eq!(verify_checksum(EntryFormat::Kafka, &out), Ok(()));
    let batch = Batch::parse(&out).unwrap();
    let mut lines = Vec::new();
    assert_eq!(
        (&out[..8], batch.offsets),
        (&100_u64.to_be_bytes()[..], StoredHead::decode(&data.head).unwrap().messages)
    );
    let describe = |Record { offset_delta, timestamp_ms, key, value, headers }| {
        let headers = headers.iter().map(|(name, value)| format!(" {}:{}", text(Some(name)), text(*value)));
        lines.push(format!(
            "{offset_delta} {timestamp_ms} {}={}{}",
            text(key),
            text(value),
            headers.collect::<String>()
        ));
    };
    batch.for_each(&batch.decompress().unwrap(), describe).unwrap();
    lines
}

/// What a Pulsar reader gets.
fn received(data: &EntryData) -> Vec<String> {
    let PayloadView { metadata, payload, .. } = PayloadView::parse(&to_pulsar(data)).unwrap();
    let payload = decompress(metadata.compression(), &payload, metadata.uncompressed_size()).unwrap();
    let messages = BatchView::new(payload, metadata.num_messages_in_batch() as u32).map(Result::unwrap);
    let lines = messages.map(|message| {
        let own = message.metadata;
        let length = message.payload.len();
        let value = if own.null_value() { "null".to_owned() } else { length.to_string() };
        let properties: String = own.properties.iter().map(|pair| format!(" {}:{}", pair.key, pair.value)).collect();
        let line = format!("{} {}={value}{properties}", own.event_time(), own.partition_key());
        if own.compacted_out() { "-".to_owned() } else { line }
    });
    lines.collect()
}

#[test]
fn a_batch_of_every_codec_is_valid_and_reaches_both_kinds_of_readers() {
    for body in FIXTURES.map(Bytes::from_static).into_iter().chain([snappy(&PLAIN)]) {
        assert_eq!(validate(&body, LIMIT), Ok(body.clone()), "codec {}", body[22]);
        let without_maximum = edited(&body, |batch| batch[35..43].fill(0xff));
        assert_eq!(validate(&without_maximum, LIMIT), Ok(body.clone()));
        let sequence = ProducerSequence { producer_id: 7, epoch: 1, first: 40, records: 3 };
        assert_eq!(sequence_of(EntryFormat::Kafka, &body), Some(sequence));
        let data = stored(EntryFormat::Kafka, 3, body.clone());
        assert_eq!(received(&data), ["1000 /w===400 b.base64:/g== h:text n:", "900 k=null", "1200 =0"]);
        let own = EntryView::of(&data).unwrap();
        let converted = EntryView::scan(EntryFormat::Pulsar, &to_pulsar(&data));
        assert_eq!(own.partition_key.as_deref(), (body[22] == 0).then_some(&b"\xff"[..]));
        assert_eq!(converted, Ok(EntryView { format: EntryFormat::Pulsar, partition_key: None, ..own }));
        let mut out = BytesMut::from("before");
        append_live(&data, &[], &mut out).unwrap();
        assert_eq!(out, [b"before", &100_u64.to_be_bytes()[..], &body[8..12], &[0xff; 4], &body[16..]].concat());
    }
}

#[test]
fn the_builder_writes_what_a_client_writes() {
    let batch = Batch::parse(FIXTURES[0]).unwrap();
    let mut copy = Builder::default();
    batch.for_each(&batch.decompress().unwrap(), |record| copy.push(&record)).unwrap();
    assert_eq!(copy.finish(batch.sequence)[16..], FIXTURES[0][16..]);
}

#[test]
fn records_are_split_at_batch_lengths() {
    let all = Bytes::from(FIXTURES.concat());
    assert_eq!(split(all.clone()).unwrap(), FIXTURES);
    assert!([0, 16, 60, all.len() - 1].iter().all(|end| split(all.slice(..end)).is_err()));
    assert_eq!(split(edited(&PLAIN, |batch| batch[16] = 1)), Err(EntryError::UnsupportedMagic(1)));
}

#[test]
fn damage_is_refused_and_what_is_accepted_can_be_converted() {
    for body in FIXTURES {
        for at in 21..body.len() {
            let mut flipped = body.to_vec();
            flipped[at] ^= 1;
            assert!(validate(&flipped.into(), LIMIT).is_err(), "the checksum covers byte {at}");
            for bits in [0x01, 0x40, 0xff] {
                let changed = edited(body, |batch| batch[at] ^= bits);
                let converts = try_to_pulsar(&stored(EntryFormat::Kafka, 3, changed.clone())).is_some();
                assert!(converts || validate(&changed, LIMIT).is_err(), "kafka I1: byte {at}");
            }
        }
        assert!(validate(&edited(body, |batch| batch.push(0)), LIMIT).is_err(), "a trailing byte");
        assert!(validate(&edited(body, |batch| batch.truncate(body.len() - 9)), LIMIT).is_err());
    }
    // Transactional, control, unknown codec, last offset delta, count, epoch, and the offset delta of the first record.
    for (at, byte) in [(22, 0x10), (22, 0x20), (22, 5), (26, 3), (60, 2), (51, 0xff), (65, 2)] {
        let error = validate(&edited(&PLAIN, |batch| batch[at] = byte), LIMIT).unwrap_err();
        assert!(!error.is_over_limit(), "byte {at}: {error}");
    }
    let damaged = stored(EntryFormat::Kafka, 3, with_records(&PLAIN, 1, b"not gzip"));
    assert!(received(&damaged).iter().all(|line| line.ends_with(&format!("{UNREADABLE_FORMAT}:3"))));
}

#[test]
fn limits_are_reported_as_such() {
    let value = vec![7; 1_000];
    let large = repeated(10_000, &Record { value: Some(&value), ..Record::default() });
    assert_eq!(validate(&snappy(&large), LIMIT).map(drop), Ok(()), "10 MB that compress well");
    let binary_key = vec![0xff; LIMIT as usize];
    // A zstd frame of run-length blocks of 128 KiB.
    let bomb = [b"\x28\xb5\x2f\xfd\0\x38".to_vec(), b"\x02\0\x10\0".repeat(RECORDS_BYTES_MAX >> 16)].concat();
    for (name, batch) in [
        ("stored", large),
        ("converted", repeated(1, &Record { key: Some(&binary_key), ..Record::default() })),
        ("records", snappy(&repeated(wire::payload::BATCH_MESSAGES_MAX + 1, &Record::default()))),
        ("headers", repeated(2, &Record { headers: vec![(b"", None); HEADERS_MAX / 2 + 1], ..Record::default() })),
        ("decompressed", with_records(&PLAIN, 4, &bomb)),
    ] {
        assert!(validate(&batch, LIMIT).is_err_and(|error| error.is_over_limit()), "{name}");
    }
}

#[test]
fn a_mebibyte_of_the_smallest_records_or_headers_is_accepted_and_converted() {
    let binary = Record { key: Some(b"\xff"), timestamp_ms: 1_800_000_000_000, ..Record::default() };
    for (name, messages, batch) in [
        ("records", 105_000, repeated(105_000, &binary)),
        ("headers", 1, repeated(1, &Record { headers: vec![(b"", None); 524_250], ..Record::default() })),
        ("compressed", 200_000, snappy(&repeated(200_000, &binary))),
    ] {
        let accepted = validate(&batch, 5 << 20).unwrap();
        let converted = crate::try_to_pulsar(&stored(EntryFormat::Kafka, messages, accepted)).unwrap().into_owned();
        assert_eq!(crate::EntryView::scan(EntryFormat::Pulsar, &converted).unwrap().num_messages, messages, "{name}");
        let republished = crate::EntryView::validate(EntryFormat::Pulsar, &converted);
        assert_eq!(republished.is_ok(), messages == 1, "a Pulsar producer keeps its limit");
    }
}

#[test]
fn a_conversion_costs_the_expanded_size_also_if_it_fails() {
    let cost_of = |body| {
        let mut cost = 0;
        crate::to_pulsar_metered(&stored(EntryFormat::Kafka, 1, body), &mut cost);
        cost
    };
    let of_size = |bytes| snappy(&repeated(1, &Record { value: Some(&vec![7; bytes]), ..Record::default() }));
    assert!((100_000..101_000).contains(&cost_of(of_size(100_000))));
    let too_large = of_size(16 << 20);
    assert!(validate(&too_large, LIMIT).is_err_and(|error| error.is_over_limit()));
    assert!(cost_of(too_large) >= RECORDS_BYTES_MAX);
}

#[test]
fn retained_records_keep_their_offsets_timestamps_and_headers() {
    for body in FIXTURES.map(Bytes::from_static) {
        let whole = stored(EntryFormat::Kafka, 3, body.clone());
        let all = fetched(&whole, &[]);
        assert!(all[0].ends_with(r" h:old h:text b:\xfe n:null"), "{all:?}");
        for index in 0..3 {
            let kept = stored(EntryFormat::Kafka, 3, retain(&body, |delta| delta == index).unwrap());
            let index = index as usize;
            assert_eq!([fetched(&kept, &[1 << index]), fetched(&whole, &[1 << index])], [&all[index..=index]; 2]);
            assert_eq!(received(&kept), [vec!["-"; index], vec![&received(&whole)[index]]].concat());
        }
    }
}

fn pulsar(messages: u32, metadata: MessageMetadata, payload: &[u8]) -> EntryData {
    stored(EntryFormat::Pulsar, messages, build_body(&MessageMetadata { publish_time: 9, ..metadata }, payload))
}

#[test]
fn pulsar_and_plain_entries_are_converted() {
    use CompressionType::{Lz4, Snappy, Zlib, Zstd};
    let mut batch = BatchBuilder::default();
    let none = SingleMessageMetadata::default;
    let properties = vec![KeyValue { key: "p".into(), value: "q".into() }];
    let partition_key = Some("/w==".to_owned());
    let first = SingleMessageMetadata { partition_key: partition_key.clone(), event_time: Some(5), ..none() };
    batch.push(SingleMessageMetadata { partition_key_b64_encoded: Some(true), ..first }, b"v");
    batch.push(SingleMessageMetadata { compacted_out: Some(true), ..none() }, b"");
    batch.push(SingleMessageMetadata { null_value: Some(true), properties: properties.clone(), ..none() }, b"");
    let batch = batch.finish();
    for codec in [CompressionType::None, Lz4, Zlib, Zstd, Snappy] {
        let compression = Some(codec.into());
        let uncompressed_size = Some(batch.len() as u32);
        let metadata =
            MessageMetadata { compression, uncompressed_size, num_messages_in_batch: Some(3), ..Default::default() };
        // Compaction has cut off the last two messages.
        let data = pulsar(5, metadata, &compress(codec, batch.clone()).unwrap());
        assert_eq!(fetched(&data, &[]), [r"0 5 \xff=v", "2 9 null=null p:q"], "{codec:?}");
        assert_eq!(fetched(&data, &[0b100]), ["2 9 null=null p:q"]);
    }
    assert_eq!(
        fetched(&pulsar(1, MessageMetadata { properties, partition_key, ..Default::default() }, b""), &[]),
        ["0 9 /w=== p:q"]
    );
    assert!(fetched(&pulsar(1, MessageMetadata { marker_type: Some(10), ..Default::default() }, b"x"), &[]).is_empty());
    let header = plain::Header { producer: "p", sequence_id: 0, publish_time_ms: 4 };
    let body = plain::encode(header, &[plain::Record { key: Some(b"\xff"), value: None }]);
    assert_eq!(fetched(&stored(EntryFormat::Plain, 1, body), &[]), [r"0 4 \xff=null"]);
}

#[test]
fn i3_what_cannot_be_decoded_is_delivered_with_a_header() {
    let uuid = Some("u".to_owned());
    let chunk_id = Some(1);
    let num_chunks_from_msg = Some(3);
    let chunk = MessageMetadata { uuid, chunk_id, num_chunks_from_msg, compression: Some(1), ..Default::default() };
    assert_eq!(
        fetched(&pulsar(1, chunk, b"part"), &[]),
        [format!("0 9 null=part {CHUNK}:1/3/u meridian.compression:LZ4")]
    );
    let batch = MessageMetadata { num_messages_in_batch: Some(2), ..Default::default() };
    let sealed = MessageMetadata { encryption_keys: vec![EncryptionKeys::default()], ..batch.clone() };
    for (data, time, header) in [
        (pulsar(2, sealed, b"secret"), 9, format!("{ENCRYPTED}:true")),
        (pulsar(2, batch, b"garbage"), 9, format!("{UNREADABLE_FORMAT}:1")),
        (stored(EntryFormat::Unknown(9), 2, "future".into()), 11, format!("{UNREADABLE_FORMAT}:9")),
    ] {
        let expected =
            [format!("0 {time} null={} {header}", text(Some(&data.body))), format!("1 {time} null= {header}")];
        assert_eq!(fetched(&data, &[]), expected);
    }
}
