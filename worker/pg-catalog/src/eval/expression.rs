//! Binds names, literals, casts, conditionals and subqueries.

use super::operators::{negate, quantify, symbol};
use super::{Binder, Expr, Reads, Shape, reads_of};
use crate::catalog::identifiers::{folded, split};
use crate::types::{Class, Type};
use crate::value::Value;
use crate::{Result, unsupported};
use postgres_wire::{Error, sql_state};
use sqlparser::ast::{
    self, AccessExpr, BinaryOperator, CastKind, Expr as Ast, Ident, Subscript, TrimWhereField, UnaryOperator,
};

/// BETWEEN and CASE bind their operand repeatedly, which is exponential if they are nested.
const EXPRESSIONS_MAX: usize = 100_000;

impl Binder {
    pub(crate) fn expr(&mut self, tree: &Ast) -> Result<Expr> {
        self.expressions += usize::from(!matches!(tree, Ast::Value(_)));
        if self.expressions > EXPRESSIONS_MAX {
            return unsupported(format!("a query with more than {EXPRESSIONS_MAX} expressions"));
        }
        self.bind(tree)
    }

    fn bind(&mut self, tree: &Ast) -> Result<Expr> {
        match tree {
            Ast::Identifier(name) => self.column(std::slice::from_ref(name)),
            Ast::CompoundIdentifier(names) => self.column(names),
            Ast::CompoundFieldAccess { root, access_chain } => self.access(root, access_chain),
            Ast::Value(value) => self.literal(&value.value),
            Ast::Collate { collation, .. } if !["C", "default"].contains(&split(collation).1.as_str()) => {
                unsupported(tree)
            }
            Ast::Nested(expr) | Ast::Collate { expr, .. } | Ast::UnaryOp { op: UnaryOperator::Plus, expr } => {
                self.expr(expr)
            }
            Ast::Cast { expr, data_type: ast::DataType::Char(None) | ast::DataType::Character(None), .. } => {
                let text = self.typed(expr, Type::TEXT)?;
                let first = self.scalar_function("left", vec![text, Expr::constant(Type::INT4, 1)])?;
                self.scalar_function("rtrim", vec![first])
            }
            Ast::Cast { kind: CastKind::Cast | CastKind::DoubleColon, expr, data_type, format: None, .. } => {
                let expr = self.expr(expr)?;
                let Some(kind) =
                    Type::named(&data_type.to_string()).filter(|kind| *kind != Type::FLOAT4 || expr.kind == *kind)
                else {
                    return unsupported(format!("a cast to {data_type}"));
                };
                self.uses_catalog |= kind.is_alias();
                self.cast(expr, kind)
            }
            Ast::UnaryOp { op: UnaryOperator::Minus, expr } => {
                let operand = self.expr(expr)?;
                self.binary(Expr::constant(Type::INT2, 0), &BinaryOperator::Minus, operand)
            }
            Ast::BinaryOp { left, op, right } => self.operation(left, op, right),
            Ast::Case { operand, conditions, else_result, .. } => {
                self.case(operand.as_deref(), conditions, else_result.as_deref())
            }
            Ast::Function(function) => self.function(function),
            Ast::Array(array) => {
                let elements = self.exprs(&array.elem)?;
                let (kind, elements) = self.unify(elements)?;
                Ok(Expr::call(kind.array_or_error()?, elements, |_, values| Ok(Value::Array(values.into()))))
            }
            Ast::Subquery(query) => {
                let (kind, values) = self.column_of(query)?;
                Ok(Expr::call(kind, vec![values], |_, values| match values[0].elements() {
                    [] => Ok(Value::Null),
                    [value] => Ok(value.clone()),
                    _ => Err(Error::new(
                        sql_state::CARDINALITY_VIOLATION,
                        "a subquery that is used as a value has several rows",
                    )),
                }))
            }
            Ast::Position { expr, r#in } => self.special_call("strpos", [Some(&**r#in), Some(&**expr)]),
            Ast::Substring { expr, substring_from: Some(from), substring_for, .. } => {
                self.special_call("substring", [Some(&**expr), Some(&**from), substring_for.as_deref()])
            }
            Ast::Trim { expr, trim_where, trim_what, trim_characters: None } => {
                let name = match trim_where {
                    Some(TrimWhereField::Leading) => "ltrim",
                    Some(TrimWhereField::Trailing) => "rtrim",
                    _ => "btrim",
                };
                self.special_call(name, [Some(&**expr), trim_what.as_deref()])
            }
            _ => self
                .predicate(tree)
                .map(|(predicate, is_negated)| if is_negated { negate(predicate) } else { predicate }),
        }
    }

    /// A condition, and whether it is to be negated.
    fn predicate(&mut self, tree: &Ast) -> Result<(Expr, bool)> {
        let is =
            |expr, value: Value| Expr::call(Type::BOOL, vec![expr], move |_, values| Ok((values[0] == value).into()));
        Ok(match tree {
            Ast::UnaryOp { op: UnaryOperator::Not, expr } => (self.typed(expr, Type::BOOL)?, true),
            Ast::IsNull(expr) | Ast::IsUnknown(expr) => (is(self.expr(expr)?, Value::Null), false),
            Ast::IsNotNull(expr) | Ast::IsNotUnknown(expr) => (is(self.expr(expr)?, Value::Null), true),
            Ast::IsTrue(expr) => (is(self.typed(expr, Type::BOOL)?, true.into()), false),
            Ast::IsNotTrue(expr) => (is(self.typed(expr, Type::BOOL)?, true.into()), true),
            Ast::IsFalse(expr) => (is(self.typed(expr, Type::BOOL)?, false.into()), false),
            Ast::IsNotFalse(expr) => (is(self.typed(expr, Type::BOOL)?, false.into()), true),
            Ast::IsDistinctFrom(left, right) | Ast::IsNotDistinctFrom(left, right) => {
                let sides = self.exprs([&**left, &**right])?;
                let same =
                    Expr::call(Type::BOOL, self.unify(sides)?.1, |_, values| Ok((values[0] == values[1]).into()));
                (same, matches!(tree, Ast::IsDistinctFrom(..)))
            }
            Ast::Between { expr, negated, low, high } => {
                let above = self.operation(expr, &BinaryOperator::GtEq, low)?;
                let below = self.operation(expr, &BinaryOperator::LtEq, high)?;
                (self.binary(above, &BinaryOperator::And, below)?, *negated)
            }
            Ast::InList { expr, list, negated } => {
                let all = self.exprs(std::iter::once(&**expr).chain(list))?;
                let mut list = self.unify(all)?.1;
                let left = list.remove(0);
                let list = Expr::call(Type::ANY, list, |_, values| Ok(Value::Array(values.into())));
                (quantify(left, &BinaryOperator::Eq, list, true)?, *negated)
            }
            Ast::InSubquery { expr, subquery, negated } => {
                (self.with_rows(expr, &BinaryOperator::Eq, subquery, true)?, *negated)
            }
            Ast::AnyOp { left, compare_op, right, .. } => (self.with_elements(left, compare_op, right, true)?, false),
            Ast::AllOp { left, compare_op, right } => (self.with_elements(left, compare_op, right, false)?, false),
            Ast::Like { negated, any: false, expr, pattern, escape_char }
            | Ast::ILike { negated, any: false, expr, pattern, escape_char } => {
                let escape = escape_char
                    .clone()
                    .and_then(|value| value.into_string())
                    .map_or(Some('\\'), |text| text.chars().next());
                (self.like(expr, pattern, escape, matches!(tree, Ast::ILike { .. }))?, *negated)
            }
            Ast::Exists { subquery, negated } => {
                let query = self.subquery(subquery)?;
                (
                    Expr::new(Type::BOOL, query.reads.clone(), move |context| {
                        Ok(query.rows(context)?.is_empty().into())
                    }),
                    !negated,
                )
            }
            _ => return unsupported(tree),
        })
    }

    pub(crate) fn exprs<'a>(&mut self, trees: impl IntoIterator<Item = &'a Ast>) -> Result<Vec<Expr>> {
        trees.into_iter().map(|tree| self.expr(tree)).collect()
    }

