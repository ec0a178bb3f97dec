//! Transactional producers: maps a transactional id and an epoch to a transaction of the [`Coordinator`], and fences zombies.
//!
//! **States**  of an id: Initialized → Begun → Ended → Begun …; `Init` leads from any state to Initialized.
//!
//! **Invariants**
//! - I1  an id has at most one unfinished transaction, and only its current epoch adds to it or ends it.
//! - I2  the id's row is written before the decision and implies it, so a crash between the two changes nothing.
//! - I3  after a time-out or an operator's abort, the epoch can only abort. Otherwise it would commit the rest of its work alone.
//! - I4  an `End` without a new epoch is refused on a connection that is older than the one that began the transaction. It may
//!   be a delayed request for the previous transaction, which the client has repeated on the newer connection.
//! - I5  an id of a deleted namespace is removed, and its transaction aborted, before a later namespace of that name uses or lists it.
//! - I6  a failover that may have lost requests fences every producer. Its row may lack a transaction or an epoch, so it gets a new id.
//!
//! **Tests**  `producers/tests.rs`.

mod handover;
mod sweep;
#[cfg(test)]
mod tests;

use super::id_store::{IdRow, IdStore, Key, PAGED_KIND, Phase, encode_key, namespace_prefix};
use super::{Call, Coordinator, Effect, Member, Requester, check_timeout, rows};
use api::event::{BrokerError, ErrorCode};
use api::producer_txn::{
    ProducerCall, ProducerEpoch, ProducerOp, ProducerOutcome, ProducerReply, ReplyTo, TransactionalIdInfo,
};
use api::txn::{COORDINATORS, Outcome};
use base::{NamespaceName, Now};
use sweep::{Sweeps, is_obsolete};
use table::{Change, CorruptEntry};
use tenancy::accounts::Accounts;

/// After this epoch a producer gets a new id, as in Kafka.
const EPOCH_MAX: u16 = if cfg!(test) { 20 } else { 32_766 };
/// Stored ids that one page of a listing covers.
const LISTED_AT_ONCE_MAX: usize = if cfg!(test) { 3 } else { 2_000 };

/// The transactional ids of one coordinator.
#[derive(Debug)]
pub struct Producers {
    ids: IdStore,
    sweeps: Sweeps,
}

impl Producers {
    /// `revision` is the newest known metadata revision, which the rows of older versions get.
    ///
    /// # Errors
    /// A row cannot be read.
    pub fn open(
        coordinator: &mut Coordinator,
        accounts: Accounts,
        revision: u64,
        now: Now,
    ) -> Result<Self, CorruptEntry> {
        coordinator.unfinished.values_mut().for_each(|txn| txn.charge_all(&accounts));
        coordinator.accounts = accounts.clone();
        let mut ids = IdStore::new(accounts);
        if coordinator.own_log.is_none() {
            ids.set_missing_revision(revision, now.wall_ms);
        }
        // I2. A page is written after the decisions of its rows, so only a changed row can lack its decision.
        let mut undecided = Vec::new();
        for (key, value) in coordinator.table.changed_rows(&[PAGED_KIND]) {
            let (_, row) = ids.decode(key, value)?;
            undecided.extend(coordinator.unfinished.contains_key(&row.txn).then_some(row));
        }
        undecided.iter().for_each(|row| apply_decision(row, coordinator));
        Ok(Self { ids, sweeps: Sweeps::new(now.mono) })
    }

