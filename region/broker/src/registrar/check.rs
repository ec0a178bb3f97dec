//! Checks one schema against the versions of a topic, in slices.
//!
//! Three passes over the versions in force, newest first: for an identical text, for an equivalent definition, and for
//! compatibility. A consumer's schema skips the second. Each stored version remembers its fingerprint, so the second pass parses it
//! once per node.
//!
//! **Invariants**
//! - I1  a slice exceeds its budget by at most the parsing of one definition.
//! - I2  a verdict holds for the versions and the strategy at the time it is given: a change restarts the check.
//!
//! **Tests**  `registrar/tests.rs`.

use api::admin_command::SchemaVerdict;
use context::schema::{StoredSchema, Versions, same_content};
use schemas::{Budget, Comparison, ParsedSchema};
use std::task::{Poll, ready};
use tenancy::SchemaCompatibility as Strategy;
use wire::pulsar::Schema;
use wire::pulsar::schema::Type;

/// The work of stepping to the next version.
const VERSION_WORK: usize = 8;
/// Bytes that are compared for one unit of work.
const COMPARED_BYTES: usize = 64;

#[derive(Debug, Default)]
enum Pass {
    #[default]
    Identical,
    Equivalent,
    Compatible {
        versions_left: usize,
        current: Option<Comparison>,
    },
}

/// The inputs of a check: the strategy, the version count, and the number and time of the newest version.
type Basis = (Strategy, usize, Option<(u64, u64)>);

/// A check in progress.
#[derive(Debug, Default)]
pub(crate) struct SchemaCheck {
    /// Whether a consumer submitted the schema.
    is_consumer: bool,
    /// Whether it only has to read what the topic has.
    only_reads: bool,
    /// Whether such a consumer uses a version in force. It is compared leniently, so that it keeps working with versions that
    /// were registered without Java's tests of defaults and aliases.
    is_stored_reader: bool,
    /// The schema and its fingerprint, once they are needed.
    parsed: Option<(ParsedSchema, Option<u64>)>,
    basis: Option<Basis>,
    pass: Pass,
    /// The version that this pass looked at last.
    last: Option<u64>,
    /// The oldest match so far. Two regions can register the same schema.
    found: Option<u64>,
}

impl SchemaCheck {
    pub(crate) fn new(is_consumer: bool) -> Self {
        Self { is_consumer, ..Self::default() }
    }

    /// Whether the verdict is about a consumer of a topic that has a schema. Such a schema is not registered.
    pub(crate) fn only_reads(&self) -> bool {
        self.only_reads
    }

    /// Why Apache Pulsar would refuse the schema. Known once the check has parsed it.
    pub(crate) fn warning(&self) -> Option<&str> {
        self.parsed.as_ref()?.0.warning()
    }

    /// Continues until there is a verdict or the budget is spent. Every call must pass the same schema.
    pub(crate) fn advance(
        &mut self,
        schema: &Schema,
        versions: &Versions,
        strategy: Strategy,
        budget: &mut Budget,
    ) -> Poll<SchemaVerdict> {
        let newest = versions.values().next_back();
        let basis = Some((strategy, versions.len(), newest.map(|stored| (stored.version, stored.registered_ms))));
        self.only_reads = self.is_consumer && newest.is_some_and(|stored| !stored.is_deletion());
        let strategy = match strategy {
            Strategy::Forward | Strategy::ForwardTransitive | Strategy::Full if self.only_reads => Strategy::Backward,
            other => other,
        };
        if self.basis != basis {
            self.basis = basis; // I2
            self.begin(Pass::Identical);
        }
        while !budget.is_spent() {
            budget.spend(VERSION_WORK); // I1
            let older = self.last.map_or(newest, |last| versions.range(..last).next_back().map(|(_, stored)| stored));
            let next = older.filter(|stored| !stored.is_deletion());
            let verdict = match self.pass {
                Pass::Identical => self.find_identical(schema, next, strategy, budget),
                Pass::Equivalent => self.find_equivalent(schema, next, strategy, budget),
                Pass::Compatible { .. } => ready!(self.compare(schema, next, strategy, budget)),
            };
            if let Some(verdict) = verdict {
                return Poll::Ready(verdict);
            }
        }
        Poll::Pending
    }

