//! Plan execution: namespaces concurrently, the steps of each in order, until one is rejected.

use crate::admin::api::{Api, REQUESTS_MAX};
use crate::admin::pipeline::operation::Operation;
use crate::admin::request::Request;
use crate::exit::Failure;
use crate::http::HttpResponse;
use futures_util::{StreamExt, stream};
use serde_json::{Value, json};
use std::cell::Cell;
use std::fmt;

/// One change.
#[derive(Debug, Default)]
pub struct Step {
    /// Empty for steps that precede all namespaces.
    pub(super) namespace: String,
    pub description: String,
    pub(super) from: Value,
    pub(super) to: Value,
    pub(super) requests: Vec<Request>,
    /// Replaces `requests` in a change to a pipeline. Such steps follow all others.
    pub(super) operations: Vec<Operation>,
    /// The server validates it against a value that a later step may change, e.g. retention against backlog quotas.
    pub(super) is_dependent: bool,
    pub outcome: Outcome,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Outcome {
    #[default]
    NotApplied,
    Applied,
    Rejected(String),
    /// Sent, but the result is unknown.
    Unknown(String),
}

impl Outcome {
    pub(super) fn of(response: Result<HttpResponse, Failure>) -> Self {
        match response {
            Ok(response) if response.is_success() => Self::Applied,
            Ok(response) if response.status < 500 || response.status == 501 => Self::Rejected(response.reason()),
            Ok(response) => Self::Unknown(response.reason()),
            Err(failure) => Self::Unknown(failure.to_string()),
        }
    }

    pub fn label(&self) -> &'static str {
        match self {
            Self::NotApplied => "not applied",
            Self::Applied => "applied",
            Self::Rejected(_) => "refused",
            Self::Unknown(_) => "unknown",
        }
    }

    pub fn reason(&self) -> Option<&str> {
        match self {
            Self::Rejected(reason) | Self::Unknown(reason) => Some(reason),
            Self::NotApplied | Self::Applied => None,
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = self.description.replace('\n', "\\n");
        match (&self.from, &self.to) {
            (Value::Null, Value::Object(to)) if to.is_empty() => write!(f, "+ {what}"),
            (Value::Null, to) => write!(f, "+ {what}: {to}"),
            (from, Value::Null) => write!(f, "- {what}: {from}"),
            (from, to) => write!(f, "~ {what}: {from} -> {to}"),
        }
    }
}

impl Step {
    pub fn to_json(&self) -> Value {
        let state = self.outcome.label();
        let reason = self.outcome.reason();
        json!({ "what": self.description, "from": self.from, "to": self.to, "state": state, "reason": reason })
    }

    fn is_deferred(&self) -> bool {
        self.is_dependent && matches!(self.outcome, Outcome::Rejected(_))
    }

    async fn execute(&mut self, send: &impl AsyncFn(&Request) -> Outcome) {
        for (done, request) in self.requests.iter().enumerate() {
            self.outcome = match send(request).await {
                Outcome::Rejected(reason) if done > 0 => Outcome::Unknown(format!("partially applied: {reason}")),
                outcome => outcome,
            };
            if self.outcome != Outcome::Applied {
                return;
            }
        }
    }
}

/// Records the outcome in each step. After a failure, waits for the steps in flight.
pub(super) async fn execute(steps: &mut [Step], send: &impl AsyncFn(&Request) -> Outcome) {
    let stopped = Cell::new(false);
    let (first, rest) = steps.split_at_mut(steps.partition_point(|step| step.namespace.is_empty()));
    in_order(first, &stopped, send).await;
    let namespaces = stream::iter(rest.chunk_by_mut(|a, b| a.namespace == b.namespace));
    namespaces.for_each_concurrent(REQUESTS_MAX, |steps| in_order(steps, &stopped, send)).await;
    let mut progressed = !stopped.get();
    while std::mem::take(&mut progressed) {
        for step in steps.iter_mut().filter(|step| step.is_deferred()) {
            step.execute(send).await;
            progressed |= step.outcome == Outcome::Applied;
        }
    }
}

/// Executes changes to pipelines in order, until one fails.
pub(super) async fn deploy(api: &Api, steps: &mut [Step]) {
    for step in steps {
        for operation in &step.operations {
            if let Err(failure) = operation.execute(api).await {
                let outcome = if failure.is_unreachable() { Outcome::Unknown } else { Outcome::Rejected };
                step.outcome = outcome(failure.to_string());
                return;
            }
        }
        step.outcome = Outcome::Applied;
    }
}

async fn in_order(steps: &mut [Step], stopped: &Cell<bool>, send: &impl AsyncFn(&Request) -> Outcome) {
    for step in steps.iter_mut().take_while(|_| !stopped.get()) {
        step.execute(send).await;
        if step.outcome != Outcome::Applied && !step.is_deferred() {
            stopped.set(true);
        }
    }
}
