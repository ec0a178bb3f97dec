//! A catalog as a table of DataFusion.

use super::System;
use crate::sql::syntax::{self, string};
use async_trait::async_trait;
use datafusion::arrow::array::{ArrayRef, RecordBatch, StringArray};
use datafusion::arrow::compute::cast;
use datafusion::arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::ScalarValue;
use datafusion::datasource::memory::MemorySourceConfig;
use datafusion::error::Result;
use datafusion::logical_expr::{BinaryExpr, Expr, Operator, TableProviderFilterPushDown, TableType};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::sql::sqlparser::ast;
use pg_catalog::{Class, Relation, Type};
use postgres_wire::Binding;
use std::sync::Arc;

#[derive(Debug)]
struct CatalogProvider {
    system: Arc<System>,
    relation: &'static Relation,
}

impl System {
    pub(crate) fn provider(self: &Arc<Self>, relation: &'static Relation) -> Arc<dyn TableProvider> {
        Arc::new(CatalogProvider { system: Arc::clone(self), relation })
    }
}

pub(super) fn arrow_type(kind: Type) -> DataType {
    match kind.class() {
        Class::Bool => DataType::Boolean,
        Class::Integer if !kind.is_alias() => DataType::Int64,
        _ => DataType::Utf8,
    }
}

/// A filter that selects tables, so that only their columns are fetched.
fn condition(filter: &Expr) -> Option<ast::Expr> {
    let (template, sides) = match filter {
        Expr::Column(column)
            if ["attrelid", "table_catalog", "table_schema", "table_name"].contains(&column.name.as_str()) =>
        {
            return Some(ast::Expr::Identifier(ast::Ident::new(&column.name)));
        }
        Expr::Literal(value @ (ScalarValue::Utf8(Some(_)) | ScalarValue::Int64(Some(_))), _) => {
            return Some(string(value.to_string()));
        }
        Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq, right }) => ("$1 = $2", [left, right]),
        Expr::BinaryExpr(BinaryExpr { left, op: Operator::Or, right }) => ("$1 OR $2", [left, right]),
        Expr::Like(like) if !like.negated && like.escape_char.is_none() => ("$1 ILIKE $2", [&like.expr, &like.pattern]),
        _ => return None,
    };
    syntax::expression(template, &[condition(sides[0])?, condition(sides[1])?]).ok()
}

#[async_trait]
impl TableProvider for CatalogProvider {
    fn schema(&self) -> SchemaRef {
        let fields =
            self.relation.columns().iter().map(|column| Field::new(&column.name, arrow_type(column.kind), true));
        Arc::new(Schema::new(fields.collect::<Vec<_>>()))
    }

    fn table_type(&self) -> TableType {
        TableType::View
    }

    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        Ok(vec![TableProviderFilterPushDown::Inexact; filters.len()])
    }

    async fn scan(
        &self,
        _: &dyn Session,
        projection: Option<&Vec<usize>>,
        filters: &[Expr],
        _: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let conditions: Vec<_> = filters.iter().filter_map(condition).collect();
        let clauses: Vec<_> = (1..=conditions.len()).map(|number| format!(" AND ${number}")).collect();
        let template =
            format!("SELECT * FROM {}.{} WHERE true{}", self.relation.schema, self.relation.name, clauses.concat());
        let query = syntax::query(&template, &conditions)?;
        let rows = self.system.rows(&query, &Binding::default(), &[]).await?;
        let mut arrays: Vec<ArrayRef> = Vec::new();
        for (index, column) in self.relation.columns().iter().enumerate() {
            let texts: StringArray = rows.iter().map(|row| row[index].text(column.kind)).collect();
            arrays.push(cast(&texts, &arrow_type(column.kind))?);
        }
        let batch = RecordBatch::try_new(self.schema(), arrays)?;
        Ok(MemorySourceConfig::try_new_exec(&[vec![batch]], self.schema(), projection.cloned())?)
    }
}
