//! The lexer for selectors.
//!
//! A `-` inside a word stays in the word, because only the message determines whether `a-b` is one property or a subtraction.
//! [`subtraction`] gives the second interpretation.
//!
//! **Out of scope**  The grammar (`parser`).

use super::{RuleError, error_at};
use crate::number::Number;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Token {
    /// A name or a keyword.
    Word(String),
    /// A name in double quotes.
    Name(String),
    Text(String),
    Number(Number),
    /// An integer with a leading zero, read in both bases.
    Octal {
        octal: Number,
        decimal: Number,
    },
    Sign(&'static str),
    End,
}

/// A token and the character where it begins, from 1.
pub(crate) type Spanned = (usize, Token);

/// ESCAPE is a keyword only after a LIKE pattern, so a property may have that name.
const KEYWORDS: [&str; 10] = ["AND", "OR", "NOT", "IN", "LIKE", "BETWEEN", "IS", "NULL", "TRUE", "FALSE"];
/// Longer ones first.
const SIGNS: [&str; 15] = ["<>", "!=", "<=", ">=", "=", "<", ">", "(", ")", ",", "+", "-", "*", "/", "%"];

pub(crate) fn is_reserved(word: &str) -> bool {
    KEYWORDS.iter().any(|own| own.eq_ignore_ascii_case(word))
}

fn is_name_start(c: char) -> bool {
    c.is_alphabetic() || c == '_' || c == '$'
}

fn is_number_start(c: char) -> bool {
    c.is_ascii_digit() || c == '.'
}

/// Splits off a name or number without `-`, except for the sign of an exponent.
fn split_part(text: &str) -> (&str, &str) {
    let length = |text: &str| text.find(|c: char| !c.is_alphanumeric() && !"_$.".contains(c)).unwrap_or(text.len());
    let (part, rest) = text.split_at(length(text));
    let has_exponent =
        part.strip_suffix(['e', 'E']).is_some_and(|digits| !digits.is_empty() && digits.chars().all(is_number_start));
    match rest.strip_prefix(['+', '-']).filter(|digits| has_exponent && digits.starts_with(is_number_start)) {
        Some(digits) => text.split_at(part.len() + 1 + length(digits)),
        None => (part, rest),
    }
}

/// Splits off a word with its hyphens. A hyphen at its end is a minus if an operand follows.
fn split_word(text: &str) -> (&str, &str) {
    let mut rest = split_part(text).1;
    while let Some(behind) = rest.strip_prefix('-') {
        rest = split_part(behind).1;
    }
    let word = &text[..text.len() - rest.len()];
    let next = rest.trim_start();
    let starts_operand = next.starts_with(|c| is_name_start(c) || is_number_start(c) || "(\"+-".contains(c));
    let is_minus = starts_operand && !is_reserved(split_part(next).0);
    text.split_at(if is_minus { word.trim_end_matches('-').len() } else { word.len() })
}

/// The operands of a word with hyphens, read as a subtraction, and whether each is negated (`a--b`). Empty if it cannot be one.
pub(crate) fn subtraction(word: &str) -> Vec<(bool, Token)> {
    let mut operands = Vec::new();
    let mut rest = word;
    while !rest.is_empty() {
        let unsigned = rest.trim_start_matches('-');
        let hyphens = rest.len() - unsigned.len();
        let (part, behind) = split_part(unsigned);
        let is_name = part.starts_with(is_name_start) && !is_reserved(part);
        let Some(token) = (if is_name { Some(Token::Word(part.to_owned())) } else { number(part) }) else {
            return Vec::new();
        };
        operands.push((hyphens > 0 && hyphens.is_multiple_of(2), token));
        rest = behind;
    }
    operands
}

/// A numeric literal in Java's syntax.
fn number(text: &str) -> Option<Token> {
    let integer = text.strip_suffix(['l', 'L']).unwrap_or(text);
    let in_base = |digits: &str, base| i128::from_str_radix(digits, base).ok().map(Number::integer);
    if let Some(digits) = integer.strip_prefix("0x").or_else(|| integer.strip_prefix("0X")) {
        return in_base(digits, 16).map(Token::Number);
    }
    if integer.bytes().all(|byte| byte.is_ascii_digit()) {
        let decimal = Number::parse(integer)?;
        let octal = in_base(integer, 8).filter(|octal| integer.starts_with('0') && *octal != decimal);
        return Some(octal.map_or(Token::Number(decimal), |octal| Token::Octal { octal, decimal }));
    }
    Number::parse(text.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(text)).map(Token::Number)
}

/// Tokenizes a selector.
pub(crate) fn tokens(text: &str) -> Result<Vec<Spanned>, RuleError> {
    let mut found = Vec::new();
    let mut rest = text;
    let mut at = 1;
    while let Some(first) = rest.chars().next() {
        let (token, behind) = match first {
            _ if first.is_whitespace() => (None, &rest[first.len_utf8()..]),
            '\'' | '"' => {
                let (quoted, behind) = quoted(rest, first, at)?;
                (Some(if first == '"' { Token::Name(quoted) } else { Token::Text(quoted) }), behind)
            }
            _ if is_name_start(first) => {
                let (word, behind) = split_word(rest);
                (Some(Token::Word(word.to_owned())), behind)
            }
            _ if is_number_start(first) => {
                let (digits, behind) = split_part(rest);
                match number(digits) {
                    Some(token) => (Some(token), behind),
                    None => return error_at(at, format!("'{digits}' is not a number; put strings in single quotes")),
                }
            }
            _ => match SIGNS.into_iter().find_map(|sign| Some((sign, rest.strip_prefix(sign)?))) {
                Some((sign, behind)) => (Some(Token::Sign(sign)), behind),
                None => return error_at(at, format!("'{first}' has no meaning here")),
            },
        };
        found.extend(token.map(|token| (at, token)));
        at += rest[..rest.len() - behind.len()].chars().count();
        rest = behind;
    }
    found.push((at, Token::End));
    Ok(found)
}

/// Splits off a quoted string, unescaping doubled quotes. Returns it and the rest of the input.
fn quoted(text: &str, quote: char, at: usize) -> Result<(String, &str), RuleError> {
    let mut inside = String::new();
    let mut rest = &text[1..];
    loop {
        let Some((part, behind)) = rest.split_once(quote) else {
            return error_at(at, format!("the text that begins here has no closing {quote}"));
        };
        inside.push_str(part);
        match behind.strip_prefix(quote) {
            Some(more) => rest = more,
            None => return Ok((inside, behind)),
        }
        inside.push(quote);
    }
}
