//! Keeps one row per key, with position deletes: not every reader supports equality deletes.
//!
//! The keys of each data file are cached as sorted hashes. Files that do not fit the cache are read again for each commit.

use crate::tables::changes::{Effect, Version};
use crate::tables::columns::{Columns, KEY, OFFSET, PARTITION, PUBLISH_TIME, REGION, metadata_id};
use crate::tables::convert::partition_of;
use crate::tables::error::{Result, text};
use crate::tables::file::DataFile;
use crate::tables::manifests::Change;
use crate::tables::read::{ParquetFile, deleted_rows};
use crate::tables::store::Store;
use crate::tables::table::Table;
use crate::tables::write::write_deletes;
use arrow_array::cast::AsArray;
use arrow_array::types::{Int32Type, Int64Type, TimestampMicrosecondType};
use arrow_array::{BooleanArray, RecordBatch};
use arrow_select::filter::filter_record_batch;
use client::pulsar::{Received, Stored};
use futures_util::TryStreamExt;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher, RandomState};

/// Per data file.
const DELETE_FILES_MAX: usize = 3;
const DELETED: u32 = u32::MAX;

/// 96 bits under a secret seed.
type KeyHash = [u32; 3];
/// Sorted, with row numbers.
type FileKeys = Vec<(KeyHash, u32, Version)>;

#[derive(Default)]
pub(crate) struct KeyIndex {
    seeds: [RandomState; 2],
    /// The partition and offset of each key's last message since the previous commit.
    changed: HashMap<KeyHash, (u32, u64, Version)>,
    /// The partitions that lose all their committed rows.
    truncated: BTreeSet<u32>,
    by_file: BTreeMap<String, FileKeys>,
    pub cached_bytes: usize,
}

impl KeyIndex {
    fn hash(&self, partition: u32, key: Option<&str>) -> KeyHash {
        let [first, second] = self.seeds.each_ref().map(|seed| seed.hash_one((partition, key)));
        [first as u32, (first >> 32) as u32, second as u32]
    }

    fn hashes(&self, batch: &RecordBatch) -> Vec<KeyHash> {
        let rows = batch[PARTITION].as_primitive::<Int32Type>().values().iter().zip(batch[KEY].as_string::<i32>());
        rows.map(|(partition, key)| self.hash(partition.cast_unsigned(), key)).collect()
    }

    pub(crate) fn record(&mut self, received: &Received, at: Stored, effect: Effect) {
        let partition = partition_of(received);
        match effect {
            Effect::None => (),
            Effect::Replace(version) => {
                let key = self.hash(partition, received.message.key.as_deref());
                if self.changed.get(&key).is_none_or(|(.., earlier)| version.replaces(*earlier)) {
                    self.changed.insert(key, (partition, at.offset, version));
                }
            }
            Effect::Truncate => {
                self.changed.retain(|_, (own, ..)| *own != partition);
                self.truncated.insert(partition);
                // The cache does not know the partitions of its keys.
                self.by_file.clear();
            }
        }
    }

    pub(crate) fn changed_bytes(&self) -> usize {
        64 * self.changed.len()
    }

    /// Drops the new rows that are not the latest of their keys. Call it after [`Self::delete_replaced`].
    pub(crate) fn retain_latest(&mut self, batches: Vec<RecordBatch>) -> Result<Vec<RecordBatch>> {
        let changed = std::mem::take(&mut self.changed);
        let retain = |batch: RecordBatch| {
            let rows = self.hashes(&batch).into_iter().zip(batch[OFFSET].as_primitive::<Int64Type>().values());
            let latest: Vec<_> = rows
                .map(|(key, offset)| changed.get(&key).is_some_and(|(_, last, _)| *last == offset.cast_unsigned()))
                .collect();
            filter_record_batch(&batch, &BooleanArray::from(latest)).map_err(text)
        };
        batches.into_iter().map(retain).collect()
    }

