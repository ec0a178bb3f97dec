//! Avro schema resolution: whether a reader's definition can read data of a writer's definition.
//!
//! Follows Java Avro's `Resolver`: numbers widen, string and bytes are interchangeable, a field that the writer lacks needs a
//! usable default, and every branch of a writer's union must be readable. In the reader's union one branch is chosen, and it
//! alone decides.
//!
//! Records can refer to each other in chains of any length, so the depth-first search keeps its stack on the heap. That also lets
//! it pause when its budget is spent.
//!
//! **Invariants**
//! - I1  each pair of records is resolved once. It fails if a pair that it contains does, whichever of them finishes first.
//! - I2  total work, and with it memory, is bounded in proportion to the size of the two definitions.

use super::dependencies::Dependencies;
use super::equivalence::Equivalence;
use super::{Definition, FieldDefault, Pair, Shape, TypeIx, Union, aliases};
use crate::Budget;
use std::collections::BTreeMap;
use std::mem::discriminant;
use std::sync::Arc;
use std::task::Poll;

/// The work of one step of the search.
const STEP_WORK: usize = 4;
/// The additional work of remembering a pair of records, or that one pair contains another.
const RECORD_WORK: usize = 48;
/// Work allowed per byte of the definitions. Real ones need less than 2.
const WORK_PER_BYTE: usize = 1024;
/// Work allowed for definitions of any size; it keeps at most about a million pairs in memory.
const WORK_MAX: usize = 50_000_000;
/// Fields named in the path to a difference.
const PATH_MAX: usize = 32;
/// The number of the check of the two definitions as a whole. Pairs of records have the others.
const ROOT: usize = 0;

/// Where a pair of types is found.
#[derive(Clone, Copy, Debug)]
struct Site {
    /// The enclosing pair of records.
    check: usize,
    /// Index among the reader's fields.
    field: usize,
    /// Whether the pair is the field's own type, and not an element or branch of it.
    is_direct: bool,
}

/// Why a field of the reader cannot be read.
#[derive(Clone, Copy, Debug)]
enum Cause {
    Missing,
    Types(Pair),
    /// The check of a pair of records in it failed.
    Record(usize),
}

/// What is known of a pair of records.
#[derive(Debug)]
struct RecordPair {
    reader: TypeIx,
    lacks_field: bool,
    /// Whether the type of a field differs outright. Java looks no deeper when it chooses a branch by structure.
    has_mismatch: bool,
}

#[derive(Clone, Copy, Debug)]
enum Task {
    ApplyAliases,
    Resolve(Site, Pair),
    /// Continue a pair of records at this field of the writer.
    Fields(usize, Pair, usize),
    /// Record that the site contains this pair of records.
    Link(Site, usize),
    /// Continue with this branch of the writer's union.
    WriterBranches(Site, Pair, usize),
    /// Resolve the written record against the reader's branches from this one on, only to find unusable defaults.
    Probe(Pair, usize),
    /// Continue to choose the reader's branch for a written record, at this candidate.
    Choose(Site, Pair, usize),
}

/// A resumable check that one definition reads whatever another has written.
#[derive(Debug)]
pub(crate) struct Resolution {
    reader: Arc<Definition>,
    writer: Arc<Definition>,
    search: Search,
    work_left: usize,
    /// See [`crate::Comparison::lenient`].
    pub(crate) is_lenient: bool,
}

#[derive(Debug)]
struct Search {
    stack: Vec<Task>,
    /// A cause comes with the index of the reader's field.
    checks: Dependencies<(usize, Cause)>,
    /// By the number of their check.
    records: Vec<RecordPair>,
    memo: BTreeMap<Pair, usize>,
    equivalence: Equivalence,
    /// The work of the current step.
    work: usize,
}

impl Resolution {
    /// `bytes` is the size of both definitions as text.
    pub(crate) fn new(reader: Arc<Definition>, writer: Arc<Definition>, bytes: usize) -> Self {
        let root = Task::Resolve(Site { check: ROOT, field: 0, is_direct: false }, (reader.root, writer.root));
        let mut search = Search {
            stack: vec![root, Task::ApplyAliases],
            checks: Dependencies::new(),
            records: Vec::new(),
            memo: BTreeMap::new(),
            equivalence: Equivalence::new(),
            work: 0,
        };
        search.add_check(reader.root);
        Self { reader, writer, search, work_left: bytes.saturating_mul(WORK_PER_BYTE).min(WORK_MAX), is_lenient: false }
    }

