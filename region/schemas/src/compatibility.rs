//! Compatibility of a new schema with a topic's existing versions.
//!
//! Pulsar's strategies: under BACKWARD the new schema must read data of the old ones, under FORWARD the old ones must read its
//! data, under FULL both. Transitive strategies check all versions, the others only the newest.
//!
//! **Out of scope**  Validity of a single schema ([`crate::validate`]).

use crate::Budget;
use crate::avro::Resolution;
use crate::parsed::{Body, ParsedSchema};
use std::collections::VecDeque;
use std::sync::Arc;
use std::task::{Poll, ready};
use tenancy::SchemaCompatibility as Strategy;
use wire::pulsar::Schema;
use wire::pulsar::schema::Type;

/// Why a schema is incompatible with an existing version.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Incompatible(String);

/// The read directions that a strategy requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Directions {
    new_reads_old: bool,
    old_reads_new: bool,
}

/// `None` for the strategies that accept every schema or none.
fn directions_of(strategy: Strategy) -> Option<Directions> {
    let (new_reads_old, old_reads_new) = match strategy {
        Strategy::Backward | Strategy::BackwardTransitive => (true, false),
        Strategy::Forward | Strategy::ForwardTransitive => (false, true),
        Strategy::Full | Strategy::FullTransitive | Strategy::Undefined => (true, true),
        Strategy::AlwaysCompatible | Strategy::AlwaysIncompatible => return None,
    };
    Some(Directions { new_reads_old, old_reads_new })
}

/// How many of the newest versions a strategy checks a new schema against.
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

    /// Ignores failures specific to Java Avro: defaults that do not fit their type, and aliases that it cannot apply.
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

    /// Decides what needs no resolution and queues the rest. `prefix` starts messages about the key or value of a pair.
    fn plan(&mut self, strategy: Strategy, old: &ParsedSchema, new: &ParsedSchema, prefix: &str) -> Result<(), String> {
        if old.kind != new.kind {
            let before = old.kind.as_str_name();
            let after = new.kind.as_str_name();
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
            // As in Pulsar, a topic with a legacy JSON Schema accepts an Avro-style definition.
            (Some(_), None) if new.kind == Type::Json => return Ok(()),
            _ => (),
        }
        match (old.body.as_ref()?, new.body.as_ref()?) {
            (Body::Avro(before), Body::Avro(after)) => {
                let directions = [
                    (wanted.new_reads_old, after, before, "it cannot read data written with the previous schema"),
                    (wanted.old_reads_new, before, after, "the previous schema cannot read data written with it"),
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

/// Whether two schemas have the same type and definition, ignoring comments, whitespace and key order.
pub fn same(one: &Schema, other: &Schema) -> bool {
    one.r#type == other.r#type && ParsedSchema::new(one).is_same(&ParsedSchema::new(other))
}
