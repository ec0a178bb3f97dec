//! Node-to-node requests for admin operations that span topics of several owners.
//!
//! A [`PeerRequest`] carries a topic, an operation and the requester's metadata revision. The response is the broker's reply.
//! Both are JSON.
//!
//! **States**  Incoming: catching up with the requester's metadata → finding the owner → running → responded.
//!
//! **Invariants**
//! - I1  only the topic's owner executes a request, and only after reaching the requester's revision;
//!   any other node responds that the topic has moved, and does nothing.
//! - I2  a response reaches the requesting process once: it echoes the request's id and incarnation.
//! - I3  at most [`INCOMING_MAX`] incoming requests are in progress, each for at most [`INCOMING_TIME_MAX`];
//!   a response has at most [`RESPONSE_BYTES_MAX`], or [`VALUE_BYTES_MAX`] for a key lookup.
//! - I4  an outgoing request completes within [`OUTGOING_TIME_MAX`], by a response or a local timeout.
//!
//! **Out of scope**  Authorization: the node that took the HTTP request has checked it, and only nodes can use peer connections
//! (`peer`). Choosing the destination (`forwarding`).

use super::effect::{AdminEffect, Requester};
use api::admin_command::{
    ActiveTopicsRequest, AdminCommand, AdminFailure, AdminReply, FailureCause, FailureKind, TopicOp,
};
use api::io::AdminId;
use base::{Domain, Mono, NodeId, Now, TopicName, earliest};
use bytes::Bytes;
use context::BrokerContext;
use membership::Owner;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// Timeout for another node's response.
pub(crate) const OUTGOING_TIME_MAX: Duration = Duration::from_secs(15);
/// Timeout for executing another node's request.
pub(crate) const INCOMING_TIME_MAX: Duration = Duration::from_secs(10);
/// Maximum concurrent incoming requests.
pub(crate) const INCOMING_MAX: usize = 4096;
/// Maximum response size: enough for the stats of a topic with a few thousand consumers.
pub(crate) const RESPONSE_BYTES_MAX: usize = 4 << 20;

/// The same for the value of a key: a message of the default maximum size, in Base64, within a peer frame.
const VALUE_BYTES_MAX: usize = 8 << 20;

/// The whole request of an [`AdminCommand::Revision`].
const REVISION_REQUEST: &[u8] = b"\"revision\"";

/// An operation on a topic, or a request for the service of a state topic, forwarded to the topic's owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PeerRequest<Op = TopicOp> {
    /// The requester's metadata revision.
    pub revision: u64,
    pub topic: TopicName,
    pub op: Op,
}

/// A request that names its shard itself.
#[derive(Debug, Serialize, Deserialize)]
struct ShardRequest {
    revision: u64,
    active_topics: ActiveTopicsRequest,
}

impl PeerRequest<AdminCommand> {
    fn decode(content: &[u8]) -> serde_json::Result<Self> {
        if let Ok(ShardRequest { revision, active_topics }) = serde_json::from_slice(content) {
            let topic = TopicName::min_in(Domain::Persistent, active_topics.namespace.clone());
            return Ok(Self { revision, topic, op: AdminCommand::ActiveTopics(active_topics) });
        }
        match serde_json::from_slice(content) {
            Ok(PeerRequest { revision, topic, op }) => {
                Ok(Self { revision, topic: topic.clone(), op: AdminCommand::Topic { topic, op } })
            }
            Err(error) => {
                let PeerRequest { revision, topic, op: request } = serde_json::from_slice(content).or(Err(error))?;
                Ok(Self { revision, topic: topic.clone(), op: AdminCommand::Service { topic, request } })
            }
        }
    }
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
    request: PeerRequest<AdminCommand>,
    phase: Phase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    CatchingUp,
    FindingOwner,
    Running,
}

/// Pending requests in both directions, keyed by increasing local ids.
#[derive(Debug, Default)]
pub(crate) struct PeerRequests {
    outgoing: BTreeMap<u64, Outgoing>,
    incoming: BTreeMap<u64, Incoming>,
}

impl PeerRequests {
    // ── Outgoing

