//! The local transactions of a connection.
//!
//! A transaction is kept in memory until its commit. The commit checks all messages, stores them, and then the acknowledgements,
//! so that a failure in between repeats work and loses none.

use crate::queues::{ChannelId, CommitCheck, Message, Outcome, Request};
use crate::v1::address::Address;
use crate::v1::codec::performative::TransactionId;
use crate::v1::context::Context;
use crate::v1::error::{Error, Result, condition};
use crate::v1::limits::{ENDPOINT_BYTES, TRANSACTION_OPERATIONS_MAX, TRANSACTIONS_MAX};
use crate::v1::memory::Reservation;
use crate::v1::token::ReplyToken;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The label of the channel on which commits publish.
pub(crate) const COMMIT_LABEL: u64 = u64::MAX;

struct Transaction {
    coordinator: ChannelId,
    publishes: VecDeque<(Address, Message)>,
    settlements: Vec<(ChannelId, u64, Outcome)>,
    /// The channels of `settlements`.
    channels: BTreeSet<ChannelId>,
    /// Prevents or ends the commit.
    failure: Option<Error>,
    memory: Reservation,
}

impl Transaction {
    fn make_room(&mut self, bytes: usize) -> Result {
        if self.publishes.len() + self.settlements.len() >= TRANSACTION_OPERATIONS_MAX {
            return Err(Error::limit(format!(
                "a transaction sends and receives at most {TRANSACTION_OPERATIONS_MAX} messages; commit more often"
            )));
        }
        self.memory.grow(bytes)
    }
}

struct Commit {
    transaction: Transaction,
    /// Of the discharge message.
    delivery_id: u32,
    check: CommitCheck,
    /// Confirms and replies.
    awaited: usize,
    may_have_effect: bool,
}

/// The outcome of a discharge message.
pub(crate) struct Discharged {
    pub(crate) coordinator: ChannelId,
    pub(crate) delivery_id: u32,
    pub(crate) result: Result,
    /// It has failed, and a part of it may have taken effect.
    pub(crate) is_in_doubt: bool,
}

/// Keeps a link's channel open while transactions have deliveries of it.
#[derive(Default)]
struct Hold {
    transactions: usize,
    is_detached: bool,
}

#[derive(Default)]
pub(crate) struct Transactions {
    last_id: u64,
    open: BTreeMap<TransactionId, Transaction>,
    commits: BTreeMap<TransactionId, Commit>,
    /// The commits that can take their next step.
    ready: BTreeSet<TransactionId>,
    holds: BTreeMap<ChannelId, Hold>,
    commit_channel: Option<ChannelId>,
}

fn unknown() -> Error {
    Error::new(condition::UNKNOWN_TRANSACTION, "the transaction is not open on this connection; declare a new one")
}

/// For a message that was accepted with a route.
fn lost_route(to: &Address) -> Error {
    let text = format!("a message for '{:.255}' has lost its route; declare or bind its queue again", to.name());
    Error::new(condition::NOT_FOUND, text)
}

impl Transactions {
    pub(crate) fn len(&self) -> usize {
        self.open.len() + self.commits.len()
    }

    pub(crate) fn is_committing(&self) -> bool {
        !self.commits.is_empty()
    }

    pub(crate) fn has_work(&self) -> bool {
        !self.ready.is_empty()
    }

    pub(crate) fn declare(&mut self, coordinator: ChannelId, context: &Context<'_>) -> Result<TransactionId> {
        if self.len() >= TRANSACTIONS_MAX {
            return Err(Error::limit(format!("a connection has at most {TRANSACTIONS_MAX} transactions; end some")));
        }
        let memory = context.peer.budget.reserve(ENDPOINT_BYTES)?;
        let (publishes, settlements, channels, failure) = Default::default();
        self.last_id += 1;
        let id = TransactionId(self.last_id);
        self.open.insert(id, Transaction { coordinator, publishes, settlements, channels, failure, memory });
        Ok(id)
    }

    /// Makes the commit fail. JMS clients do not wait for the outcome of each send in a transaction.
    pub(crate) fn fail(&mut self, id: Option<TransactionId>, error: &Error) {
        if let Some(transaction) = id.and_then(|id| self.open.get_mut(&id)) {
            transaction.failure.get_or_insert_with(|| error.clone());
        }
    }

    pub(crate) fn add_publish(&mut self, id: TransactionId, address: Address, message: Message) -> Result {
        let transaction = self.open.get_mut(&id).ok_or_else(unknown)?;
        transaction.make_room(message.size() + address.name().len())?;
        transaction.publishes.push_back((address, message));
        Ok(())
    }

    pub(crate) fn add_settlement(
        &mut self,
        id: TransactionId,
        channel: ChannelId,
        tag: u64,
        outcome: Outcome,
    ) -> Result {
        let transaction = self.open.get_mut(&id).ok_or_else(unknown)?;
        // It is kept even without room, for the rollback. The virtual host limits the unsettled deliveries.
        if transaction.failure.is_none() {
            transaction.failure = transaction.make_room(size_of::<(ChannelId, u64, Outcome)>()).err();
        }
        transaction.settlements.push((channel, tag, outcome));
        if transaction.channels.insert(channel) {
            self.holds.entry(channel).or_default().transactions += 1;
        }
        Ok(())
    }

