//! Endpoints that remove another region from this one's tenants, namespaces and topics, for `geo remove-region`.
//!
//! **Invariants**
//! - I1  nothing is changed while the region is a primary, is becoming one, or votes on a running automatic failover.
//! - I2  topics are changed first and tenants last, so the next request finds what an interrupted one has left.
//! - I3  the region's name and number are recorded before its own record is deleted, so that `geo connect` can refuse both.
//!
//! **Out of scope**  The changes (`tenancy::region_removal`); the region's own record (`cluster::clusters`).
//!
//! **Tests**  `tests/region_removal.rs`.

use crate::cluster::clusters::require_no_voter;
use crate::cluster::placement;
use crate::handler::call::Call;
use crate::handler::record::{Edit, decode, decode_or_default, edit_record_then, get_record, meta_error, put_json};
use crate::handler::step::{Context, Next, Step, Then};
use crate::http::response::{ApiError, json, no_content};
use base::{NamespaceName, RegionId, RegionName, TenantName, TopicName};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::collections::BTreeMap;
use std::fmt::Display;
use tenancy::region_removal::{self, OnlyRegion, RemovalPlan};
use tenancy::{Policies, PolicyRecord, TenantInfo, TopicPolicyRecord, keys};

/// Records that one step examines.
const STEP_RECORDS: usize = 500;
/// Records that one request changes, so that it ends before its client's time-out.
const REQUEST_RECORDS: usize = 200;
/// The key of the [`RemovedRegions`].
const REMOVED_KEY: &str = "/removed-regions";

type RemovedRegions = BTreeMap<RegionName, RegionId>;

/// Responds with the plan, and with all regions that were removed before.
pub(crate) fn plan(context: &Context<'_>, call: Call) -> Next {
    let respond = |_: &Context<'_>, plan: RemovalPlan| {
        placement::read(REMOVED_KEY.to_owned(), move |_, removed: Option<RemovedRegions>| {
            let mut body = serde_json::json!(plan);
            body["removedRegions"] = serde_json::json!(removed.unwrap_or_default());
            Ok(Step::Reply(json(&body)))
        })
    };
    Survey::start(context, call.cluster()?, Box::new(respond))
}

/// Responds with the number of records that remain for another request.
pub(crate) fn remove(context: &Context<'_>, call: Call) -> Next {
    let region = call.cluster()?;
    let then = {
        let region = region.clone();
        move |context: &Context<'_>, plan| apply(context, region, plan)
    };
    Survey::start(context, region, Box::new(then))
}

fn only_region(subject: impl Display, region: &RegionName) -> String {
    format!("{region} is the only region of {subject}: give it another region, or delete it")
}

/// I1
fn primary_obstacle(context: &Context<'_>, namespace: &NamespaceName, region: &RegionName) -> Option<String> {
    let record = context.core.primary_record(namespace)?;
    if record.to.as_ref() == Some(region) {
        return Some(format!(
            "namespace {namespace} is moving to region {region}: wait until that switchover has ended"
        ));
    }
    if record.home.as_ref() != Some(region) {
        return None;
    }
    let own = context.directory().cluster_name();
    let is_member = context.directory().namespace(namespace).is_some_and(|all| all.replication_clusters.contains(own));
    let remedy = if is_member {
        "move it with `meridian geo switchover`, or with `meridian geo failover` if that region is lost".to_owned()
    } else {
        format!(
            "move it. If it has moved, delete it in region {own}, which no longer replicates it and has missed that"
        )
    };
    Some(format!("{region} is the primary region of namespace {namespace}: {remedy}"))
}

fn topic_without(
    context: &Context<'_>,
    topic: &TopicName,
    record: &TopicPolicyRecord,
    namespace: &Policies,
    region: &RegionName,
) -> Result<TopicPolicyRecord, OnlyRegion> {
    let tenant = context.directory().tenant(topic.tenant());
    let is_allowed = tenant.is_some_and(|tenant| tenant.allowed_clusters.contains(region));
    region_removal::from_topic(record, namespace, region, is_allowed)
}

/// The search for the records that name the region.
struct Survey {
    region: RegionName,
    /// Those that are left. The last one is next.
    namespaces: Vec<NamespaceName>,
    /// Its last topic that was examined.
    after: Option<TopicName>,
    plan: RemovalPlan,
}

