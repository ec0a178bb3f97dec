//! Validates what a user gives against a connector's list of settings. No error shows a value, which may be a secret.

use crate::framework::{Error, Presence, Setting, SettingType, Settings};
use client::admin::value::suggestion;
use serde_json::{Map, Value};

impl Setting {
    pub const fn new(name: &'static str, kind: SettingType, presence: Presence, help: &'static str) -> Self {
        Self { name, kind, presence, help }
    }

    /// Also true for a URL with a password, and for headers with credentials.
    fn is_secret(&self, value: &Value) -> bool {
        let has_any = |text: &str, words: &[&str]| words.iter().any(|word| text.to_ascii_lowercase().contains(word));
        match (self.kind, value.as_str()) {
            (SettingType::Secret, _) => true,
            (SettingType::Map, _) => {
                has_any(&value.to_string(), &["auth", "token", "secret", "password", "key", "cookie"])
            }
            (SettingType::Text, Some(text)) => {
                text.contains("://") && has_any(text, &["@", "password=", "token=", "secret=", "key=", "sig=", "code="])
            }
            _ => false,
        }
    }

    fn convert(&self, value: &Value) -> Result<Value, Error> {
        let text = scalar(value);
        let word = text.as_deref().map(str::trim);
        // A secret's file, and a flag of the command line, have lists and objects as text.
        let parsed = word.and_then(|word| serde_json::from_str::<Value>(word).ok());
        let structured = parsed.as_ref().unwrap_or(value);
        let (converted, expected) = match self.kind {
            SettingType::Text | SettingType::Secret => (text.clone().map(Value::from), "a string".to_owned()),
            SettingType::Flag => (
                word.and_then(|word| word.to_ascii_lowercase().parse::<bool>().ok()).map(Value::from),
                "true or false".to_owned(),
            ),
            SettingType::Number(least, greatest) => {
                // Java's tools send 5432 as 5432.0.
                let number = word.and_then(|word| word.strip_suffix(".0").unwrap_or(word).parse::<u64>().ok());
                let number = number.filter(|number| (least..=greatest).contains(number));
                (number.map(Value::from), format!("a whole number from {least} to {greatest}"))
            }
            SettingType::Choice(choices) => {
                let choice = choices.iter().find(|choice| word.is_some_and(|word| plain(word) == plain(choice)));
                (choice.map(|choice| Value::from(*choice)), format!("one of {}", choices.join(", ")))
            }
            SettingType::List => {
                let items = match structured {
                    Value::Array(items) => items.iter().map(scalar).collect(),
                    _ => word.map(|word| word.split(',').map(str::trim).filter(|item| !item.is_empty()).collect()),
                };
                (items, "a list of strings".to_owned())
            }
            SettingType::Map => {
                let entry = |(name, value): (&String, &Value)| Some((name.clone(), scalar(value)?));
                (
                    structured.as_object().and_then(|map| map.iter().map(entry).collect()),
                    "an object of strings".to_owned(),
                )
            }
        };
        converted.ok_or_else(|| format!("the setting {} must be {expected}", self.name).into())
    }
}

fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    }
}

fn plain(name: &str) -> String {
    name.trim().replace(['-', '_', '.'], "").to_ascii_lowercase()
}

fn find<'a>(known: &'a [Setting], name: &str) -> Result<&'a Setting, Error> {
    let wanted = plain(name);
    let names = || known.iter().map(|setting| setting.name);
    known.iter().find(|setting| plain(setting.name) == wanted).ok_or_else(|| {
        let all = names().collect::<Vec<_>>().join(", ");
        format!("the setting {name:.64} is unknown{}; the settings are {all}", suggestion(name, names())).into()
    })
}

