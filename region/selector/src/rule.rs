//! Evaluation of a selector for one message.
//!
//! Conditions use SQL's three-valued logic: one on a missing property is unknown, and a message passes only if the whole selector
//! is true. Pulsar properties are untyped strings and JMS properties are typed, so some selectors have two interpretations
//! ([`Semantics`]). A rejected message is acknowledged, so a message passes if either applicable one matches.
//!
//! **Invariants**
//! - I1  per interpretation, a value is parsed as a number once and scanned for patterns once, however many
//!   conditions use it. So the work for one message is at most [`Rule::work`].
//!
//! **Out of scope**  The syntax (`parser`), the JMS headers (`jms`).

mod jms;

use self::jms::{HEADERS, Header, Message, TYPE_SUFFIX};
use super::like::LikeSet;
use super::number::{Number, Operator};
use std::borrow::Cow;
use std::cell::OnceCell;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use wire::payload::Labels;

/// The selector name for a message's key; a missing key reads as empty.
const KEY_NAME: &str = "JMSXGroupID";
/// A header that is not stored in the message. A selector that names it rejects only messages that have such a property.
const DESTINATION_NAME: &str = "JMSDestination";

/// The work for each byte of a message's labels, apart from LIKE patterns. One unit is about a nanosecond.
const BYTE_WORK: usize = 4;
/// A property costs as much as this many bytes besides its own.
const PROPERTY_BYTES: usize = 8;
/// The work for one term of an arithmetic expression.
const TERM_WORK: usize = 32;
/// Bytes of two properties that are compared for one unit of work.
const COMPARED_BYTES_PER_UNIT: usize = 16;

/// A parsed selector.
#[derive(Clone, Debug)]
pub struct Rule {
    root: Node,
    /// The index by which nodes refer to each name.
    names: BTreeMap<String, usize>,
    /// The LIKE patterns on each name.
    patterns: Vec<Option<LikeSet>>,
    /// The JMS headers among the names.
    headers: Vec<(usize, Header)>,
    summary: Summary,
    /// The length of the rule as text.
    bytes: usize,
}

