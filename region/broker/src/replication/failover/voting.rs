//! The region's voter, on its gateway. Its ballots are metadata records.
//!
//! **States**  off → registering → loading → running. It is off again when the gateway moves, or a write has an unknown outcome.
//!
//! **Invariants**
//! - I1  a response is sent only after its ballots are stored, and a later request has found this node's registration unchanged. So
//!   the next voter starts after every grant of this one, and has its votes.

use super::FailoverEnv;
use super::transport::Transport;
use crate::broker_message::failover::Body;
use api::io::BrokerEffect;
use base::{Mono, NamespaceName, NodeId, RegionName, RequestId};
use context::outbox::Outbox;
use context::owners::Component;
use lease::{Ballot, Election, Renewal, Voter};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::collections::BTreeMap;
use tenancy::keys::{BALLOTS, VOTER};

const BALLOTS_PER_REQUEST: u32 = 500;
/// Further requests are dropped while the metadata store is slow.
const WAITING_MAX: usize = 10_000;

pub(super) enum VoterRequest {
    Renewal(Renewal),
    Election(Election),
}

#[derive(Debug)]
struct Response {
    to: RegionName,
    shard: NodeId,
    body: Body,
}

/// The metadata request in flight.
#[derive(Debug, Default)]
struct Storing {
    /// They are sent when it succeeds.
    responses: Vec<Response>,
    /// Otherwise it only reads the registration.
    is_write: bool,
}

#[derive(Debug, Default)]
enum State {
    #[default]
    Off,
    Registering,
    Loading {
        registration: u64,
        ballots: BTreeMap<NamespaceName, Ballot>,
    },
    Running(Box<Running>),
}

#[derive(Debug)]
struct Running {
    /// The version of the [`VOTER`] record.
    registration: u64,
    voter: Voter,
    storing: Option<Storing>,
    /// They need a request that begins after them (I1).
    waiting: Vec<Response>,
}

#[derive(Debug, Default)]
pub(super) struct Voting {
    state: State,
    last_request: u64,
    was_asked: bool,
}

impl Voting {
    pub(super) fn voter(&self) -> Option<&Voter> {
        if let State::Running(running) = &self.state { Some(&running.voter) } else { None }
    }

    pub(super) fn was_asked(&self) -> bool {
        self.was_asked
    }

    /// The next tick starts it again.
    pub(super) fn stop(&mut self) {
        self.state = State::Off;
    }

    /// Starts the voter on the gateway, and stops it elsewhere.
    pub(super) fn follow_gateway(&mut self, env: &mut FailoverEnv<'_>) {
        if !env.core.is_gateway {
            self.state = State::Off;
        } else if matches!(self.state, State::Off) {
            // The registration comes before the ballots are read: it fences the former voter, which can then store no more.
            self.state = State::Registering;
            let write = Write::Put { key: VOTER.to_owned(), value: env.core.options.node.0.to_string().into() };
            self.send(MetaRequest::Txn { compare: Vec::new(), writes: vec![write] }, env.out);
        }
    }

    /// Passes a request to the voter. [`Self::store`] must follow.
    pub(super) fn handle_request(&mut self, now: Mono, from: RegionName, shard: NodeId, request: VoterRequest) {
        self.was_asked = true;
        let State::Running(running) = &mut self.state else { return };
        if running.waiting.len() >= WAITING_MAX {
            return;
        }

        let body = match request {
            VoterRequest::Renewal(renewal) => Body::Renewed(running.voter.renew(now, &from, renewal)),
            VoterRequest::Election(election) => Body::Votes(running.voter.vote(now, &from, election)),
        };
        running.waiting.push(Response { to: from, shard, body });
    }

    pub(super) fn handle_resignation(&mut self, now: Mono, from: &RegionName, namespaces: Vec<NamespaceName>) {
        let State::Running(running) = &mut self.state else { return };
        for namespace in namespaces {
            running.voter.record_resignation(now, from, namespace);
        }
    }

