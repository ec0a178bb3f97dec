//! The current snapshot of a table, for queries.

use crate::tables::columns::Columns;
use crate::tables::error::Result;
use crate::tables::file::DataFile;
use crate::tables::positions::Positions;
use crate::tables::read::ParquetFile;
use crate::tables::store::{Location, Store};
use crate::tables::table::Table;

pub struct Snapshot {
    pub columns: Columns,
    pub files: Vec<DataFile>,
    pub positions: Positions,
    /// It has one row per partition and key.
    pub latest_values: bool,
    store: Store,
}

impl Snapshot {
    pub async fn load(location: &Location) -> Result<Self> {
        let table = Box::pin(Table::load(location)).await?;
        let (files, latest_values) = (table.files(|_| true)?, table.has_latest_values());
        Ok(Self { columns: table.columns, files, positions: table.positions, latest_values, store: table.store })
    }

    pub async fn open(&self, file: &DataFile) -> Result<ParquetFile> {
        Box::pin(ParquetFile::open(&self.store, file)).await
    }
}
