//! Deletes the oldest tombstones of ACLs while a tenant has more than its limit.
//!
//! **Tests**  `topic_tests/acls.rs`.

use api::io::BrokerEffect;
use base::{Mono, RequestId, TenantName};
use context::BrokerContext;
use context::outbox::Outbox;
use context::owners::NO_REPLY;
use meta_api::{Compare, MetaRequest, Write};
use std::collections::VecDeque;
use std::time::Duration;
use tenancy::acl::CHANGES_MAX;
use tenancy::keys;

const INTERVAL: Duration = Duration::from_millis(200);

#[derive(Debug, Default)]
pub(crate) struct AclTombstones {
    tenants: VecDeque<TenantName>,
    due: Option<Mono>,
}

fn surplus(tenant: &TenantName, core: &BrokerContext) -> usize {
    core.directory.acls().tombstones(tenant).len().saturating_sub(core.directory.acl_tombstones_max(tenant))
}

impl AclTombstones {
    pub(crate) fn handle_change(&mut self, now: Mono, tenant: &TenantName, core: &BrokerContext) {
        if surplus(tenant, core) > 0 && !self.tenants.contains(tenant) {
            self.tenants.push_back(tenant.clone());
            self.due.get_or_insert(now + INTERVAL);
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    pub(super) fn advance(&mut self, now: Mono, core: &BrokerContext, out: &mut Outbox) {
        let Some(tenant) = self.due.take_if(|due| *due <= now).and_then(|_| self.tenants.pop_front()) else { return };
        let count = surplus(&tenant, core).min(CHANGES_MAX);
        if count > 0 && core.is_gateway {
            let oldest =
                core.directory.acls().tombstones(&tenant).take(count).map(|(_, name, acl)| keys::acl_key(name, acl));
            let (compare, writes) = oldest
                .map(|key| (Compare::unchanged(key.clone(), core.version_of(&key)), Write::Delete { key }))
                .unzip();
            out.effect(BrokerEffect::Meta {
                id: RequestId::new(NO_REPLY, 0),
                request: MetaRequest::Txn { compare, writes },
            });
        }
        self.tenants.extend((count > 0).then_some(tenant));
        self.due = self.tenants.front().map(|_| now + INTERVAL);
    }
}
