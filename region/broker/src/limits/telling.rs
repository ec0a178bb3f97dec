//! What nodes tell each other of quotas that they share: within a region, and for tenants that want it between regions.
//!
//! **What**  Each use has a name, `group|tenant/WHAT/NAME`. Between regions uses travel as a record under [`USE_KEY`], which is stored
//! nowhere; a program that does not know that key ignores it.
//!
//! **Invariants**
//! - I1  another region hears of a tenant, and counts for it, only where the tenant's record here shares its quotas with that region.
//!
//! **Tests**  `session/tests/quotas.rs`, `session/tests/far_quotas.rs`.

use super::pools::Name;
use crate::broker::Broker;
use crate::counts::COUNTED;
use crate::io::BrokerEffect;
use base::{Mono, NodeId, Now, RegionName, TenantName, earliest};
use std::collections::BTreeMap;
use tenancy::{Sharer, Thousandths};
use wire::cluster::{QUOTAS_MAX, QuotaUse};
use wire::region::RegionFrame;

/// The record's version is the number of the node that tells.
pub const USE_KEY: &str = "quota-use";
const RATES: [&str; 2] = ["publish", "dispatch"];

fn spoken(name: &Name, what: &str) -> String {
    match name {
        Name::Group(name) => format!("group/{what}/{name}"),
        Name::Tenant(name) => format!("tenant/{what}/{name}"),
    }
}

fn heard(text: &str) -> Option<(Name, &str)> {
    let (kind, rest) = text.split_once('/')?;
    let (what, name) = rest.split_once('/')?;
    match kind {
        "group" => Some((Name::Group(name.to_owned()), what)),
        "tenant" => Some((Name::Tenant(TenantName::parse(name).ok()?), what)),
        _ => None,
    }
}

impl Broker {
    /// When this node next tells what it uses of quotas that all share.
    pub fn use_due(&self) -> Option<Mono> {
        earliest(self.limits.pools.next_beat(), self.sessions.usage.counts.next_deadline())
    }

    /// What to tell the other nodes; other regions are told by effects.
    pub fn take_use(&mut self, now: Now) -> Vec<QuotaUse> {
        let mut uses = Vec::new();
        for (name, both) in self.limits.pools.take_use(now.mono) {
            uses.extend(RATES.into_iter().zip(both).map(|(what, used)| (name.clone(), what, used)));
        }
        for tenant in self.sessions.usage.take_due(now.mono) {
            let count = |what| [self.sessions.usage.used(&tenant, what).into(), 0];
            uses.extend(COUNTED.map(|what| (Name::Tenant(tenant.clone()), what.as_str(), count(what))));
        }
        self.tell_regions(&uses);
        uses.into_iter().map(|(name, what, used)| QuotaUse { name: spoken(&name, what), used }).collect()
    }

    /// Another node of this region told.
    pub fn handle_use(&mut self, now: Now, from: NodeId, quotas: &[QuotaUse]) {
        for QuotaUse { name, used } in quotas {
            self.take_one_use(now, (None, from), name, *used);
        }
    }

    /// A node of another region told.
    pub(crate) fn handle_far_use(&mut self, now: Now, region: &RegionName, node: NodeId, record: &[u8]) {
        for (name, used) in serde_json::from_slice::<Vec<(String, Thousandths)>>(record).unwrap_or_default() {
            self.take_one_use(now, (Some(region.clone()), node), &name, used);
        }
    }

    fn take_one_use(&mut self, now: Now, from: Sharer, name: &str, used: Thousandths) {
        let Some((name, what)) = heard(name) else { return };
        if from.0.as_ref().is_some_and(|region| !self.regions_sharing(&name).any(|own| own == region)) {
            return; // I1
        }
        if let Some(index) = RATES.iter().position(|rate| *rate == what) {
            if let Some(rates) = self.limits.pools.rates(&name) {
                rates[index].handle_use(now.mono, from, used);
            }
        } else if let (Name::Tenant(tenant), Some(what)) = (name, COUNTED.into_iter().find(|one| one.as_str() == what))
        {
            let count = u32::try_from(used[0]).unwrap_or(u32::MAX);
            self.sessions.usage.counts.handle_count(now.mono, from, tenant, what, count);
        }
    }

    fn tell_regions(&mut self, uses: &[(Name, &str, Thousandths)]) {
        let mut by_region: BTreeMap<RegionName, Vec<(String, Thousandths)>> = BTreeMap::new();
        for (name, what, used) in uses {
            for region in self.regions_sharing(name).filter(|region| self.core.is_region_up(region)) {
                by_region.entry(region.clone()).or_default().push((spoken(name, what), *used));
            }
        }
        let (NodeId(version), writer) = (self.core.options.node, self.core.options.region);
        for (to, uses) in by_region {
            for some in uses.chunks(QUOTAS_MAX) {
                let value = serde_json::to_vec(some).ok().map(Into::into);
                let frame = RegionFrame::Policy { key: USE_KEY.to_owned(), version, writer, value };
                self.out.effect(BrokerEffect::Region { to: to.clone(), group: 0, frame });
            }
        }
    }

    fn regions_sharing(&self, name: &Name) -> impl Iterator<Item = &RegionName> {
        let regions = match name {
            Name::Tenant(tenant) => self.core.directory.tenant(tenant).and_then(|info| info.quota_regions()),
            Name::Group(_) => None,
        };
        regions.into_iter().flatten().filter(|region| **region != self.core.options.region_name)
    }
}
