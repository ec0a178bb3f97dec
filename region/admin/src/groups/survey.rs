//! Collects groups in steps: asks coordinators and services, joins Kafka's offsets with those of the logs, and then reads the
//! oldest message that each group waits for. A source that does not respond becomes an error in the findings.
//!
//! **Invariants**
//! - I1  a lag is unknown, rather than too low, if one of its partitions is unavailable.

use super::sources::{Sources, belongs_to_service, logs_of};
use crate::handler::commands::{command, failure_of};
use crate::handler::forwarding::best_effort;
use crate::handler::step::{Context, Next, Then};
use crate::kafka_groups::lag::{self, Detail};
use crate::kafka_groups::{kafka_command, log_of, translate};
use crate::metrics::groups::{GroupMetrics, GroupSums, Largest, Part, age_s};
use crate::metrics::kafka_groups::KafkaMetrics;
use api::admin_command::{AdminCommand, AdminReply, FailureKind, TopicOp};
use api::group_admin::{GroupPage, GroupReport, KafkaOp, KafkaReply, PartitionReport, Selection};
use api::lag::GroupKind;
use api::stats::{BacklogAgeScope, SubscriptionStats};
use base::{Domain, NamespaceName, TopicName};
use serde::Deserialize;
use service::Kind;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Reads for the lag in seconds: this many for Kafka's groups, and as many for queues.
const READS_MAX: usize = 1_000;
/// The partitions of a Kafka group and topic that are read, unless a name or a topic is selected. They have the largest lag.
const KAFKA_PARTITIONS_READ: usize = 4;
/// Kafka groups with members but no commit whose assignments are requested.
const UNCOMMITTED_MAX: usize = 100;
/// A connected MQTT session counts as idle until a message has waited this long.
const MQTT_IDLE_S: u64 = 5;
const ERRORS_MAX: usize = 20;

/// An item of a service's route `lag`.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ServiceGroup {
    name: String,
    topic: String,
    /// Of a queue.
    subscription: String,
    state: String,
    consumers: u64,
    lag: Option<u64>,
    unacked: u64,
    rate_out: f64,
    since_ms: Option<u64>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ServicePage {
    items: Vec<ServiceGroup>,
    has_more: bool,
}

struct Survey {
    sources: Sources,
    found: GroupMetrics,
    pages: Vec<(NamespaceName, GroupPage)>,
    of_services: Vec<(Kind, TopicName, ServiceGroup)>,
    then: Then<GroupMetrics>,
}

/// The outcome of the last step: by log, and by log and offset.
#[derive(Default)]
struct Reads {
    subscriptions: BTreeMap<TopicName, Option<BTreeMap<String, SubscriptionStats>>>,
    accepted_ms: BTreeMap<(TopicName, u64), Option<u64>>,
}

