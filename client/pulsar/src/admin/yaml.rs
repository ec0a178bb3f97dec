//! Reading of user-written files, and YAML parsing and output. JSON is valid YAML.

use crate::exit::Failure;
use serde::de::DeserializeSeed;
use serde_json::Value;
use std::io;
use std::io::Read;

/// Maximum size of a file, also after alias expansion.
const FILE_BYTES_MAX: usize = 64 << 20;
/// Maximum nesting depth.
const DEPTH_MAX: usize = 32;
/// Maximum keys and values: enough for several hundred thousand topics with policies.
const NODES_MAX: usize = 4_000_000;
/// Maximum keys and values under all anchors; stops nested alias expansion early.
const ANCHORED_MAX: usize = 50_000;
/// Maximum keys and values that all aliases expand to.
const REPEATED_MAX: usize = 1_000_000;

/// The text of a file, or of standard input for `-`.
pub fn read_text(file: &str) -> Result<String, Failure> {
    let failed = |error| Failure::io(format!("cannot read {file}"), error);
    let source: Box<dyn Read> = match file {
        "-" => Box::new(io::stdin()),
        _ => Box::new(std::fs::File::open(file).map_err(failed)?),
    };
    let mut bytes = Vec::new();
    if source.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes).map_err(failed)? > FILE_BYTES_MAX {
        return Err(Failure::config(format!("{file} has more than {} MiB: split it", FILE_BYTES_MAX >> 20)));
    }
    let text = net::tls::plain_text(&bytes).filter(|text| !text.contains('\0'));
    text.ok_or_else(|| {
        Failure::config(format!("{file} is neither UTF-8 nor UTF-16 with a byte-order mark: save it as UTF-8"))
    })
}

/// Reads one document.
pub fn read<'a, S: DeserializeSeed<'a>>(text: &'a str, seed: S) -> Result<S::Value, String> {
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_depth: DEPTH_MAX,
            max_nodes: NODES_MAX,
            max_events: 2 * NODES_MAX,
            max_total_scalar_bytes: FILE_BYTES_MAX,
            max_recorded_anchor_events: ANCHORED_MAX,
            max_aliases: REPEATED_MAX,
            max_merge_keys: REPEATED_MAX,
            // Using one anchor for a thousand namespaces is legitimate.
            enforce_alias_anchor_ratio: false,
        },
        alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: REPEATED_MAX },
        strict_booleans: true,
        with_snippet: false,
    };
    serde_saphyr::with_deserializer_from_str_with_options(text, options, |from| seed.deserialize(from))
        .map_err(|error| error.render_with_formatter(&serde_saphyr::UserMessageFormatter))
}

/// A likely cause of errors that an editor does not show: the first space or invisible character that is not ASCII.
pub fn invisible_character(text: &str) -> Option<String> {
    text.lines().zip(1..).find_map(|(line, number): (_, usize)| {
        line.chars().zip(1..).find_map(|(letter, column): (_, usize)| {
            let name = match letter {
                '\u{a0}' | '\u{2007}' | '\u{202f}' => "a no-break space",
                '\u{200b}' | '\u{2060}' | '\u{feff}' => "a zero-width space",
                _ if letter.is_whitespace() && !letter.is_ascii() => "a Unicode space",
                _ => return None,
            };
            let code = u32::from(letter);
            Some(format!(
                "line {number}, column {column} has {name} (U+{code:04X}): outside of text, use ordinary spaces"
            ))
        })
    })
}

/// Adds any [`invisible_character`] to an error in this text.
pub fn explain(text: &str, error: String) -> String {
    invisible_character(text).into_iter().fold(error, |error, cause| format!("{error}; {cause}"))
}

/// One document without a trailing newline. Each string stays on one line, so that files diff well.
pub fn write(value: &Value) -> Result<String, Failure> {
    let text = serde_saphyr::to_string_with_options(value, serde_saphyr::ser_options! { prefer_block_scalars: false });
    text.map(|text| text.trim_end_matches('\n').to_owned()).map_err(|error| Failure::io("cannot write YAML", error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::marker::PhantomData;

    #[test]
    fn an_invisible_character_is_named_with_its_position() {
        let found = invisible_character("ü: 1\nversion:\u{a0}1").unwrap();
        assert!(found.starts_with("line 2, column 9 has a no-break space (U+00A0)"), "{found}");
        assert_eq!(explain("a:\tü b", "error".to_owned()), "error");
    }

    #[test]
    fn nesting_and_aliases_have_bounds() {
        let error = |text: &str| read(text, PhantomData::<Value>).map(drop).unwrap_err();
        assert!(error(&format!("{}{}", "[".repeat(40), "]".repeat(40))).contains("line 1"));
        let doubled: String = (1..20).map(|n| format!("- &a{n} [*a{0}, *a{0}]\n", n - 1)).collect();
        assert!(error(&format!("- &a0 x\n{doubled}")).contains("too large"));
        let large = format!("a: &a {}\nb: [{}]", "x".repeat(1 << 16), "*a,".repeat(2000));
        assert!(error(&large).contains("line"));
    }
}
