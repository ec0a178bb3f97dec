//! Parser for Pulsar's `broker.conf`, which has the syntax of `java.util.Properties`.
//!
//! A key ends at the first unescaped `=`, `:` or whitespace. A line that ends in an odd number of backslashes continues on the
//! next. `#` and `!` start a comment line. Backslash escapes work in keys and values. Unlike in Java, UTF-8, UTF-16 with a byte
//! order mark and Unicode whitespace are recognized too.

/// One setting.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Property {
    /// The line where it starts, from 1.
    pub(super) line: usize,
    pub(super) key: String,
    pub(super) value: String,
    /// Whether `=` or `:` follows the key.
    pub(super) has_separator: bool,
    /// The continuation lines as they are written.
    pub(super) continuations: Vec<String>,
}

/// The line of an entry in which `\u` is not followed by four hexadecimal digits.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct BadEscape(pub(super) usize);

/// Decodes a file, with `\n` as the line end. What is not Unicode is ISO 8859-1, Java's encoding. `None` for binary data, and for
/// UTF-16 without a byte order mark, in which no key would be recognized.
pub(super) fn decode(bytes: &[u8]) -> Option<String> {
    let text = net::tls::plain_text(bytes).or_else(|| {
        let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
        net::tls::plain_text(bytes.iter().copied().map(char::from).collect::<String>().as_bytes())
    });
    text.filter(|text| !text.contains('\0'))
}

/// The settings of a decoded file, in their order.
pub(super) fn entries(content: &str) -> Result<Vec<Property>, BadEscape> {
    let mut lines = (1..).zip(content.split('\n').map(|line| line.trim_start_matches(is_blank)));
    let mut entries = Vec::new();
    while let Some((line, mut part)) = lines.next() {
        // A lone backslash continues an empty line, so the next line may still be a comment.
        if part.is_empty() || part == "\\" || part.starts_with(['#', '!']) {
            continue;
        }
        let mut logical = String::new();
        let mut continuations = Vec::new();
        while (part.len() - part.trim_end_matches('\\').len()) % 2 == 1 {
            logical.push_str(&part[..part.len() - 1]);
            part = lines.next().map_or("", |(_, next)| next);
            continuations.push(part.to_owned());
        }
        logical.push_str(part);
        let (key, rest) = split_key(&logical);
        let value = rest.strip_prefix(['=', ':']);
        let has_separator = value.is_some();
        let value = value.unwrap_or(rest).trim_start_matches(is_blank);
        let (key, value) = unescape(key).zip(unescape(value)).ok_or(BadEscape(line))?;
        entries.push(Property { line, key, value, has_separator, continuations });
    }
    Ok(entries)
}

/// Concatenated files have byte order marks in the middle.
fn is_blank(c: char) -> bool {
    c.is_whitespace() || c == '\u{feff}'
}

/// The key of a line, and what follows it after whitespace.
pub(super) fn split_key(line: &str) -> (&str, &str) {
    let mut is_escaped = false;
    let end = line.find(|c| {
        let ends = !is_escaped && (matches!(c, '=' | ':') || is_blank(c));
        is_escaped = !is_escaped && c == '\\';
        ends
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    (key, rest.trim_start_matches(is_blank))
}

fn unescape(text: &str) -> Option<String> {
    // UTF-16, because two `\u` escapes can form one character.
    let mut units = Vec::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(first) = chars.next() {
        let c = match (first == '\\').then(|| chars.next()).flatten() {
            None => first,
            Some('t') => '\t',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('f') => '\x0c',
            Some('u') => {
                let unit = (0..4).try_fold(0, |unit, _| Some(unit * 16 + chars.next()?.to_digit(16)?))?;
                units.push(u16::try_from(unit).ok()?);
                continue;
            }
            Some(other) => other,
        };
        units.extend_from_slice(c.encode_utf16(&mut [0; 2]));
    }
    Some(String::from_utf16_lossy(&units))
}

impl Property {
    /// How a log names an entry that is ignored; `None` when it sets nothing. A stray line can be part of a secret, such as the
    /// rest of a wrapped Base64 key, so only a line that has the form `name=value` is identified by its key.
    pub(super) fn label(&self) -> Option<String> {
        if self.has_separator && self.value.trim_matches(|c| c == '=' || is_blank(c)).is_empty() {
            return None;
        }
        let is_name = (1..=100).contains(&self.key.len())
            && self.key.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-'));
        Some(if self.has_separator && is_name { self.key.clone() } else { format!("(line {})", self.line) })
    }
}

#[cfg(test)]
mod tests;
