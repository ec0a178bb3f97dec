//! Rules about messages as people write them: the selectors of JMS, as far as they speak of texts, numbers and flags.
//!
//! ```text
//! rule      = all { OR all }          all  = one { AND one }          one = NOT one | ( rule ) | condition
//! condition = name ( = | <> ) value | name ( < | <= | > | >= ) number | name IS [NOT] NULL
//!           | name [NOT] IN ( text, … ) | name [NOT] LIKE text | name [NOT] BETWEEN number AND number
//! value     = text | number | TRUE | FALSE
//! ```
//!
//! **Invariants**
//! - I1  a rule is at most [`RULE_BYTES_MAX`] long and [`DEPTH_MAX`] deep, so reading it is bounded.
//!
//! **Not here**  What a rule means (`filter_rule`).

use super::filter_like::LikeSet;
use super::filter_rule::{Compare, Node, Number, Rule, Test};
use std::collections::BTreeSet;

/// Bytes of one rule.
pub(super) const RULE_BYTES_MAX: usize = 4096;
/// Parentheses and NOTs inside each other.
pub(super) const DEPTH_MAX: usize = 32;

/// Why a text is no rule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RuleError {
    #[error("it has {bytes} bytes, and at most {RULE_BYTES_MAX} are read")]
    TooLong { bytes: usize },
    #[error("at character {at}: {what}")]
    At { at: usize, what: String },
}

#[derive(Clone, Debug, PartialEq)]
enum Token {
    /// A name, or a word of the language: those are told apart where they stand.
    Word(String),
    /// In double quotes: a name in any case.
    Name(String),
    Text(String),
    Number(Number),
    Sign(&'static str),
    End,
}

/// A token and the character where it begins, from 1.
type Placed = (usize, Token);

const WORDS: [&str; 10] = ["AND", "OR", "NOT", "IN", "LIKE", "BETWEEN", "IS", "NULL", "TRUE", "FALSE"];
/// Longer ones first.
const SIGNS: [&str; 10] = ["<>", "!=", "<=", ">=", "=", "<", ">", "(", ")", ","];

fn wrong<T>(at: usize, what: impl Into<String>) -> Result<T, RuleError> {
    Err(RuleError::At { at, what: what.into() })
}

fn is_name_start(c: char) -> bool {
    c.is_alphabetic() || c == '_' || c == '$'
}

fn is_in_name(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '$' | '.' | '-')
}

/// Cuts a text into tokens.
fn tokens(text: &str) -> Result<Vec<Placed>, RuleError> {
    let mut found = Vec::new();
    let (mut rest, mut at) = (text, 1);
    while let Some(first) = rest.chars().next() {
        let (token, behind) = match first {
            _ if first.is_whitespace() => (None, &rest[first.len_utf8()..]),
            '\'' | '"' => {
                let (quoted, behind) = quoted(rest, first, at)?;
                (Some(if first == '"' { Token::Name(quoted) } else { Token::Text(quoted) }), behind)
            }
            _ if is_name_start(first) => {
                let (word, behind) = rest.split_at(rest.find(|c| !is_in_name(c)).unwrap_or(rest.len()));
                (Some(Token::Word(word.to_owned())), behind)
            }
            _ if first.is_ascii_digit() || matches!(first, '-' | '+' | '.') => {
                let is_part = |c: char| is_in_name(c) || c == '+';
                let (digits, behind) = rest.split_at(rest.find(|c| !is_part(c)).unwrap_or(rest.len()));
                match Number::parse(digits) {
                    Some(number) => (Some(Token::Number(number)), behind),
                    None => return wrong(at, format!("'{digits}' is no number; texts stand in single quotes")),
                }
            }
            _ => match SIGNS.into_iter().find_map(|sign| Some((sign, rest.strip_prefix(sign)?))) {
                Some((sign, behind)) => (Some(Token::Sign(sign)), behind),
                None => return wrong(at, format!("'{first}' has no meaning here")),
            },
        };
        found.extend(token.map(|token| (at, token)));
        at += rest[..rest.len() - behind.len()].chars().count();
        rest = behind;
    }
    found.push((at, Token::End));
    Ok(found)
}

