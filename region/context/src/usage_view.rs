//! This node's view of the usage totals of all tenants.

use crate::BrokerContext;
use api::usage::Usage;
use base::{LedgerId, Mono, NamespaceName, NodeId, TenantName, TopicName};
use meta_api::MetaEvent;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::accounts::{AccountQuotas, Growth, GrowthRefusal};
use tenancy::keys;

type Properties = BTreeMap<String, String>;

/// Roughly the memory of a property besides its texts, and what all of them may take without a check.
const PROPERTY_BYTES: usize = 96;
const PROPERTIES_BYTES_MIN: usize = 4 << 10;

/// A view of the records under `/usage/`.
#[derive(Debug, Default)]
pub struct UsageView {
    /// Each record with its version.
    records: BTreeMap<(NamespaceName, NodeId), (u64, Usage)>,
    tenants: BTreeMap<TenantName, Usage>,
    /// The size of each tenant's schemas, which are not in the records.
    schema_bytes: BTreeMap<TenantName, u64>,
    /// Tenants whose topics have been notified that the storage quota is reached.
    pub full_tenants: BTreeSet<TenantName>,
}

impl UsageView {
    /// The tenant's usage in the whole region; `None` if it has no record.
    pub fn of(&self, tenant: &TenantName) -> Option<Usage> {
        self.tenants.get(tenant).copied()
    }

    pub fn schema_bytes(&self, tenant: &TenantName) -> u64 {
        self.schema_bytes.get(tenant).copied().unwrap_or(0)
    }

    pub fn set_schema_bytes(&mut self, tenant: &TenantName, bytes: u64) {
        if bytes == 0 {
            self.schema_bytes.remove(tenant);
        } else {
            self.schema_bytes.insert(tenant.clone(), bytes);
        }
    }

    /// Applies a metadata change and returns the affected tenant.
    pub fn apply(&mut self, event: &MetaEvent) -> Option<TenantName> {
        let key = keys::read_usage_key(&event.key)?;
        let tenant = key.0.tenant().clone();
        let usage = event.value.as_deref().and_then(Usage::decode);
        let before = match usage {
            Some(usage) => self.records.insert(key, (event.revision, usage)),
            None => self.records.remove(&key),
        };
        let sum = self.tenants.entry(tenant.clone()).or_default();
        *sum += usage.unwrap_or_default() - before.map(|(_, usage)| usage).unwrap_or_default();
        if *sum == Usage::default() {
            self.tenants.remove(&tenant);
        }
        Some(tenant)
    }

    /// The tenants that have any usage.
    pub fn tenant_count(&self) -> usize {
        self.tenants.len()
    }

    /// The bytes that a namespace stores in logs, on all nodes.
    pub fn stored_bytes_of(&self, namespace: &NamespaceName) -> u64 {
        let records = self.records.range((namespace.clone(), NodeId(0))..).take_while(|((own, _), _)| own == namespace);
        let of_logs = records.filter(|((_, node), _)| *node != api::usage::TABLES_NODE);
        of_logs.map(|(_, (_, usage))| usage.stored_bytes()).sum()
    }

    pub fn record(&self, namespace: &NamespaceName, node: NodeId) -> Option<(u64, Usage)> {
        self.records.get(&(namespace.clone(), node)).copied()
    }
}

impl BrokerContext {
    /// Passes the tenant's quotas and stored bytes to its account.
    pub fn configure_account(&self, tenant: &TenantName) {
        let (stored_bytes_max, stored_bytes) = self.storage_quota(tenant).unwrap_or_default();
        let memory = self.directory.tenant(tenant).map(|info| info.max_memory_bytes.unwrap_or(0));
        let quotas = memory.map(|memory_bytes_max| AccountQuotas { memory_bytes_max, stored_bytes_max, stored_bytes });
        self.accounts.of(tenant).configure(quotas);
    }

    /// Asks the account of a topic's tenant. Those of services and functions are exempt, because a tenant needs them to delete its state.
    ///
    /// # Errors
    /// The text for the client.
    pub fn check_growth(&self, now: Mono, topic: &TopicName, growth: Growth) -> Result<(), String> {
        self.admit_growth(now, topic, growth).map_err(|refusal| refusal.text)
    }

    pub(crate) fn admit_growth(&self, now: Mono, topic: &TopicName, growth: Growth) -> Result<(), GrowthRefusal> {
        let is_exempt = tenancy::ServiceTopic::is_internal(topic) || tenancy::FunctionTopic::of(topic).is_some();
        if is_exempt { Ok(()) } else { self.accounts.of(topic.tenant()).admit(growth, now) }
    }

    /// Like [`Self::check_growth`], for a change of the properties of a topic or subscription. A few are always allowed.
    ///
    /// # Errors
    /// The text for the client.
    pub fn check_properties(
        &self,
        now: Mono,
        topic: &TopicName,
        old: &Properties,
        new: &Properties,
    ) -> Result<(), String> {
        let size =
            |all: &Properties| all.iter().map(|(name, value)| name.len() + value.len() + PROPERTY_BYTES).sum::<usize>();
        if size(new) <= size(old).max(PROPERTIES_BYTES_MIN) {
            Ok(())
        } else {
            self.check_growth(now, topic, Growth::Memory)
        }
    }

    pub fn is_suspended(&self, tenant: &TenantName) -> bool {
        self.directory.tenant(tenant).is_some_and(tenancy::TenantInfo::is_suspended)
    }

    /// The tenant's limit, and the bytes that it stores in logs and schemas.
    pub fn storage_quota(&self, tenant: &TenantName) -> Option<(u64, u64)> {
        let most = self.directory.tenant(tenant)?.max_stored_bytes.filter(|most| *most > 0)?;
        Some((most, self.usage.of(tenant).map_or(0, |usage| usage.stored_bytes()) + self.usage.schema_bytes(tenant)))
    }

    /// # Errors
    /// The error text for producers, if the tenant has reached its limit.
    pub fn check_storage_quota(&self, tenant: &TenantName) -> Result<(), String> {
        let Some((most, used)) = self.storage_quota(tenant).filter(|(most, used)| used >= most) else { return Ok(()) };
        Err(format!(
            "ProducerBlockedQuotaExceededException: tenant {tenant} has reached its limit maxStoredBytes of {most} bytes, it \
             stores {used}: consume, truncate or delete topics, erase schemas, purge tables, or have a super user raise it: meridian admin tenants update \
             {tenant} --quota stored-bytes=N"
        ))
    }
}

impl BrokerContext {
    /// The part of the tenant's stored bytes that is in the files of tables.
    pub fn table_bytes(&self, tenant: &TenantName) -> u64 {
        let namespaces = self.directory.namespaces_of(tenant);
        namespaces
            .filter_map(|(name, _)| Some(self.usage.record(name, api::usage::TABLES_NODE)?.1.stored_bytes()))
            .sum()
    }

    /// Whether a log may have a backlog that must stay visible. A log that never had a cursor has none, and loading it would trim
    /// entries that a first subscriber could still read.
    pub fn keeps_loaded(&self, entries: u64, cursor_ledger: Option<LedgerId>) -> bool {
        self.options.load_backlogs && entries > 0 && cursor_ledger.is_some()
    }
}
