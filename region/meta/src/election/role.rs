//! This node's Raft role and the current leader.
//!
//! Publishes both as they change, and lets a voter campaign only when it can win (`quorum_monitor`, `rejoin`) and could lead: its
//! log has space, or there is no leader. It need not wait for Raft's timer when its leader has exited (`staggered_election`). A
//! removed node is not notified, the leader just stops sending to it; so a node that hears no leader queries the others for the
//! membership.
//!
//! **States**
//! ```text
//! Joining ── a voter adds it ──▶ Learner ── promoted ──▶ Voter
//!                                   ╰──── removed ────────╯──▶ Removed ── added again ──▶ Learner
//! ```
//!
//! **Invariants**
//! - I1  a node counts as removed only when a committed membership without it is newer than a committed one with it.
//!
//! **Out of scope**  Changing the membership (`members`), what a removed node does next (the server).

use crate::election::leader_tracker::{LeaderAt, MetaRole, leader_of};
use crate::election::leadership_transfer::LEADER_SPACE_BYTES;
use crate::election::quorum_monitor::{QuorumMonitor, QuorumStatus, is_majority};
use crate::election::staggered_election::{Campaign, ElectionInputs, LEASE, StaggeredElection};
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::network::transport::PeerTransport;
use crate::raft_types::{LogId, Raft, StoredMembership};
use crate::state::applied::SharedApplied;
use crate::storage::compaction::Compaction;
use crate::storage::vote_floor::VoteFloor;
use crate::storage::wal::WalSpace;
use base::NodeId;
use openraft::metrics::RaftServerMetrics;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// How often a node checks for a live leader and for log growth.
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// A node that has not heard a leader for this long asks the others whether it was removed.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// Response timeout for each of those queries.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Who leads the metadata of the region, as this node knows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    pub leader: Option<NodeId>,
    /// Grows with every election.
    pub term: u64,
    /// Whether this node was connected to a majority of the voters and has lost it: the others may commit without it.
    pub isolated: bool,
}

/// The process's view of its peer connections.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Connectivity {
    /// Connected peers.
    pub connected: BTreeSet<NodeId>,
    /// Peers that reset or refused the connection, which means that their process exited, and have not reconnected.
    pub exited: BTreeSet<NodeId>,
}

/// Where a committed membership comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// This node's own state machine.
    Applied,
    Peer,
}

/// Publishes role and leadership, and enables or disables elections.
pub(crate) struct RoleTask {
    node: NodeId,
    raft: Raft,
    applied: SharedApplied,
    parts: RoleTaskParts,
    /// As of the last check: whether no leader was heard, and whether the log had space.
    leaderless: bool,
    has_space: bool,
    /// The vote floor was active at the last check, so the node may not campaign.
    has_vote_floor: bool,
    role: watch::Sender<MetaRole>,
    leadership: watch::Sender<Leadership>,
    /// `None` until the process first reports it.
    connectivity: watch::Receiver<Option<Connectivity>>,
    quorum: QuorumMonitor,
    staggered: StaggeredElection,
    /// It is this node's turn to campaign after the leader exited.
    campaign_now: bool,
    started: Instant,
    /// The newest committed membership with this node that it has applied.
    member_at: Option<LogId>,
    /// The newest committed membership without this node that it has heard of.
    absent_at: Option<LogId>,
}

/// The dependencies of [`RoleTask`].
pub(crate) struct RoleTaskParts {
    pub(crate) transport: Option<Arc<dyn PeerTransport>>,
    pub(crate) compaction: Arc<Compaction>,
    pub(crate) space: WalSpace,
    pub(crate) vote_floor: VoteFloor,
    pub(crate) has_rejoined: watch::Receiver<bool>,
}

impl RoleTask {
    pub(crate) fn new(
        node: NodeId,
        raft: Raft,
        applied: SharedApplied,
        parts: RoleTaskParts,
        (role, leadership): (watch::Sender<MetaRole>, watch::Sender<Leadership>),
        connectivity: watch::Receiver<Option<Connectivity>>,
    ) -> Self {
        let has_vote_floor = parts.vote_floor.is_active();
        Self {
            node,
            raft,
            applied,
            parts,
            leaderless: false,
            has_space: true,
            has_vote_floor,
            role,
            leadership,
            connectivity,
            quorum: QuorumMonitor::default(),
            staggered: StaggeredElection::default(),
            campaign_now: false,
            started: Instant::now(),
            member_at: None,
            absent_at: None,
        }
    }

