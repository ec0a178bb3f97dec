//! One member, and the reconciliation of its assignment with its target.
//!
//! **States**  Revoking (it keeps its epoch until it has released what it loses) → waiting for partitions that others still hold →
//! settled.

use crate::limits::{CONSUMER_SESSION_TIMEOUT, NAME_BYTES_MAX, REBALANCE_TIMEOUT_MIN};
use crate::member::{MEMBER_OVERHEAD_BYTES, MemberState, truncate};
use api::group::GroupError;
use api::group::consumer::{Assignment, ConsumerHeartbeat, ConsumerSettings, STATIC_LEAVE_EPOCH};
use base::Mono;
use std::collections::BTreeSet;
use std::time::Duration;

/// The memory of a topic's name in a set, besides its text.
const NAME_OVERHEAD_BYTES: usize = 48;

pub(super) fn names_bytes(names: &BTreeSet<String>) -> usize {
    names.iter().map(|name| NAME_OVERHEAD_BYTES + name.len()).sum()
}

pub(super) fn settings_bytes(settings: &ConsumerSettings) -> usize {
    let ConsumerSettings { instance_id, client_id, client_host, rack, regex, topics, .. } = settings;
    let texts = instance_id.iter().chain([client_id, client_host, rack, regex]);
    MEMBER_OVERHEAD_BYTES + texts.map(String::len).sum::<usize>() + names_bytes(topics)
}

/// The settings after a heartbeat; `None` if it declares none. `old` is `None` for a member that joins.
pub(super) fn updated_settings(
    old: Option<&ConsumerSettings>,
    request: &ConsumerHeartbeat,
) -> Option<ConsumerSettings> {
    let ConsumerHeartbeat { rack, rebalance_timeout_ms, topics, regex, assignor, .. } = request;
    let mut new = match (old, (rack, rebalance_timeout_ms, topics, regex, assignor)) {
        (Some(_), (None, None, None, None, None)) => return None,
        (Some(old), _) => old.clone(),
        (None, _) => ConsumerSettings {
            instance_id: request.member.instance_id.clone(),
            client_id: truncate(&request.client_id, NAME_BYTES_MAX).to_owned(),
            client_host: truncate(&request.client_host, NAME_BYTES_MAX).to_owned(),
            ..ConsumerSettings::default()
        },
    };
    new.rack = rack.as_ref().map_or(new.rack, |rack| truncate(rack, NAME_BYTES_MAX).to_owned());
    new.rebalance_timeout_ms = rebalance_timeout_ms.unwrap_or(new.rebalance_timeout_ms);
    new.topics = topics.clone().unwrap_or(new.topics);
    new.regex = regex.as_ref().map_or(new.regex, |found| found.regex.clone());
    new.assignor = assignor.or(new.assignor);
    Some(new)
}

#[derive(Debug, Default)]
pub(crate) struct Consumer {
    pub settings: ConsumerSettings,
    /// The [`settings_bytes`].
    pub bytes: usize,
    pub epoch: i32,
    /// The epoch of its last heartbeat. Responses with later ones may be lost.
    pub confirmed_epoch: i32,
    /// It has lost no partition since this epoch, so a commit that raced with a later one is safe. `None` while it revokes.
    pub commit_epoch_min: Option<i32>,
    pub assigned: Assignment,
    /// No longer assigned, and not yet released.
    pub revoking: Assignment,
    pub target: Assignment,
    pub expires: Mono,
    /// The value of `expires` when another process claimed its instance id (`fencing`).
    pub disputed: Option<Mono>,
    pub revoke_by: Mono,
    /// When its topics and permissions are checked again.
    pub next_check: Mono,
    /// Set if it uses the classic protocol, in which its epoch is its generation.
    pub classic: Option<Box<MemberState>>,
    /// When a classic member must have sent the Join or Sync that it owes.
    pub rejoin_by: Option<Mono>,
}

impl Consumer {
    /// A static member between two processes.
    pub(crate) fn is_away(&self) -> bool {
        self.epoch == STATIC_LEAVE_EPOCH
    }

