//! Checks a series of declarations against a virtual host and each other, without applying any.

use crate::queues::api::{BindingSpec, Destination, ExchangeSpec, QueueSpec, Request};
use crate::queues::definition::{ExchangeSettings, QueueSettings, check_equivalent};
use crate::queues::error::{Result, check_setting, invalid, not_found};
use crate::queues::exchanges::Binding;
use crate::queues::parts::{OBJECT_BYTES, Parts, QUEUE_BYTES};
use crate::queues::policy::Policy;
use crate::queues::{names, policy_admin};
use base::NamespaceName;
use serde_json::{Value as Json, json};
use service::ObjectLimit;
use std::collections::BTreeMap;

/// Bounds the time for compiling patterns, which grows with their memory.
const POLICY_BYTES_MAX: usize = 4 << 20;
const INVALID_POLICY_BYTES: usize = 128 << 10;
/// What the broker charges for a queue's topic, with its subscription, consumer and producer.
const TOPIC_BYTES: usize = 12 << 10;

pub(crate) struct ImportCheck<'a> {
    parts: &'a Parts,
    /// The new ones.
    queues: BTreeMap<String, QueueSettings>,
    exchanges: BTreeMap<String, ExchangeSettings>,
    bindings: usize,
    binding_bytes: usize,
    new_policies: usize,
    /// Beyond the memory of the policies that they replace.
    policy_growth: usize,
    policy_bytes: usize,
    pub warnings: Vec<String>,
}

/// A declaration would remove line breaks, and so name another object.
fn check_name(kind: &str, name: &str) -> Result<()> {
    if name.contains(['\r', '\n']) {
        invalid("its name has a line break; remove that")
    } else {
        names::check_unreserved(kind, name)
    }
}

impl<'a> ImportCheck<'a> {
    pub(crate) fn new(parts: &'a Parts) -> Self {
        let (queues, exchanges, warnings) = Default::default();
        Self {
            parts,
            queues,
            exchanges,
            bindings: 0,
            binding_bytes: 0,
            new_policies: 0,
            policy_growth: 0,
            policy_bytes: 0,
            warnings,
        }
    }

    /// The numbers of new objects by their lists, and the memory of the bindings among them.
    pub(crate) fn growth(&self) -> Json {
        json!({
            "queues": self.queues.len(),
            "exchanges": self.exchanges.len(),
            "bindings": self.bindings,
            "policies": self.new_policies,
            "bindingBytes": self.binding_bytes,
        })
    }

    /// Those of the new queues.
    pub(crate) fn topics(&self, namespace: &NamespaceName) -> Vec<String> {
        self.queues.keys().map(|name| names::topic_in(name, namespace)).collect()
    }

    /// Roughly what the new objects add to the tenant's account.
    pub(crate) fn memory_bytes(&self) -> usize {
        let objects = self.queues.len() * (QUEUE_BYTES + TOPIC_BYTES) + self.exchanges.len() * OBJECT_BYTES;
        objects + self.binding_bytes + self.policy_growth
    }

    /// Returns the request that undoes it, or `None` if the object exists.
    pub(crate) fn declaration(&mut self, request: &Request) -> Result<Option<Request>> {
        Ok(match request {
            Request::DeclareQueue(spec) => self.queue(spec)?.then(|| Request::DeleteQueue {
                name: spec.name.clone(),
                if_unused: true,
                if_empty: true,
            }),
            Request::DeclareExchange(spec) => {
                self.exchange(spec)?.then(|| Request::DeleteExchange { name: spec.name.clone(), if_unused: true })
            }
            Request::Bind(spec) => self.binding(spec)?.then(|| Request::Unbind(spec.clone())),
            _ => None,
        })
    }

    pub(crate) fn policy(&mut self, name: &str, body: &Json) -> Result<Policy> {
        if self.policy_bytes >= POLICY_BYTES_MAX {
            return invalid("the policies before it are too many or too complex for one request; import it separately");
        }
        let existing = &self.parts.policies.by_name;
        self.new_policies += usize::from(!existing.contains_key(name));
        check_setting(existing.len() + self.new_policies - 1, ObjectLimit::AmqpPolicies, &self.parts.limits)?;
        let policy = policy_admin::parse(name, body);
        let bytes = policy.as_ref().map_or(INVALID_POLICY_BYTES, |policy| policy.memory_bytes);
        self.policy_bytes += bytes;
        self.policy_growth += bytes.saturating_sub(existing.get(name).map_or(0, |old| old.memory_bytes));
        if let Ok(policy) = &policy {
            self.warnings.extend(policy.warnings());
        }
        policy.or_else(invalid)
    }

    fn queue(&mut self, spec: &QueueSpec) -> Result<bool> {
        let name = &spec.name;
        let settings = QueueSettings::parse(spec)?;
        let existing = self.parts.queues.named(name).map(|queue| &queue.definition);
        if existing.is_some_and(|own| own.is_exclusive) {
            return invalid("it exists and is exclusive to a connection; close that");
        }
        if let Some(own) = existing.map(|own| &own.settings).or_else(|| self.queues.get(name)) {
            own.redeclared(name, &settings)?;
            self.warnings.extend(own.warnings(spec));
            return Ok(false);
        }
        check_name("queue", name)?;
        check_setting(
            self.parts.queues.by_name.len() + self.queues.len(),
            ObjectLimit::AmqpQueues,
            &self.parts.limits,
        )?;
        self.warnings.extend(settings.warnings(spec));
        self.queues.insert(name.clone(), settings);
        Ok(true)
    }

    fn settings_of(&self, exchange: &str) -> Result<&ExchangeSettings> {
        self.exchanges.get(exchange).map_or_else(|| self.parts.exchanges.get(exchange).map(|own| &own.settings), Ok)
    }

    fn exchange(&mut self, spec: &ExchangeSpec) -> Result<bool> {
        let name = &spec.name;
        let settings = ExchangeSettings::parse(spec)?;
        self.warnings.extend(settings.warnings(spec));
        if let Ok(own) = self.settings_of(name) {
            return check_equivalent("exchange", name, &settings, own).map(|()| false);
        }
        check_name("exchange", name)?;
        check_setting(
            self.parts.exchanges.by_name.len() + self.exchanges.len(),
            ObjectLimit::AmqpExchanges,
            &self.parts.limits,
        )?;
        self.exchanges.insert(name.clone(), settings);
        Ok(true)
    }

    fn binding(&mut self, spec: &BindingSpec) -> Result<bool> {
        let binding = Binding::new(spec.clone());
        binding.check(self.settings_of(&spec.source)?)?;
        match &spec.destination {
            Destination::Exchange(name) => _ = self.settings_of(name)?,
            Destination::Queue(name)
                if self.queues.contains_key(name) || self.parts.queues.routable(name).is_some() => {}
            Destination::Queue(name) => return Err(not_found("queue", name)),
        }
        if self.parts.exchanges.has_binding(&binding) {
            return Ok(false);
        }
        check_setting(
            self.parts.exchanges.bindings.len() + self.bindings,
            ObjectLimit::AmqpBindings,
            &self.parts.limits,
        )?;
        check_setting(
            self.parts.exchanges.bytes + self.binding_bytes,
            ObjectLimit::AmqpBindingBytes,
            &self.parts.limits,
        )?;
        self.bindings += 1;
        self.binding_bytes += binding.size();
        Ok(true)
    }
}
