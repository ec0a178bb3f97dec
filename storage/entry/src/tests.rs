//! Tests of the view, the plain format, conversion and tagging.

use crate::plain::{self, Header, Record};
use crate::{EntryError, EntryFormat, EntryView, FormatSet, UNREADABLE_FORMAT, tagged, to_pulsar, verify_checksum};
use base::EntryData;
use bytes::{Bytes, BytesMut};
use wire::payload::{BatchView, PayloadView, build_body, key_hash};
use wire::pulsar::MessageMetadata;
use wire::stored::StoredHead;

const HEADER: Header<'_> = Header { producer: "p", sequence_id: 7, publish_time_ms: 9 };
const RECORDS: [Record<'_>; 3] = [
    Record { key: Some(b"\xff"), value: Some(b"one") },
    Record { key: Some(b"k"), value: None },
    Record { key: None, value: Some(b"") },
];

fn stored(format: EntryFormat, messages: u32, body: Bytes) -> EntryData {
    let mut head = BytesMut::new();
    StoredHead { format, broker_timestamp_ms: 11, index: 99, messages, origin: None }.encode(&mut head);
    EntryData::new(head.freeze(), body)
}

#[test]
fn the_plain_layout_is_stable() {
    let body = plain::encode(HEADER, &RECORDS[1..2]);
    let fields = b"\0\0\0\0\0\0\0\x07\0\0\0\0\0\0\0\x09\0\0\0\x01\0\0\0\x01p\0\0\0\x01k\xff\xff\xff\xff";
    assert_eq!(body, [&crc32c::crc32c(fields).to_be_bytes()[..], fields].concat());
    assert_eq!(tagged::tag(EntryFormat::Plain, 1, &body), [&b"\xffME\x02\0\0\0\x01"[..], &body].concat());
}

#[test]
fn a_plain_entry_and_its_conversion_have_the_same_view() {
    for records in [&RECORDS[..], &RECORDS[..1], &RECORDS[1..2], &RECORDS[2..]] {
        let data = stored(EntryFormat::Plain, records.len() as u32, plain::encode(HEADER, records));
        let own = EntryView::of(&data).unwrap();
        assert_eq!((own.num_messages as usize, own.last_sequence_id()), (records.len(), 6 + records.len() as u64));
        let converted = EntryView::scan(EntryFormat::Pulsar, &to_pulsar(&data)).unwrap();
        assert_eq!(key_hash(&own), key_hash(&converted));
        let format = own.format;
        let partition_key = own.partition_key.clone();
        assert_eq!(own, EntryView { format, partition_key, partition_key_b64: false, ..converted }, "convert I2");
    }
}

#[test]
fn conversion_keeps_keys_values_and_sequence_ids() {
    let data = stored(EntryFormat::Plain, 3, plain::encode(HEADER, &RECORDS));
    let messages = BatchView::new(PayloadView::parse(&to_pulsar(&data)).unwrap().payload, 3).map(Result::unwrap);
    let described = messages.map(|one| {
        let metadata = one.metadata;
        let payload = one.payload;
        let key = metadata.partition_key();
        let is_base64 = metadata.partition_key_b64_encoded();
        format!("{} {key} {is_base64} {payload:?} {}", metadata.sequence_id(), metadata.null_value())
    });
    let expected = [r#"7 /w== true b"one" false"#, r#"8 k false b"" true"#, r#"9  false b"" false"#];
    assert_eq!(described.collect::<Vec<_>>(), expected);
}

#[test]
fn a_pulsar_body_is_neither_copied_nor_tagged() {
    let body = build_body(&MessageMetadata { producer_name: "p".into(), ..MessageMetadata::default() }, b"x");
    // An entry of a non-persistent topic has no head.
    for data in [stored(EntryFormat::Pulsar, 1, body.clone()), EntryData::new(Bytes::new(), body.clone())] {
        assert_eq!(to_pulsar(&data).as_ptr(), body.as_ptr(), "convert I1");
        assert!(body.as_ptr_range().contains(&EntryView::of(&data).unwrap().producer_name.as_ptr()), "view I1");
    }
    assert_eq!(tagged::untag(tagged::tag(EntryFormat::Pulsar, 1, &body)), (EntryFormat::Pulsar, body));
}

#[test]
fn a_damaged_plain_body_is_rejected() {
    let body = plain::encode(HEADER, &RECORDS);
    assert_eq!(verify_checksum(EntryFormat::Plain, &body), Ok(()));
    for at in 0..body.len() {
        assert!(EntryView::validate(EntryFormat::Plain, &body.slice(..at)).is_err(), "cut at {at}");
        let mut flipped = body.to_vec();
        flipped[at] ^= 1;
        assert!(verify_checksum(EntryFormat::Plain, &flipped).is_err(), "flipped at {at}");
    }
    for invalid in [[&body[..], b"x"].concat().into(), plain::encode(HEADER, &[])] {
        assert!(EntryView::validate(EntryFormat::Plain, &invalid).is_err());
    }
}

#[test]
fn an_entry_of_an_unknown_format_is_counted_and_delivered_with_a_mark() {
    let format = EntryFormat::from_number(200);
    let body = Bytes::from_static(b"future");
    assert_eq!(EntryView::validate(format, &body), Err(EntryError::UnknownFormat(200)));
    let data = stored(format, 2, body.clone());
    let view = EntryView::of(&data).unwrap();
    assert_eq!((view.is_opaque(), view.num_messages, view.publish_time_ms), (true, 2, 11), "view I2");
    let messages = BatchView::new(PayloadView::parse(&to_pulsar(&data)).unwrap().payload, 2);
    for (message, payload) in messages.map(Result::unwrap).zip([&body[..], b""]) {
        let mark = &message.metadata.properties[0];
        assert_eq!((&*mark.key, &*mark.value, &message.payload[..]), (UNREADABLE_FORMAT, "200", payload), "convert I3");
    }
    let sent = tagged::tag(format, 2, &body);
    assert!(PayloadView::parse(&sent).is_err(), "older versions reject it");
    assert_eq!((tagged::read_tag(&sent), tagged::untag(sent)), (Some((format, 2)), (format, body)));
}

#[test]
fn the_plain_format_needs_data_format_5() {
    assert_eq!(FormatSet::of_data_format(crate::DATA_FORMAT_DEFAULT), FormatSet::PULSAR);
    assert!(FormatSet::of_data_format(5).iter().eq([EntryFormat::Pulsar, EntryFormat::Plain]));
    assert!(!FormatSet::from_iter([EntryFormat::from_number(9)]).contains(EntryFormat::from_number(9)));
}

#[test]
fn the_kafka_format_needs_nodes_that_know_data_format_8_and_no_setting() {
    assert_eq!(FormatSet::of_region(5, 7), FormatSet::of_data_format(5));
    assert!(FormatSet::of_region(4, 8).iter().eq([EntryFormat::Pulsar, EntryFormat::Kafka]));
}