    pub(super) fn typed(&mut self, tree: &Ast, kind: Type) -> Result<Expr> {
        let expr = self.expr(tree)?;
        self.coerce(expr, kind)
    }

    /// An implicit cast.
    pub(crate) fn coerce(&mut self, expr: Expr, kind: Type) -> Result<Expr> {
        if kind == Type::ANY {
            return Ok(expr);
        }
        if kind != Type::REGCLASS || expr.kind.class() != Class::Text {
            kind.common(expr.kind)?;
        }
        self.cast(expr, kind)
    }

    pub(crate) fn cast(&mut self, expr: Expr, to: Type) -> Result<Expr> {
        let from = expr.kind;
        if let Shape::Parameter(index) = expr.shape
            && self.parameters[index] == Type::UNKNOWN
        {
            self.parameters[index] = to;
        }
        if from == to || matches!(expr.shape, Shape::Null) || (from.class() == Class::Text && to == Type::TEXT) {
            return Ok(Expr { kind: to, ..expr });
        }
        if to.element().unwrap_or(to).class() == Class::Opaque {
            return unsupported(format!("a cast to {}", to.sql_name()));
        }
        Ok(Expr::new(to, expr.reads.clone(), move |context| context.convert(expr.value(context)?, from, to)))
    }

    /// Converts all to their common type.
    pub(crate) fn unify(&mut self, all: Vec<Expr>) -> Result<(Type, Vec<Expr>)> {
        let kind = all.iter().try_fold(Type::UNKNOWN, |kind, expr| kind.common(expr.kind))?.resolved();
        Ok((kind, all.into_iter().map(|expr| self.cast(expr, kind)).collect::<Result<_>>()?))
    }

