//! What is kept in memory about a file of a table.

use crate::tables::columns::metadata_id;
use iceberg::spec::{Datum, PrimitiveLiteral, Struct};
use parquet::file::metadata::RowGroupMetaData;
use parquet::file::statistics::Statistics;

/// The field IDs of a position delete file, from Iceberg's specification.
pub(crate) const DELETED_PATH_ID: i32 = 2_147_483_546;
pub(crate) const DELETED_ROW_ID: i32 = 2_147_483_545;

#[derive(Clone, Debug)]
pub struct DataFile {
    pub path: String,
    pub bytes: u64,
    /// Without deleted ones.
    pub rows: u64,
    pub bounds: Bounds,
    pub(crate) partition: Struct,
    pub(crate) spec_id: i32,
    pub(crate) deletes: Vec<DataFile>,
}

impl DataFile {
    pub(crate) fn new(file: &iceberg::spec::DataFile, spec_id: i32) -> Self {
        let number = |bound: Option<&Datum>| match bound?.literal() {
            PrimitiveLiteral::Int(number) => Some(i64::from(*number)),
            PrimitiveLiteral::Long(number) => Some(*number),
            _ => None,
        };
        Self {
            path: file.file_path().to_owned(),
            bytes: file.file_size_in_bytes(),
            rows: file.record_count(),
            bounds: Bounds::by_id(|id| number(file.lower_bounds().get(&id)).zip(number(file.upper_bounds().get(&id)))),
            partition: file.partition().clone(),
            spec_id,
            deletes: Vec::new(),
        }
    }

    pub(crate) fn deleted_rows(&self) -> u64 {
        self.deletes.iter().map(|file| file.rows).fold(0, u64::saturating_add)
    }

    /// Its own, and those of its delete files.
    pub(crate) fn paths(&self) -> impl Iterator<Item = String> {
        self.deletes.iter().chain([self]).map(|file| file.path.clone())
    }
}

/// The least and the greatest value of each numeric metadata column. Times are in microseconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bounds([Option<(i64, i64)>; 5]);

impl Bounds {
    fn by_id(find: impl Fn(i32) -> Option<(i64, i64)>) -> Self {
        Self([1, 2, 3, 4, 5].map(find))
    }

    pub(crate) fn of_row_group(group: &RowGroupMetaData) -> Self {
        Self::by_id(|id| match statistics(group, id)? {
            Statistics::Int32(values) => Some(((*values.min_opt()?).into(), (*values.max_opt()?).into())),
            Statistics::Int64(values) => Some((*values.min_opt()?, *values.max_opt()?)),
            _ => None,
        })
    }

    /// `None` if they are unknown.
    pub fn of(&self, column: &str) -> Option<(i64, i64)> {
        *self.0.get(usize::try_from(metadata_id(column) - 1).ok()?)?
    }
}

pub(crate) fn statistics(group: &RowGroupMetaData, id: i32) -> Option<&Statistics> {
    let column = group.columns().iter().find(|column| {
        let info = column.column_descr().self_type().get_basic_info();
        info.has_id() && info.id() == id
    });
    column?.statistics()
}
