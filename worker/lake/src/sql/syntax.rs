//! Parses SQL, and builds pieces of syntax trees. A client's text enters a tree only as a node, never as SQL.

use crate::sql::error::{failed, syntax_error};
use crate::sql::grammar::Grammar;
use datafusion::error::{DataFusionError, Result};
use datafusion::sql::sqlparser::ast::{
    BinaryOperator, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, Ident, ObjectName, Query,
    Statement, Value, VisitMut, VisitorMut,
};
use datafusion::sql::sqlparser::parser::{Parser, ParserError};
use postgres_wire::sql_state;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::{iter, mem};

/// Longer chains of OR are balanced.
const CHAIN_OPERANDS_MAX: usize = 32;

type Flow = ControlFlow<DataFusionError>;

fn flow(result: Result<()>) -> Flow {
    result.map_or_else(ControlFlow::Break, ControlFlow::Continue)
}

fn parse<T>(text: &str, part: impl FnOnce(&mut Parser<'_>) -> Result<T, ParserError>) -> Result<T> {
    Parser::new(&Grammar)
        .try_with_sql(text)
        .and_then(|mut parser| part(&mut parser))
        .map_err(|error| syntax_error(&error))
}

pub(crate) fn statement(text: &str) -> Result<Statement> {
    let statements = parse(text.trim_start_matches('\u{feff}'), |parser| parser.parse_statements())?;
    let [mut statement] = <[_; 1]>::try_from(statements).map_err(|all| {
        failed(sql_state::SYNTAX_ERROR, format!("the query has {} statements; send exactly one", all.len()))
    })?;
    let mut rewriter =
        Rewriter { before_expression: balance_chain, on_query: &mut |_| Ok(()), on_expression: &mut |_| Ok(None) };
    statement.visit(&mut rewriter).break_value().map_or(Ok(statement), Err)
}

/// Turns a long chain of OR into a balanced tree with the same order, because planning is quadratic in the depth.
/// The optimizer would undo that for AND.
fn balance_chain(chain: &mut Expr) {
    let mut links = iter::successors(Some(&*chain), |link| match link {
        Expr::BinaryOp { left, op: BinaryOperator::Or, .. } => Some(&**left),
        _ => None,
    });
    if links.nth(CHAIN_OPERANDS_MAX).is_none() {
        return;
    }
    let take = |expr: &mut Expr| mem::replace(expr, Expr::value(Value::Null));
    let mut rest = take(chain);
    let mut operands = Vec::new();
    while let Expr::BinaryOp { left, op: BinaryOperator::Or, right } = &mut rest {
        operands.push(take(right));
        rest = take(left);
    }
    *chain = balanced_or(rest, operands);
}

/// `others` are in reverse order.
fn balanced_or(first: Expr, mut others: Vec<Expr>) -> Expr {
    let of_left = others.split_off(others.len().div_ceil(2));
    let Some(middle) = others.pop() else { return first };
    let left = balanced_or(first, of_left);
    let right = balanced_or(middle, others);
    Expr::BinaryOp { left: Box::new(left), op: BinaryOperator::Or, right: Box::new(right) }
}

/// Like [`expression`].
pub(crate) fn query(template: &str, arguments: &[Expr]) -> Result<Box<Query>> {
    filled(parse(template, |parser| parser.parse_query())?, arguments)
}

/// `template` refers to its arguments as `$1`, `$2` and so on.
pub(crate) fn expression(template: &str, arguments: &[Expr]) -> Result<Expr> {
    filled(parse(template, |parser| parser.parse_expr())?, arguments)
}

fn filled<T: VisitMut>(mut tree: T, arguments: &[Expr]) -> Result<T> {
    let missing = || failed(sql_state::SYNTAX_ERROR, "a function has too few arguments");
    replace_placeholders(&mut tree, &mut |index| arguments.get(index).cloned().map(Some).ok_or_else(missing))?;
    Ok(tree)
}

/// `replacement` takes an index from 0, and returns `None` to keep the placeholder.
pub(crate) fn replace_placeholders(
    tree: &mut impl VisitMut,
    replacement: &mut dyn FnMut(usize) -> Result<Option<Expr>>,
) -> Result<()> {
    rewrite(tree, &mut |_| Ok(()), &mut |expr| {
        let Expr::Value(value) = expr else { return Ok(None) };
        let Value::Placeholder(name) = &value.value else { return Ok(None) };
        let index = name.strip_prefix('$').and_then(|number| number.parse::<u16>().ok()?.checked_sub(1));
        replacement(
            index
                .ok_or_else(|| failed(sql_state::SYNTAX_ERROR, format!("{name} is not a parameter; use $1 to $65535")))?
                .into(),
        )
    })
}

/// Calls `on_query` before the parts of each query, and `on_expression` after those of each expression, which it may replace.
pub(crate) fn rewrite(
    tree: &mut impl VisitMut,
    on_query: &mut dyn FnMut(&mut Query) -> Result<()>,
    on_expression: &mut dyn FnMut(&mut Expr) -> Result<Option<Expr>>,
) -> Result<()> {
    tree.visit(&mut Rewriter { before_expression: |_| (), on_query, on_expression }).break_value().map_or(Ok(()), Err)
}

/// The only visitor, because each one compiles a walk of the whole grammar.
struct Rewriter<'a> {
    before_expression: fn(&mut Expr),
    on_query: &'a mut dyn FnMut(&mut Query) -> Result<()>,
    on_expression: &'a mut dyn FnMut(&mut Expr) -> Result<Option<Expr>>,
}

