//! Every endpoint through the real machine, a real broker, and models of metadata and storage.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

mod asks;
mod audit;
mod bed;
mod console;
mod fleeting;
mod gather;
mod geo;
mod homes;
mod leniency;
mod login;
mod matrix;
mod namespaces;
mod nodes;
mod page;
mod placement;
mod policies;
mod policy_input;
mod portions;
mod quotas;
mod region;
mod revoked;
mod schemas;
mod settings;
mod stats;
mod sweeps;
mod topic_routes;
mod topics;
mod town;
mod usage;
mod waiting;
