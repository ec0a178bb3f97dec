//! Lightweight Rust scanner: code without comments and strings, or only the comments.
//!
//! It knows just enough of Rust's tokens (nested comments, raw strings, character literals versus lifetimes) to blank everything
//! that is not code. Line breaks are kept, so line numbers stay the same.

#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Code,
    Comments,
}

/// The text with the contents of comments, strings and characters replaced by spaces.
pub(crate) fn code_only(text: &str) -> String {
    only(text, Part::Code)
}

/// The text with everything but comments replaced by spaces.
pub(crate) fn comments_only(text: &str) -> String {
    only(text, Part::Comments)
}

fn only(text: &str, part: Part) -> String {
    let shown = |c: char, keep: bool| if keep || c == '\n' { c } else { ' ' };
    let chars: Vec<char> = text.chars().collect();
    let mut out = String::with_capacity(text.len());
    let mut at = 0;
    while at < chars.len() {
        let end = end_of_blank(&chars, at);
        if end == at {
            out.push(shown(chars[at], part == Part::Code));
            at += 1;
        } else {
            let keep = part == Part::Comments && chars[at] == '/';
            out.extend(chars[at..end].iter().map(|c| shown(*c, keep)));
            at = end;
        }
    }
    out
}

/// Where the comment, string or character that begins at `at` ends; `at` itself when none begins there.
fn end_of_blank(chars: &[char], at: usize) -> usize {
    let next = chars.get(at + 1);
    match chars[at] {
        '/' if next == Some(&'/') => find(chars, at, |rest| rest[0] == '\n'),
        '/' if next == Some(&'*') => end_of_block_comment(chars, at),
        '"' => end_of_quoted(chars, at + 1, '"'),
        'r' if at == 0 || !is_word(chars[at - 1]) || matches!(chars[at - 1], 'b' | 'c') => end_of_raw_string(chars, at),
        '\'' if next == Some(&'\\') => end_of_quoted(chars, at + 1, '\''),
        '\'' if chars.get(at + 2) == Some(&'\'') => at + 3,
        _ => at,
    }
}

fn find(chars: &[char], from: usize, stop: impl Fn(&[char]) -> bool) -> usize {
    (from..chars.len()).find(|at| stop(&chars[*at..])).unwrap_or(chars.len())
}

fn end_of_block_comment(chars: &[char], from: usize) -> usize {
    let mut depth = 0_usize;
    let mut at = from;
    while at < chars.len() {
        if chars[at..].starts_with(&['/', '*']) {
            depth += 1;
            at += 2;
        } else if chars[at..].starts_with(&['*', '/']) {
            depth -= 1;
            at += 2;
            if depth == 0 {
                return at;
            }
        } else {
            at += 1;
        }
    }
    at
}

fn end_of_quoted(chars: &[char], from: usize, quote: char) -> usize {
    let mut at = from;
    while at < chars.len() {
        match chars[at] {
            '\\' => at += 2,
            c if c == quote => return at + 1,
            _ => at += 1,
        }
    }
    chars.len()
}

fn end_of_raw_string(chars: &[char], at: usize) -> usize {
    let hashes = chars[at + 1..].iter().take_while(|c| **c == '#').count();
    let open = at + 1 + hashes;
    if chars.get(open) != Some(&'"') {
        return at; // a raw identifier, or a plain word that begins with r
    }
    let mut close = vec!['"'];
    close.resize(1 + hashes, '#');
    (find(chars, open + 1, |rest| rest.starts_with(&close)) + close.len()).min(chars.len())
}

pub(crate) fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The offset of `word` in `text`, matched at word boundaries.
pub(crate) fn find_word(text: &str, word: &str) -> Option<usize> {
    let starts_as_word = word.chars().next().is_some_and(is_word);
    let ends_as_word = word.chars().next_back().is_some_and(is_word);
    text.match_indices(word).map(|(at, _)| at).find(|at| {
        let before = text[..*at].chars().next_back();
        let after = text[at + word.len()..].chars().next();
        !(starts_as_word && before.is_some_and(is_word) || ends_as_word && after.is_some_and(is_word))
    })
}

#[cfg(test)]
mod tests {
    use super::{code_only, comments_only, find_word};

    #[test]
    fn comments_strings_and_characters_are_blank_and_lines_stay() {
        let text = "a // b\nc /* d /* e */ f\n */ g \"h \\\" i\" 'j' '\\'' r#\"k \" l\"# m";
        let code = code_only(text);
        assert_eq!(code.split_whitespace().collect::<Vec<_>>(), ["a", "c", "g", "m"]);
        assert_eq!(code.lines().count(), text.lines().count());
        let comments = comments_only(text);
        assert_eq!(comments.split_whitespace().collect::<Vec<_>>(), ["//", "b", "/*", "d", "/*", "e", "*/", "f", "*/"]);
    }

    #[test]
    fn lifetimes_and_raw_identifiers_are_code() {
        assert_eq!(code_only("fn f<'a>(r#type: &'a str)"), "fn f<'a>(r#type: &'a str)");
    }

    #[test]
    fn a_word_is_found_only_as_a_whole() {
        assert_eq!(find_word("tokio_like mytokio", "tokio"), None);
        assert_eq!(find_word("use tokio::net", "tokio"), Some(4));
        assert_eq!(find_word("x.todo!()", "todo!"), Some(2));
    }
}
