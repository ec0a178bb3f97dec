//! Binds the items of a `FROM` clause, and adds their columns to the scope.

use super::functions::function_name;
use super::join::{Cost, Group, Item};
use super::{Binder, Expr, Named, Query, Reads, reads_of, values_of};
use crate::catalog::identifiers::{folded, split};
use crate::catalog::relations::Relation;
use crate::catalog::rows::{self, Content, KEY_COLUMNS};
use crate::types::Type;
use crate::value::Value;
use crate::{Result, unsupported};
use postgres_wire::{Error, sql_state};
use sqlparser::ast::{self, BinaryOperator, JoinConstraint, JoinOperator, ObjectName, TableAlias, TableFactor};

impl Binder {
    pub(super) fn joined_tables(&mut self, tree: &ast::TableWithJoins) -> Result<Group> {
        let start = self.scope.columns.len();
        let mut group = self.factor(&tree.relation)?;
        for join in &tree.joins {
            let middle = self.scope.columns.len();
            let mut other = self.factor(&join.relation)?;
            let (constraint, is_outer, is_right) = match &join.join_operator {
                JoinOperator::Join(on) | JoinOperator::Inner(on) | JoinOperator::CrossJoin(on) => (on, false, false),
                JoinOperator::Left(on) | JoinOperator::LeftOuter(on) => (on, true, false),
                JoinOperator::Right(on) | JoinOperator::RightOuter(on) => (on, true, true),
                _ => return unsupported(join),
            };
            if is_right {
                std::mem::swap(&mut group, &mut other);
            }
            // The condition sees only the two sides.
            let earlier: Vec<_> = self.scope.columns.drain(..start).collect();
            match constraint {
                JoinConstraint::On(condition) => other.filter(self.typed(condition, Type::BOOL)?),
                JoinConstraint::Using(names) => self.using(names, middle - start, is_right, &mut other)?,
                JoinConstraint::Natural => return unsupported(join),
                JoinConstraint::None => (),
            }
            self.scope.columns.splice(..0, earlier);
            group.append(if is_outer { Group::of(Item::Optional(other)) } else { other });
        }
        Ok(group)
    }

    /// The columns of the right side start at `middle`.
    fn using(&mut self, names: &[ObjectName], middle: usize, is_right: bool, group: &mut Group) -> Result<()> {
        let mut merged = Vec::new();
        for name in names.iter().map(|name| split(name).1) {
            let take = |side: &mut [Named]| {
                let column = side.iter_mut().find(|column| column.name == name && !column.is_merged)?;
                column.is_merged = true;
                Some(column.expr.clone())
            };
            let (left, right) = self.scope.columns.split_at_mut(middle);
            let Some((left, right)) = take(left).zip(take(right)) else {
                return Err(Error::new(
                    sql_state::UNDEFINED_COLUMN,
                    format!("column \"{name}\" of USING is not in both tables"),
                ));
            };
            let expr = if is_right { right.clone() } else { left.clone() };
            merged.push(Named { table: String::new(), name, expr, is_merged: false });
            group.filter(self.binary(left, &BinaryOperator::Eq, right)?);
        }
        self.scope.columns.splice(..0, merged);
        Ok(())
    }

    fn factor(&mut self, tree: &TableFactor) -> Result<Group> {
        match tree {
            TableFactor::Table { name, alias, args: None, sample: None, .. } => self.table(name, alias.as_ref()),
            TableFactor::Table {
                name,
                alias,
                args: Some(ast::TableFunctionArgs { args, .. }),
                with_ordinality,
                ..
            }
            | TableFactor::Function { name, alias, args, with_ordinality, .. } => {
                let arguments = self.arguments(args)?;
                self.table_function(&function_name(name)?, arguments, *with_ordinality, alias.as_ref())
            }
            TableFactor::UNNEST { alias, array_exprs, with_offset: false, with_ordinality, .. } => {
                let arguments = self.exprs(array_exprs)?;
                self.table_function("unnest", arguments, *with_ordinality, alias.as_ref())
            }
            TableFactor::Derived { lateral, subquery, alias, sample: None } => {
                let hidden = if *lateral { Vec::new() } else { std::mem::take(&mut self.scope.columns) };
                let query = self.subquery(subquery)?;
                self.scope.columns.extend(hidden);
                Ok(self.scan(query, "", alias.as_ref(), Cost::InMemory))
            }
            TableFactor::NestedJoin { table_with_joins, alias: None } => self.joined_tables(table_with_joins),
            _ => unsupported(tree),
        }
    }