    /// Forwards a command to a node. Only commands that name a node or a topic can be forwarded.
    pub(crate) fn send(
        &mut self,
        now: Now,
        number: u64,
        to: NodeId,
        command: AdminCommand,
        core: &BrokerContext,
    ) -> AdminEffect {
        let revision = core.known_revision();
        let encoded = match command {
            AdminCommand::Topic { topic, op } => serde_json::to_vec(&PeerRequest { revision, topic, op }),
            AdminCommand::Service { topic, request: op } => serde_json::to_vec(&PeerRequest { revision, topic, op }),
            AdminCommand::TenantView { request, .. } => serde_json::to_vec(&request),
            AdminCommand::ActiveTopics(op) => serde_json::to_vec(&ShardRequest { revision, active_topics: op }),
            AdminCommand::Revision { .. } => Ok(REVISION_REQUEST.to_vec()),
            _ => unreachable!("forwarding: only topics have owners"),
        };
        self.outgoing.insert(number, Outgoing { node: to, deadline: now.mono + OUTGOING_TIME_MAX });
        // Encoding names, numbers and strings as JSON cannot fail.
        let content = encoded.unwrap_or_default().into();
        AdminEffect::PeerRequest { to, id: number, content }
    }

    /// Decodes a response; `None` if no such request to that node is pending (I2).
    pub(crate) fn handle_response(&mut self, from: NodeId, number: u64, content: &Bytes) -> Option<AdminReply> {
        self.outgoing.get(&number).filter(|outgoing| outgoing.node == from)?;
        self.outgoing.remove(&number);
        Some(serde_json::from_slice(content).unwrap_or_else(|error| {
            let reason =
                format!("the response of node {from} cannot be decoded ({error}): do all nodes run the same version?");
            failed(FailureKind::Internal, reason)
        }))
    }

    /// Fails a request that could not be sent.
    pub(crate) fn handle_unsent(&mut self, to: NodeId, number: u64, core: &BrokerContext) -> Option<AdminReply> {
        self.outgoing.get(&number).filter(|outgoing| outgoing.node == to)?;
        self.outgoing.remove(&number);
        Some(unavailable(to, core, "cannot be reached, nothing was done there"))
    }

    /// Fails all pending requests to a node that went down.
    pub(crate) fn handle_node_down(&mut self, node: NodeId, core: &BrokerContext) -> Vec<(u64, AdminReply)> {
        let pending = self.outgoing.extract_if(.., |_, outgoing| outgoing.node.node() == node);
        let detail = "went down before it responded, so the outcome is not known";
        pending.map(|(number, _)| (number, unavailable(node, core, detail))).collect()
    }

    /// Fails outgoing requests that timed out (I4).
    pub(crate) fn expire_outgoing(&mut self, now: Now, core: &BrokerContext) -> Vec<(u64, AdminReply)> {
        let late = self.outgoing.extract_if(.., |_, outgoing| outgoing.deadline <= now.mono);
        let detail = format!("did not respond within {} s, so the outcome is not known", OUTGOING_TIME_MAX.as_secs());
        late.map(|(number, outgoing)| (number, unavailable(outgoing.node, core, &detail))).collect()
    }

    // ── Incoming

    /// Accepts another node's request and returns its first effect, if any.
    pub(crate) fn handle_request(
        &mut self,
        now: Now,
        number: u64,
        requester: Requester,
        content: &Bytes,
        core: &BrokerContext,
    ) -> Option<AdminEffect> {
        if content[..] == *REVISION_REQUEST {
            return Some(respond(requester, &AdminReply::Revision(core.revision())));
        }
        let request = match PeerRequest::decode(content) {
            Ok(request) => request,
            Err(error) => {
                let reason =
                    format!("the owner cannot decode the request ({error}): do all nodes run the same version?");
                return Some(respond(requester, &failed(FailureKind::Internal, reason)));
            }
        };
        if self.incoming.len() >= INCOMING_MAX {
            let reason =
                format!("the owner is busy with {INCOMING_MAX} requests from other nodes: try again in a moment");
            return Some(respond(requester, &failed(FailureKind::Unavailable, reason))); // I3
        }
        let deadline = now.mono + INCOMING_TIME_MAX;
        self.incoming.insert(number, Incoming { requester, deadline, request, phase: Phase::CatchingUp });
        self.advance(number, core)
    }

    /// Starts a request once the metadata has caught up (I1) with an owner lookup, which waits for any handover.
    fn advance(&mut self, number: u64, core: &BrokerContext) -> Option<AdminEffect> {
        let one = self.incoming.get_mut(&number)?;
        if one.phase != Phase::CatchingUp || core.known_revision() < one.request.revision {
            return None;
        }
        if matches!(one.request.op, AdminCommand::ActiveTopics(_)) {
            one.phase = Phase::Running;
            return Some(AdminEffect::Broker { id: AdminId(number), command: one.request.op.clone() });
        }
        one.phase = Phase::FindingOwner;
        let command = AdminCommand::FindOwner { topic: one.request.topic.clone() };
        Some(AdminEffect::Broker { id: AdminId(number), command })
    }

