//! The retention of snapshots, references and metadata files, on tables in a temporary directory.

use crate::tables::manifests::Change;
use crate::tables::sweep::sweep;
use crate::tables::table::Table;
use crate::tables::{Columns, Location, Settings, Warehouse, version};
use base::TopicName;
use iceberg::spec::Operation;
use serde_json::{Value, json};
use tokio::sync::Mutex;

const HOUR_MS: i64 = 3_600_000;

struct Fixture {
    table: Table,
    _directory: tempfile::TempDir,
}

fn in_hours(hours: i64) -> i64 {
    client::clock::wall_ms().cast_signed() + hours * HOUR_MS
}

async fn load(location: &Location) -> Table {
    let mut table = Box::pin(Table::load(location)).await.unwrap();
    table.history.retention_ms = HOUR_MS;
    table
}

impl Fixture {
    async fn with_snapshots(count: usize) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let warehouse = Warehouse::new(directory.path().to_str().unwrap(), None, None).unwrap();
        let location = Location::new(warehouse, &TopicName::parse("a/b/t").unwrap(), "1");
        Box::pin(Table::create(&location, Settings::default(), &Columns::new())).await.unwrap();
        let mut fixture = Self { table: load(&location).await, _directory: directory };
        fixture.append(count).await;
        fixture
    }

    async fn append(&mut self, count: usize) {
        for _ in 0..count {
            Box::pin(self.table.commit(Operation::Append, Change::default(), in_hours(0))).await.unwrap();
        }
    }

    /// Commits as another program. References name their snapshots by sequence number.
    async fn set(&mut self, section: &str, name: &str, mut value: Value) {
        let Table { store, metadata, version, .. } = self.table.clone();
        if let Some(id) = value.get_mut("snapshot-id") {
            *id = metadata.snapshots().find(|one| *id == one.sequence_number()).unwrap().snapshot_id().into();
        }
        let mut json = json!(metadata);
        json[section][name] = value;
        version::commit(&store, version + 1, json.to_string().into()).await.unwrap();
        self.table = load(&store.location).await;
    }

    /// Returns the sequence numbers of the remaining snapshots.
    async fn sweep_after(&mut self, hours: i64) -> Vec<i64> {
        Box::pin(sweep(&Mutex::new(self.table.clone()), in_hours(hours))).await.unwrap();
        self.table = load(&self.table.store.location).await;
        let mut numbers: Vec<_> = self.table.metadata.snapshots().map(|one| one.sequence_number()).collect();
        numbers.sort_unstable();
        numbers
    }

    async fn versions(&self) -> usize {
        self.table.store.list("metadata/v").await.unwrap().iter().filter(|name| name.ends_with(".json")).count()
    }
}

#[tokio::test]
async fn a_metadata_file_lives_as_long_as_its_snapshot() {
    let mut fixture = Fixture::with_snapshots(30).await;
    for snapshot in fixture.table.metadata.snapshots() {
        let name = version::name(snapshot.sequence_number().cast_unsigned() + 1);
        assert!(fixture.table.store.exists(&name).await.unwrap(), "{name}");
    }
    assert_eq!((fixture.table.metadata.snapshots().len(), fixture.versions().await), (30, 30));
    assert_eq!(version::first_kept(&fixture.table.metadata, 1, 1000), 601, "commits without snapshots are bounded too");
    assert_eq!([4, 500].map(|mib| version::first_kept(&fixture.table.metadata, mib << 20, 1000)), [937, 981]);
    fixture.table.history.retention_ms = 0;
    fixture.append(6).await;
    assert_eq!(fixture.versions().await, 20, "commits delete the files of expired snapshots");
}

#[tokio::test]
async fn i2_a_paused_writer_cannot_create_a_deleted_version_again() {
    let mut fixture = Fixture::with_snapshots(1).await;
    let mut paused = fixture.table.clone();
    fixture.append(25).await;
    fixture.set("refs", "first", json!({"type": "tag", "snapshot-id": 1})).await;
    assert_eq!(fixture.sweep_after(2).await, [1, 26]);
    assert!(!paused.store.exists(&version::name(paused.version + 1)).await.unwrap());
    paused.store.delete(&["metadata/version-hint.text".to_owned()]).await.unwrap();
    assert!(paused.fence(in_hours(0)).await.unwrap_err().contains("another writer"), "I2");
}

#[tokio::test]
async fn properties_keep_more_metadata_files() {
    // Of the 28 versions, the first has no snapshot, and is deleted before the property is set.
    for (name, value, versions) in [("previous-versions-max", "22", 23), ("delete-after-commit.enabled", "false", 27)] {
        let mut fixture = Fixture::with_snapshots(25).await;
        fixture.set("properties", &format!("write.metadata.{name}"), value.into()).await;
        assert_eq!((fixture.sweep_after(2).await, fixture.versions().await), (vec![25], versions), "{name}");
    }
}

#[tokio::test]
async fn properties_keep_more_snapshots() {
    for (name, value, counts) in [
        ("history.expire.min-snapshots-to-keep", "3", [3, 3]),
        ("history.expire.max-snapshot-age-ms", "10800000", [5, 1]),
        ("history.expire.max-snapshot-age-ms", "3 days", [5, 5]),
        ("gc.enabled", "false", [5, 5]),
        ("gc.enabled", "TRUE", [1, 1]),
    ] {
        let mut fixture = Fixture::with_snapshots(5).await;
        fixture.set("properties", name, value.into()).await;
        fixture.table.fence(in_hours(2)).await.unwrap();
        assert_eq!([fixture.sweep_after(2).await.len(), fixture.sweep_after(4).await.len()], counts, "{name}={value}");
    }
}

#[tokio::test]
async fn references_expire_and_branches_keep_their_ancestors() {
    let mut fixture = Fixture::with_snapshots(10).await;
    fixture.set("properties", "history.expire.max-ref-age-ms", (200 * HOUR_MS).to_string().into()).await;
    for (name, reference) in [
        ("plain", json!({"type": "branch", "snapshot-id": 2})),
        ("short", json!({"type": "branch", "snapshot-id": 5, "min-snapshots-to-keep": 2, "max-snapshot-age-ms": 1})),
        ("hourly", json!({"type": "tag", "snapshot-id": 7, "max-ref-age-ms": 3 * HOUR_MS})),
        ("latest", json!({"type": "tag", "snapshot-id": 10, "max-ref-age-ms": 300 * HOUR_MS})),
        ("main", json!({"type": "branch", "snapshot-id": 10, "min-snapshots-to-keep": 2, "max-ref-age-ms": 1})),
    ] {
        fixture.set("refs", name, reference).await;
    }
    assert_eq!(fixture.sweep_after(2).await, [1, 2, 4, 5, 7, 9, 10]);
    assert_eq!(fixture.sweep_after(4).await, [1, 2, 4, 5, 9, 10]);
    assert_eq!(fixture.sweep_after(121).await, [2, 4, 5, 9, 10]);
    for (hours, has_tag) in [(201, true), (203, true), (301, false)] {
        assert_eq!(fixture.sweep_after(hours).await, [9, 10]);
        assert_eq!(fixture.table.metadata.snapshot_for_ref("latest").is_some(), has_tag);
    }
}
