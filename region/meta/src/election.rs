//! Who leads: tracking the leader, starting elections early or holding them back, and transferring leadership.

pub(crate) mod fast_election;
pub(crate) mod leader_tracker;
pub(crate) mod leadership_transfer;
pub(crate) mod pre_vote;
pub(crate) mod quorum_monitor;
pub(crate) mod rejoin;
pub(crate) mod role;
pub(crate) mod staggered_election;

/// Sets a watched value, and wakes its receivers only if it has changed.
fn publish<T: PartialEq>(sender: &tokio::sync::watch::Sender<T>, value: T) {
    sender.send_if_modified(|current| {
        let has_changed = *current != value;
        *current = value;
        has_changed
    });
}
