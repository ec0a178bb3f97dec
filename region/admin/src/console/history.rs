//! The history behind the charts: its collection from the loaded topics, and its routes.
//!
//! A collection keeps only counters and loads nothing. So it does not share the snapshot, which would stay in memory without an
//! open page, and it lacks the lag of Kafka's groups, whose survey loads coordinators and reads logs.

use super::Scope;
use crate::handler::call::Call;
use crate::handler::commands::unexpected;
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::existing;
use crate::http::response::no_content;
use crate::metrics::history::{Collection, History, Level, Reading, Series};
use api::admin_command::{AdminCommand, AdminReply};
use api::stats::{Counters, MetricsSource, TopicMetrics};
use base::{NamespaceName, OwnerId, TenantName, TopicName};
use serde_json::to_vec;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use tenancy::Directory;

/// Tenants listed before yielding.
const BATCH_TENANTS: usize = 200;
/// What an evicted topic or subscription counts towards the interval of the samples. Its settings are resolved for each sample.
const EVICTED_ITEMS: usize = 3;

pub(crate) fn of_scope(context: &Context<'_>, call: Call) -> Next {
    respond(match Scope::of(context, &call)? {
        Scope::Region => Series::REGION,
        Scope::Tenant(name) => tenant_series(&name, context.directory()),
        Scope::Namespace(name) => namespace_series(&name, context.directory())[1],
    })
}

pub(crate) fn of_topic(context: &Context<'_>, call: Call) -> Next {
    let mut series = topic_series(&existing(context, &call)?, context.directory());
    respond(series.pop().ok_or_else(unexpected)?)
}

fn respond(series: Series) -> Next {
    let then = move |context: &Context<'_>, history: Arc<History>| {
        let now = context.now.mono;
        Step::report(move |_| to_vec(&history.render(series, now)))
    };
    Ok(Step::History { new: None, then: Box::new(then) })
}

/// The series of an object within `parent`. Its `identity` includes its creation, so a name that is used again starts afresh.
fn child(parent: Series, level: Level, identity: impl Hash) -> Series {
    let mut hasher = DefaultHasher::new();
    (parent.hash, identity).hash(&mut hasher);
    Series { level, hash: hasher.finish(), ..parent }
}

fn tenant_series(name: &TenantName, directory: &Directory) -> Series {
    let created = directory.tenant(name).and_then(|tenant| tenant.created_ms);
    let series = child(Series::REGION, Level::Tenant, (name.as_str(), created));
    Series { tenant: (series.hash >> 32) as u32, ..series }
}

fn namespace_series(name: &NamespaceName, directory: &Directory) -> [Series; 2] {
    let tenant = tenant_series(name.tenant(), directory);
    let created = directory.namespace_record(name).map(|record| record.created_after);
    [tenant, child(tenant, Level::Namespace, (name.local(), created))]
}

/// As in a [`Reading`].
fn topic_series(name: &TopicName, directory: &Directory) -> Vec<Series> {
    let [tenant, namespace] = namespace_series(name.namespace(), directory);
    let mut series = Vec::with_capacity(4);
    series.extend(Scope::Tenant(name.tenant().clone()).covers(name.namespace()).then_some(tenant));
    series.push(namespace);
    let whole = name.partitioned();
    let own =
        |level, name: &TopicName, created| child(namespace, level, (name.domain().as_str(), name.local(), created));
    match directory.partitioned(&whole) {
        Some(record) => {
            series.push(own(Level::Topic, &whole, record.created_ms));
            series.extend(name.partition().map(|_| own(Level::Partition, name, record.created_ms)));
        }
        None => series.push(own(Level::Topic, name, directory.incarnation(name))),
    }
    series
}

/// Collects a sample in small steps, and adds it to the history.
pub(crate) fn sample(context: &Context<'_>, history: Arc<History>) -> Next {
    let collection = Collection { started: context.now.mono, readings: Vec::new(), tenants: Vec::new(), items: 0 };
    Collector { history, collection }.topics(None)
}

fn items_of(topic: &TopicMetrics) -> usize {
    let items = 1 + topic.subscriptions.len() + (topic.producers + topic.consumers()) as usize;
    match topic.source {
        MetricsSource::Summary | MetricsSource::Sum { .. } => EVICTED_ITEMS * items,
        MetricsSource::Loaded => items,
    }
}

struct Collector {
    history: Arc<History>,
    collection: Collection,
}

impl Collector {
    fn topics(mut self, after: Option<OwnerId>) -> Next {
        Step::command(AdminCommand::TopicMetrics { after }, move |context, reply| {
            let AdminReply::TopicMetrics { list, last } = reply else { return Err(unexpected()) };
            self.collection.items += list.iter().map(items_of).sum::<usize>();
            let reading = |topic: &TopicMetrics| {
                let Counters { messages_in, messages_out, bytes_in, bytes_out, .. } = topic.counters;
                let of_clients = topic.subscriptions.iter().filter(|sub| !sub.is_internal || !topic.is_one_topic());
                let backlog = of_clients.map(|sub| sub.backlog.msg_backlog).sum();
                let mut series = topic_series(&topic.name, context.directory());
                series.retain(|series| topic.is_one_topic() || series.level < Level::Topic);
                Reading { series, counters: [messages_in, messages_out, bytes_in, bytes_out], backlog }
            };
            self.collection.readings.push(list.iter().filter(|topic| !topic.name.is_system()).map(reading).collect());
            Step::queue(move |context| if last.is_some() { self.topics(last) } else { self.tenants(context, None) })
        })
    }

    fn tenants(mut self, context: &Context<'_>, after: Option<&TenantName>) -> Next {
        let names: Vec<&TenantName> = context.directory().tenants_after(after).take(BATCH_TENANTS).collect();
        self.collection.items += names.len();
        self.collection.tenants.extend(names.iter().map(|name| tenant_series(name, context.directory()).tenant));
        if let Some(last) = names.get(BATCH_TENANTS - 1).copied().cloned() {
            return Step::queue(move |context| self.tenants(context, Some(&last)));
        }
        let Self { history, collection } = self;
        Step::read(
            move |_| Some(Arc::new(history.with(&collection))),
            |_, new| Ok(Step::History { new, then: Box::new(|_, _| Ok(Step::Reply(no_content()))) }),
        )
    }
}
