//! What the operators of a run did, for the workloads and their checkers.

use crate::queue::Time;

/// An operator's action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// A planned move of the primary region, which loses nothing.
    Switchover { to: usize },
    /// A move without the old primary. The new one may lack what was not replicated.
    Failover { to: usize },
    /// A region is removed from the namespace's replication; the action ends when it is added again.
    RemoveRegion { region: usize },
    /// A region stops and loses its disks. It is rebuilt or replaced later.
    Destroy { region: usize },
    /// A node is paused for longer than its lease.
    Pause { region: usize },
    /// Any other admin request, with its method and path.
    Admin(String),
}

/// An action, which may have failed, and the steps in which it may have had an effect.
#[derive(Clone, Debug)]
pub struct Operation {
    pub action: Action,
    pub start_step: u64,
    /// A move of the primary ends when all regions agree on the result.
    pub end_step: Option<u64>,
    pub start_time: Time,
    pub end_time: Option<Time>,
}

impl Operation {
    /// Records its end, unless it has ended already.
    pub fn end(&mut self, step: u64, time: Time) {
        self.end_step.get_or_insert(step);
        self.end_time.get_or_insert(time);
    }
}

/// The operations of a run, in the order of their start.
#[derive(Clone, Debug, Default)]
pub struct Operations {
    pub list: Vec<Operation>,
    /// When a node was first crashed, paused, slowed or cut off.
    pub first_node_fault_step: Option<u64>,
    /// The standbys are exact copies.
    pub has_copies: bool,
    /// Every failover is an election that loses nothing that a client has seen.
    pub is_lossless: bool,
}

impl Action {
    pub fn is_failover(&self) -> bool {
        matches!(self, Self::Failover { .. })
    }

    /// Whether it moves the primary region.
    pub fn is_move(&self) -> bool {
        matches!(self, Self::Switchover { .. } | Self::Failover { .. })
    }
}

impl Operations {
    /// Records the start of an operation, and returns its index.
    pub fn begin(&mut self, action: Action, start_step: u64, start_time: Time) -> usize {
        self.list.push(Operation { action, start_step, end_step: None, start_time, end_time: None });
        self.list.len() - 1
    }

    /// The actions that were in progress at any step of this range.
    pub fn between(&self, from_step: u64, to_step: u64) -> impl Iterator<Item = &Action> {
        let overlaps =
            move |one: &&Operation| one.start_step <= to_step && one.end_step.is_none_or(|end| end >= from_step);
        self.list.iter().filter(overlaps).map(|one| &one.action)
    }

    /// Whether the operator has tried to set any rate limit.
    pub fn has_limited_rates(&self) -> bool {
        self.list.iter().any(|one| matches!(&one.action, Action::Admin(request) if request.contains("Rate")))
    }

    pub fn has_failover(&self) -> bool {
        self.failover_between(0, u64::MAX)
    }

    pub fn failover_between(&self, from_step: u64, to_step: u64) -> bool {
        self.between(from_step, to_step).any(Action::is_failover)
    }

    /// Whether a failover in these steps may have cut off messages or outcomes that a client has seen (ADR 0065, section 6).
    pub fn may_cut_between(&self, from_step: u64, to_step: u64) -> bool {
        self.has_copies && !self.is_lossless && self.failover_between(from_step, to_step)
    }

    /// Whether a region has lost its disks since a step.
    pub fn is_destroyed_after(&self, region: usize, step: u64) -> bool {
        self.between(step, u64::MAX).any(|action| *action == Action::Destroy { region })
    }

    /// The target of each move of the primary, and the step in which it began.
    pub fn moves(&self) -> Vec<(usize, u64)> {
        let of_move = |one: &Operation| match one.action {
            Action::Switchover { to } | Action::Failover { to } => Some((to, one.start_step)),
            _ => None,
        };
        self.list.iter().filter_map(of_move).collect()
    }

    pub fn move_between(&self, from_step: u64, to_step: u64) -> bool {
        self.between(from_step, to_step).any(Action::is_move)
    }
}
