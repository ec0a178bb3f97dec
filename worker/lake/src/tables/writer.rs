//! Buffers the messages of a topic as rows, and commits them to its table and its error table.
//!
//! The error table commits first, and has positions of its own. If the table's commit does not follow, the next writer reverts it:
//! with a newer schema, other messages may fail when they are read again.

use crate::tables::changes::MirrorState;
use crate::tables::columns::Columns;
use crate::tables::convert::{Converter, ErrorRows, partition_of, stored};
use crate::tables::error::Result;
use crate::tables::latest::KeyIndex;
use crate::tables::maintenance::Maintenance;
use crate::tables::manifests::Change;
use crate::tables::positions::Positions;
use crate::tables::settings::{Mode, Settings};
use crate::tables::store::Location;
use crate::tables::table::{Table, Totals};
use crate::tables::write::FileWriter;
use crate::tables::{partitioning, version};
use arrow_array::RecordBatch;
use client::pulsar::{Received, Stored};
use iceberg::spec::Operation;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::Mutex;

const BUFFER_BYTES: usize = 64 << 20;
/// Bounds the files of a commit while a long history is read.
const HOURS_MAX: usize = 100;

/// Creates an empty table and its error table.
pub async fn create(location: &Location, settings: Settings, columns: &Columns) -> Result<()> {
    if let Some(directory) = location.warehouse.directory() {
        tokio::fs::create_dir_all(directory).await.map_err(|error| format!("cannot create {directory}: {error}"))?;
    }
    Box::pin(Table::create(location, settings, columns)).await?;
    let columns = ErrorRows::new(Columns::new())?.columns;
    Box::pin(Table::create(&location.errors(), Settings { mode: Mode::Append, ..settings }, &columns)).await
}

pub struct Writer {
    main: Target,
    errors: Target,
    rows: Converter,
    error_rows: ErrorRows,
    mode: Mode,
    keys: Option<KeyIndex>,
    hours: BTreeSet<u64>,
}

struct Target {
    table: Arc<Mutex<Table>>,
    /// With the buffered messages.
    positions: Positions,
}

impl Target {
    async fn open(location: &Location, settings: Settings, partitions: u32) -> Result<(Self, Columns)> {
        let mut table = Box::pin(Table::load(location)).await?;
        version::repair_hint(&table.store, table.version).await?;
        table.history.retention_ms = settings.snapshot_retention_seconds.cast_signed().saturating_mul(1000);
        table.positions.include(partitions);
        let positions = table.positions.clone();
        let columns = table.columns.clone();
        Ok((Self { table: Arc::new(Mutex::new(table)), positions }, columns))
    }

    async fn commit(
        &self,
        table: &mut Table,
        columns: &Columns,
        rows: Vec<RecordBatch>,
        mut change: Change,
        now_ms: i64,
    ) -> Result<()> {
        let operation =
            if change.added.is_empty() && change.removed.is_empty() { Operation::Append } else { Operation::Overwrite };
        for (partition, batches) in partitioning::split(table.metadata.default_partition_spec(), rows)? {
            let mut file = FileWriter::new(columns.stored(), partition)?;
            for batch in batches {
                file.write(&batch).await?;
            }
            change.added.push((table.metadata.default_partition_spec_id(), file.finish(&table.store).await?));
        }
        table.columns = columns.clone();
        table.positions = self.positions.clone();
        Box::pin(table.commit(operation, change, now_ms)).await
    }
}

impl Writer {
    /// Also returns the maintenance of the table and of its error table.
    pub async fn open(location: &Location, settings: Settings, partitions: u32) -> Result<(Self, [Maintenance; 2])> {
        let (main, columns) = Target::open(location, settings, partitions).await?;
        let (mut errors, error_columns) = Target::open(&location.errors(), settings, partitions).await?;
        if !main.positions.covers(&errors.positions) {
            let mut table = errors.table.lock().await;
            let now_ms = client::clock::wall_ms().cast_signed();
            main.table.lock().await.fence(now_ms).await?;
            Box::pin(table.revert_append(now_ms)).await?;
            errors.positions = table.positions.clone();
        }
        let maintenance =
            [&main, &errors].map(|target| Maintenance { table: Arc::clone(&target.table), sweep_at_ms: 0 });
        let rows = Converter::new(columns);
        let error_rows = ErrorRows::new(error_columns)?;
        let mode = main.table.lock().await.mode();
        let keys = (mode != Mode::Append).then(KeyIndex::default);
        Ok((Self { main, errors, rows, error_rows, mode, keys, hours: BTreeSet::new() }, maintenance))
    }

    pub fn positions(&self) -> &Positions {
        &self.main.positions
    }

    pub fn columns(&self) -> &Columns {
        &self.rows.columns
    }

    /// `None` in other modes.
    pub fn mirror(&self) -> Option<MirrorState> {
        (self.mode == Mode::Mirror).then(|| self.main.positions.source(0).mirror)
    }

    /// For stopping a mirror that gets no further event.
    pub fn mirror_mut(&mut self) -> &mut MirrorState {
        &mut self.main.positions.source_mut(0).mirror
    }

    /// Takes the messages of each partition in order, with their schemas. It skips those that the table has.
    pub fn push(&mut self, received: &Received) -> Result<()> {
        let at = stored(received)?;
        if !self.main.positions.contains(received)
            && let Err(reason) = self.add_row(received, at)
            && !self.errors.positions.contains(received)
        {
            self.error_rows.push(received, at, &reason);
        }
        if received.ticket.ends_entry() {
            self.main.positions.advance(partition_of(received), at);
            self.errors.positions.advance(partition_of(received), at);
            self.hours.insert(at.time_ms / 3_600_000);
        }
        Ok(())
    }

    fn add_row(&mut self, received: &Received, at: Stored) -> Result<()> {
        let source = self.main.positions.source_mut(partition_of(received));
        let effect = source.apply(self.mode, &mut self.rows, received)?;
        if let Some(keys) = &mut self.keys {
            keys.record(received, at, effect);
        }
        Ok(())
    }

    pub fn buffered_bytes(&self) -> usize {
        self.rows.bytes() + self.error_rows.bytes + self.keys.as_ref().map_or(0, KeyIndex::changed_bytes)
    }

    pub fn cached_bytes(&self) -> usize {
        self.keys.as_ref().map_or(0, |keys| keys.cached_bytes)
    }

    pub fn is_full(&self) -> bool {
        self.buffered_bytes() >= BUFFER_BYTES || self.hours.len() >= HOURS_MAX
    }

    /// Call it between entries. Returns the totals of the table and of its error table.
    pub async fn commit(&mut self, cache_bytes_max: usize, now_ms: i64) -> Result<[Totals; 2]> {
        self.hours.clear();
        let mut errors = self.errors.table.lock().await;
        if self.error_rows.bytes > 0 {
            let rows = vec![self.error_rows.take()?];
            Box::pin(self.errors.commit(&mut errors, &self.error_rows.columns, rows, Change::default(), now_ms))
                .await?;
        }
        let mut table = self.main.table.lock().await;
        if table.positions != self.main.positions {
            let mut rows = self.rows.take()?;
            let mut change = Change::default();
            if let Some(keys) = &mut self.keys {
                change = Box::pin(keys.delete_replaced(&table, cache_bytes_max)).await?;
                rows = keys.retain_latest(rows)?;
            }
            Box::pin(self.main.commit(&mut table, &self.rows.columns, rows, change, now_ms)).await?;
        }
        Ok([table.totals(), errors.totals()])
    }
}
