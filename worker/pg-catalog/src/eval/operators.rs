//! Logic, comparisons, patterns, integer arithmetic and concatenation.

use super::{Binder, Context, Expr, Shape, reads_of};
use crate::types::{Class, Type};
use crate::value::Value;
use crate::{Result, invalid, unsupported};
use sqlparser::ast::{self, BinaryOperator};
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::rc::Rc;

/// Takes two values that are not null.
type Test = fn(&Context<'_>, &Value, &Value) -> Result<bool>;

/// Also for `OPERATOR(pg_catalog.~)`.
pub(super) fn symbol(operator: &BinaryOperator) -> String {
    match operator {
        BinaryOperator::PGCustomBinaryOperator(parts) => parts.last().cloned().unwrap_or_default(),
        other => other.to_string(),
    }
}

fn test(symbol: &str, kind: Type) -> Result<Test> {
    Ok(match (symbol, kind.class()) {
        ("=", _) => |_, left, right| Ok(left == right),
        ("<>", _) => |_, left, right| Ok(left != right),
        ("<", _) => |_, left, right| Ok(left < right),
        ("<=", _) => |_, left, right| Ok(left <= right),
        (">", _) => |_, left, right| Ok(left > right),
        (">=", _) => |_, left, right| Ok(left >= right),
        ("~", Class::Text) => |context, text, pattern| Ok(context.regex(pattern.str(), false)?.is_match(text.str())),
        ("~*", Class::Text) => |context, text, pattern| Ok(context.regex(pattern.str(), true)?.is_match(text.str())),
        ("!~", Class::Text) => |context, text, pattern| Ok(!context.regex(pattern.str(), false)?.is_match(text.str())),
        ("!~*", Class::Text) => |context, text, pattern| Ok(!context.regex(pattern.str(), true)?.is_match(text.str())),
        ("@>", Class::Array) => |_, left, right| Ok(right.elements().iter().all(|element| contains(left, element))),
        ("<@", Class::Array) => |_, left, right| Ok(left.elements().iter().all(|element| contains(right, element))),
        ("&&", Class::Array) => |_, left, right| Ok(left.elements().iter().any(|element| contains(right, element))),
        _ => return unsupported(format!("the operator {symbol} for {}", kind.sql_name())),
    })
}

fn contains(array: &Value, element: &Value) -> bool {
    !element.is_null() && array.elements().contains(element)
}

pub(super) fn negate(condition: Expr) -> Expr {
    Expr::call(Type::BOOL, vec![condition], |_, values| Ok(values[0].truth().map(|truth| !truth).into()))
}

/// `left operator ANY (array)`, or `ALL`.
pub(super) fn quantify(left: Expr, operator: &BinaryOperator, array: Expr, is_any: bool) -> Result<Expr> {
    let test = test(&symbol(operator), left.kind)?;
    // Tools list thousands of tables after IN.
    let constants =
        (is_any && *operator == BinaryOperator::Eq && array.reads.is_empty()).then(OnceCell::<BTreeSet<Value>>::new);
    Ok(Expr::call(Type::BOOL, vec![left, array], move |context, values| {
        let left = &values[0];
        let elements = values[1].elements();
        let mut is_unknown = values[1].is_null();
        if let Some(constants) = constants.as_ref().filter(|_| !left.is_null() && !is_unknown) {
            let constants = constants.get_or_init(|| elements.iter().cloned().collect());
            let is_found = constants.contains(left);
            return Ok((is_found || !constants.contains(&Value::Null)).then_some(is_found).into());
        }
        for element in elements {
            if left.is_null() || element.is_null() {
                is_unknown = true;
            } else if test(context, left, element)? == is_any {
                return Ok(is_any.into());
            }
        }
        Ok((!is_unknown).then_some(!is_any).into())
    }))
}

/// `OR` if one true side decides the result, and `AND` if a false one does.
fn connect(sides: Rc<[Expr; 2]>, decisive: bool) -> Expr {
    let shape = if decisive { Shape::Other } else { Shape::And(Rc::clone(&sides)) };
    let expr = Expr::new(Type::BOOL, reads_of(sides.iter()), move |context| {
        let left = sides[0].value(context)?;
        if left.truth() == Some(decisive) {
            return Ok(left);
        }
        let right = sides[1].value(context)?;
        Ok(if right.truth() == Some(!decisive) { left } else { right })
    });
    Expr { shape, ..expr }
}

impl Binder {
    pub(super) fn binary(&mut self, left: Expr, operator: &BinaryOperator, right: Expr) -> Result<Expr> {
        let symbol = symbol(operator);
        let compute: fn(i64, i64) -> Option<i64> = match symbol.as_str() {
            "AND" | "OR" => {
                return Ok(connect(
                    Rc::new([self.coerce(left, Type::BOOL)?, self.coerce(right, Type::BOOL)?]),
                    symbol == "OR",
                ));
            }
            "||" => return self.concatenate(left, right),
            "+" => i64::checked_add,
            "-" => i64::checked_sub,
            "*" => i64::checked_mul,
            "/" => i64::checked_div,
            "%" => i64::checked_rem,
            "&" => |left, right| Some(left & right),
            "|" => |left, right| Some(left | right),
            "<<" => |left, right| left.checked_shl(right.try_into().ok()?),
            ">>" => |left, right| left.checked_shr(right.try_into().ok()?),
            _ => return self.compare(left, &symbol, right),
        };
        let (kind, sides) = self.unify(vec![left, right])?;
        if ![Type::INT2, Type::INT4, Type::INT8].contains(&kind) {
            return unsupported(format!("the operator {symbol} for {}", kind.sql_name()));
        }
        Ok(Expr::strict(kind, sides, move |_, values| match compute(values[0].integer(), values[1].integer()) {
            None if values[1].integer() == 0 => Err(invalid("division by zero")),
            result => Value::in_range(result, kind),
        }))
    }

    fn compare(&mut self, left: Expr, symbol: &str, right: Expr) -> Result<Expr> {
        let kind = left.kind.common(right.kind)?.resolved();
        // A pattern is not cut to the single character of a "char".
        let kind = if kind == Type::CHAR && symbol.contains('~') { Type::TEXT } else { kind };
        let test = test(symbol, kind)?;
        let sides = [self.cast(left, kind)?, self.cast(right, kind)?];
        let expr = Expr::strict(Type::BOOL, sides.to_vec(), move |context, values| {
            Ok(test(context, &values[0], &values[1])?.into())
        });
        Ok(if symbol == "=" { Expr { shape: Shape::Equal(Rc::new(sides)), ..expr } } else { expr })
    }

    pub(crate) fn concatenate(&mut self, left: Expr, right: Expr) -> Result<Expr> {
        if left.kind.class() != Class::Array && right.kind.class() != Class::Array {
            let sides = vec![self.cast(left, Type::TEXT)?, self.cast(right, Type::TEXT)?];
            return Ok(Expr::strict(Type::TEXT, sides, |_, values| {
                Ok([values[0].str(), values[1].str()].concat().into())
            }));
        }
        let as_array = |side: Expr| -> Result<Expr> {
            if side.kind.class() == Class::Array || side.kind == Type::UNKNOWN {
                return Ok(side);
            }
            Ok(Expr::call(side.kind.array_or_error()?, vec![side], |_, values| Ok(Value::Array(values.into()))))
        };
        let (kind, sides) = self.unify(vec![as_array(left)?, as_array(right)?])?;
        Ok(Expr::call(kind, sides, |_, values| {
            Ok(if values.iter().all(Value::is_null) {
                Value::Null
            } else {
                values.iter().flat_map(Value::elements).cloned().collect()
            })
        }))
    }

    pub(super) fn like(
        &mut self,
        text: &ast::Expr,
        pattern: &ast::Expr,
        escape: Option<char>,
        ignores_case: bool,
    ) -> Result<Expr> {
        let text = self.typed(text, Type::TEXT)?;
        let pattern = self.typed(pattern, Type::TEXT)?;
        let regex =
            Expr::strict(
                Type::TEXT,
                vec![pattern],
                move |_, values| Ok(like_as_regex(values[0].str(), escape)?.into()),
            );
        self.compare(text, if ignores_case { "~*" } else { "~" }, regex)
    }
}

fn like_as_regex(pattern: &str, escape: Option<char>) -> Result<String> {
    let mut characters = pattern.chars();
    let mut regex = "^".to_owned();
    while let Some(character) = characters.next() {
        match character {
            _ if Some(character) == escape => {
                let escaped = characters
                    .next()
                    .ok_or_else(|| invalid("a LIKE pattern must not end with its escape character"))?;
                regex.push_str(&regex::escape(&escaped.to_string()));
            }
            '%' => regex.push_str(".*"),
            '_' => regex.push('.'),
            other => regex.push_str(&regex::escape(&other.to_string())),
        }
    }
    Ok(regex + "$")
}
