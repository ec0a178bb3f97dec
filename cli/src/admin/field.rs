//! Flags of admin commands: their syntax and their mapping to a request.

use serde_json::{Value, json};

/// The type of a flag's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Text,
    /// Comma-separated, becomes a list.
    List,
    /// One of these choices, case-insensitive; `choice=value` where the server uses another name.
    Choice(&'static str),
    /// Any number of these choices.
    Choices(&'static str),
    /// `key=value`, repeatable.
    Pair,
    /// `key=value,key=value`.
    Pairs,
    /// A file with an object in JSON or YAML.
    File,
    Number,
    Numbers,
    Fraction,
    /// Takes no value; stands for this boolean.
    Is(bool),
    /// Takes no value; stands for this string.
    Means(&'static str),
    /// `30s`, `10m`, `7d`; a bare number is seconds; −1 is unlimited.
    Seconds,
    /// Like `Seconds`, sent as milliseconds.
    Millis,
    /// Like `Seconds`, sent as whole minutes; a bare number is minutes.
    Minutes,
    /// `10K`, `5M`, `2G`, `1T`; −1 is unlimited.
    Bytes,
    /// Like `Bytes`, sent as whole MiB; a bare number is MiB.
    Mebibytes,
    /// A duration before now, or a date with an offset; sent as Unix milliseconds.
    Ago,
    /// A duration after now; sent as Unix milliseconds.
    Ahead,
    /// `ledger:entry`, `earliest` or `latest`.
    MessageId,
}

/// The part of the request that receives the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// Replaces `{key}` in the path.
    Path,
    Query,
    /// One key of the body; `a.b` is `b` inside of `a`.
    Key,
    /// The body itself.
    Body,
    /// Not sent; controls the command itself.
    Local,
}

/// Whether a flag is required.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Presence {
    Required,
    Optional,
    /// Exactly one of the verb's `Either` flags is required.
    Either,
    /// The value used if the flag is absent.
    Default(&'static str),
}

/// One flag.
#[derive(Clone, Copy, Debug)]
pub(super) struct Field {
    /// All spellings, including pulsar-admin's, separated by spaces.
    pub(super) flags: &'static str,
    pub(super) key: &'static str,
    pub(super) kind: Kind,
    pub(super) target: Target,
    pub(super) presence: Presence,
    pub(super) help: &'static str,
}

/// An optional key of the body.
pub(super) const fn key(flags: &'static str, key: &'static str, kind: Kind, help: &'static str) -> Field {
    Field { flags, key, kind, target: Target::Key, presence: Presence::Optional, help }
}

/// An optional query parameter.
pub(super) const fn query(flags: &'static str, key: &'static str, kind: Kind, help: &'static str) -> Field {
    Field { flags, key, kind, target: Target::Query, presence: Presence::Optional, help }
}

/// A required path parameter.
pub(super) const fn path(flags: &'static str, key: &'static str, kind: Kind, help: &'static str) -> Field {
    Field { flags, key, kind, target: Target::Path, presence: Presence::Required, help }
}

/// The required body.
pub(super) const fn body(flags: &'static str, kind: Kind, help: &'static str) -> Field {
    Field { flags, key: "", kind, target: Target::Body, presence: Presence::Required, help }
}

/// An optional flag that is not sent to the server.
pub(super) const fn local(flags: &'static str, key: &'static str, kind: Kind, help: &'static str) -> Field {
    Field { flags, key, kind, target: Target::Local, presence: Presence::Optional, help }
}

impl Field {
    pub(super) const fn optional(self) -> Self {
        Self { presence: Presence::Optional, ..self }
    }

    pub(super) const fn either(self) -> Self {
        Self { presence: Presence::Either, ..self }
    }

    pub(super) const fn with_flags(self, flags: &'static str) -> Self {
        Self { flags, ..self }
    }

    pub(super) fn name(&self) -> &'static str {
        self.flags.split(' ').next().unwrap_or_default()
    }

    pub(super) const fn required(self) -> Self {
        Self { presence: Presence::Required, ..self }
    }

    pub(super) const fn or(self, default: &'static str) -> Self {
        Self { presence: Presence::Default(default), ..self }
    }

    pub(super) const fn at(self, target: Target) -> Self {
        Self { target, ..self }
    }

    pub(super) fn has_flag(&self, flag: &str) -> bool {
        self.flags.split(' ').any(|own| own == flag)
    }

    pub(super) fn takes_value(&self) -> bool {
        !matches!(self.kind, Kind::Is(_) | Kind::Means(_))
    }

    /// The value placeholder in the help.
    pub(super) fn placeholder(&self) -> &'static str {
        match self.kind {
            Kind::Is(_) | Kind::Means(_) => "",
            Kind::Text => " TEXT",
            Kind::Choice(_) => " WORD",
            Kind::List | Kind::Choices(_) => " A,B",
            Kind::Pair => " KEY=VALUE",
            Kind::Pairs => " KEY=VALUE,…",
            Kind::File => " FILE",
            Kind::Number | Kind::Fraction => " N",
            Kind::Numbers => " N,M",
            Kind::Seconds | Kind::Millis | Kind::Minutes | Kind::Ago | Kind::Ahead => " TIME",
            Kind::Bytes | Kind::Mebibytes => " SIZE",
            Kind::MessageId => " LEDGER:ENTRY",
        }
    }

    /// `--size SIZE`, in brackets when it may be left out.
    pub(super) fn usage(&self) -> String {
        let text = format!("{}{}", self.name(), self.placeholder());
        if self.presence == Presence::Required { text } else { format!("[{text}]") }
    }

    /// Parses the flag's value.
    pub(super) fn value(&self, text: &str, now_ms: u64) -> Result<Value, String> {
        read(self.kind, text, now_ms).map_err(|rule| format!("{} {text}: {rule}", self.name()))
    }
}

