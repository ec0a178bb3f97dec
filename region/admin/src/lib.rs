//! The admin REST API as a pure machine on broker commands and metadata transactions.
//!
//! **What**  An [`HttpRequest`] goes in, effects come out, one [`HttpResponse`] follows. `routes` is the one table of
//! paths, rights and handlers; `access` is the door before it; `step` and `record` are how a handler waits.
//!
//! **Not here**  Sockets and HTTP syntax (`server`), what topics do (`broker`), what policies mean (`tenancy`).

mod absent;
mod access;
mod answer;
mod api;
mod applied;
mod asks;
mod backlog_quota;
mod body;
mod broker_stats;
mod broker_work;
mod brokers;
mod bundles;
mod busiest;
mod call;
mod clusters;
mod console;
mod deed;
mod elsewhere;
mod encryption;
mod entry;
mod fleeting;
mod geo;
mod hand_over;
mod homes;
mod http;
mod insight;
mod leaving;
mod lookup;
mod message_id;
mod metrics;
mod namespace_body;
mod namespace_policies;
mod namespace_work;
mod namespaces;
mod no_effect;
mod nodes;
mod on_demand;
mod only_copies;
mod path_names;
mod permissions;
mod placement;
mod places;
mod policy;
mod policy_rules;
mod policy_scope;
mod policy_sheet;
mod probes;
mod properties;
mod record;
mod report;
mod resource_groups;
mod revoked;
mod routes;
mod schemas;
mod settings;
mod step;
mod subscriptions;
mod sweep;
mod table;
mod tenants;
#[cfg(test)]
mod tests;
mod topic_list;
mod topic_log;
mod topic_policies;
mod topic_properties;
mod topic_state;
mod topic_stats;
mod topic_unoffered;
mod topics;
mod usage;
mod warnings;

pub use api::{AdminApi, AdminEffect, AdminOptions};
pub use asks::Asker;
pub use busiest::{Activity, Busiest, Busy};
pub use entry::PackedPayload;
pub use http::{HttpBody, HttpId, HttpRequest, HttpResponse, Method, Scheme};
pub use metrics::MetricsPage;
pub use report::{ProcessUsage, Report, Use};
