//! Orders the sources of a `FROM` clause, and joins them in nested loops with an index for each equality.

use super::{Context, Expr, Query, Reads, Rows, Shape, reads_of, values_of};
use crate::value::{Row, Value};
use crate::{Result, unsupported};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

type Sources = BTreeSet<usize>;
type Index = BTreeMap<Vec<Value>, Vec<Row>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cost {
    Empty,
    InMemory,
    /// The columns of a topic.
    Fetched,
}

pub(super) enum Item {
    Scan {
        source: usize,
        query: Query,
        cost: Cost,
    },
    /// The nullable side of an outer join, with the join's condition.
    Optional(Group),
}

/// An inner join.
#[derive(Default)]
pub(super) struct Group {
    pub items: Vec<Item>,
    conditions: Vec<Expr>,
}

/// What is joined next: the first of these. Columns are thus fetched after all joins that can rule out their table.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    Empty,
    Joined,
    Optional,
    Fetched,
    Indexed,
    Filtered,
    Unrestricted,
}

fn reads_any(reads: &Reads, sources: &Sources) -> bool {
    reads.iter().any(|(source, _)| sources.contains(source))
}

impl Item {
    fn sources(&self) -> Sources {
        match self {
            Self::Scan { source, .. } => [*source].into(),
            Self::Optional(group) => group.sources(),
        }
    }

    fn reads(&self) -> Reads {
        match self {
            Self::Scan { query, .. } => query.reads.clone(),
            Self::Optional(group) => group.reads(),
        }
    }

    fn is_fetched(&self) -> bool {
        match self {
            Self::Scan { cost, .. } => *cost == Cost::Fetched,
            Self::Optional(group) => group.items.iter().any(Self::is_fetched),
        }
    }
}

impl Group {
    pub(super) fn of(item: Item) -> Self {
        Self { items: vec![item], conditions: Vec::new() }
    }

    pub(super) fn append(&mut self, other: Self) {
        self.items.extend(other.items);
        self.conditions.extend(other.conditions);
    }

    pub(super) fn filter(&mut self, condition: Expr) {
        match &condition.shape {
            Shape::And(sides) => sides.iter().for_each(|side| self.filter(side.clone())),
            _ => self.conditions.push(condition),
        }
    }

    pub(super) fn sources(&self) -> Sources {
        self.items.iter().flat_map(Item::sources).collect()
    }

    /// Of sources outside it.
    pub(super) fn reads(&self) -> Reads {
        let own = self.sources();
        let all = self.items.iter().flat_map(Item::reads).chain(reads_of(&self.conditions));
        all.filter(|(source, _)| !own.contains(source)).collect()
    }

    pub(super) fn plan(mut self) -> Result<Vec<Step>> {
        let own = self.sources();
        let mut steps = Vec::new();
        loop {
            let pending = self.sources();
            steps.extend(
                self.conditions.extract_if(.., |condition| !reads_any(&condition.reads, &pending)).map(Step::Filter),
            );
            if self.items.is_empty() {
                return Ok(steps);
            }
            let ready = (0..self.items.len()).filter(|index| !reads_any(&self.items[*index].reads(), &pending));
            let Some(next) = ready.min_by_key(|index| self.priority(&self.items[*index], &pending, &own)) else {
                return unsupported("a lateral reference across a right join");
            };
            steps.push(match self.items.remove(next) {
                Item::Optional(group) => Step::Optional(group.sources(), group.plan()?),
                Item::Scan { source, query, .. } => {
                    let pairs = self.conditions.iter().filter_map(|condition| equality(condition, source, &pending));
                    let (keys, probes) = pairs.map(|(key, probe)| (key.clone(), probe.clone())).unzip();
                    self.conditions.retain(|condition| equality(condition, source, &pending).is_none());
                    Step::Scan(Scan { source, query, keys, probes, index: RefCell::default() })
                }
            });
        }
    }

    fn priority(&self, item: &Item, pending: &Sources, own: &Sources) -> Priority {
        let source = match item {
            _ if item.is_fetched() => return Priority::Fetched,
            Item::Optional(_) => return Priority::Optional,
            Item::Scan { cost: Cost::Empty, .. } => return Priority::Empty,
            Item::Scan { source, .. } => *source,
        };
        let priorities = self.conditions.iter().map(|condition| match equality(condition, source, pending) {
            Some((_, probe)) if reads_any(&probe.reads, own) => Priority::Joined,
            Some(_) => Priority::Indexed,
            None if condition.reads.iter().all(|(read, _)| *read == source || !pending.contains(read)) => {
                Priority::Filtered
            }
            None => Priority::Unrestricted,
        });
        priorities.min().unwrap_or(Priority::Unrestricted)
    }
}

/// The sides of an equality between `source` alone and what is known before it.
fn equality<'a>(condition: &'a Expr, source: usize, pending: &Sources) -> Option<(&'a Expr, &'a Expr)> {
    let Shape::Equal(sides) = &condition.shape else { return None };
    [(&sides[0], &sides[1]), (&sides[1], &sides[0])]
        .into_iter()
        .find(|(key, probe)| key.reads.iter().all(|(read, _)| *read == source) && !reads_any(&probe.reads, pending))
}

pub(super) enum Step {
    Scan(Scan),
    Filter(Expr),
    Optional(Sources, Vec<Step>),
}

pub(super) struct Scan {
    source: usize,
    query: Query,
    keys: Vec<Expr>,
    probes: Vec<Expr>,
    /// With the rows from which it was built.
    index: RefCell<Option<(Rows, Rc<Index>)>>,
}

impl Scan {
    fn index(&self, context: &Context<'_>) -> Result<Rc<Index>> {
        let rows = self.query.rows(context)?;
        if let Some((_, index)) = self.index.borrow().as_ref().filter(|(indexed, _)| Rc::ptr_eq(indexed, &rows)) {
            return Ok(Rc::clone(index));
        }
        let mut index = Index::new();
        for row in rows.iter() {
            context.set(self.source, Row::clone(row));
            let key = values_of(&self.keys, context)?;
            if !key.contains(&Value::Null) {
                index.entry(key).or_default().push(Row::clone(row));
            }
        }
        let index = Rc::new(index);
        self.index.replace(Some((rows, Rc::clone(&index))));
        Ok(index)
    }
}

/// Calls `emit` with each combination of rows current in `context`.
pub(super) fn run(steps: &[Step], context: &Context<'_>, emit: &mut dyn FnMut() -> Result<()>) -> Result<()> {
    let Some((step, rest)) = steps.split_first() else { return emit() };
    match step {
        Step::Filter(condition) if condition.is_true(context)? => run(rest, context, emit)?,
        Step::Filter(_) => (),
        Step::Scan(scan) => {
            let index = scan.index(context)?;
            for row in index.get(&values_of(&scan.probes, context)?).into_iter().flatten() {
                context.set(scan.source, Row::clone(row));
                run(rest, context, emit)?;
            }
        }
        Step::Optional(sources, steps) => {
            let mut has_match = false;
            run(steps, context, &mut || {
                has_match = true;
                run(rest, context, emit)
            })?;
            if !has_match {
                sources.iter().for_each(|source| context.set(*source, Row::default()));
                run(rest, context, emit)?;
            }
        }
    }
    Ok(())
}
