//! Reads JSON that spans lines: single values, and the elements of an array.

use super::position::CHUNK_BYTES;
use super::text::Lines;
use serde::de::IgnoredAny;

/// What begins on a line that is not a JSON value by itself.
pub(super) enum Start {
    Value,
    Array,
    /// The line is damaged, as when its writer was killed. The next one is a record of its own.
    Nothing,
}

/// `None` until the next line, which decides, is complete.
pub(super) fn start(line: &str, mut after: Lines<'_>) -> Option<Start> {
    let error = |text: String| serde_json::from_str::<IgnoredAny>(&text).err();
    if !line.starts_with(['{', '[']) || error(format!("{line}\n")).is_none_or(|error| !error.is_eof()) {
        return Some(Start::Nothing);
    }
    let Some(next) = after.next_filled() else { return after.is_final.then_some(Start::Nothing) };
    let is_record = next.text.starts_with(['{', '[']) && error(next.text.to_string()).is_none();
    let fits = error(format!("{line}\n{}", next.text)).is_none_or(|error| error.is_eof());
    let has_element_per_line = line == "[" || (line.ends_with(['[', ',']) && !is_record);
    let is_indented = next.text.starts_with([' ', '\t']) && (fits || line.len() == 1);
    let continues = fits && (has_element_per_line || !next.text.starts_with(['{', '[']));
    Some(match (is_indented || continues, line.starts_with('[')) {
        (false, _) => Start::Nothing,
        (true, true) => Start::Array,
        (true, false) => Start::Value,
    })
}

/// Tells the characters of strings from those between them.
#[derive(Default)]
struct Strings {
    is_inside: bool,
    is_escaped: bool,
}

impl Strings {
    fn is_outside(&mut self, next: char) -> bool {
        let is_quote = next == '"' && !self.is_escaped;
        self.is_escaped = self.is_inside && next == '\\' && !self.is_escaped;
        self.is_inside ^= is_quote;
        !self.is_inside && !is_quote
    }
}

/// Reads one value, and removes its indentation. `None` while it is incomplete.
pub(super) fn value(lines: &mut Lines<'_>) -> Option<Result<String, String>> {
    let start = lines.rest;
    let mut strings = Strings::default();
    let mut depth = 0;
    loop {
        let before = lines.rest;
        let Some(next) = lines.next_unit() else {
            lines.rest = start;
            return skip_unclosed(lines).map(|()| Err("the JSON value is not closed, or exceeds 4 MiB".into()));
        };
        match Some(next).filter(|next| strings.is_outside(*next)) {
            Some(',' | ']' | '}') if depth == 0 && before.len() < start.len() => {
                lines.rest = before;
                break;
            }
            Some(']' | '}') if depth <= 1 => break,
            Some(']' | '}') => depth -= 1,
            Some('[' | '{') => depth += 1,
            _ => {}
        }
    }
    let (text, is_invalid) = lines.encoding.decode_with_bom_removal(&start[..start.len() - lines.rest.len()]);
    Some(match serde_json::from_str::<IgnoredAny>(&text) {
        _ if is_invalid => Err(lines.invalid()),
        Err(error) => Err(format!("the JSON value is invalid ({error} of the value)")),
        Ok(_) => Ok(text.chars().filter(|next| !(strings.is_outside(*next) && next.is_ascii_whitespace())).collect()),
    })
}

/// Moves to the next object that is not indented, unless the value before it may still end.
fn skip_unclosed(lines: &mut Lines<'_>) -> Option<()> {
    if !lines.is_final && lines.rest.len() < CHUNK_BYTES {
        return None;
    }
    lines.next_line()?;
    while { *lines }.next_unit()? != '{' {
        lines.next_line()?;
    }
    Some(())
}
