//! Structural equivalence of two unions, ignoring namespaces, defaults and properties.
//!
//! Java Avro accepts such unions without choosing branches. That is how an optional enum can move to another namespace: in any
//! other union it is found only by its full name. Results are memoized, so each pair of types is compared once.

use super::dependencies::Dependencies;
use super::{Definition, Pair, Shape};
use std::collections::BTreeMap;
use std::mem::discriminant;

/// The work of comparing one branch or field.
const PART_WORK: usize = 4;
/// The work of remembering a pair or a dependency.
const MEMORY_WORK: usize = 32;

#[derive(Debug)]
pub(super) struct Equivalence {
    checks: Dependencies<()>,
    memo: BTreeMap<Pair, usize>,
    /// Pairs whose parts are not compared yet.
    pending: Vec<(usize, Pair)>,
}

impl Equivalence {
    pub(super) fn new() -> Self {
        Self { checks: Dependencies::new(), memo: BTreeMap::new(), pending: Vec::new() }
    }

    /// Does one step. Returns the result once it is known, and the work done.
    pub(super) fn step(&mut self, reader: &Definition, writer: &Definition, pair: Pair) -> (Option<bool>, usize) {
        let shapes = |(read, written): Pair| (&reader.types[read], &writer.types[written]);
        if !is_alike(shapes(pair)) {
            return (Some(false), 0);
        }
        if self.checks.propagate() {
            return (None, 0);
        }
        let Some((check, next)) = self.pending.pop() else {
            let check = self.check_of(pair);
            return (self.pending.is_empty().then(|| self.checks.failure(check).is_none()), 0);
        };
        let (parts, has_same_names): (Vec<Pair>, bool) = match shapes(next) {
            (Shape::Record(read), Shape::Record(written)) => {
                let mut fields = read.fields.iter().zip(&written.fields);
                (fields.clone().map(|(r, w)| (r.at, w.at)).collect(), fields.all(|(r, w)| r.name == w.name))
            }
            (Shape::Union(read), Shape::Union(written)) => {
                (read.branches.iter().copied().zip(written.branches.iter().copied()).collect(), true)
            }
            (Shape::Array(read), Shape::Array(written)) | (Shape::Map(read), Shape::Map(written)) => {
                (vec![(*read, *written)], true)
            }
            _ => (Vec::new(), true),
        };
        let mut work = MEMORY_WORK + parts.len() * PART_WORK;
        if !has_same_names || !parts.iter().all(|part| is_alike(shapes(*part))) {
            self.checks.fail(check, ());
            return (None, work);
        }
        for part in parts {
            if matches!(shapes(part).0, Shape::Record(_) | Shape::Union(_) | Shape::Array(_) | Shape::Map(_)) {
                let on = self.check_of(part);
                self.checks.depend(check, on, ());
                work += MEMORY_WORK;
            }
        }
        (None, work)
    }

    fn check_of(&mut self, pair: Pair) -> usize {
        *self.memo.entry(pair).or_insert_with(|| {
            let check = self.checks.add();
            self.pending.push((check, pair));
            check
        })
    }
}

/// Whether two types are equivalent if their parts are.
fn is_alike(shapes: (&Shape, &Shape)) -> bool {
    let simple_name = |shape: &Shape| shape.name().map(|name| name.simple);
    simple_name(shapes.0) == simple_name(shapes.1)
        && match shapes {
            (Shape::Fixed { size, .. }, Shape::Fixed { size: written, .. }) => size == written,
            (Shape::Enum(read), Shape::Enum(written)) => read.sequence == written.sequence,
            (Shape::Union(read), Shape::Union(written)) => read.branches.len() == written.branches.len(),
            (Shape::Record(read), Shape::Record(written)) => read.fields.len() == written.fields.len(),
            (read, written) => discriminant(read) == discriminant(written),
        }
}