    fn table(&mut self, full_name: &ObjectName, alias: Option<&TableAlias>) -> Result<Group> {
        let (schema, name) = split(full_name);
        if let Some((_, query)) = self.common_tables.iter().rfind(|(known, _)| schema.is_none() && *known == name) {
            return Ok(self.scan(query.clone(), &name, alias, Cost::InMemory));
        }
        let Some(relation) = Relation::find(schema.as_deref().unwrap_or("pg_catalog"), &name) else {
            self.reads_topic = true;
            return unsupported(full_name);
        };
        self.uses_catalog = true;
        self.unqualified.extend(schema.is_none().then_some(relation.name));
        let columns = relation.columns().iter().map(|column| (column.name.clone(), column.kind)).collect();
        let group = match rows::content(relation) {
            Content::Empty => {
                self.scan(Query::new(columns, Reads::new(), |_| Ok(Vec::new())), &name, alias, Cost::Empty)
            }
            Content::Rows(generate) => {
                let query = Query::new(columns, Reads::new(), move |context| {
                    Ok(generate(context, relation)?.into_iter().map(|fields| relation.row(fields)).collect())
                });
                self.scan(query, &name, alias, Cost::InMemory)
            }
            Content::PerColumn => self.per_column(relation, columns, alias),
        };
        let table = alias.map_or(name, |alias| folded(&alias.name));
        let expr = Expr::constant(Type::OID, relation.oid);
        self.scope.columns.push(Named { table, name: "tableoid".to_owned(), expr, is_merged: true });
        Ok(group)
    }

    /// Two sources, the tables and the columns of the current one, so that conditions on the first apply before the second.
    fn per_column(
        &mut self,
        relation: &'static Relation,
        columns: Vec<(String, Type)>,
        alias: Option<&TableAlias>,
    ) -> Group {
        let source = self.new_source();
        let start = self.scope.columns.len();
        let tables = Query::new(Vec::new(), Reads::new(), move |context| rows::table_keys(context, relation));
        let query = Query::new(columns, [(source, 0)].into(), move |context| {
            rows::column_rows(context, relation, context.get((source, 0)).oid())
        });
        let mut group = self.scan(query, relation.name, alias, Cost::Fetched);
        group.items.push(Item::Scan { source, query: tables, cost: Cost::InMemory });
        for (key, name) in KEY_COLUMNS.into_iter().enumerate() {
            if let Some(position) = relation.position(name) {
                let column = &mut self.scope.columns[start + position];
                column.expr = Expr::column(column.expr.kind, source, key);
            }
        }
        group
    }

    fn table_function(
        &mut self,
        name: &str,
        arguments: Vec<Expr>,
        with_ordinality: bool,
        alias: Option<&TableAlias>,
    ) -> Result<Group> {
        let mut query = match self.set_function(name, &arguments)? {
            Some(query) => query,
            None => {
                let call = [self.scalar_function(name, arguments)?];
                let columns = vec![(name.to_owned(), call[0].kind)];
                Query::new(columns, reads_of(&call), move |context| Ok(vec![values_of(&call, context)?.into()]))
            }
        };
        if let ([(column, _)], Some(alias)) = (&mut query.columns[..], alias)
            && column == name
        {
            *column = folded(&alias.name);
        }
        if with_ordinality {
            let plain = query.clone();
            query.columns.push(("ordinality".to_owned(), Type::INT8));
            query = Query::new(query.columns, query.reads, move |context| {
                let rows = plain.rows(context)?;
                Ok(rows
                    .iter()
                    .zip(1..)
                    .map(|(row, number)| row.iter().cloned().chain([Value::Integer(number)]).collect())
                    .collect())
            });
        }
        Ok(self.scan(query, name, alias, Cost::InMemory))
    }

    pub(super) fn scan(&mut self, mut query: Query, name: &str, alias: Option<&TableAlias>, cost: Cost) -> Group {
        let source = self.new_source();
        let table = alias.map_or_else(|| name.to_owned(), |alias| folded(&alias.name));
        if let Some(alias) = alias {
            rename(&mut query, alias);
        }
        for (position, (name, kind)) in query.columns.iter().cloned().enumerate() {
            let expr = Expr::column(kind.resolved(), source, position);
            self.scope.columns.push(Named { table: table.clone(), name, expr, is_merged: false });
        }
        Group::of(Item::Scan { source, query, cost })
    }
}

pub(super) fn rename(query: &mut Query, alias: &TableAlias) {
    for ((name, _), column) in query.columns.iter_mut().zip(&alias.columns) {
        *name = folded(&column.name);
    }
}
