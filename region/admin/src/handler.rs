//! What every handler builds on: the routed request (`call`), authorization (`access`), continuations (`step`), metadata
//! updates (`record`) and broker commands (`commands`, `forwarding`).

pub(crate) mod access;
pub(crate) mod body;
pub(crate) mod call;
pub(crate) mod commands;
pub(crate) mod forwarding;
pub(crate) mod grant_batch;
pub(crate) mod record;
pub(crate) mod step;
pub(crate) mod topic;
