//! Converts PostgreSQL's text form of a value to JSON.

use crate::postgres::types::{ColumnType, Scalar};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

pub(super) fn write_value(out: &mut String, kind: ColumnType, text: &str) {
    match kind {
        ColumnType::Scalar(scalar) => write_scalar(out, scalar, text),
        ColumnType::Array(scalar) if text.starts_with('{') => write_array(out, scalar, text),
        // JSON cannot express explicit bounds.
        ColumnType::Array(_) => write_string(out, text),
    }
}

fn write_string(out: &mut String, text: &str) {
    // Without an early exit, the compiler vectorizes the test.
    if text.bytes().fold(false, |found, byte| found | (byte < b' ') | (byte == b'"') | (byte == b'\\')) {
        out.push_str(&quote(text));
    } else {
        out.extend(["\"", text, "\""]);
    }
}

pub(super) fn quote(text: &str) -> String {
    serde_json::to_string(text).unwrap_or_default()
}

fn write_scalar(out: &mut String, scalar: Scalar, text: &str) {
    // Excludes NaN, infinities and years BC.
    let is_regular = text.as_bytes().last().is_some_and(u8::is_ascii_digit);
    match scalar {
        Scalar::Bool => out.push_str(if text == "t" { "true" } else { "false" }),
        Scalar::Integer | Scalar::Float if is_regular => out.push_str(text),
        Scalar::Timestamp if is_regular => {
            let (date, time) = text.split_once(' ').unwrap_or((text, ""));
            let (time, zone) = time.strip_suffix("+00").map_or((time, ""), |time| (time, "Z"));
            out.extend(["\"", date, "T", time, zone, "\""]);
        }
        Scalar::Bytes => {
            let digit = |byte: u8| char::from(byte).to_digit(16).unwrap_or(0) as u8;
            let pairs = text.as_bytes().as_chunks::<2>().0.iter().skip(1);
            let bytes: Vec<_> = pairs.map(|pair| (digit(pair[0]) << 4) | digit(pair[1])).collect();
            out.extend(["\"", &STANDARD.encode(bytes), "\""]);
        }
        _ => write_string(out, text),
    }
}

fn write_array(out: &mut String, scalar: Scalar, text: &str) {
    let mut rest = text.chars().peekable();
    let mut element = String::new();
    while let Some(next) = rest.next() {
        element.clear();
        match next {
            '{' => out.push('['),
            '}' => out.push(']'),
            ',' => out.push(','),
            '"' => {
                while let Some(next) = rest.next().filter(|next| *next != '"') {
                    element.extend(if next == '\\' { rest.next() } else { Some(next) });
                }
                write_scalar(out, scalar, &element);
            }
            _ => {
                element.push(next);
                element.extend(std::iter::from_fn(|| rest.next_if(|next| !matches!(next, ',' | '}'))));
                if element == "NULL" { out.push_str("null") } else { write_scalar(out, scalar, &element) }
            }
        }
    }
}
