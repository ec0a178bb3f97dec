//! Fields of client JSON, converted between scalar types as Jackson does in Pulsar. `null` always means absent.

use crate::query::shorten;
use crate::text::Json;
use serde::de::{Deserialize, Deserializer, Error};
use std::collections::BTreeMap;

/// A string, number or boolean as its text; `None` for `null`.
struct Scalar(Option<String>);

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        match Json::deserialize(from)? {
            Json::Null => Ok(Self(None)),
            Json::Other(text) if text.starts_with(['[', '{']) => {
                Err(Error::custom(format!("expected a string, number or boolean, not {}", shorten(&text))))
            }
            Json::Text(text) | Json::Other(text) => Ok(Self(Some(text))),
        }
    }
}

pub(crate) fn text<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    Ok(Scalar::deserialize(from)?.0)
}

pub(crate) fn texts<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    let list = Option::<Vec<Scalar>>::deserialize(from)?.unwrap_or_default();
    Ok(list.into_iter().filter_map(|value| value.0).collect())
}

pub(crate) fn properties<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeMap<String, String>, D::Error> {
    let map = Option::<BTreeMap<String, Scalar>>::deserialize(from)?.unwrap_or_default();
    Ok(map.into_iter().filter_map(|(name, value)| Some((name, value.0?))).collect())
}

/// A number, or one in a string. A fraction is cut off, and an empty string means absent.
pub(crate) fn integer<'de, D: Deserializer<'de>, N: TryFrom<i128>>(from: D) -> Result<Option<N>, D::Error> {
    let Some(text) = text(from)?.filter(|text| !text.trim().is_empty()) else { return Ok(None) };
    let truncated = || text.trim().parse::<f64>().ok().filter(|real| real.is_finite()).map(|real| real as i128);
    let number = text.trim().parse::<i128>().ok().or_else(truncated).and_then(|number| N::try_from(number).ok());
    number.map(Some).ok_or_else(|| Error::custom(format!("expected an integer in range, not {}", shorten(&text))))
}

/// A boolean, one in a string, or an integer that is true unless it is 0.
pub(crate) fn boolean<'de, D: Deserializer<'de>>(from: D) -> Result<bool, D::Error> {
    match text(from)?.unwrap_or_default().trim().to_ascii_lowercase().as_str() {
        "" | "false" => Ok(false),
        "true" => Ok(true),
        other => match other.parse::<i64>() {
            Ok(number) => Ok(number != 0),
            Err(_) => Err(Error::custom(format!("expected true or false, not {}", shorten(other)))),
        },
    }
}
