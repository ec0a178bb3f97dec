//! What tenants have used, to bill from (docs/accounting.md).
//!
//! **What**  Totals stand in the metadata, one record for each namespace and node. Beside each topic's log stands a *mark*: how far
//! the topic is in those totals. One transaction moves marks and totals together, so whatever a crash interrupts is counted from
//! the mark on by the next owner.
//!
//! | part | job |
//! |---|---|
//! | `usage` | the counters |
//! | `mark` | a topic's mark, and what it adds to the totals when it moves |
//! | `outflow` | what subscriptions and links have passed, kept in the cursor ledger with their acknowledgements |
//! | `accountant`, `writing` | the transactions of one node |
//! | `sweep` | finds topics that a crash has left uncounted |
//! | `book`, `stored` | the totals as every node sees them; the quota on stored bytes |
//! | `topic::account` | all of this for one topic |
//!
//! **Tests**  `topic/tests/accounts.rs`, `topic/tests/stored_quota.rs`; `chaos/sim` compares the totals with its history.

pub(crate) mod accountant;
mod flush;
pub(crate) mod mark;
pub(crate) mod outflow;
mod storage_quota;
pub(crate) mod sweep;
mod usage;
mod view;

pub use usage::{Amount, Meter, Usage};
pub use view::UsageView;
