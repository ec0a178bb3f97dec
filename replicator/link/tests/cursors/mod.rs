//! Tests of replicated cursors.

mod many_ledgers;
mod merge;