/// Corrects the names in `configs` and `secrets`, and moves all secrets to the latter.
pub fn separate_secrets(
    known: &[Setting],
    configs: Settings,
    secrets: Settings,
) -> Result<(Settings, Settings), Error> {
    let mut shown = Map::new();
    let mut hidden = Map::new();
    let given = configs.into_iter().map(|entry| (entry, false)).chain(secrets.into_iter().map(|entry| (entry, true)));
    for ((name, value), is_secret) in given.filter(|((_, value), _)| !value.is_null()) {
        let setting = find(known, &name)?;
        let name = setting.name.to_owned();
        if shown.contains_key(&name) || hidden.contains_key(&name) {
            return Err(format!("the setting {name} is given twice; keep one in configs or in secrets").into());
        }
        match value {
            _ if !is_secret && !setting.is_secret(&value) => shown.insert(name, value),
            Value::String(_) => hidden.insert(name, value),
            Value::Object(_)
                if !matches!(setting.kind, SettingType::Map) || (is_secret && value["path"].is_string()) =>
            {
                hidden.insert(name, value)
            }
            _ => hidden.insert(name, value.to_string().into()),
        };
    }
    Ok((shown, hidden))
}

/// Converts the values, and adds the defaults.
pub fn validate(known: &[Setting], given: &Settings) -> Result<Settings, Error> {
    given.keys().try_for_each(|name| find(known, name).map(drop))?;
    let mut settings = Map::new();
    for setting @ Setting { name, help, .. } in known {
        let is_set = |value: &&Value| **value != "" || matches!(setting.presence, Presence::Default(_));
        let value = match (given.get(*name).filter(is_set), setting.presence) {
            (Some(value), _) => setting.convert(value)?,
            (None, Presence::Default(text)) => setting.convert(&text.into())?,
            (None, Presence::Optional) => continue,
            (None, Presence::Required) => return Err(format!("the setting {name} is missing: {help}").into()),
        };
        settings.insert((*name).to_owned(), value);
    }
    Ok(settings)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const KNOWN: &[Setting] = &[
        Setting::new("url", SettingType::Text, Presence::Required, "where"),
        Setting::new("password", SettingType::Secret, Presence::Optional, ""),
        Setting::new("port", SettingType::Number(1, 9), Presence::Default("5"), ""),
        Setting::new("sslMode", SettingType::Choice(&["verify-full"]), Presence::Optional, ""),
        Setting::new("tables", SettingType::List, Presence::Optional, ""),
        Setting::new("headers", SettingType::Map, Presence::Optional, ""),
    ];

    /// The names of the secrets, and the settings.
    fn read(configs: Value) -> Result<(Vec<String>, Value), Error> {
        let (mut all, hidden) = separate_secrets(KNOWN, serde_json::from_value(configs).unwrap(), Map::new())?;
        all.extend(hidden.clone());
        Ok((hidden.keys().cloned().collect(), validate(KNOWN, &all)?.into()))
    }

    #[test]
    fn other_spellings_give_the_same_settings() {
        let given = json!({"URL": "a", "port": 7.0, "ssl_mode": "VERIFY_FULL", "tables": "a, b,", "password": null});
        let expected = json!({"url": "a", "port": 7, "sslMode": "verify-full", "tables": ["a", "b"]});
        assert_eq!(read(given).unwrap(), (Vec::new(), expected));
    }

    #[test]
    fn credentials_become_secrets_wherever_they_are_given() {
        let given = json!({"url": "x://me:pw@host", "password": "12", "headers": {"X-Api-Key": "k"}, "port": 5});
        assert_eq!(read(given.clone()).unwrap(), (["url", "password", "headers"].map(String::from).into(), given));
    }

    #[test]
    fn an_error_names_the_setting_and_not_the_value() {
        for (given, expected) in [
            (json!({"pasword": "sesame"}), "did you mean password?"),
            (json!({"url": ""}), "url is missing: where"),
            (json!({"url": "a", "port": "sesame"}), "from 1 to 9"),
            (json!({"url": "a", "Url": "sesame"}), "given twice"),
        ] {
            let error = read(given).unwrap_err().text;
            assert!(error.contains(expected) && !error.contains("sesame"), "{error}");
        }
    }
}
