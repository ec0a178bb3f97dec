//! Applications: workloads that use several connections and REST requests, written as sequential `async` code.
//!
//! A run with a [`Workload`] has these instead of the producers and consumers of `client`. The world polls them (`world::apps`),
//! and they record an [`AppHistory`](crate::history::apps::AppHistory) for the checkers. A workload that waits for progress in
//! vain fails the run with the status of each task.

mod access;
mod amqp;
mod backup;
mod compaction;
mod connection;
mod consumer;
mod coordinator;
mod delays;
mod drills;
mod http;
mod kafka;
mod lifecycle;
mod lost_data;
mod messaging;
mod mqtt;
mod operator;
mod producer;
mod rest;
mod runtime;
mod socket;
mod transactions;

pub(crate) use drills::is_ready;
pub(crate) use runtime::{App, Drill, Effect, Runtime, Stage};

use crate::history::apps::{DRILLS, OPERATOR};
use crate::options::{Geography, NAMESPACE, Options, Workload};
use crate::region::name_of;
use base::Rng;
use producer::{Draft, Producer};
use rest::{Admin, TopicAdmin};
use std::rc::Rc;

/// The workloads that use [`Layout::topics`].
const PULSAR_WORKLOADS: [Workload; 4] =
    [Workload::Pulsar, Workload::Transactions, Workload::Compaction, Workload::Delays];

/// What a workload knows about its run.
#[derive(Clone)]
struct Layout {
    regions: usize,
    nodes: u64,
    geography: Geography,
    /// Pulsar topics that no other workload uses.
    topics: Vec<String>,
    /// Retention is unlimited.
    keeps_all: bool,
    is_fault_free: bool,
    options: Rc<Options>,
}

impl Layout {
    fn new(options: &Options, topics: Vec<String>) -> Self {
        Self {
            regions: options.regions,
            nodes: options.nodes,
            geography: options.composition.map_or(Geography::ActiveActive, |composition| composition.geography),
            topics,
            keeps_all: options.keeps_all(),
            is_fault_free: options.geo.fault_free,
            options: Rc::new(options.clone()),
        }
    }

    fn admin(&self, app: &App, region: usize) -> Admin {
        Admin { app: app.clone(), region, nodes: self.nodes }
    }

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

    /// Whether an election may cut off entries that a client has seen, such as the one that a last message ID names.
    fn may_cut(&self) -> bool {
        self.options.disaster().is_some() && !self.options.is_lossless()
    }

    /// After the faults of a run with elections, waits until the former primaries have rejoined.
    async fn wait_for_late_messages(&self, app: &App) {
        if self.options.disaster().is_some() {
            drills::wait_for_standbys(app, self).await;
        }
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

async fn run(workload: Workload, app: App, mut layout: Layout) {
    // The clients of the other protocols follow the primary in any run.
    let has_pulsar_clients = PULSAR_WORKLOADS.contains(&workload) || workload == Workload::Lifecycle;
    if has_pulsar_clients && layout.options.disaster().is_some() {
        app.history().has_one_log = true;
        layout.regions = 1;
    }
    match workload {
        Workload::Pulsar => messaging::run(app, layout).await,
        Workload::Lifecycle => lifecycle::run(app, layout).await,
        Workload::Access => access::run(app, layout).await,
        Workload::Backup => backup::run(app, layout).await,
        Workload::Mqtt | Workload::MqttShards => mqtt::run(app, layout).await,
        Workload::Kafka => kafka::run(app, layout).await,
        Workload::Http => http::run(app, layout).await,
        Workload::Transactions => transactions::run(app, layout).await,
        Workload::Amqp => amqp::run(app, layout).await,
        Workload::Compaction => compaction::run(app, layout).await,
        Workload::Delays => delays::run(app, layout).await,
        Workload::LostData => lost_data::run(app, layout).await,
    }
}

fn topics_of(workload: Workload, options: &Options) -> Vec<String> {
    let prefix = if options.composition.is_some() { workload.name() } else { "topic" };
    let count = if matches!(workload, Workload::Compaction | Workload::Delays | Workload::LostData) {
        1
    } else {
        options.topics
    };
    (0..count).map(|index| format!("persistent://{}/{}/{prefix}-{index}", NAMESPACE.0, NAMESPACE.1)).collect()
}

/// Starts the applications of a run, if it has any.
pub(crate) fn start(options: &Options, is_traced: bool) -> Option<Runtime> {
    if !options.has_apps() {
        return None;
    }
    let mut runtime = Runtime::new(Rng::new(options.seed).fork("applications"), is_traced);
    runtime.app.shared().limits_memory = options.limits_memory();
    runtime.app.shared().region_names = (0..options.regions).map(name_of).collect();
    runtime.app.operations().has_copies = options.geo.primary.has_copies;
    runtime.app.operations().is_lossless = options.is_lossless();
    runtime.stops_finished = options.composition.is_some();
    for workload in options.workloads.iter().copied() {
        let layout = Layout::new(options, topics_of(workload, options));
        runtime.add_workload(workload.name(), async move |app| run(workload, app, layout).await);
    }
    if options.composition.is_some_and(|composition| composition.operator_actions > 0) {
        let running = PULSAR_WORKLOADS.into_iter().filter(|workload| options.runs(*workload));
        let layout = Layout::new(options, running.flat_map(|workload| topics_of(workload, options)).collect());
        runtime.add_workload(OPERATOR, async move |app| operator::run(app, layout).await);
    }
    if let Some(disaster) = options.disaster() {
        let layout = Layout::new(options, Vec::new());
        runtime.add_workload(DRILLS, async move |app| Box::pin(drills::run(app, layout, disaster)).await);
    }
    // The nemesis plans its faults before these connections exist.
    let app = runtime.app.clone();
    let kills = 3 * options.kills;
    let faults_for = options.faults_for;
    runtime.app.spawn("connection faults", async move {
        app.until(u64::MAX, || (app.shared().stage >= Stage::Faults).then_some(())).await;
        for _ in 0..kills {
            app.pause(faults_for / kills).await;
            app.emit(Effect::BreakConnection);
        }
    });
    Some(runtime)
}
