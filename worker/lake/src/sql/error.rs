//! Carries errors with their SQLSTATE through DataFusion, and assigns one to DataFusion's own.

use datafusion::error::DataFusionError;
use postgres_wire::{Error, sql_state};
use std::fmt::Display;

const NUMERIC_VALUE_OUT_OF_RANGE: &str = "22003";
const DIVISION_BY_ZERO: &str = "22012";
const INVALID_TEXT_REPRESENTATION: &str = "22P02";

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
        DataFusionError::NotImplemented(reason)
            if reason.starts_with("Physical plan") && reason.contains("<subquery>") =>
        {
            return for_client(&unsupported(
                "this correlated subquery",
                "correlate it with = in its WHERE, or use a join",
            ));
        }
        DataFusionError::NotImplemented(_) => return Error::new(sql_state::FEATURE_NOT_SUPPORTED, root),
        _ => sql_state::DATA_EXCEPTION,
    };
    Error::new(state, root.message())
}

pub(crate) fn unsupported(what: impl Display, remedy: &str) -> DataFusionError {
    failed(sql_state::FEATURE_NOT_SUPPORTED, format!("{what} is not supported; {remedy}"))
}

pub(crate) fn invalid_argument(reason: impl ToString) -> DataFusionError {
    failed(sql_state::INVALID_PARAMETER_VALUE, reason)
}

pub(crate) fn invalid_input(kind: &str, text: &str) -> DataFusionError {
    failed(INVALID_TEXT_REPRESENTATION, format!("\"{text:.100}\" is not a valid {kind}"))
}

pub(crate) fn out_of_range(kind: &str) -> DataFusionError {
    failed(NUMERIC_VALUE_OUT_OF_RANGE, format!("a value is out of range for {kind}"))
}

pub(crate) fn division_by_zero() -> DataFusionError {
    failed(DIVISION_BY_ZERO, "division by zero; divide by nullif(divisor, 0) to get null instead")
}