    pub(crate) fn roll_back(&mut self, id: TransactionId, context: &mut Context<'_>) -> Result {
        let transaction = self.open.remove(&id).ok_or_else(unknown)?;
        self.release(&transaction, context);
        Ok(())
    }

    pub(crate) fn roll_back_all(&mut self, coordinator: ChannelId, context: &mut Context<'_>) {
        let ended: Vec<_> = self.open.extract_if(.., |_, transaction| transaction.coordinator == coordinator).collect();
        ended.iter().for_each(|(_, transaction)| self.release(transaction, context));
    }

    /// Unless it fails, [`Self::step`] returns the outcome later.
    pub(crate) fn commit(
        &mut self,
        id: TransactionId,
        coordinator: ChannelId,
        delivery_id: u32,
        context: &mut Context<'_>,
    ) -> Result {
        let mut transaction = Transaction { coordinator, ..self.open.remove(&id).ok_or_else(unknown)? };
        if transaction.failure.is_none() {
            transaction.failure = transaction.publishes.iter().find_map(|(to, _)| context.check_target(to).err());
        }
        self.commits.insert(
            id,
            Commit { transaction, delivery_id, check: CommitCheck::default(), awaited: 0, may_have_effect: false },
        );
        self.ready.insert(id);
        Ok(())
    }

    /// Takes the confirm of a commit's publish, or the reply to its `FlushAcks`.
    pub(crate) fn on_stored(&mut self, id: TransactionId, result: Result) {
        let Some(commit) = self.commits.get_mut(&id) else { return };
        commit.awaited = commit.awaited.saturating_sub(1);
        commit.transaction.failure = commit.transaction.failure.take().or_else(|| result.err());
        if commit.awaited == 0 {
            self.ready.insert(id);
        }
    }

    /// Checks or publishes one message of a commit, settles its deliveries, or ends it.
    pub(crate) fn step(&mut self, context: &mut Context<'_>) -> Option<Discharged> {
        let id = self.ready.pop_first()?;
        let Commit { transaction, check, awaited, may_have_effect, .. } = self.commits.get_mut(&id)?;
        let client = context.peer.client;
        let is_failed = transaction.failure.is_some();
        let channel = *self.commit_channel.get_or_insert_with(|| context.vhost.open_channel(client, COMMIT_LABEL));
        if let Some((to, message)) = transaction.publishes.get(check.passed).filter(|_| !is_failed) {
            let checked = context.vhost.check_commit(channel, to.target(), message, check, context.env);
            transaction.failure = match checked {
                Ok(has_route) => (!has_route).then(|| lost_route(to)),
                Err(error) => Some(error.into()),
            };
            self.ready.insert(id);
        } else if let Some((to, message)) = transaction.publishes.pop_front().filter(|_| !is_failed) {
            match context.publish(channel, &to, message, Some(id.0)) {
                Ok(true) => *awaited += 1,
                Ok(false) => transaction.failure = Some(lost_route(&to)),
                Err(error) => transaction.failure = Some(error),
            }
            self.ready.insert(id);
        } else if *awaited == 0 {
            if is_failed || transaction.settlements.is_empty() {
                return self.finish(id, context);
            }
            for (channel, tag, outcome) in transaction.settlements.drain(..) {
                context.vhost.settle(channel, tag, outcome, context.env);
            }
            for channel in &transaction.channels {
                context.vhost.request(*channel, ReplyToken::Transaction(id).encode(), Request::FlushAcks, context.env);
            }
            *awaited = transaction.channels.len();
        }
        *may_have_effect |= *awaited > 0;
        None
    }

    fn finish(&mut self, id: TransactionId, context: &mut Context<'_>) -> Option<Discharged> {
        let Commit { transaction, delivery_id, may_have_effect, .. } = self.commits.remove(&id)?;
        self.release(&transaction, context);
        let result = match transaction.failure.map(|error| error.description) {
            None => Ok(()),
            Some(cause) if may_have_effect => {
                Err(Error::new(condition::INTERNAL_ERROR, format!("the transaction may be partly committed: {cause}")))
            }
            Some(cause) => Err(Error::new(condition::ROLLBACK, format!("the transaction is rolled back: {cause}"))),
        };
        let is_in_doubt = may_have_effect && result.is_err();
        Some(Discharged { coordinator: transaction.coordinator, delivery_id, result, is_in_doubt })
    }

    /// Requeues the deliveries that the transaction has not settled.
    fn release(&mut self, transaction: &Transaction, context: &mut Context<'_>) {
        for (channel, tag, _) in &transaction.settlements {
            context.vhost.settle(*channel, *tag, Outcome::Requeue, context.env);
        }
        for channel in &transaction.channels {
            let Some(hold) = self.holds.get_mut(channel) else { continue };
            hold.transactions -= 1;
            if hold.transactions > 0 {
                continue;
            }
            let is_detached = hold.is_detached;
            self.holds.remove(channel);
            if is_detached {
                context.vhost.close_channel(*channel, context.env);
            }
        }
    }

    /// Closes the channel of a detached link as soon as no transaction needs it.
    pub(crate) fn close_channel(&mut self, channel: ChannelId, context: &mut Context<'_>) {
        match self.holds.get_mut(&channel) {
            Some(hold) => hold.is_detached = true,
            None => context.vhost.close_channel(channel, context.env),
        }
    }
}
