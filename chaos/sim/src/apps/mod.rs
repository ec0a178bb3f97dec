//! Applications: workloads that use several connections and REST requests, written as sequential `async` code.
//!
//! A run with a [`Workload`] has these instead of the producers and consumers of `client`. The world polls them (`world::apps`),
//! and they record an [`AppHistory`](crate::history::apps::AppHistory) for the checkers. A workload that waits for progress in
//! vain fails the run with the status of each task.

mod compaction;
mod connection;
mod consumer;
mod coordinator;
mod delays;
mod producer;
mod rest;
mod runtime;
mod transactions;

pub(crate) use runtime::{Effect, Runtime, Stage};

use crate::options::{NAMESPACE, Options, Workload};
use base::Rng;
use producer::{Draft, Producer};
use rest::TopicAdmin;
use runtime::App;

/// What a workload knows about its run.
#[derive(Clone)]
struct Layout {
    regions: usize,
    nodes: u64,
    topics: Vec<String>,
    /// Retention is unlimited.
    keeps_all: bool,
    is_fault_free: bool,
}

impl Layout {
    /// Each topic in each region.
    fn places(&self) -> impl Iterator<Item = (usize, &str)> {
        (0..self.regions).flat_map(|region| self.topics.iter().map(move |topic| (region, topic.as_str())))
    }

    fn admins(&self, app: &App) -> Vec<TopicAdmin> {
        let admin = |(region, topic): (usize, &str)| TopicAdmin {
            app: app.clone(),
            region,
            nodes: self.nodes,
            topic: topic.to_owned(),
        };
        self.places().map(admin).collect()
    }

    /// Publishes an ordinary message to each topic in each region.
    async fn publish_everywhere(&self, app: &App, name: &str) {
        for (region, topic) in self.places() {
            let mut producer = Producer::new(app, region, topic, name);
            producer.push(&[Draft::default()], None);
            producer.flush().await;
        }
    }
}

/// Starts the applications of a run, if it has any.
pub(crate) fn start(options: &Options, is_traced: bool) -> Option<Runtime> {
    let workload = options.workload?;
    let runtime = Runtime::new(Rng::new(options.seed).fork("applications"), is_traced);
    let topic = |index| format!("persistent://{}/{}/topic-{index}", NAMESPACE.0, NAMESPACE.1);
    let layout = Layout {
        regions: options.regions,
        nodes: options.nodes,
        topics: (0..options.topics).map(topic).collect(),
        keeps_all: options.keeps_all(),
        is_fault_free: options.geo.fault_free,
    };
    let app = runtime.app.clone();
    runtime.app.spawn("main", async move {
        match workload {
            Workload::Transactions => transactions::run(app.clone(), layout).await,
            Workload::Compaction => compaction::run(app.clone(), layout).await,
            Workload::Delays => delays::run(app.clone(), layout).await,
        }
        app.history().is_finished = true;
    });
    // The nemesis plans its faults before these connections exist.
    let (app, kills, faults_for) = (runtime.app.clone(), 3 * options.kills, options.faults_for);
    runtime.app.spawn("connection faults", async move {
        app.until(u64::MAX, || (app.shared().stage >= Stage::Faults).then_some(())).await;
        for _ in 0..kills {
            app.pause(faults_for / kills).await;
            app.emit(Effect::BreakConnection);
        }
    });
    Some(runtime)
}
