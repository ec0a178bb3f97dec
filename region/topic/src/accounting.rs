//! Usage accounting per tenant, for billing (docs/guides/usage-accounting.md).
//!
//! Totals are stored in the metadata store, one record per namespace and node. Each topic's log has a *usage mark*: the position
//! up to which the totals include the topic. One transaction updates marks and totals together, so after a crash the next owner
//! resumes counting from the mark.
//!
//! | module | job |
//! |---|---|
//! | `usage` | the counters |
//! | `mark` | a topic's usage mark, and the usage that an update of it adds to the totals |
//! | `outflow` | traffic acknowledged by subscriptions and links, stored in the cursor ledger with the acks |
//! | `accountant`, `flush` | one node's transactions |
//! | `sweep` | finds topics that a crash left uncounted |
//! | `view`, `storage_quota` | every node's view of the totals; the quota on stored bytes |
//! | `crate::accounting::account` | accounting for one topic |
//!
//! **Tests**  `region/broker/src/topic_tests/accounts.rs`, `region/broker/src/topic_tests/storage_quota.rs`; `chaos/sim` compares the totals with its history.

pub mod account;
pub mod accountant;
pub mod mark;
pub mod sweep;
