//! Executes operations in their order, and finds those that the table refuses by bisection.

use super::operation::{Action, Operation, Rejected};
use super::statement::{self, Statement};
use super::table::Table;
use crate::framework::Error;
use crate::postgres::database::Database;
use crate::postgres::settings::UnknownFields;
use futures_util::FutureExt;
use tokio_postgres::Client;
use tokio_postgres::error::DbError;
use tokio_postgres::types::{ToSql, Type};

const PIPELINE_DEPTH: usize = 64;
/// The SQLSTATEs that a row's content causes: duplicates, values, constraints, view checks, limits, a trigger's exception, and
/// the syntax errors of some types' input. Every other error stops the sink.
const ROW_ERRORS: [&str; 7] = ["21", "22", "23", "44", "54", "P0001", "42601"];

pub(super) async fn apply<'m>(
    database: &Database,
    table: &Table,
    operations: &[Operation<'m>],
    policy: UnknownFields,
) -> Result<Rejected<'m>, Error> {
    let (mut parts, mut rejected) = (vec![operations], Vec::new());
    while let Some(part) = parts.pop().filter(|part| !part.is_empty()) {
        let Err(error) = attempt(&database.client, table, part).await else { continue };
        if !error.code().is_some_and(|state| ROW_ERRORS.iter().any(|class| state.code().starts_with(class))) {
            return Err(database.explain(&error));
        }
        database.execute("ROLLBACK TO part; RELEASE part").await?;
        if let [operation] = part {
            if let Some(remedy) = error.as_db_error().and_then(|error| reason_to_wait(table, operation, error, policy))
            {
                return Err(Error(format!("{}; {remedy}", database.explain(&error))));
            }
            rejected.push((operation.message, database.explain(&error).0));
        } else {
            let (first, second) = part.split_at(part.len() / 2);
            parts.extend([second, first]);
        }
    }
    Ok(rejected)
}

/// The remedy, if the operation is valid and the database is not ready for it.
fn reason_to_wait(
    table: &Table,
    operation: &Operation<'_>,
    error: &DbError,
    policy: UnknownFields,
) -> Option<&'static str> {
    // The source table has accepted the event's values, so it was altered before this one.
    let alter = (operation.is_event && policy == UnknownFields::Wait)
        .then_some("alter the column like the source's, or set unknownFields to reject");
    let is_null = |index| operation.cells.contains(&(index, None));
    match error.code().code() {
        _ if operation.action == Action::Truncate => {
            Some("the source table was truncated, so let the sink delete all rows")
        }
        "22001" | "22003" | "22P02" => alter,
        "23502" if error.column().and_then(|name| table.find(name)).is_some_and(is_null) => alter,
        "23503" if operation.is_event => Some("if the other table does not catch up, drop the foreign key"),
        "23514" if error.constraint().is_none() && error.table().is_some() => Some("create the partition"),
        _ => None,
    }
}

async fn attempt(
    client: &Client,
    table: &Table,
    mut operations: &[Operation<'_>],
) -> Result<(), tokio_postgres::Error> {
    let plain = |sql: &str| Statement { sql: sql.to_owned(), parameters: Vec::new() };
    let (mut first, mut last) = (Some(plain("SAVEPOINT part")), Some(plain("RELEASE part")));
    while last.is_some() {
        let mut requests = Vec::new();
        while requests.len() < PIPELINE_DEPTH
            && let Some(statement) =
                first.take().or_else(|| statement::next(table, &mut operations)).or_else(|| last.take())
        {
            // The first poll sends the request, which fixes the order.
            let mut request = Box::pin(execute(client, statement));
            match (&mut request).now_or_never() {
                Some(result) => requests.push(std::future::ready(result).left_future()),
                None => requests.push(request.right_future()),
            }
        }
        for request in requests {
            request.await?;
        }
    }
    Ok(())
}

async fn execute(client: &Client, statement: Statement<'_>) -> Result<u64, tokio_postgres::Error> {
    let parameters: Vec<_> =
        statement.parameters.iter().map(|array| (array as &(dyn ToSql + Sync), Type::TEXT_ARRAY)).collect();
    client.execute_typed(&statement.sql, &parameters).await
}
