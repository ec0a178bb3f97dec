//! Puts the values of `$1`, `$2` and so on into a statement, as constants that scans can prune by.

use crate::sql::error::failed;
use crate::sql::numeric;
use crate::sql::request::Request;
use crate::sql::syntax::{expression, replace_placeholders, rewrite, string};
use crate::sql::types::{EPOCH_DAYS, EPOCH_MICROS, Type, hex};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use datafusion::arrow::datatypes::DataType;
use datafusion::arrow::temporal_conversions::{date32_to_datetime, time64us_to_time, timestamp_us_to_datetime};
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::error::Result;
use datafusion::logical_expr::{self, LogicalPlan};
use datafusion::sql::sqlparser::ast::{self, Expr, Statement};
use pg_catalog::{Class, array};
use postgres_wire::{is_binary, sql_state};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// PostgreSQL's type `unknown`.
const UNKNOWN_OID: u32 = 705;
const OID_OID: u32 = 26;
const BPCHAR_OID: u32 = 1042;
const JSONB_OID: u32 = 3802;

#[derive(Default)]
struct Parameter {
    /// `None` until it is inferred.
    oid: Option<u32>,
    value: Option<Vec<u8>>,
    is_binary: bool,
}

/// A value as the text that [`constant`] takes.
enum Decoded {
    Scalar(Option<String>),
    Array(Option<Vec<Option<String>>>),
}

impl Parameter {
    /// Also returns the type of the value, or of its elements.
    fn decode(&self, oid: u32, index: usize) -> Result<(Type, Decoded)> {
        let declared = pg_catalog::Type(oid);
        let number = index + 1;
        let scalar = declared.element().unwrap_or(declared);
        let kind = match Type::from_oid(scalar.0) {
            Some(kind) => kind,
            None if scalar.0 == OID_OID || scalar.is_alias() => Type::Int4,
            None if scalar.0 == JSONB_OID => Type::Json,
            None if scalar.0 == BPCHAR_OID || scalar.class() == Class::Text => Type::Text,
            None => {
                let reason = format!("parameter ${number} has the unsupported type {oid}; pass text with a cast");
                return Err(failed(sql_state::FEATURE_NOT_SUPPORTED, reason));
            }
        };
        let invalid = || {
            let rule = if scalar == declared { "" } else { " with one dimension" };
            failed(
                sql_state::INVALID_PARAMETER_VALUE,
                format!("parameter ${number} is not a valid {}{rule}", declared.sql_name()),
            )
        };
        // A binary jsonb starts with a version.
        let skipped = usize::from(self.is_binary && scalar.0 == JSONB_OID);
        let decode = if self.is_binary { from_binary } else { from_text };
        let text = |value: Option<&[u8]>| {
            value
                .map(|bytes| bytes.get(skipped..).and_then(|bytes| decode(kind, bytes)).ok_or_else(invalid))
                .transpose()
        };
        let elements: Result<Vec<Option<String>>> = match self.value.as_deref() {
            value if scalar == declared => return Ok((kind, Decoded::Scalar(text(value)?))),
            None => return Ok((kind, Decoded::Array(None))),
            Some(bytes) if self.is_binary => {
                array::from_binary(bytes).ok_or_else(invalid)?.into_iter().map(text).collect()
            }
            Some(bytes) => {
                let elements = str::from_utf8(bytes).ok().and_then(array::from_text).ok_or_else(invalid)?;
                elements.iter().map(|element| text(element.as_deref().map(str::as_bytes))).collect()
            }
        };
        Ok((kind, Decoded::Array(Some(elements?))))
    }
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
            let oid = binding.types.get(index).copied().filter(|oid| ![0, UNKNOWN_OID].contains(oid));
            let value =
                binding.values.as_ref().and_then(|values| values[index].as_ref()).map(|text| STANDARD.decode(text));
            Ok(Parameter {
                oid,
                value: value.transpose().map_err(|error| failed(sql_state::INVALID_PARAMETER_VALUE, error))?,
                is_binary: is_binary(&binding.value_formats, index),
            })
        };
        (0..count).map(parameter).collect::<Result<_>>().map(Self)
    }

    /// `None` while one is not known.
    pub(crate) fn type_oids(&self) -> Option<Vec<u32>> {
        self.0.iter().map(|parameter| parameter.oid).collect()
    }

    /// 0 for one that is not known.
    pub(crate) fn declared_types(&self) -> Vec<u32> {
        self.0.iter().map(|parameter| parameter.oid.unwrap_or(0)).collect()
    }

    /// The values as these types, in text format.
    pub(crate) fn texts(&self, types: &[pg_catalog::Type]) -> Result<Vec<Option<String>>> {
        let texts = self.0.iter().zip(types).enumerate().map(|(index, (parameter, kind))| {
            Ok(match parameter.decode(kind.0, index)?.1 {
                Decoded::Scalar(text) => text,
                Decoded::Array(elements) => elements.map(array::to_text),
            })
        });
        texts.collect()
    }

    /// Takes the unknown types from a plan of [`with_scalars`], which also returns `arrays`. The rest are text.
    pub(crate) fn infer(&mut self, plan: Option<&LogicalPlan>, arrays: &BTreeSet<String>) {
        let mut types = plan.and_then(|plan| plan.get_parameter_types().ok()).unwrap_or_default();
        let mut casts = plan.and_then(|plan| cast_types(plan).ok()).unwrap_or_default();
        for (index, parameter) in self.0.iter_mut().enumerate() {
            let name = format!("${}", index + 1);
            let inferred = types.remove(&name).flatten().or_else(|| casts.remove(&name));
            let scalar = pg_catalog::Type(inferred.as_ref().map_or(Type::Text, Type::of) as u32);
            parameter.oid.get_or_insert_with(|| scalar.array().filter(|_| arrays.contains(&name)).unwrap_or(scalar).0);
        }
    }

    /// Replaces the placeholders whose types are known.
    pub(crate) fn bind(&self, statement: &mut Statement) -> Result<()> {
        replace_placeholders(statement, &mut |index| {
            let Some(parameter @ Parameter { oid: Some(oid), .. }) = self.0.get(index) else { return Ok(None) };
            match parameter.decode(*oid, index)? {
                (kind, Decoded::Scalar(text)) => constant(kind, text).map(Some),
                (kind, Decoded::Array(elements)) => array_constant(kind, elements).map(Some),
            }
        })
    }
}

