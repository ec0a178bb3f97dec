//! Conversion of a command's arguments to an HTTP request.

use super::field::{Field, Presence, Target};
use super::verbs::{Verb, placeholders};
use base::TopicName;
use client::admin::request::{Request, argument};
use client::admin::value::{Kind, scalar, suggestion};
use client::http::encode;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// A usage error message.
pub(super) type UsageError = String;

type FlagValues<'a> = Vec<(&'a Field, Value)>;

/// Parses the arguments after the noun and verb.
pub(super) fn read(verb: &Verb, words: &[String], now_ms: u64) -> Result<Request, UsageError> {
    let mut arguments = Vec::new();
    let mut given = FlagValues::new();
    let mut words = words.iter().map(String::as_str);
    while let Some(word) = words.next() {
        if word == "--" {
            arguments.extend(words.by_ref());
        } else if word == "-" || !word.starts_with('-') {
            arguments.push(word);
        } else {
            let (flag, inline) = word.split_once('=').map_or((word, None), |(flag, text)| (flag, Some(text)));
            let known = verb.fields.iter().flat_map(|field| field.flags.split(' '));
            let field = verb.field(flag).ok_or_else(|| format!("{flag} is unknown here{}", suggestion(flag, known)))?;
            let text = match inline {
                Some(text) => text,
                None if !field.takes_value() => "",
                None => words.next().ok_or_else(|| format!("{flag} needs a value"))?,
            };
            let value = field.value(text, now_ms)?;
            match given.iter_mut().find(|(own, _)| own.flags == field.flags) {
                Some((_, before)) => merge(before, value),
                None => given.push((field, value)),
            }
        }
    }
    apply_defaults(verb, &mut given, now_ms)?;
    build(verb, &arguments, given)
}

/// Merges arrays and objects; for other values the later one wins.
pub(super) fn merge(into: &mut Value, more: Value) {
    match (into, more) {
        (Value::Array(items), Value::Array(more)) => items.extend(more),
        (Value::Object(keys), Value::Object(more)) => keys.extend(more),
        (into, more) => *into = more,
    }
}

/// Adds default values and checks that required flags are present.
fn apply_defaults<'a>(verb: &'a Verb, given: &mut FlagValues<'a>, now_ms: u64) -> Result<(), UsageError> {
    let either: Vec<&str> =
        verb.fields.iter().filter(|field| field.presence == Presence::Either).map(Field::name).collect();
    if !either.is_empty() && given.iter().filter(|(field, _)| field.presence == Presence::Either).count() != 1 {
        return Err(format!("specify exactly one of {}", either.join(", ")));
    }
    for field in &verb.fields {
        match field.presence {
            _ if given.iter().any(|(own, _)| own.flags == field.flags) => (),
            Presence::Required => return Err(format!("{} is missing", field.usage())),
            Presence::Default(text) => given.push((field, field.value(text, now_ms)?)),
            Presence::Optional | Presence::Either => (),
        }
    }
    // In pulsar-admin, 0 bundles means the default number.
    given.retain(|(field, value)| field.key != "bundles.numBundles" || *value != 0);
    let has = |key: &str| given.iter().any(|(field, _)| field.key == key);
    if has("destinationBroker") && !has("bundle") {
        return Err("--destinationBroker needs --bundle".to_owned());
    }
    Ok(())
}

fn build(verb: &Verb, arguments: &[&str], given: FlagValues<'_>) -> Result<Request, UsageError> {
    let min = verb.arguments().filter(|name| verb.needs(name)).count();
    let max = verb.arguments().count();
    if !(min..=max).contains(&arguments.len()) {
        let at_most = if min < max { "at most " } else { "" };
        return Err(format!("it takes {at_most}{}, not {}", term::pluralize(max, "argument"), arguments.len()));
    }
    let mut parts: BTreeMap<&str, String> =
        verb.arguments().zip(arguments.iter().map(|&text| text.to_owned())).collect();
    let is_object =
        |field: &Field| field.target == Target::Key || (field.target, field.kind) == (Target::Body, Kind::Pair);
    let body = verb.fields.iter().any(is_object).then(|| json!({}));
    let mut request = Request { method: verb.method, body, local: json!(parts), ..Request::default() };
    let partition = parts.get("topic").and_then(|topic| TopicName::parse(topic).ok()?.partition());
    let mut query = Vec::new();
    for (field, mut value) in given {
        if let (Kind::MessageId, Some(partition)) = (field.kind, partition) {
            if value["partitionIndex"] != -1 && value["partitionIndex"] != partition {
                return Err(format!(
                    "{}: that message is in partition {}, not {partition}",
                    field.name(),
                    value["partitionIndex"]
                ));
            }
            value["partitionIndex"] = json!(partition);
        }
        if !matches!(field.target, Target::Key | Target::Body) {
            request.local[field.key] = value.clone();
        }
        match field.target {
            Target::Path => drop(parts.insert(field.key, scalar(&value))),
            Target::Query => {
                let values = if let Value::Array(values) = value { values } else { vec![value] };
                query.extend(values.iter().map(|value| format!("{}={}", field.key, encode(&scalar(value)))));
            }
            Target::Key => {
                *field.key.split('.').fold(request.body.get_or_insert_default(), |at, key| &mut at[key]) = value
            }
            Target::Body if field.kind == Kind::File => request.file = Some(scalar(&value)),
            Target::Body => merge(request.body.get_or_insert_default(), value),
            Target::Local => (),
        }
    }
    // The argument names a file of topics, not a topic.
    if !request.is("list") {
        request.path = path(verb, &parts)?;
    }
    if !query.is_empty() {
        request.path += &format!("?{}", query.join("&"));
    }
    Ok(request)
}

/// Selects the verb's path that has exactly these parameters, and fills them in.
fn path(verb: &Verb, parts: &BTreeMap<&str, String>) -> Result<String, UsageError> {
    let fits = |path: &&str| {
        placeholders(path).count() == parts.len() && placeholders(path).all(|name| parts.contains_key(name))
    };
    let path = verb.path.split('|').find(fits).ok_or_else(|| {
        let flags: Vec<&str> =
            verb.fields.iter().filter(|field| field.target == Target::Path).map(Field::name).collect();
        format!("{} go together", flags.join(" and "))
    })?;
    let path = if path.starts_with('/') { path.to_owned() } else { format!("/admin/v2/{path}") };
    parts.iter().try_fold(path, |path, (name, text)| Ok(path.replace(&format!("{{{name}}}"), &argument(name, text)?)))
}
