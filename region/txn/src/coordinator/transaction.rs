//! One unfinished transaction: its topics, the replies that it waits for, and the requests that wait for those.

use super::delegation::Delegating;
use super::own_log::InLog;
use super::recording::Recording;
use super::rows::{Header, Member};
use super::{Effect, Requester};
use api::commit_log::CommitSignal;
use api::event::{BrokerError, ErrorCode};
use api::producer_txn::ProducerEpoch;
use api::txn::{Access, Outcome, Registration, Signal, TxnInfo, TxnMessage, TxnStatus};
use api::txn_log::{DelegatedReply, DelegatedRequest, LogSignal};
use base::{Mono, NamespaceName, Now, TopicName, TxnId, earliest};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use table::Version;
use tenancy::accounts::{Accounts, Charge, MemoryKind};

/// The names of a transaction's topics and subscriptions, as [`Member::bytes`] counts them: about 15,000 partitions.
const MEMBER_BYTES_MAX: u64 = 2 << 20;
/// Requests that may wait for one registration, or for the end.
pub(super) const WAITERS_MAX: usize = 64;
/// The first and the longest wait before a message is repeated.
const RETRY_MIN: Duration = Duration::from_millis(100);
const RETRY_MAX: Duration = Duration::from_secs(1);
/// Roughly the memory of a transaction without members, and how many times larger that of a member is than [`Member::bytes`].
const TRANSACTION_BYTES: usize = 2 << 10;
const MEMBER_FACTOR: usize = 4;

type Target = (TopicName, Access);

/// A request to add members, with the registrations that it needs after the one it waits for.
#[derive(Debug)]
struct AddRequest {
    to: Requester,
    rest: Vec<Target>,
}

#[derive(Debug)]
pub(super) struct Transaction {
    pub id: TxnId,
    /// Names it in the table (`rows`).
    pub key: u64,
    pub header: Header,
    /// Set if the header has a delegate.
    pub delegating: Option<Box<Delegating>>,
    /// Set if the coordinator is a transaction log.
    pub in_log: Option<Box<InLog>>,
    /// The table's entry with its latest change.
    pub version: Version,
    /// The entry that must be durable before any topic or transaction log learns of it.
    pub created: Version,
    pub expires: Mono,
    pub member_bytes: u64,
    /// The node and its connection on which a transactional producer began it explicitly. It is not stored.
    pub begun_on: Option<(base::NodeId, u64)>,
    members: BTreeSet<Member>,
    /// One for each member, to the tenant of its topic. The first also covers the transaction.
    charges: Vec<Charge>,
    /// Not stored: after a restart a topic is asked again when a client adds it again.
    registered: BTreeSet<Target>,
    registering: BTreeMap<Target, Vec<AddRequest>>,
    recording: Option<Box<Recording>>,
    /// The topics that have not applied the decision; `None` until the decision is durable, and recorded where it must be.
    ending: Option<BTreeSet<TopicName>>,
    /// Each with the outcome that it has asked for.
    end_waiters: Vec<(Requester, Outcome)>,
    /// When messages without a reply are repeated, and the wait before that.
    retry: Option<(Mono, Duration)>,
}

impl Transaction {
    pub(super) fn new(id: TxnId, key: u64, header: Header, version: Version, now: Now) -> Self {
        // The next owner's clock may be behind, and must not lengthen the time-out.
        let left_ms = header.deadline_ms.saturating_sub(now.wall_ms.max(header.opened_ms));
        Self {
            id,
            key,
            header,
            delegating: None,
            in_log: None,
            version,
            created: version,
            expires: now.mono + Duration::from_millis(left_ms),
            member_bytes: 0,
            begun_on: None,
            members: BTreeSet::new(),
            charges: Vec::new(),
            registered: BTreeSet::new(),
            registering: BTreeMap::new(),
            recording: None,
            ending: None,
            end_waiters: Vec::new(),
            retry: None,
        }
    }

