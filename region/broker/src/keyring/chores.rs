//! What a node with a master key writes unasked: which master keys it has, and where all tenants are encrypted, their keys.
//!
//! **What**  Nobody waits for an answer: what is still missing in the view is asked for again. Several nodes may make a key for one
//! tenant; the first transaction wins.

use super::{Encrypted, NodeKeys, TenantKey, json, unchanged};
use crate::broker::{Broker, NOBODY};
use crate::io::BrokerEffect;
use crate::upkeep::refresh::Scope;
use auth::{AuditCaller, AuditEvent, AuditKind, AuditResult};
use base::{Mono, Now, RequestId, TenantName};
use crypt::KeyRecord;
use meta_api::{Compare, MetaEvent, MetaRequest, Write};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::keys::{self, NODE_MASTER_KEYS};

/// After so long without its effect in the view a transaction is sent again.
const AGAIN_AFTER: Duration = Duration::from_secs(1);
/// Keys that are being made at once.
const MAKING_MAX: usize = 64;

/// What is under way.
#[derive(Debug, Default)]
pub(super) struct Chores {
    due: Option<Mono>,
    /// When this node may say again which master keys it has.
    announce_at: Mono,
    /// When each may be asked for again, and the key that was offered.
    making: BTreeMap<TenantName, (Mono, KeyRecord)>,
}

impl Broker {
    /// A record under [`keys::ENCRYPTION`] changed.
    pub(crate) fn handle_key_record(&mut self, now: Now, event: &MetaEvent) {
        self.look_at_keys(now);
        let keyring = &mut self.core.keyring;
        let Some(tenant) = keyring.apply(event) else {
            // The keys that were offered before the region had a master key have lost.
            return keyring.chores.making.values_mut().for_each(|(again, _)| *again = now.mono);
        };
        let (offered, key) = (keyring.chores.making.remove(&tenant), keyring.tenants.get(&tenant));
        if offered.is_some_and(|(_, offered)| key.is_some_and(|key| key.record == offered)) {
            self.out.effect(BrokerEffect::Audit(Box::new(made(&tenant))));
        }
        let is_first = || keyring.tenants.values().filter_map(TenantKey::trouble).nth(1).is_none();
        if let Some(error) = key.and_then(TenantKey::trouble).filter(|_| is_first()) {
            let text = format!(
                "topics of tenant {tenant}, and perhaps of others, are not served here for lack of its key: {error}"
            );
            self.out.effect(BrokerEffect::Alarm { text });
        }
        self.refresh_topics(now, Scope::Tenant(tenant));
    }

    /// Something changed that may leave work to do.
    pub(crate) fn look_at_keys(&mut self, now: Now) {
        let keyring = &mut self.core.keyring;
        keyring.chores.due = keyring.own.as_ref().map(|_| now.mono);
    }

    pub(crate) fn keys_deadline(&self) -> Option<Mono> {
        self.core.keyring.chores.due
    }

    pub(crate) fn on_keys_deadline(&mut self, now: Now) {
        if self.keys_deadline().is_some_and(|due| due <= now.mono) {
            let is_pending = self.announce_masters(now) | self.make_keys(now);
            self.core.keyring.chores.due = is_pending.then_some(now.mono + AGAIN_AFTER);
        }
    }

    /// Answers whether the view lacks it.
    fn announce_masters(&mut self, now: Now) -> bool {
        let (options, keyring) = (&self.core.options, &mut self.core.keyring);
        let stored = keyring.nodes.get(&options.node);
        let said = stored.and_then(|(_, said)| said.as_ref());
        if !options.shared || said.is_some_and(|said| said.incarnation >= options.incarnation) {
            return false;
        }
        if keyring.chores.announce_at <= now.mono {
            let key = format!("{NODE_MASTER_KEYS}{}", options.node);
            let compare = vec![unchanged(key.clone(), stored.map(|(version, _)| *version))];
            let value = json(&NodeKeys { incarnation: options.incarnation, masters: keyring.master_ids() });
            keyring.chores.announce_at = now.mono + AGAIN_AFTER;
            self.out.effect(unawaited(compare, vec![Write::Put { key, value }]));
        }
        true
    }

    /// Answers whether a tenant lacks its key.
    fn make_keys(&mut self, now: Now) -> bool {
        let (keyring, directory) = (&mut self.core.keyring, &self.core.directory);
        if keyring.encrypted != Encrypted::All {
            return false;
        }
        keyring.chores.making.retain(|tenant, _| directory.tenant(tenant).is_some());
        let lacking = directory.tenants().map(|(tenant, _)| tenant).filter(|tenant| keyring.tenant(tenant).is_none());
        let lacking: Vec<&TenantName> = lacking.take(MAKING_MAX).collect();
        for &tenant in &lacking {
            let offered = keyring.chores.making.get(tenant);
            if offered.is_some_and(|(again, _)| now.mono < *again) {
                continue;
            }
            // Why it cannot be is told to whoever opens a topic.
            let fresh = keyring.rotate((tenant, &KeyRecord::default()), self.core.cluster.view(), now.wall_ms);
            let Ok((fresh, master_unchanged, first)) = fresh else { break };
            // The same key as before where that may be: an earlier sending may still win, and is then known as ours.
            let record =
                offered.map(|(_, old)| old.clone()).filter(|old| old.master() == fresh.master()).unwrap_or(fresh);
            let key = keys::tenant_keys_key(tenant);
            let exists = Compare::Exists { key: keys::tenant_key(tenant) };
            let compare = vec![Compare::Absent { key: key.clone() }, exists, master_unchanged];
            self.out.effect(unawaited(
                compare,
                first.into_iter().chain([Write::Put { key, value: json(&record) }]).collect(),
            ));
            keyring.chores.making.insert(tenant.clone(), (now.mono + AGAIN_AFTER, record));
        }
        !lacking.is_empty()
    }
}

fn unawaited(compare: Vec<Compare>, writes: Vec<Write>) -> BrokerEffect {
    BrokerEffect::Meta { id: RequestId::new(NOBODY, 0), request: MetaRequest::Txn { compare, writes } }
}

fn made(tenant: &TenantName) -> AuditEvent {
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
