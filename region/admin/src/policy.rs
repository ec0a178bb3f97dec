//! What namespace and topic policies have in common: a value under a key of a JSON record, read, replaced or removed.
//!
//! **What**  A [`Policy`] row gives the path's word, the record's key and the shape of the value. Reading the
//! value is left to the record's own type: it is put into the record as JSON and the record is read again.
//!
//! **Not here**  Which values are refused (`policy_rules`), and which have no effect (`no_effect`).

use crate::answer::{Refusal, bare, json};
use crate::call::{Call, whole};
use crate::no_effect::PolicySet;
use crate::step::Context;
use crate::{HttpResponse, policy_rules};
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

/// Where in the record the value stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    Field,
    /// In a map from cluster to value, under this region's name.
    PerCluster,
}

/// What a value looks like.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    /// A whole number, at least `least`; `rule` is said of others.
    Number {
        least: i64,
        rule: &'static str,
    },
    Flag,
    /// One of a few words.
    Text,
    /// A name that somebody chose. It is answered bare.
    Name,
    List,
    Object,
}

/// One policy.
pub(crate) struct Policy {
    /// The last word of the path.
    pub path: &'static str,
    /// The key in the record's JSON.
    pub key: &'static str,
    pub place: Place,
    pub setter: Setter,
    pub shape: Shape,
}

/// The answer to a policy that `whose` does not have. It names those that there are.
pub(crate) fn unknown(whose: &str, word: &str, policies: impl Iterator<Item = &'static str>) -> Refusal {
    let shown: String = word.chars().take(64).collect();
    let names: BTreeSet<&str> = policies.collect();
    let names = names.into_iter().collect::<Vec<_>>().join(", ");
    Refusal::new(404, format!("{whose} has no policy '{shown}'; it has {names}"))
}

/// The record as a JSON object.
pub(crate) fn fields(record: &impl Serialize) -> Result<Map<String, Value>, Refusal> {
    match serde_json::to_value(record) {
        Ok(Value::Object(fields)) => Ok(fields),
        Ok(_) | Err(_) => Err(Refusal::new(500, "the policies cannot be shown as JSON")),
    }
}

/// Leaves out what is not set, as Pulsar does.
pub(crate) fn without_nulls(value: Value) -> Value {
    let Value::Object(fields) = value else { return value };
    fields.into_iter().filter(|(_, value)| !value.is_null()).map(|(key, value)| (key, without_nulls(value))).collect()
}

impl Policy {
    /// The value that a request sets in a record of type `T`; `None` removes the policy.
    pub(crate) fn given<T: PolicySet>(
        &self,
        context: &Context<'_>,
        call: &Call,
        with: Setter,
    ) -> Result<Option<Value>, Refusal> {
        if self.setter != with {
            return Err(Refusal::new(405, format!("{} is set with the other of POST and PUT", self.path)));
        }
        // Pulsar's tools switch one on without a body, and send some in the query.
        let body = match (call.json()?, call.asked(self.path)) {
            (body, _) if !body.is_null() && body != "" => body,
            _ if self.path == "dispatcherPauseOnAckStatePersistent" => Value::Bool(true),
            (body, asked) => asked.map_or(body, Value::from),
        };
        self.accepted::<T>(context, call, body)
    }

    /// A value as it is stored in a `T`; `None` when it says nothing.
    pub(crate) fn accepted<T: PolicySet>(
        &self,
        context: &Context<'_>,
        call: &Call,
        body: Value,
    ) -> Result<Option<Value>, Refusal> {
        let Some(value) = self.shaped(body)? else { return Ok(None) };
        let alone = match self.place {
            Place::Field => serde_json::json!({ self.key: value }),
            Place::PerCluster => serde_json::json!({ self.key: { "": value } }),
        };
        let record: T = call.read(alone, self.path).map_err(|refusal| match self.path {
            // Its type checks its limits while it is read.
            "geoDurability" => Refusal::bad_value(refusal.reason),
            _ => refusal,
        })?;
        let value = self.value(&fields(&record)?, "").cloned();
        let value = value.map(|value| policy_rules::checked(context, call, self.path, value)).transpose()?;
        record.warn(&call.warnings);
        Ok(value)
    }

    /// Warns the reader of a value that has no effect.
    pub(crate) fn warn<T: PolicySet>(&self, call: &Call, value: Option<&Value>) {
        if let Ok(record) = self.replaced(&T::default(), "", value) {
            record.warn(&call.warnings);
        }
    }

    /// The answer that shows a value.
    pub(crate) fn shown(&self, value: Value) -> HttpResponse {
        match (self.shape, value) {
            (Shape::Name, Value::String(name)) => bare(name),
            (_, value) => json(&without_nulls(value)),
        }
    }

    /// The value that is set, `None` when there is none.
    pub(crate) fn value<'a>(&self, fields: &'a Map<String, Value>, cluster: &str) -> Option<&'a Value> {
        let value = fields.get(self.key)?;
        let value = match self.place {
            Place::Field => value,
            Place::PerCluster => value.get(cluster)?,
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
    ) -> Result<T, Refusal> {
        let mut fields = fields(record)?;
        match (self.place, value) {
            (Place::Field, Some(value)) => {
                fields.insert(self.key.to_owned(), value.clone());
            }
            (Place::Field, None) => {
                fields.remove(self.key);
            }
            (Place::PerCluster, value) => {
                let entry = fields.entry(self.key).or_insert_with(|| Value::Object(Map::new()));
                if let Value::Object(by_cluster) = entry {
                    match value {
                        Some(value) => by_cluster.insert(cluster.to_owned(), value.clone()),
                        None => by_cluster.remove(cluster),
                    };
                }
            }
        }
        serde_json::from_value(Value::Object(fields))
            .map_err(|error| Refusal::bad_value(format!("invalid value of {}: {error}", self.path)))
    }

    /// Brings a body into the policy's shape; `None` removes the policy.
    ///
    /// # Errors
    /// 400 for another type, 412 with the rule.
    fn shaped(&self, body: Value) -> Result<Option<Value>, Refusal> {
        let wrong = |expected: &str| Refusal::new(400, format!("{} takes {expected}", self.path));
        let value = match (self.shape, body) {
            (_, Value::Null) => return Ok(None),
            (Shape::Number { least, rule }, body) => match whole(&body) {
                Some(number) if number >= least => Value::from(number),
                Some(_) => return Err(Refusal::bad_value(rule)),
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