impl Survey {
    fn start(context: &Context<'_>, region: RegionName, then: Then<RemovalPlan>) -> Next {
        let directory = context.directory();
        if region == *directory.cluster_name() {
            return Err(ApiError::bad_value(format!("{region} is this region itself: remove it in the other regions")));
        }
        let data = directory.cluster(&region);
        if data.is_some_and(|data| data.witness) {
            let reason = format!("{region} is a witness: run `meridian geo remove-witness --name {region}`");
            return Err(ApiError::bad_value(reason));
        }

        let mut plan = RemovalPlan { is_registered: data.is_some(), ..RemovalPlan::default() };
        for (name, tenant) in directory.tenants() {
            match region_removal::from_tenant(tenant, &region) {
                Ok(next) => plan.tenants.extend((next != *tenant).then(|| name.clone())),
                Err(OnlyRegion) => _ = plan.obstacles.insert(only_region(format_args!("tenant {name}"), &region)),
            }
        }
        let namespaces = directory.namespaces().map(|(name, _)| name.clone()).collect();
        Self { region, namespaces, after: None, plan }.run(context, then)
    }

    fn run(mut self, context: &Context<'_>, then: Then<RemovalPlan>) -> Next {
        let mut room = STEP_RECORDS;
        while room > 0 {
            let Some(namespace) = self.namespaces.last().cloned() else { return then(context, self.plan) };
            room -= 1;
            if let Some(policies) = self.examine_namespace(context, &namespace) {
                self.examine_topics(context, &namespace, &policies, &mut room);
                if room == 0 {
                    break;
                }
            }
            self.namespaces.pop();
            self.after = None;
        }
        Ok(Step::Yield { then: Box::new(move |context, ()| self.run(context, then)) })
    }

    /// Returns its policies after the removal; `None` if it is gone, or would have no region.
    fn examine_namespace(&mut self, context: &Context<'_>, name: &NamespaceName) -> Option<Policies> {
        let before = context.directory().namespace(name)?;
        self.plan.obstacles.extend(primary_obstacle(context, name, &self.region));
        let Ok(next) = region_removal::from_namespace(before, &self.region) else {
            self.plan.obstacles.insert(only_region(format_args!("namespace {name}"), &self.region));
            return None;
        };
        if next != *before {
            self.plan.namespaces.insert(name.clone());
        }
        if next.geo_durability != before.geo_durability {
            self.plan.lowered_durability.insert(name.to_string(), next.geo_durability.unwrap_or_default());
        }
        Some(next)
    }

    /// Ends after the namespace's last topic, or when `room` is used up.
    fn examine_topics(&mut self, context: &Context<'_>, name: &NamespaceName, policies: &Policies, room: &mut usize) {
        while *room > 0
            && let Some((topic, before)) = context.directory().next_topic_policies(name, self.after.as_ref())
        {
            *room -= 1;
            self.after = Some(topic.clone());
            let Ok(next) = topic_without(context, &topic, before, policies, &self.region) else {
                self.plan.obstacles.insert(only_region(format_args!("topic {topic}"), &self.region));
                continue;
            };
            let durability = next.policies.geo_durability;
            if durability != before.policies.geo_durability {
                self.plan.lowered_durability.insert(topic.to_string(), durability.unwrap_or_default());
            }
            if next != *before {
                self.plan.topics.insert(topic);
            }
        }
    }
}

#[derive(Clone)]
enum Subject {
    Topic(TopicName),
    Namespace(NamespaceName),
    Tenant(TenantName),
}

fn apply(context: &Context<'_>, region: RegionName, plan: RemovalPlan) -> Next {
    // I1
    if let Some(obstacle) = plan.obstacles.first() {
        return Err(ApiError::bad_value(obstacle.clone()));
    }
    require_no_voter(context, &region)?;

    // I2
    let remaining = plan.records().saturating_sub(REQUEST_RECORDS);
    let topics = plan.topics.into_iter().map(Subject::Topic);
    let namespaces = plan.namespaces.into_iter().map(Subject::Namespace);
    let tenants = plan.tenants.into_iter().map(Subject::Tenant);
    let subjects: Vec<_> = topics.chain(namespaces).chain(tenants).take(REQUEST_RECORDS).collect();
    change_next(context, region, subjects.into_iter(), remaining)
}

