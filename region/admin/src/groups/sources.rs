//! Whom a survey of groups asks, and which groups it keeps.

use crate::handler::access::{Access, Target, is_allowed, is_operator};
use crate::handler::call::{Call, Identity};
use crate::handler::step::Context;
use crate::kafka_groups::{check_group, kafka_command};
use api::admin_command::AdminCommand;
use api::group_admin::{KafkaOp, Selection};
use api::lag::GroupKind;
use base::TopicName;
use membership::Owner;
use service::{AdminRequest, Kind, Shard};
use std::time::Duration;
use tenancy::service::{is_mqtt_log, queue_names};
use tenancy::{Directory, Object, Operation, is_permitted};

/// Queues and sessions of one survey, in equal shares for the services, and the bounds of a share.
const SERVICE_GROUPS_MAX: usize = 4_000;
const SERVICE_SHARE: std::ops::RangeInclusive<usize> = 10..=1_000;

pub(super) struct Sources {
    pub coordinators: Vec<(TopicName, Selection)>,
    /// State topics.
    pub services: Vec<(Kind, TopicName)>,
    /// Their subscriptions are wanted.
    pub logs: Vec<TopicName>,
    pub topic: Option<TopicName>,
    pub name: Option<String>,
    /// Selects a page of queues by name, instead of the longest.
    pub after_queue: Option<String>,
    /// Also MQTT sessions that keep up, and Kafka groups without a commit.
    pub with_idle: bool,
    /// Leaves out the coordinators and services that other nodes have by now. The lag of subscriptions is not summed.
    pub is_local: bool,
    /// `None` sees everything.
    pub viewer: Option<Call>,
    pub step_time: Duration,
}

/// The logs of a topic or of its partitions. A command would create that of a partition that was never used.
pub(super) fn logs_of(directory: &Directory, topic: &TopicName) -> Vec<TopicName> {
    let partitions = (0..directory.partitions(topic).unwrap_or(0)).map(|index| topic.with_partition(index));
    partitions.chain([topic.clone()]).filter(|log| directory.has_topic(log)).collect()
}

/// Whether a service reads through this subscription for its queues or sessions.
pub(super) fn belongs_to_service(directory: &Directory, log: &TopicName, name: &str) -> bool {
    let is_queue =
        queue_names::is_queue_subscription(name) || queue_names::is_temporary_subscription(log.local(), name);
    let kind = if is_queue { Kind::Amqp } else { Kind::Mqtt };
    (is_queue || (Shard::is_subscription(name) && is_mqtt_log(log))) && directory.has_state_topic(kind, log.namespace())
}

/// groups I1
pub(super) fn may_see(context: &Context<'_>, call: &Call, kind: GroupKind, topic: &TopicName, name: &str) -> bool {
    let core = context.core;
    let caller = call.identity.as_ref().map(Identity::caller);
    match kind {
        GroupKind::Subscription | GroupKind::Queue => {
            is_operator(context, call)
                || is_permitted(
                    &core.directory,
                    caller,
                    &core.authorization,
                    Operation::ReadStats,
                    Object::Topic(topic),
                )
        }
        GroupKind::Kafka | GroupKind::Share => {
            let mut topics = call.group_coordinator().ok().into_iter().chain([topic.clone()]);
            topics.all(|topic| check_group(context, call, &topic, name).is_ok())
        }
        GroupKind::Mqtt => is_allowed(context, Access::On(Operation::ManageServices, Target::Namespace), call),
    }
}

impl Sources {
    pub(super) fn new(step_time: Duration) -> Self {
        let (coordinators, services, logs, topic, name, after_queue, viewer) = Default::default();
        Self {
            coordinators,
            services,
            logs,
            topic,
            name,
            after_queue,
            with_idle: false,
            is_local: false,
            viewer,
            step_time,
        }
    }

    pub(super) fn is_elsewhere(&self, context: &Context<'_>, topic: &TopicName) -> bool {
        self.is_local
            && matches!(context.core.owner_of(topic), Owner::Remote(shard) if !context.core.options.is_on_this_node(shard))
    }

    /// For the coordinators, and then the services.
    pub(super) fn list_commands(&self) -> Vec<AdminCommand> {
        let inspect = |(topic, selection): &(TopicName, Selection)| {
            kafka_command(topic.clone(), KafkaOp::Inspect(selection.clone()))
        };
        let services = self.services.iter().map(|(_, state)| self.service_command(state));
        self.coordinators.iter().map(inspect).chain(services).collect()
    }

    fn service_command(&self, state: &TopicName) -> AdminCommand {
        let limit = (SERVICE_GROUPS_MAX / self.services.len()).clamp(*SERVICE_SHARE.start(), *SERVICE_SHARE.end());
        let query = [
            ("limit", Some(limit.to_string())),
            ("name", self.name.clone()),
            ("topic", self.topic.as_ref().map(|topic| topic.local().to_owned())),
            ("after", self.after_queue.clone()),
            ("idle", self.with_idle.then(|| true.to_string())),
        ];
        let query = query.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
        let request = AdminRequest { path: vec!["lag".to_owned()], query, ..AdminRequest::default() };
        AdminCommand::Service { topic: state.clone(), request }
    }

    pub(super) fn shows(&self, context: &Context<'_>, kind: GroupKind, topic: &TopicName, name: &str) -> bool {
        self.topic.as_ref().is_none_or(|wanted| wanted == topic || *wanted == topic.partitioned())
            && self.name.as_ref().is_none_or(|wanted| wanted == name)
            && self.viewer.as_ref().is_none_or(|call| may_see(context, call, kind, topic, name))
    }
}