    /// Whether the rows that a request needs are in memory. If not, it waits for the table's next round.
    ///
    /// It must precede [`Self::pass_on`] and [`Self::handle`]. The namespace's ids up to the revision `deleted_up_to` are void (I5).
    ///
    /// # Errors
    /// The id's row cannot be read.
    pub fn fetch(
        &mut self,
        call: &ProducerCall,
        coordinator: &mut Coordinator,
        deleted_up_to: u64,
        now: Now,
    ) -> Result<bool, BrokerError> {
        let key = key_of(call);
        if matches!(call.op, ProducerOp::List { .. }) {
            return Ok(coordinator.table.scan(&namespace_prefix(&key.0), &encode_key(&key), 0).is_some());
        }
        if !coordinator.table.fetch_key(&encode_key(&key)) {
            return Ok(false);
        }
        let row = self.ids.read(&key, &coordinator.table).map_err(|error| unreadable(&key.0, error))?;
        if let Some(row) = row {
            self.remove_if_obsolete(&key, &row, coordinator, deleted_up_to, now);
        }
        Ok(true)
    }

    /// Aborts a namespace's open transactions, as an operator would (I3).
    pub fn abort_open(namespace: &NamespaceName, coordinator: &mut Coordinator) {
        let of_producers = coordinator.unfinished.values().filter(|txn| txn.header.producer.is_some());
        let own = of_producers.filter(|txn| txn.namespaces().any(|own| own == namespace));
        for key in own.map(|txn| txn.key).collect::<Vec<_>>() {
            decide(key, Some(Outcome::Abort), coordinator);
        }
    }

    /// Returns the response, unless that follows as an effect of the coordinator.
    pub fn handle(
        &mut self,
        call: &ProducerCall,
        coordinator: &mut Coordinator,
        deleted_up_to: u64,
        now: Now,
    ) -> Option<ProducerOutcome> {
        if let Err(error) = coordinator.check_backlog() {
            return Some(Err(error));
        }
        let key = key_of(call);
        self.adopt(call, coordinator);
        let mut request = Request { call, key, ids: &mut self.ids, coordinator, now };
        let result = match &call.op {
            ProducerOp::Init { timeout_ms, current } => request.init(*timeout_ms, *current),
            ProducerOp::Add { producer, members, is_implicit } => {
                let members = members.iter().cloned().map(|(topic, subscription)| Member { topic, subscription });
                request.add(*producer, &members.collect::<Vec<_>>(), *is_implicit)
            }
            ProducerOp::End { producer, commits, bumps_epoch } => {
                request.end(*producer, if *commits { Outcome::Commit } else { Outcome::Abort }, *bumps_epoch)
            }
            ProducerOp::Describe => return Some(request.describe()),
            ProducerOp::List { .. } => return Some(request.list(deleted_up_to)),
        };
        if let Err(error) = result {
            // Most errors stop the producer, so a coordinator that was replaced without noticing must not send them.
            let to = Requester::Producer(call.reply_to, ProducerEpoch::default());
            let version = coordinator.table.write(&[]);
            coordinator.defer_rejection(version, to, coordinator.id_of(0), error);
        }
        None
    }
}

fn key_of(call: &ProducerCall) -> Key {
    (call.namespace.clone(), call.transactional_id.as_str().into())
}

fn unreadable(namespace: &NamespaceName, error: CorruptEntry) -> BrokerError {
    let text =
        format!("a transactional id of {namespace} cannot be read: {error}; run the newest version on every node");
    (ErrorCode::Storage, text)
}

fn abort(row: &IdRow, coordinator: &mut Coordinator) {
    decide(row.txn, Some(Outcome::Abort), coordinator);
}

fn apply_decision(row: &IdRow, coordinator: &mut Coordinator) {
    decide(row.txn, row.decision(), coordinator);
}

/// Gives a transaction this outcome, unless it has one.
fn decide(key: u64, outcome: Option<Outcome>, coordinator: &mut Coordinator) {
    let Some(mut txn) = coordinator.take(key) else { return };
    if let (None, Some(outcome)) = (txn.header.outcome, outcome) {
        coordinator.decide(&mut txn, outcome);
    }
    coordinator.keep(txn);
}

struct Request<'a> {
    call: &'a ProducerCall,
    key: Key,
    ids: &'a mut IdStore,
    coordinator: &'a mut Coordinator,
    now: Now,
}