    /// Continues until there is a result or the budget is spent. The error is the first thing that cannot be read, and where.
    pub(crate) fn advance(&mut self, budget: &mut Budget) -> Poll<Result<(), String>> {
        while !budget.is_spent() {
            self.search.work = STEP_WORK;
            if self.search.checks.failure(ROOT).is_some() {
                return Poll::Ready(Err(self.explain()));
            }
            if !self.search.checks.propagate() {
                let Some(task) = self.search.stack.pop() else { return Poll::Ready(Ok(())) };
                self.run(task)?;
            }
            budget.spend(self.search.work);
            let Some(left) = self.work_left.checked_sub(self.search.work) else {
                let remedy = "keep the names of the types in large unions, or use the strategy ALWAYS_COMPATIBLE";
                return Poll::Ready(Err(format!("the definitions are too large to be compared: {remedy}"))); // I2
            };
            self.work_left = left;
        }
        Poll::Pending
    }

    /// An error ends the resolution even if the task belongs to a branch that is not chosen, as an exception does in Java.
    fn run(&mut self, task: Task) -> Result<(), String> {
        let search = &mut self.search;
        let defs = DefinitionPair { reader: &self.reader, writer: &self.writer };
        let is_lenient = self.is_lenient;
        match task {
            Task::ApplyAliases => {
                if let Some(renamed) = aliases::apply(&self.reader, &self.writer, is_lenient)? {
                    let fields: usize = renamed.types.iter().filter_map(Shape::record).map(|r| r.fields.len()).sum();
                    search.work += (renamed.types.len() + fields) * STEP_WORK * 2;
                    self.writer = Arc::new(renamed);
                }
            }
            Task::Resolve(site, pair) => search.resolve(defs, site, pair),
            Task::Fields(check, pair, next) => search.next_field(defs, check, pair, next, is_lenient)?,
            Task::Link(site, check) => search.link(site, check),
            Task::WriterBranches(site, pair, next) => search.next_writer_branch(defs, site, pair, next),
            Task::Probe(pair, next) => search.probe(defs, pair, next),
            Task::Choose(site, pair, next) => search.choose(defs, site, pair, next),
        }
        Ok(())
    }

    /// The path of fields to a difference, and the difference.
    fn explain(&self) -> String {
        let mut path = Vec::new();
        let mut check = ROOT;
        let reason = loop {
            let Some(&(field, cause)) = self.search.checks.failure(check) else { break String::new() };
            if let Some(record) =
                self.reader.types[self.search.records[check].reader].record().filter(|_| check != ROOT)
                && path.len() <= PATH_MAX
            {
                path.push(if path.len() < PATH_MAX { record.fields[field].display.as_str() } else { "…" });
            }
            match cause {
                Cause::Record(inner) => check = inner,
                Cause::Types((read, written)) => {
                    break difference(&self.reader.types[read], &self.writer.types[written]);
                }
                Cause::Missing => break "it is missing in the writer's schema and has no default".to_owned(),
            }
        };
        if path.is_empty() { reason } else { format!("{}: {reason}", path.join(".")) }
    }
}

#[derive(Clone, Copy)]
struct DefinitionPair<'a> {
    reader: &'a Definition,
    writer: &'a Definition,
}

impl<'a> DefinitionPair<'a> {
    fn shapes(self, (reader, writer): Pair) -> (&'a Shape, &'a Shape) {
        (&self.reader.types[reader], &self.writer.types[writer])
    }

    /// The position of the reader's branch that has the kind and full name of the written type.
    fn exact_branch(self, union: &Union, written: &Shape) -> Option<usize> {
        let has_kind = |at: TypeIx| discriminant(&self.reader.types[at]) == discriminant(written);
        union.by_key.get(written.branch_key()).filter(|position| has_kind(union.branches[*position]))
    }
}