    pub(super) fn namespaces(&self) -> impl Iterator<Item = &NamespaceName> {
        self.members.iter().map(|member| member.topic.namespace())
    }

    pub(super) fn members(&self) -> impl Iterator<Item = &Member> {
        self.members.iter()
    }

    /// Whether it has no outcome, and this coordinator has proposed none.
    pub(super) fn is_open(&self) -> bool {
        self.header.outcome.is_none() && self.proposal().is_none()
    }

    pub(super) fn is_registered(&self, member: &Member) -> bool {
        self.registered.contains(&(member.topic.clone(), member.access()))
    }

    pub(super) fn has_member(&self, member: &Member) -> bool {
        self.members.contains(member)
    }

    pub(super) fn add_member(&mut self, member: Member) {
        let bytes = member.bytes();
        if self.members.insert(member) {
            self.member_bytes += bytes;
        }
    }

    pub(super) fn charge(&mut self, member: &Member, accounts: &Accounts) {
        let bytes =
            MEMBER_FACTOR * member.bytes() as usize + if self.charges.is_empty() { TRANSACTION_BYTES } else { 0 };
        self.charges.push(accounts.of(member.topic.tenant()).charge(MemoryKind::Transactions, bytes));
    }

    /// Charges the members that were loaded.
    pub(super) fn charge_all(&mut self, accounts: &Accounts) {
        self.members.clone().iter().for_each(|member| self.charge(member, accounts));
    }

    pub(super) fn check_room(&self, bytes: u64) -> Result<(), BrokerError> {
        if self.member_bytes + bytes <= MEMBER_BYTES_MAX {
            return Ok(());
        }
        let id = self.id;
        let count = self.members.len();
        let text = format!(
            "transaction {id} has {count} topics and subscriptions, and their names may take {MEMBER_BYTES_MAX} bytes: use \
             several transactions"
        );
        Err((ErrorCode::NotAllowed, text))
    }

    pub(super) fn not_open(&self) -> BrokerError {
        let is_aborted = self.header.outcome.or_else(|| self.proposal()) == Some(Outcome::Abort);
        let state = if is_aborted { "aborted" } else { "committed" };
        (ErrorCode::InvalidTxnStatus, format!("transaction {} is being {state}: begin a new one", self.id))
    }

    pub(super) fn send(&self, topic: TopicName, signal: Signal) -> Effect {
        let log = self.in_log.as_ref().map(|in_log| in_log.namespace.clone());
        Effect::Send(TxnMessage { txn: self.id, topic, log, signal })
    }

    fn registration(&self, (topic, access): &Target) -> Option<Effect> {
        if self.is_delegated(topic) {
            let from_topic = self.members.range(Member { topic: topic.clone(), subscription: None }..);
            let member = from_topic.take(2).find(|member| member.access() == *access)?;
            return self.request_to_log(Some(topic), DelegatedRequest::Add(member.subscription.clone()));
        }
        let wanted = Registration {
            access: *access,
            owner: self.header.owner.clone(),
            deadline_ms: self.header.deadline_ms,
            producer: self.header.producer,
        };
        Some(self.send(topic.clone(), Signal::Register(wanted)))
    }

    fn respond(&self, to: Requester, result: Result<(), BrokerError>) -> Effect {
        Effect::Respond { to, txn: self.id, result }
    }

    // ---- registration: these return responses, which the caller sends once the members are durable ----

    /// Returns the requests for the registrations that are neither done nor requested.
    pub(super) fn request_registrations(&mut self, members: &[Member], now: Now) -> Vec<Effect> {
        let mut requests = Vec::new();
        for target in members.iter().map(|member| (member.topic.clone(), member.access())) {
            if !self.registered.contains(&target) && !self.registering.contains_key(&target) {
                requests.extend(self.registration(&target));
                self.registering.insert(target, Vec::new());
                self.retry.get_or_insert((now.mono + RETRY_MIN, RETRY_MIN));
            }
        }
        requests
    }

