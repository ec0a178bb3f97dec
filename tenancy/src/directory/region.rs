//! Region-wide parts of the directory: dynamic configuration and resource groups.

use super::{Directory, DirectoryChange};
use crate::resource_group::ResourceGroup;
use crate::settings::RegionSetting;
use base::{Domain, NamespaceName, TenantName, TopicName};
use std::ops::Bound;

impl Directory {
    /// Reapplies all dynamic settings over the configuration. An unusable value counts as absent (I2).
    pub(super) fn apply_dynamic_config(
        &mut self,
        name: String,
        value: Option<&[u8]>,
    ) -> Result<DirectoryChange, String> {
        self.generation += 1;
        self.dynamic.remove(&name);
        let text = value.map(std::str::from_utf8).transpose();
        let mut broken = text.err().map(|error| error.to_string());
        if let Ok(Some(text)) = text {
            self.dynamic.insert(name.clone(), text.to_owned());
        }
        self.defaults = self.configured.clone();
        for setting in RegionSetting::dynamic() {
            if let Some(Err(rule)) = self.dynamic.get(setting.name).map(|text| (setting.set)(&mut self.defaults, text))
            {
                self.dynamic.remove(setting.name);
                broken = Some(rule);
            }
        }
        broken.map_or(Ok(DirectoryChange::DynamicConfig(name)), Err)
    }

    pub fn resource_group(&self, name: &str) -> Option<&ResourceGroup> {
        self.resource_groups.get(name)
    }

    /// The names of all resource groups, sorted.
    pub fn resource_groups(&self) -> impl Iterator<Item = &str> {
        self.resource_groups.keys().map(String::as_str)
    }

    /// A description of some namespace or topic that is attached to the group.
    pub fn user_of_resource_group(&self, name: &str) -> Option<String> {
        let found = self.namespaces().find(|(_, record)| record.policies.resource_group_name.as_deref() == Some(name));
        found.map(|(namespace, _)| format!("namespace {namespace}")).or_else(|| {
            self.topics.iter().find_map(|(namespace, topics)| {
                let mut all = topics.policies.iter();
                let ((_, local), _) =
                    all.find(|(_, record)| record.effective().resource_group.as_deref() == Some(name))?;
                Some(format!("topic {namespace}/{local}"))
            })
        })
    }

    /// The namespace that follows this one, which need not exist; the first without one.
    pub fn namespace_after(&self, after: Option<&NamespaceName>) -> Option<&NamespaceName> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.namespaces.range((from, Bound::Unbounded)).next().map(|(name, _)| name)
    }

    /// The tenants that follow this one, or all.
    pub fn tenants_after(&self, after: Option<&TenantName>) -> impl Iterator<Item = &TenantName> + use<'_> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.tenants.range((from, Bound::Unbounded)).map(|(name, _)| name)
    }

    /// Persistent topics of the namespace that have policies of their own, sorted, those after `after`.
    pub fn topics_with_policies<'a>(
        &'a self,
        namespace: &'a NamespaceName,
        after: &str,
    ) -> impl Iterator<Item = TopicName> + use<'a> {
        let from = Bound::Excluded((Domain::Persistent, Box::from(after)));
        let all = self.topics.get(namespace).map(|topics| topics.policies.range((from, Bound::Unbounded)));
        let persistent = all.into_iter().flatten().take_while(|((domain, _), _)| *domain == Domain::Persistent);
        persistent.filter_map(|((domain, local), _)| TopicName::new(*domain, namespace.clone(), local).ok())
    }

    /// Whether a topic of the namespace has policies of its own.
    pub fn has_topic_policies(&self, namespace: &NamespaceName) -> bool {
        self.topics.get(namespace).is_some_and(|topics| !topics.policies.is_empty())
    }
}
