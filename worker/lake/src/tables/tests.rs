//! Tables in a temporary directory, with injected faults and competing writers.

mod changes;

use crate::tables::error::Result;
use crate::tables::store::Store;
use crate::tables::store::faults::STEPS_LEFT;
use crate::tables::table::Table;
use crate::tables::{Columns, Location, Maintenance, Mode, OFFSET, Settings, Snapshot, Warehouse, Writer};
use arrow_array::cast::AsArray;
use arrow_array::types::Int64Type;
use arrow_array::{ArrayRef, Int64Array, StructArray};
use arrow_schema::{DataType, Field};
use base::{LedgerId, RegionId, TopicName};
use client::pulsar::{Received, Stored};
use functions::message::{Message, Schema};
use futures_util::TryStreamExt;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::Semaphore;

const HOUR_MS: i64 = 3_600_000;

struct Fixture {
    location: Location,
    _directory: tempfile::TempDir,
}

fn now() -> i64 {
    client::clock::wall_ms().cast_signed()
}

/// A value that is not UTF-8 goes to the error table.
fn message(offset: u64, key: u64, value: &'static [u8]) -> Received {
    let position = (LedgerId::compose(RegionId(1), 1).0, offset);
    let time_ms = 4_000_000_000_000;
    let schema = Some(Arc::new(Schema { kind: "STRING".into(), ..Schema::default() }));
    let message = Message { key: Some(key.to_string()), value: Some(value.into()), schema, ..Message::default() };
    Received::detached(
        message,
        Stored { offset, time_ms, position, origin: position, resume_at: (position.0, offset + 1), is_kafka: false },
    )
}

impl Fixture {
    async fn new(mode: Mode) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let warehouse = Warehouse::new(directory.path().to_str().unwrap(), None, None).unwrap();
        let location = Location::new(warehouse, &TopicName::parse("a/b/t").unwrap(), "1");
        crate::tables::create(&location, Settings { mode, ..Settings::default() }, &Columns::new()).await.unwrap();
        Self { location, _directory: directory }
    }

    async fn open(&self) -> (Writer, Maintenance) {
        let (writer, [maintenance, _]) = Writer::open(&self.location, Settings::default(), 1).await.unwrap();
        (writer, maintenance)
    }
}

async fn write(writer: &mut Writer, messages: &[Received]) -> Result<()> {
    messages.iter().try_for_each(|message| writer.push(message))?;
    // The cache has room for some files only.
    writer.commit(400, now()).await.map(drop)
}

async fn maintain(maintenance: &mut Maintenance, hours_later: i64) -> Result<()> {
    while maintenance.step(Some(&Semaphore::new(1)), || now() + hours_later * HOUR_MS).await? {}
    Ok(())
}

async fn offsets(location: &Location) -> Vec<i64> {
    let snapshot = Snapshot::load(location).await.unwrap();
    let mut offsets = Vec::new();
    for file in &snapshot.files {
        let mut batches = snapshot.open(file).await.unwrap().read_all(snapshot.columns.arrow()).unwrap();
        while let Some(batch) = batches.try_next().await.unwrap() {
            offsets.extend_from_slice(batch[OFFSET].as_primitive::<Int64Type>().values());
        }
    }
    offsets.sort_unstable();
    offsets
}

#[tokio::test]
async fn i1_a_failure_at_any_storage_step_loses_and_repeats_nothing() {
    let log = [message(0, 0, b"a"), message(1, 1, b"b"), message(2, 0, b"c"), message(3, 1, b"\xff")];
    for steps in 0.. {
        let fixture = Fixture::new(Mode::Latest).await;
        let (mut writer, mut maintenance) = fixture.open().await;
        write(&mut writer, &log[..2]).await.unwrap();
        maintenance.sweep_at_ms = i64::MAX;
        // An append to the error table, an overwrite, and a merge.
        STEPS_LEFT.set(steps);
        let is_complete = write(&mut writer, &log[2..]).await.is_ok() && maintain(&mut maintenance, 0).await.is_ok();
        STEPS_LEFT.set(u64::MAX);
        write(&mut fixture.open().await.0, &log).await.unwrap();
        assert_eq!(offsets(&fixture.location).await, [1, 2], "I1, step {steps}");
        assert_eq!(offsets(&fixture.location.errors()).await, [3], "I1, step {steps}");
        if is_complete {
            return assert!(steps > 50, "only {steps} steps");
        }
    }
}

