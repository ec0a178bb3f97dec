//! Whether what one definition has written, another can read.
//!
//! **What**  Avro's rules of schema resolution, as Pulsar applies them: numbers widen, text and bytes are one, a reader may know names by
//! aliases, a field that the writer lacks needs a default, and of a union every branch must find a reader.
//!
//! Records can refer to each other in chains of any length, so the depth-first search keeps its stack on the heap. That also lets it
//! pause when its budget is spent.
//!
//! **Invariants**
//! - I1  a pair of records that is reached again is assumed to match. If any pair of records fails, the search is repeated, so no
//!   result rests on a wrong assumption.
//! - I2  total work, and with it memory, is bounded in proportion to the size of the two definitions.

use super::{At, Definition, Name, Record, Shape};
use crate::Budget;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::task::Poll;

/// The work of one step of the search.
const STEP_WORK: usize = 4;
/// The additional work of remembering a pair of records.
const RECORD_WORK: usize = 32;
/// Work allowed per byte of the definitions. Real ones need less than 2.
const WORK_PER_BYTE: usize = 1024;
/// Work allowed for definitions of any size; it keeps at most about a million pairs in memory.
const WORK_MAX: usize = 50_000_000;
/// Fields named in the path to a difference.
const PATH_MAX: usize = 32;

/// A type of the reader and a type of the writer.
type Pair = (At, At);
/// The error is the pair that explains the difference.
type Verdict = Result<(), Pair>;

/// Why two records differ.
#[derive(Clone, Copy, Debug)]
struct Failure {
    /// Index among the reader's fields.
    field: usize,
    /// `None`: the writer lacks the field.
    cause: Option<Pair>,
}

/// A pair that is being compared, and how many of its branches or fields were started.
#[derive(Clone, Copy, Debug)]
struct Frame {
    pair: Pair,
    started: usize,
}

enum Step {
    /// Compare the next branch or field.
    Descend(Pair),
    /// The next branch or field needs no comparison.
    Skip,
    Finish(Verdict),
}

/// A resumable check that one definition reads whatever another has written.
#[derive(Debug)]
pub(crate) struct Resolution {
    reader: Arc<Definition>,
    writer: Arc<Definition>,
    stack: Vec<Frame>,
    /// The verdict of the pair that finished last, until its parent takes it.
    returned: Option<Verdict>,
    /// Pairs of records that match, or are assumed to.
    assumed: BTreeSet<Pair>,
    /// Pairs of records that differ, whatever is assumed of others.
    failed: BTreeMap<Pair, Failure>,
    /// The size of `failed` when this round began; `None` before the first.
    failed_before: Option<usize>,
    work_left: usize,
}

impl Resolution {
    /// `bytes` is the size of both definitions as text.
    pub(crate) fn new(reader: Arc<Definition>, writer: Arc<Definition>, bytes: usize) -> Self {
        Self {
            reader,
            writer,
            stack: Vec::new(),
            returned: None,
            assumed: BTreeSet::new(),
            failed: BTreeMap::new(),
            failed_before: None,
            work_left: bytes.saturating_mul(WORK_PER_BYTE).min(WORK_MAX),
        }
    }

    /// Continues until there is a result or the budget is spent. The error is the first thing that cannot be read, and where.
    pub(crate) fn advance(&mut self, budget: &mut Budget) -> Poll<Result<(), String>> {
        while !budget.is_spent() {
            let work = match (self.stack.pop(), self.returned.take()) {
                (Some(frame), returned) => self.step(frame, returned),
                (None, Some(Err(pair))) => return Poll::Ready(Err(self.explain(pair))),
                (None, _) if self.failed_before == Some(self.failed.len()) => return Poll::Ready(Ok(())), // I1
                (None, _) => {
                    self.failed_before = Some(self.failed.len());
                    self.assumed.clear();
                    self.enter((self.reader.root, self.writer.root))
                }
            };
            budget.spend(STEP_WORK + work);
            let Some(left) = self.work_left.checked_sub(STEP_WORK + work) else {
                let remedy = "keep the names of the types in large unions, or use the strategy ALWAYS_COMPATIBLE";
                return Poll::Ready(Err(format!("the definitions are too large to be compared: {remedy}"))); // I2
            };
            self.work_left = left;
        }
        Poll::Pending
    }

    fn shapes(&self, (reader, writer): Pair) -> (&Shape, &Shape) {
        (&self.reader.types[reader], &self.writer.types[writer])
    }

    /// Starts on a pair, unless its verdict is known. Returns the work done.
    fn enter(&mut self, pair: Pair) -> usize {
        let are_records = matches!(self.shapes(pair), (Shape::Record(_), Shape::Record(_)));
        if are_records && self.failed.contains_key(&pair) {
            self.returned = Some(Err(pair));
        } else if are_records && !self.assumed.insert(pair) {
            self.returned = Some(Ok(()));
        } else {
            self.stack.push(Frame { pair, started: 0 });
        }
        if are_records { RECORD_WORK } else { 0 }
    }

    /// Continues with a frame that was taken off the stack. Returns the work done.
    fn step(&mut self, frame: Frame, returned: Option<Verdict>) -> usize {
        let (step, work) = match self.shapes(frame.pair) {
            (Shape::Record(read), Shape::Record(written)) => {
                match record_step(read, written, frame.started, returned) {
                    Ok(step) => (step, read.fields.get(frame.started).map_or(0, |field| field.names.len() * STEP_WORK)),
                    Err(failure) => {
                        self.failed.insert(frame.pair, failure);
                        (Step::Finish(Err(frame.pair)), RECORD_WORK)
                    }
                }
            }
            (read, written) => (other_step(read, written, frame, returned), 0),
        };
        if let Step::Finish(verdict) = step {
            self.returned = Some(verdict);
            return work;
        }
        self.stack.push(Frame { started: frame.started + 1, ..frame });
        if let Step::Descend(pair) = step { work + self.enter(pair) } else { work }
    }

