//! Sends all users of a tenant to another region, a page at a time. Single changes are sent like other records.

use super::export::send_record;
use auth::UserName;
use base::{Mono, RegionName, TenantName};
use context::BrokerContext;
use context::outbox::Outbox;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::keys::Key;

/// The key of a record that is never stored: it asks for the users of the tenant that is its value. Older versions ignore it.
pub(crate) const USERS_REQUEST_KEY: &str = "users-request";
const PAGE_USERS: usize = 100;
const PAGE_INTERVAL: Duration = Duration::from_millis(20);

type Transfer = (TenantName, RegionName);

#[derive(Debug, Default)]
pub(crate) struct UserTransfers {
    /// The last name that each has sent.
    positions: BTreeMap<Transfer, String>,
    /// They take turns, so that a large tenant delays no other.
    queue: VecDeque<Transfer>,
    due: Option<Mono>,
    /// The allowed clusters of each tenant at its last change.
    regions: BTreeMap<TenantName, BTreeSet<RegionName>>,
}

pub(super) fn is_shared(tenant: &TenantName, with: &RegionName, core: &BrokerContext) -> bool {
    core.directory.tenant(tenant).is_some_and(|record| record.allowed_clusters.contains(with))
}

impl UserTransfers {
    pub(crate) fn handle_request(&mut self, now: Mono, from: &RegionName, value: &[u8], core: &BrokerContext) {
        if let Ok(tenant) = TenantName::parse(&String::from_utf8_lossy(value)) {
            self.start(now, &tenant, from, core);
        }
    }

    /// A running transfer starts again.
    pub(super) fn start(&mut self, now: Mono, tenant: &TenantName, to: &RegionName, core: &BrokerContext) {
        let has_users = core.directory.users().after(tenant, "").next().is_some();
        let transfer = (tenant.clone(), to.clone());
        if core.is_gateway
            && is_shared(tenant, to, core)
            && has_users
            && self.positions.insert(transfer.clone(), String::new()).is_none()
        {
            self.queue.push_back(transfer);
            self.due.get_or_insert(now);
        }
    }

    pub(super) fn is_running(&self, tenant: &TenantName, to: &RegionName) -> bool {
        self.positions.contains_key(&(tenant.clone(), to.clone()))
    }

    /// Exchanges users with each region that the tenant has gained. Those that it sent earlier were dropped, because they may be
    /// of a deleted tenant of this name.
    pub(crate) fn handle_tenant_change(
        &mut self,
        now: Mono,
        tenant: &TenantName,
        core: &BrokerContext,
        out: &mut Outbox,
    ) {
        let before = self.regions.remove(tenant).unwrap_or_default();
        let Some(record) = core.directory.tenant(tenant).filter(|record| record.allowed_clusters.len() > 1) else {
            return;
        };
        for region in
            record.allowed_clusters.difference(&before).filter(|region| core.is_gateway && core.is_region_up(region))
        {
            self.start(now, tenant, region, core);
            out.send_record(
                region.clone(),
                USERS_REQUEST_KEY.to_owned(),
                0,
                core.options.region,
                Some(tenant.to_string().into()),
            );
        }
        self.regions.insert(tenant.clone(), record.allowed_clusters.clone());
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    pub(super) fn advance(&mut self, now: Mono, core: &BrokerContext, out: &mut Outbox) {
        if self.due.take_if(|due| *due <= now).is_none() {
            return;
        }
        let mut room = PAGE_USERS;
        while room > 0
            && let Some(transfer) = self.queue.pop_front()
        {
            let ((tenant, to), after) = (&transfer, self.positions.remove(&transfer).unwrap_or_default());
            let names: Vec<_> = core.directory.users().after(tenant, &after).take(room).map(|(name, _)| name).collect();
            for user in names.iter().filter_map(|name| UserName::new(tenant.clone(), name).ok()) {
                send_record(&Key::User(user), Some(to), core, out);
            }
            room -= names.len();
            if let Some(last) = names.last().filter(|_| room == 0) {
                self.positions.insert(transfer.clone(), (*last).to_owned());
                self.queue.push_back(transfer);
            }
        }
        self.due = self.queue.front().map(|_| now + PAGE_INTERVAL);
    }
}
