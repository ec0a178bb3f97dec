//! The system topics of functions (docs/internals/worker.md): their names, and the policies that do not apply to them.

use super::Directory;
use crate::effective::{EffectiveLimits, EffectivePolicies};
use crate::rates::Rate;
use crate::retention::Retention;
use base::{Domain, NamespaceName, TopicName};

pub(super) const CATALOG: &str = "__transaction_functions";
pub(super) const CODE: &str = "__transaction_functions_code";
const STATE_PREFIX: &str = "__transaction_functions_state_";
const COMPACTION_THRESHOLD_BYTES: u64 = 4 << 20;

/// A namespace has this property while its functions are restored. Workers do not see it then, and its topics keep every entry.
pub const RESTORING_FUNCTIONS: &str = "meridian.restore.functions";

/// A topic in which workers keep their data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FunctionTopic<'a> {
    Catalog,
    Code,
    /// The state of the function with this ID.
    State(&'a str),
}

impl<'a> FunctionTopic<'a> {
    /// `None` for any other topic.
    pub fn of(topic: &'a TopicName) -> Option<Self> {
        match topic.local() {
            _ if !topic.is_persistent() => None,
            CATALOG => Some(Self::Catalog),
            CODE => Some(Self::Code),
            local => local.strip_prefix(STATE_PREFIX).filter(|id| Self::is_id(id)).map(Self::State),
        }
    }

    pub fn catalog(namespace: &NamespaceName) -> Option<TopicName> {
        TopicName::new(Domain::Persistent, namespace.clone(), CATALOG).ok()
    }

    /// Whether the text has the form of a function's ID.
    pub fn is_id(text: &str) -> bool {
        text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
    }
}

/// Whether a worker could write a topic's table from it. The name is reserved only with [`Directory::has_worker_catalog`].
pub fn is_table_subscription(name: &str) -> bool {
    name.strip_prefix("__table_").is_some_and(FunctionTopic::is_id)
}

impl Directory {
    /// Whether the namespace has had a function, a connector or a table.
    pub fn has_worker_catalog(&self, namespace: &NamespaceName) -> bool {
        self.topics.get(namespace).is_some_and(|topics| topics.persistent.contains_key(CATALOG))
    }

    /// The namespaces that have a complete catalog of functions, sorted.
    pub fn namespaces_with_functions(&self) -> impl Iterator<Item = &NamespaceName> {
        self.topics
            .iter()
            .filter(|(_, topics)| topics.persistent.contains_key(CATALOG))
            .map(|(name, _)| name)
            .filter(|name| !is_restoring(self, name))
    }

    /// A function topic holds a table, so no policy may drop its entries or turn its clients away. Replication, durability and
    /// the rates of the namespace and the tenant still apply.
    pub(super) fn with_function_rules(&self, topic: &TopicName, policies: EffectivePolicies) -> EffectivePolicies {
        if FunctionTopic::of(topic).is_none() {
            return EffectivePolicies { may_have_table: self.has_worker_catalog(topic.namespace()), ..policies };
        }
        let mut policies = self.without_restrictions(policies);
        let is_held = is_restoring(self, topic.namespace());
        policies.storage.retention = if is_held { Retention::new(-1, -1) } else { Retention::default() };
        policies.storage.compaction_threshold_bytes = (!is_held).then_some(COMPACTION_THRESHOLD_BYTES);
        policies
    }

    /// Removes the policies that refuse a client or expire an entry.
    pub(super) fn without_restrictions(&self, mut policies: EffectivePolicies) -> EffectivePolicies {
        policies.limits = EffectiveLimits {
            producers_per_topic: None,
            consumers_per_topic: None,
            consumers_per_subscription: None,
            subscriptions_per_topic: None,
            message_bytes: self.defaults.max_message_bytes,
            ..policies.limits
        };
        policies.rates.subscribe = Rate::NONE;
        policies.deduplication_enabled = false;
        policies.inactive_topics.delete_while_inactive = false;
        (policies.backlog_by_age, policies.backlog_by_bytes) = Default::default();
        policies.schema_validation_enforced = false;
        policies.encryption_required = false;
        policies.auto_subscription_creation = true;
        policies.subscription_types_enabled.clear();
        policies.replicate_subscription_state = None;
        policies.storage.message_ttl_s = None;
        policies
    }
}

fn is_restoring(directory: &Directory, namespace: &NamespaceName) -> bool {
    directory.namespace(namespace).is_some_and(|policies| policies.properties.contains_key(RESTORING_FUNCTIONS))
}
