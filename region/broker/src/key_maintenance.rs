//! Background key maintenance: announces this node's master keys and, if all tenants are encrypted, creates their keys.
//!
//! Responses are ignored: a write is retried while the view does not show it. Several nodes may create a key for the same tenant;
//! the first transaction wins.

#[cfg(test)]
mod tests;

use crate::broker::Broker;
use crate::maintenance::refresh::Scope;
use api::io::BrokerEffect;
use auth::{AuditCaller, AuditEvent, AuditKind, AuditResult};
use base::{Mono, Now, RequestId, TenantName};
use context::keyring::{EncryptionScope, NodeKeys, TenantKey, json, unchanged};
use context::owners::NO_REPLY;
use crypt::KeyRecord;
use meta_api::{Compare, MetaEvent, MetaRequest, Write};
use std::time::Duration;
use tenancy::keys;
use tenancy::keys::NODE_MASTER_KEYS;

/// A transaction is retried if the view does not show its effect after this time.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// Maximum number of keys being created at once.
const CREATING_MAX: usize = 64;

impl Broker {
    /// A record under [`keys::ENCRYPTION`] changed.
    pub(crate) fn handle_key_record(&mut self, now: Now, event: &MetaEvent) {
        self.schedule_key_maintenance(now);
        let keyring = &mut self.core.keyring;
        let Some(tenant) = keyring.apply(event) else {
            // Keys proposed before the region had a master key have lost their transaction; retry now.
            return keyring.maintenance.creating.values_mut().for_each(|(retry_at, _)| *retry_at = now.mono);
        };
        let (offered, key) = (keyring.maintenance.creating.remove(&tenant), keyring.tenants.get(&tenant));
        if offered.is_some_and(|(_, offered)| key.is_some_and(|key| key.record == offered)) {
            self.out.effect(BrokerEffect::Audit(Box::new(key_created_event(&tenant))));
        }
        let is_first = || keyring.tenants.values().filter_map(TenantKey::error).nth(1).is_none();
        if let Some(error) = key.and_then(TenantKey::error).filter(|_| is_first()) {
            let text = format!(
                "topics of tenant {tenant}, and perhaps of others, are not served here for lack of its key: {error}"
            );
            self.out.effect(BrokerEffect::Alarm { text });
        }
        self.refresh_topics(now, Scope::Tenant(tenant));
    }

    /// Schedules maintenance after a change that may require it.
    pub(crate) fn schedule_key_maintenance(&mut self, now: Now) {
        let keyring = &mut self.core.keyring;
        keyring.maintenance.due = keyring.local.as_ref().map(|_| now.mono);
    }

    pub(crate) fn keys_deadline(&self) -> Option<Mono> {
        self.core.keyring.maintenance.due
    }

    pub(crate) fn on_keys_deadline(&mut self, now: Now) {
        if self.keys_deadline().is_some_and(|due| due <= now.mono) {
            let is_pending = self.announce_masters(now) | self.create_keys(now);
            self.core.keyring.maintenance.due = is_pending.then_some(now.mono + RETRY_AFTER);
        }
    }

    /// Returns whether the view still lacks this node's announcement.
    fn announce_masters(&mut self, now: Now) -> bool {
        let (options, keyring) = (&self.core.options, &mut self.core.keyring);
        let stored = keyring.nodes.get(&options.node);
        let announced = stored.and_then(|(_, announced)| announced.as_ref());
        if !options.shared || announced.is_some_and(|announced| announced.incarnation >= options.incarnation) {
            return false;
        }
        if keyring.maintenance.announce_at <= now.mono {
            let key = format!("{NODE_MASTER_KEYS}{}", options.node);
            let compare = vec![unchanged(key.clone(), stored.map(|(version, _)| *version))];
            let value = json(&NodeKeys { incarnation: options.incarnation, masters: keyring.master_ids() });
            keyring.maintenance.announce_at = now.mono + RETRY_AFTER;
            self.out.effect(unawaited(compare, vec![Write::Put { key, value }]));
        }
        true
    }

    /// Returns whether any tenant still lacks its key.
    fn create_keys(&mut self, now: Now) -> bool {
        let (keyring, directory) = (&mut self.core.keyring, &self.core.directory);
        if keyring.scope != EncryptionScope::All {
            return false;
        }
        keyring.maintenance.creating.retain(|tenant, _| directory.tenant(tenant).is_some());
        let missing = directory.tenants().map(|(tenant, _)| tenant).filter(|tenant| keyring.tenant(tenant).is_none());
        let missing: Vec<&TenantName> = missing.take(CREATING_MAX).collect();
        for &tenant in &missing {
            let offered = keyring.maintenance.creating.get(tenant);
            if offered.is_some_and(|(retry_at, _)| now.mono < *retry_at) {
                continue;
            }
            // The error is reported to the clients that open a topic.
            let fresh = keyring.rotate((tenant, &KeyRecord::default()), self.core.cluster.view(), now.wall_ms);
            let Ok((fresh, master_unchanged, first)) = fresh else { break };
            // Reuse the proposed key if possible: an earlier attempt may still commit, and is then recognized as ours.
            let record =
                offered.map(|(_, old)| old.clone()).filter(|old| old.master() == fresh.master()).unwrap_or(fresh);
            let key = keys::tenant_keys_key(tenant);
            let exists = Compare::Exists { key: keys::tenant_key(tenant) };
            let compare = vec![Compare::Absent { key: key.clone() }, exists, master_unchanged];
            self.out.effect(unawaited(
                compare,
                first.into_iter().chain([Write::Put { key, value: json(&record) }]).collect(),
            ));
            keyring.maintenance.creating.insert(tenant.clone(), (now.mono + RETRY_AFTER, record));
        }
        !missing.is_empty()
    }
}

fn unawaited(compare: Vec<Compare>, writes: Vec<Write>) -> BrokerEffect {
    BrokerEffect::Meta { id: RequestId::new(NO_REPLY, 0), request: MetaRequest::Txn { compare, writes } }
}

fn key_created_event(tenant: &TenantName) -> AuditEvent {
    AuditEvent {
        kind: AuditKind::Change,
        result: AuditResult::Allowed,
        caller: AuditCaller::default(),
        peer: String::new(),
        operation: format!("{:?}", tenancy::Operation::WriteTenant),
        object: tenancy::Object::Tenant(tenant).to_string(),
        request: String::new(),
        code: String::new(),
        reason: "its key was made because of [encryption] all_tenants".to_owned(),
    }
}
