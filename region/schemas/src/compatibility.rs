//! Whether a new schema goes with those that a topic has.
//!
//! **What**  The strategies of Pulsar: BACKWARD wants the new schema to read what the old ones have written, FORWARD the old ones to read
//! what the new one writes, FULL both; the transitive ones hold against all versions, the others against the newest.
//!
//! **Not here**  What a schema must be by itself ([`crate::validate`]).

use crate::Budget;
use crate::avro::Resolution;
use crate::parsed::{Body, ParsedSchema};
use std::collections::VecDeque;
use std::sync::Arc;
use std::task::{Poll, ready};
use tenancy::SchemaCompatibility as Strategy;
use wire::pulsar::Schema;
use wire::pulsar::schema::Type;

/// Why a schema does not go with one that the topic has.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Incompatible(String);

/// Who must be able to read whom.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Directions {
    new_reads_old: bool,
    old_reads_new: bool,
}

/// `None`: whatever comes is taken, or nothing is.
fn directions_of(strategy: Strategy) -> Option<Directions> {
    let (new_reads_old, old_reads_new) = match strategy {
        Strategy::Backward | Strategy::BackwardTransitive => (true, false),
        Strategy::Forward | Strategy::ForwardTransitive => (false, true),
        Strategy::Full | Strategy::FullTransitive | Strategy::Undefined => (true, true),
        Strategy::AlwaysCompatible | Strategy::AlwaysIncompatible => return None,
    };
    Some(Directions { new_reads_old, old_reads_new })
}

/// How many of the newest versions a strategy holds a new schema against.
pub fn versions_checked(strategy: Strategy) -> usize {
    match strategy {
        Strategy::AlwaysCompatible => 0,
        Strategy::BackwardTransitive | Strategy::ForwardTransitive | Strategy::FullTransitive => usize::MAX,
        _ => 1,
    }
}

/// Whether `new` may follow `existing`, oldest first. This does all the work in one call; a server uses [`Comparison`].
///
/// # Errors
/// [`Incompatible`] with the first difference that the strategy forbids.
pub fn check<'a>(
    strategy: Strategy,
    existing: impl DoubleEndedIterator<Item = &'a Schema>,
    new: &Schema,
) -> Result<(), Incompatible> {
    let new = ParsedSchema::new(new);
    existing.rev().take(versions_checked(strategy)).try_for_each(|old| {
        let mut comparison = Comparison::new(strategy, &ParsedSchema::new(old), &new);
        loop {
            if let Poll::Ready(result) = comparison.advance(&mut Budget::new(usize::MAX)) {
                return result;
            }
        }
    })
}

/// A resumable check of a new schema against one older version.
#[derive(Debug)]
pub struct Comparison {
    /// What is left to resolve, each with the start of its error message.
    resolutions: VecDeque<(String, Resolution)>,
    /// The result, unless one of the resolutions fails.
    result: Result<(), String>,
}

impl Comparison {
    pub fn new(strategy: Strategy, old: &ParsedSchema, new: &ParsedSchema) -> Self {
        let mut comparison = Self { resolutions: VecDeque::new(), result: Ok(()) };
        comparison.result = comparison.plan(strategy, old, new, "");
        comparison
    }

    /// Lets pass what only Java Avro trips over: defaults that do not fit their type, and aliases that it cannot apply.
    #[must_use]
    pub fn lenient(mut self) -> Self {
        self.resolutions.iter_mut().for_each(|(_, resolution)| resolution.is_lenient = true);
        self
    }

    /// Continues until there is a result or the budget is spent.
    pub fn advance(&mut self, budget: &mut Budget) -> Poll<Result<(), Incompatible>> {
        while let Some((context, resolution)) = self.resolutions.front_mut() {
            if let Err(reason) = ready!(resolution.advance(budget)) {
                return Poll::Ready(Err(Incompatible(format!("{context}: {reason}"))));
            }
            self.resolutions.pop_front();
        }
        Poll::Ready(self.result.clone().map_err(Incompatible))
    }

    /// Decides what needs no resolution and queues the rest. `half` is the message prefix for a half of a pair.
    fn plan(&mut self, strategy: Strategy, old: &ParsedSchema, new: &ParsedSchema, prefix: &str) -> Result<(), String> {
        if old.kind != new.kind {
            let (before, after) = (old.kind.as_str_name(), new.kind.as_str_name());
            return Err(format!("Incompatible schema: exists schema type {before}, new schema type {after}"));
        }
        if old.data == new.data && old.kind != Type::KeyValue {
            return Ok(());
        }
        let wanted = directions_of(strategy).ok_or("the strategy ALWAYS_INCOMPATIBLE takes no other schema")?;
        // Protocol Buffers identify fields by number and have their own conversions, so Avro's rules do not apply.
        if new.kind == Type::Protobuf {
            return Ok(());
        }
        match (&old.json_schema_id, &new.json_schema_id) {
            (Some(before), Some(after)) if before != after => {
                return Err(format!("its id is '{after:.200}', that of the schema before '{before:.200}'"));
            }
            (Some(_), Some(_)) => return Ok(()),
            // A topic whose first schema is of the old kind takes the new kind, as Pulsar does.
            (Some(_), None) if new.kind == Type::Json => return Ok(()),
            _ => (),
        }
        match (old.body.as_ref()?, new.body.as_ref()?) {
            (Body::Avro(before), Body::Avro(after)) => {
                let directions = [
                    (wanted.new_reads_old, after, before, "it does not read what the schema before has written"),
                    (wanted.old_reads_new, before, after, "the schema before does not read what it writes"),
                ];
                for (_, reader, writer, context) in directions.into_iter().filter(|(is_wanted, ..)| *is_wanted) {
                    let bytes = old.data.len() + new.data.len();
                    let resolution = Resolution::new(Arc::clone(reader), Arc::clone(writer), bytes);
                    self.resolutions.push_back((format!("{prefix}{context}"), resolution));
                }
                Ok(())
            }
            (Body::Native(before), Body::Native(after)) if before != after => {
                Err(format!("its root message is {after:.200}, that of the schema before {before:.200}"))
            }
            (Body::Pair(before), Body::Pair(after)) => {
                ["key: ", "value: "].into_iter().enumerate().try_for_each(|(index, prefix)| {
                    self.plan(strategy, &before[index], &after[index], prefix)
                        .map_err(|reason| format!("{prefix}{reason}"))
                })
            }
            _ => Ok(()),
        }
    }
}

/// Whether two schemas are one: the same type and definition, whatever its comments, spaces and the order of its keys.
pub fn same(one: &Schema, other: &Schema) -> bool {
    one.r#type == other.r#type && ParsedSchema::new(one).is_same(&ParsedSchema::new(other))
}