/// What stands between quotes, of which a doubled one is one of the text; and what follows.
fn quoted(text: &str, quote: char, at: usize) -> Result<(String, &str), RuleError> {
    let mut inside = String::new();
    let mut rest = &text[1..];
    loop {
        let Some((part, behind)) = rest.split_once(quote) else {
            return wrong(at, format!("the text that begins here has no closing {quote}"));
        };
        inside.push_str(part);
        match behind.strip_prefix(quote) {
            Some(more) => rest = more,
            None => return Ok((inside, behind)),
        }
        inside.push(quote);
    }
}

/// Reads a rule.
pub(crate) fn parse(text: &str) -> Result<Rule, RuleError> {
    if text.len() > RULE_BYTES_MAX {
        return Err(RuleError::TooLong { bytes: text.len() }); // I1
    }
    let tokens = tokens(text)?;
    let names = tokens.iter().filter_map(|(_, token)| match token {
        Token::Name(name) => Some(name.clone()),
        Token::Word(word) if !is_reserved(word) => Some(word.clone()),
        _ => None,
    });
    let names: BTreeSet<String> = names.collect();
    let mut reader =
        Reader { tokens, next: 0, patterns: vec![Vec::new(); names.len()], names: names.into_iter().collect() };
    let root = reader.any(0)?;
    match reader.peek() {
        (_, Token::End) => {
            let patterns =
                reader.patterns.iter().map(|patterns| (!patterns.is_empty()).then(|| LikeSet::new(patterns)));
            Ok(Rule { root, patterns: patterns.collect(), names: reader.names, bytes: text.len() })
        }
        (at, token) => {
            wrong(at, format!("the rule is complete before {}; join conditions with AND or OR", show(&token)))
        }
    }
}

fn is_reserved(word: &str) -> bool {
    WORDS.iter().any(|own| own.eq_ignore_ascii_case(word))
}

fn show(token: &Token) -> String {
    match token {
        Token::Word(name) | Token::Name(name) => format!("'{name}'"),
        Token::Text(_) => "a text".to_owned(),
        Token::Number(_) => "a number".to_owned(),
        Token::Sign(sign) => format!("'{sign}'"),
        Token::End => "the end".to_owned(),
    }
}

struct Reader {
    tokens: Vec<Placed>,
    next: usize,
    names: Vec<String>,
    /// The LIKE patterns on each name.
    patterns: Vec<Vec<String>>,
}

impl Reader {
    fn peek(&self) -> Placed {
        self.tokens.get(self.next).or_else(|| self.tokens.last()).cloned().unwrap_or((1, Token::End))
    }

    fn take(&mut self) -> Placed {
        let token = self.peek();
        self.next += 1;
        token
    }

    fn takes_word(&mut self, word: &str) -> bool {
        let found = matches!(self.peek().1, Token::Word(found) if found.eq_ignore_ascii_case(word));
        self.next += usize::from(found);
        found
    }

    fn takes_sign(&mut self, sign: &str) -> bool {
        let found = matches!(self.peek().1, Token::Sign(found) if found == sign);
        self.next += usize::from(found);
        found
    }

    fn expect_sign(&mut self, sign: &str) -> Result<(), RuleError> {
        if self.takes_sign(sign) {
            return Ok(());
        }
        let (at, token) = self.peek();
        wrong(at, format!("'{sign}' is expected, not {}", show(&token)))
    }

    fn any(&mut self, depth: usize) -> Result<Node, RuleError> {
        let mut nodes = vec![self.all(depth)?];
        while self.takes_word("OR") {
            nodes.push(self.all(depth)?);
        }
        Ok(if nodes.len() > 1 { Node::Any(nodes) } else { nodes.remove(0) })
    }

    fn all(&mut self, depth: usize) -> Result<Node, RuleError> {
        let mut nodes = vec![self.one(depth)?];
        while self.takes_word("AND") {
            nodes.push(self.one(depth)?);
        }
        Ok(if nodes.len() > 1 { Node::All(nodes) } else { nodes.remove(0) })
    }

    fn one(&mut self, depth: usize) -> Result<Node, RuleError> {
        if depth > DEPTH_MAX {
            return wrong(self.peek().0, format!("more than {DEPTH_MAX} parentheses or NOTs stand inside each other")); // I1
        }
        if self.takes_word("NOT") {
            return Ok(Node::Not(Box::new(self.one(depth + 1)?)));
        }
        if self.takes_sign("(") {
            let inside = self.any(depth + 1)?;
            self.expect_sign(")")?;
            return Ok(inside);
        }
        self.condition()
    }

