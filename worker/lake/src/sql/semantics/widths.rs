//! Finds the *implicit* expressions, whose width comes from literals rather than from a topic or a cast.
//!
//! An implicit bigint is an `integer` in PostgreSQL, which decides the results of shifts and `to_hex`, and whether
//! `sum(x) / 2` has decimals. An implicit timestamp, such as `now()`, counts nanoseconds when it is cast to an integer.
//!
//! A relation marks its implicit columns in its schema, so names resolve to marks as they do to types. The marks last only
//! until `relations::align` recomputes that schema.

use super::operand::{Operand, element};
use super::relations::{columns, named, project};
use datafusion::arrow::datatypes::{DataType, Field};
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::common::{DFSchema, ScalarValue};
use datafusion::error::Result;
use datafusion::logical_expr::planner::RelationPlannerContext;
use datafusion::logical_expr::utils::grouping_set_to_exprlist;
use datafusion::logical_expr::{Distinct, Expr, ExprSchemable, LogicalPlan, cast};
use datafusion::sql::sqlparser::ast::{FunctionArg, FunctionArgExpr, TableFactor};
use std::sync::Arc;

const MARK: &str = "meridian.implicit";
const INT4_FUNCTIONS: &str = "array_length array_ndims array_position cardinality ntile regexp_count regexp_instr";
/// They return an `integer` unless an argument is a bigint.
const WIDENING_FUNCTIONS: &str = "abs add array_agg array_append array_concat array_element array_prepend array_slice \
    bit_and bit_or bit_xor coalesce divide first_value gcd generate_series greatest identity lag last_value lcm lead least \
    make_array max min modulo multiply negate nth_value nullif shared_input subtract";

/// Only an explicit cast has an operand of the same type.
pub(super) fn declared(value: Operand) -> Expr {
    cast(value.expr, value.data_type)
}

/// Whether a table function has a bigint argument, which its plan does not show.
pub(super) fn is_wide_series(relation: &TableFactor, context: &mut dyn RelationPlannerContext) -> bool {
    let (TableFactor::Table { args: Some(list), .. }, schema) = (relation, DFSchema::empty()) else { return false };
    list.args.iter().any(|argument| {
        let FunctionArg::Unnamed(FunctionArgExpr::Expr(tree)) = argument else { return false };
        context.sql_to_expr(tree.clone(), &schema).is_ok_and(|expr| !is_implicit(&expr, &schema))
    })
}

pub(super) fn with_declared_columns(plan: LogicalPlan) -> Result<LogicalPlan> {
    let values = Operand::all(&columns(plan.schema()), plan.schema())?.into_iter().map(declared);
    let outputs = values.zip(plan.schema().columns()).map(|(value, name)| named(value, name)).collect();
    project(plan, outputs)
}

pub(super) fn mark(mut relation: LogicalPlan) -> Result<LogicalPlan> {
    let schema = Arc::clone(relation.schema());
    let fields = schema.iter().zip(implicit_columns(&relation)).map(|((table, field), is_implicit)| {
        let mut field = Field::clone(field);
        field.metadata_mut().remove(MARK);
        if is_implicit && Width::of(field.data_type()).is_some() {
            field.metadata_mut().insert(MARK.to_owned(), String::new());
        }
        (table.cloned(), Arc::new(field))
    });
    let fields: Vec<_> = fields.collect();
    if fields.iter().map(|(_, field)| field).eq(schema.fields().iter()) {
        return Ok(relation);
    }
    let marked = DFSchema::new_with_metadata(fields, schema.metadata().clone())?;
    let marked = Arc::new(marked.with_functional_dependencies(schema.functional_dependencies().clone())?);
    match &mut relation {
        LogicalPlan::SubqueryAlias(node) => node.schema = marked,
        LogicalPlan::Projection(node) => node.schema = marked,
        LogicalPlan::Join(node) => node.schema = marked,
        LogicalPlan::Subquery(node) => node.subquery = Arc::new(mark(LogicalPlan::clone(&node.subquery))?),
        _ => return mark(project(relation, columns(&schema))?),
    }
    Ok(relation)
}

pub(super) fn is_implicit(expr: &Expr, schema: &DFSchema) -> bool {
    Scope { schema, columns: schema.fields().iter().map(|field| is_marked(field)).collect() }.is_implicit(expr)
}

fn is_marked(field: &Field) -> bool {
    field.metadata().contains_key(MARK)
}

