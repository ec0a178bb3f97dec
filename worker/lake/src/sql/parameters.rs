//! Puts the values of `$1`, `$2` and so on into a statement, as constants that scans can prune by.

use crate::sql::error::failed;
use crate::sql::numeric;
use crate::sql::request::Request;
use crate::sql::syntax::{expression, replace_placeholders, string};
use crate::sql::types::{EPOCH_DAYS, EPOCH_MICROS, Type, hex};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use datafusion::arrow::datatypes::DataType;
use datafusion::arrow::temporal_conversions::{date32_to_datetime, time64us_to_time, timestamp_us_to_datetime};
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::error::Result;
use datafusion::logical_expr::{self, LogicalPlan};
use datafusion::sql::sqlparser::ast::{self, Expr, Statement};
use postgres_wire::{is_binary, sql_state};
use serde_json::Value;
use std::collections::BTreeMap;

/// PostgreSQL's type `unknown`.
const UNKNOWN_OID: u32 = 705;

#[derive(Default)]
struct Parameter {
    /// `None` until it is inferred.
    kind: Option<Type>,
    value: Option<Vec<u8>>,
    is_binary: bool,
}

pub(crate) struct Parameters(Vec<Parameter>);

impl Parameters {
    pub(crate) fn new(request: &Request, statement: &mut Statement) -> Result<Self> {
        let mut count = request.postgres.as_ref().map_or(0, |binding| binding.types.len());
        replace_placeholders(statement, &mut |index| {
            count = count.max(index + 1);
            Ok(None)
        })?;
        let given = request
            .postgres
            .as_ref()
            .map_or(request.parameters.len(), |binding| binding.values.as_ref().map_or(count, Vec::len));
        if given < count {
            return Err(failed(
                sql_state::SYNTAX_ERROR,
                format!("the query has {count} parameters, and {given} values are given"),
            ));
        }
        let Some(binding) = &request.postgres else {
            return Ok(Self(request.parameters.iter().map(from_json).collect()));
        };
        let parameter = |index: usize| {
            let unsupported = |oid| {
                let reason = format!(
                    "parameter ${} has the unsupported type {oid}; pass a scalar, or text with a cast",
                    index + 1
                );
                failed(sql_state::FEATURE_NOT_SUPPORTED, reason)
            };
            let oid = binding.types.get(index).copied().filter(|oid| ![0, UNKNOWN_OID].contains(oid));
            let value =
                binding.values.as_ref().and_then(|values| values[index].as_ref()).map(|text| STANDARD.decode(text));
            Ok(Parameter {
                kind: oid.map(|oid| Type::from_oid(oid).ok_or_else(|| unsupported(oid))).transpose()?,
                value: value.transpose().map_err(|error| failed(sql_state::INVALID_PARAMETER_VALUE, error))?,
                is_binary: is_binary(&binding.value_formats, index),
            })
        };
        (0..count).map(parameter).collect::<Result<_>>().map(Self)
    }

    /// `None` while one is not known.
    pub(crate) fn type_oids(&self) -> Option<Vec<u32>> {
        self.0.iter().map(|parameter| parameter.kind.map(|kind| kind as u32)).collect()
    }

    /// Takes the unknown types from a plan with their placeholders. The rest are text.
    pub(crate) fn infer(&mut self, plan: Option<&LogicalPlan>) {
        let mut types = plan.and_then(|plan| plan.get_parameter_types().ok()).unwrap_or_default();
        let mut casts = plan.and_then(|plan| cast_types(plan).ok()).unwrap_or_default();
        for (index, parameter) in self.0.iter_mut().enumerate() {
            let name = format!("${}", index + 1);
            let inferred = types.remove(&name).flatten().or_else(|| casts.remove(&name));
            parameter.kind.get_or_insert_with(|| inferred.as_ref().map_or(Type::Text, Type::of));
        }
    }

    /// Replaces the placeholders whose types are known.
    pub(crate) fn bind(&self, statement: &mut Statement) -> Result<()> {
        replace_placeholders(statement, &mut |index| {
            let Some(Parameter { kind: Some(kind), value, is_binary }) = self.0.get(index) else { return Ok(None) };
            let invalid = || {
                failed(
                    sql_state::INVALID_PARAMETER_VALUE,
                    format!("parameter ${} is not a valid {}", index + 1, kind.name()),
                )
            };
            let decode = if *is_binary { from_binary } else { from_text };
            constant(*kind, value.as_ref().map(|bytes| decode(*kind, bytes).ok_or_else(invalid)).transpose()?).map(Some)
        })
    }
}

