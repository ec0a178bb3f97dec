//! The parser for JMS message selectors.
//!
//! ```text
//! rule       = all { OR all }          all = one { AND one }          one = NOT one | condition
//! condition  = arithmetic [ ( = | <> | < | <= | > | >= ) arithmetic | [NOT] BETWEEN arithmetic AND arithmetic ]
//!            | name IS [NOT] NULL | name [NOT] IN ( text, … ) | name [NOT] LIKE text [ ESCAPE text ]
//! arithmetic = term { ( + | - | * | / | % ) term }
//! term       = { + | - } ( name | text | number | TRUE | FALSE | ( rule ) )
//! ```
//!
//! **Invariants**
//! - I1  a rule is at most [`RULE_BYTES_MAX`] long and [`DEPTH_MAX`] deep, so parsing is bounded.
//!
//! **Out of scope**  Tokens (`lexer`), evaluation (`rule`).

mod lexer;

use self::lexer::{Spanned, Token, is_reserved, subtraction, tokens};
use super::like::{self, LikeSet};
use super::number::Operator;
use super::rule::{Compare, Node, Rule, Term, Test};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum length of a selector, in bytes.
pub(crate) const RULE_BYTES_MAX: usize = 4096;
/// Maximum nesting of parentheses and NOTs.
pub(crate) const DEPTH_MAX: usize = 32;

const OPERATORS: [(&str, Operator); 5] = [
    ("+", Operator::Add),
    ("-", Operator::Subtract),
    ("*", Operator::Multiply),
    ("/", Operator::Divide),
    ("%", Operator::Remainder),
];
/// Each sign, its comparison, and whether the result is negated.
const COMPARISONS: [(&str, (Compare, bool)); 7] = [
    ("=", (Compare::Equal, false)),
    ("<>", (Compare::Equal, true)),
    ("!=", (Compare::Equal, true)),
    ("<", (Compare::Less, false)),
    ("<=", (Compare::LessOrEqual, false)),
    (">", (Compare::Greater, false)),
    (">=", (Compare::GreaterOrEqual, false)),
];

/// A selector parse error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RuleError {
    #[error("it has {bytes} bytes, and the limit is {RULE_BYTES_MAX}")]
    TooLong { bytes: usize },
    #[error("at character {at}: {what}")]
    At { at: usize, what: String },
}

fn error_at<T>(at: usize, what: impl Into<String>) -> Result<T, RuleError> {
    Err(RuleError::At { at, what: what.into() })
}

/// Parses a selector.
pub fn parse(text: &str) -> Result<Rule, RuleError> {
    if text.len() > RULE_BYTES_MAX {
        return Err(RuleError::TooLong { bytes: text.len() }); // I1
    }
    let mut parser = Parser { tokens: tokens(text)?, ..Parser::default() };
    let root = parser.any(0)?;
    let (at, token) = parser.peek();
    if token != Token::End {
        return error_at(at, format!("the rule is complete before {}; join conditions with AND or OR", show(&token)));
    }
    let patterns = parser.patterns.iter().map(|patterns| (!patterns.is_empty()).then(|| LikeSet::new(patterns)));
    Ok(Rule::new(typed((1, root), Type::Boolean)?, parser.names, patterns.collect(), text.len()))
}

