//! The `pipelines` of a manifest: `chain` turns steps into functions and connectors, `plan` compares them with the region, and `operation`
//! makes the changes.
//!
//! A generated topic is named after the step that reads it, and chained steps share one subscription name. So a step keeps its
//! backlog when its neighbours change, and a new first step takes over the position in the pipeline's input.
//!
//! **Invariants**
//! - I1  a step's subscriptions exist before an earlier step writes to them.
//! - I2  a step leaves its generated topic only when that has no producer and no backlog.
//!
//! No subscription with a backlog is deleted. Steps have `cleanupSubscription: false`, so the worker deletes none.

pub(super) mod chain;
mod connector;
pub(super) mod operation;
pub(super) mod plan;
#[cfg(test)]
mod tests;
