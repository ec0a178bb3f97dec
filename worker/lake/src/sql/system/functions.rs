//! Catalog functions as functions of DataFusion. Each call is a query of the catalogs.

use super::System;
use super::provider::arrow_type;
use crate::sql::error::{external, failed};
use crate::sql::syntax;
use datafusion::arrow::array::{Array, AsArray, StringArray};
use datafusion::arrow::compute::cast;
use datafusion::arrow::datatypes::DataType;
use datafusion::error::Result;
use datafusion::logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility};
use datafusion::sql::sqlparser::ast::{Query, Statement};
use pg_catalog::{Outcome, Type};
use postgres_wire::{Binding, sql_state};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

const NAMES: [&str; 8] = [
    "col_description",
    "format_type",
    "obj_description",
    "pg_get_expr",
    "pg_get_userbyid",
    "pg_size_pretty",
    "pg_table_is_visible",
    "to_regtype",
];

impl System {
    pub(crate) fn functions(self: &Arc<Self>) -> [ScalarUDF; NAMES.len()] {
        let signature = || Signature::variadic_any(Volatility::Stable);
        NAMES.map(|name| CatalogFunction { name, signature: signature(), system: Arc::clone(self) }.into())
    }
}

#[derive(Debug)]
struct CatalogFunction {
    name: &'static str,
    signature: Signature,
    system: Arc<System>,
}

impl CatalogFunction {
    /// A call with this many parameters, and the type of its result.
    fn query(&self, arguments: usize) -> Result<(Box<Query>, Type)> {
        let placeholders = (1..=arguments).map(|number| format!("${number}")).collect::<Vec<_>>().join(", ");
        let wrong_count =
            || failed(sql_state::SYNTAX_ERROR, format!("{} does not take {arguments} arguments", self.name));
        let Statement::Query(query) = syntax::statement(&format!("SELECT {}({placeholders})", self.name))? else {
            return Err(wrong_count());
        };
        let description = pg_catalog::describe(&query, &[]).ok_or_else(wrong_count)?.map_err(external)?;
        Ok((query, description.columns[0].1))
    }
}

impl PartialEq for CatalogFunction {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for CatalogFunction {}

impl Hash for CatalogFunction {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for CatalogFunction {
    fn name(&self) -> &str {
        self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, arguments: &[DataType]) -> Result<DataType> {
        Ok(arrow_type(self.query(arguments.len())?.1))
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (query, kind) = self.query(call.args.len())?;
        let columns =
            call.args.iter().map(|argument| Ok(cast(&argument.to_array(call.number_rows)?, &DataType::Utf8)?));
        let columns = columns.collect::<Result<Vec<_>>>()?;
        let results = (0..call.number_rows).map(|row| {
            let values = columns
                .iter()
                .map(|column| column.is_valid(row).then(|| column.as_string::<i32>().value(row).to_owned()));
            match self.system.execute(&query, &Binding::default(), &values.collect::<Vec<_>>())? {
                Outcome::Rows(rows) => Ok(rows[0][0].text(kind)),
                _ => Err(failed(
                    sql_state::FEATURE_NOT_SUPPORTED,
                    format!("{} needs pg_class in this query; join it", self.name),
                )),
            }
        });
        Ok(ColumnarValue::Array(cast(&results.collect::<Result<StringArray>>()?, &arrow_type(kind))?))
    }
}