impl Search {
    fn add_check(&mut self, reader: TypeIx) -> usize {
        self.records.push(RecordPair { reader, lacks_field: false, has_mismatch: false });
        self.checks.add()
    }

    /// Returns the check of a pair of records, which starts now unless it did before (I1).
    fn start(&mut self, pair: Pair) -> usize {
        if let Some(check) = self.memo.get(&pair) {
            return *check;
        }
        let check = self.add_check(pair.0);
        self.memo.insert(pair, check);
        self.stack.push(Task::Fields(check, pair, 0));
        self.work += RECORD_WORK;
        check
    }

    fn mismatch(&mut self, site: Site, pair: Pair) {
        self.records[site.check].has_mismatch |= site.is_direct;
        self.checks.fail(site.check, (site.field, Cause::Types(pair)));
    }

    fn link(&mut self, site: Site, check: usize) {
        let lacks_field = self.records[check].lacks_field;
        self.records[site.check].has_mismatch |= site.is_direct && lacks_field;
        self.checks.depend(site.check, check, (site.field, Cause::Record(check)));
        self.work += RECORD_WORK;
    }

    fn descend(&mut self, site: Site, pair: Pair) {
        self.stack.push(Task::Resolve(Site { is_direct: false, ..site }, pair));
    }

    fn resolve(&mut self, defs: DefinitionPair<'_>, site: Site, pair: Pair) {
        match defs.shapes(pair) {
            (_, Shape::Union(_)) => {
                let (is_equivalent, work) = self.equivalence.step(defs.reader, defs.writer, pair);
                self.work += work;
                match is_equivalent {
                    None => self.stack.push(Task::Resolve(site, pair)),
                    Some(false) => self.stack.push(Task::WriterBranches(site, pair, 0)),
                    Some(true) => (),
                }
            }
            (Shape::Union(_), Shape::Record(_)) => {
                self.stack.push(Task::Choose(site, pair, 0));
                if defs.reader.has_unusable_default {
                    self.stack.push(Task::Probe(pair, 0));
                }
            }
            (Shape::Union(union), written) => {
                let promotes = |to: &Shape| union.by_key.get(to.branch_key()).is_some() && is_promotion(to, written);
                if let Some(position) = defs.exact_branch(union, written) {
                    self.descend(site, (union.branches[position], pair.1));
                } else if ![Shape::Long, Shape::Float, Shape::Double, Shape::Bytes, Shape::String].iter().any(promotes)
                {
                    self.mismatch(site, pair);
                }
            }
            // A record may be called anything: only its fields count.
            (Shape::Record(_), Shape::Record(_)) => {
                let below = self.stack.len();
                let check = self.start(pair);
                self.stack.insert(below, Task::Link(site, check));
            }
            (Shape::Array(read), Shape::Array(written)) | (Shape::Map(read), Shape::Map(written)) => {
                self.descend(site, (*read, *written));
            }
            (read, written) if reads(read, written) => (),
            _ => self.mismatch(site, pair),
        }
    }

    fn next_writer_branch(&mut self, defs: DefinitionPair<'_>, site: Site, pair: Pair, next: usize) {
        if let (_, Shape::Union(union)) = defs.shapes(pair)
            && let Some(branch) = union.branches.get(next)
        {
            self.stack.push(Task::WriterBranches(site, pair, next + 1));
            self.descend(site, (pair.0, *branch));
        }
    }

    /// Resolves the writer's fields in their order, then looks for the defaults of the reader's other fields.
    fn next_field(
        &mut self,
        defs: DefinitionPair<'_>,
        check: usize,
        pair: Pair,
        next: usize,
        is_lenient: bool,
    ) -> Result<(), String> {
        let (Shape::Record(read), Shape::Record(written)) = defs.shapes(pair) else { return Ok(()) };
        if let Some(theirs) = written.fields.get(next) {
            self.stack.push(Task::Fields(check, pair, next + 1));
            if let Some(field) = read.by_name.get(theirs.name) {
                let site = Site { check, field, is_direct: true };
                self.stack.push(Task::Resolve(site, (read.fields[field].at, theirs.at)));
            }
            return Ok(());
        }
        for (position, field) in read.fields.iter().enumerate() {
            self.work += STEP_WORK;
            let has_default =
                field.default == FieldDefault::Usable || (is_lenient && field.default == FieldDefault::Unusable);
            if has_default || written.by_name.get(field.name).is_some() {
                continue;
            }
            if field.default == FieldDefault::Unusable {
                let record = &read.name.display;
                let kind = defs.reader.types[field.at].describe();
                let field = &field.display;
                return Err(format!(
                    "field '{field}' of record '{record}' is missing in the writer's schema, and its default does not fit \
                     its type, {kind}: correct the default; in a union, put the default's branch first"
                ));
            }
            self.records[check].lacks_field = true;
            self.checks.fail(check, (position, Cause::Missing));
            break;
        }
        Ok(())
    }

