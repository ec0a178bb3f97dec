//! What a migration tells its user.

use client::exit::Failure;
use serde::Serialize;

pub trait Observer {
    /// Whether to carry out the plan. Nothing has changed yet.
    fn approve(&self, plan: &Plan) -> Result<bool, Failure>;
    /// Called four times a second.
    fn progress(&self, status: &Status);
}

#[derive(Debug, Default, Serialize)]
pub struct Plan {
    pub namespaces: usize,
    pub topics: usize,
    pub partitions: usize,
    /// Subscriptions or groups, counted once per topic.
    pub subscriptions: usize,
    /// What remains to be copied: Pulsar's entries, or Kafka's offsets.
    pub lag: u64,
    /// The changes to the target's configuration.
    pub changes: Vec<String>,
    /// What cannot be carried over.
    pub warnings: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    #[default]
    Copying,
    /// The target has caught up, and the source is still in use.
    Following,
    /// The target has everything, and the source is idle.
    Ready,
    /// The temporary policies and subscriptions are removed.
    Finished,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    pub state: State,
    pub partitions: usize,
    /// Copied by this run.
    pub messages: u64,
    pub bytes: u64,
    /// As in [`Plan`].
    pub lag: u64,
    /// In the last round the source changed, or had Pulsar clients or open transactions.
    pub source_active: bool,
    /// The errors of the last round.
    pub errors: Vec<String>,
    /// Those that are not in the plan.
    pub warnings: Vec<String>,
}
