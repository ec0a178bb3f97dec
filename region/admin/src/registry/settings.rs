//! Config and mode, of the registry and of single subjects.

use crate::registry::error::{Code, Error};
use crate::registry::record::{Object, Record, Setting};
use crate::registry::request::Request;
use crate::registry::state::Registry;
use serde_json::{Value, json};

pub(crate) const LEVEL: &str = "compatibilityLevel";
pub(crate) const MODE: &str = "mode";
pub(crate) const LEVELS: [&str; 7] =
    ["NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"];
const MODES: [&str; 4] = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"];

/// The subject's values over those of the registry, over the defaults.
pub(crate) fn effective(registry: &Registry, setting: Setting, subject: &str) -> Value {
    let (key, default) = if setting == Setting::Mode { (MODE, "READWRITE") } else { (LEVEL, "BACKWARD") };
    let mut values = json!({ key: registry.topic_defaults.get(key).unwrap_or(&default) });
    for (key, value) in ["", subject].into_iter().filter_map(|subject| registry.setting(setting, subject)).flatten() {
        if values[key] != "READONLY_OVERRIDE" {
            values[key] = value.clone();
        }
    }
    values
}

/// The subject's mode, unless it forbids changes.
pub(crate) fn writable_mode(registry: &Registry, subject: &str) -> Result<Value, Error> {
    let mode = effective(registry, Setting::Mode, subject)[MODE].take();
    if mode.as_str().is_some_and(|mode| mode.starts_with("READONLY")) {
        let object = if subject.is_empty() { "The registry".to_owned() } else { format!("Subject {subject}") };
        return Err(Code::NotPermitted.with(format!("{object} is in read-only mode: set the mode to READWRITE")));
    }
    Ok(mode)
}

/// Appends a record if the values differ.
pub(crate) fn store(registry: &mut Registry, setting: Setting, subject: &str, values: Object) {
    if registry.setting(setting, subject).cloned().unwrap_or_default() != values {
        registry.append(Record::Set { setting, subject: subject.to_owned(), values });
    }
}

pub(crate) fn get(registry: &Registry, request: &Request, setting: Setting) -> Result<Value, Error> {
    let subject = &request.subject;
    if subject.is_empty() || request.flag("defaultToGlobal") || registry.setting(setting, subject).is_some() {
        return Ok(effective(registry, setting, subject));
    }
    let (code, name) = if setting == Setting::Mode {
        (Code::NoSubjectMode, MODE)
    } else {
        (Code::NoSubjectConfig, "compatibility level")
    };
    Err(code.with(format!(
        "Subject '{subject}' has no {name} of its own: set defaultToGlobal=true for the one that applies"
    )))
}

/// Returns the previous values.
pub(crate) fn delete(registry: &mut Registry, request: &Request, setting: Setting) -> Result<Value, Error> {
    let before = get(registry, request, setting).map_err(|error| Code::SubjectNotFound.with(error.message))?;
    if setting == Setting::Config {
        writable_mode(registry, &request.subject)?;
    }
    store(registry, setting, &request.subject, Object::new());
    Ok(before)
}

fn one_of(names: &[&str], value: &Value, code: Code) -> Result<Value, Error> {
    let found = names.iter().find(|name| value.as_str().is_some_and(|given| name.eq_ignore_ascii_case(given)));
    found
        .map(|name| json!(name))
        .ok_or_else(|| code.with(format!("{:.100} is not one of {}", value.to_string(), names.join(", "))))
}

pub(crate) fn set_config(registry: &mut Registry, request: &Request) -> Result<Value, Error> {
    request.check_subject()?;
    writable_mode(registry, &request.subject)?;
    let mut given: Object = request.json()?;
    given.retain(|_, value| !value.is_null());
    let mut values = registry.setting(Setting::Config, &request.subject).cloned().unwrap_or_default();
    for (key, value) in &given {
        match key.as_str() {
            "compatibility" | LEVEL => values.insert(LEVEL.to_owned(), one_of(&LEVELS, value, Code::InvalidConfig)?),
            "normalize" if value.is_boolean() => values.insert(key.clone(), value.clone()),
            _ => {
                return Err(Code::InvalidConfig
                    .with(format!("'{key}' is not supported: set compatibility, or normalize to true or false")));
            }
        };
    }
    store(registry, Setting::Config, &request.subject, values);
    Ok(given.into())
}

pub(crate) fn set_mode(registry: &mut Registry, request: &Request) -> Result<Value, Error> {
    request.check_subject()?;
    let subject = &request.subject;
    let mode = one_of(&MODES, &request.json::<Value>()?[MODE], Code::InvalidMode)?;
    let starts_import = mode == "IMPORT" && effective(registry, Setting::Mode, subject)[MODE] != mode;
    let existing = if subject.is_empty() { registry.all(false).next() } else { registry.latest(subject) };
    if starts_import && !request.flag("force") && existing.is_some() {
        return Err(
            Code::NotPermitted.with("cannot start an import, because schemas exist: delete them, or set force=true")
        );
    }
    let values = Object::from_iter([(MODE.to_owned(), mode)]);
    store(registry, Setting::Mode, subject, values.clone());
    Ok(values.into())
}