    fn operation(&mut self, left: &Ast, operator: &BinaryOperator, right: &Ast) -> Result<Expr> {
        // These are LIKE and ILIKE, as pgJDBC writes them.
        let symbol = symbol(operator);
        if matches!(symbol.as_str(), "~~" | "~~*" | "!~~" | "!~~*") {
            let is_match = self.like(left, right, Some('\\'), symbol.ends_with('*'))?;
            return Ok(if symbol.starts_with('!') { negate(is_match) } else { is_match });
        }
        let left = self.expr(left)?;
        let right = self.expr(right)?;
        self.binary(left, operator, right)
    }

    /// A function with a syntax of its own.
    fn special_call<const N: usize>(&mut self, name: &str, arguments: [Option<&Ast>; N]) -> Result<Expr> {
        let arguments = self.exprs(arguments.into_iter().flatten())?;
        self.scalar_function(name, arguments)
    }

    fn column(&mut self, names: &[Ident]) -> Result<Expr> {
        let mut parts = names.iter().rev().map(folded);
        let name = parts.next().unwrap_or_default();
        let table = parts.next();
        for scope in self.outer_scopes.iter().chain([&self.scope]).rev() {
            let named = scope.columns.iter().filter(|column| column.name == name);
            let mut found =
                named.filter(|column| table.as_ref().map_or(!column.is_merged, |table| *table == column.table));
            match (found.next(), found.next()) {
                (Some(column), None) => return Ok(column.expr.clone()),
                (Some(_), Some(_)) => {
                    return Err(Error::new(
                        sql_state::SYNTAX_ERROR,
                        format!("column \"{name}\" is ambiguous; name its table"),
                    ));
                }
                _ => (),
            }
        }
        if table.is_none() && ["current_schema", "current_role"].contains(&name.as_str()) {
            return self.scalar_function(&name, Vec::new());
        }
        let full = names.iter().map(folded).collect::<Vec<_>>().join(".");
        Err(Error::new(sql_state::UNDEFINED_COLUMN, format!("column \"{full}\" does not exist")))
    }

    fn literal(&mut self, value: &ast::Value) -> Result<Expr> {
        match value {
            ast::Value::Null => Ok(Expr::constant(Type::UNKNOWN, Value::Null)),
            ast::Value::Boolean(truth) => Ok(Expr::constant(Type::BOOL, *truth)),
            ast::Value::Number(digits, _) if let Ok(number) = digits.parse::<i64>() => {
                Ok(Expr::constant(if i32::try_from(number).is_ok() { Type::INT4 } else { Type::INT8 }, number))
            }
            ast::Value::SingleQuotedString(text) | ast::Value::EscapedStringLiteral(text) => {
                Ok(Expr::constant(Type::UNKNOWN, text))
            }
            ast::Value::DollarQuotedString(text) => Ok(Expr::constant(Type::UNKNOWN, &text.value)),
            ast::Value::Placeholder(name) if let Ok(number @ 1..) = name.trim_start_matches('$').parse::<u16>() => {
                let index = usize::from(number) - 1;
                self.parameters.resize(self.parameters.len().max(index + 1), Type::UNKNOWN);
                let text = Expr::new(Type::UNKNOWN, Reads::new(), move |context| {
                    Ok(context.parameters.get(index).cloned().into())
                });
                self.cast(Expr { shape: Shape::Parameter(index), ..text }, self.parameters[index])
            }
            _ => unsupported(format!("the literal {value}")),
        }
    }

