//! A cached stats snapshot of all loaded topics, shared by all console requests.
//!
//! A request that finds the snapshot stale collects a new one, yielding between batches. Concurrent requests queue behind it and
//! reuse the result, which includes a survey of the node's groups. Nothing is collected without a request.
//!
//! **Invariants**
//! - I1  a snapshot's lifetime grows with its topic count, so the node thread spends a bounded share of its time
//!   on snapshots, however many pages are open.
//! - I2  the node thread only copies the stats. Sorting, summing and freeing a replaced snapshot happen while a
//!   response is written, on another thread.

use crate::groups::hidden_names;
use crate::groups::local::{self, Backlogs};
use crate::handler::call::Call;
use crate::handler::commands::unexpected;
use crate::handler::step::{Context, Next, Step, Then};
use crate::http::response::ApiError;
use crate::metrics::console::{Batches, Row, Snapshot, Tenant, grouped};
use crate::metrics::groups::GroupMetrics;
use api::admin_command::{AdminCommand, AdminReply};
use api::lag::GroupKind;
use base::{OwnerId, TenantName, TopicName};
use parity::TopicLink;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

/// Snapshot lifetime: per topic, minimum and maximum (I1).
const AGE_PER_TOPIC: Duration = Duration::from_micros(500);
const AGE_MIN: Duration = Duration::from_millis(1_500);
const AGE_MAX: Duration = Duration::from_secs(60);
/// Tenants collected before yielding.
const BATCH_TENANTS: usize = 50;
/// How long other requests wait for the survey of a snapshot, and how often they look.
const SURVEY_TIME_MAX: Duration = Duration::from_secs(10);
const SURVEY_POLL: Duration = Duration::from_millis(20);

/// One request's reference to a snapshot.
pub(super) struct SnapshotRef {
    snapshot: Arc<Snapshot>,
    _replaced: Option<Arc<Snapshot>>, // I2
}

impl SnapshotRef {
    pub(super) fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// The groups of the namespace in the path that the caller may not see. Tenants' admins see all.
    pub(super) fn hidden(&self, context: &Context<'_>, call: &Call) -> BTreeSet<(GroupKind, String)> {
        let groups = self.snapshot.survey.get().map_or(&[][..], |survey| &survey.groups);
        let namespace = call.params.contains_key("namespace").then(|| call.namespace().ok()).flatten();
        namespace.map(|namespace| hidden_names(context, call, &namespace, groups)).unwrap_or_default()
    }
}