impl Kind {
    /// The allowed values; empty for kinds without a fixed set.
    pub(super) fn choices(self) -> Vec<&'static str> {
        let (Self::Choice(words) | Self::Choices(words)) = self else { return Vec::new() };
        words.split(' ').filter_map(|word| word.split('=').next()).collect()
    }
}

/// The server's spelling of one of `words`.
pub(super) fn choose(words: &'static str, text: &str) -> Result<Value, String> {
    let plain = |word: &str| word.trim().to_ascii_lowercase().replace('-', "_");
    let mut pairs = words.split(' ').map(|word| word.split_once('=').unwrap_or((word, word)));
    let found = pairs.find(|(word, _)| plain(word) == plain(text)).map(|(_, value)| json!(value));
    found.ok_or_else(|| format!("use one of {}", Kind::Choice(words).choices().join(", ")))
}

fn duration(text: &str) -> Result<std::time::Duration, String> {
    crate::token::duration(&text.to_ascii_lowercase())
}

fn millis(text: &str) -> Result<u64, String> {
    duration(text).map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}

fn pair(text: &str) -> Result<(&str, &str), String> {
    text.split_once('=').filter(|(key, _)| !key.is_empty()).ok_or_else(|| "write KEY=VALUE".to_owned())
}

pub(super) fn read(kind: Kind, text: &str, now_ms: u64) -> Result<Value, String> {
    let integer = |text: &str| text.parse::<i64>().map_err(|_| "it is not a whole number".to_owned());
    if text == "-1" && matches!(kind, Kind::Seconds | Kind::Millis | Kind::Minutes | Kind::Bytes | Kind::Mebibytes) {
        return Ok(json!(-1));
    }
    let items = || text.split(',').map(str::trim).filter(|item| !item.is_empty());
    match kind {
        Kind::Text | Kind::File => Ok(json!(text)),
        Kind::List => Ok(items().collect()),
        Kind::Choice(words) => choose(words, text),
        Kind::Choices(words) => items().map(|item| choose(words, item)).collect(),
        Kind::Pair => pair(text).map(|(key, value)| json!({ key: value })),
        Kind::Pairs => items().map(pair).collect(),
        Kind::Number => integer(text).map(Value::from),
        Kind::Numbers => items().map(integer).collect(),
        Kind::Fraction => match text.parse::<f64>() {
            Ok(number) if number.is_finite() => Ok(json!(number)),
            _ => Err("it is not a number".to_owned()),
        },
        Kind::Is(value) if text.is_empty() => Ok(json!(value)),
        Kind::Is(value) => Ok(json!((choose("true false", text)? == "true") == value)),
        Kind::Means(word) if text.is_empty() => Ok(json!(word)),
        Kind::Means(_) => Err("it takes no value".to_owned()),
        Kind::Millis => millis(text).map(Value::from),
        Kind::Seconds => duration(text).map(|time| json!(time.as_secs())),
        Kind::Minutes => match integer(text) {
            Ok(minutes) => Ok(json!(minutes)),
            Err(_) => duration(text).map(|time| json!(time.as_secs().div_ceil(60))),
        },
        Kind::Bytes => size(text).map(|bytes| json!(bytes)),
        Kind::Mebibytes => match integer(text) {
            Ok(mebibytes) => Ok(json!(mebibytes)),
            Err(_) => size(text).map(|bytes| json!(bytes.div_ceil(1 << 20))),
        },
        Kind::Ago => match (chrono::DateTime::parse_from_rfc3339(text), millis(text)) {
            (Ok(date), _) => Ok(json!(date.timestamp_millis())),
            (_, Ok(ago)) => Ok(json!(now_ms.saturating_sub(ago))),
            (_, Err(rule)) => Err(format!("{rule}, or a date like 2026-06-28T16:53:08Z")),
        },
        Kind::Ahead => Ok(json!(now_ms.saturating_add(millis(text)?))),
        Kind::MessageId => message_id(text),
    }
}

