//! Deserialization of JSON request bodies: as lenient as Pulsar, with a warning for each ignored field.
//!
//! [`Reader`] is a serde deserializer. The target type supplies its field and variant names, so no list of them is kept here.
//!
//! **Invariants**
//! - I1  fields and variants match case-insensitively; map keys are user data and stay unchanged.
//! - I2  an unknown field is rejected only if so configured. Otherwise it causes a warning, unless it is empty and resembles no
//!   absent field.
//!
//! **Out of scope**  Stored records, which use plain serde; value validation (`policies::rules`).

use crate::http::warnings::Warnings;
use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{DeserializeSeed, Error as _, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserializer, forward_to_deserialize_any};
use serde_json::{Error, Map, Value};
use std::borrow::Cow;

/// Maximum objects and arrays in one body.
const CONTAINERS_MAX: usize = 50_000;
/// Maximum unknown fields examined per object. Each is compared with all known fields.
const UNKNOWN_MAX: usize = 32;
/// Maximum characters of a name that are compared.
const LETTERS_MAX: usize = 64;
/// Minimum length for a prefix of a field name to count as a misspelling of it.
const PREFIX_MIN: usize = 6;

type Names = &'static [&'static str];

/// How unknown fields are handled.
#[derive(Clone, Copy, Debug)]
pub(crate) enum UnknownFields<'a> {
    Reported(&'a Warnings),
    Rejected,
}

/// A body as text, without its byte order mark; `None` unless it is UTF-8, or UTF-16 with such a mark.
pub(crate) fn text_of(body: &[u8]) -> Option<Cow<'_, str>> {
    let wide = |rest: &[u8], unit: fn([u8; 2]) -> u16| {
        let units: Option<Vec<u16>> = rest.chunks(2).map(|pair| pair.try_into().ok().map(unit)).collect();
        String::from_utf16(&units?).ok().map(Cow::Owned)
    };
    match body {
        [0xff, 0xfe, rest @ ..] => wide(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => wide(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => {
            std::str::from_utf8(rest).ok().filter(|text| !text.contains('\0')).map(Cow::Borrowed)
        }
    }
}

/// Parses a client's JSON. `serde_json` bounds the depth; this bounds the objects and arrays, which take up to 400 bytes each as
/// values, and two as text.
pub(crate) fn parse_json(text: &str) -> Result<Value, Error> {
    let mut containers = 0;
    let mut in_string = false;
    let mut is_escaped = false;
    for byte in text.bytes() {
        containers += usize::from(!in_string && matches!(byte, b'{' | b'['));
        in_string ^= byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
    }
    if containers > CONTAINERS_MAX {
        return Err(Error::custom(format!("it has {containers} objects and arrays, the limit is {CONTAINERS_MAX}")));
    }
    serde_json::from_str(text)
}

/// Looks up a field of a raw JSON object, ignoring case.
pub(crate) fn field_mut<'a>(object: &'a mut Value, name: &str) -> Option<&'a mut Value> {
    object.as_object_mut()?.iter_mut().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
}

/// A lenient deserializer for one JSON value.
pub(crate) struct Reader<'a>(pub Value, pub UnknownFields<'a>);

