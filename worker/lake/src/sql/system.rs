//! Connects `pg_catalog` and `information_schema` to the topics that the caller may consume (ADR 0061).
//!
//! The crate `pg-catalog` evaluates a query that reads only them. For any other query, they are tables of DataFusion.

mod functions;
mod provider;

use crate::sql::error::{external, failed, for_client};
use crate::sql::output::Output;
use crate::sql::parameters::Parameters;
use crate::sql::request::Request;
use crate::sql::source::Source;
use crate::sql::topic::Topic;
use crate::sql::{names, syntax, types};
use base::{NamespaceName, TopicName};
use client::task::lock;
use datafusion::common::TableReference;
use datafusion::error::Result;
use datafusion::sql::sqlparser::ast::{Expr, Query, SelectItem, Statement};
use futures_util::stream::{self, StreamExt};
use pg_catalog::{Catalog, Column, Description, Outcome, Relation, Row, Session, Table};
use postgres_wire::{Binding, Error, sql_state};
use std::sync::{Arc, Mutex};

const CONCURRENT_TOPICS: usize = 32;
/// These names are catalogs in every namespace. A topic hides any other catalog whose name lacks `pg_catalog`.
const RESERVED: [&str; 8] =
    ["pg_am", "pg_attrdef", "pg_attribute", "pg_class", "pg_description", "pg_namespace", "pg_tables", "pg_type"];

pub(crate) enum Evaluation<'a> {
    Done(Output<'a>),
    /// For DataFusion. A query of the catalogs has the reason.
    Declined(Option<Error>),
}

#[derive(Debug)]
pub(crate) struct System {
    pub session: Session,
    source: Arc<Source>,
    namespace: NamespaceName,
    /// Like PostgreSQL's catalogs, those of a PostgreSQL client cover one database.
    has_one_tenant: bool,
    has_arrays: bool,
    catalog: Mutex<Catalog>,
}

impl System {
    pub(crate) fn new(request: &Request, namespace: &NamespaceName, role: &str, source: &Arc<Source>) -> Arc<Self> {
        let Binding { database, process_id, settings, cursors, .. } = request.postgres.clone().unwrap_or_default();
        let tenant = namespace.tenant().as_str().to_owned();
        let schema = namespace.local().to_owned();
        let session = Session { tenant, schema, role: role.to_owned(), database, process_id, settings, cursors };
        Arc::new(Self {
            catalog: Mutex::new(Catalog::new(session.clone())),
            session,
            source: Arc::clone(source),
            namespace: namespace.clone(),
            has_one_tenant: request.postgres.is_some(),
            has_arrays: request.has_arrays(),
        })
    }

