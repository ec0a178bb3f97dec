//! The permissions of a service's client.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Produce,
    Consume,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Access {
    pub produce: bool,
    pub consume: bool,
}

impl Access {
    pub const ALL: Self = Self { produce: true, consume: true };

    pub fn allows(self, action: Action) -> bool {
        match action {
            Action::Produce => self.produce,
            Action::Consume => self.consume,
        }
    }
}

/// A grant on the MQTT topics that match a filter. It may contain the variables `${clientid}` and `${role}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterRule {
    pub filter: String,
    pub access: Access,
}

/// What a client may do in the namespace. All grants add up.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Permissions {
    /// It may do everything: it is a super user or an admin of the tenant, or authorization is off.
    pub is_admin: bool,
    /// The namespace creates topics on first use.
    pub may_create_topics: bool,
    pub namespace: Access,
    /// By local name.
    pub topics: BTreeMap<String, Access>,
    /// Subscriptions whose role lists lack the client.
    pub denied_subscriptions: Vec<String>,
    /// Unless empty, its subscriptions must start with one of these.
    pub subscription_prefixes: Vec<String>,
    pub filters: Vec<FilterRule>,
}

impl Permissions {
    pub fn allows(&self, action: Action, topic: &str) -> bool {
        self.is_admin || self.namespace.allows(action) || self.topics.get(topic).is_some_and(|own| own.allows(action))
    }

    pub fn allows_subscription(&self, topic: &str, name: &str) -> bool {
        let prefixes = &self.subscription_prefixes;
        let is_open = !self.denied_subscriptions.iter().any(|denied| denied == name)
            && (prefixes.is_empty() || prefixes.iter().any(|prefix| name.starts_with(prefix)));
        self.is_admin || (is_open && self.allows(Action::Consume, topic))
    }
}
