//! Regions and witnesses announce their addresses and certificate authorities, and update their records of each other (ADR 0069).
//!
//! Announcements are repeated, so a lost message or a failed write needs no handling.
//!
//! **Out of scope**  Which fields follow (`tenancy::ClusterData::follow`); keeping the own record current (`server`).
//!
//! **Tests**  `topic_tests/cluster_records.rs`, `chaos/live/python/geo/new_addresses.py`, `chaos/live/python/geo/renewed_certificates.py`.

use base::{Mono, RegionName};
use bytes::Bytes;
use context::BrokerContext;
use context::outbox::Outbox;
use meta_api::{Compare, MetaRequest, Write};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{ClusterAnnouncement, keys};
use wire::region::RegionMessage;

const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(crate) struct ClusterRecords {
    due: Mono,
    /// The version of each record in the directory.
    versions: BTreeMap<RegionName, u64>,
}

impl ClusterRecords {
    /// `version` is `None` if the record was deleted.
    pub(crate) fn handle_change(&mut self, now: Mono, region: &RegionName, version: Option<u64>) {
        match version {
            Some(version) => self.versions.insert(region.clone(), version),
            None => self.versions.remove(region),
        };
        self.announce_soon(now);
    }

    pub(crate) fn announce_soon(&mut self, now: Mono) {
        self.due = now;
    }

    pub(crate) fn next_deadline(&self, core: &BrokerContext) -> Option<Mono> {
        own_announcement(core).map(|_| self.due)
    }

    pub(crate) fn on_deadline(&mut self, now: Mono, core: &BrokerContext, out: &mut Outbox) {
        if now < self.due {
            return;
        }
        let Some(own) = own_announcement(core) else { return };
        self.due = now + ANNOUNCE_INTERVAL;
        // Strings always serialise.
        let announcement = Bytes::from(serde_json::to_vec(own).unwrap_or_default());
        for to in core.regions_up.iter().cloned() {
            out.send_message(to, core.options.region, RegionMessage::Cluster { announcement: announcement.clone() });
        }
    }

    pub(crate) fn receive(&self, from: &RegionName, announcement: &[u8], core: &BrokerContext, out: &mut Outbox) {
        let Ok(announcement) = serde_json::from_slice::<ClusterAnnouncement>(announcement) else { return };
        let (Some(record), Some(&version)) = (core.directory.cluster(from), self.versions.get(from)) else { return };
        if record.announced.as_deref() == Some(&announcement) {
            return;
        }
        let mut record = record.clone();
        record.follow(announcement);
        let key = keys::cluster_key(from);
        let compare = vec![Compare::Version { key: key.clone(), version }];
        let value = serde_json::to_vec(&record).unwrap_or_default().into();
        out.send_unawaited(MetaRequest::Txn { compare, writes: vec![Write::Put { key, value }] });
    }
}

/// `None` unless this shard is the gateway, and a region is connected.
fn own_announcement(core: &BrokerContext) -> Option<&ClusterAnnouncement> {
    if !core.is_gateway || core.regions_up.is_empty() {
        return None;
    }
    core.directory.cluster(&core.options.region_name)?.announced.as_deref()
}
