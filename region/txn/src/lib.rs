//! Transactions: the coordinator and the participant.

pub mod coordinator;
pub mod participant;
pub mod redo;