    pub(super) fn await_registrations(&mut self, to: Requester, members: &[Member]) -> Vec<Effect> {
        let rest = members.iter().map(|member| (member.topic.clone(), member.access())).collect();
        self.advance(AddRequest { to, rest }).into_iter().collect()
    }

    /// Lets the request wait for its next missing registration, or returns its response.
    fn advance(&mut self, mut request: AddRequest) -> Option<Effect> {
        while let Some(target) = request.rest.pop() {
            let error = match self.registering.get_mut(&target) {
                Some(waiters) if waiters.len() < WAITERS_MAX => {
                    waiters.push(request);
                    return None;
                }
                Some(_) => (ErrorCode::TooMany, format!("{WAITERS_MAX} requests already wait for topic {}", target.0)),
                None if self.registered.contains(&target) => continue,
                None => (ErrorCode::NotAllowed, format!("topic {} has refused transaction {}", target.0, self.id)),
            };
            return Some(self.respond(request.to, Err(error)));
        }
        Some(self.respond(request.to, Ok(())))
    }

    pub(super) fn handle_registered(
        &mut self,
        topic: &TopicName,
        access: Access,
        refusal: Option<String>,
    ) -> Vec<Effect> {
        let Some((target, waiters)) = self.registering.remove_entry(&(topic.clone(), access)) else {
            return Vec::new();
        };
        self.stop_retrying_if_answered();
        let reply = DelegatedReply::Registered { access, refusal: refusal.clone() };
        let mut responses = self.replies_to_delegators(Some(topic), &reply);
        if let Some(reason) = refusal {
            let error = || Err((ErrorCode::NotAllowed, reason.clone()));
            responses.extend(waiters.into_iter().map(|request| self.respond(request.to, error())));
            return responses;
        }
        self.registered.insert(target);
        responses.extend(waiters.into_iter().filter_map(|request| self.advance(request)));
        responses
    }

    /// Called in an open transaction after a reply.
    pub(super) fn stop_retrying_if_answered(&mut self) {
        self.retry = self.retry.filter(|_| !self.registering.is_empty() || !self.requests_of_log().is_empty());
    }

    /// The transaction is ending: rejects the requests that still wait for a registration.
    pub(super) fn stop_registering(&mut self) -> Vec<Effect> {
        self.retry = None;
        let waiters = std::mem::take(&mut self.registering).into_values().flatten();
        waiters.map(|request| self.respond(request.to, Err(self.not_open()))).collect()
    }

    // ---- the end ----

    pub(super) fn await_end(&mut self, to: Requester, wanted: Outcome) -> Result<(), BrokerError> {
        if self.end_waiters.len() >= WAITERS_MAX {
            let text = format!("{WAITERS_MAX} requests already wait for the end of transaction {}: try again", self.id);
            return Err((ErrorCode::TooMany, text));
        }
        self.end_waiters.push((to, wanted));
        Ok(())
    }

    /// The decision is durable. `is_recorded`: whether a namespace has a commit log.
    pub(super) fn handle_decided(
        &mut self,
        is_recorded: impl Fn(&NamespaceName) -> bool,
        now: Now,
        fx: &mut Vec<Effect>,
    ) {
        let is_commit = self.header.outcome == Some(Outcome::Commit);
        self.recording = is_commit.then(|| Recording::of(&self.members, is_recorded)).flatten().map(Box::new);
        if self.recording.is_some() { self.retry(now, fx) } else { self.start_ending(now, fx) }
    }

    pub(super) fn handle_commit_signal(
        &mut self,
        topic: &TopicName,
        signal: CommitSignal,
        now: Now,
        fx: &mut Vec<Effect>,
    ) {
        if !self.recording.as_mut().is_some_and(|recording| recording.handle(topic, signal)) {
            return;
        }
        self.retry = None;
        match self.recording.take_if(|recording| recording.is_done()) {
            Some(_) => self.start_ending(now, fx),
            None => self.retry(now, fx),
        }
    }

