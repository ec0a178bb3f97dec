//! Arrays: their text, conversions of their elements, and the functions whose edge cases differ in DataFusion.

use super::comparison::{key, needs_key};
use super::kernel::{Value, per_batch, per_row};
use super::operand::{Kind, Operand, common_type, element, expressions, unified};
use crate::sql::error::invalid_input;
use crate::sql::warnings;
use datafusion::arrow::array::{Array, AsArray, ListArray, RecordBatch, StringArray};
use datafusion::arrow::datatypes::{DataType, Field, Schema};
use datafusion::common::{DFSchema, ScalarValue};
use datafusion::error::Result;
use datafusion::execution::context::ExecutionProps;
use datafusion::functions::core::expr_fn::nullif;
use datafusion::functions_nested::expr_fn::{array_compact, array_has_all, array_length};
use datafusion::logical_expr::simplify::SimplifyContext;
use datafusion::logical_expr::{Expr, Operator, ScalarUDF, cast, col, lit, when};
use datafusion::optimizer::simplify_expressions::ExprSimplifier;
use datafusion::physical_expr::create_physical_expr;
use std::sync::Arc;

pub(super) fn of_text() -> DataType {
    DataType::new_list(DataType::Utf8, true)
}

/// Applies an expression to each element.
pub(super) fn map(list: Operand, convert: impl FnOnce(Operand) -> Result<Operand>) -> Result<Operand> {
    let Some(data_type) = element(&list.data_type).cloned() else { return Ok(list) };
    let schema = DFSchema::try_from(Schema::new(vec![Field::new("item", data_type.clone(), true)]))?;
    let item = convert(Operand { expr: col("item"), data_type })?;
    if matches!(item.expr, Expr::Column(_)) {
        return Ok(list);
    }
    let physical = create_physical_expr(&item.expr, &schema, &ExecutionProps::new())?;
    let field = Arc::new(Field::new_list_field(item.data_type, true));
    Ok(per_batch(&format!("each<{}>", item.expr), vec![list], &DataType::List(Arc::clone(&field)), move |arrays| {
        let (_, offsets, values, nulls) = arrays[0].as_list::<i32>().clone().into_parts();
        let batch = RecordBatch::try_from_iter([("item", values)])?;
        let values = physical.evaluate(&batch)?.into_array(batch.num_rows())?;
        Ok(Arc::new(ListArray::try_new(Arc::clone(&field), offsets, values, nulls)?))
    }))
}

/// The elements of a constant array.
pub(super) fn constants(list: &Expr) -> Option<Vec<Operand>> {
    let simplifier = ExprSimplifier::new(SimplifyContext::builder().build());
    let folded = simplifier.simplify(simplifier.coerce(list.clone(), &DFSchema::empty()).ok()?).ok()?;
    let ScalarValue::List(lists) = folded.as_literal()? else { return None };
    let items = lists.iter().next()??;
    (0..items.len()).map(|index| ScalarValue::try_from_array(&items, index).ok().map(Operand::constant)).collect()
}

pub(super) fn from_text(text: Operand) -> Operand {
    per_row("parse<array>", vec![text], &of_text(), |row| {
        parse(row.text(0)).map(Value::Texts).ok_or_else(|| invalid_input("array of one dimension", row.text(0)))
    })
}

fn parse(text: &str) -> Option<Vec<Option<String>>> {
    let mut rest = text.trim().strip_prefix('{')?.strip_suffix('}')?.trim();
    let mut items = Vec::new();
    while !rest.is_empty() {
        if !items.is_empty() {
            rest = rest.strip_prefix(',')?.trim_start();
        }
        let Some(quoted) = rest.strip_prefix('"') else {
            let word = Some(super::interval::take(&mut rest, |c| !",{}\"\\".contains(c)).trim())
                .filter(|word| !word.is_empty())?;
            items.push((!word.eq_ignore_ascii_case("null")).then(|| word.to_owned()));
            continue;
        };
        let mut item = String::new();
        let mut chars = quoted.chars();
        loop {
            match chars.next()? {
                '"' => break,
                '\\' => item.push(chars.next()?),
                other => item.push(other),
            }
        }
        items.push(Some(item));
        rest = chars.as_str().trim_start();
    }
    Some(items)
}

pub(super) fn to_text(list: Operand) -> Result<Operand> {
    let is_nested = element(&list.data_type).and_then(element).is_some();
    let is_plain = |item: &str| {
        !(item.is_empty() || item.eq_ignore_ascii_case("null") || item.contains(|c| "{},\"\\ \t\r\n".contains(c)))
    };
    let quoted = move |item: Option<&str>| match item {
        None => "NULL".to_owned(),
        Some(item) if is_nested || is_plain(item) => item.to_owned(),
        Some(item) => format!("\"{}\"", item.replace('\\', "\\\\").replace('"', "\\\"")),
    };
    let texts = map(list, Operand::into_output)?.cast(&of_text());
    Ok(per_batch("array_output", vec![texts], &DataType::Utf8, move |arrays| {
        let texts = arrays[0].as_list::<i32>().iter().map(|items| {
            Some(format!("{{{}}}", items?.as_string::<i32>().iter().map(quoted).collect::<Vec<_>>().join(",")))
        });
        Ok(Arc::new(texts.collect::<StringArray>()))
    }))
}

