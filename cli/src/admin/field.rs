//! Flags of admin commands: their syntax and their mapping to a request.

use client::admin::value::{Kind, read};
use serde_json::Value;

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
            Kind::Json => " JSON",
            Kind::Bool => " BOOL",
            Kind::File => " FILE",
            Kind::Number | Kind::Fraction => " N",
            Kind::Numbers => " N,M",
            Kind::Seconds | Kind::Millis | Kind::Minutes | Kind::Ago | Kind::Ahead => " TIME",
            Kind::Bytes | Kind::Mebibytes => " SIZE",
            Kind::MessageId | Kind::EntryId => " LEDGER:ENTRY",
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
