//! The route table, grouped by path prefix. Literal routes precede parameterized ones.

use crate::routes::Route;

macro_rules! rows {
    ($prefix:literal; $($method:ident $path:literal $access:tt $handler:expr;)*) => {
        &[$(Route {
            method: crate::Method::$method,
            pattern: concat!($prefix, $path),
            access: rows!(@ $access),
            handler: $handler,
        }),*]
    };
    (@ open) => { crate::routes::Access::Open };
    (@ metrics) => { crate::routes::Access::Metrics };
    (@ any) => { crate::routes::Access::AnyRole };
    (@ ($target:ident $operation:ident)) => { crate::routes::Access::On(tenancy::Operation::$operation, crate::routes::Target::$target) };
}

mod console;
mod encryption;
mod groups;
mod namespace;
mod region;
mod stats;
mod topic;
mod unsupported;

/// All route groups, in matching order.
pub(crate) const GROUPS: &[&[Route]] = &[
    region::PROBES,
    region::REGION,
    encryption::ENCRYPTION,
    region::PLACEMENT,
    region::BROKERS,
    region::NODES,
    region::REVOKED,
    stats::BROKER_STATS,
    stats::DIAGNOSTICS,
    region::GEO,
    groups::RESOURCE_GROUPS,
    console::CONSOLE,
    topic::LOOKUP,
    topic::SCHEMAS,
    namespace::BATCHES,
    namespace::NAMESPACES,
    namespace::NAMESPACE_OPS,
    namespace::NAMESPACE_POLICIES,
    topic::TOPICS,
    topic::SUBSCRIPTIONS,
    namespace::TOPIC_POLICIES,
    unsupported::UNSUPPORTED,
];
