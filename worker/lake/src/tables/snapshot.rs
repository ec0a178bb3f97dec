//! The current snapshot of a table, for queries.

use crate::tables::columns::Columns;
use crate::tables::error::{Result, text};
use crate::tables::file::DataFile;
use crate::tables::positions::Positions;
use crate::tables::read::ParquetFile;
use crate::tables::settings::Mode;
use crate::tables::store::{Location, Store};
use crate::tables::table::Table;
use crate::tables::version::MetadataFile;

pub struct Snapshot {
    pub columns: Columns,
    pub files: Vec<DataFile>,
    pub positions: Positions,
    pub mode: Mode,
    store: Store,
}

impl Snapshot {
    pub async fn load(location: &Location) -> Result<Self> {
        let table = Box::pin(Table::load(location)).await?;
        let files = table.files(|_| true)?;
        let mode = table.mode();
        Ok(Self { columns: table.columns, files, positions: table.positions, mode, store: table.store })
    }

    pub async fn open(&self, file: &DataFile) -> Result<ParquetFile> {
        Box::pin(ParquetFile::open(&self.store, file)).await
    }
}

/// Reads no manifests.
pub async fn load_columns(location: &Location) -> Result<Columns> {
    let file = MetadataFile::load(location).await?;
    Columns::of(&serde_json::from_slice(&file.json).map_err(text)?)
}
