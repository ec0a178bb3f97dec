//! The admin REST API: a pure state machine over broker commands and metadata transactions.
//!
//! An [`HttpRequest`] goes in, effects come out, and one [`HttpResponse`] follows. `routes` maps paths to permissions and
//! handlers; `access` authenticates and authorizes first; handlers wait through `step` and `record`.
//!
//! Handlers read settings and the metadata view from a `&BrokerContext`. All other broker state is reached with `AdminCommand`s.
//!
//! **Out of scope**  Sockets and HTTP syntax (`server`), topic behavior (`broker`), policy semantics (`tenancy`).

mod access;
mod all_policies;
mod api;
mod applied;
mod audit;
mod auto_create;
mod backlog_quota;
mod body;
mod broker_ops;
mod broker_stats;
mod brokers;
mod bundles;
mod call;
mod clusters;
mod console;
mod diagnostics;
mod encryption;
mod entry;
mod forwarding;
mod geo;
mod hand_over;
mod http;
mod last_replica;
mod lookup;
mod message_id;
mod metrics;
mod namespace_body;
mod namespace_ops;
mod namespace_policies;
mod namespaces;
mod no_effect;
mod nodes;
mod non_persistent;
mod path_names;
mod peer_requests;
mod permissions;
mod placement;
mod policy;
mod policy_rules;
mod policy_scope;
mod primaries;
mod probes;
mod properties;
mod queries;
mod record;
mod report;
mod resource_groups;
mod response;
mod revocations;
mod routes;
mod schemas;
mod settings;
mod step;
mod subscriptions;
mod sweep;
mod switchover;
mod table;
mod tenant_limiter;
mod tenants;
#[cfg(test)]
mod tests;
mod top_topics;
mod topic_list;
mod topic_log;
mod topic_policies;
mod topic_properties;
mod topic_state;
mod topic_stats;
mod topic_unsupported;
mod topics;
mod unsupported;
mod usage;
mod warnings;

pub use api::{AdminApi, AdminEffect, AdminOptions};
pub use entry::CompressedPayload;
pub use http::{HttpBody, HttpId, HttpRequest, HttpResponse, Method, Scheme};
pub use metrics::MetricsPage;
pub use peer_requests::Requester;
pub use report::{ProcessUsage, Report, ResourceUsage};