/// DataFusion infers no array types. This returns the statement with an element in the place of each array parameter, as in
/// `id = $1` for `id = ANY($1)`, and the names of those parameters.
pub(crate) fn with_scalars(statement: &Statement) -> Result<(Statement, BTreeSet<String>)> {
    let mut statement = statement.clone();
    let mut arrays = BTreeSet::new();
    let is_placeholder =
        |expr: &Expr| matches!(expr, Expr::Value(value) if matches!(value.value, ast::Value::Placeholder(_)));
    rewrite(&mut statement, &mut |_| Ok(()), &mut |expr| match expr {
        Expr::AnyOp { left, right, .. } | Expr::AllOp { left, right, .. } if is_placeholder(right) => {
            arrays.insert(right.to_string());
            expression("$1 = $2", &[Expr::clone(left), Expr::clone(right)]).map(Some)
        }
        Expr::Cast { expr: operand, data_type, .. } if is_placeholder(operand) => {
            let ast::DataType::Array(ast::ArrayElemTypeDef::SquareBracket(element, _)) = data_type.clone() else {
                return Ok(None);
            };
            arrays.insert(operand.to_string());
            *data_type = *element;
            expression("ARRAY[$1]", std::slice::from_ref(expr)).map(Some)
        }
        _ => Ok(None),
    })?;
    Ok((statement, arrays))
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
    Parameter { oid: kind.map(|kind| kind as u32), value: Some(text.into()), is_binary: false }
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

fn array_constant(kind: Type, elements: Option<Vec<Option<String>>>) -> Result<Expr> {
    let scales = elements.iter().flatten().flatten().filter_map(|text| Some(text.split_once('.')?.1.len()));
    let item = match kind {
        Type::Numeric => DataType::Decimal128(38, scales.max().unwrap_or(0).try_into().unwrap_or(i8::MAX)),
        _ => kind.canonical(),
    };
    let element = |text: Option<String>| match text {
        Some(text) if kind != Type::Bytea => Ok(string(text)),
        None => Ok(Expr::value(ast::Value::Null)),
        bytes => constant(kind, bytes),
    };
    let list = match elements {
        Some(elements) => {
            Expr::Array(ast::Array { elem: elements.into_iter().map(element).collect::<Result<_>>()?, named: true })
        }
        None => Expr::value(ast::Value::Null),
    };
    expression("arrow_cast($1, $2)", &[list, string(DataType::new_list(item, true).to_string())])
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
            let months = int4(bytes.get(12..)?)?;
            let days = int4(&bytes[8..12])?;
            let micros = int8(&bytes[..8])?;
            format!("{months} months {days} days {micros} microseconds")
        }
        Type::Numeric => numeric::decode(bytes)?,
        Type::Uuid => {
            (bytes.len() == 16).then(|| [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| hex(&bytes[part])).join("-"))?
        }
        Type::Text | Type::Varchar | Type::Json => from_text(kind, bytes)?,
    })
}
