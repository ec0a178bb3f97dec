//! Takes typed settings out of a JSON object, and refuses those that remain.

use super::Runtime;
use base::TopicName;
use serde_json::{Map, Value};
use std::ops::RangeInclusive;

pub(super) struct Fields {
    pub runtime: Runtime,
    rest: Map<String, Value>,
    /// The path of the object, for messages.
    prefix: String,
    warnings: Vec<String>,
}

impl Fields {
    pub(super) fn new(object: &Value, runtime: Runtime) -> Self {
        let rest = object.as_object().cloned().unwrap_or_default();
        Self { runtime, rest, prefix: String::new(), warnings: Vec::new() }
    }

    pub(super) fn take<T>(
        &mut self,
        name: &str,
        expected: &str,
        read: impl FnOnce(&Value) -> Option<T>,
    ) -> Result<Option<T>, String> {
        let Some(value) = self.rest.shift_remove(name) else { return Ok(None) };
        read(&value).map(Some).ok_or_else(|| format!("{}{name} must be {expected}", self.prefix))
    }

    pub(super) fn text(&mut self, name: &str) -> Result<Option<String>, String> {
        self.take(name, "a string", |value| value.as_str().map(str::to_owned))
    }

    pub(super) fn topic(&mut self, name: &str) -> Result<Option<TopicName>, String> {
        self.take(name, "a topic", |value| TopicName::parse(value.as_str()?).ok())
    }

    pub(super) fn flag(&mut self, name: &str) -> Result<Option<bool>, String> {
        self.take(name, "true or false", Value::as_bool)
    }

    pub(super) fn number(&mut self, name: &str, range: RangeInclusive<u64>) -> Result<Option<u64>, String> {
        let expected = format!("a whole number from {} to {}", range.start(), range.end());
        self.take(name, &expected, |value| value.as_u64().filter(|number| range.contains(number)))
    }

    pub(super) fn choice(&mut self, name: &str, choices: &[&'static str]) -> Result<Option<&'static str>, String> {
        self.take(name, &format!("one of {}", choices.join(", ")), |value| spelling(value.as_str()?, choices))
    }

    pub(super) fn object(&mut self, name: &str) -> Result<Map<String, Value>, String> {
        Ok(self.take(name, "an object", |value| value.as_object().cloned())?.unwrap_or_default())
    }

    /// Reads the settings of an object. Pulsar has `customRuntimeOptions` as JSON text.
    pub(super) fn nested<T>(
        &mut self,
        name: &str,
        read: impl FnOnce(&mut Self) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        let object = |value: &Value| {
            value
                .as_object()
                .cloned()
                .or_else(|| serde_json::from_str(value.as_str().filter(|_| name == "customRuntimeOptions")?).ok())
        };
        let Some(rest) = self.take(name, "a JSON object", object)? else { return Ok(None) };
        let mut inner =
            Self { runtime: self.runtime, rest, prefix: format!("{}{name}.", self.prefix), warnings: Vec::new() };
        let result = read(&mut inner)?;
        self.warnings.extend(inner.finish()?);
        Ok(Some(result))
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.rest.keys().cloned().collect()
    }

    /// Settings that are read elsewhere. Returns those that are set; `false` counts as unset.
    pub(super) fn skip(&mut self, names: &[&str]) -> Vec<String> {
        let set = names.iter().filter(|name| self.rest.shift_remove(**name).is_some_and(|value| value != false));
        set.map(|name| format!("{}{name}", self.prefix)).collect()
    }

    /// Settings that these runtimes read themselves, and that others cannot follow.
    pub(super) fn only_for(&mut self, runtimes: &[Runtime], names: &[&str]) -> Result<(), String> {
        match self.skip(names).first().filter(|_| !runtimes.contains(&self.runtime)) {
            Some(name) => Err(format!("{name} is not supported for {}; remove it", self.runtime.plural())),
            None => Ok(()),
        }
    }

    /// Settings that tune Pulsar's Java runtime, and change no result.
    pub(super) fn tuning(&mut self, names: &[&str]) {
        if self.runtime == Runtime::Java {
            self.skip(names);
        }
        self.without_effect(names);
    }

    pub(super) fn without_effect(&mut self, names: &[&str]) {
        for name in self.skip(names) {
            self.warnings.push(format!("{name} has no effect on {}", self.runtime.plural()));
        }
    }

    /// Returns the warnings.
    pub(super) fn finish(self) -> Result<Vec<String>, String> {
        match self.rest.keys().next() {
            Some(name) => {
                Err(format!("the setting {}{name} is unknown; check its spelling, or remove it", self.prefix))
            }
            None => Ok(self.warnings),
        }
    }
}

/// The choice that differs from `text` only in case, dashes and underscores.
pub(super) fn spelling(text: &str, choices: &[&'static str]) -> Option<&'static str> {
    let plain = |text: &str| text.replace(['-', '_'], "").to_ascii_lowercase();
    choices.iter().copied().find(|choice| plain(choice) == plain(text))
}
