//! The admin REST API: a pure state machine over broker commands and metadata transactions.
//!
//! An [`HttpRequest`] goes in, effects come out, and one [`HttpResponse`] follows. Handlers read settings and the metadata view
//! from a `&BrokerContext`; all other broker state is reached with `AdminCommand`s. Each module uses only those below it:
//!
//! | modules | subject |
//! |---|---|
//! | `state_machine` | pending requests, and requests between nodes |
//! | `router`, `table` | authentication, route matching, audit events; the routes with their permissions |
//! | `console`, `monitoring`, `geo`, `groups`, `kafka_groups`, `tenants`, `namespaces`, `topics`, `transactions`, `policies`, `schema_registry`, `services`, `cluster`, `workers`, `unsupported` | handlers |
//! | `handler` | what handlers build on: the routed request, authorization, continuations, metadata updates |
//! | `http`, `metrics` | requests and responses as data; metrics snapshots and their rendering |
//!
//! **Out of scope**  Sockets and HTTP syntax (`server`), topic behavior (`broker`), policy semantics (`tenancy`).

mod cluster;
mod console;
mod geo;
mod groups;
mod handler;
mod http;
mod kafka_groups;
mod metrics;
mod monitoring;
mod namespaces;
mod policies;
mod registry;
mod router;
mod schema_registry;
mod services;
mod state_machine;
mod table;
mod tenants;
#[cfg(test)]
mod tests;
mod topics;
mod transactions;
mod unsupported;
mod workers;

pub use cluster::recovery::{RECOVERY_PATH, RecoveryPlan, RecoveryReport, RecoveryRequest};
pub use cluster::stopping::StopKind;
pub use http::compressed::CompressedPayload;
pub use http::report::Report;
pub use http::worker_call::{RelayedRequest, WorkerCall};
pub use http::{HttpBody, HttpId, HttpRequest, HttpResponse, Method, Scheme};
pub use metrics::history::SAMPLE_INTERVAL;
pub use metrics::process::{ProcessUsage, ResourceUsage};
pub use metrics::{Labels, MetricsPage};
pub use monitoring::prometheus::MetricsAccess;
pub use state_machine::effect::{AdminEffect, Requester};
pub use state_machine::{AdminApi, AdminOptions};
