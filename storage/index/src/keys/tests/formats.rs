//! Batches, codecs, chunks, encryption and unusual keys.

use super::world::{World, batch, compressed, message, single, stored, text_of};
use crate::keys::{GRACE_MS, LookupError, Unreadable};
use base::{EntryData, Position, RegionId};
use bytes::Bytes;
use entry::{EntryFormat, kafka, plain};
use std::time::Duration;
use wire::payload::{BatchBuilder, build_body};
use wire::pulsar::{CompressionType, EncryptionKeys, KeyValue, MessageMetadata, SingleMessageMetadata};
use wire::stored::{HeadExtension, Origin, StoredHead};

fn world_of(entries: impl IntoIterator<Item = EntryData>) -> World {
    let mut world = World::new(1, 1 << 20);
    entries.into_iter().for_each(|entry| _ = world.append(entry));
    world
}

fn encrypted() -> MessageMetadata {
    MessageMetadata { encryption_keys: vec![EncryptionKeys::default()], ..Default::default() }
}

fn chunk(uuid: &str, id: i32, pair: &str) -> EntryData {
    let uuid = Some(uuid.to_owned());
    single(1, MessageMetadata { uuid, chunk_id: Some(id), num_chunks_from_msg: Some(2), ..Default::default() }, pair)
}

#[test]
fn batches_of_every_codec_are_reduced_to_their_live_messages() {
    use CompressionType::{Lz4, Snappy, Zlib, Zstd};
    for codec in [CompressionType::None, Lz4, Zlib, Zstd, Snappy] {
        let entries =
            [batch(1, compressed(codec), &["a=1", "b=1", "=x", "c=1", "a=2"]), single(1, compressed(codec), "c=")];
        let mut world = world_of(entries);
        assert_eq!(world.compact(), Ok(4));
        assert_eq!(world.compacted_messages(), ["b=1", "a=2"], "{codec:?}");
        world.append(single(1, compressed(codec), "b=2"));
        assert_eq!(world.compact(), Ok(1));
        assert_eq!(world.compacted_messages(), ["a=2", "b=2"]);
        assert_eq!(["a", "b", "c"].map(|key| world.get(key)), [Some("2".into()), Some("2".into()), None]);
        assert_eq!(world.lookup(b"a").unwrap().unwrap().batch_index, Some(4));
    }
}

#[test]
fn a_restored_message_counts_for_the_region_that_it_names() {
    let at = |publish_time, from: Option<&str>, pair| {
        let replicated_from = from.map(str::to_owned);
        single(1, MessageMetadata { publish_time, replicated_from, ..Default::default() }, pair)
    };
    let local = [at(20, None, "a=new"), at(20, None, "b="), at(20, None, "c=old")];
    let late = [at(10, Some("west"), "a=old"), at(10, Some("west"), "b=deleted"), at(30, Some("west"), "c=new")];
    let mut world = world_of(local.into_iter().chain(late));
    assert_eq!(["a", "b", "c"].map(|key| world.get(key)), [Some("new".into()), None, Some("new".into())]);
    world.compact().unwrap();
    assert_eq!(world.compacted_messages(), ["a=new", "c=new"]);
}

#[test]
fn messages_without_a_key_stay_if_the_topic_keeps_them() {
    let mut world =
        world_of([batch(1, MessageMetadata::default(), &["=x", "a=1", "=y"]), message("=z"), message("a=2")]);
    world.topic.rules.keeps_keyless = true;
    for has_byte_keys in [false, true] {
        world.topic.rules.has_byte_keys = has_byte_keys;
        world.compact().unwrap();
        assert_eq!(world.compacted_messages(), ["=x", "=y", "=z", "a=2"]);
        world.crash();
    }
}