    /// Sends the request that the waiting responses need (I1).
    pub(super) fn store(&mut self, out: &mut Outbox) {
        let State::Running(running) = &mut self.state else { return };
        if running.storing.is_some() || running.waiting.is_empty() {
            return;
        }

        let mut writes = Vec::new();
        while writes.len() < BALLOTS_PER_REQUEST as usize {
            let Some((namespace, ballot)) = running.voter.take_change() else { break };
            // Names and numbers always serialise.
            let value = serde_json::to_vec(ballot).unwrap_or_default().into();
            writes.push(Write::Put { key: format!("{BALLOTS}{namespace}"), value });
        }

        // Any response may depend on any ballot, so all wait for the request that stores the last one.
        let has_all = writes.len() < BALLOTS_PER_REQUEST as usize;
        let responses = if has_all { std::mem::take(&mut running.waiting) } else { Vec::new() };
        let is_write = !writes.is_empty();
        running.storing = Some(Storing { responses, is_write });

        // A renewal changes no ballot, but its grant is valid only while this node is the voter.
        let key = VOTER.to_owned();
        let request = if is_write {
            MetaRequest::Txn { compare: vec![Compare::Version { key, version: running.registration }], writes }
        } else {
            MetaRequest::Get { key }
        };
        self.send(request, out);
    }

    pub(super) fn handle_meta(
        &mut self,
        id: RequestId,
        response: MetaResponse,
        transport: &mut Transport,
        env: &mut FailoverEnv<'_>,
    ) {
        // The response is to a voter that has stopped since.
        if id.seq != self.last_request {
            return;
        }
        self.state = match (std::mem::take(&mut self.state), response) {
            (State::Registering, MetaResponse::Committed { revision }) => {
                self.load(None, env.out);
                State::Loading { registration: revision, ballots: BTreeMap::new() }
            }
            (State::Loading { registration, mut ballots }, MetaResponse::Range { items, more }) => {
                for (key, found) in &items {
                    if let Some((namespace, ballot)) = decode_ballot(key, &found.value) {
                        ballots.insert(namespace, ballot);
                    }
                }
                if more && let Some((last, _)) = items.last() {
                    self.load(Some(last.clone()), env.out);
                    State::Loading { registration, ballots }
                } else {
                    let voter = Voter::new(env.now.mono, ballots).abstaining_from(env.core.emptied.clone());
                    State::Running(Box::new(Running { registration, voter, storing: None, waiting: Vec::new() }))
                }
            }
            (State::Running(running), response) => running.release(&response, transport),
            _ => State::Off,
        };
    }

    fn load(&mut self, after: Option<String>, out: &mut Outbox) {
        self.send(MetaRequest::Range { prefix: BALLOTS.to_owned(), after, limit: BALLOTS_PER_REQUEST }, out);
    }

    fn send(&mut self, request: MetaRequest, out: &mut Outbox) {
        self.last_request += 1;
        out.effect(BrokerEffect::Meta { id: RequestId::new(Component::Voter.id(), self.last_request), request });
    }
}

impl Running {
    /// Sends the responses if this node is still the voter (I1), and returns the next state.
    fn release(mut self: Box<Self>, response: &MetaResponse, transport: &mut Transport) -> State {
        let Storing { responses, is_write } = self.storing.take().unwrap_or_default();
        match response {
            MetaResponse::Committed { .. } => (),
            MetaResponse::Value(Some(found)) if found.version == self.registration => (),
            // The responses are dropped, and their senders repeat the requests.
            MetaResponse::Unavailable { .. } if !is_write => return State::Running(self),
            // Another node is the voter, or the ballots in memory may differ from the stored ones.
            _ => return State::Off,
        }
        for Response { to, shard, body } in responses {
            transport.respond(to, shard, body);
        }
        State::Running(self)
    }
}

fn decode_ballot(key: &str, value: &[u8]) -> Option<(NamespaceName, Ballot)> {
    let namespace = NamespaceName::parse(key.strip_prefix(BALLOTS)?).ok()?;
    let ballot = serde_json::from_slice(value).ok()?;
    Some((namespace, ballot))
}
