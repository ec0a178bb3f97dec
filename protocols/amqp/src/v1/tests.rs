//! Tests that exchange frames with a service on the in-memory host.

mod bad_input;
mod connections;
mod fixture;
mod links;
mod messages;
mod transactions;