    /// Call after the metadata view changed.
    pub(crate) fn poll(&mut self, core: &BrokerContext) -> Vec<AdminEffect> {
        let waiting = self.incoming.iter().filter(|(_, one)| one.phase == Phase::CatchingUp);
        let numbers: Vec<u64> = waiting.map(|(number, _)| *number).collect();
        numbers.into_iter().filter_map(|number| self.advance(number, core)).collect()
    }

    /// Handles a broker reply; `None` if `number` is not an incoming request.
    pub(crate) fn handle_reply(
        &mut self,
        number: u64,
        reply: &AdminReply,
        core: &BrokerContext,
    ) -> Option<AdminEffect> {
        let one = self.incoming.get_mut(&number)?;
        if one.phase == Phase::FindingOwner && !matches!(reply, AdminReply::Failed(_)) {
            let PeerRequest { topic, op, .. } = &one.request;
            if matches!(core.owner_of(topic), Owner::Local { .. }) {
                one.phase = Phase::Running;
                return Some(AdminEffect::Broker { id: AdminId(number), command: op.clone() });
            }
            let kind = FailureKind::Moved { revision: core.known_revision() };
            let gone = failed(kind, format!("{topic} is moving between nodes: try again"));
            return self.incoming.remove(&number).map(|one| respond(one.requester, &gone)); // I1
        }
        self.incoming.remove(&number).map(|one| respond(one.requester, reply))
    }

    /// Fails incoming requests that timed out (I3).
    pub(crate) fn expire_incoming(&mut self, now: Now) -> Vec<AdminEffect> {
        let late = self.incoming.extract_if(.., |_, one| one.deadline <= now.mono);
        let reason = format!(
            "the owner did not finish within {} s and the outcome is not known: check the state before retrying",
            INCOMING_TIME_MAX.as_secs()
        );
        late.map(|(_, one)| respond(one.requester, &failed(FailureKind::Unavailable, reason.clone()))).collect()
    }

    /// The earliest timeout. Ids and deadlines both increase with time, so the first entries suffice.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let outgoing = self.outgoing.first_key_value().map(|(_, outgoing)| outgoing.deadline);
        earliest(outgoing, self.incoming.first_key_value().map(|(_, one)| one.deadline))
    }
}

fn failed(kind: FailureKind, reason: impl Into<String>) -> AdminReply {
    AdminReply::Failed(AdminFailure::new(kind, reason))
}

/// A failure that names the node, the problem and the remedy.
fn unavailable(node: NodeId, core: &BrokerContext, what: &str) -> AdminReply {
    let node = node.node();
    let url = core.cluster.view().and_then(|view| view.node(node)).map(|record| record.http_url.as_str());
    let at = url.filter(|url| !url.is_empty()).map(|url| format!(" at {url}")).unwrap_or_default();
    let reason = format!(
        "node {node}{at} serves it and {what}: if the node is down, another takes its topics over within seconds; try again, \
         or look at `meridian admin cluster status`"
    );
    failed(FailureKind::Unavailable, reason)
}

fn respond(requester: Requester, reply: &AdminReply) -> AdminEffect {
    let bytes_max = if matches!(reply, AdminReply::Key(_)) { VALUE_BYTES_MAX } else { RESPONSE_BYTES_MAX };
    let content = match serde_json::to_vec(reply) {
        Ok(content) if content.len() <= bytes_max => content,
        Ok(content) => {
            let reason = format!(
                "the response has {} bytes, above the forwarding limit of {bytes_max}: query this topic separately",
                content.len()
            );
            encode_failure(AdminFailure::new(FailureKind::TooMany, reason).with_cause(FailureCause::ResponseTooLarge)) // I3
        }
        Err(error) => {
            let reason = format!("the response cannot be forwarded ({error}): query this topic separately");
            encode_failure(AdminFailure::new(FailureKind::Internal, reason))
        }
    };
    AdminEffect::PeerResponse { to: requester, content: content.into() }
}

fn encode_failure(failure: AdminFailure) -> Vec<u8> {
    // Encoding a string as JSON cannot fail.
    serde_json::to_vec(&AdminReply::Failed(failure)).unwrap_or_default()
}