/// Counts of the nodes that affect the work.
#[derive(Clone, Debug, Default)]
struct Summary {
    terms: usize,
    /// Comparisons of one property with another.
    property_pairs: usize,
    has_octal: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum Node {
    All(Vec<Node>),
    Any(Vec<Node>),
    Not(Box<Node>),
    /// A condition on one name.
    Has(usize, Test),
    Compare(Compare, Box<[Node; 2]>),
    Arithmetic(Vec<Term>),
    Property(usize),
    /// `a-b`: the property of this name if the message has it, otherwise these terms.
    Hyphenated(usize, Vec<Term>),
    Text(String),
    Number(Number),
    Octal {
        octal: Number,
        decimal: Number,
    },
    Boolean(bool),
}

/// An operand and the operator before it, which is `Add` for the first one.
#[derive(Clone, Debug)]
pub(crate) struct Term {
    pub operator: Operator,
    pub is_negated: bool,
    pub node: Node,
    /// For a name with hyphens: the terms that replace it if the message has no such property.
    pub parts: Vec<Term>,
}

/// A predicate on one value.
#[derive(Clone, Debug)]
pub(crate) enum Test {
    IsPresent,
    /// It is one of these texts.
    OneOf(BTreeSet<String>),
    /// It matches the pattern with this index among those on its name.
    Like(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Compare {
    Equal,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Semantics {
    /// For every message: a property is converted to the type that the selector needs, and the result is unknown if that fails.
    Converted,
    /// For messages of JMS producers, as in DataStax's filter: a property has its declared type, and comparing unlike types is false.
    Typed,
    /// For other messages: like `Converted`, but a header name is an ordinary property and `010` is ten.
    Plain,
}

/// The value of a name in one message, and what was derived from it so far (I1).
struct Field<'a> {
    text: Cow<'a, str>,
    java_type: &'a str,
    number: OnceCell<Option<Number>>,
    matches: OnceCell<Vec<bool>>,
}

#[derive(Clone, Copy)]
enum Value<'a> {
    Boolean(bool),
    Number(Number),
    Text(&'a str),
    Untyped(&'a Field<'a>),
}

impl<'a> Field<'a> {
    fn new(text: Cow<'a, str>, java_type: &'a str) -> Self {
        Self { text, java_type, number: OnceCell::new(), matches: OnceCell::new() }
    }

    fn typed(&'a self) -> Option<Value<'a>> {
        let untyped = Value::Untyped(self);
        match self.java_type {
            "boolean" => Some(Value::Boolean(untyped.boolean() == Some(true))),
            "byte" | "short" | "int" | "long" | "double" => untyped.number().map(Value::Number),
            "float" => untyped.number().map(Number::to_float).map(Value::Number),
            _ => Some(Value::Text(&self.text)),
        }
    }
}

impl<'a> Value<'a> {
    fn boolean(self) -> Option<bool> {
        match self {
            Self::Boolean(value) => Some(value),
            Self::Untyped(field) if field.text.eq_ignore_ascii_case("true") => Some(true),
            Self::Untyped(field) if field.text.eq_ignore_ascii_case("false") => Some(false),
            _ => None,
        }
    }

    fn number(self) -> Option<Number> {
        match self {
            Self::Number(number) => Some(number),
            Self::Untyped(field) => *field.number.get_or_init(|| Number::parse(&field.text)),
            _ => None,
        }
    }

    fn text(self) -> Option<&'a str> {
        match self {
            Self::Text(text) => Some(text),
            Self::Untyped(field) => Some(&field.text),
            _ => None,
        }
    }

    /// `None` if the two have no type in common. Two untyped properties are compared as numbers if both are numbers.
    fn compare(self, other: Self) -> Option<Ordering> {
        let texts = || Some(self.text()?.cmp(other.text()?));
        match (self, other) {
            (Self::Text(_), _) | (_, Self::Text(_)) => texts(),
            (Self::Boolean(_), _) | (_, Self::Boolean(_)) => Some(self.boolean()?.cmp(&other.boolean()?)),
            _ => self.number().zip(other.number()).map(|(one, other)| one.compare(other)).or_else(texts),
        }
    }
}

impl Node {
    /// The name index, if this node is a plain property reference.
    pub(super) fn property(&self) -> Option<usize> {
        match self {
            Self::Property(name) | Self::Hyphenated(name, _) => Some(*name),
            _ => None,
        }
    }
}

impl Summary {
    fn add(&mut self, node: &Node) {
        match node {
            Node::All(nodes) | Node::Any(nodes) => nodes.iter().for_each(|node| self.add(node)),
            Node::Not(node) => self.add(node),
            Node::Compare(_, sides) => {
                self.property_pairs += usize::from(sides.iter().all(|side| side.property().is_some()));
                sides.iter().for_each(|side| self.add(side));
            }
            Node::Arithmetic(terms) | Node::Hyphenated(_, terms) => {
                for term in terms.iter().chain(terms.iter().flat_map(|term| &term.parts)) {
                    self.terms += 1;
                    self.add(&term.node);
                }
            }
            Node::Octal { .. } => self.has_octal = true,
            Node::Has(..) | Node::Property(_) | Node::Text(_) | Node::Number(_) | Node::Boolean(_) => (),
        }
    }
}

/// The evaluation of a rule for one message under one `Semantics`. `None` is SQL's NULL, or unknown.
struct Evaluation<'a> {
    reading: Semantics,
    fields: &'a [Option<Field<'a>>],
    patterns: &'a [Option<LikeSet>],
}

impl<'a> Evaluation<'a> {
    /// The result of a condition on a value of the wrong type.
    fn mismatch(&self) -> Option<bool> {
        (self.reading == Semantics::Typed).then_some(false)
    }

