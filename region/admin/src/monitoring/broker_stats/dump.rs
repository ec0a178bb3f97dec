//! The stats of all loaded topics, by namespace, bundle and domain.

use crate::handler::call::Call;
use crate::handler::commands::unexpected;
use crate::handler::step::{Context, Next, Step};
use crate::topics::stats::render;
use crate::topics::stats::render::StatsOptions;
use api::admin_command::{AdminCommand, AdminReply};
use api::stats::TopicStats;
use base::{OwnerId, TopicName};
use serde::{Serialize, Serializer};
use std::collections::BTreeMap;
use tenancy::BundleRange;

struct Loaded {
    name: TopicName,
    bundle: BundleRange,
    stats: TopicStats,
}

type By<T> = BTreeMap<String, T>;

pub(crate) fn topics(_context: &Context<'_>, _call: Call) -> Next {
    gather(Vec::new(), None)
}

fn gather(mut batches: Vec<Vec<Loaded>>, after: Option<OwnerId>) -> Next {
    Step::command(AdminCommand::LoadedTopics { after }, move |context, reply| {
        let AdminReply::Topics { list, last } = reply else { return Err(unexpected()) };
        let placed = list.into_iter().filter_map(|(name, stats)| {
            let bundle = context.directory().namespace(name.namespace())?.bundles.range_of(&name);
            Some(Loaded { name, bundle, stats })
        });
        batches.push(placed.collect());
        match last {
            Some(_) => Ok(Step::Yield { then: Box::new(move |_, ()| gather(batches, last)) }),
            None => Step::report(move |_| serde_json::to_vec(&nested(&batches))),
        }
    })
}

fn nested(batches: &[Vec<Loaded>]) -> impl Serialize {
    let mut all: By<By<By<By<&Loaded>>>> = By::new();
    for topic in batches.iter().flatten() {
        let bundle = all.entry(topic.name.namespace().to_string()).or_default().entry(topic.bundle.to_string());
        let domain = bundle.or_default().entry(topic.name.domain().as_str().to_owned());
        domain.or_default().insert(topic.name.to_string(), topic);
    }
    all
}

/// Builds the JSON tree of one topic at a time, with Pulsar's counter names for this endpoint.
impl Serialize for Loaded {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut shown = render::topic(&self.stats, StatsOptions::DEFAULT);
        let traffic = &self.stats.traffic;
        let filtered = self.stats.subscriptions.values().map(|sub| sub.filters.filter_rejected_msg_count);
        shown["producerCount"] = self.stats.publishers.len().into();
        shown["msgInCount"] = traffic.msg_in_counter.into();
        shown["bytesInCount"] = traffic.bytes_in_counter.into();
        shown["msgOutCount"] = traffic.msg_out_counter.into();
        shown["bytesOutCount"] = traffic.bytes_out_counter.into();
        shown["pendingAddEntriesCount"] = self.stats.pending_adds.into();
        shown["filteredEntriesCount"] = filtered.sum::<u64>().into();
        shown.serialize(serializer)
    }
}
