//! Pulsar policies that Meridian stores and returns but does not act on, at least in this region.
//!
//! [`PolicySet::no_effect`] lists them for a namespace or a topic. Requests turn the list into warnings; [`list`] aggregates it
//! over the region for `meridian doctor`.
//!
//! **Invariants**
//! - I1  a value that means "off" is not reported.
//!
//! **Out of scope**  Headers and logging (`warnings`); value validation (`policies::rules`).

use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::json;
use crate::policies::offload;
use base::{NamespaceName, TenantName, TopicName};
use context::BrokerContext;
use selector::FILTERS;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Display;
use tenancy::{EntryFilters, Persistence, Policies, StorageClass, TopicPolicies};

/// Records that [`list`] reads in one step.
const RECORDS_PER_STEP: usize = 500;
/// Namespaces and topics that [`list`] names for each policy.
const EXAMPLES_MAX: usize = 5;

/// A policy or field, and the reason why it has no effect.
pub(crate) type NoEffect = (&'static str, Cow<'static, str>);

/// The policies of a namespace or of a topic.
pub(crate) trait PolicySet: Default + Serialize + DeserializeOwned {
    fn no_effect(&self, core: &BrokerContext, tenant: &TenantName) -> Vec<NoEffect>;

    fn warn(&self, context: &Context<'_>, call: &Call) {
        let found = call.tenant().map(|tenant| self.no_effect(context.core, &tenant)).unwrap_or_default();
        found.iter().for_each(|found| call.warnings.add(found.0, text(found)));
    }
}

pub(crate) fn text((policy, reason): &NoEffect) -> String {
    format!("{policy} has no effect: {reason}")
}

/// I1
fn active<const N: usize>(rows: [(bool, &'static str, &'static str); N]) -> impl Iterator<Item = NoEffect> {
    rows.into_iter().filter_map(|(is_on, policy, reason)| is_on.then_some((policy, reason.into())))
}

impl PolicySet for Policies {
    fn no_effect(&self, core: &BrokerContext, tenant: &TenantName) -> Vec<NoEffect> {
        let scales = self.scalable_topic_auto_scale.as_ref();
        let own = active([
            (self.migrated, "migration", "clients are not redirected; move them with `meridian geo switchover`"),
            (self.deleted, "deleted", "the namespace stays usable; delete it with DELETE"),
            (!self.latency_stats_sample_rate.is_empty(), "latency_stats_sample_rate", "latencies are not sampled"),
            (
                self.metric_property_keys.as_ref().is_some_and(|keys| !keys.is_empty()),
                "allowedTopicPropertyKeysForMetrics",
                "topic properties do not become labels; relabel by topic in Prometheus",
            ),
            (
                scales.is_some_and(|policy| policy.get("enabled") != Some(&Value::Bool(false))),
                "scalableTopicAutoScalePolicy",
                "topics do not split or merge; add partitions instead",
            ),
            (
                self.auto_update_schema_with_replicator == Some(false),
                "allowAutoUpdateSchemaWithReplicator",
                "schemas are always replicated with their messages",
            ),
        ]);
        let pauses = self.dispatcher_pause_on_ack_state_persistent;
        let both = of_both_levels(self.persistence.as_ref(), self.entry_filters.as_ref(), pauses);
        let offload = offload::without_effect(core, tenant, self.offload_policies.as_ref());
        own.chain(both)
            .chain(offload::singles_without_effect(core, self))
            .chain(offload)
            .chain(of_class(core, self.storage_class))
            .collect()
    }
}

impl PolicySet for TopicPolicies {
    fn no_effect(&self, core: &BrokerContext, tenant: &TenantName) -> Vec<NoEffect> {
        let pauses = self.dispatcher_pause_on_ack_state_persistent;
        let both = of_both_levels(self.persistence.as_ref(), self.entry_filters.as_ref(), pauses);
        both.chain(offload::without_effect(core, tenant, self.offload_policies.as_ref()))
            .chain(of_class(core, self.storage_class))
            .collect()
    }
}

/// The policy may come from another region, or be older than a node without a store.
fn of_class(core: &BrokerContext, class: Option<StorageClass>) -> Option<NoEffect> {
    class.filter(|class| *class == StorageClass::Object)?;
    let reason = context::offload_rules::check_object_class(core).err()?;
    Some(("storageClass", format!("messages are stored on the disks, because {reason}").into()))
}

fn of_both_levels(
    persistence: Option<&Persistence>,
    filters: Option<&EntryFilters>,
    pauses: Option<bool>,
) -> impl Iterator<Item = NoEffect> {
    let class = persistence.and_then(|persistence| persistence.managed_ledger_storage_class_name.as_deref());
    let mut filters = filters.iter().flat_map(|filters| filters.entry_filter_names.split(',')).map(str::trim);
    active([
        (
            persistence.is_some_and(|persistence| persistence.managed_ledger_max_mark_delete_rate > 0.0),
            "managedLedgerMaxMarkDeleteRate",
            "every acknowledgement is stored, without a rate limit",
        ),
        (
            class.is_some_and(|class| !matches!(class, "" | "bookkeeper")),
            "managedLedgerStorageClassName",
            "choose a class with the policy storageClass",
        ),
        (
            filters.any(|name| !name.is_empty() && !FILTERS.contains(&name)),
            "entryFilters",
            "filters other than the built-in jms are not loaded, so their messages are delivered unfiltered",
        ),
        (
            pauses == Some(true),
            "dispatcherPauseOnAckStatePersistent",
            "dispatch always pauses before a subscription has more acknowledgement holes than can be stored",
        ),
    ])
}

/// One policy without effect, and where it is set.
#[derive(Serialize)]
struct Usage {
    policy: &'static str,
    warning: String,
    /// Namespaces and topics.
    count: u64,
    examples: Vec<String>,
}

/// A scan of all namespaces and topic policies.
#[derive(Default)]
struct Scan {
    /// The namespace that is being read, and its last topic so far.
    position: Option<(NamespaceName, Option<TopicName>)>,
    found: BTreeMap<&'static str, Usage>,
}

/// The stored policies of the region that have no effect.
pub(crate) fn list(context: &Context<'_>, _call: Call) -> Next {
    Scan::default().run(context)
}

impl Scan {
    fn run(mut self, context: &Context<'_>) -> Next {
        let directory = context.directory();
        for _ in 0..RECORDS_PER_STEP {
            let position = self.position.take();
            let next = position.as_ref().and_then(|(name, after)| directory.next_topic_policies(name, after.as_ref()));
            if let Some((topic, record)) = next {
                self.count(&topic, record.effective().no_effect(context.core, topic.tenant()));
                self.position = Some((topic.namespace().clone(), Some(topic)));
            } else if let Some(name) = directory.namespace_after(position.as_ref().map(|(name, _)| name)) {
                let found = directory.namespace(name).map(|policies| policies.no_effect(context.core, name.tenant()));
                self.count(name, found.unwrap_or_default());
                self.position = Some((name.clone(), None));
            } else {
                return Ok(Step::Reply(json(&self.found.values().collect::<Vec<_>>())));
            }
        }
        Step::queue(move |context| self.run(context))
    }

    fn count(&mut self, name: &impl Display, found: Vec<NoEffect>) {
        for (policy, reason) in found {
            let first = || Usage { policy, warning: text(&(policy, reason)), count: 0, examples: Vec::new() };
            let usage = self.found.entry(policy).or_insert_with(first);
            usage.count += 1;
            if usage.examples.len() < EXAMPLES_MAX {
                usage.examples.push(name.to_string());
            }
        }
    }
}