fn show(token: &Token) -> String {
    match token {
        Token::Word(name) | Token::Name(name) => format!("'{name}'"),
        Token::Text(_) => "a text".to_owned(),
        Token::Number(_) | Token::Octal { .. } => "a number".to_owned(),
        Token::Sign(sign) => format!("'{sign}'"),
        Token::End => "the end".to_owned(),
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Type {
    Boolean,
    Number,
    Text,
}

impl Type {
    /// `None` for a property, which may have any type.
    fn of(node: &Node) -> Option<Self> {
        match node {
            _ if node.property().is_some() => None,
            Node::Text(_) => Some(Self::Text),
            Node::Number(_) | Node::Octal { .. } | Node::Arithmetic(_) => Some(Self::Number),
            _ => Some(Self::Boolean),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Boolean => "a condition",
            Self::Number => "a number",
            Self::Text => "a text",
        }
    }
}

/// A node and the character where it begins.
type Located = (usize, Node);

/// The node, if it can have the wanted type.
fn typed((at, node): Located, wanted: Type) -> Result<Node, RuleError> {
    match Type::of(&node).filter(|found| *found != wanted) {
        Some(found) => error_at(at, format!("{} is expected, not {}", wanted.name(), found.name())),
        None => Ok(node),
    }
}

#[derive(Default)]
struct Parser {
    tokens: Vec<Spanned>,
    next: usize,
    /// The index of each name.
    names: BTreeMap<String, usize>,
    /// The LIKE patterns on each name.
    patterns: Vec<Vec<Vec<u8>>>,
}

impl Parser {
    fn peek(&self) -> Spanned {
        self.tokens.get(self.next).or_else(|| self.tokens.last()).cloned().unwrap_or((1, Token::End))
    }

    fn take(&mut self) -> Spanned {
        let token = self.peek();
        self.next += 1;
        token
    }

    fn takes_word(&mut self, word: &str) -> bool {
        let found =
            matches!(self.tokens.get(self.next), Some((_, Token::Word(found))) if found.eq_ignore_ascii_case(word));
        self.next += usize::from(found);
        found
    }

    fn takes_sign(&mut self, sign: &str) -> bool {
        let found = matches!(self.tokens.get(self.next), Some((_, Token::Sign(found))) if *found == sign);
        self.next += usize::from(found);
        found
    }

    /// The meaning of the next token, if it is one of these signs.
    fn take_one_of<T: Copy>(&mut self, signs: &[(&str, T)]) -> Option<T> {
        signs.iter().find(|(sign, _)| self.takes_sign(sign)).map(|(_, meaning)| *meaning)
    }

    fn expect_sign(&mut self, sign: &str) -> Result<(), RuleError> {
        if self.takes_sign(sign) {
            return Ok(());
        }
        let (at, token) = self.peek();
        error_at(at, format!("'{sign}' is expected, not {}", show(&token)))
    }

    fn any(&mut self, depth: usize) -> Result<Node, RuleError> {
        self.joined("OR", Node::Any, |parser| parser.joined("AND", Node::All, |parser| parser.one(depth)))
    }

    /// One part, or several conditions with `word` between them.
    fn joined(
        &mut self,
        word: &str,
        join: fn(Vec<Node>) -> Node,
        part: impl Fn(&mut Self) -> Result<Node, RuleError>,
    ) -> Result<Node, RuleError> {
        let mut parts = vec![(self.peek().0, part(self)?)];
        while self.takes_word(word) {
            parts.push((self.peek().0, part(self)?));
        }
        if parts.len() == 1 {
            return Ok(parts.remove(0).1);
        }
        parts.into_iter().map(|part| typed(part, Type::Boolean)).collect::<Result<_, _>>().map(join)
    }

    fn one(&mut self, depth: usize) -> Result<Node, RuleError> {
        if depth > DEPTH_MAX {
            return error_at(self.peek().0, format!("more than {DEPTH_MAX} parentheses or NOTs are nested")); // I1
        }
        if self.takes_word("NOT") {
            return Ok(negated(typed((self.peek().0, self.one(depth + 1)?), Type::Boolean)?, true));
        }
        let left = self.arithmetic(depth)?;
        match self.take_one_of(&COMPARISONS) {
            Some((compare, is_negated)) => Ok(negated(comparison(compare, left, self.arithmetic(depth)?)?, is_negated)),
            None => self.condition(left, depth),
        }
    }

    /// A condition with keywords, or `left` alone if none follows.
    fn condition(&mut self, left: Located, depth: usize) -> Result<Node, RuleError> {
        let at = left.0;
        let property = left.1.property();
        let name =
            |word: &str| property.map_or_else(|| error_at(at, format!("{word} needs the name of a property")), Ok);
        if self.takes_word("IS") {
            let is_there = self.takes_word("NOT");
            if !self.takes_word("NULL") {
                return error_at(self.peek().0, "IS is followed by NULL or NOT NULL");
            }
            return Ok(negated(Node::Has(name("IS")?, Test::IsPresent), !is_there));
        }
        let is_negated = self.takes_word("NOT");
        if self.takes_word("IN") {
            return Ok(negated(Node::Has(name("IN")?, Test::OneOf(self.list()?)), is_negated));
        }
        if self.takes_word("LIKE") {
            return Ok(negated(self.like(name("LIKE")?)?, is_negated));
        }
        if self.takes_word("BETWEEN") {
            return self.between(left, is_negated, depth);
        }
        if is_negated { error_at(self.peek().0, "IN, LIKE or BETWEEN is expected after NOT") } else { Ok(left.1) }
    }

    fn between(&mut self, value: Located, is_negated: bool, depth: usize) -> Result<Node, RuleError> {
        let low = self.arithmetic(depth)?;
        if !self.takes_word("AND") {
            return error_at(self.peek().0, "BETWEEN takes two numbers with AND between them");
        }
        let high = self.arithmetic(depth)?;
        let (first, second) = if is_negated {
            (Compare::Less, Compare::Greater)
        } else {
            (Compare::GreaterOrEqual, Compare::LessOrEqual)
        };
        let bounds = vec![comparison(first, value.clone(), low)?, comparison(second, value, high)?];
        Ok(if is_negated { Node::Any(bounds) } else { Node::All(bounds) })
    }

    fn like(&mut self, index: usize) -> Result<Node, RuleError> {
        let pattern = self.text()?;
        let mut escape = None;
        if self.takes_word("ESCAPE") {
            let at = self.peek().0;
            escape =
                Some(self.text()?.parse::<char>().or_else(|_| error_at(at, "ESCAPE takes exactly one character"))?);
        }
        self.patterns[index].push(like::pattern(&pattern, escape));
        Ok(Node::Has(index, Test::Like(self.patterns[index].len() - 1)))
    }

    /// The terms stay a flat list: precedence depends on the message (`a-b * c`), and a long sum adds no depth.
    fn arithmetic(&mut self, depth: usize) -> Result<Located, RuleError> {
        let start = self.peek().0;
        let mut terms = Vec::new();
        let mut next = Some(Operator::Add);
        while let Some(operator) = next {
            let mut is_negated = false;
            let mut is_signed = false;
            while let Some(is_minus) = self.take_one_of(&[("-", true), ("+", false)]) {
                is_negated = is_negated != is_minus;
                is_signed = true;
            }
            let (at, token) = self.take();
            let parts = self.subtraction(at, &token)?;
            let node = self.operand(at, token, depth)?;
            next = self.take_one_of(&OPERATORS);
            if terms.is_empty() && next.is_none() && !is_signed {
                let node = match node {
                    Node::Property(name) if !parts.is_empty() => Node::Hyphenated(name, parts),
                    node => node,
                };
                return Ok((start, node));
            }
            let node = typed((at, node), Type::Number)?;
            terms.push(Term { operator, is_negated, node, parts });
        }
        Ok((start, Node::Arithmetic(terms)))
    }

    /// The terms that a word with hyphens stands for in a message without such a property.
    fn subtraction(&mut self, at: usize, token: &Token) -> Result<Vec<Term>, RuleError> {
        let operands = match token {
            Token::Word(word) if word.contains('-') => subtraction(word),
            _ => Vec::new(),
        };
        let terms = operands.into_iter().enumerate().map(|(index, (is_negated, token))| {
            let operator = if index == 0 { Operator::Add } else { Operator::Subtract };
            Ok(Term { operator, is_negated, node: self.operand(at, token, 0)?, parts: Vec::new() })
        });
        terms.collect()
    }

    fn operand(&mut self, at: usize, token: Token, depth: usize) -> Result<Node, RuleError> {
        Ok(match token {
            Token::Text(text) => Node::Text(text),
            Token::Number(number) => Node::Number(number),
            Token::Octal { octal, decimal } => Node::Octal { octal, decimal },
            Token::Word(word) if word.eq_ignore_ascii_case("TRUE") => Node::Boolean(true),
            Token::Word(word) if word.eq_ignore_ascii_case("FALSE") => Node::Boolean(false),
            Token::Word(name) if !is_reserved(&name) => self.property(name),
            Token::Name(name) => self.property(name),
            Token::Sign("(") => {
                let inside = self.any(depth + 1)?;
                self.expect_sign(")")?;
                inside
            }
            token => return error_at(at, format!("a property or a value is expected, not {}", show(&token))),
        })
    }

    fn property(&mut self, name: String) -> Node {
        let unused = self.names.len();
        let index = *self.names.entry(name).or_insert(unused);
        self.patterns.resize(self.names.len(), Vec::new());
        Node::Property(index)
    }

    fn text(&mut self) -> Result<String, RuleError> {
        match self.take() {
            (_, Token::Text(text)) => Ok(text),
            (at, token) => error_at(at, format!("a text in single quotes is expected, not {}", show(&token))),
        }
    }

    fn list(&mut self) -> Result<BTreeSet<String>, RuleError> {
        self.expect_sign("(")?;
        let mut texts = BTreeSet::from([self.text()?]);
        while self.takes_sign(",") {
            texts.insert(self.text()?);
        }
        self.expect_sign(")")?;
        Ok(texts)
    }
}

/// Only numbers and properties have an order, and the two sides of `=` need the same type.
fn comparison(compare: Compare, left: Located, right: Located) -> Result<Node, RuleError> {
    let wanted = if compare == Compare::Equal { Type::of(&left.1) } else { Some(Type::Number) };
    let sides = match wanted {
        Some(wanted) => [typed(left, wanted)?, typed(right, wanted)?],
        None => [left.1, right.1],
    };
    Ok(Node::Compare(compare, Box::new(sides)))
}

fn negated(node: Node, is_negated: bool) -> Node {
    if is_negated { Node::Not(Box::new(node)) } else { node }
}
