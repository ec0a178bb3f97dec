//! The transaction coordinator: two-phase commit over topics, with its state in a [`Table`].
//!
//! A topic votes by storing a registration, messages and acknowledgements before their receipts, so ending a transaction needs
//! only the decision and its delivery.
//!
//! **States**  of a transaction: Open → Committing | Aborting → finished, of which only the outcome is kept.
//!
//! **Invariants**
//! - I1  a decision is durable before any topic or client learns it, and never changes.
//! - I2  a request to end a transaction succeeds only once every topic has applied the decision.
//! - I3  "unknown or aborted" is reported only after a later write is durable. A coordinator that was replaced without noticing
//!   does not know the transactions of its successor, and cannot write.
//! - I4  an id is used once: also in other regions, and after the table was lost or restored from an old disk.
//!
//! A coordinator belongs to a region, or is the transaction log of a namespace (`own_log`), to which the former delegate (`delegation`).
//!
//! **Out of scope**  Permissions on topics (`broker`), carrying messages (`broker::txn_routing`), the log (`topic::coordinator`).
//!
//! **Tests**  `coordinator/tests.rs`; `chaos/sim` checks atomicity and isolation in whole regions.

mod delegation;
mod foreign;
mod id_store;
mod outcomes;
mod own_log;
mod producers;
mod quotas;
mod recording;
mod rows;
#[cfg(test)]
mod tests;
mod transaction;

use api::event::{BrokerError, ErrorCode};
use api::io::{AdminId, ConnId};
use api::producer_txn::{ProducerEpoch, ReplyTo};
use api::txn::{CoordinatorStats, Outcome, Signal, TxnActionKind, TxnInfo, TxnMessage, TxnStatus};
use api::txn_log::{self, DelegatedReply, LogSignal};
use base::{Mono, NamespaceName, Now, RegionId, Tenure, TxnId};
use delegation::Delegating;
pub use delegation::TenureOf;
use foreign::AwaitedTxns;
pub use id_store::PAGED_KIND;
use outcomes::Outcomes;
use own_log::InLog;
pub use own_log::OwnLog;
pub use producers::Producers;
use quotas::Quotas;
pub use rows::Member;
use rows::{Header, StoredTxn, member_key, txn_key};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use table::{Change, CorruptEntry, Table, Version};
use tenancy::accounts::Accounts;
use transaction::Transaction;

/// The time-out of a transaction whose client names none, and the longest one.
const TIMEOUT_DEFAULT_MS: u64 = 60_000;
const TIMEOUT_MAX_MS: u64 = 7 * 24 * 3_600_000;
/// Responses and messages that may wait for the log.
const DEFERRED_MAX: usize = 100_000;
/// Timers handled in one step.
const DUE_AT_ONCE_MAX: usize = 256;

/// Who waits for the result of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requester {
    Client {
        conn: ConnId,
        request_id: u64,
        kind: TxnActionKind,
    },
    Admin(AdminId),
    /// A transactional producer, and its epoch after a success.
    Producer(ReplyTo, ProducerEpoch),
}

/// A request, with the identity behind it.
#[derive(Clone, Debug)]
pub struct Call {
    pub requester: Requester,
    /// `None` where authorization is off.
    pub role: Option<String>,
    /// It may act on the transactions of other roles.
    pub is_super_user: bool,
}

/// What the coordinator's host must do.
#[derive(Debug, PartialEq, Eq)]
pub enum Effect {
    Respond { to: Requester, txn: TxnId, result: Result<(), BrokerError> },
    Send(TxnMessage),
    Alarm(String),
}

/// One of a region's coordinators, or a transaction log. It knows transactions by their keys (`rows`).
#[derive(Debug)]
pub struct Coordinator {
    id: u64,
    region: RegionId,
    /// `None` in a region's coordinator.
    own_log: Option<OwnLog>,
    table: Table,
    unfinished: BTreeMap<u64, Transaction>,
    timers: BTreeSet<(Mono, u64)>,
    outcomes: Outcomes,
    awaited: AwaitedTxns,
    quotas: Quotas,
    /// Set by [`Producers::open`].
    accounts: Accounts,
    /// Effects that wait until this version of the table is durable.
    deferred: BTreeMap<Version, Vec<Effect>>,
    deferred_count: usize,
    /// Transactions whose decision is in this version of the table.
    deciding: BTreeSet<(Version, u64)>,
    stats: CoordinatorStats,
    effects: Vec<Effect>,
}

