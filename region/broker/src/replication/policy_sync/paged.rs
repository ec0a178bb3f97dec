//! Sends all users of a tenant, or all ACLs of a namespace, to another region, a page at a time. Single changes are sent like other
//! records.

use super::export::send_record;
use base::{Mono, NamespaceName, RegionName, TenantName};
use context::BrokerContext;
use context::outbox::Outbox;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tenancy::keys::{self, Key};
use tenancy::lineage::Lineage;
use wire::region::RegionMessage;

const PAGE_RECORDS: usize = 100;
const PAGE_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Clone, Copy)]
pub(crate) enum RecordSet<'a> {
    Users(&'a TenantName),
    Acls(&'a NamespaceName),
}

impl RecordSet<'_> {
    pub(super) fn is_shared(self, with: &RegionName, core: &BrokerContext) -> bool {
        match self {
            Self::Users(tenant) => {
                core.directory.tenant(tenant).is_some_and(|record| record.allowed_clusters.contains(with))
            }
            Self::Acls(name) => {
                core.directory.namespace(name).is_some_and(|own| own.replication_clusters.contains(with))
            }
        }
    }

    fn prefix(self) -> String {
        match self {
            Self::Users(tenant) => keys::users_prefix(tenant),
            Self::Acls(namespace) => keys::acls_prefix(namespace),
        }
    }
}

/// The prefix of the keys, and their destination.
type Transfer = (String, RegionName);

#[derive(Debug, Default)]
pub(crate) struct PagedTransfers {
    /// The last key that each has sent. They go backwards, so ACLs that deny arrive before those that allow.
    positions: BTreeMap<Transfer, String>,
    /// They take turns, so that a large tenant delays no other.
    queue: VecDeque<Transfer>,
    due: Option<Mono>,
    /// The lineage and the allowed clusters of each tenant at its last change.
    regions: BTreeMap<TenantName, (Lineage, BTreeSet<RegionName>)>,
}

impl PagedTransfers {
    /// A running transfer starts again.
    pub(crate) fn start(&mut self, now: Mono, set: RecordSet<'_>, to: &RegionName, core: &BrokerContext) {
        let transfer = (set.prefix(), to.clone());
        let has_records = core.versioned_keys_under(&transfer.0).next().is_some();
        if !core.is_gateway || !set.is_shared(to, core) || !has_records {
            return;
        }
        let after_last_key = format!("{}{}", transfer.0, char::MAX);
        let was_queued = self.positions.insert(transfer.clone(), after_last_key).is_some();
        if !was_queued {
            self.queue.push_back(transfer);
            self.due.get_or_insert(now);
        }
    }

    pub(super) fn ensure_started(&mut self, now: Mono, set: RecordSet<'_>, to: &RegionName, core: &BrokerContext) {
        if !self.positions.contains_key(&(set.prefix(), to.clone())) {
            self.start(now, set, to, core);
        }
    }

    /// For a region that has just begun to share the set. The records that it sent earlier were dropped, because they may be of a
    /// deleted tenant of this name.
    pub(super) fn exchange(
        &mut self,
        now: Mono,
        set: RecordSet<'_>,
        with: &RegionName,
        core: &BrokerContext,
        out: &mut Outbox,
    ) {
        if !core.is_gateway || !core.is_region_up(with) {
            return;
        }
        self.start(now, set, with, core);
        let request = match set {
            RecordSet::Users(tenant) => RegionMessage::UsersRequest { tenant: tenant.clone() },
            RecordSet::Acls(namespace) => RegionMessage::AclsRequest { namespace: namespace.clone() },
        };
        out.send_message(with.clone(), core.options.region, request);
    }

    pub(crate) fn handle_tenant_change(
        &mut self,
        now: Mono,
        tenant: &TenantName,
        core: &BrokerContext,
        out: &mut Outbox,
    ) {
        let (lineage, before) = self.regions.remove(tenant).unwrap_or_default();
        let Some(record) = core.directory.tenant(tenant).filter(|record| record.allowed_clusters.len() > 1) else {
            return;
        };
        for region in
            record.allowed_clusters.iter().filter(|name| lineage != record.lineage() || !before.contains(*name))
        {
            self.exchange(now, RecordSet::Users(tenant), region, core, out);
        }
        self.regions.insert(tenant.clone(), (record.lineage(), record.allowed_clusters.clone()));
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    pub(super) fn advance(&mut self, now: Mono, core: &BrokerContext, out: &mut Outbox) {
        if self.due.take_if(|due| *due <= now).is_none() {
            return;
        }
        let mut room = PAGE_RECORDS;
        while room > 0
            && let Some(transfer) = self.queue.pop_front()
        {
            let Some(before) = self.positions.remove(&transfer) else { continue };
            let page: Vec<_> = core.versioned_keys_in(transfer.0.clone()..before).rev().take(room).collect();
            for key in page.iter().filter_map(|key| Key::parse(key)) {
                send_record(&key, Some(&transfer.1), core, out);
            }
            room -= page.len();
            if let Some(last) = page.last().filter(|_| room == 0) {
                self.positions.insert(transfer.clone(), (*last).clone());
                self.queue.push_back(transfer);
            }
        }
        self.due = self.queue.front().map(|_| now + PAGE_INTERVAL);
    }
}
