//! Carries errors with their SQLSTATE through DataFusion, and assigns one to DataFusion's own.

use datafusion::error::DataFusionError;
use postgres_wire::{Error, sql_state};

pub(crate) fn external(error: Error) -> DataFusionError {
    DataFusionError::External(Box::new(error))
}

pub(crate) fn failed(sql_state: &str, reason: impl ToString) -> DataFusionError {
    external(Error::new(sql_state, reason))
}

pub(crate) fn read_only() -> DataFusionError {
    failed(sql_state::READ_ONLY, "SQL is read-only and opens no files; use SELECT, EXPLAIN, DESCRIBE or SHOW TABLES")
}

pub(crate) fn for_client(error: &DataFusionError) -> Error {
    let root = error.find_root();
    let state = match root {
        DataFusionError::External(cause) => match cause.downcast_ref::<Error>() {
            Some(own) => return own.clone(),
            None => sql_state::DATA_EXCEPTION,
        },
        DataFusionError::SchemaError(..) => sql_state::UNDEFINED_COLUMN,
        DataFusionError::SQL(..) | DataFusionError::Plan(_) => sql_state::SYNTAX_ERROR,
        DataFusionError::NotImplemented(_) => return Error::new(sql_state::FEATURE_NOT_SUPPORTED, root),
        _ => sql_state::DATA_EXCEPTION,
    };
    Error::new(state, root.message())
}
