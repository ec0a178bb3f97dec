//! Lenient decoding of client input: Base64 and JSON.

use base::json::minify;
use base64::Engine;
use base64::alphabet;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use serde::de::{Deserialize, Deserializer, Error};
use serde_json::value::RawValue;

/// Padding may be missing, as with Pulsar.
const LENIENT: GeneralPurposeConfig =
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent);
const STANDARD: GeneralPurpose = GeneralPurpose::new(&alphabet::STANDARD, LENIENT);
const URL_SAFE: GeneralPurpose = GeneralPurpose::new(&alphabet::URL_SAFE, LENIENT);

/// The UTF-8 byte order mark, which Windows tools prepend.
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Decodes Base64 in the standard or the URL-safe alphabet.
///
/// # Errors
/// When it is not valid Base64.
pub(crate) fn decode_base64(text: &str) -> Result<Vec<u8>, base64::DecodeError> {
    let text = text.trim();
    let engine = if text.contains(['-', '_']) { URL_SAFE } else { STANDARD };
    engine.decode(text)
}

/// Removes a leading byte order mark.
pub(crate) fn strip_bom(text: &[u8]) -> &[u8] {
    text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text)
}

/// Any JSON value, kept as text: a value tree would take many times the size of the client's input.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Json {
    #[default]
    Null,
    /// A string's contents, without the quotes.
    Text(String),
    Other(String),
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        match <&RawValue>::deserialize(from)?.get() {
            "null" => Ok(Self::Null),
            text if text.starts_with('"') => serde_json::from_str(text).map(Self::Text).map_err(D::Error::custom),
            text => Ok(Self::Other(minify(text))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_is_written_as_it_was_read() {
        let read = |text: &str| serde_json::from_str::<Json>(text).unwrap();
        for text in ["[]", "{}", "5", "-1.5", "true", r#"{"b":[1,{"a":null}],"a":"\"x\n","e":{}}"#, "[[],[\"\"]]"] {
            assert_eq!(read(text), Json::Other(text.to_owned()));
        }
        assert_eq!((read("null"), read(r#""a\nb""#)), (Json::Null, Json::Text("a\nb".to_owned())));
        assert!(serde_json::from_str::<Json>(&"[".repeat(100_000)).is_err(), "nesting does not overflow the stack");
    }

    #[test]
    fn numbers_keep_every_digit() {
        for number in ["123456789012345678901234567890", "0.12345678901234567890123", "19.90", "1e400", "-0"] {
            let read = |text: &str| serde_json::from_str::<Json>(text).unwrap();
            assert_eq!(read(number), Json::Other(number.to_owned()));
            let spaced = format!(r#"{{ "a \" b\\" : [ {number} , " " ] }}"#);
            assert_eq!(read(&spaced), Json::Other(format!(r#"{{"a \" b\\":[{number}," "]}}"#)));
        }
    }

    #[test]
    fn base64_is_read_in_either_alphabet_with_padding_or_without() {
        for text in ["+/8=", "+/8", "-_8=", "-_8", " -_8=\r\n"] {
            assert_eq!(decode_base64(text), Ok(vec![0xfb, 0xff]), "{text}");
        }
        assert!(decode_base64("+_8=").is_err() && decode_base64("a b").is_err() && decode_base64("!").is_err());
    }
}
