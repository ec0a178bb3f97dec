//! A benchmark definition: a workload, its baseline and the reported metrics.

use super::harness::Harness;
use super::local_region::LocalRegion;
use super::sides::Target;
use client::exit::Failure;
use serde_json::Value;

/// One round against any running server. Returns the raw data.
type Round = Box<dyn Fn(&mut Harness, &Target) -> Result<Value, Failure>>;
/// One round that kills and restarts its server.
type OwnRound = Box<dyn Fn(&Harness, &mut LocalRegion) -> Result<Value, Failure>>;
/// One round against any server, which it restarts if the server was started for it.
type ColdRound = Box<dyn Fn(&Harness, &Target, Option<&mut LocalRegion>) -> Result<Value, Failure>>;

pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) settings: Value,
    pub(super) metrics: &'static [Metric],
    pub(super) measure: Measure,
}

/// A round, by the kind of server that it needs.
pub(super) enum Measure {
    AnyServer(Round),
    Cold(ColdRound),
    ThreeNodes(Round),
    OwnNode(OwnRound),
}

/// A value in each round's raw data whose median is reported.
#[derive(Debug)]
pub(super) struct Metric {
    pub(super) label: &'static str,
    /// JSON pointer into the raw data.
    pub(super) pointer: &'static str,
    pub(super) goal: Option<Goal>,
}

#[derive(Clone, Copy, Debug, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Goal {
    AtLeast(f64),
    AtMost(f64),
}

impl Metric {
    pub(super) const fn new(label: &'static str, pointer: &'static str) -> Self {
        Self { label, pointer, goal: None }
    }

    pub(super) const fn at_least(self, bound: f64) -> Self {
        Self { goal: Some(Goal::AtLeast(bound)), ..self }
    }

    pub(super) const fn at_most(self, bound: f64) -> Self {
        Self { goal: Some(Goal::AtMost(bound)), ..self }
    }

    /// Its value in each round; `None` unless there are rounds and all have it.
    pub(super) fn values(&self, rounds: &[Value]) -> Option<Vec<f64>> {
        let values: Option<Vec<f64>> = rounds.iter().map(|round| round.pointer(self.pointer)?.as_f64()).collect();
        values.filter(|values| !values.is_empty())
    }
}

impl Goal {
    pub(super) fn is_met_by(self, value: f64) -> bool {
        match self {
            Self::AtLeast(bound) => value >= bound,
            Self::AtMost(bound) => value <= bound,
        }
    }
}

impl std::fmt::Display for Goal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::AtLeast(bound) => write!(f, "≥ {bound}"),
            Self::AtMost(bound) => write!(f, "≤ {bound}"),
        }
    }
}
