//! Quotes and parses SQL identifiers.

use crate::{Result, invalid};
use sqlparser::ast::{Ident, ObjectName};
use sqlparser::keywords::{RESERVED_FOR_COLUMN_ALIAS, RESERVED_FOR_IDENTIFIER, RESERVED_FOR_TABLE_ALIAS};
use sqlparser::tokenizer::Token;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// PostgreSQL's keywords with their categories, of which `U` is unreserved.
pub(crate) static KEYWORDS: LazyLock<BTreeMap<&str, &str>> = LazyLock::new(|| {
    let categories = include_str!("../../data/keywords.tsv").lines().filter_map(|line| line.split_once('\t'));
    categories.flat_map(|(category, words)| words.split(' ').map(move |word| (word, category))).collect()
});

/// Quotes the words that either PostgreSQL or the parser reserves.
pub fn quote_ident(name: &str) -> String {
    let reserved = [RESERVED_FOR_COLUMN_ALIAS, RESERVED_FOR_TABLE_ALIAS, RESERVED_FOR_IDENTIFIER];
    let is_reserved = KEYWORDS.get(name).is_some_and(|category| *category != "U")
        || matches!(Token::make_word(name, None), Token::Word(word) if reserved.concat().contains(&word.keyword));
    let is_letter = |c: char| c.is_ascii_lowercase() || c == '_';
    let is_plain = name.starts_with(is_letter) && name.chars().all(|c| is_letter(c) || c.is_ascii_digit());
    if is_plain && !is_reserved { name.to_owned() } else { format!("\"{}\"", name.replace('"', "\"\"")) }
}

/// The parts of a name such as `shop."Orders"`.
pub(crate) fn parse_name(text: &str) -> Result<Vec<String>> {
    let mut is_quoted = false;
    let parts = text.split(|c: char| {
        is_quoted ^= c == '"';
        c == '.' && !is_quoted
    });
    let unquote = |part: &str| match part.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(quoted) => Ok(quoted.replace("\"\"", "\"")),
        None if part.is_empty() || part.contains(['"', ' ']) => Err(invalid(format!("\"{text}\" is not a valid name"))),
        None => Ok(part.to_ascii_lowercase()),
    };
    parts.map(str::trim).map(unquote).collect()
}

/// A name without quotes is in lower case.
pub(crate) fn folded(name: &Ident) -> String {
    if name.quote_style.is_some() { name.value.clone() } else { name.value.to_ascii_lowercase() }
}

/// The schema, if there is one, and the last part.
pub(crate) fn split(name: &ObjectName) -> (Option<String>, String) {
    let mut parts = name.0.iter().rev().filter_map(|part| part.as_ident()).map(folded);
    let last = parts.next().unwrap_or_default();
    (parts.next(), last)
}
