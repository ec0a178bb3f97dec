//! What the nodes of a region ask each other for admin requests about topics of several owners.
//!
//! **What**  A *question* is one topic, what to do with it, and how new the metadata is that the asker knows; the answer is the
//! broker's reply. Both are JSON.
//!
//! **States**  A question of another node here: catching up with the asker's metadata → finding the owner → running → answered.
//!
//! **Invariants**
//! - I1  a question is carried out only by a node that serves its topic, and not before that node knows what the asker knew;
//!   any other answers that the topic has moved, and does nothing.
//! - I2  an answer reaches the process that asked, once: the numbers that come back are those of its start.
//! - I3  at most [`INCOMING_MAX`] questions of others are under way here, each for at most [`INCOMING_TIME_MAX`]; an answer
//!   has at most [`RESPONSE_BYTES_MAX`].
//! - I4  what this node asks is answered within [`OUTGOING_TIME_MAX`], by the other node or here.
//!
//! **Not here**  Whether the client may: the node that took the request has checked, and connections between nodes are theirs
//! alone (`peer`). Who is asked (`elsewhere`).

use crate::AdminEffect;
use base::{Mono, NodeId, Now, TopicName, earliest};
use broker::Broker;
use broker::admin_command::{AdminCommand, AdminFailure, AdminReply, FailureKind, TopicOp};
use broker::io::AdminId;
use bytes::Bytes;
use cluster::Owner;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// Longest wait for another node's answer.
pub(crate) const OUTGOING_TIME_MAX: Duration = Duration::from_secs(15);
/// Longest that this node works on a question of another.
pub(crate) const INCOMING_TIME_MAX: Duration = Duration::from_secs(10);
/// Questions of other nodes under way here.
pub(crate) const INCOMING_MAX: usize = 4096;
/// Largest answer, in bytes: the stats of a topic with some thousand consumers.
pub(crate) const RESPONSE_BYTES_MAX: usize = 4 << 20;

/// Who asks, and under which number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Requester {
    pub node: NodeId,
    /// Of the asking process.
    pub incarnation: u64,
    pub id: u64,
}

/// What one node wants of another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PeerRequest {
    /// The revision of the metadata that the asker knows.
    pub revision: u64,
    pub topic: TopicName,
    pub op: TopicOp,
}

#[derive(Clone, Copy, Debug)]
struct Outgoing {
    node: NodeId,
    deadline: Mono,
}

#[derive(Debug)]
struct Incoming {
    requester: Requester,
    deadline: Mono,
    request: PeerRequest,
    phase: Phase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    CatchingUp,
    FindingOwner,
    Running,
}

/// Questions in both directions, by numbers of this node that grow with time.
#[derive(Debug, Default)]
pub(crate) struct PeerRequests {
    outgoing: BTreeMap<u64, Outgoing>,
    incoming: BTreeMap<u64, Incoming>,
}

impl PeerRequests {
    // ── Asking

    /// Asks a node what a command wants; only commands about topics go to other nodes.
    pub(crate) fn send(
        &mut self,
        now: Now,
        number: u64,
        to: NodeId,
        command: AdminCommand,
        broker: &Broker,
    ) -> AdminEffect {
        let AdminCommand::Topic { topic, op } = command else { unreachable!("elsewhere: only topics have owners") };
        let request = PeerRequest { revision: broker.known_revision(), topic, op };
        self.outgoing.insert(number, Outgoing { node: to, deadline: now.mono + OUTGOING_TIME_MAX });
        // Names, numbers and texts always have a JSON form.
        let content = serde_json::to_vec(&request).unwrap_or_default().into();
        AdminEffect::PeerRequest { to, id: number, content }
    }

    /// A node answers; `None` when it was not asked that, or its answer was given here already (I2).
    pub(crate) fn handle_response(&mut self, from: NodeId, number: u64, content: &Bytes) -> Option<AdminReply> {
        self.outgoing.get(&number).filter(|outgoing| outgoing.node == from)?;
        self.outgoing.remove(&number);
        Some(serde_json::from_slice(content).unwrap_or_else(|error| {
            let reason =
                format!("the answer of node {from} cannot be read ({error}): do all nodes run the same version?");
            failed(FailureKind::Internal, reason)
        }))
    }

    /// A question did not leave: its number, and the answer to it.
    pub(crate) fn handle_unsent(&mut self, to: NodeId, number: u64, broker: &Broker) -> Option<AdminReply> {
        self.outgoing.get(&number).filter(|outgoing| outgoing.node == to)?;
        self.outgoing.remove(&number);
        Some(unavailable(to, broker, "cannot be reached, nothing was done there"))
    }

    /// The node is lost: the answers to all that it was asked.
    pub(crate) fn handle_node_down(&mut self, node: NodeId, broker: &Broker) -> Vec<(u64, AdminReply)> {
        let pending = self.outgoing.extract_if(.., |_, outgoing| outgoing.node == node);
        let detail = "was lost before it answered, whether it was done there is not known";
        pending.map(|(number, _)| (number, unavailable(node, broker, detail))).collect()
    }

    /// What has waited too long, with the answers to it (I4).
    pub(crate) fn expire_outgoing(&mut self, now: Now, broker: &Broker) -> Vec<(u64, AdminReply)> {
        let late = self.outgoing.extract_if(.., |_, outgoing| outgoing.deadline <= now.mono);
        let detail =
            format!("gave no answer within {} s, whether it was done there is not known", OUTGOING_TIME_MAX.as_secs());
        late.map(|(number, outgoing)| (number, unavailable(outgoing.node, broker, &detail))).collect()
    }

