//! Regions announce their advertised listeners to each other, so that a client of one is redirected within its network.
//!
//! **Tests**  `topic_tests/listeners.rs`, `chaos/live/python/listeners.py`.

use super::kafka::use_registered_host;
use base::{Mono, RegionName};
use bytes::Bytes;
use context::BrokerContext;
use context::outbox::Outbox;
use membership::ListenerAddresses;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use wire::region::RegionMessage;

const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(1);
/// A connected region that misses this many announcements no longer has listeners.
const MISSED_MAX: u32 = 10;

#[derive(Serialize, Deserialize)]
struct Announcement {
    listeners: ListenerAddresses,
    /// Other regions know the ordinary addresses under the registered host.
    is_host_detected: bool,
}

#[derive(Debug, Default)]
pub(crate) struct ListenerAnnouncer {
    due: Mono,
    /// The intervals that each region has been connected for since its last announcement.
    missed: BTreeMap<RegionName, u32>,
}

impl ListenerAnnouncer {
    pub(crate) fn next_deadline(&self, core: &BrokerContext) -> Option<Mono> {
        let has_listeners = !core.listeners.own.is_empty() || !self.missed.is_empty();
        (has_listeners && !core.regions_up.is_empty()).then_some(self.due)
    }

    pub(crate) fn on_deadline(&mut self, now: Mono, core: &mut BrokerContext, out: &mut Outbox) {
        if self.next_deadline(core).is_none_or(|due| now < due) {
            return;
        }
        self.due = now + ANNOUNCE_INTERVAL;
        self.missed.retain(|region, missed| {
            *missed += u32::from(core.is_region_up(region));
            *missed < MISSED_MAX
        });
        if self.missed.len() < core.listeners.remote.len() {
            Arc::make_mut(&mut core.listeners).remote.retain(|region, _| self.missed.contains_key(region));
            out.listeners = Arc::clone(&core.listeners);
        }
        if core.is_gateway && !core.listeners.own.is_empty() {
            let announcement =
                Announcement { listeners: core.listeners.own.clone(), is_host_detected: core.keep_client_address };
            // Names always serialise.
            let announcement = Bytes::from(serde_json::to_vec(&announcement).unwrap_or_default());
            for to in core.regions_up.iter().cloned() {
                let message = RegionMessage::Listeners { announcement: announcement.clone() };
                out.send_message(to, core.options.region, message);
            }
        }
    }

    pub(crate) fn receive(&mut self, from: RegionName, value: &[u8], core: &mut BrokerContext, out: &mut Outbox) {
        let Ok(Announcement { mut listeners, is_host_detected }) = serde_json::from_slice(value) else { return };
        for addresses in listeners.values_mut().filter(|_| is_host_detected) {
            for (mut ordinary, advertised) in addresses.clone() {
                use_registered_host(&mut ordinary, &from, core);
                addresses.insert(ordinary, advertised);
            }
        }
        self.missed.insert(from.clone(), 0);
        if core.listeners.remote.get(&from) != Some(&listeners) {
            Arc::make_mut(&mut core.listeners).remote.insert(from, listeners);
            out.listeners = Arc::clone(&core.listeners);
        }
    }
}