#[test]
fn a_value_has_the_properties_and_times_of_its_message() {
    let mut builder = BatchBuilder::default();
    let properties = vec![KeyValue { key: "p".into(), value: "q".into() }];
    let partition_key = Some("k".to_owned());
    builder.push(SingleMessageMetadata { partition_key, properties, event_time: Some(5), ..Default::default() }, b"v");
    let schema_version = Some(Bytes::copy_from_slice(&3_u64.to_be_bytes()));
    let metadata =
        MessageMetadata { num_messages_in_batch: Some(1), publish_time: 9, schema_version, ..Default::default() };
    let mut world = world_of([]);
    let position = world.append(stored(EntryFormat::Pulsar, 1, 1, build_body(&metadata, &builder.finish())));
    let value = world.lookup(b"k").unwrap().unwrap();
    assert_eq!((value.position, value.batch_index, value.schema_version), (position, Some(0), Some(3)));
    assert_eq!((value.publish_time_ms, value.event_time_ms, value.properties["p"].as_str()), (9, Some(5), "q"));
}

#[test]
fn plain_entries_and_binary_keys() {
    let record = |key: &'static [u8], value: Option<&'static [u8]>| plain::Record { key: Some(key), value };
    let records = [record(b"a", Some(b"1")), record(b"\xff", Some(b"2")), record(b"a", None)];
    let body = plain::encode(plain::Header { producer: "p", sequence_id: 0, publish_time_ms: 0 }, &records);
    let binary = |key: &str| {
        let metadata = MessageMetadata { partition_key_b64_encoded: Some(true), ..Default::default() };
        single(1, metadata, &format!("{key}=3"))
    };
    // "YWJj" and "eHl6" are the Base64 texts of "abc" and "xyz".
    let mut world = world_of([stored(EntryFormat::Plain, 1, 3, body), binary("YWJj"), message("eHl6=4")]);
    world.compact().unwrap();
    assert_eq!(world.compacted_messages(), ["/w===2", "YWJj=3", "eHl6=4"]);
    assert_eq!(text_of(world.lookup(b"\xff").unwrap()).as_deref(), Some("2"));
    assert_eq!(["a", "abc", "YWJj", "xyz"].map(|key| world.get(key)), [None, Some("3".into()), Some("3".into()), None]);
}

#[test]
fn a_key_of_one_mebibyte_is_compacted_like_any_other() {
    let key = "k".repeat(1 << 20);
    let mut world = world_of([message(&format!("{key}=1")), message(&format!("{key}=2"))]);
    assert_eq!(world.compact(), Ok(1));
    assert!(world.compacted_messages() == [format!("{key}=2")]);
}

#[test]
fn a_chunked_value_is_kept_whole_until_it_is_superseded() {
    let mut world = world_of([chunk("x", 0, "k=ol"), chunk("y", 0, "k=ne"), chunk("x", 1, "k=d")]);
    world.compact().unwrap();
    assert_eq!(world.compacted_messages(), ["k=ol", "k=ne", "k=d"], "resolve I3");
    assert_eq!(world.get("k").as_deref(), Some("old"));
    world.append(chunk("y", 1, "k=w"));
    assert_eq!(world.get("k").as_deref(), Some("new"));
    world.append(chunk("z", 0, "k=abandoned"));
    world.advance(Duration::from_millis(GRACE_MS));
    world.compact().unwrap();
    assert_eq!(world.compacted_messages(), ["k=ne", "k=w"]);
    world.append(message("k="));
    world.compact().unwrap();
    assert_eq!((world.get("k"), world.compacted_messages()), (None, Vec::new()));
}

#[test]
fn encrypted_messages_are_compacted_by_their_key_but_not_returned() {
    let mut world = world_of(["a=1", "a=2", "b=1", "b="].map(|pair| single(1, encrypted(), pair)));
    assert_eq!(world.compact(), Ok(3));
    assert_eq!(world.compacted_messages(), ["a=sealed"]);
    assert_eq!(world.lookup(b"a"), Err(LookupError::Unreadable(Unreadable::Encrypted)));
}

#[test]
fn an_encrypted_batch_stays_and_so_do_later_tombstones() {
    let mut world = world_of([message("gone="), message("old=1")]);
    let sealed = world.append(batch(1, encrypted(), &["a=1", "old=2"]));
    world.append(message("a="));
    world.append(message("b=1"));
    for _ in 0..2 {
        world.compact().unwrap();
        assert_eq!(world.compacted_messages(), ["old=1", "=sealed", "a=", "b=1"]);
    }
    assert_eq!(world.lookup(b"old"), Err(LookupError::Sealed(sealed)));
    assert_eq!([world.get("a"), world.get("b")], [None, Some("1".into())]);
}

