//! Schema validation and compatibility checking.
//!
//! [`validate`] checks that a schema is well-formed, [`check`] that it is compatible with a topic's existing versions under its
//! strategy, and [`same`] whether two definitions are the same schema. AVRO, JSON and PROTOBUF schemas are Avro definitions; the
//! first two are compared by Avro's schema resolution rules. PROTOBUF_NATIVE must keep its root message; the key and value of
//! KEY_VALUE are checked separately; other types are not compared.
//!
//! A server parses each schema once ([`ParsedSchema`]) and runs a [`Comparison`] in slices limited by a [`Budget`].
//!
//! **Why not a library**  The results must match Java Avro, which departs from the specification, and the work must be bounded
//! and resumable.
//!
//! **Out of scope**  Storing schemas and authorizing their registration (`broker`).
//!
//! **Tests**  `tests/`: Apache Pulsar's verdicts, random evolutions, and bounds on hostile input. `oracle/` records Pulsar's
//! verdicts.

mod avro;
mod compatibility;
#[doc(hidden)]
pub mod fuzz;
mod json;
mod key_value;
mod names;
mod native;
mod parsed;

pub use compatibility::{Comparison, Incompatible, check, same, versions_checked};
pub use key_value::KeyValueSchema;
pub use names::{name_of, type_named};
pub use parsed::ParsedSchema;

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use wire::pulsar::Schema;
use wire::pulsar::schema::Type;

/// Why a schema is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the definition of this {kind} schema is not valid: {reason}")]
pub struct InvalidSchema {
    kind: &'static str,
    reason: String,
}

impl InvalidSchema {
    pub(crate) fn new(kind: Type, reason: impl Into<String>) -> Self {
        Self { kind: kind.as_str_name(), reason: reason.into() }
    }
}

/// Whether a schema of this type is an Avro definition.
pub(crate) fn is_avro(kind: Type) -> bool {
    matches!(kind, Type::Avro | Type::Json | Type::Protobuf)
}

/// Checks that the definition is valid for the schema's type.
///
/// # Errors
/// [`InvalidSchema`] with the defect in the definition.
pub fn validate(schema: &Schema) -> Result<(), InvalidSchema> {
    ParsedSchema::new(schema).validate()
}

/// The work that a caller allows before it wants control back. One unit is about the cost of parsing one byte.
#[derive(Debug)]
pub struct Budget(usize);

impl Budget {
    pub fn new(work: usize) -> Self {
        Self(work)
    }

    pub fn spend(&mut self, work: usize) {
        self.0 = self.0.saturating_sub(work);
    }

    pub fn is_spent(&self) -> bool {
        self.0 == 0
    }
}

/// A hash with fixed keys. It is never stored or sent.
pub(crate) fn hash(value: &impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}
