//! GetSchema requests that wait for a schema in transit from another region.
//!
//! A message may arrive before its schema, so a request for an unknown version waits briefly for it.
//!
//! **Invariants**
//! - I1  each query is answered once, after [`WAIT_MAX`] at the latest.
//! - I2  a query is examined only when its version arrives or it times out.

use crate::broker::Broker;
use api::event::ClientEvent;
use api::io::ConnId;
use api::request::GetSchemaRequest;
use base::{Mono, Now, TenantName, TopicName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::keys;

const WAIT_MAX: Duration = Duration::from_secs(5);
/// Maximum number of waiting queries per tenant; further ones are answered at once.
const WAITING_MAX: usize = 10_000;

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
    pub(crate) fn hold(
        &mut self,
        now: Now,
        conn: ConnId,
        (topic, version): (TopicName, u64),
        request: GetSchemaRequest,
    ) -> bool {
        let (tenant, key) = (topic.tenant().clone(), keys::schema_version_key(&topic, version));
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

impl Broker {
    /// Answers the queries for the key that has `arrived` or, with `None`, those that timed out.
    pub(crate) fn finish_schema_queries(&mut self, now: Now, arrived: Option<&str>) {
        while let Some(Query { conn, request, .. }) = self.schema_queries.take_ready(now, arrived) {
            let outcome = self.find_schema(conn, &request);
            self.out.emit(conn, ClientEvent::Schema { request_id: request.request_id, outcome });
        }
    }
}