    /// Sends the decision to every topic that does not get it from a transaction log.
    fn start_ending(&mut self, now: Now, fx: &mut Vec<Effect>) {
        let topics = self.members.iter().map(|member| &member.topic).filter(|topic| !self.is_delegated(topic));
        self.ending = Some(topics.cloned().collect());
        self.retry(now, fx);
    }

    pub(super) fn handle_ended(&mut self, topic: &TopicName) {
        if let Some(ending) = &mut self.ending {
            ending.remove(topic);
        }
    }

    /// Repeats the decision for a topic that lacks it. Any other topic asks again, and is answered after the transaction has finished.
    ///
    /// A transaction log also says that it has not aborted the transaction, because a topic waits for that after a failover.
    pub(super) fn handle_resolve(&self, topic: TopicName, fx: &mut Vec<Effect>) {
        if self.in_log.is_some() && self.header.outcome != Some(Outcome::Abort) {
            fx.push(self.send(topic.clone(), LogSignal::NotAborted.into()));
        }
        if let (Some(ending), Some(outcome)) = (&self.ending, self.header.outcome)
            && ending.contains(&topic)
        {
            fx.push(self.send(topic, Signal::End(outcome)));
        }
    }

    /// The outcome, once every topic has applied it.
    pub(super) fn finished(&self) -> Option<Outcome> {
        self.header.outcome.filter(|_| self.ending.as_ref().is_some_and(BTreeSet::is_empty))
    }

    /// Everyone who waits for a response.
    pub(super) fn requesters(&self) -> impl Iterator<Item = Requester> + '_ {
        let adding = self.registering.values().flatten().map(|request| request.to);
        let preparing = self.waiting_calls().map(|call| Requester::Producer(call.reply_to, ProducerEpoch::default()));
        adding.chain(preparing).chain(self.end_waiters.iter().map(|(to, _)| *to))
    }

    pub(super) fn end_waiters(&self) -> &[(Requester, Outcome)] {
        &self.end_waiters
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.retry.map(|(due, _)| due), self.is_open().then_some(self.expires))
    }

    /// Sends the messages that have no reply yet.
    pub(super) fn retry(&mut self, now: Now, fx: &mut Vec<Effect>) {
        fx.extend(self.registering.keys().filter_map(|target| self.registration(target)));
        fx.extend(self.requests_of_log());
        let proposal = self.proposal().filter(|_| self.header.outcome.is_none());
        fx.extend(proposal.and_then(|outcome| self.request_to_log(None, DelegatedRequest::End(outcome))));
        let requests = self.recording.iter().flat_map(|recording| recording.requests());
        fx.extend(requests.map(|(topic, signal)| self.send(topic, signal.into())));
        if let (Some(ending), Some(outcome)) = (&self.ending, self.header.outcome) {
            fx.extend(ending.iter().map(|topic| self.send(topic.clone(), Signal::End(outcome))));
        }
        let wait = self.retry.map_or(RETRY_MIN, |(_, wait)| RETRY_MAX.min(wait * 2));
        self.retry = Some((now.mono + wait, wait));
    }

    pub(super) fn info(&self) -> TxnInfo {
        let Header { owner, opened_ms, deadline_ms, outcome, .. } = self.header.clone();
        let status = match outcome.or_else(|| self.proposal()) {
            None => TxnStatus::Open,
            Some(Outcome::Commit) => TxnStatus::Committing,
            Some(Outcome::Abort) => TxnStatus::Aborting,
        };
        let produced = self.members.iter().filter(|member| member.subscription.is_none());
        let acked = self.members.iter().filter_map(|member| Some((member.topic.clone(), member.subscription.clone()?)));
        let produced = produced.map(|member| member.topic.clone()).collect();
        TxnInfo { txn: self.id, status, owner, opened_ms, deadline_ms, produced, acked: acked.collect() }
    }
}