    fn holds(&self, node: &'a Node) -> Option<bool> {
        match node {
            Node::All(nodes) => all(nodes.iter().map(|node| self.holds(node))),
            // De Morgan: some is true unless all are false.
            Node::Any(nodes) => all(nodes.iter().map(|node| self.holds(node).map(|held| !held))).map(|none| !none),
            Node::Not(node) => self.holds(node).map(|held| !held),
            Node::Has(name, test) => self.test(*name, test),
            Node::Compare(compare, sides) => self.compare(*compare, sides),
            _ => self.value(node)?.boolean().or_else(|| self.mismatch()),
        }
    }

    fn test(&self, name: usize, test: &Test) -> Option<bool> {
        let field = self.fields[name].as_ref();
        match test {
            Test::IsPresent => Some(field.is_some()),
            Test::OneOf(texts) => Some(texts.contains(self.property(name)?.text()?)),
            Test::Like(index) => match self.property(name)?.text() {
                Some(text) => {
                    let patterns = self.patterns[name].as_ref()?;
                    field?.matches.get_or_init(|| patterns.matches(text)).get(*index).copied()
                }
                None => self.mismatch(),
            },
        }
    }

    fn compare(&self, compare: Compare, [left, right]: &'a [Node; 2]) -> Option<bool> {
        let order = match (self.value(left), self.value(right)) {
            (Some(left), Some(right)) => left.compare(right),
            // DataStax's filter takes NULL on the right of `=` for a value that equals only NULL.
            (left, None) if compare == Compare::Equal && self.reading == Semantics::Typed => {
                return Some(left.is_none());
            }
            _ => return None,
        };
        let holds = order.map(|order| match compare {
            Compare::Equal => order.is_eq(),
            Compare::Less => order.is_lt(),
            Compare::LessOrEqual => order.is_le(),
            Compare::Greater => order.is_gt(),
            Compare::GreaterOrEqual => order.is_ge(),
        });
        holds.or_else(|| self.mismatch())
    }

    fn property(&self, name: usize) -> Option<Value<'a>> {
        let field = self.fields[name].as_ref()?;
        if self.reading == Semantics::Typed { field.typed() } else { Some(Value::Untyped(field)) }
    }

    fn value(&self, node: &'a Node) -> Option<Value<'a>> {
        match node {
            Node::Property(name) => self.property(*name),
            Node::Hyphenated(name, _) if self.fields[*name].is_some() => self.property(*name),
            Node::Hyphenated(_, terms) | Node::Arithmetic(terms) => self.calculate(terms).map(Value::Number),
            Node::Text(text) => Some(Value::Text(text)),
            Node::Octal { decimal, .. } if self.reading == Semantics::Plain => Some(Value::Number(*decimal)),
            Node::Number(number) | Node::Octal { octal: number, .. } => Some(Value::Number(*number)),
            Node::Boolean(value) => Some(Value::Boolean(*value)),
            Node::All(_) | Node::Any(_) | Node::Not(_) | Node::Has(..) | Node::Compare(..) => {
                self.holds(node).map(Value::Boolean)
            }
        }
    }

    /// Adds up the products from left to right.
    fn calculate(&self, terms: &'a [Term]) -> Option<Number> {
        let mut sum = Number::ZERO;
        let mut product = Number::ZERO;
        let negate = |number| Number::ZERO.apply(Operator::Subtract, number);
        let mut take = |term: &Term, node: &'a Node| {
            let number = self.value(node)?.number()?;
            let number = if term.is_negated { negate(number) } else { number };
            match term.operator {
                Operator::Add => {
                    sum = sum.apply(Operator::Add, product);
                    product = number;
                }
                Operator::Subtract => {
                    sum = sum.apply(Operator::Add, product);
                    product = negate(number);
                }
                operator => product = product.apply(operator, number),
            }
            Some(())
        };
        for term in terms {
            let is_missing = term.node.property().is_some_and(|name| self.fields[name].is_none());
            match term.parts.split_first().filter(|_| is_missing) {
                Some((first, rest)) => {
                    take(term, &first.node)?;
                    rest.iter().try_for_each(|part| take(part, &part.node))?;
                }
                None => take(term, &term.node)?,
            }
        }
        Some(sum.apply(Operator::Add, product))
    }
}

