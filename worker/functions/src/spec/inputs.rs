//! The input topics and patterns of a function.

use super::Runtime;
use super::fields::Fields;
use base::{Domain, NamespaceName, TopicName};
use regex::bytes::{Regex, RegexBuilder};
use std::fmt;

const INPUTS_MAX: usize = 1000;
const PATTERNS_MAX: usize = 16;
/// Every worker compiles every pattern.
const PATTERN_BYTES_MAX: usize = 1000;
const COMPILED_PATTERN_BYTES_MAX: usize = 32 << 10;
const SCHEMA_TYPES: [&str; 18] = [
    "BYTES",
    "NONE",
    "AUTO_CONSUME",
    "STRING",
    "JSON",
    "AVRO",
    "PROTOBUF",
    "PROTOBUF_NATIVE",
    "BOOLEAN",
    "INT8",
    "INT16",
    "INT32",
    "INT64",
    "FLOAT",
    "DOUBLE",
    "DATE",
    "TIME",
    "TIMESTAMP",
];

#[derive(Clone, Debug)]
pub struct Input {
    pub source: Source,
    /// A message with a schema of another type fails.
    pub schema: Option<&'static str>,
    pub queue_size: Option<u32>,
}

#[derive(Clone, Debug)]
pub enum Source {
    Topic(TopicName),
    Pattern(Pattern),
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic(topic) => topic.fmt(f),
            Self::Pattern(pattern) => f.write_str(&pattern.text),
        }
    }
}

/// A regular expression for the names of a namespace's persistent topics.
#[derive(Clone, Debug)]
pub struct Pattern {
    pub namespace: NamespaceName,
    pub(super) text: String,
    local: Regex,
}

impl Pattern {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        if text.len() > PATTERN_BYTES_MAX {
            return Err(format!("a pattern has at most {PATTERN_BYTES_MAX} bytes; shorten it"));
        }
        let (namespace, local) = match text.trim_start_matches("persistent://").splitn(3, '/').collect::<Vec<_>>()[..] {
            [tenant, namespace, local] => (NamespaceName::new(tenant, namespace), local),
            _ => (NamespaceName::new("public", "default"), text),
        };
        let namespace =
            namespace.map_err(|_| format!("pattern '{text}' must be persistent://TENANT/NAMESPACE/REGEX"))?;
        let regex =
            RegexBuilder::new(&format!("^(?:{local})$")).unicode(false).size_limit(COMPILED_PATTERN_BYTES_MAX).build();
        let regex =
            regex.map_err(|error| format!("pattern '{text}' is not a supported regular expression: {error}"))?;
        Ok(Self { text: format!("persistent://{namespace}/{local}"), namespace, local: regex })
    }

    pub fn matches(&self, topic: &TopicName) -> bool {
        (topic.domain(), topic.namespace()) == (Domain::Persistent, &self.namespace)
            && self.local.is_match(topic.partitioned().local().as_bytes())
    }
}

impl Input {
    /// Whether a message that is published to `topic` can arrive through this input.
    pub fn overlaps(&self, topic: &TopicName) -> bool {
        match &self.source {
            Source::Topic(input) => input == topic || *input == topic.partitioned() || input.partitioned() == *topic,
            Source::Pattern(pattern) => pattern.matches(topic),
        }
    }

    pub(super) fn is_persistent(&self) -> bool {
        !matches!(&self.source, Source::Topic(topic) if !topic.is_persistent())
    }
}

/// Call it before patterns are compiled.
pub(super) fn check_counts(inputs: usize, patterns: usize) -> Result<(), String> {
    if inputs == 0 || inputs > INPUTS_MAX || patterns > PATTERNS_MAX {
        return Err(format!(
            "a function needs 1 to {INPUTS_MAX} inputs, of which at most {PATTERNS_MAX} are patterns: set inputs or topicsPattern"
        ));
    }
    Ok(())
}

pub(super) fn parse(fields: &mut Fields) -> Result<Vec<Input>, String> {
    let all = |specs: &mut Fields| {
        specs.names().iter().filter_map(|name| specs.nested(name, |fields| input(name, fields)).transpose()).collect()
    };
    Ok(fields.nested("inputSpecs", all)?.unwrap_or_default())
}

fn input(name: &str, fields: &mut Fields) -> Result<Input, String> {
    let source = match fields.flag("regexPattern")? {
        Some(true) => Source::Pattern(Pattern::parse(name)?),
        _ => Source::Topic(TopicName::parse(name).map_err(|error| error.to_string())?),
    };
    fields.only_for(&[Runtime::Python, Runtime::Java], &["serdeClassName", "schemaProperties"])?;
    fields.only_for(&[Runtime::Java], &["consumerProperties", "cryptoConfig", "messagePayloadProcessorConfig"])?;
    fields.tuning(&["poolMessages"]);
    let queue_size = fields.number("receiverQueueSize", 0..=100_000)?.map(|size| size.max(1) as u32);
    Ok(Input { source, schema: schema_type(fields, "schemaType")?, queue_size })
}

/// `None` for raw bytes, and for a class that the runtime resolves.
pub(super) fn schema_type(fields: &mut Fields, name: &str) -> Result<Option<&'static str>, String> {
    let kind = match fields.runtime {
        Runtime::Wasm => fields.choice(name, &SCHEMA_TYPES)?,
        _ => fields.text(name)?.and_then(|text| super::fields::spelling(&text, &SCHEMA_TYPES)),
    };
    Ok(kind.filter(|kind| !SCHEMA_TYPES[..3].contains(kind)))
}
