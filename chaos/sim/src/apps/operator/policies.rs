//! The operator's changes of policies, with values that delay messages but delete none.

use super::{change, namespace_path};
use crate::apps::Layout;
use crate::apps::rest::{LATE_EFFECT_MAX, topic_path};
use crate::apps::runtime::App;
use crate::check::check_policies;
use crate::history::apps::admin::{PolicyId, PolicyWrite};
use crate::queue::MS;
use admin::Method;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Longer than any run, including the jumps of its clocks.
const YEAR_MINUTES: u64 = 365 * 24 * 60;

struct Policy {
    name: &'static str,
    scope: Scope,
    method: Method,
    draw: fn(&App, &Layout) -> Value,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    Namespace,
    /// The namespace, in the region that receives the request; in all regions if it is protected.
    Region,
    /// One topic of a Pulsar workload.
    Topic,
    /// The namespace, in runs with tiered storage.
    Offload,
}

const POLICIES: [Policy; 16] = [
    Policy::new("retention", Scope::Namespace, retention),
    Policy::new("persistence", Scope::Namespace, persistence),
    Policy::new("publishRate", Scope::Region, publish_rate),
    Policy::new("dispatchRate", Scope::Region, dispatch_rate),
    Policy::new("subscriptionDispatchRate", Scope::Region, dispatch_rate),
    Policy::new("replicatorDispatchRate", Scope::Region, replicator_rate),
    Policy::new("messageTTL", Scope::Namespace, |app, _| json!(60 * YEAR_MINUTES + app.range(0, 1000))),
    Policy::new("deduplicationSnapshotInterval", Scope::Namespace, |app, _| json!(app.range(1, 5))),
    Policy::new("maxUnackedMessagesPerConsumer", Scope::Namespace, |app, _| json!(app.range(20, 100))),
    Policy::new("persistence", Scope::Topic, persistence),
    Policy::new("publishRate", Scope::Topic, publish_rate),
    Policy::new("dispatchRate", Scope::Topic, dispatch_rate),
    Policy::new("compactionThreshold", Scope::Topic, |app, _| json!(app.range(1, 5000))),
    Policy::new("offloadThreshold", Scope::Offload, |app, _| json!(app.range(0, 5000))),
    Policy::new("offloadThresholdInSeconds", Scope::Offload, |app, _| json!(app.range(0, 3))),
    Policy::new("offloadDeletionLagMs", Scope::Offload, |app, _| json!(app.range(0, 3000))),
];

impl Policy {
    const fn new(name: &'static str, scope: Scope, draw: fn(&App, &Layout) -> Value) -> Self {
        let method = if matches!(scope, Scope::Offload) { Method::Put } else { Method::Post };
        Self { name, scope, method, draw }
    }

    /// `None` if it does not apply to this run.
    fn path(&self, app: &App, layout: &Layout) -> Option<String> {
        let of_namespace = format!("{}/{}", namespace_path(), self.name);
        match self.scope {
            Scope::Namespace | Scope::Region => Some(of_namespace),
            Scope::Offload => layout.options.offload.map(|_| of_namespace),
            // A compacted topic holds the late messages whose keys have newer ones. Only the workload `compaction` expects that.
            Scope::Topic if self.name == "compactionThreshold" && layout.may_cut() => None,
            Scope::Topic => {
                let topic = layout.topics.get(app.index(layout.topics.len()))?;
                Some(format!("{}/{}?isGlobal=true", topic_path(topic), self.name))
            }
        }
    }
}

fn retention(app: &App, _: &Layout) -> Value {
    json!({ "retentionTimeInMinutes": YEAR_MINUTES, "retentionSizeInMB": app.range(1000, 2000) })
}

fn persistence(app: &App, layout: &Layout) -> Value {
    let (ensemble, write, ack) =
        if layout.nodes == 1 { (1, 1, 1) } else { [(3, 3, 2), (3, 2, 2), (2, 2, 2)][app.index(3)] };
    json!({ "bookkeeperEnsemble": ensemble, "bookkeeperWriteQuorum": write, "bookkeeperAckQuorum": ack })
}

fn publish_rate(app: &App, _: &Layout) -> Value {
    json!({ "publishThrottlingRateInMsg": app.range(3, 40), "publishThrottlingRateInByte": -1 })
}

fn dispatch_rate(app: &App, _: &Layout) -> Value {
    dispatch_rate_of(app.range(3, 40))
}

/// The clients of a `system` run keep publishing until the standbys have caught up, so there the links must be faster than they are.
fn replicator_rate(app: &App, layout: &Layout) -> Value {
    let factor = if layout.options.disaster().is_some() { 30 } else { 1 };
    dispatch_rate_of(app.range(3, 40) * factor)
}

fn dispatch_rate_of(messages: u64) -> Value {
    json!({ "dispatchThrottlingRateInMsg": messages, "dispatchThrottlingRateInByte": -1, "ratePeriodInSecond": 1 })
}

/// Sets one policy up to three times, each time in any region.
pub(super) async fn change_any(app: &App, layout: &Layout) {
    let choices: Vec<_> = POLICIES.iter().filter_map(|policy| Some((policy, policy.path(app, layout)?))).collect();
    let (policy, path) = &choices[app.index(choices.len())];
    for _ in 0..app.range(1, 3) {
        let region = app.index(layout.regions);
        // A region that is being added may not know of the protection yet. Its rates then give way to the primary's.
        if policy.scope == Scope::Region && app.shared().unannounced_region == Some(region) {
            continue;
        }
        let value = (policy.draw)(app, layout);
        let request_step = app.step();
        let confirmed_step = match change(&layout.admin(app, region), policy.method, path, &value.to_string()).await {
            Ok(response) if response.status < 300 => Some(response.step),
            Ok(_) => continue,
            Err(_) => None,
        };
        let is_local = policy.scope == Scope::Region && !layout.options.geo.primary.protected;
        let policy = PolicyId { path: path.clone(), region: is_local.then_some(region) };
        let write = PolicyWrite { policy, region, value, request_step, confirmed_step };
        app.history().admin.policy_writes.push(write);
        app.pause(500 * MS).await;
    }
}

/// Records the value of each changed policy once all regions agree. Then removes the policies that would keep workloads waiting.
pub(super) async fn record_and_remove(app: &App, layout: &Layout) {
    let has_failed_write = app.history().admin.policy_writes.iter().any(|write| write.confirmed_step.is_none());
    if has_failed_write {
        // It must not take effect after the removal.
        app.sleep(LATE_EFFECT_MAX).await;
    }
    let policies: BTreeSet<PolicyId> =
        app.history().admin.policy_writes.iter().map(|write| write.policy.clone()).collect();
    for policy in policies {
        let path = &policy.path;
        let regions = policy.region.map_or(0..layout.regions, |region| region..region + 1);
        let disagreement = async || {
            let mut values = Vec::new();
            for region in regions.clone() {
                values.push(layout.admin(app, region).call(Method::Get, path, "").await);
            }
            if values.iter().any(|value| *value != values[0]) {
                return Some(format!("the regions disagree on {path}: {values:?}"));
            }
            app.history().admin.final_policies.insert(policy.clone(), values.swap_remove(0));
            check_policies(&app.history()).pop()
        };
        app.wait_for(disagreement).await;
        if path.contains("Rate") || path.ends_with("retention") && !layout.keeps_all {
            layout.admin(app, regions.start).call(Method::Delete, path, "").await;
        }
    }
}