    /// The path of fields to a difference, and the difference.
    fn explain(&self, mut pair: Pair) -> String {
        let mut path = Vec::new();
        let why = loop {
            let (read, written) = self.shapes(pair);
            let (Shape::Record(record), Some(failure)) = (read, self.failed.get(&pair)) else {
                break difference(read, written);
            };
            if path.len() == PATH_MAX {
                path.push("…");
            } else if path.len() < PATH_MAX {
                path.push(record.fields[failure.field].shown.as_str());
            }
            match failure.cause {
                Some(cause) => pair = cause,
                None => break "it is missing in what was written and has no default".to_owned(),
            }
        };
        if path.is_empty() { why } else { format!("{}: {why}", path.join(".")) }
    }
}

/// A record may be called anything: only its fields count.
fn record_step(read: &Record, written: &Record, started: usize, returned: Option<Verdict>) -> Result<Step, Failure> {
    if let Some(Err(cause)) = returned {
        return Err(Failure { field: started - 1, cause: Some(cause) });
    }
    let Some(field) = read.fields.get(started) else { return Ok(Step::Finish(Ok(()))) };
    match field.names.iter().find_map(|name| written.by_name.get(*name)) {
        Some(at) => Ok(Step::Descend((field.at, at))),
        None if field.has_default => Ok(Step::Skip),
        None => Err(Failure { field: started, cause: None }),
    }
}

fn other_step(read: &Shape, written: &Shape, Frame { pair, started }: Frame, returned: Option<Verdict>) -> Step {
    let (reader, writer) = pair;
    match (read, written, returned) {
        (_, Shape::Union(_), Some(Err(cause))) => Step::Finish(Err(cause)),
        (_, Shape::Union(union), _) => {
            union.branches.get(started).map_or(Step::Finish(Ok(())), |branch| Step::Descend((reader, *branch)))
        }
        (Shape::Union(_), _, Some(Ok(()))) => Step::Finish(Ok(())),
        // Trying the branch of the same name first keeps large unions linear.
        (Shape::Union(union), _, _) if started == 0 => {
            let same_name = written.name().and_then(|name| union.by_name.get(name.id));
            same_name.map_or(Step::Skip, |branch| Step::Descend((branch, writer)))
        }
        (Shape::Union(union), _, _) => {
            union.branches.get(started - 1).map_or(Step::Finish(Err(pair)), |branch| Step::Descend((*branch, writer)))
        }
        (Shape::Array(read), Shape::Array(written), _) | (Shape::Map(read), Shape::Map(written), _) => {
            returned.map_or(Step::Descend((*read, *written)), Step::Finish)
        }
        _ => Step::Finish(if reads(read, written) { Ok(()) } else { Err(pair) }),
    }
}

/// Whether a type reads another one, neither being a union nor made of parts.
fn reads(reader: &Shape, writer: &Shape) -> bool {
    match (reader, writer) {
        (Shape::Null, Shape::Null)
        | (Shape::Boolean, Shape::Boolean)
        | (Shape::Int, Shape::Int)
        | (Shape::Long, Shape::Int | Shape::Long)
        | (Shape::Float, Shape::Int | Shape::Long | Shape::Float)
        | (Shape::Double, Shape::Int | Shape::Long | Shape::Float | Shape::Double)
        | (Shape::Bytes | Shape::String, Shape::Bytes | Shape::String) => true,
        (Shape::Fixed { name, size }, Shape::Fixed { name: theirs, size: written }) => {
            same_name(name, theirs) && size == written
        }
        // A symbol that the reader lacks is found only when it comes: Pulsar lets it pass, and so do we.
        (Shape::Enum { name }, Shape::Enum { name: theirs }) => same_name(name, theirs),
        _ => false,
    }
}

/// Whether a reader knows a named type under this name: aliases help.
fn same_name(reader: &Name, writer: &Name) -> bool {
    reader.id == writer.id || reader.aliases.binary_search(&writer.id).is_ok()
}

fn difference(reader: &Shape, writer: &Shape) -> String {
    match (reader, writer) {
        (Shape::Union(_), _) => format!("no branch of the union reads {}", describe(writer)),
        (Shape::Fixed { name, size }, Shape::Fixed { name: theirs, size: written }) if same_name(name, theirs) => {
            format!("it has {size} bytes, written were {written}")
        }
        (Shape::Fixed { name, .. }, Shape::Fixed { name: theirs, .. })
        | (Shape::Enum { name }, Shape::Enum { name: theirs }) => {
            format!("its name is '{}', what was written has '{}'", name.shown, theirs.shown)
        }
        _ => format!("{} does not read {}", describe(reader), describe(writer)),
    }
}

fn describe(shape: &Shape) -> String {
    match shape {
        Shape::Null => "null".to_owned(),
        Shape::Boolean => "boolean".to_owned(),
        Shape::Int => "int".to_owned(),
        Shape::Long => "long".to_owned(),
        Shape::Float => "float".to_owned(),
        Shape::Double => "double".to_owned(),
        Shape::Bytes => "bytes".to_owned(),
        Shape::String => "string".to_owned(),
        Shape::Array(_) => "an array".to_owned(),
        Shape::Map(_) => "a map".to_owned(),
        Shape::Union(_) => "a union".to_owned(),
        Shape::Fixed { name, .. } => format!("fixed '{}'", name.shown),
        Shape::Enum { name } => format!("enum '{}'", name.shown),
        Shape::Record(record) => format!("record '{}'", record.name.shown),
    }
}