/// Pulsar's tools also send numbers and booleans as strings.
macro_rules! also_from_text {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            let inner = self.0.as_str().and_then(|text| text.to_ascii_lowercase().parse::<Value>().ok());
            inner.unwrap_or(self.0).$method(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let Self(value, unknown) = self;
        let inner = |value| Self(value, unknown);
        match value {
            Value::Array(items) => SeqDeserializer::new(items.into_iter().map(inner)).deserialize_any(visitor),
            Value::Object(entries) => {
                let entries = entries.into_iter().map(|(key, value)| (inner(key.into()), inner(value)));
                MapDeserializer::new(entries).deserialize_any(visitor)
            }
            plain => plain.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: &'static str, names: Names, visitor: V) -> Result<V::Value, Error> {
        let Self(Value::Object(fields), unknown) = self else {
            return Err(Error::custom(format!("expected an object, found {:.64}", self.0.to_string())));
        };
        check_unknown(&fields, names, unknown)?;
        visitor.visit_map(Fields { rest: fields.into_iter(), next: Default::default(), names, unknown })
    }

    fn deserialize_enum<V: Visitor<'de>>(self, of: &'static str, names: Names, visitor: V) -> Result<V::Value, Error> {
        let known = self.0.as_str().and_then(|given| canonical_name(given, names));
        known.map_or(self.0, Value::from).deserialize_enum(of, names, visitor)
    }

    also_from_text! {
        deserialize_bool deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_u8 deserialize_u16
        deserialize_u32 deserialize_u64 deserialize_f32 deserialize_f64
    }

    forward_to_deserialize_any! {
        i128 u128 char str string bytes byte_buf unit unit_struct seq tuple tuple_struct map identifier ignored_any
    }
}

impl IntoDeserializer<'_, Error> for Reader<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

/// Map access for a struct's fields. Errors are prefixed with the field name.
struct Fields<'a> {
    rest: serde_json::map::IntoIter,
    next: (String, Value),
    names: Names,
    unknown: UnknownFields<'a>,
}

impl<'de> MapAccess<'de> for Fields<'_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let Some(next) = self.rest.next() else { return Ok(None) };
        self.next = next;
        seed.deserialize(Value::from(canonical_name(&self.next.0, self.names).unwrap_or(&self.next.0))).map(Some)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        let (name, value) = std::mem::take(&mut self.next);
        seed.deserialize(Reader(value, self.unknown)).map_err(|error| Error::custom(format!("{name}: {error}")))
    }
}

/// I1
fn canonical_name(given: &str, names: Names) -> Option<&'static str> {
    names.iter().copied().find(|name| name.eq_ignore_ascii_case(given))
}

/// I2
fn check_unknown(fields: &Map<String, Value>, names: Names, unknown: UnknownFields<'_>) -> Result<(), Error> {
    let present: Vec<&str> = fields.keys().filter_map(|key| canonical_name(key, names)).collect();
    let suggestion = |key: &str| nearest(key, names.iter().copied().filter(|name| !present.contains(name)));
    let hint = |suggestion: Option<&str>| match suggestion {
        Some(name) => format!("did you mean {name}?"),
        None => format!("known are {}", names.join(", ")),
    };
    for (key, value) in fields.iter().filter(|(key, _)| canonical_name(key, names).is_none()).take(UNKNOWN_MAX) {
        let UnknownFields::Reported(warnings) = unknown else {
            return Err(Error::custom(format!("Unknown property {key:.64}; {}", hint(suggestion(key)))));
        };
        if value.is_null() || warnings.is_full() {
            continue;
        }
        let suggestion = suggestion(key);
        if suggestion.is_some() || !is_empty(value) {
            warnings.add("unknown field", format!("unknown field '{key:.64}' is ignored; {}", hint(suggestion)));
        }
    }
    Ok(())
}

/// Client libraries send such values for fields that the user has not set.
fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(flag) => !flag,
        Value::Number(number) => number.as_f64() == Some(0.0),
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
    }
}

/// The known name that `given` most likely misspells.
fn nearest(given: &str, names: impl Iterator<Item = &'static str>) -> Option<&'static str> {
    let letters = |text: &str| -> String {
        text.chars()
            .take(LETTERS_MAX)
            .filter(char::is_ascii_alphanumeric)
            .map(|letter| letter.to_ascii_lowercase())
            .collect()
    };
    let given = letters(given);
    let near = names.filter_map(|name| {
        let known = letters(name);
        let steps = strsim::osa_distance(&given, &known);
        let begins = given.len() >= PREFIX_MIN && known.starts_with(&given);
        (begins || steps <= known.len() / 4).then_some((steps, name))
    });
    near.min().map(|(_, name)| name)
}
