//! An SQL connection. Statements are never prepared: `tokio-postgres` would resolve their types by unbounded recursion.

use crate::framework::{Context, Error};
use crate::postgres::limits::MESSAGE_BYTES_MAX;
use crate::postgres::server::{SESSION, Server, disconnected, malformed, refused, with_login_timeout};
use futures_util::TryStreamExt;
use serde::de::DeserializeOwned;
use std::error::Error as _;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use tokio::task::JoinSet;
use tokio_postgres::config::SslMode;
use tokio_postgres::{Client, Config, NoTls, SimpleQueryMessage};

pub(crate) struct Database {
    pub(crate) client: Client,
    /// The cause of a closed connection, which requests do not get.
    failure: Arc<OnceLock<Error>>,
    _connection: JoinSet<()>,
}

impl Database {
    pub(crate) async fn connect(server: &Server, context: &dyn Context) -> Result<Self, Error> {
        let mut config = Config::new();
        config.user(&server.user_name).password(&server.password).dbname(&server.database);
        // The transport has negotiated TLS already.
        config.application_name(format!("meridian {}", context.name())).ssl_mode(SslMode::Disable);
        let login = async {
            let (reader, writer) = server.connect(context).await?;
            config.connect_raw(tokio::io::join(reader, writer), NoTls).await.map_err(|error| describe(&error))
        };
        let (client, mut connection) = with_login_timeout(Box::pin(login)).await?;
        let mut task = JoinSet::new();
        let failure = Arc::new(OnceLock::new());
        let cause = Arc::clone(&failure);
        task.spawn(async move {
            while let Some(message) = std::future::poll_fn(|cx| connection.poll_message(cx)).await {
                if let Err(error) = message {
                    cause.get_or_init(|| describe(&error));
                    break;
                }
            }
        });
        let database = Self { client, failure, _connection: task };
        database.execute(SESSION).await?;
        Ok(database)
    }

    pub(crate) async fn execute(&self, statements: &str) -> Result<(), Error> {
        self.client.batch_execute(statements).await.map_err(|error| self.explain(&error))
    }

    /// Runs a query whose one column is JSON.
    pub(crate) async fn query<T: DeserializeOwned>(&self, query: &str) -> Result<Vec<T>, Error> {
        let mut stream = pin!(self.client.simple_query_raw(query).await.map_err(|error| self.explain(&error))?);
        let mut rows = Vec::new();
        let mut bytes = 0;
        while let Some(message) = stream.try_next().await.map_err(|error| self.explain(&error))? {
            let SimpleQueryMessage::Row(row) = message else { continue };
            let json = row.try_get(0).map_err(|_| malformed())?.unwrap_or("null");
            bytes += 100 + json.len();
            if bytes > MESSAGE_BYTES_MAX / 8 {
                return Err(Error::new("a result from PostgreSQL's catalog exceeds 16 MiB; select fewer tables"));
            }
            rows.push(serde_json::from_str(json).map_err(|_| malformed())?);
        }
        Ok(rows)
    }

    /// Evaluates one expression.
    pub(crate) async fn value<T: DeserializeOwned>(&self, expression: &str) -> Result<T, Error> {
        self.query(&format!("SELECT to_json({expression})")).await?.pop().ok_or_else(malformed)
    }

    pub(crate) fn explain(&self, error: &tokio_postgres::Error) -> Error {
        self.failure.get().filter(|_| error.is_closed()).cloned().unwrap_or_else(|| describe(error))
    }
}

fn describe(error: &tokio_postgres::Error) -> Error {
    match (error.as_db_error(), error.source()) {
        (Some(error), _) => refused(error.code().code(), error.message(), error.detail(), error.hint()),
        (None, Some(cause)) => disconnected(cause),
        (None, None) => disconnected(error),
    }
}

/// Joins SQL fragments with commas.
pub(crate) fn list(items: impl IntoIterator<Item = String>) -> String {
    items.into_iter().collect::<Vec<_>>().join(", ")
}