    /// Whether a new process may take its instance id. A classic static member closes without a request.
    pub(crate) fn is_replaceable(&self) -> bool {
        self.is_away() || self.classic.is_some()
    }

    pub(super) fn classic_bytes(&self) -> usize {
        self.classic.as_deref().map_or(0, MemberState::bytes)
    }

    pub(super) fn is_settled(&self, group_epoch: i32) -> bool {
        self.is_away() || (self.epoch == group_epoch && self.assigned.len() == self.target.len())
    }

    pub(super) fn renew_session(&mut self, now: Mono) {
        self.expires = now + self.classic.as_ref().map_or(CONSUMER_SESSION_TIMEOUT, |own| own.session_timeout);
    }

    pub(super) fn start_revocation_timer(&mut self, now: Mono) {
        self.revoke_by = now + self.rebalance_timeout();
    }

    pub(super) fn rebalance_timeout(&self) -> Duration {
        Duration::from_millis(self.settings.rebalance_timeout_ms.into()).max(REBALANCE_TIMEOUT_MIN)
    }

    /// When it is removed from the group.
    pub(super) fn deadline(&self) -> Mono {
        let revoke_by = (!self.revoking.is_empty()).then_some(self.revoke_by);
        revoke_by.into_iter().chain(self.rejoin_by).fold(self.expires, Mono::min)
    }

    pub(super) fn check_heartbeat(&self, epoch: i32, owned: Option<&Assignment>) -> Result<(), GroupError> {
        let holds = |one| self.assigned.contains(one) || self.revoking.contains(one);
        let missed_response =
            (self.confirmed_epoch..self.epoch).contains(&epoch) && owned.into_iter().flatten().all(holds);
        if self.classic.is_none() && (epoch == self.epoch || missed_response) {
            Ok(())
        } else {
            Err(GroupError::FencedEpoch)
        }
    }

    pub(super) fn check_commit(&self, epoch: i32) -> Result<(), GroupError> {
        let is_valid = !self.is_away() && (self.commit_epoch_min.unwrap_or(self.epoch)..=self.epoch).contains(&epoch);
        let error = if self.classic.is_some() { GroupError::IllegalGeneration } else { GroupError::StaleEpoch };
        if is_valid { Ok(()) } else { Err(error) }
    }

    /// Releases all partitions outside the target, for a member that reads none. Returns whether there were any.
    pub(super) fn release_surplus(&mut self, held: &mut Assignment) -> bool {
        self.revoke_surplus();
        self.release(held)
    }

    fn revoke_surplus(&mut self) {
        self.revoking.extend(self.assigned.difference(&self.target));
        self.assigned.retain(|one| self.target.contains(one));
    }

    fn release(&mut self, held: &mut Assignment) -> bool {
        for one in &self.revoking {
            held.remove(one);
        }
        !std::mem::take(&mut self.revoking).is_empty()
    }

    /// Moves toward the target. `held` has the partitions of all members. Returns whether anything changed.
    pub(super) fn reconcile(
        &mut self,
        group_epoch: i32,
        owned: Option<&Assignment>,
        held: &mut Assignment,
        now: Mono,
    ) -> bool {
        let is_revoking = !self.revoking.is_empty() && owned.is_none_or(|owned| !owned.is_disjoint(&self.revoking));
        if is_revoking || self.is_settled(group_epoch) {
            return false;
        }
        self.release(held);
        self.revoke_surplus();
        if !self.revoking.is_empty() {
            self.commit_epoch_min = None;
            self.start_revocation_timer(now);
            return true;
        }
        let before = (self.epoch, self.assigned.len());
        for &one in &self.target {
            let was_free = held.insert(one);
            if was_free {
                self.assigned.insert(one);
            }
        }
        self.epoch = group_epoch;
        self.commit_epoch_min.get_or_insert(group_epoch);
        before != (self.epoch, self.assigned.len())
    }
}