fn change_next(
    context: &Context<'_>,
    region: RegionName,
    mut subjects: std::vec::IntoIter<Subject>,
    remaining: usize,
) -> Next {
    let Some(subject) = subjects.next() else {
        return finish(context, region, remaining);
    };
    let edit = {
        let region = region.clone();
        let subject = subject.clone();
        move |context: &Context<'_>, found: Option<&[u8]>| {
            // The record may have been deleted since the survey.
            let write = found.map(|value| subject.without(context, value, &region)).transpose()?;
            Ok(Edit { compare: Vec::new(), writes: Vec::from_iter(write), response: no_content() })
        }
    };
    edit_record_then(subject.key(), edit, move |context, _| change_next(context, region, subjects, remaining))
}

/// Responds, and records the removal if no record remains (I3).
fn finish(context: &Context<'_>, region: RegionName, remaining: usize) -> Next {
    let response = json(&serde_json::json!({ "remaining": remaining }));
    let number = context.directory().cluster(&region).and_then(|data| data.number);
    let Some(number) = number.filter(|_| remaining == 0) else { return Ok(Step::Reply(response)) };

    // No broker watches this key, so `edit_record` would wait in vain for the change to become visible.
    get_record(REMOVED_KEY.to_owned(), move |_, found| {
        let stored = found.as_ref().map(|found| found.value.as_ref());
        let mut removed: RemovedRegions = decode_or_default(stored, REMOVED_KEY)?;
        removed.insert(region, number);
        let compare = vec![Compare::unchanged(REMOVED_KEY.to_owned(), found.map(|found| found.version))];
        let writes = vec![put_json(REMOVED_KEY.to_owned(), &removed)?];
        Step::meta(MetaRequest::Txn { compare, writes }, move |_, outcome| match outcome {
            MetaResponse::Committed { .. } => Ok(Step::Reply(response)),
            MetaResponse::Conflict { .. } => Err(ApiError::new(409, "another region is being removed: try again")),
            other => Err(meta_error(REMOVED_KEY, other)),
        })
    })
}

impl Subject {
    fn key(&self) -> String {
        match self {
            Self::Topic(topic) => keys::topic_policies_key(topic),
            Self::Namespace(namespace) => keys::namespace_key(namespace),
            Self::Tenant(tenant) => keys::tenant_key(tenant),
        }
    }

    /// The write of its record without the region. The record gets a new version, so that other regions adopt it.
    fn without(&self, context: &Context<'_>, value: &[u8], region: &RegionName) -> Result<Write, ApiError> {
        let key = self.key();
        let own = context.directory().cluster_name();
        let now_ms = context.now.wall_ms;
        let refuse = |name: &dyn Display| ApiError::bad_value(only_region(name, region));
        match self {
            Self::Topic(topic) => {
                let before: TopicPolicyRecord = decode(value, &key)?;
                let namespace = crate::handler::record::policies(context, topic.namespace())?;
                let namespace = region_removal::from_namespace(namespace, region).map_err(|_| refuse(topic))?;
                let next = topic_without(context, topic, &before, &namespace, region).map_err(|_| refuse(topic))?;
                put_json(key, &next.versioned(&before, own, now_ms))
            }
            Self::Namespace(name) => {
                // I1: it may have moved since the survey.
                if let Some(obstacle) = primary_obstacle(context, name, region) {
                    return Err(ApiError::bad_value(obstacle));
                }
                let before: PolicyRecord = decode(value, &key)?;
                let policies = region_removal::from_namespace(&before.policies, region).map_err(|_| refuse(name))?;
                put_json(key, &PolicyRecord { policies, ..before.clone() }.versioned(&before, own, now_ms))
            }
            Self::Tenant(name) => {
                // Its regions are local settings, which have no version.
                let before: TenantInfo = decode(value, &key)?;
                put_json(key, &region_removal::from_tenant(&before, region).map_err(|_| refuse(name))?)
            }
        }
    }
}