    pub(crate) async fn evaluate<'a>(&self, request: &'a Request) -> Result<Evaluation<'a>> {
        let Ok(mut statement) = syntax::statement(&request.query) else { return Ok(Evaluation::Declined(None)) };
        let parameters = Parameters::new(request, &mut statement)?;
        let Statement::Query(mut query) = statement else { return Ok(Evaluation::Declined(None)) };
        let binding = Binding { types: parameters.declared_types(), ..request.postgres.clone().unwrap_or_default() };
        let mut description = match pg_catalog::describe(&query, &binding.types) {
            Some(Ok(description)) => description,
            declined => return Ok(Evaluation::Declined(declined.and_then(Result::err))),
        };
        for name in &description.unqualified {
            if self.is_hidden(name).await? {
                return Ok(Evaluation::Declined(None));
            }
        }
        self.source.directory.admit(None).await.map_err(external)?;
        if request.postgres.is_none() {
            name_by_expression(&mut query, &mut description);
        }
        let mut output = Output::of_catalog(request, &description)?;
        if !request.only_describes() {
            let values = parameters.texts(&description.parameters)?;
            output.push_catalog_rows(&self.rows(&query, &binding, &values).await?, &description)?;
        }
        Ok(Evaluation::Done(output))
    }

    /// `None` for the name of a topic.
    pub(crate) async fn relation(&self, name: &TableReference) -> Result<Option<&'static Relation>> {
        let table = name.table();
        let relation = Relation::find("pg_catalog", name.table());
        match name.schema() {
            Some(schema @ ("pg_catalog" | "information_schema")) => {
                Relation::find(schema, table).map(Some).ok_or_else(|| {
                    failed(
                        sql_state::UNDEFINED_TABLE,
                        format!("{schema}.{table} is not supported; pg_class lists the catalogs"),
                    )
                })
            }
            Some(_) => Ok(relation.filter(|_| RESERVED.contains(&table))),
            None => Ok(if relation.is_some() && self.is_hidden(table).await? { None } else { relation }),
        }
    }

    async fn is_hidden(&self, catalog: &str) -> Result<bool> {
        let Ok(topic) = TopicName::parse(&format!("persistent://{}/{catalog}", self.namespace)) else {
            return Ok(false);
        };
        if RESERVED.contains(&catalog) {
            return Ok(false);
        }
        match self.source.directory.authorize(&topic).await {
            Err(error) if !is_lasting(&error) => Err(external(error)),
            outcome => Ok(outcome.is_ok()),
        }
    }

    fn execute(&self, query: &Query, binding: &Binding, values: &[Option<String>]) -> Result<Outcome> {
        pg_catalog::execute(query, &lock(&self.catalog), binding, values).map_err(external)
    }

    /// Executes a query until the catalog has all that it reads.
    async fn rows(&self, query: &Query, binding: &Binding, values: &[Option<String>]) -> Result<Vec<Row>> {
        loop {
            match self.execute(query, binding, values)? {
                Outcome::Rows(rows) => return Ok(rows),
                Outcome::NeedsTables => {
                    let tenant = self.has_one_tenant.then(|| self.namespace.tenant());
                    let topics = self.source.directory.list(tenant).await.map_err(external)?;
                    let parts = |name: &TopicName| {
                        [name.tenant().as_str(), name.namespace().local(), name.local()].map(str::to_owned)
                    };
                    lock(&self.catalog).set_tables(topics.iter().map(parts).collect());
                }
                Outcome::NeedsColumns(tables) => self.fetch_columns(&tables).await?,
            }
        }
    }

    /// A topic that cannot be queried has no columns, so that it does not hide the others.
    async fn fetch_columns(&self, tables: &[Table]) -> Result<()> {
        let fetch = |index: usize| async move { (index, self.columns(&tables[index]).await) };
        let mut fetched = stream::iter(0..tables.len()).map(fetch).buffer_unordered(CONCURRENT_TOPICS).boxed();
        while let Some((index, columns)) = fetched.next().await {
            match columns {
                Err(error) if !is_lasting(&for_client(&error)) => return Err(error),
                columns => lock(&self.catalog).set_columns(&tables[index], columns.unwrap_or_default()),
            }
        }
        Ok(())
    }

    async fn columns(&self, table: &Table) -> Result<Vec<Column>> {
        let name = TopicName::parse(&format!("persistent://{}/{}/{}", table.tenant, table.schema, table.name))
            .map_err(|error| failed(sql_state::UNDEFINED_TABLE, error))?;
        let authorized = Topic::authorize(&self.source, name).await?;
        let topic = Box::pin(Topic::open(&self.source, authorized)).await?;
        Ok(topic.schema.fields().iter().map(|field| types::column(field, self.has_arrays)).collect())
    }
}

/// Whether a topic is missing, forbidden or without a usable schema, rather than unavailable.
fn is_lasting(error: &Error) -> bool {
    matches!(error.http_status(), 400 | 403 | 404)
}

/// If DataFusion cannot plan a query of the catalogs either, the reason for declining it is the more useful one.
pub(crate) fn clearer(error: Error, declined: Option<Error>) -> Error {
    let planning = [sql_state::SYNTAX_ERROR, sql_state::FEATURE_NOT_SUPPORTED];
    declined.filter(|_| planning.contains(&error.sql_state.as_str())).unwrap_or(error)
}

/// Over HTTP, a computed column without an alias is named by its expression, as in `names::assign`.
fn name_by_expression(query: &mut Query, description: &mut Description) {
    let Some(select) = names::first_select(&mut query.body) else { return };
    let rename = |(item, column): (&SelectItem, &mut (String, pg_catalog::Type))| {
        match item {
            SelectItem::UnnamedExpr(Expr::Identifier(_) | Expr::CompoundIdentifier(_))
            | SelectItem::ExprWithAlias { .. } => (),
            SelectItem::UnnamedExpr(expr) => column.0 = expr.to_string(),
            _ => return None,
        }
        Some(())
    };
    // From each end up to a wildcard.
    _ = select.projection.iter().zip(description.columns.iter_mut()).try_for_each(rename);
    _ = select.projection.iter().rev().zip(description.columns.iter_mut().rev()).try_for_each(rename);
}