    /// Subscripts, and the fields of a result of `_pg_expandarray`.
    fn access(&mut self, root: &Ast, mut chain: &[AccessExpr]) -> Result<Expr> {
        let mut expr = if let Ast::Identifier(first) = root {
            let mut names = vec![first.clone()];
            while let [AccessExpr::Dot(Ast::Identifier(name)), rest @ ..] = chain {
                names.push(name.clone());
                chain = rest;
            }
            self.column(&names)?
        } else {
            self.expr(root)?
        };
        for step in chain {
            let (kind, index) = match step {
                AccessExpr::Subscript(Subscript::Index { index }) => {
                    (expr.kind.element_or_error()?, self.typed(index, Type::INT4)?)
                }
                AccessExpr::Dot(Ast::Identifier(name))
                    if expr.kind == Type::RECORD
                        && let Some(index) = ["x", "n"].iter().position(|field| *field == folded(name)) =>
                {
                    (Type::INT4, Expr::constant(Type::INT4, index + 1))
                }
                _ => return unsupported(format!("{root}{step}")),
            };
            let lower_bound = expr.kind.lower_bound();
            expr = Expr::strict(kind, vec![expr, index], move |_, values| {
                let index = usize::try_from(values[1].integer() - lower_bound).ok();
                Ok(index.and_then(|index| values[0].elements().get(index).cloned()).into())
            });
        }
        Ok(expr)
    }

    fn case(&mut self, operand: Option<&Ast>, arms: &[ast::CaseWhen], otherwise: Option<&Ast>) -> Result<Expr> {
        let mut conditions = Vec::new();
        for arm in arms {
            conditions.push(match operand {
                Some(operand) => self.operation(operand, &BinaryOperator::Eq, &arm.condition)?,
                None => self.typed(&arm.condition, Type::BOOL)?,
            });
        }
        conditions.push(Expr::constant(Type::BOOL, true));
        let results = self.exprs(arms.iter().map(|arm| &arm.result).chain(otherwise))?;
        let (kind, results) = self.unify(results)?;
        Ok(Expr::new(kind, reads_of(conditions.iter().chain(&results)), move |context| {
            for (condition, result) in conditions.iter().zip(&results) {
                if condition.is_true(context)? {
                    return result.value(context);
                }
            }
            Ok(Value::Null)
        }))
    }

    /// The type of a subquery's only column, and its values as an array.
    pub(super) fn column_of(&mut self, tree: &ast::Query) -> Result<(Type, Expr)> {
        let query = self.subquery(tree)?;
        let [(_, kind)] = query.columns[..] else { return unsupported("a subquery with several columns as a value") };
        let values = Expr::new(Type::ANY, query.reads.clone(), move |context| {
            Ok(query.rows(context)?.iter().map(|row| row[0].clone()).collect())
        });
        Ok((kind, values))
    }

    fn with_rows(&mut self, left: &Ast, operator: &BinaryOperator, query: &ast::Query, is_any: bool) -> Result<Expr> {
        let left = self.expr(left)?;
        let (kind, values) = self.column_of(query)?;
        let kind = kind.common(left.kind)?;
        quantify(self.cast(left, kind)?, operator, values, is_any)
    }

    fn with_elements(&mut self, left: &Ast, operator: &BinaryOperator, right: &Ast, is_any: bool) -> Result<Expr> {
        if let Ast::Subquery(query) = right {
            return self.with_rows(left, operator, query, is_any);
        }
        let left = self.expr(left)?;
        let mut right = self.expr(right)?;
        if right.kind == Type::UNKNOWN {
            right = self.cast(right, left.kind.array_or_error()?)?;
        }
        let kind = right.kind.element_or_error()?.common(left.kind)?;
        quantify(self.cast(left, kind)?, operator, right, is_any)
    }
}