#[test]
fn a_malformed_entry_stays_and_does_not_disturb_lookups() {
    let metadata = MessageMetadata { num_messages_in_batch: Some(2), ..Default::default() };
    let garbage = stored(EntryFormat::Pulsar, 1, 2, build_body(&metadata, b"garbage"));
    let mut world = world_of([message("a=1"), garbage.clone()]);
    world.compact().unwrap();
    assert_eq!(world.compacted_entries()[1].data, garbage);
    assert_eq!(world.get("a").as_deref(), Some("1"));
}

#[test]
fn a_kafka_batch_keeps_its_format_and_only_null_deletes() {
    let record = |offset_delta, key: &'static [u8], value: Option<&'static [u8]>| {
        let timestamp_ms = 50 + i64::from(offset_delta);
        let headers = vec![(&b"h"[..], Some(&b"\xff"[..]))];
        kafka::Record { offset_delta, timestamp_ms, key: Some(key), value, headers }
    };
    let records =
        [record(0, b"a", Some(b"1")), record(1, b"b", Some(b"")), record(2, b"c", Some(b"2")), record(3, b"a", None)];
    let mut batch = kafka::Builder::default();
    records.iter().for_each(|record| batch.push(record));
    let original = stored(EntryFormat::Kafka, 1, 4, batch.finish(None));
    let mut world = world_of([original.clone()]);
    assert_eq!(world.compact(), Ok(2));
    assert_eq!(world.compacted_messages(), ["b=", "c=2"]);
    assert_eq!(["a", "b", "c"].map(|key| world.get(key)), [None, Some(String::new()), Some("2".into())]);
    world.append(message("b=3"));
    assert_eq!(world.compact(), Ok(1));
    let data = world.compacted_entries().remove(0).data;
    let batch = kafka::Batch::parse(&data.body).unwrap();
    let mut kept = Vec::new();
    let bytes = batch.decompress().unwrap();
    batch.for_each(&bytes, |record| kept.push(record)).unwrap();
    assert_eq!((&data.head, &kept[..]), (&original.head, &records[2..3]));
}

/// A Kafka record at `offset`. One of region 2 has the offset that it has there, too.
fn kafka_at(offset: u64, origin_offset: Option<u64>, timestamp_ms: i64, value: &[u8]) -> EntryData {
    let mut batch = kafka::Builder::default();
    batch.push(&kafka::Record { timestamp_ms, key: Some(b"k"), value: Some(value), ..Default::default() });
    let origin = origin_offset.map(|_| Origin { region: RegionId(2), position: Position::EARLIEST });
    let extension = origin_offset.map(HeadExtension::OriginOffset);
    let format = EntryFormat::Kafka;
    let mut head = bytes::BytesMut::new();
    StoredHead { format, broker_timestamp_ms: 1, index: offset, messages: 1, origin }
        .encode_with(None, extension, &mut head);
    EntryData::new(head.freeze(), batch.finish(None))
}

#[test]
fn with_one_writer_the_later_kafka_record_wins_unless_a_failover_has_displaced_it() {
    // The second record has the older timestamp.
    let cases = [
        ("the new primary after a switchover", true, [Some(0), None], "second"),
        ("the former primary", true, [None, Some(1)], "second"),
        ("a lost region's record arrives late", true, [None, Some(0)], "first"),
        ("every region publishes", false, [Some(0), None], "first"),
    ];
    for (case, has_one_writer, [first, second], expected) in cases {
        let mut world = world_of([kafka_at(0, first, 2_000, b"first"), kafka_at(1, second, 1_000, b"second")]);
        world.topic.rules.has_one_writer = has_one_writer;
        assert_eq!(world.get("k").as_deref(), Some(expected), "{case}");
        world.compact().unwrap();
        assert_eq!(world.compacted_messages(), [format!("k={expected}")], "{case}");
    }
}

fn published_now(world: &World) -> MessageMetadata {
    MessageMetadata { publish_time: crate::keys::Host::now(&world.topic).wall_ms, ..Default::default() }
}

