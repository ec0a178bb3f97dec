//! Routes requests to brokers and coordinators, over a pool of connections.

use crate::address::Address;
use crate::apis::{Api, name};
use crate::connection::{Config, Connection};
use crate::error::{Error, check};
use base::Backoff;
use kafka_protocol::messages::FindCoordinatorRequest;
use std::sync::{Mutex, MutexGuard, PoisonError};

const IDLE_CONNECTIONS_MAX: usize = 64;
/// The retries take ten seconds in total.
const BACKOFF: Backoff = Backoff::from_millis(5, 6_000);
const RETRIES_MAX: u32 = 11;

#[derive(Clone, Copy)]
pub(crate) enum Route<'a> {
    Any,
    Broker(&'a Address),
    Group(&'a str),
    Transaction(&'a str),
}

pub struct Cluster {
    config: Config,
    /// The most recently used is last.
    idle: Mutex<Vec<Connection>>,
}

impl Cluster {
    pub fn new(config: Config) -> Self {
        Self { config, idle: Mutex::default() }
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Connection>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn keep(&self, connection: Connection) {
        let mut idle = self.idle();
        if idle.len() >= IDLE_CONNECTIONS_MAX {
            idle.remove(0);
        }
        idle.push(connection);
    }

    /// Sends a request to one broker, or to any, and also returns the connection.
    pub(crate) async fn exchange<R: Api>(
        &self,
        to: Option<&Address>,
        request: &R,
    ) -> Result<(Connection, R::Response), Error> {
        let pooled = {
            let mut idle = self.idle();
            idle.retain(|one| !one.is_expiring());
            idle.iter().rposition(|one| to.is_none_or(|to| one.address == *to)).map(|index| idle.remove(index))
        };
        // The broker may have closed an idle connection. Every request is safe to repeat.
        if let Some(mut connection) = pooled
            && let Ok(response) = connection.call(request).await
        {
            return Ok((connection, response));
        }
        let mut connection = Box::pin(self.connect(to)).await?;
        let response = connection.call(request).await?;
        Ok((connection, response))
    }

    async fn connect(&self, to: Option<&Address>) -> Result<Connection, Error> {
        let mut last = Error::Failed("no Kafka broker is named; give HOST:PORT".into());
        for address in to.map_or(self.config.bootstrap.as_slice(), std::slice::from_ref) {
            match Connection::open(&self.config, address).await {
                Err(error @ Error::Unavailable(_)) => last = error,
                done => return done,
            }
        }
        Err(last)
    }

    /// Sends a request, and repeats it while its error code is transient. Errors name `subject`.
    pub(crate) async fn request<R: Api>(
        &self,
        route: Route<'_>,
        request: &R,
        subject: &str,
    ) -> Result<R::Response, Error> {
        let mut failures = 0;
        loop {
            let (mut code, to) = match route {
                Route::Any => (0, None),
                Route::Broker(address) => (0, Some(address.clone())),
                Route::Group(key) => self.find_coordinator(0, key).await?,
                Route::Transaction(key) => self.find_coordinator(1, key).await?,
            };
            if code == 0 {
                let (connection, response) = self.exchange(to.as_ref(), request).await?;
                self.keep(connection);
                code = R::error_code(&response);
                if code == 0 {
                    return Ok(response);
                }
            }
            match check(code, format!("{:?} for {subject}", R::KEY)) {
                Err(Error::Unavailable(_)) if failures < RETRIES_MAX => {
                    tokio::time::sleep(BACKOFF.delay(failures)).await
                }
                other => other?,
            }
            failures += 1;
        }
    }

    /// The error code, or else the address.
    async fn find_coordinator(&self, key_type: i8, key: &str) -> Result<(i16, Option<Address>), Error> {
        let request = FindCoordinatorRequest::default().with_key_type(key_type).with_key(name(key));
        let (connection, found) = self.exchange(None, &request).await?;
        self.keep(connection);
        Ok((found.error_code, (found.error_code == 0).then(|| Address::new(&found.host, found.port)).transpose()?))
    }
}