impl Coordinator {
    /// Resumes from a replayed table; [`Self::handle_durable`] must follow.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn open(id: u64, region: RegionId, table: Table, now: Now) -> Result<Self, CorruptEntry> {
        Self::open_as(id, region, None, table, now)
    }

    /// The same for a transaction log. [`Self::take_over`] must follow too.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn open_log(own: OwnLog, region: RegionId, table: Table, now: Now) -> Result<Self, CorruptEntry> {
        Self::open_as(txn_log::COORDINATOR, region, Some(own), table, now)
    }

    fn open_as(
        id: u64,
        region: RegionId,
        own_log: Option<OwnLog>,
        table: Table,
        now: Now,
    ) -> Result<Self, CorruptEntry> {
        let stored_sequence = rows::last_sequence(&table)?;
        let continued = if own_log.is_some() { rows::in_region(stored_sequence, region) } else { stored_sequence };
        let last_sequence = continued.max(rows::sequence_floor(region, now.wall_ms)); // I4
        let stored = rows::transactions(&table)?;
        let mut coordinator = Self {
            id,
            region,
            outcomes: Outcomes::open(&table, own_log.is_some()),
            awaited: AwaitedTxns::default(),
            own_log,
            table,
            unfinished: BTreeMap::new(),
            timers: BTreeSet::new(),
            quotas: Quotas::default(),
            accounts: Accounts::default(),
            deferred: BTreeMap::new(),
            deferred_count: 0,
            deciding: BTreeSet::new(),
            stats: CoordinatorStats { last_sequence, ..CoordinatorStats::default() },
            effects: Vec::new(),
        };
        for StoredTxn { key, header, members, delegated } in stored {
            let mut txn = coordinator.transaction(key, header, Version::default(), now);
            members.into_iter().for_each(|member| txn.add_member(member));
            if let Some(delegating) = &mut txn.delegating {
                delegating.topics.extend(delegated);
            }
            coordinator.quotas.charge(txn.header.owner.as_ref(), 1, txn.member_bytes);
            if txn.header.outcome.is_some() {
                coordinator.deciding.insert((Version::default(), key));
            }
            coordinator.keep(txn);
        }
        Ok(coordinator)
    }

    /// The table, whose entries the host appends and confirms; [`Self::handle_durable`] must follow a confirmation.
    pub fn table_mut(&mut self) -> &mut Table {
        &mut self.table
    }

    pub fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    fn id_of(&self, key: u64) -> TxnId {
        rows::id_of(key, self.id)
    }

    fn key_of(&self, id: TxnId) -> u64 {
        rows::key_of(id, self.id)
    }

    /// The tenure of a transaction log's namespace.
    fn tenure(&self) -> Tenure {
        self.own_log.as_ref().map(|own| own.copies.tenure).unwrap_or_default()
    }

    fn transaction(&self, key: u64, header: Header, version: Version, now: Now) -> Transaction {
        let mut txn = Transaction::new(self.id_of(key), key, header, version, now);
        txn.delegating = txn.header.delegate.as_ref().map(|_| Box::new(Delegating::new(self.region)));
        txn.in_log = self.own_log.as_ref().map(|own| Box::new(InLog::new(own.namespace.clone())));
        txn
    }

    /// Stores a new transaction, atomically with other changes. [`Self::keep`] must follow.
    fn insert(&mut self, key: u64, header: Header, with: &[Change<'_>], now: Now) -> Transaction {
        let row = txn_key(key);
        let value = header.encode();
        let version = self.table.write(&[with, &[Change::Put(&row, &value)]].concat());
        self.quotas.charge(header.owner.as_ref(), 1, 0);
        self.transaction(key, header, version, now)
    }

    // ---- requests ----

    pub fn begin(&mut self, call: Call, timeout_ms: u64, now: Now) {
        match self.create(call.role, None, timeout_ms, now) {
            Ok((txn, version)) => self.defer(version, Effect::Respond { to: call.requester, txn, result: Ok(()) }),
            Err(error) => self.reject(call.requester, self.id_of(0), error),
        }
    }

    fn create(
        &mut self,
        owner: Option<String>,
        producer: Option<ProducerEpoch>,
        timeout_ms: u64,
        now: Now,
    ) -> Result<(TxnId, Version), BrokerError> {
        check_timeout(timeout_ms)?;
        self.check_backlog()?;
        self.quotas.check(owner.as_ref(), 1, 0)?;
        self.stats.last_sequence += 1;
        self.stats.created_total += 1;
        let sequence = self.stats.last_sequence;
        let deadline_ms = now.wall_ms + if timeout_ms == 0 { TIMEOUT_DEFAULT_MS } else { timeout_ms };
        let header = Header { producer, tenure: self.tenure(), ..Header::new(owner, now.wall_ms, deadline_ms) };
        let txn = self.insert(sequence, header, &[Change::Put(rows::LAST_SEQUENCE, &sequence.to_be_bytes())], now);
        let created = (txn.id, txn.version);
        self.keep(txn);
        Ok(created)
    }

    /// Adds topics or subscriptions, on which the caller has the permission, and responds once each has registered.
    pub fn add(&mut self, call: &Call, id: TxnId, members: &[Member], tenure_of: TenureOf<'_>, now: Now) {
        let Some(mut txn) = self.take_for(call, id, None, now) else { return };
        match self.add_members(&mut txn, members, tenure_of, now) {
            Ok(()) => {
                let responses = txn.await_registrations(call.requester, members);
                self.defer_all(txn.version, responses);
            }
            Err(error) if txn.header.outcome.is_some() => self.defer_rejection(txn.version, call.requester, id, error),
            Err(error) => self.reject(call.requester, id, error),
        }
        self.keep(txn);
    }

    /// Stores the new members, and asks their topics to register the transaction.
    fn add_members(
        &mut self,
        txn: &mut Transaction,
        members: &[Member],
        tenure_of: TenureOf<'_>,
        now: Now,
    ) -> Result<(), BrokerError> {
        if !txn.is_open() || txn.is_preparing() {
            return Err(txn.not_open());
        }
        let new: BTreeSet<&Member> = members.iter().filter(|member| !txn.has_member(member)).collect();
        let bytes = new.iter().map(|member| member.bytes()).sum();
        txn.check_room(bytes)?;
        self.quotas.check(txn.header.owner.as_ref(), 0, bytes)?;

        if !new.is_empty() {
            self.delegate(txn, &new, tenure_of);
            let value_of = |member: &Member| if txn.is_delegated(&member.topic) { rows::DELEGATED } else { b"" };
            let rows: Vec<_> = new.iter().map(|member| (member_key(txn.key, member), value_of(member))).collect();
            txn.version =
                self.table.write(&rows.iter().map(|(key, value)| Change::Put(key, value)).collect::<Vec<_>>());
            self.quotas.charge(txn.header.owner.as_ref(), 0, bytes);
            new.iter().for_each(|member| txn.charge(member, &self.accounts));
        }
        members.iter().for_each(|member| txn.add_member(member.clone()));
        let registrations = txn.request_registrations(members, now);
        self.defer_all(txn.created, registrations); // I4
        Ok(())
    }

    /// Commits or aborts. Repeating the request gives the same result.
    pub fn end(&mut self, call: &Call, id: TxnId, outcome: Outcome, now: Now) {
        let Some(mut txn) = self.take_for(call, id, Some(outcome), now) else { return };
        if txn.is_open() && now.mono >= txn.expires {
            self.time_out(&mut txn, now);
        } else if txn.is_open() {
            self.request_outcome(&mut txn, outcome, now);
        }
        if txn.header.outcome.is_some_and(|decided| decided != outcome) {
            let error = wrong_outcome(id, outcome);
            self.defer_rejection(txn.version, call.requester, id, error);
        } else if let Err(error) = txn.await_end(call.requester, outcome) {
            self.reject(call.requester, id, error);
        }
        self.keep(txn);
    }

    /// Takes an unfinished transaction that the caller may act on; otherwise responds. `wanted` is the outcome that it asks for.
    fn take_for(&mut self, call: &Call, id: TxnId, wanted: Option<Outcome>, now: Now) -> Option<Transaction> {
        let to = call.requester;
        let key = self.key_of(id);
        let is_other_region = |region: RegionId| region != self.region && region != RegionId(0);
        let is_foreign_for_client =
            matches!(to, Requester::Client { .. }) && rows::region_of(id.sequence).is_some_and(is_other_region);
        let owner = self.unfinished.get(&key).map(|txn| &txn.header.owner);
        let error = match (owner, Outcomes::get(&self.table, key)) {
            _ if self.deferred_count >= DEFERRED_MAX => self.check_backlog().err()?,
            (Some(owner), _) if call.is_super_user || owner.is_none() || call.role.is_none() || *owner == call.role => {
                return self.take(key);
            }
            (Some(_), _) => (ErrorCode::TxnNotFound, format!("transaction {id} belongs to another role")),
            (None, Some(Outcome::Commit)) if wanted == Some(Outcome::Commit) => {
                self.effects.push(Effect::Respond { to, txn: id, result: Ok(()) });
                return None;
            }
            (None, Some(Outcome::Commit)) => wrong_outcome(id, Outcome::Abort),
            (None, None) if is_foreign_for_client && self.awaited.may_arrive(id, now.mono) => {
                let text = format!("transaction {id} began in another region, and has not arrived here; try again");
                (ErrorCode::CoordinatorNotFound, text)
            }
            (None, known) => {
                let result = match known {
                    Some(_) if wanted == Some(Outcome::Abort) => Ok(()),
                    Some(_) => Err(wrong_outcome(id, Outcome::Commit)),
                    None => Err(self.unknown(id)),
                };
                let version = self.table.write(&[]); // I3
                self.defer(version, Effect::Respond { to, txn: id, result });
                return None;
            }
        };
        self.reject(to, id, error);
        None
    }

    fn unknown(&self, id: TxnId) -> BrokerError {
        let cause = match rows::region_of(id.sequence) == Some(self.region) {
            true => "it never began, or ended too long ago",
            false => "it did not begin in this region, and was not open in a protected namespace that has moved here",
        };
        (ErrorCode::TxnNotFound, format!("transaction {id} is unknown: {cause}"))
    }

    fn check_backlog(&self) -> Result<(), BrokerError> {
        if self.deferred_count < DEFERRED_MAX {
            return Ok(());
        }
        let text =
            format!("{DEFERRED_MAX} requests wait for the log of transaction coordinator {}: try again", self.id);
        Err((ErrorCode::TooMany, text))
    }

    // ---- decisions ----

    fn decide(&mut self, txn: &mut Transaction, outcome: Outcome) {
        txn.header.outcome = Some(outcome);
        txn.version = self.table.write(&[Change::Put(&txn_key(txn.key), &txn.header.encode())]);
        self.deciding.insert((txn.version, txn.key)); // I1
        let mut responses = txn.stop_registering();
        responses.extend(txn.stop_preparing());
        self.defer_all(txn.version, responses);
    }

    /// Aborts the transactions that have no topic left after a namespace's deletion. They would stay charged to its tenant's name.
    pub fn abort_orphans(&mut self, deleted: &NamespaceName, exists: impl Fn(&NamespaceName) -> bool, now: Now) {
        let open = self.unfinished.values().filter(|txn| txn.is_open());
        let orphans = open.filter(|txn| !txn.namespaces().any(&exists) && txn.namespaces().any(|own| own == deleted));
        for key in orphans.map(|txn| txn.key).collect::<Vec<_>>() {
            let Some(mut txn) = self.take(key) else { continue };
            self.request_outcome(&mut txn, Outcome::Abort, now);
            self.keep(txn);
        }
    }

    fn time_out(&mut self, txn: &mut Transaction, now: Now) {
        self.stats.timed_out_total += 1;
        // The first, second, fourth and so on, so that a client cannot flood the log.
        if self.stats.timed_out_total.is_power_of_two() {
            let Header { owner, opened_ms, deadline_ms, .. } = &txn.header;
            let role = owner.as_ref().map(|role| format!(" of role {role:?}")).unwrap_or_default();
            self.effects.push(Effect::Alarm(format!(
                "transaction {}{role} was aborted after its time-out of {} ms; {} have timed out on this coordinator",
                txn.id,
                deadline_ms - opened_ms,
                self.stats.timed_out_total
            )));
        }
        self.request_outcome(txn, Outcome::Abort, now);
    }

    /// Releases what waited for the entries that the host has confirmed. `is_recorded`: whether a namespace has a commit log.
    pub fn handle_durable(&mut self, now: Now, is_recorded: impl Fn(&NamespaceName) -> bool) {
        while let Some(first) = self.deferred.first_entry().filter(|first| self.table.is_durable(*first.key())) {
            self.deferred_count -= first.get().len();
            self.effects.extend(first.remove());
        }
        while let Some(&(_, key)) = self.deciding.first().filter(|(version, _)| self.table.is_durable(*version)) {
            self.deciding.pop_first();
            if let Some(mut txn) = self.take(key) {
                txn.handle_decided(&is_recorded, now, &mut self.effects);
                self.keep(txn);
            }
        }
    }

    /// Handles the message of a topic or of another coordinator.
    pub fn handle_message(&mut self, message: TxnMessage, now: Now) {
        let TxnMessage { txn: id, topic, log, signal } = message;
        if let Signal::Log(signal) = signal {
            return match (*signal, log) {
                (LogSignal::Delegated(from, delegation, request), _) => {
                    self.handle_delegated((id, topic), (from, delegation), request, now);
                }
                (LogSignal::Reply(_, reply), Some(log)) => self.handle_reply_of_log((id, &topic), log, reply, now),
                (LogSignal::Prepared(part), _) => {
                    let Some(mut txn) = self.take(self.key_of(id)) else { return };
                    self.handle_prepared(&mut txn, topic, part, now);
                    self.keep(txn);
                }
                _ => (),
            };
        }
        let Some(mut txn) = self.take(self.key_of(id)) else {
            if signal == Signal::Resolve && self.check_backlog().is_ok() {
                // A topic that took part has applied the outcome already, so this is a registration that arrived late.
                let version = self.table.write(&[]); // I3
                let signal = Signal::End(Outcome::Abort);
                self.defer(version, Effect::Send(TxnMessage { txn: id, topic, log, signal }));
            }
            return;
        };
        match signal {
            Signal::Registered { access, refusal } => {
                let responses = txn.handle_registered(&topic, access, refusal);
                self.defer_all(txn.version, responses);
            }
            Signal::Ended => txn.handle_ended(&topic),
            Signal::Resolve => txn.handle_resolve(topic, &mut self.effects),
            Signal::Commit(signal) => txn.handle_commit_signal(&topic, *signal, now, &mut self.effects),
            Signal::Register(_) | Signal::End(_) | Signal::Request(_) | Signal::Response(..) | Signal::Log(_) => (),
        }
        self.keep(txn);
    }

    fn finish(&mut self, txn: Transaction, outcome: Outcome) {
        self.outcomes.record(&mut self.table, txn.key, outcome, Change::RemovePrefix(&txn_key(txn.key)));
        self.quotas.release(txn.header.owner.as_ref(), txn.member_bytes);
        match outcome {
            Outcome::Commit => self.stats.committed_total += 1,
            Outcome::Abort => self.stats.aborted_total += 1,
        }
        // I2. If this write is lost, the next owner delivers the same decision again.
        for &(to, wanted) in txn.end_waiters() {
            let result = if wanted == outcome { Ok(()) } else { Err(wrong_outcome(txn.id, wanted)) };
            self.defer(txn.version, Effect::Respond { to, txn: txn.id, result });
        }
        self.defer_all(txn.version, txn.replies_to_delegators(None, &DelegatedReply::Decided(outcome)));
    }

    // ---- bookkeeping ----

    /// Removes a transaction for a change; [`Self::keep`] puts it back.
    fn take(&mut self, key: u64) -> Option<Transaction> {
        let txn = self.unfinished.remove(&key)?;
        txn.next_deadline().map(|due| self.timers.remove(&(due, key)));
        Some(txn)
    }

    fn keep(&mut self, txn: Transaction) {
        if let Some(outcome) = txn.finished() {
            return self.finish(txn, outcome);
        }
        self.timers.extend(txn.next_deadline().map(|due| (due, txn.key)));
        self.unfinished.insert(txn.key, txn);
    }

    fn reject(&mut self, to: Requester, txn: TxnId, error: BrokerError) {
        self.effects.push(Effect::Respond { to, txn, result: Err(error) });
    }

    fn defer_rejection(&mut self, version: Version, to: Requester, txn: TxnId, error: BrokerError) {
        self.defer(version, Effect::Respond { to, txn, result: Err(error) });
    }

    fn defer_all(&mut self, version: Version, effects: Vec<Effect>) {
        effects.into_iter().for_each(|effect| self.defer(version, effect));
    }

    fn defer(&mut self, version: Version, effect: Effect) {
        if self.table.is_durable(version) {
            return self.effects.push(effect);
        }
        self.deferred_count += 1;
        self.deferred.entry(version).or_default().push(effect);
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.timers.first().map(|(due, _)| *due)
    }

    /// Aborts transactions that have timed out, and repeats messages without a reply.
    pub fn on_deadline(&mut self, now: Now) {
        let due = self.timers.iter().take_while(|(due, _)| *due <= now.mono).take(DUE_AT_ONCE_MAX);
        for key in due.map(|(_, key)| *key).collect::<Vec<_>>() {
            let Some(mut txn) = self.take(key) else { continue };
            if txn.is_open() && txn.expires <= now.mono {
                self.time_out(&mut txn, now);
            } else if self.table.is_durable(txn.created) {
                txn.retry(now, &mut self.effects);
            } else {
                txn.retry(now, &mut Vec::new()); // I4: no topic may learn the id yet.
            }
            self.keep(txn);
        }
    }

    /// Ends the coordinator, and returns the requests that have no response yet.
    pub fn close(self) -> Vec<(Requester, TxnId)> {
        let effects = self.effects.into_iter().chain(self.deferred.into_values().flatten());
        let deferred = effects.filter_map(|effect| match effect {
            Effect::Respond { to, txn, .. } => Some((to, txn)),
            Effect::Send(_) | Effect::Alarm(_) => None,
        });
        deferred.chain(self.unfinished.values().flat_map(|txn| txn.requesters().map(|to| (to, txn.id)))).collect()
    }

    // ---- reports ----

    pub fn stats(&self, now: Now) -> CoordinatorStats {
        // Transactions that began in another region have numbers of their own.
        let own = self.unfinished.range(rows::in_region(0, self.region)..=self.stats.last_sequence);
        let oldest = own.map(|(_, txn)| txn).next();
        CoordinatorStats {
            low_watermark: oldest.map_or(self.stats.last_sequence, |txn| txn.id.sequence - 1),
            unfinished: self.unfinished.len() as u64,
            oldest_age_ms: oldest.map_or(0, |txn| now.wall_ms.saturating_sub(txn.header.opened_ms)),
            ..self.stats
        }
    }

    /// The unfinished transactions of at least this age, oldest first.
    pub fn list(&self, age: Duration, now: Now) -> impl Iterator<Item = TxnInfo> + '_ {
        let is_old =
            move |txn: &&Transaction| Duration::from_millis(now.wall_ms.saturating_sub(txn.header.opened_ms)) >= age;
        self.unfinished.values().filter(is_old).map(Transaction::info)
    }

    /// # Errors
    /// The transaction is unknown.
    pub fn describe(&self, id: TxnId) -> Result<TxnInfo, BrokerError> {
        let key = self.key_of(id);
        if let Some(txn) = self.unfinished.get(&key) {
            return Ok(txn.info());
        }
        let status = match Outcomes::get(&self.table, key).ok_or_else(|| self.unknown(id))? {
            Outcome::Commit => TxnStatus::Committed,
            Outcome::Abort => TxnStatus::Aborted,
        };
        let (produced, acked) = Default::default();
        Ok(TxnInfo { txn: id, status, owner: None, opened_ms: 0, deadline_ms: 0, produced, acked })
    }
}

fn check_timeout(timeout_ms: u64) -> Result<(), BrokerError> {
    if timeout_ms <= TIMEOUT_MAX_MS {
        return Ok(());
    }
    let text =
        format!("a transaction's time-out is at most {TIMEOUT_MAX_MS} ms (7 days), not {timeout_ms}: shorten it");
    Err((ErrorCode::NotAllowed, text))
}

/// The error for a request that wants the other outcome.
fn wrong_outcome(id: TxnId, wanted: Outcome) -> BrokerError {
    match wanted {
        // Not `InvalidTxnStatus`, which Flink takes for "committed already".
        Outcome::Commit => (
            ErrorCode::TxnNotFound,
            format!("transaction {id} was aborted, on request or by its time-out: repeat its work in a new one"),
        ),
        Outcome::Abort => (ErrorCode::InvalidTxnStatus, format!("transaction {id} is committed")),
    }
}
