//! Converts between the regular expression of a permission and the names and prefixes of ACLs.
//!
//! **Invariants**
//! - I1  the result covers the same names as the expression, which RabbitMQ does not anchor.

use base::NamespaceName;
use percent_encoding::percent_decode_str;
use std::collections::BTreeSet;
use std::iter::Peekable;
use std::str::Chars;

const BYTES_MAX: usize = 1_024;
const DEPTH_MAX: usize = 8;
/// So that one request can replace all ACLs of a permission.
pub(crate) const ALTERNATIVES_MAX: usize = 50;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Names {
    All,
    Exact(String),
    Prefix(String),
}

impl Names {
    /// The topics of the queues with these names.
    pub(crate) fn topics(&self, namespace: &NamespaceName) -> Self {
        match self {
            Self::All => Self::All,
            Self::Exact(name) => Self::Exact(amqp::topic_in(name, namespace)),
            Self::Prefix(prefix) => {
                // The dot keeps the prefix from being escaped as the whole name of a partition would be.
                let mut topic = amqp::topic_in(&format!("{prefix}."), namespace);
                topic.pop();
                Self::Prefix(topic)
            }
        }
    }

    /// The inverse of [`Self::topics`].
    pub(crate) fn queues(&self) -> Self {
        let decode = |topic: &str| percent_decode_str(topic).decode_utf8_lossy().into_owned();
        match self {
            Self::All => Self::All,
            Self::Exact(name) => Self::Exact(decode(name)),
            Self::Prefix(prefix) => Self::Prefix(decode(prefix)),
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Token {
    Start,
    End,
    Anything,
    Literal(char),
}

/// Multiplies out the groups, up to the end of the current one.
fn alternatives(input: &mut Peekable<Chars<'_>>, depth: usize) -> Option<Vec<Vec<Token>>> {
    let mut done = Vec::new();
    let mut current = vec![Vec::<Token>::new()];
    loop {
        let tails = match input.next() {
            end @ (None | Some(')')) => return (end.is_none() == (depth == 0)).then(|| [done, current].concat()),
            Some('|') => {
                done.extend(std::mem::replace(&mut current, vec![Vec::new()]));
                continue;
            }
            Some('(') if depth < DEPTH_MAX => {
                if input.next_if_eq(&'?').is_some() {
                    input.next_if_eq(&':')?;
                }
                alternatives(input, depth + 1)?
            }
            Some('^') => vec![vec![Token::Start]],
            Some('$') => vec![vec![Token::End]],
            Some('.') => input.next_if_eq(&'*').map(|_| vec![vec![Token::Anything]])?,
            // In an ACL, an asterisk is every name.
            Some('\\') => {
                vec![vec![Token::Literal(input.next_if(|next| next.is_ascii_punctuation() && *next != '*')?)]]
            }
            Some('(' | '[' | '{' | '*' | '+' | '?') => return None,
            Some(other) => vec![vec![Token::Literal(other)]],
        };
        if done.len() + current.len() * tails.len() > ALTERNATIVES_MAX {
            return None;
        }
        current =
            current.iter().flat_map(|head| tails.iter().map(move |tail| [&head[..], &tail[..]].concat())).collect();
    }
}

/// `None` if ACLs cannot express it.
pub(crate) fn parse(expression: &str) -> Option<BTreeSet<Names>> {
    use Token::{Anything, End, Literal, Start};
    let expression = match expression {
        "" => "^$",
        ".+" | "^.+" | "^.+$" => ".*",
        other => Some(other).filter(|text| text.len() <= BYTES_MAX)?,
    };
    let literal = |tokens: &[Token]| -> Option<String> {
        tokens.iter().map(|token| if let Literal(character) = token { Some(*character) } else { None }).collect()
    };
    let mut all = BTreeSet::new();
    for tokens in alternatives(&mut expression.chars().peekable(), 0)? {
        all.insert(match &tokens[..] {
            [Start, End] => continue,
            [Start] | [Anything] | [Anything, End] | [Start, Anything] | [Start, Anything, End] => Names::All,
            [Start, prefix @ .., Anything] | [Start, prefix @ .., Anything, End] => Names::Prefix(literal(prefix)?),
            [Start, name @ .., End] => Names::Exact(literal(name)?),
            [Start, prefix @ ..] => Names::Prefix(literal(prefix)?),
            _ => return None, // I1
        });
    }
    Some(all)
}

pub(crate) fn expression<'a>(all: impl Iterator<Item = &'a Names>) -> String {
    let alternatives = all.map(|names| match names {
        Names::All => ".*".to_owned(),
        Names::Exact(name) => format!("^{}$", regex::escape(name)),
        Names::Prefix(prefix) => format!("^{}", regex::escape(prefix)),
    });
    alternatives.collect::<Vec<_>>().join("|")
}

#[cfg(test)]
mod tests {
    use super::*;
    use regex::Regex;

    #[test]
    fn every_accepted_expression_keeps_its_meaning() {
        const PARTS: [&str; 9] = ["^", "$", "a", r"\.", ".*", "|", "(a|b)", "(^b|)", "."];
        let mut accepted = 0;
        for number in 0..PARTS.len().pow(4) {
            let text: String = (0..4).map(|place| PARTS[number / PARTS.len().pow(place) % PARTS.len()]).collect();
            let Some(all) = parse(&text) else { continue };
            accepted += 1;
            let regex = Regex::new(&text).unwrap();
            for name in ["a", "b", "aa", "ab", "ba", "a.", "a.b", "axb", ".", "xa"] {
                let is_covered = all.iter().any(|names| match names {
                    Names::All => true,
                    Names::Exact(own) => own == name,
                    Names::Prefix(own) => name.starts_with(own),
                });
                assert_eq!(is_covered, regex.is_match(name), "I1: {text} and {name}");
            }
            assert_eq!(parse(&expression(all.iter())), Some(all));
        }
        assert!(accepted > 40);
    }

    #[test]
    fn names_are_escaped_like_the_topics_of_queues() {
        let namespace = NamespaceName::parse("public/shop").unwrap();
        let names = |text: &str| parse(text).unwrap().pop_first().unwrap();
        for (queues, topics) in
            [("^a/b$", "^a%2Fb$"), ("^a%", "^a%25"), ("^__x", "^%5F%5Fx"), ("^p-partition-0", "^p-partition-0")]
        {
            assert_eq!(names(queues).topics(&namespace), names(topics));
            assert_eq!(names(topics).queues(), names(queues));
        }
    }

    #[test]
    fn other_expressions_are_refused() {
        for text in ["app", "^a.b", "^a*", r"^\*$", r"^\d", "^(?!a)", "^(a", "^a)", "^[ab]", "^(a|b)?"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
