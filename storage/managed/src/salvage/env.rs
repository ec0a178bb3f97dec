//! What the steps of a salvage share: inputs, errors, and requests that are repeated.

use crate::ManagedEffect;
use crate::context::{Context, Fx, META_PAUSE, META_TIMEOUT};
use base::{LedgerId, Mono, NodeId, Now, RequestId};
use meta_api::{MetaRequest, MetaResponse};
use offload::OffloadResult;
use std::collections::BTreeSet;
use wire::bookie::{BookieRequest, BookieResponse};

const META_ATTEMPTS_MAX: u32 = 20;
const BOOKIE_ATTEMPTS_MAX: u32 = 2;

/// A response to an effect of a [`crate::Salvage`], or its deadline.
#[derive(Debug)]
pub enum SalvageInput {
    Meta(RequestId, MetaResponse),
    Bookie(NodeId, BookieResponse),
    Offload(RequestId, OffloadResult),
    Deadline,
}

/// Why a salvage has stopped. None of these proves a loss.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SalvageError {
    #[error("the metadata store fails: {0}; try again")]
    Metadata(String),
    #[error(
        "node {node} may have entries of ledger {ledger}, and does not respond; start it, or remove it from the region"
    )]
    NodeUnreachable { node: NodeId, ledger: LedgerId },
    #[error("the object store has entries of ledger {ledger}, and is unavailable: {reason}")]
    StoreUnavailable { ledger: LedgerId, reason: String },
    #[error("entry {entry} of ledger {ledger} cannot be read now, but is not lost; try again")]
    Unreadable { ledger: LedgerId, entry: u64 },
    #[error("the topic has moved to another owner; try again")]
    Moved,
    #[error("the topic has too many lost ranges to record them; copy what is readable, and delete it")]
    TooManyLosses,
}

pub(super) struct Env<'a> {
    pub(super) now: Now,
    pub(super) cx: &'a mut Context,
    pub(super) nodes: &'a mut Nodes,
    pub(super) fx: &'a mut Fx,
}

/// Tells the bookies that are gone for good from those that are only unreachable.
#[derive(Debug)]
pub(super) struct Nodes {
    /// The region's bookies; `None` if it has no membership.
    pub(super) members: Option<BTreeSet<NodeId>>,
    /// Given up by a recovery of the region, or else not members and silent. The silence covers a member that this node's view does
    /// not have yet.
    pub(super) removed: BTreeSet<NodeId>,
}

/// A metadata request that is sent again until it gets a conclusive response.
#[derive(Debug)]
pub(super) struct MetaCall {
    request: MetaRequest,
    id: RequestId,
    pub(super) due: Mono,
    attempts: u32,
}

impl MetaCall {
    pub(super) fn start(request: MetaRequest, env: &mut Env<'_>) -> Self {
        let id = env.cx.request_id();
        env.fx.push(ManagedEffect::Meta { id, request: request.clone() });
        Self { request, id, due: env.now.mono + META_TIMEOUT, attempts: 1 }
    }

    pub(super) fn get(key: String, env: &mut Env<'_>) -> Self {
        Self::start(MetaRequest::Get { key }, env)
    }

    pub(super) fn poll<'i>(
        &mut self,
        input: &'i SalvageInput,
        env: &mut Env<'_>,
    ) -> Result<Option<&'i MetaResponse>, SalvageError> {
        match input {
            SalvageInput::Meta(id, response) if *id == self.id => match response {
                MetaResponse::Unavailable { .. } => self.due = env.now.mono + META_PAUSE,
                MetaResponse::Refused { reason } => return Err(SalvageError::Metadata(reason.clone())),
                response => return Ok(Some(response)),
            },
            SalvageInput::Deadline if self.due <= env.now.mono => {
                if self.attempts >= META_ATTEMPTS_MAX {
                    return Err(SalvageError::Metadata("it does not respond".to_owned()));
                }
                *self = Self { attempts: self.attempts + 1, ..Self::start(self.request.clone(), env) };
            }
            _ => (),
        }
        Ok(None)
    }
}

/// One request to several bookies.
#[derive(Debug)]
pub(super) struct Round {
    request: BookieRequest,
    /// In the end, the members that have not responded.
    pub(super) silent: BTreeSet<NodeId>,
    pub(super) responses: Vec<(NodeId, BookieResponse)>,
    pub(super) due: Mono,
    attempts: u32,
}

impl Round {
    pub(super) fn start(request: BookieRequest, bookies: &[NodeId], env: &mut Env<'_>) -> Self {
        let is_asked = |node: &NodeId| *node != ledger::VACANT && !env.nodes.removed.contains(node);
        let silent = bookies.iter().copied().filter(is_asked).collect();
        let mut round = Self { request, silent, responses: Vec::new(), due: env.now.mono, attempts: 0 };
        round.send(env);
        round
    }

    fn send(&mut self, env: &mut Env<'_>) {
        self.attempts += 1;
        for &to in &self.silent {
            env.fx.push(ManagedEffect::Bookie { to, request: self.request.clone() });
            self.due = env.now.mono + env.cx.options.bookie_timeout;
        }
    }

    /// Whether it has ended.
    pub(super) fn poll(&mut self, input: &SalvageInput, env: &mut Env<'_>) -> bool {
        match input {
            SalvageInput::Bookie(from, response)
                if response.id() == self.request.id() && self.silent.contains(from) =>
            {
                self.silent.remove(from);
                self.responses.push((*from, response.clone()));
            }
            SalvageInput::Deadline if self.due <= env.now.mono && self.attempts < BOOKIE_ATTEMPTS_MAX => self.send(env),
            SalvageInput::Deadline if self.due <= env.now.mono => {
                let Nodes { members, removed } = &mut *env.nodes;
                let is_removed =
                    |node: &NodeId| !node.is_journal() && members.as_ref().is_some_and(|all| !all.contains(node));
                removed.extend(self.silent.extract_if(.., is_removed));
                return true;
            }
            _ => (),
        }
        self.silent.is_empty()
    }

    /// # Errors
    /// If a member has not responded.
    pub(super) fn require_all(&self, ledger: LedgerId) -> Result<(), SalvageError> {
        match self.silent.first() {
            None => Ok(()),
            Some(node) if node.is_journal() => {
                Err(SalvageError::StoreUnavailable { ledger, reason: "run `meridian doctor`".to_owned() })
            }
            Some(&node) => Err(SalvageError::NodeUnreachable { node, ledger }),
        }
    }
}
