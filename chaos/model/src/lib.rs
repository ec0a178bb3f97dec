//! Model checker for the ledger protocol: explores every interleaving of one small ledger.
//!
//! Runs the real state machines of `ledger` (a writer and up to two concurrent recoveries) over two or three bookies, a spare and
//! two entries. The simulator samples one order of events per seed; this crate enumerates all of them with `stateright`. Any
//! message may be delayed, duplicated, reordered or lost, any client may crash, timeouts may fire at any moment, and a bookie may
//! restart with an empty disk. [`Scenario`] bounds the model, [`explore`] searches it, and [`properties`] must hold in every
//! state.
//!
//! [`leases`] is a model of its own, of automatic failover.
//!
//! **State space reduction**  Time is frozen and timeouts have budgets. The set of sent messages only grows: each may be
//! delivered at any time and any number of times, so loss is the same as non-delivery. Request ids are excluded from a state's
//! [`fingerprint`].
//!
//! **Out of scope**  Disks, clocks, large ensembles, repair (covered by `sim` and `ledger/tests`), ledger chains.
//!
//! **Tests**  `tests/explore.rs`: the correct code passes every scenario; `tests/defects.rs`: each seeded bug is found.

pub mod bookie;
mod client;
pub mod fingerprint;
pub mod leases;
pub mod properties;
pub mod scenario;
mod search;
mod state;

pub use scenario::Scenario;
pub use search::{Counterexample, Report, explore};
pub use state::{Action, State};