/// False when one is false, else unknown when one is unknown.
fn all(held: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let mut outcome = Some(true);
    for one in held {
        match one {
            Some(false) => return Some(false),
            Some(true) => (),
            None => outcome = None,
        }
    }
    outcome
}

impl Rule {
    pub(super) fn new(
        root: Node,
        names: BTreeMap<String, usize>,
        patterns: Vec<Option<LikeSet>>,
        bytes: usize,
    ) -> Self {
        let headers = HEADERS.into_iter().filter_map(|header| Some((*names.get(header.name)?, header))).collect();
        let mut summary = Summary::default();
        summary.add(&root);
        Self { root, names, patterns, headers, summary, bytes }
    }

    /// Whether a message with these labels passes. A batched message inherits the labels of `batch` that it does not set itself.
    pub fn passes(&self, message: &Labels<'_>, batch: Option<&Labels<'_>>) -> bool {
        let message = Message { own: message, batch };
        let passes = |semantics| {
            let fields = self.fields(message, semantics);
            Evaluation { reading: semantics, fields: &fields, patterns: &self.patterns }.holds(&self.root) == Some(true)
        };
        let cannot_decide = self.names.contains_key(DESTINATION_NAME) && message.property(DESTINATION_NAME).is_none();
        cannot_decide || passes(Semantics::Converted) || self.second_semantics(message).is_some_and(passes)
    }

    /// The second interpretation that applies to a message, unless it cannot differ from the first.
    fn second_semantics(&self, message: Message<'_>) -> Option<Semantics> {
        if message.is_from_jms_producer() {
            return Some(Semantics::Typed);
        }
        (self.summary.has_octal || !self.headers.is_empty()).then_some(Semantics::Plain)
    }

    /// The value of each name.
    fn fields<'a>(&self, message: Message<'a>, semantics: Semantics) -> Vec<Option<Field<'a>>> {
        let mut stored: Vec<(Option<&str>, &str)> = vec![(None, ""); self.names.len()];
        for (name, value) in message.properties() {
            if let Some(index) = self.names.get(name) {
                stored[*index].0 = Some(value);
            }
            if let Some(index) = name.strip_suffix(TYPE_SUFFIX).and_then(|name| self.names.get(name)) {
                stored[*index].1 = value;
            }
        }
        if let Some(index) = self.names.get(KEY_NAME) {
            stored[*index] = (Some(message.key()), "");
        }
        let mut fields: Vec<_> =
            stored.iter().map(|(text, java_type)| text.map(|text| Field::new(text.into(), java_type))).collect();
        for (index, header) in self.headers.iter().filter(|_| semantics != Semantics::Plain) {
            fields[*index] = (header.value)(message, stored[*index].0).map(|text| Field::new(text, header.java_type));
        }
        fields
    }

    /// An upper bound on the work of [`Self::passes`].
    pub fn work(&self, message: &Labels<'_>, batch: Option<&Labels<'_>>) -> u64 {
        let size = |labels: &Labels<'_>| {
            let properties = labels.properties.iter().map(|(name, value)| PROPERTY_BYTES + name.len() + value.len());
            properties.sum::<usize>() + labels.key.as_ref().map_or(0, |key| key.len())
        };
        let size = size(message) + batch.map_or(0, size);
        let like_work = self.patterns.iter().flatten().map(LikeSet::work_per_byte).max().unwrap_or(0);
        let pair_work = self.summary.property_pairs * size / COMPARED_BYTES_PER_UNIT;
        let work = self.bytes + TERM_WORK * self.summary.terms + (BYTE_WORK + like_work) * size + pair_work;
        let passes = 1 + usize::from(self.second_semantics(Message { own: message, batch }).is_some());
        (passes * work) as u64
    }
}
