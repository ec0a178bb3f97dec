//! Set-returning functions.

use crate::Result;
use crate::catalog::identifiers::KEYWORDS;
use crate::eval::{Binder, Expr, Query, reads_of, values_of};
use crate::types::Type;
use crate::value::{Row, Value};

/// The function has no rows if an argument is null.
fn set(columns: &[(&str, Type)], arguments: Vec<Expr>, body: impl Fn(&[Value]) -> Vec<Row> + 'static) -> Query {
    let columns = columns.iter().map(|(name, kind)| ((*name).to_owned(), *kind)).collect();
    Query::new(columns, reads_of(&arguments), move |context| {
        let values = values_of(&arguments, context)?;
        Ok(if values.contains(&Value::Null) { Vec::new() } else { body(&values) })
    })
}

fn row<const N: usize>(values: [impl Into<Value>; N]) -> Row {
    values.into_iter().map(Into::into).collect()
}

impl Binder {
    /// `None` if there is no such function that returns a set.
    pub(crate) fn set_function(&mut self, name: &str, arguments: &[Expr]) -> Result<Option<Query>> {
        let query = match (name, arguments) {
            ("unnest", [array]) => set(&[(name, array.kind.element_or_error()?)], arguments.to_vec(), |values| {
                values[0].elements().iter().map(|element| row([element.clone()])).collect()
            }),
            ("generate_series", [first, last]) => {
                let kind = Type::INT4.common(first.kind)?.common(last.kind)?;
                set(&[(name, kind)], self.coerce_all(arguments, &[kind, kind])?, |values| {
                    (values[0].integer()..=values[1].integer()).map(|number| row([number])).collect()
                })
            }
            ("generate_subscripts", [array, _]) => {
                array.kind.element_or_error()?;
                let lower_bound = array.kind.lower_bound();
                set(&[(name, Type::INT4)], self.coerce_all(arguments, &[Type::ANY, Type::INT4])?, move |values| {
                    let count = if values[1].integer() == 1 { values[0].elements().len() } else { 0 };
                    (lower_bound..).take(count).map(|subscript| row([subscript])).collect()
                })
            }
            ("_pg_expandarray", [array]) => {
                let kind = Type::INT2.common(array.kind.element_or_error()?)?;
                set(&[("x", kind), ("n", Type::INT4)], arguments.to_vec(), |values| {
                    values[0]
                        .elements()
                        .iter()
                        .zip(1..)
                        .map(|(element, number)| row([element.clone(), Value::Integer(number)]))
                        .collect()
                })
            }
            ("pg_get_keywords", []) => set(&[("word", Type::TEXT), ("catcode", Type::CHAR)], Vec::new(), |_| {
                KEYWORDS.iter().map(|(word, category)| row([*word, *category])).collect()
            }),
            ("pg_options_to_table", [_]) => set(
                &[("option_name", Type::TEXT), ("option_value", Type::TEXT)],
                self.coerce_all(arguments, &[Type::TEXTS])?,
                |values| {
                    let options = values[0].elements().iter().map(|option| option.str().splitn(2, '='));
                    options.map(|mut parts| row([parts.next(), parts.next()])).collect()
                },
            ),
            // No table is partitioned in PostgreSQL's sense.
            ("pg_partition_ancestors", [_]) => {
                set(&[("relid", Type::REGCLASS)], self.coerce_all(arguments, &[Type::REGCLASS])?, |_| Vec::new())
            }
            ("pg_partition_tree", [_]) => {
                let columns = [
                    ("relid", Type::REGCLASS),
                    ("parentrelid", Type::REGCLASS),
                    ("isleaf", Type::BOOL),
                    ("level", Type::INT4),
                ];
                set(&columns, self.coerce_all(arguments, &[Type::REGCLASS])?, |_| Vec::new())
            }
            _ => return Ok(None),
        };
        self.uses_catalog |= name.contains("pg_");
        Ok(Some(query))
    }
}
