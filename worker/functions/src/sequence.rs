//! Sequence numbers of change events, by which a copy detects that it has missed some (ADR 0059).
//!
//! A *stream* is what a source publishes to one partition, in one region and term. A function has a stream for each pair of an input
//! and an output partition. Numbers start at 1 and commit with their events, so a hole means a loss.
//!
//! **Tests**  `sequence/tests.rs`: a source, a function and a copy, with random crashes, redeliveries and losses.

mod numbering;
mod relay;
mod stream;
#[cfg(test)]
mod tests;

pub use numbering::Numbering;
pub use relay::Relay;
pub use stream::{Numbered, Sequences, describe_gap, source_id, stream};
