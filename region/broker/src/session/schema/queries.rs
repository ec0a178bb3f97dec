//! Requests for a schema, which may wait for one in transit from another region.
//!
//! A message may arrive before its schema, so a request for an unknown version waits briefly for it.
//!
//! **Invariants**
//! - I1  each query is answered once, after [`WAIT_MAX`] at the latest.
//! - I2  a query is examined only when its version arrives or it times out.

use crate::session::env::SessionEnv;
use api::event::ClientEvent;
use api::event::{BrokerError, ErrorCode};
use api::io::ConnId;
use api::request::GetSchemaRequest;
use api::request::SchemaSelector;
use base::{Mono, Now, TenantName, TopicName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::Operation;
use tenancy::keys;
use wire::pulsar::Schema;

const WAIT_MAX: Duration = Duration::from_secs(5);
/// Maximum number of waiting queries per tenant; further ones are answered at once.
const WAITING_MAX: usize = 10_000;

/// No more definitions are copied for a connection with this many unread bytes. The server closes it at half as many.
const UNREAD_BYTES_MAX: u64 = 32 << 20;

#[derive(Debug)]
struct Query {
    until: Mono,
    tenant: TenantName,
    /// The metadata key of the version.
    key: String,
    conn: ConnId,
    request: GetSchemaRequest,
}

/// Waiting queries, numbered in arrival order.
#[derive(Debug, Default)]
pub(crate) struct SchemaQueries {
    waiting: BTreeMap<u64, Query>,
    by_key: BTreeSet<(String, u64)>,
    by_tenant: BTreeMap<TenantName, usize>,
    last: u64,
}

impl SchemaQueries {
    /// Holds a query for a version of a topic; returns false if too many are waiting.
    fn hold(&mut self, now: Now, conn: ConnId, (topic, version): (TopicName, u64), request: GetSchemaRequest) -> bool {
        let tenant = topic.tenant().clone();
        let key = keys::schema_version_key(&topic, version);
        let count = self.by_tenant.entry(tenant.clone()).or_default();
        if *count >= WAITING_MAX {
            return false;
        }
        *count += 1;
        self.last += 1;
        self.by_key.insert((key.clone(), self.last));
        self.waiting.insert(self.last, Query { until: now.mono + WAIT_MAX, tenant, key, conn, request });
        true
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.waiting.values().next().map(|query| query.until)
    }

    /// Takes the next query that is overdue, or that waits for the key that has `arrived` (I2).
    fn take_ready(&mut self, now: Now, arrived: Option<&str>) -> Option<Query> {
        let number = match arrived {
            Some(key) => self.by_key.range((key.to_owned(), 0)..).next().filter(|(found, _)| found == key)?.1,
            None => *self.waiting.first_key_value().filter(|(_, query)| query.until <= now.mono)?.0,
        };
        let query = self.waiting.remove(&number)?; // I1
        self.by_key.remove(&(query.key.clone(), number));
        let count = self.by_tenant.get_mut(&query.tenant)?;
        *count -= 1;
        if *count == 0 {
            self.by_tenant.remove(&query.tenant);
        }
        Some(query)
    }
}

impl SchemaQueries {
    pub(crate) fn on_get_schema(&mut self, conn: ConnId, request: GetSchemaRequest, env: &mut SessionEnv<'_>) {
        let outcome = Self::find_schema(conn, &request, env);
        // Another region's schema may arrive after the message that uses it.
        let topic = || TopicName::parse(&request.topic).ok().filter(|topic| env.router.core.is_replicated(topic));
        let version = if let SchemaSelector::Version(version) = request.version { Some(version) } else { None };
        let awaited = if matches!(outcome, Err((ErrorCode::TopicNotFound, _))) { topic().zip(version) } else { None };
        let request_id = request.request_id;
        if !awaited.is_some_and(|awaited| self.hold(env.now, conn, awaited, request)) {
            env.router.out.emit(conn, ClientEvent::Schema { request_id, outcome });
        }
    }

    fn find_schema(
        conn: ConnId,
        request: &GetSchemaRequest,
        env: &mut SessionEnv<'_>,
    ) -> Result<(Box<Schema>, Option<u64>), BrokerError> {
        let topic = env.authorize_topic(conn, &request.topic, Operation::GetSchema)?;
        if env.router.out.outstanding(conn) > UNREAD_BYTES_MAX {
            return Err((ErrorCode::NotReady, "this connection is not reading its responses".to_owned()));
        }
        let found = match request.version {
            SchemaSelector::Latest => env.router.core.schemas.latest(&topic),
            SchemaSelector::Unstructured => {
                return Ok((Box::new(Schema { name: topic.to_string(), ..Schema::default() }), None));
            }
            SchemaSelector::Version(version) => env.router.core.schemas.get(&topic, version),
            SchemaSelector::Malformed => {
                return Err((ErrorCode::IncompatibleSchema, "Empty schema version".to_owned()));
            }
        };
        found.map(|stored| (Box::new(stored.schema.clone()), Some(stored.version))).ok_or_else(|| {
            (ErrorCode::TopicNotFound, format!("Topic not found or no-schema: {topic} has no such schema"))
        })
    }

    /// Answers the queries for the key that has `arrived` or, with `None`, those that timed out.
    pub(crate) fn finish_schema_queries(&mut self, arrived: Option<&str>, env: &mut SessionEnv<'_>) {
        while let Some(Query { conn, request, .. }) = self.take_ready(env.now, arrived) {
            let outcome = Self::find_schema(conn, &request, env);
            env.router.out.emit(conn, ClientEvent::Schema { request_id: request.request_id, outcome });
        }
    }
}
