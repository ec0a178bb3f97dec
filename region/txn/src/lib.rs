//! Transactions: the coordinator and the participant.

pub mod participant;
