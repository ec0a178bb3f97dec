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
use base::{NamespaceName, NodeId, RegionName, RequestId};
use context::outbox::Outbox;
use context::owners::Component;
use lease::{Ballot, Voter};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::collections::BTreeMap;
use tenancy::keys::{BALLOTS, VOTER};

const BALLOTS_PER_REQUEST: u32 = 500;
/// Further requests are dropped while the metadata store is slow.
const WAITING_MAX: usize = 10_000;

type Responses = Vec<(RegionName, NodeId, Body)>;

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
    /// The responses that the request in flight releases, and whether it is a write.
    storing: Option<(Responses, bool)>,
    waiting: Responses,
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

    /// Starts the voter on the gateway, and stops it elsewhere.
    pub(super) fn follow_gateway(&mut self, env: &mut FailoverEnv<'_>) {
        if !env.core.is_gateway {
            self.state = State::Off;
        } else if matches!(self.state, State::Off) {
            self.state = State::Registering;
            let write = Write::Put { key: VOTER.to_owned(), value: env.core.options.node.0.to_string().into() };
            self.send(MetaRequest::Txn { compare: Vec::new(), writes: vec![write] }, env.out);
        }
    }

    /// Passes a request to the voter. [`Self::store`] must follow.
    pub(super) fn ask(
        &mut self,
        from: RegionName,
        shard: NodeId,
        respond: impl FnOnce(&mut Voter, &RegionName) -> Body,
    ) {
        self.was_asked = true;
        if let State::Running(running) = &mut self.state
            && running.waiting.len() < WAITING_MAX
        {
            let response = respond(&mut running.voter, &from);
            running.waiting.push((from, shard, response));
        }
    }

    /// Sends the request that the waiting responses need (I1).
    pub(super) fn store(&mut self, out: &mut Outbox) {
        let State::Running(running) = &mut self.state else { return };
        if running.storing.is_some() || running.waiting.is_empty() {
            return;
        }
        let next_write = || {
            let (namespace, ballot) = running.voter.take_change()?;
            // Names and numbers always serialise.
            Some(Write::Put {
                key: format!("{BALLOTS}{namespace}"),
                value: serde_json::to_vec(ballot).unwrap_or_default().into(),
            })
        };
        let writes: Vec<_> = std::iter::from_fn(next_write).take(BALLOTS_PER_REQUEST as usize).collect();
        let has_all = writes.len() < BALLOTS_PER_REQUEST as usize;
        running.storing =
            Some((if has_all { std::mem::take(&mut running.waiting) } else { Vec::new() }, !writes.is_empty()));
        let key = VOTER.to_owned();
        let version = running.registration;
        let request = match writes.is_empty() {
            true => MetaRequest::Get { key },
            false => MetaRequest::Txn { compare: vec![Compare::Version { key, version }], writes },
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
        if id.seq != self.last_request {
            return;
        }
        self.state = match (std::mem::take(&mut self.state), response) {
            (State::Registering, MetaResponse::Committed { revision }) => {
                self.load(None, env.out);
                State::Loading { registration: revision, ballots: BTreeMap::new() }
            }
            (State::Loading { registration, mut ballots }, MetaResponse::Range { items, more }) => {
                ballots.extend(items.iter().filter_map(|(key, found)| {
                    Some((
                        NamespaceName::parse(key.strip_prefix(BALLOTS)?).ok()?,
                        serde_json::from_slice(&found.value).ok()?,
                    ))
                }));
                if let Some((last, _)) = items.last().filter(|_| more) {
                    self.load(Some(last.clone()), env.out);
                    State::Loading { registration, ballots }
                } else {
                    let voter = Voter::new(env.now.mono, ballots);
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
    fn release(mut self: Box<Self>, response: &MetaResponse, transport: &mut Transport) -> State {
        let (responses, is_write) = self.storing.take().unwrap_or_default();
        match response {
            MetaResponse::Committed { .. } => (),
            MetaResponse::Value(Some(found)) if found.version == self.registration => (),
            MetaResponse::Unavailable { .. } if !is_write => return State::Running(self),
            _ => return State::Off,
        }
        responses.into_iter().for_each(|(to, shard, body)| transport.respond(to, shard, body));
        State::Running(self)
    }
}
