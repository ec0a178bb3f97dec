//! Normalization of saved or pasted keys, tokens and passwords: strips what editors, shells and mail clients add.
//!
//! Handles byte-order marks, carriage returns, surrounding whitespace, quotes and the prefix `token:`; base64 in either alphabet,
//! with or without wrapping and padding.
//!
//! **Invariants**
//! - T1  binary data is never modified: a random key that happens to end with a newline keeps it.
//! - T2  text is decoded as a base64 key only if it looks random: a file name or password never becomes a guessable key.

use base64::Engine;
use base64::alphabet::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};

/// Padding is optional.
const TOLERANT: GeneralPurpose = GeneralPurpose::new(
    &STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);
/// Shortest text that can be a key in base64: 32 bytes without padding.
const KEY_CHARS_MIN: usize = 43;
/// 26 of 64 base64 characters are capitals; fewer than one in eight indicates human-written text.
const CAPITALS_SHARE: usize = 8;

/// The text of a file in UTF-8, or in UTF-16 with a byte-order mark, which is taken off.
fn decode_text(content: &[u8]) -> Option<String> {
    match content {
        [0xef, 0xbb, 0xbf, rest @ ..] => std::str::from_utf8(rest).ok().map(str::to_owned),
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        _ => std::str::from_utf8(content).ok().map(str::to_owned),
    }
}

/// The trimmed value in a file. `None` if the bytes are not printable text (T1).
pub fn read_value(content: &[u8]) -> Option<String> {
    let text = decode_text(content)?;
    let value = trim_value(&text);
    let printable = value.chars().all(|c| !c.is_control() || matches!(c, '\n' | '\r' | '\t'));
    printable.then(|| value.to_owned())
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let units: Vec<u16> = pairs.iter().map(|pair| unit(*pair)).collect();
    if rest.is_empty() { String::from_utf16(&units).ok() } else { None }
}

/// Strips a byte-order mark, surrounding whitespace and one pair of quotes.
pub fn trim_value(text: &str) -> &str {
    let outside = |c: char| c.is_whitespace() || c == '\u{feff}';
    let text = text.trim_matches(outside);
    let unquoted = ['"', '\''].into_iter().find_map(|quote| text.strip_prefix(quote)?.strip_suffix(quote));
    unquoted.map_or(text, |inside| inside.trim_matches(outside))
}

/// Trims a token, including the prefix `token:` used in Pulsar client parameters.
pub fn trim_token(text: &str) -> &str {
    let text = trim_value(text);
    match text.split_at_checked("token:".len()) {
        Some((word, token)) if word.eq_ignore_ascii_case("token:") => trim_value(token),
        Some(_) | None => text,
    }
}

/// Base64 in the standard or the URL alphabet, not both; line breaks and blanks inside do not matter.
pub(crate) fn base64(text: &str) -> Option<Vec<u8>> {
    if text.contains(['-', '_']) && text.contains(['+', '/']) {
        return None;
    }
    let standard = |c| match c {
        '-' => '+',
        '_' => '/',
        other => other,
    };
    let text: String = text.chars().filter(|c| !c.is_ascii_whitespace()).map(standard).collect();
    TOLERANT.decode(text).ok()
}

/// Decodes text as a base64 key, if it looks like one (T2).
pub(crate) fn base64_key(text: &str) -> Option<Vec<u8>> {
    if looks_random(text) { base64(text) } else { None }
}

/// Whether text may be a secret, well-formed or not. Errors never echo such text.
pub(crate) fn looks_random(text: &str) -> bool {
    let capitals = text.bytes().filter(u8::is_ascii_uppercase).count();
    text.len() >= KEY_CHARS_MIN && capitals >= text.len() / CAPITALS_SHARE
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 32 bytes, with `+` and `/` in their text.
    const KEY: &str = "+/sdhjEfYV6Q0cKw3mPzJtXo8LrN5vBgUeHiA7T2ky4=";

    #[test]
    fn values_are_trimmed() {
        for saved in ["abc", "\u{feff}abc\r\n", "\"abc\"\n", " 'abc' ", "\u{feff}\" abc\"\r\n\r\n"] {
            assert_eq!(trim_value(saved), "abc", "{saved:?}");
            assert_eq!(read_value(saved.as_bytes()).as_deref(), Some("abc"), "{saved:?}");
        }
        assert_eq!((trim_value("\""), trim_value("'a\""), trim_value("")), ("\"", "'a\"", ""));
        let wide: Vec<u8> = "\u{feff}abc\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(read_value(&wide).as_deref(), Some("abc"), "as Windows PowerShell redirects output");
    }

    #[test]
    fn the_token_prefix_is_stripped() {
        for saved in ["a.b.c", "token:a.b.c\n", "Token: a.b.c", "\"token:a.b.c\"", "token:'a.b.c'"] {
            assert_eq!(trim_token(saved), "a.b.c", "{saved:?}");
        }
        assert_eq!((trim_token("token"), trim_token("tökenn:a")), ("token", "tökenn:a"));
    }

    #[test]
    fn base64_is_read_in_both_alphabets_with_and_without_padding_and_wrapped() {
        let bytes = base64(KEY).unwrap();
        assert_eq!(bytes.len(), 32);
        let url = KEY.replace('+', "-").replace('/', "_");
        let wrapped = format!("{}\r\n{}\n", &KEY[..20], &KEY[20..]);
        for same in [url.as_str(), url.trim_end_matches('='), &wrapped] {
            assert_eq!(base64_key(same).as_ref(), Some(&bytes), "{same}");
        }
        assert_eq!(base64(&KEY.replace('+', "-")), None, "one alphabet at a time");
    }

    #[test]
    fn file_names_passwords_and_hexadecimal_are_no_base64_keys() {
        let hexadecimal = "0123456789abcdef".repeat(4);
        for text in ["keys", "/run/secrets/pulsar/authentication/tokensecretkey0", &hexadecimal, ""] {
            assert_eq!(base64_key(text), None, "{text}");
        }
    }

    #[test]
    fn binary_data_is_not_read_as_text() {
        assert_eq!(read_value(&[7, 200, 13, 10]), None);
        assert_eq!(read_value(b"a\0b"), None);
    }
}
