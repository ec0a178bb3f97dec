//! Shared handling of namespace and topic policies: get, set or remove one key of a JSON record.
//!
//! A [`Policy`] gives the path segment, the record key and the shape of the value. The record's own type parses the value: it is
//! inserted as JSON and the record is deserialized again.
//!
//! **Out of scope**  Value validation (`policies::rules`), and policies without effect (`no_effect`).

use crate::HttpResponse;
use crate::handler::call::{Call, integer};
use crate::handler::step::Context;
use crate::http::response::{ApiError, bare, fields, json, without_nulls};
use crate::policies::no_effect::PolicySet;
use crate::policies::{offload, rules};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::collections::BTreeSet;

/// Which method sets a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Setter {
    Post,
    Put,
}

/// Where the value is stored in the record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Location {
    Field,
    /// In a map from cluster to value, under this region's name.
    PerCluster,
}

/// The JSON type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    /// An integer of at least `min`; `rule` is the error text for smaller values.
    Number {
        min: i64,
        rule: &'static str,
    },
    Flag,
    /// An enumerated string.
    Text,
    /// A user-chosen name, returned unquoted.
    Name,
    List,
    Object,
}

/// One policy.
pub(crate) struct Policy {
    /// The last path segment.
    pub path: &'static str,
    /// The key in the record's JSON.
    pub key: &'static str,
    pub location: Location,
    pub setter: Setter,
    pub shape: Shape,
}

/// The 404 for an unknown policy. It lists the valid ones.
pub(crate) fn unknown(owner: &str, word: &str, policies: impl Iterator<Item = &'static str>) -> ApiError {
    let shown: String = word.chars().take(64).collect();
    let names: BTreeSet<&str> = policies.collect();
    let names = names.into_iter().collect::<Vec<_>>().join(", ");
    ApiError::new(404, format!("{owner} has no policy '{shown}'; it has {names}"))
}

impl Policy {
    /// The value that a request sets in a record of type `T`; `None` removes the policy.
    pub(crate) fn requested<T: PolicySet>(
        &self,
        context: &Context<'_>,
        call: &Call,
        with: Setter,
    ) -> Result<Option<Value>, ApiError> {
        if self.setter != with {
            return Err(ApiError::new(405, format!("{} is set with the other of POST and PUT", self.path)));
        }
        // Pulsar's tools enable one policy without a body, and send some values in the query.
        let body = match (call.json()?, call.query_param(self.path)) {
            (body, _) if !body.is_null() && body != "" => body,
            _ if self.path == "dispatcherPauseOnAckStatePersistent" => Value::Bool(true),
            (body, from_query) => from_query.map_or(body, Value::from),
        };
        // Pulsar removes the policy too. Its Java client relies on that for this one policy.
        if body.is_null() && self.path != "deduplicationSnapshotInterval" {
            call.warnings.add_empty_policy(self.path);
        }
        self.validated::<T>(context, call, body)
    }

    /// Validates a value and returns it as a `T` stores it; `None` if it is unset.
    pub(crate) fn validated<T: PolicySet>(
        &self,
        context: &Context<'_>,
        call: &Call,
        body: Value,
    ) -> Result<Option<Value>, ApiError> {
        let Some(mut value) = self.coerce(body)? else { return Ok(None) };
        if self.path == "offloadPolicies" {
            offload::remove_credentials(call, &mut value);
        }
        let alone = match self.location {
            Location::Field => serde_json::json!({ self.key: value }),
            Location::PerCluster => serde_json::json!({ self.key: { "": value } }),
        };
        let record: T = call.read(alone, self.path).map_err(|error| match self.path {
            // This type validates its limits during deserialization.
            "geoDurability" => ApiError::bad_value(error.reason),
            _ => error,
        })?;
        let value = self.value(&fields(&record)?, "").cloned();
        let value = value.map(|value| rules::checked(context, call, self.path, value)).transpose()?;
        record.warn(context, call);
        Ok(value)
    }

    /// Adds a warning if the value being read has no effect.
    pub(crate) fn warn<T: PolicySet>(&self, context: &Context<'_>, call: &Call, value: Option<&Value>) {
        if let Ok(record) = self.replaced(&T::default(), "", value) {
            record.warn(context, call);
        }
    }

    /// The response that contains a value.
    pub(crate) fn render(&self, value: Value) -> HttpResponse {
        match (self.shape, value) {
            (Shape::Name, Value::String(name)) => bare(name),
            (_, value) => json(&without_nulls(value)),
        }
    }

    /// The value that is set, `None` when there is none.
    pub(crate) fn value<'a>(&self, fields: &'a Map<String, Value>, cluster: &str) -> Option<&'a Value> {
        let value = fields.get(self.key)?;
        let value = match self.location {
            Location::Field => value,
            Location::PerCluster => value.get(cluster)?,
        };
        (!value.is_null()).then_some(value)
    }

    /// The record with this policy set to `value`, or removed for `None`.
    ///
    /// # Errors
    /// 412 when the record's type refuses the value.
    pub(crate) fn replaced<T: Serialize + DeserializeOwned>(
        &self,
        record: &T,
        cluster: &str,
        value: Option<&Value>,
    ) -> Result<T, ApiError> {
        let mut fields = fields(record)?;
        let (object, key) = match self.location {
            Location::Field => (Some(&mut fields), self.key),
            Location::PerCluster => {
                (fields.entry(self.key).or_insert_with(|| Map::new().into()).as_object_mut(), cluster)
            }
        };
        if let Some(object) = object {
            match value {
                Some(value) => object.insert(key.to_owned(), value.clone()),
                None => object.remove(key),
            };
        }
        serde_json::from_value(Value::Object(fields))
            .map_err(|error| ApiError::bad_value(format!("invalid value of {}: {error}", self.path)))
    }

    /// Coerces a body to the policy's shape; `None` removes the policy.
    ///
    /// # Errors
    /// 400 for a wrong type, 412 for a value out of range.
    fn coerce(&self, body: Value) -> Result<Option<Value>, ApiError> {
        let wrong = |expected: &str| ApiError::new(400, format!("{} takes {expected}", self.path));
        let value = match (self.shape, body) {
            (_, Value::Null) => return Ok(None),
            (Shape::Number { min, rule }, body) => match integer(&body) {
                Some(number) if number >= min => Value::from(number),
                Some(_) => return Err(ApiError::bad_value(rule)),
                None => return Err(wrong("a whole number")),
            },
            (Shape::Flag, Value::Bool(flag)) => Value::Bool(flag),
            (Shape::Flag, Value::String(text)) if text.eq_ignore_ascii_case("true") => Value::Bool(true),
            (Shape::Flag, Value::String(text)) if text.eq_ignore_ascii_case("false") => Value::Bool(false),
            (Shape::Flag, _) => return Err(wrong("true or false")),
            (Shape::Text | Shape::Name, Value::String(text)) => Value::String(text),
            (Shape::Text | Shape::Name, _) => return Err(wrong("a text")),
            (Shape::List, Value::Array(list)) => Value::Array(list),
            (Shape::List, _) => return Err(wrong("a list")),
            (Shape::Object, Value::Object(object)) => Value::Object(object),
            (Shape::Object, _) => return Err(wrong("an object")),
        };
        Ok(Some(value))
    }
}