    // ── Answering

    /// Another node asks; effects say what is done for it.
    pub(crate) fn handle_request(
        &mut self,
        now: Now,
        number: u64,
        requester: Requester,
        content: &Bytes,
        broker: &Broker,
    ) -> Option<AdminEffect> {
        let request = match serde_json::from_slice(content) {
            Ok(request) => request,
            Err(error) => {
                let reason =
                    format!("it does not understand the question ({error}): do all nodes run the same version?");
                return Some(respond(requester, &failed(FailureKind::Internal, reason)));
            }
        };
        if self.incoming.len() >= INCOMING_MAX {
            let reason = format!("its node is busy with {INCOMING_MAX} questions of others: try again in a moment");
            return Some(respond(requester, &failed(FailureKind::Unavailable, reason))); // I3
        }
        let deadline = now.mono + INCOMING_TIME_MAX;
        self.incoming.insert(number, Incoming { requester, deadline, request, phase: Phase::CatchingUp });
        self.advance(number, broker)
    }

    /// Begins with a question once the metadata is new enough (I1): its owner is looked for, which waits for a hand-over.
    fn advance(&mut self, number: u64, broker: &Broker) -> Option<AdminEffect> {
        let one = self.incoming.get_mut(&number)?;
        if one.phase != Phase::CatchingUp || broker.known_revision() < one.request.revision {
            return None;
        }
        one.phase = Phase::FindingOwner;
        let command = AdminCommand::FindOwner { topic: one.request.topic.clone() };
        Some(AdminEffect::Broker { id: AdminId(number), command })
    }

    /// The metadata view changed.
    pub(crate) fn poll(&mut self, broker: &Broker) -> Vec<AdminEffect> {
        let waiting = self.incoming.iter().filter(|(_, one)| one.phase == Phase::CatchingUp);
        let numbers: Vec<u64> = waiting.map(|(number, _)| *number).collect();
        numbers.into_iter().filter_map(|number| self.advance(number, broker)).collect()
    }

    /// The broker replied to what a question wanted; `None` when the number is no question's.
    pub(crate) fn handle_reply(&mut self, number: u64, reply: &AdminReply, broker: &Broker) -> Option<AdminEffect> {
        let one = self.incoming.get_mut(&number)?;
        if one.phase == Phase::FindingOwner && !matches!(reply, AdminReply::Failed(_)) {
            let PeerRequest { topic, op, .. } = &one.request;
            if matches!(broker.core().owner_of(topic), Owner::Local { .. }) {
                one.phase = Phase::Running;
                let command = AdminCommand::Topic { topic: topic.clone(), op: op.clone() };
                return Some(AdminEffect::Broker { id: AdminId(number), command });
            }
            let kind = FailureKind::Moved { revision: broker.known_revision() };
            let gone = failed(kind, format!("{topic} is moving between nodes: try again"));
            return self.incoming.remove(&number).map(|one| respond(one.requester, &gone)); // I1
        }
        self.incoming.remove(&number).map(|one| respond(one.requester, reply))
    }

    /// Answers the questions that took too long (I3).
    pub(crate) fn expire_incoming(&mut self, now: Now) -> Vec<AdminEffect> {
        let late = self.incoming.extract_if(.., |_, one| one.deadline <= now.mono);
        let reason = format!(
            "its node did not finish this within {} s, the outcome is not known: look before trying again",
            INCOMING_TIME_MAX.as_secs()
        );
        late.map(|(_, one)| respond(one.requester, &failed(FailureKind::Unavailable, reason.clone()))).collect()
    }

    /// When something has waited too long: numbers grow with time, and so do deadlines.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let outgoing = self.outgoing.first_key_value().map(|(_, outgoing)| outgoing.deadline);
        earliest(outgoing, self.incoming.first_key_value().map(|(_, one)| one.deadline))
    }
}

fn failed(kind: FailureKind, reason: impl Into<String>) -> AdminReply {
    AdminReply::Failed(AdminFailure::new(kind, reason))
}

/// Names the node, says what is with it, and what helps.
fn unavailable(node: NodeId, broker: &Broker, what: &str) -> AdminReply {
    let url = broker.core().cluster.view().and_then(|view| view.node(node)).map(|record| record.http_url.as_str());
    let at = url.filter(|url| !url.is_empty()).map(|url| format!(" at {url}")).unwrap_or_default();
    let reason = format!(
        "node {node}{at} serves it and {what}: if the node is down, another takes its topics over within seconds; try again, \
         or look at `meridian admin cluster status`"
    );
    failed(FailureKind::Unavailable, reason)
}

fn respond(requester: Requester, reply: &AdminReply) -> AdminEffect {
    let content = match serde_json::to_vec(reply) {
        Ok(content) if content.len() <= RESPONSE_BYTES_MAX => content,
        Ok(content) => {
            let reason = format!(
                "its answer has {} bytes, more than the {RESPONSE_BYTES_MAX} that nodes pass on: ask for this one by itself",
                content.len()
            );
            encode_failure(FailureKind::TooMany, reason) // I3
        }
        Err(error) => encode_failure(
            FailureKind::Internal,
            format!("its answer cannot be passed on ({error}): ask for it by itself"),
        ),
    };
    AdminEffect::PeerResponse { to: requester, content: content.into() }
}

fn encode_failure(kind: FailureKind, reason: String) -> Vec<u8> {
    // A text always has a JSON form.
    serde_json::to_vec(&failed(kind, reason)).unwrap_or_default()
}