    fn begin(&mut self, effect: Pass) {
        self.pass = effect;
        self.last = None;
        self.found = None;
    }

    fn find_identical(
        &mut self,
        schema: &Schema,
        next: Option<&StoredSchema>,
        strategy: Strategy,
        budget: &mut Budget,
    ) -> Option<SchemaVerdict> {
        let Some(stored) = next else {
            let found = self.found;
            self.is_stored_reader = self.only_reads && found.is_some();
            self.begin(if self.only_reads { compatibility(strategy) } else { Pass::Equivalent });
            return found.filter(|_| !self.only_reads).map(SchemaVerdict::Registered);
        };
        self.last = Some(stored.version);
        if is_identical(&stored.schema, schema, budget) {
            self.found = self.last;
        }
        None
    }

    fn find_equivalent(
        &mut self,
        schema: &Schema,
        next: Option<&StoredSchema>,
        strategy: Strategy,
        budget: &mut Budget,
    ) -> Option<SchemaVerdict> {
        let Some((parsed, fingerprint)) = &self.parsed else {
            self.parse_own(schema, budget);
            return None;
        };
        let Some(stored) = next.filter(|_| fingerprint.is_some()) else {
            let invalid = || parsed.validate().err().map(|invalid| SchemaVerdict::Invalid(invalid.to_string()));
            let verdict = self.found.map(SchemaVerdict::Registered).or_else(invalid);
            self.begin(compatibility(strategy));
            return verdict;
        };
        self.last = Some(stored.version);
        if stored.fingerprint.get().is_none_or(|theirs| theirs == fingerprint) {
            let theirs = parse(&stored.schema, budget);
            if stored.fingerprint.get_or_init(|| theirs.fingerprint()) == fingerprint && theirs.is_same(parsed) {
                self.found = self.last;
            }
        }
        None
    }

    fn compare(
        &mut self,
        schema: &Schema,
        next: Option<&StoredSchema>,
        strategy: Strategy,
        budget: &mut Budget,
    ) -> Poll<Option<SchemaVerdict>> {
        let Pass::Compatible { versions_left, current } = &mut self.pass else { return Poll::Ready(None) };
        if let Some(comparison) = current {
            let result = ready!(comparison.advance(budget));
            *current = None;
            return Poll::Ready(result.err().map(|error| SchemaVerdict::Incompatible(error.to_string())));
        }
        let Some(stored) = next.filter(|_| *versions_left > 0) else {
            return Poll::Ready(Some(SchemaVerdict::Compatible));
        };
        // The types of a pair's halves are properties, so equal definitions are not enough.
        if schema.r#type() == Type::KeyValue || !is_identical(&stored.schema, schema, budget) {
            let Some((parsed, _)) = &self.parsed else {
                self.parse_own(schema, budget);
                return Poll::Ready(None);
            };
            let comparison = Comparison::new(strategy, &parse(&stored.schema, budget), parsed);
            *current = Some(if self.is_stored_reader { comparison.lenient() } else { comparison });
        }
        *versions_left -= 1;
        self.last = Some(stored.version);
        Poll::Ready(None)
    }

    fn parse_own(&mut self, schema: &Schema, budget: &mut Budget) {
        let parsed = parse(schema, budget);
        let fingerprint = parsed.fingerprint();
        self.parsed = Some((parsed, fingerprint));
    }
}

fn compatibility(strategy: Strategy) -> Pass {
    Pass::Compatible { versions_left: schemas::versions_checked(strategy), current: None }
}

fn is_identical(stored: &Schema, schema: &Schema, budget: &mut Budget) -> bool {
    if stored.schema_data.len() == schema.schema_data.len() {
        budget.spend(schema.schema_data.len() / COMPARED_BYTES);
    }
    same_content(stored, schema)
}

fn parse(schema: &Schema, budget: &mut Budget) -> ParsedSchema {
    budget.spend(schema.schema_data.len() + schema.properties.len());
    ParsedSchema::new(schema)
}