    /// Java resolves a written record against every record branch up to the one of its name. That takes quadratic time, and
    /// matters only if one of them needs an unusable default.
    fn probe(&mut self, defs: DefinitionPair<'_>, pair: Pair, next: usize) {
        if let (Shape::Union(union), written) = defs.shapes(pair)
            && let Some(branch) = union.branches.get(next)
            && defs.exact_branch(union, written) != Some(next)
        {
            self.stack.push(Task::Probe(pair, next + 1));
            if defs.reader.types[*branch].record().is_some() {
                self.start((*branch, pair.1));
            }
        }
    }

    /// The branch of the same full name is chosen. Without one, the first candidate whose own fields fit: the records of the
    /// same simple name from last to first, then all records in their order.
    fn choose(&mut self, defs: DefinitionPair<'_>, site: Site, pair: Pair, next: usize) {
        let (Shape::Union(union), written @ Shape::Record(record)) = defs.shapes(pair) else { return };
        if let Some(position) = defs.exact_branch(union, written) {
            return self.descend(site, (union.branches[position], pair.1));
        }
        let namesakes = union.records.all(record.name.simple);
        let position = next.checked_sub(namesakes.len()).unwrap_or_else(|| namesakes[namesakes.len() - 1 - next].1);
        let Some(branch) = union.branches.get(position) else { return self.mismatch(site, pair) };
        let candidate = (*branch, pair.1);
        match self.memo.get(&candidate).map(|check| &self.records[*check]) {
            Some(RecordPair { lacks_field: false, has_mismatch: false, .. }) => self.descend(site, candidate),
            None if defs.reader.types[*branch].record().is_some() => {
                self.stack.push(Task::Choose(site, pair, next));
                self.start(candidate);
            }
            _ => self.stack.push(Task::Choose(site, pair, next + 1)),
        }
    }
}

fn is_promotion(reader: &Shape, writer: &Shape) -> bool {
    matches!(
        (reader, writer),
        (Shape::Long, Shape::Int)
            | (Shape::Float, Shape::Int | Shape::Long)
            | (Shape::Double, Shape::Int | Shape::Long | Shape::Float)
            | (Shape::Bytes, Shape::String)
            | (Shape::String, Shape::Bytes)
    )
}

/// Whether a type reads another one, neither being a union and not both made of parts.
fn reads(reader: &Shape, writer: &Shape) -> bool {
    match (reader, writer) {
        (Shape::Fixed { name, size }, Shape::Fixed { name: theirs, size: written }) => {
            name.simple == theirs.simple && size == written
        }
        // A symbol that the reader lacks fails only when it is read. Pulsar accepts that, and so do we.
        (Shape::Enum(read), Shape::Enum(written)) => read.name.simple == written.name.simple,
        _ => discriminant(reader) == discriminant(writer) || is_promotion(reader, writer),
    }
}

fn difference(reader: &Shape, writer: &Shape) -> String {
    match (reader, writer, reader.name().zip(writer.name())) {
        (Shape::Union(_), ..) => format!("no branch of the union reads {}", writer.describe()),
        (Shape::Fixed { size, .. }, Shape::Fixed { size: written, .. }, _) if size != written => {
            format!("it has {size} bytes, written were {written}")
        }
        (.., Some((name, theirs))) if discriminant(reader) == discriminant(writer) => {
            format!("its name is '{}', the writer's schema has '{}'", name.display, theirs.display)
        }
        _ => format!("{} does not read {}", reader.describe(), writer.describe()),
    }
}
