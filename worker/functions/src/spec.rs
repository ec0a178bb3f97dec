//! A function's settings: Pulsar's FunctionConfig, validated.
//!
//! **Invariants**
//! - I1  every setting takes effect, causes a warning, or is refused.
//!
//! **Tests**  `spec/tests.rs`.

mod connector;
mod fields;
mod inputs;
mod json;
mod resources;
#[cfg(test)]
mod tests;

pub use connector::normalize_connector;
pub use inputs::{Input, Pattern, Source};
pub use json::{differences, merge, normalize, redact, restore_secrets};

pub use entry::message::Batching;

use crate::guest::Limits;
use crate::window::{Clock, WindowSpec};
use base::{SubscriptionName, TopicName};
use fields::Fields;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

const PARALLELISM_MAX: u64 = 256;
const WINDOW_MAX: u64 = 1 << 40;
const UNORDERED_INSTANCES: &str =
    "the instances of this step share its messages in no order; set retainOrdering to true, or to false to accept that";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Runtime {
    Wasm,
    Python,
    Java,
    /// Built-in connectors.
    Source,
    Sink,
}

impl Runtime {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Wasm => "WASM",
            Self::Python => "PYTHON",
            Self::Java => "JAVA",
            Self::Source => "SOURCE",
            Self::Sink => "SINK",
        }
    }

    /// What users call a function of this runtime.
    pub fn kind(self) -> &'static str {
        match self {
            Self::Wasm | Self::Python | Self::Java => "function",
            Self::Source => "source",
            Self::Sink => "sink",
        }
    }

    pub fn is_connector(self) -> bool {
        matches!(self, Self::Source | Self::Sink)
    }

    fn plural(self) -> String {
        if self.is_connector() { format!("{}s", self.kind()) } else { format!("{} functions", self.as_str()) }
    }

    pub fn missing_worker(self) -> String {
        let flags = match self {
            Self::Wasm | Self::Source | Self::Sink => "--worker",
            Self::Python => "--process-functions",
            Self::Java => "--process-functions and --java-runtime",
        };
        format!("no worker runs {}: the operator allows them with {flags}", self.plural())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    AtLeastOnce,
    AtMostOnce,
    EffectivelyOnce,
    Manual,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    None,
    Key,
    Partition,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Secret {
    Literal(String),
    /// A file below the tenant's directory of secrets.
    File {
        path: String,
        key: String,
    },
}

#[derive(Clone, Debug)]
pub struct Spec {
    pub runtime: Runtime,
    pub file_name: String,
    /// The type of a connector; empty for a function.
    pub builtin: String,
    pub pipeline: Option<String>,
    pub inputs: Vec<Input>,
    pub subscription: String,
    pub starts_at_earliest: bool,
    pub cleanup_subscription: bool,
    pub skip_to_latest: bool,
    pub output: Option<TopicName>,
    pub output_schema: Option<&'static str>,
    pub batching: Batching,
    pub forwards_properties: bool,
    /// The output has the schema of its input.
    pub forwards_schema: bool,
    pub log_topic: Option<TopicName>,
    pub guarantee: Guarantee,
    pub order: Order,
    /// The default of a pipeline's step: a failed message holds back only those that depend on it, and delays are honoured.
    pub has_pipeline_order: bool,
    /// The retries of a failed message, and its topic afterwards. `None` retries without end.
    pub dead_letters: Option<(u64, TopicName)>,
    pub window: Option<WindowSpec>,
    pub parallelism: u32,
    pub limits: Limits,
    pub user_config: Map<String, Value>,
    pub secrets: BTreeMap<String, Secret>,
    pub warnings: Vec<String>,
}

impl Spec {
    /// Reads the result of [`normalize`] or [`normalize_connector`].
    ///
    /// # Errors
    /// The first setting that is invalid, unknown or unsupported.
    pub fn parse(config: &Value) -> Result<Self, String> {
        for (field, runtime) in [("sourceType", Runtime::Source), ("sinkType", Runtime::Sink)] {
            if config.get(field).is_some() {
                return connector::parse(config, runtime);
            }
        }
        let (runtime, file_name) = json::runtime_of(config)?;
        let mut fields = Fields::new(config, runtime);
        fields.skip(&["tenant", "namespace", "name", "runtime", "wasm", "py", "jar"]);
        let guarantee = guarantee(&mut fields)?;
        let mut spec = Self {
            runtime,
            file_name,
            builtin: String::new(),
            pipeline: fields.text("pipeline")?,
            inputs: inputs::parse(&mut fields)?,
            subscription: fields.text("subName")?.unwrap_or_default(),
            starts_at_earliest: fields.choice("subscriptionPosition", &["Latest", "Earliest"])? == Some("Earliest"),
            cleanup_subscription: fields.flag("cleanupSubscription")?.unwrap_or(true),
            skip_to_latest: fields.flag("skipToLatest")?.unwrap_or(false),
            output: fields.topic("output")?,
            output_schema: inputs::schema_type(&mut fields, "outputSchemaType")?,
            batching: batching(&mut fields)?,
            forwards_properties: fields.flag("forwardSourceMessageProperty")?.unwrap_or(true),
            forwards_schema: fields.flag("forwardSourceSchema")?.unwrap_or(false),
            log_topic: fields.topic("logTopic")?,
            guarantee,
            order: order(&mut fields, guarantee)?,
            has_pipeline_order: false,
            dead_letters: dead_letters(&mut fields)?,
            window: fields.nested("windowConfig", window)?.flatten(),
            parallelism: fields.number("parallelism", 1..=PARALLELISM_MAX)?.unwrap_or(1) as u32,
            limits: resources::limits(&mut fields)?,
            user_config: fields.object("userConfig")?,
            secrets: resources::secrets(&mut fields)?,
            warnings: Vec::new(),
        };
        let classes = ["className", "outputSerdeClassName", "inputTypeClassName", "outputTypeClassName"];
        fields.only_for(&[Runtime::Python, Runtime::Java], &classes)?;
        fields.only_for(&[Runtime::Java], &["customSchemaOutputs", "runtimeFlags"])?;
        fields.only_for(&[], &["functionType", "exposePulsarAdminClientEnabled"])?;
        fields.tuning(&["maxPendingAsyncRequests"]);
        fields.without_effect(&["pulsarClientMemoryLimit", "clientApi"]);
        spec.warnings = fields.finish()?; // I1
        if spec.window.is_some() {
            spec.order = Order::Partition;
        }
        let names_order = ["retainOrdering", "retainKeyOrdering"].iter().any(|name| config.get(name).is_some());
        if spec.pipeline.is_some() && spec.order == Order::None && !names_order {
            spec.order_by_default();
        }
        // The next function of a pipeline may order by key too.
        spec.batching.by_key |= spec.order == Order::Key;
        spec.check()?;
        Ok(spec)
    }

    fn order_by_default(&mut self) {
        if self.runtime == Runtime::Java {
            self.warnings.push(
                "Pulsar's Java runtime retries a message after later ones; to keep the order, set processingGuarantees to \
                 EFFECTIVELY_ONCE, or else set retainOrdering to false"
                    .to_owned(),
            );
        } else if self.guarantee != Guarantee::AtMostOnce {
            self.order = Order::Partition;
            self.has_pipeline_order = true;
        } else if self.parallelism > 1 {
            self.warnings.push(UNORDERED_INSTANCES.to_owned());
        }
    }

    /// A step that was created before pipelines were ordered keeps its Shared subscription, and so all its instances stay busy.
    pub fn adapt_to(&mut self, is_ordered_by_default: bool) {
        if self.has_pipeline_order && !is_ordered_by_default {
            self.order = Order::None;
            self.has_pipeline_order = self.parallelism == 1;
            self.warnings.extend((self.parallelism > 1).then(|| UNORDERED_INSTANCES.to_owned()));
        }
    }

    fn check(&mut self) -> Result<(), String> {
        SubscriptionName::parse(&self.subscription).map_err(|error| format!("subName: {error}"))?;
        if let Some(topic) = self.destinations().find(|topic| self.consumes(topic)) {
            return Err(format!(
                "the function would feed itself: it consumes {topic} and publishes to it; use another topic"
            ));
        }
        if self.forwards_schema
            && (self.runtime == Runtime::Java || self.window.is_some() || self.output_schema.is_some())
        {
            return Err(
                "forwardSourceSchema does not work with Java, windows or outputSchemaType; remove it".to_owned()
            );
        }
        if self.window.is_some() && matches!(self.guarantee, Guarantee::Manual | Guarantee::AtMostOnce) {
            return Err("a function with windows needs the guarantee ATLEAST_ONCE or EFFECTIVELY_ONCE".to_owned());
        }
        if self.guarantee == Guarantee::AtMostOnce
            && self.dead_letters.as_ref().is_some_and(|(retries, _)| *retries > 0)
        {
            return Err("ATMOST_ONCE never retries a message: set maxMessageRetries to 0, or remove it".to_owned());
        }
        if self.is_transactional()
            && !(self.inputs.iter().all(Input::is_persistent) && self.output.iter().all(TopicName::is_persistent))
        {
            return Err("EFFECTIVELY_ONCE and windows need persistent input and output topics".to_owned());
        }
        if self.runtime == Runtime::Java && self.guarantee == Guarantee::EffectivelyOnce {
            self.warnings.push(
                "Pulsar's Java runtime implements EFFECTIVELY_ONCE by deduplication: enable it on the output topic. State is \
                 updated at least once"
                    .to_owned(),
            );
        }
        Ok(())
    }

    /// Whether the worker commits outputs, state and acknowledgements in one transaction.
    pub fn is_transactional(&self) -> bool {
        self.runtime != Runtime::Java && (self.guarantee == Guarantee::EffectivelyOnce || self.window.is_some())
    }

    /// Whether it processes the changes of a database table in their order, across keys.
    pub fn orders_changes(&self) -> bool {
        self.order == Order::Partition
            || (self.parallelism == 1 && (self.order == Order::Key || self.has_pipeline_order))
    }

    /// Whether it finishes the inputs of a partition and publishes their outputs in order, which sequence numbers need.
    pub fn relays_numbers(&self) -> bool {
        self.order == Order::Partition
            && matches!(self.guarantee, Guarantee::AtLeastOnce | Guarantee::EffectivelyOnce)
            && self.window.is_none()
            && !self.batching.by_key
    }

    pub fn consumes(&self, topic: &TopicName) -> bool {
        self.inputs.iter().any(|input| input.overlaps(topic))
    }

    /// The topics to which the settings have it publish.
    pub fn destinations(&self) -> impl Iterator<Item = &TopicName> {
        let late = self.window.as_ref().and_then(WindowSpec::late_topic);
        let dead_letters = self.dead_letters.as_ref().map(|(_, topic)| topic);
        [self.output.as_ref(), self.log_topic.as_ref(), dead_letters, late].into_iter().flatten()
    }

    /// # Errors
    /// The update would lose messages.
    pub fn check_update(&self, old: &Self) -> Result<(), String> {
        let rule = if self.subscription != old.subscription && !self.starts_at_earliest {
            "subName changes only with subscriptionPosition Earliest, because the backlog would be skipped"
        } else if old.window.is_some() && (self.window != old.window || self.parallelism < old.parallelism) {
            "windowConfig cannot change and parallelism cannot fall, because open windows would be lost"
        } else {
            return Ok(());
        };
        Err(format!("{rule}; delete the function and create it again"))
    }
}

fn guarantee(fields: &mut Fields) -> Result<Guarantee, String> {
    let name = fields.choice("processingGuarantees", &["ATLEAST_ONCE", "ATMOST_ONCE", "EFFECTIVELY_ONCE", "MANUAL"])?;
    Ok(match (name, fields.flag("autoAck")?) {
        (Some("MANUAL"), _) | (Some("ATLEAST_ONCE") | None, Some(false)) => Guarantee::Manual,
        (Some(name), Some(false)) => return Err(format!("{name} needs autoAck; remove autoAck=false")),
        (Some("ATMOST_ONCE"), _) => Guarantee::AtMostOnce,
        (Some("EFFECTIVELY_ONCE"), _) => Guarantee::EffectivelyOnce,
        _ => Guarantee::AtLeastOnce,
    })
}

fn order(fields: &mut Fields, guarantee: Guarantee) -> Result<Order, String> {
    Ok(match (fields.flag("retainOrdering")?, fields.flag("retainKeyOrdering")?) {
        (Some(true), Some(true)) => return Err("set only one of retainOrdering and retainKeyOrdering".to_owned()),
        (Some(true), _) => Order::Partition,
        _ if guarantee == Guarantee::EffectivelyOnce => Order::Partition,
        (_, Some(true)) => Order::Key,
        _ => Order::None,
    })
}

fn dead_letters(fields: &mut Fields) -> Result<Option<(u64, TopicName)>, String> {
    match (fields.number("maxMessageRetries", 0..=1_000_000)?, fields.topic("deadLetterTopic")?) {
        (None, Some(_)) => Err("deadLetterTopic needs maxMessageRetries: without it, retries never end".to_owned()),
        (retries, topic) => Ok(retries.zip(topic)),
    }
}

fn batching(fields: &mut Fields) -> Result<Batching, String> {
    let by_key = |fields: &mut Fields| {
        Ok::<_, String>(fields.choice("batchBuilder", &["DEFAULT", "KEY_BASED"])? == Some("KEY_BASED"))
    };
    let mut batching = Batching { by_key: by_key(fields)?, ..Batching::default() };
    fields.nested("producerConfig", |fields| {
        batching.by_key |= by_key(fields)?;
        batching.compression =
            fields.choice("compressionType", &["NONE", "LZ4", "ZLIB", "ZSTD", "SNAPPY"])?.unwrap_or("NONE");
        fields.only_for(&[Runtime::Java], &["cryptoConfig"])?;
        fields.tuning(&["maxPendingMessages", "maxPendingMessagesAcrossPartitions", "useThreadLocalProducers"]);
        fields.nested("batchingConfig", |fields| {
            batching.by_key |= by_key(fields)?;
            batching.messages_max =
                fields.number("batchingMaxMessages", 1..=10_000)?.map_or(batching.messages_max, |n| n as usize);
            batching.bytes_max =
                fields.number("batchingMaxBytes", 1..=u64::from(u32::MAX))?.map_or(batching.bytes_max, |n| n as usize);
            if fields.flag("enabled")? == Some(false) {
                batching.messages_max = 1;
            }
            fields.tuning(&["batchingMaxPublishDelayMs", "roundRobinRouterBatchingPartitionSwitchFrequency"]);
            Ok(())
        })
    })?;
    Ok(batching)
}

/// `None` for Java, whose runtime has windows of its own.
fn window(fields: &mut Fields) -> Result<Option<WindowSpec>, String> {
    let mut size = |name| fields.number(name, 1..=WINDOW_MAX);
    let counts = (size("windowLengthCount")?, size("slidingIntervalCount")?);
    let times = (size("windowLengthDurationMs")?, size("slidingIntervalDurationMs")?);
    let lag_ms = fields.number("maxLagMs", 0..=WINDOW_MAX)?;
    let late_topic = fields.topic("lateDataTopic")?;
    fields.tuning(&["watermarkEmitIntervalMs", "processingGuarantees", "actualWindowFunctionClassName"]);
    if fields.runtime == Runtime::Java {
        fields.skip(&["timestampExtractorClassName"]);
        return Ok(None);
    }
    let clock = match (fields.choice("timestampExtractorClassName", &["eventTime"])?, late_topic, lag_ms, times.0) {
        (None, None, None, None) => Clock::Count,
        (None, None, None, Some(_)) => Clock::ProcessingTime,
        (Some(_), Some(late_topic), lag_ms, Some(_)) => Clock::EventTime { lag_ms: lag_ms.unwrap_or(0), late_topic },
        _ => {
            let needed = "timestampExtractorClassName=eventTime, lateDataTopic and windowLengthDurationMs";
            return Err(format!("windows by event time need all of {needed}"));
        }
    };
    match (counts, times) {
        ((Some(length), slide), (None, None)) | ((None, None), (Some(length), slide)) if slide <= Some(length) => {
            Ok(Some(WindowSpec { length, slide: slide.unwrap_or(length), clock }))
        }
        _ => Err(
            "a window needs a length, and may have a sliding interval of at most that length: both as counts, or both \
                  as durations"
                .to_owned(),
        ),
    }
}
