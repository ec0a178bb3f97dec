//! The groups of one node, for metrics and the console: the subscriptions of its loaded topics, and the groups of its coordinators
//! and services. It loads those, because a group whose consumers are all down matters most.

use super::sources::{Sources, belongs_to_service};
use super::survey;
use crate::handler::step::{Context, Next};
use crate::metrics::groups::{GroupMetrics, Largest};
use api::group::coordinator_topic;
use api::group_admin::Selection;
use api::stats::TopicMetrics;
use base::{NamespaceName, TenantName, TopicName};
use context::primary::Routing;
use service::Kind;
use std::time::Duration;
use tenancy::{Directory, TenantInfo};

/// The state of Kafka's groups that one survey covers, in equal shares for the namespaces. It bounds both the series and the work.
const STATE_BYTES_MAX: usize = 2 << 20;
const TENANT_STATE_BYTES_MAX: usize = 256 << 10;
/// For each step, so that a failed node does not time out the scrapes of the others.
const STEP_TIME_MAX: Duration = Duration::from_secs(1);
/// Partitions whose subscriptions get an exact lag. It takes a read for each position that has changed.
const BACKLOGS_MAX: usize = 1_000;

/// The loaded topics with the largest backlogs.
pub(crate) struct Backlogs(Largest<TopicName>);

impl Default for Backlogs {
    fn default() -> Self {
        Self(Largest::new(BACKLOGS_MAX))
    }
}

impl Backlogs {
    /// Also marks the subscriptions of services as internal.
    pub(crate) fn add(&mut self, directory: &Directory, topics: &mut [TopicMetrics]) {
        for TopicMetrics { name, subscriptions, .. } in topics {
            for sub in subscriptions.iter_mut() {
                sub.is_internal |= belongs_to_service(directory, name, sub.name.as_str());
            }
            let of_clients = subscriptions.iter().filter(|sub| !sub.is_internal);
            if let Some(backlog @ 1..) = of_clients.map(|sub| sub.backlog.msg_backlog_no_delayed).max() {
                self.0.insert(name.tenant(), backlog, name.clone());
            }
        }
    }
}

pub(crate) fn collect(
    context: &Context<'_>,
    tenant: Option<&TenantName>,
    backlogs: Backlogs,
    then: impl FnOnce(&Context<'_>, GroupMetrics) -> Next + Send + 'static,
) -> Next {
    let mut sources = Sources { logs: backlogs.0.into_items(), is_local: true, ..Sources::new(STEP_TIME_MAX) };
    let directory = context.directory();
    let mut coordinators = Vec::new();
    for (namespace, _) in directory.namespaces().filter(|(name, _)| tenant.is_none_or(|own| name.tenant() == own)) {
        coordinators.extend(coordinator_topic(namespace).filter(|topic| directory.has_topic(topic)));
        for kind in Kind::ALL {
            let states = state_topics(context, kind, namespace).filter(|_| runs_services(context, namespace));
            sources.services.extend(states.map(|state| (kind, state)));
        }
    }
    coordinators.retain(|topic| !sources.is_elsewhere(context, topic));
    let services = std::mem::take(&mut sources.services).into_iter();
    sources.services = services.filter(|(_, state)| !sources.is_elsewhere(context, state)).collect();
    let share = if tenant.is_some() { TENANT_STATE_BYTES_MAX } else { STATE_BYTES_MAX } / coordinators.len().max(1);
    sources.coordinators = coordinators.into_iter().map(|topic| (topic, Selection::Within(share))).collect();
    survey::run(context, sources, then)
}

pub(super) fn state_topics<'a>(
    context: &'a Context<'_>,
    kind: Kind,
    namespace: &NamespaceName,
) -> impl Iterator<Item = TopicName> + use<'a> {
    let directory = &context.core.directory;
    let all = directory.has_state_topic(kind, namespace).then(|| context.core.state_topics(kind, namespace));
    all.into_iter().flatten().filter(|state| directory.has_topic(state))
}

fn runs_services(context: &Context<'_>, namespace: &NamespaceName) -> bool {
    let is_suspended = context.directory().tenant(namespace.tenant()).is_some_and(TenantInfo::is_suspended);
    matches!(context.core.consumer_routing(namespace), Routing::Local) && !is_suspended
}
