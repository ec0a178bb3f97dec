//! The TOML configuration file. Unknown keys are errors that name the file, the line and the likely intended key.

use super::ConfigError;
use super::settings::Setting;
use tenancy::SettingType;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// One value of the file.
pub(super) struct TomlEntry {
    pub(super) setting: &'static Setting,
    /// A list is joined with commas.
    pub(super) value: String,
    /// `file:line: section.key`.
    pub(super) location: String,
}

/// The section whose keys may also appear at the top level.
const TOP: &str = "server";

/// Looks up a setting; `section` may be empty for `[server]`. Dashes count as underscores.
pub(super) fn find(section: &str, key: &str) -> Option<&'static Setting> {
    let section = if section.is_empty() { TOP } else { section };
    let key = key.replace('-', "_");
    Setting::all().find(|setting| setting.section == section && setting.key == key)
}

/// The error message for an unknown key, with a suggestion if one is close.
pub(super) fn unknown_key_message(section: &str, key: &str) -> String {
    let wanted = if section.is_empty() { key.to_owned() } else { format!("{section}.{key}") }.replace('-', "_");
    let names = Setting::all().map(|setting| {
        if section.is_empty() && setting.section == TOP {
            setting.key.to_owned()
        } else {
            format!("{}.{}", setting.section, setting.key)
        }
    });
    let nearest = names.map(|name| (strsim::levenshtein(&wanted, &name), name)).min();
    match nearest {
        Some((steps, name)) if steps <= 1 + wanted.len() / 4 => format!("unknown setting; did you mean {name}?"),
        _ => "unknown setting; the manual lists all settings in docs/reference/configuration.md".to_owned(),
    }
}

/// Parses a file.
pub(super) fn entries(source: &str, content: &str) -> Result<Vec<TomlEntry>, ConfigError> {
    let root = DeTable::parse(content).map_err(|error| {
        let line = error.span().map_or(1, |span| line_of(content, span.start));
        ConfigError::new(&format!("{source}:{line}"), error.message().to_owned())
    })?;
    let reader = Reader { source, content };
    let mut entries = Vec::new();
    for (key, value) in root.get_ref() {
        match value.get_ref() {
            DeValue::Table(section) => {
                for (inner, value) in section {
                    entries.push(reader.entry(key.get_ref(), inner, value)?);
                }
            }
            _ => entries.push(reader.entry("", key, value)?),
        }
    }
    Ok(entries)
}

struct Reader<'a> {
    source: &'a str,
    content: &'a str,
}

impl Reader<'_> {
    fn entry(
        &self,
        section: &str,
        key: &Spanned<std::borrow::Cow<'_, str>>,
        value: &Spanned<DeValue<'_>>,
    ) -> Result<TomlEntry, ConfigError> {
        let line = line_of(self.content, key.span().start);
        let dot = if section.is_empty() { "" } else { "." };
        let location = format!("{}:{line}: {section}{dot}{}", self.source, key.get_ref());
        let setting = find(section, key.get_ref())
            .ok_or_else(|| ConfigError::new(&location, unknown_key_message(section, key.get_ref())))?;
        let value = as_text(value.get_ref(), setting.value_type).ok_or_else(|| {
            let expected = match setting.value_type {
                SettingType::Boolean => "true or false",
                SettingType::Integer => "a whole number",
                SettingType::Number => "a number",
                SettingType::String | SettingType::Path => "a string in quotes",
                SettingType::List => "a list of strings in quotes",
            };
            ConfigError::new(&location, format!("expected {expected}, not this TOML {}", value.get_ref().type_str()))
        })?;
        Ok(TomlEntry { setting, value, location })
    }
}

/// The value in the form that all sources share. Only a setting that takes fractions takes a float.
fn as_text(value: &DeValue<'_>, expected: SettingType) -> Option<String> {
    match value {
        DeValue::String(text) => Some(text.to_string()),
        DeValue::Integer(number) if number.radix() == 10 => Some(number.as_str().to_owned()),
        DeValue::Float(number) if expected == SettingType::Number => Some(number.as_str().to_owned()),
        DeValue::Boolean(flag) => Some(flag.to_string()),
        DeValue::Array(items) => {
            let texts: Option<Vec<&str>> = items.iter().map(|item| item.get_ref().as_str()).collect();
            Some(texts?.join(","))
        }
        _ => None,
    }
}

fn line_of(content: &str, offset: usize) -> usize {
    content.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1
}
