//! Encodes a result for its client, up to the limits on its size.

mod json;
mod postgres;

use crate::sql::error::failed;
use crate::sql::request::Request;
use crate::sql::types::{self, Type};
use crate::sql::{names, semantics, warnings};
use datafusion::arrow::array::{ArrayRef, RecordBatch};
use datafusion::arrow::compute::{CastOptions, cast_with_options};
use datafusion::arrow::datatypes::{DataType, FieldRef, Schema};
use datafusion::error::Result;
use pg_catalog::{Class, Description, Row};
use postgres_wire::backend::{self, Column};
use postgres_wire::{is_binary, sql_state};
use serde_json::{Value, json};
use std::time::Duration;

const RESULT_BYTES_MAX: usize = 64 << 20;
const COLUMNS_MAX: usize = i16::MAX as usize;
/// The size is checked after this many.
const ROWS_PER_STEP: usize = 256;

pub(crate) struct Output<'a> {
    request: &'a Request,
    types: Vec<Type>,
    body: Vec<u8>,
    rows: usize,
    pub is_truncated: bool,
}

impl<'a> Output<'a> {
    pub(crate) fn new(request: &'a Request, schema: &Schema, parameter_types: &[u32]) -> Result<Self> {
        let kind = |field: &FieldRef| match field.data_type() {
            // In JSON these are numbers, and a `numeric` is a string.
            inferred @ DataType::Decimal256(_, scale)
                if request.postgres.is_none() && semantics::is_inferred(inferred) =>
            {
                pg_catalog::Type(if *scale == 0 { Type::Int8 } else { Type::Float8 } as u32)
            }
            _ => types::column(field, request.has_arrays()).kind,
        };
        let columns = schema.fields().iter().map(|field| (names::visible(field.name()), kind(field)));
        let types = schema.fields().iter().map(|field| Type::of(field.data_type())).collect();
        Ok(Self { types, ..Self::with_columns(request, columns.collect(), parameter_types)? })
    }

    pub(crate) fn of_catalog(request: &'a Request, description: &Description) -> Result<Self> {
        let columns = description.columns.iter().map(|(name, kind)| (name.as_str(), *kind)).collect();
        Self::with_columns(request, columns, &description.parameters.iter().map(|kind| kind.0).collect::<Vec<_>>())
    }

    fn with_columns(
        request: &'a Request,
        columns: Vec<(&str, pg_catalog::Type)>,
        parameter_types: &[u32],
    ) -> Result<Self> {
        if columns.len() > COLUMNS_MAX {
            return Err(failed(
                sql_state::LIMIT_EXCEEDED,
                format!("a result has at most {COLUMNS_MAX} columns; select fewer"),
            ));
        }
        let columns = columns.into_iter();
        let mut body = Vec::new();
        if let Some(binding) = &request.postgres {
            let columns = columns.enumerate().map(|(index, (name, kind))| Column {
                name,
                type_oid: kind.0,
                bytes: kind.bytes(),
                is_binary: is_binary(&binding.result_formats, index),
            });
            backend::parameter_description(&mut body, parameter_types);
            backend::row_description(&mut body, &columns.collect::<Vec<_>>());
        } else {
            let columns: Value =
                columns.map(|(name, kind)| json!({"name": name, "type": json_type(kind).name()})).collect();
            body.extend(format!(r#"{{"columns":{columns},"rows":["#).bytes());
        }
        Ok(Self { request, types: Vec::new(), body, rows: 0, is_truncated: false })
    }

    pub(crate) fn push(&mut self, batch: &RecordBatch) -> Result<()> {
        let wanted = batch.num_rows().min(self.request.max_rows.unwrap_or(usize::MAX) - self.rows);
        self.is_truncated = wanted < batch.num_rows();
        for start in (0..wanted).step_by(ROWS_PER_STEP) {
            let rows = ROWS_PER_STEP.min(wanted - start);
            let columns =
                batch.columns().iter().zip(&self.types).map(|(array, kind)| canonical(array.slice(start, rows), *kind));
            let columns = columns.collect::<Result<Vec<_>>>()?;
            match &self.request.postgres {
                Some(binding) => postgres::write_rows(
                    &columns,
                    &self.types,
                    &binding.result_formats,
                    self.request.has_arrays(),
                    rows,
                    &mut self.body,
                )?,
                None => json::write_rows(&columns, rows, &mut self.body)?,
            }
            self.rows += rows;
            self.check_size()?;
        }
        Ok(())
    }

    pub(crate) fn push_catalog_rows(&mut self, rows: &[Row], description: &Description) -> Result<()> {
        self.rows = rows.len().min(self.request.max_rows.unwrap_or(usize::MAX));
        self.is_truncated = self.rows < rows.len();
        for row in &rows[..self.rows] {
            match &self.request.postgres {
                Some(binding) => postgres::write_catalog_row(row, description, &binding.result_formats, &mut self.body),
                None => {
                    self.body.extend(format!("{},", row.iter().map(pg_catalog::Value::json).collect::<Value>()).bytes())
                }
            }
            self.check_size()?;
        }
        Ok(())
    }

    fn check_size(&self) -> Result<()> {
        if self.body.len() > RESULT_BYTES_MAX {
            let reason = format!(
                "the result has more than {} MiB; add a LIMIT, or select fewer columns",
                RESULT_BYTES_MAX >> 20
            );
            return Err(failed(sql_state::LIMIT_EXCEEDED, reason));
        }
        Ok(())
    }

    pub(crate) fn finish(mut self, elapsed: Duration) -> Vec<u8> {
        if self.request.postgres.is_none() {
            self.body.pop_if(|last| *last == b',');
            let truncated = self.is_truncated;
            let ms = elapsed.as_millis();
            let warnings = json!(warnings::warnings());
            self.body.extend(format!(r#"],"truncated":{truncated},"elapsedMs":{ms},"warnings":{warnings}}}"#).bytes());
        }
        self.body
    }
}

/// Over HTTP, the types that only catalogs have are named like those of topics.
fn json_type(kind: pg_catalog::Type) -> Type {
    let similar = match kind.class() {
        Class::Integer if !kind.is_alias() => Type::Int8,
        Class::Array => Type::Json,
        _ => Type::Text,
    };
    Type::from_oid(kind.0).filter(|known| *known != Type::Varchar).unwrap_or(similar)
}

fn canonical(array: ArrayRef, kind: Type) -> Result<ArrayRef> {
    let options = CastOptions { safe: false, ..CastOptions::default() };
    Ok(if kind == Type::Json || matches!(array.data_type(), DataType::Decimal256(..) | DataType::Struct(_)) {
        array
    } else {
        cast_with_options(&array, &kind.canonical(), &options)?
    })
}