#[tokio::test]
async fn i2_a_paused_writer_cannot_commit_and_its_files_are_swept() {
    let fixture = Fixture::new(Mode::Append).await;
    let (mut paused, _) = fixture.open().await;
    let (mut writer, mut maintenance) = fixture.open().await;
    for offset in 0..25 {
        write(&mut writer, &[message(offset, 0, b"a")]).await.unwrap();
    }
    assert!(Table::load(&fixture.location).await.unwrap().manifests.len() <= 8);
    let store = Store::open(&fixture.location).unwrap();
    // Neither the version that it would create nor the hint stops it.
    store.delete(&["metadata/version-hint.text".to_owned()]).await.unwrap();
    assert!(write(&mut paused, &[message(0, 0, b"a")]).await.unwrap_err().contains("another writer"), "I2");
    store.put("data/foreign.parquet", "x".into()).await.unwrap();
    for (hours, files) in [(0, 28), (2, 27), (4, 2)] {
        maintain(&mut maintenance, hours).await.unwrap();
        assert_eq!(store.list("data/").await.unwrap().len(), files, "after {hours} hours");
    }
    assert_eq!((maintenance.totals().await.snapshots, store.list("metadata/").await.unwrap().len()), (1, 24));
    assert_eq!(offsets(&fixture.location).await, Vec::from_iter(0..25));
}

#[tokio::test]
async fn a_message_that_decodes_differently_after_a_failed_commit_is_in_one_table() {
    let fixture = Fixture::new(Mode::Append).await;
    let (mut writer, _) = fixture.open().await;
    write(&mut writer, &[message(0, 0, b"\xff")]).await.unwrap();
    Table::load(&fixture.location).await.unwrap().fence(now()).await.unwrap();
    write(&mut writer, &[message(1, 0, b"a"), message(2, 0, b"\xff")]).await.unwrap_err();
    assert_eq!(offsets(&fixture.location.errors()).await, [0, 2]);
    write(&mut fixture.open().await.0, &[message(1, 0, b"\xff"), message(2, 0, b"a")]).await.unwrap();
    assert_eq!((offsets(&fixture.location).await, offsets(&fixture.location.errors()).await), (vec![2], vec![0, 1]));
}

#[test]
fn a_nested_field_that_another_program_has_renamed_keeps_its_values() {
    let field = |name| Arc::new(crate::tables::columns::with_id(Field::new(name, DataType::Int64, true), 20));
    let values: ArrayRef = Arc::new(Int64Array::from(vec![7]));
    let stored: ArrayRef = Arc::new(StructArray::from(vec![(field("old"), Arc::clone(&values))]));
    let read = functions::records::conform(&stored, &DataType::Struct([field("new")].into())).unwrap();
    assert_eq!(read.as_struct().column(0), &values);
}

#[tokio::test]
async fn late_messages_of_a_lost_region_are_added_once() {
    let fixture = Fixture::new(Mode::Append).await;
    write(&mut fixture.open().await.0, &[message(0, 0, b"a"), message(1, 0, b"b")]).await.unwrap();
    let in_standby = |(offset, origin): (u64, Option<u64>)| {
        let Received { message, ticket } = message(origin.unwrap_or(0), 0, b"c");
        let first = ticket.stored().unwrap();
        let position = (LedgerId::compose(RegionId(2), 1).0, offset);
        Received::detached(
            message,
            Stored { offset, position, origin: origin.map_or(position, |_| first.origin), ..first },
        )
    };
    write(&mut fixture.open().await.0, &[(0, Some(0)), (10, None), (11, Some(1)), (12, Some(2))].map(in_standby))
        .await
        .unwrap();
    assert_eq!(offsets(&fixture.location).await, [0, 1, 10, 12]);
}

#[tokio::test]
async fn latest_values_match_a_map_through_deletes_and_merges() {
    let fixture = Fixture::new(Mode::Latest).await;
    let mut model = BTreeMap::new();
    let mut next = 0..;
    let (mut writer, mut maintenance) = fixture.open().await;
    for count in [60, 2, 2, 2, 2, 2, 2, 9, 2, 30, 2, 2] {
        for offset in next.by_ref().take(count) {
            let key = functions::placement::stable_hash(&format!("{offset}")) % 50;
            let is_deleted = offset % 7 == 0;
            model.insert(key, (!is_deleted).then_some(offset as i64));
            writer.push(&message(offset, key, if is_deleted { b"" } else { b"a" })).unwrap();
        }
        write(&mut writer, &[]).await.unwrap();
        maintain(&mut maintenance, 0).await.unwrap();
        let mut expected: Vec<_> = model.values().flatten().copied().collect();
        expected.sort_unstable();
        assert_eq!(offsets(&fixture.location).await, expected);
        assert_eq!(maintenance.totals().await.rows, expected.len() as u64);
    }
}

#[tokio::test]
async fn a_late_older_value_of_another_region_replaces_nothing() {
    let fixture = Fixture::new(Mode::Latest).await;
    for (offset, region, publish_time_ms, latest) in [(0, 1, 20, 0), (1, 2, 10, 0), (2, 2, 30, 2), (3, 2, 5, 3)] {
        let Received { message, ticket } = message(offset, 0, b"a");
        let stored = Stored { origin: (LedgerId::compose(RegionId(region), 1).0, offset), ..ticket.stored().unwrap() };
        write(&mut fixture.open().await.0, &[Received::detached(Message { publish_time_ms, ..message }, stored)])
            .await
            .unwrap();
        assert_eq!(offsets(&fixture.location).await, [latest]);
    }
}

