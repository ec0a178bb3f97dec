//! The messages of shared groups that shard 0, the *lender*, has given to members in other shards, the *borrowers*.

use crate::peers::messages::MemberState;
use crate::queues::LoanId;
use crate::rows::Table;
use service::ClientId;
use std::collections::{BTreeMap, VecDeque};
use std::ops::{Bound, RangeInclusive};

pub(crate) const LENDER: u8 = 0;
/// Roughly the memory of a member, with the name of its group, and of a loan.
const MEMBER_BYTES: usize = 512;
const LOAN_BYTES: usize = 128;

pub(crate) fn of_session(session: u64) -> RangeInclusive<LoanId> {
    LoanId { session, entry: 0 }..=LoanId { session, entry: u64::MAX }
}

/// The value is the member's hash and the id of the group.
pub(crate) fn member_key(session: u64, group: &str) -> Vec<u8> {
    Table::Members.key_with(session, group.as_bytes())
}

/// The value is the id of the borrower's own entry.
pub(crate) fn loan_key(id: LoanId) -> Vec<u8> {
    Table::Loans.key_with(id.session, &id.entry.to_be_bytes())
}

#[derive(Default)]
pub(crate) struct Member {
    pub(crate) state: MemberState,
    /// Its shard has reported it on the current link.
    pub(crate) is_listed: bool,
    pub(crate) loans: usize,
    pub(crate) loan_bytes: usize,
}

#[derive(Clone, Copy)]
pub(crate) struct Lent {
    pub(crate) shard: u8,
    pub(crate) group: u64,
    pub(crate) qos: u8,
    pub(crate) bytes: usize,
}

/// A pass in slices after a new link, with the last key that it has visited. The link is not read meanwhile.
#[derive(Clone, Copy)]
pub(crate) enum LenderSweep {
    UnlistMembers(Option<(u64, u64)>),
    RecallLoans(Option<LoanId>),
    RemoveUnlisted(Option<(u64, u64)>),
}

/// Like [`LenderSweep`].
#[derive(Clone, Copy)]
pub(crate) enum BorrowerSweep {
    UnlistLoans(Option<LoanId>),
    RemoveUnlisted(Option<LoanId>),
}

pub(crate) fn next_after<K: Ord + Copy, V>(map: &mut BTreeMap<K, V>, last: Option<K>) -> Option<(K, &mut V)> {
    let start = last.map_or(Bound::Unbounded, Bound::Excluded);
    map.range_mut((start, Bound::Unbounded)).next().map(|(key, value)| (*key, value))
}

#[derive(Default)]
pub(crate) struct Lender {
    /// Those of other shards, by session and group.
    pub(crate) members: BTreeMap<(u64, u64), Member>,
    pub(crate) loans: BTreeMap<LoanId, Lent>,
    /// By shard.
    pub(crate) sweeps: BTreeMap<u8, LenderSweep>,
}

impl Lender {
    pub(crate) fn memory_bytes(&self) -> usize {
        self.members.len() * MEMBER_BYTES + self.loans.len() * LOAN_BYTES
    }

    pub(crate) fn insert(&mut self, id: LoanId, lent: Lent) {
        self.loans.insert(id, lent);
        if let Some(member) = self.members.get_mut(&(id.session, lent.group)) {
            member.loans += 1;
            member.loan_bytes += lent.bytes;
        }
    }

    pub(crate) fn remove(&mut self, id: LoanId) -> Option<Lent> {
        let lent = self.loans.remove(&id)?;
        // The member may have left and joined again.
        if let Some(member) = self.members.get_mut(&(id.session, lent.group)) {
            member.loans = member.loans.saturating_sub(1);
            member.loan_bytes = member.loan_bytes.saturating_sub(lent.bytes);
        }
        Some(lent)
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Borrowed {
    /// In this shard's queues.
    pub(crate) entry: u64,
    /// It has QoS 2, and so a row, which stays until the lender cannot repeat the loan.
    pub(crate) is_stored: bool,
    /// The lender has sent it on the current link.
    pub(crate) is_listed: bool,
}

#[derive(Default)]
pub(crate) struct Borrower {
    pub(crate) loans: BTreeMap<LoanId, Borrowed>,
    pub(crate) sweep: Option<BorrowerSweep>,
    pub(crate) has_listed_members: bool,
    /// Clients whose SUBACK or UNSUBACK waits for the lender.
    pub(crate) waiters: VecDeque<ClientId>,
    /// How many of them the commits in flight cover.
    pub(crate) committing: usize,
}

impl Borrower {
    pub(crate) fn memory_bytes(&self) -> usize {
        self.loans.len() * LOAN_BYTES
    }
}
