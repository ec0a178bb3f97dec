//! Reads and writes a topic's configs as its policies and properties.
//!
//! The values of [`IN_POLICIES`] are only in the policies, and a property lists those that a client has set. Any other config is the
//! property `kafka.NAME`. Whether a topic is compacted is decided by its `compactionThreshold`, whatever `cleanup.policy` was set to.
//!
//! Older versions rounded the retention, and kept the requested value in `kafka.NAME`. It is shown as long as the policy matches it, so
//! that a tool which compares configs sees no difference.

use crate::configs::settings::{
    CLEANUP_POLICY, Changes, Config, MAX_MESSAGE_BYTES, NEVER, RETENTION_BYTES, RETENTION_MS, STORAGE_CLASS,
    WRITE_CACHING, with_defaults,
};
use crate::scope::{Fallible, Scope};
use crate::task::AdminMethod::{Delete, Get, Post, Put};
use crate::task::{AdminMethod, Task};
use api::offsets::{KAFKA_CONFIG_PREFIX as PREFIX, KAFKA_CONFIG_VERSION, KAFKA_RETENTION_MINUTES, KAFKA_TOPIC};
use api::topic_configs::{COMPACTION_THRESHOLD_BYTES, KAFKA_INHERITED_PREFIX, KAFKA_POLICY_CONFIGS, Retention};
use base::TopicName;
use kafka_protocol::ResponseError as Code;
use serde_json::{Map, Value, json};

const IN_POLICIES: [&str; 4] = [MAX_MESSAGE_BYTES, RETENTION_BYTES, RETENTION_MS, STORAGE_CLASS];
const RETENTION: [&str; 2] = [RETENTION_BYTES, RETENTION_MS];
const KAFKA_RETENTION: Retention = Retention::new(KAFKA_RETENTION_MINUTES, -1);

