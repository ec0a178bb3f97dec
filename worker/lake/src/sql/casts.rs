//! Corrects two casts, whether the query or type coercion has added them.
//!
//! Arrow converts a double to a decimal by multiplying it, so the literal 1234567.89 would not equal the decimal 1234567.89.
//! It also takes PostgreSQL's literal `'\xff'` as four bytes.

use datafusion::arrow::array::{AsArray, StringArray};
use datafusion::arrow::datatypes::{DataType, Field, FieldRef, Float64Type};
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DFSchema, ScalarValue};
use datafusion::config::ConfigOptions;
use datafusion::error::Result;
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::merge_schema;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ExprSchemable, LogicalPlan, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl,
    Signature, Volatility, lit,
};
use datafusion::optimizer::AnalyzerRule;
use std::sync::Arc;

/// More than a decimal has digits, and less than Arrow can parse.
const NUMBER_CHARS_MAX: usize = 60;

#[derive(Debug)]
pub(crate) struct Casts;

impl AnalyzerRule for Casts {
    fn name(&self) -> &str {
        "casts"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        let corrected = plan.transform_up_with_subqueries(|node| {
            let (schema, names) = (merge_schema(&node.inputs()), NamePreserver::new(&node));
            node.map_expressions(|root| {
                let name = names.save(&root);
                Ok(root.transform_up(|expr| Ok(correct(expr, &schema)))?.update_data(|root| name.restore(root)))
            })
        });
        Ok(corrected?.data)
    }
}

fn correct(mut expr: Expr, schema: &DFSchema) -> Transformed<Expr> {
    let Expr::Cast(cast) = &mut expr else { return Transformed::no(expr) };
    *cast.expr = match (&*cast.expr, cast.field.data_type()) {
        (from, DataType::Decimal128(_, 0..)) if matches!(from.get_type(schema), Ok(DataType::Float64)) => {
            ScalarUDF::from(ShortestDigits(Signature::any(1, Volatility::Immutable))).call(vec![from.clone()])
        }
        (Expr::Literal(ScalarValue::Utf8(Some(text)), _), DataType::Binary | DataType::LargeBinary)
            if let Some(bytes) = from_hex(text) =>
        {
            lit(bytes)
        }
        _ => return Transformed::no(expr),
    };
    Transformed::yes(expr)
}

fn from_hex(text: &str) -> Option<Vec<u8>> {
    let (pairs, []) = text.strip_prefix("\\x")?.as_bytes().as_chunks::<2>() else { return None };
    let digit = |byte: u8| char::from(byte).to_digit(16);
    pairs.iter().map(|[high, low]| u8::try_from(digit(*high)? * 16 + digit(*low)?).ok()).collect()
}

/// The shortest text that identifies a double, without an exponent.
#[derive(Debug, PartialEq, Eq, Hash)]
struct ShortestDigits(Signature);

impl ScalarUDFImpl for ShortestDigits {
    fn name(&self) -> &str {
        "shortest_digits"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Utf8)
    }

    /// Keeps the nullability, which the plan's schemas already have.
    fn return_field_from_args(&self, call: ReturnFieldArgs) -> Result<FieldRef> {
        Ok(Arc::new(Field::new(self.name(), DataType::Utf8, call.arg_fields[0].is_nullable())))
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let numbers = call.args[0].to_array(call.number_rows)?;
        let texts = numbers.as_primitive::<Float64Type>().iter().map(|number| {
            let mut text = number?.to_string();
            text.truncate(NUMBER_CHARS_MAX);
            Some(text)
        });
        Ok(ColumnarValue::Array(Arc::new(texts.collect::<StringArray>())))
    }
}
