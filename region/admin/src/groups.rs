//! Who reads a namespace's topics, in every protocol: subscriptions, Kafka's groups, AMQP queues and MQTT sessions.
//!
//! `survey` collects them. This module chooses its sources for a request, in the whole region; `local` chooses those of one node,
//! for metrics and the console.
//!
//! **Invariants**
//! - I1  a caller sees a group only if the route of its own protocol would show it.
//!
//! **Tests**  `chaos/live/python/cli/groups.py`.

pub(crate) mod local;
mod sources;
mod survey;

use crate::handler::access::{Access, Target, is_allowed, is_operator};
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{exists, not_found};
use crate::http::response::ApiError;
use crate::kafka_groups::has_groups;
use api::group_admin::Selection;
use api::lag::{GroupKind, GroupLag, GroupList};
use base::{Domain, NamespaceName, TopicName};
use context::primary::Routing;
use service::Kind;
use sources::{Sources, logs_of, may_see};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{Directory, Operation};

/// A page ends with the topic that reaches this many partitions. A request loads them.
const PAGE_LOGS: usize = 1_000;
/// For each step of a request.
const STEP_TIME_MAX: Duration = Duration::from_secs(8);

/// Where a page starts. The first has the MQTT sessions; queues follow, then Kafka's groups, and then the subscriptions.
enum Cursor<'a> {
    Start,
    AfterQueue(&'a str),
    AfterKafkaGroup(&'a str),
    AfterTopic(&'a str),
}

impl<'a> Cursor<'a> {
    fn of(call: &'a Call) -> Result<Self, ApiError> {
        let Some(text) = call.query_param("after").filter(|text| !text.is_empty()) else { return Ok(Self::Start) };
        match text.split_once(':') {
            Some(("queue", queue)) => Ok(Self::AfterQueue(queue)),
            Some(("kafka", group)) => Ok(Self::AfterKafkaGroup(group)),
            Some(("topic", topic)) => Ok(Self::AfterTopic(topic)),
            _ => Err(ApiError::new(400, "'after' must be the 'next' of the previous page")),
        }
    }
}

pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.known_namespace(context)?;
    let topic = call.query_param("topic").map(|local| TopicName::new(Domain::Persistent, namespace.clone(), local));
    let topic = topic.transpose()?;
    if let Some(missing) = topic.as_ref().filter(|topic| !exists(context, topic)) {
        // Also for a caller who may not know whether it exists.
        let is_visible = may_see(context, &call, GroupKind::Subscription, missing, "");
        return if is_visible {
            Err(not_found(missing))
        } else {
            respond(GroupList { is_complete: true, ..GroupList::default() })
        };
    }
    let name = call.query_param("name").map(str::to_owned);
    let cursor = Cursor::of(&call)?;
    let mut sources = Sources { topic: topic.clone(), name, with_idle: true, ..Sources::new(STEP_TIME_MAX) };
    let after_group = match cursor {
        Cursor::Start | Cursor::AfterQueue(_) => Some(""),
        Cursor::AfterKafkaGroup(group) => Some(group),
        Cursor::AfterTopic(_) => None,
    };
    let coordinator = call.group_coordinator()?;
    if let Some(after) = after_group.filter(|_| has_groups(context, &coordinator)) {
        let selection = sources.name.clone().map_or_else(|| Selection::After(after.to_owned()), Selection::One);
        sources.coordinators.push((coordinator, selection));
    }
    sources.after_queue = match cursor {
        Cursor::Start => Some(String::new()),
        Cursor::AfterQueue(queue) => Some(queue.to_owned()),
        Cursor::AfterKafkaGroup(_) | Cursor::AfterTopic(_) => None,
    };
    sources.services = services(context, &call, &namespace, topic.as_ref());
    sources
        .services
        .retain(|(kind, _)| matches!((&cursor, kind), (Cursor::Start, _) | (Cursor::AfterQueue(_), Kind::Amqp)));
    let routing = context.core.consumer_routing(&namespace);
    let is_standby = matches!(routing, Routing::Remote(_));
    if let Routing::Remote(primary) = routing {
        let text =
            format!("region {primary} serves {namespace}: its consumers are there, and these positions are copies");
        call.warnings.add("groups of a standby", text);
    }
    let warnings = call.warnings.clone();
    let after_topic = if let Cursor::AfterTopic(topic) = cursor { Some(topic) } else { None };
    let (logs, last_topic) = match &topic {
        Some(topic) => (logs_of(context.directory(), topic), None),
        None => page_of_logs(context.directory(), &namespace, after_topic),
    };
    sources.logs = logs.into_iter().filter(|log| may_see(context, &call, GroupKind::Subscription, log, "")).collect();
    sources.viewer = Some(call); // I1
    survey::run(context, sources, move |_, mut findings| {
        for group in findings.groups.iter_mut().filter(|group| is_standby && group.consumers == 0) {
            "standby".clone_into(&mut group.state);
        }
        let next = findings.last_queue.map(|queue| format!("queue:{queue}"));
        let next = next.or_else(|| findings.last_kafka_group.map(|group| format!("kafka:{group}")));
        let next = next.or_else(|| last_topic.map(|topic| format!("topic:{topic}")));
        if findings.left_out > 0 {
            warnings.add(
                "many MQTT sessions",
                "only the MQTT sessions with the largest lag are listed; select others by name",
            );
        }
        let is_complete = findings.errors.is_empty() && findings.left_out == 0 && next.is_none();
        respond(GroupList { groups: findings.groups, is_complete, errors: findings.errors, next })
    })
}

fn respond(list: GroupList) -> Next {
    Step::report(move |_| serde_json::to_vec(&list))
}

/// The state topics of the services that can have groups on `topic`.
fn services(
    context: &Context<'_>,
    call: &Call,
    namespace: &NamespaceName,
    topic: Option<&TopicName>,
) -> Vec<(Kind, TopicName)> {
    let is_admin = is_allowed(context, Access::On(Operation::ManageServices, Target::Namespace), call);
    let wants_mqtt = is_admin && topic.is_none_or(tenancy::service::is_mqtt_log);
    let kinds = Kind::ALL.into_iter().filter(|kind| *kind == Kind::Amqp || wants_mqtt);
    kinds.flat_map(|kind| local::state_topics(context, kind, namespace).map(move |state| (kind, state))).collect()
}

/// The logs of the topics after `after`, and the last of these topics if more may follow.
fn page_of_logs(
    directory: &Directory,
    namespace: &NamespaceName,
    after: Option<&str>,
) -> (Vec<TopicName>, Option<String>) {
    let partitioned = directory.partitioned_of(namespace, Domain::Persistent, after, PAGE_LOGS);
    let mut names = directory.topics_of(namespace, Domain::Persistent, after, PAGE_LOGS);
    names.extend(partitioned.into_iter().map(|(name, _)| name));
    names.sort_by(|one, other| one.local().cmp(other.local()));
    names.dedup();
    let mut logs = Vec::new();
    for (index, name) in names.iter().enumerate() {
        let is_partition = name.partition().is_some() && directory.partitions(&name.partitioned()).is_some();
        if !is_partition && !name.is_system() {
            logs.extend(logs_of(directory, name));
        }
        if logs.len() >= PAGE_LOGS || index + 1 == PAGE_LOGS {
            return (logs, Some(name.local().to_owned()));
        }
    }
    (logs, None)
}

/// The names of a namespace's groups that the caller may not see.
pub(crate) fn hidden_names(
    context: &Context<'_>,
    call: &Call,
    namespace: &NamespaceName,
    groups: &[GroupLag],
) -> BTreeSet<(GroupKind, String)> {
    if is_operator(context, call) {
        return BTreeSet::new();
    }
    let candidates = groups.iter().filter(|group| group.topic.namespace() == namespace);
    let hidden = candidates.filter(|group| !may_see(context, call, group.kind, &group.topic, &group.name));
    hidden.map(|group| (group.kind, group.name.clone())).collect()
}