pub(super) fn run(
    context: &Context<'_>,
    sources: Sources,
    then: impl FnOnce(&Context<'_>, GroupMetrics) -> Next + Send + 'static,
) -> Next {
    let commands = sources.list_commands();
    let (found, pages, of_services) = Default::default();
    Survey { sources, found, pages, of_services, then: Box::new(then) }.step(context, commands, Survey::on_lists)
}

impl Survey {
    /// Runs the commands, if there are any.
    fn step(
        self,
        context: &Context<'_>,
        commands: Vec<AdminCommand>,
        then: impl FnOnce(Self, &Context<'_>, Vec<AdminReply>) -> Next + Send + 'static,
    ) -> Next {
        if commands.is_empty() {
            return then(self, context, Vec::new());
        }
        best_effort(context.core, commands, self.sources.step_time, |context, replies| then(self, context, replies))
    }

    fn fail(&mut self, text: String) {
        self.found.unavailable += 1;
        if self.found.errors.len() < ERRORS_MAX && !self.found.errors.contains(&text) {
            self.found.errors.push(text);
        }
    }

    fn on_lists(mut self, context: &Context<'_>, replies: Vec<AdminReply>) -> Next {
        let mut replies = replies.into_iter();
        let mut assignments = Vec::new();
        for ((topic, _), reply) in std::mem::take(&mut self.sources.coordinators).into_iter().zip(&mut replies) {
            self.found.kafka.get_or_insert_default();
            match reply {
                _ if self.sources.is_elsewhere(context, &topic) => (),
                AdminReply::Kafka(KafkaReply::Groups(page)) => {
                    let groups = page.groups.iter().filter(|_| self.sources.with_idle);
                    let uncommitted = groups.filter(|group| {
                        group.offsets.is_empty()
                            && group.member_count > group.members.len()
                            && group.shared_topics.is_none()
                    });
                    let inspect = |name: &String| KafkaOp::Inspect(Selection::One(name.clone()));
                    let commands = uncommitted.map(|group| kafka_command(topic.clone(), inspect(&group.name)));
                    assignments.extend(commands.take(UNCOMMITTED_MAX));
                    self.pages.push((topic.namespace().clone(), page));
                }
                other => self.fail_kafka(topic.namespace(), &failure_of(other).reason),
            }
        }
        for ((kind, state), reply) in std::mem::take(&mut self.sources.services).into_iter().zip(replies) {
            if !self.sources.is_elsewhere(context, &state) {
                self.add_service(context, kind, state.namespace(), reply);
            }
        }
        self.step(context, assignments, Self::on_assignments)
    }

    fn fail_kafka(&mut self, namespace: &NamespaceName, reason: &str) {
        self.found.kafka.get_or_insert_default().unavailable += 1;
        self.fail(format!("the Kafka groups of {namespace} are missing: {reason}"));
    }

    fn add_service(&mut self, context: &Context<'_>, kind: Kind, namespace: &NamespaceName, reply: AdminReply) {
        let objects = if kind == Kind::Amqp { "queues" } else { "MQTT sessions" };
        let page = match reply {
            AdminReply::Service(Ok(body)) => serde_json::from_value(body).map_err(|error| error.to_string()),
            AdminReply::Service(Err((_, reason))) => Err(reason),
            other => Err(failure_of(other).reason),
        };
        let ServicePage { items, has_more } = match page {
            Ok(page) => page,
            Err(reason) => return self.fail(format!("the {objects} of {namespace} are missing: {reason}")),
        };
        if has_more && kind == Kind::Amqp && self.sources.after_queue.is_some() {
            self.found.last_queue = items.iter().map(|queue| &queue.name).max().cloned();
            // The page of the last queues continues with the other groups.
            self.pages.clear();
            self.sources.logs.clear();
        } else if has_more {
            self.found.left_out += 1;
        }
        for group in items {
            let is_recent = |since_ms| age_s(context.now.wall_ms, since_ms) < MQTT_IDLE_S;
            let is_idle = kind == Kind::Mqtt && group.consumers > 0 && group.since_ms.is_some_and(is_recent);
            if let Ok(topic) = TopicName::new(Domain::Persistent, namespace.clone(), &group.topic)
                && self.sources.shows(context, group_kind(kind), &topic, &group.name)
                && (self.sources.with_idle || !is_idle)
            {
                self.of_services.push((kind, topic, group));
            }
        }
    }

    /// Only a request for one namespace asks for assignments. Continues with the translation of other regions' offsets.
    fn on_assignments(mut self, context: &Context<'_>, replies: Vec<AdminReply>) -> Next {
        for reply in replies {
            if let (AdminReply::Kafka(KafkaReply::Groups(mut one)), Some((_, page))) = (reply, self.pages.first_mut())
                && let Some(group) = one.groups.pop()
                && let Ok(index) = page.groups.binary_search_by(|other| other.name.cmp(&group.name))
            {
                page.groups[index] = group;
            }
        }
        let pages = self.pages.iter_mut();
        let commands = pages.flat_map(|(namespace, page)| translate::commands(context, namespace, page)).collect();
        self.step(context, commands, Self::on_translations)
    }

    fn on_translations(mut self, context: &Context<'_>, replies: Vec<AdminReply>) -> Next {
        let mut replies = replies.into_iter();
        let mut join = lag::Survey::default();
        for (namespace, mut page) in std::mem::take(&mut self.pages) {
            if let Err(error) = translate::apply(&mut page, &mut replies) {
                self.fail_kafka(&namespace, &error.reason);
                continue;
            }
            self.found.kafka.get_or_insert_default().left_out += page.left_out;
            self.found.last_kafka_group =
                page.groups.last().filter(|_| page.left_out > 0).map(|last| last.name.clone());
            for group in page.groups {
                join.add(context, &namespace, group, |log, name| {
                    self.sources.shows(context, GroupKind::Kafka, log, name)
                });
            }
        }
        if self.found.last_kafka_group.is_some() && !self.sources.is_local {
            // The page of Kafka's last groups has these subscriptions.
            self.sources.logs.clear();
        }
        join.run(context, Detail::Lag, self.sources.step_time, |context, groups| self.read_oldest(context, groups))
    }

    fn read_oldest(self, context: &Context<'_>, groups: Vec<(NamespaceName, GroupReport)>) -> Next {
        let is_selective = self.sources.name.is_some() || self.sources.topic.is_some();
        let mut offsets = Largest::new(READS_MAX);
        let mut queues = Largest::new(READS_MAX);
        for (namespace, group) in &groups {
            for rows in group.partitions.chunk_by(|one, next| one.topic == next.topic) {
                let mut behind = Vec::from_iter(rows.iter().filter(|row| row.lag > Some(0)));
                behind.sort_by_key(|row| Reverse(row.lag));
                behind.truncate(if is_selective { READS_MAX } else { KAFKA_PARTITIONS_READ });
                for (row, place) in behind.into_iter().filter_map(|row| Some((row, place_of(context, namespace, row)?)))
                {
                    offsets.insert(namespace.tenant(), row.lag.unwrap_or(0), place);
                }
            }
        }
        for (_, topic, group) in self.of_services.iter().filter(|(kind, ..)| *kind == Kind::Amqp) {
            if let Some(lag @ 1..) = group.lag {
                logs_of(context.directory(), topic).into_iter().for_each(|log| queues.insert(topic.tenant(), lag, log));
            }
        }
        let offsets = BTreeSet::from_iter(offsets.into_items());
        let logs: BTreeSet<_> = self.sources.logs.iter().cloned().chain(queues.into_items()).collect();
        let locate =
            offsets.iter().map(|(log, offset)| kafka_command(log.clone(), KafkaOp::Locate { offset: *offset }));
        let stats = logs.iter().map(|log| command(log.clone(), TopicOp::DatedStats(BacklogAgeScope::Lag)));
        let commands = stats.chain(locate).collect();
        self.step(context, commands, move |mut survey, context, replies| {
            let mut replies = replies.into_iter();
            let mut reads = Reads::default();
            for (log, reply) in logs.into_iter().zip(&mut replies) {
                let subscriptions = survey.subscriptions_of(&log, reply);
                reads.subscriptions.insert(log, subscriptions);
            }
            reads.accepted_ms.extend(offsets.into_iter().zip(replies.map(|reply| match reply {
                AdminReply::Kafka(KafkaReply::Located(found)) => found.accepted_ms,
                _ => None,
            })));
            survey.finish(context, groups, reads)
        })
    }

    fn subscriptions_of(&mut self, log: &TopicName, reply: AdminReply) -> Option<BTreeMap<String, SubscriptionStats>> {
        match reply {
            AdminReply::Stats(stats) => Some(stats.subscriptions),
            AdminReply::Failed(failure) if failure.kind == FailureKind::NotFound => Some(BTreeMap::new()),
            other => {
                self.fail(format!("the subscriptions of {log} are missing: {}", failure_of(other).reason));
                None
            }
        }
    }

    fn finish(mut self, context: &Context<'_>, groups: Vec<(NamespaceName, GroupReport)>, mut reads: Reads) -> Next {
        let now_ms = context.now.wall_ms;
        let mut sums = GroupSums::new(self.sources.name.is_some());
        for (namespace, group) in &groups {
            self.add_kafka(context, namespace, group, &reads, &mut sums);
        }
        for (kind, topic, group) in std::mem::take(&mut self.of_services) {
            let ServiceGroup { name, subscription, state, consumers, lag, unacked, rate_out, since_ms, .. } = group;
            let of_log = |log| reads.subscriptions.get(&log)?.as_ref()?.get(&subscription)?.lag?.since_ms;
            let since_ms =
                since_ms.or_else(|| logs_of(context.directory(), &topic).into_iter().filter_map(of_log).min());
            let lag_seconds = since_ms.map(|since_ms| age_s(now_ms, since_ms));
            let part = Part { partition: None, state, consumers, lag, lag_seconds, unacked, rate_out };
            sums.add(&topic, &name, group_kind(kind), part);
        }
        let logs = std::mem::take(&mut self.sources.logs).into_iter();
        let logs = logs.filter_map(|log| reads.subscriptions.remove_entry(&log)).collect();
        self.add_subscriptions(context, logs, &groups, &mut sums);
        self.found.groups = sums.into_groups();
        let partitions = |topic: &TopicName| Some((topic.clone(), context.directory().partitions(topic)?));
        self.found.partitions = self.found.groups.iter().filter_map(|group| partitions(&group.topic)).collect();
        self.found.taken_ms = now_ms;
        self.found.kafka = self.found.kafka.map(|kafka| KafkaMetrics { groups, ..kafka });
        (self.then)(context, self.found)
    }

    fn add_kafka(
        &mut self,
        context: &Context<'_>,
        namespace: &NamespaceName,
        group: &GroupReport,
        reads: &Reads,
        sums: &mut GroupSums,
    ) {
        // A share group reads through subscriptions.
        for rows in group.partitions.chunk_by(|one, next| one.topic == next.topic).filter(|_| !is_share(group)) {
            let Ok(topic) = TopicName::new(Domain::Persistent, namespace.clone(), &rows[0].topic) else { continue };
            let read = |row| reads.accepted_ms.get(&place_of(context, namespace, row)?);
            let has_commit = rows.iter().any(|row| row.offset.is_some());
            let has_read = rows.iter().any(|row| read(row).is_some());
            for row in rows.iter().filter(|row| row.offset.is_some() || !has_commit) {
                if let Some(error) = &row.error {
                    self.fail(format!("partition {} of {topic} is unavailable: {error}", row.partition));
                }
                let lag_seconds = match read(row) {
                    Some(accepted_ms) => accepted_ms.map(|accepted_ms| age_s(context.now.wall_ms, accepted_ms)),
                    // The partitions that were read stand for it.
                    None => has_read.then_some(0),
                };
                let partition = row.partition.try_into().ok();
                let consumers = group.member_count as u64;
                let part = Part {
                    partition,
                    state: group.state.clone(),
                    consumers,
                    lag: row.lag,
                    lag_seconds,
                    ..Part::default()
                };
                sums.add(&topic, &group.name, GroupKind::Kafka, part);
            }
        }
    }

    fn add_subscriptions(
        &mut self,
        context: &Context<'_>,
        logs: Vec<(TopicName, Option<BTreeMap<String, SubscriptionStats>>)>,
        kafka: &[(NamespaceName, GroupReport)],
        sums: &mut GroupSums,
    ) {
        let shares = kafka
            .iter()
            .filter(|(_, group)| is_share(group))
            .flat_map(|(_, group)| group.partitions.iter().map(|row| (row.topic.as_str(), group.name.as_str())));
        let shares = BTreeSet::from_iter(shares);
        let directory = context.directory();
        let mut unavailable = BTreeSet::new();
        for (log, subscriptions) in logs {
            let partition = log.partition().filter(|_| directory.partitions(&log.partitioned()).is_some());
            let topic = if partition.is_some() { log.partitioned() } else { log.clone() };
            let Some(subscriptions) = subscriptions else {
                unavailable.insert(topic);
                continue;
            };
            if self.sources.is_local {
                let lags = subscriptions.into_iter().filter_map(|(name, stats)| Some((name, stats.lag?)));
                self.found.subscription_lags.insert(log, lags.collect());
                continue;
            }
            for (name, stats) in subscriptions {
                let is_share = shares.contains(&(topic.local(), name.as_str()));
                let is_selected = self.sources.name.as_ref().is_none_or(|wanted| *wanted == name);
                if is_selected && !belongs_to_service(directory, &log, &name) {
                    let kind = if is_share { GroupKind::Share } else { GroupKind::Subscription };
                    sums.add(&topic, &name, kind, Part { partition, ..Part::of_stats(&stats, context.now.wall_ms) });
                }
            }
        }
        sums.forget_subscription_lags(&unavailable); // I1
    }
}

fn group_kind(service: Kind) -> GroupKind {
    match service {
        Kind::Amqp => GroupKind::Queue,
        Kind::Mqtt => GroupKind::Mqtt,
    }
}

fn is_share(group: &GroupReport) -> bool {
    group.protocol_type == "share"
}

/// The log and the offset of the first record that a group has not committed.
fn place_of(context: &Context<'_>, namespace: &NamespaceName, row: &PartitionReport) -> Option<(TopicName, u64)> {
    let offset = u64::try_from(row.offset?).ok()?.max(row.start_offset?);
    Some((log_of(context, namespace, &row.topic, row.partition)?, offset))
}
