//! Merges small files of similar size, so that a row is rewritten only a few times.

use crate::tables::columns::TIME;
use crate::tables::error::Result;
use crate::tables::file::DataFile;
use crate::tables::manifests::Change;
use crate::tables::read::ParquetFile;
use crate::tables::table::Table;
use crate::tables::write::FileWriter;
use futures_util::TryStreamExt;
use std::collections::HashMap;

/// A merged file is built in memory.
const MERGED_BYTES: u64 = 64 << 20;
const SMALL_BYTES: u64 = 16 << 20;
/// The files of the lowest tier are smaller than this.
const TINY_BYTES: u64 = 256 << 10;
/// The files that start a merge, and the ratio of sizes between tiers.
const TIER_FILES: usize = 8;
const MERGED_FILES_MAX: usize = 100;
/// All small files of a partition are merged once it has had no new row for this long.
const IDLE_MS: i64 = 600_000;

/// Rows take time and memory however well they compress.
fn weight(file: &DataFile) -> u64 {
    file.bytes.max(file.rows.saturating_mul(16))
}

/// The files of the next merge.
pub(crate) fn plan(table: &Table, now_ms: i64) -> Result<Option<Vec<DataFile>>> {
    let mut files = table.files(|file| weight(file) < SMALL_BYTES)?;
    files.sort_by_key(|file| file.bounds.of(TIME));
    let newest: HashMap<_, _> = files.iter().map(|file| (&file.partition, file.bounds.of(TIME))).collect();
    let mut tiers = HashMap::<_, (u64, Vec<_>)>::new();
    for file in &files {
        if file.deleted_rows() > file.rows / 2 && file.bytes <= 2 * MERGED_BYTES {
            return Ok(Some(vec![file.clone()]));
        }
        let is_idle = newest[&file.partition].is_some_and(|(_, last_us)| last_us / 1000 < now_ms - IDLE_MS);
        let tier = (!is_idle).then(|| (weight(file) / TINY_BYTES).checked_ilog(TIER_FILES as u64));
        let (bytes, group) = tiers.entry((file.spec_id, &file.partition, tier)).or_default();
        if weight(file) < SMALL_BYTES && *bytes < MERGED_BYTES && group.len() < MERGED_FILES_MAX {
            *bytes += weight(file);
            group.push(file);
        }
    }
    let due = tiers
        .into_iter()
        .find(|((.., tier), (bytes, group))| *bytes >= MERGED_BYTES || group.len() >= tier.map_or(2, |_| TIER_FILES));
    Ok(due.map(|(_, (_, group))| group.into_iter().cloned().collect()))
}

pub(crate) async fn rewrite(table: &Table, files: &[DataFile]) -> Result<Change> {
    let mut writer = FileWriter::new(table.columns.stored(), files[0].partition.clone())?;
    for file in files {
        let mut batches = ParquetFile::open(&table.store, file).await?.read_all(table.columns.stored())?;
        while let Some(batch) = batches.try_next().await? {
            writer.write(&batch).await?;
        }
    }
    let added = vec![(files[0].spec_id, writer.finish(&table.store).await?)];
    Ok(Change { added, removed: files.iter().flat_map(DataFile::paths).collect() })
}