    /// Publishes until it is dropped or raft has stopped.
    pub(crate) async fn run(mut self) {
        let mut metrics = self.raft.server_metrics();
        let membership_changed = self.applied.membership_changed();
        loop {
            // Before `publish` reads them, so that a change in between wakes the loop again.
            metrics.mark_unchanged();
            self.connectivity.mark_unchanged();
            let recheck = self.publish();
            if self.campaign_now {
                self.campaign_now = false;
                self.campaign_after_exit().await;
            }

            let recheck = async {
                match recheck {
                    Some(at) => tokio::time::sleep_until(self.started + at).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                changed = metrics.changed() => if changed.is_err() { return },
                Ok(()) = self.connectivity.changed() => (),
                Ok(()) = self.parts.has_rejoined.changed() => (),
                () = recheck => (),
                () = membership_changed.notified() => (),
                () = tokio::time::sleep(CHECK_EVERY) => {
                    self.parts.compaction.snapshot_if_due().await;
                    self.leaderless = self.is_leaderless().await;
                    self.has_space = self.parts.space.ensure(LEADER_SPACE_BYTES).await;
                    self.check_removal().await;
                }
            }
        }
    }

    async fn campaign_after_exit(&self) {
        // A leader that refuses our connections may still be connected to us.
        if !self.is_silent_for(LEASE).await {
            return;
        }
        tracing::info!(node = self.node.0, "the leader's process has exited: starting an election");
        // An error means that Raft has stopped, which its metrics report.
        let _ = self.raft.trigger().elect().await;
    }

    /// Publishes any changes. Returns when to run again, as time since `started`.
    pub(crate) fn publish(&mut self) -> Option<Duration> {
        // First, because the node may campaign as soon as the floor is gone.
        if self.has_vote_floor && !self.parts.vote_floor.is_active() {
            self.has_vote_floor = false;
            tracing::info!(node = self.node.0, "the metadata node has recovered its lost log entries");
        }

        let known = leadership_of(&self.raft.server_metrics().borrow(), self.node);
        let status = self.evaluate(known);
        let may_campaign = match status {
            Some(status) => status.may_campaign,
            None => self.is_eligible(),
        };
        self.raft.runtime_config().elect(may_campaign);

        let isolated = status.is_some_and(|status| status.isolated);
        crate::election::publish(&self.leadership, Leadership { isolated, ..known });
        self.publish_role();
        status?.recheck_at
    }

    fn publish_role(&mut self) {
        let membership = self.applied.read().membership.clone();
        self.record_membership(&membership, Source::Applied);
        let is_voter = membership.membership().voter_ids().any(|id| id == self.node.0);
        let now = match (self.member_at, self.absent_at) {
            (None, _) => MetaRole::Joining,
            (Some(member_at), Some(absent_at)) if absent_at.index > member_at.index => MetaRole::Removed, // I1
            (Some(_), _) if is_voter => MetaRole::Voter,
            (Some(_), _) => MetaRole::Learner,
        };

        let before = *self.role.borrow();
        if before != now {
            tracing::info!(node = self.node.0, %before, %now, "Raft role changed");
            self.role.send_replace(now);
        }
    }

    fn is_eligible(&self) -> bool {
        !self.has_vote_floor && *self.parts.has_rejoined.borrow()
    }

    /// Evaluates connectivity for elections; `None` until the process has reported it.
    fn evaluate(&mut self, known: Leadership) -> Option<QuorumStatus> {
        let connectivity = self.connectivity.borrow().clone()?;
        let voters: BTreeSet<NodeId> = {
            let metrics = self.raft.server_metrics();
            let metrics = metrics.borrow();
            metrics.membership_config.membership().voter_ids().map(NodeId).collect()
        };
        let now = self.started.elapsed();

        let has_majority = is_majority(self.node, &connectivity.connected, &voters);
        let mut status = self.quorum.update(now, has_majority);
        // A leader without log space would have to step down again, but is better than none.
        let could_lead = self.has_space || self.leaderless;
        status.may_campaign &= could_lead && self.is_eligible();

        let Leadership { leader, term, .. } = known;
        let inputs = ElectionInputs { me: self.node, leader, term, exited: &connectivity.exited, voters: &voters };
        match self.staggered.update(now, inputs) {
            Campaign::None => (),
            Campaign::Now => self.campaign_now = status.may_campaign,
            Campaign::At(at) => status.recheck_at = Some(status.recheck_at.map_or(at, |recheck| recheck.min(at))),
        }
        Some(status)
    }

    /// Records a committed membership (I1).
    fn record_membership(&mut self, membership: &StoredMembership, source: Source) {
        let Some(log_id) = *membership.log_id() else { return };
        let is_member = membership.membership().get_node(&self.node.0).is_some();
        // A node has the data of a member only once it has applied the entry that added it.
        if is_member && source == Source::Applied {
            self.member_at = self.member_at.max(Some(log_id));
        }
        // A joining node applies the memberships from before it was added.
        if !is_member && self.member_at.is_some() {
            self.absent_at = self.absent_at.max(Some(log_id));
        }
        debug_assert!(self.absent_at.is_none() || self.member_at.is_some(), "only a member can be removed");
    }

    async fn check_removal(&mut self) {
        let is_member = matches!(*self.role.borrow(), MetaRole::Learner | MetaRole::Voter);
        // A node that hears a leader is still a member.
        if !is_member || !self.leaderless {
            return;
        }
        let Some(transport) = self.parts.transport.clone() else { return };

        let membership = self.applied.read().membership.clone();
        let me = self.node.0;
        for other in membership.membership().nodes().map(|(id, _)| *id).filter(|id| *id != me) {
            let request = transport.exchange(NodeId(other), PeerRequest::Membership);
            if let Ok(Ok(PeerResponse::Membership(heard))) = tokio::time::timeout(RESPONSE_TIMEOUT, request).await {
                self.record_membership(&heard, Source::Peer);
            }
        }
    }

    /// Whether this node hears from no leader.
    async fn is_leaderless(&self) -> bool {
        match leader_of(&self.raft.server_metrics().borrow(), self.node.0) {
            LeaderAt::Local => return false,
            LeaderAt::Unknown => return true,
            LeaderAt::Peer(_) => (),
        }
        self.is_silent_for(SILENCE_MAX).await
    }

    /// Whether no leader has contacted this node for the given time.
    async fn is_silent_for(&self, long: Duration) -> bool {
        let heard = self.raft.with_raft_state(|state| state.vote_last_modified()).await;
        heard.is_ok_and(|heard| heard.is_none_or(|at| at.elapsed() >= long))
    }
}

fn leadership_of(metrics: &RaftServerMetrics<u64, openraft::EmptyNode>, node: NodeId) -> Leadership {
    let leader = match leader_of(metrics, node.0) {
        LeaderAt::Local => Some(node),
        LeaderAt::Peer(leader) => Some(leader),
        LeaderAt::Unknown => None,
    };
    Leadership { leader, term: metrics.vote.leader_id().term, isolated: false }
}
