//! Query string parsing and validation.

use crate::response::WebError;
use percent_encoding::percent_decode_str;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;

/// Names and values, decoded. An empty value counts as none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Query {
    values: BTreeMap<String, String>,
    /// The value of `key`, if it is not UTF-8.
    pub binary_key: Option<Vec<u8>>,
}

impl Query {
    pub(crate) fn parse(text: &str) -> Self {
        let mut values = BTreeMap::new();
        for (name, value) in form_urlencoded::parse(text.as_bytes()).into_owned().filter(|(_, value)| !value.is_empty())
        {
            // The first one counts, as in Pulsar.
            values.entry(name).or_insert(value);
        }
        let key = text.split('&').find_map(|pair| pair.strip_prefix("key=").filter(|value| !value.is_empty()));
        let key = key.map(|key| Vec::from_iter(percent_decode_str(&key.replace('+', " "))));
        Self { values, binary_key: key.filter(|key| str::from_utf8(key).is_err()) }
    }

    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    /// A Base64 value. Spaces are restored to plus signs, which clients often fail to percent-encode.
    pub(crate) fn base64(&self, name: &str) -> Option<String> {
        self.text(name).map(|text| text.trim().replace(' ', "+"))
    }

    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.text(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// A number within bounds.
    ///
    /// # Errors
    /// When it is not a number, or out of range.
    pub(crate) fn number<N>(&self, name: &str, bounds: RangeInclusive<N>) -> Result<Option<N>, WebError>
    where
        N: FromStr + PartialOrd + Display,
    {
        let Some(text) = self.text(name) else { return Ok(None) };
        let number = text.trim().parse().ok().filter(|number| bounds.contains(number));
        number.map(Some).ok_or_else(|| {
            let shown = shorten(text);
            WebError::bad_request(format!(
                "{name}={shown}: it takes a number from {} to {}",
                bounds.start(),
                bounds.end()
            ))
        })
    }

    /// One of several names.
    ///
    /// # Errors
    /// When it matches none of them.
    pub(crate) fn choice<T: Copy>(&self, name: &str, choices: &[(&str, T)]) -> Result<Option<T>, WebError> {
        let Some(text) = self.text(name) else { return Ok(None) };
        let found = choices.iter().find(|(word, _)| word.eq_ignore_ascii_case(text)).map(|(_, value)| *value);
        found.map(Some).ok_or_else(|| {
            let choices: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
            WebError::bad_request(format!("{name}={}: it takes one of {}", shorten(text), choices.join(", ")))
        })
    }
}

/// Truncates and sanitizes client text for quoting in an error.
pub(crate) fn shorten(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(100).collect()
}