fn implicit_columns(plan: &LogicalPlan) -> Vec<bool> {
    let inputs = plan.inputs();
    let empty = DFSchema::empty();
    let count = plan.schema().fields().len();
    let columns = inputs.iter().flat_map(|input| implicit_columns(input)).collect();
    let scope = Scope { schema: inputs.first().map_or(&empty, |input| input.schema().as_ref()), columns };
    let each = |exprs: &[Expr]| exprs.iter().map(|expr| scope.is_implicit(expr)).collect::<Vec<_>>();
    let in_all_rows = |cells: &[bool]| (0..count).map(|index| cells.chunks(count).all(|row| row[index])).collect();
    let mut found: Vec<bool> = match plan {
        LogicalPlan::Projection(node) => each(&node.expr),
        LogicalPlan::Distinct(Distinct::On(node)) => each(&node.select_expr),
        LogicalPlan::Window(node) => [scope.columns.clone(), each(&node.window_expr)].concat(),
        LogicalPlan::Values(node) => in_all_rows(&node.values.iter().flat_map(|row| each(row)).collect::<Vec<_>>()),
        LogicalPlan::Union(_) => in_all_rows(&scope.columns),
        LogicalPlan::Join(join) if super::relations::is_set_operation(join) => in_all_rows(&scope.columns),
        LogicalPlan::Unnest(node) => node.dependency_indices.iter().map(|index| scope.columns[*index]).collect(),
        LogicalPlan::TableScan(scan) => vec![scan.table_name.table() == "generate_series()"; count],
        LogicalPlan::Aggregate(node) => {
            let keys = grouping_set_to_exprlist(&node.group_expr).unwrap_or_default();
            let mut keys: Vec<_> = keys.into_iter().map(|key| scope.is_implicit(key)).collect();
            // Grouping sets add a column.
            keys.resize(count - node.aggr_expr.len(), false);
            [keys, each(&node.aggr_expr)].concat()
        }
        _ => scope.columns.clone(),
    };
    found.resize(count, false);
    found
}

#[derive(PartialEq)]
enum Width {
    Integer,
    Timestamp,
}

impl Width {
    fn of(data_type: &DataType) -> Option<Self> {
        match data_type {
            DataType::Int64 | DataType::UInt64 => Some(Self::Integer),
            DataType::Timestamp(..) => Some(Self::Timestamp),
            other => Self::of(element(other)?),
        }
    }
}

struct Scope<'a> {
    schema: &'a DFSchema,
    /// Whether each is implicit.
    columns: Vec<bool>,
}

impl Scope<'_> {
    fn width(&self, expr: &Expr) -> Option<Width> {
        Width::of(&expr.get_type(self.schema).ok()?)
    }

    /// True also for other types, which do not make a function's result a bigint.
    fn is_implicit(&self, expr: &Expr) -> bool {
        let Some(width) = self.width(expr) else { return true };
        let is_listed = |list: &str, name: &str| list.split(' ').any(|known| name.split('<').next() == Some(known));
        let call = |name: &str, arguments: &[Expr]| match width {
            Width::Timestamp if ["arrow_cast", "get_field", "to_timestamp_micros"].contains(&name) => false,
            Width::Integer if is_listed(INT4_FUNCTIONS, name) || name.starts_with("at_least") => true,
            Width::Integer if !is_listed(WIDENING_FUNCTIONS, name) && !name.starts_with("bits") => false,
            _ => arguments.iter().all(|argument| self.keeps(argument, &width)),
        };
        match expr {
            Expr::Literal(ScalarValue::Int64(value), _) => value.is_none_or(|value| i32::try_from(value).is_ok()),
            Expr::Column(name) => self.schema.maybe_index_of_column(name).is_some_and(|index| self.columns[index]),
            Expr::OuterReferenceColumn(field, _) => is_marked(field),
            Expr::ScalarSubquery(node) => implicit_columns(&node.subquery).first() == Some(&true),
            Expr::Cast(cast) if width == Width::Integer => {
                let is_widened =
                    |from: DataType| from != *cast.field.data_type() && element(&from).unwrap_or(&from).is_integer();
                cast.expr.get_type(self.schema).is_ok_and(is_widened) && self.is_implicit(&cast.expr)
            }
            Expr::TryCast(_) if width == Width::Integer => false,
            Expr::Case(case) => {
                let mut results = case.when_then_expr.iter().map(|(_, result)| result).chain(&case.else_expr);
                results.all(|result| self.is_implicit(result))
            }
            Expr::ScalarFunction(node) => call(node.name(), &node.args),
            Expr::AggregateFunction(node) => call(node.func.name(), &node.params.args),
            Expr::WindowFunction(node) => call(node.fun.name(), &node.params.args),
            _ => {
                let step = |operand| {
                    if self.keeps(operand, &width) { TreeNodeRecursion::Continue } else { TreeNodeRecursion::Stop }
                };
                matches!(expr.apply_children(|operand| Ok(step(operand))), Ok(TreeNodeRecursion::Continue))
            }
        }
    }

    /// Whether an operand lets a result of this width be implicit.
    fn keeps(&self, operand: &Expr, width: &Width) -> bool {
        self.width(operand).as_ref() != Some(width) || self.is_implicit(operand)
    }
}