/// Continues with a snapshot that is fresh enough.
pub(super) fn with(
    context: &Context<'_>,
    then: impl FnOnce(&Context<'_>, SnapshotRef) -> Next + Send + 'static,
) -> Next {
    let (rows, backlogs, links, tenants) = Default::default();
    Collector { taken_ms: context.now.wall_ms, rows, backlogs, links, tenants, then: Box::new(then) }
        .unless_fresh(Stage::Topics(None))
}

/// What to collect next, and where to resume.
#[derive(Clone, Copy)]
enum Stage {
    Topics(Option<OwnerId>),
    Links(Option<OwnerId>),
    Tenants,
}

struct Collector {
    taken_ms: u64,
    rows: Batches<Row>,
    backlogs: Backlogs,
    links: Batches<(TopicName, Vec<TopicLink>)>,
    tenants: BTreeMap<TenantName, Tenant>,
    then: Then<SnapshotRef>,
}

impl Collector {
    fn unless_fresh(self, stage: Stage) -> Next {
        let then: Then<Option<Arc<Snapshot>>> = Box::new(move |context, kept| {
            let until = |kept: &Snapshot| if kept.survey.get().is_some() { kept.fresh_until } else { kept.surveyed_by };
            match kept.filter(|kept| context.now.mono < until(kept)) {
                Some(snapshot) => when_surveyed(context, snapshot, self.then),
                None => self.collect(context, stage),
            }
        });
        Ok(Step::Snapshot { new: None, then })
    }

    fn yield_then(self, stage: Stage) -> Next {
        Step::queue(move |_| self.unless_fresh(stage))
    }

    fn collect(mut self, context: &Context<'_>, stage: Stage) -> Next {
        match stage {
            Stage::Topics(after) => Step::command(AdminCommand::TopicMetrics { after }, move |context, reply| {
                let AdminReply::TopicMetrics { mut list, last } = reply else { return Err(unexpected()) };
                self.backlogs.add(context.directory(), &mut list);
                let mut rows = Vec::with_capacity(list.len());
                let shown = list.into_iter().filter(|topic| !topic.name.is_system());
                let is_only_node = context.core.cluster.view().is_none_or(|view| view.nodes().nth(1).is_none());
                rows.extend(shown.map(|topic| Row::of(topic, context.directory(), is_only_node)));
                self.rows.push(rows);
                match last {
                    Some(_) => self.yield_then(Stage::Topics(last)),
                    None if context.directory().clusters().nth(1).is_some() => {
                        self.collect(context, Stage::Links(None))
                    }
                    None => self.collect(context, Stage::Tenants),
                }
            }),
            Stage::Links(after) => Step::command(AdminCommand::Lags { after }, move |context, reply| {
                let AdminReply::Lags { list, last } = reply else { return Err(unexpected()) };
                self.links.push(list);
                if last.is_some() { self.yield_then(Stage::Links(last)) } else { self.collect(context, Stage::Tenants) }
            }),
            Stage::Tenants => self.collect_tenants(context),
        }
    }

    fn collect_tenants(mut self, context: &Context<'_>) -> Next {
        let next = context.directory().tenants_after(self.tenants.keys().next_back());
        let tenants: Vec<TenantName> = next.take(BATCH_TENANTS).cloned().collect();
        let is_last = tenants.len() < BATCH_TENANTS;
        Step::command(AdminCommand::Throttling { tenants }, move |context, reply| {
            let AdminReply::Throttling(list) = reply else { return Err(unexpected()) };
            for (name, throttling) in list {
                let topics = context.directory().counted_topics_of_tenant(&name);
                self.tenants.insert(name, Tenant { topics, throttling });
            }
            if is_last { self.publish(context) } else { self.yield_then(Stage::Tenants) }
        })
    }

    fn publish(self, context: &Context<'_>) -> Next {
        let Self { taken_ms, rows, backlogs, links, tenants, then } = self;
        let loaded: usize = rows.iter().map(Vec::len).sum();
        let age = AGE_PER_TOPIC.saturating_mul(u32::try_from(loaded).unwrap_or(u32::MAX));
        let fresh_until = context.now.mono + age.clamp(AGE_MIN, AGE_MAX); // I1
        let survey = Arc::new(OnceLock::new());
        let surveyed_by = context.now.mono + SURVEY_TIME_MAX;
        let shared = Arc::clone(&survey);
        let group = move || grouped(rows, shared.get_or_init(GroupMetrics::default));
        let namespaces = LazyLock::new(Box::new(group) as Box<_>); // I2
        let snapshot = Arc::new(Snapshot { taken_ms, fresh_until, survey, surveyed_by, namespaces, tenants, links });
        let new = Some(Arc::clone(&snapshot));
        let then: Then<Option<Arc<Snapshot>>> = Box::new(move |context, old| {
            local::collect(context, None, backlogs, move |context, groups| {
                snapshot.survey.get_or_init(|| groups);
                then(context, SnapshotRef { snapshot, _replaced: old })
            })
        });
        Ok(Step::Snapshot { new, then })
    }
}

fn when_surveyed(context: &Context<'_>, snapshot: Arc<Snapshot>, then: Then<SnapshotRef>) -> Next {
    if snapshot.survey.get().is_some() {
        return then(context, SnapshotRef { snapshot, _replaced: None });
    }
    if context.now.mono >= snapshot.surveyed_by {
        return Err(ApiError::new(503, "the groups of this node were not collected in time: try again"));
    }
    let then: Then<()> = Box::new(move |context, ()| when_surveyed(context, snapshot, then));
    Ok(Step::Wait { until: Box::new(|_| false), deadline: Some(context.now.mono + SURVEY_POLL), then })
}
