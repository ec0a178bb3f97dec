//! Finds a scalar function by its name and arguments. Those that take any type are here.

mod sets;
mod system;
mod text;

use crate::catalog::identifiers::split;
use crate::eval::{Binder, Context, Expr, reads_of};
use crate::types::{Class, Type};
use crate::value::Value;
use crate::{Result, unsupported};
use sqlparser::ast::ObjectName;

type Body = fn(&Context<'_>, &[Value]) -> Result<Value>;
/// Names, the types of the arguments, how many of them are required, and the type of the result. It is null if an argument is.
struct Function(&'static str, &'static [Type], usize, Type, Body);

pub(crate) fn function_name(name: &ObjectName) -> Result<String> {
    match split(name) {
        (Some(schema), _) if schema != "pg_catalog" && schema != "information_schema" => unsupported(name),
        (_, last) => Ok(last),
    }
}

fn find(functions: &'static [Function], name: &str, arguments: &[Expr]) -> Option<&'static Function> {
    let accepts = |(kind, argument): (&Type, &Expr)| {
        matches!(*kind, Type::ANY | Type::REGCLASS) || kind.common(argument.kind).is_ok()
    };
    functions.iter().find(|Function(names, types, required, ..)| {
        (*required..=types.len()).contains(&arguments.len())
            && names.split(' ').any(|known| known == name)
            && types.iter().zip(arguments).all(accepts)
    })
}

impl Binder {
    pub(crate) fn scalar_function(&mut self, name: &str, arguments: Vec<Expr>) -> Result<Expr> {
        let system = find(system::FUNCTIONS, name, &arguments);
        self.uses_catalog |= system.is_some();
        match system.or_else(|| find(text::FUNCTIONS, name, &arguments)) {
            Some(Function(_, types, _, result, body)) => {
                Ok(Expr::strict(*result, self.coerce_all(&arguments, types)?, *body))
            }
            None if arguments.first().is_some_and(|first| first.kind.class() == Class::Array) => {
                self.array_function(name, arguments)
            }
            None => self.generic_function(name, arguments),
        }
    }

    fn coerce_all(&mut self, arguments: &[Expr], types: &[Type]) -> Result<Vec<Expr>> {
        arguments.iter().zip(types).map(|(argument, kind)| self.coerce(argument.clone(), *kind)).collect()
    }

    /// The functions that also take nulls.
    fn generic_function(&mut self, name: &str, arguments: Vec<Expr>) -> Result<Expr> {
        let ((kind, arguments), body): (_, Body) = match (name, arguments.len()) {
            ("coalesce", 1..) => {
                let (kind, arguments) = self.unify(arguments)?;
                return Ok(Expr::new(kind, reads_of(&arguments), move |context| {
                    let mut values = arguments.iter().map(|argument| argument.value(context));
                    values.find(|value| !matches!(value, Ok(Value::Null))).unwrap_or(Ok(Value::Null))
                }));
            }
            ("pg_typeof", 1) => return Ok(Expr::constant(Type::REGTYPE, arguments[0].kind.0)),
            ("nullif", 2) => {
                (self.unify(arguments)?, |_, values| Ok((values[0] != values[1]).then(|| values[0].clone()).into()))
            }
            ("least", 1..) => (self.unify(arguments)?, |_, values| Ok(values.iter().min().cloned().into())),
            ("greatest", 1..) => (self.unify(arguments)?, |_, values| {
                Ok(values.iter().filter(|value| !value.is_null()).max().cloned().into())
            }),
            ("concat", 1..) => (as_texts(arguments), |_, values| Ok(text::join(values, "").into())),
            ("concat_ws", 2..) => (as_texts(arguments), |_, values| {
                Ok((!values[0].is_null()).then(|| text::join(&values[1..], values[0].str())).into())
            }),
            ("format", 1..) => (as_texts(arguments), |_, values| text::format(&values[0], &values[1..])),
            ("format_type", 1 | 2) => {
                self.uses_catalog = true;
                ((Type::TEXT, self.coerce_all(&arguments, &[Type::OID, Type::INT4])?), |_, values| {
                    Ok(system::format_type(values))
                })
            }
            ("json_build_object", count)
                if count.is_multiple_of(2) && arguments.iter().all(|argument| argument.kind != Type::JSON) =>
            {
                ((Type::JSON, arguments), |_, values| {
                    let members =
                        values.chunks(2).map(|pair| (pair[0].text(Type::ANY).unwrap_or_default(), pair[1].json()));
                    Ok(members.collect::<serde_json::Value>().to_string().into())
                })
            }
            _ => {
                let types: Vec<_> = arguments.iter().map(|argument| argument.kind.sql_name()).collect();
                return unsupported(format!("the function {name}({})", types.join(", ")));
            }
        };
        Ok(Expr::call(kind, arguments, body))
    }

    fn array_function(&mut self, name: &str, arguments: Vec<Expr>) -> Result<Expr> {
        let kind = arguments[0].kind;
        let element = kind.element_or_error()?;
        let lower_bound = kind.lower_bound();
        Ok(match (name, arguments.len()) {
            ("cardinality", 1) => {
                Expr::strict(Type::INT4, arguments, |_, values| Ok(values[0].elements().len().into()))
            }
            ("array_length" | "array_lower" | "array_upper", 2) => {
                let name = name.to_owned();
                Expr::strict(Type::INT4, self.coerce_all(&arguments, &[kind, Type::INT4])?, move |_, values| {
                    Ok(match (name.as_str(), values[0].elements().len() as i64) {
                        (_, length) if length == 0 || values[1].integer() != 1 => Value::Null,
                        ("array_lower", _) => lower_bound.into(),
                        ("array_upper", length) => (lower_bound + length - 1).into(),
                        (_, length) => length.into(),
                    })
                })
            }
            ("array_to_string", 2) => {
                Expr::strict(Type::TEXT, self.coerce_all(&arguments, &[kind, Type::TEXT])?, move |context, values| {
                    Ok(text::join(context.with_names(values[0].clone(), kind)?.elements(), values[1].str()).into())
                })
            }
            ("array_position", 2) => {
                Expr::call(Type::INT4, self.coerce_all(&arguments, &[kind, element])?, move |_, values| {
                    Ok(values[0]
                        .elements()
                        .iter()
                        .position(|found| *found == values[1])
                        .map(|index| index as i64 + lower_bound)
                        .into())
                })
            }
            ("array_remove", 2) => Expr::call(kind, self.coerce_all(&arguments, &[kind, element])?, |_, values| {
                let kept = values[0].elements().iter().filter(|found| **found != values[1]);
                Ok(if values[0].is_null() { Value::Null } else { kept.cloned().collect() })
            }),
            ("array_cat" | "array_append", 2) => {
                let added = self.coerce(arguments[1].clone(), if name == "array_cat" { kind } else { element })?;
                self.concatenate(arguments[0].clone(), added)?
            }
            _ => self.generic_function(name, arguments)?,
        })
    }
}

/// Converts each to the text that a client would receive.
fn as_texts(arguments: Vec<Expr>) -> (Type, Vec<Expr>) {
    let as_text = |argument: Expr| {
        let kind = argument.kind;
        Expr::call(Type::TEXT, vec![argument], move |context, values| {
            Ok(context.with_names(values[0].clone(), kind)?.text(kind).into())
        })
    };
    (Type::TEXT, arguments.into_iter().map(as_text).collect())
}
