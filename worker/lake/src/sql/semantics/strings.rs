//! Functions of text and bytes that DataFusion lacks, or defines differently.

use super::kernel::{Row, Value, per_row};
use super::operand::{Kind, Operand};
use crate::sql::error::{invalid_argument, invalid_input};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use datafusion::arrow::datatypes::DataType;
use datafusion::error::Result;

/// The bytes in a line of Base64.
const BASE64_LINE_BYTES: usize = 57;

pub(super) fn call(name: &str, arguments: &[Operand]) -> Option<Operand> {
    use Kind::{Bytes, Int, Text};
    type Body = fn(&Row) -> Result<Value>;
    let kinds: Vec<_> = arguments.iter().map(Operand::kind).collect();
    let is_base64 = arguments.get(1).and_then(Operand::text) == Some("base64");
    let (returns, body): (DataType, Body) = match (name, kinds.as_slice()) {
        ("character_length" | "octet_length", [Bytes]) => {
            (DataType::Int32, |row| Ok(Value::Int(row.bytes(0).len() as i64)))
        }
        ("bit_length", [Bytes]) => (DataType::Int32, |row| Ok(Value::Int(row.bytes(0).len() as i64 * 8))),
        ("upper", [Text]) => (DataType::Utf8, |row| Ok(Value::Text(with_case(row.text(0), true)))),
        ("lower", [Text]) => (DataType::Utf8, |row| Ok(Value::Text(with_case(row.text(0), false)))),
        ("replace", [Text, Text, Text]) if arguments[1].text().is_none_or(str::is_empty) => (DataType::Utf8, |row| {
            Ok(Value::Text(row.text(0).replace(row.text(1), if row.text(1).is_empty() { "" } else { row.text(2) })))
        }),
        ("overlay", [Text, Text, Int] | [Text, Text, Int, Int]) => (DataType::Utf8, overlay),
        ("parse<uuid>", [Text]) => (DataType::Utf8, |row| {
            uuid::Uuid::parse_str(row.text(0))
                .map(|id| Value::Text(id.to_string()))
                .map_err(|_| invalid_input("uuid", row.text(0)))
        }),
        ("chr", [Int]) => (DataType::Utf8, |row| {
            let character =
                u32::try_from(row.int(0)).ok().and_then(char::from_u32).filter(|character| *character != '\0');
            Ok(Value::Text(
                character.ok_or_else(|| invalid_argument(format!("no character has the code {}", row.int(0))))?.into(),
            ))
        }),
        ("encode", [Text | Bytes, Text]) if is_base64 => (DataType::Utf8, |row| {
            let line = |bytes: &[u8]| STANDARD.encode(bytes) + if bytes.len() == BASE64_LINE_BYTES { "\n" } else { "" };
            Ok(Value::Text(row.bytes(0).chunks(BASE64_LINE_BYTES).map(line).collect()))
        }),
        ("decode", [Text, Text]) if is_base64 => (DataType::Binary, |row| {
            let text: String = row.text(0).split_whitespace().collect();
            let padding = "=".repeat(text.len().next_multiple_of(4) - text.len());
            STANDARD
                .decode(text + &padding)
                .map(Value::Bytes)
                .map_err(|error| invalid_argument(format!("invalid Base64: {error}")))
        }),
        _ => return None,
    };
    Some(per_row(name, arguments.to_vec(), &returns, body))
}

/// Each character becomes one character, so `ß` stays.
fn with_case(text: &str, is_upper: bool) -> String {
    match (text.is_ascii(), is_upper) {
        (true, true) => text.to_ascii_uppercase(),
        (true, false) => text.to_ascii_lowercase(),
        (false, true) => text
            .chars()
            .filter_map(|c| if c.to_uppercase().len() == 1 { c.to_uppercase().next() } else { Some(c) })
            .collect(),
        (false, false) => text.chars().filter_map(|c| c.to_lowercase().next()).collect(),
    }
}

fn overlay(row: &Row) -> Result<Value> {
    let text = row.text(0);
    let inserted = row.text(1);
    let start = row.int(2);
    if start < 1 {
        return Err(invalid_argument("the position of overlay must be at least 1"));
    }
    let count = if row.has(3) { row.int(3) } else { inserted.chars().count() as i64 };
    let after = text.chars().skip((start - 1).saturating_add(count).max(0) as usize);
    Ok(Value::Text(text.chars().take(start as usize - 1).chain(inserted.chars()).chain(after).collect()))
}
