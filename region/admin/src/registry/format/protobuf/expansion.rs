//! Measures the text that the parser copies: the options of `extensions` for each further range, and the name after `extend` for
//! each field. Both grow quadratically. The parser copies nothing after a syntax error, so only valid text must be measured right.

/// The current statement of a block.
#[derive(Default)]
struct Statement<'a> {
    keyword: &'a str,
    /// The offset after the keyword.
    start: usize,
    /// The commas before the options.
    commas: usize,
    options_start: Option<usize>,
}

/// An upper bound.
pub(super) fn copied_bytes(text: &str) -> usize {
    let mut statement = Statement::default();
    let mut enclosing = Vec::new();
    let mut end = 0;
    let mut extendee_bytes = 0;
    let mut copied = 0_usize;
    while let Some(token) = first_token(&text[end..]) {
        let start = end;
        end += token.len();
        match token {
            "{" => {
                let inner = if statement.keyword == "extend" { start - statement.start } else { 0 };
                enclosing.push((std::mem::take(&mut statement), std::mem::replace(&mut extendee_bytes, inner)));
            }
            "}" => {
                (statement, extendee_bytes) = enclosing.pop().unwrap_or_default();
                // In `extensions`, the block was an option's value.
                if statement.keyword != "extensions" {
                    statement = Statement::default();
                }
            }
            ";" => {
                if let ("extensions", Some(options)) = (statement.keyword, statement.options_start) {
                    copied = copied.saturating_add(statement.commas.saturating_mul(start - options));
                }
                statement = Statement::default();
            }
            "=" => copied = copied.saturating_add(extendee_bytes),
            "," if statement.options_start.is_none() => statement.commas += 1,
            "[" if statement.options_start.is_none() => statement.options_start = Some(start),
            _ if statement.keyword.is_empty() && token.starts_with(is_word) => {
                statement.keyword = token;
                statement.start = end;
            }
            _ => (),
        }
    }
    copied
}

fn is_word(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}

/// A comment, a string, a word or one other character.
fn first_token(text: &str) -> Option<&str> {
    let length = match text.as_bytes() {
        [b'#', ..] | [b'/', b'/', ..] => text.find('\n'),
        [b'/', b'*', ..] => text[2..].find("*/").map(|at| at + 4),
        [quote @ (b'"' | b'\''), rest @ ..] => {
            let mut is_escaped = false;
            let closing = rest.iter().position(|byte| {
                let closes = !is_escaped && byte == quote;
                is_escaped = !is_escaped && *byte == b'\\';
                closes
            });
            closing.map(|at| at + 2)
        }
        _ if text.starts_with(is_word) => text.find(|character| !is_word(character)),
        _ => Some(text.chars().next()?.len_utf8()),
    };
    Some(length.map_or(text, |length| &text[..length]))
}