impl VisitorMut for Rewriter<'_> {
    type Break = DataFusionError;

    fn pre_visit_query(&mut self, query: &mut Query) -> Flow {
        flow((self.on_query)(query))
    }

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> Flow {
        (self.before_expression)(expr);
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> Flow {
        flow((self.on_expression)(expr).map(|replacement| {
            if let Some(replacement) = replacement {
                *expr = replacement;
            }
        }))
    }
}

pub(crate) fn string(text: impl Into<String>) -> Expr {
    Expr::value(Value::SingleQuotedString(text.into()))
}

/// A name without quotes is in lower case.
pub(crate) fn folded(name: &Ident) -> String {
    if name.quote_style.is_some() { name.value.clone() } else { name.value.to_ascii_lowercase() }
}

pub(crate) fn parts(name: &ObjectName) -> Vec<String> {
    name.0.iter().filter_map(|part| part.as_ident()).map(folded).collect()
}

/// The name of a function, type or catalog, without `pg_catalog`.
pub(crate) fn built_in(name: &ObjectName) -> String {
    parts(name).join(".").trim_start_matches("pg_catalog.").to_owned()
}

/// The arguments without a name.
pub(crate) fn arguments(function: &Function) -> Vec<Expr> {
    let FunctionArguments::List(list) = &function.args else { return Vec::new() };
    let positional = |argument: &FunctionArg| match argument {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some(expr.clone()),
        _ => None,
    };
    list.args.iter().filter_map(positional).collect()
}

/// The columns that a tree may refer to, as `column` or `table.column`.
pub(crate) fn references(tree: &mut impl VisitMut) -> Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    rewrite(tree, &mut |_| Ok(()), &mut |expr| {
        match expr {
            Expr::Identifier(name) => names.extend([folded(name)]),
            Expr::CompoundIdentifier(parts) => {
                names.extend(parts.windows(2).map(|pair| format!("{}.{}", folded(&pair[0]), folded(&pair[1]))))
            }
            _ => (),
        }
        Ok(None)
    })?;
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_balanced_chain_keeps_its_operands_in_order() {
        for count in 1..100 {
            let operands: Vec<_> = (0..count).map(|index| format!("a{index} AND b")).collect();
            let text = format!("SELECT {}", operands.join(" OR "));
            assert_eq!(statement(&text).unwrap().to_string(), text);
        }
    }
}
