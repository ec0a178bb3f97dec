//! The built-in sources and sinks.

use client::admin::value::suggestion;
use connectors::framework::{Definition, Setting, Sink, Source};
use functions::spec::Runtime;

const SOURCES: &[&[Definition<dyn Source>]] = &[
    connectors::postgres::SOURCES,
    connectors::http::SOURCES,
    connectors::files::SOURCES,
    connectors::kafka::SOURCES,
    connectors::pulsar::SOURCES,
];
const SINKS: &[&[Definition<dyn Sink>]] = &[
    connectors::postgres::SINKS,
    connectors::http::SINKS,
    connectors::files::SINKS,
    connectors::kafka::SINKS,
    connectors::pulsar::SINKS,
];

/// Parts of the names of other systems' connectors, with the built-in one that does their job.
const REPLACEMENTS: [(&str, &str); 8] = [
    ("postgres", "postgres"),
    ("kafka", "kafka"),
    ("http", "http"),
    ("webhook", "http"),
    ("netty", "http"),
    ("file", "file"),
    ("cloud-storage", "object-store"),
    ("s3", "object-store"),
];

pub(crate) fn sources() -> impl Iterator<Item = &'static Definition<dyn Source>> + Send {
    SOURCES.iter().copied().flatten()
}

pub(crate) fn sinks() -> impl Iterator<Item = &'static Definition<dyn Sink>> + Send {
    SINKS.iter().copied().flatten()
}

/// What sources and sinks have in common.
#[derive(Clone, Copy)]
pub(crate) struct Builtin {
    pub name: &'static str,
    pub description: &'static str,
    pub settings: &'static [Setting],
}

impl Builtin {
    fn of<T: ?Sized>(definition: &Definition<T>) -> Self {
        Self { name: definition.name, description: definition.description, settings: definition.settings }
    }

    pub(crate) fn all(runtime: Runtime) -> Vec<Self> {
        if runtime == Runtime::Source { sources().map(Self::of).collect() } else { sinks().map(Self::of).collect() }
    }

    /// `given` is a type, or the name or URL of an archive.
    pub(crate) fn find(runtime: Runtime, given: &str) -> Result<Self, String> {
        let all = Self::all(runtime);
        let kind = runtime.kind();
        let given = given.trim().to_ascii_lowercase();
        let given = given.trim_start_matches("builtin://");
        if let Some(found) = all.iter().find(|builtin| builtin.name == given) {
            return Ok(*found);
        }
        // The rest of a URL may have credentials.
        let file = given.split('?').next().and_then(|path| path.rsplit(['/', '@']).next()).unwrap_or_default();
        let names: Vec<_> = all.iter().map(|builtin| builtin.name).collect();
        let hint = match REPLACEMENTS.iter().find(|(part, name)| file.contains(part) && names.contains(name)) {
            Some((_, name)) => format!(" (builtin://{name} does its job)"),
            None if file.contains('.') => String::new(),
            None => suggestion(file, names.iter().copied()),
        };
        Err(format!(
            "'{file:.100}' is not a built-in {kind}{hint}, and Meridian runs no connector archives: set {kind}Type to one of {}, \
             or use Kafka Connect with the Kafka port",
            names.join(", ")
        ))
    }
}
