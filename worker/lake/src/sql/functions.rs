//! PostgreSQL's functions for JSON and for identifiers.

use crate::sql::{syntax, warnings};
use datafusion::arrow::array::{Array, AsArray, StringArray};
use datafusion::arrow::compute::cast;
use datafusion::arrow::datatypes::DataType;
use datafusion::common::plan_err;
use datafusion::error::Result;
use datafusion::logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility};
use datafusion::sql::sqlparser::dialect::PostgreSqlDialect;
use datafusion::sql::sqlparser::parser::Parser;
use pg_catalog::quote_ident;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Takes the first argument and the others.
type Body = fn(&str, &[&str]) -> Option<String>;

const FUNCTIONS: &[(&str, Body)] = &[
    ("json_extract_path", |json, path| extract(json, path).map(str::to_owned)),
    ("json_extract_path_text", extract_text),
    ("json_member", |json, path| extract(json, path).map(str::to_owned)),
    ("json_member_text", extract_text),
    ("json_step", |json, path| extract(json, path).map(str::to_owned)),
    ("json_step_text", extract_text),
    ("quote_ident", |name, _| Some(quote_ident(name))),
    ("identifier_lines", |name, _| {
        let name = Parser::new(&PostgreSqlDialect {}).try_with_sql(name).ok()?.parse_object_name(false).ok()?;
        Some(syntax::parts(&name).join("\n"))
    }),
];

pub(crate) fn all() -> impl Iterator<Item = ScalarUDF> {
    (0..FUNCTIONS.len())
        .map(|index| TextFunction { index, signature: Signature::variadic_any(Volatility::Immutable) }.into())
}

fn extract_text(json: &str, path: &[&str]) -> Option<String> {
    let found = extract(json, path)?;
    if found.starts_with(['"', 'n']) { serde_json::from_str(found).ok()? } else { Some(found.to_owned()) }
}

fn trimmed(json: &str) -> &str {
    json.trim_start_matches('\u{feff}').trim_start()
}

/// `None` also for a message that is not JSON, which must not fail the queries of its topic.
fn extract<'a>(json: &'a str, path: &[&str]) -> Option<&'a str> {
    path.iter().try_fold(trimmed(json), |json, step| {
        if !json.starts_with('[') {
            return serde_json::from_str::<BTreeMap<String, &RawValue>>(json).ok()?.remove(*step).map(RawValue::get);
        }
        let items: Vec<&RawValue> = serde_json::from_str(json).ok()?;
        let index: isize = step.parse().ok()?;
        items.get(if index < 0 { items.len() } else { 0 }.checked_add_signed(index)?).copied().map(RawValue::get)
    })
}

/// Takes its arguments as text, and returns null if one is null or is not UTF-8.
#[derive(Debug, PartialEq, Eq, Hash)]
struct TextFunction {
    index: usize,
    signature: Signature,
}

impl ScalarUDFImpl for TextFunction {
    fn name(&self) -> &str {
        FUNCTIONS[self.index].0
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, arguments: &[DataType]) -> Result<DataType> {
        if arguments.iter().any(DataType::is_nested) {
            return plan_err!("{} takes text or bytes; read a struct or map as column['name']", self.name());
        }
        Ok(DataType::Utf8)
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let columns =
            call.args.iter().map(|argument| Ok(cast(&argument.to_array(call.number_rows)?, &DataType::Utf8)?));
        let columns = columns.collect::<Result<Vec<_>>>()?;
        let is_typed = self.name().starts_with("json_member");
        // With `->` and `->>` on typed JSON, an integer reads only an array, and text only an object.
        let reads_array = call
            .args
            .get(1)
            .filter(|_| is_typed || self.name().starts_with("json_step"))
            .map(|step| step.data_type().is_integer());
        let result = (0..call.number_rows).map(|row| {
            let values =
                columns.iter().map(|column| column.is_valid(row).then(|| column.as_string::<i32>().value(row)));
            let values = values.collect::<Option<Vec<_>>>()?;
            let found = FUNCTIONS[self.index].1(values.first()?, &values[1..])?;
            let is_mismatch = reads_array.is_some_and(|expected| trimmed(values[0]).starts_with('[') != expected);
            warnings::JSON_STEP.raise_if(is_mismatch);
            (!is_mismatch || !is_typed).then_some(found)
        });
        Ok(ColumnarValue::Array(Arc::new(result.collect::<StringArray>())))
    }
}
