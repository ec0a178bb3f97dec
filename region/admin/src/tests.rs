//! Tests of every endpoint through the real state machine, a real broker, and models of metadata and storage.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

mod audit;
mod authentication;
mod console;
mod default_quotas;
mod delayed;
mod fan_out;
mod fixture;
mod geo;
mod key_lookup;
mod leniency;
mod matrix;
mod multi_node;
mod namespaces;
mod nodes;
mod non_persistent;
mod offload;
mod peer_requests;
mod permissions_doc;
mod placement;
mod policies;
mod policy_input;
mod primaries;
mod protection;
mod quotas;
mod region;
mod restore;
mod revocations;
mod schema_registry;
mod schemas;
mod scripted;
mod services;
mod settings;
mod stats;
mod sweeps;
mod tenant_views;
mod topic_recreation;
mod topic_routes;
mod topics;
mod transactions;
mod usage;
mod users;
mod waiting;
mod workers;
mod yielding;