    /// Deletes the table's rows of the changed keys and the truncated partitions.
    pub(crate) async fn delete_replaced(&mut self, table: &Table, cache_bytes_max: usize) -> Result<Change> {
        let mut change = Change::default();
        let mut cached = std::mem::take(&mut self.by_file);
        self.cached_bytes = 0;
        for file in table.files(|_| true)? {
            let is_truncated = |partition: i64| self.truncated.contains(&(partition as u32));
            if file.bounds.of(PARTITION).is_some_and(|(first, last)| (first..=last).all(is_truncated)) {
                change.removed.extend(file.paths());
                continue;
            }
            let (mut keys, mut rows) = match cached.remove(&file.path) {
                Some(keys) => (keys, Vec::new()),
                None => Box::pin(self.read_keys(&table.store, &file)).await?,
            };
            rows.extend(self.take_rows(&mut keys));
            if self.cached_bytes + size_of_val(&keys[..]) <= cache_bytes_max {
                self.cached_bytes += size_of_val(&keys[..]);
                self.by_file.insert(file.path.clone(), keys);
            }
            if rows.len() as u64 == file.rows {
                change.removed.extend(file.paths());
            } else if !rows.is_empty() {
                if file.deletes.len() >= DELETE_FILES_MAX {
                    rows.extend(deleted_rows(&table.store, &file).await?);
                    change.removed.extend(file.deletes.iter().map(|deletes| deletes.path.clone()));
                }
                rows.sort_unstable();
                change.added.push((file.spec_id, Box::pin(write_deletes(&table.store, &file, &rows)).await?));
            }
            tokio::task::yield_now().await;
        }
        self.truncated.clear();
        Ok(change)
    }

    /// Returns the rows of truncated partitions separately.
    async fn read_keys(&self, store: &Store, file: &DataFile) -> Result<(FileKeys, Vec<i64>)> {
        let schema = Columns::new()
            .arrow()
            .project(&[PARTITION, PUBLISH_TIME, KEY, REGION].map(|name| metadata_id(name) as usize - 1));
        let parquet = ParquetFile::open(store, file).await?;
        let mut keys = Vec::new();
        let mut batches = parquet.read_all(schema.map_err(text)?.into())?;
        let mut rows = 0..DELETED;
        let mut truncated = Vec::new();
        while let Some(batch) = batches.try_next().await? {
            let live = rows.by_ref().filter(|row| parquet.deleted.binary_search(&i64::from(*row)).is_err());
            let times = batch[PUBLISH_TIME].as_primitive::<TimestampMicrosecondType>().iter();
            let versions = times
                .zip(batch[REGION].as_primitive::<Int32Type>().values())
                .map(|(time_us, region)| Version::new(time_us.unwrap_or(0).unsigned_abs() / 1000, *region as u8));
            let partitions = batch[PARTITION].as_primitive::<Int32Type>().values();
            for (((key, row), version), partition) in
                self.hashes(&batch).into_iter().zip(live).zip(versions).zip(partitions)
            {
                if self.truncated.contains(&partition.cast_unsigned()) {
                    truncated.push(i64::from(row));
                } else {
                    keys.push((key, row, version));
                }
            }
            tokio::task::yield_now().await;
        }
        keys.sort_unstable();
        keys.shrink_to_fit();
        Ok((keys, truncated))
    }

    /// Returns the rows of a file that are replaced, and forgets the changes that are older than its rows.
    fn take_rows(&mut self, keys: &mut FileKeys) -> Vec<i64> {
        let mut rows = Vec::new();
        self.changed.retain(|key, (.., version)| {
            let found = keys.binary_search_by_key(key, |(hash, ..)| *hash).ok();
            let Some(index) = found.filter(|index| keys[*index].1 != DELETED) else { return true };
            let is_newer = version.replaces(keys[index].2);
            rows.extend(is_newer.then(|| i64::from(std::mem::replace(&mut keys[index].1, DELETED))));
            is_newer
        });
        rows
    }
}