/// Converts arrays and single values to one type of element.
fn with_common_element(operands: &[Operand]) -> Result<Vec<Operand>> {
    let item = |operand: &Operand| match element(&operand.data_type) {
        Some(item) => Operand { expr: col("item"), data_type: item.clone() },
        None => operand.clone(),
    };
    let common = common_type(&operands.iter().map(item).collect::<Vec<_>>());
    let converted = operands.iter().cloned().map(|operand| match &common {
        Some(common) if operand.kind() == Kind::List => map(operand, |item| item.to(common)),
        Some(common) => operand.to(common),
        None => Ok(operand),
    });
    converted.collect()
}

fn keys(operands: Vec<Operand>) -> Vec<Expr> {
    operands.into_iter().map(|operand| key(operand).expr).collect()
}

pub(super) fn call(function: &ScalarUDF, arguments: &[Operand]) -> Result<Option<Expr>> {
    let length = |list: Expr| array_length(list);
    Ok(Some(match (function.name(), arguments) {
        ("array_length", [_, _]) => nullif(function.call(expressions(arguments.to_vec())), lit(0u64)),
        ("array_ndims", [list]) => {
            when(length(list.expr.clone()).gt(lit(0u64)), function.call(vec![list.expr.clone()])).end()?
        }
        ("array_dims", [list]) => {
            let lengths = datafusion::functions_nested::expr_fn::array_to_string(
                function.call(vec![list.expr.clone()]),
                lit("][1:"),
            );
            let lengths = Operand { expr: lengths, data_type: DataType::Utf8 };
            per_row("dimensions", vec![lengths], &DataType::Utf8, |row| Ok(Value::Text(format!("[1:{}]", row.text(0)))))
                .expr
        }
        ("array_to_string", [list, rest @ ..]) if element(&list.data_type).is_some_and(|item| !item.is_nested()) => {
            function.call(expressions([&[map(list.clone(), Operand::into_output)?], rest].concat()))
        }
        ("array_remove", [list, value]) => {
            let both = expressions(with_common_element(&[list.clone(), value.clone()])?);
            warnings::STORED_FORM.raise_if(needs_key(&list.data_type) && value.kind() != Kind::Null);
            let removed = datafusion::functions_nested::expr_fn::array_remove_all(both[0].clone(), both[1].clone());
            when(both[1].clone().is_null(), array_compact(both[0].clone())).otherwise(removed)?
        }
        ("array_replace", [list, _, _]) => {
            let all = expressions(with_common_element(arguments)?);
            warnings::STORED_FORM.raise_if(needs_key(&list.data_type));
            datafusion::functions_nested::expr_fn::array_replace_all(all[0].clone(), all[1].clone(), all[2].clone())
        }
        // A null element equals nothing.
        ("array_has_all" | "array_has_any", [_, _]) => {
            let both = keys(unified(arguments.to_vec())?);
            let has_lists = both[0].clone().is_not_null().and(both[1].clone().is_not_null());
            when(has_lists, function.call(vec![array_compact(both[0].clone()), both[1].clone()])).end()?
        }
        ("array_position" | "array_positions" | "array_has", [_, _]) => {
            function.call(keys(with_common_element(arguments)?))
        }
        ("array_append" | "array_prepend" | "array_concat", [_, _]) => {
            function.call(expressions(with_common_element(arguments)?))
        }
        _ => return Ok(None),
    }))
}

/// DataFusion plans `@>` and `<@` only between two lists, and not with a literal such as `'{a}'`.
pub(super) fn containment(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    let (whole, part) = match &expr {
        Expr::BinaryExpr(test) if test.op == Operator::AtArrow => (&*test.left, &*test.right),
        Expr::BinaryExpr(test) if test.op == Operator::ArrowAt => (&*test.right, &*test.left),
        _ => return Ok(expr),
    };
    let sides = Operand::all([whole, part], schema)?;
    let applies = sides.iter().any(|side| side.kind() == Kind::List) && sides.iter().any(Operand::is_untyped);
    Ok(if applies { array_has_all(whole.clone(), part.clone()) } else { expr })
}

/// In a subscript, a position below 1 is before the array. DataFusion's functions count it from the end.
pub(super) fn subscript(access: Operand) -> Expr {
    let Expr::ScalarFunction(call) = &access.expr else { return access.expr };
    let levels = std::iter::successors(element(&access.data_type), |list| element(list)).count();
    warnings::NESTED_ARRAY.raise_if(matches!((call.name(), levels), ("array_element", 1..) | ("array_slice", 2..)));
    with_positions_from_start(access.expr)
}

fn with_positions_from_start(access: Expr) -> Expr {
    let Expr::ScalarFunction(mut call) = access else { return access };
    let least: &[i64] = match (call.name(), call.args.as_slice()) {
        // PostgreSQL's result is always null, which no query can intend.
        ("array_element", [_, Expr::Literal(ScalarValue::Int64(Some(..0)), _)]) => {
            warnings::SUBSCRIPT_FROM_END.raise();
            &[]
        }
        ("array_element", _) => &[0],
        ("array_slice", _) => &[1, 0],
        ("get_field", _) => &[],
        _ => return Expr::ScalarFunction(call),
    };
    for (position, &least) in call.args.iter_mut().skip(1).zip(least) {
        let integer = Operand { expr: cast(position.clone(), DataType::Int64), data_type: DataType::Int64 };
        let bounded = per_row(&format!("at_least_{least}"), vec![integer], &DataType::Int64, move |row| {
            warnings::NEGATIVE_SUBSCRIPT.raise_if(row.int(0) < 0);
            Ok(Value::Int(row.int(0).max(least)))
        });
        *position = bounded.expr;
    }
    // The earlier steps of `a[i][j]` or `a[i].name`.
    if let Some(inner) = call.args.first_mut() {
        *inner = with_positions_from_start(std::mem::take(inner));
    }
    Expr::ScalarFunction(call)
}
