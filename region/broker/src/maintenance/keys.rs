//! Background key maintenance: announces this node's master keys, and creates the keys that tenants must have. Those are all
//! tenants with `all_tenants`, and otherwise those whose key this region has lost with its disks.
//!
//! Responses are ignored: a write is retried while the view does not show it. Several nodes may create a key for the same tenant;
//! the first transaction wins.

#[cfg(test)]
mod tests;

use api::io::BrokerEffect;
use auth::{AuditCaller, AuditEvent, AuditKind, AuditResult};
use base::{Mono, Now, TenantName};
use context::BrokerContext;
use context::keyring::{EncryptionScope, Keyring, NodeKeys, TenantKey, json};
use context::outbox::Outbox;
use crypt::KeyRecord;
use meta_api::{Compare, MetaEvent, MetaRequest, Write};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::keys;
use tenancy::keys::NODE_MASTER_KEYS;

/// A transaction is retried if the view does not show its effect after this time.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// Maximum number of keys being created at once.
const CREATING_MAX: usize = 64;

/// Pending key writes and their retries.
#[derive(Debug, Default)]
pub(crate) struct KeyMaintenance {
    due: Option<Mono>,
    /// Earliest time to announce this node's master keys again.
    announce_at: Mono,
    /// The retry time and the proposed key of each tenant.
    creating: BTreeMap<TenantName, (Mono, KeyRecord)>,
}

impl KeyMaintenance {
    /// A record under [`keys::ENCRYPTION`] changed; returns the tenant whose topics must pick up its keys.
    pub(crate) fn handle_record(
        &mut self,
        now: Now,
        event: &MetaEvent,
        keyring: &mut Keyring,
        out: &mut Outbox,
    ) -> Option<TenantName> {
        self.schedule(now, keyring);
        let Some(tenant) = keyring.apply(event) else {
            // Keys proposed before the region had a master key have lost their transaction; retry now.
            self.creating.values_mut().for_each(|(retry_at, _)| *retry_at = now.mono);
            return None;
        };
        let offered = self.creating.remove(&tenant);
        let key = keyring.tenants.get(&tenant);
        if offered.is_some_and(|(_, offered)| key.is_some_and(|key| key.record == offered)) {
            out.effect(BrokerEffect::Audit(Box::new(key_created_event(&tenant, keyring.scope))));
        }
        let is_first = || keyring.tenants.values().filter_map(TenantKey::error).nth(1).is_none();
        if let Some(error) = key.and_then(TenantKey::error).filter(|_| is_first()) {
            let text = format!(
                "topics of tenant {tenant}, and perhaps of others, are not served here for lack of its key: {error}"
            );
            out.alarm(text);
        }
        Some(tenant)
    }

    /// Schedules maintenance after a change that may require it.
    pub(crate) fn schedule(&mut self, now: Now, keyring: &Keyring) {
        self.due = keyring.local.as_ref().map(|_| now.mono);
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    pub(crate) fn on_deadline(&mut self, now: Now, core: &BrokerContext, out: &mut Outbox) {
        if self.due.take_if(|due| *due <= now.mono).is_some() && core.options.node.shard_index() == 0 {
            let is_pending = self.announce_masters(now, core, out) | self.create_keys(now, core, out);
            self.due = is_pending.then_some(now.mono + RETRY_AFTER);
        }
    }

    /// Returns whether the view still lacks this node's announcement.
    fn announce_masters(&mut self, now: Now, core: &BrokerContext, out: &mut Outbox) -> bool {
        let options = &core.options;
        let keyring = &core.keyring;
        let stored = keyring.nodes.get(&options.node);
        let announced = stored.and_then(|(_, announced)| announced.as_ref());
        if !options.shared || announced.is_some_and(|announced| announced.incarnation >= options.incarnation) {
            return false;
        }
        if self.announce_at <= now.mono {
            let key = format!("{NODE_MASTER_KEYS}{}", options.node);
            let compare = vec![Compare::unchanged(key.clone(), stored.map(|(version, _)| *version))];
            let value = json(&NodeKeys { incarnation: options.incarnation, masters: keyring.master_ids() });
            self.announce_at = now.mono + RETRY_AFTER;
            out.send_unawaited(MetaRequest::Txn { compare, writes: vec![Write::Put { key, value }] });
        }
        true
    }

    /// Returns whether any tenant still lacks its key.
    fn create_keys(&mut self, now: Now, core: &BrokerContext, out: &mut Outbox) -> bool {
        let keyring = &core.keyring;
        let directory = &core.directory;
        self.creating.retain(|tenant, _| directory.tenant(tenant).is_some());
        let lacks_key = |tenant: &&TenantName| directory.tenant(tenant).is_some() && keyring.tenant(tenant).is_none();
        let missing: Vec<&TenantName> = if keyring.scope == EncryptionScope::All {
            directory.tenants().map(|(tenant, _)| tenant).filter(lacks_key).take(CREATING_MAX).collect()
        } else {
            core.lost_encrypted_tenants().into_iter().filter(lacks_key).take(CREATING_MAX).collect()
        };
        for &tenant in &missing {
            let offered = self.creating.get(tenant);
            if offered.is_some_and(|(retry_at, _)| now.mono < *retry_at) {
                continue;
            }
            // The error is reported to the clients that open a topic.
            let fresh = keyring.rotate(tenant, &KeyRecord::default(), core.cluster.view(), now.wall_ms);
            let Ok((fresh, master_unchanged, first)) = fresh else { break };
            // Reuse the proposed key if possible: an earlier attempt may still commit, and is then recognized as ours.
            let record =
                offered.map(|(_, old)| old.clone()).filter(|old| old.master() == fresh.master()).unwrap_or(fresh);
            let key = keys::tenant_keys_key(tenant);
            let exists = Compare::Exists { key: keys::tenant_key(tenant) };
            let compare = vec![Compare::Absent { key: key.clone() }, exists, master_unchanged];
            let writes = first.into_iter().chain([Write::Put { key, value: json(&record) }]).collect();
            out.send_unawaited(MetaRequest::Txn { compare, writes });
            self.creating.insert(tenant.clone(), (now.mono + RETRY_AFTER, record));
        }
        !missing.is_empty()
    }
}

fn key_created_event(tenant: &TenantName, scope: EncryptionScope) -> AuditEvent {
    let reason = if scope == EncryptionScope::All {
        "its key was made because of [encryption] all_tenants"
    } else {
        "its key was made because this region has lost its disks, and another region encrypts the tenant"
    };
    AuditEvent {
        kind: AuditKind::Change,
        result: AuditResult::Allowed,
        caller: AuditCaller::default(),
        peer: String::new(),
        operation: format!("{:?}", tenancy::Operation::WriteTenant),
        object: tenancy::Object::Tenant(tenant).to_string(),
        request: String::new(),
        code: String::new(),
        reason: reason.to_owned(),
    }
}
