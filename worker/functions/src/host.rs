//! What user code can read and do during an invocation. Effects are buffered, so that those of a failed invocation can be dropped.

use crate::message::{Message, MessageId, Output};
use crate::state::State;
use serde::Serialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The most that one invocation publishes.
pub const OUTPUT_BYTES_MAX: usize = 32 << 20;
pub const LOG_LINE_BYTES_MAX: usize = 4096;
/// Lines and acknowledgements that the worker has not taken yet.
const LOG_LINES_MAX: usize = 1000;
const ACKS_MAX: usize = 100_000;
const METRICS_MAX: usize = 100;
const METRIC_NAME_BYTES_MAX: usize = 128;

/// What an instance knows about itself. User code gets it as JSON.
#[derive(Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct InstanceInfo {
    pub tenant: String,
    pub namespace: String,
    pub name: String,
    pub function_id: String,
    pub version: u64,
    pub instance_id: u32,
    pub parallelism: u32,
    pub inputs: Vec<String>,
    pub output: Option<String>,
    pub user_config: Map<String, Value>,
    pub secrets: BTreeMap<String, String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    Debug,
    Info,
    Warn,
    Error,
}

impl Level {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Debug => "DEBUG",
            Self::Info => "INFO",
            Self::Warn => "WARN",
            Self::Error => "ERROR",
        }
    }
}

#[derive(Default)]
pub struct Host {
    pub info: InstanceInfo,
    /// One message, or those of a window.
    pub messages: Vec<Message>,
    /// For a window, its start and its exclusive end: Unix milliseconds, or counts of messages.
    pub window: Option<(u64, u64)>,
    pub state: State,
    pub logs: Vec<(Level, String)>,
    /// The last value of each user metric.
    pub metrics: BTreeMap<String, f64>,
    outputs: Vec<Output>,
    output_bytes: usize,
    acks: Vec<(String, MessageId)>,
}

impl Host {
    pub fn new(info: InstanceInfo) -> Box<Self> {
        Box::new(Self { info, ..Self::default() })
    }

    /// # Errors
    /// The invocation has published too much.
    pub fn publish(&mut self, output: Output) -> Result<(), String> {
        let bytes = self.output_bytes + output.bytes() + output.topic.as_ref().map_or(0, String::len);
        check_output_bytes(bytes)?;
        self.output_bytes = bytes;
        self.outputs.push(output);
        Ok(())
    }

    /// Acknowledges this or an earlier message. It has an effect only with the guarantee `MANUAL`.
    ///
    /// # Errors
    /// The topic's name is too long, or the invocation has acknowledged too many messages.
    pub fn ack(&mut self, topic: &str, id: MessageId) -> Result<(), String> {
        self.output_bytes += topic.len();
        if self.acks.len() >= ACKS_MAX || self.output_bytes > OUTPUT_BYTES_MAX {
            return Err(format!("one invocation acknowledges at most {ACKS_MAX} messages; acknowledge more often"));
        }
        self.acks.push((topic.to_owned(), id));
        Ok(())
    }

    /// A value of the user config: a string as it is, and anything else as JSON.
    pub fn config(&self, name: &str) -> Option<String> {
        self.info.user_config.get(name).map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned))
    }

    /// Long lines are cut, and lines beyond the limit are dropped.
    pub fn log(&mut self, level: Level, text: &str) {
        if self.logs.len() < LOG_LINES_MAX {
            self.logs.push((level, shortened(text).to_owned()));
        }
    }

    /// # Errors
    /// There are too many metrics, or the name or the value is invalid.
    pub fn record_metric(&mut self, name: &str, value: f64) -> Result<(), String> {
        let has_room = self.metrics.len() < METRICS_MAX || self.metrics.contains_key(name);
        if !has_room || name.len() > METRIC_NAME_BYTES_MAX || !value.is_finite() {
            return Err(format!(
                "a function has at most {METRICS_MAX} metrics, with names of {METRIC_NAME_BYTES_MAX} bytes and finite values"
            ));
        }
        self.metrics.insert(name.to_owned(), value);
        Ok(())
    }

    /// Moves what the last invocation published to the end of `outputs`.
    pub fn take_outputs(&mut self, outputs: &mut Vec<Output>) {
        self.output_bytes = 0;
        outputs.append(&mut self.outputs);
    }

    /// Keeps the state changes of the last invocation, and returns its acknowledgements.
    pub fn accept(&mut self) -> Vec<(String, MessageId)> {
        self.state.accept();
        std::mem::take(&mut self.acks)
    }

    /// Drops the effects of the last invocation, except for its logs and metrics.
    pub fn roll_back(&mut self) {
        self.outputs = Vec::new();
        self.output_bytes = 0;
        self.acks = Vec::new();
        self.state.roll_back();
    }
}

/// The start of a text from user code.
pub fn shortened(text: &str) -> &str {
    &text[..text.floor_char_boundary(LOG_LINE_BYTES_MAX)]
}

/// # Errors
/// One invocation may not publish this much.
pub fn check_output_bytes(bytes: usize) -> Result<(), String> {
    if bytes > OUTPUT_BYTES_MAX {
        return Err(format!("one invocation publishes at most {} MiB; split the input", OUTPUT_BYTES_MAX >> 20));
    }
    Ok(())
}