impl Request<'_> {
    fn error(&self, code: ErrorCode, text: &str) -> BrokerError {
        (code, format!("transactional id '{}' {text}", self.key.1))
    }

    fn may_use(&self, row: &IdRow) -> bool {
        self.call.is_privileged || row.owner.is_none() || row.owner == self.call.role
    }

    fn row(&self) -> Result<IdRow, BrokerError> {
        match self.ids.get(&self.key, &self.coordinator.table) {
            Some(row) if self.may_use(&row) => Ok(row),
            Some(_) => Err(self.error(ErrorCode::Unauthorized, "belongs to another role: use another id")),
            None => {
                Err(self
                    .error(ErrorCode::TxnNotFound, "is unknown in this region, or has expired: start a new producer"))
            }
        }
    }

    /// I6
    fn is_lost(&self, row: &IdRow) -> bool {
        self.coordinator.own_log.as_ref().is_some_and(|own| row.tenure < own.copies.lossy_failover)
    }

    /// The row of a producer that may go on.
    fn current_row(&self) -> Result<IdRow, BrokerError> {
        let row = self.row()?;
        if self.is_lost(&row) {
            let text =
                "has lost its producer in a failover, and its last transaction may be lost: start a new producer";
            return Err(self.error(ErrorCode::ProducerFenced, text));
        }
        Ok(row)
    }

    fn fenced(&self) -> BrokerError {
        self.error(ErrorCode::ProducerFenced, "has a newer producer: close this one")
    }

    /// I1
    fn check_epoch(&self, row: &IdRow, producer: ProducerEpoch) -> Result<(), BrokerError> {
        if producer.id != row.producer.id {
            return Err(self.error(ErrorCode::TxnNotFound, "has another producer id: start a new producer"));
        }
        if producer == row.producer { Ok(()) } else { Err(self.fenced()) }
    }

    /// I3
    fn check_open(&self, row: &IdRow) -> Result<(), BrokerError> {
        match self.coordinator.unfinished.get(&row.txn) {
            Some(txn) if txn.header.outcome.is_none() && self.now.mono < txn.expires => Ok(()),
            _ => Err(self.error(
                ErrorCode::ProducerFenced,
                "has lost its transaction to a time-out or an operator: repeat its work",
            )),
        }
    }

    /// Producer ids come from the numbers of transactions, so no other coordinator or region has the same.
    fn next_epoch(&mut self, current: Option<ProducerEpoch>) -> ProducerEpoch {
        if let Some(current) = current.filter(|current| current.epoch < EPOCH_MAX) {
            return ProducerEpoch { epoch: current.epoch + 1, ..current };
        }
        let Coordinator { stats, table, id, .. } = &mut *self.coordinator;
        stats.last_sequence += 1;
        table.write(&[Change::Put(rows::LAST_SEQUENCE, &stats.last_sequence.to_be_bytes())]);
        ProducerEpoch { id: stats.last_sequence * COORDINATORS as u64 + *id, epoch: 0 }
    }

    fn init(&mut self, timeout_ms: u64, by: Option<ProducerEpoch>) -> Result<(), BrokerError> {
        check_timeout(timeout_ms)?;
        let old = self.ids.get(&self.key, &self.coordinator.table).map(|_| self.row()).transpose()?;
        match (&old, by) {
            (None, _) if self.coordinator.table.is_congested() => {
                return Err(
                    self.error(ErrorCode::TooMany, "is new, and the coordinator is still storing others: try again")
                );
            }
            (None, _) => self.ids.check_quota(&self.key.0, self.now.mono)?,
            (Some(old), _) if self.is_lost(old) => (),
            (Some(old), Some(current)) if current != old.producer => match old.phase {
                Phase::Initialized { by: first } if first == by => return self.conclude(old.clone()),
                // It has missed the response with its new epoch.
                Phase::Ended { by, .. } if by == current => (),
                _ => return Err(self.fenced()),
            },
            (Some(_), _) => (),
        }
        // The transaction log of an earlier protection may have continued in another region (`handover` I3).
        let first_tenure = self.coordinator.own_log.as_ref().map(|own| own.copies.first_tenure).unwrap_or_default();
        let continued = old.as_ref().filter(|old| !self.is_lost(old) && old.tenure >= first_tenure);
        let producer = self.next_epoch(continued.map(|old| old.producer));
        let owner = self.call.role.clone();
        let phase = Phase::Initialized { by };
        let txn = old.map_or(0, |old| old.txn);
        let revision = self.call.revision;
        let tenure = self.coordinator.tenure();
        self.conclude(IdRow {
            producer,
            owner,
            timeout_ms,
            phase,
            txn,
            used_ms: 0,
            revision,
            tenure,
            is_handed_over: false,
        })
    }

    fn add(&mut self, producer: ProducerEpoch, members: &[Member], is_implicit: bool) -> Result<(), BrokerError> {
        let mut row = self.current_row()?;
        self.check_epoch(&row, producer)?;
        if row.phase == Phase::Begun {
            self.check_open(&row)?;
        } else if self.coordinator.unfinished.contains_key(&row.txn) {
            return Err(self.error(ErrorCode::TooMany, "is still ending its previous transaction: try again")); // I1
        } else {
            let (txn, _) = self.coordinator.create(self.call.role.clone(), Some(producer), row.timeout_ms, self.now)?;
            if let Some(begun) = self.coordinator.unfinished.get_mut(&txn.sequence) {
                begun.begun_on = (!is_implicit).then_some((self.call.reply_to.node, self.call.reply_to.conn));
            }
            row = IdRow { phase: Phase::Begun, txn: txn.sequence, used_ms: self.now.wall_ms, ..row };
            self.store(&row);
        }
        // The caller's right to the id is checked above.
        let call =
            Call { requester: Requester::Producer(self.call.reply_to, producer), role: None, is_super_user: true };
        self.coordinator.add(&call, self.coordinator.id_of(row.txn), members, &|_| None, self.now);
        Ok(())
    }

    fn end(&mut self, producer: ProducerEpoch, outcome: Outcome, bumps_epoch: bool) -> Result<(), BrokerError> {
        let row = self.current_row()?;
        let phase = Phase::Ended { by: producer, outcome };
        match row.phase {
            same if same == phase => return self.conclude(row),
            Phase::Ended { by, .. } if by == producer => {
                return Err(
                    self.error(ErrorCode::InvalidTxnStatus, "has ended this transaction with the other outcome")
                );
            }
            _ => self.check_epoch(&row, producer)?,
        }
        let ReplyTo { node, conn, .. } = self.call.reply_to;
        let begun_on = self.coordinator.unfinished.get(&row.txn).and_then(|txn| txn.begun_on);
        let is_older = begun_on.is_some_and(|begun_on| begun_on.0 == node && begun_on.1 > conn);
        match (row.phase, outcome) {
            (Phase::Begun, _) if !bumps_epoch && is_older => {
                return Err(self.error(ErrorCode::TxnConflict, "began its transaction on a newer connection")); // I4
            }
            (Phase::Begun, Outcome::Commit) => self.check_open(&row)?,
            (_, Outcome::Commit) => return Err(self.error(ErrorCode::InvalidTxnStatus, "has no open transaction")),
            // The producer cannot know whether a failed send has begun a transaction.
            (_, Outcome::Abort) => (),
        }
        let commits = outcome == Outcome::Commit;
        if commits && !self.coordinator.prepare_for(row.txn, self.call, self.now)? {
            return Ok(());
        }
        let producer = if bumps_epoch { self.next_epoch(Some(producer)) } else { producer };
        if commits && let Some(txn) = self.coordinator.take(row.txn) {
            self.coordinator.write_redo_record(&txn); // The row follows, and implies the decision (I2).
            self.coordinator.keep(txn);
        }
        self.conclude(IdRow { producer, phase, ..row })
    }

    /// Writes the row. Responses about its transaction wait for it too.
    fn store(&mut self, row: &IdRow) -> table::Version {
        let txn = self.coordinator.unfinished.get_mut(&row.txn);
        let version = self.ids.put(&self.key, row, &mut self.coordinator.table);
        if let Some(txn) = txn {
            txn.version = version;
        }
        version
    }

    /// Stores a row that ends its transaction, and responds once every topic has applied the outcome.
    fn conclude(&mut self, mut row: IdRow) -> Result<(), BrokerError> {
        row.used_ms = self.now.wall_ms;
        let version = self.store(&row);
        let to = Requester::Producer(self.call.reply_to, row.producer);
        apply_decision(&row, self.coordinator); // I2
        if let Some(txn) = self.coordinator.unfinished.get_mut(&row.txn) {
            // An `Init` waits for the end of the previous transaction, whatever its outcome.
            return txn.await_end(to, txn.header.outcome.unwrap_or(Outcome::Abort));
        }
        self.coordinator.defer(version, Effect::Respond { to, txn: self.coordinator.id_of(row.txn), result: Ok(()) });
        Ok(())
    }

    fn describe(&self) -> ProducerOutcome {
        let row = self.row()?;
        let topics =
            self.coordinator.unfinished.get(&row.txn).into_iter().flat_map(|txn| txn.info().produced).collect();
        Ok(ProducerReply::Ids(vec![TransactionalIdInfo { topics, ..self.info(&self.key, &row) }]))
    }

    /// The ids from the request's own on, as far as they are in memory.
    fn list(&mut self, deleted_up_to: u64) -> ProducerOutcome {
        let prefix = namespace_prefix(&self.key.0);
        let mut next = Some(encode_key(&self.key));
        let mut ids = Vec::new();
        let mut room = LISTED_AT_ONCE_MAX;
        while room > 0
            && let Some(scanned) = next.as_ref().and_then(|from| self.coordinator.table.scan(&prefix, from, room))
        {
            room -= scanned.rows.len().max(1);
            for (key, value) in &scanned.rows {
                let (key, row) = self.ids.decode(key, value).map_err(|error| unreadable(&self.key.0, error))?;
                if self.may_use(&row) && !is_obsolete(&row, self.coordinator, deleted_up_to, self.now) {
                    ids.push(self.info(&key, &row));
                }
            }
            next = scanned.next;
        }
        // A page starts at a key that a row has had, so this is valid text.
        let next = next.map(|key| String::from_utf8_lossy(&key[prefix.len()..]).into_owned());
        Ok(ProducerReply::Listed { ids, next })
    }

    fn info(&self, key: &Key, row: &IdRow) -> TransactionalIdInfo {
        let header = self.coordinator.unfinished.get(&row.txn).map(|txn| &txn.header);
        let state = match (header.map(|header| header.outcome), row.phase) {
            (Some(None), _) => "Ongoing",
            (Some(Some(Outcome::Commit)), _) => "PrepareCommit",
            (Some(Some(Outcome::Abort)), _) => "PrepareAbort",
            (None, Phase::Initialized { .. }) => "Empty",
            (None, Phase::Ended { outcome: Outcome::Commit, .. }) => "CompleteCommit",
            (None, Phase::Ended { .. } | Phase::Begun) => "CompleteAbort",
        };
        TransactionalIdInfo {
            transactional_id: key.1.to_string(),
            producer: row.producer,
            state: state.to_owned(),
            timeout_ms: row.timeout_ms,
            opened: header.map(|header| (header.opened_ms, self.now.wall_ms.saturating_sub(header.opened_ms))),
            topics: Vec::new(),
        }
    }
}