#[test]
fn a_tombstone_stays_for_its_lifetime_from_the_first_run_that_succeeds() {
    let mut world = world_of([batch(1, MessageMetadata::default(), &["a=1", "b=1", "a="])]);
    world.topic.rules.tombstone_ms = 100_000;
    // The run commits its index, but not its compacted log.
    world.engine.compact();
    world.poll();
    while crate::keys::Host::log(&world.topic).store().attached(managed::SetName::Keys).is_none() {
        assert!(world.step());
    }
    world.crash();
    world.advance(Duration::from_secs(200));
    for expected in [&["b=1", "a="][..], &["b=1", "a="], &["b=1"]] {
        world.compact().unwrap();
        assert_eq!(world.compacted_messages(), expected, "resolve I4");
        world.crash();
        world.advance(Duration::from_secs(60));
    }
}

#[test]
fn a_change_of_the_key_rule_rebuilds_the_index_also_during_a_lookup() {
    let binary = MessageMetadata { partition_key_b64_encoded: Some(true), ..Default::default() };
    // "YWJj" is the Base64 text of "abc".
    let mut world = world_of([single(1, binary, "YWJj=binary")]);
    world.compact().unwrap();
    world.append(message("YWJj=text"));
    let id = world.start_lookup(b"abc");
    world.topic.rules.has_byte_keys = true;
    world.run_until(|world| world.lookups.contains_key(&id));
    assert_eq!(text_of(world.lookups.remove(&id).unwrap().unwrap()).as_deref(), Some("binary"));
    world.compact().unwrap();
    world.crash();
    world.append(message("abc=new"));
    world.compact().unwrap();
    assert_eq!(world.compacted_messages(), ["YWJj=text", "abc=new"]);
}

#[test]
fn a_longer_lifetime_for_a_removed_tombstone_keeps_no_superseded_value() {
    let mut world = world_of([]);
    world.topic.is_replicated = true;
    world.append(batch(1, published_now(&world), &["a=", "b=1"]));
    world.compact().unwrap();
    world.topic.rules.tombstone_ms = GRACE_MS;
    world.append(message("b=2"));
    world.compact().unwrap();
    assert_eq!(world.compacted_messages(), ["b=2"]);
}

#[test]
fn regions_with_similar_names_are_different_origins() {
    let from = |name: &str, publish_time, pair| {
        single(1, MessageMetadata { publish_time, replicated_from: Some(name.to_owned()), ..Default::default() }, pair)
    };
    // Both names have the same number.
    let mut world = world_of([from("dc-19", 20, "k=new")]);
    world.compact().unwrap();
    world.crash();
    world.append(from("dc-9A", 10, "k=old"));
    assert_eq!(world.get("k").as_deref(), Some("new"));
    world.compact().unwrap();
    assert_eq!(world.compacted_messages(), ["k=new"]);
}

#[test]
fn restored_kafka_records_compact_as_in_the_original_until_a_new_one_follows() {
    // The age, region, order and time of the second record. The first is from region 2, at time 20.
    let cases = [
        (2, 1, false, 10, "first"),
        (2, 1, false, 20, "first"),
        (2, 3, false, 20, "second"),
        (2, 2, false, 10, "second"),
        (2, 1, true, 10, "second"),
        (1, 1, false, 10, "second"),
    ];
    let restored = |age, region, is_in_order, data: EntryData| {
        let origin = entry::kafka::RestoredOrigin { age, region: RegionId(region), is_in_order };
        EntryData::new(data.head, kafka::retain(&origin.stamp(&data.body), |_| true).unwrap())
    };
    for case @ (age, region, is_in_order, time_ms, expected) in cases {
        let mut world = world_of([restored(2, 2, false, kafka_at(0, None, 20, b"first"))]);
        let second = restored(age, region, is_in_order, kafka_at(1, None, time_ms, b"second"));
        for (entry, expected) in [(second, expected), (kafka_at(2, None, 5, b"new"), "new")] {
            world.append(entry);
            assert_eq!(world.get("k").as_deref(), Some(expected), "{case:?}");
            world.compact().unwrap();
            assert_eq!(world.compacted_messages(), [format!("k={expected}")], "{case:?}");
            world.crash();
        }
    }
}
