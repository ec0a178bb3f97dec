//! What a rule about messages means: which of them it lets through.
//!
//! **What**  Conditions on properties and keys, joined by AND, OR and NOT, with the three truth values of SQL: a condition on a
//! property that a message lacks is neither true nor false, and a message passes only when the whole rule is true.
//!
//! **Invariants**
//! - I1  a value is parsed as a number once and scanned for patterns once, however many conditions name it. So the work for one
//!   message is at most [`Rule::work`].
//!
//! **Not here**  How a rule is written (`filter_text`).

use super::filter_like::LikeSet;
use std::cell::OnceCell;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use wire::payload::Labels;

/// The name by which a rule asks for a message's key; no key is an empty one.
pub(super) const KEY_NAME: &str = "JMSXGroupID";

/// The work for each byte of a message's labels, apart from LIKE patterns. One unit is about a nanosecond.
const BYTE_WORK: usize = 4;
/// A property costs as much as this many bytes besides its own.
const PROPERTY_BYTES: usize = 8;

/// A whole rule.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Rule {
    pub(super) root: Node,
    /// What the rule asks for, ascending; conditions name them by index.
    pub(super) names: Vec<String>,
    /// The LIKE patterns on each name.
    pub(super) patterns: Vec<Option<LikeSet>>,
    /// The length of the rule as text.
    pub(super) bytes: usize,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Node {
    All(Vec<Node>),
    Any(Vec<Node>),
    Not(Box<Node>),
    /// A condition on one name.
    Has(usize, Test),
}

/// What one value is asked.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Test {
    IsThere,
    /// It is one of these texts.
    OneOf(BTreeSet<String>),
    /// It is a number that stands so to this one.
    Number(Compare, Number),
    Flag(bool),
    /// It matches the pattern with this index among those on its name.
    Like(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Compare {
    Equal,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

/// A number as it was written: whole ones compare exactly.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Number {
    whole: Option<i64>,
    real: f64,
}

impl Number {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let real: f64 = text.trim().parse().ok().filter(|real: &f64| real.is_finite())?;
        Some(Self { whole: text.trim().parse().ok(), real })
    }

    fn compare(self, other: Self) -> Option<Ordering> {
        match (self.whole, other.whole) {
            (Some(one), Some(other)) => Some(one.cmp(&other)),
            _ => self.real.partial_cmp(&other.real),
        }
    }
}

/// The value of a name in one message, and what was derived from it so far (I1).
struct Value<'a> {
    text: &'a str,
    patterns: Option<&'a LikeSet>,
    number: OnceCell<Option<Number>>,
    matches: OnceCell<Vec<bool>>,
}

impl Test {
    fn holds(&self, value: &Value<'_>) -> Option<bool> {
        let text = value.text;
        match self {
            Self::IsThere => Some(true),
            Self::OneOf(texts) => Some(texts.contains(text)),
            Self::Number(compare, number) => {
                let order = (*value.number.get_or_init(|| Number::parse(text)))?.compare(*number)?;
                Some(match compare {
                    Compare::Equal => order.is_eq(),
                    Compare::Less => order.is_lt(),
                    Compare::LessOrEqual => order.is_le(),
                    Compare::Greater => order.is_gt(),
                    Compare::GreaterOrEqual => order.is_ge(),
                })
            }
            Self::Flag(wanted) if text.eq_ignore_ascii_case("true") => Some(*wanted),
            Self::Flag(wanted) if text.eq_ignore_ascii_case("false") => Some(!*wanted),
            Self::Flag(_) => None,
            Self::Like(index) => {
                let patterns = value.patterns?;
                value.matches.get_or_init(|| patterns.matches(text)).get(*index).copied()
            }
        }
    }
}

impl Node {
    /// `None`: neither true nor false.
    fn holds(&self, values: &[Option<Value<'_>>]) -> Option<bool> {
        match self {
            Self::All(nodes) => all(nodes.iter().map(|node| node.holds(values))),
            // De Morgan: some is true unless all are false.
            Self::Any(nodes) => all(nodes.iter().map(|node| node.holds(values).map(|held| !held))).map(|none| !none),
            Self::Not(node) => node.holds(values).map(|held| !held),
            Self::Has(name, test) => match values.get(*name).and_then(Option::as_ref) {
                Some(value) => test.holds(value),
                None => (*test == Test::IsThere).then_some(false),
            },
        }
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
    /// Whether a message with these labels passes. A message of a batch has the labels of its `batch`, too, where it says nothing
    /// itself.
    pub(crate) fn passes(&self, message: &Labels<'_>, batch: Option<&Labels<'_>>) -> bool {
        let mut values: Vec<Option<&str>> = vec![None; self.names.len()];
        let labels = batch.into_iter().chain([message]);
        for labels in labels {
            for (name, value) in &labels.properties {
                if let Some(value_of_name) = self.index(name).and_then(|index| values.get_mut(index)) {
                    *value_of_name = Some(value);
                }
            }
        }
        if let Some(key_value) = self.index(KEY_NAME).and_then(|index| values.get_mut(index)) {
            let key = message.key.as_ref().or_else(|| batch?.key.as_ref());
            *key_value = Some(key.and_then(|key| std::str::from_utf8(key).ok()).unwrap_or(""));
        }
        let values = values.into_iter().zip(&self.patterns).map(|(text, patterns)| {
            Some(Value { text: text?, patterns: patterns.as_ref(), number: OnceCell::new(), matches: OnceCell::new() })
        });
        self.root.holds(&values.collect::<Vec<_>>()) == Some(true)
    }

    /// An upper bound on the work of [`Self::passes`].
    pub(super) fn work(&self, message: &Labels<'_>, batch: Option<&Labels<'_>>) -> u64 {
        let size = |labels: &Labels<'_>| {
            let properties = labels.properties.iter().map(|(name, value)| PROPERTY_BYTES + name.len() + value.len());
            properties.sum::<usize>() + labels.key.as_ref().map_or(0, |key| key.len())
        };
        let like_work = self.patterns.iter().flatten().map(LikeSet::work_per_byte).max().unwrap_or(0);
        (self.bytes + (BYTE_WORK + like_work) * (size(message) + batch.map_or(0, size))) as u64
    }

    fn index(&self, name: &str) -> Option<usize> {
        self.names.binary_search_by(|own| own.as_str().cmp(name)).ok()
    }
}
