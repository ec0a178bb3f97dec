//! The route table, grouped by path prefix. Literal routes precede parameterized ones.
//!
//! **Invariants**
//! - I1  every route has an access rule, and handlers are reachable only through routes.

use crate::Method;
use crate::handler::access::Access;
use crate::handler::call::Call;
use crate::handler::step::{Context, Next};

/// A row: method, path, access rule, handler, and after `=>` its summary in `/openapi.json`.
macro_rules! rows {
    ($prefix:literal; $($method:ident $path:literal $access:tt $handler:expr $(=> $summary:literal)?;)*) => {
        &[$(Route {
            method: crate::Method::$method,
            pattern: concat!($prefix, $path),
            access: rows!(@ $access),
            handler: $handler,
            summary: concat!($($summary)?),
        }),*]
    };
    (@ open) => { crate::handler::access::Access::Open };
    (@ metrics) => { crate::handler::access::Access::Metrics };
    (@ any) => { crate::handler::access::Access::AnyRole };
    (@ ($target:ident $operation:ident)) => { crate::handler::access::Access::On(tenancy::Operation::$operation, crate::handler::access::Target::$target) };
}

mod connectors;
mod console;
mod encryption;
mod functions;
mod groups;
mod kafka;
mod namespace;
mod openapi;
mod region;
mod schema_registry;
mod services;
mod stats;
mod tables;
mod topic;
mod transactions;
mod unsupported;

/// All route groups, in matching order.
pub(crate) const GROUPS: &[&[Route]] = &[
    topic::KEYS,
    region::PROBES,
    openapi::OPENAPI,
    region::REGION,
    encryption::ENCRYPTION,
    region::PLACEMENT,
    region::BROKERS,
    region::NODES,
    region::REVOKED,
    region::USERS,
    stats::BROKER_STATS,
    stats::DIAGNOSTICS,
    region::GEO,
    groups::RESOURCE_GROUPS,
    console::CONSOLE,
    console::GROUPS,
    topic::LOOKUP,
    schema_registry::SCHEMA_REGISTRY,
    topic::SCHEMAS,
    namespace::ACLS,
    namespace::BATCHES,
    namespace::NAMESPACES,
    namespace::NAMESPACE_OPS,
    namespace::NAMESPACE_POLICIES,
    topic::TOPICS,
    topic::SUBSCRIPTIONS,
    tables::TABLES,
    namespace::TOPIC_POLICIES,
    topic::DELAYED,
    kafka::KAFKA,
    services::MQTT,
    services::AMQP,
    transactions::TRANSACTIONS,
    functions::FUNCTIONS,
    functions::PACKAGES,
    functions::WORKERS,
    connectors::SOURCES[0],
    connectors::SOURCES[1],
    connectors::SINKS[0],
    connectors::SINKS[1],
    connectors::WEBHOOKS,
    tables::QUERIES,
    unsupported::UNSUPPORTED,
];

pub(crate) type Handler = fn(&Context<'_>, Call) -> Next;

pub(crate) struct Route {
    pub method: Method,
    pub pattern: &'static str,
    /// Mandatory (I1).
    pub access: Access,
    pub handler: Handler,
    /// Empty if the row has none.
    pub summary: &'static str,
}