#[tokio::test]
async fn each_day_gets_a_file() {
    let fixture = Fixture::new(Mode::Append).await;
    let log = [0, 1, 2].map(|offset| {
        let Received { message, ticket } = message(offset, 0, b"a");
        Received::detached(message, Stored { time_ms: 86_399_999 + offset, ..ticket.stored().unwrap() })
    });
    write(&mut fixture.open().await.0, &log).await.unwrap();
    let files = Snapshot::load(&fixture.location).await.unwrap().files;
    let found: Vec<_> =
        files.iter().map(|file| (file.partition[0].clone().unwrap(), file.bounds.of(OFFSET).unwrap())).collect();
    assert_eq!(found, [(iceberg::spec::Literal::date(0), (0, 0)), (iceberg::spec::Literal::date(1), (1, 2))]);
}

#[test]
fn a_field_widens_its_column_or_gets_another() {
    let mut columns = Columns::new();
    let mut bind = |fields: &[(&str, DataType)]| -> Result<String> {
        let ids = columns.bind(&fields.iter().map(|(name, kind)| Field::new(*name, kind.clone(), true)).collect())?;
        let schema = columns.iceberg()?;
        let bound = ids.iter().filter_map(|id| schema.field_by_id(*id));
        Ok(bound.map(|field| format!("{} {}", field.name, field.field_type)).collect::<Vec<_>>().join(", "))
    };
    assert_eq!(bind(&[("a", DataType::Int32), ("__KEY", DataType::Utf8)]).unwrap(), "a int, __KEY_2 string");
    assert_eq!(bind(&[("A", DataType::Int64)]).unwrap(), "a long");
    assert_eq!(bind(&[("a", DataType::Utf8), ("a_2", DataType::Utf8)]).unwrap(), "a_3 string, a_2 string");
    assert!(bind(&vec![("many", DataType::Utf8); 2000]).unwrap_err().contains("at most 2000 columns"));
    assert_eq!(bind(&[("a", DataType::Int32), ("many", DataType::Int32)]).unwrap(), "a long, many int");
}

#[test]
fn settings_ignore_letter_case_and_name_what_is_wrong() {
    let change = |current, request: serde_json::Value| Settings::changed(current, request.as_object().unwrap());
    let latest = change(None, json!({"Mode": " LATEST", "commitIntervalMs": "200"})).unwrap();
    assert_eq!(
        (latest.mode, latest.partition_by, latest.commit_interval_ms),
        (Mode::Latest, crate::tables::Period::None, 200)
    );
    for (request, error) in [
        (json!({"mode": "append"}), "cannot change"),
        (json!({"partitionBy": "week"}), "`month`"),
        (json!({"interval": 1}), "commitIntervalMs"),
        (json!({"commitIntervalMs": 0}), "from 100"),
    ] {
        assert!(change(Some(latest), request).unwrap_err().contains(error), "{error}");
    }
}

#[test]
fn fields_with_similar_names_never_share_a_column() {
    let mut columns = Columns::new();
    let mut bind = |names: &[&str], kind: DataType| {
        columns.bind(&names.iter().map(|name| Field::new(*name, kind.clone(), true)).collect()).unwrap()
    };
    assert_eq!(bind(&["id", "ID", "a"], DataType::Int32), [12, 13, 14]);
    assert_eq!(bind(&["ID", "id"], DataType::Int32), [13, 12]);
    assert_eq!(bind(&["ID"], DataType::Int32), [13]);
    assert_eq!(bind(&["a"], DataType::Utf8), [15]);
    assert_eq!(bind(&["a_2", "a"], DataType::Utf8), [16, 15]);
    assert_eq!(bind(&["a_3"], DataType::Boolean), [17]);
    assert_eq!(bind(&["a"], DataType::Boolean), [18]);
}

#[tokio::test]
async fn shared_files_stay_until_every_region_and_the_last_writer_have_released_them() {
    let fixture = Fixture::new(Mode::Append).await;
    let location = &fixture.location;
    let (mut writer, mut maintenance) = fixture.open().await;
    write(&mut writer, &[message(0, 0, b"row")]).await.unwrap();
    let release = async |region| {
        Vec::from_iter(location.release(region, ["east", "west"].map(str::to_owned).into()).await.unwrap())
    };
    assert_eq!(release("east").await, ["west"]);
    location.hold("east").await.unwrap();
    assert_eq!(release("west").await, ["east"]);
    location.set_writer("north").await.unwrap();
    for hours in [2, 4] {
        maintain(&mut maintenance, hours).await.unwrap();
    }
    assert_eq!(release("east").await, ["north"]);
    assert_eq!(offsets(location).await, [0]);
    for region in ["north", "east"] {
        assert!(release(region).await.is_empty());
        assert_eq!(location.bytes().await, Ok(0));
    }
}