/// A request to the admin API: its method, the path after the topic's, and its body.
type AdminCall = (AdminMethod, &'static str, Value);

/// A topic's properties.
struct Properties(Value);

impl Properties {
    /// A config that was reset is empty.
    fn value(&self, name: &str) -> Option<&str> {
        self.0[format!("{PREFIX}{name}")].as_str().filter(|value| !value.is_empty())
    }

    fn is_listed(&self, name: &str) -> bool {
        self.0[KAFKA_POLICY_CONFIGS].as_str().is_some_and(|list| list.split(',').any(|listed| listed == name))
    }

    fn is_set(&self, name: &str) -> bool {
        self.value(name).is_some() || self.is_listed(name)
    }

    /// Whether a Kafka client has created or configured the topic. It expects to read back just what it has set.
    fn is_managed_by_kafka(&self) -> bool {
        [KAFKA_TOPIC, KAFKA_CONFIG_VERSION].iter().any(|key| self.0.get(key).is_some())
    }

    fn is_set_after(&self, changes: &Changes, name: &str) -> bool {
        changes.0.get(name).map_or_else(|| self.is_set(name), Option::is_some)
    }
}

fn call(scope: &Scope, topic: &TopicName, (method, target, body): AdminCall) -> Fallible<Value> {
    scope.admin(method, (topic, target), &body, Code::InvalidConfig)
}

pub(crate) fn load(scope: &Scope, topic: &TopicName) -> Fallible<Vec<Config>> {
    let targets = [
        "/properties?kafkaInherited=true",
        "/retention?applied=true",
        "/compactionThreshold?applied=true",
        "/maxMessageSize?applied=true",
    ];
    Task::all(targets.map(|target| call(scope, topic, (Get, target, Value::Null)))).map(|replies| {
        let replies: Vec<_> = replies.into_iter().collect::<Result<_, _>>()?;
        let [properties, retention, threshold, size] = replies.try_into().unwrap_or_default();
        let is_compacted = threshold.as_i64().is_some_and(|bytes| bytes > 0);
        Ok(described(&Properties(properties), parsed(retention).unwrap_or_default(), is_compacted, &size))
    })
}

fn parsed(retention: Value) -> Option<Retention> {
    serde_json::from_value(retention).ok()
}

fn described(properties: &Properties, retention: Retention, is_compacted: bool, size: &Value) -> Vec<Config> {
    let mut configs = with_defaults(|name| properties.value(name).map(str::to_owned));
    // MirrorMaker copies only a topic's own configs, so without these its copy would delete what the topic keeps.
    let keeps_more_than_default = |name: &str| match name {
        CLEANUP_POLICY => is_compacted,
        RETENTION_MS => retention.ms().is_none_or(|ms| Some(ms) > KAFKA_RETENTION.ms()),
        _ => false,
    };
    let is_cached =
        properties.value(WRITE_CACHING).or_else(|| properties.value("inherited.write.caching")) == Some("true");
    for Config { name, value, is_own } in &mut configs {
        match *name {
            RETENTION_MS | RETENTION_BYTES => {
                let requested = Retention::exact(value.parse().ok(), value.parse().ok());
                let rounded = Retention::new(requested.minutes, requested.megabytes);
                if !*is_own || limit(&rounded, name) != limit(&retention, name) {
                    let shown = limit(&retention, name).map_or(-1, |limit| i64::try_from(limit).unwrap_or(i64::MAX));
                    *value = shown.to_string();
                }
            }
            WRITE_CACHING => *value = is_cached.to_string(),
            STORAGE_CLASS => properties.value("inherited.storage.class").unwrap_or("disk").clone_into(value),
            "flush.messages" if is_cached && !*is_own => *value = NEVER.to_owned(),
            "flush.ms" if is_cached && !*is_own => *value = "1000".to_owned(),
            MAX_MESSAGE_BYTES if size.is_number() => *value = size.to_string(),
            CLEANUP_POLICY if is_compacted != value.contains("compact") => {
                *value = if is_compacted { "compact" } else { "delete" }.to_owned();
            }
            _ => (),
        }
        *is_own |= properties.is_listed(name) || (keeps_more_than_default(name) && !properties.is_managed_by_kafka());
    }
    configs
}

/// The half of the policy that a config of [`RETENTION`] stands for.
fn limit(retention: &Retention, name: &str) -> Option<u64> {
    if name == RETENTION_MS { retention.ms() } else { retention.bytes() }
}

fn changes_retention(changes: &Changes) -> bool {
    RETENTION.iter().any(|name| changes.0.contains_key(name))
}

/// The namespace's retention policy, if it has one and the changes need it.
fn inherited_retention(scope: &Scope, changes: &Changes) -> Fallible<Option<Retention>> {
    if !changes_retention(changes) {
        return Task::Done(Ok(None));
    }
    let target = format!("/admin/v2/namespaces/{}/retention", scope.namespace);
    scope.admin_at(Get, &target, &Value::Null, Code::InvalidConfig).map(|policy| policy.map(parsed))
}

/// The `policies` and `properties` for the request that creates a topic.
pub(crate) fn initial(scope: &Scope, changes: Changes) -> Fallible<Value> {
    inherited_retention(scope, &changes).map(|inherited| {
        let inherited = inherited?;
        let mut body = json!({});
        for (_, target, value) in calls(changes, &Properties(Value::Null), inherited, inherited) {
            match &target[1..] {
                "properties" => body["properties"] = value,
                policy => body["policies"][policy] = value,
            }
        }
        Ok(body)
    })
}

pub(crate) fn apply(scope: &Scope, topic: &TopicName, changes: Changes) -> Fallible<()> {
    let scope = scope.clone();
    let topic = topic.clone();
    let inherited = inherited_retention(&scope, &changes);
    let [properties, applied] =
        ["/properties", "/retention?applied=true"].map(|target| call(&scope, &topic, (Get, target, Value::Null)));
    let calls = inherited.and_then(|inherited| {
        applied.and_then(move |applied| {
            properties.map(move |properties| {
                let properties = Properties(properties?);
                let changed = IN_POLICIES
                    .into_iter()
                    .filter(|name| changes.0.get(name).is_some_and(|value| value.is_some() || properties.is_set(name)));
                let changed = Vec::from_iter(changed).join(",");
                Ok((calls(changes, &properties, parsed(applied), inherited), changed))
            })
        })
    });
    // One at a time, because their order matters and they change the same records.
    calls.and_then(move |(calls, changed)| {
        calls.into_iter().fold(Task::Done(Ok(())), |before, (method, target, body)| {
            // With their names, the admin API keeps what another client has changed in the other configs meanwhile.
            let target = format!("{target}?kafkaConfigs={changed}");
            let next = scope.admin(method, (&topic, &target), &body, Code::InvalidConfig);
            before.and_then(|()| next.map(|reply| reply.map(drop)))
        })
    })
}

/// The requests that make the changes. `applied` is the topic's present retention, and `inherited` the namespace's.
fn calls(
    mut changes: Changes,
    properties: &Properties,
    applied: Option<Retention>,
    inherited: Option<Retention>,
) -> Vec<AdminCall> {
    // Deleting a config that is not set must not remove a policy that was set in another way.
    changes.0.retain(|name, value| value.is_some() || properties.is_set(name));
    if changes.0.is_empty() {
        return Vec::new();
    }
    let policy =
        |target, value: Option<Value>| (if value.is_some() { Post } else { Delete }, target, value.unwrap_or_default());
    let size = changes.0.get(MAX_MESSAGE_BYTES).map(|bytes| bytes.as_ref().and_then(|bytes| bytes.parse().ok()));
    let cleanup = changes.0.get(CLEANUP_POLICY).map(Option::as_deref);
    let threshold = |cleanup: &str| json!(if cleanup.contains("compact") { COMPACTION_THRESHOLD_BYTES } else { 0 });
    let own = changes_retention(&changes).then(|| new_retention(&changes, properties, applied, inherited));
    let copies = own.map(|own| copied_limits(&changes, properties, own, inherited)).unwrap_or_default();
    let retention = own.map(|own| policy("/retention", own.map(|own| json!(own))));
    // No state in between may delete more than the old or the new configs: a retention changes while it does not apply.
    let (early, late) = if cleanup == Some(Some("compact")) { (None, retention) } else { (retention, None) };
    let calls = [
        changes.0.get(STORAGE_CLASS).map(|class| policy("/storageClass", class.as_deref().map(Value::from))),
        size.map(|size| policy("/maxMessageSize", size)),
        early,
        cleanup.map(|cleanup| policy("/compactionThreshold", cleanup.map(threshold))),
        Some((Put, "/properties", new_properties(&changes, copies, properties).into())),
        late,
    ];
    calls.into_iter().flatten().collect()
}

/// The topic's own policy after the changes; `None` if it inherits the same.
fn new_retention(
    changes: &Changes,
    properties: &Properties,
    applied: Option<Retention>,
    inherited: Option<Retention>,
) -> Option<Retention> {
    let half = |name| match changes.0.get(name) {
        Some(Some(value)) => value.parse().ok(),
        Some(None) => limit(&or_kafka(inherited), name),
        None => limit(&or_kafka(applied), name),
    };
    let retention = Retention::exact(half(RETENTION_MS), half(RETENTION_BYTES));
    let is_set = RETENTION.iter().any(|name| properties.is_set_after(changes, name));
    let default = inherited.or_else(|| properties.0.get(KAFKA_TOPIC).map(|_| KAFKA_RETENTION));
    (is_set || default != Some(retention)).then_some(retention)
}

fn or_kafka(policy: Option<Retention>) -> Retention {
    policy.filter(|policy| !policy.keeps_nothing()).unwrap_or(KAFKA_RETENTION)
}

/// The properties that mark the limits of `own` which no client has set, so that they rise with the namespace's.
fn copied_limits(
    changes: &Changes,
    properties: &Properties,
    own: Option<Retention>,
    inherited: Option<Retention>,
) -> Vec<(String, String)> {
    let mark = |name: &str| {
        let key = format!("{KAFKA_INHERITED_PREFIX}{name}");
        let marked = properties.0[&key].as_str().and_then(|text| text.parse().ok());
        let value = own.and_then(|own| limit(&own, name)).filter(|_| !properties.is_set_after(changes, name));
        let copied = value.filter(|_| value == marked || value == limit(&or_kafka(inherited), name));
        (key, copied.map(|value| value.to_string()).unwrap_or_default())
    };
    RETENTION.map(mark).into()
}

/// One write, because other regions take all configs with their version. A config that is reset becomes empty.
fn new_properties(changes: &Changes, copies: Vec<(String, String)>, before: &Properties) -> Map<String, Value> {
    let is_listed = |name: &&str| changes.0.get(name).map_or_else(|| before.is_listed(name), Option::is_some);
    let list = Vec::from_iter(IN_POLICIES.into_iter().filter(is_listed)).join(",");
    let values = changes.0.iter().map(|(name, value)| {
        let value = value.clone().filter(|_| !IN_POLICIES.contains(name));
        (format!("{PREFIX}{name}"), value.unwrap_or_default())
    });
    let all = values.chain(copies).chain([(KAFKA_POLICY_CONFIGS.to_owned(), list)]);
    let changed = all.filter(|(name, value)| !value.is_empty() || before.0.get(name).is_some());
    let version = before.0[KAFKA_CONFIG_VERSION].as_str().and_then(|text| text.parse().ok()).unwrap_or(0_u64);
    let version = (KAFKA_CONFIG_VERSION.to_owned(), version.saturating_add(1).to_string());
    changed.chain([version]).map(|(name, value)| (name, value.into())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(pairs: &[(&str, Option<&str>)]) -> Changes {
        Changes::parse(pairs.iter().copied()).unwrap()
    }

    #[test]
    fn retention_is_stored_once_and_keeps_its_other_half() {
        let old = Properties(json!({ "kafka.retention.ms": "5" }));
        for (before, after) in [(Retention::new(1, 64), 64), (Retention::default(), -1)] {
            let calls = calls(changes(&[(RETENTION_MS, Some("90000"))]), &old, Some(before), None);
            let policy =
                json!({ "retentionTimeInMinutes": 2, "retentionSizeInMB": after, "retentionTimeInMillis": 90_000 });
            let properties =
                json!({ "kafka.retention.ms": "", KAFKA_POLICY_CONFIGS: "retention.ms", KAFKA_CONFIG_VERSION: "1" });
            assert_eq!(calls, [(Post, "/retention", policy), (Put, "/properties", properties)]);
        }
    }

    #[test]
    fn only_a_limit_that_is_copied_from_the_namespace_is_marked() {
        let inherited = Some(Retention::new(1, -1));
        for (applied, marked) in [(inherited, json!("60000")), (Some(Retention::new(5, -1)), Value::Null)] {
            let calls = calls(changes(&[(RETENTION_BYTES, Some("9"))]), &Properties(Value::Null), applied, inherited);
            let (.., properties) = calls.last().unwrap();
            assert_eq!(properties["kafka.inherited.retention.ms"], marked);
        }
    }

    #[test]
    fn a_value_of_an_older_version_is_shown_while_the_policy_matches_it() {
        let old = Properties(json!({ "kafka.retention.ms": "90000" }));
        let policies = [Retention::new(2, -1), Retention::new(3, -1), Retention::exact(Some(100_000), None)];
        let shown = policies.map(|policy| {
            let configs = described(&old, policy, false, &Value::Null);
            configs.into_iter().find(|config| config.name == RETENTION_MS).unwrap().value
        });
        assert_eq!(shown, ["90000", "180000", "100000"]);
    }

    #[test]
    fn a_deleted_retention_is_inherited_again_unless_that_keeps_nothing() {
        let delete = |properties, inherited| {
            let own = Some(Retention::new(5, -1));
            let first =
                calls(changes(&[(RETENTION_MS, None)]), &Properties(properties), own, inherited).into_iter().next();
            first.map(|(method, _, body)| (method, parsed(body)))
        };
        let set = json!({ KAFKA_POLICY_CONFIGS: RETENTION_MS });
        assert_eq!(delete(json!({}), None), None);
        assert_eq!(
            delete(json!({ KAFKA_POLICY_CONFIGS: RETENTION_MS, KAFKA_TOPIC: "true" }), None),
            Some((Delete, None))
        );
        assert_eq!(delete(set.clone(), Some(Retention::new(9, -1))), Some((Delete, None)));
        assert_eq!(delete(set.clone(), None), Some((Post, Some(KAFKA_RETENTION))));
        assert_eq!(delete(set, Some(Retention::default())), Some((Post, Some(KAFKA_RETENTION))));
    }

    #[test]
    fn the_retention_changes_while_the_cleanup_policy_does_not_apply_it() {
        let order = |cleanup| {
            let changes = changes(&[(CLEANUP_POLICY, Some(cleanup)), (RETENTION_MS, Some("1"))]);
            Vec::from_iter(
                calls(changes, &Properties(Value::Null), None, None).into_iter().map(|(_, target, _)| target),
            )
        };
        assert_eq!(order("compact"), ["/compactionThreshold", "/properties", "/retention"]);
        assert_eq!(order("compact,delete"), ["/retention", "/compactionThreshold", "/properties"]);
    }
}