fn size(text: &str) -> Result<u64, String> {
    let bad = || "write a size like 10K, 5M, 2G or 1T".to_owned();
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let shift = match unit.to_ascii_uppercase().trim_end_matches('B') {
        "" => 0,
        "K" => 10,
        "M" => 20,
        "G" => 30,
        "T" => 40,
        _ => return Err(bad()),
    };
    number.parse::<u64>().ok().and_then(|number| number.checked_mul(1 << shift)).ok_or_else(bad)
}

fn message_id(text: &str) -> Result<Value, String> {
    let id = |ledger: Value, entry: Value| Ok(json!({ "ledgerId": ledger, "entryId": entry, "partitionIndex": -1 }));
    match text {
        "earliest" | "-1:-1" => id(json!(-1), json!(-1)),
        "latest" => id(json!(i64::MAX), json!(i64::MAX)),
        _ => match text.split_once(':').map(|(ledger, entry)| (ledger.parse::<u64>(), entry.parse::<u64>())) {
            Some((Ok(ledger), Ok(entry))) => id(json!(ledger), json!(entry)),
            _ => Err("write LEDGER:ENTRY, earliest or latest".to_owned()),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(kind: Kind, text: &str) -> Result<Value, String> {
        read(kind, text, 10_000_000)
    }

    #[test]
    fn flag_values_convert_to_api_values() {
        assert_eq!(value(Kind::List, "a, b,"), Ok(json!(["a", "b"])));
        assert_eq!(value(Kind::Minutes, "3h"), Ok(json!(180)));
        assert_eq!(value(Kind::Minutes, "5"), Ok(json!(5)));
        assert_eq!(value(Kind::Minutes, "-1"), Ok(json!(-1)));
        assert_eq!(value(Kind::Bytes, "2G"), Ok(json!(2_147_483_648_u64)));
        assert_eq!(value(Kind::Mebibytes, "1G"), Ok(json!(1024)));
        assert_eq!(value(Kind::Ago, "1h"), Ok(json!(6_400_000)));
        assert_eq!(value(Kind::Ahead, "1h"), Ok(json!(13_600_000)));
        assert_eq!(value(Kind::MessageId, "3:4"), Ok(json!({ "ledgerId": 3, "entryId": 4, "partitionIndex": -1 })));
    }

    #[test]
    fn malformed_flag_values_are_rejected() {
        for (kind, text) in [(Kind::Number, "x"), (Kind::Bytes, "1X"), (Kind::MessageId, "3"), (Kind::Seconds, "soon")]
        {
            assert!(value(kind, text).is_err(), "{text}");
        }
    }
}