/// The types that DataFusion does not infer: those in `$1::int` and `LIMIT $1`.
fn cast_types(plan: &LogicalPlan) -> Result<BTreeMap<String, DataType>> {
    let mut types = BTreeMap::new();
    let mut visit = |node: &LogicalPlan, expr: &logical_expr::Expr| {
        let typed = match (expr, node) {
            (logical_expr::Expr::Cast(cast), _) => Some((&*cast.expr, cast.field.data_type())),
            (_, LogicalPlan::Limit(_)) => Some((expr, &DataType::Int64)),
            _ => None,
        };
        if let Some((logical_expr::Expr::Placeholder(placeholder), kind)) = typed {
            types.entry(placeholder.id.clone()).or_insert_with(|| kind.clone());
        }
        Ok(TreeNodeRecursion::Continue)
    };
    plan.apply_with_subqueries(|node| node.apply_expressions(|root| root.apply(|expr| visit(node, expr))))?;
    Ok(types)
}

fn from_json(value: &Value) -> Parameter {
    let (kind, text) = match value {
        Value::Null => return Parameter::default(),
        Value::String(text) => (None, text.clone()),
        Value::Bool(_) => (Some(Type::Bool), value.to_string()),
        Value::Number(number) => (Some(if number.is_i64() { Type::Int8 } else { Type::Float8 }), value.to_string()),
        Value::Array(_) | Value::Object(_) => (Some(Type::Json), value.to_string()),
    };
    Parameter { kind, value: Some(text.into()), is_binary: false }
}

fn constant(kind: Type, text: Option<String>) -> Result<Expr> {
    let template = match kind {
        // Some functions need a literal.
        Type::Text | Type::Varchar if text.is_some() => "$1".to_owned(),
        Type::Bytea => "decode(CAST($1 AS TEXT), 'hex')".to_owned(),
        Type::Numeric => {
            let scale = text.as_ref().and_then(|text| text.split_once('.')).map_or(0, |(_, fraction)| fraction.len());
            format!("CAST($1 AS NUMERIC(38, {scale}))")
        }
        _ => format!("arrow_cast($1, '{}')", kind.canonical()),
    };
    expression(&template, &[text.map_or_else(|| Expr::value(ast::Value::Null), string)])
}

/// The text that [`constant`] takes.
fn from_text(kind: Type, bytes: &[u8]) -> Option<String> {
    let text = str::from_utf8(bytes).ok()?;
    // JDBC appends its offset from UTC, which PostgreSQL ignores for a type without a time zone.
    let without_offset =
        |from: usize| text.get(from..).and_then(|rest| rest.find(['+', '-'])).map_or(text, |at| &text[..from + at]);
    Some(match kind {
        Type::Bytea => text.strip_prefix("\\x").map_or_else(|| hex(bytes), str::to_owned),
        Type::Date | Type::Timestamp => without_offset("2000-01-01".len()).trim().to_owned(),
        Type::Interval => text.split_whitespace().map(with_units).collect::<Vec<_>>().join(" "),
        Type::Time => without_offset(0).to_owned(),
        Type::Numeric if text.contains(['e', 'E']) => text.parse::<f64>().ok()?.to_string(),
        _ => text.to_owned(),
    })
}

/// Spells out the `-1:02:03` of an interval.
fn with_units(word: &str) -> String {
    if !word.contains(':') {
        return word.to_owned();
    }
    let sign = if word.starts_with('-') { "-" } else { "" };
    let amounts = word.trim_start_matches(['+', '-']).splitn(3, ':').zip(["hours", "minutes", "seconds"]);
    amounts.map(|(amount, unit)| format!("{sign}{amount} {unit}")).collect::<Vec<_>>().join(" ")
}

fn from_binary(kind: Type, bytes: &[u8]) -> Option<String> {
    let int4 = |bytes: &[u8]| bytes.try_into().ok().map(i32::from_be_bytes);
    let int8 = |bytes: &[u8]| bytes.try_into().ok().map(i64::from_be_bytes);
    Some(match kind {
        Type::Bool => (*bytes.first()? != 0).to_string(),
        Type::Bytea => hex(bytes),
        Type::Int2 => i16::from_be_bytes(bytes.try_into().ok()?).to_string(),
        Type::Int4 => int4(bytes)?.to_string(),
        Type::Int8 => int8(bytes)?.to_string(),
        Type::Float4 => f32::from_be_bytes(bytes.try_into().ok()?).to_string(),
        Type::Float8 => f64::from_be_bytes(bytes.try_into().ok()?).to_string(),
        Type::Date => date32_to_datetime(int4(bytes)?.checked_add(EPOCH_DAYS)?)?.date().to_string(),
        Type::Time => time64us_to_time(int8(bytes)?)?.to_string(),
        Type::Timestamp | Type::Timestamptz => {
            timestamp_us_to_datetime(int8(bytes)?.checked_add(EPOCH_MICROS)?)?.to_string()
        }
        Type::Interval => {
            let (months, days, micros) = (int4(bytes.get(12..)?)?, int4(&bytes[8..12])?, int8(&bytes[..8])?);
            format!("{months} months {days} days {micros} microseconds")
        }
        Type::Numeric => numeric::decode(bytes)?,
        Type::Uuid => {
            (bytes.len() == 16).then(|| [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| hex(&bytes[part])).join("-"))?
        }
        Type::Text | Type::Varchar | Type::Json => from_text(kind, bytes)?,
    })
}