    fn condition(&mut self) -> Result<Node, RuleError> {
        let name = match self.take() {
            (_, Token::Name(name)) => name,
            (_, Token::Word(word)) if !is_reserved(&word) => word,
            (at, token) => return wrong(at, format!("the name of a property is expected, not {}", show(&token))),
        };
        let index = self.names.binary_search(&name).unwrap_or(usize::MAX);
        if self.takes_word("IS") {
            let is_there = self.takes_word("NOT");
            if !self.takes_word("NULL") {
                return wrong(self.peek().0, "IS is followed by NULL or NOT NULL");
            }
            return Ok(negated(Node::Has(index, Test::IsThere), !is_there));
        }
        let is_negated = self.takes_word("NOT");
        let (at, operator) = self.take();
        let node = match operator {
            Token::Word(word) if word.eq_ignore_ascii_case("IN") => Node::Has(index, Test::OneOf(self.list()?)),
            Token::Word(word) if word.eq_ignore_ascii_case("LIKE") => {
                let text_at = self.peek().0;
                let pattern = self.text()?;
                check_pattern(&pattern, text_at)?;
                self.patterns[index].push(pattern);
                Node::Has(index, Test::Like(self.patterns[index].len() - 1))
            }
            Token::Word(word) if word.eq_ignore_ascii_case("BETWEEN") => {
                let low = Node::Has(index, Test::Number(Compare::GreaterOrEqual, self.number()?));
                if !self.takes_word("AND") {
                    return wrong(self.peek().0, "BETWEEN takes two numbers with AND between them");
                }
                Node::All(vec![low, Node::Has(index, Test::Number(Compare::LessOrEqual, self.number()?))])
            }
            Token::Sign(sign) if !is_negated => return self.comparison(index, sign, at),
            token => return wrong(at, format!("'{name}' is followed by {}, which compares nothing", show(&token))),
        };
        Ok(negated(node, is_negated))
    }

    fn comparison(&mut self, index: usize, sign: &'static str, at: usize) -> Result<Node, RuleError> {
        let compare = match sign {
            "=" | "<>" | "!=" => return Ok(negated(Node::Has(index, self.value()?), sign != "=")),
            "<" => Compare::Less,
            "<=" => Compare::LessOrEqual,
            ">" => Compare::Greater,
            ">=" => Compare::GreaterOrEqual,
            _ => return wrong(at, format!("'{sign}' compares nothing")),
        };
        Ok(Node::Has(index, Test::Number(compare, self.number()?)))
    }

    fn value(&mut self) -> Result<Test, RuleError> {
        match self.take() {
            (_, Token::Text(text)) => Ok(Test::OneOf(BTreeSet::from([text]))),
            (_, Token::Number(number)) => Ok(Test::Number(Compare::Equal, number)),
            (_, Token::Word(word)) if word.eq_ignore_ascii_case("TRUE") => Ok(Test::Flag(true)),
            (_, Token::Word(word)) if word.eq_ignore_ascii_case("FALSE") => Ok(Test::Flag(false)),
            (at, token) => {
                wrong(at, format!("a text in single quotes, a number, TRUE or FALSE is expected, not {}", show(&token)))
            }
        }
    }

    fn number(&mut self) -> Result<Number, RuleError> {
        match self.take() {
            (_, Token::Number(number)) => Ok(number),
            (at, token) => wrong(at, format!("a number is expected, not {}", show(&token))),
        }
    }

    fn text(&mut self) -> Result<String, RuleError> {
        match self.take() {
            (_, Token::Text(text)) => Ok(text),
            (at, token) => wrong(at, format!("a text in single quotes is expected, not {}", show(&token))),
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

fn negated(node: Node, is_negated: bool) -> Node {
    if is_negated { Node::Not(Box::new(node)) } else { node }
}

/// Older versions cannot match `_` between two `%`, and would let every message pass after a rollback.
fn check_pattern(text: &str, at: usize) -> Result<(), RuleError> {
    let middle = text.split_once('%').and_then(|(_, rest)| rest.rsplit_once('%'));
    if middle.is_some_and(|(middle, _)| middle.contains('_')) {
        return wrong(at, "'_' may stand before the first '%' or behind the last one, not between two");
    }
    Ok(())
}
