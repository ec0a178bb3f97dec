//! Lenient decoding of client input: Base64 and JSON.

use base64::Engine;
use base64::alphabet;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize};
use std::fmt;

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
        let mut written = String::new();
        let text = from.deserialize_any(Writer { to: &mut written, is_outermost: true })?;
        Ok(match text {
            Some(text) => Self::Text(text),
            None if written == "null" => Self::Null,
            None => Self::Other(written),
        })
    }
}

/// Serializes the value that it visits. A top-level string is returned instead.
struct Writer<'a> {
    to: &'a mut String,
    is_outermost: bool,
}

impl Writer<'_> {
    fn write<E: Error>(self, value: &impl Serialize) -> Result<Option<String>, E> {
        self.to.push_str(&serde_json::to_string(value).map_err(E::custom)?);
        Ok(None)
    }

    fn inner(&mut self) -> Writer<'_> {
        Writer { to: self.to, is_outermost: false }
    }
}

impl<'de> DeserializeSeed<'de> for Writer<'_> {
    type Value = Option<String>;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        from.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Writer<'_> {
    type Value = Option<String>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any JSON")
    }

    fn visit_unit<E: Error>(self) -> Result<Self::Value, E> {
        self.write(&())
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Self::Value, E> {
        self.write(&value)
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<Self::Value, E> {
        self.write(&value)
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<Self::Value, E> {
        self.write(&value)
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<Self::Value, E> {
        self.write(&value)
    }

    fn visit_str<E: Error>(self, value: &str) -> Result<Self::Value, E> {
        if self.is_outermost { Ok(Some(value.to_owned())) } else { self.write(&value) }
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut values: A) -> Result<Self::Value, A::Error> {
        let start = self.to.len();
        self.to.push('[');
        while values.next_element_seed(self.inner())?.is_some() {
            self.to.push(',');
        }
        self.close(start, ']')
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut fields: A) -> Result<Self::Value, A::Error> {
        let start = self.to.len();
        self.to.push('{');
        while let Some(name) = fields.next_key::<String>()? {
            self.inner().write::<A::Error>(&name)?;
            self.to.push(':');
            fields.next_value_seed(self.inner())?;
            self.to.push(',');
        }
        self.close(start, '}')
    }
}

impl Writer<'_> {
    /// Ends what began at `start`, in place of its last comma.
    fn close<E>(self, start: usize, end: char) -> Result<Option<String>, E> {
        if self.to.len() > start + 1 {
            self.to.pop();
        }
        self.to.push(end);
        Ok(None)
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
        assert!(serde_json::from_str::<Json>(&"[".repeat(100_000)).is_err(), "the depth is bounded");
    }

    #[test]
    fn base64_is_read_in_either_alphabet_with_padding_or_without() {
        for text in ["+/8=", "+/8", "-_8=", "-_8", " -_8=\r\n"] {
            assert_eq!(decode_base64(text), Ok(vec![0xfb, 0xff]), "{text}");
        }
        assert!(decode_base64("+_8=").is_err() && decode_base64("a b").is_err() && decode_base64("!").is_err());
    }
}
